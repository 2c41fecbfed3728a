"""Finds the steps and the breaks in the series of a history."""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import dataclass, replace
from itertools import groupby
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.comparison.cost_result import CountChange
from ycsbpy.comparison.rows import format_percent_change
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.config.values import printable
from ycsbpy.measure.cost import COUNTS, MIN_CALLS_TO_JUDGE
from ycsbpy.report.trend.changes import list_changes
from ycsbpy.statistics.comparison import EQUIVALENCE_MARGIN, THROUGHPUT_METRIC_KEY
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
_FALSE_COST_STEP_PROBABILITY = 0.001
"""Counts are so steady that they need hardly any share of it."""
_COST_PREFIX = "cost."
_MAX_CHANGES_SHOWN = 3

type _Sample = tuple[int, float]
"""The position of a run, and the logarithm of its value."""


@dataclass(frozen=True, slots=True)
class Step:
    """A lasting change of one metric in a history. Latencies are in nanoseconds.

    - ``series``: the name of the series, such as ``workload A on redis``.
    - ``metric``: ``rate``, a percentile such as ``READ.p99``, or a count of the cost such as ``cost.pages``.
    - ``at``, ``file``: the name and the report of the first run on the new level.
    - ``old``, ``new``: the levels before and after the step.
    - ``low``, ``high``: the 95 % confidence interval of ``change``.
    - ``settings``: what else changed at that run or one beside it, each with ``name``, ``old`` and ``new``.
    - ``work_difference``: how the work differed, as when reads found no records; then neither level is faster.
    - ``statement``: the statement of a count; empty for the mean of all operations, and for times.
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
    statement: str = ""

    @property
    def change(self) -> float:
        """The relative change: -0.85 if the metric fell by 85 %."""
        return self.new / self.old - 1

    @property
    def is_slower(self) -> bool:
        """Whether the rate fell, or a latency rose."""
        return not self.is_of_cost and (self.change < 0) == (self.metric == THROUGHPUT_METRIC_KEY)

    @property
    def is_of_cost(self) -> bool:
        """Whether the metric is a count of the server."""
        return self.metric in (_COST_PREFIX + count for count in COUNTS)

    @property
    def is_worse(self) -> bool:
        """Whether the runs got slower, or cost more."""
        return self.is_slower or (self.is_of_cost and self.change > 0)

    @property
    def title(self) -> str:
        """The metric, with the beginning of its statement."""
        return f"{self.metric} of {printable(self.statement, 60)}" if self.statement else self.metric

    def __str__(self) -> str:
        decimals = 1 if min(abs(self.low), abs(self.high)) < 0.01 else 0
        size, low, high = (format_percent_change(each, decimals) for each in (self.change, self.low, self.high))
        text = f"{self.title} {'fell' if self.change < 0 else 'rose'} by {size[1:]} at {self.at} ({low} to {high})"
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
        if len(samples := _list_samples(series, _list_figures(series, group, metric))) >= 2 * MIN_RUNS_PER_LEVEL
    ]
    for series, metric, samples in searches:
        positions, values = zip(*samples, strict=True)
        for shift in find_steps(values, _FALSE_STEP_PROBABILITY / len(searches)):
            yield _describe_step(series, metric, positions, shift)


def find_cost_steps(all_series: Sequence[RunSeries]) -> Iterator[Step]:
    """Yield the steps of each count of each statement that are large enough for a comparison to call them a change."""
    searches = [
        (series, statement, count, samples)
        for series in all_series
        for group in series.comparable_groups
        for (_, statement, count), values in _list_counts(series, group).items()
        if len(samples := _list_samples(series, values)) >= 2 * MIN_RUNS_PER_LEVEL
    ]
    for series, statement, count, samples in searches:
        positions, values = zip(*samples, strict=True)
        for shift in find_steps(values, _FALSE_COST_STEP_PROBABILITY / len(searches)):
            change = CountChange(count, math.exp(shift.before), math.exp(shift.after))
            if change.has_risen(EQUIVALENCE_MARGIN) or change.has_fallen(EQUIVALENCE_MARGIN):
                yield replace(_describe_step(series, _COST_PREFIX + count, positions, shift), statement=statement)


def _list_figures(series: RunSeries, group: Sequence[int], metric: str) -> list[_Sample]:
    runs = series.runs
    return [(position, runs[position].figures[metric].value) for position in group if metric in runs[position].figures]


def _list_counts(series: RunSeries, group: Sequence[int]) -> dict[tuple[str, str, str], list[_Sample]]:
    """Return the trusted samples of each count, by its basis, its statement and its name."""
    samples = defaultdict(list)
    for position in group:
        run = series.runs[position]
        if run.cost is None or not run.figures:
            continue
        of_statements = {name for each in run.cost.statements.values() for name in each.counts}
        for statement, each in {**run.cost.statements, "": run.cost.operation}.items():
            names = each.counts if statement else each.counts.keys() - of_statements
            for name in sorted(names) if each.calls >= MIN_CALLS_TO_JUDGE and not each.doubt else ():
                if each.rounding > EQUIVALENCE_MARGIN * each.counts[name]:
                    continue
                value = max(each.counts[name], COUNTS[name].min_change / 10)  # 0 has no logarithm
                samples[run.cost.basis, statement, name].append((position, math.log(value)))
    return samples


def _list_samples(series: RunSeries, samples: list[_Sample]) -> list[_Sample]:
    """Return the independent measurements among the samples of a metric.

    Repetitions, which have one label on one day, share that day's luck. So they count as one, if enough are left.
    """
    runs = series.runs

    def occasion(sample: _Sample) -> object:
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
