"""Keeps the operations on each key in their order, although many clients run at the same time.

A write waits for all earlier operations on its key, and a read for all earlier writes. Reads that follow each other run
together, so a popular key is not limited to one client. A scan counts as a read of its first key.
"""

import asyncio
import threading
from typing import TYPE_CHECKING

from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.ops import Operation

_READ_KINDS = frozenset((OpKind.READ, OpKind.SCAN))
_POLL_INTERVAL_S = 0.1


class _SameKeyOperationGroup:
    """A group of operations on one key that may run at the same time: either one write, or consecutive reads. The
    groups for a key form a linked list, and run in that order."""

    __slots__ = ("has_begun", "key", "next", "operations", "reads", "waiters")

    def __init__(self, key: bytes, reads: bool, has_begun: bool) -> None:
        self.key, self.reads, self.has_begun = key, reads, has_begun
        self.operations = 1
        self.next: _SameKeyOperationGroup | None = None
        self.waiters: list[Callable[[], None]] = []


class PerKeySequencer:
    """Preserves the order of operations on each key across concurrent clients, with one queue per active key."""

    def __init__(self) -> None:
        self.last: dict[bytes, _SameKeyOperationGroup] = {}
        self.waits = 0
        """The number of operations that had to wait for an earlier operation on the same key."""

    def new_client_handle(self) -> PerKeyQueueWaiter:
        """Create a handle for one client, with which it waits for earlier operations on the same key."""
        return PerKeyQueueWaiter(self)


class PerKeyQueueWaiter:
    """Lets one client wait until the earlier operations on the same key have finished.

    Not thread-safe: all client threads must hold the same mutex when they call ``enqueue_operation`` or
    ``finish_operation``.
    """

    def __init__(self, order: PerKeySequencer) -> None:
        self._order = order
        self._entry: _SameKeyOperationGroup | None = None

    def enqueue_operation(self, operation: Operation) -> None:
        """Queue ``operation`` behind all unfinished operations on the same key.

        A client runs one operation at a time, so its previous operation is removed from the queue first. Across all
        clients, operations must be queued in the order in which they were generated.
        """
        self.finish_operation()
        key, reads, last = operation.key, operation.kind in _READ_KINDS, self._order.last
        before = last.get(key)
        if before is not None and reads and before.reads:
            before.operations += 1
            self._entry = before
            return
        self._entry = last[key] = _SameKeyOperationGroup(key, reads, before is None)
        if before is not None:
            before.next = self._entry

    def finish_operation(self) -> None:
        """Remove the client's operation from its key's queue, whether it ran or not, and wake any successors."""
        entry, self._entry = self._entry, None
        if entry is None:
            return
        entry.operations -= 1
        while entry.has_begun and not entry.operations:
            if entry.next is None:
                del self._order.last[entry.key]
                return
            entry = entry.next
            entry.has_begun = True
            for wake in entry.waiters:
                wake()

    @property
    def is_blocked_by_earlier_ops(self) -> bool:
        """Whether earlier operations on the same key are still unfinished."""
        return self._entry is not None and not self._entry.has_begun

    async def wait(self) -> None:
        """Wait until earlier operations on the same key have finished. Call this only if
        ``is_blocked_by_earlier_ops``."""
        self._add_waiter((begun := asyncio.Event()).set)
        await begun.wait()

    def wait_blocking(self, stopped: threading.Event) -> None:
        """Block the thread until earlier operations on the same key have finished. Setting ``stopped`` ends the wait,
        in case an earlier operation hangs."""
        self._add_waiter((begun := threading.Event()).set)
        while self.is_blocked_by_earlier_ops and not stopped.is_set():
            begun.wait(_POLL_INTERVAL_S)

    def _add_waiter(self, wake: Callable[[], None]) -> None:
        assert self._entry is not None
        self._order.waits += 1
        self._entry.waiters.append(wake)
