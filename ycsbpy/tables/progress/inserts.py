"""Remembers which inserts were never acknowledged, so that their missing records are not later reported as data loss.

Once a second, each process of a run saves in the table's metadata:

- the ranges of records (*gaps*) whose inserts failed or got no response;
- its first unfinished insert. If the process is killed, the outcome of all inserts from there on is unknown.

Later runs carry this information forward.
"""

import json
import re
import time
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.workload import OperationSource
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.errors import ClusterError
from ycsbpy.formats import VersionedFormat
from ycsbpy.ops import OpKind
from ycsbpy.tables.heartbeat import call_every_second
from ycsbpy.tables.metadata.manifest import UNACKED_INSERTS_METADATA_KEY
from ycsbpy.tables.records.lookup import estimate_missing_fraction, first_unused_record, records_exist
from ycsbpy.workload.core import CoreWorkload, get_insert_tracker, initial_record_range, reset_insert_tracking
from ycsbpy.workload.gaps import MissingRecordRange, MissingRecordRanges
from ycsbpy.workload.insert_tracker import MAX_MISSING_RECORD_RANGES, InsertSequenceSettings

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterable

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

INSERT_STATE_FORMAT = VersionedFormat("note of inserts", version_key="format")

_UNACKED_INSERTS_KEY_PATTERN = re.compile(rf"{UNACKED_INSERTS_METADATA_KEY}(?:-(?P<shard>[0-9]{{1,4}}))?")
_READ_BATCH_SIZE = 256
_PROGRESS_INTERVAL_S = 5.0


class _FirstPendingInsert(NamedTuple):
    """The first insert that a benchmark process has not finished. This insert and all later ones may be missing from
    the table.

    - ``insert``: how many inserts came before it.
    - ``record``: the number of the record that it writes.
    - ``may_be_sent``: whether it might have reached the database.
    - ``numbering``: the settings needed to compute which records the later inserts write.

    Do not rename the fields: they are stored as JSON keys.
    """

    insert: int
    record: int
    may_be_sent: bool
    numbering: InsertSequenceSettings


class _ShardInsertState(NamedTuple):
    """The stored insert progress of one process (shard) of a run.

    - ``unacknowledged_ranges``: the records whose inserts failed or got no response.
    - ``end_of_acknowledged_records``: the highest acknowledged record number, plus one.
    - ``first_pending_insert``: the first unfinished insert, if any.
    """

    shard: int
    unacknowledged_ranges: MissingRecordRanges
    end_of_acknowledged_records: int
    first_pending_insert: _FirstPendingInsert | None


def _unacked_inserts_metadata_key(shard: int) -> str:
    return f"{UNACKED_INSERTS_METADATA_KEY}-{shard}" if shard else UNACKED_INSERTS_METADATA_KEY


def _serialize_shard_state(entry: _ShardInsertState) -> str:
    """Serialise a process's unacknowledged inserts as compact JSON.

    Record ranges are delta-encoded as ``[distance from the previous range, length]``. If only some inserts in a range
    may have failed, their maximum count is appended.
    """
    gaps, previous_stop = [], 0
    for gap in entry.unacknowledged_ranges.merge_closest_ranges(MAX_MISSING_RECORD_RANGES):
        numbers = [gap.start - previous_stop, len(gap.records)]
        gaps.append(numbers if gap.has_only_unacked_inserts else [*numbers, gap.max_missing_record_count])
        previous_stop = gap.stop
    stored: dict[str, Any] = {
        **INSERT_STATE_FORMAT.version_field,
        "end": entry.end_of_acknowledged_records,
        "gaps": gaps,
        "rest": None,
    }
    if entry.first_pending_insert is not None:
        stored["rest"] = {
            **entry.first_pending_insert._asdict(),
            "numbering": entry.first_pending_insert.numbering._asdict(),
        }
    return json.dumps(stored, separators=(",", ":"))


def _parse_shard_state(shard: int, stored: dict[str, Any]) -> _ShardInsertState:
    gaps, stop = [], 0
    for distance, length, *max_missing in stored["gaps"]:
        start = stop + parse_record_number(distance)
        stop = parse_record_number(start + parse_record_number(length))
        if max_missing:
            gaps.append(
                MissingRecordRange(start, stop, parse_record_number(max_missing[0]), has_only_unacked_inserts=False)
            )
        else:
            gaps.append(MissingRecordRange.from_range(range(start, stop)))
    pending = None
    if (members := stored["rest"]) is not None:
        numbering = InsertSequenceSettings(*(members["numbering"][name] for name in InsertSequenceSettings._fields))
        pending = _FirstPendingInsert(
            parse_record_number(members["insert"]),
            parse_record_number(members["record"]),
            bool(members["may_be_sent"]),
            numbering,
        )
    return _ShardInsertState(shard, MissingRecordRanges.coalesce(gaps), parse_record_number(stored["end"]), pending)


