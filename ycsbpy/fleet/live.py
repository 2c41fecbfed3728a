"""Shows the progress of all workers together, as if they were one load generator."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.fleet.member import with_total
from ycsbpy.measure.collector import window_of
from ycsbpy.measure.progress import Progress
from ycsbpy.measure.sinks import Sinks
from ycsbpy.measure.summary import Interval
from ycsbpy.measure.windows import added
from ycsbpy.ops import Phase
from ycsbpy.runner.live_objectives import LiveObjectives
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.fleet.member import Member
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import Observer
    from ycsbpy.measure.summary import Series

__all__ = ["Live"]

_LOOK_S = 0.1


class Live:
    """Adds up the windows of all workers, and reports them to an observer once a second."""

    def __init__(
        self,
        observer: Observer,
        sinks: Sinks | None = None,
        interval_s: float = 0.0,
        plan: PhasePlan | None = None,
        stop: StopSignal | None = None,
    ) -> None:
        """``sinks`` receive the windows of the measured phase. The observer gets an interval every ``interval_s``
        seconds. The objectives of ``plan`` are judged for all workers together. If they are missed for too long,
        ``stop`` is requested."""
        self._plan = plan or PhasePlan(Phase.RUN, None)
        self.objectives = LiveObjectives(self._plan, stop or StopSignal(), lambda _: self._target)
        self._target: float | None = None
        self._observer = observer
        self._sinks = sinks or Sinks()
        self._interval_ns = round(interval_s * NS_PER_SECOND)
        self._told: set[str] = set()
        self._window: dict[str, Series] = {}
        self._window_inner: dict[str, Series] = {}
        self._interval: dict[str, Series] = {}
        self._interval_inner: dict[str, Series] = {}
        self._shown_ns = 0
        self._interval_start_ns = 0

    def problem(self, problem: Problem) -> None:
        """Report a problem of one worker, unless another one had it before."""
        if str(problem) not in self._told:
            self._told.add(str(problem))
            self._observer.problem(problem)

    def add(self, series: dict[str, Series], inner: dict[str, Series]) -> None:
        """Add a window of one worker."""
        self._window = added((self._window, series))
        self._window_inner = added((self._window_inner, inner))

    def begin(self, started_wall_ns: int) -> None:
        """The measured phase begins."""
        for sink in self._sinks.windows:
            sink.begin(started_wall_ns)

    async def run(self, members: Sequence[Member]) -> None:
        """Report each second of the phase when all workers have sent it, or a second later. Until cancelled."""
        waited = 0.0
        while True:
            await asyncio.sleep(_LOOK_S)
            running = [
                member for member in members if member.progress and not (member.has_sent_all or member.has_ended)
            ]
            ends = [member.end_ns for member in running]
            # The worker with the latest window may have ended since, so the others may be behind what was shown.
            is_new = bool(ends) and max(ends) > self._shown_ns
            waited = waited + _LOOK_S if is_new else 0.0
            if is_new and (max(ends) - min(ends) < NS_PER_SECOND // 2 or waited >= 1.0):
                self._show(members, max(ends))
                waited = 0.0

    def end(self, members: Sequence[Member]) -> None:
        """Report what came after the last full second."""
        if any(member.has_sent_all for member in members):
            self._show(members, max(member.end_ns for member in members))

    def _show(self, members: Sequence[Member], end_ns: int) -> None:
        if end_ns <= self._shown_ns:
            return
        window, inner = self._window, self._window_inner
        self._window, self._window_inner = {}, {}
        self._interval, self._interval_inner = added((self._interval, window)), added((self._interval_inner, inner))
        messages = [member.progress for member in members if member.progress]
        targets = [message["target"] for message in messages]
        self._target = None if None in targets else sum(targets)
        for sink in (*self._sinks.windows, self.objectives):
            sink.window(self._shown_ns, end_ns, with_total(window), inner)
        combined = window_of(self._shown_ns, end_ns, window)
        self._shown_ns = end_ns
        planned = [message["planned"] for message in messages]
        self._observer.progress(
            Progress(
                self._plan.phase,  # some workers may still warm up
                sum(message["ended"] for message in messages),
                None if None in planned else sum(planned),
                end_ns,
                messages[0]["seconds"],
                sum(message["errors"] for message in messages),
                combined,
                sum(message["begun"] for message in messages),
                self._target,
                self.objectives.verdicts,
                batch=self._plan.batch,
                calls=added(member.calls for member in members if member.progress.get("phase") == self._plan.phase),
            )
        )
        if self._interval_ns and end_ns - self._interval_start_ns >= self._interval_ns * 0.95:
            self._end_interval(members, end_ns)

    def _end_interval(self, members: Sequence[Member], end_ns: int) -> None:
        self._observer.interval(
            Interval(
                self._interval_start_ns,
                end_ns,
                with_total(self._interval),
                with_total(added(member.total for member in members)),
                added(member.inner for member in members),
                self._interval_inner,
            )
        )
        self._interval, self._interval_inner = {}, {}
        self._interval_start_ns = end_ns
