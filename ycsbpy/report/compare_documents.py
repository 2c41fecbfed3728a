"""Compares the reports of old and new runs: throughput and latencies by operation kind, or capacity."""

from __future__ import annotations

import math
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem, worst_first
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.measure.store_info import diff_stores
from ycsbpy.ops import TOTAL
from ycsbpy.report.comparison.periods import compare_periods, failure_beside_outages, period_warnings, unrecovered_runs
from ycsbpy.report.comparison.rows import (
    CAPACITY_METRIC_NAME,
    OVERALL_METRICS,
    ComparisonRow,
    PeriodRow,
    RegressionCheck,
    RegressionThreshold,
    format_percent_change,
    format_row_change,
)
from ycsbpy.report.comparison.scenario_changes import changed_statement_warnings
from ycsbpy.report.comparison.statement_changes import DatabaseCallTotals, describe_largest_change
from ycsbpy.report.comparison.unused_settings import unused_settings
from ycsbpy.report.comparison.work import Work, WorkDifference, find_work_difference
from ycsbpy.report.document import is_table_ingested
from ycsbpy.report.formatting.caveats import (
    ClientImplementation,
    ClientSize,
    describe_batches,
    describe_min_detectable_regression,
    format_truncated_list,
    is_limited_by_client,
    native_vs_python_client_warning,
    too_few_runs_warning,
    unequal_clients_warning,
    unequal_loads_warning,
    unequal_tls_warning,
)
from ycsbpy.report.formatting.durability import (
    differing_server_settings,
    durability_mismatch_warning,
    find_database_setup,
    has_writes,
)
from ycsbpy.report.formatting.store_cost import describe_store_cost_change, mean_store_cost
from ycsbpy.report.legacy import warn_about_legacy_redis_writes
from ycsbpy.report.named_document import NamedReport, differing_settings, fill_default_session_variables
from ycsbpy.statistics.comparison import (
    EQUIVALENCE_MARGIN,
    THROUGHPUT_P_VALUE_THRESHOLD,
    PerformanceVerdict,
    bonferroni_significance_level,
    compare,
)
from ycsbpy.wording import format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

__all__ = [
    "Comparison",
    "ComparisonRow",
    "NamedReport",
    "RegressionThreshold",
    "check_regression_thresholds",
    "compare_run_reports",
    "smallest_relevant_change",
    "without_winner",
]

COMPARED_PERCENTILES = (50.0, 99.0, 99.9)
_LATENCY_SIGNIFICANCE_LEVEL = 0.02
"""The accepted probability that a comparison reports any latency change that is only noise.

It is divided equally among the compared metrics (Bonferroni's correction). It does not apply to metrics that
``--fail-on`` checks, or if there is only one old or one new run.
"""
_RECOMMENDED_DURATION_S = 120
_MAX_ADVISED_RUNS = 30
_MAX_DIFFERENCES_SHOWN = 12
_ONE_SAMPLE_NOTE = (
    "a run is one sample of each period, so their changes are as observed, and gates use them as they are"
)

_Row = TypeVar("_Row", bound=ComparisonRow)


