"""What TiDB's own errors prove about a write."""

from __future__ import annotations

from ycsbpy.databases.sql.dialect import NO_TABLE, NOT_ALLOWED

__all__ = ["NAMES", "NOT_APPLIED", "failure_name"]

NAMES = {8121: NOT_ALLOWED, 9007: "write_conflict"}
NOT_APPLIED = frozenset({8002, 8004, 8005, 8022, 8025, 8028, 8121, 9007})
"""Write conflicts, size limits, a changed schema and missing rights. They prove a failure, also behind a proxy that
hides the server's name."""
_FAILURES = {
    8027: "schema_out_of_date",
    8113: "schema_changed",
    9001: "pd_timeout",
    9002: "tikv_timeout",
    9003: "tikv_busy",
    9004: "resolve_lock_timeout",
    9005: "region_unavailable",
}
"""These prove a failure too: if TiDB does not know what became of a commit, it closes the connection instead. ProxySQL
has some of the numbers for errors that prove nothing."""
_LOST_TABLE = "Schema change caused error: [schema:1146]"
"""How error 8113 begins if the table was dropped after the statement was prepared."""


def failure_name(number: int, message: str) -> str:
    """The name of an error that proves a failure only if the server is known to be TiDB; empty for other errors."""
    if number not in _FAILURES:
        return ""
    return NO_TABLE if message.startswith(_LOST_TABLE) else _FAILURES[number]
