"""Deletes selected raw or transactional keys that have a common prefix.

The keys are scanned in pages, several Regions at a time. The caller selects the keys to delete from each page:

- If only some keys are selected, they are deleted individually.
- If all keys are selected, the page is deleted as a range, with one request per Region.

A range deletion immediately frees the files that lie wholly inside the range. It also removes old MVCC versions, which
would stay forever in a cluster without garbage collection.
"""

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from contextlib import AsyncExitStack, asynccontextmanager, closing
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.client.data_kind import is_mvcc_key
from ycsbpy.databases.tikv.client.errors import classify_key_error
from ycsbpy.databases.tikv.client.keyspace import KeyCodec, is_tidb_key
from ycsbpy.databases.tikv.client.pd_client import PdClient, credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.region_client import CallFailed, KeysSpanRegionsError, StoreRpc
from ycsbpy.databases.tikv.python_driver import new_calls
from ycsbpy.databases.tikv.txn.client import TxnClient
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto.memcomparable import memcomparable

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.pd_directory import RegionRoute
    from ycsbpy.databases.tikv.client.raw_client import RawKvClient
    from ycsbpy.databases.tikv.client.region_client import RegionClient

    _SelectKeys = Callable[[list[bytes]], Awaitable[list[bytes]]]
    _Ranges = deque[tuple[bytes, bytes]]

KEYS_PER_PAGE = 10_000
MAX_CONCURRENT_REGIONS = 16
_KEYS_PER_REQUEST = 256
_LOCK_POLL_INTERVAL_S = 0.1
_LOCK_WAIT_NOTICE_MS = 2000
_MEMCOMPARABLE_GROUP_BYTES = 8
"""The group size of TiKV's memcomparable key encoding. A marker byte follows each group, so only a key's first eight
bytes are the same after encoding."""


@dataclass(slots=True)
class DeletionStats:
    """A summary of deleting a key range in TiKV, used to compact the range afterwards.

    - ``start_key``, ``end_key``: the range's bounds, in PD's key encoding.
    - ``store_addresses``: the address of each store that has replicas of the range, by store ID.
    """

    start_key: bytes
    end_key: bytes
    deleted_key_count: int = 0
    mvcc_deleted_key_count: int = 0
    """The number of keys that were only marked as deleted, so that their old versions remain."""
    region_count: int = 0
    store_addresses: dict[int, str] = field(default_factory=dict)