@dataclass(frozen=True, slots=True)
class Comparison:
    """The result of comparing old and new runs, with a row for each metric.

    - ``old``, ``new``: the file names of the reports.
    - ``warnings``: reasons to doubt the comparison, such as differing settings or errors in the old runs.
    - ``notes``: remarks below the table, such as how many more runs are needed.
    - ``labels``: the user's labels for the old and the new runs, or empty strings.
    - ``conditions``: the regression thresholds given with ``--fail-on``.
    - ``fail_inconclusive``: whether the comparison also fails if a regression cannot be ruled out.
    - ``is_service``: whether latencies are measured from sending, rather than from the scheduled start.

    Two fields list problems that count as regressions even if no metric got worse:

    - ``failed``: the worst problem of each new run that failed.
    - ``behind``: a problem for each new run that missed its target rate, although the old runs reached it, and one
      if more of their operations failed.
    """

    old: tuple[str, ...]
    new: tuple[str, ...]
    rows: tuple[ComparisonRow, ...]
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    failed: tuple[Problem, ...] = ()
    behind: tuple[Problem, ...] = ()
    labels: tuple[str, str] = ("", "")
    conditions: tuple[RegressionThreshold, ...] = ()
    fail_inconclusive: bool = False
    is_service: bool = False
    overall: tuple[ComparisonRow, ...] = ()
    """The changes in ``tps``, ``qps``, ``tpmc``, ``mean`` and ``p95`` over all operations. ``--fail-on`` ignores
    them."""
    _store_costs: Mapping[str, Mapping[str, float]] = field(default_factory=dict, repr=False, hash=False)
    """The mean ``Summary.store_cost`` of the ``old`` and the ``new`` runs."""
    periods: tuple[PeriodRow, ...] = ()
    """The changes before, during and after the runs' commands or outages, such as ``during.downtime``."""

    @property
    def checks(self) -> list[RegressionCheck]:
        """Each ``--fail-on`` condition, paired with every metric that it applies to."""
        return _pair_conditions_with_metrics(self.conditions, self.periods + self.rows)

    @property
    def problems(self) -> tuple[Problem, ...]:
        """The regressions and failures that ``--fail-on`` found, worst first. Empty without ``--fail-on``
        conditions."""
        return (
            worst_first([*self.failed, *check_regression_thresholds(self, self.conditions)]) if self.conditions else ()
        )

    @property
    def exit_code(self) -> int:
        """The exit code of ``ycsbpy compare``: 5 if the new runs fail the ``--fail-on`` check, and otherwise 0."""
        return max((problem.exit_code for problem in self.problems), default=0)


