"""Derives the verdict of one phase: its SLOs, client, diagnosis, outages and problems, in this order."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.conclusion.lost_writes import probe_problems
from ycsbpy.conclusion.phase_problems import find_problems, find_script_errors
from ycsbpy.drivers.access import CONFLICT_ERRORS
from ycsbpy.measure.client_cpu import client_bottleneck_of, with_client_verdict
from ycsbpy.measure.diagnosis import FEW_CLIENTS
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.impacts import MIN_DELAY_NS
from ycsbpy.measure.outages.stalls import total_stall_ns
from ycsbpy.measure.problems import worst_first
from ycsbpy.ops import Outcome, is_error_from_python_exception
from ycsbpy.report.document import job_facts_of
from ycsbpy.runner.stop import KILLED

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.diagnosis import Diagnosis
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document


def conclude_phase(summary: Summary, document: Document) -> Summary:
    """Return a phase of ``document`` with all that follows from its facts. Its problems may still be superseded."""
    facts, job = facts_of(summary), job_facts_of(document)
    summary = replace(summary, _facts=facts, problems=(), impacts=facts.store_changes, recovery=None)
    if summary.stopped_by == KILLED:  # only the end of its time line is at hand
        return replace(summary, problems=find_problems(summary))
    has_bug = bool(find_script_errors(summary))
    summary = replace(summary, objectives=())
    if facts.limits.slos:
        from ycsbpy.conclusion.slos import with_slo_verdicts

        summary = with_slo_verdicts(summary)
    summary = with_client_verdict(summary)
    summary = replace(summary, diagnosis=None if has_bug else _diagnose(summary))
    if facts.commands is not None and (facts.commands.started or not has_bug):
        from ycsbpy.conclusion.commands import with_command_costs

        summary = with_command_costs(summary, facts.commands)
    if not has_bug:
        summary = with_recovery_stats(summary, document.events)
    has_disruption = bool(summary.impacts or total_stall_ns(summary))
    if has_disruption:
        from ycsbpy.conclusion import outages

        summary = outages.explain_disruptions(summary, document)
    problems = [*find_problems(summary, job), *probe_problems(summary)]
    if has_disruption:
        problems = outages.relate_to_disruptions(problems, summary, document.events)
    # The throughput of embedded stores is not worth raising, but a missed target rate still needs its true reason.
    are_clients_enough = job.was_baseline_faster or (document.is_embedded and not summary.target)
    diagnosis = summary.diagnosis if facts.limiting_step is None else _diagnose(facts.limiting_step)
    if diagnosis is not None and (are_clients_enough or summary.ingest_method):  # an ingest chooses its clients
        diagnosis = replace(diagnosis, findings=tuple(one for one in diagnosis.findings if one.rule != FEW_CLIENTS))
    explained = facts.limiting_step or summary
    return replace(
        summary,
        problems=worst_first(problems),
        diagnosis=diagnosis and _with_client_finding(diagnosis, explained),
        client_bottleneck=str(client_bottleneck_of(explained)),
    )


def _with_client_finding(diagnosis: Diagnosis, summary: Summary) -> Diagnosis:
    """Make "Why" name a client that was the bottleneck, also where the rules have stopped at larger causes."""
    if diagnosis.is_short or any(one.rule == "client_cpu" for one in diagnosis.findings):
        return diagnosis
    from ycsbpy.diagnosis.call_rules import explain_client_bottleneck

    finding = explain_client_bottleneck(summary, diagnosis.breakdowns)
    return diagnosis if finding is None else replace(diagnosis, findings=(*diagnosis.findings[:2], finding))


def _diagnose(summary: Summary) -> Diagnosis | None:
    """Find the bottlenecks from the server's metrics, which a watcher has recorded in ``summary.diagnosis``."""
    if (recorded := summary.diagnosis) is None:
        return None
    from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics

    facts = facts_of(summary)
    try:
        diagnosis = diagnose_from_recorded_metrics(summary, recorded, covers_all_shards=facts.covers_all_shards)
    except Exception as error:  # noqa: BLE001  whatever a server has sent, the figures of the run must not be lost
        return replace(recorded, gap=f"the diagnosis failed: {type(error).__name__}: {error}")
    return replace(diagnosis, _store_cost={}, _cost=None) if facts.do_metrics_include_warmup else diagnosis


def with_recovery_stats(summary: Summary, events: Sequence[ClusterEvent]) -> Summary:
    """Add to a phase's summary what its outages and changes of stores have cost, and its first recovery.

    Transaction conflicts and exceptions in a scenario's code do not count as failures here.
    """
    harmless = sum(
        count.count
        for count in summary.errors
        if count.outcome == Outcome.FAILED.name
        and (
            count.error in CONFLICT_ERRORS
            or (count.kind in summary.calls and is_error_from_python_exception(count.error))
        )
    )
    bad = summary.accounting.failed + summary.accounting.unknown - harmless
    has_fault = bad or any(event.kind == "lost" for event in events)
    has_delay = any(part.service.max_ns > MIN_DELAY_NS for part in summary.series.values())
    if not (has_fault or has_delay or summary.impacts):
        return summary  # without reading all windows
    from ycsbpy.measure.outages.detection import with_impacts
    from ycsbpy.measure.outages.period_metrics import has_one_rate
    from ycsbpy.measure.outages.recovery import measure_recovery

    summary, is_steady = with_impacts(summary, events, has_conflicts=harmless > 0), has_one_rate(summary)
    if not has_fault:
        return summary
    recovery = measure_recovery(
        summary.windows, summary.started_wall_ns, events, harmless, is_steady=is_steady, impacts=summary.impacts
    )
    return replace(summary, recovery=recovery)
