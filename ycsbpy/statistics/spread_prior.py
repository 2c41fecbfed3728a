"""Estimates a test's *noise*, the standard deviation between its repeated runs, from the other tests in a sweep.

A test's own three runs per server are too few to measure its noise. So the tests are pooled on the assumption that most
are similarly noisy, as in a moderated t-test. Outliers are allowed: a noisy test keeps a wide confidence interval,
without widening those of the steady tests.

The Bayesian model has two levels:

- Each test's noise is its expected noise times one of the ``STDDEV_MULTIPLIERS``.
- The sweep has a typical multiplier. One of the ``_DISTRIBUTION_SHAPES`` describes how the tests scatter around it.

The constants were chosen with the simulations in ``test_error_rates.py``.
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

__all__ = ["STDDEV_MULTIPLIERS", "RunToRunStddevPrior", "normalize_log_weights"]


class _NoiseDistributionShape(NamedTuple):
    """One assumption about how much the run-to-run noise differs between the tests of a sweep.

    - ``probability``: the prior probability that this assumption is right.
    - ``outlier_fraction``: the fraction of tests that can be far noisier than the rest.
    - ``log_noise_stddev``: how much the noise differs among the rest, as a standard deviation on a log scale.
    """

    probability: float
    log_noise_stddev: float
    outlier_fraction: float


_LOG_STDDEV_MULTIPLIERS = tuple(step / 4 for step in range(-14, 19))
STDDEV_MULTIPLIERS = tuple(map(math.exp, _LOG_STDDEV_MULTIPLIERS))
_DISTRIBUTION_SHAPES = (
    _NoiseDistributionShape(0.6, 0.15, 0.02),
    _NoiseDistributionShape(0.2, 0.15, 0.25),
    _NoiseDistributionShape(0.2, 0.5, 0.1),
)
_CANDIDATE_NOISE_MODELS = tuple(product(_LOG_STDDEV_MULTIPLIERS, _DISTRIBUTION_SHAPES))
_LOG_NOISE_PRIOR_STDDEV = 0.65
"""How far the actual run-to-run noise may be from the expected noise, as the standard deviation of their log ratio.

With this value, the actual noise is between half and twice the expected noise in about two of three cases.
"""
_OUTLIER_LOG_NOISE_STDDEV = 1.0


class RunToRunStddevPrior:
    """The prior distribution of a test's run-to-run standard deviation, learned from the other tests in a sweep."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Build the prior. ``rows`` has, for each test, the likelihood of its runs at each noise level in
        ``STDDEV_MULTIPLIERS``."""
        self._evidence = [
            [math.log(_dot_product(row, each)) for each in _candidate_noise_distributions()] for row in rows
        ]
        # More noise than expected shifts the prior at once. Less noise does not, because runs may agree by chance.
        centre = max(0.0, median_high([_LOG_STDDEV_MULTIPLIERS[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.probability) + _normal_log_density(typical, centre, _LOG_NOISE_PRIOR_STDDEV)
            for typical, shape in _CANDIDATE_NOISE_MODELS
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def probabilities_excluding_tests(self, indexes: Collection[int]) -> list[float]:
        """Return the prior probability of each run-to-run noise level in ``STDDEV_MULTIPLIERS``.

        The prior is learned from all tests of the sweep except those at ``indexes``. Pass the tests that are being
        compared. The comparison itself uses their runs, which would otherwise count twice.
        """
        terms = zip(self._total, *(self._evidence[index] for index in indexes), strict=True)
        weights = normalize_log_weights(total - sum(excluded) for total, *excluded in terms)
        return [_dot_product(weights, of_factor) for of_factor in zip(*_candidate_noise_distributions(), strict=True)]


def normalize_log_weights(log_weights: Iterable[float]) -> list[float]:
    """Turn the logarithms of weights into probabilities whose sum is 1."""
    logarithms = list(log_weights)
    largest = max(logarithms)
    weights = [math.exp(each - largest) for each in logarithms]
    total = sum(weights)
    return [weight / total for weight in weights]


@cache
def _candidate_noise_distributions() -> list[list[float]]:
    """Return a table of how much run-to-run noise each of the ``_CANDIDATE_NOISE_MODELS`` predicts.

    Entry ``[m][i]`` is the probability, under model ``m``, that a test is ``STDDEV_MULTIPLIERS[i]`` times as noisy as
    expected.
    """
    distributions = []
    for typical, shape in _CANDIDATE_NOISE_MODELS:
        ordinary = normalize_log_weights(
            _normal_log_density(at, typical, shape.log_noise_stddev) for at in _LOG_STDDEV_MULTIPLIERS
        )
        outlier = normalize_log_weights(
            _normal_log_density(at, max(typical, 0), _OUTLIER_LOG_NOISE_STDDEV) for at in _LOG_STDDEV_MULTIPLIERS
        )
        shares = (1 - shape.outlier_fraction, shape.outlier_fraction)
        distributions.append([_dot_product(shares, pair) for pair in zip(ordinary, outlier, strict=True)])
    return distributions


def _normal_log_density(value: float, mean: float, deviation: float) -> float:
    return -(((value - mean) / deviation) ** 2) / 2


def _dot_product(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second)))
