"""Computes the metrics of each stage of a run whose target rate changes."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from functools import reduce
from itertools import groupby, pairwise
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.overview import Glance  # noqa: TC001  documents read the annotations
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.windows import Window

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

__all__ = ["RateStageMetrics", "compute_metrics_per_rate_stage", "mean_target_rate"]


@dataclass(frozen=True, slots=True)
class RateStageMetrics:
    """The throughput and latencies during one stage of a target rate schedule, such as a ramp.

    - ``target``: the stage's mean target rate.
    - ``total``, ``kinds``: the metrics of all operations together, and of each operation type.

    An operation belongs to the stage in which it ended, to the nearest second. In all rates, a batch counts as one
    operation.
    """

    number: int
    start_s: float
    end_s: float
    target: float
    total: Glance
    kinds: tuple[Glance, ...]


def mean_target_rate(points: Sequence[tuple[float, float]], start_ns: int, end_ns: int) -> float | None:
    """Return the mean target rate between two times, or ``None`` without a rate schedule.

    ``points`` is the schedule: (second, rate) pairs, between which the rate changes linearly.
    """
    if not points or end_ns <= start_ns:
        return None
    start, end, due = start_ns / NS_PER_SECOND, end_ns / NS_PER_SECOND, 0.0
    for (since, rate), (until, next_rate) in pairwise(points):
        first, last = max(start, since), min(end, until)
        if first < last:
            due += (last - first) * (rate + (next_rate - rate) * ((first + last) / 2 - since) / (until - since))
    return due / (end - start)


def compute_metrics_per_rate_stage(
    points: Sequence[tuple[float, float]], windows: Iterable[Window], batch: int, *, service: bool = False
) -> tuple[RateStageMetrics, ...]:
    """Compute the throughput and latencies for each stage of a target rate schedule.

    ``points`` is the schedule, as (second, rate) pairs. Stages without measurements are omitted. Operations that ended
    after the schedule count towards the last stage.
    """
    starts_ns = [since * NS_PER_SECOND for (since, _), (until, _) in pairwise(points) if since < until]
    if not starts_ns:
        return ()
    stages = []
    for number, group in groupby(windows, lambda each: bisect_right(starts_ns, (each.start_ns + each.end_ns) / 2)):
        whole = reduce(Window.until, (Window(each.start_ns, each.end_ns, each.series) for each in group))
        target = (mean_target_rate(points, whole.start_ns, whole.end_ns) or 0.0) / batch
        names = sorted({operation_name_of(name) for name in whole.series})
        kinds = tuple(whole.glance(name, service=service) for name in names)
        start_s, end_s = whole.start_ns / NS_PER_SECOND, whole.end_ns / NS_PER_SECOND
        stages.append(RateStageMetrics(number, start_s, end_s, target, whole.glance(service=service), kinds))
    return tuple(stages)
