"""Brings a phase's warnings and its diagnosis into line with the measured cost of its operations and outages."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import (
    FEW_CLIENTS,
    SERVER_RESTARTED_RULE_ID,
    SLOW_STORES_RULE_ID,
    UNEXPLAINED_TIME_RULE_ID,
    Finding,
)
from ycsbpy.measure.impacts import RESTART_NOTE
from ycsbpy.measure.objectives import PeriodObjective
from ycsbpy.measure.problems import ProblemKind, make_problem, worst_first
from ycsbpy.measure.stalls import has_only_paused, stall_warning
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary

__all__ = ["with_consequences"]

_RULE_ID = "disruption"
_RULES_THAT_ASSUME_A_STEADY_RUN = (
    *(FEW_CLIENTS, SLOW_STORES_RULE_ID, UNEXPLAINED_TIME_RULE_ID, "slow_store", "slow_statement", "slow_timestamps"),
    *("full_host", "full_pool", "full_tidb", "other_programs", "one_stream", "uneven_leaders", "hot_region"),
)
"""These findings spread the whole run's latency over a standing cause, so they are wrong if a disruption made it."""
_SYMPTOMS_OF_AN_OUTAGE = (
    *(ProblemKind.NO_ANSWERS, ProblemKind.SERVER_RESTARTED, ProblemKind.STORE_UNREACHABLE),
    *(ProblemKind.CONNECTIONS_LOST, ProblemKind.CONNECTIONS_RENEWED),
)


def with_consequences(summary: Summary, events: Sequence[ClusterEvent]) -> Summary:
    """Return the summary with the warnings and the finding that follow from its ``impacts``."""
    warnings = [*_stall_omitted_warning(summary), *_idle_store_warnings(summary, events)]
    problems = summary.problems
    if (old := stall_warning(replace(summary, impacts=()))) and (new := stall_warning(summary)):
        problems = tuple(replace(one, text=one.text.replace(old.text, new.text)) for one in problems)
    summary = _without_expected_warnings(replace(summary, problems=worst_first([*problems, *warnings])))
    if summary.diagnosis is None or (found := _disruption_finding(summary)) is None:
        return summary
    finding, share = found
    outdated = (_RULE_ID, *(_RULES_THAT_ASSUME_A_STEADY_RUN if share > 1 / 2 else ()))
    findings = (finding, *(one for one in summary.findings if one.rule not in outdated))
    return replace(summary, diagnosis=replace(summary.diagnosis, findings=findings[:3]))


def _without_expected_warnings(summary: Summary) -> Summary:
    """Remove the warnings about an outage if the user's commands have caused all that there were."""
    if any(one.kind != "command" for one in summary.impacts) or all(one.recovered_s == 0 for one in summary.impacts):
        return summary
    problems = tuple(one for one in summary.problems if one.exit_code or one.kind not in _SYMPTOMS_OF_AN_OUTAGE)
    signs_of_pause = {ProblemKind.NO_ANSWERS, *([ProblemKind.CONNECTIONS_LOST] if has_only_paused(summary) else ())}
    has_restarted = any(one.kind not in signs_of_pause for one in summary.problems if one not in problems)
    impacts = list(summary.impacts)
    if has_restarted:
        number = impacts.index(max(impacts, key=lambda one: one.during.errors if one.during else 0))
        impacts[number] = replace(impacts[number], notes=(*impacts[number].notes, RESTART_NOTE))
    findings = tuple(one for one in summary.findings if one.rule != SERVER_RESTARTED_RULE_ID)
    diagnosis = summary.diagnosis and replace(summary.diagnosis, findings=findings)
    return replace(summary, impacts=tuple(impacts), problems=problems, diagnosis=diagnosis)


def _stall_omitted_warning(summary: Summary) -> Iterator[Problem]:
    """Warn if a closed loop stood still and yet met an SLO on its latencies, which suffer from coordinated omission."""
    met = [verdict.objective for verdict in summary.objectives if verdict.met]
    for slo in met if summary.target is None else ():
        if isinstance(slo, PeriodObjective) and (slo.figure == "mean" or slo.figure.startswith("p")):
            periods = (impact.periods.get(slo.period) for impact in summary.impacts if impact.kind == "command")
            if any(period and period.downtime_s for period in periods):
                text = f"{slo.name} leaves out the downtime, because waiting clients send nothing; add --target"
                yield make_problem(ProblemKind.STALL_OMITTED, text)
                return


