"""Produces the errors and warnings at the top of a benchmark report, such as failed operations or a missed target rate.

They are derived only from the facts of a phase, so the same rules apply to every database. ``conclusion`` calls them.
"""

from __future__ import annotations

import platform
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import AllowedErrors, printable
from ycsbpy.drivers.access import CONFLICT_ERRORS
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.measure.call_counts import count_missing_rows, reads_rows
from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION, Accounting
from ycsbpy.measure.diagnosis import FEW_CLIENTS, SINGLE_STATEMENT_BOTTLENECKS
from ycsbpy.measure.facts import JobFacts, count_misses, facts_of, has_observed
from ycsbpy.measure.late_responses import late_responses_warning
from ycsbpy.measure.outages.stalls import find_stalls, stall_warning, total_stall_ns
from ycsbpy.measure.phase_counts import EMPTY_READS
from ycsbpy.measure.problems import (
    PROBLEM_KIND_BY_DIAGNOSIS,
    Problem,
    ProblemCause,
    ProblemKind,
    make_problem,
    worst_first,
)
from ycsbpy.measure.script_errors import (
    always_failing_operations,
    describe_script_errors,
    format_rejected_statements,
    source_location,
)
from ycsbpy.measure.summary import describe_wrong_data
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import READING_KINDS, TOTAL, OpKind, is_error_from_python_exception
from ycsbpy.processes.cpus import usable_cores
from ycsbpy.runner.client_estimate import (
    diagnose_too_few_clients,
    has_stall_or_slowdown,
    is_latency_dominated_by_writes,
    is_machine_busy,
    records_per_call,
)
from ycsbpy.runner.contention import describe_contention
from ycsbpy.runner.driver_calls import INTERRUPTED_ERROR_NAME
from ycsbpy.runner.stop import INCOMPLETE_STEP, INTERRUPT, MISTAKE, NO_PROGRESS
from ycsbpy.wording import format_count, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Attempts, ErrorCount
    from ycsbpy.measure.facts import Limits
    from ycsbpy.measure.summary import Summary

CACHE_MISSES_HINT = "for a cache that evicts, write -p allowmisses=100%"

_NOT_FOUND_HINT_BY_OPERATION = {
    "READ": "; -p absentreadfraction=SHARE asks for misses",
    "UPDATE": "; -p blindupdates=true writes without a load",
}
_ADVICE_BY_ERROR = {"ttl_not_enabled": " (TTLs need a cluster with storage.enable-ttl = true)"}
_KINDS_THAT_STORE_NOTHING = READING_KINDS | {OpKind.DELETE.name, OpKind.BATCH_DELETE.name}

_MISSED_TARGET_REASON_BY_PROBLEM = {
    ProblemKind.WORKER_LOST: "a lost worker did not send its share",
    ProblemKind.SHARD_MISSING: "a missing shard did not send its share",
    ProblemKind.ENDED_EARLY: "a shard that ended early did not send its share",
    ProblemKind.NOT_TOGETHER: "the shards did not run at the same time",
}
"""Maps each kind of worker or shard failure to the text that explains why the target rate was missed."""

_BUSY_CLIENTS_SHARE = 0.8
_MISSING_ROWS_TO_WARN_FRACTION = 0.01
_MAX_EXCEPTION_CHARS = 160
_KEY_WAITS_TO_WARN_FRACTION, _MIN_KEY_WAITS_TO_WARN = 0.1, 100

MIN_FAILURES_TO_ASSUME_SCRIPT_BUG = 10
"""The number of failures without any success after which an operation counts as broken."""

PYTHON_CPU_SATURATION_THRESHOLD = 0.9
"""The fraction of one core above which Python clients are CPU-bound, because they share one interpreter."""


