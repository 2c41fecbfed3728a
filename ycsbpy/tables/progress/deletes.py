"""Tracks deleted records in the table's metadata, so that later commands can distinguish deletes from data loss.

Keys are hashed, so a scan cannot show which record numbers were deleted. Instead, a benchmark run saves that range once
a second. If the run is killed, its last deletes remain uncertain.
"""

import asyncio
import json
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.errors import ClusterError
from ycsbpy.formats import VersionedFormat
from ycsbpy.ops import OpKind
from ycsbpy.tables.heartbeat import call_every_second, writers_with_heartbeat
from ycsbpy.tables.metadata.manifest import DELETES_METADATA_KEY
from ycsbpy.tables.metadata.suspect_ranges import merge_ranges
from ycsbpy.tables.progress.inserts import parse_record_number
from ycsbpy.tables.records.lookup import (
    MAX_CONSECUTIVE_MISSING_RECORDS,
    estimate_missing_fraction,
    first_existing_record,
    first_unused_record,
    records_exist,
)
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload, initial_record_range, next_record_to_delete, possibly_missing_records

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable

DELETED_RANGES_FORMAT = VersionedFormat("note of deletes", version_key="format")

_MAX_CHECKPOINT_LAG_S = 10
"""The longest time by which a run's saved delete progress is assumed to lag behind its actual deletes. If more records
are missing than this lag explains, data loss is suspected."""
_MAX_IN_FLIGHT_DELETES = 4096
_DELETE_VERIFICATION_TIMEOUT_S = 2.0


def has_deletes(workload: CoreWorkload) -> bool:
    """Return whether a run of this workload deletes the oldest records."""
    return workload.native_source is not None and workload.settings.proportions[OpKind.DELETE] > 0


@dataclass(frozen=True, slots=True)
class DeletedRanges:
    """The ranges of record numbers deleted by earlier benchmark runs. Some ranges are uncertain, because a process was
    killed before it saved its progress."""

    certainly_deleted: tuple[range, ...] = ()
    possibly_deleted: tuple[range, ...] = ()
    has_unexplained_missing_records: bool = False
    """Whether more records are missing than the benchmark's own deletes are likely to explain."""

    def __bool__(self) -> bool:
        return bool(self.certainly_deleted or self.possibly_deleted)

    def undeleted_subranges(self, records: range) -> list[range]:
        """Return the subranges of ``records`` that remain after excluding all deleted and possibly deleted records."""
        parts, start = [], records.start
        for gone in _join_ranges((*self.certainly_deleted, *self.possibly_deleted)):
            parts.append(range(start, min(gone.start, records.stop)))
            start = max(start, gone.stop)
        return [part for part in (*parts, range(start, records.stop)) if part]

    def first_undeleted_record(self, start: int) -> int:
        return self.undeleted_subranges(range(start, MAX_RECORDS_OR_OPERATIONS + 1))[0].start

    def describe_unconfirmed_deletes(self, records: range = range(MAX_RECORDS_OR_OPERATIONS)) -> str:
        """Return a warning that states how many of ``records`` may or may not have been deleted; an empty string if
        there are none.

        A run saves its progress only once a second, so its last deletes are unknown if it was killed or is still
        running.
        """
        count = sum(
            len(range(max(one.start, records.start), min(one.stop, records.stop))) for one in self.possibly_deleted
        )
        if not count:
            return ""
        return f"a run that was killed, or still runs, may have deleted {format_count(count, 'record')}, now in doubt"


class _DeleteCheckpoint(NamedTuple):
    """The last saved progress of a run that deletes records in order, and that was killed or is still running.

    - ``next_record_to_delete``: all records below this number are deleted.
    - ``max_concurrent_deletes``: the maximum number of concurrent deletes, which may complete in any order.
    - ``estimated_deletes_since_save``: an upper estimate of the deletes since the progress was saved.
    """

    next_record_to_delete: int
    max_concurrent_deletes: int
    estimated_deletes_since_save: int


