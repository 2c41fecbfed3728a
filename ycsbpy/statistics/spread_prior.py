"""Lets the rows of a report share what they know about the spread between runs.

Three runs of each server say little about one row's spread, but the rows together say much if they are alike. A
moderated t-test assumes that they are. This hierarchical model also weighs that they are not, so that one noisy test
neither gets the narrow interval of the steady ones nor hides a change in them.

A row's spread is its expected spread times one of the ``FACTORS``. A *hypothesis* says how these factors are
distributed over the rows: it is a typical factor with one of the ``_SHAPES``. ``test_error_rates.py`` has the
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

__all__ = ["FACTORS", "SpreadPrior", "probabilities"]


class _Shape(NamedTuple):
    """How much the rows differ. ``deviation`` is the standard deviation of the logarithms of the ordinary rows'
    factors. The factor of an outlier can be far larger."""

    probability: float
    deviation: float
    outlier_share: float


_LOG_FACTORS = tuple(step / 4 for step in range(-14, 19))
FACTORS = tuple(map(math.exp, _LOG_FACTORS))
_SHAPES = (_Shape(0.6, 0.15, 0.02), _Shape(0.2, 0.15, 0.25), _Shape(0.2, 0.5, 0.1))
_HYPOTHESES = tuple(product(_LOG_FACTORS, _SHAPES))
_TYPICAL_DEVIATION = 0.65
"""Before any run, the typical factor is between a half and two in about two cases of three."""
_OUTLIER_DEVIATION = 1.0


class SpreadPrior:
    """The probabilities of the ``FACTORS`` for a row, given the other rows."""

    def __init__(self, rows: Sequence[Sequence[float]]) -> None:
        """Each row has the likelihood of its runs for each factor."""
        self._evidence = [[math.log(_dot(row, each)) for each in _distributions()] for row in rows]
        # Runs that differ more than expected are believed at once. Runs that agree may do so by chance.
        centre = max(0.0, median_high([_LOG_FACTORS[row.index(max(row))] for row in rows] or [0.0]))
        assumed = [
            math.log(shape.probability) + _log_density(typical, centre, _TYPICAL_DEVIATION)
            for typical, shape in _HYPOTHESES
        ]
        self._total = [sum(terms) for terms in zip(assumed, *self._evidence, strict=True)]

    def without(self, indexes: Collection[int]) -> list[float]:
        """The prior for a comparison of the rows at these indexes, whose own runs must not count twice."""
        terms = zip(self._total, *(self._evidence[index] for index in indexes), strict=True)
        weights = probabilities(total - sum(own) for total, *own in terms)
        return [_dot(weights, of_factor) for of_factor in zip(*_distributions(), strict=True)]


def probabilities(log_weights: Iterable[float]) -> list[float]:
    """Turn the logarithms of weights into probabilities whose sum is 1."""
    logarithms = list(log_weights)
    largest = max(logarithms)
    weights = [math.exp(each - largest) for each in logarithms]
    total = sum(weights)
    return [weight / total for weight in weights]


@cache
def _distributions() -> list[list[float]]:
    """For each hypothesis, the probability of each factor."""
    distributions = []
    for typical, shape in _HYPOTHESES:
        ordinary = probabilities(_log_density(at, typical, shape.deviation) for at in _LOG_FACTORS)
        outlier = probabilities(_log_density(at, max(typical, 0), _OUTLIER_DEVIATION) for at in _LOG_FACTORS)
        shares = (1 - shape.outlier_share, shape.outlier_share)
        distributions.append([_dot(shares, pair) for pair in zip(ordinary, outlier, strict=True)])
    return distributions


def _log_density(value: float, mean: float, deviation: float) -> float:
    return -(((value - mean) / deviation) ** 2) / 2


def _dot(first: Sequence[float], second: Sequence[float]) -> float:
    return float(sum(map(mul, first, second)))
