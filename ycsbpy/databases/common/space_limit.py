"""Stops a job before a server's own count of its bytes reaches the limit at which other clients would suffer."""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.runner.stop import LOW_DISK

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.problems import Problem

_RESERVED_FRACTION = 0.1
_MAX_POLL_INTERVAL_S = 5.0


def reserve_of(quota: float, free: float) -> float:
    """Return how many bytes a job must leave free. If little is left, it gets half of that."""
    return max(0.0, min(_RESERVED_FRACTION * quota, free / 2))


@dataclass(frozen=True, slots=True, kw_only=True)
class SpaceWatch:
    """Polls a server's free bytes, the more often the fewer there are.

    The server is about to be full if it is below its ``reserve``, or if it has less than ``look_ahead`` times its
    recent growth. That is the growth since the last poll before ``growth_window_s``.
    """

    read_free: Callable[[], Awaitable[float | None]]
    """Returns the free bytes of the fullest server, or ``None`` if no server tells them."""
    reserve: float
    max_growth_bytes_per_s: float
    min_poll_interval_s: float
    look_ahead: float
    growth_window_s: float = 0.0
    planned_free: float = math.inf
    """What the job is expected to leave free. Until it takes more, it may grow at any rate."""

    @asynccontextmanager
    async def stopping(self, running: RunningJob, free: float, problem: Problem) -> AsyncIterator[None]:
        """During the context, stop the job with ``problem`` when the server is about to be full."""

        async def watch() -> None:
            await self.wait_until_almost_full(free)
            if not running.stop.reason and not running.has_run_measured_phase:
                running.stop.request(LOW_DISK)
                running.report_problem(problem)

        watching = asyncio.create_task(watch())
        try:
            yield
        finally:
            watching.cancel()

    async def wait_until_almost_full(self, free: float) -> None:
        polls = deque([(time.monotonic(), free)])
        growth = 0.0
        while not self._is_almost_full(free, growth):
            until_full_s = (free - self.reserve) / self.max_growth_bytes_per_s
            await asyncio.sleep(min(max(until_full_s, self.min_poll_interval_s), _MAX_POLL_INTERVAL_S))
            if (reading := await self.read_free()) is None:
                continue
            now_s, free = time.monotonic(), reading
            while len(polls) > 1 and polls[1][0] <= now_s - self.growth_window_s:
                polls.popleft()
            polls.append((now_s, free))
            growth = max(earlier for _, earlier in polls) - free

    def _is_almost_full(self, free: float, growth: float) -> bool:
        return growth > 0 and free < self.planned_free and free < max(self.reserve, self.look_ahead * growth)
