"""Finds acknowledged records that the database has lost, without reading the whole table.

A restart or failover loses the most recent writes. Records are loaded in numerical order, so the lost ones lie close
together, in a *hole*. The search starts at the record that was being written at the time, and reads in both directions
until several thousand records in a row exist.
"""

import asyncio
from bisect import bisect_right
from dataclasses import dataclass, field
from itertools import accumulate
from time import monotonic
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.tables.metadata.suspect_ranges import merge_ranges
from ycsbpy.tables.records.lookup import RECORD_SAMPLE_SIZE, records_exist
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ycsbpy.config.settings import RunSettings
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
    from ycsbpy.workload.base import Workload

_MIN_INTACT_RECORDS_TO_END_SCAN = 4096
_READ_BATCH_SIZE = 256
_MAX_RECORDS_CHECKED_ONE_BY_ONE = 1_000_000
"""The maximum number of consecutive records to read when measuring the extent of a data loss. Beyond this number,
records are only sampled."""
_RECORDS_CHECKED_PER_FAILURE, _RECORDS_CHECKED_PER_STALL, _MAX_FAILED_RANGES_CHECKED = 64, 192, 64
"""The sample sizes for detecting data loss after a load.

A stall or a series of failed inserts can indicate a server restart. So the check reads the 64 records written just
before each such event, and 192 records written during each stall. Only the first 64 series of failures are checked.
"""
_SAMPLE_DISTANCES_BEFORE_FAILOVER = [round(2 ** (step / 4)) for step in range(4, 64)]
"""How far back from a failover to sample for lost records. The distances grow exponentially, in units of at least 4,096
records."""
_RETRY_PAUSES_S = (0.5, 2.0)
_PROGRESS_INTERVAL_S = 5.0


def intact_records_needed_to_end_scan(settings: RunSettings) -> int:
    """Return how many consecutive records must be found intact before a scan for lost records stops.

    Concurrent inserts commit out of order, so lost and intact records can be interleaved. More clients therefore need a
    larger number.
    """
    return max(_MIN_INTACT_RECORDS_TO_END_SCAN, 8 * settings.clients * settings.batch_size)


def can_map_record_number_to_key(workload: Workload) -> bool:
    """Return whether the workload can compute a key from a record number. Benchmark scripts cannot, because they choose
    arbitrary keys."""
    try:
        workload.key(0)
    except NotSupportedError:
        return False
    return True


class AcknowledgedRecords:
    """The record numbers that one process has inserted successfully, as an indexable sequence.

    For example, if it inserted the records 10, 11 and 20, index 2 gives record 20. The check for data loss uses this
    sequence to read only records that must exist.
    """

    def __init__(self, part: ShardLoadRange, ranges: Iterable[range]) -> None:
        self._part = part
        offsets = (range(part.offset_of_record(run.start), part.offset_of_record(run.stop)) for run in ranges)
        self._ranges = merge_ranges(filter(None, offsets))
        self._starts = [run.start for run in self._ranges]
        self.range_start_indexes = [0, *accumulate(map(len, self._ranges))]
        """For each range, the number of acknowledged records before it. The last element is the total."""

    def __len__(self) -> int:
        return self.range_start_indexes[-1]

    def index_to_record_number(self, record_index: int) -> int:
        index = bisect_right(self.range_start_indexes, record_index) - 1
        return self._part.record_at_offset(self._ranges[index][record_index - self.range_start_indexes[index]])

    def positions_among_acked_records(self, records: range) -> range:
        return range(self._count_records_before(records.start), self._count_records_before(records.stop))

    def _count_records_before(self, record: int) -> int:
        offset = self._part.offset_of_record(record)
        index = bisect_right(self._starts, offset) - 1
        if index < 0:
            return 0
        return self.range_start_indexes[index] + min(offset - self._starts[index], len(self._ranges[index]))


@dataclass(slots=True)
class LostRecords:
    """The lost records found so far. Each of ``ranges`` contains missing records, but may also contain existing
    ones."""

    ranges: list[range] = field(default_factory=list)
    missing_count: int = 0
    is_count_exact: bool = True
    """Whether ``missing_count`` is an exact count. If part of a range was not read, it is a lower bound."""

    def __bool__(self) -> bool:
        return bool(self.ranges)

    def __str__(self) -> str:
        first, last = self.ranges[0].start, self.ranges[-1][-1]
        count = format_count(self.missing_count, "acknowledged record")
        text = f"{count} is gone" if self.missing_count == 1 else f"{count} are gone"
        span = f"number {first:,}" if first == last else f"between the numbers {first:,} and {last:,}"
        return f"{text} ({span})" if self.is_count_exact else f"at least {text} ({span})"


