"""Tests whether the difference between two sets of benchmark runs is real or only noise.

There are two sources of noise:

- Noise within one run. It is measured by comparing time segments of the run. Single operations would not be independent
  samples, because slow ones come in bursts.
- Noise between runs, caused by changing conditions. Two or three runs are too few to measure it, so the estimate also
  relies on typical values, and on runs with other settings if there are any.

Metrics are compared on a natural log scale. ``docs/guide/compare.md`` states the assumptions for users.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from enum import Enum
from itertools import pairwise
from statistics import NormalDist, fmean, stdev
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.statistics.spread_prior import STDDEV_MULTIPLIERS_TO_TRY, RunToRunStddevPrior, normalize_log_weights
from ycsbpy.statistics.student_t import critical_value

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

THROUGHPUT_METRIC_KEY = "rate"
MetricNameOrPercentile = str | float
"""Identifies a compared metric: ``THROUGHPUT_METRIC_KEY``, or a percentile from 0 to 100."""

EQUIVALENCE_MARGIN = 0.1
"""Two benchmark results are reported as equal only if they are known to differ by less than this fraction."""
TIME_SEGMENTS_PER_RUN, MIN_TIME_SEGMENTS = 20, 5
_MIN_OPS_FOR_STANDARD_ERROR = 20
"""Fewer operations can agree by chance, so they do not show their own noise."""
_ASSUMED_STDDEV_OF_OPERATIONS = 1.5
"""By how much the latencies of such operations are assumed to vary, relative to their mean."""
_DEFAULT_SLOW_OPS_PER_STALL = 10
"""The assumed number of operations that one server stall delays. Used if a run is too short to provide an estimate.

Operations that are delayed together count as only one independent sample. So a larger value widens the confidence
intervals of latency percentiles.
"""
_MIN_STANDARD_ERROR = 0.003
"""The minimum relative standard error assumed for a run when runs are averaged. It keeps a run that looks very precise
from getting too much weight."""

_DEFAULT_RUN_TO_RUN_STDDEV, _DEFAULT_TAIL_LATENCY_STDDEV, MAX_RUN_TO_RUN_STDDEV = 0.02, 0.1, 0.3
"""The assumed relative standard deviations between repeated runs (0.02 is 2 %).

- ``_DEFAULT_RUN_TO_RUN_STDDEV``: for throughput and median latency, if they are stable within a run.
- ``_DEFAULT_TAIL_LATENCY_STDDEV``: the same for higher percentiles, such as p99.
- ``MAX_RUN_TO_RUN_STDDEV``: the upper limit for any metric.
"""
_Z_SCORE_FOR_80_PERCENT_POWER = NormalDist().inv_cdf(0.8)


class IntervalLatencyHistogram(Protocol):
    """A latency histogram of a part of a run."""

    @property
    def total(self) -> int: ...

    def at_or_below(self, value_ns: int, /) -> int:
        """Return the number of latencies at or below this value."""


@dataclass(frozen=True, slots=True)
class BenchmarkTimeSeries:
    """The time series of one run, from which its metrics and their standard errors are estimated.

    - ``windows``: the latency histogram of each time window. Response times include operations that were scheduled but
      never started.
    - ``rates``: the throughput of each time window. Operations that never started do not count.
    - ``percentile_ns``: a function that returns a latency percentile of the whole run.
    """

    windows: Sequence[IntervalLatencyHistogram]
    rates: Sequence[float]
    percentile_ns: Callable[[float], int]


class MetricWithUncertainty(NamedTuple):
    """A metric measured in one run, with its uncertainty.

    - ``value``: the natural logarithm of the metric.
    - ``error``: the standard error of ``value`` (0.02 is about 2 %); infinite if it is unknown.
    - ``spread``: the expected standard deviation of ``value`` between repeated runs.
    - ``at_least``: whether ``value`` is only a lower bound, as when the client limited the throughput.
    """

    value: float
    error: float
    spread: float = _DEFAULT_RUN_TO_RUN_STDDEV
    at_least: bool = False


class IntervalEstimate(NamedTuple):
    """A metric's estimated value, with the bounds of its confidence interval."""

    value: float
    low: float
    high: float


class PerformanceVerdict(Enum):
    """How the new runs compare with the old ones."""

    FASTER = "faster"
    SLOWER = "slower"
    SAME = "no difference"
    UNKNOWN = "inconclusive"
    """The results are too noisy to decide: the difference is not statistically significant, but could still be
    large."""
    DIFFERENT_WORK = "different work"
    """The runs did not do the same work, so neither side is faster."""
    COSTS_MORE = "costs more"
    """The server counted more pages, rows or log for each call. That says nothing of times."""


