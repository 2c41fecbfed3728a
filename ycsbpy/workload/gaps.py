"""Tracks ranges of records whose inserts the database never acknowledged. If such a record is missing later, that is
not data loss."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


class MissingRecordRange(NamedTuple):
    """A range ``[start, stop)`` of records that may be missing, because their inserts were not acknowledged.

    - ``max_missing_record_count``: the most records of the range that can be missing.
    - ``has_only_unacked_inserts``: True if the range contains only unacknowledged inserts. False if it may also span
      acknowledged ones, for example after two separate ranges were merged.
    """

    start: int
    stop: int
    max_missing_record_count: int
    has_only_unacked_inserts: bool

    @classmethod
    def from_range(cls, records: range, *, is_exact: bool = True) -> MissingRecordRange:
        """Create an instance that marks all of ``records`` as possibly missing."""
        return cls(records.start, records.stop, len(records), is_exact)

    @property
    def records(self) -> range:
        return range(self.start, self.stop)

    def merge_with(self, later: MissingRecordRange) -> MissingRecordRange:
        """Return one range of possibly missing records that spans this range, ``later``, and everything between
        them."""
        stop = max(self.stop, later.stop)
        max_missing = min(self.max_missing_record_count + later.max_missing_record_count, stop - self.start)
        return MissingRecordRange(
            self.start,
            stop,
            max_missing,
            self.has_only_unacked_inserts and later.has_only_unacked_inserts and later.start <= self.stop,
        )


@dataclass(frozen=True, slots=True)
class MissingRecordRanges:
    """A sorted set of non-overlapping ranges of records that may be missing."""

    gaps: tuple[MissingRecordRange, ...] = ()

    @classmethod
    def coalesce(cls, gaps: Iterable[MissingRecordRange]) -> MissingRecordRanges:
        joined: list[MissingRecordRange] = []
        for gap in sorted(gap for gap in gaps if gap.records):
            if joined and _should_merge(joined[-1], gap):
                joined[-1] = joined[-1].merge_with(gap)
            else:
                joined.append(gap)
        return cls(tuple(joined))

    def __iter__(self) -> Iterator[MissingRecordRange]:
        return iter(self.gaps)

    def __bool__(self) -> bool:
        return bool(self.gaps)

    def __or__(self, other: MissingRecordRanges) -> MissingRecordRanges:
        return MissingRecordRanges.coalesce((*self, *other))

    @property
    def record_count(self) -> int:
        """The total length of all ranges of possibly missing records."""
        return sum(len(gap.records) for gap in self)

    def fully_unacknowledged_ranges(self) -> MissingRecordRanges:
        return MissingRecordRanges(tuple(gap for gap in self if gap.has_only_unacked_inserts))

    def clip_to_range(self, records: range) -> MissingRecordRanges:
        """Return the possibly missing records that lie within ``records``."""
        parts = []
        for gap in self:
            start, stop = max(gap.start, records.start), min(gap.stop, records.stop)
            if start < stop:
                parts.append(
                    MissingRecordRange(
                        start, stop, min(gap.max_missing_record_count, stop - start), gap.has_only_unacked_inserts
                    )
                )
        return MissingRecordRanges(tuple(parts))

    def exclude_range(self, records: range) -> MissingRecordRanges:
        if not records:
            return self
        return self.clip_to_range(range(records.start)) | self.clip_to_range(
            range(records.stop, MAX_RECORDS_OR_OPERATIONS)
        )

    def count_records_outside_gaps(self, records: range) -> int:
        """Count the record numbers in ``records`` that are not marked as possibly missing."""
        return len(records) - self.clip_to_range(records).record_count

    def advance_skipping_gaps(self, start: int, count: int) -> int:
        """Return the record number that lies ``count`` records after ``start``, not counting records inside the
        gaps."""
        record = start + count
        for gap in self:
            if gap.start > record:
                break
            record += max(0, gap.stop - max(gap.start, start))
        return record

    def merge_closest_ranges(self, count: int) -> MissingRecordRanges:
        """Reduce the ranges of possibly missing records to at most ``count``, by merging the closest neighbours.

        For example, records 1-2 and 5-6 become "records 1-6, of which at most 4 are missing".
        """
        gaps = self.gaps
        if len(gaps) <= count:
            return self
        by_distance = sorted(range(1, len(gaps)), key=lambda index: gaps[index].start - gaps[index - 1].stop)
        to_join = set(by_distance[: len(gaps) - count])
        joined: list[MissingRecordRange] = []
        for index, gap in enumerate(gaps):
            if index in to_join:
                joined[-1] = joined[-1].merge_with(gap)
            else:
                joined.append(gap)
        return MissingRecordRanges(tuple(joined))


def _should_merge(gap: MissingRecordRange, later: MissingRecordRange) -> bool:
    """Whether to merge two ranges of possibly missing records.

    Overlapping ranges are always merged. Adjacent ranges are merged only if both consist entirely of unacknowledged
    inserts, so that no information is lost.
    """
    return later.start < gap.stop or (
        later.start == gap.stop and gap.has_only_unacked_inserts and later.has_only_unacked_inserts
    )
