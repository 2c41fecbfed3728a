"""The tables of a sweep's variants, as rows of text that begin with the header."""

import math
from collections import Counter
from typing import TYPE_CHECKING

from ycsbpy.comparison.rows import OVERALL_METRICS
from ycsbpy.comparison.statement_changes import DatabaseCallTotals
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.formatting.call_counts import format_hit_ratio_and_data_rates
from ycsbpy.report.formatting.store_cost import mean_store_cost, store_cost_table
from ycsbpy.report.sweep.variants import format_metric, rate_unit
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.report.sweep.variants import SweepVariant


def variant_table(rows: Sequence[SweepVariant], metrics: Sequence[str]) -> list[list[str]]:
    """Return the varied settings, the runs, the throughput with its interval, ``metrics``, and the bottleneck."""
    measured = [point for row in rows for point in row.points if point.figures]
    rate = "capacity" if measured and all(point.capacity for point in measured) else f"{rate_unit(rows)}/s"
    titles = (THROUGHPUT_TITLES.get(name, name) for name in metrics)
    table = [[*(rows[0].values or [""]), "runs", rate, "95% interval", *titles, "limited by"]]
    for row in rows:
        runs = f"{len(row.points)}/{len(row.points) + row.missing}" if row.missing else str(len(row.points))
        throughput, *others = _format_metrics(row, [THROUGHPUT_METRIC_KEY, *metrics])
        settings = row.values.values() or [row.name]
        table.append([*settings, runs, throughput, _format_interval(row), *others, _describe_state(row)])
    return table


def narrow_variant_table(rows: Sequence[SweepVariant]) -> list[list[str]]:
    """Return that table for a terminal: with p50 and p99, and with all settings in one column."""
    count = count_setting_columns(rows)
    table = [[", ".join(cells[:count]), *cells[count:]] for cells in variant_table(rows, ("p50", "p99"))]
    table[0][3] = ""  # the title of the interval would be wider than its column
    return table


def count_setting_columns(rows: Sequence[SweepVariant]) -> int:
    return max(1, len(rows[0].values))


def measured_metrics(rows: Sequence[SweepVariant], names: Sequence[str]) -> list[str]:
    """Return those of the metrics that any row has."""
    return [name for name in names if any(name in row.figures for row in rows)]


def overall_metrics_table(rows: Sequence[SweepVariant]) -> list[list[str]]:
    """Return a table with TPS, QPS, tpmC, mean and p95; empty if nothing was measured."""
    names = measured_metrics(rows, OVERALL_METRICS)
    head = [", ".join(rows[0].values), *(THROUGHPUT_TITLES.get(name, name) for name in names)]
    return [head, *([_label(row), *_format_metrics(row, names)] for row in rows)] if names else []


def store_costs_table(rows: Sequence[SweepVariant]) -> list[list[str]]:
    """Return a table with what each variant cost the TiKV stores; empty without figures."""
    batch = max((point.work.batch_size for row in rows for point in row.points), default=1)
    return store_cost_table([(_label(row), store_cost_of(row)) for row in rows], batch)


def store_cost_of(row: SweepVariant) -> dict[str, float]:
    return mean_store_cost([point.store_cost for point in row.points if point.figures])


def list_hit_ratios_and_data_rates(rows: Sequence[SweepVariant]) -> list[tuple[str, str]]:
    """Return the name of each variant of a scenario, with a text such as ``hit ratio 93.1%, 12.5 MB/s read``."""
    return [(row.name, text) for row in rows if (text := format_hit_ratio_and_data_rates(*sum_calls_and_seconds(row)))]


def sum_calls_and_seconds(row: SweepVariant) -> tuple[CallCounts, float]:
    seconds = sum(point.duration_s for point in row.points if point.figures)
    return DatabaseCallTotals.from_runs("", row.points).call_counts, seconds


def summarize_bottlenecks(rows: Sequence[SweepVariant]) -> str:
    """Format a line that lists each bottleneck and how many variants it limited; empty without measurements."""
    counts = Counter(row.limit for row in rows if row.limit)
    text = "; ".join(f"{limit} ({format_count(count, 'variant')})" for limit, count in counts.most_common())
    return text and f"Limited by: {text}"


def _label(row: SweepVariant) -> str:
    return ", ".join(row.values.values()) or row.name


def _format_metrics(row: SweepVariant, names: Sequence[str]) -> list[str]:
    return [format_metric(name, row.figures[name].value) if name in row.figures else "-" for name in names]


def _format_interval(row: SweepVariant) -> str:
    if not row.figures:
        return ""
    rate = row.figures[THROUGHPUT_METRIC_KEY]
    half = (rate.high - rate.low) / 2 / rate.value
    if rate.low and math.isinf(half):
        return "or more"
    return f"±{max(half, 0.01):.0%}" if half < 1 else "±?"


def _describe_state(row: SweepVariant) -> str:
    if failed := len(row.failures):
        return "failed" if failed == len(row.points) else f"{failed} failed"
    return row.limit if row.figures else row.limit or "not run"
