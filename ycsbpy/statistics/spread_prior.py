"""Estimates a benchmark's *noise*: the standard deviation of its results between repeated runs.

Three runs are too few to measure noise. But benchmarks that are run together tend to be similarly noisy, so their data
is pooled, as in a moderated t-test:

1. Each benchmark's noise is first guessed from the fluctuation within its runs, say 2 %.
2. The other benchmarks show how good such guesses are. Suppose that their repeated runs differed twice as much as
   guessed.
3. This benchmark's guess is then corrected by a similar factor, towards 4 %.

A single very noisy benchmark is treated as an outlier, and does not inflate the estimates for the others.

The constants were chosen with the simulations in ``test_error_rates.py``.
"""

import math
from functools import cache
from itertools import product
from operator import mul
from statistics import median_high
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence


class _RunToRunNoiseModel(NamedTuple):
    """One hypothesis about how run-to-run noise differs among benchmarks. Several hypotheses are tested against the
    results.

    - ``prior_probability``: the probability of this hypothesis before any results are seen.
    - ``lognormal_sigma``: how much the noise differs among ordinary benchmarks (0.15 is about 15 %).
    - ``outlier_fraction``: the fraction of benchmarks that can be far noisier.
    """

    prior_probability: float
    lognormal_sigma: float
    outlier_fraction: float


_LN_OF_STDDEV_MULTIPLIERS = tuple(step / 4 for step in range(-14, 19))
STDDEV_MULTIPLIERS_TO_TRY = tuple(map(math.exp, _LN_OF_STDDEV_MULTIPLIERS))
_NOISE_DISTRIBUTION_SHAPES = (
    _RunToRunNoiseModel(0.6, 0.15, 0.02),
    _RunToRunNoiseModel(0.2, 0.15, 0.25),
    _RunToRunNoiseModel(0.2, 0.5, 0.1),
)
_RUN_TO_RUN_NOISE_MODELS = tuple(product(_LN_OF_STDDEV_MULTIPLIERS, _NOISE_DISTRIBUTION_SHAPES))
_SIGMA_OF_LOGNORMAL_PRIOR = 0.65
"""The width (sigma) of the log-normal prior for a benchmark's run-to-run noise.

With 0.65, the true noise is between half and twice the expected noise in about two of three cases.
"""
_LOGNORMAL_SIGMA_FOR_OUTLIERS = 1.0


class RunToRunStddevPrior:
    """Predicts how much a benchmark's result varies between runs, from the variation seen in other benchmarks."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Learn from several benchmarks how much results typically vary between runs.

        ``rows[b][n]`` is the likelihood of benchmark ``b``'s results, if its standard deviation is
        ``STDDEV_MULTIPLIERS_TO_TRY[n]`` times the expected one.
        """
        self._evidence = [
            [math.log(_dot_product(row, each)) for each in _run_to_run_noise_distributions()] for row in rows
        ]
        # More noise than expected shifts the prior at once. Less noise does not, because runs may agree by chance.
        centre = max(0.0, median_high([_LN_OF_STDDEV_MULTIPLIERS[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.prior_probability) + _normal_log_density(typical, centre, _SIGMA_OF_LOGNORMAL_PRIOR)
            for typical, shape in _RUN_TO_RUN_NOISE_MODELS
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def prior_probabilities(self, excluded_benchmarks: Collection[int]) -> list[float]:
        """Return the probability of each run-to-run noise level in ``STDDEV_MULTIPLIERS_TO_TRY``.

        ``excluded_benchmarks`` are indexes into the list passed to the constructor. The result serves as a Bayesian
        prior for those benchmarks, so their own runs are left out to avoid counting them twice.
        """
        terms = zip(self._total, *(self._evidence[index] for index in excluded_benchmarks), strict=True)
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
    """Return the probability distribution of run-to-run noise under each of the ``_RUN_TO_RUN_NOISE_MODELS``.

    ``result[m][n]`` is the probability, under model ``m``, that a benchmark is ``STDDEV_MULTIPLIERS_TO_TRY[n]`` times
    as noisy as expected.
    """
    distributions = []
    for typical, shape in _RUN_TO_RUN_NOISE_MODELS:
        ordinary = normalize_log_weights(
            _normal_log_density(at, typical, shape.lognormal_sigma) for at in _LN_OF_STDDEV_MULTIPLIERS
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
    return float(sum(map(mul, first, second, strict=True)))
