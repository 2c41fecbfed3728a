"""Gives each outage or operation one account: the servers it affected, and the warnings and findings it explains."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.lost_writes import has_signs_of_failover
from ycsbpy.config.values import printable
from ycsbpy.measure.diagnosis import (
    DISRUPTION_RULE_ID,
    FEW_CLIENTS,
    SERVER_RESTARTED_RULE_ID,
    SLOW_STORES_RULE_ID,
    UNEXPLAINED_TIME_RULE_ID,
    Finding,
    get_server_counters,
)
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.impacts import RESTART_NOTE
from ycsbpy.measure.outages.client_limits import with_client_limits
from ycsbpy.measure.outages.stalls import describe_servers_in_stalls, find_stalls, total_stall_ns
from ycsbpy.measure.problems import ProblemCause, ProblemKind, make_problem
from ycsbpy.measure.server_info import ServerCounters
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import TOTAL
from ycsbpy.report.document import ADDRESS_AT_END, job_facts_of
from ycsbpy.wording import format_count, format_elapsed_hms, format_latency, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.facts import ConnectionBreak
    from ycsbpy.measure.impacts import Impact, Period
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

_RULES_THAT_ASSUME_A_STEADY_RUN = (
    *(FEW_CLIENTS, SLOW_STORES_RULE_ID, UNEXPLAINED_TIME_RULE_ID, "slow_store", "slow_statement", "slow_timestamps"),
    *("full_host", "full_pool", "full_tidb", "other_programs", "one_stream", "uneven_leaders", "hot_region"),
)
"""These findings spread the whole run's latency over a standing cause, so they are wrong if a disruption made it."""
_TOLERANCE_S = 1.0
"""Periods consist of whole seconds, and an idle connection shows only at its next use that it has broken."""


def explain_disruptions(summary: Summary, document: Document) -> Summary:
    """Say in each impact what the servers, probes and clients did, and begin "Why" with it if it has shaped the run."""
    if (probe_times := facts_of(summary).probe_times) is not None:
        summary = probe_times.compare_with_impacts(summary)
    summary = with_client_limits(summary, job_facts_of(document).timeouts)
    impacts = [replace(one, servers=_describe_servers(one, summary, document)) for one in summary.impacts]
    is_planned = _are_all_outages_planned(summary)
    if is_planned and has_signs_of_failover(summary) and not any(one.servers for one in impacts):
        worst = impacts.index(max(impacts, key=lambda one: one.during.errors if one.during else 0))
        impacts[worst] = replace(impacts[worst], notes=(*impacts[worst].notes, RESTART_NOTE))
    summary = replace(summary, impacts=tuple(impacts))
    if summary.diagnosis is None:
        return summary
    has_planned_all_breaks = is_planned and ProblemKind.CONNECTIONS_LOST in _find_symptoms(summary, document.events)
    outdated = [SERVER_RESTARTED_RULE_ID] if has_planned_all_breaks else []
    findings = []
    if found := _disruption_finding(summary) or _standstill_finding(summary):
        finding, share = found
        findings.append(finding)
        outdated += _RULES_THAT_ASSUME_A_STEADY_RUN if share > 1 / 2 else ()
    findings += [one for one in summary.findings if one.rule not in outdated]
    return replace(summary, diagnosis=replace(summary.diagnosis, findings=tuple(findings[:3])))


def relate_to_disruptions(
    problems: Sequence[Problem], summary: Summary, events: Sequence[ClusterEvent]
) -> list[Problem]:
    """Mark the warnings that the impacts already tell, or leave them out if the user's commands have caused them.

    Also add the warnings about impacts whose figures mislead.
    """
    symptoms, is_planned = _find_symptoms(summary, events), _are_all_outages_planned(summary)
    related = []
    for problem in problems:
        if problem.exit_code or problem.kind not in symptoms:
            related.append(problem)
        elif not is_planned:
            related.append(replace(problem, cause=ProblemCause.OUTAGE))
    return [*related, *_idle_store_warnings(summary, events)]


