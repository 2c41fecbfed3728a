"""Makes a script's data-loading functions run one after another, although many clients load concurrently.

A client that is ready for the next function waits until all clients have finished the current one. The wait does not
count as latency.
"""

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.workload.key_order import PerKeyQueueWaiter, PerKeySequencer

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.ops import Operation


class LoadStepBarrier(PerKeySequencer):
    """A barrier that makes clients wait between ``@scenario.load`` functions, until ``start_step_and_wait_until_done``
    starts the next one.

    It subclasses ``PerKeySequencer`` because the client loop already uses that interface to delay operations.
    """

    def __init__(self, operations: Mapping[int, int]) -> None:
        """Create a barrier at which clients wait until the previous data-loading function has finished. ``operations``
        maps each function's id to the number of writes that this process must run for it."""
        super().__init__()
        self._remaining = dict(operations)
        self._has_failure = False
        self.step_started = {kind: asyncio.Event() for kind in operations}
        self._ended = {kind: asyncio.Event() for kind in operations}
        self._has_clients = asyncio.Event()

    def new_client_handle(self) -> PerKeyQueueWaiter:
        """Create the object with which one client waits at this barrier."""
        self._has_clients.set()
        return _BarrierWaiter(self)

    def record_completion(self, kind: int, *, is_ok: bool) -> None:
        """Record that one operation has finished or was abandoned. After the last operation of type ``kind``, signal
        that this stage of the load is over."""
        self._has_failure |= not is_ok
        self._remaining[kind] -= 1
        if not self._remaining[kind]:
            self._ended[kind].set()

    async def wait_for_clients(self) -> None:
        await self._has_clients.wait()

    async def start_step_and_wait_until_done(self, step_id: int) -> bool:
        """Let the clients start one stage of the data load, such as filling one table, and wait until it finishes.
        Return whether all operations succeeded."""
        self.step_started[step_id].set()
        if self._remaining[step_id]:
            await self._ended[step_id].wait()
        return not self._has_failure

    def release_waiting_clients(self) -> None:
        """Release all waiting clients after the phase was stopped."""
        for event in self.step_started.values():
            event.set()


class _BarrierWaiter(PerKeyQueueWaiter):
    def __init__(self, order: LoadStepBarrier) -> None:
        super().__init__(order)
        self._opened = order.step_started
        self._kind = 0

    def enqueue_operation(self, operation: Operation) -> None:
        self._kind = operation.kind

    @property
    def is_blocked_by_earlier_ops(self) -> bool:
        return not self._opened[self._kind].is_set()

    async def wait(self) -> None:
        await self._opened[self._kind].wait()