@dataclass(frozen=True, slots=True)
class MetricChange:
    """The change of a metric from the old runs to the new ones.

    - ``old``, ``new``: the metric's average in the old and in the new runs.
    - ``low``, ``high``: the confidence interval of the relative change (0.05 is a rise of 5 %).
    - ``noise``: how much a single run's result varies, as a standard deviation on a log scale (0.02 is about 2 %).
    - ``speed``: the verdict, such as faster or slower.
    """

    old: float
    new: float
    low: float
    high: float
    noise: float
    speed: PerformanceVerdict
    _significance_level: float = field(default=0.05, repr=False)

    @property
    def change(self) -> float:
        """The relative change: 0.05 if the metric rose by 5 %."""
        return self.new / self.old - 1

    @property
    def min_detectable_change_ratio(self) -> float:
        """The smallest true difference that these runs could detect with 80 % probability, as a factor (1.1 is 10
        %)."""
        if self.low <= -1:
            return math.inf
        return math.pow(
            (1 + self.high) / (1 + self.low),
            (1 + _Z_SCORE_FOR_80_PERCENT_POWER / _critical_z(self._significance_level)) / 2,
        )

    def runs_needed_to_detect(self, relative_change: float) -> float:
        """Estimate how many runs are needed, both before and after a code change, to detect a relative difference of
        ``relative_change`` (0.05 is 5 %).

        This is the usual sample size formula for 80 % power. It adds Guenther's correction, ``z**2 / 4``, because the
        variance is estimated from the same runs.
        """
        z = _critical_z(self._significance_level)
        return (
            2 * ((z + _Z_SCORE_FOR_80_PERCENT_POWER) * self.noise / math.log1p(relative_change)) ** 2 + z**2 / 4
            if relative_change > 0
            else math.inf
        )

    def min_detectable_change(self, runs: int) -> float:
        """Estimate the smallest relative change that would be detected with 80 % probability, if the old and the new
        version were each benchmarked ``runs`` times."""
        return math.expm1(
            (_critical_z(self._significance_level) + _Z_SCORE_FOR_80_PERCENT_POWER) * self.noise * math.sqrt(2 / runs)
        )


# ---- one run


