"""Formats the metrics of a phase in go-ycsb's three styles: lines, a table, or JSON.

By default, the output differs from go-ycsb's in details. The option ``as_go_ycsb`` makes it identical: numbers in JSON
become strings, and failures are named ``READ_ERROR`` instead of ``READ-FAILED``.
"""

import json
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import Latency
from ycsbpy.measure.series_names import split_series_name
from ycsbpy.measure.summary import INTENDED, LatencyStats
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL, OpKind, Outcome

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.count_types import Series

_OPERATION_NAME_WIDTH = 6
_GO_YCSB_OUTCOME_SUFFIXES = {Outcome.NOT_FOUND: "_NOT_FOUND", Outcome.FAILED: "_ERROR", Outcome.UNKNOWN: "_ERROR"}


class OperationStatsRow(NamedTuple):
    """One row of go-ycsb-style output: a series' name, the duration measured, and its latency statistics."""

    name: str
    measured_duration_s: float
    stats: LatencyStats
    has_latencies: bool = True

    @property
    def rate(self) -> float:
        """Operations per second."""
        return self.stats.count / self.measured_duration_s if self.measured_duration_s > 0 else 0.0

    @property
    def latencies_ns(self) -> tuple[float, ...]:
        """The values of the columns that follow the rate."""
        stats = self.stats
        return (stats.mean_ns, stats.min_ns, stats.max_ns, *stats.percentiles_ns.values()) if self.has_latencies else ()


def build_stats_rows(
    series: Mapping[str, Series],
    seconds: float,
    show: Latency,
    percentiles: Sequence[float],
    batch_sizes: Mapping[str, float] | None = None,
) -> list[OperationStatsRow]:
    """Return a row of latency statistics for each operation type and outcome, sorted by name.

    A run with a target rate measures each latency twice: from sending (service time), and from the scheduled start
    (response time). ``show`` selects either measurement or both.

    Operations that were never sent affect the response times, but not the counts. Pass ``batch_sizes`` to count records
    instead of batches.
    """
    shown: dict[str, LatencyStats] = {}
    for name, entry in series.items():
        count = count_records(name, series, batch_sizes or {})
        if entry.response is None or show is not Latency.INTENDED:
            shown[name] = replace(LatencyStats.of(entry.service, percentiles), count=count)
        if entry.response is not None and show is not Latency.OP:
            shown[INTENDED + name] = replace(LatencyStats.of(entry.response, percentiles), count=count)
    return [OperationStatsRow(name, seconds, stats) for name, stats in sorted(shown.items())]


def count_records(name: str, series: Mapping[str, Series], batch_sizes: Mapping[str, float]) -> int:
    """Return the value of the count column for the output row ``name``, such as ``READ``.

    This is normally the number of operations. In a batched data load, each successful operation writes
    ``batch_sizes[name]`` records, and the number of records is returned.
    """
    if name == TOTAL and batch_sizes:
        return sum(count_records(kind, series, batch_sizes) for kind in batch_sizes if kind in series)
    return round(series[name].count * batch_sizes.get(name, 1))


def regroup_by_go_ycsb_name(series: Mapping[str, Series]) -> dict[str, Series]:
    """Return latency histograms under go-ycsb's names.

    For example, ``READ-FAILED`` and ``READ-UNKNOWN`` are merged into ``READ_ERROR``.
    """
    return added({go_ycsb_name(name): part} for name, part in series.items())


def go_ycsb_name(name: str) -> str:
    """Translate an operation's name and outcome to go-ycsb's spelling, such as ``READ-FAILED`` to ``READ_ERROR``.

    ``READ_ABSENT``, a deliberate read of a key that does not exist, becomes ``READ``.
    """
    kind, outcome = split_series_name(name)
    kind = OpKind.READ.name if kind == "READ_ABSENT" else kind
    return kind + _GO_YCSB_OUTCOME_SUFFIXES[Outcome[outcome]] if outcome else kind


