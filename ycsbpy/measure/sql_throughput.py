"""Counts the throughput of a scenario on an SQL server as sysbench and go-tpc do: TPS, QPS and tpmC."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.summary import Summary

__all__ = ["TITLES", "throughputs"]

TITLES = {"tps": "TPS", "qps": "QPS", "tpmc": "tpmC (unofficial)"}


def throughputs(summary: Summary) -> dict[str, float]:
    """The figures of ``TITLES`` that apply to a phase."""
    if not summary.sql_scenario or summary.phase == "load" or not summary.elapsed_ns:
        return {}
    counts = {"tps": summary.accounting.ok, "qps": sum(map(_queries, summary.calls.values()))}
    if summary.sql_scenario == "tpcc" and "new_order" in summary.by_kind:
        counts["tpmc"] = 60 * summary.by_kind["new_order"].ok
    return {name: count / summary.seconds for name, count in counts.items()}


def _queries(calls: CallCounts) -> int:
    """sysbench counts each successful statement, also in an attempt that is retried. It does not count the ``ROLLBACK``
    that it sends after an error."""
    successful = {text: each.count - each.failed for text, each in calls.statements.items()}
    if calls.transactions:  # otherwise each ROLLBACK is the scenario's own statement
        successful["ROLLBACK"] = min(successful.get("ROLLBACK", 0), calls.expected.get("rollback", 0))
    return sum(successful.values())
