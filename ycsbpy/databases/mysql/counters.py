"""The settings and counters of MySQL and MariaDB."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.watcher import EVERYTHING, Reading, Sample, Table, chosen, size_text, translated
from ycsbpy.databases.mysql import durability as mysql_writes

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

    Query = Callable[[str], Awaitable[Sequence[Sequence[Any]]]]
    """A function that returns a query's rows, or no rows if the server rejects the query."""

__all__ = ["read_mysql", "show_values"]

_COUNTERS: Table = {
    "Uptime": ("uptime_s", 1),
    **{f"Com_{name}": ("requests", 1) for name in ("select", "insert", "replace", "update", "delete")},
    "Innodb_buffer_pool_read_requests": ("pages", 1),
    "Innodb_buffer_pool_reads": ("misses", 1),
    "Innodb_row_lock_waits": ("lock_waits", 1),
    "Innodb_row_lock_time": ("lock_s", 1e-3),
    "Innodb_deadlocks": ("deadlocks", 1),
    "Select_scan": ("full_scans:", 1),
    "Handler_read_rnd_next": ("scanned_rows:", 1),
    **dict.fromkeys(("Handler_read_next", "Handler_read_prev"), ("indexed_rows", 1)),
    **dict.fromkeys(("Handler_update", "Handler_delete"), ("changed_rows", 1)),
    # These come from performance_schema, in picoseconds. MariaDB does not time its log.
    "innodb_log_file.syncs": ("syncs", 1),
    "innodb_log_file.sync_time": ("sync_s", 1e-12),
    "innodb_data_file.read_time": ("miss_s", 1e-12),
}
_FILES = (
    "SELECT SUBSTRING_INDEX(event_name, '/', -1), count_misc, sum_timer_misc, sum_timer_read "
    "FROM performance_schema.file_summary_by_event_name "
    "WHERE event_name LIKE 'wait/io/file/innodb/%' AND sum_timer_wait > 0"
)
_CACHE = "innodb_buffer_pool_size"
_SIZES = (_CACHE, "innodb_log_file_size", "innodb_redo_log_capacity")
_SETTINGS = (*_SIZES, "innodb_flush_method", "innodb_doublewrite", "log_bin")
_VARIABLES = (*_SETTINGS, *mysql_writes.VARIABLES, "performance_schema", "hostname", "port", "version")
_STATUS = (*_COUNTERS, *mysql_writes.STATUS)


async def read_mysql(query: Query, address: str, engine: str) -> Reading:
    """Read the server's settings and counters. ``engine`` is the table's storage engine, or empty if unknown."""
    variables, status = (
        await show_values(query, "VARIABLES", _VARIABLES),
        await show_values(query, "GLOBAL STATUS", _STATUS),
    )
    identity = f"{variables.get('hostname')}:{variables.get('port')}"
    counters = translated(_COUNTERS, {"Uptime": status.get("Uptime")})
    if not variables or "Innodb_buffer_pool_reads" not in status:  # a proxy, or another kind of server
        return Reading({address: Sample(counters, identity)}, gap=f"{EVERYTHING} (only those of InnoDB are known)")
    writes = mysql_writes.Writes(engine, variables, status)
    sizes = {name: size_text(variables.get(name)) for name in _SIZES}
    setup = replace(writes.setup(), settings=chosen(_SETTINGS, {**variables, **sizes}))
    gap = "the server's counters (only those of InnoDB are known)"
    if engine in ("InnoDB", ""):
        files = await _file_counters(query) if variables.get("performance_schema") == "ON" else {}
        counters, gap = translated(_COUNTERS, status | files), ""
        if "deadlocks" not in counters:  # MySQL does not count them, but its only conflicts are deadlocks
            counters["serialization_failures"] = 0.0
        counters["untimed_misses"] = counters.get("misses", 0.0)
    sample = Sample(counters | translated(mysql_writes.COUNTERS, status), identity)
    return Reading({address: sample}, setup, gap, cache_setting=_CACHE, confirm=writes.confirm)


async def show_values(query: Query, what: str, names: Iterable[str]) -> dict[str, str]:
    listed = ", ".join(f"'{name}'" for name in names)
    return {name: value for name, value, *_ in await query(f"SHOW {what} WHERE Variable_name IN ({listed})")}


async def _file_counters(query: Query) -> dict[str, str]:
    counters: dict[str, str] = {}
    for name, *numbers in await query(_FILES):
        counters |= dict(zip((f"{name}.syncs", f"{name}.sync_time", f"{name}.read_time"), numbers, strict=True))
    return counters