class KeyDeleter(ABC):
    """Scans and deletes either the raw or the transactional keys of a cluster.

    Keys are passed without the keyspace prefix. If a request to TiKV fails, ``CallFailed`` is raised.
    """

    def __init__(self, regions: RegionClient, settings: TikvSettings) -> None:
        self._regions = regions
        self._codec = regions.codec
        self._settings = settings

    async def scan_key_pages(self, start: bytes, end: bytes) -> AsyncIterator[tuple[bytes, bytes, list[bytes]]]:
        """Scan a range. Yield the start, the end and the keys of each page."""
        skip = len(self._codec.prefix)
        async for first, page_end, keys, _ in self._scan_keys_region_by_region(
            self._codec.add_prefix(start), self._codec.add_prefix(end)
        ):
            yield first[skip:], page_end[skip:], keys

    async def _scan_keys_region_by_region(
        self, at: bytes, end: bytes
    ) -> AsyncIterator[tuple[bytes, bytes, list[bytes], RegionRoute]]:
        """Scan a key range, and yield ``(start, end, keys, region)`` for each page.

        Start and end keys include the keyspace prefix.
        """
        skip = len(self._codec.prefix)
        while at < end:
            keys, region = await self._scan(at, end)
            page_end = keys[-1] + b"\0" if len(keys) >= KEYS_PER_PAGE else min(end, region.end or end)
            yield at, page_end, [key[skip:] for key in keys] if skip else keys, region
            at = page_end

    async def delete(
        self, start: bytes, end: bytes, choose: _SelectKeys, notify: Callable[[str], None] = lambda _: None
    ) -> DeletionStats:
        """Scan a key range page by page, and delete the keys that the callback ``choose`` returns for each page.

        ``notify`` receives a message for the user if a transaction's lock causes a long wait.
        """
        start, end = self._codec.add_prefix(start), self._codec.add_prefix(end)
        stats = DeletionStats(self._codec.to_pd_key(start), self._codec.to_pd_key(end))
        key_ranges = deque([part async for part in self._regions.split_range(start, end)])
        await self._resolve_locks(key_ranges.copy(), notify)
        delete_part = partial(self._delete_matching_keys_in_range, choose, stats)
        # Delete the first selected keys first: after a failure, the table counts as intact if they still exist.
        while key_ranges and not stats.deleted_key_count:
            await delete_part(*key_ranges.popleft())
        await _run_concurrently(delete_part, key_ranges)
        return stats

    async def _delete_matching_keys_in_range(
        self, choose: _SelectKeys, stats: DeletionStats, start: bytes, end: bytes
    ) -> None:
        deleted_to = start
        async for first, page_end, keys, region in self._scan_keys_region_by_region(start, end):
            chosen = await choose(keys)
            ends_region = page_end in (end, region.end)
            if len(chosen) != len(keys) or not await self._may_delete_range(first, page_end, keys):
                if deleted_to < first:
                    await self._delete_range(deleted_to, first)
                for at in range(0, len(chosen), _KEYS_PER_REQUEST):
                    await self._delete_keys(chosen[at : at + _KEYS_PER_REQUEST])
                if self._codec.is_txn or self._codec.api_version:
                    stats.mvcc_deleted_key_count += len(chosen)
                deleted_to = page_end
            elif ends_region:
                await self._delete_range(deleted_to, page_end)
                deleted_to = page_end
            stats.deleted_key_count += len(chosen)
            stats.region_count += ends_region
            stats.store_addresses |= region.addresses

    def is_non_table_key(self, key: bytes) -> bool:
        """Return whether a key is foreign data that only happens to start with a table's prefix.

        Such keys are TiDB's keys, and transactional (MVCC) keys that show up in a raw scan.
        """
        return False

    @abstractmethod
    async def read_values(self, keys: Sequence[bytes]) -> Mapping[bytes, bytes]:
        """Read the values of the keys that exist."""

    @abstractmethod
    async def _scan(self, start: bytes, end: bytes) -> tuple[list[bytes], RegionRoute]:
        """Read one page of keys from a single Region. Return the keys and the Region."""

    async def _resolve_locks(self, key_ranges: _Ranges, notify: Callable[[str], None]) -> None:  # noqa: B027
        """Remove the locks that transactions have left in these key ranges."""

    @abstractmethod
    async def _may_delete_range(self, start: bytes, end: bytes, keys: list[bytes]) -> bool: ...

    @abstractmethod
    async def _delete_keys(self, keys: Sequence[bytes]) -> None: ...

    @abstractmethod
    def _delete_range_rpc(self, start: bytes, end: bytes) -> StoreRpc[Any]: ...

    async def _delete_range(self, start: bytes, end: bytes) -> None:
        call = self._delete_range_rpc(start, end)
        call.last_key = end[:-1] + (bytes([end[-1] - 1]) + b"\xff" * 64 if end[-1] else b"")  # just before the end
        try:
            await self._regions.run(call, start, self._new_request_deadline())
        except KeysSpanRegionsError as split:  # a store deletes only within one Region
            await self._delete_range(start, split.end)
            await self._delete_range(split.end, end)

    def _new_request_deadline(self) -> float:
        return asyncio.get_running_loop().time() + self._settings.timeout_seconds


