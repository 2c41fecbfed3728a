"""Resolves TiKV locks that block a request, as in the Percolator protocol.

First, the status of the transaction that owns the lock is read from its primary key. Then:

- If the owner has committed, the locked write is committed too.
- If the owner was rolled back or has expired, the lock is removed.
- If the owner is still running, the lock stays.

With async commit, an owner counts as committed once it has locked all its keys (``CheckSecondaryLocks``).
"""

from __future__ import annotations

import asyncio
import random
from collections import OrderedDict
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome, classify_key_error
from ycsbpy.databases.tikv.client.lock_resolver import LockResolution, LockState
from ycsbpy.databases.tikv.client.region_client import CallFailed, StoreRpc
from ycsbpy.databases.tikv.txn.timestamps import MAX_TS, ms_between
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Coroutine, Iterable, Sequence

    from ycsbpy.databases.tikv.client.region_client import RegionClient
    from ycsbpy.databases.tikv.txn.timestamps import TsoClient

_TXN_STATUS_CACHE_SIZE = 2048
_LARGE_TXN_MIN_KEY_COUNT = 16
"""The key count at which a transaction counts as large. A large transaction's leftover locks are resolved for a whole
Region in one request, instead of key by key."""
_LOCK_CLEANUP_IDLE_TIMEOUT_S = 2.0
"""How long ``close`` waits for background lock cleanup that makes no progress."""
_LOCK_CLEANUP_TIMEOUT_S = 20.0


class _TxnStatus(NamedTuple):
    """The status of a transaction whose lock has blocked a request: running, committed or rolled back.

    - ``commit_ts``: nonzero if the transaction is committed.
    - ``ttl_left_ms``: nonzero if the transaction is running. If both fields are 0, it was rolled back.
    - ``is_min_commit_ts_pushed``: whether the transaction can only commit after the blocked read's snapshot, so that
      the read may ignore the lock.
    - ``async_commit_keys``: all of the transaction's keys, if it uses async commit.
    """

    commit_ts: int = 0
    ttl_left_ms: int = 0
    is_min_commit_ts_pushed: bool = False
    async_commit_keys: Sequence[bytes] = ()


class LockBackoff:
    """Exponential backoff with jitter for retrying a request that a lock blocks."""

    def __init__(self, first_s: float, max_s: float = 3.0) -> None:
        self._next_s = first_s
        self._max_s = max_s

    async def wait(self, max_ms: int, lock: kvrpcpb.LockInfo, deadline: float) -> None:
        """Sleep for the next backoff interval. Raises ``CallFailed`` if that would pass the deadline."""
        seconds = min((0.5 + random.random() / 2) * self._next_s, max_ms / 1000)  # noqa: S311
        if asyncio.get_running_loop().time() + seconds >= deadline:
            reason = f"the lock of transaction {lock.lock_version} was not removed in time"
            raise CallFailed([Failure("locked", WriteOutcome.NOT_APPLIED, reason)])
        await asyncio.sleep(seconds)
        self._next_s = min(2 * self._next_s, self._max_s)


def check_key_error(response: Any) -> None:
    """Raise ``CallFailed`` if a response contains a ``KeyError``."""
    if response.HasField("error"):
        raise CallFailed([classify_key_error(response.error)])


