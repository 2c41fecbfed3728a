"""Checks whether a log of reads and writes is linearizable.

Each call must appear to take effect at a single instant between its start and its end.

The log shows when a record must have held a value. For example, if the write of A ended at time 1, and a read that
began at time 5 returned A, then the record held A from 1 to 5. This is A's *required interval*.

Apart from reads of values that were never stored, there are exactly three kinds of violation:

1. A read returned a value before the write of that value began.
2. Two required intervals overlap, such as 1 to 5 for A and 4 to 8 for B.
3. A value can only have existed inside another's required interval, as when B's write began at 2 and ended at 3.

Each record is checked alone (Herlihy and Wing, 1990). Written values are unique, so each read can be matched to its
write. This allows a check in O(n log n) (Gibbons and Korach, "Testing Shared Memories", 1997).
"""

import math
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.errors import UsageError
from ycsbpy.history.calls import LoggedOperation

if TYPE_CHECKING:
    from collections.abc import Iterable


class Violation(NamedTuple):
    """A linearizability violation on one record. ``calls`` is the smallest part of the history that shows it."""

    key: str
    reason: str
    calls: tuple[LoggedOperation, ...]


def find_violations(history: Iterable[LoggedOperation]) -> tuple[list[Violation], int, int]:
    """Check a history for linearizability. Return the violations (at most one per record), the call count and the
    record count.

    Raises ``UsageError`` if a value was written twice.
    """
    records: dict[str, list[LoggedOperation]] = {}
    calls = 0
    for call in history:
        records.setdefault(call.key, []).append(call)
        calls += 1
    checked = (_find_linearizability_violation(key, records[key]) for key in sorted(records))
    return [violation for violation in checked if violation is not None], calls, len(records)


class _OperationsOnSameValue(NamedTuple):
    """A summary of the logged calls that wrote or read one value of a record.

    It keeps the write, the call that finished first, and the call that started last. These three are enough for the
    linearizability check to determine when the record must have held the value.
    """

    write: LoggedOperation
    earliest_finishing_call: LoggedOperation
    latest_starting_call: LoggedOperation

    @property
    def earliest_end_ns(self) -> float:
        return self.earliest_finishing_call.ended_ns

    @property
    def latest_begin_ns(self) -> float:
        return self.latest_starting_call.began_ns

    @property
    def has_non_concurrent_operations(self) -> bool:
        """Whether one of the calls that wrote or read this value ended before another began.

        If so, the record must have held the value for the whole time in between. For example, if the write ended at
        time 1 and a read began at time 5, the record held the value from 1 to 5.
        """
        return self.earliest_end_ns < self.latest_begin_ns

    def merge_in_start_time_order(self, *others: _OperationsOnSameValue) -> tuple[LoggedOperation, ...]:
        calls = {call for group in (self, *others) for call in group if call.began_ns > -math.inf}
        return tuple(sorted(calls, key=lambda call: (call.began_ns, call.ended_ns)))


def _find_linearizability_violation(key: str, calls: list[LoggedOperation]) -> Violation | None:
    writes: dict[str | None, LoggedOperation] = {}
    for call in calls:
        if call.is_write:
            if call.value in writes:
                raise UsageError(f"{key}: the value {call.value} was written twice, so this history cannot be checked")
            writes[call.value] = call
    reads: dict[str | None, list[LoggedOperation]] = {}
    for call in calls:
        if not call.is_write:
            reads.setdefault(call.value, []).append(call)

    groups = []
    initial: LoggedOperation | None = None
    for value in dict.fromkeys((*writes, *reads)):
        seen = reads.get(value, [])
        write = writes.get(value)
        if write is None:  # the record had this value before the first call
            if initial is not None:
                return Violation(key, "a value was read that no call has written", (initial, seen[0]))
            initial = seen[0]
            write = LoggedOperation(key, is_write=True, value=value, began_ns=-math.inf, ended_ns=-math.inf)
        elif not write.may_have_applied:
            if seen:
                return Violation(key, "a value was read whose write had failed", (write, seen[0]))
            continue
        group = _OperationsOnSameValue(
            write,
            min(write, *seen, key=lambda call: call.ended_ns) if seen else write,
            max(write, *seen, key=lambda call: call.began_ns) if seen else write,
        )
        if group.earliest_end_ns < write.began_ns:
            return Violation(key, "a value was read before it was written", (group.earliest_finishing_call, write))
        groups.append(group)
    return _detect_two_values_at_once(key, groups)


def _detect_two_values_at_once(key: str, groups: list[_OperationsOnSameValue]) -> Violation | None:
    """Return a linearizability violation if the logged reads and writes of ``key`` imply that it had two values at
    once."""
    required = sorted(
        (group for group in groups if group.has_non_concurrent_operations), key=lambda group: group.earliest_end_ns
    )
    for earlier, later in pairwise(required):
        if later.earliest_end_ns < earlier.latest_begin_ns:  # in sorted order, any overlap shows between neighbours
            reason = "an old value was read after a newer one"
            return Violation(key, reason, earlier.merge_in_start_time_order(later))
    moments = sorted(
        (group for group in groups if not group.has_non_concurrent_operations), key=lambda group: group.latest_begin_ns
    )
    index = 0
    for group in moments:
        while index < len(required) and required[index].latest_begin_ns <= group.latest_begin_ns:
            index += 1
        if index < len(required):
            other = required[index]
            if other.earliest_end_ns < group.latest_begin_ns and group.earliest_end_ns < other.latest_begin_ns:
                reason = "a write had no effect: only an older value was read after it"
                return Violation(key, reason, other.merge_in_start_time_order(group))
    return None
