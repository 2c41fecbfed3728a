"""Estimates a benchmark's *noise*: the standard deviation of its results between repeated runs.

Three runs are too few to measure noise. But when many benchmarks run in one session, most are similarly noisy, so their
data can be pooled, as in a moderated t-test. An unusually noisy benchmark still gets a wide confidence interval,
without widening the others.

The method is Bayesian:

1. The fluctuation within each run gives a first guess of a benchmark's noise.
2. The true noise is that guess times an unknown factor, one of ``STDDEV_MULTIPLIERS``.
3. The other benchmarks show which factors are probable.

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
    """A hypothesis about how alike benchmarks are in their repeatability, such as "nearly all are equally noisy".

    - ``prior_probability``: the probability of the hypothesis before any results are seen.
    - ``outlier_fraction``: the fraction of benchmarks that can be far noisier than the rest.
    - ``log_noise_stddev``: how much the rest differ from each other, on a log scale (0.15 is about 15 %).
    """

    prior_probability: float
    log_noise_stddev: float
    outlier_fraction: float


_LN_OF_STDDEV_MULTIPLIERS = tuple(step / 4 for step in range(-14, 19))
STDDEV_MULTIPLIERS = tuple(map(math.exp, _LN_OF_STDDEV_MULTIPLIERS))
_DISTRIBUTION_SHAPES = (
    _NoiseDistributionShape(0.6, 0.15, 0.02),
    _NoiseDistributionShape(0.2, 0.15, 0.25),
    _NoiseDistributionShape(0.2, 0.5, 0.1),
)
_CANDIDATE_NOISE_MODELS = tuple(product(_LN_OF_STDDEV_MULTIPLIERS, _DISTRIBUTION_SHAPES))
_LOGNORMAL_PRIOR_SIGMA = 0.65
"""How far the actual run-to-run noise may be from the expected noise, as the standard deviation of their log ratio.

With this value, the actual noise is between half and twice the expected noise in about two of three cases.
"""
_LOGNORMAL_SIGMA_FOR_OUTLIERS = 1.0


class RunToRunStddevPrior:
    """A Bayesian prior for how much a benchmark's result varies between runs, learned from other benchmarks in the same
    session."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Learn from several benchmarks how much results typically vary between runs.

        ``rows[b][i]`` is the likelihood of benchmark ``b``'s results if its noise level is ``STDDEV_MULTIPLIERS[i]``.
        """
        self._evidence = [
            [math.log(_dot_product(row, each)) for each in _candidate_noise_distributions()] for row in rows
        ]
        # More noise than expected shifts the prior at once. Less noise does not, because runs may agree by chance.
        centre = max(0.0, median_high([_LN_OF_STDDEV_MULTIPLIERS[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.prior_probability) + _normal_log_density(typical, centre, _LOGNORMAL_PRIOR_SIGMA)
            for typical, shape in _CANDIDATE_NOISE_MODELS
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def predict_from_other_benchmarks(self, indexes: Collection[int]) -> list[float]:
        """Predict how noisy the benchmarks at ``indexes`` are, using only the results of the other benchmarks.

        Return one probability for each noise level in ``STDDEV_MULTIPLIERS``. The benchmarks' own results are excluded
        because the caller adds them afterwards, and they must not count twice.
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
    """Precompute the probability distribution of a benchmark's run-to-run noise under each hypothesis.

    The result has a row for each hypothesis in ``_CANDIDATE_NOISE_MODELS``, and a column for each noise level in
    ``STDDEV_MULTIPLIERS``. Each row sums to 1.
    """
    distributions = []
    for typical, shape in _CANDIDATE_NOISE_MODELS:
        ordinary = normalize_log_weights(
            _normal_log_density(at, typical, shape.log_noise_stddev) for at in _LN_OF_STDDEV_MULTIPLIERS
        )
        outlier = normalize_log_weights(
            _normal_log_density(at, max(typical, 0), _LOGNORMAL_SIGMA_FOR_OUTLIERS) for at in _LN_OF_STDDEV_MULTIPLIERS
        )
        shares = (1 - shape.outlier_fraction, shape.outlier_fraction)
        distributions.append([_dot_product(shares, pair) for pair in zip(ordinary, outlier, strict=True)])
    return distributions


def _normal_log_density(value: float, mean: float, deviation: float) -> float:
    return -(((value - mean) / deviation) ** 2) / 2


def _dot_product(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second)))
