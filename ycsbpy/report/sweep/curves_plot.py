"""Draws the figure of latency against throughput with matplotlib."""

import math
import textwrap
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.notebook import import_optional

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.sweep.curves import CurvePoint, CurveStyle, LatencyFigure, Panel

_COLOURS = ("#0072b2", "#c2410c", "#00795a", "#a8447f", "#9a6700", "#6b4fa0", "#5b6470", "#2f87bd")
"""Those of the page, in its light theme."""
_MARKERS = "os^Dv"
_SOFT = "#5c6672"
_WIDTH_INCHES = {1: 7.0, 2: 9.0, 3: 11.0}
_CAPTION_CHARS_PER_INCH = 14
_LEGEND_CHARS_PER_INCH = 11


def plot_latency_figure(data: LatencyFigure) -> Any:
    """Return a matplotlib figure. Its latencies are in nanoseconds, as in a variant's ``figures``."""
    pyplot = import_optional("matplotlib.pyplot", "plot")
    rows = math.ceil(len(data.panels) / data.columns)
    width = _WIDTH_INCHES[data.columns]
    with pyplot.rc_context({"text.parse_math": False}):  # a $ in a user's value is text
        figure = pyplot.figure(figsize=(width, 1.2 + 3.1 * rows), layout="constrained")
        lines: dict[CurveStyle, Any] = {}
        for number, panel in enumerate(data.panels, 1):
            axes = figure.add_subplot(rows, data.columns, number)
            lines |= {style: _plot_curve(axes, style, points) for style, points in panel.curves.items()}
            _set_axes(axes, panel)
        names = [style.name for style in data.legend]
        columns = max(1, int(width * _LEGEND_CHARS_PER_INCH) // (max(map(len, names)) + 8))
        handles = [lines[style] for style in data.legend]
        figure.legend(handles, names, loc="outside upper center", ncols=columns, frameon=False)
        figure.supxlabel(textwrap.fill(data.caption, int(width * _CAPTION_CHARS_PER_INCH)), fontsize=9, color=_SOFT)
    pyplot.close(figure)  # otherwise a notebook shows it twice
    return figure


def _plot_curve(axes: Any, style: CurveStyle, points: Sequence[CurvePoint]) -> Any:
    """Draw a curve, and return its line."""
    colour = _COLOURS[style.colour % len(_COLOURS)]
    marker = _MARKERS[style.marker % len(_MARKERS)]
    rates = [point.rate.value for point in points]
    latencies = [point.latency.value for point in points]
    [line] = axes.plot(rates, latencies, color=colour, marker=marker, label=style.name)
    for label, rate, latency, is_lower_bound, (dx, dy) in points:
        axes.hlines(latency.value, rate.low, rate.high, color=colour, alpha=0.5, linewidth=1)
        axes.vlines(rate.value, latency.low, latency.high, color=colour, alpha=0.5, linewidth=1)
        if is_lower_bound:
            axes.scatter(rate.value, latency.value, marker=marker, facecolor="white", edgecolor=colour, zorder=3)
        alignment = {"ha": "left" if dx > 0 else "right", "va": "bottom" if dy > 0 else "top"}
        place = (rate.value, latency.value)
        axes.annotate(label, place, (4 * dx, 3 * dy), textcoords="offset points", color=colour, size=8, **alignment)
    return line


def _set_axes(axes: Any, panel: Panel) -> None:
    axes.set_title("\n".join(filter(None, [panel.title, panel.subtitle])), fontsize=10)
    axes.set(xscale="log" if panel.rates.is_log else "linear", yscale="log")
    for drawn, axis in ((axes.xaxis, panel.rates), (axes.yaxis, panel.latencies)):
        drawn.set_label_text(axis.title)
        drawn.set_ticks(list(axis.ticks), list(axis.ticks.values()))
    axes.set(xlim=(panel.rates.low, panel.rates.high), ylim=(panel.latencies.low, panel.latencies.high))
    axes.text(1, 0.02, panel.note, transform=axes.transAxes, ha="right", va="bottom", color=_SOFT, size=8)
    axes.minorticks_off()
    axes.grid(alpha=0.3)
    axes.spines[["top", "right"]].set_visible(False)
