"""Writes percentile files: tables of an operation's latency at percentiles from 0 to 100.

There are two formats:

- ``-percentiles.txt`` is go-ycsb's format, in microseconds and with tabs in the heading. Each row halves the distance
  to 100 %: 50 %, 75 %, 87.5 % and so on.
- ``.hgrm`` is the format that HdrHistogram's plotter reads, in milliseconds. Its rows are five times as dense.
"""

import math
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.measure.histogram import to_hdr
from ycsbpy.measure.summary import INTENDED
from ycsbpy.report.files import write_files

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.count_types import Series

_NS_PER_MS, _NS_PER_US = 1_000_000, 1000


class _PercentileRow(NamedTuple):
    value_ns: int
    cumulative_fraction: float
    """The fraction of latencies at or below ``value_ns``, from 0 to 1."""
    cumulative_count: int

    @property
    def inverse_tail_fraction(self) -> float:
        return 1 / (1 - self.cumulative_fraction) if self.cumulative_fraction < 1 else math.inf


def format_hgrm(counts: LatencyCounts) -> str:
    """Return HdrHistogram's percentile distribution, in milliseconds."""
    lines = [f"{'Value':>12} {'Percentile':>14} {'TotalCount':>10} {'1/(1-Percentile)':>14}", ""]
    for step in _percentile_rows(counts, 5):
        line = f"{step.value_ns / _NS_PER_MS:12.3f} {step.cumulative_fraction:2.12f} {step.cumulative_count:10d}"
        lines.append(f"{line} {step.inverse_tail_fraction:14.2f}" if step.cumulative_fraction < 1 else line)
    return "\n".join([*lines, *_footer_lines(counts, _NS_PER_MS)]) + "\n"


def format_go_ycsb_percentiles(counts: LatencyCounts) -> str:
    """Return the percentile distribution in go-ycsb's format, in microseconds."""
    lines = [" Value\tPercentile\tTotalCount\t1/(1-Percentile)", ""]
    lines += [
        f"{step.value_ns / _NS_PER_US:12.3f} {step.cumulative_fraction:12.6f} "
        f"{step.cumulative_count:12d} {step.inverse_tail_fraction:12.2f}"
        for step in _percentile_rows(counts, 1)
    ]
    return "\n".join([*lines, *_footer_lines(counts, _NS_PER_US)]) + "\n"


def write_percentile_files(
    series: Mapping[str, Series], prefix: str, suffix: str, write: Callable[[LatencyCounts], str]
) -> list[tuple[str, str]]:
    """Write one file per series. Return pairs of the series' name and the path. Raises ``RunError`` if a file cannot be
    written."""
    named = [(name, f"{prefix}{name}{suffix}", counts) for name, counts in _histograms_by_name(series)]
    write_files({path: write(counts) for _, path, counts in named})
    return [(name, path) for name, path, _ in named]


def _histograms_by_name(series: Mapping[str, Series]) -> Iterator[tuple[str, LatencyCounts]]:
    for name, entry in sorted(series.items()):
        yield name, entry.service
        if entry.response is not None:
            yield INTENDED + name, entry.response


def _percentile_rows(counts: LatencyCounts, ticks: int) -> Iterator[_PercentileRow]:
    for level in to_hdr(counts).get_percentile_iterator(ticks):
        value = min(int(level.value_iterated_to), counts.max_ns)
        yield _PercentileRow(value, level.percentile_level_iterated_to / 100, level.total_count_to_this_value)


def _footer_lines(counts: LatencyCounts, unit: int) -> list[str]:
    histogram = to_hdr(counts)
    mean = counts.sum_ns / counts.total if counts.total else 0.0
    deviation = float(histogram.get_stddev()) if counts.total else 0.0
    return [
        f"#[Mean    = {mean / unit:12.3f}, StdDeviation   = {deviation / unit:12.3f}]",
        f"#[Max     = {counts.max_ns / unit:12.3f}, Total count    = {counts.total:12d}]",
        f"#[Buckets = {histogram.bucket_count:12d}, SubBuckets     = {histogram.sub_bucket_count:12d}]",
    ]
