"""The rules that need only the client's counts of a scenario's calls. They apply to every database."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.diagnosis.calls import Blame
from ycsbpy.measure.diagnosis import Finding
from ycsbpy.wording import duration

if TYPE_CHECKING:
    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.figures import Figures

__all__ = ["large_results", "round_trips"]

_MOST_OF_IT = 0.5
_MANY_CALLS = 20
"""Of one kind, in one operation."""
_MANY_DIFFERENT_CALLS = 100
_AT_ONCE = 1.5
"""Calls whose times add up to this multiple of their operation's time did not wait for each other."""
_MANY_ROWS, _MANY_BYTES = 500, 256_000
"""In the answer to one call."""
_ROW_NS, _BYTE_NS = 10_000, 20
"""About the most that reading, sending and decoding take, in the operation that has waited least for a core."""
_AT_ONCE_ON_KEYS = {"db.get": "db.get_many", "db.put": "db.put_many", "db.delete": "db.delete_many"}


def round_trips(run: Figures) -> Blame | None:
    """An operation makes many calls, one after the other."""
    if run.summary.phase == "load":  # an operation is a block of records
        return None
    for call in run.notable_calls:
        counts = run.summary.calls.get(call.operation)
        if counts is None:
            continue
        all_calls = counts.calls / call.operations  # a pipeline is one
        together = [each for each in run.calls if each.operation == call.operation]
        if all_calls < _MANY_CALLS or sum(each.counts.sum_ns for each in together) > _AT_ONCE * call.operation_ns:
            continue
        if call.per_operation >= _MANY_CALLS and call.share >= _MOST_OF_IT:
            sends, ns = f"sends {call.name} {min(call.per_operation, all_calls):,.0f} times", call.ns
            each_ns = call.mean_ns
        elif all_calls >= _MANY_DIFFERENT_CALLS:
            sends, ns = f"makes {all_calls:,.0f} calls", sum(each.ns for each in together)
            each_ns = ns / counts.calls
        else:
            continue
        if ns >= _MOST_OF_IT * call.operation_ns:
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


def large_results(run: Figures) -> Blame | None:
    """An operation receives so much that this can explain the time of its dearest call."""
    for call in run.notable_calls:
        counts = run.summary.calls.get(call.operation)
        if counts is None or call.share < _MOST_OF_IT or call.is_commit:
            continue
        rows, size = counts.keys_found / call.counts.count, counts.bytes_read / call.counts.count
        if rows < _MANY_ROWS and size < _MANY_BYTES:
            continue
        most_ns = (counts.keys_found * _ROW_NS + counts.bytes_read * _BYTE_NS) / call.operations
        if most_ns < _MOST_OF_IT * call.fastest_operation_ns:
            continue
        received = f"{counts.bytes_read / call.operations / 1e6:.2g} MB"
        if rows >= _MANY_ROWS:
            unit = "keys" if call.text.startswith("db.") else "rows"
            received = f"{counts.keys_found / call.operations:,.0f} {unit} ({received})"
        title, advice = "Large results", "Ask for less: fewer rows or fields, or let the server add them up"
        if call.text == "db.scan":
            title, advice = "Long scans", "Give db.scan a smaller limit or range, or keys_only=True"
        evidence = f"each {call.operation} receives {received}"
        return Blame(Finding("large_results", title, evidence, advice, call.ns / run.operations), call)
    return None