class _RawKeyDeleter(KeyDeleter):
    def __init__(self, calls: RawKvClient, settings: TikvSettings) -> None:
        super().__init__(calls, settings)
        self._calls = calls
        self._family = "" if settings.cf == "default" else settings.cf

    def is_non_table_key(self, key: bytes) -> bool:
        return not self._codec.api_version and is_mvcc_key(key)

    async def read_values(self, keys: Sequence[bytes]) -> Mapping[bytes, bytes]:
        return await self._calls.get_many(keys, self._new_request_deadline())

    async def _scan(self, start: bytes, end: bytes) -> tuple[list[bytes], RegionRoute]:
        def request() -> kvrpcpb.RawScanRequest:
            return kvrpcpb.RawScanRequest(
                start_key=start, end_key=end, limit=KEYS_PER_PAGE, key_only=True, cf=self._family
            )

        call = StoreRpc("RawScan", kvrpcpb.RawScanResponse, request)
        response, region = await self._calls.fetch_response_and_region(call, start, self._new_request_deadline())
        return [pair.key or _key_from_lock_error(pair) for pair in response.kvs], region

    async def _may_delete_range(self, start: bytes, end: bytes, keys: list[bytes]) -> bool:
        return bool(keys) and not self._codec.api_version  # in V2, change feeds would not see the deletion

    async def _delete_keys(self, keys: Sequence[bytes]) -> None:
        await self._calls.delete_many(keys, self._new_request_deadline())

    def _delete_range_rpc(self, start: bytes, end: bytes) -> StoreRpc[Any]:
        def request() -> kvrpcpb.RawDeleteRangeRequest:
            return kvrpcpb.RawDeleteRangeRequest(start_key=start, end_key=end, cf=self._family)

        return StoreRpc("RawDeleteRange", kvrpcpb.RawDeleteRangeResponse, request)


class _TxnKeyDeleter(KeyDeleter):
    def __init__(self, client: TxnClient, raw: KeyDeleter, settings: TikvSettings) -> None:
        super().__init__(client.regions, settings)
        self._client = client
        self._raw = raw

    def is_non_table_key(self, key: bytes) -> bool:
        return is_tidb_key(key)

    async def read_values(self, keys: Sequence[bytes]) -> Mapping[bytes, bytes]:
        return await (await self._client.begin(self._new_request_deadline())).get_many(keys)

    async def _scan(self, start: bytes, end: bytes) -> tuple[list[bytes], RegionRoute]:
        deadline = self._new_request_deadline()
        now = await self._client.timestamps.next(deadline)

        def request() -> kvrpcpb.ScanRequest:
            return kvrpcpb.ScanRequest(start_key=start, end_key=end, limit=KEYS_PER_PAGE, key_only=True, version=now)

        while True:
            call = StoreRpc("KvScan", kvrpcpb.ScanResponse, request)
            response, region = await self._regions.fetch_response_and_region(call, start, deadline)
            if not response.HasField("error"):
                return [pair.key or _key_from_lock_error(pair) for pair in response.pairs], region
            await self._wait_for_lock(response.error, now, deadline)

    async def _may_delete_range(self, start: bytes, end: bytes, keys: list[bytes]) -> bool:
        """Return whether a key range can safely be removed with ``DeleteRange``: it must contain no raw keys and no
        locks.

        ``DeleteRange`` clears all column families, so it would also destroy raw data. And if it removed a lock, the
        Region's resolved timestamp would stop advancing.
        """
        if not self._codec.api_version and b":" in start[:_MEMCOMPARABLE_GROUP_BYTES]:
            async for _, _, stored in self._raw.scan_key_pages(memcomparable(start), memcomparable(end)):
                if not all(map(is_mvcc_key, stored)):
                    return False
        response, _ = await self._scan_locks(
            start, end, await self._client.timestamps.next(self._new_request_deadline())
        )
        return not response.HasField("error") and not response.locks

    async def _resolve_locks(self, key_ranges: _Ranges, notify: Callable[[str], None]) -> None:
        """Resolve leftover transaction locks in these key ranges, including the locks of uncommitted inserts.

        Running transactions are awaited until the timeout. After that, their locks are left in place.

        Call this before deleting any key, because resolving a lock reads the transaction's primary key and may write a
        rollback record there.
        """
        loop, deadline, has_notified = asyncio.get_running_loop(), self._new_request_deadline(), False
        now = await self._client.timestamps.next(deadline)

        async def resolve_part(start: bytes, end: bytes) -> None:
            nonlocal has_notified
            while start < end:
                response, region = await self._scan_locks(start, end, now)
                for lock in response.locks:
                    while (
                        pause_ms := await self._resolve_lock(lock, now)
                    ) and loop.time() + _LOCK_POLL_INTERVAL_S <= deadline:
                        if pause_ms > _LOCK_WAIT_NOTICE_MS and not has_notified:
                            has_notified = True
                            notify(f"waiting for a transaction's lock, which expires in {pause_ms / 1000:.0f} s …")
                        await asyncio.sleep(_LOCK_POLL_INTERVAL_S)
                start = (
                    response.locks[-1].key + b"\0" if len(response.locks) >= _KEYS_PER_REQUEST else region.end or end
                )

        await _run_concurrently(resolve_part, key_ranges)

    async def _scan_locks(self, start: bytes, end: bytes, now: int) -> tuple[kvrpcpb.ScanLockResponse, RegionRoute]:
        def request() -> kvrpcpb.ScanLockRequest:
            return kvrpcpb.ScanLockRequest(start_key=start, end_key=end, limit=_KEYS_PER_REQUEST, max_version=now)

        call = StoreRpc("KvScanLock", kvrpcpb.ScanLockResponse, request)
        return await self._regions.fetch_response_and_region(call, start, self._new_request_deadline())

    async def _wait_for_lock(self, error: kvrpcpb.KeyError, now: int, deadline: float) -> None:
        """Resolve the lock in a key error, or sleep briefly if its transaction is still running."""
        if not error.HasField("locked") or asyncio.get_running_loop().time() + _LOCK_POLL_INTERVAL_S > deadline:
            raise CallFailed([classify_key_error(error)])
        if await self._resolve_lock(error.locked, now):
            await asyncio.sleep(_LOCK_POLL_INTERVAL_S)

    async def _resolve_lock(self, lock: kvrpcpb.LockInfo, now: int) -> int:
        """Try to resolve a lock. Return 0 on success, or the lock's remaining TTL in ms if its owner is still
        running."""
        return (await self._client.locks.resolve(lock, now, self._new_request_deadline(), is_write=True)).retry_delay_ms

    async def _delete_keys(self, keys: Sequence[bytes]) -> None:
        transaction = await self._client.begin(self._new_request_deadline())
        for key in keys:
            transaction.delete(key)
        await transaction.commit()

    def _delete_range_rpc(self, start: bytes, end: bytes) -> StoreRpc[Any]:
        return StoreRpc(
            "KvDeleteRange",
            kvrpcpb.DeleteRangeResponse,
            lambda: kvrpcpb.DeleteRangeRequest(start_key=start, end_key=end),
        )


