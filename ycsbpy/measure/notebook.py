"""Shows the figures of a run in a notebook: as a table with small charts, a data frame, or a plot."""

from __future__ import annotations

import math
from html import escape
from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.errors import NotSupportedError
from ycsbpy.measure.overview import over_time
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Any

    from ycsbpy.measure.overview import Glance

__all__ = ["frame", "html", "plot"]

_BARS, _BAR, _HEIGHT = 60, 4, 22
_CELL = 'style="text-align:right;padding:2px 14px 2px 0"'
_LEFT = 'style="text-align:left;padding:2px 14px 2px 0"'


def html(problems: Sequence[str], total: Glance, rows: Sequence[Glance], remarks: Sequence[str] = ()) -> str:
    """Return the table that a notebook shows, with the remarks below it. It uses the page's text colours, so it works
    in light and dark themes."""
    rate = f"{total.unit}/s"
    figures = f"{total.rate:,.0f} {rate}", f"p50 {total.time(total.p50_ns)}", f"p99 {total.time(total.p99_ns)}"
    head = "&emsp;".join([f"<b>{figure}</b>" for figure in figures] + [counted(total.failed, "error")])
    titles = "".join(f"<th {_CELL}>{title}</th>" for title in (rate, "p50", "p99", "p99.9", "max", "errors"))
    titles = f"<tr><th></th>{titles}<th {_LEFT}>p99 over time</th></tr>"
    return (
        "".join(f'<div style="color:#d1242f"><b>{escape(problem)}</b></div>' for problem in problems)
        + f'<div style="margin:4px 0">{head}</div><table><thead>{titles}</thead><tbody>'
        + "".join(map(_row, rows))
        + "</tbody></table>"
        + "".join(f'<div style="margin:4px 0">{escape(remark)}</div>' for remark in remarks)
    )


def _row(glance: Glance) -> str:
    times = (glance.time(ns) for ns in (glance.p50_ns, glance.p99_ns, glance.p999_ns, glance.max_ns))
    cells = (f"{glance.rate:,.0f}", *times, f"{glance.failed:,}")
    numbers = "".join(f"<td {_CELL}>{cell}</td>" for cell in cells)
    return f"<tr><td {_LEFT}>{escape(glance.name)}</td>{numbers}<td {_LEFT}>{_bars(glance)}</td></tr>"


def _bars(glance: Glance) -> str:
    values = over_time(glance.p99_over_time_ns, _BARS)
    highest = max((value for value in values if value is not None), default=0)
    if not highest:
        return ""
    parts = []
    for place, value in enumerate(values):
        if value is not None:
            height = max(1.0, _HEIGHT * value / highest)
            title = f"<title>{glance.time(value)}</title>"
            box = f'x="{place * _BAR}" y="{_HEIGHT - height:.1f}" width="{_BAR - 1}" height="{height:.1f}"'
            parts.append(f"<rect {box}>{title}</rect>")
    size = f'width="{_BAR * len(values)}" height="{_HEIGHT}"'
    return f'<svg {size} fill="#1f8a9e" role="img" aria-label="p99 over time">{"".join(parts)}</svg>'


def frame(rows: Sequence[Mapping[str, object]], index: str | None) -> Any:
    """Return a ``pandas.DataFrame`` of the rows."""
    table = _import_optional("pandas", "to_pandas").DataFrame(rows)
    return table.set_index(index) if index and rows else table


def plot(points: Sequence[Mapping[str, float]]) -> Any:
    """Plot the rate above the latencies, on one time axis."""
    pyplot = _import_optional("matplotlib.pyplot", "plot")
    figure, (rates, latencies) = pyplot.subplots(2, 1, sharex=True, figsize=(9, 5), layout="constrained")
    seconds = [point["second"] for point in points]
    rates.plot(seconds, [point["rate"] for point in points], color="#1f8a9e")
    rates.set_ylabel("operations a second")
    for name, colour in (("p50", "#1f8a9e"), ("p99", "#d9822b")):
        latencies.plot(seconds, [point[f"{name}_ms"] for point in points], color=colour, label=name)
    latencies.set_ylabel("latency (ms)")
    latencies.set_xlabel("seconds since the start")
    latencies.legend(frameon=False)
    for axes in (rates, latencies):
        highest = axes.dataLim.ymax  # infinite without values
        axes.set_ylim(0, 1.05 * highest if 0 < highest < math.inf else 1)
        axes.grid(alpha=0.3)
        axes.spines[["top", "right"]].set_visible(False)
    pyplot.close(figure)  # otherwise a notebook shows it twice
    return figure


def _import_optional(module: str, method: str) -> Any:
    package = module.partition(".")[0]
    try:
        return import_module(module)
    except ImportError as error:
        raise NotSupportedError(f"{method}() needs {package}: python -m pip install {package}") from error
