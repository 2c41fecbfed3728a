"""Finds the outages of a finished phase, and adds the cost of each outage and operation to its summary."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import compress, count
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import FEW_CLIENTS, SLOW_STORES_RULE_ID, UNEXPLAINED_TIME_RULE_ID, Finding
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.period_metrics import measure_impacts
from ycsbpy.measure.stalls import find_stalls
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.summary import Summary

__all__ = ["with_impacts"]

_MAX_OUTAGES = 100
_MIN_FAILED_SHARE = 0.1
_SAME_OUTAGE_NS = 2 * NS_PER_SECOND
_RULE_ID = "disruption"
_RULES_THAT_ASSUME_A_STEADY_RUN = (
    *(FEW_CLIENTS, SLOW_STORES_RULE_ID, UNEXPLAINED_TIME_RULE_ID, "slow_store", "slow_statement", "slow_timestamps"),
    *("full_host", "full_pool", "full_tidb", "other_programs", "one_stream", "uneven_leaders", "hot_region"),
)
"""These findings spread the whole run's latency over a standing cause, so they are wrong if a disruption made it."""


@dataclass(order=True, slots=True)
class _Outage:
    start_ns: int
    end_ns: int
    symptom: str
    stores: set[int] = field(default_factory=set)


def with_impacts(summary: Summary, events: Sequence[ClusterEvent], *, has_conflicts: bool) -> Summary:
    """Return the summary with figures for its outages and its changes of stores, and name them in its diagnosis.

    A run with commands already has its figures, which include the outages that the commands have caused.
    """
    if not summary.windows or not summary.windows[0].has_histograms:
        return summary
    if not any(impact.kind == "command" for impact in summary.impacts):
        operations = [(impact, 0.0) for impact in summary.impacts if impact.kind == "stores"]
        outages = _find_outages(summary, events, has_conflicts=has_conflicts)
        notes = (f"only the {_MAX_OUTAGES} longest of {len(outages):,} outages have figures",)
        for outage in sorted(outages, key=lambda one: one.start_ns - one.end_ns)[:_MAX_OUTAGES]:
            start_ns = summary.started_wall_ns + outage.start_ns
            title = _describe_outage(outage, start_ns, events)
            impact = Impact("outage", title, start_ns, notes=notes if len(outages) > _MAX_OUTAGES else ())
            operations.append((impact, max(0, outage.end_ns - outage.start_ns - 1000) / NS_PER_SECOND))
        if not operations:
            return summary
        summary = replace(summary, impacts=measure_impacts(summary, operations))
    return _with_finding(summary)


def _find_outages(summary: Summary, events: Sequence[ClusterEvent], *, has_conflicts: bool) -> list[_Outage]:
    """Join the signs of outages that are close in time. Stores that fail one after the other stay apart."""
    outages: list[_Outage] = []
    for sign in sorted(_signs_of_outages(summary, events, has_conflicts=has_conflicts)):
        last = outages[-1] if outages else None
        is_other_store = last and last.stores and sign.stores - last.stores
        if last and sign.start_ns <= last.end_ns + (0 if is_other_store else _SAME_OUTAGE_NS):
            last.end_ns, last.stores = max(last.end_ns, sign.end_ns), last.stores | sign.stores
        else:
            outages.append(sign)
    return [outage for outage in outages if 0 < outage.start_ns < summary.elapsed_ns]


def _signs_of_outages(summary: Summary, events: Sequence[ClusterEvent], *, has_conflicts: bool) -> Iterator[_Outage]:
    index, back_ns = get_time_series_cache(summary.windows), {}
    for event in sorted(events, key=lambda event: -event.wall_ns):
        at_ns = event.wall_ns - summary.started_wall_ns
        if event.kind == "back":
            back_ns[event.store_id] = at_ns
        elif event.kind == "lost":
            yield _Outage(at_ns, back_ns.get(event.store_id, at_ns), "", {event.store_id})
    for stall in find_stalls(summary):  # its last responses were in the second before
        yield _Outage(stall.start_ns - NS_PER_SECOND // 2, stall.end_ns, "no responses")
    for number in compress(count(), index.failures):
        if number < index.whole_window_count and (
            not index.has_responses[number]
            or (not has_conflicts and index.failures[number] > max(1, _MIN_FAILED_SHARE * index.successes[number]))
        ):
            yield _Outage(index.starts_ns[number], index.ends_ns[number], "operations failed")


def _describe_outage(outage: _Outage, start_wall_ns: int, events: Sequence[ClusterEvent]) -> str:
    span = range(start_wall_ns - _SAME_OUTAGE_NS, start_wall_ns + outage.end_ns - outage.start_ns)
    if faults := [event.text for event in events if event.kind == "fault" and event.wall_ns in span]:
        return "; ".join(faults)
    return ", ".join(f"store {store} did not respond" for store in sorted(outage.stores)) or outage.symptom


def _with_finding(summary: Summary) -> Summary:
    """Name the disruptions under "Why" if they explain a quarter of the mean latency, or have doubled the p99."""
    whole, until_s = summary.glance(records=True), 0.0
    causes = [
        (impact, impact.before, impact.during)
        for impact in summary.impacts
        if impact.before and impact.during and (impact.low_s or impact.during.changes.get("p99_ns", 0) > 0)
    ]
    if summary.diagnosis is None or not causes or not whole.mean_ns or not whole.count:
        return summary
    costs_ns, outer = list[float](), 0
    for number, (_, before, during) in enumerate(causes):
        costs_ns.append((during.mean_ns - before.mean_ns) * during.rate * during.seconds / whole.count)
        if during.start_s >= until_s:
            outer, until_s = number, during.end_s
        else:  # an operation is not blamed for an outage within it
            costs_ns[outer] -= costs_ns[-1]
    impact, before, during = causes[costs_ns.index(max(costs_ns))]
    added_ns = sum(costs_ns)
    share = min(1.0, added_ns / whole.mean_ns)
    if share < 1 / 4 and not (share > 0 and 2 * before.p99_ns < whole.p99_ns <= during.p99_ns):
        return summary
    others = f" and {format_count(len(causes) - 1, 'other')}" if causes[1:] else ""
    evidence = (
        f'"{printable(impact.title, 60)}" at {format_elapsed_hms(during.start_s)}'
        f"{others} caused {share:.0%} of the mean "
        f"latency; the p99 went from {format_latency(before.p99_ns)} to {format_latency(during.p99_ns)}"
    )
    title = "Outage" if impact.kind == "outage" else "Operation"
    finding = Finding(_RULE_ID, title, evidence, 'The column "before" has the undisturbed figures', added_ns)
    outdated = (_RULE_ID, *(_RULES_THAT_ASSUME_A_STEADY_RUN if share > 1 / 2 else ()))
    findings = (finding, *(one for one in summary.findings if one.rule not in outdated))
    return replace(summary, diagnosis=replace(summary.diagnosis, findings=findings[:3]))
