"""Compares new runs with old ones. Every verdict on "A against B" comes from here."""

import math
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.comparison.caveats import list_caveats_of_comparison
from ycsbpy.comparison.cost import compare_costs
from ycsbpy.comparison.estimators import IndependentRuns, Pairs, has_written_bytes
from ycsbpy.comparison.gate import NO_GATE
from ycsbpy.comparison.levels import levels_of_independent_runs, levels_of_pairs
from ycsbpy.comparison.notes import list_notes
from ycsbpy.comparison.periods import compare_periods, unrecovered_runs
from ycsbpy.comparison.result import Comparison, runs_of
from ycsbpy.comparison.rows import (
    CAPACITY_METRIC_NAME,
    CPU_METRIC_NAME,
    OVERALL_METRICS,
    PERCENTILES,
    WRITTEN_METRIC_NAME,
    ComparisonRow,
    Metric,
)
from ycsbpy.comparison.run import is_client_limited
from ycsbpy.comparison.settings import INGEST_SETTINGS, TLS_PROPERTIES, differing_values
from ycsbpy.comparison.work import WorkDifference, find_work_difference
from ycsbpy.errors import ObjectiveMissed
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_rate, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.run import Run

_SETTINGS_BY_CONDITION = {
    "target": ("target", "stages"),
    "tls": (*TLS_PROPERTIES, "etcd.endpoints", "mongodb.url"),  # these addresses say whether to use TLS
    "ingested": INGEST_SETTINGS,
}
"""The settings that change one of ``Run.conditions``, if that is not just the one with its name."""


def compare(
    old: Sequence[Run],
    new: Sequence[Run],
    gate: Gate = NO_GATE,
    estimator: IndependentRuns | Pairs | None = None,
    *,
    varied: Collection[str] = (),
    only: str = "",
) -> Comparison:
    """Compare new runs with old ones. Sides that cannot be compared give no rows, and ``obstacles`` that say why.

    - ``estimator``: by default, the runs are independent, and no others are known.
    - ``varied``: the settings that differ on purpose.
    - ``only``: the one metric of all operations to compare, for a ranking. The gate then only sets its level.
    """
    before, after = (tuple(run for run in side if run.figures) for side in (old, new))
    limits_whole_run = not gate.conditions or not all(condition.is_of_period for condition in gate.conditions)
    labels = _shared_label(old), _shared_label(new)
    comparison = Comparison(
        tuple(dict.fromkeys(run.file for run in old)),
        tuple(dict.fromkeys(run.file for run in new)),
        rows=(),
        failed=tuple(_list_failures(new, counts_outages=limits_whole_run)),
        labels=labels if labels[0] != labels[1] else ("", ""),
        conditions=gate.conditions,
        fail_inconclusive=gate.fail_inconclusive,
        _runs=(before, after),
    )
    if reason := _explain_lack_of_metrics(old, new):
        return replace(comparison, obstacles=(_obstacle(reason),))
    if not after:  # the searches found no rate, and so have failed
        return comparison
    is_service = not after[0].capacity and any(not run.target or run.has_missed_target for run in (*before, *after))
    estimator = estimator or IndependentRuns([[before, after]])
    rows = list(_compare_metrics(before, after, gate, estimator, only, service=is_service))
    behind = list(_find_missed_targets(before, after))
    if any(condition.is_of_period for condition in gate.conditions):
        behind += unrecovered_runs(before, after)
    comparison = replace(
        comparison,
        rows=tuple(row for row in rows if row.name not in OVERALL_METRICS),
        overall=tuple(row for row in rows if row.name in OVERALL_METRICS),
        periods=tuple(compare_periods(before, after)),
        behind=tuple(behind),
        is_service=is_service,
    )
    if only:
        return _with_judged_work(replace(comparison, conditions=()), before, after, varied, limits_whole_run=True)
    comparison = replace(comparison, cost=compare_costs(before, after, gate))
    old_failures = [str(problem) for problem in _list_failures(old, counts_outages=limits_whole_run)]
    if gate.conditions and (reason := next(_explain_unfit_baseline(comparison, old, old_failures), "")):
        comparison = replace(comparison, obstacles=(_obstacle(reason),))
        old_failures = []
    warnings = (*old_failures, *list_caveats_of_comparison(before, after))
    comparison = replace(comparison, warnings=warnings, notes=tuple(list_notes(comparison)))
    return _with_judged_work(comparison, before, after, varied, limits_whole_run=limits_whole_run)


