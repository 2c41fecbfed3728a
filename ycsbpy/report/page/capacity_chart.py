"""Charts latency against rate for a capacity search, which shows how close the database is to saturation."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.report.chart import ChartLine, ChartPanel, HighlightedXRange, ReferenceLine, render_chart
from ycsbpy.report.formatting.capacity_curve import describe_capacity, explain_rejected_higher_rate, format_rounded_rate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.capacity import CapacitySearchResult


def render_capacity_section(capacity: CapacitySearchResult) -> str:
    """Render the HTML section of a capacity result, with its uncertainty and its latency chart."""
    reasons = [
        f"{format_rounded_rate(each.rate)} ops/s missed: {each.reason}." for each in capacity.points if each.reason
    ]
    notes = "\n".join(
        f"<p>{escape(line)}</p>"
        for line in (*describe_capacity(capacity)[1:], *explain_rejected_higher_rate(capacity), *reasons)
    )
    return f"<h2>Latency at each rate</h2>\n{notes}\n{_render_capacity_chart(capacity)}\n<h2>The run at this rate</h2>"


def render_capacity_curves(searches: Sequence[tuple[str, int, CapacitySearchResult]]) -> str:
    """Chart the latency curves of several (name, colour, capacity) results. Empty if no operation succeeded."""
    lines, objectives = [], dict.fromkeys(capacity.shown_objective for _, _, capacity in searches)
    for name, colour, capacity in searches:
        rank = float(capacity.shown_objective.figure[1:])
        if points := [point for point in capacity.points if point.percentiles_ns.get(rank)]:
            values = [(point.rate, point.percentiles_ns[rank] / 1e3) for point in points]
            lines.append(ChartLine(name, values, colour, is_point_hollow=[not point.met for point in points]))
    if not lines:
        return ""
    title = ", ".join(dict.fromkeys(objective.name for objective in objectives))
    levels = [ReferenceLine(objective.limit / 1e3, str(objective)) for objective in objectives]
    panel = ChartPanel(title, lines, unit="us", log_scale=True, show_point_markers=True, reference_lines=levels)
    end = 1.05 * max(line.last_x for line in lines)
    return render_chart("curves", "Latency at each rate", [panel], begin=0, end=end, axis="rate")


def _render_capacity_chart(capacity: CapacitySearchResult) -> str:
    """Chart the latency at each tested rate. Empty if no operation succeeded.

    Rates that missed an SLO are hollow dots, and the SLO's limit is a line. A shaded band shows the confidence interval
    of the highest sustainable rate.
    """
    objective = capacity.shown_objective
    points = [point for point in capacity.points if point.percentiles_ns.get(50.0)]
    if not points:
        return ""
    hollow = [not point.met for point in points]
    lines = [
        ChartLine(
            name, [(point.rate, point.percentiles_ns[rank] / 1e3) for point in points], shade, is_point_hollow=hollow
        )
        for name, rank, shade in ((objective.figure, float(objective.figure[1:]), "p99"), ("p50", 50.0, "p50"))
    ]
    limit = ReferenceLine(objective.limit / 1e3, str(objective))
    panel = ChartPanel(
        f"{capacity.kind} latency", lines, unit="us", log_scale=True, show_point_markers=True, reference_lines=[limit]
    )
    end = 1.05 * points[-1].rate
    is_certain = capacity.high is not None and not capacity.stalls
    low, high = (capacity.low, capacity.high or end) if is_certain else (capacity.rate, capacity.rate)
    bands = [HighlightedXRange(low, high, f"{format_rounded_rate(capacity.rate)} ops/s")] if capacity.rate else []
    return render_chart("capacity", "Latency at each rate", [panel], begin=0, end=end, axis="rate", bands=bands)
