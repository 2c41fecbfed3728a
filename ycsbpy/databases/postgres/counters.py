"""Reads PostgreSQL's settings and counters, which requires no privileges.

Sessions publish their statistics with a delay: about a second while busy, and ten seconds after becoming idle. So the
counters of a benchmark phase can include earlier work. Only the count of write transactions has no delay.
"""

import json
import re
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.watcher import (
    SERVER_STATS_DISPLAY_NAME,
    CounterConversionTable,
    CounterSample,
    ServerStatsSnapshot,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.measure.server_info import DatabaseSetup

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    Query = Callable[..., Awaitable[Sequence[Sequence[Any]]]]
    """A function that runs a query with parameters and returns its rows, or no rows if the server rejects it."""

FLUSH_STATS_SQL = "SELECT pg_stat_force_next_flush()"
"""Makes a session flush its statistics. Available since PostgreSQL 15."""

_COUNTER_BY_STATS_COLUMN: CounterConversionTable = {
    "uptime": ("uptime_s", 1),
    "transactions": ("requests", 1),
    "next_xid": ("writes", 1),
    "pages": ("pages", 1),
    "blks_read": ("misses", 1),
    "blk_read_time": ("miss_s", 1e-3),
    "deadlocks": ("deadlocks", 1),
    "indexed_rows": ("indexed_rows", 1),
    "changed_rows": ("changed_rows", 1),
    "temp_bytes": ("temporary_bytes", 1),
    "wal_sync": ("syncs", 1),
    "wal_sync_time": ("sync_s", 1e-3),
    "wal_records": ("cost:log_records", 1),
    "user_pages": ("cost:pages", 1),
    "user_rows": ("cost:rows", 1),
    "vacuums": ("vacuums", 1),
}
_CACHE_SIZE_SETTING = "shared_buffers"
_REPORTED_SETTINGS = (_CACHE_SIZE_SETTING, "max_wal_size", "wal_level", "full_page_writes", "autovacuum")
_DURABILITY_AND_STATS_SETTINGS = (
    *("fsync", "synchronous_commit", "synchronous_standby_names", "max_wal_senders", "server_version_num"),
    *("track_io_timing", "track_wal_io_timing", "block_size"),
)
_SETTINGS_QUERY = (
    "SELECT name, current_setting(name) FROM pg_catalog.pg_settings WHERE name = ANY(string_to_array($1, ' '))"
)
_DATABASE_STATS_QUERY = """SELECT extract(epoch FROM now() - pg_postmaster_start_time()) AS uptime,
concat(inet_server_addr(), ':', inet_server_port()) AS place,
(SELECT sum(xact_commit + xact_rollback) FROM pg_catalog.pg_stat_database) AS transactions,
CASE WHEN NOT pg_is_in_recovery() THEN txid_snapshot_xmax(txid_current_snapshot()) END AS next_xid,
blks_hit + blks_read AS pages, blks_read, blk_read_time, deadlocks, temp_bytes,
tup_updated + tup_deleted AS changed_rows
FROM pg_catalog.pg_stat_database WHERE datname = current_database()"""
_BACKGROUND_PIDS_QUERY = """SELECT array_agg(pid) AS helpers FROM pg_catalog.pg_stat_activity
WHERE usesysid IS NULL AND datid IS NULL"""
"""The query for the pids of background processes such as the checkpointer. It needs no privilege.

The pids are used to detect a server crash, because crash recovery replaces all of these processes.
"""
_PARTITIONS_CTE = """WITH RECURSIVE tree AS (SELECT to_regclass($1)::oid AS oid
UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = tree.oid)"""
"""A CTE that lists a table and its partitions without waiting for locks."""
_PERSISTENCE_QUERY = f"""{_PARTITIONS_CTE} SELECT array_agg(DISTINCT concat(relkind, relpersistence)) AS storage
FROM pg_catalog.pg_class JOIN tree USING (oid) WHERE relkind <> 'p'"""  # noqa: S608  constants
_PERSISTENCE_OF_ALL_TABLES_QUERY = """SELECT array_agg(DISTINCT concat(relkind, relpersistence)) AS storage
FROM pg_catalog.pg_class WHERE relkind IN ('r', 'f') AND oid >= 16384"""
"""The same for all tables of the database. A scenario that names none of them may write to any."""
_LOGGED_TABLE_CODE, _UNLOGGED_TABLE_CODE = "rp", "ru"
"""The ``relkind`` and ``relpersistence`` codes of logged and unlogged ordinary tables. Other relations, such as views
and foreign tables, store their rows elsewhere, so their durability is unknown."""
_FULL_SCANS_QUERY = """\
SELECT relname::text, sum(pg_stat_get_numscans(oid))::float8, sum(pg_stat_get_tuples_returned(oid))::float8
FROM pg_catalog.pg_class WHERE relkind IN ('r', 'm') AND oid >= 16384
GROUP BY 1 ORDER BY max(relpages) DESC, 1 LIMIT 2000"""
"""The query for the full scan counts of the largest user tables."""
_INDEX_STATS_QUERY = """SELECT sum(pg_stat_get_tuples_returned(indexrelid)) AS indexed_rows FROM pg_catalog.pg_index
WHERE indexrelid >= 16384"""
_COST_QUERY = """SELECT sum(pg_stat_get_blocks_fetched(oid)) AS user_pages,
sum(pg_stat_get_tuples_returned(oid)) AS user_rows,
sum(pg_stat_get_autovacuum_count(oid) + pg_stat_get_autoanalyze_count(oid)) AS vacuums
FROM pg_catalog.pg_class WHERE relkind IN ('r', 'm', 't', 'i') AND oid >= 16384"""
"""Unlike the database's counters, these leave out the catalog, which each new session reads."""
_WAL_STATS_QUERY = "SELECT wal_sync, wal_sync_time, wal_records FROM pg_catalog.pg_stat_wal"
_WAL_STATS_QUERY_SINCE_18 = """SELECT sum(fsyncs) AS wal_sync, sum(fsync_time) AS wal_sync_time,
(SELECT wal_records FROM pg_catalog.pg_stat_wal) FROM pg_catalog.pg_stat_io WHERE object = 'wal'"""
_STATS_LAG_S = 1.0


async def read_postgres_stats(
    query: Query, address: str, table: str, *, is_postgres: bool, has_pooler: bool
) -> ServerStatsSnapshot:
    """Read the server's settings and counters. Pass the benchmark's ``table`` as a quoted SQL identifier."""
    if not is_postgres:
        return ServerStatsSnapshot(
            missing_data_reason=f"{SERVER_STATS_DISPLAY_NAME} (only those of PostgreSQL itself are known)"
        )
    rows = await query(_SETTINGS_QUERY, " ".join((*_REPORTED_SETTINGS, *_DURABILITY_AND_STATS_SETTINGS)))
    settings = {name.decode(): value.decode(errors="replace") for name, value in rows}
    if "fsync" not in settings:
        return ServerStatsSnapshot(
            missing_data_reason=f"{SERVER_STATS_DISPLAY_NAME} (the user may not read pg_settings)"
        )
    version = int(settings["server_version_num"]) // 10_000
    values = await _fetch_row(query, _DATABASE_STATS_QUERY)
    gap = "" if values else "the server's counters (the user may not read pg_stat_database)"
    storage = (await _fetch_row(query, _PERSISTENCE_QUERY, table)).get("storage")
    storage = storage or (await _fetch_row(query, _PERSISTENCE_OF_ALL_TABLES_QUERY)).get("storage")
    setup = _summarize_server_setup(settings, set(storage or ()))
    if "track_wal_io_timing" in settings:  # since 14
        values |= await _fetch_row(query, _WAL_STATS_QUERY if version < 18 else _WAL_STATS_QUERY_SINCE_18)
    values |= await _fetch_row(query, _COST_QUERY)
    counters = normalize_server_counters(_COUNTER_BY_STATS_COLUMN, values | await _fetch_row(query, _INDEX_STATS_QUERY))
    for name, scans, rows in await query(_FULL_SCANS_QUERY):
        shown = name.decode(errors="replace")
        counters |= {f"full_scans:{shown}": scans, f"scanned_rows:{shown}": rows}
    if settings.get("track_wal_io_timing") != "on":
        counters.pop("sync_s", None)
    if settings.get("track_io_timing") != "on":
        counters.pop("miss_s", None)
    if has_pooler:  # its sessions can hold counts of any earlier client
        counters.pop("requests", None)
    helpers = (await _fetch_row(query, _BACKGROUND_PIDS_QUERY)).get("helpers") or ()
    sample = CounterSample(counters, str(values.get("place")), background_pids=frozenset(helpers))
    return ServerStatsSnapshot(
        {address: sample},
        setup,
        gap,
        counter_lag_s=_STATS_LAG_S,
        cache_size_setting_name=_CACHE_SIZE_SETTING,
        cost_basis=f"PostgreSQL with pages of {settings.get('block_size')} bytes",
    )


async def _fetch_row(query: Query, sql: str, *parameters: str) -> dict[str, Any]:
    rows = await query(f"SELECT row_to_json(found)::text FROM ({sql}) AS found", *parameters)  # noqa: S608  constants
    return dict(json.loads(rows[0][0])) if rows else {}


def _summarize_server_setup(settings: Mapping[str, str], storage: set[str]) -> DatabaseSetup:
    """Determine the durability of acknowledged writes.

    ``settings`` come from a session configured like the clients', so they include overrides from the role, the database
    and ``pg.options``.
    """
    others = format_settings_for_report(_REPORTED_SETTINGS, settings)
    if storage == {_UNLOGGED_TABLE_CODE}:
        return DatabaseSetup(syncs=False, copies=1, write_settings={"table": "UNLOGGED"}, settings=others)
    if storage != {_LOGGED_TABLE_CODE}:
        return DatabaseSetup(settings=others)
    deciding = format_settings_for_report(["fsync", "synchronous_commit"], settings)
    level = settings["synchronous_commit"]
    syncs = settings["fsync"] == "on" and level != "off"
    if not (standbys := _count_sync_standbys(settings)):
        return DatabaseSetup(syncs, copies=1, write_settings=deciding, settings=others)
    deciding |= format_settings_for_report(["synchronous_standby_names"], settings)
    if level == "remote_write":
        return DatabaseSetup(
            syncs, copies=1 + standbys, write_settings=deciding, settings=others, only_leader_syncs=syncs
        )
    # The standbys may sync although this server does not.
    return DatabaseSetup(syncs or None, copies=1 + standbys, write_settings=deciding, settings=others)


def _count_sync_standbys(settings: Mapping[str, str]) -> int:
    """Return the number of synchronous standbys that a commit waits for."""
    names = settings.get("synchronous_standby_names", "").strip()
    if not names or settings["synchronous_commit"] in ("off", "local") or settings.get("max_wal_senders") == "0":
        return 0
    number = re.match(r"(?:(?:any|first)\s+)?(\d+)\s*\(", names, re.IGNORECASE)
    return int(number[1]) if number else 1
