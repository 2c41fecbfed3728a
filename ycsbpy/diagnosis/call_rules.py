"""Diagnosis rules that need only the client's call statistics, and so apply to every database."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import FAR_NS
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.diagnosis import SLOW_NETWORK, Finding
from ycsbpy.ops import TOTAL
from ycsbpy.wording import counted, duration

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.figures import PhaseMetrics
    from ycsbpy.measure.diagnosis import Breakdown

__all__ = ["MANY_BYTES", "large_results", "round_trips", "slow_network"]

_MIN_TIME_FRACTION = 0.5
_MANY_CALLS = 20
"""The number of similar calls per operation from which round trips are reported."""
_MANY_DIFFERENT_CALLS = 100
_AT_ONCE = 1.5
"""Calls count as concurrent if their total time exceeds this multiple of the operation's time."""
_MANY_ROWS, MANY_BYTES = 500, 100_000
"""The row count and size from which one request or response counts as large."""
_ROW_NS, _BYTE_NS = 10_000, 50
"""Rough upper bounds for reading, sending and decoding one row or byte, without waiting for a CPU."""
_AT_ONCE_ON_KEYS = {"db.get": "db.get_many", "db.put": "db.put_many", "db.delete": "db.delete_many"}


def slow_network(run: PhaseMetrics, operation: Breakdown, round_trip_ns: float) -> Blame | None:
    """Detect a long network round trip to the server."""
    if round_trip_ns < FAR_NS:
        return None
    trips = max(1, round(operation.of("network") / round_trip_ns))
    name = "an operation" if operation.operation == TOTAL else operation.operation
    evidence = f"{name} waits for {counted(trips, 'round trip')} of {duration(round_trip_ns)}"
    advice = "Run ycsbpy nearer to the server" + ", or make fewer calls" * (trips > 1 and bool(run.summary.calls))
    return Blame(Finding(SLOW_NETWORK, "Slow network", evidence, advice, run.time_in("network").ns))


def round_trips(run: PhaseMetrics, calls: Sequence[Call]) -> Blame | None:
    """Detect an operation that makes many sequential calls."""
    if run.summary.phase == "load":  # an operation is a batch of records
        return None
    for call in calls:
        counts = run.summary.calls.get(call.operation)
        if counts is None:
            continue
        all_calls = counts.calls / call.operations  # a pipeline counts as one call
        together = [each for each in run.calls if each.operation == call.operation]
        if all_calls < _MANY_CALLS or sum(each.counts.sum_ns for each in together) > _AT_ONCE * call.operation_ns:
            continue
        if call.per_operation >= _MANY_CALLS and call.time_fraction >= _MIN_TIME_FRACTION:
            sends, ns = f"sends {call.name} {min(call.per_operation, all_calls):,.0f} times", call.ns
            each_ns = call.mean_ns
        elif all_calls >= _MANY_DIFFERENT_CALLS:
            sends, ns = f"makes {all_calls:,.0f} calls", sum(each.ns for each in together)
            each_ns = ns / counts.calls
        else:
            continue
        if ns >= _MIN_TIME_FRACTION * call.operation_ns:
            evidence = f"{call.operation} {sends}, one after the other, and waits {duration(each_ns)} for each"
            return Blame(Finding("round_trips", "Many small calls", evidence, _fewer(call), ns / run.operations), call)
    return None


def _fewer(call: Call) -> str:
    if call.text in _AT_ONCE_ON_KEYS:
        return f"Pass the keys to one {_AT_ONCE_ON_KEYS[call.text]}"
    if call.text.startswith("db."):
        return "Make fewer calls, or make them at once with asyncio.gather"
    if " " not in call.text:
        return "Pass them to db.command as one list, which is a pipeline"
    return "Let one statement handle many rows, for example with a list of keys or a join"


def large_results(run: PhaseMetrics, calls: Sequence[Call], record_bytes: int = 0) -> Blame | None:
    """Detect requests or responses large enough to explain the time of an operation's most expensive call.

    ``record_bytes`` is the record size of a built-in workload.
    """
    for call in calls:
        of_records = CallCounts(bytes_read=record_bytes * call.operations)
        counts = run.summary.calls.get(call.operation, of_records)
        written = 0 if run.summary.phase == "load" else counts.bytes_written  # a load sends whole batches
        rows, size = counts.keys_found, max(counts.bytes_read, written)
        has_many_rows = rows >= _MANY_ROWS * call.counts.count
        if call.time_fraction < _MIN_TIME_FRACTION or not (has_many_rows or size >= MANY_BYTES * call.counts.count):
            continue
        if (rows * _ROW_NS + size * _BYTE_NS) / call.operations < _MIN_TIME_FRACTION * call.fastest_operation_ns:
            continue
        amount = f"{size / call.operations / 1e6:,.2f} MB"
        if has_many_rows:
            amount = f"{rows / call.operations:,.0f} {'keys' if call.text.startswith('db.') else 'rows'} ({amount})"
        title, evidence = "Large results", f"each {call.operation} receives {amount}"
        advice = "Ask for less: fewer rows or fields, or let the server add them up"
        if counts is of_records:
            title, evidence, advice = "Large values", f"a record has {amount}", "Lower fieldlength or fieldcount"
        elif written > counts.bytes_read and not has_many_rows:
            title, evidence, advice = "Large values", f"each {call.operation} sends {amount}", "Write smaller values"
        elif call.text == "db.scan":
            title, advice = "Long scans", "Give db.scan a smaller limit or range, or keys_only=True"
        return Blame(Finding("large_results", title, evidence, advice, call.ns / run.operations), call)
    return None
