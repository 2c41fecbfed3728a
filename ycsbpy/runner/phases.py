"""Runs one phase: selects how its clients run, reports progress while they do, and returns a summary.

The clients run in the native engine, as coroutines, or on threads (``runner.engine``, ``runner.coroutines``,
``runner.threads``). Each of the three returns a ``FinalClientStats``. ``runner.connected_clients`` selects one.
"""

import asyncio
import time
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.connection_log import current_connection_log, use_connection_log
from ycsbpy.drivers.registry import database_of
from ycsbpy.garbage import restore_gc_threshold
from ycsbpy.measure.collector import LatencyCollector
from ycsbpy.measure.count_types import Accounting, Attempts
from ycsbpy.measure.facts import with_facts, with_observed
from ycsbpy.measure.load_steps import LoadedRecordCounter, mean_batch_sizes
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.progress import NullObserver, PhaseProgress, ProgressObserver
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL
from ycsbpy.runner.client_estimate import TooFewClientsDetector, client_limit_problem
from ycsbpy.runner.connected_clients import open_client_connections
from ycsbpy.runner.phase_state import PhaseState
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.run_problems import late_start_problem
from ycsbpy.runner.slo_monitor import SloMonitor
from ycsbpy.runner.stop import StopSignal, monitored_by
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.clock import Clock
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.sinks import HistogramSink
    from ycsbpy.measure.summary import Interval, LostStore, Summary
    from ycsbpy.measure.windows import StoreWindow
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.connected_clients import ConnectedClients
    from ycsbpy.runner.engine import NativeEngineRunner, NativeEngineStatsReader
    from ycsbpy.runner.phase_state import FinalClientStats
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload

LATE_START_THRESHOLD_NS = 100_000_000
"""A load generator is reported as late if it misses the agreed start time by at least this much."""


@runtime_checkable
class MayDuplicateRecords(Protocol):
    def does_insert_overwrite(self, table: str) -> bool:
        """Return whether an insert into a table overwrites a record with the same key."""


async def run_phase(
    plan: PhasePlan,
    workload: Workload,
    driver: Driver | SyncDriver,
    clock: Clock,
    *,
    stop: StopSignal | None = None,
    observer: ProgressObserver | None = None,
    sinks: MeasurementSinks | None = None,
    start: PhaseStartBarrier | None = None,
    notify: Callable[[str], None] = lambda _: None,
) -> Summary:
    """Run a phase until its operations are done, its time is over, or ``stop`` is requested. Return the summary.

    The driver must be open, and stays open. Failed operations and an early stop are facts in the summary, which has no
    problems yet (see ``conclusion``). Pass ``start`` to begin at the same moment as other load generators.
    """
    stop, observer, sinks = stop or StopSignal(), observer or NullObserver(), sinks or MeasurementSinks()
    database = database_of(driver.unwrapped)
    is_scenario_load = bool(hooks_of(workload).load_step_sizes)  # it decides itself what is safe to retry
    if (
        not is_scenario_load
        and isinstance(database, MayDuplicateRecords)
        and not database.does_insert_overwrite(workload.table)
    ):
        # a retry could duplicate a record
        plan = replace(plan, insert_retries=replace(plan.insert_retries, backoff_delays_s=()))
    if start is not None:
        await stop.unless_requested(start.wait_for_all_workers_ready())
    async with AsyncExitStack() as stack:
        connections = stack.enter_context(use_connection_log(current_connection_log()))
        adapter = database.create_engine_adapter()
        clients = await stack.enter_async_context(
            open_client_connections(plan, workload, driver, adapter, stop, sinks, notify)
        )
        if connections.cache_warning is not None:
            observer.problem(connections.cache_warning)
        engine = clients.native_engine
        counting_engine = engine or await clients.start_native_network_layer()
        restore_gc_threshold()
        origin_ns, late_ns = await _wait_for_start(start, plan, clock, stop, engine)
        in_engine = engine is not None
        turns = None if start is None else start.turns
        state = PhaseState(
            plan,
            clients.workload,
            driver,
            clock,
            stop,
            sinks,
            in_engine=in_engine,
            origin_ns=origin_ns,
            turns=turns,
        )
        if turns is not None:
            turns.begin_phase(clock, plan.active_client_count)
        connections.clear()
        summary = await _BenchmarkPhaseExecutor(state, observer, sinks, clients, counting_engine).run()
    if late_ns:
        summary = with_observed(summary, late_start_problem(late_ns))
    return summary


