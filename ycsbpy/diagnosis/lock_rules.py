"""Diagnoses lock waits and conflicts in a server, including the lock type and holder where known."""

from enum import Enum
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.common_findings import (
    CONTENTION_ADVICE,
    MIN_BOTTLENECK_TIME_FRACTION,
    format_percent_of_latency,
    format_possible_causes,
)
from ycsbpy.diagnosis.server_metrics import MIN_EVENTS_TO_DIAGNOSE
from ycsbpy.measure.diagnosis import Finding
from ycsbpy.measure.waits import LOCK_ACTIVITIES, WAIT_CATEGORY_BY_ACTIVITY, SessionActivity
from ycsbpy.runner.contention import count_conflict_failures, time_lost_to_conflicts
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.diagnosis.server_metrics import ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown

_SLOW_SCENARIO_CODE_NS = 1_000_000
"""How long a scenario must compute or sleep inside a transaction before the diagnosis reports that it holds locks
needlessly."""
_LOCKED_ROWS_WARNING_THRESHOLD = 100
"""The row count per operation above which the diagnosis advises the user to lock fewer rows."""
_LOCK_LABELS = {
    SessionActivity.ROW_LOCK: "locks on rows",
    SessionActivity.TABLE_LOCK: "a table's lock",
    SessionActivity.GLOBAL_LOCK: "the global lock of the server",
    SessionActivity.ADVISORY_LOCK: "an advisory lock",
}
_ADVICE_IF_BENCHMARK_HOLDS_LOCK = {
    SessionActivity.ROW_LOCK: "Spread the writes over more rows, or use fewer clients",
    SessionActivity.TABLE_LOCK: "Lock single rows instead of the table",
    SessionActivity.GLOBAL_LOCK: "Leave that statement out of the run",
    SessionActivity.ADVISORY_LOCK: "Use more different locks, or fewer clients",
}
_ADVICE_TO_FIND_LOCK_HOLDER = "Look for it among the server's other sessions"
_ADVICE_IF_LOCK_HOLDER_UNKNOWN = {
    SessionActivity.ROW_LOCK: CONTENTION_ADVICE,
    SessionActivity.TABLE_LOCK: format_possible_causes(
        "a backup", "LOCK TABLES", "a change of the schema", test=_ADVICE_TO_FIND_LOCK_HOLDER
    ),
    SessionActivity.GLOBAL_LOCK: format_possible_causes(
        "a backup", "FLUSH TABLES WITH READ LOCK", "fsyncLock", test=_ADVICE_TO_FIND_LOCK_HOLDER
    ),
    SessionActivity.ADVISORY_LOCK: format_possible_causes(
        "the clients take the same lock", "another program holds it", test="With --threads 1, only the second remains"
    ),
}


class _ConflictType(Enum):
    """The ways in which concurrent transactions can block or abort each other. Each value is a heading in the
    bottleneck report."""

    LOCKS = "Locks"
    OTHER_CONFLICTS = "Contention"
    DEADLOCKS = "Deadlocks"
    WRITE_CONFLICTS = "Write conflicts"
    SERIALIZATION_FAILURES = "Serialization failures"


