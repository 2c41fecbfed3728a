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

__all__ = ["KeyOrder", "Place"]

_READS = frozenset((OpKind.READ, OpKind.SCAN))
_LOOK_EVERY_S = 0.1


class _Turn:
    """One write, or reads that follow each other."""

    __slots__ = ("has_begun", "key", "next", "operations", "reads", "waiters")

    def __init__(self, key: bytes, reads: bool, has_begun: bool) -> None:
        self.key, self.reads, self.has_begun = key, reads, has_begun
        self.operations = 1
        self.next: _Turn | None = None
        self.waiters: list[Callable[[], None]] = []


class KeyOrder:
    """A queue for each key on which clients have an operation."""

    def __init__(self) -> None:
        self.last: dict[bytes, _Turn] = {}
        self.waits = 0
        """How many operations could have begun, but had to wait."""

    def place(self) -> Place:
        """The place of one more client."""
        return Place(self)


class Place:
    """Where one client is in the queues. Threads call ``take`` and ``leave`` under a common lock."""

    def __init__(self, order: KeyOrder) -> None:
        self._order = order
        self._turn: _Turn | None = None

    def take(self, operation: Operation) -> None:
        """End the client's last operation, and queue this one. Clients call this in the order of the operations."""
        self.leave()
        key, reads, last = operation.key, operation.kind in _READS, self._order.last
        before = last.get(key)
        if before is not None and reads and before.reads:
            before.operations += 1
            self._turn = before
            return
        self._turn = last[key] = _Turn(key, reads, before is None)
        if before is not None:
            before.next = self._turn

    def leave(self) -> None:
        """End the client's last operation, whether it ran or not."""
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
        """Whether earlier operations on the key are not over."""
        return self._turn is not None and not self._turn.has_begun

    async def wait(self) -> None:
        """Wait for them, if ``must_wait``."""
        self._wake_by((begun := asyncio.Event()).set)
        await begun.wait()

    def block(self, stopped: threading.Event) -> None:
        """The same for a thread. It also ends when the phase is ``stopped``, because a call may block for ever."""
        self._wake_by((begun := threading.Event()).set)
        while self.must_wait and not stopped.is_set():
            begun.wait(_LOOK_EVERY_S)

    def _wake_by(self, wake: Callable[[], None]) -> None:
        assert self._turn is not None
        self._order.waits += 1
        self._turn.waiters.append(wake)