def _join_ranges(parts: Iterable[range]) -> tuple[range, ...]:
    return tuple(merge_ranges(filter(None, parts)))


async def read_deleted_ranges(
    driver: Driver | SyncDriver, table: BenchmarkTable | None, workload: CoreWorkload
) -> DeletedRanges:
    """Return the record ranges deleted by earlier benchmark runs, according to the table's metadata.

    Sample reads confirm the result, because another tool may have reloaded the records.
    """
    if table is None or (stored := table.parse_metadata_entry(DELETES_METADATA_KEY, DELETED_RANGES_FORMAT)) is None:
        return DeletedRanges()
    try:
        recorded, unfinished = _parse_deleted_ranges(stored, table)
    except KeyError, TypeError, ValueError:
        return DeletedRanges()
    done = tuple(
        [
            part
            for part in recorded.certainly_deleted
            if await estimate_missing_fraction(driver, workload, part, include_gaps=True)
        ]
    )
    doubtful = tuple(
        [
            part
            for part in recorded.possibly_deleted
            if await estimate_missing_fraction(driver, workload, part, include_gaps=True)
        ]
    )
    is_suspect = recorded.has_unexplained_missing_records and bool(doubtful)
    if unfinished is not None:
        more = range(unfinished.next_record_to_delete, await _find_end_of_deleted_range(driver, workload, unfinished))
        is_unlikely = (
            possibly_missing_records(workload).fully_unacknowledged_ranges().count_records_outside_gaps(more)
            > unfinished.estimated_deletes_since_save
        )
        doubtful, is_suspect = _join_ranges((*doubtful, more)), is_suspect or is_unlikely
    return DeletedRanges(done, doubtful, is_suspect)


def _parse_deleted_ranges(
    stored: dict[str, Any], table: BenchmarkTable
) -> tuple[DeletedRanges, _DeleteCheckpoint | None]:
    if "done" not in stored:  # the legacy format; a killed run has left its heartbeat behind
        oldest = parse_record_number(stored["oldest"])
        was_killed = any(
            user.numbers for name, user in writers_with_heartbeat(table).items() if name not in table.written_metadata
        )
        killed_run = (
            _DeleteCheckpoint(
                next_record_to_delete=oldest,
                max_concurrent_deletes=MAX_CONSECUTIVE_MISSING_RECORDS,
                estimated_deletes_since_save=0,
            )
            if was_killed
            else None
        )
        return DeletedRanges(_join_ranges([range(oldest)])), killed_run
    done, doubtful = (
        _join_ranges(range(parse_record_number(a), parse_record_number(b)) for a, b in stored[name])
        for name in ("done", "doubtful")
    )
    unfinished = _DeleteCheckpoint(*map(parse_record_number, stored["unfinished"])) if stored["unfinished"] else None
    return DeletedRanges(done, doubtful, bool(stored["suspect"])), unfinished


async def _find_end_of_deleted_range(
    driver: Driver | SyncDriver, workload: CoreWorkload, run: _DeleteCheckpoint
) -> int:
    """Read records to find out how far an unfinished run got with its sequential deletes. Return the last deleted
    record number plus one."""
    records = initial_record_range(workload)
    first = await first_existing_record(
        driver, workload, run.next_record_to_delete, max(1, len(records)), search_beyond=True
    )
    if first is None:
        return records.stop
    end = await first_unused_record(driver, workload, max(first, records.stop))
    gaps = possibly_missing_records(workload)
    following = (
        gaps.advance_skipping_gaps(first, offset)
        for offset in range(min(2 * run.max_concurrent_deletes, _MAX_IN_FLIGHT_DELETES))
    )
    near = [number for number in following if number < end]
    existing = await records_exist(driver, workload, near)
    return max((number + 1 for number, is_there in zip(near, existing, strict=True) if not is_there), default=first)


