"""The result of a sweep, or of several reports: as a table, as CSV, and for pandas."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.comparison.estimators import IndependentRuns
from ycsbpy.comparison.gate import NO_GATE, Gate
from ycsbpy.comparison.notes import describe_batches, describe_min_detectable_regression, too_few_runs_warning
from ycsbpy.comparison.result import combine
from ycsbpy.comparison.run import Run
from ycsbpy.comparison.statement_changes import DatabaseCallTotals, describe_largest_change
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure import notebook
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem, worst_first
from ycsbpy.report.document import read_document
from ycsbpy.report.export.comparison_formats import cost_markdown, describe_regression_checks, escape_markdown
from ycsbpy.report.export.sweep_markdown import markdown_list, markdown_table
from ycsbpy.report.formatting.cost import format_cost_changes
from ycsbpy.report.formatting.spreadsheet import format_csv
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.sweep.comparability import (
    describe_sides,
    find_equivalent_variants,
    group_by_workload_and_size,
    has_one_load_each,
    side_setting_of,
)
from ycsbpy.report.sweep.curves import build_latency_figure, describe_means
from ycsbpy.report.sweep.curves_plot import plot_latency_figure
from ycsbpy.report.sweep.problems import list_caveats_of_sweep, list_problems_of_runs
from ycsbpy.report.sweep.records import Record, append_columns, build_records, operation_columns, range_columns
from ycsbpy.report.sweep.server_comparison import (
    ServerComparison,
    list_changes_in_table,
    list_server_changes,
    server_comparison_table,
    server_comparison_title,
    summarize_server_comparisons,
)
from ycsbpy.report.sweep.short_names import with_short_names
from ycsbpy.report.sweep.state import describe_skipped_scans
from ycsbpy.report.sweep.tables import (
    list_hit_ratios_and_data_rates,
    narrow_variant_table,
    overall_metrics_table,
    store_costs_table,
    summarize_bottlenecks,
)
from ycsbpy.report.sweep.variant_pairs import compare_with_first_server, pool_noise
from ycsbpy.report.sweep.variants import (
    CHECKOUT_SETTING_NAME,
    SweepVariant,
    variant_name,
)
from ycsbpy.report.sweep.winner import (
    SINGLE_LOAD_NOTE,
    WinnerDecision,
    pick_winners,
    ranking_metric,
)
from ycsbpy.report.sweep_conclusions import LOAD_MARK, list_conclusions, list_proven_conclusions
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ycsbpy.comparison.cost_result import CostComparison
    from ycsbpy.comparison.estimators import Pairs
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.report.document import Document
    from ycsbpy.report.export.comparison_formats import ComparisonConclusion
    from ycsbpy.report.sweep.function_changes import FunctionChange
    from ycsbpy.report.sweep.state import SweepState
    from ycsbpy.report.sweep.variant_pairs import VariantPair


@dataclass(frozen=True, repr=False)
class SweepResult:
    """The results of benchmarking several configurations. ``variants`` has the runs and metrics of each.

    ``print(result)`` shows them as a table. Check ``problems`` before you use the metrics.
    """

    variants: tuple[SweepVariant, ...]
    is_sweep: bool = True
    """Whether one ``ycsbpy sweep`` command made all the runs. False for a collection of independent reports."""
    _gate: Gate = field(default=NO_GATE, kw_only=True)
    _without_scans: tuple[str, ...] = field(default=(), kw_only=True)
    """The databases on which ``--suite`` has skipped workload E."""
    _written_side_setting: str = field(default="", kw_only=True)
    """The user's name for the setting that gives the sides, if its column has another."""

    @classmethod
    def read(cls, folder: Path, state: SweepState) -> Self:
        """Read the reports of a sweep, which may be unfinished."""
        gate = Gate.parse(state.fail_on, fail_inconclusive=state.fail_inconclusive)
        read = partial(cls._read_run, gate=gate)
        variants = []
        for planned in state.variants:
            points = [
                point
                for file in planned.files
                if (point := _read_run_report(folder / file, state.failures.get(file), read))
            ]
            missing = len(planned.files) - len(points)
            variants.append(SweepVariant(planned.values, tuple(points), missing, _side_setting=state.side_setting))
        return cls(tuple(variants), _gate=gate, _without_scans=state.without_scans)

    @staticmethod
    def _read_run(name: str, document: Document, gate: Gate) -> Run:
        return extract_run(name, document, gate.percentiles).without_failed_figures()

    @property
    def points(self) -> list[Run]:
        """The results of all individual runs in the sweep."""
        return [point for variant in self.variants for point in variant.points]

    @property
    def best(self) -> list[SweepVariant]:
        """The fastest configuration for each workload and data size, if its lead is statistically significant."""
        return [each.best for each in self._winners_per_workload if each.best is not None]

    @cached_property
    def problems(self) -> tuple[Problem, ...]:
        """The missing or failed runs, the regressions beyond ``fail_on``, and the warnings, the worst first."""
        of_runs = worst_first(self._collect_problems())
        failures = [problem for problem in of_runs if problem.exit_code]
        return worst_first([*failures, *self._gate_problems(), *of_runs])

    @cached_property
    def comparisons(self) -> tuple[Comparison, ...]:
        """The comparison of each server or build with the first, for each combination of the other settings."""
        return tuple(pair.comparison for pair in self._pairs)

    @cached_property
    def _estimator(self) -> IndependentRuns | Pairs:
        return pool_noise(self.variants)

    @cached_property
    def _pairs(self) -> list[VariantPair]:
        return list(compare_with_first_server(self.variants, self._gate, self._estimator))

    @cached_property
    def _all_rows(self) -> Comparison:
        return combine({pair.new.name: pair.comparison for pair in self._pairs}, self._gate)

    @property
    def functions(self) -> tuple[FunctionChange, ...]:
        """With ``functions=True``, the functions whose CPU time has provably changed, in each row the largest first."""
        return ()

    def to_markdown(self) -> str:
        """Format the result as Markdown: the problems, the verdicts, and one table with a row for each variant."""
        return with_names_for_people(self)._format_as_markdown()  # noqa: SLF001  of this class

    def _format_as_markdown(self) -> str:
        above = [*self._list_marked_problems(), *self.verdicts, *(text for text, _ in self._describe_gates())]
        below = [each.text for each in self._conclusions_of_rows]
        below += [describe_means(self.rows, "value"), *self._describe_relevant_builds(), *self.notes]
        parts = [markdown_list(above), markdown_table(self.rows, self._server_changes)]
        for title, cost in self._list_cost_changes():
            parts += [f"### {escape_markdown(title)}", "\n".join(cost_markdown(cost))]
        return "\n\n".join(filter(None, [*parts, markdown_list(below)]))

    def _list_cost_changes(self) -> list[tuple[str, CostComparison]]:
        """Return a title and the costs of each pair of servers in which the cost of a statement has changed."""
        return [
            (f"Cost with {new.name} (new) against {old.name} (old)", comparison.cost)
            for old, new, comparison in self._pairs
            if comparison.cost and comparison.cost.changes
        ]

    def _list_marked_problems(self) -> list[str]:
        return [f"{'✗' if each.exit_code else '!'} {each}" for each in self.problems]

    def plot(self) -> Any:
        """Return a ``matplotlib`` figure of p99 against throughput, as on the sweep's page.

        It has a panel for each workload and a colour for each database. Raises ``UsageError`` if no run has a p99 of
        all operations, as with ``interleave``.
        """
        figure = build_latency_figure(with_short_names(self.variants), "p99")
        if self.problems:
            warning = f"Read the {format_count(len(self.problems), 'problem')} of this sweep's result first."
            figure = figure._replace(caption=f"{warning} {figure.caption}")
        return plot_latency_figure(figure)

    @cached_property
    def _side_setting(self) -> str:
        return side_setting_of(self.variants)

    def _row_title(self, comparison: Comparison) -> str:
        """Name a comparison by the settings that both its sides have; empty if there is only one."""
        new = next(each for each in self.variants if each.name in comparison.new)
        shared = {name: text for name, text in new.values.items() if name != self._side_setting}
        return variant_name(shared) if shared and len(self.comparisons) > 1 else ""

    def _gate_problems(self) -> list[Problem]:
        """Return why the gate has not passed, apart from failed and missing runs, which are problems already."""
        of_runs = (ProblemKind.FAILED, ProblemKind.UNFINISHED)
        return [one for one in self._all_rows.problems if one.kind not in of_runs] if self._gate.conditions else []

    def _describe_gates(self) -> list[tuple[str, str]]:
        """Return the sentence and the result for each condition of ``--fail-on``, which is the worst of all rows."""
        return list(describe_regression_checks(self._all_rows))

    def _describe_builds(self) -> list[str]:
        """Return which sides are compared, and for each what its runs say about the server's version or build."""
        if not self._side_setting:
            return []
        versions: dict[str, dict[str, None]] = {}
        for variant in self.variants:
            found = filter(None, (point.server_version for point in variant.points))
            versions.setdefault(variant.values[self._side_setting], {}).update(dict.fromkeys(found))
        builds = [f"{side}: {printable('; '.join(texts), 400)}" for side, texts in versions.items() if texts]
        return [describe_sides(self._written_side_setting or self._side_setting, versions), *builds]

    def _describe_relevant_builds(self) -> list[str]:
        """Return the sides with their builds where a verdict on a build is wanted, and otherwise at most the sides."""
        is_of_builds = self._gate.conditions or self._side_setting == CHECKOUT_SETTING_NAME
        return self._describe_builds() if is_of_builds else self._describe_choice_of_sides()

    def _describe_choice_of_sides(self) -> list[str]:
        """Return which setting gives the sides, if a sweep has varied several."""
        has_choice = self.is_sweep and any(len(each.values) > 1 for each in self.variants)
        return self._describe_builds()[:1] if has_choice else []

    @property
    def exit_code(self) -> int:
        """The process exit code: 0 on success, or the code of the most serious failure."""
        return self.problems[0].exit_code if self.problems else 0

    @cached_property
    def verdicts(self) -> list[str]:
        """The sweep's conclusions as sentences: what is slower or faster, and which variants are best."""
        counts = list(summarize_server_comparisons(self._server_changes))
        decisions = self._winners_per_workload
        if counts and len(decisions) > 1:  # the table already shows tests without a winner
            decisions = [each for each in decisions if each.best]
        if self._conclusions and len(self.variants) == 2:  # their verdict replaces "too close to call"
            decisions = [each for each in decisions if not each.inconclusive_comparisons]
        return [*(each.text for each in self._conclusions), *counts, *(each.text for each in decisions)]

    @cached_property
    def _conclusions(self) -> list[ComparisonConclusion]:
        """The verdict on the only pair of servers, or else what is proven about the leaders of the rankings."""
        if len(self._pairs) == 1:
            return list(list_conclusions(self._pairs[0]))
        return list_proven_conclusions(pair for each in self._winners_per_workload for pair in each.pairs)

    @cached_property
    def _conclusions_of_rows(self) -> list[ComparisonConclusion]:
        """What is proven about each of several pairs of servers. The verdicts only count these."""
        return list_proven_conclusions(self._pairs) if len(self._pairs) > 1 else []

    @cached_property
    def notes(self) -> list[str]:
        """Caveats and advice for reading the result, such as the smallest change that the runs could detect."""
        notes = [SINGLE_LOAD_NOTE for each in list_changes_in_table(self._server_changes) if each.may_come_from_load]
        conclusions = [*self._conclusions, *self._conclusions_of_rows]
        notes += [SINGLE_LOAD_NOTE for each in conclusions if each.summary.endswith(LOAD_MARK)]
        notes = list(dict.fromkeys(notes + [note for each in self._winners_per_workload for note in each.notes]))
        workloads = group_by_workload_and_size([row for row in self.rows if row.figures])
        if len(workloads) == 1 and not find_equivalent_variants(self.rows):
            calls = [DatabaseCallTotals.from_runs(f"with {row.name}", row.points) for row in self.rows]
            notes += filter(None, [describe_largest_change(calls, min_factor=1.5)])
        runs = [count for row in self.rows if (count := len(row.estimates(THROUGHPUT_METRIC_KEY)))]
        if runs and (detectable := self._describe_min_detectable_regression(min(runs))):
            notes.append(detectable)
        if runs and (assumed := too_few_runs_warning(min(runs))):
            notes.append(f"{assumed}; --repeat 3 measures that" if self.is_sweep else assumed)
        if batches := describe_batches(point.work.batch_size for point in self.points):
            notes.append(batches)
        if any(each.is_from_sending for each in self._server_changes):
            notes.append("where a run missed its target rate, the servers' latencies are compared from sending")
        return notes

    @property
    def rows(self) -> tuple[SweepVariant, ...]:
        """The rows of the result table: one per tested configuration."""
        return self.variants

    @cached_property
    def _server_changes(self) -> list[ServerComparison]:
        return list_server_changes(self._pairs, self._side_setting)

    @cached_property
    def _winners_per_workload(self) -> list[WinnerDecision]:
        assert isinstance(self._estimator, IndependentRuns)
        return list(pick_winners(self.variants, self._gate, self._estimator))

    def table(self) -> list[list[str]]:
        """Return the result table as rows of text, starting with the header."""
        return narrow_variant_table(self.rows)

    def to_pandas(self, *, runs: bool = False) -> Any:
        """Return a ``pandas.DataFrame`` with a row per tested configuration. Pass ``runs=True`` for a row per run."""
        return notebook.to_data_frame(self._export_rows(runs=runs), None)

    def to_csv(self, *, runs: bool = False) -> str:
        """Return the results as CSV text, with a row for each tested configuration, or with ``runs`` for each run.

        Text that a spreadsheet would evaluate is prefixed with an apostrophe.
        """
        records = self._export_rows(runs=runs)
        names = list(dict.fromkeys(name for record in records for name in record))
        return format_csv([names, *([record.get(name) for name in names] for record in records)])

    def __repr__(self) -> str:
        return with_names_for_people(self)._format_as_text()  # noqa: SLF001  of this class

    def _format_as_text(self) -> str:
        texts = [*self._list_marked_problems(), *self.verdicts, *(text for text, _ in self._describe_gates())]
        texts += [*self._describe_relevant_builds(), *(f"note: {note}" for note in self.notes)]
        parts = [[line for text in texts for line in wrap_text(text)]]
        if changes := self._server_changes:
            table = format_text_table(server_comparison_table(changes), numeric_columns=(1, 2, 3))
            parts.append([*wrap_text(server_comparison_title(changes)), *table])
            parts.append([line for each in self._conclusions_of_rows for line in wrap_text(each.text)])
        parts += [[*wrap_text(title), *format_cost_changes(cost)] for title, cost in self._list_cost_changes()]
        compared = {side.name for pair in self._pairs for side in (pair.old, pair.new)}
        if others := [row for row in self.rows if row.name not in compared]:
            tables = [[[*cells[:-1], printable(cells[-1], 30)] for cells in narrow_variant_table(others)]]
            tables += [] if changes else [overall_metrics_table(others)]
            parts += [format_text_table(cells, numeric_columns=range(1, 6)) for cells in tables if cells]
        if changes:
            parts.append(wrap_text(summarize_bottlenecks(self.rows)))
        if costs := store_costs_table(self.rows):
            parts.append(format_text_table(costs, numeric_columns=range(1, 5)))
        flows = list_hit_ratios_and_data_rates(self.rows)
        parts.append([line for name, flow in flows for line in wrap_text(f"{name}: {flow}")])
        return "\n\n".join("\n".join(part) for part in parts if part)

    def _describe_min_detectable_regression(self, runs: int) -> str:
        is_paced = ranking_metric(self.rows) != THROUGHPUT_METRIC_KEY  # then the throughput is just the target
        if not self._server_changes:
            changes = [change for each in self._winners_per_workload for change in each.inconclusive_comparisons]
            return describe_min_detectable_regression(changes, runs, "p99" if is_paced else "")
        rows = [each for each in self._server_changes if each.is_headline_metric and (each.metric == "p95") == is_paced]
        return describe_min_detectable_regression(
            [each.metric_change for each in rows if each.metric_change],
            runs,
            "p95" if is_paced else "",
            needs_reloads=any(has_one_load_each(each.old_server_results, each.new_server_results) for each in rows),
        )

    def _is_unfinished(self) -> bool:
        return any(variant.missing for variant in self.variants)

    def _collect_problems(self) -> Iterator[Problem]:
        if self._is_unfinished():
            missing = sum(variant.missing for variant in self.variants)
            text = f"{len(self.points)} of {format_count(len(self.points) + missing, 'run')} ended"
            yield make_problem(ProblemKind.UNFINISHED, f"{text}; --resume makes the others")
        if self._without_scans:
            yield make_problem(ProblemKind.SKIPPED, describe_skipped_scans(self._without_scans))
        for whose, problem in list_problems_of_runs(self.rows):
            yield replace(problem, title=f"{whose}: {problem.title}")
        yield from self._comparability_warnings()

    def _comparability_warnings(self) -> Iterator[Problem]:
        return list_caveats_of_sweep(self.rows, self._pairs, is_sweep=self.is_sweep)

    def _export_rows(self, *, runs: bool) -> list[Record]:
        """Return a record for each variant or run, which ends with the columns that all kinds of sweep have."""
        records = self._build_rows_for_export(runs=runs)
        if runs:
            return append_columns(records, [{}] * len(records))
        has_choice = len(self.variants[0].values) > 1 and any("baseline" in record for record in records)
        sides: Record = {"side_setting": self._side_setting} if has_choice else {}
        records = append_columns(records, [sides | range_columns(variant) for variant in self.variants])
        return append_columns(records, [operation_columns(each, self._server_changes) for each in self.variants])

    def _build_rows_for_export(self, *, runs: bool) -> list[Record]:
        return build_records(self.variants, self._server_changes, runs=runs)


def with_names_for_people(result: SweepResult) -> SweepResult:
    """Return the result for a view, with short values and with names such as ``MariaDB 10.11`` in place of URLs."""
    written = side_setting_of(result.variants)
    return replace(result, variants=with_short_names(result.variants), _written_side_setting=written)


def _read_run_report(path: Path, failure: Problem | None, read: Callable[[str, Document], Run]) -> Run | None:
    if not path.exists():
        return Run(str(path), failure) if failure else None
    try:
        return read(str(path), read_document(str(path)))
    except UsageError as error:
        return Run(
            str(path),
            make_problem(ProblemKind.NOT_READABLE, f"{error}; delete it to repeat the run"),
        )
