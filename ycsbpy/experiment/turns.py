"""Runs two jobs in short turns, so that the noise of the machine affects both alike.

Each job runs in a worker of its own. The side that waits is suspended whole, client and store, so that its background
work does not slow the other. No clock is changed: a job lasts twice as long as its turns, and only those are summed.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import ExitStack
from itertools import cycle
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.jobs.execute import most_severe_error
from ycsbpy.processes.process_tree import ProcessTree, ResourceUsage
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.experiment.own_store import OwnStore
    from ycsbpy.fleet.isolated_worker import PhaseStart
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.report.document import Document

__all__ = ["TURN_S", "SideError", "SideResult", "run_in_turns", "seconds_within"]

TURN_S = 0.05
"""Shorter turns remove hardly more noise, and cost more throughput."""
_ORDER = (0, 1, 1, 0)
"""This order cancels a steady drift."""
_TIME_TO_SUSPEND_S = 0.02


class SideResult(NamedTuple):
    """A side's report, whose latencies and rates are distorted, the sum of its turns, and what its store has used."""

    document: Document
    seconds: float
    usage: ResourceUsage


class SideError(Exception):
    """The side with this ``index`` has failed with ``error``, so its pair has no result."""

    def __init__(self, index: int, error: BaseException) -> None:
        super().__init__(index, error)
        self.index, self.error = index, error


class _Instant(NamedTuple):
    monotonic_s: float
    wall_s: float


class _Side:
    def __init__(self, job: Job, store: OwnStore, notify: Notify) -> None:
        self.stop = StopSignal()
        self.ready: asyncio.Queue[PhaseStart] = asyncio.Queue()
        self.turns: list[tuple[float, float]] = []
        """When each turn began and ended, on the monotonic clock."""
        self.usage = ResourceUsage(0, 0)
        self._store = store
        self._trees: list[ProcessTree] = []
        executor = make_worker_executor("1", on_ready=self.ready.put_nowait)
        self.task = asyncio.create_task(executor(job, notify=notify, stop=self.stop))

    def attach(self, worker_pid: int) -> None:
        """Find the processes of the side. The last tree is the store, which is the worker itself if it is embedded."""
        self._trees = [ProcessTree(worker_pid, self._store.supervisor), *filter(None, [self._store.server])]

    def suspend(self) -> None:
        for tree in self._trees:
            tree.suspend()

    def resume(self) -> float:
        """Continue the store and then the client, and return the time at which the client could go on."""
        for tree in self._trees[1:]:
            tree.resume()
        now_s = time.monotonic()
        self._trees[0].resume()
        return now_s

    def has_ended(self) -> bool:
        return self.task.done() or self._store.has_server_ended()

    def store_usage(self) -> ResourceUsage:
        return self._trees[-1].usage()


async def run_in_turns(
    jobs: Sequence[Job], stores: Sequence[OwnStore], stop: StopSignal, notify: Notify
) -> list[SideResult] | None:
    """Run two jobs with the same time limit, of which each gets half. The first begins. Return ``None`` after a stop.

    Raises ``SideError`` if a job cannot begin, or ends early.
    """
    limit_s = jobs[0].config.number("maxexecutiontime")
    sides = [_Side(job, store, notify) for job, store in zip(jobs, stores, strict=True)]
    with ExitStack() as stack:
        for side in sides:
            stack.enter_context(stop.listening(side.stop.request))
        try:
            start = await _start_together(sides)
            if start is not None:
                await _take_turns(sides, start.monotonic_s, limit_s, stop)
        finally:
            first_to_end = next((side for side in sides if side.has_ended()), None)
            for side in sides:
                if (first_to_end or not side.turns) and not side.stop.reason:
                    side.stop.request()
            await asyncio.wait([side.task for side in sides])
    errors = [side.task.exception() for side in sides]
    if stop.reason:
        return None
    for index, side in enumerate(sides):
        if side is first_to_end or (first_to_end is None and (errors[index] or not side.task.result().phases)):
            error = errors[index] or most_severe_error(side.task.result())
            raise SideError(index, error or RunError("the run ended before its turns did"))
    assert start is not None
    return [_sum_turns(side, start, limit_s) for side in sides]


async def _start_together(sides: Sequence[_Side]) -> _Instant | None:
    """Begin each phase once both sides are ready for it. They warm up at the same time, without turns.

    Return when the measured phase begins, or ``None`` if a job has ended before.
    """
    while True:
        waiting = asyncio.gather(*(side.ready.get() for side in sides))
        awaited: list[asyncio.Future[Any]] = [waiting, *(side.task for side in sides)]
        await asyncio.wait(awaited, return_when=asyncio.FIRST_COMPLETED)
        if not waiting.done():
            waiting.cancel()
            await asyncio.gather(waiting, return_exceptions=True)
            return None
        phases = waiting.result()
        for side, phase in zip(sides, phases, strict=True):
            side.attach(phase.worker_pid)
        starts_s = [phase.begin() for phase in phases]
        if phases[0].is_measured:
            return _Instant(starts_s[0], starts_s[0] + time.time() - time.monotonic())


async def _take_turns(sides: Sequence[_Side], start_s: float, limit_s: float, stop: StopSignal) -> None:
    await asyncio.sleep(start_s - _TIME_TO_SUSPEND_S - time.monotonic())  # the workers read their start time meanwhile
    try:
        for side in sides:
            side.suspend()
        usage_before = [side.store_usage() for side in sides]
        await asyncio.sleep(start_s - time.monotonic())
        for number, ends_s in _schedule(start_s, limit_s):
            if stop.reason or any(side.has_ended() for side in sides):
                break
            if ends_s > time.monotonic():
                began_s = sides[number].resume()
                await asyncio.sleep(ends_s - time.monotonic())
                sides[number].turns.append((began_s, time.monotonic()))
                sides[number].suspend()
        for side, before in zip(sides, usage_before, strict=True):
            side.usage = side.store_usage().since(before)
    finally:
        for side in sides:  # a side that began late has a little time left
            side.turns.append((side.resume(), float("inf")))


def _schedule(start_s: float, limit_s: float) -> list[tuple[int, float]]:
    """Return whose turn it is until when. Two turns of one side in a row are joined."""
    count = len(_ORDER) * max(1, round(limit_s / TURN_S / len(_ORDER)))
    turns: list[tuple[int, float]] = []
    for turn, number in zip(range(1, count + 1), cycle(_ORDER), strict=False):
        if turns and turns[-1][0] == number:
            turns.pop()
        turns.append((number, start_s + limit_s * turn / count))
    return turns


def _sum_turns(side: _Side, start: _Instant, limit_s: float) -> SideResult:
    document = side.task.result()
    phase = document.phases[-1]
    began_s = start.monotonic_s + phase.started_wall_ns / NS_PER_SECOND - start.wall_s
    return SideResult(document, seconds_within(side.turns, began_s, began_s + min(limit_s, phase.seconds)), side.usage)


def seconds_within(turns: Sequence[tuple[float, float]], start_s: float, end_s: float) -> float:
    """Return how much of the turns lies between two times."""
    return sum(max(0.0, min(ended_s, end_s) - max(began_s, start_s)) for began_s, ended_s in turns)