def find_problems(summary: Summary, job: JobFacts | None = None) -> tuple[Problem, ...]:
    """Return the errors and warnings of a phase, the most severe first. Some may supersede others."""
    facts, job = facts_of(summary), job or JobFacts()
    problems = [_wrong_data_problem(summary), _early_stop_problem(summary, is_planned=job.is_stop_planned)]
    if script_errors := find_script_errors(summary):  # they invalidate the metrics
        return worst_first([*script_errors, *filter(None, problems), *facts.observed])
    problems += [
        None if summary.integrity_missing else missing_records_problem(facts.limits, summary.by_kind),
        *_restart_and_eviction_problems(summary),
        _detect_always_empty_reads(summary),
        _missing_rows_problem(summary),
        _empty_reads_problem(summary),
        _detect_load_without_writes(summary),
        failed_operations_problem(
            facts.limits, _op_counts_without_lost_workers(summary), summary.errors, summary.calls
        ),
        stall_warning(summary),
        _detect_missed_target_rate(summary, was_baseline_faster=job.was_baseline_faster),
        late_responses_warning(summary),
        _popular_keys_warning(summary),
        *(verdict.problem for verdict in summary.objectives),
    ]
    delays = (one for one in facts.observed if one.kind == ProblemKind.DELAYED_BY_PYTHON)  # they explain the others
    return worst_first([*delays, *filter(None, problems), *facts.observed])


def has_failed(summary: Summary) -> bool:
    """Whether a phase will fail its job, apart from its SLOs. A job asks this to decide how to go on."""
    return any(problem.exit_code for problem in find_problems(summary))


def suspected_script_errors(
    limits: Limits, by_kind: Mapping[str, Accounting], errors: Sequence[ErrorCount]
) -> list[str]:
    """Return the names of the scenario operations that have so far always failed because of a bug in the script. Empty
    if ``--allow-errors`` is set."""
    if limits.allowed_errors.count or limits.allowed_errors.percent:
        return []
    return always_failing_operations(by_kind, errors, is_load=limits.is_load)


def find_script_errors(summary: Summary) -> list[Problem]:
    """Return an error message for each bug in the user's script that makes the phase's results invalid."""
    limits = facts_of(summary).limits
    names = suspected_script_errors(limits, summary.by_kind, summary.errors)
    if summary.stopped_by == MISTAKE:  # perhaps in only one of the workers
        return describe_script_errors(summary, names or summary.by_kind)
    is_enough = sum(summary.by_kind[name].done for name in names) >= MIN_FAILURES_TO_ASSUME_SCRIPT_BUG
    is_certain = is_enough or limits.is_load or not summary.accounting.ok
    return describe_script_errors(summary, names) if is_certain else []


def _op_counts_without_lost_workers(summary: Summary) -> Accounting:
    """Return the operation counts without the estimate for crashed worker processes.

    When a worker crashes, the operations that it may have sent are counted with the outcome "unknown". Removing them
    avoids reporting the crash a second time, as failed operations.
    """
    return replace(summary.accounting, unknown=sum(outcomes.unknown for outcomes in summary.by_kind.values()))


def missing_records_problem(
    limits: Limits, by_kind: Mapping[str, Accounting], *, is_running: bool = False
) -> Problem | None:
    """Return a problem if too many reads found no record. ``is_running`` gives the short text for a phase that is
    still running."""
    if not limits.has_too_many_misses(by_kind):
        return None
    misses, lookups = count_misses(by_kind)
    counts = f"{misses:,} of {lookups:,} operations"
    if is_running:
        return make_problem(ProblemKind.RECORDS_NOT_FOUND, f"{counts} so far; is the table loaded?")
    missed = {kind.removeprefix("BATCH_") for kind, outcomes in by_kind.items() if outcomes.not_found}
    on_purpose = _NOT_FOUND_HINT_BY_OPERATION.get(missed.pop(), "") if len(missed) == 1 else ""
    other_keys = "recordcount is too large, or it was loaded with another insertorder, keyprefix or profile"
    if count_lookups_on_empty_table(limits, by_kind):
        reason = f"load the table first, with ycsbpy load; if it has records, perhaps {other_keys}"
    elif limits.allowed_misses == AllowedErrors():
        reason = "none may be missing; if the table has lost them, load it again"
    else:
        reason = (
            "perhaps nothing was loaded into this table, its load was interrupted (load --resume continues it), "
            + other_keys
        )
    text = f"{counts} found no record: {reason}{on_purpose}; {CACHE_MISSES_HINT}"
    return make_problem(ProblemKind.RECORDS_NOT_FOUND, text)


def count_lookups_on_empty_table(limits: Limits, by_kind: Mapping[str, Accounting]) -> int:
    """Return the number of "not found" results if the table seems not to have been loaded, and otherwise 0.

    The table seems not loaded if every lookup missed, or if it is known to have been empty when the run began.
    Operation types that never miss, such as inserts and blind updates, are ignored.
    """
    missing = sum((outcomes for outcomes in by_kind.values() if outcomes.not_found), Accounting())
    return missing.not_found if limits.starts_with_empty_table or not missing.ok else 0


