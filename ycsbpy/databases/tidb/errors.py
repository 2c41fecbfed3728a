"""The TiDB-specific errors that prove a write was not applied."""

from ycsbpy.databases.sql.dialect import NO_PRIVILEGE_ERROR, NO_TABLE_ERROR

ERROR_NAMES = {8121: NO_PRIVILEGE_ERROR, 9007: "write_conflict"}
NOT_APPLIED_CODES = frozenset({8002, 8004, 8005, 8022, 8025, 8028, 8121, 9007})
"""The TiDB error codes that prove a write was not applied: write conflicts, size limits, schema changes and missing
privileges. They are trusted from any MySQL server, because a proxy may hide that the server is TiDB."""
_WRITE_NOT_APPLIED_ERROR_NAMES = {
    8027: "schema_out_of_date",
    8113: "schema_changed",
    9001: "pd_timeout",
    9002: "tikv_timeout",
    9003: "tikv_busy",
    9004: "resolve_lock_timeout",
    9005: "region_unavailable",
}
"""Error names by TiDB error code. After any of these errors, the write was certainly not applied.

This holds even for the timeouts: if a commit's outcome is unknown, TiDB closes the connection instead of sending an
error.

Use this mapping only if the server is known to be TiDB. ProxySQL uses some of the same codes for writes that may have
been applied.
"""
_DROPPED_TABLE_MESSAGE = "Schema change caused error: [schema:1146]"
"""The message prefix of error 8113 if the table was dropped after the statement was prepared."""


def error_name_if_write_not_applied(number: int, message: str) -> str:
    """Return the name of a TiDB-specific error that proves a write was not applied, or an empty string for other
    errors."""
    if number not in _WRITE_NOT_APPLIED_ERROR_NAMES:
        return ""
    return NO_TABLE_ERROR if message.startswith(_DROPPED_TABLE_MESSAGE) else _WRITE_NOT_APPLIED_ERROR_NAMES[number]
