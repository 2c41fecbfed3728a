"""Finds the highest rate at which a cluster meets the SLOs: ``ycsbpy capacity``.

The search is a series of *trials* (also called steps), each a short run at one target rate.
``statistics.capacity_search`` chooses the rates. This module runs the trials on one open driver, and counts the *late*
operations: those that miss an SLO.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.phase_problems import find_script_errors, has_failed
from ycsbpy.conclusion.report import with_later_problems, without_measurements
from ycsbpy.config.config import Rank
from ycsbpy.config.property_class import AUTO_CLIENTS
from ycsbpy.config.stages import MAX_RATE
from ycsbpy.config.values import AllowedErrors
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.registry import declared_database
from ycsbpy.errors import ClusterError, Interrupted, RunError, UsageError
from ycsbpy.jobs.build import build_job_for_run_command
from ycsbpy.jobs.execute import run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.measure.capacity import MIN_SEARCH_CLIENTS, CapacityLimitReason, CapacityPoint, CapacitySearchResult
from ycsbpy.measure.client_cpu import (
    BUSY_MACHINE_ADVICE,
    ClientBottleneck,
    advice_for_cpu_bound_client,
    with_client_verdict,
)
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.facts import facts_of, with_facts
from ycsbpy.measure.histogram import percentiles
from ycsbpy.measure.objectives import SloMissCount
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.measure.summary import summary_from_counts, to_raw_phase_counts
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL
from ycsbpy.runner.client_estimate import clients_needed
from ycsbpy.runner.run_problems import describe_top_error
from ycsbpy.runner.stop import BINDING_FAILED, StopSignal
from ycsbpy.statistics.capacity_search import CapacitySearch, SearchEndReason
from ycsbpy.tables.actions.record_range import workload_without_deleted_records
from ycsbpy.tables.records.lookup import first_unused_record
from ycsbpy.wording import WarningLine, format_command, format_count, format_latency, format_rate
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import JobExecutor, Notify
    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.progress import PhaseProgress, ProgressObserver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.statistics.capacity_search import SearchResult, SearchStep
    from ycsbpy.workload.base import Workload

_ENOUGH_DATA = "the search"
_FULL_SPEED_RUN_DURATION_S = 2
_CLIENT_HEADROOM_FACTOR = 4
"""The safety factor for the number of clients in a capacity search.

The clients needed for a target rate are estimated from the latency at low load, then multiplied by this factor. Latency
grows with load, and spare clients are cheap.
"""
_MAX_CLIENTS, _MAX_THREADS = 4096, 256
_SATURATED_CLIENT_BUSY_FRACTION, _MAX_SLOWDOWN_RATIO = 0.95, 1.2
_FIXED_CLIENT_LIMITS = (ClientBottleneck.CPU, ClientBottleneck.PYTHON)
"""These end a search at once. A client that only lacked a core may still meet the SLOs at a lower rate."""
_SAME_RATE_TOLERANCE_FACTOR = 1.005
_WIDE_CONFIDENCE_INTERVAL_RATIO = 1.12
"""A capacity estimate gets a warning if its upper confidence bound exceeds the lower one by more than this factor."""
_MAX_SLO_LATENCY_NS = NS_PER_SECOND
"""The largest latency limit that an SLO may have in a capacity search.

