"""Finds the highest rate at which a cluster meets the objectives: ``ycsbpy capacity``.

``statistics.capacity_search`` chooses the rates. This module runs each of them as a phase on the open driver, and
counts the operations that miss an objective.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.config import Rank
from ycsbpy.config.stages import MAX_RATE
from ycsbpy.config.values import AllowedErrors
from ycsbpy.diagnosis.conclusion import diagnose_again
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.errors import ClusterError, Interrupted, ObjectiveMissed, RunError, UsageError
from ycsbpy.jobs.bench import perform_async
from ycsbpy.jobs.described_job import described_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.capacity import Capacity, CapacityPoint, Limit
from ycsbpy.measure.diagnosis import counters_of
from ycsbpy.measure.histogram import percentiles
from ycsbpy.measure.objectives import Late
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Kind, Problem, make_problem, worst_first
from ycsbpy.measure.progress import Silent
from ycsbpy.measure.sinks import Sinks
from ycsbpy.measure.summary import TOTAL, counts_of, summary_of
from ycsbpy.measure.windows import added
from ycsbpy.runner.client_estimate import needed
from ycsbpy.runner.run_problems import (
    FOUND_IN_FIGURES,
    client_is_limit,
    cpu_advice,
    mistakes_of,
    most_frequent,
    problems_of,
)
from ycsbpy.runner.stop import StopSignal
from ycsbpy.statistics.capacity_search import CapacitySearch, Ending
from ycsbpy.tables.extent import after_deletes
from ycsbpy.tables.insert_position import first_free
from ycsbpy.wording import counted, duration
from ycsbpy.workload.given_table import keep_given_table

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Perform, Say
    from ycsbpy.measure.diagnosis import Diagnosis
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.progress import Observer, Progress
    from ycsbpy.measure.summary import Series, Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseOrder, PhaseRunner
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.statistics.capacity_search import Answer, Step
    from ycsbpy.workload.base import Workload

__all__ = ["RateSearch", "capacity_job", "capacity_search", "check_objectives", "search_job"]

_PROBE_SECONDS = 2
_SPARE = 4
"""Use this multiple of the clients that a rate needs at low load. Clients are cheap, and service times grow."""
_FEWEST_CLIENTS, _MOST_CLIENTS, _MOST_THREADS = 64, 4096, 256
_ALL_BUSY, _AS_FAST = 0.95, 1.2
_SAME_RATE = 1.005
_WIDE = 1.12
"""An interval whose ends have a larger ratio gets a warning."""
_LONGEST_LIMIT_NS = NS_PER_SECOND
"""In an overloaded cluster, the waiting time grows during the whole step. It has to exceed the limit soon."""
_CHOSEN_BY_SEARCH = {
    **dict.fromkeys(("maxexecutiontime", "operationcount"), "--minutes limits its duration"),
    **dict.fromkeys(("target", "stages"), "--max-rate limits its rates"),
    "catchup": "late operations are always sent",
    "slo.abort": "it has to try rates that miss the SLOs",
}
"""The properties of a run that a search replaces, each with the reason or the flag to use."""
_NOTHING_TESTED = make_problem(Kind.INTERRUPTED, "no rate was tested to its end", Interrupted.exit_code)


def capacity_job(
    database: str,
    config: Config,
    minutes: float,
    *,
    driver: DriverBase | None = None,
    workload: Workload | None = None,
) -> Job:
    """Like ``search_job``, with what the database knows about the table."""
    make = partial(search_job, database, minutes=minutes, driver=driver, workload=workload)
    return described_job(make, database, config, driver) if workload is None else make(config)


def search_job(
    database: str, config: Config, minutes: float, *, driver: DriverBase | None = None, workload: Workload | None = None
) -> Job:
    """Like ``Job.of``, for a search. Raises ``UsageError``."""
    if not 0 < minutes < math.inf:
        raise UsageError(f"minutes: {minutes} is not a valid duration for a search; write for example 3")
    for name, advice in _CHOSEN_BY_SEARCH.items():
        is_usual = name == "operationcount" and config.rank(name) <= Rank.FILE  # each workload's file has one
        if not config.is_default(name) and not is_usual:
            config = config.with_warning(f"{config.origin(name)}: {name}: has no effect in a search; {advice}")
    config = config.with_value("maxexecutiontime", str(60 * minutes), "--minutes")
    if not config.was_set("arrivals"):
        config = config.with_value("arrivals", "poisson", "capacity")  # users do not arrive at equal distances
    job = Job.of("run", database, config, driver=driver, workload=workload, paced=True)
    check_objectives(job.objectives)
    return job


def capacity_search(minutes: float = 3.0, how: Perform | None = None, max_rate: float | None = None) -> Perform:
    """Return a function that does a job like ``perform_async``, but searches for about this many minutes. ``how`` is
    the argument of ``perform``. No step has a higher target than ``max_rate``.

    The document has the result in ``capacity``, and as its phase the step at the rate that was found.
    """
    if max_rate is not None and not 1 <= max_rate <= MAX_RATE:
        raise UsageError(f"--max-rate: a rate is from 1 to {MAX_RATE:,.0f} operations per second")

    async def search(
        job: Job, *, observer: Observer | None = None, say: Say = lambda _: None, stop: StopSignal | None = None
    ) -> Document:
        measurement = RateSearch(check_objectives(job.objectives), minutes * 60, say, max_rate)
        job = replace(job, objectives=(), search=measurement)
        document = await (how or perform_async)(job, observer=observer, say=say, stop=stop)
        document = replace(document, command="capacity", problems=(*document.problems, *measurement.problems))
        if measurement.capacity is None:
            return _without_result(document)
        return replace(document, capacity=measurement.capacity)

    return search


def _without_result(document: Document) -> Document:
    """The document of a search that tested no rate to its end. It has no phases, because their rate would look like the
    result."""
    problems = document.headlines
    if document.exit_code == Interrupted.exit_code:
        problems = (_NOTHING_TESTED,)
    return replace(document, phases=(), problems=problems)


def check_objectives(objectives: Sequence[Objective]) -> tuple[Objective, ...]:
    """Return the objectives that limit the rate: those for latencies and errors. One for the rate itself adds nothing,
    because it is reached if no operations are late. Raises ``UsageError`` if they do not suit a search."""
    limits = tuple(objective for objective in objectives if objective.figure != "rate")
    for objective in limits:
        if not objective.allowed:
            reason = "a search needs a percentile of the latency, or errors above 0%"
            raise UsageError(f"{objective}: {reason}; write for example --slo 'p99.9 < 20ms'")
        if objective.figure != "errors" and objective.limit > _LONGEST_LIMIT_NS:
            reason = "a search tests each rate for too few seconds to find limits above 1s"
            raise UsageError(f"{objective}: {reason}; write for example --slo '{objective.name} < 1s'")
    if all(objective.figure == "errors" for objective in limits):
        raise UsageError("capacity needs a limit for the latency; write for example --slo 'READ.p99 < 5ms'")
    return limits


@dataclass(slots=True, eq=False)
class _Counted:
    """What was counted at one rate. ``late`` has an entry for each objective. The time in which a step settles does not
    count: ``settling`` has the counts at its end."""

    rate: float
    late: list[Late]
    seconds: int = 0
    series: Mapping[str, Series] = field(default_factory=dict)
    inner: Mapping[str, Series] = field(default_factory=dict)
    settling: PhaseCounts = field(default_factory=PhaseCounts)

    def add(self, late: Sequence[Late], seconds: int, series: Mapping[str, Series]) -> None:
        self.late = [Late(a.late + b.late, a.total + b.total) for a, b in zip(self.late, late, strict=True)]
        self.seconds += seconds
        self.series = added((self.series, series))

    def latencies(self, kind: str) -> LatencyCounts:
        return self.series[kind].latencies() if kind in self.series else LatencyCounts()

    def percentiles(self, kind: str, ranks: Iterable[float]) -> dict[float, int]:
        """Latencies of one kind of operation; 0 if none succeeded."""
        return percentiles(self.latencies(kind), sorted({*ranks}))

    def latency(self, objective: Objective) -> int:
        """The percentile that an objective is about."""
        rank = float(objective.figure[1:])
        return self.percentiles(objective.kind, [rank])[rank]

    def missed(self, objectives: Sequence[Objective]) -> dict[Objective, Late]:
        """The objectives with too many late operations."""
        pairs = zip(objectives, self.late, strict=True)
        return {objective: late for objective, late in pairs if late.late > (objective.allowed or 0) * late.total}

    def reason(self, objectives: Sequence[Objective], shown: Objective) -> str:
        """Why the objectives were missed; empty if they were met, or if the shown latency is visibly too high."""
        reasons = []
        for objective, (late, total) in self.missed(objectives).items():
            count = f"{late:,} of {total:,} {'operations' if objective.kind == TOTAL else objective.kind}"
            if objective.figure == "errors":
                reasons.append(f"{count} failed")
            elif duration(max(self.latency(objective), objective.limit)) == duration(objective.limit):
                failed = total - self.latencies(objective.kind).total
                reasons.append(f"{count} {'failed or ' * bool(failed)}took over {duration(objective.limit)}")
            elif objective == shown:
                return ""
            else:
                reasons.append(f"{objective.name} was {duration(self.latency(objective))}")
        return reasons[0] if reasons else ""


def _late(objectives: Sequence[Objective], series: Mapping[str, Series]) -> list[Late]:
    """Count the operations that miss each objective. Failed ones miss those for latencies too, unless there is an
    objective for errors."""
    limited = {objective.kind for objective in objectives if objective.figure == "errors"}
    return [objective.late(series, with_failed=limited.isdisjoint((TOTAL, objective.kind))) for objective in objectives]


class _StepCounter(Silent):
    """Counts the seconds of a step as its sink and observer, and requests a stop when the search needs no more."""

    def __init__(self, step: Step, search: CapacitySearch, objectives: Sequence[Objective]) -> None:
        self.counted = _Counted(step.rate, [Late(0, 0)] * len(objectives))
        self.stop = StopSignal()
        self._begin_ns = step.settle * NS_PER_SECOND
        self._search, self._objectives = search, objectives

    def begin(self, started_wall_ns: int) -> None:
        """The phase begins."""

    def window(self, start_ns: int, end_ns: int, series: Mapping[str, Series], inner: Mapping[str, Series]) -> None:
        """Add the operations of one second to the current step. The search gets a shorter last window only if it has
        late operations."""
        if (start_ns + end_ns) // 2 < self._begin_ns:
            return
        is_whole = end_ns - start_ns > NS_PER_SECOND // 2
        late = _late(self._objectives, series)
        self.counted.add(late, int(is_whole), series)
        self.counted.inner = added((self.counted.inner, inner))
        if not is_whole and not any(part.late for part in late):
            return
        is_over = self._search.add_second([(part.total, part.late) for part in late])
        if is_over and not self.stop.reason:  # a second request would interrupt the operations in flight
            self.stop.request("the search")

    def progress(self, progress: Progress) -> None:
        """It follows each ``window``."""
        window = progress.window
        if window is not None and (window.start_ns + window.end_ns) // 2 < self._begin_ns:
            self.counted.settling = replace(progress.counts, elapsed_ns=window.end_ns)


class _OnlyProgress(Silent):
    """Passes on the progress of the steps. Their problems are those of a cluster at its limit, and are expected."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer

    def progress(self, progress: Progress) -> None:
        self._observer.progress(progress)


