"""Shows how the servers of a sweep compare with the first: in throughput, p95 and each operation, for each test."""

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
from ycsbpy.wording import format_count, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.rows import ComparisonRow
    from ycsbpy.report.sweep.variant_pairs import VariantPair
    from ycsbpy.report.sweep.variants import SweepVariant
    from ycsbpy.statistics.comparison import MetricChange

PROVEN_VERDICTS = (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER)


class ServerComparison(NamedTuple):
    """The comparison of one metric between two servers that ran with otherwise equal settings.

    - ``varied_setting``: the name of the sweep setting in which ``old_server_results`` and ``new_server_results``
      differ.
    - ``row``: the measured change; ``None`` if the runs cannot be compared.
    - ``verdict``: the conclusion in words, or the reason why the runs cannot be compared.
    - ``is_from_sending``: whether this is a service time, although the variants' own figures are response times.
    """

    varied_setting: str
    old_server_results: SweepVariant
    new_server_results: SweepVariant
    metric: str
    row: ComparisonRow | None
    verdict: str
    is_from_sending: bool = False

    @property
    def metric_change(self) -> MetricChange | None:
        return self.row.change if self.row else None

    @property
    def is_headline_metric(self) -> bool:
        """Whether each row of the table has this metric. Those are p95, and either tpmC or operations per second."""
        return self.metric in (throughput_metric_name([self.old_server_results, self.new_server_results]), "p95")

    @property
    def operation(self) -> str:
        """The kind of operation whose percentile this is; empty for a metric of all operations together."""
        return self.row.kind if self.row and self.row.rank is not None else ""

    @property
    def may_come_from_load(self) -> bool:
        change, sides = self.metric_change, (self.old_server_results, self.new_server_results)
        return change is not None and self.verdict == change.speed.value and may_come_from_load(*sides, change)


def list_server_changes(pairs: Sequence[VariantPair], side_setting: str) -> list[ServerComparison]:
    """Return each pair's throughput and p95, and then the percentiles of its operations; empty with one server."""
    with_tpmc = [pair for pair in pairs if throughput_metric_name([pair.old, pair.new]) == "tpmc"]
    with_p95 = [pair for pair in pairs if not any(point.capacity for point in (*pair.old.points, *pair.new.points))]
    changes = [
        _server_change(side_setting, pair, metric)
        for metric, compared in ((THROUGHPUT_METRIC_KEY, pairs), ("tpmc", with_tpmc), ("p95", with_p95))
        for pair in compared
    ]
    others = (_server_change(side_setting, pair, row.name) for pair in pairs for row in pair.comparison.rows)
    return changes + [each for each in others if each.operation]


def _server_change(side_setting: str, pair: VariantPair, metric: str) -> ServerComparison:
    old, new, comparison = pair
    row, verdict = _row_and_verdict(pair, metric)
    has_target = any(run.target for run in (*old.points, *new.points))
    is_from_sending = row is not None and row.unit == "ns" and comparison.is_service and has_target
    return ServerComparison(side_setting, old, new, metric, row, verdict, is_from_sending)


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
    Metrics with only one comparison are skipped. A last line names the operations that have provably changed.
    """
    for title, rows in _group_by_metric([each for each in changes if each.is_headline_metric]).items():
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
    tallies = []
    for verdict in PROVEN_VERDICTS:
        if found := [each for each in changes if each.operation and each.verdict == verdict.value]:
            count = format_count(len({each.new_server_results.name for each in found}), "row")
            tallies.append(f"{verdict.value} in {count} ({format_truncated_list(each.operation for each in found)})")
    if tallies and not _has_one_pair(changes):
        yield f"Operations of {server_comparison_title(changes)}: {', '.join(tallies)}"


def list_changes_in_table(changes: Sequence[ServerComparison]) -> list[ServerComparison]:
    """Return the changes that the table shows. It has room for the operations only if there is one pair of servers."""
    has_room = _has_one_pair(changes)
    return [each for each in changes if each.is_headline_metric or (has_room and each.operation)]


def _has_one_pair(changes: Sequence[ServerComparison]) -> bool:
    return len({each.new_server_results.name for each in changes}) == 1


def server_comparison_table(changes: Sequence[ServerComparison]) -> list[list[str]]:
    """Return a table of each metric's value on the old and the new server, with the change and a verdict.

    The first row is the header. If several configurations were tested, each metric gets a subheading, followed by a row
    per configuration. Otherwise, each operation gets rows too.
    """
    names = differing_settings([row.new_server_results.values for row in changes])
    names = [name for name in changes[0].new_server_results.values if name in names]  # in the user's order
    table = [[", ".join(names), *_column_titles(changes), "change", "95% interval", "verdict"]]
    for title, rows in _group_by_metric(list_changes_in_table(changes)).items():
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
    for title, rows in _group_by_metric([each for each in changes if each.is_headline_metric]).items():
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
        title = titles.get(row.metric, row.metric)
        groups.setdefault(f"{title} from sending" if row.is_from_sending else title, []).append(row)
    return groups