def _shared_label(side: Sequence[Run]) -> str:
    labels = {run.label for run in side}
    return labels.pop() if len(labels) == 1 else ""


def _obstacle(reason: str) -> Problem:
    return make_problem(ProblemKind.NOT_COMPARED, reason)


def _list_failures(side: Sequence[Run], *, counts_outages: bool) -> Iterator[Problem]:
    for run in side:
        worst = run.failure if counts_outages else run.failure_beside_outages
        if worst:
            yield Problem(f"{run.file}: {worst.title}", worst.text, ObjectiveMissed.exit_code, worst.kind, worst.cause)


def _explain_lack_of_metrics(old: Sequence[Run], new: Sequence[Run]) -> str:
    """Return why the sides have no metric in common; empty if they have."""
    runs = [*old, *new]
    if not old or not new:
        return "a comparison needs an old run and a new one"
    if names := format_truncated_list(run.file for run in runs if run.is_ingest):
        return f"{names} has sent files with --ingest, which times nothing; compare runs on its table"
    if any(run.capacity for run in runs):
        if names := format_truncated_list(run.file for run in runs if not run.capacity):
            return f"{names} has no capacity; compare runs with runs, and searches with searches"
        has_rate = any(run.figures for run in old)
        return "" if has_rate else f"{old[0].file}: this search found no rate, so there is nothing to compare with"
    for side in (old, new):
        if not any(run.figures for run in side):
            return f"{side[0].file}: no operation succeeded in this run, so there is nothing to compare"
    return ""


def _explain_unfit_baseline(comparison: Comparison, old: Sequence[Run], failures: Sequence[str]) -> Iterator[str]:
    yield from (f"the baseline had failed: {text}" for text in failures)
    yield from (f"{run.file} did not pass; rename it to accept it" for run in old if run.is_set_aside)
    missing = {each.name for each in comparison.conditions if each.is_of_period}
    missing -= {row.figure for row in comparison.periods}
    has_periods = any(run.impacts for side in runs_of(comparison) for run in side)
    if missing and has_periods and not (comparison.failed or comparison.behind):
        yield f"not every run has {min(missing)}, which needs the same --during commands, and their end within the run"


def _find_missed_targets(old: Sequence[Run], new: Sequence[Run]) -> Iterator[Problem]:
    """Yield a regression for each new run that missed a target rate with which all old runs kept up."""
    sustained = min(0.0 if run.has_missed_target else run.target or 0.0 for run in old)
    for run in new:
        if run.target and run.has_missed_target and run.target <= sustained:
            rate = math.exp(run.figures[THROUGHPUT_METRIC_KEY].value)
            rates = f"{format_rate(rate)} of {format_rate(run.target)} per second"
            text = f"{run.file} did not keep up with the target ({rates})"
            yield make_problem(ProblemKind.GOT_SLOWER, text)


# ---- metrics


def _list_metrics(old: Sequence[Run], new: Sequence[Run], gate: Gate) -> list[Metric]:
    """Return the metrics that both sides have, in the order of a table."""
    if new[0].capacity:
        return [Metric(CAPACITY_METRIC_NAME)]
    runs = [*old, *new]
    kinds = sorted({kind for run in runs for kind in run.kinds})
    ranks = sorted({*PERCENTILES, *gate.percentiles})
    metrics = [Metric(TOTAL), Metric(CPU_METRIC_NAME), *(Metric(kind, rank) for kind in kinds for rank in ranks)]
    if has_written_bytes(runs) or gate.limits(Metric(WRITTEN_METRIC_NAME)):
        metrics.append(Metric(WRITTEN_METRIC_NAME))
    metrics = [each for each in metrics if all(any(each.figure in run.figures for run in side) for side in (old, new))]
    return metrics + [Metric(name) for name in OVERALL_METRICS if all(name in run.figures for run in runs)]