class LockManager:
    """Resolves and cleans up TiKV transaction locks. Bound to one event loop. A failed request raises
    ``CallFailed``."""

    def __init__(self, regions: RegionClient, timestamps: TsoClient) -> None:
        self.regions = regions
        self.timestamps = timestamps
        self._status_cache: OrderedDict[int, _TxnStatus] = OrderedDict()
        self._background: set[asyncio.Task[None]] = set()

    async def close(self) -> None:
        """Wait for the background tasks as long as they make progress, then cancel the rest."""
        response_count = None
        while self._background and response_count != self.regions.response_count:
            response_count = self.regions.response_count
            await asyncio.wait(self._background, timeout=_LOCK_CLEANUP_IDLE_TIMEOUT_S)
        for task in self._background:
            task.cancel()

    def run_in_background(self, call: Coroutine[Any, Any, None]) -> None:
        """Run lock cleanup in the background.

        Errors are ignored. A leftover lock is harmless, because any TiKV client that it blocks will clean it up.
        """

        async def run() -> None:
            with suppress(CallFailed):
                await call

        task = asyncio.create_task(run())
        self._background.add(task)
        task.add_done_callback(self._background.discard)

    async def resolve(
        self, lock: kvrpcpb.LockInfo, start_ts: int, deadline: float, *, is_write: bool
    ) -> LockResolution:
        """Try to resolve another transaction's lock. Return whether the lock was removed, can be bypassed, or is still
        held.

        ``start_ts`` is the start timestamp of the blocked transaction.
        """
        status = await self._txn_status(lock, 0 if is_write else start_ts, deadline)
        if status.ttl_left_ms:
            if status.is_min_commit_ts_pushed and not is_write:
                return LockResolution(LockState.READER_MAY_BYPASS)
            return LockResolution(LockState.ALIVE, status.ttl_left_ms)
        if is_write:
            await self._remove_lock(lock, status, deadline)
            return LockResolution(LockState.REMOVED)
        self.run_in_background(self._remove_lock(lock, status, lock_cleanup_deadline()))
        return LockResolution(LockState.COMMITTED if 0 < status.commit_ts <= start_ts else LockState.READER_MAY_BYPASS)

    async def resolve_commit(self, start_ts: int, primary: bytes, keys: Iterable[bytes], deadline: float) -> int:
        """Determine whether a transaction was committed although the response was lost. If it was not, roll it back.

        Return the commit timestamp, or 0 after a rollback. Remaining locks are removed in the background.
        """
        status = await self._txn_status_from_primary(primary, start_ts, 0, MAX_TS, deadline, roll_back_if_missing=True)
        if status.commit_ts:
            self.run_in_background(
                self.resolve_locks_on_keys(start_ts, status.commit_ts, keys, lock_cleanup_deadline())
            )
        else:
            self.roll_back(start_ts, keys)
        return status.commit_ts

    def roll_back(self, start_ts: int, keys: Iterable[bytes]) -> None:
        """Roll back one of this client's transactions in the background. The rollback records also stop delayed
        requests from locking the keys later."""

        async def roll_back(group: Sequence[bytes]) -> None:
            def request() -> kvrpcpb.BatchRollbackRequest:
                return kvrpcpb.BatchRollbackRequest(start_version=start_ts, keys=group)

            call = StoreRpc("KvBatchRollback", kvrpcpb.BatchRollbackResponse, request, last_key=group[-1])
            await self.regions.run(call, group[0], lock_cleanup_deadline())

        self.run_in_background(self.regions.run_per_region(keys, roll_back))

    async def resolve_locks_on_keys(
        self, start_ts: int, commit_ts: int, keys: Iterable[bytes], deadline: float
    ) -> None:
        """Commit a transaction's locks on these keys, or roll them back if ``commit_ts`` is 0. Keys without such a lock
        are unaffected."""

        async def end(group: Sequence[bytes]) -> None:
            await self._resolve_lock(start_ts, commit_ts, group, group[0], deadline)

        await self.regions.run_per_region(keys, end)

    # ---- the state of a transaction

    async def _txn_status(self, lock: kvrpcpb.LockInfo, reader_ts: int, deadline: float) -> _TxnStatus:
        start_ts = lock.lock_version
        if start_ts in self._status_cache:
            return self._status_cache[start_ts]
        now = await self.timestamps.next(deadline) if lock.lock_ttl else MAX_TS
        ttl_left_ms = lock.lock_ttl - ms_between(start_ts, now)
        is_pessimistic = lock.lock_type == kvrpcpb.PessimisticLock
        status = await self._txn_status_from_primary(
            lock.primary_lock,
            start_ts,
            reader_ts,
            now,
            deadline,
            roll_back_if_missing=ttl_left_ms < 0,
            ttl_left_ms=ttl_left_ms,
            is_pessimistic=is_pessimistic,
        )
        if not status.ttl_left_ms and not is_pessimistic:
            # The caller removes the locks on all keys.
            self._status_cache[start_ts] = status._replace(async_commit_keys=())
            if len(self._status_cache) > _TXN_STATUS_CACHE_SIZE:
                self._status_cache.popitem(last=False)
        return status

    async def _txn_status_from_primary(
        self,
        primary: bytes,
        start_ts: int,
        reader_ts: int,
        now: int,
        deadline: float,
        *,
        roll_back_if_missing: bool,
        ttl_left_ms: int = 0,
        is_pessimistic: bool = False,
    ) -> _TxnStatus:
        """Fetch a transaction's status by checking its primary key (``CheckTxnStatus``).

        The check can also end the transaction:

        - If the primary lock has expired at the timestamp ``now``, the transaction is rolled back. An async commit that
          has locked all its keys counts as committed instead.
        - If the primary key was never locked and ``roll_back_if_missing`` is set, the transaction is rolled back.
          Without that flag it counts as running, because its lock request may still arrive.
        """
        for is_forced in (False, True):

            def request(is_forced: bool = is_forced) -> kvrpcpb.CheckTxnStatusRequest:
                return kvrpcpb.CheckTxnStatusRequest(
                    primary_key=primary,
                    lock_ts=start_ts,
                    caller_start_ts=reader_ts,
                    current_ts=now,
                    rollback_if_not_exist=roll_back_if_missing,
                    force_sync_commit=is_forced,
                    resolving_pessimistic_lock=is_pessimistic,
                    verify_is_primary=True,
                )

            call = StoreRpc("KvCheckTxnStatus", kvrpcpb.CheckTxnStatusResponse, request)
            response = await self.regions.run(call, primary, deadline)
            if response.error.HasField("txn_not_found") and not roll_back_if_missing:
                return _TxnStatus(ttl_left_ms=max(1, ttl_left_ms))
            if response.error.HasField("primary_mismatch") and is_pessimistic:
                return _TxnStatus()
            check_key_error(response)
            if not response.lock_ttl:
                return _TxnStatus(response.commit_version)
            ttl_left_ms = response.lock_ttl - ms_between(start_ts, now)
            if ttl_left_ms >= 0 or not response.lock_info.use_async_commit or is_forced:
                return _TxnStatus(
                    ttl_left_ms=max(1, ttl_left_ms),
                    is_min_commit_ts_pushed=response.action == kvrpcpb.MinCommitTSPushed,
                )
            status = await self._txn_status_from_secondaries(response.lock_info, deadline)
            if status is not None:
                return status
        raise AssertionError

    async def _txn_status_from_secondaries(self, primary: kvrpcpb.LockInfo, deadline: float) -> _TxnStatus | None:
        """Determine whether an async-commit transaction was committed, by checking the locks on its secondary keys.

        Return ``None`` if the transaction fell back to two-phase commit. The caller must then get the status from the
        primary key.
        """
        locks = [primary]
        decided: list[int] = []

        async def check(group: Sequence[bytes]) -> None:
            def request() -> kvrpcpb.CheckSecondaryLocksRequest:
                return kvrpcpb.CheckSecondaryLocksRequest(keys=group, start_version=primary.lock_version)

            call = StoreRpc("KvCheckSecondaryLocks", kvrpcpb.CheckSecondaryLocksResponse, request, last_key=group[-1])
            response = await self.regions.run(call, group[0], deadline)
            check_key_error(response)
            if len(response.locks) < len(group):
                decided.append(response.commit_ts)
            locks.extend(response.locks)

        await self.regions.run_per_region(primary.secondaries, check)
        keys = (primary.primary_lock, *primary.secondaries)
        if decided:
            return _TxnStatus(max(decided), async_commit_keys=keys)
        if not all(lock.use_async_commit for lock in locks):
            return None
        return _TxnStatus(max(lock.min_commit_ts for lock in locks), async_commit_keys=keys)

    # ---- removing locks

    async def _remove_lock(self, lock: kvrpcpb.LockInfo, status: _TxnStatus, deadline: float) -> None:
        start_ts = lock.lock_version
        if lock.lock_type == kvrpcpb.PessimisticLock:
            await self._pessimistic_rollback(lock, deadline)
        elif lock.txn_size >= _LARGE_TXN_MIN_KEY_COUNT and not status.async_commit_keys:
            await self._resolve_lock(start_ts, status.commit_ts, (), lock.key, deadline)
        else:
            await self.resolve_locks_on_keys(
                start_ts, status.commit_ts, status.async_commit_keys or (lock.key,), deadline
            )

    async def _resolve_lock(
        self, start_ts: int, commit_ts: int, keys: Sequence[bytes], region_key: bytes, deadline: float
    ) -> None:
        """Send one ``ResolveLock`` request, which commits or rolls back a transaction's locks on ``keys``.

        If ``keys`` is empty, the request covers all of the transaction's locks in the Region that contains
        ``region_key``.
        """
        call = StoreRpc(
            "KvResolveLock",
            kvrpcpb.ResolveLockResponse,
            lambda: kvrpcpb.ResolveLockRequest(start_version=start_ts, commit_version=commit_ts, keys=keys),
            last_key=keys[-1] if keys else b"",
        )
        check_key_error(await self.regions.run(call, region_key, deadline))

    async def _pessimistic_rollback(self, lock: kvrpcpb.LockInfo, deadline: float) -> None:
        def request() -> kvrpcpb.PessimisticRollbackRequest:
            return kvrpcpb.PessimisticRollbackRequest(
                start_version=lock.lock_version, for_update_ts=lock.lock_for_update_ts, keys=[lock.key]
            )

        call = StoreRpc("KVPessimisticRollback", kvrpcpb.PessimisticRollbackResponse, request)
        response = await self.regions.run(call, lock.key, deadline)
        if response.errors:
            raise CallFailed([classify_key_error(response.errors[0])])


def lock_cleanup_deadline() -> float:
    """Return the deadline for a background lock cleanup that starts now, on the event loop's clock."""
    return asyncio.get_running_loop().time() + _LOCK_CLEANUP_TIMEOUT_S
