"""Decides whether reports are a history, and divides a history into series."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.report.sweep.variants import group_runs_by_settings, is_address
from ycsbpy.report.trend.changes import client_columns, rarest_first, server_columns, work_columns

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.report.trend.changes import Columns

_MIN_OCCASIONS = 5
"""The days or labels with equal settings that make a history. Repetitions by hand have fewer."""
_MIN_TURNS, _MAX_RUNS_PER_TURN = 3, 5
_MAX_NAME_CHARS = 40


@dataclass(frozen=True)
class RunSeries:
    """The runs of one workload on one database, oldest first.

    ``variant`` has the settings that tell it from other series of the same workload and database, if there are any.
    """

    runs: tuple[Run, ...]
    variant: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The name for readers, such as ``workload A on redis``."""
        subject = " on ".join(filter(None, [_workload_of(self.runs[-1]), printable(self.runs[-1].database)]))
        return ", ".join([subject, *self.variant])

    @cached_property
    def run_names(self) -> list[str]:
        """Each run's label, or else the name of its file. A name that was used before also gets the run's time."""
        names, seen = [], set()
        for run in self.runs:
            name = run.label or printable(Path(run.file).name.partition(".json")[0].partition(".failed")[0], 60)
            names.append(f"{name} ({start_time(run):%Y-%m-%d %H:%M})" if name in seen else name)
            seen.add(name)
        return names

    @cached_property
    def work_settings(self) -> Columns:
        """The settings whose change is a break."""
        return work_columns(self.runs)

    @cached_property
    def other_settings(self) -> Columns:
        """The settings whose change can explain a step."""
        columns = server_columns(self.runs) | client_columns(self.runs)
        return rarest_first({name: values for name, values in columns.items() if name not in self.work_settings})

    @cached_property
    def comparable_groups(self) -> list[list[int]]:
        """The positions of the runs that can be compared with each other. A break can interrupt a group."""
        return _group_positions(self.work_settings, len(self.runs))


def start_time(run: Run) -> datetime:
    return datetime.fromtimestamp(run.started_s, UTC)


def is_history(runs: Sequence[Run]) -> bool:
    """Whether reports follow a benchmark over time. If not, they are rivals, such as two databases or thread counts."""
    groups = _group_by_workload_and_database(runs)
    if any(_is_run_regularly(group) for group in groups):
        return True
    workloads = {_workload_of(run) for run in runs}
    has_rivals = any(
        len(group_runs_by_settings([run for run in runs if _workload_of(run) == workload])) > 1
        for workload in workloads
    )
    is_suite = len(runs) == len(workloads) > 1
    return not has_rivals and not is_suite


def split_into_series(runs: Sequence[Run]) -> list[RunSeries]:
    """Make a series for each workload and database, and for each value of a setting whose values take turns."""
    return [series for group in _group_by_workload_and_database(runs) for series in _split_parallel(RunSeries(group))]


def _workload_of(run: Run) -> str:
    work = run.subject.work if run.subject else "a run"
    return f"the capacity for {work}" if run.settings.get("command") == "capacity" else work


def _group_by_workload_and_database(runs: Sequence[Run]) -> list[tuple[Run, ...]]:
    groups = defaultdict(list)
    for run in sorted(runs, key=lambda run: run.started_s):
        groups[_workload_of(run), run.database].append(run)
    return [tuple(groups[key]) for key in sorted(groups)]


def _group_positions(columns: Columns, count: int) -> list[list[int]]:
    groups = defaultdict(list)
    for position in range(count):
        groups[tuple(values[position] for values in columns.values())].append(position)
    return list(groups.values())


def _is_run_regularly(runs: Sequence[Run]) -> bool:
    settings = {name: values for name, values in client_columns(runs).items() if not is_address(name)}
    for positions in _group_positions(settings, len(runs)):
        days = {start_time(runs[position]).date() for position in positions}
        labels = [label for label, _ in groupby(runs[position].label for position in positions)]
        are_labels_in_turns = len(labels) >= 2 * len(set(labels))  # as when several builds are compared
        if len(days) >= _MIN_OCCASIONS or (len(set(labels)) >= _MIN_OCCASIONS and not are_labels_in_turns):
            return True
    return False


@dataclass
class _Lane:
    """The values of a setting that belong to one series, because they follow each other."""

    values: set[str] = field(default_factory=set)
    last_position: int = -1
    last_position_in_turns: int = -1


def _split_parallel(series: RunSeries) -> Iterator[RunSeries]:
    """Separate what runs side by side, such as two thread counts or two servers each night."""
    for name, values in (client_columns(series.runs) | series.work_settings | server_columns(series.runs)).items():
        if len(lanes := _assign_lanes(values)) > 1:
            for lane in lanes:
                positions = [position for position, value in enumerate(values) if value in lane.values]
                variant = f"{printable(name)}={printable(values[positions[-1]], _MAX_NAME_CHARS)}"
                runs = tuple(series.runs[position] for position in positions)
                yield from _split_parallel(RunSeries(runs, (*series.variant, variant)))
            return
    yield series


def _assign_lanes(values: Sequence[str]) -> list[_Lane]:
    """Put the values of a setting into as few lanes as possible. One that takes turns overlaps none in its lane."""
    runs, turns = Counter(values), Counter(value for value, _ in groupby(values))
    last = {value: position for position, value in enumerate(values)}
    lanes: list[_Lane] = []
    for position, value in enumerate(values):
        if any(value in lane.values for lane in lanes):
            continue
        takes_turns = turns[value] >= _MIN_TURNS and runs[value] <= turns[value] * _MAX_RUNS_PER_TURN
        free = [
            lane for lane in lanes if position > (lane.last_position if takes_turns else lane.last_position_in_turns)
        ]
        if not free:
            free = [_Lane()]
            lanes += free
        lane = min(free, key=lambda lane: lane.last_position)
        lane.values.add(value)
        lane.last_position = max(lane.last_position, last[value])
        if takes_turns:
            lane.last_position_in_turns = last[value]
    return lanes
