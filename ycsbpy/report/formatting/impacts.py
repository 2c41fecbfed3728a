"""Formats what each operation or outage has cost: a table of the periods before, during and after it, and its times."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.disturbance import LOW_SHARE
from ycsbpy.report.formatting.text_table import format_text_table, format_titled_lines, wrap_text
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.impacts import Impact, Period
    from ycsbpy.measure.summary import Summary

__all__ = ["build_period_table", "describe_impact", "format_impact_title", "format_impacts"]

_ROWS = {
    "rate": "ops/s",
    "p50_ns": "p50",
    "p99_ns": "p99",
    "worst_rate": "worst 10 s: ops/s",
    "worst_p99_ns": "worst 10 s: p99",
}
_TOO_NOISY = "too noisy"
_HEADINGS = {"command": "Command", "stores": "Scaling", "outage": "Outage"}
_MAX_OUTAGES_SHOWN = 5


def format_impacts(summary: Summary) -> list[str]:
    """Return the text for a terminal. Of many outages, only the worst are shown."""
    outages = sorted((one for one in summary.impacts if one.kind == "outage"), key=lambda one: -one.low_s)
    hidden, lines = outages[_MAX_OUTAGES_SHOWN:], []
    for impact in summary.impacts:
        if impact not in hidden:
            rows = build_period_table(impact, summary.glance(records=True).unit)
            details = describe_impact(impact, has_fixed_rate=summary.target is not None)
            lines += wrap_text(f"  {format_impact_title(impact, summary.started_wall_ns)}")
            lines += format_text_table(rows, numeric_columns=range(1, len(rows[0])))
            lines += [*format_titled_lines([(f"  {title}", text) for title, text in details]), ""]
    return (
        [*lines, f"  --report and --json have {format_count(len(hidden), 'smaller outage')}.", ""] if hidden else lines
    )


def format_impact_title(impact: Impact, origin_wall_ns: int) -> str:
    """Format a heading such as ``Outage at 2:10: store 4 did not respond``."""
    at_s = max(0, impact.started_wall_ns - origin_wall_ns) / NS_PER_SECOND
    return f"{_HEADINGS.get(impact.kind, impact.kind)} at {format_elapsed_hms(at_s)}: {impact.title}"


def build_period_table(impact: Impact, unit: str = "ops") -> list[list[str]]:
    """Return a header and a row for each metric. Each period has a column, and one for its change from before."""
    columns = [["", "length", *(title.replace("ops", unit) for title in _ROWS.values()), "errors"]]
    for name, period in impact.periods.items():
        values = (_format_metric(period, metric) for metric in _ROWS)
        columns.append([name, format_elapsed_hms(round(period.seconds)), *values, f"{period.errors:,}"])
        if impact.before and period.changes:
            columns.append(["change", "", *(_format_change(impact.before, period, metric) for metric in _ROWS), ""])
    return [list(row) for row in zip(*columns, strict=True)]


def _format_metric(period: Period, metric: str) -> str:
    value = getattr(period, metric)
    return format_rate(value) if metric.endswith("rate") else format_latency(value) if value else "-"


def _format_change(before: Period, period: Period, metric: str) -> str:
    if (change := period.changes.get(metric)) is None:
        return "-"
    if not change:  # a large difference that the noise hides must not read as no difference
        low, high = sorted(getattr(one, metric) for one in (before, period))
        return _TOO_NOISY if low < high * (LOW_SHARE if metric.endswith("rate") else 2 / 3) else "within noise"
    return f"{change + 1:,.0f} times" if change >= 9 else f"{change:+.0%}"


def describe_impact(impact: Impact, *, has_fixed_rate: bool = False) -> list[tuple[str, str]]:
    """Return the (title, text) pairs below the table: the three times, what has moved, and notes."""
    pairs = []
    if impact.kind == "command":
        pairs.append(("Command", _format_time("returned", impact.returned_s)))
    if impact.replicas:
        pairs.append(("Cluster", _format_time("settled", impact.settled_s)))
    pairs.append(("Clients", _describe_clients(impact)))
    if impact.replicas:
        pairs += [("Replicas", _describe_counts(impact.replicas)), ("Leaders", _describe_counts(impact.leaders))]
    notes = list(impact.notes)
    if impact.during and not impact.during.changes:
        notes.append("changes are not shown, because no steady period of at least 5 s came before")
    if any(_TOO_NOISY in row for row in build_period_table(impact)):
        notes.append(f"{_TOO_NOISY}: the steady seconds are too few, or vary too much, to tell whether it is a change")
    if has_fixed_rate and impact.replicas:
        notes.append("a fixed rate shows a cost, but no gain in capacity")
    return pairs + [("Note", note) for note in notes]


def _format_time(verb: str, seconds: float | None) -> str:
    return f"had not {verb} at the end" if seconds is None else f"{verb} after {format_seconds(seconds)}"


def _describe_clients(impact: Impact) -> str:
    if impact.recovered_s is None:
        text = "did not return to their earlier level" if impact.has_ended else "were not seen to recover"
    elif impact.recovered_s:
        text = f"recovered within {format_seconds(impact.recovered_s)}"
    else:
        text = "had no stall, backlog or dip beyond the noise"
    low = f"; the throughput was below {LOW_SHARE:.0%} for {format_seconds(impact.low_s)}"
    return text + low if impact.low_s else text


def _describe_counts(counts: Mapping[int, tuple[int, int]]) -> str:
    """Say which stores gave and received replicas or leaders, on balance."""
    old, new = map(sum, zip(*counts.values(), strict=True))
    fewer, more = ("gave", "received") if old == new else ("lost", "gained")  # splits and merges count too
    parts = [
        f"store {store} {fewer if after < before else more} {abs(after - before):,} (now {after:,})"
        for store, (before, after) in sorted(counts.items(), key=lambda item: item[1][1] - item[1][0])
        if after != before
    ]
    total = "" if old == new else f"; the total went from {old:,} to {new:,}"
    return (", ".join(parts) or "each store has as many as before") + total
