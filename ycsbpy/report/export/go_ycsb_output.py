"""Formats a run's output like go-ycsb, with some additions, so that existing scripts can parse it.

Latencies are in whole microseconds, as in go-ycsb.
"""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import replace_control_chars
from ycsbpy.config.outputs import OutputSettings
from ycsbpy.config.values import Latency
from ycsbpy.measure.load_steps import mean_batch_sizes
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.summary import LatencyStats, with_inner
from ycsbpy.ops import TOTAL
from ycsbpy.report.export.go_ycsb_styles import (
    OperationStatsRow,
    build_stats_rows,
    format_rows,
    regroup_by_go_ycsb_name,
)
from ycsbpy.wording import format_go_duration

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Config
    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.summary import Interval, Summary

SEPARATOR_LINE = "*" * 46
_DEFAULT_SETTINGS = OutputSettings()


def format_properties(properties: Mapping[str, str]) -> list[str]:
    """List the effective properties, sorted, between lines of asterisks as in go-ycsb."""
    title = " properties ".join(["*" * 17] * 2)
    lines = (replace_control_chars(f'"{name}"="{value}"') for name, value in sorted(properties.items()))
    return [title, *(line.replace("\n", "\\n") for line in lines), SEPARATOR_LINE]


def with_go_ycsb_properties(properties: Mapping[str, str], config: Config) -> dict[str, str]:
    """Add to a job's properties the others that go-ycsb lists: each that was set, and those that it sets itself."""
    written = config._as_written()  # noqa: SLF001  ours
    listed = {name: text for name, text in written.items() if name.lower() not in properties}
    listed |= {"table": config.everything()["table"], "dotransactions": str(properties["command"] != "load").lower()}
    listed |= properties
    listed.pop("allowerrors", None)  # its scripts search the output for "error"
    return listed


def format_interval_metrics(
    interval: Interval, show: Latency = Latency.BOTH, settings: OutputSettings = _DEFAULT_SETTINGS
) -> list[str]:
    """Format the periodic status output in go-ycsb's style, with a row per operation type.

    As in go-ycsb, the plain style shows totals since the start. The table and JSON styles cover only the last interval.
    With a target rate, ``show`` selects service times, response times or both.
    """
    if settings.style == "plain" or settings.as_go_ycsb:
        series, seconds = with_inner(interval.total, interval.total_inner), interval.end_ns / NS_PER_SECOND
        batch_sizes = mean_batch_sizes(interval.records_by_kind, interval.total)
    else:
        series, seconds = with_inner(interval.window, interval.window_inner), interval.seconds
        batch_sizes = dict(interval.block_sizes)
    return _format_metrics_table(series, seconds, show, settings, batch_sizes)


def format_end_of_run_banner(summary: Summary) -> list[str]:
    """Return go-ycsb's closing banner, ``Run finished, takes …``. As in go-ycsb, a load is also called a run."""
    word = "Warm-up" if summary.phase == "warmup" else "Run"
    return [SEPARATOR_LINE, f"{word} finished, takes {format_go_duration(summary.elapsed_ns)}"]


def summary_table(summary: Summary, show: Latency, settings: OutputSettings = _DEFAULT_SETTINGS) -> list[str]:
    """Format a phase's final metrics in the go-ycsb style that ``settings`` selects."""
    if not has_latencies(summary):
        count = LatencyStats(summary.records, 0.0, 0, 0, {})
        rows = [
            OperationStatsRow(name, summary.seconds, count, has_latencies=False) for name in (*summary.by_kind, TOTAL)
        ]
        return format_rows(settings.style, rows, (), as_go_ycsb=settings.as_go_ycsb, width=settings.width)
    return _format_metrics_table(
        with_inner(summary.series, summary.inner), summary.seconds, show, settings, summary.block_sizes
    )


def _format_metrics_table(
    series: Mapping[str, Series],
    seconds: float,
    show: Latency,
    settings: OutputSettings,
    batch_sizes: Mapping[str, float],
) -> list[str]:
    if settings.as_go_ycsb:
        series = regroup_by_go_ycsb_name(series)
        if show is Latency.BOTH:  # go-ycsb has one row for each operation, and scripts add them up
            show = Latency.OP
    ranks = settings.percentiles
    rows = build_stats_rows(series, seconds, show, ranks, batch_sizes)
    return format_rows(settings.style, rows, ranks, as_go_ycsb=settings.as_go_ycsb, width=settings.width)
