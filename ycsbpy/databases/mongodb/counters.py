"""Reads MongoDB's settings and ``serverStatus`` counters."""

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.databases.common.watcher import (
    CounterConversionTable,
    CounterSample,
    ServerStatsSnapshot,
    format_byte_size,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.databases.mongodb.write_concern import detect_durability, is_mongos

if TYPE_CHECKING:
    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.databases.mongodb.write_concern import RunAdminCommand

_CACHE_SIZE_SETTING = "wiredTigerCacheSizeGB"
_COUNTER_BY_STATUS_FIELD: CounterConversionTable = {
    "uptimeMillis": ("uptime_s", 1e-3),
    **{f"opcounters.{name}": ("requests", 1) for name in ("query", "insert", "update", "delete")},
    "wiredTiger.log.log sync operations": ("syncs", 1),
    "wiredTiger.log.log sync time duration (usecs)": ("sync_s", 1e-6),
    "wiredTiger.cache.pages requested from the cache": ("pages", 1),
    "wiredTiger.cache.application threads page read from disk to cache count": ("misses", 1),
    "wiredTiger.cache.application threads page read from disk to cache time (usecs)": ("miss_s", 1e-6),
    "metrics.queryExecutor.collectionScans.total": ("full_scans:", 1),
    "metrics.queryExecutor.scannedObjects": ("scanned_rows:", 1),
    "metrics.queryExecutor.scanned": ("indexed_rows", 1),
    **{f"metrics.document.{name}": ("changed_rows", 1) for name in ("updated", "deleted")},
    "metrics.operation.writeConflicts": ("conflicts", 1),
    **{
        f"locks.{lock}.timeAcquiringMicros.{mode}": (ours, 1e-6)
        for lock, ours in (("Global", "global_lock_s"), ("Database", "table_lock_s"), ("Collection", "table_lock_s"))
        for mode in "rw"
    },
}
_COST_BY_STATUS_FIELD: CounterConversionTable = {
    "wiredTiger.cache.pages requested from the cache": ("cost:pages", 1),
    **{f"metrics.queryExecutor.{name}": ("cost:rows", 1) for name in ("scanned", "scannedObjects")},
    "wiredTiger.log.log bytes of payload data": ("cost:log_bytes", 1),
    "network.numRequests": ("questions", 1),
    "opcounters.getmore": ("questions", -1),  # the further batches of one call
}


async def read_mongodb_stats(
    run_command: RunAdminCommand, address: str, concern: Document, database: str, layout: str
) -> ServerStatsSnapshot:
    """Read the MongoDB server's settings and ``serverStatus`` counters.

    ``concern`` is the job's write concern, and ``database`` contains the job's collection. ``layout`` is text for the
    report that describes the collection's options, indexes and sharding.
    """
    hello, status = await run_command({"isMaster": 1}), _flatten_document(await run_command({"serverStatus": 1}))
    cache = {"WiredTiger's cache": format_byte_size(status.get("wiredTiger.cache.maximum bytes configured"))}
    setup = replace(
        await detect_durability(run_command, hello, concern, database),
        settings=format_settings_for_report(cache, cache),
        layout=layout,
    )
    if status.get("storageEngine.persistent") is False:
        setup = replace(setup, syncs=False)
    if not status:
        gap = "the server's counters (serverStatus needs the role clusterMonitor)"
        if "setName" in hello:
            gap = "the server's counters and the replica set's settings (they need the role clusterMonitor)"
        return ServerStatsSnapshot(server_settings=setup, missing_data_reason=gap)
    counters = normalize_server_counters(_COUNTER_BY_STATUS_FIELD, status)
    counters |= normalize_server_counters(_COST_BY_STATUS_FIELD, status)
    if "scanned_rows:" in counters:  # it includes the documents that were found by an index
        counters["scanned_rows:"] -= counters.get("indexed_rows", 0.0)
    if "locks.Global.acquireCount.r" in status:  # the wait counters appear only after the first wait
        counters = {"global_lock_s": 0.0, "table_lock_s": 0.0} | counters
    gap = "the shards' counters and settings (a router does not report them)" if is_mongos(hello) else ""
    sample = CounterSample(counters, str(status.get("host")))
    return ServerStatsSnapshot(
        {address: sample},
        setup,
        gap,
        max_requests_by_operation={"INSERT": 2},
        cache_size_setting_name=_CACHE_SIZE_SETTING,
        cost_basis="" if is_mongos(hello) else "MongoDB",
    )


def _flatten_document(document: Mapping[str, object], prefix: str = "") -> Document:
    flat: Document = {}
    for name, value in document.items():
        if isinstance(value, Mapping):
            flat |= _flatten_document(value, f"{prefix}{name}.")
        else:
            flat[prefix + name] = value
    return flat