def compare_run_reports(
    old: Sequence[NamedReport],
    new: Sequence[NamedReport],
    conditions: Sequence[RegressionThreshold] = (),
    *,
    fail_inconclusive: bool = False,
) -> Comparison:
    """Compare the last phase of each report: throughput, the default percentiles, and those in ``conditions``.

    Raises ``UsageError`` if the runs have no operations in common, or lack a condition's metric.
    """
    if fail_inconclusive and not conditions:
        raise UsageError("--fail-inconclusive needs a condition; add for example --fail-on 'p99 +20%'")
    runs = [*old, *new]
    is_search = any(each.document.capacity is not None for each in runs)
    is_service = not is_search and not all(each.has_valid_response_times for each in runs)
    overall: list[ComparisonRow] = []
    if is_search:
        rows = _compare_capacities(old, new, conditions)
    else:
        rows, overall = _compare_metrics(old, new, conditions, service=is_service)
    periods = tuple(compare_periods(old, new))
    is_whole_run_gated = bool(_pair_conditions_with_metrics(conditions, rows))
    counts_outages = is_whole_run_gated or not conditions
    before, now = (
        [failure for each in side if (failure := _worst_problem_of_run(each, counts_outages=counts_outages))]
        for side in (old, new)
    )
    failed = tuple(failure for failure in now if failure.exit_code)
    on_periods = [condition for condition in conditions if condition.name.startswith("during.")]
    unrecovered = tuple(unrecovered_runs(old, new)) if on_periods else ()
    for condition in conditions:
        is_decided = condition in on_periods and (unrecovered or failed)
        if rows and not is_decided and not _pair_conditions_with_metrics([condition], [*periods, *rows]):
            raise UsageError(f"--fail-on '{condition}': {_describe_missing_metric(condition, rows)}")
    warnings = [str(each) for each in (*before, *now) if each not in failed]
    warnings += _capacity_search_warnings(runs) if is_search else _comparability_warnings(runs)
    warnings += period_warnings(runs)
    warnings += changed_statement_warnings([each.settings for each in runs])
    warnings += _client_side_warnings(runs)
    warnings += _server_differences(runs)
    warnings += filter(None, [unequal_loads_warning((each.name, is_table_ingested(each.document)) for each in runs)])
    warnings += _embedded_cluster_warnings(runs)
    warnings += warn_about_legacy_redis_writes({each.name: each.document.driver for each in runs})
    old_label, new_label = _label_shared_by_runs(old), _label_shared_by_runs(new)
    repetitions = min(len(old), len(new))
    notes = [_describe_largest_query_time_change(old, new, rows)]
    costs = {"old": _mean_store_cost(old), "new": _mean_store_cost(new)}
    batch = max((each.measured_phase.batch for each in runs if each.has_metrics), default=1)
    notes.append(describe_store_cost_change(costs["old"], costs["new"], batch))
    if periods:  # the noise of runs with an outage says nothing about what they could detect
        notes.insert(0, _ONE_SAMPLE_NOTE if repetitions == 1 else "")
    elif is_search or is_service:
        notes.append(describe_min_detectable_regression([row.change for row in rows[:1]], repetitions))
    else:  # the throughput is just the target
        notes.append(
            describe_min_detectable_regression([row.change for row in overall if row.name == "p95"], repetitions, "p95")
        )
    notes += [*_advice_for_inconclusive(old, new, rows, conditions), too_few_runs_warning(repetitions)]
    notes.append(describe_batches(each.measured_phase.batch for each in runs))
    comparison = Comparison(
        tuple(each.name for each in old),
        tuple(each.name for each in new),
        tuple(rows),
        warnings=(*warnings, *_setting_differences(runs), *_cluster_differences(old[-1], new[-1])),
        notes=tuple(filter(None, notes)),
        failed=failed,
        behind=() if is_search else (*unrecovered, *_find_target_rate_regressions(old, new)),
        labels=(old_label, new_label) if old_label != new_label else ("", ""),
        conditions=tuple(conditions),
        fail_inconclusive=fail_inconclusive,
        is_service=is_service,
        overall=tuple(overall),
        _store_costs=costs,
        periods=periods,
    )
    work = [[Work.from_report(each) for each in side] for side in (old, new)]
    if (difference := find_work_difference(*work)) is None:
        return comparison
    unranked = without_winner(comparison, difference)
    if not periods or find_work_difference(*([each.without_failures() for each in side] for side in work)):
        return unranked
    # A longer outage fails more operations. That is its cost, and decides no gate that only limits the periods.
    behind = unranked.behind if is_whole_run_gated else comparison.behind
    return replace(unranked, periods=periods, notes=comparison.notes, behind=behind)


def _describe_missing_metric(condition: RegressionThreshold, rows: Sequence[ComparisonRow]) -> str:
    if condition.name.startswith("during."):
        return "not every run has this figure, which needs the same --during commands, and their end within the run"
    return f"the runs have only {', '.join(row.name for row in rows)}"


def without_winner(comparison: Comparison, difference: WorkDifference) -> Comparison:
    """Replace all verdicts of a comparison whose sides did different work."""

    def unranked(row: _Row) -> _Row:
        change = replace(row.change, speed=PerformanceVerdict.DIFFERENT_WORK)
        if difference.at_fault == "old":  # its speed must not fail the gate of sound runs
            change = replace(change, low=-1.0, high=math.inf)
        return replace(row, change=change)

    behind = comparison.behind
    if difference.at_fault == "new":
        text = "the new runs did not complete the same operations as the old ones"
        behind += (make_problem(ProblemKind.GOT_SLOWER, text, ObjectiveMissed.exit_code),)
    return replace(
        comparison,
        rows=tuple(map(unranked, comparison.rows)),
        overall=tuple(map(unranked, comparison.overall)),
        periods=tuple(map(unranked, comparison.periods)),
        notes=(),
        behind=behind,
        warnings=(str(difference), *comparison.warnings),
    )


