"""Lets several load generators begin a phase at the same moment."""

from __future__ import annotations

import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.wording import seconds

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.clock import Clock
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["CommonStart", "start_text"]

PAUSE_NS = NS_PER_SECOND
"""The time between a warm-up and the measured phase, in which each load generator ends its last operations and connects
again."""


class CommonStart:
    """When the phases of a job begin. The first one begins at a given time, the next ones after the warm-up."""

    def __init__(self, first: Callable[[Clock], Awaitable[int]]) -> None:
        """``first`` is called once, when the first phase is ready to begin. It returns the start in nanoseconds of the
        monotonic clock."""
        self.late_ns = 0
        """By how much the last phase missed its start."""
        self._first = first
        self._next_ns: int | None = None

    @classmethod
    def at(cls, wall_ns: int) -> CommonStart:
        """Begin at a time of the wall clock. The clocks of the machines must agree."""

        async def first(clock: Clock) -> int:
            return clock.now_ns() + wall_ns - clock.wall_ns()

        return cls(first)

    async def agree(self, is_ok: bool) -> bool:
        """Wait until all workers of a job have called this, and return whether ``is_ok`` for all of them. Shards
        without workers cannot ask each other, so each gets its own answer."""
        return is_ok

    async def share(self, value: Any) -> Any:
        """Like ``agree``, but return the value of the first worker; ``None`` if that has ended."""
        return value

    async def wait_to_connect(self) -> None:
        """Wait until all workers have prepared their table. If no other connection comes between those of the clients,
        a balancer spreads them evenly."""
        await self.agree(is_ok=True)

    async def wait(self, plan: PhasePlan, clock: Clock) -> int:
        """Wait until the phase may begin, and return when it should have begun."""
        start_ns = await self._first(clock) if self._next_ns is None else self._next_ns
        self._next_ns = start_ns + round((plan.seconds or 0) * NS_PER_SECOND) + PAUSE_NS
        await clock.sleep_until_ns(start_ns)
        return start_ns


def start_text(wall_ns: int) -> str:
    """Tell the user when the first phase begins, in the time zone of this machine."""
    wall_s = wall_ns / NS_PER_SECOND
    return f"begins at {datetime.fromtimestamp(wall_s, UTC).astimezone():%F %T %Z}, in {seconds(wall_s - time.time())}"
