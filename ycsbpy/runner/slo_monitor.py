"""Evaluates SLOs on each time window of a running phase, and aborts a phase that misses them for too long."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.load_steps import mean_planned_batch_size
from ycsbpy.measure.objectives import TimeSpanMetrics, count_responses
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.target_rate.target_lag import has_dropped_too_many
from ycsbpy.ops import TOTAL
from ycsbpy.runner.stop import MISSED_OBJECTIVE

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.objectives import Objective, Verdict
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal


class SloMonitor:
    """Evaluates SLOs while a phase runs, and aborts the phase if they are missed for too long.

    ``verdicts`` has each SLO's pass or fail result for the latest time window. After an abort, ``problem`` has the
    error to report.
    """

    def __init__(self, plan: PhasePlan, stop: StopSignal, target_at: Callable[[int], float | None]) -> None:
        """Set up the monitor. ``target_at`` returns the target rate at a time since the start of the phase."""
        self.verdicts: tuple[Verdict, ...] = ()
        self.problem: Problem | None = None
        self._plan = plan
        self._stop = stop
        self._target_at = target_at
        self._last_met_ns = 0
        self._ended = 0

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Do nothing. ``HistogramSink`` requires this method."""

    def add_window_latencies(
        self, start_ns: int, end_ns: int, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> None:
        """Evaluate the SLOs on one time window, and abort the phase if they have been missed for too long."""
        seconds = (end_ns - start_ns) / NS_PER_SECOND
        self._ended += sum(part.count for name, part in series.items() if name != TOTAL)
        if seconds <= 0 or self._has_sent_all(end_ns):
            return
        batch = mean_planned_batch_size(series, self._plan.load_step_sizes, self._plan.batch_size)
        found = series[TOTAL].count * batch if TOTAL in series else 0
        done = count_responses(series) * batch
        target = self._target_at((start_ns + end_ns) // 2)
        if self._plan.stages:
            target = mean_target_rate(self._plan.target_rate_curve, start_ns, end_ns)
        is_due = target is None or target * seconds >= batch
        metrics = TimeSpanMetrics(series, found / seconds, done / seconds / target if target and is_due else None)
        self.verdicts = tuple(slo.judge(metrics) for slo in self._plan.slos)
        if target and not self._plan.has_rate_slo and has_dropped_too_many(series, target / batch):
            self.verdicts = tuple(verdict.overruled("the target rate was missed") for verdict in self.verdicts)
        # Without operations of a kind, its latency is unknown. If nothing succeeds although operations are due, the
        # cluster stands still, which misses any limit.
        is_stalled = not done and is_due
        missed = [
            verdict
            for verdict in self.verdicts
            if not verdict.met and (verdict.value is not None or is_stalled or self._is_down(verdict.objective, series))
        ]
        if not missed:
            self._last_met_ns = end_ns
        elif (
            self._plan.slo_abort_after_s and end_ns - self._last_met_ns >= self._plan.slo_abort_after_s * NS_PER_SECOND
        ):
            self._abort(missed[0])

    def _is_down(self, slo: Objective, series: Mapping[str, Series]) -> bool:
        """Whether a closed loop has tried the kind of a latency SLO only in vain, which is downtime."""
        if self._plan.shard_target_rate or not slo.is_for_latency:
            return False
        failed, tried = replace(slo, figure="errors", limit=0).count_violations(series)
        return 0 < failed == tried

    def _has_sent_all(self, at_ns: int) -> bool:
        """Whether the phase only waits for its last responses, so that a second without any misses no SLO."""
        plan = self._plan
        if plan.time_limit_s and at_ns > (plan.time_limit_s + 0.5) * NS_PER_SECOND:
            return True
        if plan.shard_operation_count is None or plan.shard_operation_count - self._ended > plan.clients:
            return False
        return not plan.target_rate or at_ns > ((plan.max_operations or 0) / plan.target_rate + 0.5) * NS_PER_SECOND

    def _abort(self, verdict: Verdict) -> None:
        if self._stop.reason:
            return
        text = f"an SLO was missed for {self._plan.slo_abort_after_s:g} s (--slo-abort); in the end, {verdict.text}"
        self.problem = make_problem(ProblemKind.STOPPED, text)
        self._stop.request(MISSED_OBJECTIVE)