def check_regression_thresholds(comparison: Comparison, conditions: Sequence[RegressionThreshold]) -> list[Problem]:
    """Return a problem for each ``--fail-on`` condition that the new runs violate, or that is inconclusive.

    Using ``--fail-on`` also implies one more check: the new runs must reach their target rate if the old runs did.
    """
    problems = list(comparison.behind) if conditions else []
    for condition in conditions:
        checks = _pair_conditions_with_metrics([condition], comparison.periods + comparison.rows)
        if slower := [check.row for check in checks if check.result == "failed"]:
            changes = ", ".join(f"{row.name} {format_row_change(row)}" for row in slower)
            problems.append(
                make_problem(ProblemKind.GOT_SLOWER, f"{changes} (--fail-on '{condition}')", ObjectiveMissed.exit_code)
            )
        if names := ", ".join(check.row.name for check in checks if check.result == "inconclusive"):
            exit_code = ObjectiveMissed.exit_code if comparison.fail_inconclusive else 0
            problems.append(
                make_problem(ProblemKind.INCONCLUSIVE, f"'{condition}' cannot be ruled out for {names}", exit_code)
            )
    return problems


# ---- metrics


def _pair_conditions_with_metrics(
    conditions: Sequence[RegressionThreshold], rows: Sequence[ComparisonRow]
) -> list[RegressionCheck]:
    return [RegressionCheck(each, row) for each in conditions for row in rows if each.applies_to_row(row)]


def smallest_relevant_change(conditions: Sequence[RegressionThreshold], kind: str, percentile: float | None) -> float:
    """Return the relative change below which a metric counts as unchanged: 10 %, or a stricter ``--fail-on`` limit."""
    return min([EQUIVALENCE_MARGIN, *(each.share for each in conditions if each.applies_to_metric(kind, percentile))])


def _compare_metrics(
    old: Sequence[NamedReport], new: Sequence[NamedReport], conditions: Sequence[RegressionThreshold], *, service: bool
) -> tuple[list[ComparisonRow], list[ComparisonRow]]:
    """Compare all metrics. Return the rows by operation kind, and the rows for all operations together."""
    runs = [*old, *new]
    kinds = sorted(set.intersection(*(each.successful_operation_names for each in runs)))
    if len({each.measured_phase.phase for each in runs}) > 1 or not kinds:
        raise UsageError("these files have no operations in common; compare runs of the same workload")
    percentiles = sorted(
        {*COMPARED_PERCENTILES, *(condition.percentile for condition in conditions if condition.percentile)}
    )
    metrics = [(TOTAL, None), *((kind, percentile) for kind in kinds for percentile in percentiles)]
    gated = [metric for metric in metrics if any(each.applies_to_metric(*metric) for each in conditions)]
    gate_level = rate_level = latency_level = bonferroni_significance_level(len(kinds), len(gated))
    if min(len(old), len(new)) > 1:  # for a single run, stricter levels would only magnify the assumed noise
        rate_level = gate_level if (TOTAL, None) in gated else THROUGHPUT_P_VALUE_THRESHOLD
        latency_level = _LATENCY_SIGNIFICANCE_LEVEL / len(metrics)
    rows = [_compare_throughput(TOTAL, old, new, rate_level, conditions)]
    for kind in kinds:
        sides = [
            [each.estimate_percentiles(kind, percentiles, gate_level, service=service) for each in side]
            for side in (old, new)
        ]
        for percentile in percentiles:
            before, after = ([run[percentile] for run in side] for side in sides)
            level = gate_level if (kind, percentile) in gated else latency_level
            change = compare(before, after, level, margin=smallest_relevant_change(conditions, kind, percentile))
            rows.append(ComparisonRow(kind, percentile, change))
    if any(each.successful_operation_names != set(kinds) for each in runs):
        return rows, []
    narrow = smallest_relevant_change(conditions, TOTAL, None)  # so that TPS has the verdict of the rate
    levels = {name: rate_level if name in THROUGHPUT_TITLES else latency_level for name in OVERALL_METRICS}
    return rows, list(_compare_overall_metrics(old, new, levels, narrow, service=service))


