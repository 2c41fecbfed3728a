"""Renders interactive charts for HTML reports, and sparklines for terminals.

An HTML chart has one or more panels that share an x axis. Its data is embedded as JSON, and ``page/page.js`` draws it
in the browser. Readers can therefore inspect values and zoom, and the chart fits any screen.
"""

from __future__ import annotations

import json
import math
from dataclasses import dataclass, field
from html import escape
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

COLOUR_COUNT = 8
BARS_WIDTH = 0.72
"""The width of a group of bars, as a fraction of the distance between x-axis labels. Must match ``page.js``."""
_SIGNIFICANT_DIGITS = 3


@dataclass(frozen=True, slots=True)
class ChartLine:
    """One data series in a chart.

    - ``points``: (x, y) pairs in ascending order of x. A y of ``None`` is a gap.
    - ``colour``: a palette index or a CSS class. Use the same colour for the same subject in every chart.
    - ``legend_value``: the value in the legend while the pointer is not over the chart. For a stepped line, it defaults
      to the last value.
    - ``error_bars``: each point's lower and upper bound.
    - ``is_point_hollow``: whether each point is drawn as a circle instead of a dot.
    """

    name: str
    points: Sequence[tuple[float, float | None]]
    colour: int | str = 0
    legend_value: float | None = None
    error_bars: Sequence[tuple[float, float]] = ()
    is_point_hollow: Sequence[bool] = ()

    @property
    def css_class(self) -> str:
        return self.colour if isinstance(self.colour, str) else f"c{self.colour % COLOUR_COUNT}"

    @property
    def values(self) -> list[float | None]:
        return [value for _, value in self.points]

    @property
    def last_x(self) -> float:
        """The position of the last point."""
        position, _ = self.points[-1]
        return position


@dataclass(frozen=True, slots=True)
class ReferenceLine:
    """A horizontal line at a value, such as a limit."""

    value: float
    text: str


@dataclass(frozen=True, slots=True)
class ChartPanel:
    """One plot within a chart, whose lines share a y axis.

    - ``unit``: ``count``, ``us`` (microseconds), ``change`` (percent) or ``factor``.
    - ``is_step_chart``: hold each value until the next one, as for counts.
    - ``log_scale``: use a logarithmic y axis.
    - ``show_point_markers``, ``bars``: draw each point as a dot or as a bar. The bars at one x value share
      ``BARS_WIDTH``.
    - ``fill_below_line``: fill the area below the first line.
    - ``stacked``: draw the lines as stacked areas. All must have the same x values.
    """

    title: str
    lines: Sequence[ChartLine]
    unit: Literal["count", "us", "change", "factor"] = "count"
    is_step_chart: bool = False
    log_scale: bool = False
    show_point_markers: bool = False
    fill_below_line: bool = False
    reference_lines: Sequence[ReferenceLine] = ()
    bars: bool = False
    stacked: bool = False

    @property
    def has_changing_values(self) -> bool:
        """Whether any line changes. Constant values do not need a chart."""
        return any(len(set(line.values)) > 1 for line in self.lines)


@dataclass(frozen=True, slots=True)
class EventMarker:
    """An event marker on a chart. ``text`` is its tooltip, and the optional ``label`` is written above the chart."""

    at_s: float
    text: str
    label: str = ""


@dataclass(frozen=True, slots=True)
class HighlightedXRange:
    """A range on the horizontal axis, such as an estimate with its interval."""

    begin: float
    end: float
    text: str


@dataclass(slots=True)
class _XAxisDeduplicator:
    """Deduplicates the lists of x positions in a chart, because many lines share the same list."""

    round_to_decimals: int
    axis_index_by_x_values: dict[tuple[float, ...], int] = field(default_factory=dict)

    def add_and_get_index(self, positions: Iterable[float]) -> int:
        return self.axis_index_by_x_values.setdefault(
            tuple(_round_for_compact_json(at, self.round_to_decimals) for at in positions),
            len(self.axis_index_by_x_values),
        )