def _are_all_outages_planned(summary: Summary) -> bool:
    """Whether the clients were disturbed, and only by the user's commands."""
    impacts = summary.impacts
    return all(one.kind == "command" for one in impacts) and any(one.recovered_s != 0 for one in impacts)


def _overlaps(impact: Impact, summary: Summary, first_wall_ns: int, last_wall_ns: int) -> bool:
    if (during := impact.during) is None:
        return False
    first_s = (first_wall_ns - summary.started_wall_ns) / NS_PER_SECOND
    last_s = (last_wall_ns - summary.started_wall_ns) / NS_PER_SECOND
    return during.start_s - _TOLERANCE_S <= last_s and (first_s <= during.end_s + _TOLERANCE_S or not impact.has_ended)


def _breaks_in(impact: Impact, summary: Summary) -> list[ConnectionBreak]:
    return [one for one in facts_of(summary).breaks if _overlaps(impact, summary, one.first_wall_ns, one.last_wall_ns)]


def _impact_with_all_breaks(summary: Summary) -> Impact | None:
    """Find the impact in which a restart or failover must lie. The server's counters do not say when it happened."""
    breaks = facts_of(summary).breaks
    suspects = [one for one in summary.impacts if _breaks_in(one, summary)] if breaks else summary.impacts
    if len(suspects) == 1 and len(_breaks_in(suspects[0], summary)) == len(breaks):
        return suspects[0]
    return None


def _find_symptoms(summary: Summary, events: Sequence[ClusterEvent]) -> set[str]:
    """Return the kinds of warnings whose events all lie within impacts, and so are told there."""
    if not summary.impacts:
        return set()
    start_ns, breaks = summary.started_wall_ns, facts_of(summary).breaks
    impacts = summary.impacts
    spans_by_kind = {
        ProblemKind.NO_ANSWERS: [(start_ns + one.start_ns, start_ns + one.end_ns) for one in find_stalls(summary)],
        ProblemKind.STORE_UNREACHABLE: [(one.wall_ns, one.wall_ns) for one in events if one.kind == "lost"],
        ProblemKind.CONNECTIONS_LOST: [(one.first_wall_ns, one.last_wall_ns) for one in breaks if not one.is_failover],
    }
    if failovers := [(one.first_wall_ns, one.last_wall_ns) for one in breaks if one.is_failover]:
        spans_by_kind[ProblemKind.CONNECTIONS_RENEWED] = failovers
    symptoms: set[str] = {
        kind
        for kind, spans in spans_by_kind.items()
        if all(any(_tells(impact, kind) and _overlaps(impact, summary, *span) for impact in impacts) for span in spans)
    }
    if _impact_with_all_breaks(summary) is not None:
        symptoms.add(ProblemKind.SERVER_RESTARTED)
    return symptoms


def _tells(impact: Impact, kind: ProblemKind) -> bool:
    """Whether an impact's account can stand for a warning. That of a command tells a stall only by its downtime."""
    has_downtime = bool(impact.during and impact.during.downtime_s)
    return kind != ProblemKind.NO_ANSWERS or impact.kind == "outage" or has_downtime


def _describe_servers(impact: Impact, summary: Summary, document: Document) -> str:
    """Say which servers an impact concerns, and the most telling thing that is known about them."""
    if impact is _impact_with_all_breaks(summary) and (failover := _describe_failover(summary, document)):
        return failover
    lost = (one for one in document.events if one.kind == "lost" and _overlaps(impact, summary, *[one.wall_ns] * 2))
    parts = list(dict.fromkeys(_describe_lost_store(one.store_id, summary) for one in lost))
    breaks = _breaks_in(impact, summary)
    if servers := sorted({one.server for one in breaks if not one.is_failover}):
        parts.append(f"{' and '.join(servers)} ended or refused connections")
    if servers := sorted({one.server for one in breaks if one.is_failover}):
        parts.append(f"{' and '.join(servers)} showed signs of a failover, so the clients reconnected")
    start_ns = summary.started_wall_ns
    stalls = [one for one in find_stalls(summary) if _overlaps(impact, summary, *(start_ns + at for at in one[:2]))]
    return "; ".join(parts) or describe_servers_in_stalls(summary, stalls, document.driver.get("address", "the server"))