def _compare_metrics(
    old: Sequence[Run], new: Sequence[Run], gate: Gate, estimator: IndependentRuns | Pairs, only: str, *, service: bool
) -> Iterator[ComparisonRow]:
    metrics = _list_metrics(old, new, gate)
    if only and all(metric.figure != only for metric in metrics):
        metrics.insert(0, Metric(only))
    is_paired = isinstance(estimator, Pairs)
    if is_paired:
        levels = levels_of_pairs(metrics, comparisons=estimator.comparisons)
    else:
        gated = set(filter(gate.limits, metrics))
        runs = min(len(old), len(new))
        levels = levels_of_independent_runs(metrics, gated, runs=runs, comparisons=estimator.comparisons)
    is_old_limited, is_new_limited = is_client_limited(old), is_client_limited(new)
    has_one_limit = is_paired or (is_old_limited and is_new_limited and old[0].database == new[0].database)
    # The database behind a limited client may do better. So that side can win, but it cannot be shown to be equal,
    # and it can lose only against a side whose client had the same limit.
    is_proven = {
        PerformanceVerdict.FASTER: has_one_limit or not is_old_limited,
        PerformanceVerdict.SLOWER: has_one_limit or not is_new_limited,
    }
    for metric in (each for each in metrics if only in ("", each.figure)):
        change = estimator.change(old, new, metric, levels[metric], gate.margin_of(metric), service=service)
        is_limited = (is_old_limited or is_new_limited) and not metric.is_of_store
        if is_limited and not is_proven.get(change.speed):
            change = replace(change, speed=PerformanceVerdict.UNKNOWN)
        is_limited = is_limited and (is_old_limited or change.speed is not PerformanceVerdict.FASTER)
        yield ComparisonRow(metric.kind, metric.rank, change, _is_client_limited=is_limited, _decimals=int(is_paired))


# ---- the same work


def _with_judged_work(
    comparison: Comparison, old: Sequence[Run], new: Sequence[Run], varied: Collection[str], *, limits_whole_run: bool
) -> Comparison:
    """Return the comparison without verdicts if its sides did different work. Its gate then fails."""
    difference = find_work_difference([run.work for run in old], [run.work for run in new])
    beside_failures = None
    if difference:
        old_work = [run.work.without_failures() for run in old]
        new_work = [run.work.without_failures() for run in new]
        beside_failures = find_work_difference(old_work, new_work)
    if comparison.conditions and not beside_failures:
        limits_times = limits_whole_run and not all(condition.is_of_cost for condition in comparison.conditions)
        beside_failures = _find_unequal_conditions([*old, *new], varied, counts_outages=limits_times)
    difference = difference or beside_failures
    if difference is None:
        return comparison
    unranked = replace(
        comparison,
        rows=tuple(map(_without_verdict, comparison.rows)),
        overall=tuple(map(_without_verdict, comparison.overall)),
        warnings=(str(difference), *comparison.warnings),
        work_difference=difference,
        cost=None,
    )
    # A longer outage fails more operations. That is its cost, and decides no gate that only limits the periods.
    if beside_failures or not comparison.periods:
        unranked = replace(unranked, periods=tuple(map(_without_verdict, comparison.periods)), notes=())
    elif not limits_whole_run:
        return unranked
    if difference.at_fault == "new":
        text = "the new runs did not complete the same operations as the old ones"
        problem = make_problem(ProblemKind.GOT_SLOWER, text)
        return replace(unranked, behind=(*comparison.behind, problem))
    if not comparison.conditions:
        return unranked
    return replace(
        unranked, obstacles=(*comparison.obstacles, _obstacle(str(difference))), warnings=comparison.warnings
    )


def _find_unequal_conditions(
    runs: Sequence[Run], varied: Collection[str], *, counts_outages: bool
) -> WorkDifference | None:
    """Return why a gate would judge something else than the build: other clients, for example, or an outage.

    Without a gate, such runs are ranked, because that difference may be the question.
    """
    for name, values in differing_values([run.conditions for run in runs]).items():
        settings = _SETTINGS_BY_CONDITION.get(name, (name,))
        if not any(setting in varied for setting in settings):
            return WorkDifference(f"unequal {name} ({format_truncated_list(values)})")
    disturbed = [run.file for run in runs if any(impact.kind != "command" for impact in run.impacts)]
    if counts_outages and disturbed:
        return WorkDifference(f"{format_truncated_list(disturbed)} had an outage, or a change of stores")
    return None


def _without_verdict[Row: ComparisonRow](row: Row) -> Row:
    return replace(row, change=replace(row.change, speed=PerformanceVerdict.DIFFERENT_WORK))
