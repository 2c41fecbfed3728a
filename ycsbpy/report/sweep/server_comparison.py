"""Compares the servers in a sweep. The first server is the baseline, and only runs with otherwise equal settings are
compared."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.comparison.rows import (
    CLIENT_LIMITED,
    format_change_verdict,
    format_confidence_interval,
    format_max_plausible_change,
    format_percent_change,
)
from ycsbpy.report.named_document import differing_settings
from ycsbpy.report.sweep.comparability import (
    VariantComparer,
    bonferroni_significance_level,
    compare_work,
    find_equivalent_variants,
    may_come_from_load,
    pair_with_baseline_server,
    side_setting_of,
    throughput_metric_name,
)
from ycsbpy.report.sweep.variants import SweepVariant, format_metric, variant_name
from ycsbpy.report.sweep.winner import select_client_limited_variants
from ycsbpy.statistics.comparison import (
    THROUGHPUT_METRIC_KEY,
    MetricChange,
    PerformanceVerdict,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = [
    "NO_EFFECT",
    "ServerComparison",
    "compare_servers",
    "compare_variants",
    "server_comparison_table",
    "server_comparison_title",
    "summarize_server_comparisons",
]

NO_EFFECT = "no effect"


class ServerComparison(NamedTuple):
    """The comparison of one metric between two servers that ran with otherwise equal settings.

    - ``varied_setting``: the name of the sweep setting in which ``old_server_results`` and ``new_server_results``
      differ.
    - ``metric_change``: the measured change; ``None`` if the runs cannot be compared.
    - ``verdict``: the conclusion in words, or the reason why the runs cannot be compared.
    """

    varied_setting: str
    old_server_results: SweepVariant
    new_server_results: SweepVariant
    metric: str
    metric_change: MetricChange | None
    verdict: str

    @property
    def is_headline_metric(self) -> bool:
        """Whether the server comparison table shows this metric. It shows p95, and either tpmC or operations per
        second."""
        return self.metric in (throughput_metric_name([self.old_server_results, self.new_server_results]), "p95")

    @property
    def may_come_from_load(self) -> bool:
        change, sides = self.metric_change, (self.old_server_results, self.new_server_results)
        return change is not None and self.verdict == change.speed.value and may_come_from_load(*sides, change)


def compare_servers(variants: Sequence[SweepVariant]) -> list[ServerComparison]:
    """Compare each server's throughput and p95 with the first server's; empty if only one server was tested."""
    variable, pairs = side_setting_of(variants), pair_with_baseline_server(variants)
    with_tpmc = [pair for pair in pairs if throughput_metric_name(pair) == "tpmc"]
    changes = []
    for metric, compared in ((THROUGHPUT_METRIC_KEY, pairs), ("tpmc", with_tpmc), ("p95", pairs)):
        if compared:
            level, comparer = bonferroni_significance_level(variants, metric), VariantComparer(variants, metric)
            for old, new in compared:
                changes.append(
                    ServerComparison(variable, old, new, metric, *compare_variants(old, new, metric, level, comparer))
                )
    return changes


def compare_variants(
    old: SweepVariant, new: SweepVariant, metric: str, level: float, comparer: VariantComparer
) -> tuple[MetricChange | None, str]:
    """Return the change of a metric, if the variants can be compared, and the verdict in words."""
    if old.failures or new.failures:
        return None, "failed"
    if metric not in old.figures or metric not in new.figures:
        return None, "not run"
    if compare_work(old, new):
        return None, PerformanceVerdict.DIFFERENT_WORK.value
    if find_equivalent_variants([old, new]):
        return None, NO_EFFECT
    change, limited = comparer.compare(old, new, level), select_client_limited_variants([old, new])
    winner = {PerformanceVerdict.FASTER: new, PerformanceVerdict.SLOWER: old}.get(change.speed)
    if any(variant is not winner for variant in limited):
        return change, CLIENT_LIMITED
    return change, change.speed.value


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
            if same := [
                row.metric_change for row in rows if row.metric_change and row.verdict == PerformanceVerdict.SAME.value
            ]:
                counts[f"within ±{format_max_plausible_change(*same)}"] = counts.pop(PerformanceVerdict.SAME.value)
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


def _format_comparison_cells(row: ServerComparison) -> list[str]:
    if (change := row.metric_change) is None:
        sides = (side.figures.get(row.metric) for side in (row.old_server_results, row.new_server_results))
        return [*(format_metric(row.metric, each.value) if each else "-" for each in sides), "", "", row.verdict]
    return [
        *(format_metric(row.metric, value) for value in (change.old, change.new)),
        f"{change.change:+z.1%}" if abs(change.change) < 0.1 else format_percent_change(change.change),
        format_confidence_interval(change),
        format_change_verdict(change) + "*" * row.may_come_from_load
        if row.verdict == change.speed.value
        else row.verdict,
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