The search tries each rate for only a few seconds, too short for a long queue to build up. Even an overloaded database
would therefore meet an SLO such as ``p99 < 10s``.
"""
_ADVICE_BY_OVERRIDDEN_PROPERTY = {
    **dict.fromkeys(("maxexecutiontime", "operationcount"), "--minutes limits its duration"),
    **dict.fromkeys(("target", "stages"), "--max-rate limits its rates"),
    "catchup": "late operations are always sent",
    "slo.abort": "it has to try rates that miss the SLOs",
}
"""The run properties that a capacity search overrides, each with a reason or the flag to use instead."""
_NO_RATE_TESTED_PROBLEM = make_problem(ProblemKind.INTERRUPTED, "no rate was tested to its end")


def build_capacity_job(
    database: str,
    config: Config,
    minutes: float,
    *,
    driver: DriverBase | None = None,
    workload: Workload | None = None,
) -> Job:
    """Build the job that searches for the highest rate within the SLOs.

    Unset properties, such as ``recordcount``, are read from the metadata that ``ycsbpy load`` stored in the database.
    """
    make = partial(max_rate_search_from_config, database, minutes=minutes, driver=driver, workload=workload)
    return build_job_for_run_command(make, database, config, driver) if workload is None else make(config)


def max_rate_search_from_config(
    database: str, config: Config, minutes: float, *, driver: DriverBase | None = None, workload: Workload | None = None
) -> Job:
    """Build a capacity search job without reading the table's metadata. Raises ``UsageError`` for invalid settings."""
    if not 0 < minutes < math.inf:
        raise UsageError(f"minutes: {minutes} is not a valid duration for a search; write for example 3")
    for name, advice in _ADVICE_BY_OVERRIDDEN_PROPERTY.items():
        is_usual = name == "operationcount" and config.rank(name) <= Rank.FILE  # every workload file sets it
        if not config.is_default(name) and not is_usual:
            config = config.with_warning(f"{config.origin(name)}: {name}: has no effect in a search; {advice}")
    config = config.with_value("maxexecutiontime", str(60 * minutes), "--minutes")
    if config.value("threadcount") == AUTO_CLIENTS:
        config = config.without("threadcount")  # a search chooses its clients anyway
    if declared_database(database, driver).traits.has_fixed_clients and not config.was_set("threadcount"):
        config = config.with_value("threadcount", str(_MAX_THREADS), "capacity")
    if not config.was_set("arrivals"):
        config = config.with_value("arrivals", "poisson", "capacity")  # real requests arrive at random
    job = Job.from_config("run", database, config, driver=driver, workload=workload, paced=True)
    validate_slos(job.slos)
    return job


def make_capacity_search_executor(
    minutes: float = 3.0, executor: JobExecutor | None = None, max_rate: float | None = None
) -> JobExecutor:
    """Return a function that runs a job as a search for the highest rate that meets the job's SLOs.

    - ``minutes``: the approximate duration of the search.
    - ``executor``: the underlying function that runs the job; by default ``run_job_async``.
    - ``max_rate``: the highest rate to try, in operations per second.

    The job's report has the rate found in ``capacity``. Its other metrics come from the trial run closest to that rate.
    """
    if max_rate is not None and not 1 <= max_rate <= MAX_RATE:
        raise UsageError(f"--max-rate: a rate is from 1 to {MAX_RATE:,.0f} operations per second")

    async def search(
        job: Job,
        *,
        observer: ProgressObserver | None = None,
        notify: Notify = lambda _: None,
        stop: StopSignal | None = None,
    ) -> Document:
        measurement = RateSearch(validate_slos(job.slos), minutes * 60, notify, max_rate)
        job = replace(job, slos=(), capacity_search=measurement)
        document = await (executor or run_job_async)(job, observer=observer, notify=notify, stop=stop)
        document = with_later_problems(replace(document, command="capacity"), *measurement.problems)
        if measurement.capacity is None:
            return _report_for_aborted_search(document)
        return replace(document, capacity=measurement.capacity)

    return search


def _report_for_aborted_search(document: Document) -> Document:
    """Return the report of a capacity search that ended before it had tested any rate.

    The measurements are removed, because their throughput could be mistaken for the capacity.
    """
    problems = document.headlines
    if document.exit_code == Interrupted.exit_code:
        problems = (_NO_RATE_TESTED_PROBLEM,)
    return without_measurements(document, problems)


def validate_slos(slos: Sequence[Objective]) -> tuple[Objective, ...]:
    """Return the latency and error SLOs. Raises ``UsageError`` if they are unsuitable for a capacity search.

    Throughput SLOs are dropped as redundant: a run that falls behind its target rate also misses its latency SLO.
    """
    limits = tuple(slo for slo in slos if slo.figure != "rate")
    for slo in limits:
        if not slo.allowed_violation_fraction:
            reason = "a search needs a percentile of the latency, or errors above 0%"
            raise UsageError(f"{slo}: {reason}; write for example --slo 'p99.9 < 20ms'")
        if slo.figure != "errors" and slo.limit > _MAX_SLO_LATENCY_NS:
            reason = "a search tests each rate for too few seconds to find limits above 1s"
            example = format_command("--slo", f"{slo.name} < 1s")
            raise UsageError(f"{slo}: {reason}; write for example {example}")
    if all(slo.figure == "errors" for slo in limits):
        raise UsageError("capacity needs a limit for the latency; write for example --slo 'READ.p99 < 5ms'")
    return limits


