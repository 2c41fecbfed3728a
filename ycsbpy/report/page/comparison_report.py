"""The report of ``ycsbpy compare`` as an HTML page: what changed, and at which percentiles."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.comparison.rows import format_confidence_interval
from ycsbpy.report.export.comparison_formats import (
    comparison_column_titles,
    comparison_conclusions,
    comparison_rows,
    describe_regression_checks,
    format_comparison_row,
)
from ycsbpy.report.formatting.report_title import ReportTitle, format_report_title
from ycsbpy.report.page.capacity_chart import render_capacity_curves
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.spectrum_chart import percentile_points
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.statistics.comparison import PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.compare_documents import Comparison
    from ycsbpy.report.comparison.rows import ComparisonRow
    from ycsbpy.report.named_document import NamedReport

__all__ = ["CSS_CLASS_BY_RESULT", "comparison_report", "render_comparison_table"]

_CSS_CLASS_BY_VERDICT = {
    PerformanceVerdict.SLOWER: "bad",
    PerformanceVerdict.FASTER: "good",
    PerformanceVerdict.DIFFERENT_WORK: "bad",
}
CSS_CLASS_BY_RESULT = {"failed": "bad", "inconclusive": "warn", "passed": "good"}
_CHANGE_CHART_CAPTION = (
    "New against old, with its interval. If an interval crosses the bold line, there may be no change."
)
_MAX_OLD_OR_NEW_RUNS_IN_CHART = 10
_MAX_HEADLINE_CHARS = 70


def comparison_report(comparison: Comparison, old: Sequence[NamedReport] = (), new: Sequence[NamedReport] = ()) -> str:
    """Render a comparison as an HTML page, with the latency curves of these runs."""
    first, *others = comparison_conclusions(comparison)
    title, kind = first.text, _CSS_CLASS_BY_VERDICT.get(first.verdict, "good")
    lines = [(_CSS_CLASS_BY_VERDICT.get(headline.verdict, "warn"), headline.text) for headline in others]
    if len(title) > _MAX_HEADLINE_CHARS and first.changed_metrics:  # the metrics follow in small print
        lines.insert(0, (kind, title))
        title = first.summary
    lines += [(CSS_CLASS_BY_RESULT[result], text) for text, result in describe_regression_checks(comparison)]
    before, now = (escape(", ".join(names)) for names in (comparison.old, comparison.new))
    subject = format_report_title(ReportTitle.from_document(each.document) for each in (*old, *new))
    parts = [
        f'<p class="soft">ycsbpy compare: {now} against {before}</p>',
        render_heading(subject, title, kind),
        render_verdict_list(lines + [("warn", text) for text in comparison.warnings]),
        render_comparison_table(comparison),
        *(f'<p class="soft">{escape(note)}</p>' for note in comparison.notes),
    ]
    if chart := _render_latency_chart(comparison, old, new):
        parts.append(f"<h2>Latencies of each run</h2>\n{chart}")
    if chart := _render_percentile_change_chart(comparison):
        parts.append(f'<h2>Change of each percentile</h2>\n<p class="soft">{_CHANGE_CHART_CAPTION}</p>\n{chart}')
    return render_standalone_page(format_browser_tab_title(subject, title, kind), "\n".join(parts))


def render_comparison_table(comparison: Comparison) -> str:
    return render_table(
        [*map(escape, comparison_column_titles(comparison))],
        map(_render_comparison_cells, comparison_rows(comparison)),
        css_class="comparison",
    )


def _render_comparison_cells(row: ComparisonRow) -> list[str]:
    *values, verdict = map(escape, format_comparison_row(row))
    kind = _CSS_CLASS_BY_VERDICT.get(row.change.speed, "soft")
    return [*values, f'<span class="{kind}">{verdict}</span>']


def _compared_operation_names(comparison: Comparison) -> list[str]:
    return list(dict.fromkeys(row.kind for row in comparison.rows if row.rank is not None))


def _render_latency_chart(comparison: Comparison, old: Sequence[NamedReport], new: Sequence[NamedReport]) -> str:
    """Chart each run's latency by percentile, or by rate for capacity searches. Old and new differ in colour."""
    _, old_title, new_title, *_ = comparison_column_titles(comparison)
    runs = [
        (f"{title} ({number})" if len(side) > 1 else title, colour, each)
        for colour, (title, side) in enumerate(((old_title, old), (new_title, new)))
        for number, each in list(enumerate(side, 1))[-_MAX_OLD_OR_NEW_RUNS_IN_CHART:]
    ]
    searches = [(name, colour, found) for name, colour, each in runs if (found := each.document.capacity)]
    if searches or not runs:
        return render_capacity_curves(searches)

    def panel(kind: str) -> ChartPanel:
        lines = [
            ChartLine(
                name,
                percentile_points(each.measured_phase.series[kind].latencies(service=comparison.is_service)),
                colour,
            )
            for name, colour, each in runs
        ]
        return ChartPanel(kind, lines, unit="us", log_scale=True)

    panels = [panel(kind) for kind in _compared_operation_names(comparison)]
    end = max(line.last_x for each in panels for line in each.lines)
    return render_chart("curves", "Latencies of each run", panels, begin=0, end=end, axis="percentile")


def _render_percentile_change_chart(comparison: Comparison) -> str:
    """Chart how each latency percentile changed from the old to the new runs, with a panel per operation.

    Return an empty string if the runs were too short to give useful confidence intervals.
    """
    rows = [
        (row.kind, row.rank, row.change)
        for row in comparison.rows
        if row.rank and format_confidence_interval(row.change)
    ]
    are_factors = any(change.high >= 1 for _, _, change in rows)

    def shown(change: float) -> float:
        return 1 + change if are_factors else 100 * change

    panels = []
    for kind in _compared_operation_names(comparison):
        if changes := [(rank, change) for each, rank, change in rows if each == kind]:
            points = [(rank, shown(change.change)) for rank, change in changes]
            line = ChartLine(
                "change", points, 1, error_bars=[(shown(each.low), shown(each.high)) for _, each in changes]
            )
            panels.append(
                ChartPanel(
                    kind,
                    [line],
                    unit="factor" if are_factors else "change",
                    log_scale=are_factors,
                    show_point_markers=True,
                )
            )
    if not panels:
        return ""
    end = 100 - (100 - max(rank for _, rank, _ in rows)) / 2
    return render_chart("comparison", "Change of each percentile", panels, begin=0, end=end, axis="percentile")
