"""The clock that all of ycsbpy uses: monotonic nanoseconds, wall-clock time, and sleeping.

Code that needs time gets a ``Clock`` as a parameter. Tests use ``ycsbpy.testing.VirtualClock`` instead, so they run
without real delays. Latencies are differences of ``now_ns``. ``wall_ns`` is only for reports and file names, because it
can jump.

The timers of asyncio and uvloop are rounded up to whole milliseconds. A load generator would then start operations up
to a millisecond late and attribute that delay to the database. On Linux, ``SystemClock.sleep_until_ns`` therefore uses
a timerfd, which is accurate to tens of microseconds. On other systems it uses the loop's timers.
"""

import asyncio
import heapq
import itertools
import sys
import time
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING or sys.platform == "linux":
    from ycsbpy.timerfd import TimerFd

__all__ = ["NS_PER_SECOND", "Clock", "SystemClock"]

NS_PER_SECOND = 1_000_000_000
_MIN_WAKEUP_INTERVAL_NS = 150_000
"""The minimum time between two timer wake-ups.

Each wake-up costs as much CPU as several operations. At high request rates, this limit makes one wake-up start several
operations, so that the timer does not saturate the thread.
"""


class Clock(ABC):
    """A source of time. All times are integers in nanoseconds."""

    @abstractmethod
    def now_ns(self) -> int:
        """Return the monotonic time. Only differences are meaningful."""

    @abstractmethod
    def wall_ns(self) -> int:
        """Return the nanoseconds since the Unix epoch."""

    @abstractmethod
    async def sleep_until_ns(self, deadline_ns: int) -> None:
        """Wait until ``now_ns() >= deadline_ns``. Returns immediately, without yielding, if the deadline has passed."""


class SystemClock(Clock):
    """The real clock of the operating system."""

    def __init__(self) -> None:
        self._alarm: _SharedSleepTimer | None = None

    now_ns = staticmethod(time.monotonic_ns)  # no wrapper, because it is called several times per operation

    def wall_ns(self) -> int:
        return time.time_ns()

    async def sleep_until_ns(self, deadline_ns: int) -> None:
        if deadline_ns <= time.monotonic_ns():
            return
        loop = asyncio.get_running_loop()
        if self._alarm is None or self._alarm.loop is not loop:
            self._alarm = _SharedSleepTimer(loop)
        await self._alarm.wait_until(deadline_ns)

    def close(self) -> None:
        """Close the timer's file descriptor. The clock can still be used afterwards."""
        if self._alarm is not None:
            self._alarm.close()
            self._alarm = None


class _SharedSleepTimer:
    """One timer for all sleeping tasks of an event loop. It is set to the earliest deadline and wakes all tasks that
    are due."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._sequence = itertools.count()
        self._sleepers: list[tuple[int, int, asyncio.Future[None]]] = []
        self._next_wakeup_ns: int | None = None
        self._last_wakeup_ns = 0
        self._handle: asyncio.TimerHandle | None = None
        self._timer = _new_timer()
        if self._timer is not None:
            loop.add_reader(self._timer.fileno(), self._on_timer)

    def wait_until(self, deadline_ns: int) -> asyncio.Future[None]:
        sleeper: asyncio.Future[None] = self.loop.create_future()
        heapq.heappush(self._sleepers, (deadline_ns, next(self._sequence), sleeper))
        if self._next_wakeup_ns is None or deadline_ns < self._next_wakeup_ns:
            self._schedule_next_wakeup()
        return sleeper

    def close(self) -> None:
        if self._timer is not None:
            if not self.loop.is_closed():
                self.loop.remove_reader(self._timer.fileno())
            self._timer.close()
            self._timer = None
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def _schedule_next_wakeup(self) -> None:
        while self._sleepers and self._sleepers[0][2].done():  # cancelled while it slept
            heapq.heappop(self._sleepers)
        if not self._sleepers:
            return
        earliest = max(self._sleepers[0][0], self._last_wakeup_ns + _MIN_WAKEUP_INTERVAL_NS)
        if self._next_wakeup_ns is not None and self._next_wakeup_ns <= earliest:
            return
        self._next_wakeup_ns = earliest
        if self._timer is not None:
            self._timer.arm(earliest)
            return
        if self._handle is not None:
            self._handle.cancel()
        delay = max(0, earliest - time.monotonic_ns()) / NS_PER_SECOND
        self._handle = self.loop.call_later(delay, self._on_timer)

    def _on_timer(self) -> None:
        if self._timer is not None:
            self._timer.clear_expiration()
        self._next_wakeup_ns = None
        now = self._last_wakeup_ns = time.monotonic_ns()
        while self._sleepers and self._sleepers[0][0] <= now:
            sleeper = heapq.heappop(self._sleepers)[2]
            if not sleeper.done():
                sleeper.set_result(None)
        self._schedule_next_wakeup()


def _new_timer() -> TimerFd | None:
    if sys.platform != "linux":
        return None
    return TimerFd()
