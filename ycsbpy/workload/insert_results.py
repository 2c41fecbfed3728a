"""Tracks which of a run's inserts the database has acknowledged, in both the native engine and Python."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.workload.gaps import Gap, Gaps

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy._native.workload import OperationSource

__all__ = ["MAX_GAPS", "InsertResults", "Numbering"]

MAX_GAPS = 300
"""The maximum number of ranges of possibly missing records in a table's metadata. Beyond it, the closest ranges are
merged."""


class Numbering(NamedTuple):
    """The ``OperationSource`` arguments that determine the record numbers of a shard's inserts."""

    firstinsert: int
    seed: int
    shard: int
    shards: int
    batchsize: int
    operationcount: int
    proportions: Sequence[float]


class InsertResults:
    """Tracks the records that may be missing because their inserts were not acknowledged.

    A workload shares this object with its copies, such as those for the steps of a capacity search. Only the newest
    copy inserts.
    """

    def __init__(self, source: OperationSource, numbering: Numbering) -> None:
        self.earlier = Gaps()
        """The unacknowledged inserts that earlier runs recorded."""
        self.end = 0
        """One past the highest record number that is known to be acknowledged."""
        self._of_other_sources = Gaps()
        self._start(source, numbering)

    def _start(self, source: OperationSource, numbering: Numbering) -> None:
        self.source, self.numbering = source, numbering
        self.settled = 0
        """The number of leading inserts from ``source`` whose results are known."""
        self._covered = range(0)
        """The range of record numbers spanned by the inserts whose results are known."""
        self._failed = Gaps()

    def follow(self, source: OperationSource, numbering: Numbering) -> None:
        """Switch to a new operation source, keeping the insert results of the current one."""
        self.update()
        self._of_other_sources = (self.current_job_gaps() | self._in_flight()).merge_down_to(MAX_GAPS)
        self.earlier = self.without_rewritten(self.earlier)
        self._start(source, numbering)

    def restart(self, source: OperationSource, numbering: Numbering, earlier: Gaps, end: int) -> None:
        """Discard the insert results of any previous job, and start from the state in the table's metadata."""
        self.earlier, self.end, self._of_other_sources = earlier, end, Gaps()
        self._start(source, numbering)

    def update(self) -> None:
        """Fetch the results of the inserts that have ended since the last call."""
        source, settled = self.source, self.source.finished_inserts
        if settled == self.settled:
            return
        failed = source.failed_inserts(self.settled, settled)
        records = (part for inserts in failed for part in source.records_of_inserts(inserts.start, inserts.stop))
        self._failed = Gaps.of((*self._failed, *map(Gap.of, records))).merge_down_to(MAX_GAPS)
        after_last_success = failed[-1].start if failed and failed[-1].stop == settled else settled
        if after_last_success > self.settled:
            self.end = max(self.end, self.record_of(after_last_success - 1) + 1)
        self.settled, self._covered = settled, range(self.numbering.firstinsert, self.record_of(settled - 1) + 1)

    def give_up_before(self, end: int) -> None:
        """Mark this shard's unsent inserts below ``end`` as missing, because it has stopped while other shards reached
        ``end``."""
        self.update()
        first = self.source.inserted
        unsent = self.source.records_of_inserts(first, first + max(0, end - self.record_of(first)))
        self._failed = (self._failed | Gaps.of(map(Gap.of, unsent)).within(range(end))).merge_down_to(MAX_GAPS)

    def record_of(self, insert: int) -> int:
        """Return the record number of the current source's n-th insert."""
        return self.source.records_of_inserts(insert, insert + 1)[0].start

    def without_rewritten(self, gaps: Gaps) -> Gaps:
        """Remove from older gaps the records that the current source has tried to insert again."""
        return gaps.without(self._covered)

    def current_job_gaps(self) -> Gaps:
        """Return the records whose inserts in this job ended unacknowledged, as of the last ``update``."""
        return self.without_rewritten(self._of_other_sources) | self._failed

    def all_gaps(self) -> Gaps:
        """Return all records that may be missing: from earlier runs, failed inserts and inserts in flight."""
        self.update()
        return self.without_rewritten(self.earlier) | self.current_job_gaps() | self._in_flight()

    def _in_flight(self) -> Gaps:
        records = self.source.records_of_inserts(self.settled, self.source.inserted)
        return Gaps.of(Gap.of(part, is_exact=False) for part in records)