@dataclass(slots=True, eq=False)
class _RateTrialMeasurements:
    """The measurements of one trial of a capacity search: a short run at one target rate.

    - ``violations``: for each SLO, how many operations violated it.
    - ``warmup_counts``: the operation counts of the warm-up, the trial's first seconds. The other fields exclude the
      warm-up.
    """

    rate: float
    violations: list[SloMissCount]
    duration_s: int = 0
    metrics_by_operation: Mapping[str, Series] = field(default_factory=dict)
    read_modify_write_series: Mapping[str, Series] = field(default_factory=dict)
    warmup_counts: PhaseCounts = field(default_factory=PhaseCounts)

    def add(self, violations: Sequence[SloMissCount], seconds: int, series: Mapping[str, Series]) -> None:
        self.violations = [
            SloMissCount(a.violation_count + b.violation_count, a.operation_count + b.operation_count)
            for a, b in zip(self.violations, violations, strict=True)
        ]
        self.duration_s += seconds
        self.metrics_by_operation = added((self.metrics_by_operation, series))

    def latencies(self, operation_name: str) -> LatencyCounts:
        return (
            self.metrics_by_operation[operation_name].latencies()
            if operation_name in self.metrics_by_operation
            else LatencyCounts()
        )

    def percentiles(self, operation_name: str, wanted_percentiles: Iterable[float]) -> dict[float, int]:
        """Return latency percentiles for one kind of operation. They are 0 if no operation succeeded."""
        return percentiles(self.latencies(operation_name), sorted({*wanted_percentiles}))

    def latency_at_slo_percentile(self, slo: Objective) -> int:
        """Return the measured latency at the SLO's percentile, in nanoseconds."""
        rank = float(slo.figure[1:])
        return self.percentiles(slo.kind, [rank])[rank]

    def missed_slos(self, slos: Sequence[Objective]) -> dict[Objective, SloMissCount]:
        """Return the SLOs that were missed at this target rate, with their violation counts."""
        pairs = zip(slos, self.violations, strict=True)
        return {
            slo: late
            for slo, late in pairs
            if late.violation_count > (slo.allowed_violation_fraction or 0) * late.operation_count
        }

    def describe_missed_slo(self, slos: Sequence[Objective], displayed_slo: Objective) -> str:
        """Explain why this trial run missed an SLO, such as "12 of 900 operations failed"; return "" if it missed none.

        The caller prints the latency for ``displayed_slo`` itself. If that number already shows the miss, such as 8 ms
        against a limit of 5 ms, the result is also "".
        """
        reasons = []
        for slo, (late, total) in self.missed_slos(slos).items():
            count = f"{late:,} of {total:,} {'operations' if slo.kind == TOTAL else slo.kind}"
            if slo.figure == "errors":
                reasons.append(f"{count} failed")
            elif format_latency(max(self.latency_at_slo_percentile(slo), slo.limit)) == format_latency(slo.limit):
                failed = total - self.latencies(slo.kind).total
                reasons.append(f"{count} {'failed or ' * bool(failed)}took over {format_latency(slo.limit)}")
            elif slo == displayed_slo:
                return ""
            else:
                reasons.append(f"{slo.name} was {format_latency(self.latency_at_slo_percentile(slo))}")
        return reasons[0] if reasons else ""


def _count_slo_violations(slos: Sequence[Objective], series: Mapping[str, Series]) -> list[SloMissCount]:
    """Count the operations that violate each SLO.

    By default, a failed operation counts as too slow for a latency SLO. If the user has also set an error-rate SLO for
    the same operations, failures count only against that SLO.
    """
    limited = {slo.kind for slo in slos if slo.figure == "errors"}
    return [slo.count_violations(series, with_failed=limited.isdisjoint((TOTAL, slo.kind))) for slo in slos]


