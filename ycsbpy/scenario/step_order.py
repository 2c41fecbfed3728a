"""Keeps the clients of a load from beginning a step until the job has opened it.

All steps are one phase, whose operations are handed out in their order. A client that has taken an operation of a later
step waits here, before the operation's time begins. The runner waits in the same way for the keys of a trace.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.workload.key_order import KeyOrder, Place

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.ops import Operation

__all__ = ["StepOrder"]


class StepOrder(KeyOrder):
    def __init__(self, operations: Mapping[int, int]) -> None:
        """``operations`` says how many this load generator has in each step, by the step's kind of operation."""
        super().__init__()
        self._left = dict(operations)
        self._has_failure = False
        self.opened = {kind: asyncio.Event() for kind in operations}
        self._ended = {kind: asyncio.Event() for kind in operations}
        self._has_clients = asyncio.Event()

    def place(self) -> Place:
        self._has_clients.set()
        return _PlaceInSteps(self)

    def note_end(self, kind: int, *, is_ok: bool) -> None:
        """An operation has ended, or will not begin."""
        self._has_failure |= not is_ok
        self._left[kind] -= 1
        if not self._left[kind]:
            self._ended[kind].set()

    async def wait_for_clients(self) -> None:
        await self._has_clients.wait()

    async def run_step(self, kind: int) -> bool:
        """Open a step, and wait for the end of its operations. Return whether all of them were successful."""
        self.opened[kind].set()
        if self._left[kind]:
            await self._ended[kind].wait()
        return not self._has_failure

    def open_all(self) -> None:
        """Let the waiting clients go, after the phase was stopped."""
        for event in self.opened.values():
            event.set()


class _PlaceInSteps(Place):
    def __init__(self, order: StepOrder) -> None:
        super().__init__(order)
        self._opened = order.opened
        self._kind = 0

    def take(self, operation: Operation) -> None:
        self._kind = operation.kind

    @property
    def must_wait(self) -> bool:
        return not self._opened[self._kind].is_set()

    async def wait(self) -> None:
        await self._opened[self._kind].wait()
