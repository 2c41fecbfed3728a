"""Warns if a phase has sent less than it should, and finds the likely cause."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.client_cpu import ClientBottleneck, client_bottleneck_of, describe_client_bottleneck
from ycsbpy.measure.diagnosis import FEW_CLIENTS, SINGLE_STATEMENT_BOTTLENECKS
from ycsbpy.measure.facts import facts_of, has_observed
from ycsbpy.measure.outages.stalls import find_stalls, stall_warning, total_stall_ns
from ycsbpy.measure.problems import Problem, ProblemCause, ProblemKind, make_problem
from ycsbpy.measure.summary import lag_behind_target_ns
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import TOTAL
from ycsbpy.runner.client_estimate import (
    diagnose_too_few_clients,
    has_stall_or_slowdown,
    is_latency_dominated_by_writes,
    is_machine_busy,
    records_per_call,
)
from ycsbpy.runner.contention import describe_contention
from ycsbpy.wording import format_count, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.count_types import Accounting
    from ycsbpy.measure.summary import Summary

_MISSED_TARGET_REASON_BY_PROBLEM = {
    ProblemKind.WORKER_LOST: "a lost worker did not send its share",
    ProblemKind.SHARD_MISSING: "a missing shard did not send its share",
    ProblemKind.ENDED_EARLY: "a shard that ended early did not send its share",
    ProblemKind.NOT_TOGETHER: "the shards did not run at the same time",
}
"""Maps each kind of worker or shard failure to the text that explains why the target rate was missed."""

_BUSY_CLIENTS_SHARE = 0.8
_KEY_WAITS_TO_WARN_FRACTION, _MIN_KEY_WAITS_TO_WARN = 0.1, 100


def op_counts_without_lost_workers(summary: Summary) -> Accounting:
    """Return the operation counts without the estimate for crashed worker processes.

    When a worker crashes, the operations that it may have sent are counted with the outcome "unknown". Removing them
    avoids reporting the crash a second time, as failed operations.
    """
    return replace(summary.accounting, unknown=sum(outcomes.unknown for outcomes in summary.by_kind.values()))


def _target_rate_missed_warning(summary: Summary, cause: ProblemCause, reason: str) -> Problem:
    """Build the warning that the target rate was not reached. ``reason`` is the explanation shown to the user."""
    unsuccessful = op_counts_without_lost_workers(summary).done - summary.accounting.ok
    reached = (summary.records + unsuccessful * records_per_call(summary)) / summary.seconds
    reached = max(reached, (summary.target_share or 0) * (summary.due_rate or 0))  # without the wait for stragglers
    target = f"{format_rate(summary.target or 0)} per second{' on average' if summary.targets else ''}"
    return make_problem(ProblemKind.TARGET_MISSED, f"{format_rate(reached)} of {target}; {reason}", cause=cause)


def detect_missed_target_rate(summary: Summary, *, was_baseline_faster: bool = False) -> Problem | None:
    """Return a warning, including the likely cause, if a rate-limited phase did not reach its target rate."""
    if not (late_ns := lag_behind_target_ns(summary)):
        return None
    cause, reason = _explain_unsent_operations(summary) or _explain_missed_target(summary, late_ns)
    if cause == ProblemCause.TOO_FEW_CLIENTS and was_baseline_faster:
        cause, reason = ProblemCause.CLUSTER, "the baseline was faster without more clients"
    return _target_rate_missed_warning(summary, cause, reason)


def _explain_unsent_operations(summary: Summary) -> tuple[ProblemCause, str] | None:
    """Return a cause that the latencies cannot show: a missing load generator, or a replay's order on each key."""
    for kind, reason in _MISSED_TARGET_REASON_BY_PROBLEM.items():
        if has_observed(summary, kind):
            return ProblemCause.LOAD_GENERATOR, reason
    if (waits := _describe_key_waits(summary)) and not (client_bottleneck_of(summary) or total_stall_ns(summary)):
        return ProblemCause.POPULAR_KEYS, waits
    return None


def _describe_key_waits(summary: Summary) -> str:
    """Say how many operations of a replay waited for their key, if they were many."""
    done = summary.accounting.done
    waits = min(facts_of(summary).key_waits, done)
    if waits <= _KEY_WAITS_TO_WARN_FRACTION * done:
        return ""
    return f"{waits:,} of {done:,} operations waited for an earlier one on their key"


def popular_keys_warning(summary: Summary) -> Problem | None:
    if facts_of(summary).key_waits < _MIN_KEY_WAITS_TO_WARN or not (waits := _describe_key_waits(summary)):
        return None
    return make_problem(ProblemKind.POPULAR_KEYS, f"{waits}, so fewer were in flight than there are clients")