class _Steps:
    """Runs the phases of a search."""

    def __init__(self, run: PhaseRunner, order: PhaseOrder, say: Say) -> None:
        plan, driver = order.plan, order.driver
        self.stop = order.stop
        self._say = say
        self._accepted = plan.clients
        """The most clients that the database has accepted, or those that the user asks for."""
        self._run = run
        self.clients = max(plan.clients, _FEWEST_CLIENTS)
        self._plan = replace(
            plan,
            count=None,
            interval=0.0,
            stages=(),
            catch_up="burst",
            abort_after=0.0,
            allowed_errors=AllowedErrors(percent=100),  # they count as late operations
        )
        self._workload = self._last = order.workload
        self._driver = driver
        self._order = replace(order, observer=_OnlyProgress(order.observer), sinks=Sinks(), start=None)
        self._most_clients = max(plan.clients, _MOST_THREADS if isinstance(driver, SyncDriver) else _MOST_CLIENTS)
        self._service_ns = 0.0
        """The shortest mean service time of a phase, which is that at low load."""
        self._begun = 0

    async def probe(self, max_rate: float | None) -> Summary:
        """Run as fast as possible, or as allowed, for a moment."""
        plan = replace(self._plan, target=max_rate, seconds=_PROBE_SECONDS, clients=self.clients, arrival_seed=None)
        return await self._phase(replace(self._order, plan=plan))

    async def run(self, step: Step, counter: _StepCounter) -> Summary:
        """Run a step until its end, or until the counter or the user stops it."""
        self._begun += 1
        seed = self._plan.arrival_seed
        self.clients = max(
            self.clients, min(self._most_clients, _SPARE * needed(step.rate / self._plan.batch, self._service_ns))
        )
        plan = replace(
            self._plan,
            target=step.rate,
            seconds=step.settle + step.seconds,
            clients=self.clients,
            arrival_seed=None if seed is None else seed + self._begun,
        )
        workload = await self._with_other_keys()
        with self.stop.listening(lambda: counter.stop.request(self.stop.reason)):
            order = replace(
                self._order, plan=plan, workload=workload, stop=counter.stop, sinks=Sinks(windows=(counter,))
            )
            summary = await self._phase(order.with_observer(counter))
        return summary if self.stop.reason else replace(summary, stopped_by="")  # each step ends when enough is counted

    def clients_are_limit(self, summary: Summary) -> bool:
        """Whether all clients were busy although the cluster was not slower than at low load, and there cannot be
        more."""
        total = summary.series.get(TOTAL)
        if total is None or self.clients < self._most_clients or not total.service.total:
            return False
        is_fast = total.service.sum_ns / total.service.total < _AS_FAST * self._service_ns
        return is_fast and total.service.sum_ns > _ALL_BUSY * self.clients * summary.elapsed_ns

    async def _phase(self, order: PhaseOrder) -> Summary:
        plan = order.plan
        try:
            summary = await self._run(order)
        except ClusterError as error:  # SQL servers limit their connections
            if plan.clients <= self._accepted:
                raise
            self.clients = self._most_clients = self._accepted
            self._say(f"warning: {error}; the search goes on with {counted(self.clients, 'client')} (--threads)")
            return await self._phase(replace(order, plan=replace(plan, clients=self.clients)))
        self._accepted = plan.clients
        total = summary.series.get(TOTAL)
        if total is not None and total.service.total:
            mean_ns = total.service.sum_ns / total.service.total
            self._service_ns = min(mean_ns, self._service_ns or mean_ns)
        return summary

    async def _with_other_keys(self) -> Workload:
        """The workload with other random choices, because caches know the keys of the step before. It inserts after all
        existing records."""
        workload = self._workload
        fresh = workload
        if workload.seed is not None:
            fresh = keep_given_table(workload, workload.with_seed(workload.seed + self._begun))
        if self._driver is not None:
            fresh = await after_deletes(self._driver, fresh, self._last)
            if fresh.appends_from:
                free = await first_free(self._driver, fresh, fresh.appends_from)
                fresh = keep_given_table(workload, fresh.with_inserts_from(free))
        self._last = fresh
        return fresh