def _describe_failover(summary: Summary, document: Document) -> str:
    counters = (summary.diagnosis and get_server_counters(summary.diagnosis)) or ServerCounters()
    parts = [f"{address} restarted" for address in counters.restarted]
    parts += [f"another server took over {address}" for address in counters.replaced]
    if successor := document.driver.get(ADDRESS_AT_END):
        parts.append(f"the clients used {document.driver.get('address')} at the start, and {successor} at the end")
    return "; ".join(parts)


def _describe_lost_store(store: int, summary: Summary) -> str:
    address = f" at {summary.stores[store]}" if store in summary.stores else ""
    return f"store {store}{address} did not respond"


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
    is_p99_noise = impact.during.changes.get("p99_ns") == 0
    if down_s >= max(share, 1 / 4) * summary.seconds:
        share, effect = down_s / summary.seconds, f"a downtime of {format_seconds(down_s)}"
    elif share >= 1 / 4:
        effect = f"{share:.0%} of the mean latency"
    elif share > 0 and not is_p99_noise and 2 * impact.before.p99_ns < whole.p99_ns <= impact.during.p99_ns:
        p99s = f"the p99 went from {format_latency(impact.before.p99_ns)} to {format_latency(impact.during.p99_ns)}"
        effect = f"{share:.0%} of the mean latency; {p99s}"
    else:
        return None
    others = f" and {format_count(len(costs_ns) - 1, 'other')}" if costs_ns[1:] else ""
    evidence = f'"{printable(impact.title, 60)}" at {format_elapsed_hms(impact.during.start_s)}{others} caused {effect}'
    title = "Outage" if impact.kind == "outage" else "Operation"
    advice = f'The column "before" has {"a downtime too" if impact.before.downtime_s else "the undisturbed figures"}'
    return Finding(DISRUPTION_RULE_ID, title, evidence, advice, added_ns), share


def _standstill_finding(summary: Summary) -> tuple[Finding, float] | None:
    """Name a long time without responses that has no impact, because no undisturbed second came before it."""
    stall_ns = total_stall_ns(summary)
    if not stall_ns or stall_ns < summary.elapsed_ns / 4:
        return None
    evidence = f"no operation got a response for {format_seconds(stall_ns / NS_PER_SECOND)}"
    finding = Finding(DISRUPTION_RULE_ID, "Outage", evidence, "Repeat the run when the server responds")
    return finding, stall_ns / summary.elapsed_ns


def _added_latency_by_impact(summary: Summary) -> list[tuple[Impact, float]]:
    """Return the impacts that disturbed the clients, each with what it adds to the run's mean latency."""
    costs_ns: list[tuple[Impact, float]] = []
    outer, until_s = 0, 0.0
    for impact in sorted(summary.impacts, key=lambda one: one.started_wall_ns):
        before, during = impact.before, impact.during
        if not (before and during and TOTAL in summary.series):
            continue
        if not (impact.low_s or during.downtime_s or during.changes.get("p99_ns", 0) > 0):
            continue
        cost_ns = _total_latency_above(before.mean_ns, during, summary) / summary.series[TOTAL].latencies().total
        if during.start_s >= until_s:
            outer, until_s = len(costs_ns), during.end_s
        else:  # an operation is not blamed for an outage within it
            costs_ns[outer] = (costs_ns[outer][0], costs_ns[outer][1] - cost_ns)
        costs_ns.append((impact, cost_ns))
    return costs_ns


def _total_latency_above(normal_ns: int, period: Period, summary: Summary) -> int:
    """Add up by how much a period's latencies exceed the normal one. They include the waits of dropped operations."""
    index = get_time_series_cache(summary.windows)
    first, stop = index.window_at(period.start_s + 1e-6), index.window_at(period.end_s - 1e-6) + 1
    if stop == index.sending_window_count:  # the last waits have ended after the run
        stop = len(index.ends_ns)
    parts = filter(None, (summary.windows[number].get() for number in range(first, stop)))
    return sum(part.latencies().sum_ns - normal_ns * part.latencies().total for part in parts)