class _DeleteTracker:
    """Keeps the table's metadata up to date with the record ranges deleted so far, by this run and earlier ones."""

    def __init__(self, table: BenchmarkTable, workload: CoreWorkload, before: DeletedRanges, in_flight: int) -> None:
        self._table, self._workload, self._earlier_deletes, self._in_flight = table, workload, before, in_flight
        self._next_to_delete = initial_record_range(workload).start
        self._max_deletes_per_interval = 0
        """The maximum number of records that the run has deleted between two metadata updates."""

    def _update_next_record_to_delete(self) -> None:
        position = max(self._next_to_delete, next_record_to_delete(self._workload))
        if position == self._workload.settings.recordcount:  # without inserts, the records end here at the latest
            position = max(self._next_to_delete, initial_record_range(self._workload).stop)
        self._next_to_delete, self._max_deletes_per_interval = (
            position,
            max(self._max_deletes_per_interval, position - self._next_to_delete),
        )

    async def save_progress(self) -> None:
        self._update_next_record_to_delete()
        done = max(initial_record_range(self._workload).start, self._next_to_delete - self._in_flight)
        likely = min(
            MAX_RECORDS_OR_OPERATIONS, 2 * self._in_flight + _MAX_CHECKPOINT_LAG_S * self._max_deletes_per_interval
        )
        await self._write_deleted_ranges(done, _DeleteCheckpoint(done, self._in_flight, likely))

    async def save_final_deleted_ranges(self, driver: Driver | SyncDriver) -> None:
        """Save the range of deleted records when the run ends.

        The last deletes may have failed or never been sent, so reads first confirm how far the deletion really got.
        """
        self._update_next_record_to_delete()
        first, done = initial_record_range(self._workload).start, self._next_to_delete
        with suppress(ClusterError, TimeoutError):
            async with asyncio.timeout(_DELETE_VERIFICATION_TIMEOUT_S):
                while last := range(done - 1, max(first, done - MAX_CONSECUTIVE_MISSING_RECORDS) - 1, -1):
                    existing = await records_exist(driver, self._workload, last)
                    if not all(existing):
                        done -= existing.index(False)
                        break
                    done -= len(last)
        await self._write_deleted_ranges(done, None)

    async def _write_deleted_ranges(self, end: int, unfinished: _DeleteCheckpoint | None) -> None:
        records = initial_record_range(self._workload)
        loaded, inserted = range(records.start, min(end, records.stop)), range(self._workload.settings.recordcount, end)
        now = replace(
            self._earlier_deletes,
            certainly_deleted=_join_ranges((*self._earlier_deletes.certainly_deleted, loaded, inserted)),
        )
        entry = {
            **DELETED_RANGES_FORMAT.version_field,
            "done": [[part.start, part.stop] for part in now.certainly_deleted],
            "doubtful": [[part.start, part.stop] for part in now.possibly_deleted],
            "suspect": now.has_unexplained_missing_records,
            "unfinished": unfinished,
        }
        await self._table.write_metadata(DELETES_METADATA_KEY, json.dumps(entry))


async def record_untracked_deletes(table: BenchmarkTable) -> None:
    """Record that a run may have removed any records, by an entry without ranges. An existing entry stays."""
    if DELETES_METADATA_KEY not in table.metadata.keys() | table.written_metadata.keys():
        no_ranges = {"oldest": 0, "done": (), "doubtful": (), "suspect": False, "unfinished": None}
        await table.write_metadata(DELETES_METADATA_KEY, json.dumps(DELETED_RANGES_FORMAT.version_field | no_ranges))


@asynccontextmanager
async def track_deletes(
    job: ReadOnlyJobView, driver: Driver | SyncDriver, table: BenchmarkTable, workload: CoreWorkload
) -> AsyncIterator[None]:
    """Record the run's deletes in the table's metadata once a second, for the duration of the context."""
    if job.command != "run" or not has_deletes(workload) or not table.uses_metadata:
        yield
        return
    before = await read_deleted_ranges(driver, table, workload)
    tracker = _DeleteTracker(table, workload, before, job.settings.clients * job.settings.batch_size)
    await tracker.save_progress()
    try:
        async with call_every_second(tracker.save_progress):
            yield
    finally:
        await tracker.save_final_deleted_ranges(driver)
