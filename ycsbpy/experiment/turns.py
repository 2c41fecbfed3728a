"""Runs two jobs in short turns, so that the noise of the machine affects both alike.

Each job runs in a worker of its own. A turn ends when all its responses are in (``runner/phase_turns.py``). The side is
then suspended whole, client and store, so that its background work does not slow the other.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import ExitStack, nullcontext
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.jobs.execute import most_severe_error
from ycsbpy.processes.process_tree import ProcessTree, ResourceUsage
from ycsbpy.runner.phase_turns import TurnTimes
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.experiment.own_store import OwnStore
    from ycsbpy.fleet.isolated_worker import PhaseStart
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.report.document import Document

    _AroundTurns = Callable[[Sequence[list[int]]], AbstractAsyncContextManager[object]]

_TURN_NS = 50_000_000
"""Shorter turns remove hardly more noise, and cost more throughput."""
_MAX_SUSPENSION_S = 1.0
"""After this long, a side is woken without operations, so that it can renew its leases."""
_POLL_INTERVAL_S = 0.1
_MAX_POLL_GAP_S = 0.25
"""If the sweep cannot look at a turn for this long, it was suspended or starved, and its clients probably too."""


class SideResult(NamedTuple):
    """A side's report, whose rates include the other side's turns, the sums of its own turns, and its store's costs."""

    document: Document
    times: TurnTimes
    usage: ResourceUsage
    was_sweep_late: bool = False


class LateSweepError(Exception):
    """The sweep itself has stood still during a turn, as after Ctrl-Z, so the pair should be repeated."""


class SideError(Exception):
    """The side with this ``index`` has failed with ``error``, so its pair has no result."""

    def __init__(self, index: int, error: BaseException) -> None:
        super().__init__(index, error)
        self.index, self.error = index, error


class _Side:
    def __init__(self, job: Job, store: OwnStore, notify: Notify) -> None:
        self.stop = StopSignal()
        self.ready: asyncio.Queue[PhaseStart] = asyncio.Queue()
        self.phase: PhaseStart
        self.times = TurnTimes(0, 0)
        self.usage = ResourceUsage(0, 0)
        self._store = store
        self._trees: list[ProcessTree] = []
        self._suspended_at_s: float | None = None
        executor = make_worker_executor("1", on_ready=self.ready.put_nowait)
        self.task = asyncio.create_task(executor(job, notify=notify, stop=self.stop))

    def attach(self, phase: PhaseStart) -> None:
        """Find the processes of the side. The last tree is the store, which is the worker itself if it is embedded."""
        self.phase = phase
        self._trees = [ProcessTree(phase.worker_pid, self._store.supervisor), *filter(None, [self._store.server])]

    async def take_turn(self, length_ns: int) -> None:
        turn = await self.phase.take_turn(length_ns)
        self.times = TurnTimes(self.times.active_ns + turn.active_ns, self.times.whole_ns + turn.whole_ns)

    def suspend(self) -> None:
        if self._suspended_at_s is None:
            self._suspended_at_s = time.monotonic()
            for tree in self._trees:
                tree.suspend()

    def resume(self) -> None:
        """Continue the store, and then the client."""
        if self._suspended_at_s is not None:
            self._suspended_at_s = None
            for tree in reversed(self._trees):
                tree.resume()

    def must_be_woken(self) -> bool:
        return self._suspended_at_s is not None and time.monotonic() - self._suspended_at_s > _MAX_SUSPENSION_S

    def has_ended(self) -> bool:
        return self.task.done() or self._store.has_server_ended()

    def store_usage(self) -> ResourceUsage:
        return self._trees[-1].usage()

    def store_pids(self) -> list[int]:
        """Return the ids of the store's processes. The root of a server's tree only runs the command."""
        descendants = self._trees[-1].running_descendants()
        return descendants if self._store.server else [self.phase.worker_pid, *descendants]


