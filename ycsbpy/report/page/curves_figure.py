"""Draws the figure of latency against throughput as SVG, which needs no script and can be copied into a document."""

from html import escape
from typing import TYPE_CHECKING

from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.report.sweep.curves import CurvePoint, CurveStyle, LatencyFigure, Panel

LINE_COLOURS = ("c0", "c1", "c2", "c3", "c4", "c6", "c7", "c5")
"""The CSS classes of successive lines. The palette has two blues, so one of them is used last."""
_MARKERS = (
    "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0z",  # circle
    "m-3.6-3.6h7.2v7.2h-7.2z",  # square
    "m0-5l4.8 8.3h-9.6z",  # triangle
    "m0-5l5 5l-5 5l-5-5z",  # diamond
    "m0 5l4.8-8.3h-9.6z",  # triangle, upside down
)
_LEFT, _TOP, _RIGHT, _BOTTOM = 66, 8, 10, 42
_SIZES = {1: (520, 320), 2: (490, 310), 3: (330, 250)}
"""The width and height of a panel, by the number of columns, so that text has about the same size on all pages."""


def render_latency_figure(figure: LatencyFigure) -> str:
    """Render the figure with its heading, legend and caption."""
    legend = "".join(
        f'<li><svg viewBox="-14 -7 28 14" class="{_colour(style)}" aria-hidden="true">'
        f'<path class="line" d="M-14 0h28"/>{_draw_marker(style, 0, 0)}</svg>{escape(style.name)}</li>'
        for style in figure.legend
    )
    columns = figure.columns
    panels = "\n".join(
        f'<div><h3>{escape(panel.title)} <span class="soft">{escape(panel.subtitle)}</span></h3>\n'
        f"{_PanelDrawing(panel, *_SIZES[columns]).render()}</div>"
        for panel in figure.panels
    )
    return (
        f'<h2>{escape(figure.title)}</h2>\n<figure class="curves">\n<ul>{legend}</ul>\n'
        f'<div class="panels columns-{columns}">\n{panels}\n</div>\n'
        f'<figcaption class="soft">{escape(figure.caption)}</figcaption>\n</figure>'
    )


class _PanelDrawing:
    """Converts a panel's values to the coordinates of its SVG element."""

    def __init__(self, panel: Panel, width: int, height: int) -> None:
        self._panel, self._width, self._height = panel, width, height
        self._right, self._bottom = width - _RIGHT, height - _BOTTOM

    def render(self) -> str:
        curves = (
            f'<g class="{_colour(style)}">{"".join(self._draw_curve(style, points))}</g>'
            for style, points in self._panel.curves.items()
        )
        return (
            f'<svg viewBox="0 0 {self._width} {self._height}" role="img" aria-label="{escape(self._panel.title)}">'
            f"{''.join(self._draw_axes())}\n{''.join(curves)}</svg>"
        )

    def _x(self, rate: float) -> float:
        return round(_LEFT + self._panel.rates.share(rate) * (self._right - _LEFT), 1)

    def _y(self, latency_ns: float) -> float:
        return round(self._bottom - self._panel.latencies.share(latency_ns) * (self._bottom - _TOP), 1)

    def _draw_axes(self) -> Iterator[str]:
        rates, latencies = self._panel.rates, self._panel.latencies
        for rate, text in rates.ticks.items():
            yield f'<path class="grid" d="M{self._x(rate)} {_TOP}V{self._bottom}"/>'
            yield _draw_text(text, "tick", self._x(rate), self._bottom + 16, "middle")
        for latency, text in latencies.ticks.items():
            yield f'<path class="grid" d="M{_LEFT} {self._y(latency)}H{self._right}"/>'
            yield _draw_text(text, "tick", _LEFT - 6, self._y(latency) + 4, "end")
        yield f'<path class="axis" d="M{_LEFT} {_TOP}V{self._bottom}H{self._right}"/>'
        yield _draw_text(rates.title, "axis-title", (_LEFT + self._right) / 2, self._bottom + 34, "middle")
        title = _draw_text(latencies.title, "axis-title", -(_TOP + self._bottom) / 2, 11, "middle")
        yield f'<g transform="rotate(-90)">{title}</g>'
        yield _draw_text(self._panel.note, "note", self._right, self._bottom - 6, "end")

    def _draw_curve(self, style: CurveStyle, points: Sequence[CurvePoint]) -> Iterator[str]:
        places = [(self._x(point.rate.value), self._y(point.latency.value)) for point in points]
        yield f'<polyline class="line" points="{" ".join(f"{x},{y}" for x, y in places)}"/>'
        for point, (x, y) in zip(points, places, strict=True):
            across = f"M{self._x(point.rate.low)} {y}H{self._x(point.rate.high)}"
            upright = f"M{x} {self._y(point.latency.low)}V{self._y(point.latency.high)}"
            yield f'<path class="interval" d="{across}{upright}"/>'
            values = f"{format_rate(point.rate.value)} per second, {format_latency(point.latency.value)}"
            marker = _draw_marker(style, x, y, is_hollow=point.is_lower_bound)
            yield f"<g><title>{escape(f'{style.name}, {point.label}: {values}')}</title>{marker}</g>"
            dx, dy = point.corner
            yield _draw_text(point.label, "label", x + 5 * dx, y + 4 - 10 * dy, "start" if dx > 0 else "end")


def _colour(style: CurveStyle) -> str:
    return LINE_COLOURS[style.colour % len(LINE_COLOURS)]


def _draw_marker(style: CurveStyle, x: float, y: float, *, is_hollow: bool = False) -> str:
    return f'<path class="{"hollow" if is_hollow else "layer"}" d="M{x} {y}{_MARKERS[style.marker % len(_MARKERS)]}"/>'


def _draw_text(text: str, css_class: str, x: float, y: float, anchor: str) -> str:
    return f'<text class="{css_class}" x="{x:g}" y="{y:g}" text-anchor="{anchor}">{escape(text)}</text>'
