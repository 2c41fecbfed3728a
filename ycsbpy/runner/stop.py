"""The signal that stops a run: the first request waits for operations in flight, the second interrupts them."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterator

ResultT = TypeVar("ResultT")

__all__ = [
    "INCOMPLETE_STEP",
    "INTERRUPT",
    "LOW_DISK",
    "MISSED_OBJECTIVE",
    "MISSING_RECORDS",
    "MISTAKE",
    "NO_PROGRESS",
    "REFUSED_CALL",
    "TABLE_LOST",
    "StopSignal",
]

INTERRUPT = "interrupt"
NO_PROGRESS = "no progress"
MISSED_OBJECTIVE = "a missed objective"
"""The stop reason when an SLO was missed for longer than ``--slo-abort`` allows."""
LOW_DISK = "low disk space"
TABLE_LOST = "the loss of its table"
REFUSED_CALL = "a refused call"
INCOMPLETE_STEP = "an incomplete step"
MISSING_RECORDS = "missing records"
MISTAKE = "a mistake in the scenario"


class StopSignal:
    """A request to stop, for example by Ctrl-C. After the first request no operation begins, and those in flight are
    awaited. The second request interrupts them; the outcome of interrupted writes is unknown.

    Not all steps can be interrupted: the driver of a plugin may wait forever. At the third Ctrl-C, ``last_resort`` is
    called, which ends the process."""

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

    async def unless_requested(self, work: Coroutine[Any, Any, ResultT]) -> ResultT | None:
        """Await ``work``, for example connecting. Cancel it and return ``None`` if a stop is requested."""
        task = asyncio.ensure_future(work)
        with self.listening(task.cancel):
            try:
                return await task
            except asyncio.CancelledError:
                if not self.reason or not task.cancelled():
                    raise
                return None