async def run_in_turns(
    jobs: Sequence[Job],
    stores: Sequence[OwnStore],
    stop: StopSignal,
    notify: Notify,
    *,
    may_repeat: bool,
    around_turns: _AroundTurns = nullcontext,
) -> list[SideResult] | None:
    """Give each of two jobs turns until it has had its time limit. The first begins. Return ``None`` after a stop.

    ``around_turns`` gets the process ids of each store while both are suspended, and its context lasts for the turns.
    Raises ``SideError`` if a job cannot begin or ends early, and with ``may_repeat`` also ``LateSweepError``.
    """
    sides = [_Side(job, store, notify) for job, store in zip(jobs, stores, strict=True)]
    turns = _Turns(sides, stop, may_repeat=may_repeat)
    is_complete = False
    with ExitStack() as stack:
        for side in sides:
            stack.enter_context(stop.listening(side.stop.request))
        try:
            if await _start_together(sides):
                duration_ns = round(jobs[0].config.number("maxexecutiontime") * NS_PER_SECOND)
                is_complete = await turns.take_all(duration_ns, around_turns)
        finally:
            first_to_end = next((side for side in sides if side.has_ended()), None)
            for side in sides:
                side.resume()
                if is_complete:
                    side.phase.finish()
                elif not side.stop.reason:
                    side.stop.request()
            await asyncio.gather(*(side.task for side in sides), return_exceptions=True)
    if stop.reason:
        return None
    for index, side in enumerate(sides):
        if side is first_to_end or (first_to_end is None and (side.task.exception() or not side.task.result().phases)):
            error = side.task.exception() or most_severe_error(side.task.result())
            raise SideError(index, error or RunError("the run ended before its turns did"))
    return [SideResult(side.task.result(), side.times, side.usage, turns.was_late) for side in sides]


async def finish_all[T](steps: Iterable[Awaitable[T]]) -> list[T]:
    """Take the sides' steps at once. Raise an error only when all have ended, so that none outlives its store."""
    tasks = [asyncio.ensure_future(step) for step in steps]
    await asyncio.gather(*tasks, return_exceptions=True)
    return [task.result() for task in tasks]


async def _start_together(sides: Sequence[_Side]) -> bool:
    """Begin each phase once both sides are ready for it. They warm up at the same time, without turns.

    Return ``True`` when the measured phase begins, or ``False`` if a job has ended before.
    """
    while True:
        waiting = asyncio.gather(*(side.ready.get() for side in sides))
        awaited: list[asyncio.Future[Any]] = [waiting, *(side.task for side in sides)]
        await asyncio.wait(awaited, return_when=asyncio.FIRST_COMPLETED)
        if not waiting.done():
            waiting.cancel()
            await asyncio.gather(waiting, return_exceptions=True)
            return False
        for side, phase in zip(sides, waiting.result(), strict=True):
            side.attach(phase)
            phase.begin(has_turns=phase.is_measured)
        if sides[0].phase.is_measured:
            return True


class _Turns:
    """The turns of one pair. The next one always goes to the side that has had less time."""

    def __init__(self, sides: Sequence[_Side], stop: StopSignal, *, may_repeat: bool) -> None:
        self._sides = sides
        self._stop = stop
        self._may_repeat = may_repeat
        self.was_late = False

    async def take_all(self, duration_ns: int, around_turns: _AroundTurns = nullcontext) -> bool:
        """Return ``True`` when both sides have had their time, or ``False`` after a stop or the end of a job."""
        for side in self._sides:  # an empty turn ends when the side's clients have started
            if not await self._take_turn(side, 0):
                return False
        for side in self._sides:
            side.suspend()
        async with around_turns([side.store_pids() for side in self._sides]):
            return await self._take_measured_turns(duration_ns)

    async def _take_measured_turns(self, duration_ns: int) -> bool:
        usage_before = [side.store_usage() for side in self._sides]
        while True:
            behind, ahead = sorted(self._sides, key=lambda side: side.times.whole_ns)
            if behind.times.whole_ns >= duration_ns:
                break
            if ahead.must_be_woken():  # the other side is catching up with a long turn
                behind.suspend()
                ahead.resume()
                await asyncio.sleep(_TURN_NS / NS_PER_SECOND)
            ahead.suspend()
            behind.resume()
            if not await self._take_turn(behind, _TURN_NS):
                return False
        for side, before in zip(self._sides, usage_before, strict=True):
            side.usage = side.store_usage().since(before)
        return True

    async def _take_turn(self, side: _Side, length_ns: int) -> bool:
        """Return ``True`` when the turn's responses are in. If they never come, the side's job gives up and ends."""
        turn = asyncio.create_task(side.take_turn(length_ns))
        try:
            while not turn.done():
                polled_s = time.monotonic()
                await asyncio.wait([turn], timeout=_POLL_INTERVAL_S)
                self.was_late |= length_ns > 0 and time.monotonic() - polled_s > _MAX_POLL_GAP_S
                if self.was_late and self._may_repeat:
                    raise LateSweepError
                if self._stop.reason or any(each.has_ended() for each in self._sides):
                    return False
                for each in self._sides:
                    if each.must_be_woken() and not turn.done():
                        each.resume()
        finally:
            turn.cancel()
        return True
