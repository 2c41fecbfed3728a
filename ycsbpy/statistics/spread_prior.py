"""Estimates how much repeated runs of one test vary, with the help of the other tests in a sweep.

Three runs per server reveal little about a test's run-to-run standard deviation, its *spread*. Pooling many tests helps
if they are similarly noisy, as a moderated t-test assumes. This hierarchical prior also allows for outliers. A noisy
test therefore keeps a wide confidence interval, without widening the intervals of the steady tests.

A test's spread is its expected spread times one of the ``SPREAD_FACTORS``. A *hypothesis* is a distribution of these
factors over the tests: a typical factor with one of the ``_DISTRIBUTION_SHAPES``. The constants were chosen with the
simulations in ``test_error_rates.py``.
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
    """One assumption about how much the run-to-run noise differs between the tests of a sweep.

    ``probability`` is the prior probability of the assumption. ``deviation`` is the standard deviation of log(noise)
    among ordinary tests. ``outlier_fraction`` is the fraction of tests that can be far noisier.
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
"""How far the actual run-to-run noise may be from the expected noise, as the standard deviation of their log ratio.

With this value, the actual noise is between half and twice the expected noise in about two of three cases.
"""
_OUTLIER_LOG_FACTOR_STDDEV = 1.0


class SpreadPrior:
    """The prior distribution of a test's run-to-run standard deviation, learned from the other tests in a sweep."""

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
    """Return a probability distribution of the run-to-run noise for each model in ``_HYPOTHESES``.

    Each distribution has a probability for every ratio of actual to expected noise in ``SPREAD_FACTORS``.
    """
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
