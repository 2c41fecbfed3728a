"""Chooses the old runs with which new runs are compared, for ``ycsbpy compare`` and ``--baseline``."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.estimators import IndependentRuns
from ycsbpy.comparison.result import combine
from ycsbpy.comparison.rows import Metric
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run


def compare_each_workload(old: Iterable[Run], new: Iterable[Run], gate: Gate, last: int | None = None) -> Comparison:
    """Compare the new runs of each workload with its own old runs, or with the ``last`` of those.

    Raises ``UsageError`` if no old run is another than the new ones, or if the runs lack a metric of the gate.
    """
    new_runs = without_copies(new)
    old_runs = [run for run in without_copies([*new_runs, *old]) if not any(run is each for each in new_runs)]
    if not old_runs:
        raise UsageError("the old runs are the new ones, and a run cannot be compared with itself; make another run")
    groups: list[list[Run]] = []
    for run in new_runs:
        group = next((each for each in groups if _is_repetition(each[0], run)), None)
        if group is None:
            groups.append([run])
        else:
            group.append(run)
    parts = {}
    for name, group in zip(_name_groups([group[0] for group in groups]), groups, strict=True):
        baseline = select_baseline(old_runs, group[0])
        sides = (baseline[-last:] if last else baseline, group)
        measured = [[run for run in side if run.figures] for side in sides]
        parts[name] = compare(*sides, gate, IndependentRuns([measured], comparisons=len(groups)))
    check_gate_applies(gate, list(parts.values()))
    if len(parts) == 1:
        return parts.popitem()[1]
    return combine({name: _without_foreign_conditions(part) for name, part in parts.items()}, gate)


def select_baseline(old: Sequence[Run], new: Run) -> list[Run]:
    """Return the old runs that are most like a new one. Runs that did not pass count only if there are no others."""
    rules: tuple[Callable[[Run, Run], bool], ...] = (_is_repetition, _is_same_test, is_same_workload, _has_same_title)
    runs = list(old)
    for is_alike in rules:
        if alike := [run for run in old if is_alike(run, new)]:
            runs = alike
            break
    runs = [run for run in runs if not run.is_set_aside] or runs
    return [run for run in runs if run.figures] or runs


def check_gate_applies(gate: Gate, parts: Sequence[Comparison]) -> None:
    """Raise ``UsageError`` for a condition that limits no metric, unless the gate has failed for another reason."""
    if any(part.failed or part.behind or part.obstacles for part in parts):
        return
    for condition in gate.conditions:
        if not any(check.condition == condition for part in parts for check in part.checks):
            metrics = dict.fromkeys(Metric(row.kind, row.rank) for part in parts for row in part.rows)
            replace(gate, conditions=(condition,)).check_applies(list(metrics))


def is_same_workload(first: Run, second: Run) -> bool:
    """Whether two runs were set to do the same work, on the same data."""
    is_same_kind = (first.capacity is None) == (second.capacity is None)
    return is_same_kind and not differing_settings([first.work.settings, second.work.settings])


def _is_same_test(first: Run, second: Run) -> bool:
    return first.database == second.database and is_same_workload(first, second)


def _is_repetition(first: Run, second: Run) -> bool:
    return _is_same_test(first, second) and not differing_settings([first.conditions, second.conditions])


def _has_same_title(first: Run, second: Run) -> bool:
    return bool(first.subject and second.subject and first.subject.work == second.subject.work)


def without_copies(runs: Iterable[Run]) -> list[Run]:
    """Return the first of each set of equal runs. Copies would look like separate runs that agree perfectly."""
    by_start: dict[float, list[Run]] = {}
    for run in runs:
        alike = by_start.setdefault(run.started_s, [])
        if not any(replace(other, file=run.file, is_private=run.is_private) == run for other in alike):
            alike.append(run)
    return [run for start in sorted(by_start) for run in by_start[start]]


def _name_groups(runs: Sequence[Run]) -> list[str]:
    """Name the group of each run by its workload and database, and by other settings where these are alike."""
    titles = [f"{run.subject.work} on {run.subject.database}" if run.subject else "" for run in runs]
    settings = [{**run.work.settings, **run.conditions} for run in runs]
    names = []
    for title, own in zip(titles, settings, strict=True):
        differing = differing_settings([each for other, each in zip(titles, settings, strict=True) if other == title])
        names.append(", ".join([title, *(f"{name}={own[name]}" for name in differing if name in own)]))
    return [f"{name} ({number})" if names.count(name) > 1 else name for number, name in enumerate(names, 1)]


def _without_foreign_conditions(part: Comparison) -> Comparison:
    """Leave out the conditions that only other workloads have a metric for, such as ``SCAN.p99``."""
    if part.failed or part.behind or part.obstacles:
        return part
    return replace(part, conditions=tuple(dict.fromkeys(check.condition for check in part.checks)))
