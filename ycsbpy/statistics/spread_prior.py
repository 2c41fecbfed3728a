"""A hierarchical prior for the *spread* (standard deviation) between runs, pooled over the rows of a sweep.

Three runs per server reveal little about one row's spread, but many rows do if they are alike. A moderated t-test
assumes that they are. This model also allows that they are not, so that one noisy test neither gets the narrow interval
of the steady ones nor hides a change in them.

A row's spread is its expected spread times one of the ``SPREAD_FACTORS``. A *hypothesis* is a distribution of these
factors over the rows: a typical factor with one of the ``_DISTRIBUTION_SHAPES``. ``test_error_rates.py`` has the
simulations by which the numbers were chosen.
"""

from __future__ import annotations

import math
from functools import cache
from itertools import product
from operator import mul
from statistics import median_high
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

__all__ = ["SPREAD_FACTORS", "SpreadPrior", "normalize_log_weights"]


class _DistributionShape(NamedTuple):
    """A hypothesis on how much run-to-run noise differs between a sweep's tests, with its prior ``probability``.

    ``deviation`` is the standard deviation of the log noise among ordinary tests. ``outlier_fraction`` is the fraction
    of tests that can be far noisier.
    """

    probability: float
    deviation: float
    outlier_fraction: float


_LOG_FACTORS = tuple(step / 4 for step in range(-14, 19))
SPREAD_FACTORS = tuple(map(math.exp, _LOG_FACTORS))
_DISTRIBUTION_SHAPES = (
    _DistributionShape(0.6, 0.15, 0.02),
    _DistributionShape(0.2, 0.15, 0.25),
    _DistributionShape(0.2, 0.5, 0.1),
)
_HYPOTHESES = tuple(product(_LOG_FACTORS, _DISTRIBUTION_SHAPES))
_TYPICAL_LOG_FACTOR_STDDEV = 0.65
"""The prior standard deviation of log(actual noise / expected noise). The ratio is within 0.5 to 2 in about 2 of 3
cases."""
_OUTLIER_LOG_FACTOR_STDDEV = 1.0


class SpreadPrior:
    """The prior distribution of run-to-run noise for one test (row) of a sweep, learned from its other tests."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Build the prior. ``rows`` has, for each test, the likelihood of its runs at each noise level in
        ``SPREAD_FACTORS``."""
        self._evidence = [[math.log(_dot(row, each)) for each in _factor_distributions_by_hypothesis()] for row in rows]
        # More noise than expected shifts the prior at once. Less noise does not, because runs may agree by chance.
        centre = max(0.0, median_high([_LOG_FACTORS[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.probability) + _log_density(typical, centre, _TYPICAL_LOG_FACTOR_STDDEV)
            for typical, shape in _HYPOTHESES
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def excluding_rows(self, indexes: Collection[int]) -> list[float]:
        """Return the probability of each noise level, as learned from all tests except those at ``indexes``.

        The tests being compared are excluded, so that their runs do not count in both the prior and the likelihood.
        """
        terms = zip(self._total, *(self._evidence[index] for index in indexes), strict=True)
        weights = normalize_log_weights(total - sum(excluded) for total, *excluded in terms)
        return [_dot(weights, of_factor) for of_factor in zip(*_factor_distributions_by_hypothesis(), strict=True)]


def normalize_log_weights(log_weights: Iterable[float]) -> list[float]:
    """Turn the logarithms of weights into probabilities whose sum is 1."""
    logarithms = list(log_weights)
    largest = max(logarithms)
    weights = [math.exp(each - largest) for each in logarithms]
    total = sum(weights)
    return [weight / total for weight in weights]


@cache
def _factor_distributions_by_hypothesis() -> list[list[float]]:
    """Return the probability of each of the ``SPREAD_FACTORS`` under each hypothesis."""
    distributions = []
    for typical, shape in _HYPOTHESES:
        ordinary = normalize_log_weights(_log_density(at, typical, shape.deviation) for at in _LOG_FACTORS)
        outlier = normalize_log_weights(
            _log_density(at, max(typical, 0), _OUTLIER_LOG_FACTOR_STDDEV) for at in _LOG_FACTORS
        )
        shares = (1 - shape.outlier_fraction, shape.outlier_fraction)
        distributions.append([_dot(shares, pair) for pair in zip(ordinary, outlier, strict=True)])
    return distributions


def _log_density(value: float, mean: float, deviation: float) -> float:
    return -(((value - mean) / deviation) ** 2) / 2


def _dot(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second)))
