"""Finds the steps in a series of runs: the places where a metric moves to another level, and stays there.

1. An optimal partition proposes the places (Fearnhead and Rigaill, 2019). No single run can cost more than a fixed
   amount, so an outlier proposes nothing.
2. A t-test between the neighbouring levels removes each step that chance could explain. Only this test spends the
   error budget.

All values are natural logarithms. ``bench/bench_history.py`` counts the false and the misplaced steps.
"""

import math
from itertools import pairwise
from statistics import fmean, median
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.statistics.student_t import critical_value

if TYPE_CHECKING:
    from collections.abc import Sequence

MIN_RUNS_PER_LEVEL = 3
_MIN_NOISE = 0.002
_MEDIAN_DIFFERENCE_IN_STDDEVS = 0.954
"""The median distance between two normal values."""
_MAX_COST_OF_RUN = 8.0
_MAX_CANDIDATE_LEVELS = 200
_OUTLIER_IN_STDDEVS = 4.0
_NEARBY_RUNS = 15
_MAX_CORRELATION = 0.6
_MAX_DEGREES_OF_FREEDOM = 100
"""More would hardly change a critical value, and take longer to compute."""


class LevelShift(NamedTuple):
    """A step in a series.

    - ``position``: the index of the first value on the new level.
    - ``before``, ``after``: the levels, without outliers.
    - ``margin``: half the width of the 95 % interval of their difference.
    """

    position: int
    before: float
    after: float
    margin: float


class _Level(NamedTuple):
    """The mean of the runs between two steps, and each run's distance from it. Outliers are left out."""

    mean: float
    residuals: list[float]

    @classmethod
    def fit(cls, values: Sequence[float], noise: float) -> _Level:
        middle = median(values)
        distances = [abs(value - middle) for value in values]
        limit = _OUTLIER_IN_STDDEVS * max(noise, 1.48 * median(distances))  # a level may be noisier than the others
        usual = [value for value, distance in zip(values, distances, strict=True) if distance <= limit]
        mean = fmean(usual)
        return cls(mean, [value - mean for value in usual])

    def variance_of_mean(self, least_variance: float) -> float:
        runs = len(self.residuals)
        own_variance = sum(each**2 for each in self.residuals) / max(runs - 1, 1)
        return max(own_variance, least_variance) / runs


def find_steps(values: Sequence[float], level: float) -> list[LevelShift]:
    """Return the steps in a series of logarithms. Without a true step, any is found with the probability ``level``."""
    if len(values) < 2 * MIN_RUNS_PER_LEVEL:
        return []
    noise = _estimate_noise(values)
    places = _propose_places(values, noise)
    level_of_place = level / len(values)
    while places:
        tested = _test_places(values, places, noise, level_of_place)
        # Removing a step changes the levels of its neighbours, so these are tested again first.
        strengths = [math.inf, *(strength for _, strength in tested), math.inf]
        kept = [
            place
            for at, place in enumerate(places, 1)
            if strengths[at] >= 1 or strengths[at] >= strengths[at - 1] or strengths[at] > strengths[at + 1]
        ]
        if kept == places:
            return [shift for shift, _ in tested]
        places = kept
    return []


def _estimate_noise(values: Sequence[float]) -> float:
    """Estimate the standard deviation of a run from neighbouring runs, which a few steps or outliers hardly change."""
    differences = [abs(later - earlier) for earlier, later in pairwise(values)] or [0.0]
    return max(median(differences) / _MEDIAN_DIFFERENCE_IN_STDDEVS, _MIN_NOISE)


def _propose_places(values: Sequence[float], noise: float) -> list[int]:
    """Return where the cheapest path through the candidate levels changes its level."""
    levels, noise = _list_candidate_levels(values, noise)
    cost_of_step = 2 * math.log(len(values)) + 3
    costs = [0.0] * len(levels)
    starts = [0] * len(levels)  # where the cheapest path to each level has entered it
    last_step_before = []
    for index, value in enumerate(values):
        cheapest = min(costs)
        last_step_before.append(starts[costs.index(cheapest)])
        for at, level in enumerate(levels):
            if costs[at] > cheapest + cost_of_step:
                costs[at], starts[at] = cheapest + cost_of_step, index
            costs[at] += min(((value - level) / noise) ** 2, _MAX_COST_OF_RUN)
    places = []
    place = starts[costs.index(min(costs))]
    while place:
        places.append(place)
        place = last_step_before[place]
    return places[::-1]


def _list_candidate_levels(values: Sequence[float], noise: float) -> tuple[list[float], float]:
    """Return the points of a grid that are near any value, and the noise, which grows if the grid must be coarser."""
    while len(points := {round(2 * value / noise) for value in values}) > _MAX_CANDIDATE_LEVELS:
        noise *= 1.5
    return [point * noise / 2 for point in sorted(points)], noise


def _test_places(
    values: Sequence[float], places: Sequence[int], noise: float, level: float
) -> list[tuple[LevelShift, float]]:
    """Return the step at each place with its strength, which is at least 1 if the step is significant."""
    levels = [_Level.fit(values[start:end], noise) for start, end in pairwise([0, *places, len(values)])]
    residuals = [residual for each in levels for residual in each.residuals]
    freedom = max(len(residuals) - len(levels), 1)
    variance = max(sum(each**2 for each in residuals) / freedom, _MIN_NOISE**2)
    freedom = min(freedom, _MAX_DEGREES_OF_FREEDOM)
    inflation = _variance_inflation(residuals)
    tested = []
    for place, (old, new) in zip(places, pairwise(levels), strict=True):
        # Where runs are noisier than elsewhere, a few of them can agree by chance.
        sides = (old, values[max(place - _NEARBY_RUNS, 0) : place]), (new, values[place : place + _NEARBY_RUNS])
        variances = (side.variance_of_mean(max(variance, _estimate_noise(nearby) ** 2)) for side, nearby in sides)
        error = math.sqrt(inflation * sum(variances))
        strength = abs(new.mean - old.mean) / (error * critical_value(level, freedom))
        if min(len(old.residuals), len(new.residuals)) < MIN_RUNS_PER_LEVEL:
            strength /= 1 + strength  # below 1, but in the same order
        tested.append((LevelShift(place, old.mean, new.mean, error * critical_value(0.05, freedom)), strength))
    return tested


def _variance_inflation(residuals: Sequence[float]) -> float:
    """Return the factor by which the variance of a mean grows because neighbouring runs resemble each other."""
    squares = sum(each**2 for each in residuals) or 1.0
    correlation = sum(one * other for one, other in pairwise(residuals)) / squares
    correlation = min(max(correlation, 0.0), _MAX_CORRELATION)
    return (1 + correlation) / (1 - correlation)
