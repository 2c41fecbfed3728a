"""Diagnosis rules that need only the client's measurements, and so apply to every database."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.client_waits import (
    busiest_thread_load,
    is_builtin_scenario,
    thread_time_fraction_in_scenario_code,
)
from ycsbpy.diagnosis.common_findings import (
    MIN_BOTTLENECK_TIME_FRACTION,
    SLOW_ROUND_TRIP_NS,
    format_possible_causes,
)
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.client_cpu import BUSY_MACHINE_ADVICE, advice_for_cpu_bound_client, client_bottleneck_of
from ycsbpy.measure.diagnosis import CLIENT_LATENCY_COMPONENTS, SLOW_NETWORK_RULE_ID, Finding
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.summary import has_missed_target
from ycsbpy.ops import TOTAL
from ycsbpy.runner.client_estimate import diagnose_too_few_clients
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.diagnosis.phase_metrics import PhaseMetrics
    from ycsbpy.measure.diagnosis import Breakdown
    from ycsbpy.measure.summary import Summary

_YCSB_DEFAULT_RECORD_COUNT = 1000
"""The record count of YCSB's sample workloads. The diagnosis does not suggest more clients for loading so few
records."""
_MIN_OP_TIME_FRACTION_TO_REPORT = 0.5
_MIN_STATEMENT_REPEATS_TO_REPORT = 20
"""How often one operation must send the same statement before the diagnosis reports too many round trips."""
_MIN_CALLS_PER_OP_TO_REPORT = 100
_MAX_CALL_TO_OP_TIME_RATIO = 1.5
"""The threshold for detecting concurrent database calls within an operation.

