"""Shows the metrics of a run in a notebook, as a data frame or a plot."""

import math
from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.errors import NotSupportedError
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from typing import Any

render_summary_html: Callable[[Any], str]
"""Renders a ``Summary`` as HTML. The renderer is in a higher layer, so ``ycsbpy/__init__.py`` sets this hook."""
save_report: Callable[[Any, str], None]
"""Writes a ``Document`` to a file. This hook is set in the same way."""


def to_data_frame(rows: Sequence[Mapping[str, object]], index: str | None) -> Any:
    """Return a ``pandas.DataFrame`` of the rows."""
    table = import_optional("pandas", "to_pandas").DataFrame(rows)
    return table.set_index(index) if index and rows else table


def plot(points: Sequence[Mapping[str, float]], unit: str) -> Any:
    """Return a matplotlib figure with two charts over time: throughput and target rate, and p50 and p99 latency."""
    pyplot = import_optional("matplotlib.pyplot", "plot")
    figure, (rates, latencies) = pyplot.subplots(2, 1, sharex=True, figsize=(9, 5), layout="constrained")
    seconds = [point["second"] for point in points]
    rates.plot(seconds, [point["rate"] for point in points], color="#1f8a9e", label="successful")
    if points and "target" in points[0]:
        rates.plot(seconds, [point["target"] for point in points], color="grey", linestyle="--", label="target")
        rates.legend(frameon=False)
    rates.set_ylabel(f"{unit} per second")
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


def import_optional(module: str, method: str) -> Any:
    """Import a module that ``method`` needs. Raises ``NotSupportedError`` if its package is not installed."""
    package = module.partition(".")[0]
    try:
        return import_module(module)
    except ImportError as error:
        install = format_command("python", "-m", "pip", "install", package)
        raise NotSupportedError(f"{method}() needs {package}: {install}") from error
