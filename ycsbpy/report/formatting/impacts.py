"""Formats what each operation or outage has cost: a table of the periods before, during and after it, and its times."""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import LOW_SHARE, MIN_DELAY_NS
from ycsbpy.measure.recovery import describe_replicas
from ycsbpy.measure.server_info import describe_probes
from ycsbpy.ops import TOTAL
from ycsbpy.report.formatting.text_table import format_text_table, format_titled_lines, wrap_text
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.impacts import Impact, Period
    from ycsbpy.measure.summary import Summary

_ROWS = {
    "rate": "ops/s",
    "p50_ns": "p50",
    "p99_ns": "p99",
    "lowest_rate": "worst second: ops/s",
    "worst_rate": "worst 10 s: ops/s",
    "worst_p99_ns": "worst 10 s: p99",
}
_ROWS_WITHOUT_CHANGE = ("longest latency", "downtime", "errors")
_TOO_NOISY = "too noisy"
_HEADINGS = {"command": "Command", "stores": "Scaling", "outage": "Outage"}
_MAX_OUTAGES_SHOWN = 5
_MIN_LASTING_DELAY_NS = 10_000_000
"""A busy machine alone can double a short latency."""
_MAX_RAMP_S = 2.0
"""The throughput is low a little longer than any downtime. Only a greater difference is worth a figure of its own."""


def impacts_to_show(summary: Summary) -> list[Impact]:
    """Return the operations and the worst outages of a phase, in the order of time."""
    outages = [one for one in summary.impacts if one.kind == "outage"]
    outages.sort(key=lambda one: -max(one.low_s, (one.during and one.during.downtime_s) or 0))
    shown = [one for one in summary.impacts if one.kind != "outage"] + outages[:_MAX_OUTAGES_SHOWN]
    return sorted(shown, key=lambda one: one.started_wall_ns)


def describe_probes_of_only_impact(summary: Summary) -> str:
    """Return what the probes have lost, if that belongs into the account of the phase's only operation or outage."""
    return describe_probes(summary.write_check) if summary.write_check and len(summary.impacts) == 1 else ""


def describe_first_recovery(summary: Summary) -> str:
    """Return the text of ``summary.recovery``. Beside the account in ``impacts``, only the replicas remain."""
    if summary.recovery is None:
        return ""
    return describe_replicas(summary.recovery) if summary.impacts else summary.recovery.text


def format_impacts(summary: Summary, *, is_brief: bool = False) -> list[str]:
    """Return a block for each operation or outage: its title, its cost in a sentence, its periods, and details.

    ``is_brief`` leaves out the rows and details that add little to the sentence.
    """
    shown, lines = impacts_to_show(summary), []
    probes = describe_probes_of_only_impact(summary)
    for impact in shown:
        rows = build_period_table(impact, summary.glance(records=True).unit, is_brief=is_brief)
        details = describe_impact(impact, has_fixed_rate=summary.target is not None, probes=probes, is_brief=is_brief)
        lines += wrap_text(f"  {format_impact_title(impact, summary.started_wall_ns)}")
        lines += [*wrap_text(f"  {describe_cost(impact)}"), ""]
        lines += format_text_table(rows, numeric_columns=range(1, len(rows[0])))
        lines += [*format_titled_lines([(f"  {title}", text) for title, text in details]), ""]
    if hidden := len(summary.impacts) - len(shown):
        lines += [f"  --report and --json have {format_count(hidden, 'smaller outage')}.", ""]
    return lines


def describe_cost(impact: Impact) -> str:
    """Say what an operation or an outage has cost. If our clients have shaped the downtime, say that first."""
    during, parts = impact.during, []
    down_s = (during and during.downtime_s) or 0.0
    if during and down_s:
        subject = "nothing" if during.down_operation == TOTAL else f"no {during.down_operation}"
        parts.append(f"{subject} succeeded for {_describe_downtime(during, down_s)}")
    if dip := _describe_dip(impact, down_s):
        parts.append(dip)
    if during and during.errors:
        parts.append(f"{format_count(during.errors, 'error')} occurred")
    if impact.before and during and during.changes.get("p99_ns", 0) > 0:
        parts.append(f"the p99 rose from {format_latency(impact.before.p99_ns)} to {format_latency(during.p99_ns)}")
    if during and during.max_ns and impact.recovered_s and not parts:
        parts.append(f"operations took up to {format_latency(during.max_ns)}")
    parts.append(_describe_recovery(impact))
    text = f"{', '.join(parts[:-1])}, and {parts[-1]}" if parts[1:] else parts[0]
    return " ".join(f"{sentence[0].upper()}{sentence[1:]}." for sentence in (impact.client_limit, text) if sentence)