class DataLossScanner:
    """Finds records that are missing from the database although their inserts succeeded. Its methods raise
    ``ClusterError`` if reads keep failing."""

    def __init__(
        self,
        driver: Driver | SyncDriver,
        workload: Workload,
        records: AcknowledgedRecords,
        margin: int,
        notify: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._driver, self._workload, self._records, self._margin, self._notify = (
            driver,
            workload,
            records,
            margin,
            notify,
        )
        self.lost = LostRecords()
        self._reads = 0
        self._last_progress_s = monotonic()

    async def find_all(self, suspects: PossiblyLostRecords) -> LostRecords:
        """Find and count the records that the database has lost.

        Read the records written around the time of each suspected failover. Also spot-check the rest, and read the
        neighbours of any missing record.
        """
        spans = [self._records.positions_among_acked_records(span) for span in suspects.written_during_outages]
        spans += [
            range(record_index, record_index + 1)
            for record_index in await self._find_missing_records(self._choose_records_to_sample(suspects))
        ]
        read_until = 0
        for span in merge_ranges(spans):
            await self._scan_for_missing_records(span.start, -1, limit=read_until, at_least=0)
            if span.stop + self._margin > read_until:
                start = max(span.start, read_until)
                read_until = await self._scan_for_missing_records(
                    start, 1, limit=len(self._records), at_least=span.stop - start
                )
        return self.lost

    async def is_any_lost(self, suspects: PossiblyLostRecords) -> bool:
        """Return whether any record is found missing. Unlike ``find_all``, stop at the first one."""
        if await self._find_missing_records(self._choose_records_to_sample(suspects)):
            return True
        spans = map(self._records.positions_among_acked_records, suspects.written_during_outages)
        for around in merge_ranges(range(one.start - self._margin, one.stop + self._margin) for one in spans):
            for start in range(around.start, around.stop, _READ_BATCH_SIZE):
                if await self._find_missing_records(range(start, min(around.stop, start + _READ_BATCH_SIZE))):
                    return True
        return False

    def _choose_records_to_sample(self, suspects: PossiblyLostRecords) -> list[int]:
        """Choose records to spot-check for data loss, and return their indexes.

        Some are evenly spaced over all loaded records. The rest were written near failovers, stalls and failed inserts.
        """
        records = self._records
        indexes = _evenly_spaced_sample(range(len(records)), RECORD_SAMPLE_SIZE)
        for span in map(records.positions_among_acked_records, suspects.written_during_outages):
            indexes.update(span.start - distance * self._margin for distance in _SAMPLE_DISTANCES_BEFORE_FAILOVER)
        for stall in map(records.positions_among_acked_records, suspects.written_during_stalls):
            indexes.update(
                range(stall.start - _RECORDS_CHECKED_PER_FAILURE, stall.start),
                _evenly_spaced_sample(stall, _RECORDS_CHECKED_PER_STALL),
            )
        for after_gap in records.range_start_indexes[1:-1][:_MAX_FAILED_RANGES_CHECKED]:
            indexes.update(range(after_gap - _RECORDS_CHECKED_PER_FAILURE, after_gap))
        return sorted(indexes)

    async def _scan_for_missing_records(self, start: int, direction: int, *, limit: int, at_least: int) -> int:
        """Read consecutive records, and add the missing ones to ``self.lost``. Return the position at which the scan
        stopped.

        The scan goes from ``start`` towards ``limit``, upward if ``direction`` is 1 and downward if it is -1. After
        ``at_least`` records, it stops early once several thousand in a row are intact.
        """
        max_distance = (limit - start) * direction
        distance, wanted = 0, at_least + self._margin

        def next_indexes(count: int) -> range:
            ends = (start + direction * distance, start + direction * min(max_distance, distance + count))
            return range(min(ends), max(ends))

        while distance < min(max_distance, wanted):
            indexes = next_indexes(_READ_BATCH_SIZE)
            distance += len(indexes)
            if missing := await self._find_missing_records(indexes):
                self._add_lost_range(missing[0], missing[-1], len(missing))
                if distance >= _MAX_RECORDS_CHECKED_ONE_BY_ONE and (skipped := next_indexes(distance // 8)):
                    self._add_lost_range(skipped[0], skipped[-1], 0)
                    self.lost.is_count_exact = False
                    distance += len(skipped)
                wanted = max(wanted, distance + self._margin)
        return start + direction * distance

    def _add_lost_range(self, first_index: int, last_index: int, missing: int) -> None:
        hole = range(
            self._records.index_to_record_number(first_index), self._records.index_to_record_number(last_index) + 1
        )
        self.lost.ranges = merge_ranges([*self.lost.ranges, hole], gap=self._margin)
        self.lost.missing_count += missing

    async def _find_missing_records(self, indexes: Sequence[int]) -> list[int]:
        """Read the given records, and return the indexes of those that are missing.

        An index is a position in the sequence of successfully inserted records. Indexes out of range are ignored.
        """
        indexes, missing = [record_index for record_index in indexes if 0 <= record_index < len(self._records)], []
        for at in range(0, len(indexes), _READ_BATCH_SIZE):
            some = indexes[at : at + _READ_BATCH_SIZE]
            existing = await self._check_which_records_exist(
                [self._records.index_to_record_number(record_index) for record_index in some]
            )
            missing += [record_index for record_index, is_there in zip(some, existing, strict=True) if not is_there]
            self._reads += len(some)
            if monotonic() > self._last_progress_s + _PROGRESS_INTERVAL_S:
                self._last_progress_s = monotonic()
                self._notify(
                    f"looking for lost records: {self._reads:,} read, {self.lost.missing_count:,} missing so far …"
                )
        return missing

    async def _check_which_records_exist(self, numbers: list[int]) -> list[bool]:
        """Return whether each record exists. Retry, as reads after a restart may hit a dead connection or old
        leader."""
        for pause_s in _RETRY_PAUSES_S:
            try:
                return await records_exist(self._driver, self._workload, numbers)
            except ClusterError:
                await asyncio.sleep(pause_s)
        return await records_exist(self._driver, self._workload, numbers)


def _evenly_spaced_sample(indexes: range, count: int) -> set[int]:
    """Return up to ``count`` evenly spaced values from the range, including the first and the last."""
    return {indexes[(len(indexes) - 1) * step // (count - 1)] for step in range(count) if indexes}