The calls must have overlapped if their durations add up to more than this multiple of the operation's duration.
"""
_LARGE_RESULT_ROWS, LARGE_RESULT_BYTES = 500, 100_000
"""The minimum rows or bytes per call for which the diagnosis reports large results or values."""
_MAX_EXPECTED_FETCH_NS_PER_ROW, _MAX_EXPECTED_FETCH_NS_PER_BYTE = 10_000, 50
"""Rough upper bounds for the time to read, send and decode one row and one byte, excluding CPU waits. Used to check
whether a result's size can explain a call's latency."""
_BATCH_EQUIVALENTS = {"db.get": "db.get_many", "db.put": "db.put_many", "db.delete": "db.delete_many"}


def detect_slow_network(
    run: PhaseMetrics, operation: Breakdown, round_trip_ns: float, *, is_local: bool, counted_trips: float = 0.0
) -> BottleneckCause | None:
    """Detect a long round trip to the server. ``is_local`` says that the server's address is on this machine.

    ``counted_trips`` are the operation's requests. They are named only if they were sent one after the other.
    """
    if round_trip_ns < SLOW_ROUND_TRIP_NS or (is_local and client_bottleneck_of(run.summary)):  # it delays pings too
        return None
    name = "an operation" if operation.operation == TOTAL else operation.operation
    trips = round(counted_trips)
    evidence = f"a round trip takes {format_latency(round_trip_ns)}"
    if trips and trips == round(operation.of("network") / round_trip_ns):
        evidence = f"{name} waits for {format_count(trips, 'round trip')} of {format_latency(round_trip_ns)}"
    title, advice = "Slow network", "Run ycsbpy nearer to the server"
    if is_local:
        title, evidence = "Slow round trips", f"{evidence}, although the server's address is on this machine"
        advice = format_possible_causes("a tunnel", "a proxy", "a lack of free cores", test="Remove that delay")
    advice += ", or make fewer calls" * (trips > 1)
    return BottleneckCause(Finding(SLOW_NETWORK_RULE_ID, title, evidence, advice, run.time_spent_on("network").mean_ns))


def detect_many_round_trips(run: PhaseMetrics, calls: Sequence[StatementProfile]) -> BottleneckCause | None:
    """Detect an operation that makes many sequential calls."""
    if run.summary.phase == "load":  # an operation is a batch of records
        return None
    for call in calls:
        counts = run.summary.calls.get(call.operation)
        if counts is None:
            continue
        all_calls = counts.calls / call.parent_operation_count  # a pipeline counts as one call
        together = [each for each in run.statement_profiles if each.operation == call.operation]
        if (
            all_calls < _MIN_STATEMENT_REPEATS_TO_REPORT
            or sum(each.call_stats.sum_ns for each in together)
            > _MAX_CALL_TO_OP_TIME_RATIO * call.parent_operation_total_ns
        ):
            continue
        if (
            call.calls_per_operation >= _MIN_STATEMENT_REPEATS_TO_REPORT
            and call.fraction_of_operation_time >= _MIN_OP_TIME_FRACTION_TO_REPORT
        ):
            sends, ns = (
                f"sends {call.name} {min(call.calls_per_operation, all_calls):,.0f} times",
                call.time_in_statement_ns,
            )
            each_ns = call.mean_ns
        elif all_calls >= _MIN_CALLS_PER_OP_TO_REPORT:
            sends, ns = f"makes {all_calls:,.0f} calls", sum(each.time_in_statement_ns for each in together)
            each_ns = ns / counts.calls
        else:
            continue
        if ns >= _MIN_OP_TIME_FRACTION_TO_REPORT * call.parent_operation_total_ns:
            evidence = f"{call.operation} {sends}, one after the other, and waits {format_latency(each_ns)} for each"
            return BottleneckCause(
                Finding("round_trips", "Many small calls", evidence, _batching_advice(call), ns / run.operation_count),
                call,
            )
    return None


def _batching_advice(call: StatementProfile) -> str:
    if call.statement in _BATCH_EQUIVALENTS:
        return f"Pass the keys to one {_BATCH_EQUIVALENTS[call.statement]}"
    if call.statement.startswith("db."):
        return "Make fewer calls, or make them at once with asyncio.gather"
    if " " not in call.statement:
        return "Pass them to db.command as one list, which is a pipeline"
    return "Let one statement handle many rows, for example with a list of keys or a join"


def detect_large_results(
    run: PhaseMetrics, calls: Sequence[StatementProfile], record_bytes: int = 0
) -> BottleneckCause | None:
    """Detect an operation that is slow because its main database call sends or receives a lot of data.

    Built-in workloads do not count transferred bytes, so their record size, ``record_bytes``, is used instead.
    """
    for call in calls:
        record_counts = CallCounts(bytes_read=record_bytes * call.parent_operation_count)
        counts = run.summary.calls.get(call.operation, record_counts)
        written = 0 if run.summary.phase == "load" else counts.bytes_written  # a load sends whole batches
        rows, size = counts.keys_found, max(counts.bytes_read, written)
        has_many_rows = rows >= _LARGE_RESULT_ROWS * call.call_stats.count
        if call.fraction_of_operation_time < _MIN_OP_TIME_FRACTION_TO_REPORT or not (
            has_many_rows or size >= LARGE_RESULT_BYTES * call.call_stats.count
        ):
            continue
        if (
            rows * _MAX_EXPECTED_FETCH_NS_PER_ROW + size * _MAX_EXPECTED_FETCH_NS_PER_BYTE
        ) / call.parent_operation_count < _MIN_OP_TIME_FRACTION_TO_REPORT * call.parent_operation_min_ns:
            continue
        amount = f"{size / call.parent_operation_count / 1e6:,.2f} MB"
        if has_many_rows:
            amount = (
                f"{rows / call.parent_operation_count:,.0f} "
                f"{'keys' if call.statement.startswith('db.') else 'rows'} ({amount})"
            )
        title, evidence = "Large results", f"each {call.operation} receives {amount}"
        advice = "Ask for less: fewer rows or fields, or let the server add them up"
        if counts is record_counts:
            title, evidence, advice = "Large values", f"a record has {amount}", "Lower fieldlength or fieldcount"
        elif written > counts.bytes_read and not has_many_rows:
            title, evidence, advice = "Large values", f"each {call.operation} sends {amount}", "Write smaller values"
        elif call.statement == "db.scan":
            title, advice = "Long scans", "Give db.scan a smaller limit or range, or keys_only=True"
        return BottleneckCause(
            Finding("large_results", title, evidence, advice, call.time_in_statement_ns / run.operation_count), call
        )
    return None


def detect_too_few_clients(run: PhaseMetrics, *, has_write_timings: bool = False) -> Finding | None:
    """Detect that throughput is limited by the number of clients: all are busy, but the database has spare capacity.

    Slow writes could instead mean a slow disk or replica. A run with slow writes is therefore judged only if the server
    measured its fsync and replication waits (``has_write_timings``), or TiKV's store metrics are available.
    """
    summary, waited = run.summary, run.time_spent_on("client")
    if (
        summary.phase == "load"
        and not summary.target
        and not summary.stopped_by
        and run.operation_count * summary.batch - summary.short_batch <= _YCSB_DEFAULT_RECORD_COUNT
    ):
        return None
    missed = {verdict.objective.figure for verdict in summary.objectives if not verdict.met}
    if not summary.target and missed and "rate" not in missed:  # more clients make no operation faster
        return None
    capacity, is_behind = run.server_capacity, waited.mean_ns >= run.mean_service_ns or has_missed_target(summary)
    if capacity.is_exhausted or (summary.target and not is_behind):
        return None
    finding = diagnose_too_few_clients(
        summary,
        capacity.store_count,
        has_headroom=capacity.has_headroom,
        has_write_metrics=has_write_timings or capacity.has_write_metrics,
    )
    return finding and replace(finding, explains_ns=waited.mean_ns)


def client_finding(run: PhaseMetrics) -> Finding | None:
    return explain_client_bottleneck(run.summary, run.latency_breakdowns)


def explain_client_bottleneck(summary: Summary, breakdowns: Sequence[Breakdown]) -> Finding | None:
    """Return the finding that shows the verdict on the client, if it was the bottleneck."""
    if not client_bottleneck_of(summary):
        return None
    load, scenario_fraction = busiest_thread_load(summary), thread_time_fraction_in_scenario_code(summary)
    title, advice = "Client's CPU", f"Give it {advice_for_cpu_bound_client(summary)}"
    evidence = f"its busiest thread runs {load.cpu:.0%} of the time, and waits for a core {load.waiting:.0%}"
    if scenario_fraction >= max(MIN_BOTTLENECK_TIME_FRACTION, load.cpu + load.waiting) / 2 and not is_builtin_scenario(
        summary
    ):
        title, evidence = "Own code", "while it blocks or computes, the responses of all other clients wait for Python"
        advice = "Await instead of blocking, compute less, or use more processes"
        advice += "" if summary.load_generators else " (--workers)"
    elif load.waiting >= load.cpu:
        title, advice = "Client lacks a core", BUSY_MACHINE_ADVICE.capitalize()
    elif has_observed(summary, ProblemKind.DELAYED_BY_PYTHON):
        evidence = f"its Python code keeps {'clients' if summary.engine == 'native' else 'responses'} waiting"
    waited_ns = sum(each.of(*CLIENT_LATENCY_COMPONENTS) * each.count for each in breakdowns)
    return Finding("client_cpu", title, evidence, advice, waited_ns / max(1, sum(each.count for each in breakdowns)))