class RateSearch:
    """The ``Search`` of a job. It runs the steps, and returns the summary of the one that is nearest to the result."""

    def __init__(
        self, objectives: Sequence[Objective], seconds: float, say: Say, max_rate: float | None = None
    ) -> None:
        self.capacity: Capacity | None = None
        self.problems: tuple[Problem, ...] = ()
        self._objectives = objectives
        self._seconds = seconds
        self._say = say
        self._max_rate = max_rate
        self._done: list[tuple[_Counted, Summary]] = []

    async def __call__(self, run: PhaseRunner, order: PhaseOrder) -> Summary:
        plan, stop = order.plan, order.stop
        steps = _Steps(run, order, self._say)
        summary = _with_mistakes(await steps.probe(self._max_rate), plan)
        if _is_worthless(summary):
            return summary
        if not summary.accounting.ok:
            self.problems = (_nothing_succeeded(summary),)
            return summary
        for objective in self._objectives:
            if not objective.late(summary.series).total:
                raise UsageError(objective.judge(summary).text)
        shares = [objective.allowed or 0.0 for objective in self._objectives]
        first_rate = float(f"{summary.throughput / 10:.2g}")
        search = CapacitySearch(shares, first_rate, seconds=self._seconds, max_rate=self._max_rate or math.inf)
        limit, client_rate = Limit.CLUSTER, 0.0
        while limit is Limit.CLUSTER and (step := search.next_step()) is not None:
            counter = _StepCounter(step, search, self._objectives)
            summary = await steps.run(step, counter)
            if stop.reason:
                limit = Limit.INTERRUPT
            elif _is_worthless(summary):
                return summary
            elif not self._is_met(counter.counted) and (client_is_limit(summary) or steps.clients_are_limit(summary)):
                limit, client_rate = Limit.CLIENT, summary.throughput
            else:
                self._done.append((counter.counted, summary))
                self._say(self._line(counter.counted))
        if limit is not Limit.CLUSTER:
            search.repeat_step()  # forget the counts of the last step, which say nothing about the cluster
        if limit is Limit.CLIENT:  # earlier steps that were too fast for the client say nothing either
            search.forget_misses_above(client_rate)
            self._done = [done for done in self._done if done[0].rate <= client_rate or self._is_met(done[0])]
        if not self._done:
            self.problems = (_no_result(limit, summary),)
            return summary
        answer = search.answer()
        nearest, whole_step = min(reversed(self._done), key=lambda done: abs(done[0].rate - answer.rate))
        self.capacity = self._result(answer, limit, client_rate, steps.clients, nearest)
        self.problems = tuple(_problems(self.capacity, answer, self._seconds / 60, summary))
        limiting = summary if limit is Limit.CLIENT else self._lowest_missed(answer.rate)
        result = self._summary_of(nearest, whole_step, plan)
        return result if limiting is None else replace(result, diagnosis=self._diagnosis(limiting))

    def _diagnosis(self, step: Summary) -> Diagnosis | None:
        """The diagnosis of a step, about the operations that missed their objectives. The step did not know these."""
        known = step.diagnosis
        if known is None or not known.breakdowns:
            return known
        judged = replace(step, objectives=tuple(objective.judge(step) for objective in self._objectives))
        return diagnose_again(judged, known)

    def _lowest_missed(self, rate: float) -> Summary | None:
        """The step above the result that shows what limits it."""
        missed = [done for done in self._done if done[0].rate >= rate and not self._is_met(done[0])]
        return min(missed, key=lambda done: done[0].rate)[1] if missed else None

    def _is_met(self, step: _Counted) -> bool:
        return not step.missed(self._objectives)

    def _line(self, step: _Counted) -> str:
        """What a step showed, for people who wait for the result."""
        shown = _shown(self._objectives)
        reason = step.reason(self._objectives, shown)
        result = "met" if self._is_met(step) else "missed" + f": {reason}" * bool(reason)
        return f"{step.rate:>11,.0f} ops/s   {shown.figure} {duration(step.latency(shown)):>6}   {result}"

    def _result(self, answer: Answer, limit: Limit, client_rate: float, clients: int, nearest: _Counted) -> Capacity:
        if answer.ending is Ending.TOO_LOW:
            limit = Limit.TOO_STRICT
        elif answer.ending is Ending.AT_MOST:
            limit = Limit.MAX_RATE
        objective = self._objectives[answer.objective]
        return Capacity(
            rate=answer.rate,
            low=answer.low,
            high=None if math.isinf(answer.high) else answer.high,
            limit=limit,
            objectives=tuple(map(str, self._objectives)),
            objective=str(objective),
            kind=_shown(self._objectives, answer.objective).kind,
            points=self._points(answer.objective, nearest),
            held=answer.ending in (Ending.HELD, Ending.AT_MOST),
            stalls=answer.stalls,
            clients=clients,
            client_rate=client_rate,
        )

    def _points(self, objective: int, nearest: _Counted) -> tuple[CapacityPoint, ...]:
        """The steps by rate. Those at nearly the same rate are one point, if they agree. The ``nearest`` step, which
        the report shows as the run, stands alone for its point, so that both have the same figures."""
        joined: list[_Counted] = []
        for step, _ in sorted(self._done, key=lambda done: done[0].rate):
            is_same = bool(joined) and step.rate <= joined[-1].rate * _SAME_RATE
            if not is_same or self._is_met(step) != self._is_met(joined[-1]):
                joined.append(_Counted(step.rate, [Late(0, 0)] * len(self._objectives)))
            if step is nearest:
                joined[-1] = step
            elif joined[-1] is not nearest:
                joined[-1].add(step.late, step.seconds, step.series)
        shown = _shown(self._objectives, objective)
        ranks = [50.0, 99.0, *(float(each.figure[1:]) for each in self._objectives if each.figure != "errors")]
        return tuple(
            CapacityPoint(
                each.rate,
                each.seconds,
                self._is_met(each),
                each.late[objective].late / max(1, each.late[objective].total),
                each.percentiles(shown.kind, ranks),
                each.reason(self._objectives, shown),
            )
            for each in joined
        )

    def _summary_of(self, step: _Counted, whole: Summary, plan: PhasePlan) -> Summary:
        """The summary of the seconds that were judged. ``whole`` also has those in which the step settled. It has a
        problem if more operations failed than the user's ``plan`` allows."""
        summary = summary_of(counts_of(whole).since(step.settling, step.series, step.inner))
        if (known := whole.diagnosis) is not None:
            if (counters := counters_of(known)) is not None:
                # The server has counted the settling too. Samples of its waits would blame those on the later seconds.
                lag_s = counters.lag_s + step.settling.elapsed_ns / NS_PER_SECOND
                known = replace(known, _counters=replace(counters, lag_s=lag_s, waits=None))
            summary = replace(summary, diagnosis=diagnose_again(summary, known))
        if any(objective.figure == "errors" for objective in self._objectives):
            plan = replace(plan, allowed_errors=AllowedErrors(percent=100))
        seen = [problem for problem in whole.problems if problem.kind not in FOUND_IN_FIGURES]
        return replace(summary, problems=problems_of(plan, summary, seen))