def parse_record_number(value: object) -> int:
    if type(value) is not int or not 0 <= value <= MAX_RECORDS_OR_OPERATIONS:
        raise ValueError(value)
    return value


def _read_insert_progress_per_shard(table: BenchmarkTable) -> list[_ShardInsertState]:
    entries = []
    for name in table.metadata:
        if (found := _UNACKED_INSERTS_KEY_PATTERN.fullmatch(name)) and (
            stored := table.parse_metadata_entry(name, INSERT_STATE_FORMAT)
        ) is not None:
            with suppress(KeyError, TypeError, ValueError):
                entries.append(_parse_shard_state(int(found["shard"] or 0), stored))
    return entries


def _collect_unacknowledged_ranges(
    entries: Iterable[_ShardInsertState], workload: CoreWorkload, end: int
) -> MissingRecordRanges:
    """Return the ranges of record numbers below ``end`` whose inserts failed or never finished, combined over all
    processes of earlier runs."""
    gaps: list[MissingRecordRange] = []
    for entry in entries:
        gaps += entry.unacknowledged_ranges
        if entry.first_pending_insert is not None and entry.first_pending_insert.record < end:
            is_exact = not entry.first_pending_insert.may_be_sent
            gaps += (
                MissingRecordRange.from_range(records, is_exact=is_exact)
                for records in _pending_insert_ranges(entry.first_pending_insert, workload, end)
            )
    return MissingRecordRanges.coalesce(gaps).clip_to_range(range(end))


def _pending_insert_ranges(pending: _FirstPendingInsert, workload: CoreWorkload, end: int) -> list[range]:
    """Return the record ranges that one process's unfinished inserts would have written.

    They run from ``pending`` to ``end``, without the records assigned to other processes.
    """
    if pending.numbering.shards == 1:
        return [range(pending.record, end)]
    no_records: dict[str, Any] = {"recordcount": 0, "insertstart": 0, "insertcount": 0}
    try:
        source = OperationSource(**(workload.settings.source_arguments() | no_records | pending.numbering._asdict()))
    except OverflowError, TypeError, ValueError:  # the entry is corrupt
        return []
    return source.records_written_by_inserts(min(pending.insert, end), min(pending.insert, end) + end - pending.record)


async def find_end_of_inserted_range(
    driver: Driver | SyncDriver, table: BenchmarkTable, workload: Workload, loaded: int
) -> int:
    """Return one past the highest record number inserted since the initial load, according to the table's metadata.

    ``loaded`` is the initial record count. Return 0 if no records were added, or if sample reads show that they are
    gone, for example after a reload by another tool.
    """
    end = max((entry.end_of_acknowledged_records for entry in _read_insert_progress_per_shard(table)), default=0)
    if end > loaded and await estimate_missing_fraction(driver, workload, range(loaded, end)) != 1:
        return end
    return 0


async def restore_insert_tracking_state(
    driver: Driver | SyncDriver, table: BenchmarkTable | None, workload: CoreWorkload
) -> None:
    """Make ``workload`` aware of the inserts that earlier runs sent without getting an acknowledgement, so that their
    records are not expected to exist."""
    reset_insert_tracking(workload, MissingRecordRanges(), 0)
    if table is None or not (entries := _read_insert_progress_per_shard(table)):
        return
    # A load has filled the gaps below.
    loaded = 0 if table.dataset_manifest is None else table.dataset_manifest.total_records
    acknowledged_end = await find_end_of_inserted_range(
        driver, table, workload, loaded or initial_record_range(workload).stop
    )
    end = MAX_RECORDS_OR_OPERATIONS
    if rests := [
        entry.first_pending_insert.record
        for entry in entries
        if entry.first_pending_insert is not None and entry.first_pending_insert.numbering.shards > 1
    ]:
        end = await first_unused_record(driver, workload, max(acknowledged_end, min(rests)))
    reset_insert_tracking(
        workload, _collect_unacknowledged_ranges(entries, workload, end).exclude_range(range(loaded)), acknowledged_end
    )


async def resolve_unacknowledged_inserts(
    driver: Driver | SyncDriver,
    workload: CoreWorkload,
    records: range,
    max_reads: int = MAX_RECORDS_OR_OPERATIONS,
    notify: Callable[[str], None] = lambda _: None,
) -> MissingRecordRanges:
    """Return the ranges within ``records`` that readers must skip, because their inserts were never acknowledged.

    If it is only known that, say, 3 inserts in a range failed, the range is read to find them. Only 3 missing records
    are then skipped, because a fourth would be real data loss.
    """
    known = get_insert_tracker(workload).possibly_missing_records().clip_to_range(records)
    all_reads = min(max_reads, known.record_count - known.fully_unacknowledged_ranges().record_count)
    gaps: list[MissingRecordRange] = []
    reads, last_progress_s = 0, time.monotonic()
    for gap in known:
        if gap.has_only_unacked_inserts:
            gaps.append(gap)
            continue
        to_read, excused = gap.records[: max_reads - reads], 0
        for offset in range(0, len(to_read), _READ_BATCH_SIZE):
            numbers = to_read[offset : offset + _READ_BATCH_SIZE]
            for number, is_there in zip(numbers, await records_exist(driver, workload, numbers), strict=True):
                if not is_there and excused < gap.max_missing_record_count:
                    _add_record_to_gaps(gaps, number)
                    excused += 1
            reads += len(numbers)
            if time.monotonic() > last_progress_s + _PROGRESS_INTERVAL_S:
                notify(f"looking for the records in doubt: {reads:,} of {all_reads:,} read")
                last_progress_s = time.monotonic()
        gaps.append(MissingRecordRange.from_range(range(gap.start + len(to_read), gap.stop), is_exact=False))
    return MissingRecordRanges.coalesce(gaps)