def _describe_downtime(period: Period, down_s: float) -> str:
    if period.downtime_count <= 1:
        return format_seconds(down_s)
    longest = format_seconds(period.longest_downtime_s)
    return f"a total of {format_seconds(down_s)} ({period.downtime_count:,} times, at most {longest})"


def _describe_dip(impact: Impact, down_s: float) -> str:
    """Say how long and how far the throughput fell, unless the downtime says it all."""
    during, normal = impact.during, impact.before or impact.after
    is_standstill = down_s and during and during.down_operation == TOTAL
    facts = []
    if impact.low_s > (down_s and down_s + _MAX_RAMP_S):
        if during and _is_noise(during, "rate", "worst_rate", "lowest_rate"):
            return "the throughput may have dipped"
        facts.append(f"was below {LOW_SHARE:.0%} for {format_seconds(impact.low_s)}")
    is_worst_second_noise = during is not None and _is_noise(during, "lowest_rate")
    is_partial = impact.low_s and impact.has_one_rate and not (is_standstill or is_worst_second_noise)
    if is_partial and during and during.lowest_rate is not None and normal and normal.rate > during.lowest_rate:
        facts.append(f"fell to {during.lowest_rate / normal.rate:.0%} in its worst second")
    return f"the throughput {' and '.join(facts)}" if facts else ""


def _is_noise(period: Period, *metrics: str) -> bool:
    """Whether the table calls the change of one of these metrics noise, and that of none real."""
    changes = [period.changes[metric] for metric in metrics if metric in period.changes]
    return bool(changes) and not any(changes)


def format_impact_title(impact: Impact, origin_wall_ns: int) -> str:
    """Format a heading such as ``Outage at 2:10: store 4 did not respond``."""
    at_s = max(0, impact.started_wall_ns - origin_wall_ns) / NS_PER_SECOND
    return f"{_HEADINGS.get(impact.kind, impact.kind)} at {format_elapsed_hms(at_s)}: {impact.title}"


def build_period_table(impact: Impact, unit: str = "ops", *, is_brief: bool = False) -> list[list[str]]:
    """Return a header and a row for each metric. Each period has a column, and one for its change from before."""
    columns = [["", "length", *(title.replace("ops", unit) for title in _ROWS.values()), *_ROWS_WITHOUT_CHANGE]]
    for name, period in impact.periods.items():
        shown = [metric for metric in _ROWS if _has_metric(name, period, metric)]
        values = (_format_metric(period, metric) if metric in shown else "-" for metric in _ROWS)
        columns.append([name, format_elapsed_hms(round(period.seconds)), *values, *_format_extremes(period)])
        if impact.before and period.changes:
            compared = [metric for metric in shown if _has_metric("before", impact.before, metric)]
            changes = (_format_change(impact.before, period, one) if one in compared else "-" for one in _ROWS)
            columns.append(["change", "", *changes, *("" for _ in _ROWS_WITHOUT_CHANGE)])
    head, *rows = map(list, zip(*columns, strict=True))
    hidden = _routine_rows(impact) if is_brief else set()
    by_name = dict(zip(("length", *_ROWS, *_ROWS_WITHOUT_CHANGE), rows, strict=True))
    hidden |= {name for name, row in by_name.items() if row[0].startswith("worst") and set(row[1:]) == {"-"}}
    return [head, *(row for name, row in by_name.items() if name not in hidden)]


def _routine_rows(impact: Impact) -> set[str]:
    """Return the rows that show no change, or that the sentence or another row stands for."""
    changed = {metric for period in impact.periods.values() for metric, change in period.changes.items() if change}
    routine = {"length", "worst_p99_ns"} | ({"p50_ns", "lowest_rate", "worst_rate"} - changed)
    if "worst_rate" in changed and impact.before:
        routine.add("lowest_rate" if _has_metric("before", impact.before, "worst_rate") else "worst_rate")
    if not any(period and period.errors for period in (impact.before, impact.after)):
        routine.add("errors")
    return routine


def _has_metric(name: str, period: Period, metric: str) -> bool:
    """Whether a period has a figure. Of the short ones, only "during" has ten seconds, and not in older reports."""
    if metric == "lowest_rate":
        return period.lowest_rate is not None
    if metric == "worst_rate" and name == "during" and period.lowest_rate is not None:
        return True
    return not metric.startswith("worst") or round(period.seconds) >= 10


def _format_extremes(period: Period) -> tuple[str, str, str]:
    downtime = (
        "unknown" if period.downtime_s is None else format_seconds(period.downtime_s) if period.downtime_s else "0"
    )
    return _format_metric(period, "max_ns"), downtime, f"{period.errors:,}"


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


