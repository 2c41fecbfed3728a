"""Estimates how long the server spent running each benchmark statement, and waiting for locks, disks or replicas.

The sources are periodic samples of the server's sessions, the server's time counters, or both. Other programs' work can
inflate the counters. Each estimate is therefore capped at the latency that the client measured.
"""

import math
import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.server_metrics import MAX_SERVER_TO_CLIENT_TIME_RATIO, MIN_EVENTS_TO_DIAGNOSE
from ycsbpy.measure.call_counts import BEGINNINGS, OTHER_STATEMENTS
from ycsbpy.measure.statement_names import normalize_statement
from ycsbpy.measure.waits import WAIT_CATEGORY_BY_ACTIVITY, SessionActivity
from ycsbpy.ops import READING_KINDS

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.diagnosis.server_metrics import ActivityTimesByCall, ServerMetrics


_MIN_SESSION_SAMPLES = 5
"""The number of session samples that must show a type of wait, such as lock waits, before the diagnosis counts it.
Fewer samples could be chance."""
_WAITS_TYPICAL_OF_WRITES = (
    SessionActivity.ROW_LOCK,
    SessionActivity.LOG_FSYNC,
    SessionActivity.LOG_WRITE_WAIT,
    SessionActivity.REPLICATION_WAIT,
)
_WRITE_ONLY_DB_OPERATIONS = ("INSERT", "UPDATE", "DELETE", "db.put", "db.put_many", "db.delete", "db.delete_many")
_READ_ONLY_DB_OPERATIONS = (*READING_KINDS, "db.get", "db.get_many", "db.scan")
_YCSB_REDIS_COMMAND_PATTERN = re.compile(r"H?M?[GS]ET(ALL)?|DEL|UNLINK")
_SERVER_ACTIVITY_BY_METRIC_NAME = {
    **{
        f"{activity}_s": activity
        for activity in SessionActivity
        if activity in WAIT_CATEGORY_BY_ACTIVITY and activity is not SessionActivity.LOG_FSYNC
    },
    "lock_s": SessionActivity.ROW_LOCK,
    "miss_s": SessionActivity.DISK_READ,
}
"""Maps each of the server's time counters to the activity that it measures, such as waiting for a row lock.

The counter of fsync time is omitted. Many commits share one fsync, so it would understate their total wait.
"""


def attribute_server_time(server: ServerMetrics) -> ActivityTimesByCall:
    """Return each statement's total time in each server activity, such as running or waiting for a lock."""
    times_by_call: ActivityTimesByCall = {call: defaultdict(float) for call in server.phase_metrics.statement_profiles}
    _add_times_from_statement_stats(times_by_call, server)
    _assign_sampled_waits_to_statements(times_by_call, server)
    _attribute_redis_command_time(times_by_call, server)
    for counter, activity in _SERVER_ACTIVITY_BY_METRIC_NAME.items():
        if seconds := server.counters.counter_delta(counter):
            _split_server_time_by_statement(
                times_by_call, server, activity, seconds * NS_PER_SECOND * server.benchmark_traffic_fraction
            )
    if not any(
        times[SessionActivity.LOG_FSYNC] or times[SessionActivity.LOG_WRITE_WAIT] for times in times_by_call.values()
    ):
        _add_estimated_fsync_waits(times_by_call, server)
    for call, times in times_by_call.items():
        fitted = min(1.0, call.time_in_statement_ns / (sum(times.values()) or 1))
        times.update({activity: ns * fitted for activity, ns in times.items()})
    return times_by_call


def _add_times_from_statement_stats(times_by_call: ActivityTimesByCall, server: ServerMetrics) -> None:
    """Add the execution and wait times from the server's per-statement statistics to ``times_by_call``.

    The server may combine several statements in one entry. They then share the entry's time, each weighted by its
    latency minus the time already assigned to it.

    Generic entries (a bare ``select`` or ``begin``) are processed last, so that exact matches take priority.
    """
    counters = server.counters
    executions = counters.counter_increase_by_label("executions")
    for fingerprint in sorted(executions, key=lambda fingerprint: {"select": 1, "begin": 2}.get(fingerprint, 0)):
        times_s = {
            activity: counters.counter_delta(f"{activity}_s:{fingerprint}") for activity in WAIT_CATEGORY_BY_ACTIVITY
        }
        calls = statements_matching_fingerprint(server.phase_metrics.statement_profiles, fingerprint)
        left = {call: max(0.0, call.time_in_statement_ns - sum(times_by_call[call].values())) for call in calls}
        benchmark_fraction = min(
            1.0,
            sum(_execution_count_upper_bound(server, call, fingerprint) for call in calls) / executions[fingerprint],
        )
        all_ns = min(sum(times_s.values()) * NS_PER_SECOND * benchmark_fraction, sum(left.values()))
        for call, call_ns in _split_by_weight(all_ns, left).items():
            for activity, ns in _split_by_weight(call_ns, times_s).items():
                times_by_call[call][activity] += ns


