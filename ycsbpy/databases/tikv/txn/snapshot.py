"""Reads all keys as they were at one timestamp."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.client.errors import classify_key_error
from ycsbpy.databases.tikv.client.lock_resolver import LockState
from ycsbpy.databases.tikv.client.region_client import MAX_SCAN_ROWS, CallFailed, StoreRpc
from ycsbpy.databases.tikv.txn.locks import LockBackoff
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.tikv.txn.locks import LockManager

_INITIAL_BACKOFF_S = 0.002


class Snapshot:
    """An MVCC snapshot at one timestamp. Keys include the keyspace prefix. A failed read raises ``CallFailed``."""

    def __init__(self, locks: LockManager, timestamp: int, deadline: float) -> None:
        self.timestamp = timestamp
        self._locks = locks
        self._deadline = deadline
        self._ignored_txns: set[int] = set()
        """Start timestamps of transactions whose changes this snapshot does not contain."""
        self._committed_txns: set[int] = set()
        """Start timestamps of transactions whose changes this snapshot contains, although their locks may remain."""

    async def get(self, key: bytes) -> bytes | None:
        """Return the value; ``None`` if the key does not exist."""

        def request() -> kvrpcpb.GetRequest:
            return kvrpcpb.GetRequest(context=self._request_context(), key=key, version=self.timestamp)

        response = await self._read_and_retry_if_locked(StoreRpc("KvGet", kvrpcpb.GetResponse, request), key)
        return None if response.not_found else response.value

    async def get_many(self, keys: Iterable[bytes]) -> dict[bytes, bytes]:
        """Return the values of the keys that exist."""
        values: dict[bytes, bytes] = {}

        async def get(group: Sequence[bytes]) -> None:
            def request() -> kvrpcpb.BatchGetRequest:
                return kvrpcpb.BatchGetRequest(context=self._request_context(), keys=group, version=self.timestamp)

            call = StoreRpc("KvBatchGet", kvrpcpb.BatchGetResponse, request, last_key=group[-1])
            response = await self._read_and_retry_if_locked(call, group[0])
            values.update(await self._reread_locked_keys(response.pairs))

        await self._locks.regions.run_per_region(keys, get)
        return values

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[tuple[bytes, bytes]]:
        """Return up to ``count`` pairs from ``start`` (inclusive) to ``end`` (exclusive), in order, across Regions."""
        pairs: list[tuple[bytes, bytes]] = []
        backoff = LockBackoff(_INITIAL_BACKOFF_S)
        while len(pairs) < count and start < end:
            left = min(count - len(pairs), MAX_SCAN_ROWS)
            request = partial(
                kvrpcpb.ScanRequest,
                context=self._request_context(),
                start_key=end if reverse else start,
                end_key=start if reverse else end,
                limit=left,
                version=self.timestamp,
                reverse=reverse,
                key_only=keys_only,
            )
            call = StoreRpc("KvScan", kvrpcpb.ScanResponse, request)
            response, rest = await self._locks.regions.run_scan(call, start, end, self._deadline, reverse=reverse)
            if response.HasField("error"):
                await self._handle_lock(response.error, backoff)
                continue
            pairs += await self._reread_locked_keys(response.pairs)
            if len(response.pairs) >= left:  # some locked keys have no value, so there may be more in this Region
                last = _pair_key(response.pairs[-1])
                rest = (start, last) if reverse else (last + b"\0", end)
            start, end = rest
        if keys_only:  # those that were locked were read with their values
            return [(key, b"") for key, _ in pairs]
        return pairs

    def _request_context(self) -> kvrpcpb.Context:
        return kvrpcpb.Context(resolved_locks=self._ignored_txns, committed_locks=self._committed_txns)

    async def _read_and_retry_if_locked(self, call: StoreRpc[Any], key: bytes) -> Any:
        """Send a read request. If TiKV rejects it because of a lock, resolve the lock and retry.

        The caller must handle lock errors on individual rows of the response.
        """
        backoff = LockBackoff(_INITIAL_BACKOFF_S)
        while True:
            response = await self._locks.regions.run(call, key, self._deadline)
            if not response.HasField("error"):
                return response
            await self._handle_lock(response.error, backoff)

    async def _reread_locked_keys(self, pairs: Iterable[kvrpcpb.KvPair]) -> list[tuple[bytes, bytes]]:
        """Return the keys and values of a response, re-reading each key that was locked."""
        found: list[tuple[bytes, bytes]] = []
        for pair in pairs:
            if not pair.HasField("error"):
                found.append((pair.key, pair.value))
                continue
            await self._handle_lock(pair.error, LockBackoff(_INITIAL_BACKOFF_S))
            value = await self.get(_pair_key(pair))
            if value is not None:
                found.append((_pair_key(pair), value))
        return found

    async def _handle_lock(self, error: kvrpcpb.KeyError, backoff: LockBackoff) -> None:
        """Resolve the lock in a key error so that a retry can bypass it, or back off if the lock is still alive."""
        if not error.HasField("locked"):
            raise CallFailed([classify_key_error(error)])
        lock = error.locked
        response = await self._locks.resolve(lock, self.timestamp, self._deadline, is_write=False)
        if response.state is LockState.ALIVE:
            await backoff.wait(response.retry_delay_ms, lock, self._deadline)
        elif response.state is LockState.COMMITTED:
            self._committed_txns.add(lock.lock_version)
        else:
            self._ignored_txns.add(lock.lock_version)


def _pair_key(pair: kvrpcpb.KvPair) -> bytes:
    return pair.key or pair.error.locked.key
