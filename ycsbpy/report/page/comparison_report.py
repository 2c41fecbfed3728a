"""The report of ``ycsbpy compare`` as an HTML page: what changed, and at which percentiles."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.chart import ChartLine, Panel, render_chart
from ycsbpy.report.comparison.rows import interval_text
from ycsbpy.report.export.comparison_formats import (
    comparison_cells,
    comparison_header,
    comparison_headlines,
    condition_results,
)
from ycsbpy.report.formatting.report_title import Subject, subject_text
from ycsbpy.report.page.capacity_chart import overlaid_curves
from ycsbpy.report.page.elements import heading, page_title, table, verdict_list
from ycsbpy.report.page.spectrum_chart import percentile_points
from ycsbpy.report.page.template import standalone_page
from ycsbpy.statistics.comparison import Speed

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.compare_documents import Comparison
    from ycsbpy.report.comparison.rows import ComparisonRow
    from ycsbpy.report.named_document import NamedDocument

__all__ = ["comparison_report"]

_CSS_CLASS_BY_SPEED = {Speed.SLOWER: "bad", Speed.FASTER: "good"}
_CSS_CLASS_BY_RESULT = {"failed": "bad", "inconclusive": "warn", "passed": "good"}
_CHANGE_CHART_CAPTION = (
    "New against old, with its interval. If an interval crosses the bold line, there may be no change."
)
_MAX_CURVES = 10
_MAX_HEADLINE_CHARS = 70


def comparison_report(
    comparison: Comparison, old: Sequence[NamedDocument] = (), new: Sequence[NamedDocument] = ()
) -> str:
    """Render a comparison as an HTML page, with the latency curves of these runs."""
    (title, speed), *more = comparison_headlines(comparison)
    kind = _CSS_CLASS_BY_SPEED.get(speed, "good")
    lines = [(_CSS_CLASS_BY_SPEED.get(speed, "warn"), text) for text, speed in more]
    if len(title) > _MAX_HEADLINE_CHARS and title.endswith("%)"):  # the metrics follow in small print
        lines.insert(0, (kind, title))
        title, _, _ = title.rpartition(" (")
    lines += [(_CSS_CLASS_BY_RESULT[result], text) for text, result in condition_results(comparison)]
    before, now = (escape(", ".join(names)) for names in (comparison.old, comparison.new))
    subject = subject_text(Subject.of(each.document) for each in (*old, *new))
    parts = [
        f'<p class="soft">ycsbpy compare: {now} against {before}</p>',
        heading(subject, title, kind),
        verdict_list(lines + [("warn", text) for text in comparison.warnings]),
        table(
            [*map(escape, comparison_header(comparison))],
            map(_cells, comparison.rows + comparison.overall),
            kind="comparison",
        ),
        *(f'<p class="soft">{escape(note)}</p>' for note in comparison.notes),
    ]
    if chart := _latency_chart(comparison, old, new):
        parts.append(f"<h2>Latencies of each run</h2>\n{chart}")
    if chart := _change_chart(comparison):
        parts.append(f'<h2>Change of each percentile</h2>\n<p class="soft">{_CHANGE_CHART_CAPTION}</p>\n{chart}')
    return standalone_page(page_title(subject, title, kind), "\n".join(parts))


def _cells(row: ComparisonRow) -> list[str]:
    *values, verdict = map(escape, comparison_cells(row))
    kind = _CSS_CLASS_BY_SPEED.get(row.change.speed, "soft")
    return [*values, f'<span class="{kind}">{verdict}</span>']


def _operation_kinds(comparison: Comparison) -> list[str]:
    return list(dict.fromkeys(row.kind for row in comparison.rows if row.rank is not None))


def _latency_chart(comparison: Comparison, old: Sequence[NamedDocument], new: Sequence[NamedDocument]) -> str:
    """Chart each run's latency by percentile, or by rate for capacity searches. Old and new differ in colour."""
    _, old_title, new_title, *_ = comparison_header(comparison)
    runs = [
        (f"{title} ({number})" if len(side) > 1 else title, colour, each)
        for colour, (title, side) in enumerate(((old_title, old), (new_title, new)))
        for number, each in list(enumerate(side, 1))[-_MAX_CURVES:]
    ]
    searches = [(name, colour, found) for name, colour, each in runs if (found := each.document.capacity)]
    if searches or not runs:
        return overlaid_curves(searches)

    def panel(kind: str) -> Panel:
        lines = [
            ChartLine(name, percentile_points(each.run.series[kind].latencies(service=comparison.is_service)), colour)
            for name, colour, each in runs
        ]
        return Panel(kind, lines, unit="us", log=True)

    panels = [panel(kind) for kind in _operation_kinds(comparison)]
    end = max(line.end for each in panels for line in each.lines)
    return render_chart("curves", "Latencies of each run", panels, begin=0, end=end, axis="percentile")


def _change_chart(comparison: Comparison) -> str:
    """Chart each percentile's change, with a panel per operation. Empty if the runs were too short for intervals."""
    rows = [(row.kind, row.rank, row.change) for row in comparison.rows if row.rank and interval_text(row.change)]
    are_factors = any(change.high >= 1 for _, _, change in rows)

    def shown(change: float) -> float:
        return 1 + change if are_factors else 100 * change

    panels = []
    for kind in _operation_kinds(comparison):
        if changes := [(rank, change) for each, rank, change in rows if each == kind]:
            points = [(rank, shown(change.change)) for rank, change in changes]
            line = ChartLine(
                "change", points, 1, intervals=[(shown(each.low), shown(each.high)) for _, each in changes]
            )
            panels.append(Panel(kind, [line], unit="factor" if are_factors else "change", log=are_factors, dots=True))
    if not panels:
        return ""
    end = 100 - (100 - max(rank for _, rank, _ in rows)) / 2
    return render_chart("comparison", "Change of each percentile", panels, begin=0, end=end, axis="percentile")
