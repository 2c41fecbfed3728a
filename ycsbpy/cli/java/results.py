"""Formats status lines and final results with Java YCSB's names for batches, misses and failures.

A batch counts as its records, under the name of the single operation, and each record has its batch's latency. All
operations that did not succeed share the series ``KIND-FAILED``. Unlike in Java, they do not count as throughput.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.config.values import Latency
from ycsbpy.measure.count_types import Series
from ycsbpy.measure.histogram import to_hdr
from ycsbpy.measure.series_names import split_series_name
from ycsbpy.measure.summary import INTENDED, LatencyStats
from ycsbpy.measure.windows import added
from ycsbpy.ops import KIND_NAMES, TOTAL
from ycsbpy.report.export.go_ycsb_styles import build_stats_rows, to_java_ycsb_series_name, to_microseconds
from ycsbpy.report.export.java_ycsb import latency_entries, sum_latencies_by_interval

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.config import OutputSettings
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.export.java_ycsb import ExportEntry

_STATUS_PERCENTILES = (90.0, 99.0, 99.9, 99.99)
"""Those of release 0.17.0. Parsers find them by their position."""
_STATUS_OF_MISS = {
    ("redis", "READ"): "ERROR",
    ("jdbc", "UPDATE"): "UNEXPECTED_STATE",
    ("jdbc", "DELETE"): "UNEXPECTED_STATE",
}
"""The bindings and operations for which a miss is not ``NOT_FOUND``."""
_READ_MODIFY_WRITE = "READ-MODIFY-WRITE"
_HASH_MAP_BUCKETS = 16


class Counted(NamedTuple):
    """Latencies by ycsbpy's names, and the number of records in each series."""

    series: Mapping[str, Series]
    records: Mapping[str, int]

    @classmethod
    def of(cls, series: Mapping[str, Series], batch: int, short_batch: int = 0) -> Counted:
        """Count batches of ``batch`` records. ``short_batch`` is what the last one lacks, if it has been sent."""
        series = {name: part for name, part in series.items() if name != TOTAL and part.count}
        records = {name: part.count * batch for name, part in series.items()}
        if records:  # a phase does not record the kind and the outcome of its last batch
            records[max(records, key=lambda name: (_java_name(name) == _kind(name), records[name]))] -= short_batch
        return cls(series, records)

    def since(self, earlier: Counted) -> Counted:
        """Return what was added after an earlier state of the same phase."""
        series, records = dict(self.series), dict(self.records)
        for name, before in earlier.series.items():
            now = series[name]
            response = now.response and before.response and _subtract(now.response, before.response)
            series[name] = Series(_subtract(now.service, before.service), response)
            records[name] -= earlier.records[name]
        return Counted({name: part for name, part in series.items() if part.count}, records)

    def with_wrong_reads_as_ok(self, wrong: int) -> Counted:
        """Count reads of wrong data as successful, because Java finds them only afterwards, under ``VERIFY``.

        Their latencies move along, unless they share their series with other failures.
        """
        series, records = dict(self.series), Counter(self.records)
        moved = min(wrong, records["READ-FAILED"])
        records.update({"READ": moved, "READ-FAILED": -moved})
        if moved and not records["READ-FAILED"]:
            series = added(({"READ": series.pop("READ-FAILED")}, series))
        return Counted(series, +records)

    def statistics(self, show: Latency, percentiles: Sequence[float]) -> dict[str, LatencyStats]:
        """Return the statistics of each of Java's series."""
        series = added({_java_name(name): part} for name, part in self.series.items())
        records = added({_java_name(name): count} for name, count in self.records.items())
        statistics = {}
        for row in build_stats_rows(series, 0.0, show, percentiles):
            name = row.name.removeprefix(INTENDED)
            statistics[name if show is Latency.INTENDED else row.name] = replace(row.stats, count=records[name])
        return statistics


def java_position(series: str) -> tuple[bool, int]:
    """Return the key by which Java sorts a series: it iterates one ``ConcurrentHashMap`` for each kind of latency."""
    if series == "OVERALL":
        return False, -1
    code = 0
    for character in series.removeprefix(INTENDED):
        code = (31 * code + ord(character)) & 0xFFFF_FFFF
    return series.startswith(INTENDED), (code ^ (code >> 16)) % _HASH_MAP_BUCKETS


def _kind(name: str) -> str:
    kind, _ = split_series_name(name)
    if kind == "READ_ABSENT":
        return "READ"
    return to_java_ycsb_series_name(kind.removeprefix("BATCH_")) if kind in KIND_NAMES else kind


def _java_name(name: str) -> str:
    _, outcome = split_series_name(name)
    return f"{_kind(name)}-FAILED" if outcome else _kind(name)


