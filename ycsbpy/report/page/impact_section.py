"""Renders what an operation or an outage has cost, for HTML pages and notebooks."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.formatting.impacts import (
    build_period_table,
    describe_cost,
    describe_impact,
    describe_probes_of_only_impact,
    format_impact_title,
)
from ycsbpy.report.page.elements import render_table

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.summary import Summary


def render_impacts(summary: Summary, impacts: Iterable[Impact]) -> str:
    """Render a section for each of these operations and outages of a phase."""
    unit, probes = summary.glance(records=True).unit, describe_probes_of_only_impact(summary)
    return "\n".join(
        f"<h2>{escape(format_impact_title(impact, summary.started_wall_ns))}</h2>\n"
        + render_impact(impact, has_fixed_rate=summary.target is not None, unit=unit, probes=probes)
        for impact in sorted(impacts, key=lambda one: one.started_wall_ns)
    )


def render_impact(impact: Impact, *, has_fixed_rate: bool = False, unit: str = "ops", probes: str = "") -> str:
    """Render the cost in a sentence, the table of periods, and the details below it."""
    head, *rows = build_period_table(impact, unit)
    pairs = describe_impact(impact, has_fixed_rate=has_fixed_rate, probes=probes)
    details = "".join(f"<dt>{title}</dt><dd>{escape(text)}</dd>" for title, text in pairs)
    table = render_table(head, rows, css_class="periods")
    return f"<p><b>{escape(describe_cost(impact))}</b></p>\n{table}\n<dl>{details}</dl>"
