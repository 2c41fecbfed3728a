"""The settings and counters of MySQL and MariaDB."""

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.watcher import (
    SERVER_STATS_DISPLAY_NAME,
    CounterConversionTable,
    CounterSample,
    ServerStatsSnapshot,
    format_byte_size,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.databases.mysql import durability as mysql_writes

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

    Query = Callable[[str], Awaitable[Sequence[Sequence[Any]]]]
    """A function that returns a query's rows, or no rows if the server rejects the query."""

_COUNTER_BY_STATUS_VARIABLE: CounterConversionTable = {
    "Uptime": ("uptime_s", 1),
    **{f"Com_{name}": ("requests", 1) for name in ("select", "insert", "replace", "update", "delete")},
    "Questions": ("questions", 1),
    "Innodb_buffer_pool_read_requests": ("pages", 1),
    "Innodb_buffer_pool_reads": ("misses", 1),
    "Innodb_row_lock_waits": ("lock_waits", 1),
    "Innodb_row_lock_time": ("lock_s", 1e-3),
    "Innodb_deadlocks": ("deadlocks", 1),
    "Select_scan": ("full_scans:", 1),
    "Handler_read_rnd_next": ("scanned_rows:", 1),
    **dict.fromkeys(("Handler_read_next", "Handler_read_prev"), ("indexed_rows", 1)),
    **dict.fromkeys(("Handler_update", "Handler_delete"), ("changed_rows", 1)),
    # MySQL's and MariaDB's. Unlike the handlers' counters, they leave out the temporary tables of our samples. Pages
    # and the log are no part of the cost, because the share of InnoDB's purge threads in them varies too much.
    **dict.fromkeys(("Innodb_rows_read", "Rows_read"), ("cost:rows", 1)),
    # These come from performance_schema, in picoseconds. MariaDB does not time its log.
    "innodb_log_file.syncs": ("syncs", 1),
    "innodb_log_file.sync_time": ("sync_s", 1e-12),
    "innodb_data_file.read_time": ("miss_s", 1e-12),
}
_FILE_IO_QUERY = (
    "SELECT SUBSTRING_INDEX(event_name, '/', -1), count_misc, sum_timer_misc, sum_timer_read "
    "FROM performance_schema.file_summary_by_event_name "
    "WHERE event_name LIKE 'wait/io/file/innodb/%' AND sum_timer_wait > 0"
)
_CACHE_SIZE_VARIABLE = "innodb_buffer_pool_size"
_BYTE_SIZE_VARIABLES = (_CACHE_SIZE_VARIABLE, "innodb_log_file_size", "innodb_redo_log_capacity")
_REPORTED_SETTINGS = (*_BYTE_SIZE_VARIABLES, "innodb_flush_method", "innodb_doublewrite", "log_bin")
_SYSTEM_VARIABLES_TO_FETCH = (
    *_REPORTED_SETTINGS,
    *mysql_writes.DURABILITY_VARIABLES,
    "performance_schema",
    "hostname",
    "port",
    "version",
)
_STATUS_VARIABLES = (*_COUNTER_BY_STATUS_VARIABLE, *mysql_writes.STATUS_VARIABLES)


async def read_mysql_stats(query: Query, address: str, storage_engine: str) -> ServerStatsSnapshot:
    """Read the server's settings and counters. ``storage_engine`` is the table's storage engine, or empty if
    unknown."""
    variables, status = (
        await fetch_variables(query, "VARIABLES", _SYSTEM_VARIABLES_TO_FETCH),
        await fetch_variables(query, "GLOBAL STATUS", _STATUS_VARIABLES),
    )
    identity = f"{variables.get('hostname')}:{variables.get('port')}"
    counters = normalize_server_counters(_COUNTER_BY_STATUS_VARIABLE, {"Uptime": status.get("Uptime")})
    if not variables or "Innodb_buffer_pool_reads" not in status:  # a proxy, or another kind of server
        return ServerStatsSnapshot(
            {address: CounterSample(counters, identity)},
            missing_data_reason=f"{SERVER_STATS_DISPLAY_NAME} (only those of InnoDB are known)",
        )
    storage_engine = storage_engine or await _fetch_common_storage_engine(query)
    writes = mysql_writes.DurabilitySettings(storage_engine, variables, status)
    sizes = {name: format_byte_size(variables.get(name)) for name in _BYTE_SIZE_VARIABLES}
    setup = replace(
        writes.configured_durability(), settings=format_settings_for_report(_REPORTED_SETTINGS, {**variables, **sizes})
    )
    gap = "the server's counters (only those of InnoDB are known)"
    if storage_engine in ("InnoDB", ""):
        files = await _fetch_file_io_counters(query) if variables.get("performance_schema") == "ON" else {}
        counters, gap = normalize_server_counters(_COUNTER_BY_STATUS_VARIABLE, status | files), ""
        if "deadlocks" not in counters:  # MySQL does not count them, but its only conflicts are deadlocks
            counters["serialization_failures"] = 0.0
        counters["untimed_misses"] = counters.get("misses", 0.0)
    sample = CounterSample(counters | normalize_server_counters(mysql_writes.DURABILITY_COUNTERS, status), identity)
    product = "MariaDB" if "MariaDB" in variables.get("version", "") else "MySQL"
    return ServerStatsSnapshot(
        {address: sample},
        setup,
        gap,
        cache_size_setting_name=_CACHE_SIZE_VARIABLE,
        get_confirmed_durability=writes.drop_unconfirmed_guarantees,
        cost_basis=product,
    )


async def fetch_variables(query: Query, show_target: str, names: Iterable[str]) -> dict[str, str]:
    listed = ", ".join(f"'{name}'" for name in names)
    return {name: value for name, value, *_ in await query(f"SHOW {show_target} WHERE Variable_name IN ({listed})")}


async def _fetch_common_storage_engine(query: Query) -> str:
    """Return the engine of the database's tables; empty if they differ. A scenario that names none may write to any."""
    rows = await query("SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = DATABASE()")
    return (rows[0][0] or "") if len(rows) == 1 else ""


async def _fetch_file_io_counters(query: Query) -> dict[str, str]:
    counters: dict[str, str] = {}
    for name, *numbers in await query(_FILE_IO_QUERY):
        counters |= dict(zip((f"{name}.syncs", f"{name}.sync_time", f"{name}.read_time"), numbers, strict=True))
    return counters
