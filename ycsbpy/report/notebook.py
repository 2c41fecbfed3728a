"""Draws the result of a phase in a notebook. It uses the page's text colours, so it works in light and dark themes."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.measure.overview import downsample_max, format_headline_metrics, result_columns
from ycsbpy.measure.summary import problems_with_those_of_job
from ycsbpy.measure.verdict_lines import list_verdict_lines
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.impacts import impacts_to_show
from ycsbpy.report.formatting.stages import build_rate_stage_table
from ycsbpy.report.page.impact_section import render_impacts

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Sequence

    from ycsbpy.measure.overview import Glance
    from ycsbpy.measure.summary import Summary

_MAX_BARS, _BAR_WIDTH_PX, _BAR_HEIGHT_PX = 60, 4, 22
_COLOURS = {"bad": "#d1242f", "warn": "#bf8700", "good": "inherit"}


def html(summary: Summary) -> str:
    """Render a phase as HTML: problems, key metrics, tables and details, in the same order as on a terminal."""
    glances = summary.glances(over_time=True, records=True)
    columns = result_columns(glances)
    rows = [["", *(column.title for column in columns), "p99 over time" if summary.series else ""]]
    for index, glance in enumerate(glances):
        rows.append([escape(glance.name), *(column.cells[index] for column in columns), _p99_sparkline(glance)])
    metrics = (
        f"{one.text_before_value}<b>{one.value}</b>{one.text_after_value}"
        for one in format_headline_metrics(summary.glance(records=True))
    )
    verdict = list_verdict_lines(summary, problems_with_those_of_job(summary))
    stages = build_rate_stage_table(summary)
    pairs = [(escape(title), escape(text)) for title, text in (*format_diagnosis(summary), *phase_details(summary))]
    return "".join([
        *(f'<div style="color:{_COLOURS[one.level]}"><b>{one.sign} {escape(str(one))}</b></div>' for one in verdict),
        render_impacts(summary, impacts_to_show(summary)),
        f'<div style="margin:4px 0">{"&emsp;".join(metrics)}</div>',
        _render_html_table(rows, numeric_columns=range(1, 1 + len(columns))),
        _render_html_table(stages, numeric_columns=range(1, len(stages[0]))) if stages else "",
        _render_html_table(pairs),
    ])  # fmt: skip


def _render_html_table(rows: Iterable[Sequence[str]], numeric_columns: Container[int] = ()) -> str:
    """Render rows of HTML cells as a table.

    If ``numeric_columns`` is given, those columns are right-aligned, and the first row becomes the header.
    """
    lines = []
    for number, row in enumerate(rows):
        tag = "th" if numeric_columns and number == 0 else "td"
        sides = ("right" if column in numeric_columns else "left" for column in range(len(row)))
        styles = (f"text-align:{side};vertical-align:top;padding:2px 14px 2px 0" for side in sides)
        cells = (f'<{tag} style="{style}">{cell}</{tag}>' for style, cell in zip(styles, row, strict=True))
        lines.append(f"<tr>{''.join(cells)}</tr>")
    return f'<table style="margin:8px 0">{"".join(lines)}</table>'


def _p99_sparkline(glance: Glance) -> str:
    values = downsample_max(glance.p99_over_time_ns, _MAX_BARS)
    highest = max((value for value in values if value is not None), default=0)
    if not highest:
        return ""
    parts = []
    for index, value in enumerate(values):
        if value is not None:
            height = max(1.0, _BAR_HEIGHT_PX * value / highest)
            title = f"<title>{glance.time(value)}</title>"
            box = (
                f'x="{index * _BAR_WIDTH_PX}" y="{_BAR_HEIGHT_PX - height:.1f}" '
                f'width="{_BAR_WIDTH_PX - 1}" height="{height:.1f}"'
            )
            parts.append(f"<rect {box}>{title}</rect>")
    size = f'width="{_BAR_WIDTH_PX * len(values)}" height="{_BAR_HEIGHT_PX}"'
    return f'<svg {size} fill="#1f8a9e" role="img" aria-label="p99 over time">{"".join(parts)}</svg>'
