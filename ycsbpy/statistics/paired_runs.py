"""Compares two sides that were measured in independent pairs, with a paired t-interval on the log ratios."""

import math
from statistics import fmean, stdev
from typing import TYPE_CHECKING

from ycsbpy.statistics.comparison import MetricChange, PerformanceVerdict
from ycsbpy.statistics.student_t import critical_value

if TYPE_CHECKING:
    from collections.abc import Sequence

MIN_PAIRS = 5


def compare_pairs(
    pairs: Sequence[tuple[float, float]],
    level: float,
    *,
    more_is_faster: bool,
    margin: float,
    resolution: float = 0.0,
    second_measure: Sequence[tuple[float, float]] = (),
) -> MetricChange:
    """Compare a metric at the significance ``level``. Each pair has the logarithms of the old and the new value.

    A change that is proven to be within ``margin`` counts as none. Too few pairs prove nothing.

    - ``resolution``: the relative step between the values, so that equally rounded pairs do not seem free of noise.
    - ``second_measure``: the same pairs, measured in another way. The interval covers both, so both must agree.
    """
    old, new = (math.exp(fmean(side)) for side in zip(*pairs, strict=True))
    if len(pairs) < MIN_PAIRS:
        return MetricChange(old, new, -1.0, math.inf, math.inf, PerformanceVerdict.UNKNOWN)
    ends, spreads = list[float](), []
    for measure in filter(None, (pairs, second_measure)):
        differences = [after - before for before, after in measure]
        spreads.append(max(stdev(differences), resolution))
        half_width = half_width_of_mean(differences, level, resolution)
        ends += (math.expm1(fmean(differences) + sign * half_width) for sign in (-1, 1))
    low, high = min(ends), max(ends)
    if low <= 0 <= high:
        verdict = PerformanceVerdict.SAME if max(-low, high) <= margin else PerformanceVerdict.UNKNOWN
    else:
        verdict = PerformanceVerdict.FASTER if (low > 0) == more_is_faster else PerformanceVerdict.SLOWER
    return MetricChange(old, new, low, high, spreads[0] / math.sqrt(2), verdict, level)


def half_width_of_mean(values: Sequence[float], level: float, min_spread: float) -> float:
    """Return half the width of the mean's t-interval. The standard deviation counts as at least ``min_spread``."""
    return critical_value(level, len(values) - 1) * max(stdev(values), min_spread) / math.sqrt(len(values))