def statements_matching_fingerprint(calls: Sequence[StatementProfile], fingerprint: str) -> list[StatementProfile]:
    """Return the benchmark's statements that may match ``fingerprint``, a normalised SQL text from the server's
    statistics."""
    if fingerprint == "begin":
        beginnings = [call for call in calls if call.statement.startswith(BEGINNINGS)]
        return beginnings or [call for call in calls if call.operation not in READING_KINDS]
    if same := [call for call in calls if fingerprint in map(normalize_statement, call.statement_texts)]:
        return same
    unnamed = [call for call in calls if call.statement in ("", OTHER_STATEMENTS) or call.statement.startswith("db.")]
    others = _WRITE_ONLY_DB_OPERATIONS if fingerprint.startswith("select") else _READ_ONLY_DB_OPERATIONS
    return [call for call in unnamed if not (call.statement or call.operation).endswith(others)]


def _execution_count_upper_bound(server: ServerMetrics, call: StatementProfile, fingerprint: str) -> float:
    """Return an upper bound for how often the benchmark executed a SQL statement.

    ``call`` has the client's call counts, and ``fingerprint`` is the statement's normalised text.

    The bound is needed because the server's statistics include other clients. For example, if the server counted 1,000
    executions and the bound is 100, only 10 % of their time is attributed to the benchmark.
    """
    if len(call.statement_texts) > 1:
        statements = server.phase_metrics.summary.calls[call.operation].statements
        return sum(statements[text].count for text in call.statement_texts if normalize_statement(text) == fingerprint)
    if call.statement and not call.statement.startswith("db.") and fingerprint != "begin":
        return call.call_stats.count
    per_record = server.counters.requests_per_record.get(call.operation.removeprefix("BATCH_"), math.inf)
    return call.call_stats.count * server.phase_metrics.summary.batch * per_record


def _assign_sampled_waits_to_statements(times_by_call: ActivityTimesByCall, server: ServerMetrics) -> None:
    """Correct each statement's running and waiting times in ``times_by_call``, using samples of the server's sessions.

    The existing times come from statement statistics, which count some waits as running time. For example, if the
    samples show 5 s of lock waits and the statistics only 2 s, then 3 s of running time become lock waits.
    """
    sampled: ActivityTimesByCall = {call: defaultdict(float) for call in times_by_call}
    waits = [wait for wait in server.sampled_waits.waits if wait.activity in WAIT_CATEGORY_BY_ACTIVITY]
    hits: Counter[str] = Counter()
    for wait in waits:
        hits[WAIT_CATEGORY_BY_ACTIVITY[wait.activity]] += wait.hits
    for wait in waits:
        if hits[WAIT_CATEGORY_BY_ACTIVITY[wait.activity]] >= _MIN_SESSION_SAMPLES:
            calls = _statements_matching_wait_event(
                server.phase_metrics.statement_profiles, wait.activity, wait.statement
            )
            for call, ns in _split_by_weight(
                wait.seconds * NS_PER_SECOND, {call: call.time_in_statement_ns for call in calls}
            ).items():
                sampled[call][wait.activity] += ns
    for call, times in times_by_call.items():
        missed = {activity: max(0.0, ns - times[activity]) for activity, ns in sampled[call].items()}
        times[SessionActivity.RUNNING] = max(0.0, times[SessionActivity.RUNNING] - sum(missed.values()))
        times.update({activity: times[activity] + ns for activity, ns in missed.items()})


def _split_server_time_by_statement(
    times_by_call: ActivityTimesByCall, server: ServerMetrics, activity: SessionActivity, total_activity_ns: float
) -> None:
    """Divide the server's total time in one activity, such as lock waits, among the statements in ``times_by_call``.

    For example, if the server reports 10 s of lock waits and 7 s are already assigned to statements, the other 3 s are
    divided. Each statement is weighted by its latency minus the waits already assigned to it.
    """
    calls = _statements_matching_wait_event(server.phase_metrics.statement_profiles, activity, "")
    if total_activity_ns > MAX_SERVER_TO_CLIENT_TIME_RATIO * sum(call.time_in_statement_ns for call in calls):
        # It is the time of other clients.
        return
    missed_ns = max(0.0, total_activity_ns - sum(times_by_call[call][activity] for call in calls))
    unclear = {
        call: max(
            0.0,
            call.time_in_statement_ns
            - sum(times_by_call[call].values())
            + times_by_call[call][SessionActivity.RUNNING],
        )
        for call in calls
    }
    for call, part_ns in _split_by_weight(missed_ns, unclear).items():
        _count_execution_time_as_wait(times_by_call[call], activity, part_ns, server)


def _count_execution_time_as_wait(
    times: dict[str, float], activity: SessionActivity, ns: float, server: ServerMetrics
) -> None:
    if (server.sampled_waits.samples or server.counters.is_tidb) and activity is not SessionActivity.RUNNING:
        times[SessionActivity.RUNNING] = max(0.0, times[SessionActivity.RUNNING] - ns)
    times[activity] += ns


