"""Lets several load generators begin a phase at the same moment."""

from __future__ import annotations

import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.clock import Clock
    from ycsbpy.runner.phase_turns import PhaseTurns
    from ycsbpy.runner.plan import PhasePlan

PAUSE_AFTER_WARMUP_NS = NS_PER_SECOND
"""The pause between a warm-up and the measured phase when several load generators run together. It gives each one time
to finish its warm-up operations and open the next phase's connections."""


class PhaseStartBarrier:
    """Makes several load generators start each phase at the same moment.

    They only need to agree on when the first phase starts. Each then computes the same start for the next phase: the
    previous phase's planned end, plus a fixed pause.
    """

    turns: PhaseTurns | None = None
    """The turns of the phase that is about to start, if it is measured by an interleaved sweep."""

    def __init__(self, first: Callable[[Clock], Awaitable[int]]) -> None:
        """Set up a synchronized start for several load generators.

        The argument is an async callback that returns the agreed start time in monotonic nanoseconds. It is called
        once, when this process is ready to start.
        """
        self.late_ns = 0
        """How late the most recent phase started."""
        self._get_first_start = first
        self._next_ns: int | None = None

    @classmethod
    def at_wall_time(cls, wall_ns: int) -> PhaseStartBarrier:
        """Schedule all load generators to start at the given wall-clock time. The machines' clocks must be
        synchronized."""

        async def first(clock: Clock) -> int:
            return clock.now_ns() + wall_ns - clock.wall_ns()

        return cls(first)

    async def all_gather(self, value: object) -> tuple[Any, ...]:
        """Wait for all workers, and return each one's ``value``, or ``None`` for a worker that has ended."""
        return (value,)

    async def wait_and_check_all_workers_ok(self, is_ok: bool) -> bool:
        """Wait for all workers to call this method, and return whether all of them reported success."""
        return all(await self.all_gather(is_ok))

    async def broadcast_from_first_worker(self, value: Any) -> Any:
        """Wait for all workers, and return the first worker's ``value``, or ``None`` if that worker has ended."""
        return value

    async def wait_for_all_workers_ready(self) -> None:
        """Wait until all worker processes have finished their setup and are ready to connect their clients.

        A round-robin load balancer spreads the clients evenly only if no process opens unrelated connections at the
        same time.
        """
        await self.wait_and_check_all_workers_ok(is_ok=True)

    async def wait_for_start_time(self, plan: PhasePlan, clock: Clock) -> int:
        """Wait for the phase's scheduled start, and return that scheduled time."""
        start_ns = await self._get_first_start(clock) if self._next_ns is None else self._next_ns
        self._next_ns = start_ns + round((plan.time_limit_s or 0) * NS_PER_SECOND) + PAUSE_AFTER_WARMUP_NS
        await clock.sleep_until_ns(start_ns)
        return start_ns


def format_start_time(wall_ns: int) -> str:
    """Format the start time of the first phase for the user, in the local time zone."""
    wall_s = wall_ns / NS_PER_SECOND
    return (
        f"begins at {datetime.fromtimestamp(wall_s, UTC).astimezone():%F %T %Z}, "
        f"in {format_seconds(wall_s - time.time())}"
    )
