"""The records of a sweep's CSV file and data frame. Released columns keep their order, so new ones come last."""

import math
import re
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from ycsbpy.comparison.caveats import describe_changed_scenarios
from ycsbpy.comparison.rows import OVERALL_METRICS
from ycsbpy.measure.problems import worst_first
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.report.formatting.call_counts import compute_hit_ratio_and_data_rates
from ycsbpy.report.formatting.durability import describe_durability
from ycsbpy.report.sweep.comparability import find_equivalent_variants
from ycsbpy.report.sweep.tables import store_cost_of, sum_calls_and_seconds
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.report.sweep.server_comparison import ServerComparison

Record = dict[str, object]

_NUMBER_PATTERN = re.compile(r"(0|[1-9][0-9]{0,14})(\.[0-9]{0,8}[1-9])?")
_METRICS_WITH_RANGE = (THROUGHPUT_METRIC_KEY, "tpmc", "p50", "p95", "p99")


def split_into_runs(variants: Sequence[SweepVariant]) -> list[SweepVariant]:
    return [SweepVariant(variant.values, (point,)) for variant in variants for point in variant.points]


def setting_columns(rows: Sequence[SweepVariant]) -> list[Record]:
    """Return each row's varied settings. One whose values are all numbers has numbers."""
    texts = {name for row in rows for name, value in row.values.items() if not _NUMBER_PATTERN.fullmatch(value)}
    return [{name: text if name in texts else _parse_number(text) for name, text in row.values.items()} for row in rows]


def append_columns(records: Sequence[Record], added: Sequence[Record]) -> list[Record]:
    """Add columns to each record, after all columns that any record has so far."""
    empty = dict.fromkeys(name for record in records for name in record)
    return [empty | more | record for record, more in zip(records, added, strict=True)]


def build_records(variants: Sequence[SweepVariant], changes: Sequence[ServerComparison], *, runs: bool) -> list[Record]:
    """Return a record for each variant, or for each run."""
    rows = split_into_runs(variants) if runs else variants
    changes = [] if runs else [each for each in changes if each.metric != "tpmc" and not each.operation]
    reasons = find_equivalent_variants(variants) | {
        each.new_server_results.name: "the change may come from the load; use --reload always"
        for each in changes
        if each.may_come_from_load
    }
    points = [point for variant in variants for point in variant.points]
    scenario_changes = list(describe_changed_scenarios(points, variants[0].values))
    records, added = [], []
    for row, settings in zip(rows, setting_columns(rows), strict=True):
        records.append(settings | (_run_columns(row) if runs else {}) | _result_columns(row))
        more = _metric_columns(row, OVERALL_METRICS)
        more |= _change_columns([each for each in changes if each.new_server_results is row])
        if reasons or scenario_changes:
            more["warning"] = "; ".join(filter(None, [reasons.get(row.name), *scenario_changes]))
        added.append(more | {f"stores_{name}": value for name, value in store_cost_of(row).items()})
    return append_columns(records, added)


def range_columns(variant: SweepVariant) -> Record:
    """Return the lowest and the highest run's value of the main metrics, as in ``rate_min`` and ``p99_max_ms``."""
    record: Record = {}
    for name in _METRICS_WITH_RANGE:
        if values := [math.exp(run.value) for run in variant.estimates(name)]:
            record |= _value_columns(name, {"_min": min(values), "_max": max(values)})
    return record


def operation_columns(variant: SweepVariant, changes: Sequence[ServerComparison]) -> Record:
    """Return how each operation differs from the first server's, as in ``READ.p99_change`` and ``READ.p99_verdict``."""
    return _change_columns([each for each in changes if each.operation and each.new_server_results is variant])


def _parse_number(text: str) -> float:
    return int(text) if text.isdecimal() else float(text)


def _run_columns(row: SweepVariant) -> Record:
    [point] = row.points
    started = datetime.fromtimestamp(point.started_s, UTC).isoformat("T", "seconds")
    return {"report": point.file, "label": point.label, "started": started}


def _result_columns(row: SweepVariant) -> Record:
    record: Record = {"runs": len(row.points), "failed": len(row.failures)}
    record["errors"] = sum(point.errors for point in row.points)
    record |= _metric_columns(row, [name for name in row.figures if name not in OVERALL_METRICS])
    record |= {"limited_by": row.limit, "problem": "".join(map(str, worst_first(row.failures)[:1]))}
    durabilities = dict.fromkeys(describe_durability(point.server_settings) for point in row.points)
    if writes := "; ".join(filter(None, durabilities)):
        record["writes"] = writes
    flows = compute_hit_ratio_and_data_rates(*sum_calls_and_seconds(row))
    return record | {name: float(f"{value:.6g}") for name, value in flows.items()}


def _metric_columns(row: SweepVariant, names: Collection[str]) -> Record:
    record: Record = {}
    for name in (name for name in names if name in row.figures):
        metric = row.figures[name]
        values = {"": metric.value}
        if name in (THROUGHPUT_METRIC_KEY, "p99"):
            values |= {"_low": metric.low, "_high": metric.high}
        record |= _value_columns(name, values)
    return record


def _value_columns(name: str, values_by_suffix: dict[str, float]) -> Record:
    unit, size = ("", 1.0) if name == THROUGHPUT_METRIC_KEY or name in THROUGHPUT_TITLES else ("_ms", 1e6)
    return {
        f"{name}{suffix}{unit}": float(f"{value / size:.6g}") if 0 < value < math.inf else None
        for suffix, value in values_by_suffix.items()
    }


def _change_columns(changes: Sequence[ServerComparison]) -> Record:
    record: Record = {}
    for each in changes:
        record["baseline"] = each.old_server_results.values[each.varied_setting]
        if change := each.metric_change:
            for end, value in (("", change.change), ("_low", change.low), ("_high", change.high)):
                record[f"{each.metric}_change{end}"] = round(value, 4) if -1 < value < math.inf else None
        record[f"{each.metric}_verdict"] = each.verdict
    return record
