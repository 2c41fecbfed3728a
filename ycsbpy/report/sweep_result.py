"""The result of a sweep, or of several reports: as a table, as CSV, and for pandas."""

from __future__ import annotations

import math
import re
from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import cached_property, partial
from itertools import starmap
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.comparison.caveats import describe_changed_scenarios, list_caveats, unequal_clients_warning
from ycsbpy.comparison.estimators import IndependentRuns
from ycsbpy.comparison.gate import NO_GATE, Gate
from ycsbpy.comparison.notes import describe_batches, describe_min_detectable_regression, too_few_runs_warning
from ycsbpy.comparison.result import combine
from ycsbpy.comparison.rows import OVERALL_METRICS
from ycsbpy.comparison.run import Run
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.comparison.statement_changes import DatabaseCallTotals, describe_largest_change
from ycsbpy.config.values import printable
from ycsbpy.errors import Interrupted, RunError, UsageError
from ycsbpy.measure import notebook
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem, worst_first
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.document import read_document
from ycsbpy.report.export.comparison_formats import comparison_markdown, describe_regression_checks, escape_markdown
from ycsbpy.report.formatting.call_counts import compute_hit_ratio_and_data_rates, format_hit_ratio_and_data_rates
from ycsbpy.report.formatting.durability import (
    describe_durability,
)
from ycsbpy.report.formatting.spreadsheet import format_csv
from ycsbpy.report.formatting.store_cost import mean_store_cost, store_cost_table
from ycsbpy.report.formatting.text_table import format_text_table, wrap_text
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.sweep.comparability import (
    describe_sides,
    find_equivalent_variants,
    group_by_workload_and_size,
    has_one_load_each,
    server_choice,
    side_setting_of,
)
from ycsbpy.report.sweep.server_comparison import (
    ServerComparison,
    list_server_changes,
    server_comparison_table,
    server_comparison_title,
    summarize_server_comparisons,
)
from ycsbpy.report.sweep.state import describe_skipped_scans
from ycsbpy.report.sweep.variant_pairs import compare_with_first_server, pool_noise
from ycsbpy.report.sweep.variants import (
    CHECKOUT_SETTING_NAME,
    SERVER_COLUMN_NAME,
    SweepVariant,
    format_metric,
    named_runs,
    rate_unit,
    variant_name,
)
from ycsbpy.report.sweep.winner import (
    SINGLE_LOAD_NOTE,
    WinnerDecision,
    pick_winners,
    ranking_metric,
)
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count, format_latency, format_rate, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence
    from pathlib import Path

    from ycsbpy.comparison.estimators import Pairs
    from ycsbpy.comparison.result import Comparison
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.report.document import Document
    from ycsbpy.report.sweep.function_changes import FunctionChange
    from ycsbpy.report.sweep.state import SweepState
    from ycsbpy.report.sweep.variant_pairs import VariantPair

__all__ = [
    "SweepResult",
    "build_overall_metrics_table",
    "build_store_cost_table",
    "list_hit_ratios_and_data_rates",
    "replace_urls_with_server_names",
]

