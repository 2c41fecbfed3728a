"""Stores how far ``load --ingest`` has got, so that ``--resume`` can continue it.

Such a load goes by keys, not by record numbers. So its checkpoint stays at the first record until the end, and any
release can resume it as an ordinary load. Meanwhile, a metadata entry lists the key ranges that are finished.
"""

import json
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config.origins import is_setting_from_resumed_load
from ycsbpy.errors import RunError
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.heartbeat import HEARTBEAT_TIMEOUT_S
from ycsbpy.tables.metadata.load_parts import CHECKPOINT_PREFIX
from ycsbpy.tables.metadata.manifest import INGESTED_RANGES_METADATA_KEY
from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
from ycsbpy.tables.progress.checkpointer import RecordCheckpointer
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.records.failover_watch import FailoverWatch

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.measure.count_types import Attempts
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_FORMAT = VersionedFormat("progress of an ingest", version_key="format")
_END_OF_POSITIONS = 10**19


@dataclass(frozen=True, slots=True)
class IngestedRanges:
    """The finished key ranges of a table, and the number of their ``records``.

    A range is a start and an excluded end. Each is the first 19 digits of a key's number, padded with zeros.
    """

    ranges: tuple[tuple[int, int], ...] = ()
    records: int = 0
    is_suspect: bool = False
    """Whether the database may have lost some of them, so that all records must be read at the end of the load."""

    @classmethod
    def read(cls, table: BenchmarkTable) -> IngestedRanges:
        """Return the stored ranges; none if the entry is missing or corrupt, because repeating a range is safe."""
        stored = table.parse_metadata_entry(INGESTED_RANGES_METADATA_KEY, _FORMAT) or {}
        try:
            ranges = tuple((int(start), int(end)) for start, end in stored["ranges"])
            found = cls(ranges, int(stored["records"]), bool(stored.get("suspect")))
        except KeyError, TypeError, ValueError, OverflowError:
            return cls()
        return found if all(0 <= start < end <= _END_OF_POSITIONS for start, end in found.ranges) else cls()

    def with_range(self, start: int, end: int, records: int) -> IngestedRanges:
        """Add a range, and join it with its neighbours."""
        joined: list[tuple[int, int]] = []
        for low, high in sorted([*self.ranges, (start, end)]):
            if joined and joined[-1][1] == low:
                joined[-1] = joined[-1][0], high
            else:
                joined.append((low, high))
        return replace(self, ranges=tuple(joined), records=self.records + records)

    def serialize(self) -> str:
        suspect = {"suspect": True} if self.is_suspect else {}
        return json.dumps({**_FORMAT.version_field, "ranges": self.ranges, "records": self.records, **suspect})


class IngestCheckpointer(RecordCheckpointer):
    """Stores the finished key ranges together with each checkpoint."""

    is_ingest = True
    finished = IngestedRanges()

    async def store_initial_checkpoint(
        self, seed: int, notify: Callable[[str], None], warn: Callable[[str], None]
    ) -> None:
        table = self._table
        if await table.is_empty():  # whatever the metadata says of earlier loads
            await table.delete_metadata(*(name for name in table.metadata if name.startswith(CHECKPOINT_PREFIX)))
        else:
            self.finished = IngestedRanges.read(table)
        await super().store_initial_checkpoint(seed, notify, warn)

    def add_range(self, start: int, end: int, records: int) -> None:
        self.finished = self.finished.with_range(start, end, records)

    async def _write_checkpoint(self) -> None:
        table, key = self._table, INGESTED_RANGES_METADATA_KEY
        is_complete = self._position_to_store() == self.load_range.end
        if not is_complete and table.last_known_metadata.get(key) != self.finished.serialize():
            await table.write_metadata(key, self.finished.serialize())
        await super()._write_checkpoint()
        if is_complete:
            await table.delete_metadata(key)


