"""Shows how the servers of a sweep compare with the first: in throughput and p95, for each test."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.rows import (
    format_max_plausible_change,
    format_percent_change,
    format_row_interval,
    format_row_verdict,
    name_of_verdict,
)
from ycsbpy.comparison.settings import differing_settings
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.sweep.comparability import find_equivalent_variants, may_come_from_load, throughput_metric_name
from ycsbpy.report.sweep.variants import format_metric, variant_name
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.rows import ComparisonRow
    from ycsbpy.report.sweep.variant_pairs import VariantPair
    from ycsbpy.report.sweep.variants import SweepVariant
    from ycsbpy.statistics.comparison import MetricChange


class ServerComparison(NamedTuple):
    """The comparison of one metric between two servers that ran with otherwise equal settings.

    - ``varied_setting``: the name of the sweep setting in which ``old_server_results`` and ``new_server_results``
      differ.
    - ``row``: the measured change; ``None`` if the runs cannot be compared.
    - ``verdict``: the conclusion in words, or the reason why the runs cannot be compared.
    """

    varied_setting: str
    old_server_results: SweepVariant
    new_server_results: SweepVariant
    metric: str
    row: ComparisonRow | None
    verdict: str

    @property
    def metric_change(self) -> MetricChange | None:
        return self.row.change if self.row else None

    @property
    def is_headline_metric(self) -> bool:
        """Whether the server comparison table shows this metric. It shows p95, and either tpmC or operations per
        second."""
        return self.metric in (throughput_metric_name([self.old_server_results, self.new_server_results]), "p95")

    @property
    def may_come_from_load(self) -> bool:
        change, sides = self.metric_change, (self.old_server_results, self.new_server_results)
        return change is not None and self.verdict == change.speed.value and may_come_from_load(*sides, change)


def list_server_changes(pairs: Sequence[VariantPair], side_setting: str) -> list[ServerComparison]:
    """Return the throughput and the p95 of each pair of servers; empty if only one server was tested."""
    with_tpmc = [pair for pair in pairs if throughput_metric_name([pair.old, pair.new]) == "tpmc"]
    with_p95 = [pair for pair in pairs if not any(point.capacity for point in (*pair.old.points, *pair.new.points))]
    return [
        ServerComparison(side_setting, pair.old, pair.new, metric, *_row_and_verdict(pair, metric))
        for metric, compared in ((THROUGHPUT_METRIC_KEY, pairs), ("tpmc", with_tpmc), ("p95", with_p95))
        for pair in compared
    ]


def _row_and_verdict(pair: VariantPair, metric: str) -> tuple[ComparisonRow | None, str]:
    old, new, comparison = pair
    row = next(iter(comparison.rows), None) if metric == THROUGHPUT_METRIC_KEY else comparison.row(metric)
    if row is None:
        return None, "failed" if old.failures or new.failures else "not run"
    if comparison.work_difference:
        return None, PerformanceVerdict.DIFFERENT_WORK.value
    return (None, "no effect") if find_equivalent_variants([old, new]) else (row, name_of_verdict(row))


def server_comparison_title(changes: Sequence[ServerComparison]) -> str:
    """Return a title that names the compared servers: ``db2 (new) against db1 (old)``."""
    variable = changes[0].varied_setting
    new = ", ".join(dict.fromkeys(row.new_server_results.values[variable] for row in changes))
    new, old = (variant_name({variable: each}) for each in (new, changes[0].old_server_results.values[variable]))
    return f"{new} (new) against {old} (old)" if _column_titles(changes) == ("old", "new") else f"{new} against {old}"


def _column_titles(changes: Sequence[ServerComparison]) -> tuple[str, str]:
    """Return "old" and "new" for servers of one product, and otherwise the names of the products."""
    old, new = (
        {
            run.subject.database.removeprefix("the ").partition(" ")[0]
            for each in side
            for run in each.points
            if run.subject
        }
        for side in ([row.old_server_results for row in changes], [row.new_server_results for row in changes])
    )
    if len(old) == 1 and old == new:
        return "old", "new"
    return old.pop() if len(old) == 1 else "first", new.pop() if len(new) == 1 else "other"


def summarize_server_comparisons(changes: Sequence[ServerComparison]) -> Iterator[str]:
    """Yield a one-line tally for each metric: how often the new server was slower, and how often faster.

    For example, three tested configurations may give ``p95 of db2 (new) against db1 (old): 2 slower, 1 faster``.
    Metrics with only one comparison are skipped.
    """
    for title, rows in _group_by_metric(changes).items():
        if len(rows) > 1:
            counts = Counter(row.verdict + "*" * row.may_come_from_load for row in rows)
            if same := [each.row for each in rows if each.row and each.verdict == PerformanceVerdict.SAME.value]:
                counts[f"within ±{format_max_plausible_change(same)}"] = counts.pop(PerformanceVerdict.SAME.value)
            worst_first = sorted(
                counts, key=lambda verdict: (verdict != "failed", PerformanceVerdict.SLOWER.value not in verdict)
            )
            yield (
                f"{title} of {server_comparison_title(rows)}: "
                f"{', '.join(f'{counts[each]} {each}' for each in worst_first)}"
            )


def server_comparison_table(changes: Sequence[ServerComparison]) -> list[list[str]]:
    """Return a table of each metric's value on the old and the new server, with the change and a verdict.

    The first row is the header. If several configurations were tested, each metric gets a subheading, followed by a row
    per configuration.
    """
    names = differing_settings([row.new_server_results.values for row in changes])
    names = [name for name in changes[0].new_server_results.values if name in names]  # in the user's order
    table = [[", ".join(names), *_column_titles(changes), "change", "95% interval", "verdict"]]
    for title, rows in _group_by_metric(changes).items():
        if names:
            table.append([title, "", "", "", "", ""])
        table += (
            [", ".join(row.new_server_results.values[name] for name in names) or title, *_format_comparison_cells(row)]
            for row in rows
        )
    return table


def describe_changes(changes: Sequence[ServerComparison]) -> dict[str, dict[str, str]]:
    """Return a column for each metric, by its title, with each new variant's change, interval and verdict."""
    columns: dict[str, dict[str, str]] = {}
    for title, rows in _group_by_metric(changes).items():
        setting = rows[0].varied_setting
        baseline = variant_name({setting: rows[0].old_server_results.values[setting]})
        column = columns[f"{title} against {baseline}"] = {}
        for row in rows:
            _, _, change, interval, verdict = _format_comparison_cells(row)
            measured = f"{change} ({interval})" if interval else change
            column[row.new_server_results.name] = f"{measured}, {verdict}" if measured else verdict
    return columns


def _format_comparison_cells(row: ServerComparison) -> list[str]:
    if row.row is None:
        sides = (side.figures.get(row.metric) for side in (row.old_server_results, row.new_server_results))
        return [*(format_metric(row.metric, each.value) if each else "-" for each in sides), "", "", row.verdict]
    change = row.row.change
    return [
        *(format_metric(row.metric, value) for value in (change.old, change.new)),
        f"{change.change:+z.1%}" if abs(change.change) < 0.1 else format_percent_change(change.change),
        format_row_interval(row.row),
        format_row_verdict(row.row) + "*" * row.may_come_from_load,
    ]


def _group_by_metric(changes: Sequence[ServerComparison]) -> dict[str, list[ServerComparison]]:
    measured = [
        side.figures for row in changes for side in (row.old_server_results, row.new_server_results) if side.figures
    ]
    titles = {
        **THROUGHPUT_TITLES,
        THROUGHPUT_METRIC_KEY: "TPS" if measured and all("tps" in metrics for metrics in measured) else "Throughput",
    }
    groups: dict[str, list[ServerComparison]] = {}
    for row in changes:
        if row.is_headline_metric:
            groups.setdefault(titles.get(row.metric, row.metric), []).append(row)
    return groups