def mean_fsync_ns(server: ServerMetrics) -> float:
    """Return the mean duration of the server's log fsyncs, or 0 if there were too few for a reliable mean."""
    counters = server.counters
    count = counters.counter_delta("syncs")
    if "syncs" not in counters.growth and server.phase_metrics.covers_all_shards:
        count = min(
            counters.counter_delta("most_syncs"),
            server.number_of_writes + server.request_count_of_other_programs("requests"),
        )
    return counters.counter_delta("sync_s") / count * NS_PER_SECOND if count >= MIN_EVENTS_TO_DIAGNOSE else 0.0


def _add_estimated_fsync_waits(times_by_call: ActivityTimesByCall, server: ServerMetrics) -> None:
    """Estimate how long committing statements waited for log fsyncs, and add the time to ``times_by_call``.

    A commit first waits for any fsync that is already in progress, and then for the fsync of its own log record.
    """
    counters, sync_ns = server.counters, mean_fsync_ns(server)
    if not sync_ns or server.database_setup.syncs is False:
        return
    busy = min(1.0, counters.counter_delta("sync_s") / (counters.seconds * counters.servers or 1))
    with_commit = {call.operation for call in times_by_call if call.is_commit}
    for call, times in times_by_call.items():
        may_commit = call.is_commit or call.operation not in (*READING_KINDS, *with_commit)
        if may_commit and sync_ns <= MAX_SERVER_TO_CLIENT_TIME_RATIO * call.mean_ns:
            _count_execution_time_as_wait(
                times,
                SessionActivity.LOG_FSYNC,
                min(call.time_in_statement_ns, (1 + busy) * sync_ns * call.call_stats.count),
                server,
            )


def _attribute_redis_command_time(times_by_call: ActivityTimesByCall, server: ServerMetrics) -> None:
    """Add the execution time and estimated queueing time of Redis commands to ``times_by_call``.

    Redis is single-threaded, so each running command delays all other pending commands.
    """
    run, counters = server.phase_metrics, server.counters
    rate, all_calls_ns = run.operation_count / run.summary.seconds, 0.0
    for name, (count, seconds) in server.redis_command_stats.items():
        if call := find_profile_of_redis_command(run.statement_profiles, name):
            times_by_call[call][SessionActivity.RUNNING] += (
                seconds * NS_PER_SECOND * min(1.0, call.call_stats.count / count)
            )
        elif is_generated_by_redis_driver(server, name):
            for call, ns in _split_by_weight(
                seconds * NS_PER_SECOND * server.benchmark_traffic_fraction,
                {one: one.time_in_statement_ns for one in times_by_call},
            ).items():
                times_by_call[call][SessionActivity.RUNNING] += ns
        present = min(run.summary.clients, run.mean_operations_in_flight + rate * seconds / count / 2)
        all_calls_ns += seconds * NS_PER_SECOND * max(1.0, present / max(1, counters.servers))
    if server.redis_command_stats and run.covers_all_shards:
        left = {
            call: max(0.0, call.time_in_statement_ns - times[SessionActivity.RUNNING])
            for call, times in times_by_call.items()
        }
        queued_ns = max(0.0, all_calls_ns - sum(times[SessionActivity.RUNNING] for times in times_by_call.values()))
        for call, ns in _split_by_weight(min(queued_ns, sum(left.values())), left).items():
            times_by_call[call][SessionActivity.LATCH] += ns


def is_generated_by_redis_driver(server: ServerMetrics, command: str) -> bool:
    """Return whether a Redis command, such as ``HSET``, can be attributed to ycsbpy's driver rather than to the user.

    If the scenario sends its own commands, the two cannot be told apart, and the result is ``False``.
    """
    has_own_commands = any(
        counts.statements and not counts.key_calls for counts in server.phase_metrics.summary.calls.values()
    )
    return not has_own_commands and _YCSB_REDIS_COMMAND_PATTERN.fullmatch(command) is not None


def find_profile_of_redis_command(calls: Sequence[StatementProfile], name: str) -> StatementProfile | None:
    """Return the client-side timings of a Redis command such as ``GET``, or ``None``. Subcommands are not
    distinguished."""
    first_word = re.split(r"[ |]", name)[0]
    return next((call for call in calls if call.statement.upper().split(" ")[0] == first_word), None)


def _statements_matching_wait_event(
    calls: Sequence[StatementProfile], activity: str, statement: str
) -> Sequence[StatementProfile]:
    """Return the benchmark's statements that could have been waiting when the server recorded a wait.

    ``activity`` is the type of wait, such as a row lock. ``statement`` is the text of the waiting statement, if known.
    """
    found = [call for call in calls if statement in call.statement_texts]
    if not found and activity in _WAITS_TYPICAL_OF_WRITES:
        found = [call for call in calls if call.operation not in READING_KINDS]
    return found or calls


def _split_by_weight[Key](ns: float, weights: Mapping[Key, float]) -> dict[Key, float]:
    whole = sum(weights.values()) or 1
    return {key: ns * weight / whole for key, weight in weights.items()}
