"""Reclaims the disk space of a dropped table, and reports what remains.

When TiKV deletes a range, it removes only the files that lie wholly inside it. The other keys get tombstones, which
take more space and slow down scans. TiKV compacts tombstones automatically only when more data arrives, or for
transactional data. So this module requests a compaction of the range, as ``tikv-ctl compact`` does. The compaction
changes no key, and rewrites only the files that overlap the range.
"""

import asyncio
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.databases.tikv.client.errors import classify_grpc_status
from ycsbpy.databases.tikv.client.pd_client import credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.region_client import connect
from ycsbpy.errors import ClusterError
from ycsbpy.proto import debugpb_pb2 as debugpb
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.tables.deletion import DeletionStats

_ROCKSDB_DATA_KEY_PREFIX = b"z"
"""The prefix of all data in a store's RocksDB."""
_MIN_TABLE_BYTES_TO_COMPACT = 10_000_000
"""The minimum size of a dropped table for which its key range is compacted. Smaller tables are not worth the cost,
which includes flushing the stores' memtables."""
_MIN_ASSUMED_RECORD_BYTES = 1000
"""The minimum record size to assume when estimating whether a dropped table is large enough to need compaction.

Tiny records are rounded up to this size, because their tombstones slow down scans even though they use little space.
"""
_DELAY_BEFORE_PROGRESS_MESSAGE_S = 1.0
_SIGNIFICANT_FREED_SPACE_RATIO = 0.1
_WAIT_FOR_STORE_HEARTBEAT_S, _DISK_MEASURE_INTERVAL_S = 12, 60
"""The two delays, in seconds, before freed disk space shows up in PD's statistics.

- 12: the wait for the next store heartbeat, which is sent every 10 s.
- 60: the interval at which some TiKV versions measure their disk usage.
"""


async def reclaim_space(
    deleted: DeletionStats, value_bytes: int, settings: TikvSettings, notify: Callable[[str], None]
) -> list[str]:
    """Compact the key range of a dropped table to free its disk space, unless the table was small.

    Return messages for the user about leftovers, such as old MVCC versions and empty Regions. ``value_bytes`` is the
    approximate size of one deleted value.
    """
    lines = []
    if (deleted.deleted_key_count - deleted.mvcc_deleted_key_count) * max(
        value_bytes, _MIN_ASSUMED_RECORD_BYTES
    ) >= _MIN_TABLE_BYTES_TO_COMPACT:
        waiting = f"compacting the table's range on {format_count(len(deleted.store_addresses), 'store')} …"
        timer = asyncio.get_running_loop().call_later(_DELAY_BEFORE_PROGRESS_MESSAGE_S, notify, waiting)
        try:
            failures = await _compact_deleted_range(deleted, settings)
        finally:
            timer.cancel()
        lines += _format_compaction_failures(failures)
        if "" in failures.values():
            await _wait_for_disk_stats(deleted.deleted_key_count * value_bytes, settings, notify)
    if deleted.mvcc_deleted_key_count:
        reason = "API V2 keeps them" if settings.type == "raw" else "other keys or locks were between them"
        lines.append(
            f"the old versions of {format_count(deleted.mvcc_deleted_key_count, 'key')} stay on the disks ({reason}) "
            "until TiDB or another client advances the GC safe point"
        )
    if deleted.deleted_key_count and deleted.region_count > 1:
        line = (
            f"{format_count(deleted.region_count, 'Region')} stay until PD merges them: "
            "by default an hour after their split "
            "(schedule.split-merge-interval), on playgrounds never"
        )
        if settings.type == "raw" and settings.apiversion != "V2":
            line += "; until then, transactions cannot use these Regions"
        lines.append(line)
    return lines


async def _wait_for_disk_stats(size: int, settings: TikvSettings, notify: Callable[[str], None]) -> None:
    """Wait until PD's disk statistics reflect that ``size`` bytes were freed.

    With stale statistics, the next data load could be rejected for lack of space. The wait is skipped if ``size`` is at
    most 10 % of each store's free space.
    """
    with closing(PdDirectory(settings)) as directory, suppress(ClusterError):
        before = await asyncio.to_thread(directory.disks)
        stale = {disk for disk in before if size > disk.available * _SIGNIFICANT_FREED_SPACE_RATIO}
        if not stale:
            return
        notify(
            f"waiting up to {_WAIT_FOR_STORE_HEARTBEAT_S + _DISK_MEASURE_INTERVAL_S} s until PD knows the free space …"
        )
        await asyncio.sleep(_WAIT_FOR_STORE_HEARTBEAT_S)
        for _ in range(_DISK_MEASURE_INTERVAL_S):
            if stale.isdisjoint(await asyncio.to_thread(directory.disks)):
                return
            await asyncio.sleep(1)


def _format_compaction_failures(failures: dict[int, str]) -> list[str]:
    lines = []
    for store, failure in failures.items():
        if failure == "timeout":
            lines.append(f"store {store} is still compacting the table's range, and frees its space then")
        elif failure and failure != "grpc_unimplemented":  # embedded stores need no compaction
            lines.append(f"store {store} keeps the table's space ({failure}); tikv-ctl compact frees it")
    if done := sum(not failure for failure in failures.values()):
        lines.append(
            f"compacted the table's range on {format_count(done, 'store')}; "
            "Raft logs stay up to raft-engine.purge-threshold, and write-ahead logs until other data are flushed"
        )
    return lines


async def _compact_deleted_range(deleted: DeletionStats, settings: TikvSettings) -> dict[int, str]:
    """Compact the deleted range on all its stores. Return each store's error name, which is empty on success.

    If a request times out, the store still continues compacting.
    """
    families = ("default", "write") if settings.type == "txn" else (settings.cf,)
    ranges = dict.fromkeys(
        families, (_ROCKSDB_DATA_KEY_PREFIX + deleted.start_key, _ROCKSDB_DATA_KEY_PREFIX + deleted.end_key)
    )
    # These two are small, but write-ahead logs stay until they are flushed too.
    ranges |= dict.fromkeys(("lock", "raft"), (b"", b""))

    async def compact_store(address: str) -> str:
        async with connect(address, credentials(settings)) as channel:
            failures = await asyncio.gather(*(compact_family(channel, family) for family in ranges))
        return max(failures)

    async def compact_family(channel: grpc.aio.Channel, family: str) -> str:
        from_key, to_key = ranges[family]
        request = debugpb.CompactRequest(
            db=debugpb.KV,
            cf=family,
            from_key=from_key,
            to_key=to_key,
            threads=1,
            bottommost_level_compaction=debugpb.Force,
        )
        stub: Any = channel.unary_unary("/debugpb.Debug/Compact")
        try:
            await stub(request.SerializeToString(), timeout=settings.timeout_seconds)
        except grpc.aio.AioRpcError as error:
            return classify_grpc_status(error.code().name, error.details() or "").name
        return ""

    return dict(
        zip(
            deleted.store_addresses,
            await asyncio.gather(*map(compact_store, deleted.store_addresses.values())),
            strict=True,
        )
    )
