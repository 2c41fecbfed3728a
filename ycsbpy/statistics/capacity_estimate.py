"""Estimates a cluster's capacity: the rate at which it begins to miss an SLO.

An SLO such as "p99 below 5 ms" means "at most 1 % of the operations are late". The input is the number of late
operations at each tested rate. Such counts are less noisy than percentiles, and all rates can contribute to one
estimate.

A grid search finds the ``capacity`` and ``slope`` for which this curve best fits the counts::

    late fraction = allowed fraction * (rate / capacity) ** slope

The slope is small if delays hardly depend on the rate, and large if they rise sharply near saturation.
"""

import math
from dataclasses import dataclass, field
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_POWER_LAW_EXPONENTS_TO_TRY = [0.3 * 500 ** (position / 17) for position in range(18)]
_FINE_GRID_SEARCH_RELATIVE_STEP, _COARSE_GRID_SEARCH_RELATIVE_STEP = 0.003, 0.015
"""The spacing of the candidate capacities that the estimator tries, on a natural log scale (0.003 is 0.3 %).

A coarse pass finds the plausible range, and a fine pass searches within that range.
"""
_LOG_LIKELIHOOD_CUTOFF = 12.0
"""A candidate capacity is discarded if its log-likelihood is this far below that of the best candidate."""
_LN_OF_MAX_SLO_BUDGET_USAGE = 3.0
"""Limits the predicted number of SLO violations at any request rate to between 1/20 and 20 times the allowed number.

The value is about ln(20). The predictions come from a fitted curve that is accurate only near the maximum throughput.
Without the limits, tests at far higher or lower rates would distort the fit.
"""
_DEFAULT_SLOW_OPS_PER_STALL = 20.0


@dataclass(slots=True)
class MeasurementsAtTargetRate:
    """The per-second counts measured at one target rate: all operations, and those that missed the SLO."""

    rate: float
    operations_per_second: list[int] = field(default_factory=list)
    slo_violations_per_second: list[int] = field(default_factory=list)


class MaxThroughputEstimate(NamedTuple):
    """An estimate of the capacity (the rate at which an SLO is first missed), with its uncertainty.

    - ``median``: the central estimate.
    - ``rate_lower_bound``, ``rate_upper_bound``: its 95 % interval.
    - ``rate_likely_to_meet_slo``: a slightly lower estimate (the 35 % quantile), which is more likely to meet the SLO.
    """

    rate_lower_bound: float
    rate_likely_to_meet_slo: float
    median: float
    rate_upper_bound: float


class _SloViolationsAtRequestRate(NamedTuple):
    """The number of operations that violated the SLO at one tested request rate, and the number that the SLO allows.

    ``ln(rate)`` and ``ln(violations / allowed)`` are stored to speed up curve fitting.
    """

    ln_of_request_rate: float
    allowed_slo_violations: float
    slo_violation_count: float
    ln_of_slo_violation_ratio: float


