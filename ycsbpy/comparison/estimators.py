"""The two ways to estimate the change of a metric: from independent runs, and from pairs that took turns."""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from statistics import mode
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.rows import MIN_WRITTEN_BYTES, WRITTEN_METRIC_NAME
from ycsbpy.statistics.comparison import PerformanceVerdict, PooledRunToRunVariance, compare
from ycsbpy.statistics.paired_runs import compare_pairs
from ycsbpy.statistics.pairing import remove_drift

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.comparison.rows import Metric
    from ycsbpy.comparison.run import Run
    from ycsbpy.statistics.comparison import MetricChange, MetricWithUncertainty

    Side = Sequence[Run]
    _EstimatesBySide = Mapping[int, list[MetricWithUncertainty]]

_HISTOGRAM_RESOLUTION = 0.001


class _Pool(NamedTuple):
    """One metric's values by the ``id`` of each side's first run, and their noise."""

    estimates: _EstimatesBySide
    noise: PooledRunToRunVariance


@dataclass(frozen=True)
class IndependentRuns:
    """Estimates changes with the noise pooled over all runs, which are given as ``tests[test][server][repetition]``.

    Sides that ran back to back in every round are compared without the drift that they shared. ``comparisons`` is the
    number of comparisons that share the error budget.
    """

    tests: Sequence[Sequence[Side]]
    comparisons: float = 1
    _pools: dict[tuple[str, bool], tuple[_Pool, _Pool]] = field(default_factory=dict)

    def change(
        self, old: Side, new: Side, metric: Metric, level: float, margin: float, *, service: bool
    ) -> MetricChange:
        if (metric.figure, service) not in self._pools:
            self._pools[metric.figure, service] = self._pool_all(metric.figure, service=service)
        as_measured, without_drift = self._pools[metric.figure, service]
        keys = id(old[0]), id(new[0])
        if all(key in without_drift.estimates for key in keys) and _block_ids(old) == _block_ids(new):
            sides = [without_drift.estimates[key] for key in keys]
            noise = without_drift.noise
        else:
            sides = [_estimates(side, metric.figure, service=service) for side in (old, new)]
            noise = as_measured.noise
        if not new[0].capacity:  # a client-limited run gets a closed interval too, and its own verdict
            sides = [[run._replace(at_least=False) for run in side] for side in sides]
        return compare(sides[0], sides[1], level, more_is_faster=metric.is_throughput, margin=margin, shared=noise)

    def _pool_all(self, figure: str, *, service: bool) -> tuple[_Pool, _Pool]:
        sides = [side for test in self.tests for side in test]
        measured = {id(side[0]): _estimates(side, figure, service=service) for side in sides}
        paired: dict[int, list[MetricWithUncertainty]] = {}
        freedom = 1.0
        if blocks := _find_blocks(sides, measured):
            runs, freedom = remove_drift([[measured[key] for key in block] for block in blocks])
            for block, of_block in zip(blocks, runs, strict=True):
                paired.update(zip(block, of_block, strict=True))
        return self._pool(measured, 1.0), self._pool(paired, freedom)

    def _pool(self, estimates: _EstimatesBySide, freedom: float) -> _Pool:
        rows = ([estimates.get(id(side[0]), []) for side in test] for test in self.tests)
        return _Pool(estimates, PooledRunToRunVariance(rows, freedom))


def _estimates(side: Side, figure: str, *, service: bool) -> list[MetricWithUncertainty]:
    return [found for run in side if (found := run.estimate(figure, service=service))]


def _block_ids(side: Side) -> tuple[str, ...]:
    return tuple(run.block for run in side)


def _find_blocks(sides: Sequence[Side], estimates: _EstimatesBySide) -> list[list[int]]:
    """Group the sides that ran back to back in every round. Only the groups of the most frequent shape are kept."""
    blocks: dict[tuple[str, ...], list[int]] = {}
    for side in sides:
        ids, key = _block_ids(side), id(side[0])
        if all(ids) and sum(math.isfinite(run.error) for run in estimates[key]) == len(ids) > 1:
            blocks.setdefault(ids, []).append(key)
    shapes = {ids: (len(ids), len(block)) for ids, block in blocks.items() if len(block) > 1}
    usual = mode(shapes.values()) if shapes else None
    return [blocks[ids] for ids in shapes if shapes[ids] == usual]


@dataclass(frozen=True)
class Pairs:
    """Estimates changes from those within pairs of runs that took turns. The n-th runs of the sides form a pair."""

    comparisons: float = 1

    def change(
        self,
        old: Side,
        new: Side,
        metric: Metric,
        level: float,
        margin: float,
        *,
        service: bool,
    ) -> MetricChange:
        pairs = list(zip(old, new, strict=True))
        before, after = (_estimates(side, metric.figure, service=service) for side in (old, new))
        values = [(first.value, second.value) for first, second in zip(before, after, strict=False)]
        # The rate of active time favours the side with more clients on a saturated server, because its queue empties
        # at the end of each turn. The interval then also covers the rate of the turns' whole length.
        whole_rates = []
        if metric.is_throughput and any(a.client_size.clients != b.client_size.clients for a, b in pairs):
            whole_rates = [(math.log(a.whole_rate), math.log(b.whole_rate)) for a, b in pairs]
        min_spread = max(run.error for run in (*before, *after))  # only runs with few operations have an error
        change = compare_pairs(
            values,
            level,
            more_is_faster=metric.is_throughput,
            margin=margin,
            resolution=0.0 if metric.rank is None else max(min_spread, _HISTOGRAM_RESOLUTION),
            second_measure=whole_rates,
        )
        # Leaving out the pairs without such an operation would hide the slowest.
        is_measured = len(before) == len(after) == len(pairs)
        if metric.name == WRITTEN_METRIC_NAME:
            is_measured = has_written_bytes([*old, *new])
            if change.speed is not PerformanceVerdict.SAME:  # they say nothing of speed
                change = replace(change, speed=PerformanceVerdict.UNKNOWN)
        if is_measured:
            return change
        return replace(change, low=-1.0, high=math.inf, noise=math.inf, speed=PerformanceVerdict.UNKNOWN)


def has_written_bytes(runs: Side) -> bool:
    """Whether the kernel has counted any writes of the stores. It counts none to a folder in memory."""
    return any(run.value > math.log(MIN_WRITTEN_BYTES) for run in _estimates(runs, WRITTEN_METRIC_NAME, service=False))
