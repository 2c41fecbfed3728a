"""Reclaims the disk space of a dropped table, and reports what remains.

When TiKV deletes a range, it removes only the files that lie wholly inside it. The other keys get tombstones, which
take more space and slow down scans. TiKV compacts tombstones automatically only when more data arrives, or for
transactional data. So this module requests a compaction of the range, as ``tikv-ctl compact`` does. The compaction
changes no key, and rewrites only the files that overlap the range.
"""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.databases.tikv.errors import failure_by_status
from ycsbpy.databases.tikv.pd_client import credentials
from ycsbpy.databases.tikv.pd_directory import PdDirectory
from ycsbpy.databases.tikv.region_calls import connect
from ycsbpy.errors import ClusterError
from ycsbpy.proto import debugpb_pb2 as debugpb
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.deletion import Deleted

__all__ = ["clean_up"]

_DATA = b"z"
"""The prefix of all data in a store's RocksDB."""
_WORTH_COMPACTING = 10_000_000
"""The minimum table size that justifies a compaction, which also flushes the stores' memtables."""
_KEY_BYTES = 1000
"""The minimum size assumed for a deleted key when deciding on a compaction, because every tombstone slows down
scans."""
_QUIET_S = 1.0
_NOTICEABLE = 0.1
_REPORTS_S, _MEASURES_S = 12, 60
"""The time to wait for a store's report to PD (sent every 10 s), and for its next disk measurement in some versions."""


async def clean_up(
    deleted: Deleted, value_bytes: int, settings: TikvSettings, notify: Callable[[str], None]
) -> list[str]:
    """Compact a deleted range if worthwhile, and return notices about what remains.

    ``value_bytes`` is the approximate size of one deleted value.
    """
    lines = []
    if (deleted.keys - deleted.with_versions) * max(value_bytes, _KEY_BYTES) >= _WORTH_COMPACTING:
        waiting = f"compacting the table's range on {counted(len(deleted.stores), 'store')} …"
        timer = asyncio.get_running_loop().call_later(_QUIET_S, notify, waiting)
        try:
            failures = await _compact(deleted, settings)
        finally:
            timer.cancel()
        lines += _about_space(failures)
        if "" in failures.values():
            await _let_pd_learn(deleted.keys * value_bytes, settings, notify)
    if deleted.with_versions:
        reason = "API V2 keeps them" if settings.type == "raw" else "other keys or locks were between them"
        lines.append(
            f"the old versions of {counted(deleted.with_versions, 'key')} stay on the disks ({reason}) "
            "until TiDB or another client advances the GC safe point"
        )
    if deleted.keys and deleted.regions > 1:
        line = (
            f"{counted(deleted.regions, 'Region')} stay until PD merges them: by default an hour after their split "
            "(schedule.split-merge-interval), on playgrounds never"
        )
        if settings.type == "raw" and settings.apiversion != "V2":
            line += "; until then, transactions cannot use these Regions"
        lines.append(line)
    return lines


async def _let_pd_learn(size: int, settings: TikvSettings, notify: Callable[[str], None]) -> None:
    """Wait until PD shows the freed disk space, if the amount is significant, so that the next load can use it."""
    with closing(PdDirectory(settings)) as directory, suppress(ClusterError):
        before = await asyncio.to_thread(directory.disks)
        stale = {disk for disk in before if size > disk.available * _NOTICEABLE}
        if not stale:
            return
        notify(f"waiting up to {_REPORTS_S + _MEASURES_S} s until PD knows the free space …")
        await asyncio.sleep(_REPORTS_S)
        for _ in range(_MEASURES_S):
            if stale.isdisjoint(await asyncio.to_thread(directory.disks)):
                return
            await asyncio.sleep(1)


def _about_space(failures: dict[int, str]) -> list[str]:
    lines = []
    for store, failure in failures.items():
        if failure == "timeout":
            lines.append(f"store {store} is still compacting the table's range, and frees its space then")
        elif failure and failure != "grpc_unimplemented":  # embedded stores need no compaction
            lines.append(f"store {store} keeps the table's space ({failure}); tikv-ctl compact frees it")
    if done := sum(not failure for failure in failures.values()):
        lines.append(
            f"compacted the table's range on {counted(done, 'store')}; "
            "Raft logs stay up to raft-engine.purge-threshold, and write-ahead logs until other data are flushed"
        )
    return lines


async def _compact(deleted: Deleted, settings: TikvSettings) -> dict[int, str]:
    """Compact the deleted range on all its stores. Return each store's error name, which is empty on success.

    After a ``timeout``, the store continues compacting.
    """
    families = ("default", "write") if settings.type == "txn" else (settings.cf,)
    ranges = dict.fromkeys(families, (_DATA + deleted.start, _DATA + deleted.end))
    # These two are small, but write-ahead logs stay until they are flushed too.
    ranges |= dict.fromkeys(("lock", "raft"), (b"", b""))

    async def on_store(address: str) -> str:
        async with connect(address, credentials(settings)) as channel:
            failures = await asyncio.gather(*(of_family(channel, family) for family in ranges))
        return max(failures)

    async def of_family(channel: grpc.aio.Channel, family: str) -> str:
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
            return failure_by_status(error.code().name, error.details() or "").name
        return ""

    return dict(zip(deleted.stores, await asyncio.gather(*map(on_store, deleted.stores.values())), strict=True))
