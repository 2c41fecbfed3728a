"""The interface through which the native engine delegates lock resolution to Python.

The engine sends a transaction's normal requests itself. It uses a ``LockResolver`` in two rare cases, which need
several calls to stores:

- A read or a prewrite hit another transaction's lock, and the lock was still there after a few short pauses.
- A response was lost, so it is unknown whether one of the engine's transactions was committed.

With API V2, all keys include the keyspace prefix, also inside an encoded ``LockInfo``. Timestamps come from PD:
milliseconds since 1970, shifted left by 18 bits, plus a counter.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence
    from concurrent.futures import Future

__all__ = ["LockResolution", "LockResolver", "LockState"]


class LockState(IntEnum):
    """The outcome of resolving a lock, which determines how the blocked request is retried."""

    REMOVED = 0
    """The lock was removed by a commit or rollback. Retry immediately."""
    IGNORED = 1
    """The lock's transaction is invisible to the blocked read, which can ignore the lock. Never returned for writes.

    The transaction was rolled back, or its commit timestamp is or will be after the reader's ``start_ts``. Retry
    immediately with the transaction in ``Context.resolved_locks``.
    """
    COMMITTED = 2
    """The lock's transaction committed at or before the reader's ``start_ts``, so the blocked read must see its
    changes.

    Retry immediately with the transaction in ``Context.committed_locks``. Never returned for writes.
    """
    ALIVE = 3
    """The locking transaction is still running. Retry after ``pause_ms``."""


class LockResolution(NamedTuple):
    state: LockState
    pause_ms: int = 0
    """How long to wait for an ``ALIVE`` lock, at most its remaining TTL."""


class LockResolver(Protocol):
    """Resolves TiKV transaction locks on behalf of the native engine.

    The methods return futures, and many may be pending at once. If a method's timeout (``seconds``) expires, its future
    fails with ``DriverError`` or ``ClusterError``. The exception's one-line message is reported with the failed
    operation.
    """

    def resolve(self, lock: bytes, start_ts: int, *, is_write: bool, seconds: float) -> Future[LockResolution]:
        """Resolve a lock that blocks the transaction ``start_ts``. The lock is removed if its owner has ended or
        expired.

        ``lock`` is a serialised ``kvrpcpb.LockInfo``. ``is_write`` means that a prewrite is blocked, and the result
        must be ``REMOVED`` or ``ALIVE``. A read need not wait for the removal: ``IGNORED`` or ``COMMITTED`` may be
        returned first, and the lock removed in the background.
        """
        ...

    def resolve_commit(self, start_ts: int, primary: bytes, keys: Sequence[bytes], *, seconds: float) -> Future[int]:
        """Determine whether the engine's transaction ``start_ts`` was committed, and roll it back otherwise.

        In both cases, its remaining locks are removed. ``keys`` are all keys that the transaction writes, including
        ``primary``. It may have used one-phase, async or two-phase commit. It sends no further requests, but earlier
        ones may still reach a store.

        The result is the commit timestamp, or 0 after a rollback. An exception means that the outcome stays unknown.
        """
        ...

    def close(self) -> None:
        """Cancel all pending requests. Later requests raise ``ClusterError``."""
        ...
