"""The signal that stops a run: the first request waits for operations in flight, the second interrupts them."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Coroutine, Iterator


INTERRUPT = "interrupt"
NO_PROGRESS = "no progress"
MISSED_OBJECTIVE = "a missed objective"
"""The stop reason when an SLO was missed for longer than ``--slo-abort`` allows."""
MEASURED = "the end of the measurement"
"""The stop reason when ``--during`` has nothing left to measure. It ends only the phase, not the job."""
KILLED = "kill"
"""The stop reason in the partial result that a journal saves, in case the process is killed."""
LOW_DISK = "low disk space"
BINDING_FAILED = "a failure of the binding"
TABLE_LOST = "the loss of its table"
REFUSED_CALL = "a refused call"
"""The stop reason when a resumed load rejected a database call as unsafe to repeat."""
INCOMPLETE_STEP = "an incomplete step"
"""The stop reason when one stage of a data load did not finish, so that later stages cannot start."""
MISSING_RECORDS = "missing records"
"""The stop reason when the table appears to be empty."""
MISTAKE = "a mistake in the scenario"
"""The stop reason when operations fail because of a bug in the scenario script."""


class StopSignal:
    """Stops a running benchmark, on Ctrl-C or a call to ``request``. Repeating the signal escalates the stop:

    1. No new operation begins, and those in flight may finish.
    2. Operations in flight are interrupted. The outcome of interrupted writes is unknown.
    3. On a third Ctrl-C, the callback ``last_resort`` ends the process, in case a driver plugin hangs.
    """

    def __init__(self, last_resort: Callable[[], object] | None = None) -> None:
        self.last_resort = last_resort
        self.reason = ""
        self.forced = False
        self._listeners: list[Callable[[], object]] = []

    def request(self, reason: str = INTERRUPT) -> None:
        """Request a stop. A second request interrupts the operations in flight."""
        self.forced = bool(self.reason)
        self.reason = self.reason or reason
        for listener in list(self._listeners):
            listener()

    @contextmanager
    def listening(self, listener: Callable[[], object]) -> Iterator[None]:
        """Call ``listener`` on each stop request within the ``with`` block, and immediately if a stop was already
        requested."""
        self._listeners.append(listener)
        try:
            if self.reason:
                listener()
            yield
        finally:
            self._listeners.remove(listener)

    async def unless_requested[ResultT](self, work: Coroutine[Any, Any, ResultT]) -> ResultT | None:
        """Await ``work``, for example connecting. Cancel it and return ``None`` if a stop is requested."""
        task = asyncio.ensure_future(work)
        with self.listening(task.cancel):
            try:
                return await task
            except asyncio.CancelledError:
                if not self.reason or not task.cancelled():
                    raise
                return None


def clear_stop_after_measurement(stop: StopSignal) -> None:
    """Let a job go on to its checks after ``MEASURED`` has ended its phase, unless another stop has followed."""
    if stop.reason == MEASURED:
        stop.reason = INTERRUPT if stop.forced else ""


@asynccontextmanager
async def monitored_by(monitor: Coroutine[Any, Any, None], stop: StopSignal) -> AsyncIterator[None]:
    """Run a phase's monitor during the ``with`` block. If it raises an exception, stop the phase and pass it on.

    Without its monitor, a phase would show no progress, never give up, and with ``--during`` never end.
    """

    def stop_unless_cancelled(task: asyncio.Task[None]) -> None:
        if not task.cancelled():
            stop.request()

    monitoring = asyncio.create_task(monitor)
    monitoring.add_done_callback(stop_unless_cancelled)
    try:
        yield
    finally:
        monitoring.cancel()
        with suppress(asyncio.CancelledError):
            await monitoring
