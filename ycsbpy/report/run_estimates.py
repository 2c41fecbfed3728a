"""Estimates the metrics of one report, each with its standard error, from how they varied within the run."""

import math
from itertools import groupby
from typing import TYPE_CHECKING

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.comparison.levels import ERROR_BUDGET
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.summary import compute_tps_qps_tpmc
from ycsbpy.measure.windows import Window
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import (
    MAX_RUN_TO_RUN_STDDEV,
    THROUGHPUT_METRIC_KEY,
    TIME_SEGMENTS_PER_RUN,
    BenchmarkTimeSeries,
    MetricWithUncertainty,
    estimate_mean,
    estimate_run_metrics,
    widen_for_few_operations,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.statistics.comparison import MetricNameOrPercentile

_MIN_SEGMENT_S = 0.9
"""Shorter segments are incomplete. Only a run's last can be."""
_ASSUMED_STDDEV_OF_THROTTLED_RATE = 0.002
"""The assumed run-to-run variation in the throughput of rate-limited runs, as a relative standard deviation."""


def successful_kinds(phase: Summary) -> tuple[str, ...]:
    """Return the kinds of operation that succeeded."""
    names = (name for name, series in phase.series.items() if denotes_successful_operations(name) and series.count)
    return tuple(sorted(name for name in names if name != TOTAL))


class RunEstimates:
    """The estimates for a report's last phase, in which operations have succeeded."""

    def __init__(self, document: Document) -> None:
        self._document, self._phase = document, document.phases[-1]
        windows = self._phase.windows
        self.has_time_series = bool(windows) and all(one.has_histograms for one in windows[:TIME_SEGMENTS_PER_RUN])
        self.segments = list(_merge_into_segments(windows)) if self.has_time_series else []
        """Up to 20 periods of equal length. Reports of schema 1 have none."""

    def throughputs(self, *, at_least: bool) -> dict[str, MetricWithUncertainty]:
        """Estimate ``rate``, and for SQL ``tps``, ``qps`` and ``tpmc``. ``at_least`` makes the rate a lower bound."""
        rate, phase = self._rate(), self._phase
        figures = {THROUGHPUT_METRIC_KEY: rate._replace(at_least=rate.at_least or at_least)}
        if self._document.capacity is None:
            error_of_mix = phase.accounting.ok**-0.5 if len(successful_kinds(phase)) > 1 else 0.0
            for name, value in compute_tps_qps_tpmc(phase).items():
                if value > 0:
                    error = rate.error if name == "tps" else math.hypot(rate.error, error_of_mix)
                    figures[name] = rate._replace(value=math.log(value), error=error)
        return figures

    def latencies(self, ranks: Sequence[float], *, service: bool) -> dict[str, MetricWithUncertainty]:
        """Estimate these percentiles for each kind of operation and for all, and ``mean`` and ``p95`` for all.

        With ``service``, latencies are measured from sending rather than from the scheduled start.
        """
        overall = self._estimate(TOTAL, [*ranks, 95.0], service=service)
        figures = {f"p{rank:g}": overall[rank] for rank in ranks}
        for kind in successful_kinds(self._phase):
            found = self._estimate(kind, ranks, service=service)
            figures |= {f"{kind}.p{rank:g}": found[rank] for rank in ranks}
        mean_ns = max(1, self._phase.glance(service=service).mean_ns)
        mean = estimate_mean([segment.glance(service=service).mean_ns for segment in self.segments] or [mean_ns])
        mean = widen_for_few_operations(mean._replace(value=math.log(mean_ns)), self._phase.series[TOTAL].count)
        return figures | {"mean": mean, "p95": overall[95.0]}

    def _rate(self) -> MetricWithUncertainty:
        """Estimate the responses per second, or for a capacity search the highest rate that met the SLOs."""
        if (capacity := self._document.capacity) is not None:
            error = math.log(capacity.high / capacity.low) / 4 if capacity.high and capacity.low else 0.0
            found = MetricWithUncertainty(math.log(capacity.rate), error, at_least=capacity.high is None)
            return found._replace(spread=MAX_RUN_TO_RUN_STDDEV / 2) if capacity.stalls else found
        phase = self._phase
        responses = phase.accounting.ok + phase.accounting.not_found
        value = math.log(phase.throughput * responses / phase.accounting.ok)
        if phase.target and (phase.target_share or 0.0) > 0.98:
            error = responses**-0.5 if self._document.everything.get("arrivals") == "poisson" else 0.0
            return MetricWithUncertainty(value, error, _ASSUMED_STDDEV_OF_THROTTLED_RATE)
        return self._estimate(TOTAL, (), service=False)[THROUGHPUT_METRIC_KEY]._replace(value=value)

    def _estimate(
        self, kind: str, ranks: Sequence[float], *, service: bool
    ) -> dict[MetricNameOrPercentile, MetricWithUncertainty]:
        whole = self._phase.series[kind].latencies(service=service)

        def percentile_ns(rank: float) -> int:
            return min(whole.value_at_percentile(rank), whole.max_ns)

        parts = [(segment.get(kind), segment.seconds) for segment in self.segments]
        series = BenchmarkTimeSeries([whole], [self._phase.throughput], percentile_ns)
        if any(part for part, _ in parts):
            windows = [part.latencies(service=service) if part else CoarseCounts() for part, _ in parts]
            rates = [part.count / seconds if part else 0.0 for part, seconds in parts]
            series = BenchmarkTimeSeries(windows, rates, percentile_ns)
        return estimate_run_metrics(series, ranks, ERROR_BUDGET)


def _merge_into_segments(windows: Sequence[Window]) -> Iterator[Window]:
    for _, group in groupby(range(len(windows)), lambda index: index * TIME_SEGMENTS_PER_RUN // len(windows)):
        segment = None
        for index in group:
            window = windows[index]
            window = Window(window.start_ns, window.end_ns, window.series)  # skips the costly store metrics
            segment = window if segment is None else segment.until(window)
        if segment is not None and segment.seconds >= _MIN_SEGMENT_S:
            yield segment
