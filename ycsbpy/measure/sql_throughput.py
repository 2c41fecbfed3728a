"""Defines the titles of the SQL throughput metrics (TPS, QPS, tpmC), and what counts as a query."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.measure.call_counts import CallCounts

THROUGHPUT_TITLES = {"tps": "TPS", "qps": "QPS", "tpmc": "tpmC (unofficial)"}


def count_queries(calls: CallCounts) -> int:
    """Count the successful statements, for a QPS value that is comparable to sysbench's.

    Statements count even if their transaction is later retried. A ``ROLLBACK`` after an error does not count.
    """
    successful = {text: each.count - each.failed for text, each in calls.statements.items()}
    if calls.transactions:  # otherwise each ROLLBACK is the scenario's own statement
        successful["ROLLBACK"] = min(successful.get("ROLLBACK", 0), calls.expected.get("rollback", 0))
    return sum(successful.values())