class _KeyOrderWatch(FailoverWatch):
    """Watches a load in key order. Records that it loses together have unrelated numbers, so no hole can be searched
    for. After any sign of a failover, all records are read instead."""

    is_load_complete = False

    def record_possible_failover(self) -> None:
        super().record_possible_failover()
        self.suspect_all_records()

    def on_metadata_write_lost(self) -> None:
        super().on_metadata_write_lost()
        self.suspect_all_records()

    def on_time_window_end(self, window: Window | None) -> None:
        super().on_time_window_end(None)  # the record numbers of a stall are unknown

    def suspect_all_records(self) -> None:
        self.possibly_lost_ranges = PossiblyLostRecords([range(self._part.first, self._part.end)])

    def inserted_record_ranges(self) -> list[range]:
        return [range(self._part.first, self._part.end)] if self.is_load_complete else []


class KeyOrderCheckpointer(IngestCheckpointer):
    """Finds the finished key ranges of a load that inserts their records one range after the other."""

    failover_watch: _KeyOrderWatch

    def __init__(self, table: BenchmarkTable, config: Config, workload: Workload) -> None:
        super().__init__(table, config, workload)
        self.failover_watch = _KeyOrderWatch(self.load_range, workload, HEARTBEAT_TIMEOUT_S)
        self._ranges: Sequence[tuple[int, int]] = ()
        self._get_range_sizes: Callable[[], Sequence[int]] = tuple
        self._added_ranges = self._added_records = 0

    def follow(self, ranges: Sequence[tuple[int, int]], get_sizes: Callable[[], Sequence[int]]) -> None:
        """Set the ranges that the load will write. ``get_sizes`` counts the records of those that it has found."""
        self._ranges = ranges
        self._get_range_sizes = get_sizes

    def progress(self, progress: PhaseProgress) -> None:
        self._note_failures(progress.counts.attempts)
        super().progress(progress)

    async def store_final_checkpoint(self, summary: Summary) -> None:
        self._note_failures(summary.attempts)
        self.failover_watch.is_load_complete = summary.accounting.ok == summary.accounting.planned
        await super().store_final_checkpoint(summary)

    def _note_failures(self, attempts: Attempts | None) -> None:
        """Behind a proxy, a request that had to be repeated can be the only sign of a restart."""
        if self.finished.is_suspect or (attempts is not None and attempts.failed):
            self.failover_watch.suspect_all_records()

    def _advance_checkpoint_position(self) -> None:
        """Add the ranges that the load has passed. The last one stays, so that ``--resume`` has something to write."""
        loaded = self._workload.loaded_operations()
        for size in self._get_range_sizes()[self._added_ranges :]:
            if self._added_records + size >= loaded:
                break
            self.add_range(*self._ranges[self._added_ranges], size)
            self._added_ranges += 1
            self._added_records += size

    async def _write_checkpoint(self) -> None:
        if self.failover_watch.possibly_lost_ranges:
            self.finished = replace(self.finished, is_suspect=True)
        await super()._write_checkpoint()

    async def save_lost_record_ranges(self, lost_ranges: list[range]) -> None:
        """Let ``--resume`` ingest the whole table again if records are lost, because they may lie in any range."""
        if lost_ranges:
            self.finished = IngestedRanges()
            self.failover_watch.possibly_lost_ranges = PossiblyLostRecords()
            await self.rewind_to(self.load_range.first)
        elif self.failover_watch.is_load_complete:
            await super().save_lost_record_ranges([])


def wrong_progress_error(found: int, expected: int) -> RunError:
    """Return the error for key ranges that have another number of records than the stored ranges leave."""
    counts = f"the key ranges had {found:,} records instead of {expected:,}"
    return RunError(f"{counts}, so the stored progress is wrong; drop the table, and load it again")


async def check_table_can_be_ingested(table: BenchmarkTable, job: ReadOnlyJobView) -> None:
    """Raise ``PropertyError`` if the table has other records than those of the load that is being resumed."""
    if is_setting_from_resumed_load(job.config.origin("insertstart")) or await table.is_empty():
        return
    advice = "-p dropdata=true deletes a benchmark's records first, or choose another --table"
    if any(part is not None and part.next < part.end for part in read_checkpoints(table, job.config).values()):
        advice = f"--resume continues its unfinished load, {advice}"
    raise job.config.error("load.ingest", f"needs an empty table, but {table} has records; {advice}")
