"""Chooses the old runs with which new runs are compared, for ``ycsbpy compare`` and ``--baseline``."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.estimators import IndependentRuns
from ycsbpy.comparison.result import combine, runs_of
from ycsbpy.comparison.rows import Metric
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.config.values import printable
from ycsbpy.drivers.go_bindings import BINDING_PREFIX
from ycsbpy.drivers.server_names import SERVER_DRIVERS
from ycsbpy.errors import UsageError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run


def compare_each_workload(
    old: Iterable[Run], new: Iterable[Run], gate: Gate, last: int | None = None, *, needs_every_workload: bool = False
) -> Comparison:
    """Compare the new runs of each workload with its own old runs, or with the ``last`` of those.

    With ``needs_every_workload``, a workload that has only old runs fails the gate, or gets a warning without one.

    Raises ``UsageError`` if no old run is another than the new ones, or if the runs lack a metric of the gate.
    """
    new_runs = without_copies(new)
    old_runs = [run for run in without_copies([*new_runs, *old]) if not any(run is each for each in new_runs)]
    if not old_runs:
        raise UsageError("the old runs are the new ones, and a run cannot be compared with itself; make another run")
    groups = _group_repetitions(new_runs)
    baselines = [select_baseline(old_runs, group[0]) for group in groups]
    unpaired = _find_unpaired(old_runs, groups, baselines) if needs_every_workload else []
    names = _name_groups([group[0] for group in (*groups, *unpaired)])
    parts = {}
    for name, baseline, group in zip(names, baselines, groups, strict=False):
        sides = (baseline[-last:] if last else baseline, group)
        measured = [[run for run in side if run.figures] for side in sides]
        part = compare(*sides, gate, IndependentRuns([measured], comparisons=len(groups)))
        parts[name] = _with_judged_databases(part, *sides)
    warnings = []
    for name, runs in zip(names[len(groups) :], unpaired, strict=True):
        if gate.conditions:
            parts[name] = _fail_without_new_run(runs, gate)
        else:
            warnings.append(f"{name} has no new run, so it is not compared")
    check_gate_applies(gate, list(parts.values()))
    if len(parts) == 1:
        whole = parts.popitem()[1]
    else:
        whole = combine({name: _without_foreign_conditions(part) for name, part in parts.items()}, gate)
    return replace(whole, warnings=(*warnings, *whole.warnings))


def _group_repetitions(runs: Iterable[Run]) -> list[list[Run]]:
    groups: list[list[Run]] = []
    for run in runs:
        group = next((each for each in groups if _is_repetition(each[0], run)), None)
        if group is None:
            groups.append([run])
        else:
            group.append(run)
    return groups


def _find_unpaired(old: Sequence[Run], groups: Sequence[list[Run]], baselines: Sequence[list[Run]]) -> list[list[Run]]:
    """Return the old runs of each workload that no new run repeats. Ingests are left out, because they time nothing."""
    paired = {id(run) for baseline in baselines for run in baseline}
    others = (run for run in old if id(run) not in paired and not run.is_set_aside and not run.is_ingest)
    return _group_repetitions(run for run in others if not any(_is_repetition(run, group[0]) for group in groups))


def _fail_without_new_run(old: Sequence[Run], gate: Gate) -> Comparison:
    files = format_truncated_list(run.file for run in old)
    problem = make_problem(ProblemKind.NOT_COMPARED, f"it has no new run; add its report, or move {files} away")
    return replace(compare(old, [], gate), obstacles=(problem,))


def _with_judged_databases(comparison: Comparison, old: Sequence[Run], new: Sequence[Run]) -> Comparison:
    """Fail a gate whose sides ran on different kinds of database, because it would not judge a build."""
    kinds = dict.fromkeys(filter(None, map(_kind_of_database, (*old, *new))))
    if len(kinds) < 2 or not comparison.conditions or all(map(_is_plugin_class, kinds)):
        return comparison
    advice = "measure a baseline on the same one, or gate a sweep with --vary database"
    problem = make_problem(ProblemKind.NOT_COMPARED, f"different databases ({format_truncated_list(kinds)}); {advice}")
    return replace(comparison, obstacles=(problem, *comparison.obstacles))


def _is_plugin_class(database: str) -> bool:
    """Whether a database is given as ``module:Class``. Two of these may be two builds of one store."""
    return ":" in database and not database.startswith(BINDING_PREFIX)


def _kind_of_database(run: Run) -> str:
    """Return one name for all names and drivers of a run's database; empty if it is unknown."""
    if run.is_embedded:
        return "the embedded cluster"
    if run.database in SERVER_DRIVERS:
        return SERVER_DRIVERS[run.database].name
    return "tikv" if run.cluster_id else printable(run.database)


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
    if not any(run.cost for part in parts for side in runs_of(part) for run in side):
        gate.refuse_cost("these reports have no counts of the server's work")
    for condition in gate.conditions:
        if not any(check.condition == condition for part in parts for check in part.checks):
            metrics = dict.fromkeys(Metric(row.kind, row.rank) for part in parts for row in part.rows)
            replace(gate, conditions=(condition,)).check_applies(list(metrics))


def is_same_workload(first: Run, second: Run) -> bool:
    """Whether two runs were set to do the same work, on the same data."""
    is_same_kind = (first.capacity is None) == (second.capacity is None)
    return is_same_kind and not differing_settings([first.work.settings, second.work.settings])


def _is_same_test(first: Run, second: Run) -> bool:
    return _kind_of_database(first) == _kind_of_database(second) and is_same_workload(first, second)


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
    used = {check.condition for check in part.checks}
    if any(run.cost for side in runs_of(part) for run in side):
        used.update(condition for condition in part.conditions if condition.is_of_cost)
    return replace(part, conditions=tuple(condition for condition in part.conditions if condition in used))