def _explain_missed_target(summary: Summary, late_ns: float) -> tuple[ProblemCause, str]:
    """Return why the clients fell behind: too little CPU time, contention, too few clients, or the cluster."""
    client = describe_client_bottleneck(summary)
    if total_stall_ns(summary) >= min(late_ns, summary.elapsed_ns) / 4 and (stall := stall_warning(summary)):
        what = _refer_to_outages(summary) or stall.text
        reason = f"{what}; also, {client}" if client else f"the cluster was the bottleneck: {what}"
        return ProblemCause.NO_SERVER_RESPONSES, reason
    if client:
        if summary.findings and summary.findings[0].rule in (*SINGLE_STATEMENT_BOTTLENECKS, "conflicts"):
            client += f'; see also "{summary.findings[0].title}" under "Why"'
        is_python = client_bottleneck_of(summary) == ClientBottleneck.PYTHON
        return ProblemCause.PYTHON_TOO_SLOW if is_python else ProblemCause.CLIENT_CPU, client
    if _has_sent_late_with_free_clients(summary, late_ns):
        why = "it began late, was paused, or lacked a free core"
        return ProblemCause.SENT_LATE, f"this client sent late, not because of the cluster: {why}"
    if evidence := describe_contention(summary):
        return ProblemCause.CONTENTION, f"contention: {evidence}, and more clients would compete more"
    latencies = [series.service for name, series in summary.series.items() if name != TOTAL]
    return _diagnose_low_throughput(summary, latencies)


def _has_sent_late_with_free_clients(summary: Summary, late_ns: float) -> bool:
    """Whether the lag consists of operations that were sent late or never, although clients were always free."""
    parts = [part for name, part in summary.series.items() if name != TOTAL]
    service_ns = sum(part.service.sum_ns for part in parts)
    waited_ns = sum(part.latencies().sum_ns for part in parts) - service_ns
    dropped_ns = summary.accounting.dropped * summary.batch / (summary.due_rate or 1) * NS_PER_SECOND
    if service_ns / summary.clients >= late_ns / 2 or (waited_ns <= service_ns and dropped_ns < late_ns / 2):
        return False
    index = get_time_series_cache(summary.windows)
    seconds = zip(index.total_service_ns, index.starts_ns, index.ends_ns, strict=True)
    return all(
        ns < _BUSY_CLIENTS_SHARE * summary.clients * max(NS_PER_SECOND, end - start) for ns, start, end in seconds
    )


def _refer_to_outages(summary: Summary) -> str:
    """Name the outages as the cause of a missed target, if their own accounts describe all stalls."""
    if {impact.kind for impact in summary.impacts} != {"outage"} or not find_stalls(summary)[0].start_ns:
        return ""
    return f"operations got no response during the outage{'s' * (len(summary.impacts) > 1)}"


def _diagnose_low_throughput(summary: Summary, latencies: Sequence[LatencyCounts]) -> tuple[ProblemCause, str]:
    """Decide whether the target rate was missed because of too few clients or because of a slow database. Return
    ``(cause, explanation)``.

    The phase's bottleneck diagnosis is used if there is one; otherwise the cause is estimated from the latencies.
    """
    diagnosis = summary.diagnosis
    if diagnosis is not None and diagnosis.breakdowns and not diagnosis.is_short:
        advice = next((finding for finding in diagnosis.findings if finding.rule == FEW_CLIENTS), None)
    else:
        advice = diagnose_too_few_clients(summary)
    if advice is not None:
        reason = f"the clients are too few: {advice.evidence}. {advice.advice}"
        return ProblemCause.TOO_FEW_CLIENTS, reason
    if summary.findings and summary.findings[0].rule in SINGLE_STATEMENT_BOTTLENECKS:
        return ProblemCause.CLUSTER, f'the calls were the bottleneck: see "{summary.findings[0].title}" under "Why"'
    mean = format_latency(sum(counts.sum_ns for counts in latencies) / sum(counts.total for counts in latencies))
    rules = {finding.rule for finding in summary.findings}
    # The client's own waits for a core look just like short stalls of the cluster.
    if rules - {"other_programs"} or (has_stall_or_slowdown(summary) and not is_machine_busy(summary)):
        slowest = format_latency(max(counts.max_ns for counts in latencies))
        return (
            ProblemCause.CLUSTER,
            f"the cluster was the bottleneck: operations took {mean} on average and up to {slowest}",
        )
    if "other_programs" in rules or is_machine_busy(summary):
        clients = format_count(summary.clients, "client")
        return ProblemCause.UNKNOWN, f"operations took {mean} on average with {clients}, on a busy machine"
    if is_latency_dominated_by_writes(summary):
        reason = f"operations took {mean} on average, mostly in writes, and it is not known what these waited for"
        return ProblemCause.UNKNOWN, reason
    fastest = format_latency(min(counts.min_ns for counts in latencies if counts.total))
    return ProblemCause.UNKNOWN, (
        f"operations took {mean} on average with {format_count(summary.clients, 'client')}, "
        f"and the fastest {fastest}, so "
        "they may queue in the cluster; ycsbpy capacity finds its limit"
    )
