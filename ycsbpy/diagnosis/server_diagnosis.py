"""Builds the diagnosis of a phase from a database server's counters and from samples of its sessions."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.diagnosis.breakdown import compute_latency_breakdowns
from ycsbpy.diagnosis.cost import derive_cost
from ycsbpy.diagnosis.phase_metrics import (
    PhaseMetrics,
    find_most_time_consuming_call,
    is_too_short_to_diagnose,
    operation_types_to_diagnose,
    operations_violating_slo,
)
from ycsbpy.diagnosis.server_breakdown import compute_server_latency_breakdowns
from ycsbpy.diagnosis.server_metrics import ServerMetrics
from ycsbpy.diagnosis.server_time import attribute_server_time
from ycsbpy.measure.diagnosis import KEYS_EVICTED_RULE_ID, SERVER_RESTARTED_RULE_ID, Finding
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from ycsbpy.measure.diagnosis import Diagnosis
    from ycsbpy.measure.server_info import ServerCounters
    from ycsbpy.measure.summary import Summary

_SESSION_NAME_COLLISION_MESSAGE = "what the clients waited for (sessions of others have the same name)"


def diagnose_server(summary: Summary, recorded: Diagnosis, *, covers_all_shards: bool) -> Diagnosis:
    run = PhaseMetrics(summary, compute_latency_breakdowns(summary), covers_all_shards)
    return diagnose_from_server_metrics(ServerMetrics.from_recorded(run, recorded), recorded)


def diagnose_from_server_metrics(server: ServerMetrics, recorded: Diagnosis) -> Diagnosis:
    """Find the bottlenecks of a phase whose time in the database has not been split into components yet."""
    undivided, counters = server.phase_metrics, server.counters
    summary, events = undivided.summary, _server_event_findings(counters)
    recorded = replace(recorded, rate=summary.throughput, findings=events, _subject=None, _store_cost={})
    recorded = replace(recorded, _cost=derive_cost(server))
    if not undivided.latency_breakdowns or not undivided.mean_service_ns:
        return replace(recorded, is_short=True)
    server = replace(server, execution_and_wait_times=attribute_server_time(server))
    parts, late = compute_server_latency_breakdowns(server), operations_violating_slo(summary)
    missed = tuple(each for each in parts if each.operation in late)
    focus = () if TOTAL in late else operation_types_to_diagnose(missed)
    run = replace(undivided, latency_breakdowns=parts, operations_to_diagnose=focus)
    server = replace(server, phase_metrics=run)
    is_short = is_too_short_to_diagnose(run, few_slow_calls_are_enough=True)
    causes = []
    if not is_short and not counters.restarted:
        from ycsbpy.diagnosis.server_rules import find_server_bottlenecks

        causes = find_server_bottlenecks(server)
    further = _SESSION_NAME_COLLISION_MESSAGE * server.has_application_name_collision, server.describe_gap()
    diagnosis = replace(
        recorded,
        findings=(*events, *(cause.finding for cause in causes))[:3],
        breakdowns=parts,
        missed=missed,
        ruled_out="",
        gap=", and ".join(filter(None, (recorded.gap, *(text for text in further if text not in recorded.gap)))),
        is_short=is_short,
        _subject=None if is_short or counters.restarted else find_most_time_consuming_call(run, causes),
        _operation=causes[0].operation if causes else "",
    )
    return server.complete_diagnosis(diagnosis, causes)


def _server_event_findings(counters: ServerCounters) -> tuple[Finding, ...]:
    """Report the server restarts, key evictions and schema changes that occurred during a benchmark phase of any
    length."""
    found = []
    if counters.restarted:
        evidence = f"{', '.join(counters.restarted)} has restarted during this phase"
        advice = "It has lost its caches, and perhaps records; see its log, and repeat the run"
        if counters.is_tidb:
            evidence = f"a node of TiDB at {evidence}"
            advice = "That has ended its sessions, but the records are in the stores; see its log, and repeat the run"
        found.append(Finding(SERVER_RESTARTED_RULE_ID, "Server restarted", evidence, advice))
    if evicted := round(counters.counter_delta("evictions")):
        evidence = f"the server evicted {format_count(evicted, 'key')} to stay below its memory limit"
        found.append(
            Finding(
                KEYS_EVICTED_RULE_ID,
                "Keys evicted",
                evidence,
                "Unless eviction is intended, give the server more memory",
            )
        )
    if counters.ddl_jobs:
        job, *others = sorted(counters.ddl_jobs, key=lambda job: job.from_wall_ns - job.until_wall_ns)
        evidence = f"{job.name} ran for {format_latency(job.until_wall_ns - job.from_wall_ns)} of this phase"
        if others:
            evidence += f", beside {format_count(len(others), 'shorter job')}"
        advice = "Unless that is the experiment, repeat the run when ADMIN SHOW DDL JOBS lists no running job"
        found.append(Finding("ddl_job", "Schema change", evidence, advice))
    return tuple(found)
