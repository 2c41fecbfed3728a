"""Renders what an operation or an outage has cost, for HTML pages and notebooks."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.formatting.impacts import (
    build_period_table,
    describe_cost,
    describe_impact,
    format_impact_title,
    impacts_to_show,
)
from ycsbpy.report.page.elements import render_table

if TYPE_CHECKING:
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.summary import Summary

__all__ = ["render_costs", "render_impact", "render_impacts"]


def render_costs(summary: Summary) -> str:
    """Render each operation and the worst outages, with their cost in one sentence."""
    return "\n".join(
        f"<p>{escape(format_impact_title(impact, summary.started_wall_ns))}<br>"
        f"<b>{escape(describe_cost(impact))}</b></p>"
        for impact in impacts_to_show(summary)
    )


def render_impacts(summary: Summary) -> str:
    """Render a section for each operation and outage of a phase."""
    return "\n".join(
        f"<h2>{escape(format_impact_title(impact, summary.started_wall_ns))}</h2>\n"
        + render_impact(impact, has_fixed_rate=summary.target is not None, unit=summary.glance(records=True).unit)
        for impact in sorted(summary.impacts, key=lambda one: one.started_wall_ns)
    )


def render_impact(impact: Impact, *, has_fixed_rate: bool = False, unit: str = "ops") -> str:
    """Render the table of periods, and the details below it."""
    head, *rows = build_period_table(impact, unit)
    pairs = [("Cost", describe_cost(impact)), *describe_impact(impact, has_fixed_rate=has_fixed_rate)]
    details = "".join(f"<dt>{title}</dt><dd>{escape(text)}</dd>" for title, text in pairs)
    return f"{render_table(head, rows, css_class='periods')}\n<dl>{details}</dl>"
