"""Converts the summary of a phase to JSON and back. ``measure.dataclass_json`` handles most fields generically."""

from __future__ import annotations

from dataclasses import astuple, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.properties import PROPERTY_TABLE
from ycsbpy.measure.client_cpu import client_bottleneck_of, with_client_verdict
from ycsbpy.measure.count_types import Series
from ycsbpy.measure.dataclass_json import (
    InvalidFieldError,
    dataclass_from_json,
    dataclass_to_json,
    from_json_value,
    register_types_for_json_parsing,
    to_json_value,
)
from ycsbpy.measure.facts import ConnectionBreak, facts_of, has_misses, with_facts
from ycsbpy.measure.histogram import decode_histogram_base64, encode_histogram_base64
from ycsbpy.measure.objectives import Objective, PeriodObjective, Verdict
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.recovery import Recovery
from ycsbpy.measure.summary import LatencyStats, Summary
from ycsbpy.measure.window_stats import WindowStats
from ycsbpy.measure.windows import Window, WindowLog
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy._native.recording import LatencyCounts

register_types_for_json_parsing(Recovery, Verdict, Window)

_MAX_LATENCY_SERIES = 2048
"""The maximum number of latency series (``READ``, ``READ-FAILED``, …) accepted per phase when reading a report.

This limits memory use: a few bytes of JSON can decode to a histogram of half a megabyte.
"""
_MAX_DURATION_NS = 10 * 366 * 86_400 * NS_PER_SECOND


def summary_to_json(summary: Summary, *, windows: bool = True) -> dict[str, Any]:
    """Convert a phase's summary to JSON data.

    Computed values, such as the throughput, TPS and per-stage metrics, are included for tools that read the JSON.
    """
    load, facts = summary.client_load, facts_of(summary)
    misses = facts.limits.allowed_misses if has_misses(summary) else None
    return dataclass_to_json(
        summary,
        series={name: _latency_histograms_to_json(series) for name, series in summary.series.items()},
        inner={name: _latency_histograms_to_json(series) for name, series in summary.inner.items()},
        objectives=list(map(_slo_verdict_to_json, summary.objectives)),
        client_load=None if load is None else dataclass_to_json(load, is_limit=bool(client_bottleneck_of(summary))),
        windows=to_json_value(summary.windows) if windows else [],
        throughput=summary.throughput,
        tps=summary.tps,
        qps=summary.qps,
        tpmc=summary.tpmc,
        stages=to_json_value(summary.stages),
        connection_breaks=to_json_value(facts.breaks),
        allowed_misses=None if misses is None else str(misses),
        slo_downtimes_ns=to_json_value(facts.downtimes_ns),
    )


def summary_from_json(data: Mapping[str, Any]) -> Summary:
    """Parse the output of ``summary_to_json``. Raises ``InvalidFieldError``."""
    data = from_json_value(dict, data)
    summary = dataclass_from_json(
        Summary,
        data,
        series=from_json_value(_read_all_series, data.get("series"), "series"),
        inner=from_json_value(_read_all_series, data.get("inner", {}), "inner"),
        objectives=from_json_value(_parse_slo_verdicts, data.get("objectives", []), "objectives"),
        windows=from_json_value(_parse_time_windows, data.get("windows", []), "windows"),
    )
    if breaks := from_json_value(tuple[ConnectionBreak, ...], data.get("connection_breaks", []), "connection_breaks"):
        summary = with_facts(summary, breaks=breaks)
    if downtimes := data.get("slo_downtimes_ns"):
        lengths = from_json_value(tuple[dict[str, tuple[int, ...]], ...], downtimes, "slo_downtimes_ns")
        summary = with_facts(summary, downtimes_ns=lengths)
    if stored := data.get("allowed_misses"):
        misses = from_json_value(PROPERTY_TABLE["allowmisses"].parse, stored, "allowed_misses")
        summary = with_facts(summary, limits=replace(facts_of(summary).limits, allowed_misses=misses))
    if "client_bottleneck" not in data:
        validate_summary(summary)
        summary = with_client_verdict(summary)
    if any("is_mistake" not in error for error in data.get("errors", ())):
        from ycsbpy.report.legacy import classify_errors_in_legacy_report

        return classify_errors_in_legacy_report(summary)
    return summary


def validate_summary(summary: Summary) -> None:
    """Raise ``InvalidFieldError`` if a summary has impossible values, such as a negative count."""
    possible = {
        "phase": summary.phase in ("load", "warmup", "run"),
        "started_wall_ns": 0 <= summary.started_wall_ns < 2**63,
        "elapsed_ns": 0 <= summary.elapsed_ns <= _MAX_DURATION_NS,
        "clients": summary.clients > 0,
        "batch": summary.batch > 0,
        "target": not summary.target or summary.target > 1e-18,
        "accounting": min(astuple(summary.accounting)) >= 0,
        "impacts": all(one.replicas.keys() == one.leaders.keys() for one in summary.impacts),
        "series": TOTAL in summary.series or not summary.accounting.ok or not has_latencies(summary),
    }
    for name, is_possible in possible.items():
        if not is_possible:
            raise InvalidFieldError("has an impossible value", name)


def _slo_verdict_to_json(verdict: Verdict) -> dict[str, Any]:
    period = {"period": verdict.objective.period} if isinstance(verdict.objective, PeriodObjective) else {}
    return dataclass_to_json(verdict, objective=str(verdict.objective), **period)


def _parse_slo_verdicts(data: object) -> tuple[Verdict, ...]:
    return tuple(
        dataclass_from_json(Verdict, one, objective=PeriodObjective.from_parsed(slo) if "period" in one else slo)
        for one in from_json_value(list, data)
        for slo in [Objective.parse(one["objective"])]
    )


def _parse_time_windows(data: list[Any]) -> Sequence[Window]:
    """Parse a phase's per-second time series from JSON. A long series is kept in a temporary file if possible."""
    is_schema_1 = from_json_value(list, data) and len(data[0]) == 3
    kind = WindowStats if is_schema_1 else Window

    def each() -> Iterator[Window]:
        for index, stored in enumerate(data):
            window = from_json_value(kind, stored, index)
            if not 0 <= window.start_ns <= window.end_ns <= _MAX_DURATION_NS:
                raise InvalidFieldError("has impossible times", index)
            yield window

    if kind is Window:
        log = WindowLog(each())
        if not log.problem:
            return log
    return tuple(each())


def _latency_histograms_to_json(series: Series) -> dict[str, Any]:
    return {
        name: {
            **to_json_value(LatencyStats.of(counts)),
            "sum_ns": counts.sum_ns,
            "histogram": encode_histogram_base64(counts),
        }
        for name, counts in (("service", series.service), ("response", series.response))
        if counts is not None
    }


def _read_all_series(data: dict[str, Any]) -> dict[str, Series]:
    if len(from_json_value(dict, data)) > _MAX_LATENCY_SERIES:
        raise InvalidFieldError(f"are too many; the limit is {_MAX_LATENCY_SERIES:,}")
    return {
        from_json_value(str, name): from_json_value(_parse_latency_series, series, name)
        for name, series in data.items()
    }


def _parse_latency_series(data: Mapping[str, Any]) -> Series:
    response = from_json_value(_parse_histogram, data["response"], "response") if "response" in data else None
    return Series(from_json_value(_parse_histogram, data["service"], "service"), response)


def _parse_histogram(data: Mapping[str, Any]) -> LatencyCounts:
    exact = {name: from_json_value(int, data[name], name) for name in ("sum_ns", "min_ns", "max_ns")}
    return decode_histogram_base64(from_json_value(str, data["histogram"], "histogram"), **exact)