async def _run_concurrently(work: Callable[[bytes, bytes], Awaitable[None]], key_ranges: _Ranges) -> None:
    """Run ``work`` on the queued key ranges, several at a time.

    After an error, no new range is started. Running ones are awaited, because a cancelled transaction would leave
    locks.
    """

    async def consume() -> None:
        try:
            while key_ranges:
                await work(*key_ranges.popleft())
        finally:
            key_ranges.clear()

    for error in await asyncio.gather(*(consume() for _ in range(MAX_CONCURRENT_REGIONS)), return_exceptions=True):
        if error is not None:
            raise error


def _key_from_lock_error(pair: kvrpcpb.KvPair) -> bytes:
    if key := pair.error.locked.key:
        return key
    raise CallFailed([classify_key_error(pair.error)])


@asynccontextmanager
async def open_key_deleter(settings: TikvSettings) -> AsyncIterator[KeyDeleter]:
    """Connect, and yield a raw or transactional ``KeyDeleter``. Raises ``ClusterError`` if the keyspace is unknown."""
    async with AsyncExitStack() as stack:
        pd, codec = stack.enter_context(closing(PdClient(settings))), KeyCodec()
        if settings.apiversion == "V2":
            number = await asyncio.to_thread(PdDirectory(settings, codec, pd).keyspace, settings.keyspace)
            codec = KeyCodec(kvrpcpb.V2, number)
        calls = new_calls(settings, codec, directory=PdDirectory(settings, codec, pd))
        stack.push_async_callback(calls.close)
        keys: KeyDeleter = _RawKeyDeleter(calls, settings)
        if settings.type == "txn":
            codec = KeyCodec(codec.api_version, codec.keyspace_id, is_txn=True)
            client = TxnClient(PdDirectory(settings, codec, pd), codec, credentials(settings), pd)
            client.regions.may_use_disk_reserve = True  # deleting is how a full store gets space
            stack.push_async_callback(client.close)
            keys = _TxnKeyDeleter(client, keys, settings)
        yield keys
