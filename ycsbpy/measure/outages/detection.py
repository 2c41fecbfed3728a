"""Finds the outages of a finished phase, and adds the cost of each outage and operation to its summary."""

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.impacts import MIN_DELAY_NS, Impact
from ycsbpy.measure.outages.disturbance import CALM_S, NormalLevel, find_outages
from ycsbpy.measure.outages.period_metrics import has_one_rate, measure_impacts, windows_of_period
from ycsbpy.measure.outages.stalls import find_stalls, has_slow_scenario_code
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.summary import Summary

_MAX_OUTAGES = 100
_SAME_OUTAGE_NS = 2 * NS_PER_SECOND


@dataclass(order=True, slots=True)
class _Outage:
    start_ns: int
    end_ns: int
    symptom: str
    stores: set[int] = field(default_factory=set)


def with_impacts(summary: Summary, events: Sequence[ClusterEvent], *, has_conflicts: bool) -> Summary:
    """Return the summary with figures for its outages and its changes of stores.

    A run with commands already has their figures, which include the outages that the commands have caused.
    """
    if not summary.windows or not summary.windows[0].has_histograms:
        return summary
    commands = [(impact, 0.0) for impact in summary.impacts if impact.kind == "command"]
    signs = _signs_of_outages(summary, events, has_conflicts=has_conflicts)
    if commands:
        signs = [one for one in signs if not _is_accounted_for(one, summary.impacts)]
        signs = _without_usual_pauses(summary, signs, commands[0][0])
    operations = _as_operations(summary, _join_outages(summary, signs), events)
    if not commands:
        changes = [(impact, 0.0) for impact in summary.impacts if impact.kind == "stores"]
        impacts = measure_impacts(summary, [*changes, *operations])
    elif operations:
        starts = {impact.started_wall_ns for impact, _ in operations}
        measured = measure_impacts(summary, [*commands, *operations])
        impacts = (*summary.impacts, *(one for one in measured if one.started_wall_ns in starts))
    else:
        impacts = summary.impacts
    return replace(summary, impacts=impacts)


def _is_accounted_for(outage: _Outage, impacts: Sequence[Impact]) -> bool:
    start_s, end_s = outage.start_ns / NS_PER_SECOND, outage.end_ns / NS_PER_SECOND
    return any(one.during and one.during.start_s <= end_s and start_s <= one.during.end_s for one in impacts)


def _without_usual_pauses(summary: Summary, signs: list[_Outage], command: Impact) -> list[_Outage]:
    """Leave out the pauses that are usual for the steady period before a command. Its periods show their downtime."""
    if command.before is None or not signs:
        return signs
    index = get_time_series_cache(summary.windows)
    normal = NormalLevel(index, windows_of_period(index, command.before))
    usual = normal.find_usual_pauses(range(index.sending_window_count))
    return [one for one in signs if one.stores or not usual.issuperset(index.windows_between(one.start_ns, one.end_ns))]


def _as_operations(
    summary: Summary, outages: Sequence[_Outage], events: Sequence[ClusterEvent]
) -> list[tuple[Impact, float]]:
    """Return the longest outages in the form that ``measure_impacts`` takes."""
    operations = []
    notes = (f"only the {_MAX_OUTAGES} longest of {len(outages):,} outages have figures",)
    for outage in sorted(outages, key=lambda one: one.start_ns - one.end_ns)[:_MAX_OUTAGES]:
        start_ns = summary.started_wall_ns + outage.start_ns
        title = _describe_outage(outage, start_ns, events)
        impact = Impact("outage", title, start_ns, notes=notes if len(outages) > _MAX_OUTAGES else ())
        operations.append((impact, max(0, outage.end_ns - outage.start_ns - 1000) / NS_PER_SECOND))
    return operations


def _join_outages(summary: Summary, signs: Sequence[_Outage]) -> list[_Outage]:
    """Join the signs of outages that are close in time. Stores that fail one after the other stay apart."""
    index = get_time_series_cache(summary.windows)
    last_start_ns = min(summary.elapsed_ns, index.ends_ns[index.sending_window_count - 1])

    def has_begun_in_run(outage: _Outage) -> bool:
        """In the first second, something must have worked, and the trouble must end. Otherwise it was always so."""
        is_early = outage.start_ns == 0 and index.has_responses[0] and outage.end_ns < last_start_ns - _SAME_OUTAGE_NS
        return bool(is_early) or 0 < outage.start_ns < last_start_ns

    def is_part_of(sign: _Outage, outage: _Outage) -> bool:
        if outage.stores and sign.stores - outage.stores:
            return sign.start_ns <= outage.end_ns
        if not has_begun_in_run(outage):  # it is left out, and must not take a real outage with it
            return sign.start_ns <= outage.end_ns + _SAME_OUTAGE_NS
        return sign.start_ns <= outage.end_ns + CALM_S * NS_PER_SECOND

    outages: list[_Outage] = []
    for sign in sorted(signs):
        if outages and is_part_of(sign, outages[-1]):
            outages[-1].end_ns = max(outages[-1].end_ns, sign.end_ns)
            outages[-1].stores |= sign.stores
        else:
            outages.append(sign)
    return list(filter(has_begun_in_run, outages))


def _signs_of_outages(summary: Summary, events: Sequence[ClusterEvent], *, has_conflicts: bool) -> list[_Outage]:
    lost, back_ns = [], {}
    for event in sorted(events, key=lambda event: -event.wall_ns):
        at_ns = event.wall_ns - summary.started_wall_ns
        if event.kind == "back":
            back_ns[event.store_id] = at_ns
        elif event.kind == "lost":
            lost.append(_Outage(at_ns, back_ns.get(event.store_id, at_ns), "", {event.store_id}))
    is_client_slow = has_observed(summary, ProblemKind.DELAYED_BY_PYTHON) or any(
        has_slow_scenario_code(summary, name) for name in summary.calls
    )
    index = get_time_series_cache(summary.windows)
    found = find_outages(
        index, has_one_rate=has_one_rate(summary), counts_errors=not has_conflicts, counts_delays=not is_client_slow
    )
    last_ns = index.ends_ns[index.sending_window_count - 1] - MIN_DELAY_NS  # later, it only waits for stragglers
    stalls = [(one.start_ns, one.end_ns, "no responses") for one in find_stalls(summary) if one.start_ns < last_ns]
    signs = [_Outage(*each) for each in (*found, *stalls)]
    for sign in signs:
        sign.stores.update(*(one.stores for one in lost if abs(one.start_ns - sign.start_ns) < _SAME_OUTAGE_NS))
    return [*lost, *signs]


def _describe_outage(outage: _Outage, start_wall_ns: int, events: Sequence[ClusterEvent]) -> str:
    span = range(start_wall_ns - _SAME_OUTAGE_NS, start_wall_ns + outage.end_ns - outage.start_ns)
    if faults := [event.text for event in events if event.kind == "fault" and event.wall_ns in span]:
        return "; ".join(faults)
    return ", ".join(f"store {store} did not respond" for store in sorted(outage.stores)) or outage.symptom
