"""Renders the HTML report of a sweep with ``--interleave``: each row's comparison, and the change in each pair."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import CPU_METRIC_NAME, WRITTEN_METRIC_NAME
from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart
from ycsbpy.report.export.comparison_formats import WORST_VERDICT_FIRST, comparison_conclusions
from ycsbpy.report.export.function_formats import describe_functions, format_function_row
from ycsbpy.report.formatting.report_title import format_report_title
from ycsbpy.report.page.comparison_report import render_comparison_table
from ycsbpy.report.page.elements import format_browser_tab_title, render_heading, render_table, render_verdict_list
from ycsbpy.report.page.sweep_report import list_problems_and_gates, render_environment_section
from ycsbpy.report.page.template import render_standalone_page
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.report.interleaved_result import InterleavedResult
    from ycsbpy.report.sweep.function_changes import FunctionComparison
    from ycsbpy.report.sweep.turn_notes import InterleavedRow

_METRIC_TITLES = {
    THROUGHPUT_METRIC_KEY: "Throughput",
    CPU_METRIC_NAME: "The store's CPU time per operation",
    WRITTEN_METRIC_NAME: "The page cache that the store has dirtied per operation",
}
_CHART_CAPTION = "Each bar is one pair, new against old. The verdicts rest on all of them together."


def interleaved_report(result: InterleavedResult) -> str:
    """Render the result as a complete HTML page."""
    subject = format_report_title(point.subject for point in result.points if point.subject)
    verdicts = {one.verdict for comparison in result.comparisons for one in comparison_conclusions(comparison)}
    is_bad = result.exit_code or verdicts & {PerformanceVerdict.SLOWER, PerformanceVerdict.DIFFERENT_WORK}
    kind = "bad" if is_bad else "warn" if PerformanceVerdict.UNKNOWN in verdicts else "good"
    sentences = result.verdicts
    if any(point.failure for point in result.points):
        headline = "A run failed"
    elif any(variant.missing for variant in result.variants):
        headline = "Unfinished sweep"
    elif len(result.comparisons) == 1:
        headline, *sentences = sentences
    else:
        headline = _summarize_rows(result.comparisons)
    lines = list_problems_and_gates(result)
    parts = [
        f'<p class="soft">ycsbpy sweep --interleave: {format_count(len(result.points), "run")}</p>',
        render_heading(subject, headline, kind),
        render_verdict_list(lines) if lines else "",
        *(f"<p>{escape(text)}</p>" for text in (*sentences, *result._describe_builds())),  # noqa: SLF001  ours
        *(f'<p class="soft">Note: {escape(note)}.</p>' for note in result.notes),
    ]
    for number, row in enumerate(result._paired_rows):  # noqa: SLF001  ours
        if row.comparison.rows:
            title = f"<h2>{escape(row.new.name)} against {escape(row.comparison.labels[0])}</h2>"
            parts += [title, render_comparison_table(row.comparison)]
            parts += [_render_functions(row.functions) if row.functions else "", _render_pairs(number, row)]
    parts.append(render_environment_section(result))
    return render_standalone_page(format_browser_tab_title(subject, headline, kind), "\n".join(filter(None, parts)))


def _summarize_rows(comparisons: Sequence[Comparison]) -> str:
    """Return the worst verdict of several rows, as in ``pr: slower in 1 of 4 rows``."""
    verdicts = [next(comparison_conclusions(one)).verdict for one in comparisons]
    worst = min(verdicts, key=WORST_VERDICT_FIRST.index)
    return f"{comparisons[0].labels[1]}: {worst.value} in {verdicts.count(worst)} of {len(verdicts)} rows"


def _render_functions(functions: FunctionComparison) -> str:
    rows = []
    for one in functions.with_sums:
        name, change, interval = map(escape, format_function_row(one))
        if one.owner:
            name = f"<code>{name}</code>"
            change = f'<span class="{"bad" if one.change > 0 else "good"}">{change}</span>'
        rows.append([name, f"{one.old_ns:,.0f} ns", f"{one.new_ns:,.0f} ns", change, interval])
    head = ["Function", "Old", "New", "Change", "Interval"]
    table = render_table(head, rows, css_class="functions", optional_columns=(1, 2))
    return f"<h3>Functions</h3>\n<p>{describe_functions(functions)}</p>\n{table}"


def _render_pairs(number: int, row: InterleavedRow) -> str:
    panels = []
    for metric in (one.name for one in row.comparison.rows):
        points = [(pair, 100 * change) for pair, change in enumerate(row.changes(metric))]
        title = _METRIC_TITLES.get(metric, metric)
        panels.append(ChartPanel(title, [ChartLine("change", points, 1)], unit="change", bars=True))
    names = [str(pair + 1) for pair in range(len(row.pairs))]
    chart = render_chart(
        f"pairs-{number}", "Change in each pair", panels, begin=-0.5, end=len(names) - 0.5, axis="names", names=names
    )
    return f'<p class="soft">{_CHART_CAPTION}</p>\n{chart}'
