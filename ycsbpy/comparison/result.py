"""The result of a comparison, from which the verdict of its gate and its exit code follow."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.comparison.gate import RegressionCheck, describe_needed_runs
from ycsbpy.comparison.rows import format_row_change
from ycsbpy.measure.problems import ProblemKind, make_problem, quote_problem, worst_first
from ycsbpy.statistics.comparison import PerformanceVerdict
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ycsbpy.comparison.cost_result import CostComparison, CostVerdict
    from ycsbpy.comparison.gate import Gate, GateResult, RegressionThreshold
    from ycsbpy.comparison.rows import ComparisonRow, PeriodRow
    from ycsbpy.comparison.run import Run
    from ycsbpy.comparison.work import WorkDifference
    from ycsbpy.measure.problems import Problem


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
    - ``work_difference``: why neither side is faster, or ``None``.

    Three fields list problems that fail a gate even if no metric got worse:

    - ``failed``: the worst problem of each new run that failed.
    - ``behind``: a problem for each new run that missed its target rate, although the old runs reached it, and one
      if more of their operations failed.
    - ``obstacles``: why the runs cannot be compared.
    """

    old: tuple[str, ...]
    new: tuple[str, ...]
    rows: tuple[ComparisonRow, ...]
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    failed: tuple[Problem, ...] = ()
    behind: tuple[Problem, ...] = ()
    obstacles: tuple[Problem, ...] = ()
    labels: tuple[str, str] = ("", "")
    conditions: tuple[RegressionThreshold, ...] = ()
    fail_inconclusive: bool = True
    is_service: bool = False
    work_difference: WorkDifference | None = None
    overall: tuple[ComparisonRow, ...] = ()
    """The changes in ``tps``, ``qps``, ``tpmc``, ``mean`` and ``p95`` over all operations. ``--fail-on`` ignores
    them."""
    periods: tuple[PeriodRow, ...] = ()
    """The changes before, during and after the runs' commands or outages, such as ``during.downtime``."""
    cost: CostComparison | None = None
    """How the pages, rows and log of each statement have changed; ``None`` if the sides did different work."""
    workloads: dict[str, Comparison] = field(default_factory=dict, hash=False)
    """If the new runs have several workloads, the comparison of each by its name. The rows are then only in these."""
    _runs: tuple[tuple[Run, ...], tuple[Run, ...]] = field(default=((), ()), repr=False, compare=False)

    def row(self, name: str) -> ComparisonRow | None:
        """Return the row of a metric, such as ``rate``, ``p95`` or ``READ.p99``; ``None`` if it was not compared."""
        return next((row for row in (*self.rows, *self.overall, *self.periods) if row.name == name), None)

    @property
    def checks(self) -> list[RegressionCheck]:
        """Each ``--fail-on`` condition, paired with every metric that it applies to."""
        own = [check for condition in self.conditions for check in self._checks_of(condition)]
        return own + [check for part in self.workloads.values() for check in part.checks]

    def result_of(self, condition: RegressionThreshold) -> GateResult:
        """Return ``failed``, ``inconclusive`` or ``passed`` for a condition: the worst result of its metrics."""
        if self.failed or self.behind or self.obstacles:
            return "failed"
        results = {check.result for check in self._checks_of(condition)}
        if verdict := cost_verdict_of(self, condition):
            results.add(verdict.result)
        results |= {part.result_of(condition) for part in self.workloads.values() if condition in part.conditions}
        if "failed" in results:
            return "failed"
        return "passed" if results == {"passed"} else "inconclusive"

    @property
    def problems(self) -> tuple[Problem, ...]:
        """Why the gate has not passed, worst first. Empty without ``--fail-on`` conditions."""
        if not self.conditions:
            return ()
        found = [*self.failed, *self.behind, *self.obstacles, *self._regressions(), *self._problems_of_workloads()]
        return worst_first([*found, *self._lack_of_evidence()])

    @property
    def exit_code(self) -> int:
        """The exit code of ``ycsbpy compare``: 5 if the gate has failed, 6 if it is inconclusive, and otherwise 0."""
        return next((problem.exit_code for problem in self.problems), 0)

    def _checks_of(self, condition: RegressionThreshold) -> list[RegressionCheck]:
        return [RegressionCheck(condition, row) for row in self.periods + self.rows if condition.applies_to_row(row)]

    def _regressions(self) -> Iterator[Problem]:
        for condition in self.conditions:
            rows = [check.row for check in self._checks_of(condition) if check.result == "failed"]
            if slower := [row for row in rows if row.change.speed is not PerformanceVerdict.DIFFERENT_WORK]:
                changes = format_truncated_list(f"{row.name} {format_row_change(row)}" for row in slower)
                text = f"{changes} (--fail-on '{condition}')"
                yield make_problem(ProblemKind.GOT_SLOWER, text)
            if (verdict := cost_verdict_of(self, condition)) and verdict.result == "failed":
                yield make_problem(ProblemKind.COSTS_MORE, f"{verdict.reason} (--fail-on '{condition}')")

    def _problems_of_workloads(self) -> Iterator[Problem]:
        """Yield each problem once, with the names of the workloads that have it."""
        names_of: dict[Problem, list[str]] = {}
        for name, part in self.workloads.items():
            for problem in part.problems:
                names_of.setdefault(problem, []).append(name)
        for problem, names in names_of.items():
            if problem.kind != ProblemKind.INCONCLUSIVE:
                yield quote_problem(problem, format_truncated_list(names))

    def _lack_of_evidence(self) -> Iterator[Problem]:
        undecided = [each for each in self.conditions if self.result_of(each) == "inconclusive"]
        for condition in (each for each in undecided if each.is_of_cost):
            text = f"'{condition}' cannot be ruled out: {explain_cost_result(self, condition)}"
            yield make_problem(ProblemKind.INCONCLUSIVE, text, is_warning=not self.fail_inconclusive)
        if conditions := [each for each in undecided if not each.is_of_cost]:
            checks = [one for one in self.checks if one.condition in conditions and one.result == "inconclusive"]
            text = ", ".join(f"'{condition}'" for condition in conditions) + " cannot be ruled out"
            if checks:
                text += f" for {format_truncated_list(check.row.name for check in checks)}"
            parts = {name: one for name, one in self.workloads.items() if one.problems}
            if parts and len(parts) < len(self.workloads):
                text += f" in {format_truncated_list(parts)}"
            runs = min(len(side) for part in parts.values() or [self] for side in runs_of(part))
            text += f"; {describe_needed_runs(checks, runs)}"
            yield make_problem(ProblemKind.INCONCLUSIVE, text, is_warning=not self.fail_inconclusive)