class _SloViolationCounter(NullObserver):
    """Counts SLO violations during a trial run at one target rate, and reports them to the capacity search each second.

    The trial is stopped as soon as the search has enough data about that rate.
    """

    def __init__(self, step: SearchStep, search: CapacitySearch, slos: Sequence[Objective]) -> None:
        self.measurements = _RateTrialMeasurements(step.rate, [SloMissCount(0, 0)] * len(slos))
        self.stop = StopSignal()
        self._begin_ns = step.warmup_seconds * NS_PER_SECOND
        self._search, self._slos = search, slos

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Do nothing: the counter does not need the phase's start time."""

    def add_window_latencies(
        self, start_ns: int, end_ns: int, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> None:
        """Count the SLO violations in one second of a trial run, and stop the trial once there is enough data.

        The counts are passed to the capacity search, except for:

        - the seconds of the warm-up;
        - a final interval of at most half a second that has no violations.

        ``series`` has the latencies by operation type. ``read_modify_write_steps`` has the separate read and write
        latencies of read-modify-write operations.
        """
        if (start_ns + end_ns) // 2 < self._begin_ns:
            return
        counts_as_full_second = end_ns - start_ns > NS_PER_SECOND // 2
        late = _count_slo_violations(self._slos, series)
        self.measurements.add(late, int(counts_as_full_second), series)
        self.measurements.read_modify_write_series = added(
            (self.measurements.read_modify_write_series, read_modify_write_steps)
        )
        if not counts_as_full_second and not any(part.violation_count for part in late):
            return
        is_over = self._search.add_one_second_sample([(part.operation_count, part.violation_count) for part in late])
        if is_over and not self.stop.reason:  # a second request would interrupt the operations in flight
            self.stop.request(_ENOUGH_DATA)

    def progress(self, progress: PhaseProgress) -> None:
        """Save the operation counts while a trial run is warming up. Called once a second.

        The saved counts are later subtracted from the trial's totals, so that its result excludes the warm-up.
        """
        window = progress.window
        if window is not None and (window.start_ns + window.end_ns) // 2 < self._begin_ns:
            self.measurements.warmup_counts = replace(progress.counts, elapsed_ns=window.end_ns)


class _ProgressOnlyObserver(NullObserver):
    """An observer that forwards progress but drops warnings, because a capacity search overloads the database on
    purpose."""

    def __init__(self, observer: ProgressObserver) -> None:
        self._observer = observer

    def progress(self, progress: PhaseProgress) -> None:
        self._observer.progress(progress)


class _RateTrialRunner:
    """Runs the workload for a capacity search: briefly at full speed, then once at each target rate to try."""

    def __init__(self, run: PhaseRunner, request: RunPhaseArguments) -> None:
        plan, driver = request.plan, request.driver
        self.stop = request.stop
        self._notify = request.notify
        self._accepted_clients = plan.clients
        """The highest client count that the database has accepted; initially the configured count."""
        self._run = run
        self.clients = max(plan.clients, MIN_SEARCH_CLIENTS)
        self._plan = replace(
            plan,
            max_operations=None,
            report_interval_s=0.0,
            stages=(),
            catch_up="burst",
            slo_abort_after_s=0.0,
            allowed_errors=AllowedErrors(percent=100),  # errors count as SLO violations instead
        )
        self._workload = self._previous_workload = request.workload
        self._driver = driver
        self._order = replace(
            request, observer=_ProgressOnlyObserver(request.observer), sinks=MeasurementSinks(), start_barrier=None
        )
        self._max_clients = max(plan.clients, _MAX_THREADS if isinstance(driver, SyncDriver) else _MAX_CLIENTS)
        if plan.has_fixed_clients:
            self.clients = self._max_clients = plan.clients
        self._min_service_ns = 0.0
        """The lowest mean service time of any phase so far, used as the service time at low load."""
        self._steps_started = 0

    async def probe_peak_rate(self, max_rate: float | None) -> Summary:
        """Estimate peak throughput with a short run at full speed, or at ``max_rate`` if given."""
        plan = replace(
            self._plan,
            target_rate=max_rate,
            time_limit_s=_FULL_SPEED_RUN_DURATION_S,
            clients=self.clients,
            arrival_seed=None,
        )
        summary = await self._run_phase(replace(self._order, plan=plan))
        # A search allows any errors, because it overloads the database on purpose. A broken script must still fail it.
        strict = with_facts(summary, limits=self._order.plan.limits)
        return strict if find_script_errors(strict) else summary

    async def run(self, step: SearchStep, counter: _SloViolationCounter) -> Summary:
        """Run the workload at one target rate. The run ends early on Ctrl-C, or once ``counter`` has collected enough
        data."""
        self._steps_started += 1
        seed = self._plan.arrival_seed
        self.clients = max(
            self.clients,
            min(
                self._max_clients,
                _CLIENT_HEADROOM_FACTOR * clients_needed(step.rate / self._plan.batch_size, self._min_service_ns),
            ),
        )
        plan = replace(
            self._plan,
            target_rate=step.rate,
            time_limit_s=step.warmup_seconds + step.max_measurement_seconds,
            clients=self.clients,
            arrival_seed=None if seed is None else seed + self._steps_started,
        )
        workload = await self._reseeded_workload()
        with self.stop.listening(lambda: counter.stop.request(self.stop.reason)):
            order = replace(
                self._order,
                plan=plan,
                workload=workload,
                stop=counter.stop,
                sinks=MeasurementSinks(histogram_sinks=(counter,)),
            )
            summary = await self._run_phase(order.with_observer(counter))
        is_as_planned = not self.stop.reason and summary.stopped_by in (_ENOUGH_DATA, "time limit")
        return replace(summary, stopped_by="") if is_as_planned else summary

    def is_limited_by_client_count(self, summary: Summary) -> bool:
        """Return whether too few clients, rather than the database, limited the throughput.

        This is the case if the maximum allowed number of clients were all busy, yet the database responded about as
        fast as at low load.
        """
        total = summary.series.get(TOTAL)
        if total is None or self.clients < self._max_clients or not total.service.total:
            return False
        is_fast = total.service.sum_ns / total.service.total < _MAX_SLOWDOWN_RATIO * self._min_service_ns
        return is_fast and total.service.sum_ns > _SATURATED_CLIENT_BUSY_FRACTION * self.clients * summary.elapsed_ns

    async def _run_phase(self, request: RunPhaseArguments) -> Summary:
        plan = request.plan
        try:
            summary = await self._run(request)
        except ClusterError as error:  # SQL servers limit their connections
            if plan.clients <= self._accepted_clients:
                raise
            self.clients = self._max_clients = self._accepted_clients
            self._notify(
                WarningLine(f"{error}; the search goes on with {format_count(self.clients, 'client')} (--threads)")
            )
            return await self._run_phase(replace(request, plan=replace(plan, clients=self.clients)))
        self._accepted_clients = plan.clients
        total = summary.series.get(TOTAL)
        if total is not None and total.service.total:
            mean_ns = total.service.sum_ns / total.service.total
            self._min_service_ns = min(mean_ns, self._min_service_ns or mean_ns)
        return summary

    async def _reseeded_workload(self) -> Workload:
        """Return the workload for the next trial run, adjusted so that it does not repeat the previous trial.

        - It gets a new random seed, so that it does not request the keys that the database has just cached.
        - Its inserts start after the last existing record, so that they create new records.
        """
        workload = self._workload
        fresh = workload
        if workload.seed is not None:
            fresh = inherit_table_override(workload, workload.with_seed(workload.seed + self._steps_started))
        if self._driver is not None:
            fresh = await workload_without_deleted_records(self._driver, fresh, self._previous_workload)
            if fresh.appends_from:
                free = await first_unused_record(self._driver, fresh, fresh.appends_from)
                fresh = inherit_table_override(workload, fresh.with_inserts_from(free))
        self._previous_workload = fresh
        return fresh


class RateSearch:
    """Searches for the highest rate that meets the SLOs, by running the workload briefly at a series of rates.

    Call the object to run the search. It stores the rate found in ``capacity``, and returns the metrics of the run
    whose rate was closest to that rate.
    """

    def __init__(
        self, slos: Sequence[Objective], seconds: float, notify: Notify, max_rate: float | None = None
    ) -> None:
        self.capacity: CapacitySearchResult | None = None
        self.problems: tuple[Problem, ...] = ()
        self._slos = slos
        self._seconds = seconds
        self._notify = notify
        self._max_rate = max_rate
        self._completed_steps: list[tuple[_RateTrialMeasurements, Summary]] = []

    async def __call__(self, run: PhaseRunner, order: RunPhaseArguments) -> Summary:
        plan, stop = order.plan, order.stop
        steps = _RateTrialRunner(run, order)
        summary = await steps.probe_peak_rate(self._max_rate)
        if has_failed(summary) or stop.reason == BINDING_FAILED:
            return summary
        if not summary.accounting.ok:
            self.problems = (_all_operations_failed_problem(summary),)
            return summary
        for slo in self._slos:
            if not slo.count_violations(summary.series).operation_count:
                raise UsageError(slo.judge(summary).text)
        fractions = [slo.allowed_violation_fraction or 0.0 for slo in self._slos]
        first_rate = float(f"{summary.throughput / 10:.2g}")
        search = CapacitySearch(fractions, first_rate, seconds=self._seconds, max_rate=self._max_rate or math.inf)
        limit = CapacityLimitReason.CLUSTER
        while limit is CapacityLimitReason.CLUSTER and (step := search.next_step()) is not None:
            counter = _SloViolationCounter(step, search, self._slos)
            trial = await steps.run(step, counter)
            summary = self._judge(trial)
            if stop.reason not in ("", BINDING_FAILED):
                limit = CapacityLimitReason.INTERRUPT
            elif stop.reason or has_failed(trial):
                return trial
            elif not self._meets_slos(counter.measurements) and (
                summary.client_bottleneck in _FIXED_CLIENT_LIMITS or steps.is_limited_by_client_count(summary)
            ):
                limit = CapacityLimitReason.CLIENT
            else:
                self._completed_steps.append((counter.measurements, summary))
                self._notify(self._format_trial_line(counter.measurements))
        if limit is not CapacityLimitReason.CLUSTER:
            search.restart_current_step()  # discard the last step's counts, which did not measure the cluster
        if limit is CapacityLimitReason.CLIENT:  # also discard earlier steps that were too fast for the client
            client_rate = summary.throughput
            search.discard_failed_steps_above(client_rate)
            self._completed_steps = [
                done for done in self._completed_steps if done[0].rate <= client_rate or self._meets_slos(done[0])
            ]
        if not self._completed_steps:
            self.problems = (_no_capacity_estimate_problem(limit, summary),)
            return summary
        return self._conclude(search.result(), limit, summary, steps.clients, plan)

    def _conclude(
        self, estimate: SearchResult, limit: CapacityLimitReason, last: Summary, clients: int, plan: PhasePlan
    ) -> Summary:
        """Store the capacity and its problems, and return the trial to show. ``last`` has ended the search."""
        limiting: Summary | None = last
        if limit is not CapacityLimitReason.CLIENT:
            limiting = self._find_limiting_trial(estimate.max_rate_meeting_slos)
        if limit is CapacityLimitReason.CLUSTER and limiting is not None and limiting.client_bottleneck:
            limit = CapacityLimitReason.CLIENT
            met = (step.rate for step, _ in self._completed_steps if self._meets_slos(step))
            if not (rate := min(estimate.rate_lower_bound, max(met, default=0))):
                self.problems = (_no_capacity_estimate_problem(limit, limiting),)
                return limiting
            estimate = replace(estimate, max_rate_meeting_slos=rate, rate_lower_bound=rate, rate_upper_bound=math.inf)
        nearest, whole_step = self._nearest_trial(estimate.max_rate_meeting_slos)
        client_rate = limiting.throughput if limiting and limit is CapacityLimitReason.CLIENT else 0.0
        self.capacity = self._build_result(estimate, limit, client_rate, clients, nearest)
        self.problems = tuple(_search_result_problems(self.capacity, estimate, self._seconds / 60, limiting or last))
        return with_facts(self._summarize_rate_trial(nearest, whole_step, plan), limiting_step=limiting)

    def _judge(self, trial: Summary) -> Summary:
        """Return a trial with the verdicts on its SLOs and on its client."""
        return with_client_verdict(replace(trial, objectives=tuple(slo.judge(trial) for slo in self._slos)))

    def _nearest_trial(self, rate: float) -> tuple[_RateTrialMeasurements, Summary]:
        return min(reversed(self._completed_steps), key=lambda done: abs(done[0].rate - rate))

    def _find_limiting_trial(self, rate: float) -> Summary | None:
        """Return the trial that best shows what limits the capacity ``rate``; ``None`` if no higher rate was missed.

        That is the slowest one that missed an SLO, unless the client has already limited the trial at the capacity.
        """
        missed = [done for done in self._completed_steps if done[0].rate >= rate and not self._meets_slos(done[0])]
        if not missed:
            return None
        _, above = min(missed, key=lambda done: done[0].rate)
        _, nearest = self._nearest_trial(rate)
        return nearest if nearest.client_bottleneck and not above.client_bottleneck else above

    def _meets_slos(self, step: _RateTrialMeasurements) -> bool:
        return not step.missed_slos(self._slos)

    def _format_trial_line(self, step: _RateTrialMeasurements) -> str:
        """Format the progress line for one tested rate: the rate, its latency, and whether it met the SLOs."""
        displayed_slo = _choose_slo_to_display(self._slos)
        reason = step.describe_missed_slo(self._slos, displayed_slo)
        result = "met" if self._meets_slos(step) else "missed" + f": {reason}" * bool(reason)
        return (
            f"{format_rate(step.rate):>11} ops/s   {displayed_slo.figure} "
            f"{format_latency(step.latency_at_slo_percentile(displayed_slo)):>6}   {result}"
        )

    def _build_result(
        self,
        estimate: SearchResult,
        limit: CapacityLimitReason,
        client_rate: float,
        clients: int,
        nearest: _RateTrialMeasurements,
    ) -> CapacitySearchResult:
        if estimate.end_reason is SearchEndReason.SLO_VIOLATED_AT_LOWEST_RATE:
            limit = CapacityLimitReason.TOO_STRICT
        elif estimate.end_reason is SearchEndReason.MAX_RATE_REACHED:
            limit = CapacityLimitReason.MAX_RATE
        slo = self._slos[estimate.limiting_slo_index]
        return CapacitySearchResult(
            rate=estimate.max_rate_meeting_slos,
            low=estimate.rate_lower_bound,
            high=None if math.isinf(estimate.rate_upper_bound) else estimate.rate_upper_bound,
            limit=limit,
            objectives=tuple(map(str, self._slos)),
            objective=str(slo),
            kind=_choose_slo_to_display(self._slos, estimate.limiting_slo_index).kind,
            points=self._latency_curve_points(estimate.limiting_slo_index, nearest),
            held=estimate.end_reason in (SearchEndReason.FINAL_RATE_SUSTAINED, SearchEndReason.MAX_RATE_REACHED),
            stalls=estimate.stalled_seconds,
            clients=clients,
            client_rate=client_rate,
        )

    def _latency_curve_points(self, slo_index: int, nearest: _RateTrialMeasurements) -> tuple[CapacityPoint, ...]:
        """Build the points of the latency-versus-rate curve from the trial runs, sorted by rate.

        Trials with nearly the same rate and the same verdict (SLOs met or missed) are merged into one point.

        ``nearest`` is the trial closest to the estimated capacity, whose metrics the report shows. Similar trials are
        dropped rather than merged with it, so that the curve agrees with the report.
        """
        joined: list[_RateTrialMeasurements] = []
        for step, _ in sorted(self._completed_steps, key=lambda done: done[0].rate):
            is_same = bool(joined) and step.rate <= joined[-1].rate * _SAME_RATE_TOLERANCE_FACTOR
            if not is_same or self._meets_slos(step) != self._meets_slos(joined[-1]):
                joined.append(_RateTrialMeasurements(step.rate, [SloMissCount(0, 0)] * len(self._slos)))
            if step is nearest:
                joined[-1] = step
            elif joined[-1] is not nearest:
                joined[-1].add(step.violations, step.duration_s, step.metrics_by_operation)
        displayed_slo = _choose_slo_to_display(self._slos, slo_index)
        ranks = [50.0, 99.0, *(float(each.figure[1:]) for each in self._slos if each.figure != "errors")]
        return tuple(
            CapacityPoint(
                each.rate,
                each.duration_s,
                self._meets_slos(each),
                each.violations[slo_index].violation_count / max(1, each.violations[slo_index].operation_count),
                each.percentiles(displayed_slo.kind, ranks),
                each.describe_missed_slo(self._slos, displayed_slo),
            )
            for each in joined
        )

    def _summarize_rate_trial(self, step: _RateTrialMeasurements, full_summary: Summary, plan: PhasePlan) -> Summary:
        """Return the summary of one trial run of the capacity search, with the warm-up subtracted from
        ``full_summary``.

        The summary is judged by the error limit in ``plan``. If the user has set
        an error-rate SLO, that limit does not apply.
        """
        summary = summary_from_counts(
            to_raw_phase_counts(full_summary).delta_since(
                step.warmup_counts, step.metrics_by_operation, step.read_modify_write_series
            )
        )
        recorded = full_summary.diagnosis
        if recorded is not None and (counters := get_server_counters(recorded)) is not None:
            # The server's counters include the warm-up. Drop its wait samples, which would be attributed to the
            # measured seconds.
            lag_s = counters.lag_s + step.warmup_counts.elapsed_ns / NS_PER_SECOND
            recorded = replace(recorded, _counters=replace(counters, lag_s=lag_s, waits=None))
        if any(slo.figure == "errors" for slo in self._slos):
            plan = replace(plan, allowed_errors=AllowedErrors(percent=100))
        facts = replace(facts_of(full_summary), limits=plan.limits, do_metrics_include_warmup=True)
        return replace(summary, diagnosis=recorded, _facts=facts)


def _choose_slo_to_display(slos: Sequence[Objective], limiting_index: int = 0) -> Objective:
    """Choose the latency SLO whose percentile, such as p99, is shown in the output of a capacity search.

    This is normally the SLO that limits the capacity, ``slos[limiting_index]``. If that SLO is about errors rather than
    latency, the first latency SLO is chosen. Keep this rule in sync with ``CapacitySearchResult.shown_objective``.
    """
    return next(each for each in (slos[limiting_index], *slos) if each.figure != "errors")


def _all_operations_failed_problem(summary: Summary) -> Problem:
    text = f"none succeeded in {_FULL_SPEED_RUN_DURATION_S} s{describe_top_error(summary.errors, summary.calls)}"
    return make_problem(ProblemKind.OPERATIONS_FAILED, text)


def _no_capacity_estimate_problem(limit: CapacityLimitReason, last: Summary) -> Problem:
    """Return the error for a capacity search that ended before it had fully tested any rate."""
    if limit is CapacityLimitReason.CLIENT:
        return replace(_client_bottleneck_problem(last), exit_code=RunError.exit_code)
    return _NO_RATE_TESTED_PROBLEM


def _client_bottleneck_problem(step: Summary) -> Problem:
    rate = format_rate(step.throughput)
    text = f"it can generate at most {rate} operations per second, and the cluster may be able to do more"
    advice = f"give it {advice_for_cpu_bound_client(step)}"
    if step.client_bottleneck == ClientBottleneck.CORE:
        text = f"it lacked a core at {rate} operations per second, so the latencies are not the database's"
        advice = BUSY_MACHINE_ADVICE
    elif not step.client_bottleneck:
        advice = f"all {step.clients:,} clients were busy and no slower than at low load: use more (--threads)"
    return make_problem(ProblemKind.THIS_CLIENT_IS_THE_LIMIT, f"{text}; {advice}")


def _search_result_problems(
    capacity: CapacitySearchResult, estimate: SearchResult, minutes: float, limiting: Summary
) -> Iterator[Problem]:
    """Yield warnings and errors about a capacity estimate, such as a wide confidence interval.

    ``limiting`` is the trial run that shows the bottleneck.
    """
    longer = f"--minutes {3 * minutes:g}"
    if capacity.limit is CapacityLimitReason.INTERRUPT:
        found = "the result is the best rate found before the interruption"
        yield make_problem(ProblemKind.INTERRUPTED, found if capacity.rate else "no rate was low enough yet")
    elif capacity.limit is CapacityLimitReason.TOO_STRICT:
        lowest = capacity.points[0]
        text = f"{capacity.objective} is missed at {format_rate(lowest.rate)} operations per second already"
        p99 = format_latency(lowest.percentiles_ns[99.0])
        yield make_problem(
            ProblemKind.OBJECTIVE_MISSED,
            f"{text}: {lowest.late:.0%} of them are late or failed, and p99 is {p99}",
        )
    elif capacity.limit is CapacityLimitReason.CLIENT:
        yield _client_bottleneck_problem(limiting)
    elif capacity.limit is CapacityLimitReason.CLUSTER:
        if estimate.end_reason is SearchEndReason.FINAL_RATE_NOT_SUSTAINED:
            text = "the last target rate that was tested at length missed the SLOs"
            yield make_problem(ProblemKind.NOT_HELD, f"{text}; {longer} gives more time")
        if estimate.stalled_seconds:
            stalls = format_count(estimate.stalled_seconds, "second")
            text = f"{stalls} with stalls decided the result, so another search can differ a lot"
            yield make_problem(ProblemKind.RARE_STALLS, f"{text}; {longer} averages over more of them")
        elif (
            estimate.end_reason is not SearchEndReason.FINAL_RATE_NOT_SUSTAINED
            and estimate.rate_upper_bound / estimate.rate_lower_bound > _WIDE_CONFIDENCE_INTERVAL_RATIO
        ):
            yield make_problem(
                ProblemKind.WIDE_INTERVAL, f"the time was too short to narrow it down; {longer} gives more time"
            )
