"""The result of a sweep with ``--interleave``: paired comparisons of the throughput and of the store's costs."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from functools import cached_property
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import TOTAL
from ycsbpy.report.compare_documents import smallest_relevant_change
from ycsbpy.report.comparison.rows import (
    CPU_METRIC_NAME,
    MIN_WRITTEN_BYTES,
    WRITTEN_METRIC_NAME,
    ComparisonRow,
    format_value_of_row,
)
from ycsbpy.report.export.comparison_formats import comparison_conclusions, format_comparison_text
from ycsbpy.report.formatting.caveats import format_truncated_list
from ycsbpy.report.formatting.text_table import wrap_text
from ycsbpy.report.sweep.comparability import find_side_setting, pair_with_baseline_server
from ycsbpy.report.sweep.turn_totals import read_side
from ycsbpy.report.sweep.variants import SweepVariant, get_run_environment
from ycsbpy.report.sweep_result import SweepResult
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.statistics.paired_runs import MIN_PAIRS, compare_pairs
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.compare_documents import Comparison
    from ycsbpy.report.named_document import NamedReport
    from ycsbpy.report.sweep.variants import SweepRunResult

__all__ = ["InterleavedResult", "InterleavedRow"]

_METRICS = (THROUGHPUT_METRIC_KEY, CPU_METRIC_NAME, WRITTEN_METRIC_NAME)
_EXPORTED_COLUMNS = {THROUGHPUT_METRIC_KEY: "rate", CPU_METRIC_NAME: "cpu_ns", WRITTEN_METRIC_NAME: "written_bytes"}
_ERROR_BUDGET = 0.05
"""The accepted probability that a sweep of equal builds proves any change. All metrics of all rows share it."""
_PROVEN = (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER)


class InterleavedRow(NamedTuple):
    """Two variants that took turns, and their comparison."""

    old: SweepVariant
    new: SweepVariant
    comparison: Comparison

    def changes(self, metric: str) -> list[float]:
        """Return the relative change of a metric in each pair."""
        return [math.expm1(after - before) for before, after in _pairs_of(self.old, self.new, metric)]


@dataclass(frozen=True, repr=False)
class InterleavedResult(SweepResult):
    """A ``SweepResult`` whose only figures are ``rate``, and the store's ``cpu`` and ``written`` per operation."""

    @staticmethod
    def _read_run(named: NamedReport) -> SweepRunResult:
        return read_side(named)

    @cached_property
    def _side_setting(self) -> str:
        return find_side_setting([each.values for each in self.variants])

    @cached_property
    def _paired_rows(self) -> list[InterleavedRow]:
        sides = pair_with_baseline_server(self.variants, self._side_setting)
        level, rows = _ERROR_BUDGET / len(_METRICS) / max(1, len(sides)), []
        for old, new in sides:
            metrics = list(self._compare_metrics(old, new, level))
            rows.append(InterleavedRow(old, new, self._gate.build_comparison(old, new, self._side_setting, metrics)))
        return rows

    def _compare_metrics(self, old: SweepVariant, new: SweepVariant, level: float) -> Iterator[ComparisonRow]:
        conditions = self._gate.conditions
        for metric in _METRICS:
            if not (pairs := _pairs_of(old, new, metric)):
                return
            is_rate = metric == THROUGHPUT_METRIC_KEY
            kind = TOTAL if is_rate else metric
            if metric == WRITTEN_METRIC_NAME and max(map(max, pairs)) <= math.log(MIN_WRITTEN_BYTES):
                if not any(condition.applies_to_metric(kind, None) for condition in conditions):
                    return
                pairs = pairs[:1]  # the kernel counts no writes to a folder in memory, so equal figures prove nothing
            margin = smallest_relevant_change(conditions, kind, None)
            change = compare_pairs(pairs, level, more_is_faster=is_rate, margin=margin)
            is_limited = is_rate and (_is_client_limited(old) or _is_client_limited(new))
            if is_limited and change.speed not in _PROVEN:
                change = replace(change, speed=PerformanceVerdict.UNKNOWN)
            yield ComparisonRow(kind, None, change, _is_client_limited=is_limited, _decimals=1)

    @cached_property
    def comparisons(self) -> tuple[Comparison, ...]:
        return tuple(row.comparison for row in self._paired_rows)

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
        if not measured:
            return []
        pairs = min(len(row.changes(THROUGHPUT_METRIC_KEY)) for row in measured)
        shows_written = any(one.name == WRITTEN_METRIC_NAME for row in measured for one in row.comparison.rows)
        costs = "cpu and written are" if shows_written else "cpu is"
        notes = [f"{format_count(pairs, 'pair')} took turns; {costs} the store's, per operation"]
        rates = [row.comparison.rows[0].change for row in measured]
        if pairs < MIN_PAIRS:
            notes.append(f"an interval needs {MIN_PAIRS} pairs")
        unproven = [rate.min_detectable_change_ratio for rate in rates if rate.speed not in _PROVEN]
        if unproven and math.isfinite(max(unproven)):
            notes.append(
                f"such a sweep finds a drop in throughput of {1 - 1 / max(unproven):.1%} four times in five; "
                f"--repeat {4 * pairs} would halve that"
            )
        caveat = "these figures are for comparing, not for quoting, and short runs on fresh stores miss a steady state"
        return [*notes, caveat]

    def table(self) -> list[list[str]]:
        table = [[", ".join(self.variants[0].values), "runs", *_METRICS]]
        for variant in self.variants:
            means = _geometric_means(variant)
            cells = (format_value_of_row(name, means[name]) if means else "-" for name in _METRICS)
            table.append([", ".join(variant.values.values()), str(len(variant.points)), *cells])
        return table

    def _format_as_text(self) -> str:
        parts = [[line for each in self.problems for line in wrap_text(f"{'✗' if each.exit_code else '!'} {each}")]]
        for one in self.comparisons:
            if one.rows:
                lines = format_comparison_text(replace(one, warnings=()))
                parts.append([*wrap_text(self._row_title(one)), *lines] if self._row_title(one) else lines)
        below = [*self._describe_builds(), *(f"note: {note}" for note in self.notes)]
        parts.append([line for text in below for line in wrap_text(text)])
        return "\n\n".join("\n".join(part) for part in parts if part)

    def _is_unfinished(self) -> bool:
        """A row ends at its first failure, which leaves nothing to continue."""
        return any(
            (row.old.missing or row.new.missing) and not (row.old.failures or row.new.failures)
            for row in self._paired_rows
        )

    def _client_limit_warnings(self) -> Iterator[Problem]:
        if names := format_truncated_list(each.name for each in self.variants if _is_client_limited(each)):
            text = f"{names}: equal throughput proves nothing, and passes no gate; see the store's cpu"
            yield make_problem(ProblemKind.LIMITED_BY_THE_CLIENT, text)

    def _build_rows_for_export(self, *, runs: bool) -> list[dict[str, object]]:
        compared = {row.new.name: row for row in self._paired_rows}
        records = []
        for variant in self.variants:
            parts = [SweepVariant(variant.values, (point,)) for point in variant.points] if runs else [variant]
            for part in parts:
                record = self._export_values(part) | {"runs": len(part.points), "failed": len(part.failures)}
                record["errors"] = sum(point.errors for point in part.points)
                record |= {_EXPORTED_COLUMNS[name]: float(f"{one:.6g}") for name, one in _geometric_means(part).items()}
                if runs:
                    record["report"] = part.points[0].file
                elif variant.name in compared:
                    record |= _comparison_columns(compared[variant.name].comparison)
                records.append(record)
        return records