def _subtract(total: LatencyCounts, earlier: LatencyCounts) -> LatencyCounts:
    """Return the difference of two histograms. Its mean and extremes have the three digits of the buckets."""
    value_of_bucket, difference = to_hdr(total).get_value_from_index, LatencyCounts()
    for index, (now, before) in enumerate(zip(memoryview(total), memoryview(earlier), strict=True)):
        if now > before:
            difference.record(value_of_bucket(index), now - before)
    return difference


def final_entries(
    summary: Summary, counted: Counted, binding: str, show: Latency, outputs: OutputSettings, *, verifies: bool
) -> Iterator[ExportEntry]:
    """Yield the final block. ``verifies`` says whether the values of reads were checked."""
    yield "OVERALL", "RunTime(ms)", summary.elapsed_ns // 1_000_000
    yield "OVERALL", "Throughput(ops/sec)", float(summary.throughput)
    counted = counted.with_wrong_reads_as_ok(summary.integrity_violations)
    returns = _count_statuses(counted, binding)
    statistics = counted.statistics(show, outputs.percentiles)
    over_time = {}
    if outputs.time_series_ms:
        over_time = sum_latencies_by_interval(summary, outputs.time_series_ms, _java_name)
    for name in sorted({*statistics, *returns}):
        if name in statistics:
            yield from latency_entries(name, statistics[name])
        else:
            yield name, "Operations", 0
        for status, count in returns.get(name, {}).items():
            yield name, f"Return={status}", count
        shown = INTENDED + name if show is Latency.INTENDED and INTENDED + name in over_time else name
        for start_ms, (sum_ns, count) in over_time.get(shown, {}).items():
            yield name, str(start_ms), sum_ns / count / 1000
    if verifies and "READ" in returns:
        found, wrong = returns["READ"]["OK"], summary.integrity_violations
        verified = Counter(OK=max(0, found - wrong), UNEXPECTED_STATE=wrong, ERROR=returns["READ"].total() - found)
        yield "VERIFY", "Operations", verified.total()
        yield from (("VERIFY", f"Return={status}", count) for status, count in verified.items() if count)


def cleanup_entries(
    closing_ns: int, threads: int, show: Latency, percentiles: Sequence[float]
) -> Iterator[ExportEntry]:
    """Yield the series ``CLEANUP``. All connections are closed together, so each thread has the time for all."""
    stats = LatencyStats(threads, closing_ns, closing_ns, closing_ns, dict.fromkeys(percentiles, closing_ns))
    yield from latency_entries("CLEANUP", stats)
    if show is Latency.BOTH:
        yield from latency_entries(f"{INTENDED}CLEANUP", stats)


def _count_statuses(counted: Counted, binding: str) -> dict[str, Counter[str]]:
    returns: dict[str, Counter[str]] = {}
    for name, records in sorted(counted.records.items()):
        kind, (_, outcome) = _kind(name), split_series_name(name)
        status = "ERROR" if outcome else "OK"
        if outcome == "NOT_FOUND":
            status = _STATUS_OF_MISS.get((binding, kind), outcome)
        if kind != _READ_MODIFY_WRITE:  # Java counts only its read and its update
            returns.setdefault(kind, Counter())[status] += records
    return returns


def format_status_latencies(counted: Counted, show: Latency, *, only_mean: bool) -> str:
    """Format the end of a status line, such as ``[READ: Count=33, Max=11487, …]``."""
    parts = []
    statistics = counted.statistics(show, _STATUS_PERCENTILES)
    for name in sorted(statistics, key=java_position):
        stats = statistics[name]
        mean = format_decimal(stats.mean_ns / 1000)
        figures = [f"Count={stats.count}", f"Max={to_microseconds(stats.max_ns)}"]
        figures += [f"Min={to_microseconds(stats.min_ns)}", f"Avg={mean}"]
        figures += [f"{rank:g}={to_microseconds(ns)}" for rank, ns in stats.percentiles_ns.items()]
        parts.append(f"[{name} AverageLatency(us)={mean}] " if only_mean else f"[{name}: {', '.join(figures)}] ")
    return "".join(parts)


def format_decimal(value: float) -> str:
    """Format a number with up to two decimal places."""
    return f"{value:.2f}".rstrip("0").removesuffix(".")


def format_remaining_time(seconds: int) -> str:
    """Format a time as Java's status lines do, with days and hours, hours and minutes, or only seconds."""
    days, hours, minutes = seconds // 86400, seconds // 3600 % 24, seconds // 60 % 60
    counts = {"day": days, "hour": hours, "minute": 0 if days else minutes}
    shown = {unit: count for unit, count in counts.items() if count} or {"second": seconds}
    return " ".join(f"{count} {unit}{'' if count == 1 else 's'}" for unit, count in shown.items())