def describe_impact(
    impact: Impact, *, has_fixed_rate: bool = False, probes: str = "", is_brief: bool = False
) -> list[tuple[str, str]]:
    """Return the (title, text) pairs below the table: the servers, the end, what has moved or was lost, and notes."""
    pairs = [("Servers", impact.servers)] if impact.servers else []
    has_returned_at_once = impact.returned_s is not None and impact.returned_s < 1
    if impact.kind == "command" and not (is_brief and has_returned_at_once):
        pairs.append(("Command", _format_time("returned", impact.returned_s)))
    if impact.replicas:
        pairs.append(("Cluster", _format_time("settled", impact.settled_s)))
        pairs += [("Replicas", _describe_counts(impact.replicas)), ("Leaders", _describe_counts(impact.leaders))]
    if len(impact.requests) > 1 and (impact.replicas or not is_brief):
        pairs.append(("Requests", _describe_shares(impact.requests)))
    if probes:
        pairs.append(("Probes", probes))
    notes = list(impact.notes)
    if impact.during and not impact.during.changes:
        reason = (
            "no steady period of at least 5 s came before" if impact.has_one_rate else "the rate changes on purpose"
        )
        notes.append(f"changes are not shown, because {reason}")
    elif impact.before and impact.before.downtime_s:
        notes.append('"before" has a downtime too, so the changes can understate the cost')
    if any(_TOO_NOISY in row for row in build_period_table(impact, is_brief=is_brief)):
        notes.append(f"{_TOO_NOISY}: the steady seconds are too few, or vary too much, to tell whether it is a change")
    if impact.during and impact.during.downtime_s and not has_fixed_rate:
        notes.append("without --target, the percentiles leave out the downtime, because waiting clients send nothing")
    if has_fixed_rate and impact.replicas:
        notes.append("a fixed rate shows a cost, but no gain in capacity")
    return pairs + [("Note", note) for note in notes]


def _format_time(verb: str, seconds: float | None) -> str:
    return f"had not {verb} at the end" if seconds is None else f"{verb} after {format_seconds(seconds)}"


def _describe_recovery(impact: Impact) -> str:
    level = _describe_lower_level(impact)
    if impact.recovered_s == 0:
        return _describe_calm(impact, level)
    if impact.recovered_s is not None and level:
        return f"the disturbance ended within {format_seconds(impact.recovered_s)}, but {level}"
    if impact.recovered_s is not None:
        return f"the clients recovered within {format_seconds(impact.recovered_s)}"
    if impact.has_ended:
        is_unproven = impact.after and _is_noise(impact.after, "rate", "p50_ns", "p99_ns")
        outcome = "were not seen to recover" if is_unproven else "did not return to their earlier level"
        return f"the clients {outcome}" + (level and f": {level}")
    if _was_disturbed(impact):
        return "the clients were not seen to recover"
    return "the clients had no stall, error or dip until the measurement ended"


def _describe_lower_level(impact: Impact) -> str:
    before, after = impact.before, impact.after
    if not (before and after and impact.has_one_rate):
        return ""
    rate_before = min(before.rate, impact.normal_rate or before.rate)
    is_lower = after.rate < LOW_SHARE * rate_before
    is_slower = after.p50_ns > 2 * before.p50_ns + _MIN_LASTING_DELAY_NS
    if is_lower and not _is_noise(after, "rate"):
        return f"the throughput afterwards was {after.rate / rate_before:.0%} of that before"
    if is_slower and not _is_noise(after, "p50_ns"):
        return f"the p50 afterwards was {format_latency(after.p50_ns)} instead of {format_latency(before.p50_ns)}"
    if is_lower or is_slower:
        return f"noise may hide a {'lower throughput' if is_lower else 'higher p50'} afterwards"
    return ""


def _describe_calm(impact: Impact, lower_level: str) -> str:
    before, during = impact.before, impact.during
    if lower_level:
        return f"the clients had no stall or backlog, but {lower_level}"
    if (
        before
        and during
        and impact.has_one_rate
        and min(during.rate, during.worst_rate) < LOW_SHARE * before.worst_rate
    ):
        return "the clients had no stall or backlog, but noise may hide a dip in the throughput"
    return "the clients had no stall, backlog or dip beyond the noise"


def _was_disturbed(impact: Impact) -> bool:
    """Whether there was anything to recover from."""
    before, during = impact.before, impact.during
    if impact.kind == "outage" or impact.low_s or before is None or during is None:
        return True
    return bool(during.downtime_s or during.errors or during.max_ns > max(MIN_DELAY_NS, 3 * before.max_ns))


def _describe_shares(shares: Mapping[int, tuple[float, float]]) -> str:
    return ", ".join(
        f"store {store} {_format_share(old)} → {_format_share(new)}" for store, (old, new) in shares.items()
    )


def _format_share(share: float) -> str:
    return "<1%" if 0 < share < 0.01 else f"{share:.0%}"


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
