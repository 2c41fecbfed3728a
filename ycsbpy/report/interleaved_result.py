"""The result of a sweep with ``--interleave``: paired comparisons of throughput, latencies and the store's costs."""

import math
from dataclasses import dataclass
from functools import cached_property
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.comparison.estimators import Pairs
from ycsbpy.comparison.levels import ERROR_BUDGET
from ycsbpy.comparison.rows import (
    CPU_METRIC_NAME,
    MIN_WRITTEN_BYTES,
    WRITTEN_METRIC_NAME,
    describe_change_of_count,
    format_value_of_row,
)
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.export.comparison_formats import (
    comparison_conclusions,
    comparison_markdown,
    escape_markdown,
    format_comparison_text,
)
from ycsbpy.report.export.function_formats import (
    describe_left_out_pairs,
    format_functions_text,
    functions_markdown,
    list_function_notes,
)
from ycsbpy.report.export.sweep_markdown import markdown_list
from ycsbpy.report.formatting.text_table import wrap_text
from ycsbpy.report.sweep.comparability import pair_with_baseline_server
from ycsbpy.report.sweep.function_changes import compare_functions
from ycsbpy.report.sweep.records import append_columns, setting_columns, split_into_runs
from ycsbpy.report.sweep.turn_notes import InterleavedRow, Pair, list_notes, list_warnings
from ycsbpy.report.sweep.turn_totals import read_side, totals_of
from ycsbpy.report.sweep.variant_pairs import runs_that_took_turns
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.comparison.rows import ComparisonRow
    from ycsbpy.comparison.run import Run
    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.document import Document
    from ycsbpy.report.sweep.function_changes import FunctionChange
    from ycsbpy.report.sweep.variants import SweepVariant

_EXPORTED_COLUMNS = {THROUGHPUT_METRIC_KEY: "rate", CPU_METRIC_NAME: "cpu_ns", WRITTEN_METRIC_NAME: "written_bytes"}
"""The metrics other than latencies, with their columns. These come first, where 0.12.0 had them."""
_PROVEN = (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER)


