"""Locks keys before a transaction writes them (``tikv.pessimistic``).

Other transactions then wait, instead of failing with a conflict.

Transactions that all lock keys in ascending order cannot deadlock. A transaction that locks out of order aborts when
its lock wait times out. This breaks deadlocks even if TiKV does not detect them.

Locks expire after 20 seconds unless a heartbeat renews them, so a killed client's locks do not stay long.
"""

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome
from ycsbpy.databases.tikv.client.region_client import CallFailed, StoreRpc
from ycsbpy.databases.tikv.txn.commit import wait_for_locks
from ycsbpy.databases.tikv.txn.locks import LockBackoff
from ycsbpy.drivers import access
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.txn.locks import LockManager

_INITIAL_BACKOFF_S = 0.01
_LOCK_TTL_S = 20.0
_LOCK_TTL_MARGIN_S = 3.0
"""The maximum time by which a lock outlives its transaction's deadline."""
_DEADLOCK_FAILURE = Failure(
    "deadlock", WriteOutcome.NOT_APPLIED, "it waited long for a lock while it held that of a later key"
)


class PessimisticLocks:
    """Acquires and holds the pessimistic locks of one transaction.

    Heartbeats keep the locks alive until the transaction's deadline, or until ``release`` or ``stop_heartbeat`` is
    called.
    """

    def __init__(self, locks: LockManager, start_ts: int, deadline: float, began: float) -> None:
        self.keys: set[bytes] = set()
        self.for_update_ts = start_ts
        """The latest timestamp at which a key was locked."""
        self._locks = locks
        self._start_ts = start_ts
        self._deadline = deadline
        self._began = began
        self._loop = asyncio.get_running_loop()
        self._heartbeat_timer: asyncio.TimerHandle | None = None
        self.primary = b""
        """The key that was locked first."""

    async def lock(self, key: bytes) -> bytes | None:
        """Lock a key and return its newest value; ``None`` if it does not exist. Raises ``CallFailed``."""
        if not self.primary:
            self.primary = key
            self._schedule_heartbeat()
        self.keys.add(key)  # even if the response is lost
        backoff = LockBackoff(_INITIAL_BACKOFF_S)
        while True:
            call = StoreRpc("KvPessimisticLock", kvrpcpb.PessimisticLockResponse, lambda: self._build_lock_request(key))
            response = await self._locks.regions.run(call, key, self._deadline)
            if not response.errors:
                return None if response.not_founds and response.not_founds[0] else response.values[0]
            if any(error.HasField("conflict") for error in response.errors):  # a newer version exists by now
                self.for_update_ts = await self._locks.timestamps.next(self._deadline)
                continue
            is_held = await wait_for_locks(response.errors, self._locks, self._start_ts, backoff, self._deadline)
            if is_held and key < max(self.keys):
                raise CallFailed([_DEADLOCK_FAILURE])

    def release(self) -> None:
        """Remove the locks in the background."""
        self.stop_heartbeat()
        keys, self.keys = self.keys, set()
        if keys:
            self._locks.roll_back(self._start_ts, keys)

    def stop_heartbeat(self) -> None:
        if self._heartbeat_timer is not None:
            self._heartbeat_timer.cancel()

    def _schedule_heartbeat(self) -> None:
        if self._loop.time() + access.LOCK_HEARTBEAT_INTERVAL_S < self._deadline:
            self._heartbeat_timer = self._loop.call_later(access.LOCK_HEARTBEAT_INTERVAL_S, self._send_heartbeat)

    def _send_heartbeat(self) -> None:
        """Send a heartbeat that extends the primary lock's TTL, which governs all of the transaction's locks."""

        def request() -> kvrpcpb.TxnHeartBeatRequest:
            return kvrpcpb.TxnHeartBeatRequest(
                primary_lock=self.primary, start_version=self._start_ts, advise_lock_ttl=self._ttl_ms()
            )

        async def beat() -> None:
            call = StoreRpc("KvTxnHeartBeat", kvrpcpb.TxnHeartBeatResponse, request)
            await self._locks.regions.run(call, self.primary, self._deadline)

        self._locks.run_in_background(beat())
        self._schedule_heartbeat()

    def _ttl_ms(self) -> int:
        """Return the TTL for a new or renewed lock, counted from the start of the transaction."""
        end = min(self._loop.time() + _LOCK_TTL_S, self._deadline + _LOCK_TTL_MARGIN_S)
        return round(1000 * (end - self._began))

    def _build_lock_request(self, key: bytes) -> kvrpcpb.PessimisticLockRequest:
        return kvrpcpb.PessimisticLockRequest(
            mutations=[kvrpcpb.Mutation(op=kvrpcpb.PessimisticLock, key=key)],
            primary_lock=self.primary,
            start_version=self._start_ts,
            lock_ttl=self._ttl_ms(),
            for_update_ts=self.for_update_ts,
            is_first_lock=key == self.primary,
            return_values=True,
            min_commit_ts=self.for_update_ts + 1,
        )