def _detect_always_empty_reads(summary: Summary) -> Problem | None:
    """Return a warning if a read-only scenario operation never found any data.

    Operations that also write are exempt, because they may read absent keys on purpose.
    """
    succeeded = {name: counts for name, counts in summary.calls.items() if name in summary.series}
    names = sorted(name for name, counts in succeeded.items() if counts.finds_nothing and not counts.bytes_written)
    if not names:
        return None
    what = "no read found its key, so the run measured only misses; --dry-run shows the keys"
    if any(reads_rows(succeeded[name]) for name in names):
        what = "no query returned a row, so the run measured only empty results; --dry-run shows the values"
    return make_problem(ProblemKind.NOTHING_FOUND, f"in {', '.join(names)}, {what}")


def _missing_rows_problem(summary: Summary) -> Problem | None:
    """Return a problem if a scenario's statements found no row, which is less work for the server.

    If that is allowed, a noticeable share still gets a warning.
    """
    missing, statements = count_missing_rows(summary.calls)
    text = f"{missing:,} of {statements:,} statements found no row, so the server did less work"
    if summary.phase != "load" and not facts_of(summary).limits.allows_misses(missing, statements):
        advice = "load the table again, or accept that with -p allowmisses=100%"
        return make_problem(ProblemKind.ROWS_NOT_FOUND, f"{text}; {advice}")
    if missing > _MISSING_ROWS_TO_WARN_FRACTION * statements:
        return make_problem(
            ProblemKind.ROWS_NOT_FOUND, f"{text}; the IDs have gaps, or a run has deleted rows", is_warning=True
        )
    return None


def _empty_reads_problem(summary: Summary) -> Problem | None:
    """Return a problem if a plugin or a binding called reads successful that had no record. They count as misses."""
    if not summary.empty_reads:
        return None
    share, (misses, lookups) = EMPTY_READS.ratio(summary, summary.accounting), count_misses(summary.by_kind)
    text = f"{share.part:,} of {share.whole:,} lacked a record, which is missing, or which the driver does not return"
    if facts_of(summary).limits.allows_misses(misses + summary.empty_reads, lookups):
        return make_problem(ProblemKind.EMPTY_READS, text, is_warning=True)
    advice = "load the table, or accept that with -p allowmisses=100%"
    return make_problem(ProblemKind.EMPTY_READS, f"{text}; {advice}")


def _detect_load_without_writes(summary: Summary) -> Problem | None:
    """Return a problem if a load only read, deleted, or changed records that do not exist."""
    kinds = {kind: outcomes for kind, outcomes in summary.by_kind.items() if outcomes.done}
    has_written = any(outcomes.ok for kind, outcomes in kinds.items() if kind not in _KINDS_THAT_STORE_NOTHING)
    has_other_problem = summary.stopped_by or summary.accounting.failed or summary.accounting.unknown
    if summary.phase != "load" or not kinds or has_written or has_other_problem:
        return None
    text = f"the load sent only {' and '.join(kinds)}; draw must return inserts if phase == ycsbpy.Phase.LOAD"
    allowed, done = facts_of(summary).limits.allowed_misses, summary.accounting.done
    is_allowed = allowed is not None and allowed.allows(done, done)
    return make_problem(ProblemKind.NOTHING_WRITTEN, text, is_warning=is_allowed)