_NUMBER_PATTERN = re.compile(r"(0|[1-9][0-9]{0,14})(\.[0-9]{0,8}[1-9])?")
_URL_PATTERN = re.compile(r".*?://(.*@)?(?P<place>(?P<address>(?P<host>\[.*?\]|[^:/?]*)[^/?]*)/?(?P<path>.*))")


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
        gate, variants = Gate.parse(state.fail_on, fail_inconclusive=state.fail_inconclusive), []
        read = partial(cls._read_run, gate=gate)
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
        """Format the problems and ``comparisons`` as Markdown, for example for a pull request."""
        parts = ["\n".join(f"- {'✗' if one.exit_code else '!'} {escape_markdown(str(one))}" for one in self.problems)]
        for comparison in self.comparisons:
            if comparison.rows:
                parts += [escape_markdown(self._row_title(comparison)), self._row_markdown(comparison)]
        parts.append("\n".join(f"- {escape_markdown(text)}" for text in (*self._describe_builds(), *self.notes)))
        return "\n\n".join(filter(None, parts))

    def _row_markdown(self, comparison: Comparison) -> str:
        return comparison_markdown(comparison)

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
        """The sweep's conclusions as sentences: how the servers compare, and which variants are best."""
        counts = list(summarize_server_comparisons(self._server_changes))
        # The table already shows tests without a winner.
        is_in_table = bool(counts) and len(self._winners_per_workload) > 1
        return [*counts, *(each.text for each in self._winners_per_workload if each.best or not is_in_table)]

    @cached_property
    def notes(self) -> list[str]:
        """Caveats and advice for reading the result, such as the smallest change that the runs could detect."""
        notes = [SINGLE_LOAD_NOTE for each in self._server_changes if each.may_come_from_load]
        notes = list(dict.fromkeys(notes + [note for each in self._winners_per_workload for note in each.notes]))
        if len(
            group_by_workload_and_size([row for row in self.rows if row.figures])
        ) == 1 and not find_equivalent_variants(self.rows):
            calls = [DatabaseCallTotals.from_runs(f"with {row.name}", row.points) for row in self.rows]
            notes += filter(None, [describe_largest_change(calls, min_factor=1.5)])
        runs = [count for row in self.rows if (count := len(row.estimates(THROUGHPUT_METRIC_KEY)))]
        if runs and (detectable := self._describe_min_detectable_regression(min(runs))):
            notes.append(detectable)
        if runs and (assumed := too_few_runs_warning(min(runs))):
            notes.append(f"{assumed}; --repeat 3 measures that" if self.is_sweep else assumed)
        if batches := describe_batches(point.work.batch_size for point in self.points):
            notes.append(batches)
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
        measured = [point for point in self.points if point.figures]
        rate = "capacity" if measured and all(point.capacity for point in measured) else f"{rate_unit(self.rows)}/s"
        names = ", ".join(self.variants[0].values)
        return [[names, "runs", rate, "", "p50", "p99", "limited by"], *map(_variant_table_row, self.rows)]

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
        return replace_urls_with_server_names(self)._format_as_text()  # noqa: SLF001  of this class

    def _format_as_text(self) -> str:
        texts = [*(f"{'✗' if each.exit_code else '!'} {each}" for each in self.problems), *self.verdicts]
        texts += [text for text, _ in self._describe_gates()]
        if self._gate.conditions or self._side_setting == CHECKOUT_SETTING_NAME:
            texts += self._describe_builds()
        else:
            texts += self._describe_choice_of_sides()
        texts += [f"note: {note}" for note in self.notes]
        parts = [[line for text in texts for line in wrap_text(text)]]
        if changes := self._server_changes:
            parts.append(
                [
                    *wrap_text(server_comparison_title(changes)),
                    *format_text_table(server_comparison_table(changes), numeric_columns=(1, 2, 3)),
                ]
            )
            parts.append(wrap_text(_summarize_bottlenecks(self.rows)))
        else:
            rows = [[*row[:-1], printable(row[-1], 30)] for row in self.table()]
            parts += [
                format_text_table(cells, numeric_columns=range(1, 6))
                for cells in (rows, build_overall_metrics_table(self))
                if cells
            ]
        if costs := build_store_cost_table(self):
            parts.append(format_text_table(costs, numeric_columns=range(1, 5)))
        parts.append(
            [line for name, flow in list_hit_ratios_and_data_rates(self.rows) for line in wrap_text(f"{name}: {flow}")]
        )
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
            yield make_problem(ProblemKind.UNFINISHED, f"{text}; --resume makes the others", Interrupted.exit_code)
        if self._without_scans:
            yield make_problem(ProblemKind.SKIPPED, describe_skipped_scans(self._without_scans))
        warned: dict[str, dict[str, Problem]] = {}
        for row in self.rows:
            for failure in worst_first(row.failures)[:1]:
                yield replace(failure, title=f"{row.name}: {failure.title}")
            if not row.failures and (errors := sum(point.errors for point in row.points)):
                yield Problem(
                    row.name, f"{format_count(errors, 'operation')} failed", kind=ProblemKind.OPERATIONS_FAILED
                )
            for warning in (warning for point in row.points for warning in point.warnings):
                warned.setdefault(warning.kind, {})[row.name] = warning
        for found in warned.values():
            (name, warning), *more = found.items()
            others = f" (also {', '.join(dict(more))})" if more else ""
            yield replace(warning, title=f"{name}: {warning.title}", text=warning.text + others)
        yield from self._comparability_warnings()

    def _comparability_warnings(self) -> Iterator[Problem]:
        """Yield a warning for each difference that makes comparing the runs unfair."""
        yield from list_caveats([run for row in self.rows for run in named_runs(row)], self.variants[0].values)
        for text in (*self._mixed_server_warnings(), *self._unequal_pair_warnings()):
            yield make_problem(ProblemKind.UNEQUAL_RUNS, text)
        for reason in dict.fromkeys(find_equivalent_variants(self.rows).values()):
            yield make_problem(ProblemKind.SAME_WORK, f"{reason}, so the differences between its values are noise")
        differing_names = differing_settings([point.settings for point in self.points]) if self.is_sweep else []
        for setting, variables in (
            ("recordcount", ["recordcount"]),
            ("cluster", ["tikv.pd", "database", SERVER_COLUMN_NAME]),
        ):
            if setting in differing_names and {*variables, "file"}.isdisjoint(self.variants[0].values):
                yield make_problem(ProblemKind.UNEQUAL_RUNS, f"they differ in {setting}, which was not to vary")
        if self.is_sweep and len({point.ycsbpy_build for point in self.points} - {""}) > 1:
            yield make_problem(
                ProblemKind.UNEQUAL_RUNS, "several versions of ycsbpy made them; another --out repeats them all"
            )

    def _mixed_server_warnings(self) -> Iterator[str]:
        """Yield the versions or builds of each server that has had several, although it was to stay the same."""
        groups: dict[object, list[SweepVariant]] = {}
        for row in self.rows:
            groups.setdefault(server_choice(row.values) if self.is_sweep else row.name, []).append(row)
        for rows in groups.values():
            runs = [point for row in rows for point in row.points if point.figures]
            versions = {run.build or run.server_version: run.server_version for run in runs if run.server_version}
            if len(versions) > 1:
                names = format_truncated_list(row.name for row in rows)
                listed = "; ".join(map(printable, versions.values()))
                yield f"{names}: the runs report several versions of the server, which was not to vary: {listed}"

    def _unequal_pair_warnings(self) -> Iterator[str]:
        """Yield how the work and the clients of two servers differ, each for the first such row."""
        work = {new.name: one.work_difference for _, new, one in self._pairs if not (one.conditions and one.obstacles)}
        clients = {
            new.name: unequal_clients_warning([run.client_size for run in (*old.points, *new.points)])
            for old, new, _ in self._pairs
        }
        for found in (work, clients):
            if texts := [f"{name}: {text}" for name, text in found.items() if text]:
                yield texts[0] + (f" (also {format_count(len(texts) - 1, 'other row')})" if texts[1:] else "")

    @cached_property
    def _text_settings(self) -> set[str]:
        """The varied settings that have any value which is not a number."""
        values = (item for variant in self.variants for item in variant.values.items())
        return {name for name, value in values if not _NUMBER_PATTERN.fullmatch(value)}

    def _export_values(self, row: SweepVariant) -> dict[str, object]:
        return {name: text if name in self._text_settings else _parse_number(text) for name, text in row.values.items()}

    def _export_rows(self, *, runs: bool) -> list[dict[str, object]]:
        """Return a record for each variant or run, which ends with the columns that all kinds of sweep have."""
        records = self._build_rows_for_export(runs=runs)
        empty = dict.fromkeys(name for record in records for name in record)  # keeps the released column order
        records = [empty | record for record in records]
        for record in records:
            if "baseline" in record and len(self.variants[0].values) > 1:
                record["side_setting"] = self._side_setting
        return records

    def _build_rows_for_export(self, *, runs: bool) -> list[dict[str, object]]:
        rows = self.variants
        if runs:
            rows = tuple(SweepVariant(variant.values, (point,)) for variant in rows for point in variant.points)
        records = []
        for row in rows:
            record = self._export_values(row)
            if runs:
                (point,) = row.points
                record |= {
                    "report": point.file,
                    "label": point.label,
                    "started": _run_start_time(point).isoformat("T", "seconds"),
                }
            records.append(record | _variant_to_export_row(row))
        changes = [] if runs else [each for each in self._server_changes if each.metric != "tpmc"]
        reasons = find_equivalent_variants(self.variants)
        scenario_changes = list(describe_changed_scenarios(self.points, self.variants[0].values))
        reasons |= {
            each.new_server_results.name: "the change may come from the load; use --reload always"
            for each in changes
            if each.may_come_from_load
        }
        empty = dict.fromkeys(name for record in records for name in record)  # keeps the released column order
        for index, row in enumerate(rows):
            added = _metric_columns(row, OVERALL_METRICS) | _server_comparison_columns(
                [each for each in changes if each.new_server_results is row]
            )
            if reasons or scenario_changes:
                added["warning"] = "; ".join(filter(None, [reasons.get(row.name), *scenario_changes]))
            added |= {f"stores_{name}": value for name, value in _mean_store_cost(row).items()}
            records[index] = empty | records[index] | {name: added[name] for name in added if name not in empty}
        return records


