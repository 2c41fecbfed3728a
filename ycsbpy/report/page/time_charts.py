"""Charts of a phase over time: rate, latency of each kind of operation, errors, and the latency of each store."""

from functools import reduce
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.overview import in_records
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.windows import Window, without_short_end
from ycsbpy.report.chart import ChartLine, ChartPanel, EventMarker, HighlightedXRange, ReferenceLine, render_chart
from ycsbpy.report.formatting.table_regions import get_region_counts

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy._native.recording import CoarseCounts
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.impacts import Period
    from ycsbpy.measure.summary import Summary

_PERCENTILES = {"p50": 50.0, "p99": 99.0, "p99.9": 99.9}
_MAX_CHART_VALUES = 100_000
"""The maximum number of values in a chart. Beyond it, windows are merged, so that a page stays below 1 MB."""
IMPORTANT_EVENT_KINDS = {"store", "lost", "back", "replicas", "fault", "ddl"}
"""The kinds of cluster events that get a label in charts, because they explain most visible changes."""
_MAX_IMPACT_CHART_POINTS = 2000
_MAX_POINTS_DRAWN_AS_DOTS = 12
_MIN_OPERATIONS_FOR_P999 = 1000
"""The minimum operations per window for charting the p99.9. With fewer, it is just the maximum."""


