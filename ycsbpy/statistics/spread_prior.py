"""Estimates a benchmark's *noise*: the standard deviation of its results between repeated runs.

Three runs are too few to measure noise. But benchmarks that are run together are mostly similarly noisy, so their data
can be pooled, as in a moderated t-test. An unusually noisy benchmark still gets a wide confidence interval, without
widening the others.

For example, suppose that the fluctuation within a run suggests 2 % noise. If the other benchmarks turned out twice as
noisy as their fluctuation suggested, the estimate moves towards 4 %. ``STDDEV_SCALE_CANDIDATES`` lists the correction
factors that are considered.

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

__all__ = ["STDDEV_SCALE_CANDIDATES", "RunToRunStddevPrior", "normalize_log_weights"]


class _RunToRunNoiseModel(NamedTuple):
    """The parameters of a statistical model in which most benchmarks are similarly noisy, and a few are outliers.

    - ``prior_probability``: the weight of this model among the alternatives, before any results are seen.
    - ``outlier_fraction``: the fraction of benchmarks that can be far noisier than the rest.
    - ``log_noise_stddev``: how much the noise differs among the rest, on a log scale (0.15 is about 15 %).
    """

    prior_probability: float
    log_noise_stddev: float
    outlier_fraction: float


_LN_STDDEV_SCALE_CANDIDATES = tuple(step / 4 for step in range(-14, 19))
STDDEV_SCALE_CANDIDATES = tuple(map(math.exp, _LN_STDDEV_SCALE_CANDIDATES))
_DISTRIBUTION_SHAPES = (
    _RunToRunNoiseModel(0.6, 0.15, 0.02),
    _RunToRunNoiseModel(0.2, 0.15, 0.25),
    _RunToRunNoiseModel(0.2, 0.5, 0.1),
)
_CANDIDATE_NOISE_MODELS = tuple(product(_LN_STDDEV_SCALE_CANDIDATES, _DISTRIBUTION_SHAPES))
_STDDEV_PRIOR_LOGNORMAL_SIGMA = 0.65
"""The uncertainty of the initial guess of how much results vary between runs, as a log-normal sigma.

0.65 means that the guess is right to within a factor of two in about two of three cases.
"""
_LOGNORMAL_SIGMA_FOR_OUTLIERS = 1.0


class RunToRunStddevPrior:
    """Predicts how much a benchmark's result varies between runs, from the variation seen in other benchmarks."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Learn from several benchmarks how much results typically vary between runs.

        ``rows`` is a table of likelihoods, with a row per benchmark and a column per candidate noise level
        (``STDDEV_SCALE_CANDIDATES``). A high value means that the level fits that benchmark's results well.
        """
        self._evidence = [
            [math.log(_dot_product(row, each)) for each in _run_to_run_noise_distributions()] for row in rows
        ]
        # More noise than expected shifts the prior at once. Less noise does not, because runs may agree by chance.
        centre = max(0.0, median_high([_LN_STDDEV_SCALE_CANDIDATES[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.prior_probability) + _normal_log_density(typical, centre, _STDDEV_PRIOR_LOGNORMAL_SIGMA)
            for typical, shape in _CANDIDATE_NOISE_MODELS
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def stddev_prior_from_other_benchmarks(self, indexes: Collection[int]) -> list[float]:
        """Predict how noisy the benchmarks at ``indexes`` are, using only the results of the other benchmarks.

        Return one probability for each noise level in ``STDDEV_SCALE_CANDIDATES``. This serves as a Bayesian prior for
        those benchmarks, and so must not depend on their own results.
        """
        terms = zip(self._total, *(self._evidence[index] for index in indexes), strict=True)
        weights = normalize_log_weights(total - sum(excluded) for total, *excluded in terms)
        return [_dot_product(weights, of_factor) for of_factor in zip(*_run_to_run_noise_distributions(), strict=True)]


def normalize_log_weights(log_weights: Iterable[float]) -> list[float]:
    """Turn the logarithms of weights into probabilities whose sum is 1."""
    logarithms = list(log_weights)
    largest = max(logarithms)
    weights = [math.exp(each - largest) for each in logarithms]
    total = sum(weights)
    return [weight / total for weight in weights]


@cache
def _run_to_run_noise_distributions() -> list[list[float]]:
    """Precompute a lookup table of how probable each level of run-to-run noise is.

    There is a row for each statistical model in ``_CANDIDATE_NOISE_MODELS``, and a column for each noise level in
    ``STDDEV_SCALE_CANDIDATES``. Each row sums to 1.
    """
    distributions = []
    for typical, shape in _CANDIDATE_NOISE_MODELS:
        ordinary = normalize_log_weights(
            _normal_log_density(at, typical, shape.log_noise_stddev) for at in _LN_STDDEV_SCALE_CANDIDATES
        )
        outlier = normalize_log_weights(
            _normal_log_density(at, max(typical, 0), _LOGNORMAL_SIGMA_FOR_OUTLIERS)
            for at in _LN_STDDEV_SCALE_CANDIDATES
        )
        shares = (1 - shape.outlier_fraction, shape.outlier_fraction)
        distributions.append([_dot_product(shares, pair) for pair in zip(ordinary, outlier, strict=True)])
    return distributions


def _normal_log_density(value: float, mean: float, deviation: float) -> float:
    return -(((value - mean) / deviation) ** 2) / 2


def _dot_product(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second)))