def build_overall_metrics_table(result: SweepResult, metrics: Sequence[str] = OVERALL_METRICS) -> list[list[str]]:
    """Return the header and rows of a table with TPS, QPS, tpmC, mean and p95; empty if nothing was measured."""
    names = [name for name in metrics if any(name in row.figures for row in result.rows)]
    title, *labels = (cells[0] for cells in result.table())
    table = [[title, *(THROUGHPUT_TITLES.get(name, name) for name in names)]]
    for label, row in zip(labels, result.rows, strict=True):
        cells = {name: format_metric(name, metric.value) for name, metric in row.figures.items()}
        table.append([label, *(cells.get(name, "-") for name in names)])
    return table if names else []


def build_store_cost_table(result: SweepResult) -> list[list[str]]:
    """Return the header and rows of a table with what each variant cost the TiKV stores; empty without figures."""
    _, *labels = (cells[0] for cells in result.table())
    batch = max((point.work.batch_size for point in result.points), default=1)
    return store_cost_table(list(zip(labels, map(_mean_store_cost, result.rows), strict=True)), batch)


def _mean_store_cost(row: SweepVariant) -> dict[str, float]:
    return mean_store_cost([point.store_cost for point in row.points if point.figures])


def replace_urls_with_server_names(result: SweepResult) -> SweepResult:
    """Return a copy of ``result`` in which each database is labelled with a readable name, such as ``MariaDB 10.11``.

    If a name is unknown or not unique, every database is labelled with a distinguishing part of its URL instead, such
    as the host.
    """
    pairs = {
        (variant.values.get("database", ""), point.subject.database)
        for variant in result.variants
        for point in variant.points
        if point.subject and point.figures
    }
    servers = dict(pairs)
    urls = {variant.values.get("database", "") for variant in result.variants}
    if not len(urls) == len(pairs) == len(servers) == len(set(servers.values())):
        servers = _short_server_names(urls)
    if len(servers) < 2:
        return result

    def renamed(name: str, value: str) -> tuple[str, str]:
        return (SERVER_COLUMN_NAME, servers.get(value, value)) if name == "database" else (name, value)

    written = side_setting_of(result.variants)
    side, _ = renamed(written, "")
    variants = (
        replace(each, values=dict(starmap(renamed, each.values.items())), _side_setting=side)
        for each in result.variants
    )
    return replace(result, variants=tuple(variants), _written_side_setting=written)


