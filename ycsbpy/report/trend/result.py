"""The result of a history: its failed runs, its steps and breaks, and the verdict on each newest run."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.estimators import IndependentRuns
from ycsbpy.comparison.sides import select_baseline, without_copies
from ycsbpy.report.trend.sentences import (
    describe_breaks,
    describe_caveats,
    describe_failures,
    describe_newest_runs,
    describe_steps,
    fit_lines,
)
from ycsbpy.report.trend.series import split_into_series
from ycsbpy.report.trend.steps import find_all_steps, find_breaks, find_cost_steps

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run
    from ycsbpy.report.trend.series import RunSeries
    from ycsbpy.report.trend.steps import Break, Step

_MAX_BASELINE_RUNS = 10


@dataclass(frozen=True, repr=False)
class Trend:
    """What a history of runs shows. ``print(trend)`` gives the text of ``ycsbpy report``.

    - ``failed``: the runs that failed, or were saved as ``*.failed.json``.
    - ``steps``: the lasting changes, one for each metric that changed.
    - ``breaks``: the changes of the work or of the clients. Each has ``series``, ``at``, ``file`` and ``settings``, as
      a ``Step`` has.
    - ``newest``: by the name of each series, its newest run against up to ten runs since its last step. A series is
      missing if its newest run has no results, or no earlier run to compare with.

    Runs, steps and breaks are in the order of time.
    """

    failed: tuple[Run, ...]
    steps: tuple[Step, ...]
    breaks: tuple[Break, ...]
    newest: Mapping[str, Comparison]
    _series: tuple[RunSeries, ...] = field(kw_only=True)

    def __repr__(self) -> str:
        # With the messages of the command, a history of any length takes at most 40 lines.
        series = self._series
        parts = [
            fit_lines(describe_failures(series), 5),
            fit_lines(describe_steps(self.steps, series), 12) + fit_lines(describe_breaks(self.breaks, series), 3),
            fit_lines(describe_newest_runs(self.newest, series), 6)
            + fit_lines(describe_caveats(self.newest, series), 4),
        ]
        return "\n\n".join("\n".join(lines) for lines in parts if lines)


def find_trend(runs: Sequence[Run]) -> Trend:
    """Analyse runs as a history. Each must have a file name of its own, and no figures if it has failed."""
    runs = without_copies(runs)
    order = {run.file: position for position, run in enumerate(runs)}
    all_series = split_into_series(runs)
    steps = sorted([*find_all_steps(all_series), *find_cost_steps(all_series)], key=lambda step: order[step.file])
    breaks = (each for series in all_series for each in find_breaks(series))
    first_of_levels = {step.file for step in steps}
    newest = {}
    for series in all_series:
        new = series.runs[-1]
        if new.figures and (earlier := _list_runs_on_last_level(series, first_of_levels)):
            old = select_baseline(earlier, new)[-_MAX_BASELINE_RUNS:]
            estimator = IndependentRuns([[old, [new]]], comparisons=len(all_series))
            newest[series.name] = compare(old, [new], estimator=estimator)
    return Trend(
        failed=tuple(run for run in runs if run.failure or run.is_set_aside),
        steps=tuple(steps),
        breaks=tuple(sorted(breaks, key=lambda each: order[each.file])),
        newest=newest,
        _series=tuple(all_series),
    )


def _list_runs_on_last_level(series: RunSeries, first_of_levels: set[str]) -> list[Run]:
    """Return the runs with results since the last step that the newest run can be compared with."""
    last = len(series.runs) - 1
    *earlier, _ = next(group for group in series.comparable_groups if group[-1] == last)
    on_level: list[Run] = []
    for run in (series.runs[position] for position in earlier):
        if run.file in first_of_levels:
            on_level.clear()
        if run.figures:
            on_level.append(run)
    return on_level
