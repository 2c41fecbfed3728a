"""Removes drift from runs that were made back to back. ``README.md`` explains the method.

A *block* is a set of variants that ran back to back in each round. All its runs of one round are shifted alike, so
their differences stay as they were measured.
"""

from __future__ import annotations

import math
from statistics import fmean, median
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.statistics.comparison import MetricWithUncertainty

    Block = list[list[MetricWithUncertainty]]
    """The runs as ``block[variant][round]``."""

_SMOOTHERS = ((fmean, 2), (median, 4), (fmean, 12), (median, 12))
"""The ways to estimate the drift in a block: an average, and the number of neighbouring blocks that it takes."""
_Z_SCORE_OF_COMMON_NOISE = 2.3
_VARIANCE_RATIO_OF_NOISY_BLOCK = 3


def remove_drift(blocks: Sequence[Block]) -> tuple[list[Block], float]:
    """Return the blocks without their drift, and the fraction of the runs' degrees of freedom that is left.

    The blocks are in the order of execution, and have the same numbers of variants and rounds, at least two of each.
    """
    size, rounds = len(blocks[0]), len(blocks[0][0])
    levels = [_centered([fmean(run.value for run in runs) for runs in zip(*block, strict=True)]) for block in blocks]
    floors = [median(run.error for runs in block for run in runs) ** 2 + 1e-6 for block in blocks]

    def score(variances: Sequence[float]) -> float:  # with logarithms, no noisy block decides alone
        return sum(math.log(variance + floor) for variance, floor in zip(variances, floors, strict=True))

    def common_variances(drift: Sequence[list[float]]) -> list[float]:
        return [size * math.dist(*pair) ** 2 / (rounds - 1) for pair in zip(levels, drift, strict=True)]

    estimates = [_smooth(levels, average, count) for average, count in _SMOOTHERS if len(blocks) > 1]
    drift = min([[[0.0] * rounds] * len(blocks), *estimates], key=lambda each: score(common_variances(each)))
    detrended = list(map(_subtract, blocks, drift, strict=True))

    # If the runs of a block still rise and fall together, only their differences show their noise.
    paired = [_subtract(*each, math.sqrt(size / (size - 1))) for each in zip(blocks, levels, strict=True)]
    own = [fmean(math.hypot(*_deviations(runs)) ** 2 for runs in block) / (rounds - 1) for block in paired]
    common = common_variances(drift)
    z_score = (score(common) - score(own)) / math.sqrt(4 * len(blocks) / (rounds - 1))
    if z_score < _Z_SCORE_OF_COMMON_NOISE or len(blocks) * (size - 1) * (rounds - 1) < 3:
        return detrended, 1.0
    limit = _VARIANCE_RATIO_OF_NOISY_BLOCK * median(common)  # a noisy block's few differences may agree by chance
    return [(paired if each <= limit else detrended)[index] for index, each in enumerate(common)], 1 - 1 / size


def _smooth(levels: list[list[float]], average: Callable[[Sequence[float]], float], count: int) -> list[list[float]]:
    """Predict each block's level in each round from the ``count`` nearest other blocks."""
    predicted = []
    for index in range(len(levels)):
        first = max(0, min(index - count // 2, len(levels) - count - 1))
        neighbours = levels[first:index] + levels[index + 1 : first + count + 1]
        predicted.append(_centered([average(each) for each in zip(*neighbours, strict=True)]))
    return predicted


def _subtract(block: Block, shifts: Sequence[float], scale: float = 1.0) -> Block:
    """Subtract a shift from each round, and scale the remaining deviations from each variant's mean."""
    return [
        [
            run._replace(value=run.value - shift + (scale - 1) * (deviation - shift))
            for run, deviation, shift in zip(runs, _deviations(runs), shifts, strict=True)
        ]
        for runs in block
    ]


def _deviations(runs: Sequence[MetricWithUncertainty]) -> list[float]:
    return _centered([run.value for run in runs])


def _centered(values: Sequence[float]) -> list[float]:
    mean = fmean(values)
    return [value - mean for value in values]
