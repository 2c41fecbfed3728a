"""Writes the final metrics in the formats of Java YCSB's exporters: lines of text, JSON objects, or a JSON array.

Each series has lines such as ``[READ], AverageLatency(us), 560.15``. The operation counts by outcome (``Return=OK``)
are under the operation's name. Metrics that only Java has (garbage collections, ``CLEANUP``) are omitted.
"""

import json
from typing import TYPE_CHECKING

from ycsbpy.config.values import Latency
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.summary import INTENDED, with_inner
from ycsbpy.ops import TOTAL, OpKind, Outcome
from ycsbpy.report.export.go_ycsb_styles import (
    build_stats_rows,
    count_records,
    to_java_ycsb_series_name,
    to_microseconds,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.summary import LatencyStats, Summary

ExportEntry = tuple[str, str, int | float]
"""One entry of Java YCSB's output, as (metric, measurement, value)."""

_STATUS_NAMES = {
    Outcome.OK: "OK",
    Outcome.NOT_FOUND: "NOT_FOUND",
    Outcome.FAILED: "ERROR",
    Outcome.UNKNOWN: "UNKNOWN",
}


def export_summary(
    exporter: str, summary: Summary, show: Latency, percentiles: Sequence[float], time_series_ms: int = 0
) -> str:
    """Format a phase's metrics for ``exporter`` (``text``, ``json`` or ``jsonarray``), with a final newline."""
    return format_entries(exporter, list(_summary_entries(summary, show, percentiles, time_series_ms)))


def format_entries(exporter: str, entries: Sequence[ExportEntry]) -> str:
    """Format metrics as Java YCSB's ``text``, ``json`` or ``jsonarray`` exporter does. Floats keep their ``.0``."""
    if exporter == "text":
        return "".join(
            f"[{metric}], {measurement}, {_format_java_number(value)}\n" for metric, measurement, value in entries
        )
    objects = [_format_json_object(*entry) for entry in entries]
    return f"[ {', '.join(objects)} ]\n" if exporter == "jsonarray" else " ".join(objects) + "\n"


def _summary_entries(
    summary: Summary, show: Latency, percentiles: Sequence[float], time_series_ms: int
) -> Iterator[ExportEntry]:
    yield "OVERALL", "RunTime(ms)", summary.elapsed_ns // 1_000_000
    yield "OVERALL", "Throughput(ops/sec)", float(summary.throughput)
    series = {name: entry for name, entry in with_inner(summary.series, summary.inner).items() if name != TOTAL}
    returns = _status_count_entries(series, summary.block_sizes)
    over_time = sum_latencies_by_interval(summary, time_series_ms) if time_series_ms else {}
    for row in build_stats_rows(series, summary.seconds, show, percentiles, summary.block_sizes):
        # Java marks intended latencies only if it shows both.
        series_name = row.name.removeprefix(INTENDED) if show is Latency.INTENDED else row.name
        name = to_java_ycsb_series_name(series_name)
        yield from latency_entries(name, row.stats)
        yield from returns.pop(series_name, [])
        for start_ms, (sum_ns, count) in over_time.get(row.name, {}).items():
            yield name, str(start_ms), sum_ns / count / 1000
    for entries in returns.values():  # kinds without a successful operation
        yield from entries


def latency_entries(name: str, stats: LatencyStats) -> Iterator[ExportEntry]:
    """Yield the count and the latencies of one series."""
    yield name, "Operations", stats.count
    yield name, "AverageLatency(us)", stats.mean_ns / 1000
    yield name, "MinLatency(us)", to_microseconds(stats.min_ns)
    yield name, "MaxLatency(us)", to_microseconds(stats.max_ns)
    for percentile, value in stats.percentiles_ns.items():
        yield name, f"{format_percentile_ordinal(percentile)}PercentileLatency(us)", to_microseconds(value)


def sum_latencies_by_interval(
    summary: Summary, interval_ms: int, rename: Callable[[str], str] = str
) -> dict[str, dict[int, tuple[int, int]]]:
    """Return the sum and the count of each series' latencies, by the start of each interval that has any.

    Series to which ``rename`` gives the same name are added up.
    """
    sums: dict[str, dict[int, tuple[int, int]]] = {}
    for window in summary.windows:
        middle_ms = (window.start_ns + window.end_ns) // 2_000_000
        start_ms = middle_ms - middle_ms % interval_ms
        for name, series in window.series.items():
            for row, counts in ((rename(name), series.service), (INTENDED + rename(name), series.response)):
                if counts is not None and counts.total:
                    sum_ns, count = sums.setdefault(row, {}).get(start_ms, (0, 0))
                    sums[row][start_ms] = (sum_ns + counts.sum_ns, count + counts.total)
    return sums


def _status_count_entries(
    series: Mapping[str, Series], batch_sizes: Mapping[str, float]
) -> dict[str, list[ExportEntry]]:
    """Build Java YCSB's ``Return=OK``, ``Return=ERROR`` and similar entries for each operation type.

    Read-modify-writes get no entries, because Java YCSB counts only their individual reads and updates.
    """
    by_kind: dict[str, list[ExportEntry]] = {}
    kinds = sorted({operation_name_of(name) for name in series} - {OpKind.READ_MODIFY_WRITE.name})
    for kind in kinds:
        for outcome, status in _STATUS_NAMES.items():
            name = kind if outcome is Outcome.OK else f"{kind}-{outcome.name}"
            if name in series:
                by_kind.setdefault(kind, []).append(
                    (kind, f"Return={status}", count_records(name, series, batch_sizes))
                )
    return by_kind


def format_percentile_ordinal(percentile: float) -> str:
    """Format a percentile as Java YCSB does: ``50th``, ``1st``, but ``99.9`` without a suffix."""
    if percentile % 1:
        return f"{percentile:.12g}"
    whole = int(percentile)
    ending = "th" if whole % 100 in (11, 12, 13) else {1: "st", 2: "nd", 3: "rd"}.get(whole % 10, "th")
    return f"{whole}{ending}"


def _format_json_object(metric: str, measurement: str, value: float) -> str:
    lines = (f'  "{name}" : {json.dumps(text)}' for name, text in (("metric", metric), ("measurement", measurement)))
    return "{\n" + ",\n".join((*lines, f'  "value" : {_format_java_number(value)}')) + "\n}"


def _format_java_number(value: float) -> str:
    return str(value) if isinstance(value, int) else repr(float(value))