def _add_record_to_gaps(gaps: list[MissingRecordRange], number: int) -> None:
    gap = MissingRecordRange.from_range(range(number, number + 1))
    if gaps and gaps[-1].has_only_unacked_inserts and gaps[-1].stop == number:
        gap = gaps.pop().merge_with(gap)
    gaps.append(gap)


class _UnackedInsertTracker:
    """Persists the list of unacknowledged inserts, so that later runs do not report those records as lost."""

    def __init__(self, table: BenchmarkTable, workload: CoreWorkload, inherited: MissingRecordRanges, end: int) -> None:
        self._table, self._results = table, get_insert_tracker(workload)
        self._inherited_gaps, self._end = inherited, end
        self._name = _unacked_inserts_metadata_key(workload.settings.shard)

    def _build_shard_state(self, *, has_ended: bool) -> _ShardInsertState:
        results = self._results
        results.update_from_finished_inserts()
        self._inherited_gaps = results.exclude_reinserted_records(self._inherited_gaps)
        may_be_sent = not has_ended or results.finished_inserts < results.source.issued_insert_count
        pending = None
        if may_be_sent or results.numbering.shards > 1:
            pending = _FirstPendingInsert(
                results.finished_inserts,
                results.record_number_of_insert(results.finished_inserts),
                may_be_sent,
                results.numbering,
            )
        return _ShardInsertState(
            results.numbering.shard,
            self._inherited_gaps | results.unacked_inserts_of_this_job(),
            max(self._end, results.end),
            pending,
        )

    async def save_progress(self) -> bool:
        """Save the current list of unacknowledged inserts in the database, and return whether the write succeeded."""
        return not await self._table.write_metadata(
            self._name, _serialize_shard_state(self._build_shard_state(has_ended=False))
        )

    async def save_final_state(self) -> None:
        entry = self._build_shard_state(has_ended=True)
        if entry.unacknowledged_ranges or entry.first_pending_insert is not None:
            await self._table.write_metadata(self._name, _serialize_shard_state(entry))
        else:
            await self._table.delete_metadata(self._name)


def _has_inserts(workload: CoreWorkload) -> bool:
    return workload.native_source is not None and workload.settings.proportions[OpKind.INSERT] > 0


async def _inserts_apart(driver: Driver | SyncDriver, workload: CoreWorkload) -> bool:
    """Return whether a run on a part of the table inserts far behind its end, as each of several such runs may.

    Those records do not extend the table, and a note about them would lead the other runs' inserts there.
    """
    first = workload.settings.recordcount
    if initial_record_range(workload).stop < first:
        with suppress(ClusterError):  # the run itself reports what is wrong with the database
            return await estimate_missing_fraction(driver, workload, range(first - 1, first), include_gaps=True) == 1
    return False


@asynccontextmanager
async def track_inserts(
    job: ReadOnlyJobView, driver: Driver | SyncDriver, table: BenchmarkTable, workload: CoreWorkload
) -> AsyncIterator[None]:
    """Record the run's unacknowledged inserts in the metadata once a second, for the duration of the context."""
    is_tracked = job.command == "run" and _has_inserts(workload) and table.uses_metadata
    if not is_tracked or await _inserts_apart(driver, workload):
        yield
        return
    numbering = get_insert_tracker(workload).numbering
    inherited = [
        entry for entry in _read_insert_progress_per_shard(table) if entry.shard % numbering.shards == numbering.shard
    ]
    end = numbering.firstinsert
    if inherited and not job.settings.insert_from_found:
        with suppress(ClusterError):  # the run itself reports what is wrong with the database
            end = await first_unused_record(driver, workload, end)
    writer = _UnackedInsertTracker(table, workload, _collect_unacknowledged_ranges(inherited, workload, end), end)
    if await writer.save_progress():
        await table.delete_metadata(
            *(_unacked_inserts_metadata_key(entry.shard) for entry in inherited if entry.shard != numbering.shard)
        )
    try:
        async with call_every_second(writer.save_progress):
            yield
    finally:
        await writer.save_final_state()
