"""Formats what the work cost the server: its counts, and the CPU time and disk writes of TiKV's stores."""

from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.measure.cost import COUNTS
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.store_info import CPU_PER_OPERATION, DATA_GROWTH, DISK_WRITE_RATE, WRITE_AMPLIFICATION
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.cost import CallCost
    from ycsbpy.measure.summary import Summary

_PHRASES = {
    CPU_PER_OPERATION: "{value} of CPU time per {unit}",
    DISK_WRITE_RATE: "{value} written to disk",
    WRITE_AMPLIFICATION: "write amplification {value}",
    DATA_GROWTH: "data growth {value}",
}
_COLUMN_TITLES = {
    CPU_PER_OPERATION: "CPU per {unit}",
    DISK_WRITE_RATE: "disk writes",
    WRITE_AMPLIFICATION: "write amp.",
    DATA_GROWTH: "data growth",
}
_MIN_SHOWN_MB_PER_S = 0.1
"""Stores write a little even while they only serve reads."""


def describe_cost(summary: Summary) -> list[tuple[str, str]]:
    """Return the (title, text) line of a result; none without counts."""
    cost = summary.cost
    if cost is None or not cost.operation.counts:
        return []
    text = f"{format_counts(cost.operation)} for each {'record' if summary.batch > 1 else 'operation'}"
    return [("Cost", "; ".join(filter(None, [text, cost.operation.doubt, cost.hint])))]


def format_counts(cost: CallCost) -> str:
    """Format the counts of one call: ``4.1 pages, 0 log records``."""
    return ", ".join(f"{format_rate(cost.counts[name])} {COUNTS[name].title}" for name in COUNTS if name in cost.counts)


def describe_store_cost(summary: Summary) -> list[tuple[str, str]]:
    """Return the (title, text) line of a result; none without figures."""
    texts = {name: _format_figure(name, value) for name, value in _worth_showing(summary.store_cost).items()}
    unit = _unit(summary.batch) if has_latencies(summary) else "record"
    return [("Store cost", _join_phrases(texts, unit))] if texts else []


def describe_store_cost_change(old: Mapping[str, float], new: Mapping[str, float], batch: int) -> str:
    """Describe the figures that both sides of a comparison have; empty if there are none."""
    shown = _worth_showing(old) | _worth_showing(new)
    texts = {
        name: f"{_format_figure(name, old[name])} → {_format_figure(name, new[name])}"
        for name in shown
        if name in old and name in new
    }
    return f"the stores' cost: {_join_phrases(texts, _unit(batch))}" if texts else ""


def store_cost_table(rows: Sequence[tuple[str, Mapping[str, float]]], batch: int) -> list[list[str]]:
    """Return the header and the rows of a table for (name, cost) pairs; empty without figures."""
    names = [name for name in _COLUMN_TITLES if any(name in _worth_showing(cost) for _, cost in rows)]
    if not names:
        return []
    table = [["stores' cost", *(_COLUMN_TITLES[name].format(unit=_unit(batch)) for name in names)]]
    for label, cost in rows:
        table.append([label, *(_format_figure(name, cost[name]) if name in cost else "-" for name in names)])
    return table


def mean_store_cost(costs: Sequence[Mapping[str, float]]) -> dict[str, float]:
    """Return the mean of each figure that all the runs have."""
    shared = [name for name in _PHRASES if costs and all(name in cost for cost in costs)]
    return {name: float(f"{fmean(cost[name] for cost in costs):.4g}") for name in shared}


def _worth_showing(cost: Mapping[str, float]) -> dict[str, float]:
    known = {name: cost[name] for name in _PHRASES if name in cost}
    return {name: value for name, value in known.items() if name != DISK_WRITE_RATE or value >= _MIN_SHOWN_MB_PER_S}


def _join_phrases(texts: Mapping[str, str], unit: str) -> str:
    phrases = (phrase.format(value=texts[name], unit=unit) for name, phrase in _PHRASES.items() if name in texts)
    return ", ".join(phrases)


def _unit(batch: int) -> str:
    return "record" if batch > 1 else "operation"


def _format_figure(name: str, value: float) -> str:
    if name == CPU_PER_OPERATION:
        return format_latency(value)
    if name == DISK_WRITE_RATE:
        return f"{format_rate(round(value, 1))} MB/s"
    if name == WRITE_AMPLIFICATION:
        return f"{value:.1f}"
    return f"{value / 1e9:,.1f} GB" if abs(value) >= 1e9 else f"{round(value / 1e6):,} MB"
