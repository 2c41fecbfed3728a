"""Tests whether two sets of runs differ in a share, such as that of failures, or in an amount per operation.

Conflicts and misses come in bursts, and their rate differs from run to run, so the operations are no independent
samples. Chance therefore also includes the spread between the blocks of a run, and between runs.
"""

import math
from statistics import fmean, variance
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.merge_rules import Ratio

_MIN_Z_SCORE = 4
_RUN_TO_RUN_STDDEV = 0.15
"""By how much a share of failures or misses is assumed to vary between equal runs, relative to that share."""
_BURST_LENGTH = 20
"""How many failures or misses are assumed to have one cause."""


def pooled_ratio(runs: Sequence[Ratio]) -> float:
    """Return the ratio of all runs together."""
    return sum(run.part for run in runs) / max(1, _size(runs))


def variance_of_blocks(blocks: Sequence[Ratio]) -> float:
    """Estimate the variance of a run's ratio from its consecutive blocks."""
    if len(blocks) < 2 or not _size(blocks):
        return 0.0
    usual = pooled_ratio(blocks)
    squares = sum((block.part - usual * block.whole) ** 2 for block in blocks)
    return squares * len(blocks) / (len(blocks) - 1) / _size(blocks) ** 2


def unequal_shortfalls(first: Sequence[Ratio], second: Sequence[Ratio], tolerance: float) -> bool:
    """Whether the shares of undone work differ by more than the tolerance, and by more than chance explains.

    Only the side with the lower share shows the spread. Otherwise an outage, or one broken run, would excuse itself.
    """
    lower, higher = sorted((first, second), key=pooled_ratio)
    low = pooled_ratio(lower)
    high = pooled_ratio(higher)
    middle = (low + high) / 2
    assumed = (_RUN_TO_RUN_STDDEV * middle * (1 - middle)) ** 2
    assumed += fmean(run.block_variance for run in lower)
    by_runs = max(assumed, _variance_of_run(lower)) * (1 / len(first) + 1 / len(second))
    pooled = pooled_ratio([*first, *second])
    by_operations = max(pooled * (1 - pooled), _BURST_LENGTH * low * (1 - low)) * (1 / _size(first) + 1 / _size(second))
    return _is_proven(high - low, tolerance, by_runs + by_operations)


def unequal_amounts(first: Sequence[Ratio], second: Sequence[Ratio], tolerance: float, factor: float) -> bool:
    """Whether the amounts per operation differ by more than the tolerance, the factor, and what chance explains.

    Only the side with the larger amount shows the spread. Its abandoned attempts count as whole operations.
    """
    smaller, larger = sorted((first, second), key=pooled_ratio)
    larger = [run._replace(whole=run.whole + run.abandoned) for run in larger]
    low = pooled_ratio(smaller)
    high = pooled_ratio(larger)
    by_runs = _variance_of_run(larger) * (1 / len(first) + 1 / len(second))
    # The amounts of single operations are not recorded. They are assumed to vary by as much as their mean.
    by_operations = pooled_ratio([*smaller, *larger]) ** 2 * (1 / _size(first) + 1 / _size(second))
    return high > factor * low and _is_proven(high - low, tolerance, by_runs + by_operations)


def unequal_mix(first: Sequence[Ratio], second: Sequence[Ratio], tolerance: float) -> bool:
    """Whether the shares of a kind of operation differ by more than the tolerance, and by more than chance explains."""
    pooled = pooled_ratio([*first, *second])
    by_runs = sum(_variance_of_run(side) / len(side) for side in (first, second))
    by_operations = pooled * (1 - pooled) * (1 / _size(first) + 1 / _size(second))
    return _is_proven(abs(pooled_ratio(first) - pooled_ratio(second)), tolerance, max(by_runs, by_operations))


def _size(runs: Sequence[Ratio]) -> int:
    return sum(run.whole for run in runs)


def _variance_of_run(runs: Sequence[Ratio]) -> float:
    """Return the observed variance of one run's ratio: between its blocks, or between the runs if that is larger."""
    between = variance(run.part / run.whole for run in runs) if len(runs) > 1 else 0.0
    return max(between, fmean(run.block_variance for run in runs))


def _is_proven(difference: float, tolerance: float, by_chance: float) -> bool:
    return difference > max(tolerance, _MIN_Z_SCORE * math.sqrt(abs(by_chance)))