def _pairs_of(old: SweepVariant, new: SweepVariant, metric: str) -> list[tuple[float, float]]:
    """Return the logarithms of a metric for each pair of runs that were made together."""
    before, after = (
        {get_run_environment(run).block: run.figures[metric].value for run in side.points if metric in run.figures}
        for side in (old, new)
    )
    return [(value, after[block]) for block, value in before.items() if block in after]


def _is_client_limited(variant: SweepVariant) -> bool:
    """Whether the client was the bottleneck in at least half of the runs."""
    limited = [get_run_environment(run).is_limited_by_client for run in variant.points if run.figures]
    return bool(limited) and fmean(limited) >= 0.5


def _geometric_means(variant: SweepVariant) -> dict[str, float]:
    runs = {name: variant.estimates(name) for name in _METRICS}
    means = {name: math.exp(fmean(run.value for run in runs[name])) for name in _METRICS if runs[name]}
    return {
        name: 0.0 if name == WRITTEN_METRIC_NAME and one <= MIN_WRITTEN_BYTES else one for name, one in means.items()
    }


def _comparison_columns(comparison: Comparison) -> dict[str, object]:
    record: dict[str, object] = {"baseline": comparison.labels[0]}
    for row in comparison.rows:
        for end, value in (("", row.change.change), ("_low", row.change.low), ("_high", row.change.high)):
            record[f"{row.name}_change{end}"] = round(value, 4) if -1 < value < math.inf else None
        record[f"{row.name}_verdict"] = row.change.speed.value
    return record
