"""Locks keys before a transaction writes them (``tikv.pessimistic``).

Other transactions then wait, instead of failing with a conflict. A deadlock needs a transaction that locks keys out of
order. Such a one gives up when the store has let it wait in vain, so no deadlock lasts, also if no store detects it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.drivers.tikv.region_calls import Call, CallFailed
from ycsbpy.drivers.tikv.tikv_errors import Failure, Proof
from ycsbpy.drivers.tikv.txn.commit import lock_ttl_ms, wait_for_locks
from ycsbpy.drivers.tikv.txn.locks import Pauses
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.drivers.tikv.txn.locks import Locks

__all__ = ["PessimisticLocks"]

_FIRST_PAUSE_S = 0.01
_DEADLOCK = Failure("deadlock", Proof.ATTEMPT_DEAD, "it waited long for a lock while it held that of a later key")


class PessimisticLocks:
    """The locks of one transaction. They last until its deadline, so they need no heartbeat."""

    def __init__(self, locks: Locks, start_ts: int, deadline: float, began: float) -> None:
        self.keys: set[bytes] = set()
        self.for_update_ts = start_ts
        """The latest timestamp at which a key was locked."""
        self._locks = locks
        self._start_ts = start_ts
        self._deadline = deadline
        self._ttl_ms = lock_ttl_ms(0, round(1000 * (deadline - began)))
        self.primary = b""
        """The key that was locked first."""

    async def lock(self, key: bytes) -> bytes | None:
        """Lock a key and return its newest value; ``None`` if it does not exist. Raises ``CallFailed``."""
        self.primary = self.primary or key
        self.keys.add(key)  # also if the answer is lost
        pauses = Pauses(_FIRST_PAUSE_S)
        while True:
            call = Call("KvPessimisticLock", kvrpcpb.PessimisticLockResponse, lambda: self._request(key))
            answer = await self._locks.regions.run(call, key, self._deadline)
            if not answer.errors:
                return None if answer.not_founds and answer.not_founds[0] else answer.values[0]
            if any(error.HasField("conflict") for error in answer.errors):  # a newer version exists by now
                self.for_update_ts = await self._locks.timestamps.next(self._deadline)
                continue
            is_held = await wait_for_locks(answer.errors, self._locks, self._start_ts, pauses, self._deadline)
            if is_held and key < max(self.keys):
                raise CallFailed([_DEADLOCK])

    def release(self, keys: Iterable[bytes]) -> None:
        """Remove the locks of keys in the background."""
        keys = set(keys)
        self.keys -= keys
        if keys:
            self._locks.roll_back(self._start_ts, keys)

    def _request(self, key: bytes) -> kvrpcpb.PessimisticLockRequest:
        return kvrpcpb.PessimisticLockRequest(
            mutations=[kvrpcpb.Mutation(op=kvrpcpb.PessimisticLock, key=key)],
            primary_lock=self.primary,
            start_version=self._start_ts,
            lock_ttl=self._ttl_ms,
            for_update_ts=self.for_update_ts,
            is_first_lock=key == self.primary,
            return_values=True,
            min_commit_ts=self.for_update_ts + 1,
        )