async def check_clients_connect(
    plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver, stop: StopSignal, notify: Callable[[str], None]
) -> None:
    """Test that a phase's clients can connect, without running any operation. Connection and setup errors propagate."""
    adapter = database_of(driver.unwrapped).create_engine_adapter()
    async with open_client_connections(
        plan, workload, driver, adapter, stop, MeasurementSinks(), notify, prefill=False
    ) as clients:
        if clients.native_engine is not None:
            await clients.native_engine.close()


async def _wait_for_start(
    start: PhaseStartBarrier | None, plan: PhasePlan, clock: Clock, stop: StopSignal, engine: NativeEngineRunner | None
) -> tuple[int | None, int]:
    """Wait for the start time that all load generators share, and return ``(start_ns, late_ns)``.

    - If this process is on time: ``(the shared start time, 0)``.
    - If it missed the start: ``(None, the delay)``.
    - If there is no shared start, or a stop was requested: ``(None, 0)``.

    A ``start_ns`` of ``None`` means "start now".
    """
    if start is None:
        return None, 0
    begins = partial(start.wait_for_start_time, plan, clock)
    start_ns = await stop.unless_requested(begins() if engine is None else engine.keep_connected_until_start(begins))
    if start_ns is None:
        return None, 0
    late_ns = clock.now_ns() - start_ns
    start.late_ns = late_ns if late_ns >= LATE_START_THRESHOLD_NS else 0
    if start.late_ns:
        return None, start.late_ns
    return start_ns, 0


