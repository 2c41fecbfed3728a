"""Computes the metrics of each stage of a run whose target rate changes."""

from bisect import bisect_right
from dataclasses import dataclass, replace
from functools import reduce
from itertools import groupby, pairwise
from operator import itemgetter
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.overview import Glance  # noqa: TC001  documents read the annotations
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.windows import Window
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Sequence


@dataclass(frozen=True, slots=True)
class RateStageMetrics:
    """The throughput and latencies during one stage of a target rate schedule, such as a ramp.

    - ``start_s``, ``end_s``: the planned times, unless the run ended earlier.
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
    before, after = (bisect_right(points, second, key=itemgetter(0)) for second in (start, end))
    for (since, rate), (until, next_rate) in pairwise(points[max(0, before - 1) : after + 1]):
        first, last = max(start, since), min(end, until)
        if first < last:
            due += (last - first) * (rate + (next_rate - rate) * ((first + last) / 2 - since) / (until - since))
    return due / (end - start)


def list_stage_spans(points: Sequence[tuple[float, float]]) -> list[tuple[float, float]]:
    """Return the second at which each stage of a schedule begins and ends."""
    return [(since, until) for (since, _), (until, _) in pairwise(points) if since < until]


def compute_metrics_per_rate_stage(
    points: Sequence[tuple[float, float]], windows: Sequence[Window], batch: int, *, service: bool = False
) -> tuple[RateStageMetrics, ...]:
    """Compute the throughput and latencies for each stage of a target rate schedule.

    ``points`` is the schedule, as (second, rate) pairs. Stages without measurements are omitted. Operations that ended
    after the schedule count towards the latencies and counts of the last stage, but not towards its throughput.
    """
    spans = list_stage_spans(points)
    if not spans:
        return ()
    starts_s, stages = [since for since, _ in spans], []
    for number, group in groupby(windows, lambda each: bisect_right(starts_s, _middle_s(each))):
        start_s, end_s = spans[number - 1]
        first, *others = (Window(each.start_ns, each.end_ns, each.series) for each in group)
        in_time = reduce(Window.until, (each for each in others if _middle_s(each) < end_s), first)
        whole = reduce(Window.until, (each for each in others if _middle_s(each) >= end_s), in_time)
        if whole.end_ns == windows[-1].end_ns and whole.end_ns / NS_PER_SECOND < end_s - 0.5:  # the run was stopped
            end_s = whole.end_ns / NS_PER_SECOND
        target = mean_target_rate(points, round(start_s * NS_PER_SECOND), round(end_s * NS_PER_SECOND)) or 0.0
        total, *kinds = (
            replace(whole.glance(name, service=service), rate=in_time.glance(name).rate)
            for name in (TOTAL, *sorted({operation_name_of(name) for name in whole.series}))
        )
        stages.append(RateStageMetrics(number, start_s, end_s, target / batch, total, tuple(kinds)))
    return tuple(stages)


def _middle_s(window: Window) -> float:
    return (window.start_ns + window.end_ns) / 2 / NS_PER_SECOND