def failed_operations_problem(
    limits: Limits,
    outcomes: Accounting,
    errors: Sequence[ErrorCount],
    calls: Mapping[str, CallCounts] | None = None,
    *,
    is_running: bool = False,
) -> Problem | None:
    """Return a problem if more operations failed than ``--allow-errors`` permits.

    - ``calls``: a scenario's database call statistics. If given, the message can advise on transaction conflicts.
    - ``is_running``: whether to use the short message for live output.
    """
    if limits.allowed_errors.allows(outcomes.failed + outcomes.unknown, outcomes.done):
        return None
    kind, count, more = ProblemKind.OPERATIONS_FAILED, outcomes.failed, ""
    if not outcomes.failed:
        kind, count = ProblemKind.OUTCOME_UNKNOWN, outcomes.unknown
    elif outcomes.unknown:
        more = f", and {outcomes.unknown:,} with an unknown outcome"
    if is_running:
        return make_problem(kind, f"{count:,} of {outcomes.done:,} so far{more}{describe_top_error(errors)}")
    text = f"{count:,} of {outcomes.done:,}{more}{describe_top_error(errors, calls)}"
    rejected = format_rejected_statements(errors, calls or {}, is_load=limits.is_load)
    text += rejected
    if raised := next(filter(_is_scenario_exception, errors), None):  # do not suggest allowing a script error
        if (location := printable(raised.example, _MAX_EXCEPTION_CHARS)) not in text:
            text += f"; also {location}"
    elif not rejected or not limits.is_load:
        text += f"; --allow-errors sets how many may fail (now {limits.allowed_errors})"
    return make_problem(kind, text)


def late_start_problem(late_ns: int) -> Problem:
    """Build the warning that this load generator started ``late_ns`` later than the agreed time."""
    text = f"{late_ns / NS_PER_SECOND:,.1f} s after the common start, so the load was lower until then"
    return make_problem(ProblemKind.STARTED_LATE, f"{text}; choose a later --start-at")


def commonest_error(errors: Iterable[ErrorCount]) -> ErrorCount | None:
    """Find the most frequent error, and return its first entry in ``errors``.

    Entries are grouped by error name. Exceptions from the user's script are also grouped by source line.
    """
    same_errors: dict[tuple[str, str], list[ErrorCount]] = {}
    for error in errors:
        location = source_location(error.example) if _is_scenario_exception(error) else ""
        same_errors.setdefault((error.error, location), []).append(error)
    if not same_errors:
        return None
    return max(same_errors.values(), key=lambda same: sum(error.count for error in same))[0]


def describe_top_error(errors: Sequence[ErrorCount], calls: Mapping[str, CallCounts] | None = None) -> str:
    """Describe the most frequent error, as in ``; the most frequent error: timeout``. Return an empty string if there
    were no errors other than interruptions.

    For an exception in the user's script, the text includes the source line. For a well-known error, it includes
    advice. Pass the call statistics, ``calls``, to get advice on transaction conflicts too.
    """
    first = commonest_error(count for count in errors if count.error != INTERRUPTED_ERROR_NAME)
    if first is None:
        return ""
    text = first.error + _ADVICE_BY_ERROR.get(first.error, "")
    if first.error == "disk_full" and "store ids [" in first.example:  # SQL servers have an error of this name too
        text += " (a store has less free space than its storage.reserve-space)"
    if first.error in CONFLICT_ERRORS and calls is not None:
        text += f" ({_advice_on_conflict(first.error, calls.get(first.kind))})"
    if _is_scenario_exception(first):
        text = printable(first.example, _MAX_EXCEPTION_CHARS)
    return f"; the most frequent error: {text}"


def describe_top_retried_error(attempts: Attempts | None) -> str:
    """Describe the most frequent error among retried attempts."""
    failed = attempts.failed if attempts else {}
    return f"; the most frequent error: {max(failed, key=failed.__getitem__)}" if failed else ""


def _advice_on_conflict(name: str, calls: CallCounts | None) -> str:
    """Return advice on handling the transaction conflict error ``name``. ``calls`` has the failed operation's
    transaction and retry counts, or is ``None`` for a standard YCSB workload."""
    if calls is None:
        return "on TiKV, txn.retries says how often such a transaction is retried"
    expect = f'expect=["{name}"] if that is a normal outcome'
    if calls.repeated_transactions:
        return f"although transactions were retried; let fewer clients compete for the same rows, or write {expect}"
    if calls.transactions:
        return f"nothing was retried, because it failed outside the transaction, or txn.retries is 0; write {expect}"
    return f"nothing was retried: set txn.retries above 0, or write transaction=True, and with it {expect}"


def _is_scenario_exception(error: ErrorCount) -> bool:
    return error.is_mistake and is_error_from_python_exception(error.error)


def _restart_and_eviction_problems(summary: Summary) -> list[Problem]:
    """Return warnings if the server's metrics show that it restarted or evicted keys."""
    events = (finding for finding in summary.findings if finding.rule in PROBLEM_KIND_BY_DIAGNOSIS)
    return [
        make_problem(PROBLEM_KIND_BY_DIAGNOSIS[event.rule], f"{event.evidence}. {event.advice}") for event in events
    ]


