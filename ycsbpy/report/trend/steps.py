"""Finds the steps and the breaks in the series of a history."""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import groupby
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.report.trend.changes import list_changes
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.statistics.steps import MIN_RUNS_PER_LEVEL, find_steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.report.trend.changes import SettingChange
    from ycsbpy.report.trend.series import RunSeries
    from ycsbpy.statistics.steps import LevelShift

PERCENTILES = ("p50", "p99")
_FALSE_STEP_PROBABILITY = 0.05
"""For a whole history: all its series and metrics share it."""
_MAX_CHANGES_SHOWN = 3


@dataclass(frozen=True, slots=True)
class Step:
    """A lasting change of one metric in a history. Latencies are in nanoseconds.

    - ``series``: the name of the series, such as ``workload A on redis``.
    - ``metric``: ``rate``, or a percentile such as ``READ.p99``.
    - ``at``, ``file``: the name and the report of the first run on the new level.
    - ``old``, ``new``: the levels before and after the step.
    - ``low``, ``high``: the 95 % confidence interval of ``change``.
    - ``settings``: what else changed at that run or one beside it, each with ``name``, ``old`` and ``new``.
    - ``work_difference``: how the work differed, as when reads found no records; then neither level is faster.
    """

    series: str
    metric: str
    at: str
    file: str
    old: float
    new: float
    low: float
    high: float
    settings: tuple[SettingChange, ...]
    work_difference: str

    @property
    def change(self) -> float:
        """The relative change: -0.85 if the metric fell by 85 %."""
        return self.new / self.old - 1

    @property
    def is_slower(self) -> bool:
        """Whether the rate fell, or a latency rose."""
        return (self.change < 0) == (self.metric == THROUGHPUT_METRIC_KEY)

    def __str__(self) -> str:
        decimals = 1 if min(abs(self.low), abs(self.high)) < 0.01 else 0
        size, low, high = (format_percent_change(each, decimals) for each in (self.change, self.low, self.high))
        text = f"{self.metric} {'fell' if self.change < 0 else 'rose'} by {size[1:]} at {self.at} ({low} to {high})"
        return "; ".join(filter(None, [text, self.work_difference, *describe_changes(self.settings)]))


@dataclass(frozen=True, slots=True)
class Break:
    """A change of the work or of the clients in a history. No step is sought across it.

    ``series``, ``at``, ``file`` and ``settings`` are as in ``Step``.
    """

    series: str
    at: str
    file: str
    settings: tuple[SettingChange, ...]

    def __str__(self) -> str:
        return f"break at {self.at}: {'; '.join(describe_changes(self.settings))}"


def describe_changes(changes: Sequence[SettingChange]) -> list[str]:
    """Describe the first few changes, and count the others."""
    texts = [str(change) for change in changes[:_MAX_CHANGES_SHOWN]]
    return [*texts, f"{len(changes) - len(texts)} more changed"] if len(changes) > len(texts) else texts


def list_metrics(runs: Sequence[Run]) -> list[str]:
    """Return the metrics that a history follows: the rate, and the percentiles of each kind of operation."""
    if any(run.capacity for run in runs):  # the latencies are those of whichever rate was found
        return [THROUGHPUT_METRIC_KEY]
    names = {name for run in runs for name in run.figures}
    endings = tuple(f".{percentile}" for percentile in PERCENTILES)
    return [THROUGHPUT_METRIC_KEY, *sorted(name for name in names if name.endswith(endings))]


def find_breaks(series: RunSeries) -> Iterator[Break]:
    for position in range(1, len(series.runs)):
        if changes := list_changes(series.work_settings, position - 1, position):
            yield Break(series.name, series.run_names[position], series.runs[position].file, tuple(changes))


def find_all_steps(all_series: Sequence[RunSeries]) -> Iterator[Step]:
    """Yield the steps of each metric among the comparable runs of each series."""
    searches = [
        (series, metric, samples)
        for series in all_series
        for group in series.comparable_groups
        for metric in list_metrics([series.runs[position] for position in group])
        if len(samples := _list_samples(series, group, metric)) >= 2 * MIN_RUNS_PER_LEVEL
    ]
    for series, metric, samples in searches:
        positions, values = zip(*samples, strict=True)
        for shift in find_steps(values, _FALSE_STEP_PROBABILITY / len(searches)):
            yield _describe_step(series, metric, positions, shift)


def _list_samples(series: RunSeries, group: Sequence[int], metric: str) -> list[tuple[int, float]]:
    """Return the position and the logarithm of each independent measurement of a metric.

    Repetitions, which have one label on one day, share that day's luck. So they count as one, if enough are left.
    """
    runs = series.runs
    samples = [
        (position, runs[position].figures[metric].value) for position in group if metric in runs[position].figures
    ]

    def occasion(sample: tuple[int, float]) -> object:
        position, _ = sample
        return runs[position].label or position, runs[position].started_s // 86_400

    merged = []
    for _, repetitions in groupby(samples, occasion):
        positions, values = zip(*repetitions, strict=True)
        merged.append((positions[0], fmean(values)))
    return merged if len(merged) >= 2 * MIN_RUNS_PER_LEVEL else samples


def _describe_step(series: RunSeries, metric: str, positions: Sequence[int], shift: LevelShift) -> Step:
    changes: dict[str, SettingChange] = {}
    for index in (shift.position, shift.position - 1, shift.position + 1):  # noise can misplace a step by one run
        for change in list_changes(series.other_settings, positions[index - 1], positions[index]):
            changes.setdefault(change.name, change)
    position, difference = positions[shift.position], shift.after - shift.before
    nearby = positions[shift.position - MIN_RUNS_PER_LEVEL : shift.position + MIN_RUNS_PER_LEVEL]
    work = [series.runs[each].work for each in nearby]
    return Step(
        series=series.name,
        metric=metric,
        at=series.run_names[position],
        file=series.runs[position].file,
        old=math.exp(shift.before),
        new=math.exp(shift.after),
        low=math.expm1(difference - shift.margin),
        high=math.expm1(difference + shift.margin),
        settings=tuple(changes[name] for name in series.other_settings if name in changes),
        work_difference=str(find_work_difference(work[:MIN_RUNS_PER_LEVEL], work[MIN_RUNS_PER_LEVEL:]) or ""),
    )
