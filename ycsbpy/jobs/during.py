"""Steers a run with ``--during``: a steady period, a command, the wait for cluster and clients, and the next period."""

import time
from dataclasses import replace
from statistics import median_high
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.phase_problems import find_script_errors
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.user_command import UserCommand, describe_action
from ycsbpy.measure.facts import CommandFacts, with_facts, with_observed
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.outages.disturbance import (
    CALM_S,
    STEADY_PERIODS_TO_RECOVER,
    NormalLevel,
    find_end_of_disturbance,
    most_by_chance,
    steady_windows_before,
)
from ycsbpy.measure.outages.period_metrics import windows_of_operation
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.window_index import TimeSeriesCache
from ycsbpy.ops import TOTAL
from ycsbpy.runner.stop import MEASURED, TABLE_LOST, clear_stop_after_measurement
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator

    from ycsbpy.jobs.cluster_changes import ClusterChangeWatcher, FollowedChange
    from ycsbpy.jobs.during_plan import Action, DuringPlan
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress, ProgressObserver
    from ycsbpy.measure.summary import Interval, Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

_STATUS_INTERVAL_S = 30.0
_LAST_RESPONSES_TIMEOUT_S = 60.0
_END_WITHOUT_PD = "so the command's return and the clients' recovery mark the end"


class During(Participant):
    """The participant of ``--during``."""

    acts_in_parent = True

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        running = self.running
        assert running.job.during is not None
        return await DuringRun(running.job.during, running, running.cluster_changes).run(run, request)


