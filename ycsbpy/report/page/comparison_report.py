"""The report of ``ycsbpy compare`` as an HTML page: what changed, and at which percentiles."""

from array import array
from dataclasses import replace
from html import escape
from itertools import chain
from typing import TYPE_CHECKING

from ycsbpy.comparison.result import runs_of
from ycsbpy.comparison.rows import format_confidence_interval
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.export.comparison_formats import (
    comparison_column_titles,
    comparison_conclusions,
    comparison_notes,
    comparison_rows,
    describe_regression_checks,
    format_comparison_row,
)
from ycsbpy.report.formatting.report_title import format_report_title
from ycsbpy.report.page.capacity_chart import render_capacity_curves
from ycsbpy.report.page.cost_section import render_cost_changes
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.spectrum_chart import percentile_points
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.statistics.comparison import PerformanceVerdict
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.rows import ComparisonRow
    from ycsbpy.comparison.run import Run
    from ycsbpy.report.document import Document

_CSS_CLASS_BY_VERDICT = {
    PerformanceVerdict.SLOWER: "bad",
    PerformanceVerdict.COSTS_MORE: "bad",
    PerformanceVerdict.FASTER: "good",
    PerformanceVerdict.DIFFERENT_WORK: "bad",
}
CSS_CLASS_BY_RESULT = {"failed": "bad", "inconclusive": "warn", "passed": "good"}
_CHANGE_CHART_CAPTION = (
    "New against old, with its interval. If an interval crosses the bold line, there may be no change."
)
_MAX_RUNS_SHOWN = 10
"""The limit for each side."""
_MAX_KINDS_IN_CHART = 12
_MAX_HEADLINE_CHARS = 70


def comparison_report(comparison: Comparison) -> str:
    """Render a comparison as an HTML page, with the latency curves that its runs have."""
    first, *others = comparison_conclusions(comparison)
    title, kind = first.text, _CSS_CLASS_BY_VERDICT.get(first.verdict, "good")
    lines = [(_CSS_CLASS_BY_VERDICT.get(headline.verdict, "warn"), headline.text) for headline in others]
    if len(title) > _MAX_HEADLINE_CHARS and first.changed_metrics:  # the metrics follow in small print
        lines.insert(0, (kind, title))
        title = first.summary
    lines += [(CSS_CLASS_BY_RESULT[result], text) for text, result in describe_regression_checks(comparison)]
    lines += [("warn", str(one)) for one in comparison.problems if one.kind == ProblemKind.INCONCLUSIVE]
    if comparison.problems:  # even a faster build may not have passed
        kind = "bad" if comparison.exit_code or kind == "bad" else "warn"
    before, now = (escape(format_truncated_list(names, _MAX_RUNS_SHOWN)) for names in (comparison.old, comparison.new))
    workloads = comparison.workloads or {"": comparison}
    runs = (run for part in workloads.values() for side in runs_of(part) for run in side)
    subject = format_report_title(run.subject for run in runs if run.subject)
    parts = [
        f'<p class="soft">ycsbpy compare: {now} against {before}</p>',
        render_heading(subject, title, kind),
        render_verdict_list(lines + [("warn", text) for text in comparison.warnings]),
    ]
    for number, (name, part) in enumerate(workloads.items()):
        if name:
            parts += [f"<h2>{escape(name)}</h2>", render_verdict_list([("warn", text) for text in part.warnings])]
        if part.rows:
            parts += _render_metrics(part, f"-{number}" if name else "", "h3" if name else "h2")
    return render_standalone_page(format_browser_tab_title(subject, title, kind), "\n".join(parts))


def _render_metrics(comparison: Comparison, id_suffix: str, heading: str) -> Iterator[str]:
    if costs := render_cost_changes(comparison.cost):
        yield f"<{heading}>Cost to the server</{heading}>\n{costs}\n<{heading}>Times</{heading}>"
    yield render_comparison_table(comparison)
    yield from (f'<p class="soft">{escape(note)}</p>' for note in comparison_notes(comparison))
    if chart := _render_latency_chart(comparison, f"curves{id_suffix}"):
        yield f"<{heading}>Latencies of each run</{heading}>\n{chart}"
    if chart := _render_percentile_change_chart(comparison, f"comparison{id_suffix}"):
        yield f'<{heading}>Change of each percentile</{heading}>\n<p class="soft">{_CHANGE_CHART_CAPTION}</p>\n{chart}'


def with_latency_curves(run: Run, document: Document) -> Run:
    """Return a run with the curves that the page shows, which are those of its most frequent kinds of operation."""
    if not run.kinds:
        return run
    series = document.phases[-1].series
    curves = {
        (kind, service): array("d", chain(*percentile_points(series[kind].latencies(service=service))))
        for kind in sorted(run.kinds, key=lambda kind: -series[kind].count)[:_MAX_KINDS_IN_CHART]
        for service in {True, not run.target}
    }
    return replace(run, latency_curves=curves)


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


def _render_latency_chart(comparison: Comparison, name: str) -> str:
    """Chart each run's latency by percentile, or by rate for capacity searches. Old and new differ in colour."""
    _, old_title, new_title, *_ = comparison_column_titles(comparison)
    runs = [
        (f"{title} ({number})" if len(side) > 1 else title, colour, each)
        for colour, (title, side) in enumerate(zip((old_title, new_title), runs_of(comparison), strict=True))
        for number, each in list(enumerate(side, 1))[-_MAX_RUNS_SHOWN:]
    ]
    searches = [(title, colour, found) for title, colour, each in runs if (found := each.capacity)]
    if searches or not runs:
        return render_capacity_curves(searches)

    panels = []
    for kind in _compared_operation_names(comparison):
        curves = [(title, colour, run.latency_curves.get((kind, comparison.is_service))) for title, colour, run in runs]
        if lines := [
            ChartLine(title, list(zip(curve[::2], curve[1::2], strict=True)), colour)
            for title, colour, curve in curves
            if curve
        ]:
            panels.append(ChartPanel(kind, lines, unit="us", log_scale=True))
    if not panels:
        return ""
    end = max(line.last_x for each in panels for line in each.lines)
    return render_chart(name, "Latencies of each run", panels, begin=0, end=end, axis="percentile")


def _render_percentile_change_chart(comparison: Comparison, name: str) -> str:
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
    return render_chart(name, "Change of each percentile", panels, begin=0, end=end, axis="percentile")
