"""Follows which inserts of a run the database has acknowledged, on the engine and in Python alike."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.workload.gaps import Gap, Gaps

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy._native.workload import OperationSource

__all__ = ["MOST_GAPS", "InsertResults", "Numbering"]

MOST_GAPS = 300
"""So many gaps fit into a note about a table. A run with more joins the nearest ones."""


class Numbering(NamedTuple):
    """The arguments of ``OperationSource`` that decide which records the inserts of a load generator get."""

    firstinsert: int
    seed: int
    shard: int
    shards: int
    batchsize: int
    operationcount: int
    proportions: Sequence[float]


class InsertResults:
    """The gaps of a table, as far as a job knows them. A workload shares this object with its copies, such as those
    for the steps of a search. Only the newest copy inserts."""

    def __init__(self, source: OperationSource, numbering: Numbering) -> None:
        self.earlier = Gaps()
        """The gaps that earlier runs have noted."""
        self.end = 0
        """The number after the last record that is known to have been acknowledged."""
        self._of_other_sources = Gaps()
        self._start(source, numbering)

    def _start(self, source: OperationSource, numbering: Numbering) -> None:
        self.source, self.numbering = source, numbering
        self.settled = 0
        """The inserts of ``source`` whose results are known, counted from its first one."""
        self._covered = range(0)
        """The records from the first to the last of these inserts."""
        self._failed = Gaps()

    def follow(self, source: OperationSource, numbering: Numbering) -> None:
        """Keep the results of the present source, and go on with another one."""
        self.update()
        self._of_other_sources = (self.own_gaps() | self._in_flight()).at_most(MOST_GAPS)
        self.earlier = self.without_rewritten(self.earlier)
        self._start(source, numbering)

    def restart(self, source: OperationSource, numbering: Numbering, earlier: Gaps, end: int) -> None:
        """Forget the results of another job with the same workload, and begin with what the table's notes say."""
        self.earlier, self.end, self._of_other_sources = earlier, end, Gaps()
        self._start(source, numbering)

    def update(self) -> None:
        """Fetch the results of the inserts that have ended since the last call."""
        source, settled = self.source, self.source.settled_inserts
        if settled == self.settled:
            return
        failed = source.failed_inserts(self.settled, settled)
        records = (part for inserts in failed for part in source.records_of_inserts(inserts.start, inserts.stop))
        self._failed = Gaps.of((*self._failed, *map(Gap.of, records))).at_most(MOST_GAPS)
        after_last_success = failed[-1].start if failed and failed[-1].stop == settled else settled
        if after_last_success > self.settled:
            self.end = max(self.end, self.record_of(after_last_success - 1) + 1)
        self.settled, self._covered = settled, range(self.numbering.firstinsert, self.record_of(settled - 1) + 1)

    def give_up_before(self, end: int) -> None:
        """Note that the present source inserts nothing more, although other shards have come up to ``end``."""
        self.update()
        first = self.source.inserted
        unsent = self.source.records_of_inserts(first, first + max(0, end - self.record_of(first)))
        self._failed = (self._failed | Gaps.of(map(Gap.of, unsent)).within(range(end))).at_most(MOST_GAPS)

    def record_of(self, insert: int) -> int:
        """The record of an insert of the present source."""
        return self.source.records_of_inserts(insert, insert + 1)[0].start

    def without_rewritten(self, gaps: Gaps) -> Gaps:
        """Older gaps, without the records that the present source has tried to insert again."""
        return gaps.without(self._covered)

    def own_gaps(self) -> Gaps:
        """The inserts of this job that had ended without an acknowledgement at the last ``update``."""
        return self.without_rewritten(self._of_other_sources) | self._failed

    def all_gaps(self) -> Gaps:
        """All records that are in doubt now."""
        self.update()
        return self.without_rewritten(self.earlier) | self.own_gaps() | self._in_flight()

    def _in_flight(self) -> Gaps:
        records = self.source.records_of_inserts(self.settled, self.source.inserted)
        return Gaps.of(Gap.of(part, is_exact=False) for part in records)
