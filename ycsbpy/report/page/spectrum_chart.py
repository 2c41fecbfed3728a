"""The latency spectrum of a phase: the latency at each percentile, as in HdrHistogram's plots."""

import math
from typing import TYPE_CHECKING

from ycsbpy.report.chart import ChartLine, ChartPanel, render_chart

if TYPE_CHECKING:
    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.summary import Summary

_POINTS_PER_DECADE = 16
"""The number of points that the percentile chart plots between p90 and p99, between p99 and p99.9, and so on."""


def percentile_chart(name: str, summary: Summary) -> str:
    """Chart latency by percentile; empty if no operation succeeded.

    With a target rate, each kind of operation has two lines: response time and service time.
    """
    lines: list[ChartLine] = []
    for colour, kind in enumerate(kind for kind in sorted(summary.by_kind) if kind in summary.series):
        series = summary.series[kind]
        if series.response is None:
            lines.append(ChartLine(kind, percentile_points(series.service), colour))
        else:
            lines.append(ChartLine(f"{kind}, since it was due", percentile_points(series.response), colour))
            lines.append(
                ChartLine(f"{kind}, since it was sent", percentile_points(series.service), f"c{colour} dashed")
            )
    lines = [line for line in lines if line.points]
    if not lines:
        return ""
    end = max(line.last_x for line in lines)
    panel = ChartPanel("Latency", lines, unit="us", log_scale=True)
    return render_chart(name, "Latency spectrum", [panel], begin=0, end=end, axis="percentile")


def percentile_points(counts: LatencyCounts) -> list[tuple[float, float]]:
    """Return (percentile, latency in microseconds) points for a chart.

    The points go as far as the sample size allows, for example to p99.9 for 1,000 operations.
    """
    if not counts.total:
        return []
    last = math.floor(_POINTS_PER_DECADE * math.log10(counts.total))
    ranks = [100 * (1 - 10 ** (-step / _POINTS_PER_DECADE)) for step in range(last + 1)]
    return [(rank, min(counts.value_at_percentile(rank), counts.max_ns) / 1e3) for rank in ranks]
