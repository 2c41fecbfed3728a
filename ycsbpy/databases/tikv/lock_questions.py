"""What the native engine asks Python about transactions: rare questions that need several calls to stores.

The engine sends all usual requests of a transaction itself. It asks a ``LockResolver`` in two cases:

- A read or a prewrite met a lock of another transaction, and the lock was still there after a few short pauses.
- It is not known whether a transaction of the engine was committed, because an answer was lost.

Keys in questions are those of requests: with API V2, they begin with the keyspace's prefix. The same holds for the keys
inside an encoded ``LockInfo``. Timestamps are PD's: milliseconds since 1970, shifted left by 18 bits, plus a counter.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence
    from concurrent.futures import Future

__all__ = ["LockAnswer", "LockResolver", "LockState"]


class LockState(IntEnum):
    """What the transaction that met a lock may do now. The engine repeats the request in all cases."""

    REMOVED = 0
    """The lock has been removed, with the changes committed or rolled back. The request is repeated at once."""
    IGNORED = 1
    """Only for reads: the read must not see the changes of the lock's transaction. It was rolled back, or was committed
    after ``start_ts``, or can only be committed after ``start_ts`` because its ``min_commit_ts`` was increased. The
    request is repeated at once with the transaction in ``Context.resolved_locks``."""
    COMMITTED = 2
    """Only for reads: the lock's transaction was committed at ``start_ts`` or earlier, so the read must see its
    changes. The request is repeated at once with the transaction in ``Context.committed_locks``."""
    ALIVE = 3
    """The lock's transaction is still running. The request is repeated after ``pause_ms``."""


class LockAnswer(NamedTuple):
    state: LockState
    pause_ms: int = 0
    """Only for ``ALIVE``: how long to wait, at most the rest of the lock's TTL."""


class LockResolver(Protocol):
    """Answers the questions of one engine. Its methods return at once, and any number of questions may be open.

    An answer may take up to ``seconds``. If it cannot be found in this time, the future has a ``DriverError`` or
    ``ClusterError`` with a message of one line, which becomes the detail of the operation's error.
    """

    def resolve(self, lock: bytes, start_ts: int, *, is_write: bool, seconds: float) -> Future[LockAnswer]:
        """A transaction with this start timestamp has met a lock. Find the state of the lock's transaction, and remove
        the lock if that transaction has ended or its TTL has passed.

        ``lock`` is a ``kvrpcpb.LockInfo`` as the store sent it. With ``is_write``, a prewrite met the lock, and the
        answer must be ``REMOVED`` or ``ALIVE``. A read does not need to wait until the lock is removed: the answers
        ``IGNORED`` and ``COMMITTED`` may be returned first, and the lock removed in the background.
        """
        ...

    def settle(self, start_ts: int, primary: bytes, keys: Sequence[bytes], *, seconds: float) -> Future[int]:
        """Find out whether the engine's own transaction with this start timestamp was committed. If it was not, make
        sure that it never will be. In both cases, remove the locks that it has left on ``keys``.

        ``keys`` are all keys that the transaction writes, ``primary`` is one of them. The transaction may have used
        one-phase commit, async commit, or two-phase commit. None of its requests is sent after this call began, but
        earlier ones may still arrive at a store.

        The answer is the commit timestamp, or 0 if the transaction was rolled back. An exception means that the
        operation's result stays unknown.
        """
        ...

    def close(self) -> None:
        """Cancel all open questions. Later ones raise ``ClusterError``."""
        ...