def _compare_overall_metrics(
    old: Sequence[NamedReport],
    new: Sequence[NamedReport],
    levels: dict[str, float],
    margin: float,
    *,
    service: bool,
) -> Iterator[ComparisonRow]:
    sides = [[each.estimate_overall_metrics(levels["p95"], service=service) for each in side] for side in (old, new)]
    for name, level in levels.items():
        if all(name in run for side in sides for run in side):
            before, after = ([run[name] for run in side] for side in sides)
            yield ComparisonRow(
                name, None, compare(before, after, level, more_is_faster=name in THROUGHPUT_TITLES, margin=margin)
            )


def _compare_capacities(
    old: Sequence[NamedReport], new: Sequence[NamedReport], conditions: Sequence[RegressionThreshold]
) -> list[ComparisonRow]:
    """Compare the maximum sustainable rates from old and new ``ycsbpy capacity`` reports.

    The result has one row, or none if no rate met the SLOs in the new reports.
    """
    for each in (*old, *new):
        if each.document.capacity is None:
            raise UsageError(f"{each.name} has no capacity; compare runs with runs, and searches with searches")
    before, after = ([each for each in side if each.has_metrics] for side in (old, new))
    if not before:
        raise UsageError(f"{old[0].name}: this search found no rate, so there is nothing to compare with")
    return (
        [_compare_throughput(CAPACITY_METRIC_NAME, before, after, bonferroni_significance_level(1), conditions)]
        if after
        else []
    )


def _compare_throughput(
    kind: str,
    old: Sequence[NamedReport],
    new: Sequence[NamedReport],
    level: float,
    conditions: Sequence[RegressionThreshold],
) -> ComparisonRow:
    before, after = ([each.estimate_throughput() for each in side] for side in (old, new))
    change = compare(before, after, level, more_is_faster=True, margin=smallest_relevant_change(conditions, kind, None))
    return ComparisonRow(kind, None, change)


# ---- warnings and notes


def _mean_store_cost(side: Sequence[NamedReport]) -> dict[str, float]:
    return mean_store_cost([each.measured_phase.store_cost for each in side if each.has_metrics])


def _label_shared_by_runs(side: Sequence[NamedReport]) -> str:
    labels = {each.label for each in side}
    return labels.pop() if len(labels) == 1 else ""


def _worst_problem_of_run(named: NamedReport, *, counts_outages: bool) -> Problem | None:
    """Return the error that made a run fail.

    If the run passed although some operations failed, return a warning about them. Otherwise return ``None``.
    """
    if worst := named.failure if counts_outages else failure_beside_outages(named):
        return Problem(f"{named.name}: {worst.title}", worst.text, ObjectiveMissed.exit_code, worst.kind, worst.cause)
    if not named.has_metrics:
        return Problem(named.name, "no rate met the SLOs", ObjectiveMissed.exit_code, ProblemKind.OBJECTIVE_MISSED)
    ended = named.measured_phase.accounting
    failed = ended.failed + ended.unknown
    if not failed:
        return None
    return Problem(named.name, f"{failed:,} of {ended.done:,} operations failed", kind=ProblemKind.OPERATIONS_FAILED)


def _find_target_rate_regressions(old: Sequence[NamedReport], new: Sequence[NamedReport]) -> Iterator[Problem]:
    for each in new:
        target = each.measured_phase.target
        if target and each.has_missed_target_rate and all(run.has_sustained_rate(target) for run in old):
            rates = f"{format_rate(each.measured_phase.throughput)} of {format_rate(target)} per second"
            text = f"{each.name} did not keep up with the target ({rates})"
            yield make_problem(ProblemKind.GOT_SLOWER, text, ObjectiveMissed.exit_code)


