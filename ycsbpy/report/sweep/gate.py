"""Turns the rows of a sweep into comparisons, so that ``--fail-on`` and the outputs of ``compare`` apply to them."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.errors import Interrupted, ObjectiveMissed, UsageError
from ycsbpy.measure.problems import ProblemKind, has_problem, make_problem, quote_problem, worst_first
from ycsbpy.ops import TOTAL
from ycsbpy.report.compare_documents import Comparison, check_regression_thresholds, without_winner
from ycsbpy.report.comparison.rows import CAPACITY_METRIC_NAME, CLIENT_LIMITED, STORE_METRIC_NAMES, ComparisonRow
from ycsbpy.report.formatting.caveats import format_truncated_list
from ycsbpy.report.sweep.comparability import (
    VariantComparer,
    bonferroni_significance_level,
    compare_work,
    pair_with_baseline_server,
    side_setting_of,
)
from ycsbpy.report.sweep.server_comparison import NO_EFFECT, compare_variants
from ycsbpy.report.sweep.turn_totals import MIN_OPERATIONS_BY_RANK
from ycsbpy.report.sweep.variants import PERCENTILES
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.comparison.rows import RegressionThreshold
    from ycsbpy.report.sweep.variants import SweepVariant

__all__ = ["Gate", "compare_rows", "find_gate_problems"]


@dataclass(frozen=True, slots=True)
class Gate:
    """The conditions of ``--fail-on``, and whether one that cannot be ruled out fails too."""

    conditions: tuple[RegressionThreshold, ...] = ()
    fail_inconclusive: bool = False

    def check_is_possible(self, operations: set[str], *, is_interleaved: bool, is_capacity: bool) -> None:
        """Raise ``UsageError`` if a sweep whose variants all have these operations would lack a condition's metric."""
        if self.fail_inconclusive and not self.conditions:
            raise UsageError("--fail-inconclusive needs a condition; add for example --fail-on 'rate -2%'")
        names = [THROUGHPUT_METRIC_KEY]
        ranks: tuple[float, ...] = PERCENTILES
        if is_interleaved:
            names += STORE_METRIC_NAMES
            ranks = tuple(MIN_OPERATIONS_BY_RANK)
        elif is_capacity:
            names.append(CAPACITY_METRIC_NAME)
            ranks = ()
        for condition in self.conditions:
            has_latency = any(condition.applies_to_metric(kind, rank) for kind in operations for rank in ranks)
            if condition.name not in names and not has_latency:
                known = ", ".join(names)
                if ranks:
                    known += f", and {', '.join(f'p{rank:g}' for rank in ranks)} of {', '.join(sorted(operations))}"
                raise UsageError(f"--fail-on '{condition}': this sweep compares only {known}")

    def build_comparison(
        self, old: SweepVariant, new: SweepVariant, variable: str, rows: Sequence[ComparisonRow]
    ) -> Comparison:
        """Return the comparison of two variants that differ in ``variable``. One that has failed passes no gate."""
        failed = [
            make_problem(ProblemKind.FAILED, f"{side.name}: {failure}", ObjectiveMissed.exit_code)
            for side in (old, new)
            for failure in worst_first(side.failures)[:1]
        ]
        if not failed and not rows:
            failed = [make_problem(ProblemKind.UNFINISHED, "nothing was compared", Interrupted.exit_code)]
        behind = []
        if _has_missed_target(new) and not _has_missed_target(old):
            text = f"{new.name} did not keep up with the target"
            behind.append(make_problem(ProblemKind.GOT_SLOWER, text, ObjectiveMissed.exit_code))
        comparison = Comparison(
            (old.name,),
            (new.name,),
            () if failed else tuple(rows),
            failed=tuple(failed),
            behind=tuple(behind),
            labels=(old.values[variable], new.values[variable]),
            conditions=self.conditions,
            fail_inconclusive=self.fail_inconclusive,
        )
        difference = None if failed else compare_work(old, new)
        return comparison if difference is None else without_winner(comparison, difference)


def find_gate_problems(comparisons: Sequence[Comparison], gate: Gate) -> Iterator[Problem]:
    """Yield each regression of a sweep's rows, and one problem for all gates that are not proven.

    Failed runs are problems already.
    """
    rows_by_condition: dict[RegressionThreshold, list[str]] = {condition: [] for condition in gate.conditions}
    for comparison in comparisons:
        for problem in check_regression_thresholds(comparison, gate.conditions):
            if problem.kind != ProblemKind.INCONCLUSIVE:
                yield quote_problem(problem, comparison.new[0])
        for condition, rows in rows_by_condition.items():
            results = [check.result for check in comparison.checks if check.condition == condition]
            if comparison.rows and ("inconclusive" in results or not results):  # a run may lack its operation
                rows.append(comparison.new[0])
    unproven = [
        f"'{condition}'" if len(rows) == len(comparisons) else f"'{condition}' for {format_truncated_list(rows)}"
        for condition, rows in rows_by_condition.items()
        if rows
    ]
    if unproven:
        text = f"{'gates' if unproven[1:] else 'gate'} not proven: {', '.join(unproven)}"
        yield make_problem(ProblemKind.INCONCLUSIVE, text, ObjectiveMissed.exit_code * gate.fail_inconclusive)


def _has_missed_target(variant: SweepVariant) -> bool:
    return any(has_problem(point.warnings, ProblemKind.TARGET_MISSED) for point in variant.points)


def compare_rows(variants: Sequence[SweepVariant], gate: Gate) -> Iterator[Comparison]:
    """Compare each server of an ordinary sweep with the first: in throughput, and in the latencies that are gated."""
    variable = side_setting_of(variants)
    comparers: dict[str, VariantComparer] = {}
    for old, new in pair_with_baseline_server(variants):
        rows = []
        for metric, kind, rank in _list_metrics(old, new, gate):
            if metric not in comparers:
                comparers[metric] = VariantComparer(variants, metric)
            level = bonferroni_significance_level(variants, metric)
            change, verdict = compare_variants(old, new, metric, level, comparers[metric])
            change = change or comparers[metric].compare(old, new, level)
            if verdict in (CLIENT_LIMITED, NO_EFFECT):
                change = replace(change, low=-1.0, high=math.inf, speed=PerformanceVerdict.UNKNOWN)
            rows.append(ComparisonRow(kind, rank, change, _is_client_limited=verdict == CLIENT_LIMITED))
        yield gate.build_comparison(old, new, variable, rows)


def _list_metrics(old: SweepVariant, new: SweepVariant, gate: Gate) -> Iterator[tuple[str, str, float | None]]:
    """Yield each metric's name among a variant's figures, with the kind and the rank of its row."""
    if old.failures or new.failures or not (old.figures and new.figures):
        return
    yield THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME if new.points[0].capacity else TOTAL, None
    for metric in (name for name in new.figures if name in old.figures):
        kind, _, rank = metric.rpartition(".p")
        if kind and any(condition.applies_to_metric(kind, float(rank)) for condition in gate.conditions):
            yield metric, kind, float(rank)