class DuringRun:
    """Runs the user's commands during a phase, stops the phase after the last one, and attaches their times.

    The steps are a generator, which advances with each second's measurements and yields what it waits for.
    """

    def __init__(self, plan: DuringPlan, running: RunningJob, watcher: ClusterChangeWatcher | None) -> None:
        self._plan, self._running, self._watcher = plan, running, watcher
        self._index = TimeSeriesCache()
        self._origin_wall_ns, self._time_limit_s = 0, running.job.settings.time_limit_s or 0.0
        self._commands: list[UserCommand] = []
        self._impacts: list[Impact] = []
        self._problems: list[Problem] = []
        self._observer: ProgressObserver = NullObserver()
        self._period = "before"
        self._normal = NormalLevel(self._index, range(0))
        self._in_flight: list[int] = []
        """How many operations were in flight at the end of each window."""
        self._usually_in_flight = 0
        self._target_rate: float | None = None
        self._change = watcher.begin_change() if watcher else None
        self._steps, self._awaited, self._shown_s = self._run_steps(), "the first steady period was not over", 0.0

    async def run(self, run_phase: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run the phase, and return its summary with what became of each command."""
        sinks = replace(request.sinks, histogram_sinks=(*request.sinks.histogram_sinks, self))
        self._observer = request.observer
        summary = await run_phase(replace(request, observer=self, sinks=sinks))
        clear_stop_after_measurement(self._running.stop)
        if not self._commands and find_script_errors(summary):
            return summary
        titles = tuple(map(describe_action, self._plan.actions))
        slos = self._running.job.slos
        commands = CommandFacts(titles, tuple(self._impacts), self._plan.steady_s, slos, bool(self._awaited))
        summary = with_observed(
            with_facts(summary, commands=commands), *self._problems, *self._unfinished_work(summary)
        )
        return replace(summary, stopped_by="") if summary.stopped_by == MEASURED else summary

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Take the start of the time line. With workers, this is the only source of it on this machine's clock."""
        self._origin_wall_ns = started_wall_ns
        self._notify(f"measuring {format_seconds(self._plan.steady_s)} before the first command")

    def add_window_latencies(self, *_: object, **__: object) -> None:
        """Do nothing. ``HistogramSink`` requires this method."""

    def interval(self, interval: Interval) -> None:
        self._observer.interval(interval)

    def problem(self, problem: Problem) -> None:
        self._observer.problem(problem)

    def progress(self, progress: PhaseProgress) -> None:
        if progress.window is None or not self._origin_wall_ns:
            self._observer.progress(progress)
            return
        self._observer.progress(replace(progress, _period=self._period))
        if self._running.stop.reason or self._now_s >= self._time_limit_s:
            if progress.window.end_ns / NS_PER_SECOND > self._now_s + _LAST_RESPONSES_TIMEOUT_S:
                self._running.stop.request(MEASURED)  # a second request abandons the operations in flight
            return
        self._index.add(progress.window, progress._activity)  # noqa: SLF001  ours
        self._target_rate = progress.target and progress.target / progress.batch
        self._in_flight.append(progress.begun - progress.ended)
        self._awaited = "" if self._gives_up() else next(self._steps, "")
        if not self._awaited:
            self._running.stop.request(MEASURED)
        elif self._now_s - self._shown_s >= _STATUS_INTERVAL_S:
            self._notify(self._awaited)

    @property
    def _now_s(self) -> float:
        return self._index.ends_ns[-1] / NS_PER_SECOND if self._index.ends_ns else 0.0

    def _notify(self, text: str) -> None:
        self._shown_s = self._now_s
        self._running.notify(f"--during: {text}")

    def _fail(self, kind: ProblemKind, text: str) -> bool:
        self._problems.append(make_problem(kind, text))
        return False

    def _gives_up(self) -> bool:
        """Fail the run if the database has stayed down for too long since the last command returned."""
        returned_s = self._commands[-1].returned_s if self._commands else None
        if returned_s is None or not self._plan.give_up_after_s:
            return False
        seconds, operation, _ = self._normal.downtime.ongoing()
        since_return_s = self._origin_wall_ns / NS_PER_SECOND + self._now_s - returned_s
        if min(seconds or 0, since_return_s) < self._plan.give_up_after_s:
            return False
        what = "nothing" if operation == TOTAL else f"no {operation}"
        patience = format_seconds(self._plan.give_up_after_s)
        self._fail(ProblemKind.GAVE_UP, f"{what} succeeded within {patience} after the command; see --give-up-after")
        return True

    def _run_steps(self) -> Iterator[str]:
        steady_s = self._plan.steady_s
        while self._now_s < steady_s + 0.5:
            yield "the steady period before the first command is not over"
        for action in self._plan.actions:
            if not any(self._index.has_responses[self._index.window_at(self._now_s - min(10, steady_s) + 0.5) :]):
                self._fail(ProblemKind.NOT_SETTLED, "nothing succeeded at the end of the steady period")
                return
            if self._now_s + steady_s >= self._time_limit_s:
                self._fail(ProblemKind.NOT_SETTLED, "--duration leaves no time for the next command")
                return
            if not ((yield from self._run_command(action)) and (yield from self._wait_for_clients())):
                return

    def _begin_cluster_change(self) -> tuple[FollowedChange | None, str]:
        """Begin to follow PD for a new command. Also return the note for the case that PD shows nothing."""
        if self._watcher is None or self._change is None:
            has_pd = self._running.job.database == "tikv" or "TiDB" in self._running.driver_info.get("server", "")
            return None, f"PD was not asked, {_END_WITHOUT_PD}" if has_pd else ""
        if not self._watcher.stores:
            self._running.warn(f"--during: cannot wait for the cluster: {self._change.obstacle}")
            return None, f"PD could not be read, {_END_WITHOUT_PD}"
        if not self._commands and (self._change.obstacle or self._change.moves):
            self._running.warn(f"--during: the cluster was not at rest before the command: {self._change.awaited()}")
        return self._watcher.begin_change(), f"PD has seen no change, {_END_WITHOUT_PD}"

    def _run_command(self, action: Action) -> Generator[str, None, bool]:
        """Start a command, and wait until it has returned and the cluster has settled. Return whether it succeeded."""
        change, note = self._begin_cluster_change()
        before = steady_windows_before(self._index, len(self._index.ends_ns), self._plan.steady_s)
        self._normal = NormalLevel(self._index, before, target_rate=self._target_rate)
        self._usually_in_flight = median_high(self._in_flight[before.start : before.stop] or [0])
        self._period = "during"
        command = UserCommand(action)
        self._commands.append(command)
        self._notify(f"started {command.title} ({command.whereabouts})")
        start_ns = round(command.started_s * NS_PER_SECOND)
        self._impacts.append(impact := Impact("command", command.title, start_ns, has_ended=False, log=command.log))
        awaited = "the command is running"
        while awaited:
            yield awaited
            returned_s = command.returned_s
            if returned_s is not None and impact.returned_s is None:
                impact = replace(impact, returned_s=returned_s - command.started_s)
                self._notify(f"the command returned after {format_seconds(returned_s - command.started_s)}")
            awaited = change.awaited(returned_s or time.time()) if change else ""
            if returned_s is None:
                awaited = "; ".join(filter(None, ("the command is running", change.obstacle if change else "")))
            elif not awaited and not command.failure:
                is_seen = not self._plan.waits_for_pd or (change and change.active_s)
                impact = replace(impact, has_ended=True, notes=(note,) if note and not is_seen else ())
            self._impacts[-1] = change.add_to(impact) if change else impact
            if returned_s is not None and command.failure:
                return False
        return True

    def _wait_for_clients(self) -> Generator[str, None, bool]:
        """Wait for a steady period after the clients' recovery. Return false if waiting longer would not help."""
        index, normal, steady_s = self._index, self._normal, self._plan.steady_s
        while True:
            span, count = windows_of_operation(index, self._impacts[-1], self._origin_wall_ns), len(index.ends_ns)
            end = find_end_of_disturbance(index, normal, range(span.start, count), span.stop, steady_s)
            left_s = steady_s - index.seconds(range(end.after or count, count))
            if left_s < 0.5:
                after = range(end.after or count, count)
                level = NormalLevel(index, after[: len(after) // 2]) if end.recovered is None else normal
                return (yield from self._wait_for_later_outages(level, after.start))
            is_overdue = index.seconds(range(span.stop, count)) >= STEADY_PERIODS_TO_RECOVER * steady_s
            if is_overdue and end.after is None and (reason := self._why_waiting_is_futile()):
                return self._fail(ProblemKind.NOT_SETTLED, reason)
            is_calm = end.after is not None or span.stop >= count
            self._period = "after" if is_calm else "during"
            until_s = self._now_s + min(left_s, _STATUS_INTERVAL_S) - 0.5
            while self._now_s <= until_s:
                yield "the steady period after the command is not over" if is_calm else "the clients have not recovered"

    def _wait_for_later_outages(self, normal: NormalLevel, after: int) -> Generator[str, None, bool]:
        """Wait until the clients are calm, so that neither the run's end nor the next command cuts an outage short."""
        index, steady_s = self._index, self._plan.steady_s
        calm_s, served_s = min(CALM_S, steady_s), 0.0
        while True:
            latest = steady_windows_before(index, len(index.ends_ns), calm_s, after)
            spans = [one for one in normal.find_spans(latest, calm_s) if not normal.is_mild_dip(one)]
            if all(normal.is_blip(one) and one.stop < latest.stop for one in spans) and not self._are_hanging():
                return True
            if (self._normal.downtime.ongoing().seconds or 0) < 1:  # a standstill has a limit of its own
                served_s += index.seconds(latest[-1:])
            if served_s >= STEADY_PERIODS_TO_RECOVER * steady_s:
                reason = self._why_waiting_is_futile()
                return not reason or self._fail(ProblemKind.NOT_SETTLED, reason)
            yield "an outage after the command is not over"

    def _are_hanging(self) -> bool:
        """Whether far more operations are in flight than before the command, and than their latency explains."""
        usual = max(self._usually_in_flight, self._index.total_service_ns[-1] / NS_PER_SECOND)
        return self._in_flight[-1] > most_by_chance(usual)

    def _why_waiting_is_futile(self) -> str:
        """Say why the clients will not recover, although the database serves them; empty if they still may."""
        index, normal, steady_s = self._index, self._normal, self._plan.steady_s
        latest = range(index.window_at(self._now_s - steady_s - 0.5), len(index.ends_ns))
        if not index.has_responses[-1] or normal.downtime.down_windows(latest[-1:]):
            return ""  # an outage has a limit of its own
        means_ns = index.mean_latencies_ns
        earlier_ns = max(means_ns[one] for one in latest[:2])  # the first after a stall shows only a part
        if (normal.lacks_clients(latest[0]) or normal.backlog_trend(latest[1:]) > 0) and means_ns[-1] >= earlier_ns:
            return "the clients' backlog does not shrink: the database no longer sustains the target rate"
        if self._are_hanging() and self._in_flight[-1] > 1.1 * self._in_flight[latest[0]]:
            return "more and more operations were waiting for a response"
        half = len(latest) // 2
        is_failing = all(any(map(normal.has_new_errors, part)) for part in (latest[:half], latest[half:]))
        return "operations keep failing since the command" if is_failing else ""

    def _unfinished_work(self, summary: Summary) -> Iterator[Problem]:
        parts = []
        if self._awaited:
            ending = "the time limit (--duration)" if summary.stopped_by == "time limit" else "the end of the run"
            parts.append(f"at {ending}, {self._awaited}")
        for command in self._commands[-1:]:
            if command.returned_s is None:
                parts.append(f'"{command.title}" was not stopped ({command.whereabouts})')
            elif command.failure:
                text = f'"{command.title}" {command.failure}'
                yield make_problem(ProblemKind.COMMAND_FAILED, text)
        parts += [f'"{describe_action(one)}" was not started' for one in self._plan.actions[len(self._commands) :]]
        if parts and summary.stopped_by != TABLE_LOST:
            yield make_problem(ProblemKind.NOT_SETTLED, "; ".join(parts))
        elif any(command.returned_s is None for command in self._commands):  # the user may have to stop it
            yield make_problem(ProblemKind.NOT_SETTLED, "; ".join(parts), is_warning=True)