def _comparability_warnings(runs: Sequence[NamedReport]) -> Iterator[str]:
    names = ", ".join(each.name for each in runs if not each.has_valid_response_times)
    if names and any(each.measured_phase.target for each in runs):
        yield f"latencies are not corrected for coordinated omission, because {names} had no target or missed it"
    if names := ", ".join(dict.fromkeys(each.name for each in runs if not each.has_window_histograms)):
        yield (
            f"{names}: no histograms for each second, so how steady the run was cannot be computed; "
            "it counts as unsteady, and only large changes show"
        )
    kinds = [each.successful_operation_names for each in runs]
    if names := ", ".join(sorted(set.union(*kinds) - set.intersection(*kinds))):
        yield f"not compared, because not in all runs: {names}"


def _capacity_search_warnings(runs: Sequence[NamedReport]) -> Iterator[str]:
    for each in runs:
        if (capacity := each.document.capacity) is not None and capacity.high is None:
            yield f"{each.name}: the search ended below the cluster's limit, so the capacity may be higher"


def _client_side_warnings(runs: Sequence[NamedReport]) -> Iterator[str]:
    if names := format_truncated_list(each.name for each in runs if each.has_metrics and is_limited_by_client(each)):
        yield f"the client limited {names}: the database may do better, so a change may be the client's"
    if paths := native_vs_python_client_warning((each.name, ClientImplementation.from_report(each)) for each in runs):
        yield f"the runs took different paths: {paths}"
    if text := unequal_clients_warning(
        [ClientSize.from_summary(each.measured_phase) for each in runs if each.has_metrics]
    ):
        yield text


def _embedded_cluster_warnings(runs: Sequence[NamedReport]) -> Iterator[str]:
    names = [each.name for each in runs if each.document.is_embedded]
    if len(names) == len(runs):
        yield "the stores were embedded ones: this is not a benchmark"
    elif names:
        yield f"the stores of {', '.join(names)} were embedded ones: this is not a benchmark"


def _setting_differences(runs: Sequence[NamedReport]) -> Iterator[str]:
    clusters = {each.document.cluster.get("cluster_id") for each in runs}
    is_same = len(clusters) == 1 and None not in clusters  # the same cluster, however it was addressed
    kinds = ["" if is_same else each.document.cluster.get("kind", "") for each in runs]
    settings = [{**each.settings, "cluster": kind} for each, kind in zip(runs, kinds, strict=True)]
    servers = dict.fromkeys(each.document.driver.get("server") or each.document.database for each in runs)
    if len(servers) > 1 and any("server" in each.document.driver for each in runs):
        yield f"the runs differ in the server: {', '.join(servers)}"
        settings = [each.settings for each in runs]
    unused = [unused_settings(each.document) for each in runs]
    for name in differing_settings(settings):
        values = dict.fromkeys(
            each[name] or "unset" for each in fill_default_session_variables(settings) if name in each
        )
        text = f"the runs differ in {name}: {', '.join(values)}"
        if all(name in each for each in unused):
            text += f", which has no effect ({unused[0][name]})"
        yield text
    hosts = {(each.document.environment.get("hostname"), each.document.environment.get("cpus")) for each in runs}
    if len(hosts) > 1:
        yield "the load was generated on different machines"


def _server_differences(runs: Sequence[NamedReport]) -> Iterator[str]:
    writing = [each for each in runs if has_writes(each.measured_phase)]
    setups = [(each.name, find_database_setup(each.document)) for each in writing]
    if unequal := durability_mismatch_warning(setups, databases=len({each.document.database for each in writing})):
        yield unequal
    if unequal := unequal_tls_warning((each.name, each.document.driver.get("tls", "")) for each in runs):
        yield unequal
    diagnoses = [each.measured_phase.diagnosis for each in runs]  # TiKV's settings are compared separately
    for name, values in differing_server_settings(
        [each.setup for each in diagnoses if each and (get_server_counters(each) or not each.stores)]
    ).items():
        yield f"the servers differ in {name}: {', '.join(values)}"