def _shown(objectives: Sequence[Objective], limiting: int = 0) -> Objective:
    """The objective whose latencies are shown, as ``Capacity.shown_objective``."""
    return next(each for each in (objectives[limiting], *objectives) if each.figure != "errors")


def _with_mistakes(probe: Summary, plan: PhasePlan) -> Summary:
    """The steps allow all errors, but the user's ``plan`` may not. Mistakes in the scenario replace the warnings."""
    if mistakes := mistakes_of(plan, probe):
        return replace(probe, problems=worst_first((*mistakes, *(one for one in probe.problems if one.exit_code))))
    return probe


def _is_worthless(summary: Summary) -> bool:
    """Whether the phase was interrupted, the table is empty, or its data are wrong."""
    return bool(summary.problems and summary.problems[0].exit_code)


def _nothing_succeeded(summary: Summary) -> Problem:
    text = f"none succeeded in {_PROBE_SECONDS} s{most_frequent(summary.errors, summary.calls)}"
    return make_problem(Kind.OPERATIONS_FAILED, text, RunError.exit_code)


def _no_result(limit: Limit, last: Summary) -> Problem:
    """Why no rate was tested to its end."""
    if limit is Limit.CLIENT:
        return replace(_client_limit(last), exit_code=RunError.exit_code)
    return _NOTHING_TESTED