def _wrong_data_problem(summary: Summary) -> Problem | None:
    if not (text := describe_wrong_data(summary)):
        return None
    return make_problem(ProblemKind.WRONG_DATA, text)


def stall_timeout_s(limits: Limits, outcomes: Accounting, errors: Sequence[ErrorCount]) -> float:
    """Return how long a phase may continue without a successful operation; 0 for no limit."""
    has_permanent_error = any(
        one.error not in TRANSIENT_ERRORS and one.error != INTERRUPTED_ERROR_NAME for one in errors
    )
    if limits.max_outage_s is None or not outcomes.ok + outcomes.not_found or (limits.is_load and has_permanent_error):
        return limits.give_up_after_s
    return limits.max_outage_s


def _early_stop_problem(summary: Summary, *, is_planned: bool) -> Problem | None:
    """Return a problem if the phase ended before it was complete. A planned stop fails only a load."""
    outcomes, limits, observed = summary.accounting, facts_of(summary).limits, facts_of(summary).observed
    if summary.stopped_by == INTERRUPT and not is_planned:
        return make_problem(ProblemKind.INTERRUPTED, "the results cover only the time before the interruption")
    if gave_up := next((problem for problem in observed if problem.kind == ProblemKind.GAVE_UP), None):
        return gave_up
    if summary.stopped_by == NO_PROGRESS:
        causes = [problem for problem in observed if problem.kind == ProblemKind.STORE_UNREACHABLE]
        why = f"; {causes[0].text}" if causes else describe_top_error(summary.errors, summary.calls)
        limit_s = stall_timeout_s(limits, outcomes, summary.errors) or limits.give_up_after_s
        text = (
            f"nothing succeeded for {limit_s:g} s{why or describe_top_retried_error(summary.attempts)}; "
            "see --give-up-after"
        )
        return make_problem(ProblemKind.GAVE_UP, text)
    if summary.stopped_by == INCOMPLETE_STEP:
        text = (
            "a step is not complete, so the later steps were not "
            f"begun{describe_top_error(summary.errors, summary.calls)}"
        )
        return make_problem(ProblemKind.LOAD_INCOMPLETE, text)
    if summary.stopped_by and limits.is_load:
        records = "records" if summary.batch == 1 else "batches of records"
        why = "the time limit (maxexecutiontime)" if summary.stopped_by == "time limit" else "the load was stopped"
        text = f"{outcomes.ok:,} of {outcomes.planned:,} {records} were loaded before {why}"
        if summary.records_by_kind:
            text = f"{summary.records:,} records were loaded before {why}"
        return make_problem(ProblemKind.LOAD_INCOMPLETE, text)
    return None


# ---- the target


def _target_rate_missed_warning(summary: Summary, cause: ProblemCause, reason: str) -> Problem:
    """Build the warning that the target rate was not reached. ``reason`` is the explanation shown to the user."""
    unsuccessful = _op_counts_without_lost_workers(summary).done - summary.accounting.ok
    reached = (summary.records + unsuccessful * records_per_call(summary)) / summary.seconds
    reached = max(reached, (summary.target_share or 0) * (summary.due_rate or 0))  # without the wait for stragglers
    target = f"{format_rate(summary.target or 0)} per second{' on average' if summary.targets else ''}"
    return make_problem(ProblemKind.TARGET_MISSED, f"{format_rate(reached)} of {target}; {reason}", cause=cause)


def has_missed_target(summary: Summary) -> bool:
    """Whether a phase has fallen behind its target rate."""
    return _lag_behind_target_ns(summary) > 0


def _lag_behind_target_ns(summary: Summary) -> float:
    lag = summary._target_lag(counts_failures=True)  # noqa: SLF001  ours
    return lag.late_ns if lag is not None and lag.is_missed and TOTAL in summary.series else 0


def _detect_missed_target_rate(summary: Summary, *, was_baseline_faster: bool = False) -> Problem | None:
    """Return a warning, including the likely cause, if a rate-limited phase did not reach its target rate."""
    if not (late_ns := _lag_behind_target_ns(summary)):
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
    if (waits := _describe_key_waits(summary)) and not (is_client_bound(summary) or total_stall_ns(summary)):
        return ProblemCause.POPULAR_KEYS, waits
    return None