class _BenchmarkPhaseExecutor:
    """Runs the clients of a phase, reports its progress, and creates its summary."""

    def __init__(
        self,
        state: PhaseState,
        observer: ProgressObserver,
        sinks: MeasurementSinks,
        clients: ConnectedClients,
        counting_engine: NativeEngineStatsReader | None,
    ) -> None:
        """Set up the monitoring and latency collection for a phase. ``counting_engine`` reads the native engine's
        counters; it is ``None`` if no native engine is used."""
        self._state = state
        self._plan = state.plan
        self._dispenser = state.dispenser
        self._observer = observer
        self._connected = clients
        self._engine = clients.native_engine
        self._engine_name = "python" if clients.native_engine is None else "native"
        self._counting_engine = counting_engine
        driver = state.driver.unwrapped
        unreachable = driver.unreachable_stores if database_of(driver).driver_overrides("unreachable_stores") else None
        self._monitor = PhaseMonitor(
            state.plan, state.stop, observer, state.origin_ns, unreachable, state.operations_in_flight
        )
        self._slo_monitor = SloMonitor(state.plan, state.stop, self._target_rate_at)
        self._client_count_check = TooFewClientsDetector(
            state.plan, observer, lambda: self._plan.build_summary(self._snapshot_with_histograms())
        )
        followers: list[HistogramSink] = [self._slo_monitor] if state.plan.slos else []
        self._lost_stores: Sequence[LostStore] = ()
        """Stores that the engine cannot reach."""
        self._stores: Mapping[int, StoreWindow] = {}
        """Per-store response statistics from the native engine, since the last window."""
        self._window_records, self._interval_records = LoadedRecordCounter(), LoadedRecordCounter()
        self._sampled_keys: Sequence[tuple[bytes, int, int]] = ()
        self._latency_breakdown: dict[str, dict[str, int]] = {}
        self._calls_in_engine: Mapping[str, CallCounts] = {}
        self._rows_in_engine = self._bytes_in_engine = 0
        self._cpu_at_start_ns = time.process_time_ns()
        self._collector = LatencyCollector(
            [state.recorder],
            state.origin_ns,
            paced=state.dispenser.schedule is not None,
            sinks=(*sinks.histogram_sinks, *followers),
            inner=state.inner_recorder,
            names=state.workload.kind_names,
            keeps_all_windows=not sinks.retains_full_time_series,
        )

    async def run(self) -> Summary:
        async with monitored_by(self._report_periodically(), self._state.stop):
            result = await self._run_clients()
        self._fetch_engine_counters()
        now = self._state.clock.now_ns()
        backlog = self._dispenser.backlog_wait_histogram()
        self._collector.close_window(now, backlog, self._stores, is_sending=self._is_sending(now))
        return self._build_summary(result)

    async def _run_clients(self) -> FinalClientStats:
        if self._engine is None:
            return await self._run_in_python()
        state, look_ahead = self._state, self._connected.operation_pregenerator
        running = partial(self._engine.run, state)
        ended = await (running() if look_ahead is None else look_ahead.run_engine_and_refill_queue(running, state))
        state.dispenser.operations_begun, state.dispenser.late_operations_dropped = (
            ended.started_operations,
            ended.dropped_operations,
        )
        if look_ahead is not None and (reason := look_ahead.why_engine_stopped_early(state)):
            return await self._run_rest_of_phase_in_python(reason, ended.client_stats)
        if ended.stop_reason:
            state.dispenser.stop(ended.stop_reason, ended.stopped_at_ns)
        return ended.client_stats

    async def _run_rest_of_phase_in_python(self, reason: str, in_engine: FinalClientStats) -> FinalClientStats:
        """Run the rest of the phase in Python, starting after the last operation that the native engine took."""
        self._fetch_engine_counters()
        self._engine, self._counting_engine, self._engine_name = None, None, "mixed"
        self._dispenser.issued_operation_count = (
            self._dispenser.operations_begun + self._dispenser.late_operations_dropped
        )
        await self._connected.connect_python_clients(reason)
        self._counting_engine = await self._connected.start_native_network_layer()
        self._state.set_python_workload(self._connected.workload)
        begun_in_engine = self._dispenser.operations_begun
        rest = await self._run_in_python()
        attempts = rest.request_attempts or Attempts(self._dispenser.operations_begun - begun_in_engine)
        ended_ns = max(rest.ended_ns, in_engine.ended_ns)
        if in_engine.has_lacked_clients:
            rest = replace(rest, has_lacked_clients=True)
        rest = replace(rest, started_clients=max(rest.started_clients, in_engine.started_clients))
        return replace(rest, ended_ns=ended_ns, request_attempts=attempts + (in_engine.request_attempts or Attempts(0)))

    async def _run_in_python(self) -> FinalClientStats:
        assert self._connected.run_python_clients is not None
        result = await self._connected.run_python_clients(self._state)
        if self._counting_engine is None or isinstance(self._state.driver, SyncDriver):
            return result
        return replace(result, request_attempts=self._counting_engine.request_counts())

    def _fetch_engine_counters(self) -> None:
        """Copy the C++ engine's latest counters and latencies into this phase's statistics. Does nothing if the engine
        is not in use."""
        if self._counting_engine is None:
            return
        counts = self._counting_engine.collect_latencies_and_counters(self._state.recorder, self._state.inner_recorder)
        if self._engine is not None:
            self._dispenser.operations_begun, checks = counts.started_operations, self._state.checks
            checks.violations, checks.violation_example = counts.integrity_violations, counts.first_integrity_error
            checks.missing_records = counts.integrity_missing
            self._rows_in_engine, self._bytes_in_engine = counts.scanned_rows, counts.read_bytes
        adapter = self._connected.engine_adapter
        assert adapter is not None
        for kind, outcome, name, count, example in counts.error_counts_with_examples:
            self._state.errors.set_count(
                kind, outcome, name, count, example, is_script_error=adapter.is_bug_in_user_script(name)
            )
        self._calls_in_engine = adapter.sql_call_counts_by_operation()
        self._lost_stores, self._stores = counts.unreachable_stores, counts.metrics_by_tikv_store
        self._sampled_keys = counts.key_samples_with_region_and_store
        for kind, name, more in counts.latency_breakdown:
            sums = self._latency_breakdown.setdefault(self._state.workload.kind_names[kind], {})
            sums[name] = sums.get(name, 0) + more

    async def _report_periodically(self) -> None:
        """Close each measurement window and reporting interval on schedule, until cancelled."""
        window = round(self._plan.measurement_window_s * NS_PER_SECOND)
        interval = round(self._plan.report_interval_s * NS_PER_SECOND)
        next_window = self._state.origin_ns + window
        next_interval = self._state.origin_ns + interval if interval else None
        while True:
            due = next_window if next_interval is None else min(next_window, next_interval)
            await asyncio.sleep(0)  # the clients get their turn even if printing takes longer than an interval
            await self._state.clock.sleep_until_ns(due)
            self._finish_measurement_window(self._state.clock.now_ns())
            now = self._state.clock.now_ns()
            if next_interval is not None and now >= next_interval:
                self._observer.interval(self._finish_report_interval())
                now = self._state.clock.now_ns()
                next_interval += (1 + (now - next_interval) // interval) * interval
            if now >= next_window:
                next_window += (1 + (now - next_window) // window) * window

    def _finish_report_interval(self) -> Interval:
        interval, records = self._collector.close_interval(), self._record_counts_by_load_function()
        sizes = mean_batch_sizes(self._interval_records.count_newly_loaded_records(records), interval.window)
        target = mean_target_rate(self._plan.target_rate_curve, interval.start_ns, interval.end_ns)
        return replace(interval, target=target, block_sizes=sizes, records_by_kind=records, batch=self._plan.batch_size)

    def _finish_measurement_window(self, now: int) -> None:
        """Close the current measurement window and report progress. Warns about stalls, errors, or too few clients to
        reach the target rate."""
        self._fetch_engine_counters()
        window = self._collector.close_window(now, stores=self._stores, is_sending=self._is_sending(now))
        if self._dispenser.schedule and not self._plan.has_auto_clients:
            self._client_count_check.warn_if_too_few_clients(window)
        counts = self._snapshot_counters()
        self._monitor.check_for_stalls_and_errors(
            now, counts.by_kind, counts.begun, counts.errors, self._lost_stores, counts.attempts
        )
        middle = now - self._state.origin_ns if window is None else (window.start_ns + window.end_ns) // 2
        self._observer.progress(
            PhaseProgress(
                phase=self._plan.phase,
                ended=self._state.recorder.operation_count,
                planned=self._plan.shard_operation_count,
                elapsed_ns=now - self._state.origin_ns,
                seconds=self._plan.time_limit_s,
                errors=len(self._state.errors),
                window=window,
                counts=counts,
                target=self._target_rate_at(middle),
                objectives=self._slo_monitor.verdicts,
                lost_stores=tuple(self._lost_stores),
                batch=self._plan.batch_size,
                steps=self._plan.load_step_sizes,
                records_in_window=self._window_records.count_newly_loaded_records(counts.records_by_kind),
                keys=tuple(self._sampled_keys),
                _activity=self._collector.activity,
            )
        )

    def _is_sending(self, now: int) -> bool:
        """Whether the phase still starts operations, or has done so until just before ``now``."""
        deadline_ns, planned = self._dispenser.deadline_ns, self._plan.shard_operation_count
        if deadline_ns is not None and now > deadline_ns + NS_PER_SECOND // 10:
            return False
        is_due = now <= self._state.origin_ns + self._schedule_duration_ns() + NS_PER_SECOND // 10
        return not self._state.stop.reason and (not planned or self._dispenser.operations_begun < planned or is_due)

    def _record_counts_by_load_function(self) -> Mapping[str, int]:
        return hooks_of(self._state.workload).loaded_record_counts()

    def _target_rate_at(self, offset_ns: int) -> float | None:
        """Return this shard's target rate at a time since the start of the phase."""
        schedule = self._dispenser.schedule
        if schedule is None:
            return None
        return schedule.times.rate_at(offset_ns) * self._plan.batch_size / self._plan.shard.count

    def _phase_end_time_ns(self, last_ended_ns: int) -> int:
        """Return the phase's end time: when its last operation ended, but no earlier than the end of its schedule.

        This avoids overstating the throughput. Ten operations at ten per second count as a full second, although the
        last one may end just after 0.9 s.
        """
        return max(last_ended_ns, self._state.origin_ns + self._schedule_duration_ns())

    def _schedule_duration_ns(self) -> int:
        """Return the minimum duration to report for the benchmark phase.

        - If the phase was stopped, as by its time limit: the time until the stop.
        - If it completed at a target rate: the planned duration.
        - Otherwise: 0, for no minimum.
        """
        plan, schedule = self._plan, self._dispenser.schedule
        if self._dispenser.stopped_at_ns:
            return self._dispenser.stopped_at_ns - self._state.origin_ns
        if schedule is None or plan.max_operations is None:
            return 0
        if plan.target_rate and plan.arrival_seed is None and plan.trace_schedule is None:
            return round(plan.max_operations / plan.target_rate * NS_PER_SECOND)
        return min(schedule.times.due_ns(plan.total_operation_count), schedule.times.end_ns)

    def _has_variable_rate(self) -> bool:
        """Whether the target rate varies, because of stages, random arrivals or a trace."""
        plan = self._plan
        return bool(plan.stages) or plan.arrival_seed is not None or plan.trace_schedule is not None

    def _unused_capacity_of_last_batch(self) -> int:
        """Return the number of unused slots in the phase's last batch, or 0 if this process did not send that batch.

        For example, 97 records in batches of 10 leave 3 slots unused.
        """
        plan = self._plan
        if plan.max_operations is None or self._dispenser.operations_begun != plan.shard_operation_count:
            return 0
        last = -(-plan.max_operations // plan.batch_size) - 1
        return (last + 1) * plan.batch_size - plan.max_operations if last % plan.shard.count == plan.shard.index else 0

    def _snapshot_counters(self) -> PhaseCounts:
        """Return the phase's counters so far, without the histograms."""
        state, by_kind = self._state, self._collector.outcome_counts_by_operation()
        ended = sum(by_kind.values(), Accounting())
        attempts = None if self._counting_engine is None else self._counting_engine.request_counts()
        adapter = self._connected.engine_adapter
        begun = self._dispenser.operations_begun
        return PhaseCounts(
            begun=begun,
            short_batch=self._unused_capacity_of_last_batch() if ended.done == begun else 0,
            started_wall_ns=state.started_wall_ns,
            elapsed_ns=state.clock.now_ns() - state.origin_ns,
            cpu_ns=time.process_time_ns() - self._cpu_at_start_ns,
            accounting=ended,
            by_kind=by_kind,
            errors=state.errors.counts(),
            integrity_violations=state.checks.violations,
            integrity_missing=state.checks.missing_records,
            integrity_example=state.checks.violation_example,
            empty_reads=state.empty_reads.count + (adapter.empty_read_count() if adapter else 0),
            scanned_rows=self._rows_in_engine + state.returned.scanned_rows,
            read_bytes=self._bytes_in_engine + state.returned.read_bytes,
            attempts=attempts
            if state.retries is None
            else state.retries.count_requests_and_retries(ended.done, attempts),
            times={kind: dict(sums) for kind, sums in self._latency_breakdown.items()},
            calls=added((self._calls_in_engine, state.call_counts())),
            records_by_kind=self._record_counts_by_load_function(),
            sql_scenario=hooks_of(state.workload).sql_scenario_name,
            tpmc_operation=hooks_of(state.workload).tpmc_operation,
            engine=self._engine_name,
            ingest_method=self._plan.ingest_method,
            why_python=self._connected.python_fallback_reason if adapter else "",
        )

    def _snapshot_with_histograms(self) -> PhaseCounts:
        collector = self._collector
        return replace(
            self._snapshot_counters(),
            series=collector.cumulative_latencies(),
            inner=collector.read_modify_write_step_latencies(),
            windows=collector.windows,
        )

    def _build_summary(self, result: FinalClientStats) -> Summary:
        counts, retries = self._snapshot_with_histograms(), self._state.retries
        accounting = replace(counts.accounting, **self._dispenser.count_unstarted()._asdict())
        if not accounting.adds_up:  # a bug in ycsbpy: report no wrong numbers
            raise AssertionError(f"operations do not add up: {accounting}")
        adapter = self._connected.engine_adapter
        counts = replace(
            counts,
            elapsed_ns=self._phase_end_time_ns(result.ended_ns) - self._state.origin_ns,
            scheduled_ns=self._schedule_duration_ns() if self._has_variable_rate() else 0,
            accounting=accounting,
            stopped_by=self._dispenser.stopped_by,
            attempts=result.request_attempts
            if retries is None
            else retries.count_requests_and_retries(accounting.done, result.request_attempts),
            client_load=result.client_cpu_usage,
            short_batch=self._unused_capacity_of_last_batch(),
            stores={} if self._counting_engine is None else self._counting_engine.addresses_by_store_id(),
            connections_per_store=0 if self._counting_engine is None else self._counting_engine.connections_per_store(),
            is_store_size_assumed=adapter is not None and adapter.is_server_size_assumed(),
            peak_clients=result.started_clients if self._plan.has_auto_clients else 0,
        )
        summary = self._plan.build_summary(counts)
        connections = current_connection_log()
        observed = [
            *self._monitor.problems(self._state.clock.now_ns()),
            *self._collector.time_series_warnings(),
            *connections.warnings_for_report(),
        ]
        if result.client_bottleneck_detector is not None:
            from ycsbpy.runner.process_count import python_bottleneck_advice

            service_ns = sum(part.service.sum_ns for name, part in summary.series.items() if name != TOTAL)
            advice = python_bottleneck_advice(self._plan, self._state.driver.unwrapped)
            if delayed := result.client_bottleneck_detector.detect_client_bottleneck(service_ns, advice):
                observed.append(delayed)
        if result.has_lacked_clients:
            observed.append(client_limit_problem(self._plan))
        if self._slo_monitor.problem is not None:
            observed.append(self._slo_monitor.problem)
        return with_facts(summary, observed=tuple(observed), breaks=connections.breaks)
