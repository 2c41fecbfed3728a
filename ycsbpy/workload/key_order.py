"""Keeps the operations on each key in their order, although many clients run at the same time.

A write waits for all earlier operations on its key, and a read for all earlier writes. Reads that follow each other run
together, so a popular key is not limited to one client. A scan counts as a read of its first key.
"""

from __future__ import annotations

import asyncio
import threading
from typing import TYPE_CHECKING

from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.ops import Operation

__all__ = ["KeyOrder", "KeyOrderSlot"]

_READ_KINDS = frozenset((OpKind.READ, OpKind.SCAN))
_POLL_INTERVAL_S = 0.1


class _Turn:
    """An entry in a key's queue: one write, or consecutive reads that may run concurrently."""

    __slots__ = ("has_begun", "key", "next", "operations", "reads", "waiters")

    def __init__(self, key: bytes, reads: bool, has_begun: bool) -> None:
        self.key, self.reads, self.has_begun = key, reads, has_begun
        self.operations = 1
        self.next: _Turn | None = None
        self.waiters: list[Callable[[], None]] = []


class KeyOrder:
    """Preserves the order of operations on each key across concurrent clients, with one queue per active key."""

    def __init__(self) -> None:
        self.last: dict[bytes, _Turn] = {}
        self.waits = 0
        """The number of operations that had to wait for an earlier operation on the same key."""

    def place(self) -> KeyOrderSlot:
        """Create the handle through which one client joins the per-key queues."""
        return KeyOrderSlot(self)


class KeyOrderSlot:
    """One client's position in the per-key queues. Threads must call ``take`` and ``leave`` under a shared lock."""

    def __init__(self, order: KeyOrder) -> None:
        self._order = order
        self._turn: _Turn | None = None

    def take(self, operation: Operation) -> None:
        """Release the client's previous operation, and enqueue the next one. Must be called in operation order."""
        self.leave()
        key, reads, last = operation.key, operation.kind in _READ_KINDS, self._order.last
        before = last.get(key)
        if before is not None and reads and before.reads:
            before.operations += 1
            self._turn = before
            return
        self._turn = last[key] = _Turn(key, reads, before is None)
        if before is not None:
            before.next = self._turn

    def leave(self) -> None:
        """Remove the client's operation from its key's queue, whether it ran or not, and wake any successors."""
        turn, self._turn = self._turn, None
        if turn is None:
            return
        turn.operations -= 1
        while turn.has_begun and not turn.operations:
            if turn.next is None:
                del self._order.last[turn.key]
                return
            turn = turn.next
            turn.has_begun = True
            for wake in turn.waiters:
                wake()

    @property
    def must_wait(self) -> bool:
        """Whether earlier operations on the same key are still unfinished."""
        return self._turn is not None and not self._turn.has_begun

    async def wait(self) -> None:
        """Wait until earlier operations on the same key have finished. Call this only if ``must_wait``."""
        self._wake_by((begun := asyncio.Event()).set)
        await begun.wait()

    def block(self, stopped: threading.Event) -> None:
        """Block the thread until earlier operations on the same key have finished, or until ``stopped`` is set, since
        they may hang."""
        self._wake_by((begun := threading.Event()).set)
        while self.must_wait and not stopped.is_set():
            begun.wait(_POLL_INTERVAL_S)

    def _wake_by(self, wake: Callable[[], None]) -> None:
        assert self._turn is not None
        self._order.waits += 1
        self._turn.waiters.append(wake)