class CapacityEstimator:
    """Estimates the rate above which too many operations miss an SLO.

    Append the counts measured at each tested rate to ``steps``, then call ``estimate``.
    """

    def __init__(self, allowed_fraction: float) -> None:
        self.allowed_fraction = allowed_fraction
        self.steps: list[MeasurementsAtTargetRate] = []
        self._slo_violations_per_burst = _DEFAULT_SLOW_OPS_PER_STALL

    @property
    def lowest_rate_violating_slo(self) -> float:
        """The lowest rate that missed the SLO every time it was tested; infinite if there is none."""
        met = {step.rate for step in self.steps if self.fraction_of_slo_budget_used(step) <= 1}
        return min((step.rate for step in self.steps if step.rate not in met), default=math.inf)

    def fraction_of_slo_budget_used(self, step: MeasurementsAtTargetRate) -> float:
        """Return how many operations missed the SLO at a tested rate, divided by the number that the SLO allows."""
        return sum(step.slo_violations_per_second) / max(self.allowed_fraction * sum(step.operations_per_second), 1e-9)

    def is_conclusive(self, step: MeasurementsAtTargetRate) -> bool:
        """Whether the counts so far show that the tested rate is far above or below the capacity, so measuring can
        stop."""
        late, allowed = sum(step.slo_violations_per_second), self.allowed_fraction * sum(step.operations_per_second)
        return late > 4 * max(allowed, self._slo_violations_per_burst) or (
            late < allowed / 4 and allowed > 6 * self._slo_violations_per_burst
        )

    def estimate(self) -> MaxThroughputEstimate:
        """Estimate the capacity, the rate above which the SLO is missed, from all measurements so far."""
        self._slo_violations_per_burst = self._slow_ops_per_latency_spike()
        evidence = [self._count_slo_violations(step) for step in self.steps]
        highest = max(step.rate for step in self.steps)
        start, end = math.log(min(self.lowest_rate_violating_slo, highest) / 2), math.log(highest) + 0.2
        rough = {
            log_capacity: self._compute_log_likelihoods(evidence, log_capacity)
            for log_capacity in _evenly_spaced_values(start, end, _COARSE_GRID_SEARCH_RELATIVE_STEP)
        }
        best = max(map(max, rough.values()))
        plausible = [log_capacity for log_capacity, fits in rough.items() if max(fits) > best - _LOG_LIKELIHOOD_CUTOFF]
        start, end = (
            max(start, min(plausible) - _COARSE_GRID_SEARCH_RELATIVE_STEP),
            min(end, max(plausible) + _COARSE_GRID_SEARCH_RELATIVE_STEP),
        )
        grid = _evenly_spaced_values(start, end, max(_FINE_GRID_SEARCH_RELATIVE_STEP, (end - start) / 100))
        fits = [self._compute_log_likelihoods(evidence, log_capacity) for log_capacity in grid]
        best = max(map(max, fits))
        weights = [sum(math.exp(fit - best) for fit in row) for row in fits]
        below = [total - weight / 2 for total, weight in zip(accumulate(weights), weights, strict=True)]
        points = (_interpolate(part * sum(weights), below, grid) for part in (0.025, 0.35, 0.5, 0.975))
        return MaxThroughputEstimate(*map(math.exp, points))

    def _count_slo_violations(self, step: MeasurementsAtTargetRate) -> _SloViolationsAtRequestRate:
        allowed = max(self.allowed_fraction * sum(step.operations_per_second), 1e-9)
        late = min(sum(step.slo_violations_per_second), allowed * math.exp(_LN_OF_MAX_SLO_BUDGET_USAGE))
        return _SloViolationsAtRequestRate(math.log(step.rate), allowed, late, math.log(max(late, 1e-9) / allowed))

    def _compute_log_likelihoods(
        self, steps: Sequence[_SloViolationsAtRequestRate], log_capacity: float
    ) -> list[float]:
        return [self._compute_log_likelihood(steps, log_capacity, slope) for slope in _POWER_LAW_EXPONENTS_TO_TRY]

    def _compute_log_likelihood(
        self, steps: Sequence[_SloViolationsAtRequestRate], log_capacity: float, slope: float
    ) -> float:
        """Score how well a curve of SLO violations against request rate fits the measurements. Higher is better.

        The curve reaches the SLO's limit at the rate ``exp(log_capacity)``, and ``slope`` is its steepness.

        The score is a Poisson log-likelihood, made more tolerant of:

        - random variation, because violations come in bursts;
        - errors at much higher or lower rates, where the curve is only approximate;
        - outliers, so that one measurement cannot decide the result.
        """
        fit = 0.0
        for log_rate, allowed, late, log_excess in steps:
            reach = min(
                max(slope * (log_rate - log_capacity), -_LN_OF_MAX_SLO_BUDGET_USAGE), _LN_OF_MAX_SLO_BUDGET_USAGE
            )
            expected = allowed * math.exp(reach)
            deviance = max(2 * (late * (log_excess - reach) - late + expected), 0.0)
            doubt = 1 + ((0.3 * reach) ** 2 + (0.003 * slope) ** 2) * expected / self._slo_violations_per_burst
            fit -= 0.5 * math.log(doubt) + 3 * math.log1p(deviance / (5 * self._slo_violations_per_burst * doubt))
        return fit

    def _slow_ops_per_latency_spike(self) -> float:
        """Estimate how many operations miss the SLO in a typical latency spike, at request rates near the capacity.

        If SLO violations come in random bursts of n, their count in a time period has a variance of n times its mean.
        So the estimate is the variance-to-mean ratio. It is computed for periods of one and of
        five seconds, and the larger result is used, because a spike can last longer than a second.
        """
        near = [step for step in self.steps if 1 / 20 < self.fraction_of_slo_budget_used(step) < 3]
        sizes = [_burstiness_of_slo_violations(near, seconds) for seconds in (1, 5)]
        # Otherwise one long burst would void all other steps.
        longest = 20 * self.allowed_fraction * self.steps[-1].rate
        return min(max(sizes), max(longest, _DEFAULT_SLOW_OPS_PER_STALL)) or _DEFAULT_SLOW_OPS_PER_STALL


def _burstiness_of_slo_violations(steps: Sequence[MeasurementsAtTargetRate], seconds: int) -> float:
    """Measure how bursty SLO misses are, as the variance-to-mean ratio of their counts per period of ``seconds``.

    Independent misses give 1. Return 0 if there are too few periods, or no misses.
    """
    squares = mean = 0.0
    freedom = 0
    for step in steps:
        late, operations = (
            list(_sum_per_period(step.slo_violations_per_second, seconds)),
            list(_sum_per_period(step.operations_per_second, seconds)),
        )
        if len(late) < 2:
            continue
        share = sum(late) / max(sum(operations), 1)
        squares += sum((part - share * whole) ** 2 for part, whole in zip(late, operations, strict=True))
        mean += sum(late) / len(late) * (len(late) - 1)
        freedom += len(late) - 1
    return max(squares / mean, 1.0) if freedom >= 4 and mean else 0.0


def _evenly_spaced_values(start: float, end: float, distance: float) -> list[float]:
    return [start + distance * position for position in range(math.ceil((end - start) / distance))]


def _sum_per_period(counts: Sequence[int], seconds: int) -> Iterator[int]:
    """Sum per-second counts in blocks of ``seconds``. An incomplete last block is dropped."""
    return (sum(counts[end - seconds : end]) for end in range(seconds, len(counts) + 1, seconds))


def _interpolate(at: float, positions: Sequence[float], values: Sequence[float]) -> float:
    """Interpolate linearly between points in ascending order. Outside their range, return the first or last value."""
    after = next((index for index, position in enumerate(positions) if position >= at), len(positions))
    if after in (0, len(positions)):
        return values[min(after, len(positions) - 1)]
    part = (at - positions[after - 1]) / (positions[after] - positions[after - 1])
    return values[after - 1] + part * (values[after] - values[after - 1])