def detect_conflicts(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect operations that wait for locks or are retried after conflicts."""
    kind, facts, advice = _describe_aborts(server)
    if operation.of("lock_waits") >= MIN_BOTTLENECK_TIME_FRACTION * operation.of("lock_waits", "locks") > 0:
        fact, for_locks = _describe_lock_waits(server, operation)
        kind, facts, advice = kind or _ConflictType.LOCKS, [*facts, fact], advice or for_locks
    if kind is None:
        return None
    if (deadlocks := round(server.counters.counter_delta("deadlocks"))) and kind in (
        _ConflictType.LOCKS,
        _ConflictType.OTHER_CONFLICTS,
    ):
        facts.append(f"the server also ended {format_count(deadlocks, 'deadlock')}")
    if holding := _describe_idle_in_transaction(server, operation):
        facts.append(holding)
        advice = (
            advice if kind is _ConflictType.DEADLOCKS else "Move that out of the transaction, or before its first lock"
        )
    return BottleneckCause(Finding("conflicts", kind.value, "; ".join(facts), advice or CONTENTION_ADVICE))


def detect_frequent_aborts(server: ServerMetrics) -> BottleneckCause | None:
    """Detect frequent conflicts even when they do not dominate the latency."""
    kind, facts, advice = _describe_aborts(server)
    if kind is None:
        return None
    finding = Finding(
        "conflicts",
        kind.value,
        "; ".join(facts),
        advice or CONTENTION_ADVICE,
        server.phase_metrics.time_spent_on("locks").mean_ns,
    )
    return BottleneckCause(finding)


def may_have_slow_lock_holders(server: ServerMetrics, operation: Breakdown) -> bool:
    """Return whether an operation's lock waits could be caused by slow benchmark statements that hold the locks.

    This applies only to row and advisory locks. The result is ``False`` if the locks were mostly held by another
    program.
    """
    kind = _most_awaited_lock_type(server, operation)
    return server.most_common_lock_holder_state != SessionActivity.EXTERNAL_LOCK_HOLDER and kind in (
        SessionActivity.ROW_LOCK,
        SessionActivity.ADVISORY_LOCK,
    )


def _is_lock_held_by_other_program(server: ServerMetrics, operation: Breakdown) -> bool:
    """Return whether the evidence shows that another program holds the lock that blocks the benchmark's clients."""
    kind = _most_awaited_lock_type(server, operation)
    is_foreign_kind = kind in (
        SessionActivity.TABLE_LOCK,
        SessionActivity.GLOBAL_LOCK,
    ) and not _find_statement_taking_lock(server, kind)
    return server.most_common_lock_holder_state == SessionActivity.EXTERNAL_LOCK_HOLDER or (
        not server.most_common_lock_holder_state and is_foreign_kind
    )


def _describe_aborts(server: ServerMetrics) -> tuple[_ConflictType | None, list[str], str]:
    """Describe frequent transaction aborts as ``(conflict kind, evidence, advice)``. The kind is ``None`` if conflicts
    and deadlocks were rare."""
    run, counters = server.phase_metrics, server.counters
    lost = [
        each
        for each in time_lost_to_conflicts(run.summary)
        if not run.operations_to_diagnose or each.operation in run.operations_to_diagnose
    ]
    facts, failed = [each.report_message for each in lost[:1]], count_conflict_failures(run.summary)
    of_statements = [counts for counts in run.summary.calls.values() if not counts.key_calls]
    ended = failed + sum(counts.repeated_transactions for counts in of_statements)
    deadlocks = round(min(ended, counters.counter_delta("deadlocks")))
    others = (
        ended - deadlocks if "deadlocks" in counters.growth else round(counters.counter_delta("serialization_failures"))
    )
    if "serialization_failures" in counters.growth:
        deadlocks = ended - others
    is_frequent = bool(lost) or failed >= max(MIN_EVENTS_TO_DIAGNOSE, run.operation_count / 10)
    if deadlocks >= max(1, others) and (
        is_frequent or _max_deadlock_wait_ns(server, deadlocks) >= MIN_BOTTLENECK_TIME_FRACTION * run.total_service_ns
    ):
        advice = "Let all transactions lock their rows in the same order"
        return _ConflictType.DEADLOCKS, [f"the server ended {format_count(deadlocks, 'deadlock')}", *facts], advice
    if is_frequent and others:
        evidence = format_count(others, "serialization failure") + f" and {format_count(deadlocks, 'deadlock')}" * bool(
            deadlocks
        )
        advice = "Let transactions share fewer rows, use fewer clients, or a lower isolation level if that is safe"
        if counters.is_tidb:
            advice = "Let transactions share fewer rows, use fewer clients, or tidb_txn_mode=pessimistic"
            return _ConflictType.WRITE_CONFLICTS, [f"TiDB rejected {format_count(others, 'commit')}", *facts], advice
        return _ConflictType.SERIALIZATION_FAILURES, [f"the server reported {evidence}", *facts], advice
    if is_frequent and not lost:
        facts.append(f"{failed:,} of {format_count(run.operation_count, 'operation')} failed with a conflict")
    repeated = counters.counter_delta("conflicts") * server.benchmark_traffic_fraction
    if server.number_of_writes and repeated >= max(
        MIN_EVENTS_TO_DIAGNOSE,
        MIN_BOTTLENECK_TIME_FRACTION * server.number_of_writes * server.accessed_record_count / run.operation_count,
    ):
        facts.append(f"{format_count(server.number_of_writes, 'write')} met {repeated:,.0f} write conflicts")
    return _ConflictType.OTHER_CONFLICTS if facts else None, facts, ""


def _max_deadlock_wait_ns(server: ServerMetrics, deadlocks: int) -> float:
    """Return an upper bound for the total time that clients were blocked by deadlocks.

    PostgreSQL takes one second to detect a deadlock. At worst, all clients queue behind the deadlocked transactions
    meanwhile, so the bound is ``deadlocks * clients`` seconds. Return 0 if no operation took as long as a second.
    """
    summary = server.phase_metrics.summary
    longest_ns = max(series.service.max_ns for series in summary.series.values())
    return deadlocks * summary.clients * NS_PER_SECOND if longest_ns >= NS_PER_SECOND else 0.0


def _most_awaited_lock_type(server: ServerMetrics, operation: Breakdown) -> SessionActivity:
    return max(
        LOCK_ACTIVITIES,
        key=lambda kind: sum(
            server.time_in_session_states_ns(call, kind) for call in server.statement_profiles_of(operation)
        ),
    )


def _find_statement_taking_lock(server: ServerMetrics, kind: SessionActivity) -> StatementProfile | None:
    """Return a benchmark statement that explicitly takes the given type of lock, such as ``LOCK TABLES``, or
    ``None``."""
    return next((call for call in server.phase_metrics.statement_profiles if call.takes_lock(kind)), None)


def _describe_lock_waits(server: ServerMetrics, operation: Breakdown) -> tuple[str, str]:
    """Return the evidence and advice for an operation's lock waits."""
    run, kind, holder = (
        server.phase_metrics,
        _most_awaited_lock_type(server, operation),
        server.most_common_lock_holder_state,
    )
    time = run.summarize_latency_component(lambda each: each.of("lock_waits") if each is operation else 0.0)
    clients, waiting = run.summary.clients, round(time.mean_ns * run.operation_count / run.summary.elapsed_ns)
    evidence = f"{format_percent_of_latency(time)} is spent waiting for {_LOCK_LABELS[kind]}"
    if waiting >= max(2, MIN_BOTTLENECK_TIME_FRACTION * clients):
        evidence = f"{min(waiting, clients):,} of {clients:,} clients wait for {_LOCK_LABELS[kind]}"
    if holder == SessionActivity.EXTERNAL_LOCK_HOLDER:
        session = server.sampled_waits.foreign_session
        return f"{evidence}, held by another program" + f" ({session})" * bool(session), "End its transaction"
    if call := _find_statement_taking_lock(server, kind):
        return f"{evidence}, which {call.name} of {call.operation} takes", _ADVICE_IF_BENCHMARK_HOLDS_LOCK[kind]
    if not holder:
        evidence += ", which no statement of this run takes" * _is_lock_held_by_other_program(server, operation)
        return evidence, _ADVICE_IF_LOCK_HOLDER_UNKNOWN[kind]
    evidence += ", held by other clients of this run"
    if WAIT_CATEGORY_BY_ACTIVITY.get(holder) in ("log", "replicas", "store_writes"):
        evidence += " while they commit"
    counts = run.summary.calls.get(operation.operation)
    rows = server.counters.counter_delta("changed_rows") / run.operation_count + (
        counts.keys_found / operation.count if counts else 0
    )
    scanned = sum(server.counters.counter_increase_by_label("scanned_rows").values()) / run.operation_count
    if (
        kind is SessionActivity.ROW_LOCK
        and max(rows, scanned / MIN_EVENTS_TO_DIAGNOSE) > _LOCKED_ROWS_WARNING_THRESHOLD
    ):
        return evidence, "Let a transaction read and lock fewer rows"
    if kind is SessionActivity.TABLE_LOCK:
        return evidence, format_possible_causes(
            "an engine such as MyISAM", "a procedure that locks it", test="See the schema"
        )
    return evidence, _ADVICE_IF_BENCHMARK_HOLDS_LOCK[kind]


def _describe_idle_in_transaction(server: ServerMetrics, operation: Breakdown) -> str:
    """Return a message if the scenario's Python code computes or sleeps inside a transaction, and so holds locks
    needlessly. Otherwise return an empty string."""
    summary = server.phase_metrics.summary
    if (
        not summary.calls
        or _is_lock_held_by_other_program(server, operation)
        or server.most_common_lock_holder_state in WAIT_CATEGORY_BY_ACTIVITY
    ):
        return ""
    name, counts = max(summary.calls.items(), key=lambda item: item[1].own_in_transactions_ns)
    holder = next((each for each in server.phase_metrics.latency_breakdowns if each.operation == name), operation)
    scenario_ns = counts.own_in_transactions_ns / holder.count
    if scenario_ns < max(_SLOW_SCENARIO_CODE_NS, (holder.service_ns - holder.of("lock_waits", "locks")) / 3):
        return ""
    return f"{name} keeps its transaction open for {format_latency(scenario_ns)} of its own code or sleep"
