"""Checks that the answers to transactions are those of snapshot isolation.

The check knows nothing about timestamps, locks or TiKV. Each transaction writes its own number, and only to keys that
it has read, so its reads tell whose value it replaces. With these facts, snapshot isolation is a statement about a
graph (Cerone and Gotsman, "Analysing Snapshot Isolation", 2016). Let A → B mean that B has read a value of A, or began
after A had ended. Let B ⇢ C mean that C has replaced a value that B has read. Then the steps "→" and "→⇢" form no
cycle. Write skew is a cycle of "⇢" alone, so it is allowed.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from dataclasses import dataclass, field
from graphlib import CycleError, TopologicalSorter
from itertools import accumulate, count
from typing import TYPE_CHECKING

from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["History", "Record", "violations"]


@dataclass(eq=False)
class Record:
    """A transaction as its client has seen it. ``began`` and ``ended`` are positions in the order of these events.
    Values are the numbers of the transactions that have written them; 0 means that there is no value yet."""

    number: int
    began: int
    reads: list[tuple[bytes, int]] = field(default_factory=list)
    writes: tuple[bytes, ...] = ()
    outcome: Outcome = Outcome.UNKNOWN
    ended: int | None = None


class History:
    """The transactions of all clients of one event loop, in the order in which they began."""

    def __init__(self) -> None:
        self.records: list[Record] = []
        self._events = count()

    def begin(self) -> Record:
        self.records.append(Record(len(self.records) + 1, next(self._events)))
        return self.records[-1]

    def end(self, record: Record, outcome: Outcome) -> None:
        record.outcome = outcome
        if outcome is not Outcome.UNKNOWN:
            record.ended = next(self._events)


def violations(records: Sequence[Record]) -> list[str]:
    """Return one line for each violation. Read skew is searched only if nothing else is wrong."""
    made = {record.number: record for record in records}
    seen = {value for record in records for _, value in record.reads}
    done = {
        one.number
        for one in records
        if one.outcome is Outcome.OK or (one.outcome is Outcome.UNKNOWN and one.number in seen)
    }
    found: list[str] = []
    writers: dict[tuple[bytes, int], int] = {}
    for record in records:
        first = dict(reversed(record.reads))
        for key, value in record.reads:
            if value and (value not in done or key not in made[value].writes):
                found.append(f"dirty read: {record.number} has read {key!r} of {value}, which was not committed")
            if value != first[key]:
                found.append(f"non-repeatable read: {record.number} has read {key!r} of {first[key]} and of {value}")
        for key in record.writes if record.number in done else ():
            other = writers.setdefault((key, first[key]), record.number)
            if other != record.number:
                found.append(f"lost update: {other} and {record.number} have replaced {key!r} of {first[key]}")
    return found or _skew(records, writers)


def _skew(records: Sequence[Record], writers: Mapping[tuple[bytes, int], int]) -> list[str]:
    """A cycle of steps, if there is one. ``writers`` tells who has replaced a value.

    The reads of transactions that were rolled back count too, because TiKV gives these a snapshot as well.
    """
    before: defaultdict[int, set[int]] = defaultdict(set)
    ended_before = _order_of_time(records)
    for record in records:
        earlier = {value for _, value in record.reads if value} | ended_before[record.number]
        before[record.number] |= earlier
        for read in record.reads:
            if (writer := writers.get(read, record.number)) != record.number:
                before[writer] |= earlier
    try:
        TopologicalSorter(before).prepare()
    except CycleError as error:
        return [f"read skew: {' before '.join(map(str, error.args[1]))}, according to what was read"]
    return []


def _order_of_time(records: Sequence[Record]) -> Mapping[int, set[int]]:
    """For each transaction, those that ended before it began, without those for which others in between imply it."""
    before: dict[int, set[int]] = {}
    ended = sorted((record.ended, record.began, record.number) for record in records if record.ended is not None)
    newest = list(accumulate((began for _, began, _ in ended), max, initial=-1))
    for record in records:
        last = bisect_left(ended, (record.began,))
        before[record.number] = {number for _, _, number in ended[bisect_left(ended, (newest[last],)) : last]}
    return before