def estimate_run_metrics(
    run: BenchmarkTimeSeries, percentiles: Sequence[float], level: float
) -> dict[MetricNameOrPercentile, MetricWithUncertainty]:
    """Estimate a run's throughput and latency percentiles, each with its standard error.

    A percentile's standard error is derived from its confidence interval at the significance ``level``.
    """
    count = min(TIME_SEGMENTS_PER_RUN, len(run.windows))
    parts = [slice(*ends) for ends in pairwise(len(run.windows) * segment // count for segment in range(count + 1))]
    segments = _LatenciesByTimeSegment([run.windows[part] for part in parts], run.percentile_ns)
    metrics: dict[MetricNameOrPercentile, MetricWithUncertainty] = {
        THROUGHPUT_METRIC_KEY: estimate_mean([fmean(run.rates[part]) for part in parts])
    }
    metrics.update({percentile: segments.estimate_percentile(percentile, level) for percentile in percentiles})
    # Without enough segments, no number of operations shows the noise.
    enough = _MIN_OPS_FOR_STANDARD_ERROR if count >= MIN_TIME_SEGMENTS else math.inf
    return {metric: widen_for_few_operations(estimate, segments.total, enough) for metric, estimate in metrics.items()}


def widen_for_few_operations(
    estimate: MetricWithUncertainty, operations: int, enough: float = _MIN_OPS_FOR_STANDARD_ERROR
) -> MetricWithUncertainty:
    """Raise the error of an estimate from fewer than ``enough`` operations, so that it proves only a large change."""
    if operations >= enough:
        return estimate
    assumed = _ASSUMED_STDDEV_OF_OPERATIONS / math.sqrt(max(operations, 1))
    return estimate._replace(error=max(estimate.error, assumed))


def estimate_mean(values: Sequence[float]) -> MetricWithUncertainty:
    """Estimate a rate or a mean latency from its values in consecutive segments of a run."""
    mean = fmean(values)
    if not mean:
        return MetricWithUncertainty(0.0, math.inf)
    if len(values) < MIN_TIME_SEGMENTS:
        return MetricWithUncertainty(math.log(mean), _DEFAULT_RUN_TO_RUN_STDDEV, MAX_RUN_TO_RUN_STDDEV / 2)
    relative_stddev = stdev(values) / mean
    return MetricWithUncertainty(
        math.log(mean),
        relative_stddev / math.sqrt(len(values)),
        math.hypot(_DEFAULT_RUN_TO_RUN_STDDEV, relative_stddev),
    )


class _LatenciesByTimeSegment:
    """A run's latencies, divided into consecutive time segments that are treated as independent samples."""

    def __init__(
        self, segments: Sequence[Sequence[IntervalLatencyHistogram]], percentile_ns: Callable[[float], int]
    ) -> None:
        self._segments = [segment for segment in segments if any(window.total for window in segment)]
        self._totals = [sum(window.total for window in segment) for segment in self._segments]
        self._percentile_ns = percentile_ns
        self._has_enough_segments = len(self._segments) >= MIN_TIME_SEGMENTS
        self.total = sum(self._totals)

    def estimate_percentile(self, percentile: float, level: float) -> MetricWithUncertainty:
        """Estimate a latency percentile and its standard error.

        The standard error is derived from the lower half of the percentile's confidence interval, at the significance
        ``level``. The upper half is not used, because there are too few samples above a percentile such as p99.9.
        """
        z = _critical_z(level)
        t = critical_value(level, len(self._segments) - 1) if self._has_enough_segments else z
        lowest = percentile
        for _ in range(2):  # the fraction above the lower rank varies more, especially with a single stall
            lowest = max(0.0, min(lowest, percentile - 100 * t * self._standard_error_of_percentile_rank(lowest)))
        value = self._ln_of_percentile_latency(percentile)
        error = (value - self._ln_of_percentile_latency(lowest)) / z
        if percentile <= 50:
            return MetricWithUncertainty(
                value, error, math.hypot(_DEFAULT_RUN_TO_RUN_STDDEV, self._stddev_of_log_medians())
            )
        # An uncertain tail comes from disturbances, which differ from run to run.
        return MetricWithUncertainty(
            value, error, math.hypot(_DEFAULT_TAIL_LATENCY_STDDEV, 1.5 * self._stddev_of_log_medians(), 3 * error)
        )

    def _standard_error_of_percentile_rank(self, percentile: float) -> float:
        """Return the standard error of a measured percentile's rank, as a fraction.

        For example, 0.002 for the p99 means that the measured latency is really the 99 ± 0.2th percentile.
        """
        share = 1 - percentile / 100
        by_chance = math.sqrt(self.total * share * (1 - share) + 1) / max(self.total, 1)
        if not self._has_enough_segments:
            return max(math.sqrt(_DEFAULT_SLOW_OPS_PER_STALL) * by_chance, min(share / 4, 0.02))
        below = self._count_ops_below_percentile(percentile)
        usual = sum(below) / self.total
        squares = sum((part - usual * total) ** 2 for part, total in zip(below, self._totals, strict=True))
        return max(by_chance, math.sqrt(squares * len(below) / (len(below) - 1)) / self.total)

    def _stddev_of_log_medians(self) -> float:
        """Return the standard deviation of log(median latency) between the run's time segments.

        It serves as an estimate of how much the median varies between runs.
        """
        if not self._has_enough_segments:
            return MAX_RUN_TO_RUN_STDDEV / 2
        shares = (part / total for part, total in zip(self._count_ops_below_percentile(50), self._totals, strict=True))
        return stdev(self._ln_of_percentile_latency(100 * min(max(share, 0.1), 0.9)) for share in shares)

    def _count_ops_below_percentile(self, percentile: float) -> list[int]:
        value_ns = self._percentile_ns(percentile)
        return [sum(window.at_or_below(value_ns) for window in segment) for segment in self._segments]

    def _ln_of_percentile_latency(self, percentile: float) -> float:
        return math.log(max(self._percentile_ns(percentile), 1))


# ---- several runs


class PooledRunToRunVariance:
    """Estimates how much a metric varies between repeated runs, by pooling the runs of many benchmark configurations.

    A single configuration has too few runs for a reliable estimate.

    The measurements are passed as ``rows[configuration][server][repetition]``. Configurations must be independent, so
    no run may appear in two of them, even with different metrics. ``freedom`` is the fraction of the runs' degrees of
    freedom that ``remove_drift`` has left.
    """

    def __init__(self, rows: Iterable[Sequence[Sequence[MetricWithUncertainty]]], freedom: float = 1.0) -> None:
        self.freedom = freedom
        self._row_of: dict[tuple[float, ...], int] = {}
        likelihoods: list[list[float]] = []
        for row in rows:
            if run_groups := [side for side in map(_runs_with_finite_standard_error, row) if len(side) > 1]:
                self._row_of |= dict.fromkeys(map(_metric_values_as_dict_key, run_groups), len(likelihoods))
                likelihoods.append(
                    normalize_log_weights(
                        freedom * sum(side.log_likelihood_of_runs for side in case)
                        for case in _average_runs_at_each_noise_level(run_groups).values()
                    )
                )
        self._prior = RunToRunStddevPrior(likelihoods)

    def stddev_prior_probabilities(self, run_groups: Sequence[Sequence[MetricWithUncertainty]]) -> list[float]:
        """Predict how much one benchmark's results vary between runs, from the variation in all other benchmarks.

        ``run_groups`` holds this benchmark's own runs, which are excluded from the prediction. Return a probability
        distribution over the standard deviation, with one entry per value of ``STDDEV_MULTIPLIERS_TO_TRY``.
        """
        return self._prior.prior_probabilities(
            {self._row_of[key] for key in map(_metric_values_as_dict_key, run_groups) if key in self._row_of}
        )


def compare(
    old: Sequence[MetricWithUncertainty],
    new: Sequence[MetricWithUncertainty],
    level: float,
    *,
    more_is_faster: bool = False,
    margin: float = EQUIVALENCE_MARGIN,
    shared: PooledRunToRunVariance | None = None,
) -> MetricChange:
    """Compare one metric between old and new runs at the significance ``level``. Set ``more_is_faster`` for rates."""
    plain = [fmean(run.value for run in side) for side in (old, new)]
    old, new = _runs_with_finite_standard_error(old), _runs_with_finite_standard_error(new)
    if not old or not new:
        return MetricChange(
            math.exp(plain[0]), math.exp(plain[1]), -1.0, math.inf, math.inf, PerformanceVerdict.UNKNOWN
        )
    cases, weights = _posterior_of_metric_means((old, new), shared)
    before, after = (fmean([side.mean for side in each], weights) for each in zip(*cases, strict=True))
    limit = math.inf if more_is_faster else MAX_RUN_TO_RUN_STDDEV  # the error of a rate holds in both directions
    below = _interval_half_width(
        [new_fit.standard_error_of_difference(old_fit, limit) for old_fit, new_fit in cases], weights, level
    )
    above = _interval_half_width(
        [old_fit.standard_error_of_difference(new_fit, limit) for old_fit, new_fit in cases], weights, level
    )
    low = -math.inf if any(run.at_least for run in old) else after - before - below
    high = math.inf if any(run.at_least for run in new) else after - before + above
    noise = fmean([math.sqrt(fmean(side.variance * side.run_count for side in case)) for case in cases], weights)
    if low <= 0 <= high:
        # A run with a stall has little weight. It proves nothing, but must not be overlooked either.
        low, high = min(low, plain[1] - plain[0]), max(high, plain[1] - plain[0])
        speed = (
            PerformanceVerdict.SAME if max(-math.expm1(low), math.expm1(high)) <= margin else PerformanceVerdict.UNKNOWN
        )
    else:
        speed = PerformanceVerdict.FASTER if (low > 0) == more_is_faster else PerformanceVerdict.SLOWER
    return MetricChange(math.exp(before), math.exp(after), math.expm1(low), math.expm1(high), noise, speed, level)


def combine_estimates(runs: Sequence[MetricWithUncertainty], level: float = 0.05) -> IntervalEstimate:
    """Combine the estimates of one or more runs into a single value with an interval."""
    if not _runs_with_finite_standard_error(runs):
        return IntervalEstimate(math.exp(fmean(run.value for run in runs)), 0.0, math.inf)
    cases, weights = _posterior_of_metric_means((_runs_with_finite_standard_error(runs),))
    value = math.exp(fmean([side.mean for (side,) in cases], weights))
    factor = math.exp(_interval_half_width([math.sqrt(side.variance) for (side,) in cases], weights, level))
    return IntervalEstimate(value, value / factor, math.inf if any(run.at_least for run in runs) else value * factor)


class _MetricMeanAcrossRuns(NamedTuple):
    """The weighted mean of a metric over repeated runs. More precise runs have more weight.

    - ``variance``: the variance of the mean.
    - ``log_likelihood_of_runs``: how well the runs agree with the standard deviation that was used to compute the
      weights.
    """

    mean: float
    variance: float
    log_likelihood_of_runs: float
    run_count: int

    @classmethod
    def from_runs(cls, runs: Sequence[MetricWithUncertainty], run_to_run_stddev: float) -> _MetricMeanAcrossRuns:
        weighted = [(1 / (run_to_run_stddev**2 + max(run.error, _MIN_STANDARD_ERROR) ** 2), run.value) for run in runs]
        total = sum(weight for weight, _ in weighted)
        mean = sum(weight * value for weight, value in weighted) / total
        fit = sum(math.log(weight) - weight * (value - mean) ** 2 for weight, value in weighted) - math.log(total)
        return cls(mean, 1 / total, fit / 2, len(runs))

    def standard_error_of_difference(self, other: _MetricMeanAcrossRuns, limit: float) -> float:
        """Return the standard error of ``self.mean - other.mean``, for testing whether ``self.mean`` is higher.

        The runs of ``other`` are treated as at least as noisy as those of ``self``, as they would be if nothing had
        changed. ``other.variance`` alone could cause false positives, because a percentile's error is estimated only
        from the latencies below that percentile. Their own noise counts only up to ``limit`` for each run.
        """
        alike = self.variance * self.run_count / other.run_count
        return math.sqrt(self.variance + max(alike, min(other.variance, limit**2 / other.run_count)))


def _runs_with_finite_standard_error(runs: Sequence[MetricWithUncertainty]) -> list[MetricWithUncertainty]:
    return [run for run in runs if math.isfinite(run.error)]


def _metric_values_as_dict_key(runs: Sequence[MetricWithUncertainty]) -> tuple[float, ...]:
    return tuple(run.value for run in runs)


def _average_runs_at_each_noise_level(
    run_groups: Sequence[Sequence[MetricWithUncertainty]],
) -> dict[float, list[_MetricMeanAcrossRuns]]:
    """Compute the weighted mean of each group of runs.

    The weights depend on the standard deviation between runs, which is unknown, so a range of guesses is tried. Return
    ``{guessed standard deviation: [mean of each group]}``.
    """
    expected = fmean(min(run.spread, MAX_RUN_TO_RUN_STDDEV) for side in run_groups for run in side)
    return {
        expected * factor: [_MetricMeanAcrossRuns.from_runs(side, expected * factor) for side in run_groups]
        for factor in STDDEV_MULTIPLIERS_TO_TRY
    }


def _posterior_of_metric_means(
    run_groups: Sequence[Sequence[MetricWithUncertainty]], shared: PooledRunToRunVariance | None = None
) -> tuple[list[list[_MetricMeanAcrossRuns]], list[float]]:
    """Compute the possible means of a metric in each group of runs (such as old and new), and their probabilities.

    A mean is weighted, and the weights depend on how noisy the runs are. The noise is unknown, so a range of levels is
    tried. Return ``(means, probabilities)``:

    - ``means[i]``: the mean of each group at noise level ``i``.
    - ``probabilities[i]``: the probability of that level. Levels above ``MAX_RUN_TO_RUN_STDDEV`` are treated as
      unlikely.

    ``shared`` supplies results of other benchmarks, which make the probabilities more accurate.
    """
    shared = shared or PooledRunToRunVariance([run_groups])
    fits, prior = _average_runs_at_each_noise_level(run_groups), shared.stddev_prior_probabilities(run_groups)
    weights = normalize_log_weights(
        math.log(probability)
        - math.log1p((spread / MAX_RUN_TO_RUN_STDDEV) ** 4)
        + shared.freedom * sum(side.log_likelihood_of_runs for side in case)
        for probability, (spread, case) in zip(prior, fits.items(), strict=True)
    )
    return list(fits.values()), weights


def _interval_half_width(errors: Sequence[float], weights: Sequence[float], level: float) -> float:
    """Return the half-width of a confidence interval whose standard error is not known exactly.

    The standard error is ``errors[i]`` with probability ``weights[i]``. A ``level`` of 0.05 gives a 95 % interval.
    """
    low, high = 0.0, _critical_z(level) * max(errors)
    while high - low > 1e-3 * high:
        middle = (low + high) / 2
        outside = fmean([math.erfc(middle / error / math.sqrt(2)) for error in errors], weights)
        low, high = (middle, high) if outside > level else (low, middle)
    return high


def _critical_z(level: float) -> float:
    return NormalDist().inv_cdf(1 - level / 2)
