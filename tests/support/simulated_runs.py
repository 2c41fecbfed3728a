"""Simulated runs for comparisons: log-normal latencies whose level wanders, so that each second resembles the one
before."""

from __future__ import annotations

import math
from bisect import bisect_right
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING

from ycsbpy.statistics.comparison import BenchmarkTimeSeries

if TYPE_CHECKING:
    import random

_WIDTH = 0.05
_EDGES = [_WIDTH * place for place in range(-60, 90)]
_MEDIAN_NS = 1e6


class Second:
    """The latencies of one second in counters that are 5 % wide, which is coarser than those of real windows."""

    def __init__(self, counts: list[int]) -> None:
        self.until = list(accumulate(counts, initial=0))
        self.total = self.until[-1]

    def at_or_below(self, value_ns: int) -> int:
        return round(_interpolated(math.log(value_ns / _MEDIAN_NS), _EDGES, self.until))


def simulated_run(
    rng: random.Random,
    seconds: int = 120,
    *,
    correlation: float = 0.0,
    slower: float = 0.0,
    rate: float = 3000,
    wander: float = 0.05,
    stalls: float = 0.0,
    slow_share: float = 0.0,
) -> BenchmarkTimeSeries:
    """``correlation`` is that of neighbouring seconds. All operations take longer by the share ``slower``. In the share
    ``stalls`` of the seconds, a fifth of the operations take 13 times as long; ``slow_share`` of them always do."""
    windows, level = [], rng.gauss(0, wander)
    for _ in range(seconds):
        shares = [_below(edge - level - math.log1p(slower)) for edge in _EDGES]
        if slow := slow_share + 0.2 * (rng.random() < stalls):
            shares = [(1 - slow) * a + slow * b for a, b in zip(shares, [0.0] * 51 + shares, strict=False)]
        mean = rate / math.exp(level) / (1 + slower)
        windows.append(Second([_poisson(rng, mean * (to - since)) for since, to in pairwise(shares)]))
        level = correlation * level + math.sqrt(1 - correlation**2) * rng.gauss(0, wander)
    whole = [sum(each) for each in zip(*(window.until for window in windows), strict=True)]

    def percentile_ns(rank: float) -> int:
        return round(math.exp(_interpolated(rank / 100 * whole[-1], whole, _EDGES)) * _MEDIAN_NS)

    return BenchmarkTimeSeries(windows, [float(window.total) for window in windows], percentile_ns)


def _below(z: float) -> float:
    """The share of operations below this logarithm of a latency, whose standard deviation is 0.5."""
    return (1 + math.erf(z * math.sqrt(2))) / 2


def _poisson(rng: random.Random, mean: float) -> int:
    if mean > 30:
        return max(0, round(rng.gauss(mean, math.sqrt(mean))))
    count, product, end = 0, rng.random(), math.exp(-mean)
    while product > end:
        count, product = count + 1, product * rng.random()
    return count


def _interpolated(at: float, places: list[float] | list[int], values: list[float] | list[int]) -> float:
    after = min(max(bisect_right(places, at), 1), len(places) - 1)
    part = (at - places[after - 1]) / max(places[after] - places[after - 1], 1e-9)
    return values[after - 1] + min(max(part, 0), 1) * (values[after] - values[after - 1])