@dataclass(frozen=True, repr=False)
class InterleavedResult(SweepResult):
    """A ``SweepResult`` with ``rate``, each kind's p50 and p99, and the store's ``cpu`` and ``written``."""

    @staticmethod
    def _read_run(name: str, document: Document, gate: Gate) -> Run:  # noqa: ARG004  turns have fixed percentiles
        return read_side(name, document)

    @cached_property
    def _estimator(self) -> Pairs:
        return Pairs(comparisons=len(pair_with_baseline_server(self.variants)))

    @cached_property
    def _paired_rows(self) -> list[InterleavedRow]:
        rows = []
        for old, new, comparison in self._pairs:
            before, after = (filter(None, map(totals_of, side)) for side in runs_that_took_turns(old, new))
            pairs = list(map(Pair, before, after, strict=True))
            samples = [(one.old.samples, one.new.samples) for one in pairs if one.old.samples and one.new.samples]
            functions = compare_functions(new.name, samples, ERROR_BUDGET / len(self._pairs))  # a budget of their own
            rows.append(InterleavedRow(old, new, pairs, comparison, samples, functions))
        return rows

    @property
    def functions(self) -> tuple[FunctionChange, ...]:
        return tuple(one for row in self._paired_rows if row.functions for one in row.functions.proven)

    @property
    def best(self) -> list[SweepVariant]:
        """The side of each row whose throughput is proven to be higher."""
        speeds = ((row, one.change.speed) for row in self._paired_rows for one in row.comparison.rows[:1])
        return [row.new if speed is PerformanceVerdict.FASTER else row.old for row, speed in speeds if speed in _PROVEN]

    @cached_property
    def verdicts(self) -> list[str]:
        return [
            ", ".join(filter(None, (self._row_title(one), conclusion.text)))
            for one in self.comparisons
            for conclusion in comparison_conclusions(one)
            if one.rows
        ]

    @cached_property
    def notes(self) -> list[str]:
        measured = [row for row in self._paired_rows if row.comparison.rows]
        return [*list_function_notes(measured), *list_notes(measured)] if measured else []

    def table(self) -> list[list[str]]:
        means = [_geometric_means(variant) for variant in self.variants]
        names = list(dict.fromkeys([*_EXPORTED_COLUMNS, *(name for each in means for name in each)]))
        table = [[", ".join(self.variants[0].values), "runs", *names]]
        for variant, values in zip(self.variants, means, strict=True):
            cells = (format_value_of_row(name, values[name]) if name in values else "-" for name in names)
            table.append([", ".join(variant.values.values()), str(len(variant.points)), *cells])
        return table

    def _format_as_text(self) -> str:
        parts = [[line for each in self.problems for line in wrap_text(f"{'✗' if each.exit_code else '!'} {each}")]]
        for row in self._paired_rows:
            if row.comparison.rows:
                lines = format_comparison_text(row.comparison)
                parts.append([*wrap_text(self._row_title(row.comparison)), *lines])
            if row.functions:
                parts.append(format_functions_text(row.functions))
        below = [*self._describe_builds(), *(f"note: {note}" for note in self.notes)]
        parts.append([line for text in below for line in wrap_text(text)])
        return "\n\n".join("\n".join(part) for part in parts if part)

    def _format_as_markdown(self) -> str:
        parts = [markdown_list(self._list_marked_problems())]
        for row in self._paired_rows:
            if row.comparison.rows:
                parts += [escape_markdown(self._row_title(row.comparison)), comparison_markdown(row.comparison)]
            if row.functions:
                parts.append(functions_markdown(row.functions))
        parts.append(markdown_list([*self._describe_builds(), *self.notes]))
        return "\n\n".join(filter(None, parts))

    def _is_unfinished(self) -> bool:
        """A row ends at its first failure, which leaves nothing to continue."""
        return any(
            (row.old.missing or row.new.missing) and not (row.old.failures or row.new.failures)
            for row in self._paired_rows
        )

    def _comparability_warnings(self) -> Iterator[Problem]:
        yield from list_warnings(self._paired_rows)
        for text in filter(None, map(describe_left_out_pairs, self._paired_rows)):
            yield make_problem(ProblemKind.WARNING, text)
        yield from super()._comparability_warnings()

    def _build_rows_for_export(self, *, runs: bool) -> list[dict[str, object]]:
        compared = {} if runs else {row.new.name: row.comparison for row in self._paired_rows}
        parts = split_into_runs(self.variants) if runs else self.variants
        records, latencies = [], []
        for part, settings in zip(parts, setting_columns(parts), strict=True):
            means = _geometric_means(part)
            record = settings | {"runs": len(part.points), "failed": len(part.failures)}
            record["errors"] = sum(point.errors for point in part.points)
            record |= {column: _rounded(means.pop(name)) for name, column in _EXPORTED_COLUMNS.items() if name in means}
            more: dict[str, object] = {f"{name}_ms": _rounded(value_ns / 1e6) for name, value_ns in means.items()}
            if runs:
                record["report"] = part.points[0].file
            elif part.name in compared:
                record["baseline"] = compared[part.name].labels[0]
                for row in compared[part.name].rows:
                    (record if row.rank is None else more).update(_change_columns(row))
            records.append(record)
            latencies.append(more)
        return append_columns(records, latencies)


def _geometric_means(variant: SweepVariant) -> dict[str, float]:
    names = dict.fromkeys(name for point in variant.points for name in point.figures)
    means = {name: math.exp(fmean(run.value for run in variant.estimates(name))) for name in names}
    return {
        name: 0.0 if name == WRITTEN_METRIC_NAME and one <= MIN_WRITTEN_BYTES else one for name, one in means.items()
    }


def _rounded(value: float) -> float:
    return float(f"{value:.6g}")


def _change_columns(row: ComparisonRow) -> dict[str, object]:
    columns: dict[str, object] = {}
    for end, value in (("", row.change.change), ("_low", row.change.low), ("_high", row.change.high)):
        columns[f"{row.name}_change{end}"] = round(value, 4) if -1 < value < math.inf else None
    columns[f"{row.name}_verdict"] = describe_change_of_count(row) or row.change.speed.value
    return columns