def _cluster_differences(old: NamedReport, new: NamedReport) -> Iterator[str]:
    old_diagnosis, new_diagnosis = old.measured_phase.diagnosis, new.measured_phase.diagnosis
    found = diff_stores(old_diagnosis.stores, new_diagnosis.stores) if old_diagnosis and new_diagnosis else []
    for name, before, after in found[:_MAX_DIFFERENCES_SHOWN]:
        yield f"the clusters differ in {name}: {before} → {after}"
    if len(found) > _MAX_DIFFERENCES_SHOWN:
        yield f"the clusters also differ in {', '.join(name for name, _, _ in found[_MAX_DIFFERENCES_SHOWN:])}"


def _describe_largest_query_time_change(
    old: Sequence[NamedReport], new: Sequence[NamedReport], rows: Sequence[ComparisonRow]
) -> str:
    """Return a sentence that names the statement whose time changed most between the old and the new runs.

    A change by less than a factor of 2 is treated as noise, and gives an empty string. If the benchmark itself got
    significantly faster or slower, this threshold drops to a factor of 1.1.
    """
    is_proven = any(row.change.speed in (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER) for row in rows)
    before = DatabaseCallTotals.from_runs("before", (each.measured_phase for each in old if each.has_metrics))
    now = DatabaseCallTotals.from_runs("now", (each.measured_phase for each in new if each.has_metrics))
    return describe_largest_change([before, now], min_factor=1.1 if is_proven else 2)


def _advice_for_inconclusive(
    old: Sequence[NamedReport],
    new: Sequence[NamedReport],
    rows: Sequence[ComparisonRow],
    conditions: Sequence[RegressionThreshold],
) -> Iterator[str]:
    """Yield advice on how many more runs are needed to distinguish a real change from noise.

    With ``--fail-on`` conditions, the goal is a clear pass or fail for every condition. Otherwise, the goal is a clear
    result for at least one of the inconclusive metrics.
    """
    if conditions:
        goals = [
            (each.row, each.condition.share)
            for each in _pair_conditions_with_metrics(conditions, rows)
            if each.result == "inconclusive"
        ]
    else:
        goals = [(row, EQUIVALENCE_MARGIN) for row in rows if row.change.speed is PerformanceVerdict.UNKNOWN]
    if not goals:
        return
    needed_runs = [row.change.runs_needed_to_detect(fraction) for row, fraction in goals]
    runs = max(needed_runs) if conditions else min(needed_runs)
    row, fraction = goals[needed_runs.index(runs)]
    goal = f"to tell whether {row.name} changed by {100 * fraction:g}%"
    if math.isinf(row.change.noise):
        yield f"{goal}, the runs need more operations"
    elif math.isinf(row.change.high) or row.change.low <= -1:
        yield f"{goal}, the searches must reach the cluster's limit"
    elif runs <= _MAX_ADVISED_RUNS:
        needed = max(math.ceil(runs), min(len(old), len(new)) + 1)
        yield f"{goal}, take about {needed} runs of each build, in turns (--old A B C --new D E F)"
    else:
        yield f"{goal}, take longer runs on a quieter cluster"
        if row.change.noise < 1:
            least = format_percent_change(row.change.min_detectable_change(5)).removeprefix("+")
            yield f"{row.name} varies so much that even 5 runs of each build could miss a change below {least}"
    shortest = min(each.measured_phase.seconds for each in (*old, *new))
    if shortest < 0.9 * _RECOMMENDED_DURATION_S and row.name != CAPACITY_METRIC_NAME:
        yield f"the shortest run took {format_seconds(shortest)}; runs of 2 minutes show more (--duration 2m)"