def _idle_store_warnings(summary: Summary, events: Sequence[ClusterEvent]) -> Iterator[Problem]:
    """Warn about each store that joined, left or failed without serving a request, which costs nothing."""
    for impact in summary.impacts:
        if not impact.requests or impact.during is None:
            continue
        start_ns, end_ns = (round(at * NS_PER_SECOND) for at in (impact.during.start_s, impact.during.end_s))
        span = range(summary.started_wall_ns + start_ns, summary.started_wall_ns + end_ns)
        changes = {event.store_id: "failed" for event in events if event.kind == "lost" and event.wall_ns in span}
        changes |= {store: "left" for store, (old, new) in impact.replicas.items() if old and not new}
        changes |= {store: "joined" for store, (old, new) in impact.replicas.items() if new and not old}
        for store, verb in sorted(changes.items()):
            before, after = impact.requests.get(store, (0.0, 0.0))
            if not (after if verb == "joined" else before):
                text = (
                    f"store {store} {verb}, but served no request {'after' if verb == 'joined' else 'before'} that, so "
                    "the figures do not show what this costs; use more Regions (load --pre-split)"
                )
                yield make_problem(ProblemKind.NOT_AFFECTED, text)


def _disruption_finding(summary: Summary) -> tuple[Finding, float] | None:
    """Name the disruptions if they explain a quarter of the run or of its mean latency, or have doubled the p99.

    Also return the share that they explain.
    """
    whole = summary.glance(records=True)
    costs_ns = _added_latency_by_impact(summary)
    if not costs_ns or not whole.mean_ns:
        return None
    impact = max(costs_ns, key=lambda pair: pair[1])[0]
    assert impact.before
    assert impact.during
    added_ns = sum(ns for _, ns in costs_ns)
    share = min(1.0, added_ns / whole.mean_ns)
    down_s = sum(one.during.downtime_s or 0 for one, _ in costs_ns if one.during)
    p99s = f"the p99 went from {format_latency(impact.before.p99_ns)} to {format_latency(impact.during.p99_ns)}"
    if down_s >= max(share, 1 / 4) * summary.seconds:
        share, effect = down_s / summary.seconds, f"a downtime of {format_seconds(down_s)}"
    elif share >= 1 / 4 or (share > 0 and 2 * impact.before.p99_ns < whole.p99_ns <= impact.during.p99_ns):
        effect = f"{share:.0%} of the mean latency; {p99s}"
    else:
        return None
    others = f" and {format_count(len(costs_ns) - 1, 'other')}" if costs_ns[1:] else ""
    evidence = f'"{printable(impact.title, 60)}" at {format_elapsed_hms(impact.during.start_s)}{others} caused {effect}'
    title = "Outage" if impact.kind == "outage" else "Operation"
    return Finding(_RULE_ID, title, evidence, 'The column "before" has the undisturbed figures', added_ns), share


def _added_latency_by_impact(summary: Summary) -> list[tuple[Impact, float]]:
    """Return the impacts that disturbed the clients, each with what it adds to the run's mean latency."""
    whole = summary.glance(records=True)
    costs_ns: list[tuple[Impact, float]] = []
    outer, until_s = 0, 0.0
    for impact in sorted(summary.impacts, key=lambda one: one.started_wall_ns):
        before, during = impact.before, impact.during
        if not (before and during and whole.count):
            continue
        if not (impact.low_s or during.downtime_s or during.changes.get("p99_ns", 0) > 0):
            continue
        cost_ns = (during.mean_ns - before.mean_ns) * during.rate * during.seconds / whole.count
        if not impact.has_ended and summary.accounting.dropped:  # the waits of operations that were never sent
            cost_ns = max(cost_ns, whole.mean_ns - before.mean_ns - sum(ns for _, ns in costs_ns))
        if during.start_s >= until_s:
            outer, until_s = len(costs_ns), during.end_s
        else:  # an operation is not blamed for an outage within it
            costs_ns[outer] = (costs_ns[outer][0], costs_ns[outer][1] - cost_ns)
        costs_ns.append((impact, cost_ns))
    return costs_ns