def time_series_chart(name: str, summary: Summary, events: Sequence[ClusterEvent] = ()) -> str:
    """Chart a phase's throughput and latency over time, with cluster events; empty without per-second metrics."""
    if not summary.windows:
        return ""
    kinds = sorted(summary.by_kind)
    lines = 1 + 2 * len(kinds) * len(_PERCENTILES) + len(summary.windows[0].stores)
    windows = without_short_end(
        _merge_consecutive_windows(summary.windows, 1 + len(summary.windows) * lines // _MAX_CHART_VALUES)
    )
    panels = [_throughput_panel(summary, windows), *(_latency_panel(kind, summary, windows) for kind in kinds)]
    panels += [
        panel
        for panel in (
            _errors_panel(windows),
            _plot_latency_per_tikv_store(windows),
            *_plot_metrics_per_tikv_store(summary, windows),
        )
        if panel.lines
    ]
    return _render_over_time(name, "Throughput and latency over time", panels, summary, events)


def impact_chart(name: str, summary: Summary, events: Sequence[ClusterEvent] = ()) -> str:
    """Chart the throughput and the errors around a phase's operations and outages; empty if it had none."""
    if not summary.impacts or not summary.windows:
        return ""
    windows = without_short_end(
        _merge_consecutive_windows(summary.windows, 1 + len(summary.windows) // _MAX_IMPACT_CHART_POINTS)
    )
    panels = [panel for panel in (_throughput_panel(summary, windows), _errors_panel(windows)) if panel.lines]
    return _render_over_time(name, "Throughput before, during and after", panels, summary, events)


def _render_over_time(
    name: str, title: str, panels: list[ChartPanel], summary: Summary, events: Sequence[ClusterEvent]
) -> str:
    return render_chart(
        name,
        title,
        panels,
        _event_markers(summary, events),
        bands=[HighlightedXRange(one.start_s, one.end_s, name) for name, one in _periods_to_shade(summary)],
        begin=0,
        end=summary.windows[-1].end_ns / NS_PER_SECOND,
        wall_s=summary.started_wall_ns / NS_PER_SECOND,
    )


def _periods_to_shade(summary: Summary) -> Iterator[tuple[str, Period]]:
    """Yield the periods of all operations and outages. Where steady periods overlap, only the first is shown."""
    end_s = 0.0
    for impact in sorted(summary.impacts, key=lambda one: one.started_wall_ns):
        for name, period in impact.periods.items():
            if name == "during" or period.start_s >= end_s:
                end_s = max(end_s, period.end_s)
                yield name, period


def _merge_consecutive_windows(windows: Sequence[Window], size: int) -> Iterator[Window]:
    for begin in range(0, len(windows), size):
        yield reduce(Window.until, windows[begin : begin + size])


def _midpoint_s(window: Window) -> float:
    return (window.start_ns + window.end_ns) / 2 / NS_PER_SECOND


def _throughput_panel(summary: Summary, windows: Sequence[Window]) -> ChartPanel:
    sizes = summary.block_sizes
    points = [(_midpoint_s(one), in_records(one.glance(block_sizes=sizes), summary.batch).rate) for one in windows]
    lines = [ChartLine("successful", points, "rate", legend_value=summary.throughput)]
    levels = []
    if summary.targets:
        targets = [(_midpoint_s(one), mean_target_rate(summary.targets, one.start_ns, one.end_ns)) for one in windows]
        lines.append(ChartLine("target", targets, "target dashed", legend_value=summary.target))
    elif summary.target is not None:
        levels.append(ReferenceLine(summary.target, "target"))
    title = "Records per second" if summary.glance(records=True).unit == "records" else "Operations per second"
    return ChartPanel(title, lines, fill_below_line=True, reference_lines=levels)


def _latency_panel(kind: str, summary: Summary, windows: Sequence[Window]) -> ChartPanel:
    glance = summary.glance(kind, records=True)
    totals = {"p50": glance.p50_ns, "p99": glance.p99_ns}
    if kind in summary.series and summary.series[kind].count >= _MIN_OPERATIONS_FOR_P999 * len(windows):
        totals["p99.9"] = glance.p999_ns
    counts = [(_midpoint_s(window), series.latencies() if (series := window.get(kind)) else None) for window in windows]
    lines = [
        ChartLine(
            name,
            _percentile_over_time_us(counts, _PERCENTILES[name]),
            name.replace(".", ""),
            total / 1e3 if glance.count else None,
        )
        for name, total in totals.items()
    ]
    levels = [
        ReferenceLine(verdict.objective.limit / 1e3, str(verdict.objective))
        for verdict in summary.objectives
        if verdict.objective.kind == kind and verdict.objective.figure.startswith("p")
    ]
    return ChartPanel(f"{kind} latency", lines, unit="us", log_scale=True, reference_lines=levels)


def _percentile_over_time_us(
    counts: Iterable[tuple[float, CoarseCounts | None]], percentile: float
) -> list[tuple[float, float | None]]:
    """Return a percentile over time in microseconds, with gaps where no operation succeeded."""
    return [(at, each.value_at_percentile(percentile) / 1e3 if each and each.total else None) for at, each in counts]


def _errors_panel(windows: Sequence[Window]) -> ChartPanel:
    """Return the panel of unsuccessful operations per second. It has no lines if all operations succeeded."""
    names = sorted({name for window in windows for name in window.series if not denotes_successful_operations(name)})
    lines = []
    for colour, name in enumerate(names, 1):
        counts = [series.count if (series := window.get(name)) else 0 for window in windows]
        rates = [(_midpoint_s(window), count / window.seconds) for window, count in zip(windows, counts, strict=True)]
        lines.append(ChartLine(name.replace("-", " ").replace("_", " ").lower(), rates, colour))
    return ChartPanel("Errors per second", lines)


def _plot_latency_per_tikv_store(windows: Sequence[Window]) -> ChartPanel:
    """Return the panel with each store's p99 service time for the Regions that it leads."""
    lines = []
    for colour, store in enumerate(sorted({store for window in windows for store in window.stores})):
        counts = [
            (_midpoint_s(window), part.service if (part := window.stores.get(store)) else None) for window in windows
        ]
        lines.append(ChartLine(f"store {store}", _percentile_over_time_us(counts, 99.0), colour))
    return ChartPanel("p99 of each leader store", lines, unit="us", log_scale=True)


def _plot_metrics_per_tikv_store(summary: Summary, windows: Sequence[Window]) -> list[ChartPanel]:
    """Return charts of each TiKV store's Region counts, CPU use and Raft log sync time, with one colour per store."""
    if summary.diagnosis is not None and summary.diagnosis.rate != summary.throughput:  # from another search step
        return []
    stores = summary.diagnosis.stores if summary.diagnosis else ()
    order = [*sorted({store for window in windows for store in window.stores}), *(store.id for store in stores)]
    colours = {store: colour for colour, store in enumerate(dict.fromkeys(order))}
    cpu, syncs = [], []
    for store in stores:
        name, colour = f"store {store.id}", colours[store.id]
        if store.rate("cpu"):
            points = [(point.second, point.cpu and 100 * point.cpu) for point in store.points]
            cpu.append(ChartLine(name, points, colour, 100 * store.rate("cpu")))
        if store.count("sync"):
            points = [(point.second, point.sync_ns and point.sync_ns / 1e3) for point in store.points]
            syncs.append(ChartLine(name, points, colour, store.mean_ns("sync") / 1e3))
    dots = all(len(store.points) <= _MAX_POINTS_DRAWN_AS_DOTS for store in stores)
    counts = summary.region_counts or get_region_counts(summary)
    held, led = [], []
    for store_id in sorted({store_id for each in counts for store_id in each.replicas}) if counts[1:] else ():
        name, colour = f"store {store_id}", colours.setdefault(store_id, len(colours))
        steps = [*((each.second, each) for each in counts), (max(summary.seconds, counts[-1].second), counts[-1])]
        held.append(ChartLine(name, [(at, each.replicas.get(store_id, 0)) for at, each in steps], colour))
        led.append(ChartLine(name, [(at, each.leaders.get(store_id, 0)) for at, each in steps], colour))
    return [
        ChartPanel(
            f"Regions{'' if summary.region_counts else ' of the tables'} on each store", held, is_step_chart=True
        ),
        ChartPanel("Regions that each store leads", led, is_step_chart=True),
        ChartPanel("CPU of each store, in % of a core", cpu, show_point_markers=dots),
        ChartPanel("Mean sync of the Raft log", syncs, unit="us", show_point_markers=dots),
    ]


def _event_markers(summary: Summary, events: Iterable[ClusterEvent]) -> list[EventMarker]:
    return [
        EventMarker(
            (event.wall_ns - summary.started_wall_ns) / NS_PER_SECOND,
            event.text,
            event.text if event.kind in IMPORTANT_EVENT_KINDS else "",
        )
        for event in events
    ]