def to_java_ycsb_series_name(name: str) -> str:
    """Return Java YCSB's name of a series, which has hyphens in ``READ-MODIFY-WRITE``."""
    whole = OpKind.READ_MODIFY_WRITE.name
    return name.replace(whole, whole.replace("_", "-"))


def column_titles(percentiles: Sequence[float]) -> list[str]:
    """Return go-ycsb's column titles."""
    return [
        *("Operation", "Takes(s)", "Count", "OPS", "Avg(us)", "Min(us)", "Max(us)"),
        *(f"{percentile:.12g}th(us)" for percentile in percentiles),
    ]


def format_cells(row: OperationStatsRow) -> list[str]:
    """Format a row like go-ycsb: latencies in whole microseconds, and rates with one decimal place."""
    return [
        row.name,
        f"{row.measured_duration_s:.1f}",
        str(row.stats.count),
        f"{row.rate:.1f}",
        *(str(to_microseconds(ns)) for ns in row.latencies_ns),
    ]


def format_rows(
    style: str,
    rows: Sequence[OperationStatsRow],
    percentiles: Sequence[float],
    *,
    as_go_ycsb: bool = False,
    width: int | None = None,
) -> list[str]:
    """Format rows as lines in one of go-ycsb's output styles. A table wider than ``width`` is transposed."""
    titles = column_titles(percentiles)
    if not all(row.has_latencies for row in rows):
        titles = titles[: titles.index("OPS") + 1]
    if style == "json":
        return [_format_go_ycsb_json(rows, titles) if as_go_ycsb else _format_json(rows, titles)]
    if style == "table":
        lines = _format_table([format_cells(row) for row in rows], titles)
        if width is None or len(lines[0]) <= width:
            return lines
        names, *turned = zip(titles, *map(format_cells, rows), strict=True)
        return _format_table(turned, names)
    return [_format_plain_line(row, titles) for row in rows]


def _format_plain_line(row: OperationStatsRow, titles: Sequence[str]) -> str:
    """Format a row in go-ycsb's plain style: ``READ   - Takes(s): 1.0, Count: 3468, OPS: 3451.2, …``."""
    name, *values = format_cells(row)
    pairs = (f"{title}: {value}" for title, value in zip(titles[1:], values, strict=True))
    return f"{name:<{_OPERATION_NAME_WIDTH}} - {', '.join(pairs)}"


def _format_table(lines: Sequence[Sequence[str]], headings: Sequence[str]) -> list[str]:
    """Format a table like go-ycsb's library: centred titles in capitals, names on the left, numbers on the right."""
    widths = [max(map(len, column)) for column in zip(headings, *lines, strict=True)]
    rule = "+" + "+".join("-" * (width + 2) for width in widths) + "+"

    def centred(text: str, width: int) -> str:
        left = (width - len(text)) // 2
        return " " * left + text + " " * (width - len(text) - left)

    head = (centred(title.upper(), width) for title, width in zip(headings, widths, strict=True))
    body = [
        [f"{name:<{widths[0]}}", *(f"{value:>{width}}" for value, width in zip(values, widths[1:], strict=True))]
        for name, *values in lines
    ]
    return [rule, f"| {' | '.join(head)} |", rule, *(f"| {' | '.join(line)} |" for line in body), rule]


def _format_go_ycsb_json(rows: Sequence[OperationStatsRow], titles: Sequence[str]) -> str:
    objects = [dict(sorted(zip(titles, format_cells(row), strict=True))) for row in rows]
    return json.dumps(objects, separators=(",", ":"), ensure_ascii=False)


def _format_json(rows: Sequence[OperationStatsRow], titles: Sequence[str]) -> str:
    """Format rows as JSON with numeric values, where go-ycsb has strings. Latencies have three decimal places."""
    objects = []
    for row in rows:
        values = (
            row.name,
            round(row.measured_duration_s, 3),
            row.stats.count,
            round(row.rate, 3),
            *(round(ns / 1000, 3) for ns in row.latencies_ns),
        )
        objects.append(dict(zip(titles, values, strict=True)))
    return json.dumps(objects, ensure_ascii=False)


def to_microseconds(ns: float) -> int:
    return int(ns / 1000 + 0.5)
