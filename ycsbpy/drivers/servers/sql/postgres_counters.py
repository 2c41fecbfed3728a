"""The settings and counters of PostgreSQL. Any user may read them.

A session publishes its counts at most once a second, and those of its last second only ten seconds later. So a phase
can get counts of the work before it. The numbers of transactions that write are taken without delay.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.servers.watcher import EVERYTHING, Reading, Sample, Table, chosen, translated
from ycsbpy.measure.server_facts import Setup

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    Query = Callable[..., Awaitable[Sequence[Sequence[Any]]]]
    """Returns the rows of a query with parameters; none if the server refuses it."""

__all__ = ["PUBLISH", "read_postgres"]

PUBLISH = "SELECT pg_stat_force_next_flush()"
"""Makes a session publish its counts, since PostgreSQL 15."""

_COUNTERS: Table = {
    "uptime": ("uptime_s", 1),
    "transactions": ("requests", 1),
    "next_xid": ("writes", 1),
    "pages": ("pages", 1),
    "blks_read": ("misses", 1),
    "new_pages": ("misses", -1),
    "blk_read_time": ("miss_s", 1e-3),
    "deadlocks": ("conflicts", 1),
    "wal_sync": ("syncs", 1),
    "wal_sync_time": ("sync_s", 1e-3),
}
_CACHE = "shared_buffers"
_SETTINGS = (_CACHE, "max_wal_size", "wal_level", "full_page_writes", "autovacuum")
_OTHERS = (
    *("fsync", "synchronous_commit", "synchronous_standby_names", "server_version_num"),
    *("track_io_timing", "track_wal_io_timing"),
)
_OF_SESSION = (
    "SELECT name, current_setting(name) FROM pg_catalog.pg_settings WHERE name = ANY(string_to_array($1, ' '))"
)
_OF_DATABASE = """SELECT extract(epoch FROM now() - pg_postmaster_start_time()) AS uptime,
concat(inet_server_addr(), ':', inet_server_port()) AS place,
(SELECT sum(xact_commit + xact_rollback) FROM pg_catalog.pg_stat_database) AS transactions,
CASE WHEN NOT pg_is_in_recovery() THEN txid_snapshot_xmax(txid_current_snapshot()) END AS next_xid,
blks_hit + blks_read AS pages, blks_read, blk_read_time, deadlocks
FROM pg_catalog.pg_stat_database WHERE datname = current_database()"""
_OF_TABLE = """SELECT relpersistence, pg_total_relation_size(oid) / current_setting('block_size')::int AS new_pages
FROM pg_catalog.pg_class WHERE oid = to_regclass($1)"""
_OF_LOG = "SELECT wal_sync, wal_sync_time FROM pg_catalog.pg_stat_wal"
_OF_LOG_SINCE_18 = (
    "SELECT sum(fsyncs) AS wal_sync, sum(fsync_time) AS wal_sync_time FROM pg_catalog.pg_stat_io WHERE object = 'wal'"
)
_NO_LONG_WAIT = "NOT EXISTS (SELECT FROM pg_locks WHERE relation = to_regclass($1) AND mode = 'AccessExclusiveLock')"
_LAG_S = 1.0


async def read_postgres(query: Query, address: str, table: str, *, is_postgres: bool, has_pooler: bool) -> Reading:
    """``table`` is quoted."""
    if not is_postgres:
        return Reading(gap=f"{EVERYTHING} (only those of PostgreSQL itself are known)")
    rows = await query(_OF_SESSION, " ".join((*_SETTINGS, *_OTHERS)))
    settings = {name.decode(): value.decode(errors="replace") for name, value in rows}
    if "fsync" not in settings:
        return Reading(gap=f"{EVERYTHING} (the user may not read pg_settings)")
    version = int(settings["server_version_num"]) // 10_000
    values = await _row(query, _OF_DATABASE)
    gap = "" if values else "the server's counters (the user may not read pg_stat_database)"
    values |= await _row(query, f"{_OF_TABLE} AND {_NO_LONG_WAIT}", table)
    setup = _setup(settings, is_logged=values.get("relpersistence", "p") == "p")
    if settings.get("track_wal_io_timing") == "on":
        values |= await _row(query, _OF_LOG if version < 18 else _OF_LOG_SINCE_18)
    elif setup.syncs and "track_wal_io_timing" in settings:
        gap = gap or "the time of syncs (track_wal_io_timing is off)"
    if version >= 16:  # earlier versions count a page that is added to a table as read
        values.pop("new_pages", None)
    counters = translated(_COUNTERS, values)
    if settings.get("track_io_timing") != "on":
        counters.pop("miss_s", None)
    if has_pooler:  # its sessions can hold counts of any earlier client
        counters.pop("requests", None)
        if "miss_s" not in counters:
            counters.pop("misses", None)
    sample = Sample(counters, str(values.get("place")))
    return Reading({address: sample}, setup, gap, lag_s=_LAG_S, cache_setting=_CACHE)


async def _row(query: Query, sql: str, *parameters: str) -> dict[str, object]:
    rows = await query(f"SELECT row_to_json(found)::text FROM ({sql}) AS found", *parameters)  # noqa: S608  constants
    return dict(json.loads(rows[0][0])) if rows else {}


def _setup(settings: Mapping[str, str], *, is_logged: bool) -> Setup:
    others = chosen(_SETTINGS, settings)
    if not is_logged:
        return Setup(syncs=False, copies=1, write_settings={"table": "UNLOGGED"}, settings=others)
    deciding = chosen(["fsync", "synchronous_commit"], settings)
    level, standbys = settings["synchronous_commit"], settings.get("synchronous_standby_names", "").strip()
    copies = 1
    if standbys and level not in ("off", "local"):
        number = re.match(r"(?:(?:any|first)\s+)?(\d+)\s*\(", standbys, re.IGNORECASE)
        copies += int(number[1]) if number else 1
        deciding |= chosen(["synchronous_standby_names"], settings)
    return Setup(settings["fsync"] == "on" and level != "off", copies, 0, deciding, others)
