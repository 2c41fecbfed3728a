"""Warns if a phase has waited so long for a few last operations that its throughput misleads."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count, format_rate, format_seconds

if TYPE_CHECKING:
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

_MIN_WAIT_SHARE = 0.02
_MIN_WAIT_TO_P90_RATIO = 5
"""A shorter wait is the tail of a store that is slow for all operations."""
_MAX_NAMES = 3


def late_responses_warning(summary: Summary) -> Problem | None:
    """Name the operations that ended long after the last one was sent, and give the throughput without that wait."""
    if TOTAL not in summary.series:
        return None
    shortest_ns = max(
        NS_PER_SECOND,
        _MIN_WAIT_SHARE * summary.elapsed_ns,
        _MIN_WAIT_TO_P90_RATIO * summary.series[TOTAL].service.value_at_percentile(90),
    )
    if not summary.windows or summary.last_service_ns < shortest_ns:  # avoids reading the windows of a long run
        return None
    index = get_time_series_cache(summary.windows)
    sending = range(index.sending_window_count)
    sent_ns = index.ends_ns[sending[-1]]
    late: Counter[str] = Counter()
    for number in index.windows_between(sent_ns + 1.5 * NS_PER_SECOND, summary.elapsed_ns):
        for name, part in summary.windows[number].series.items():
            late[operation_name_of(name)] += part.count
    if not late.total() or summary.elapsed_ns - sent_ns < shortest_ns:
        return None
    names = ", ".join(f"{count:,} {name}" for name, count in (+late).most_common(_MAX_NAMES))
    early_rate = summary.records * sum(index.successes[: sending.stop]) / summary.accounting.ok / index.seconds(sending)
    text = (
        f"the {summary.phase} waited until {format_seconds(summary.seconds)} for "
        f"{format_count(late.total(), 'operation')} ({names}{', …' * (len(+late) > _MAX_NAMES)}); its throughput is "
        f"{format_rate(summary.throughput)} per second with this wait, and {format_rate(early_rate)} in the "
        f"{format_seconds(sent_ns / NS_PER_SECOND)} before"
    )
    return make_problem(ProblemKind.LATE_RESPONSES, text)