def _client_limit(step: Summary) -> Problem:
    text = (
        f"it can generate at most {step.throughput:,.0f} operations per second, and the cluster may be able to do more"
    )
    advice = f"give it {cpu_advice(step)}"
    if not client_is_limit(step):
        advice = f"all {step.clients:,} clients were busy and no slower than at low load: use more (--threads)"
    return make_problem(Kind.THIS_CLIENT_IS_THE_LIMIT, f"{text}; {advice}")


def _problems(capacity: Capacity, answer: Answer, minutes: float, last: Summary) -> Iterator[Problem]:
    """What the user has to know before the result. ``last`` is the last step."""
    longer = f"--minutes {3 * minutes:g}"
    if capacity.limit is Limit.INTERRUPT:
        found = "the result is the best rate found before the interruption"
        yield make_problem(
            Kind.INTERRUPTED, found if capacity.rate else "no rate was low enough yet", Interrupted.exit_code
        )
    elif capacity.limit is Limit.TOO_STRICT:
        lowest = capacity.points[0]
        text = f"{capacity.objective} is missed at {lowest.rate:,.0f} operations per second already"
        p99 = duration(lowest.percentiles_ns[99.0])
        yield make_problem(
            Kind.OBJECTIVE_MISSED,
            f"{text}: {lowest.late:.0%} of them are late or failed, and p99 is {p99}",
            ObjectiveMissed.exit_code,
        )
    elif capacity.limit is Limit.CLIENT:
        yield _client_limit(last)
    elif capacity.limit is Limit.CLUSTER:
        if answer.ending is Ending.NOT_HELD:
            text = "the last target rate that was tested at length missed the SLOs"
            yield make_problem(Kind.NOT_HELD, f"{text}; {longer} gives more time")
        if answer.stalls:
            stalls = counted(answer.stalls, "second")
            text = f"{stalls} with stalls decided the result, so another search can differ a lot"
            yield make_problem(Kind.RARE_STALLS, f"{text}; {longer} averages over more of them")
        elif answer.ending is not Ending.NOT_HELD and answer.high / answer.low > _WIDE:
            yield make_problem(
                Kind.WIDE_INTERVAL, f"the time was too short to narrow it down; {longer} gives more time"
            )