def render_chart(
    name: str,
    title: str,
    panels: Sequence[ChartPanel],
    markers: Sequence[EventMarker] = (),
    *,
    begin: float,
    end: float,
    axis: Literal["time", "percentile", "rate", "names", "runs"] = "time",
    bands: Sequence[HighlightedXRange] = (),
    wall_s: float | None = None,
    names: Sequence[str] = (),
) -> str:
    """Render a chart as an HTML ``<figure>`` with the id ``name``.

    - ``begin``, ``end``: the range of the x axis.
    - ``axis``: what the x values mean.
    - ``names``: the labels for x = 0, 1, …, if ``axis`` is ``"names"``, or ``"runs"``, which labels only a few.
    - ``wall_s``: the Unix time at x = 0. If it is given, the chart also shows the time of day.
    """
    digits = {"percentile": 5, "names": 2}.get(axis, 1)
    axes = _XAxisDeduplicator(digits)
    data: dict[str, Any] = {
        "title": title,
        "x": axis,
        "range": [begin, max(end, begin + 1.0) if axis == "time" else end],
        "panels": [_panel_to_json(panel, axes) for panel in panels],
        "marks": [
            [_round_for_compact_json(marker.at_s, digits), marker.text, marker.label]
            for marker in sorted(markers, key=lambda marker: marker.at_s)
            if begin <= marker.at_s <= end
        ],
        "bands": [[band.begin, band.end, band.text] for band in bands],
        "wall": wall_s,
        "axes": [list(positions) for positions in axes.axis_index_by_x_values],
    }
    if names:
        data["names"] = list(names)
    text = json.dumps(data, separators=(",", ":"), ensure_ascii=False).replace("<", "\\u003c")
    return (
        f'<figure class="chart" id="{escape(name)}" aria-label="{escape(title)}">'
        f'<script type="application/json">{text}</script></figure>'
    )


def _panel_to_json(panel: ChartPanel, axes: _XAxisDeduplicator) -> dict[str, Any]:
    data: dict[str, Any] = {"title": panel.title, "unit": panel.unit}
    flags = {
        "stepped": panel.is_step_chart,
        "log": panel.log_scale,
        "dots": panel.show_point_markers,
        "filled": panel.fill_below_line,
        "bars": panel.bars,
        "stacked": panel.stacked,
    }
    data |= {name: True for name, is_set in flags.items() if is_set}
    if panel.reference_lines:
        data["levels"] = [[_rounded_value(level.value), level.text] for level in panel.reference_lines]
    data["lines"] = [_line_to_json(line, panel, axes) for line in panel.lines if line.points]
    return data


def _line_to_json(line: ChartLine, panel: ChartPanel, axes: _XAxisDeduplicator) -> dict[str, Any]:
    exact = panel.unit == "count"
    data: dict[str, Any] = {
        "name": line.name,
        "colour": line.css_class,
        "x": axes.add_and_get_index(at for at, _ in line.points),
        "y": [_rounded_value(value, exact=exact) for value in line.values],
    }
    whole = line.values[-1] if panel.is_step_chart and line.legend_value is None else line.legend_value
    if whole is not None:
        data["whole"] = round(whole, _SIGNIFICANT_DIGITS)
    if line.error_bars:
        data["low"], data["high"] = (
            [_rounded_value(end) for end in ends] for ends in zip(*line.error_bars, strict=True)
        )
    if any(line.is_point_hollow):
        data["hollow"] = [int(each) for each in line.is_point_hollow]
    return data


def _rounded_value(value: float | None, *, exact: bool = False) -> float | None:
    """Round a chart value to three significant digits, to keep the HTML small.

    With ``exact``, which is meant for counts, keep the digits that tables show. The page must not round them again.
    """
    if value is None:
        return None
    if exact:
        return _round_for_compact_json(value, 0 if abs(value) >= 100 else 1)
    return _round_for_compact_json(float(f"{value:.{_SIGNIFICANT_DIGITS}g}"), _SIGNIFICANT_DIGITS)


def _round_for_compact_json(value: float, digits: int) -> float:
    rounded = round(value, digits)
    return int(rounded) if rounded == int(rounded) else rounded


SPARKLINE_CHARS = "▁▂▃▄▅▆▇█"


def sparkline(values: Sequence[float | None], highest: float | None = None) -> str:
    """Draw values as a row of bar characters for a terminal, with a dot for each missing value.

    The scale starts at 0, to avoid exaggerating noise. It ends at ``highest``, which defaults to the maximum value or
    twice the median, whichever is larger.
    """
    known = sorted(value for value in values if value is not None)
    if highest is None:
        highest = max(known[-1], 2 * known[len(known) // 2]) if known else 0.0
    steps = len(SPARKLINE_CHARS) / highest if highest > 0 else 0.0
    return "".join(
        "·" if value is None else SPARKLINE_CHARS[min(len(SPARKLINE_CHARS) - 1, max(0, math.ceil(value * steps) - 1))]
        for value in values
    )