def _short_server_names(urls: Collection[str]) -> dict[str, str]:
    """Map each server URL to a short, unique display name.

    These parts of the URLs are tried in order: ``host``, ``host:port``, ``path`` and ``host:port/path``. The first part
    that is different in every URL is used. If there is none, the mapping is empty.
    """
    matches = [match for url in urls if (match := _URL_PATTERN.match(url))]
    for part in ("host", "address", "path", "place"):
        if len({match[part] for match in matches} - {""}) == len(urls):
            return {match.string: match[part] for match in matches}
    return {}


def list_hit_ratios_and_data_rates(rows: Sequence[SweepVariant]) -> list[tuple[str, str]]:
    """Return (configuration name, text) pairs, with text such as ``hit ratio 93.1%, 12.5 MB/s read``.

    Only scripted workloads (scenarios) record these metrics.
    """
    return [
        (row.name, text) for row in rows if (text := format_hit_ratio_and_data_rates(*_sum_calls_and_duration(row)))
    ]


def _summarize_bottlenecks(rows: Sequence[SweepVariant]) -> str:
    """Format a line that lists each bottleneck and how many configurations it limited; empty without measurements."""
    counts = Counter(row.limit for row in rows if row.limit)
    text = "; ".join(f"{limit} ({format_count(count, 'variant')})" for limit, count in counts.most_common())
    return text and f"Limited by: {text}"


