"""The interface through which the native engine delegates lock resolution to Python.

The engine sends a transaction's normal requests itself. It uses a ``LockResolver`` in two rare cases, which need
several calls to stores:

- A read or a prewrite hit another transaction's lock, and the lock was still there after a few short pauses.
- A response was lost, so it is unknown whether one of the engine's transactions was committed.

With API V2, all keys include the keyspace prefix, also inside an encoded ``LockInfo``. Timestamps come from PD:
milliseconds since 1970, shifted left by 18 bits, plus a counter.
"""

from enum import IntEnum
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence
    from concurrent.futures import Future


class LockState(IntEnum):
    """The outcome of resolving a lock, which determines how the blocked request is retried."""

    REMOVED = 0
    """The lock was removed by a commit or rollback. Retry immediately."""
    READER_MAY_BYPASS = 1
    """The blocked read can ignore the lock. Never returned for writes.

    The lock's transaction either was rolled back, or commits after the reader's snapshot. Add that transaction to the
    request's ``Context.resolved_locks``, and retry immediately.
    """
    COMMITTED = 2
    """The lock's owner committed before the blocked read's snapshot, so the read must see the owner's write.

    Retry the read immediately, listing the owner in TiKV's ``Context.committed_locks`` field. This status is never
    returned for a blocked write.
    """
    ALIVE = 3
    """The locking transaction is still running. Retry after ``retry_delay_ms``."""


class LockResolution(NamedTuple):
    state: LockState
    retry_delay_ms: int = 0
    """How long to wait before retrying, if the transaction that holds the lock is still running. At most the lock's
    remaining TTL."""


class LockResolver(Protocol):
    """Resolves TiKV transaction locks on behalf of the native engine.

    The methods return futures, and many may be pending at once. If a method's timeout (``seconds``) expires, its future
    fails with ``DriverError`` or ``ClusterError``. The exception's one-line message is reported with the failed
    operation.
    """

    def resolve(self, lock: bytes, start_ts: int, *, is_write: bool, seconds: float) -> Future[LockResolution]:
        """Resolve another transaction's lock that blocks a request, and return how to retry the request.

        ``lock`` is a serialised ``kvrpcpb.LockInfo``, and ``start_ts`` identifies the blocked transaction. The lock is
        removed if its owner has ended or expired.

        - A blocked write (``is_write``) needs the lock to be gone, so the result is ``REMOVED`` or ``ALIVE``.
        - A blocked read can bypass the lock, so the result may also be ``READER_MAY_BYPASS`` or ``COMMITTED``. Any
          removal then happens in the background.
        """
        ...

    def resolve_commit(self, start_ts: int, primary: bytes, keys: Sequence[bytes], *, seconds: float) -> Future[int]:
        """Determine the outcome of a commit whose response was lost. If the transaction did not commit, roll it back.

        The result is the commit timestamp, or 0 after a rollback. Either way, the transaction's locks are removed. An
        exception means that the outcome stays unknown.

        ``keys`` are all keys that the transaction wrote, including ``primary``.

        Implementations must handle one-phase, async and two-phase commits. The caller has stopped using the
        transaction, but its earlier requests may still be in flight.
        """
        ...

    def close(self) -> None:
        """Cancel all pending requests. Later requests raise ``ClusterError``."""
        ...