def _describe_key_waits(summary: Summary) -> str:
    """Say how many operations of a replay waited for their key, if they were many."""
    done = summary.accounting.done
    waits = min(facts_of(summary).key_waits, done)
    if waits <= _KEY_WAITS_TO_WARN_FRACTION * done:
        return ""
    return f"{waits:,} of {done:,} operations waited for an earlier one on their key"


def _popular_keys_warning(summary: Summary) -> Problem | None:
    if facts_of(summary).key_waits < _MIN_KEY_WAITS_TO_WARN or not (waits := _describe_key_waits(summary)):
        return None
    return make_problem(ProblemKind.POPULAR_KEYS, f"{waits}, so fewer were in flight than there are clients")


def is_client_bound(summary: Summary) -> bool:
    """Whether the client, or one of several load generators, had no CPU time left for a higher rate."""
    if _is_delayed_by_python(summary):
        return True
    if summary.engine == "native" and summary.client_load is None:  # a binding's CPU time may be its database's
        return False
    clients = [(one.load, one.cpu) for one in summary.load_generators]
    clients = clients or [(summary.client_load, summary.cpu_ns / max(1, summary.elapsed_ns))]
    return any(load.is_limit if load is not None else cpu >= PYTHON_CPU_SATURATION_THRESHOLD for load, cpu in clients)


def advice_for_cpu_bound_client(summary: Summary) -> str:
    """Return what a CPU-bound load generator needs for a higher rate: more cores, threads, processes or machines.

    More processes are advised only if Python is the limit, because the native engine can use all cores from one
    process.
    """
    if _uses_all_cores(summary):
        return "a machine with more cores, or more machines"
    if summary.engine != "native" or _is_delayed_by_python(summary):
        if summary.load_generators:
            return f"more than these {len(summary.load_generators)} processes, each with a core of its own"
        return "more cores or a machine of its own, or more processes (--workers N)"
    load = summary.client_load
    if load is not None and load.waiting < HIGH_CPU_WAIT_FRACTION:
        return "more threads (native.threads), each with a core"
    return "more cores or a machine of its own"


def _uses_all_cores(summary: Summary) -> bool:
    """Whether the client has a thread for each core of this machine, so that more workers or threads cannot help."""
    loads = [summary.client_load]
    if summary.load_generators:
        loads = [one.load for one in summary.load_generators if one.host == platform.node()]
    if summary.engine != "native" or _is_delayed_by_python(summary):  # Python uses one core in each process
        return len(loads) >= usable_cores()
    return sum(load.threads for load in loads if load is not None) >= usable_cores()


def _is_delayed_by_python(summary: Summary) -> bool:
    return has_observed(summary, ProblemKind.DELAYED_BY_PYTHON)


def _explain_missed_target(summary: Summary, late_ns: float) -> tuple[ProblemCause, str]:
    """Return why the clients fell behind: too little CPU time, contention, too few clients, or the cluster."""
    if total_stall_ns(summary) >= min(late_ns, summary.elapsed_ns) / 4 and (stall := stall_warning(summary)):
        what = _refer_to_outages(summary) or stall.text
        return ProblemCause.NO_SERVER_RESPONSES, f"the cluster was the bottleneck: {what}"
    has_measured_cause = bool(summary.findings) and summary.findings[0].rule in (
        *SINGLE_STATEMENT_BOTTLENECKS,
        "conflicts",
    )
    if _is_delayed_by_python(summary) and not has_measured_cause:
        return ProblemCause.PYTHON_TOO_SLOW, "Python was the bottleneck"
    latencies = [series.service for name, series in summary.series.items() if name != TOTAL]
    if is_client_bound(summary) and not has_measured_cause:
        return (
            ProblemCause.CLIENT_CPU,
            f"this client's CPU was the bottleneck: give it {advice_for_cpu_bound_client(summary)}",
        )
    if _has_sent_late_with_free_clients(summary, late_ns):
        why = "it began late, was paused, or lacked a free core"
        return ProblemCause.SENT_LATE, f"this client sent late, not because of the cluster: {why}"
    if evidence := describe_contention(summary):
        return ProblemCause.CONTENTION, f"contention: {evidence}, and more clients would compete more"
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
    if rules - {"other_programs"} or has_stall_or_slowdown(summary):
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