def _sum_calls_and_duration(row: SweepVariant) -> tuple[CallCounts, float]:
    seconds = sum(point.duration_s for point in row.points if point.figures)
    return DatabaseCallTotals.from_runs("", row.points).call_counts, seconds


def _read_run_report(path: Path, failure: Problem | None, read: Callable[[str, Document], Run]) -> Run | None:
    if not path.exists():
        return Run(str(path), failure) if failure else None
    try:
        return read(str(path), read_document(str(path)))
    except UsageError as error:
        return Run(
            str(path),
            make_problem(ProblemKind.NOT_READABLE, f"{error}; delete it to repeat the run", RunError.exit_code),
        )


def _parse_number(text: str) -> float:
    return int(text) if text.isdecimal() else float(text)


def _run_start_time(point: Run) -> datetime:
    return datetime.fromtimestamp(point.started_s, UTC)


def _variant_table_row(row: SweepVariant) -> list[str]:
    name = ", ".join(row.values.values()) or row.name
    planned = len(row.points) + row.missing
    runs = f"{len(row.points)}/{planned}" if row.missing else str(planned)
    state = row.limit
    if failed := len(row.failures):
        state = "failed" if failed == len(row.points) else f"{failed} failed"
    if not row.figures:
        return [name, runs, "-", "", "-", "-", state or "not run"]
    rate = row.figures[THROUGHPUT_METRIC_KEY]
    half = (rate.high - rate.low) / 2 / rate.value
    width = f"±{max(half, 0.01):.0%}" if half < 1 else "±?"
    if rate.low and math.isinf(half):
        width = "or more"
    latencies = (format_latency(row.figures[metric].value) for metric in ("p50", "p99"))
    return [name, runs, format_rate(rate.value), width, *latencies, state]


def _variant_to_export_row(row: SweepVariant) -> dict[str, object]:
    record: dict[str, object] = {"runs": len(row.points), "failed": len(row.failures)}
    record["errors"] = sum(point.errors for point in row.points)
    record |= _metric_columns(row, [name for name in row.figures if name not in OVERALL_METRICS])
    record |= {"limited_by": row.limit, "problem": "".join(map(str, worst_first(row.failures)[:1]))}
    if writes := "; ".join(
        filter(None, dict.fromkeys(describe_durability(each.server_settings) for each in row.points))
    ):
        record["writes"] = writes
    return record | {
        name: float(f"{value:.6g}")
        for name, value in compute_hit_ratio_and_data_rates(*_sum_calls_and_duration(row)).items()
    }


def _metric_columns(row: SweepVariant, names: Collection[str]) -> dict[str, object]:
    record: dict[str, object] = {}
    for name in (name for name in names if name in row.figures):
        metric = row.figures[name]
        unit, size = ("", 1.0) if name == THROUGHPUT_METRIC_KEY or name in THROUGHPUT_TITLES else ("_ms", 1e6)
        values = {"": metric.value}
        if name in (THROUGHPUT_METRIC_KEY, "p99"):
            values |= {"_low": metric.low, "_high": metric.high}
        for end, value in values.items():
            record[f"{name}{end}{unit}"] = float(f"{value / size:.6g}") if 0 < value < math.inf else None
    return record


def _server_comparison_columns(changes: Sequence[ServerComparison]) -> dict[str, object]:
    record: dict[str, object] = {}
    for each in changes:
        record["baseline"] = each.old_server_results.values[each.varied_setting]
        if change := each.metric_change:
            for end, value in (("", change.change), ("_low", change.low), ("_high", change.high)):
                record[f"{each.metric}_change{end}"] = round(value, 4) if -1 < value < math.inf else None
        record[f"{each.metric}_verdict"] = each.verdict
    return record