def cost_verdict_of(comparison: Comparison, condition: RegressionThreshold) -> CostVerdict | None:
    """Return what a condition on the cost says about one workload; ``None`` for any other condition."""
    return comparison.cost.judge(condition) if comparison.cost is not None and condition.is_of_cost else None


def explain_cost_result(comparison: Comparison, condition: RegressionThreshold) -> str:
    """Return the reasons of the workloads that have decided a condition on the cost."""
    result = comparison.result_of(condition)
    parts = comparison.workloads or {"": comparison}
    verdicts = {name: cost_verdict_of(part, condition) for name, part in parts.items() if condition in part.conditions}
    reasons = {name: verdict.reason for name, verdict in verdicts.items() if verdict and verdict.result == result}
    if len(parts) == 1:
        return "".join(reasons.values())
    return "; ".join(f"{name}: {reason}" for name, reason in reasons.items())


def combine(parts: Mapping[str, Comparison], gate: Gate) -> Comparison:
    """Return the one verdict of several comparisons that share a gate."""
    return Comparison(
        tuple(dict.fromkeys(name for part in parts.values() for name in part.old)),
        tuple(name for part in parts.values() for name in part.new),
        rows=(),
        conditions=gate.conditions,
        fail_inconclusive=gate.fail_inconclusive,
        workloads=dict(parts),
    )


def runs_of(comparison: Comparison) -> tuple[tuple[Run, ...], tuple[Run, ...]]:
    """Return the old and the new runs that have figures. This accessor keeps them out of the public API."""
    return comparison._runs  # noqa: SLF001  this module
