"""Tracks which of a run's inserts the database has acknowledged, in both the native engine and Python."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.workload.gaps import MissingRecordRange, MissingRecordRanges

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy._native.workload import OperationSource

MAX_MISSING_RECORD_RANGES = 300
"""The maximum number of ranges of possibly missing records in a table's metadata. Beyond it, the closest ranges are
merged."""


class InsertSequenceSettings(NamedTuple):
    """The settings needed to reproduce one load generator's sequence of inserts.

    ``firstinsert`` is the first new record number. ``seed`` and the operation mix, ``proportions``, determine which
    operations are inserts.
    """

    firstinsert: int
    seed: int
    shard: int
    shards: int
    batchsize: int
    operationcount: int
    proportions: Sequence[float]


class InsertTracker:
    """Tracks the records that may be missing because the database did not acknowledge their inserts.

    Copies of a workload, such as those with a new seed, share one tracker. It follows one copy at a time, so only the
    newest copy may insert.
    """

    def __init__(self, source: OperationSource, numbering: InsertSequenceSettings) -> None:
        self.earlier_gaps = MissingRecordRanges()
        """The unacknowledged inserts that earlier runs recorded."""
        self.end = 0
        """One past the highest record number that is known to be acknowledged."""
        self._previous_source_gaps = MissingRecordRanges()
        self._start_tracking_generator(source, numbering)

    def _start_tracking_generator(self, source: OperationSource, numbering: InsertSequenceSettings) -> None:
        self.source, self.numbering = source, numbering
        self.finished_inserts = 0
        """The number of inserts from ``source`` that have finished, counted up to the first one still in flight."""
        self._finished_records = range(0)
        """The range of record numbers spanned by the inserts whose results are known."""
        self._failed = MissingRecordRanges()

    def switch_operation_source(self, source: OperationSource, numbering: InsertSequenceSettings) -> None:
        """Start tracking the inserts of a new operation generator, such as a reseeded copy. The previous generator's
        unacknowledged inserts are remembered."""
        self.update_from_finished_inserts()
        self._previous_source_gaps = (
            self.unacked_inserts_of_this_job() | self._in_flight_insert_ranges()
        ).merge_closest_ranges(MAX_MISSING_RECORD_RANGES)
        self.earlier_gaps = self.exclude_reinserted_records(self.earlier_gaps)
        self._start_tracking_generator(source, numbering)

    def reset_for_new_job(
        self, source: OperationSource, numbering: InsertSequenceSettings, earlier_gaps: MissingRecordRanges, end: int
    ) -> None:
        """Reset the tracker for a new run, using values read from the table's metadata.

        ``earlier_gaps`` are the records that earlier runs may have failed to insert. ``end`` is one past the highest
        record number known to exist.
        """
        self.earlier_gaps, self.end, self._previous_source_gaps = earlier_gaps, end, MissingRecordRanges()
        self._start_tracking_generator(source, numbering)

    def update_from_finished_inserts(self) -> None:
        """Update this tracker with the inserts that have succeeded or failed since the last call, by querying the C++
        operation generator."""
        source, settled = self.source, self.source.finished_insert_count
        if settled == self.finished_inserts:
            return
        failed = source.failed_inserts(self.finished_inserts, settled)
        records = (
            part for inserts in failed for part in source.records_written_by_inserts(inserts.start, inserts.stop)
        )
        self._failed = MissingRecordRanges.coalesce(
            (*self._failed, *map(MissingRecordRange.from_range, records))
        ).merge_closest_ranges(MAX_MISSING_RECORD_RANGES)
        after_last_success = failed[-1].start if failed and failed[-1].stop == settled else settled
        if after_last_success > self.finished_inserts:
            self.end = max(self.end, self.record_number_of_insert(after_last_success - 1) + 1)
        self.finished_inserts, self._finished_records = (
            settled,
            range(self.numbering.firstinsert, self.record_number_of_insert(settled - 1) + 1),
        )

    def mark_unsent_records_missing(self, end: int) -> None:
        """Mark as missing the records below ``end`` that this process was assigned but never tried to insert.

        Processes that share a run insert interleaved record numbers. For example, if one inserts 0, 2, 4 and the other
        stops after 1, record 3 is missing.
        """
        self.update_from_finished_inserts()
        first = self.source.issued_insert_count
        unsent = self.source.records_written_by_inserts(
            first, first + max(0, end - self.record_number_of_insert(first))
        )
        self._failed = (
            self._failed
            | MissingRecordRanges.coalesce(map(MissingRecordRange.from_range, unsent)).clip_to_range(range(end))
        ).merge_closest_ranges(MAX_MISSING_RECORD_RANGES)

    def record_number_of_insert(self, insert: int) -> int:
        """Return the record number that the workload's n-th insert writes, where n is ``insert`` and counts from 0."""
        return self.source.records_written_by_inserts(insert, insert + 1)[0].start

    def exclude_reinserted_records(self, gaps: MissingRecordRanges) -> MissingRecordRanges:
        """Return the record ranges ``gaps``, minus the records that this run has tried to insert again. For those
        records, the new outcome replaces the old one."""
        return gaps.exclude_range(self._finished_records)

    def unacked_inserts_of_this_job(self) -> MissingRecordRanges:
        """Return the ranges of records whose inserts failed or had an unknown outcome in this job, as of the last
        ``update_from_finished_inserts``."""
        return self.exclude_reinserted_records(self._previous_source_gaps) | self._failed

    def possibly_missing_records(self) -> MissingRecordRanges:
        """Return all records that may be missing, because their inserts are still in flight, or failed in this run or
        an earlier one."""
        self.update_from_finished_inserts()
        return (
            self.exclude_reinserted_records(self.earlier_gaps)
            | self.unacked_inserts_of_this_job()
            | self._in_flight_insert_ranges()
        )

    def _in_flight_insert_ranges(self) -> MissingRecordRanges:
        records = self.source.records_written_by_inserts(self.finished_inserts, self.source.issued_insert_count)
        return MissingRecordRanges.coalesce(MissingRecordRange.from_range(part, is_exact=False) for part in records)
