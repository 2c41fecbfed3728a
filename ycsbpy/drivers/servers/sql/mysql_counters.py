"""The settings and counters of MySQL and MariaDB."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.servers.watcher import EVERYTHING, Reading, Sample, Table, chosen, size_text, translated
from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    Query = Callable[[str], Awaitable[Sequence[Sequence[Any]]]]
    """Returns the rows of a query; none if the server refuses it."""

__all__ = ["read_mysql"]

_COUNTERS: Table = {
    "Uptime": ("uptime_s", 1),
    **{f"Com_{name}": ("requests", 1) for name in ("select", "insert", "replace", "update", "delete")},
    "Innodb_buffer_pool_read_requests": ("pages", 1),
    "Innodb_buffer_pool_reads": ("misses", 1),
    "Innodb_row_lock_waits": ("lock_waits", 1),
    "Innodb_row_lock_time": ("lock_s", 1e-3),
    "Innodb_deadlocks": ("conflicts", 1),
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
_CACHE, _FLUSH = "innodb_buffer_pool_size", "innodb_flush_log_at_trx_commit"
_SIZES = (_CACHE, "innodb_log_file_size", "innodb_redo_log_capacity")
_SETTINGS = (*_SIZES, "innodb_flush_method", "innodb_doublewrite", "log_bin")
_ROLES = ("master", "source")
_VARIABLES = (
    *(*_SETTINGS, _FLUSH, "sync_binlog", "default_storage_engine", "performance_schema", "hostname", "port", "version"),
    *("wsrep_on", "group_replication_group_name"),
    *("rpl_semi_sync_master_wait_for_slave_count", "rpl_semi_sync_source_wait_for_replica_count"),
)
_STATUS = (*_COUNTERS, "wsrep_cluster_size", *(f"Rpl_semi_sync_{role}_status" for role in _ROLES))


async def read_mysql(query: Query, address: str) -> Reading:
    variables, status = await _shown(query, "VARIABLES", _VARIABLES), await _shown(query, "GLOBAL STATUS", _STATUS)
    if "Innodb_buffer_pool_reads" not in status or variables.get("default_storage_engine") != "InnoDB":
        samples = {address: Sample(translated(_COUNTERS, {"Uptime": status.get("Uptime")}), _identity(variables))}
        return Reading(samples, gap=f"{EVERYTHING} (only those of InnoDB are known)")
    setup, gap = _setup(variables, status), ""
    files = await query(_FILES) if variables.get("performance_schema") == "ON" else ()
    for name, *numbers in files:
        status |= dict(zip((f"{name}.syncs", f"{name}.sync_time", f"{name}.read_time"), numbers, strict=True))
    if not files and setup.syncs and "MariaDB" not in variables.get("version", ""):
        gap = "the time of syncs (it needs SELECT on performance_schema, and that must be on)"
    sample = Sample(translated(_COUNTERS, status), _identity(variables))
    return Reading({address: sample}, setup, gap, cache_setting=_CACHE)


async def _shown(query: Query, what: str, names: Iterable[str]) -> dict[str, str]:
    listed = ", ".join(f"'{name}'" for name in names)
    return {name: value for name, value, *_ in await query(f"SHOW {what} WHERE Variable_name IN ({listed})")}


def _identity(variables: Mapping[str, str]) -> str:
    return f"{variables.get('hostname')}:{variables.get('port')}"


def _setup(variables: Mapping[str, str], status: Mapping[str, str]) -> Setup:
    deciding = chosen([_FLUSH], variables)
    syncs = variables.get(_FLUSH) in ("1", "3") and variables.get("innodb_flush_method") != "nosync"
    if variables.get("log_bin") == "ON":
        deciding |= chosen(["sync_binlog"], variables)
        syncs = syncs or variables.get("sync_binlog") == "1"
    copies, replicas = 1, 0
    for role, replica in zip(_ROLES, ("slave", "replica"), strict=True):
        if status.get(f"Rpl_semi_sync_{role}_status") == "ON":
            copies = 1 + int(variables.get(f"rpl_semi_sync_{role}_wait_for_{replica}_count", 1))
            deciding[f"rpl_semi_sync_{role}_enabled"] = "ON"
    if variables.get("wsrep_on") == "ON":
        copies = replicas = int(status.get("wsrep_cluster_size", 0))
        deciding["wsrep_on"] = "ON"
    if variables.get("group_replication_group_name"):
        copies = 0
    sizes = {name: size_text(variables.get(name)) for name in _SIZES}
    return Setup(syncs, copies, replicas, deciding, chosen(_SETTINGS, {**variables, **sizes}))
