"""Compares two variants that took turns, metric by metric, from the changes within their pairs."""

from __future__ import annotations

import math
from dataclasses import replace
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.ops import TOTAL
from ycsbpy.report.compare_documents import smallest_relevant_change
from ycsbpy.report.comparison.rows import CPU_METRIC_NAME, MIN_WRITTEN_BYTES, WRITTEN_METRIC_NAME, ComparisonRow
from ycsbpy.report.sweep.turn_totals import totals_of
from ycsbpy.report.sweep.variants import get_run_environment
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.statistics.paired_runs import compare_pairs

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.report.comparison.rows import RegressionThreshold
    from ycsbpy.report.sweep.turn_totals import TurnTotals
    from ycsbpy.report.sweep.variants import SweepVariant
    from ycsbpy.statistics.comparison import MetricChange

__all__ = ["Pair", "compare_sides", "is_client_limited", "list_pairs"]

_HISTOGRAM_RESOLUTION = 0.001


class Pair(NamedTuple):
    """The totals of two runs that took turns with each other."""

    old: TurnTotals
    new: TurnTotals


def list_pairs(old: SweepVariant, new: SweepVariant) -> list[Pair]:
    """Return the pairs in which both runs have succeeded."""
    before, after = (
        {get_run_environment(run).block: totals for run in side.points if (totals := totals_of(run))}
        for side in (old, new)
    )
    return [Pair(totals, after[block]) for block, totals in before.items() if block in after]


def is_client_limited(runs: Sequence[TurnTotals]) -> bool:
    """Whether the client was the bottleneck in at least half of a side's runs."""
    return bool(runs) and fmean(run.is_limited_by_client for run in runs) >= 0.5


def compare_sides(
    pairs: Sequence[Pair], error_budget: float, conditions: Sequence[RegressionThreshold]
) -> Iterator[ComparisonRow]:
    """Yield a row for each metric. ``error_budget`` is the accepted probability that any of their verdicts is false.

    The throughput and the CPU time each get a third of it, and the percentiles share the rest.
    """
    if not pairs:
        return
    level = error_budget / 3
    is_limited = any(map(is_client_limited, zip(*pairs, strict=True)))
    rate = _compare_throughput(pairs, level, smallest_relevant_change(conditions, TOTAL, None))
    yield _row_seen_by_client(TOTAL, None, rate, is_limited=is_limited)
    margin = smallest_relevant_change(conditions, CPU_METRIC_NAME, None)
    cpu = compare_pairs(_logarithms(pairs, CPU_METRIC_NAME), level, more_is_faster=False, margin=margin)
    yield ComparisonRow(CPU_METRIC_NAME, None, cpu, _decimals=1)
    percentiles = sorted({one for pair in pairs for one in pair.old.percentiles.keys() & pair.new.percentiles.keys()})
    for kind, rank in percentiles:
        margin = smallest_relevant_change(conditions, kind, rank)
        change = _compare_percentile(pairs, kind, rank, level / len(percentiles), margin)
        yield _row_seen_by_client(kind, rank, change, is_limited=is_limited)
    yield from _compare_written_bytes(pairs, level, conditions)


def _compare_throughput(pairs: Sequence[Pair], level: float, margin: float) -> MetricChange:
    """Compare the operations per second of active time.

    That measure favours the side with more clients on a saturated server, because its queue empties at the end of each
    turn. So with unequal clients, the interval also covers the change per second of the turns' whole length.
    """
    rates, whole_rates = _logarithms(pairs, THROUGHPUT_METRIC_KEY), []
    if any(pair.old.clients != pair.new.clients for pair in pairs):
        whole_rates = [(math.log(pair.old.whole_rate), math.log(pair.new.whole_rate)) for pair in pairs]
    return compare_pairs(rates, level, more_is_faster=True, margin=margin, second_measure=whole_rates)


def _compare_percentile(pairs: Sequence[Pair], kind: str, rank: float, level: float, margin: float) -> MetricChange:
    """Compare a percentile. Leaving out the pairs with too few operations would hide the slowest, so they all count."""
    values = _logarithms(pairs, f"{kind}.p{rank:g}")
    change = compare_pairs(values, level, more_is_faster=False, margin=margin, resolution=_HISTOGRAM_RESOLUTION)
    return change if all(side.has_enough(kind, rank) for pair in pairs for side in pair) else _unmeasured(change)


def _compare_written_bytes(
    pairs: Sequence[Pair], level: float, conditions: Sequence[RegressionThreshold]
) -> Iterator[ComparisonRow]:
    """Yield the row of the written bytes, if there are any or a gate asks. It never says "slower" or "faster"."""
    values = _logarithms(pairs, WRITTEN_METRIC_NAME)
    margin = smallest_relevant_change(conditions, WRITTEN_METRIC_NAME, None)
    change = compare_pairs(values, level, more_is_faster=False, margin=margin)
    if max(map(max, values)) <= math.log(MIN_WRITTEN_BYTES):
        if not any(condition.applies_to_metric(WRITTEN_METRIC_NAME, None) for condition in conditions):
            return
        change = _unmeasured(change)  # the kernel counts no writes to a folder in memory
    if change.speed is not PerformanceVerdict.SAME:
        change = replace(change, speed=PerformanceVerdict.UNKNOWN)
    yield ComparisonRow(WRITTEN_METRIC_NAME, None, change, _decimals=1)


def _row_seen_by_client(kind: str, rank: float | None, change: MetricChange, *, is_limited: bool) -> ComparisonRow:
    """Return the row of a throughput or a latency. A client at its limit can prove a change, but never equality."""
    if is_limited and change.speed is PerformanceVerdict.SAME:
        change = replace(change, speed=PerformanceVerdict.UNKNOWN)
    return ComparisonRow(kind, rank, change, _is_client_limited=is_limited, _decimals=1)


def _unmeasured(change: MetricChange) -> MetricChange:
    return replace(change, low=-1.0, high=math.inf, noise=math.inf, speed=PerformanceVerdict.UNKNOWN)


def _logarithms(pairs: Sequence[Pair], metric: str) -> list[tuple[float, float]]:
    values = ((pair.old.metrics.get(metric), pair.new.metrics.get(metric)) for pair in pairs)
    return [(math.log(old), math.log(new)) for old, new in values if old and new]
