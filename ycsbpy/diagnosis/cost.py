"""Derives the cost of a phase from a server's counters, and finds out whether they hold only our work."""

from collections import Counter
from typing import TYPE_CHECKING

from ycsbpy.measure.call_counts import StatementCounts, first_attempts
from ycsbpy.measure.cost import CALLS, COUNTS, OTHERS_TRAFFIC, ROUNDING, TIME_NS, CallCost, Cost
from ycsbpy.measure.statement_groups import group_ignoring_table_numbers
from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.diagnosis.server_metrics import ServerMetrics
    from ycsbpy.measure.cost import StatementTotals
    from ycsbpy.measure.summary import Summary

_NOT_IN_TABLE = "the server's table of statements lacks its calls"
_STATEMENT_TOLERANCE = 0.1
"""By how much the server's calls of a statement may differ from ours. Workers begin and end at different times."""
_RUN_TOLERANCE = 0.02
"""The share of a whole run that the counters may lack, and the share of other programs' requests that they may have."""
_YCSB_STATEMENTS = {"READ_MODIFY_WRITE": ("READ", "UPDATE")}


def derive_cost(server: ServerMetrics) -> Cost | None:
    """Return the cost of a phase, or ``None`` if its server counts nothing."""
    counters, summary = server.counters, server.phase_metrics.summary
    records = server.accessed_record_count
    if not counters.cost_basis or records <= 0:
        return None
    totals = counters.counter_increase_by_label("cost")
    operation = CallCost(records, _per_call(totals, records), doubt=_doubt_whole_run(server))
    table = counters.statements if server.phase_metrics.covers_all_shards else None
    statements = {} if table is None else _cost_of_statements(summary, table)
    return Cost(counters.cost_basis, operation, statements, counters.cost_hint, table.counted_with if table else {})


def _cost_of_statements(summary: Summary, table: StatementTotals) -> dict[str, CallCost]:
    sent = added(
        {table.counted_with.get(name, name): ours}
        for name, ours in count_sent_statements(summary).items()
        if ours.count and name not in table.free
    )
    statements = {}
    for group, names in group_ignoring_table_numbers(sent, keep_slow=False).items():
        ours = sum((sent[name] for name in names), StatementCounts())
        statements[group] = _statement_cost(ours, added(table.totals.get(name, {}) for name in names), summary)
    return statements


def count_sent_statements(summary: Summary) -> dict[str, StatementCounts]:
    """Return how often a phase has sent each statement. YCSB's are named after their operations."""
    if summary.calls:
        return added(counts.statements for counts in summary.calls.values())
    sent: Counter[str] = Counter()
    for kind, ended in summary.by_kind.items():
        operation = kind.removeprefix("BATCH_")
        for name in _YCSB_STATEMENTS.get(operation, (operation,)):
            sent[name] += ended.done * (summary.batch if name == "UPDATE" else 1)  # updates are never merged
    return {name: StatementCounts(count) for name, count in sent.items()}


def _per_call(totals: Mapping[str, float], calls: float) -> dict[str, float]:
    return {name: round(totals[name] / calls, 3) for name in COUNTS if name in totals}


def _statement_cost(ours: StatementCounts, totals: Mapping[str, float], summary: Summary) -> CallCost:
    calls = totals.get(CALLS, 0)
    if not calls or calls < (1 - _STATEMENT_TOLERANCE) * (ours.count - ours.failed) - summary.clients:
        return CallCost(ours.count, places=ours.places, doubt=_NOT_IN_TABLE)
    is_shared = calls > (1 + _STATEMENT_TOLERANCE) * ours.count + summary.clients
    time_ns = round(totals.get(TIME_NS, 0) / calls)
    doubt = OTHERS_TRAFFIC if is_shared else ""
    rounding = round(totals.get(ROUNDING, 0) / calls, 1)
    return CallCost(ours.count, _per_call(totals, calls), time_ns, ours.places, doubt, rounding)


def _doubt_whole_run(server: ServerMetrics) -> str:
    """Return why the counters of the whole server may not describe our operations; empty if they do."""
    counters, summary = server.counters, server.phase_metrics.summary
    if counters.restarted or counters.replaced or not counters.servers:
        return "the server has restarted, or its counters could not be read"
    if not server.phase_metrics.covers_all_shards:
        return "the counts include the work of other shards"
    if counters.seconds < (1 - _RUN_TOLERANCE) * summary.seconds:
        return "the counts cover only a part of the run"
    if counters.counter_delta("vacuums"):
        return "the counts include a run of autovacuum"
    return OTHERS_TRAFFIC if _count_others(server) > _RUN_TOLERANCE * server.phase_metrics.operation_count else ""


def _count_others(server: ServerMetrics) -> float:
    """Return a lower bound for the requests of other programs."""
    counters, calls = server.counters, server.phase_metrics.summary.calls.values()
    if not calls:
        return server.request_count_of_other_programs("requests")
    if "questions" in counters.growth:
        received = counters.counter_delta("questions")
        ours = sum(each.count for counts in calls for each in counts.statements.values())
    else:
        received = counters.counter_delta("requests")
        ours = sum(first_attempts(counts) + counts.repeated_transactions for counts in calls)
    return received - ours - server.overhead_request_count("requests")
