"""Shows the progress of all workers together, as if they were one load generator."""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import replace
from functools import reduce
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.fleet.packed_histograms import LatencySeriesAccumulator, add_total_across_operations
from ycsbpy.measure.collector import make_time_series_entry
from ycsbpy.measure.load_steps import LoadedRecordCounter, mean_batch_sizes
from ycsbpy.measure.merge_rules import merge_fields
from ycsbpy.measure.problems import problem_group_key
from ycsbpy.measure.success_gaps import WindowActivity
from ycsbpy.measure.summary import Interval
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.window_index import append_window
from ycsbpy.measure.windows import Window, WindowLog, added
from ycsbpy.runner.slo_monitor import SloMonitor

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.fleet.messages import OneSecondLatencyHistograms, ProgressUpdate
    from ycsbpy.fleet.worker_state import WorkerState
    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.runner.phase_runner import RunPhaseArguments

_POLL_INTERVAL_S = 0.1


class _WorkerWindow(NamedTuple):
    start_ns: int
    histograms: OneSecondLatencyHistograms
    progress: PhaseProgress


class CombinedProgress:
    """Merges the per-second measurements of all workers for the live progress display, the output files and the SLO
    checks."""

    def __init__(self, request: RunPhaseArguments, workers: Sequence[WorkerState]) -> None:
        self.slos = SloMonitor(request.plan, request.stop, lambda _: self._target_rate)
        self.windows = WindowLog()
        """The per-second timeline of the measured phase. Workers omit their timelines from their reports."""
        self._request = request
        self._workers = workers
        self._same_window_ns = round(request.plan.measurement_window_s * NS_PER_SECOND / 2)
        """Workers' windows that are less than this apart are merged."""
        self._target_rate: float | None = None
        self._reported_problems: set[object] = set()
        self._unmeasured_progress: dict[WorkerState, PhaseProgress] = {}
        self._unpublished = {worker: deque[_WorkerWindow]() for worker in workers}
        self._published_progress: dict[WorkerState, PhaseProgress] = {}
        self._published_until_ns = 0
        self._interval = Interval(0, 0, {}, {})
        self._window_records, self._interval_records = LoadedRecordCounter(), LoadedRecordCounter()

    def problem(self, problem: Problem) -> None:
        """Report a worker's problem, unless a similar problem was already reported."""
        if (key := problem_group_key(problem)) not in self._reported_problems:
            self._reported_problems.add(key)
            self._request.observer.problem(problem)

    def add_worker_measurements(self, worker: WorkerState, tick: ProgressUpdate) -> None:
        """Add one second of measurements from a worker."""
        if tick.histograms is None:
            self._add_warmup_or_preload_progress(worker, tick.progress)
            return
        start_ns = worker.metrics.last_window_end_ns or tick.histograms.worker_start_delay_ns
        self._unpublished[worker].append(
            _WorkerWindow(min(start_ns, tick.histograms.end_ns), tick.histograms, tick.progress)
        )
        worker.metrics.add(tick.progress, tick.histograms)

    def _add_warmup_or_preload_progress(self, worker: WorkerState, progress: PhaseProgress) -> None:
        """Collect a worker's progress in a warm-up or unmeasured load, and show the total once all workers have
        reported."""
        is_ahead = worker in self._unmeasured_progress  # another worker lags, or has no such phase
        self._unmeasured_progress[worker] = progress
        if is_ahead or len(self._unmeasured_progress) >= sum(one.is_result_pending for one in self._workers):
            parts, self._unmeasured_progress = (
                [one for one in self._unmeasured_progress.values() if one.phase == progress.phase],
                {},
            )
            windows = [part.window for part in parts if part.window is not None]
            series, stores = added(one.series for one in windows), added(one.stores for one in windows)
            window = Window(windows[-1].start_ns, windows[-1].end_ns, series, stores) if windows else None
            self._request.observer.progress(replace(reduce(merge_fields, parts), window=window))

    def notify_phase_start(self, started_wall_ns: int) -> None:
        """Pass the start time of the measurement to all consumers of per-second results, such as latency log
        writers."""
        for sink in self._request.sinks.histogram_sinks:
            sink.on_phase_start(started_wall_ns)

    async def publish_metrics_each_second(self) -> None:
        """Publish each second's measurements until cancelled.

        A second waits for every worker's report, so that a slow link cannot move operations into a later second. A
        worker that stays silent is declared lost, which ends the wait.
        """
        while True:
            await asyncio.sleep(_POLL_INTERVAL_S)
            ends = [
                one.metrics.last_window_end_ns
                for one in self._workers
                if one.is_result_pending and not one.metrics.has_received_final_metrics
            ]
            while ends and 0 < (end_ns := self._next_window_end_ns()) < min(ends) + self._same_window_ns:
                self._publish_window(end_ns)

    def publish_final_window(self) -> None:
        """Publish the remaining measurements, up to the final, partial second."""
        while any(self._unpublished.values()):
            last_end_ns = max(worker.metrics.last_window_end_ns for worker in self._workers)
            self._publish_window(self._next_window_end_ns() or max(self._published_until_ns + 1, last_end_ns))

    def _next_window_end_ns(self) -> int:
        """Return the end of the next merged window, or 0 if no worker has reported it. No worker's window is split."""
        middle_ns = self._published_until_ns + self._same_window_ns
        later = [one for queue in self._unpublished.values() for one in queue if one.histograms.end_ns > middle_ns]
        ends = (one.histograms.end_ns for one in later if one.start_ns <= middle_ns)
        return max(ends, default=min((one.histograms.end_ns for one in later), default=0))

    def _publish_window(self, end_ns: int) -> None:
        start_ns, self._published_until_ns = self._published_until_ns, end_ns
        whole, steps, by_store = LatencySeriesAccumulator(), LatencySeriesAccumulator(), []
        activity = WindowActivity()
        for worker, queue in self._unpublished.items():
            while queue and queue[0].start_ns + queue[0].histograms.end_ns <= 2 * end_ns:
                _, histograms, progress = queue.popleft()
                whole.add(histograms.series)
                steps.add(histograms.read_modify_write_series)
                by_store.append(progress.window.stores if progress.window else {})
                activity += progress._activity  # noqa: SLF001  ours
                self._published_progress[worker] = progress
        series, inner, stores = whole.series(), steps.series(), added(by_store)
        progress = reduce(merge_fields, filter(None, map(self._published_progress.get, self._workers)))
        records_by_kind = progress.counts.records_by_kind
        progress = replace(progress, records_in_window=self._window_records.count_newly_loaded_records(records_by_kind))
        self._target_rate = progress.target
        with_sum = add_total_across_operations(series)
        for sink in (*self._request.sinks.histogram_sinks, self.slos):
            sink.add_window_latencies(start_ns, end_ns, with_sum, inner)
        window, verdicts = make_time_series_entry(start_ns, end_ns, series, stores), self.slos.verdicts
        append_window(self.windows, window, activity)
        progress = replace(progress, elapsed_ns=end_ns, window=window, _activity=activity)
        self._request.observer.progress(replace(progress, objectives=verdicts, batch=self._request.plan.batch_size))
        if self._request.plan.report_interval_s:
            self._accumulate_for_periodic_report(end_ns, with_sum, inner, records_by_kind)

    def _accumulate_for_periodic_report(
        self,
        end_ns: int,
        series: dict[str, Series],
        read_modify_write_series: dict[str, Series],
        records_by_kind: Mapping[str, int],
    ) -> None:
        plan, last = self._request.plan, self._interval
        self._interval = interval = Interval(
            last.start_ns,
            end_ns,
            window=added((last.window, series)),
            total=added((last.total, series)),
            total_inner=added((last.total_inner, read_modify_write_series)),
            window_inner=added((last.window_inner, read_modify_write_series)),
            target=mean_target_rate(plan.target_rate_curve, last.start_ns, end_ns),
            batch=plan.batch_size,
        )
        if interval.seconds >= plan.report_interval_s * 0.95:
            sizes = mean_batch_sizes(
                self._interval_records.count_newly_loaded_records(records_by_kind), interval.window
            )
            self._request.observer.interval(replace(interval, block_sizes=sizes, records_by_kind=records_by_kind))
            self._interval = replace(interval, start_ns=end_ns, window={}, window_inner={})
