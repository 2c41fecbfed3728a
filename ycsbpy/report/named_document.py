"""Extracts the inputs of a comparison from a report: settings, failures, and metrics with their standard errors."""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property
from itertools import groupby
from typing import TYPE_CHECKING

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.config.properties import PROPERTIES
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.capacity import MIN_SEARCH_CLIENTS
from ycsbpy.measure.overview import INGEST_ENGINE
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.summary import compute_tps_qps_tpmc
from ycsbpy.measure.windows import Window
from ycsbpy.ops import TOTAL
from ycsbpy.scenario.config import upgrade_legacy_settings
from ycsbpy.statistics.comparison import (
    MAX_RUN_TO_RUN_STDDEV,
    THROUGHPUT_METRIC_KEY,
    TIME_SEGMENTS_PER_RUN,
    BenchmarkTimeSeries,
    MetricWithUncertainty,
    estimate_mean,
    estimate_run_metrics,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.statistics.comparison import MetricNameOrPercentile

__all__ = ["TURNS_ENTRY", "NamedReport", "differing_settings", "fill_default_session_variables"]

TURNS_ENTRY = "turns"
"""The entry of ``Document.environment`` that replaces the phases in the report of an interleaved run."""
_MIN_MEASUREMENT_INTERVAL_S = 0.9
"""Measurement intervals shorter than this many seconds are incomplete. Only a run's last interval can be."""
_ASSUMED_STDDEV_OF_THROTTLED_RATE = 0.002
"""The assumed run-to-run variation in the throughput of rate-limited runs, as a relative standard deviation."""
_COMPARISON_AND_OUTPUT_PROBLEMS = (
    ProblemKind.GOT_SLOWER,
    ProblemKind.NOT_COMPARED,
    ProblemKind.INCONCLUSIVE,
    ProblemKind.FILE_NOT_WRITTEN,
)
_PROPERTIES_NOT_AFFECTING_RESULTS = {entry.name for entry in PROPERTIES if not entry.affects_result}


@dataclass(frozen=True)
class NamedReport:
    """A run's report and its file name. Provides the run's settings, throughput and latencies for comparisons."""

    name: str
    document: Document

    @property
    def label(self) -> str:
        """The user's label for the run, from the ``label`` property; empty if it was not set."""
        return printable(self.document.everything.get("label", ""), 60)

    @property
    def start_unix_time_s(self) -> float:
        """The start of the measured phase in seconds since 1970; 0 if the report has no phase."""
        return self.document.phases[-1].started_wall_ns / 1e9 if self.document.phases else 0.0

    @property
    def settings(self) -> dict[str, str]:
        """The run's settings that can affect its results, such as the number of clients."""
        excluded = _PROPERTIES_NOT_AFFECTING_RESULTS | set(
            str(self.document.environment.get("not_affecting", "")).split()
        )
        everything = upgrade_legacy_settings(self.document.everything)
        settings = {name: text for name, text in everything.items() if name not in excluded}
        if "cluster" in settings:  # a scenario's parameter; comparisons use this key for the kind of cluster
            settings["the parameter cluster"] = settings.pop("cluster")
        if settings.get("table", "").startswith("sweep_"):  # each load of a sweep has another name
            del settings["table"]
        capacity = self.document.capacity
        if capacity is None:
            return settings
        if capacity.clients >= MIN_SEARCH_CLIENTS and settings.get("threadcount", "").isdecimal():
            settings["threadcount"] = str(max(int(settings["threadcount"]), MIN_SEARCH_CLIENTS))
        return {**settings, "slo": " and ".join(capacity.objectives)}

    @property
    def has_window_histograms(self) -> bool:
        """Whether the report has histograms for each second. Reports of schema 1 do not."""
        return bool(self.measured_phase.windows) and all(
            window.has_histograms for window in self.measured_phase.windows[:TIME_SEGMENTS_PER_RUN]
        )

    @property
    def is_ingest(self) -> bool:
        """Whether this is a load that sent files, which has nothing to estimate its noise from."""
        return any(run.engine == INGEST_ENGINE for run in self.document.phases)

    @property
    def has_metrics(self) -> bool:
        """Whether any operation succeeded, or a capacity search found a rate."""
        if self.document.capacity is not None:
            return bool(self.document.capacity.rate)
        return any(TOTAL in run.series and run.throughput > 0 for run in self.document.phases[-1:])

    @property
    def measured_phase(self) -> Summary:
        """The measured (last) phase. Raises ``UsageError`` if no operation succeeded."""
        phases = self.document.phases
        if self.is_ingest:
            raise UsageError(
                f"{self.name} has sent files with --ingest, which times nothing; compare runs on its table"
            )
        if not phases or not (self.has_metrics or self.document.capacity):
            raise UsageError(f"{self.name}: no operation succeeded in this run, so there is nothing to compare")
        return phases[-1]

    @property
    def successful_operation_names(self) -> set[str]:
        """The kinds of operation that succeeded."""
        return {
            name
            for name, series in self.measured_phase.series.items()
            if denotes_successful_operations(name) and series.count
        } - {TOTAL}

    @property
    def failure(self) -> Problem | None:
        """The worst problem that made the run fail, or ``None``.

        Problems from after the measurement are ignored: a failed baseline comparison, or an unwritable output file.
        """
        return self.failure_except()

    def failure_except(self, *kinds: ProblemKind) -> Problem | None:
        """Return ``failure``, but ignore problems of these kinds too."""
        ignored = (*_COMPARISON_AND_OUTPUT_PROBLEMS, *kinds)
        return next((each for each in self.document.headlines if each.exit_code and each.kind not in ignored), None)

    @cached_property
    def has_missed_target_rate(self) -> bool:
        """Whether this run fell behind its target rate. A stored warning may follow the rule of another release."""
        run = self.measured_phase
        if not (run.windows and run.windows[0].has_histograms):
            return has_problem(run.problems, ProblemKind.TARGET_MISSED)
        lag = run._target_lag(counts_failures=True)  # noqa: SLF001  ours
        return lag is not None and lag.is_missed

    @property
    def has_valid_response_times(self) -> bool:
        """Whether the run's latencies, measured from each operation's scheduled start, can be compared.

        The run must have kept up with a target rate. Otherwise a backlog builds up, and the longer the run lasts, the
        higher these latencies get.
        """
        return self.measured_phase.series[TOTAL].response is not None and not self.has_missed_target_rate

    def has_sustained_rate(self, target: float) -> bool:
        """Whether this run kept up with a target rate of ``target`` or more operations per second."""
        return (self.measured_phase.target or 0.0) >= target and not self.has_missed_target_rate

    @cached_property
    def downsampled_time_series(self) -> Sequence[Window]:
        """The run's time series, merged into up to 20 periods of equal length.

        Standard errors are estimated from the variation between these periods. Empty if the report has no per-second
        histograms.
        """
        windows, segments = self.measured_phase.windows, []
        if not self.has_window_histograms:
            return ()
        for _, group in groupby(range(len(windows)), lambda index: index * TIME_SEGMENTS_PER_RUN // len(windows)):
            segment = None
            for index in group:
                window = windows[index]
                window = Window(window.start_ns, window.end_ns, window.series)  # skips the costly store metrics
                segment = window if segment is None else segment.until(window)
            if segment is not None and segment.seconds >= _MIN_MEASUREMENT_INTERVAL_S:
                segments.append(segment)
        return segments

    def estimate_throughput(self) -> MetricWithUncertainty:
        """Estimate the run's throughput with its standard error. Operations that found no record count too.

        For a capacity search, the value is the highest rate that met the SLOs.
        """
        if (capacity := self.document.capacity) is not None:
            error = math.log(capacity.high / capacity.low) / 4 if capacity.high and capacity.low else 0.0
            found = MetricWithUncertainty(math.log(capacity.rate), error, at_least=capacity.high is None)
            return found._replace(spread=MAX_RUN_TO_RUN_STDDEV / 2) if capacity.stalls else found
        run = self.measured_phase
        responses = run.accounting.ok + run.accounting.not_found
        value = math.log(run.throughput * responses / run.accounting.ok)
        if run.target and (run.target_share or 0.0) > 0.98:
            is_random = self.document.everything.get("arrivals") == "poisson"
            return MetricWithUncertainty(
                value, responses**-0.5 if is_random else 0.0, _ASSUMED_STDDEV_OF_THROTTLED_RATE
            )
        return self.estimate_percentiles(TOTAL, (), 0.05)[THROUGHPUT_METRIC_KEY]._replace(value=value)

    def estimate_overall_metrics(
        self, significance_level: float, *, service: bool = False
    ) -> dict[str, MetricWithUncertainty]:
        """Estimate the metrics of all operations together, each with its standard error.

        The metrics are ``mean`` and ``p95`` latency, plus ``tps``, ``qps`` and ``tpmc`` for SQL. With ``service``,
        latencies are measured from sending rather than from the scheduled start.
        """
        metrics, rate = {}, self.estimate_throughput()
        if self.document.capacity is None:
            error_of_mix = self.measured_phase.accounting.ok**-0.5 if len(self.successful_operation_names) > 1 else 0.0
            for name, value in compute_tps_qps_tpmc(self.measured_phase).items():
                if value > 0:
                    error = rate.error if name == "tps" else math.hypot(rate.error, error_of_mix)
                    metrics[name] = rate._replace(value=math.log(value), error=error)
        p95 = self.estimate_percentiles(TOTAL, [95.0], significance_level, service=service)[95.0]
        mean_ns = max(1, self.measured_phase.glance(service=service).mean_ns)
        mean = estimate_mean(
            [segment.glance(service=service).mean_ns for segment in self.downsampled_time_series] or [mean_ns]
        )
        if math.isinf(p95.error):  # the run has too few operations
            mean = mean._replace(error=math.inf)
        return {**metrics, "mean": mean._replace(value=math.log(mean_ns)), "p95": p95}

    def estimate_percentiles(
        self, kind: str, percentiles: Sequence[float], significance_level: float, *, service: bool = False
    ) -> dict[MetricNameOrPercentile, MetricWithUncertainty]:
        """Estimate the latency percentiles and the rate of one kind of operation."""
        whole = self.measured_phase.series[kind].latencies(service=service)

        def percentile_ns(percentile: float) -> int:
            return min(whole.value_at_percentile(percentile), whole.max_ns)

        parts = [(segment.get(kind), segment.seconds) for segment in self.downsampled_time_series]
        if not any(part for part, _ in parts):
            return estimate_run_metrics(
                BenchmarkTimeSeries([whole], [self.measured_phase.throughput], percentile_ns),
                percentiles,
                significance_level,
            )
        windows = [part.latencies(service=service) if part else CoarseCounts() for part, _ in parts]
        rates = [part.count / seconds if part else 0.0 for part, seconds in parts]
        return estimate_run_metrics(BenchmarkTimeSeries(windows, rates, percentile_ns), percentiles, significance_level)


def fill_default_session_variables(settings: Sequence[Mapping[str, str]]) -> list[dict[str, str]]:
    """Give all runs' settings the same ``mysql.session.*`` keys, using ``DEFAULT`` where a run did not set one.

    A variable that only some runs set then shows up as a difference.
    """
    unset = {name: "DEFAULT" for each in settings for name in each if name.startswith("mysql.session.")}
    unset.pop("mysql.session.*", None)
    return [{**unset, **each} for each in settings]


def differing_settings(settings: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the names of the settings whose values differ between runs.

    Each setting is compared only among the runs that have it, because older reports lack newer settings.
    """
    settings = fill_default_session_variables(settings)
    names = sorted({name for each in settings for name in each})
    return [name for name in names if len({each[name] for each in settings if name in each}) > 1]
