"""Estimates how far a per-second metric, such as the throughput, moves by chance alone.

Neighbouring seconds are correlated, so a mean over a minute is far less certain than 60 independent values would be.
The seconds are therefore modelled as a first-order autoregressive process. ``bench/bench_impacts.py`` counts the false
alarms and the misses.
"""

import math
from dataclasses import dataclass
from statistics import fmean
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

MIN_SECONDS_FOR_NOISE = 5
_STANDARD_ERRORS = 3.5
"""The width of the margin. It is wide because one table makes about ten comparisons."""
_MAX_CORRELATION = 0.9


@dataclass(frozen=True, slots=True)
class Noise:
    """The variance of a metric over a number of steady ``seconds``, and the correlation between neighbouring ones."""

    seconds: int
    variance: float = math.inf
    correlation: float = 0.0

    @classmethod
    def of(cls, values: Sequence[float]) -> Noise:
        """Estimate the noise from one value for each second. With too few values, the variance is infinite."""
        if (count := len(values)) < MIN_SECONDS_FOR_NOISE:
            return cls(max(1, count))
        mean = fmean(values)
        deviations = [value - mean for value in values]
        variance, *covariances = (
            sum(one * other for one, other in zip(deviations, deviations[lag:], strict=False)) / count
            for lag in range(4)
        )
        # Jitter from second to second hides a slow wander at lag 1, but less so at longer lags.
        seen = max(max(0.0, each / (variance or 1)) ** (1 / lag) for lag, each in enumerate(covariances, 1))
        # A short series shows too little of its correlation and of its variance.
        correlation = min(_MAX_CORRELATION, seen + (2 + 3 * seen) / count)
        return cls(count, variance / (1 - _variance_share_of_mean(correlation, count)), correlation)

    def margin(self, seconds: int, worst_of_seconds: int = 0) -> float:
        """Return how far a mean over ``seconds`` may differ by chance from the mean of the steady seconds.

        If the stretch was picked as the worst of a longer period, pass that period's length as ``worst_of_seconds``.
        """
        share = sum(_variance_share_of_mean(self.correlation, count) for count in (seconds, self.seconds))
        tries = max(1.0, worst_of_seconds / seconds)
        return math.sqrt((_STANDARD_ERRORS**2 + 2 * math.log(tries)) * self.variance * share)


def _variance_share_of_mean(correlation: float, count: int) -> float:
    """Return the variance of a mean of ``count`` consecutive values, as a fraction of one value's variance."""
    edges = 2 * correlation * (1 - correlation**count) / (count * (1 - correlation) ** 2)
    return ((1 + correlation) / (1 - correlation) - edges) / count
