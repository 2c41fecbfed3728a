"""Finds the statements for which TiDB's plan cache has a low hit rate.

Each connection has its own cache, so a statement's first use on each connection always misses. These unavoidable misses
are discounted, so that short runs and runs with many clients raise no false alarm.
"""

from typing import TYPE_CHECKING

from ycsbpy.measure.server_info import StatementPlanCacheStats
from ycsbpy.measure.statement_groups import group_ignoring_table_numbers
from ycsbpy.measure.statement_names import normalize_statement

if TYPE_CHECKING:
    from ycsbpy.measure.server_info import ServerCounters
    from ycsbpy.measure.summary import Summary

_MIN_MISSES_TO_REPORT, _MIN_MISS_RATIO_TO_REPORT = 30, 0.1
_UNAVOIDABLE_PLAN_CACHE_MISSES = 2
"""The number of unavoidable plan cache misses for each plan on each connection.

One miss occurs on first use. Another occurs when TiDB updates the table statistics after a load, which invalidates the
plan.
"""


def find_poorly_cached_statements(summary: Summary, counters: ServerCounters) -> tuple[StatementPlanCacheStats, ...]:
    """Return the statements with many avoidable misses in TiDB's plan cache, sorted by descending misses."""
    if summary.phase == "load" or not counters.is_tidb:
        return ()
    statements = {text: each for counts in summary.calls.values() for text, each in counts.statements.items()}
    groups = group_ignoring_table_numbers(statements, keep_slow=False)
    names = {frozenset(map(normalize_statement, texts)): name for name, texts in groups.items()}
    if not names:  # the statements of a built-in workload are known only by their verbs
        names = {frozenset([verb]): verb.upper() for verb in counters.counter_increase_by_label("executions")}
    found = []
    for subjects, name in names.items():
        executions, misses, uncacheable, plans = (
            sum(counters.counter_delta(f"{counter}:{words}") for words in subjects)
            for counter in ("executions", "plan_misses", "uncacheable", "plans")
        )
        needless = max(uncacheable, misses - _UNAVOIDABLE_PLAN_CACHE_MISSES * plans * summary.clients)
        if counters.ddl_jobs:  # each step of a schema change invalidates the plans
            needless = uncacheable
        if needless >= max(_MIN_MISSES_TO_REPORT, _MIN_MISS_RATIO_TO_REPORT * executions):
            reasons = [counters.why_uncacheable.get(words, "") for words in subjects if uncacheable >= needless / 2]
            found.append(
                StatementPlanCacheStats(name, round(executions), round(1 - misses / executions, 4), max(["", *reasons]))
            )
    return tuple(sorted(found, key=lambda low: (low.hit_rate - 1) * low.executions))
