"""Runs a scenario's load steps one after another, although many clients load concurrently.

A client may take an operation of the next step while other clients are still finishing the current step. It then waits
until the job starts the next step, and the wait does not count as latency.

The barrier implements ``KeyOrder``, the interface through which the runner already makes clients wait in a trace
replay.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.workload.key_order import KeyOrder, KeyOrderSlot

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.ops import Operation

__all__ = ["LoadStepBarrier"]


class LoadStepBarrier(KeyOrder):
    """A barrier that holds back the operations of each load step until the job starts that step."""

    def __init__(self, operations: Mapping[int, int]) -> None:
        """Start with all load steps blocked. ``operations`` maps each step's ``Operation.kind`` to the number of
        operations that this shard runs in the step."""
        super().__init__()
        self._remaining = dict(operations)
        self._has_failure = False
        self.step_started = {kind: asyncio.Event() for kind in operations}
        self._ended = {kind: asyncio.Event() for kind in operations}
        self._has_clients = asyncio.Event()

    def place(self) -> KeyOrderSlot:
        self._has_clients.set()
        return _LoadStepWaiter(self)

    def record_completion(self, kind: int, *, is_ok: bool) -> None:
        """Record that an operation of a load step has finished or will never start."""
        self._has_failure |= not is_ok
        self._remaining[kind] -= 1
        if not self._remaining[kind]:
            self._ended[kind].set()

    async def wait_for_clients(self) -> None:
        await self._has_clients.wait()

    async def run_step(self, kind: int) -> bool:
        """Let the clients start a load step, and wait until it finishes. Return whether all operations succeeded."""
        self.step_started[kind].set()
        if self._remaining[kind]:
            await self._ended[kind].wait()
        return not self._has_failure

    def release_waiting_clients(self) -> None:
        """Release all waiting clients after the phase was stopped."""
        for event in self.step_started.values():
            event.set()


class _LoadStepWaiter(KeyOrderSlot):
    def __init__(self, order: LoadStepBarrier) -> None:
        super().__init__(order)
        self._opened = order.step_started
        self._kind = 0

    def take(self, operation: Operation) -> None:
        self._kind = operation.kind

    @property
    def must_wait(self) -> bool:
        return not self._opened[self._kind].is_set()

    async def wait(self) -> None:
        await self._opened[self._kind].wait()
