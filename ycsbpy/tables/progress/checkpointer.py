"""Stores the checkpoint of a running load once a second, in the format of ``checkpoints.py``."""

import asyncio
import json
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.config.origins import Origin, is_setting_from_resumed_load
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError
from ycsbpy.measure.progress import NullObserver
from ycsbpy.tables.heartbeat import HEARTBEAT_TIMEOUT_S
from ycsbpy.tables.metadata.load_parts import ShardLoadRange, first_unwritten_record
from ycsbpy.tables.metadata.manifest import (
    DELETES_METADATA_KEY,
    DROP_IN_PROGRESS_KEY,
    INGESTED_RANGES_METADATA_KEY,
    MANIFEST_METADATA_KEY,
    hint_to_repeat_size,
    with_legacy_secret_masking,
)
from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
from ycsbpy.tables.progress.checkpoints import (
    CHECKPOINT_FORMAT,
    manifest_of_load,
    ranges_to_check_on_resume,
    read_checkpoints,
    read_possibly_lost_record_ranges,
)
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.records.failover_watch import FailoverWatch
from ycsbpy.tables.records.lookup import estimate_missing_fraction, first_unused_record, records_exist

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_WRITE_TIMEOUT_S = 3.0


class Checkpointer(NullObserver):
    """Observes a load, and periodically stores its checkpoint in the table's metadata."""

    is_multi_step_load = False
    """Whether the load consists of several sequential steps, such as filling two tables and then building indexes."""
    is_ingest = False
    """Whether the load goes by the order of the keys instead of the record numbers."""

    def __init__(self, table: BenchmarkTable, config: Config, workload: Workload) -> None:
        self._table = table
        self._config = config
        self._workload = workload
        self.load_range = ShardLoadRange.from_config(config)
        """The records that this command has to write."""
        self.failover_watch = FailoverWatch(self.load_range, workload, HEARTBEAT_TIMEOUT_S)
        self.previously_loaded = range(self.load_range.first, self.load_range.first)
        """The records that earlier commands have already loaded. Empty without ``--resume``."""
        self._first = self._next = self.load_range.first
        """The bounds of the records that have been acknowledged, in this command or earlier ones."""
        self._end_of_records = self.load_range.end
        self._name = self.load_range.checkpoint_name(config, manifest_of_load(table, config).data_generation_properties)
        self._write_task: asyncio.Task[None] | None = None
        self.has_batch_log = False
        """Whether each batch commits a log row together with its records, so that the log shows which records exist."""
        self.is_unverifiable = False
        """Whether the records cannot be verified, so that they must be written again after a failover."""
        self._rewound_to_record: int | None = None
        self._unproven_from: int | None = None
        """The first record that has to be written again after a failover."""
        self._ended_cleanly = False
        """Whether the load has ended cleanly, without writing any record beyond its checkpoint."""

    @property
    def is_data_loss_suspected(self) -> bool:
        """Whether the load has seen signs of a failover, and has no way to verify that its records survived."""
        return False

    @property
    def restart_advice(self) -> str:
        """How to start over if ``--resume`` would refuse to continue this load; otherwise an empty string."""
        return ""

    def advice(self, what_resume_does: str = "continues it") -> str:
        """Return the advice on how to complete this load."""
        if not self._table.uses_metadata:
            return "load the table again"
        size = hint_to_repeat_size(self._config, self._config.everything())
        return self.restart_advice or f"load --resume {what_resume_does}{size}"

    async def recover(self) -> None:
        """Wait until the records are written again that a failover may have lost, and that cannot be looked up."""

    async def store_initial_checkpoint(
        self, seed: int, notify: Callable[[str], None], warn: Callable[[str], None]
    ) -> None:
        """Save the load's settings and starting position in the table's metadata, and delete outdated metadata."""
        table = self._table
        config = self._config
        part = self.load_range
        old = table.dataset_manifest
        new = replace(manifest_of_load(table, config, seed), is_ingested=self.is_ingest)
        parts = read_checkpoints(table, config)
        if is_setting_from_resumed_load(config.origin("insertstart")):
            self.previously_loaded = range(
                _first_written_record([each for each in parts.values() if each], part.first), part.first
            )
        if self.previously_loaded and old is not None and old.parameters_affecting_ddl is None:
            # The values of its schema are not known.
            new = replace(new, properties=new.data_generation_properties, parameters_affecting_ddl=None)
        outdated = [
            name
            for name in (DROP_IN_PROGRESS_KEY, DELETES_METADATA_KEY)
            if name in table.metadata and not self.previously_loaded
        ]
        if DROP_IN_PROGRESS_KEY in outdated:
            warn(f"the drop of {table} was interrupted; records that this load does not replace may remain")
        shapes = (new.record_format, with_legacy_secret_masking(new.record_format))
        has_later_records = False
        if old is not None and old.record_format in shapes and not outdated:  # this load leaves the later records alone
            later = range(new.total_records, old.total_records)
            missing = await self._find_missing_fraction(later)
            has_later_records = missing == 0
            outdated = _checkpoints_of_deleted_records(parts, later) if missing == 1 else []
            new = new if outdated else replace(new, total_records=max(new.total_records, old.total_records))
        else:
            outdated += [name for name, each in parts.items() if each is None or DROP_IN_PROGRESS_KEY in outdated]
        parts = {name: each for name, each in parts.items() if name not in outdated}
        if self.is_unverifiable and not self.previously_loaded:
            # This load rewrites the suspect records of earlier loads.
            outdated += [
                name
                for name in parts
                if name != self._name and read_possibly_lost_record_ranges(table, [name]).written_during_outages
            ]
        new = replace(new, table_may_have_had_keys=not table.has_only_benchmark_keys)
        if old is None and new.table_may_have_had_keys:  # another tool may have loaded more records
            size = await self._find_end_of_records(new.total_records)
            has_later_records = size > new.total_records
            new = replace(new, total_records=size)
        if old is not None and old.is_from_scenario and not new.is_from_scenario:
            warn(
                f"this load replaces the manifest of the {printable(old.workload)}, which has the same name as {table}"
            )
        await table.delete_metadata(*outdated, *self._entries_of_other_method())
        if reason := await self._write_with_retries(MANIFEST_METADATA_KEY, new.serialize(), notify):
            warn(f"the manifest of {table} was not stored ({reason}), so later commands need its properties")
        self._first = self._start_of_loaded_range(parts)
        if not self.previously_loaded:
            self.failover_watch.possibly_lost_ranges += read_possibly_lost_record_ranges(
                table, parts.keys() & {self._name}
            ).truncate_at_record(part.first)
        elif table.failover_watch is not None and not new.is_from_scenario:
            # Which means that the holes will be searched.
            self.failover_watch.possibly_lost_ranges += ranges_to_check_on_resume(table, config, part.first)
        await self._write_checkpoint()
        if has_later_records:
            notify(
                f"the table has {new.total_records:,} records from an earlier load; later commands use the first "
                f"{config.integer('recordcount'):,}, and all with -p recordcount={new.total_records}"
            )

    def _entries_of_other_method(self) -> set[str]:
        """Return the progress of an ingest, which an ordinary load takes over."""
        return set() if self.is_ingest else self._table.metadata.keys() & {INGESTED_RANGES_METADATA_KEY}

    async def _find_end_of_records(self, start: int) -> int:
        """Return the number after the table's last record, or ``start`` if no such record is found from there on."""
        return start

    async def _find_missing_fraction(self, records: range) -> float | None:
        """Return which fraction of these records the table lacks, judging by a sample; ``None`` if that is unknown."""
        if not records:
            return None
        with suppress(ClusterError):
            return await self._estimate_missing_fraction(records)
        return None

    async def _estimate_missing_fraction(self, records: range) -> float:
        return float(await self._table.is_empty())  # a user's class may have no keys beyond its own records

    def _start_of_loaded_range(self, parts: dict[str, ShardLoadRange | None]) -> int:
        """Return the record number at which this data load began. For a resumed load, return where the original load
        began."""
        part = self.load_range
        earlier = [each for each in parts.values() if each is not None and each.end == part.end]
        firsts = [each.first for each in earlier if first_unwritten_record(earlier, each.first) >= part.first]
        if (own := parts.get(self._name)) is not None and own.next >= part.first:
            firsts.append(own.first)
        return min([part.first, *firsts])

    def _load_step_info_for_checkpoint(self) -> dict[str, Any]:
        return {}

    def progress(self, progress: PhaseProgress) -> None:
        """Handle a periodic progress report by saving a checkpoint in the background."""
        self.failover_watch.on_time_window_end(progress.window)
        self._write_in_background()

    def _write_in_background(self) -> None:
        if self._write_task is None or self._write_task.done():
            self._advance_checkpoint_position()
            self._write_task = asyncio.create_task(self._write_checkpoint())

    async def store_final_checkpoint(self, summary: Summary) -> None:
        """Store the final checkpoint after the last operation."""
        self.failover_watch.on_time_window_end(summary.windows[-1] if summary.windows else None)
        self._advance_checkpoint_position()
        if summary.accounting.ok == summary.accounting.planned:
            self._next = self._end_of_records
        ended = summary.accounting
        self._ended_cleanly = (
            ended.done == ended.ok and ended.ok * self.load_range.batch == self._workload.loaded_operations()
        )
        await self._write_checkpoint_with_timeout()

    async def ensure_checkpoint_stored(self, notify: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Write the last checkpoint again if an outage has kept it from being stored."""
        text = await self._build_checkpoint()
        is_outdated = self._table.last_known_metadata.get(self._name, text) != text
        if is_outdated and (reason := await self._write_with_retries(self._name, text, notify)):
            warn(f"the last checkpoint of {self._table} was not stored ({reason}); {self.advice('stores it')}")

    async def _write_with_retries(self, name: str, text: str, notify: Callable[[str], None]) -> str:
        """Write a metadata entry, retrying after an outage. Return the error message, or an empty string."""
        write = partial(self._table.write_metadata_or_raise, name, text)
        try:
            await retry_after_outage(write, self._table, self._config, notify)
        except ClusterError as error:
            return str(error)
        return ""

    async def rewind_to(self, record: int) -> None:
        """Rewind the checkpoint to ``record``, overriding any progress stored by this or an earlier command."""
        self._rewound_to_record = record
        await self._write_checkpoint_with_timeout()

    async def save_lost_record_ranges(self, lost_ranges: list[range]) -> None:
        """Update the checkpoint after a search for lost records: replace the ranges of possible losses with the ranges
        of actual losses."""
        self.failover_watch.possibly_lost_ranges = self.failover_watch.possibly_lost_ranges.truncate_at_record(
            self.previously_loaded.start
        ) + PossiblyLostRecords(lost_ranges)
        await self._write_checkpoint_with_timeout()

    def _advance_checkpoint_position(self) -> None:
        part = self.load_range
        whole_turns = self._workload.loaded_operations() // part.batch
        self._next = min(part.end, part.first + whole_turns * part.batch * part.shards)

    async def _write_checkpoint_with_timeout(self) -> None:
        """Store the checkpoint, giving up after a few seconds if the database is unavailable."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_WRITE_TIMEOUT_S):
                if self._write_task is not None and not self._write_task.done():
                    await self._write_task
                await self._write_checkpoint()

    async def _write_checkpoint(self) -> None:
        await self._table.write_metadata(self._name, await self._build_checkpoint())

    def _position_to_store(self) -> int:
        return min(each for each in (self._next, self._rewound_to_record, self._unproven_from) if each is not None)

    @property
    def _is_exact(self) -> bool:
        """Whether the load has ended, and the database has exactly the records before the checkpoint."""
        return self._ended_cleanly and self._rewound_to_record is None and not self.is_data_loss_suspected

    async def _build_checkpoint(self) -> str:
        part = self.load_range._replace(first=self._first, next=self._position_to_store())
        if self._rewound_to_record is not None or self._unproven_from is not None:
            await self._delete_checkpoints_beyond(part.next)
        # --resume writes the later records anyway.
        suspects = self.failover_watch.possibly_lost_ranges.truncate_at_record(part.next)
        checkpoint = {
            **CHECKPOINT_FORMAT.version_field,
            **part._asdict(),
            **suspects.to_checkpoint(),
            **self._load_step_info_for_checkpoint(),
        }
        if self.is_unverifiable and self._is_exact:
            checkpoint["exact"] = True
        if self._config.origin("shard") is Origin.WORKERS_FLAG:
            checkpoint["workers"] = True
        return json.dumps(checkpoint)

    async def _delete_checkpoints_beyond(self, record: int) -> None:
        """Delete the checkpoints of earlier attempts that claim progress beyond ``record``, so that ``--resume`` does
        not skip lost records. Those of this load's other shards stay, because the slowest shard counts."""
        own = self.load_range
        stored = read_checkpoints(self._table, self._config)
        earlier = {
            name: part for name, part in stored.items() if part and (part.shards, part.batch) != (own.shards, own.batch)
        }
        await self._table.delete_metadata(
            *(name for name, part in earlier.items() if part.end == own.end and part.next > record)
        )


class RecordCheckpointer(Checkpointer):
    """Stores the checkpoints of a load of YCSB's records, any of which can be looked up by its number."""

    async def _find_end_of_records(self, start: int) -> int:
        driver = cast("Driver | SyncDriver", self._table.driver)
        with suppress(ClusterError):
            if all(await records_exist(driver, self._workload, [start])):
                return await first_unused_record(driver, self._workload, start)
        return start

    async def _estimate_missing_fraction(self, records: range) -> float:
        driver = cast("Driver | SyncDriver", self._table.driver)
        fraction = await estimate_missing_fraction(driver, self._workload, records)
        return await super()._estimate_missing_fraction(records) if fraction is None else fraction


def _checkpoints_of_deleted_records(parts: Mapping[str, ShardLoadRange | None], missing: range) -> list[str]:
    """Return the checkpoints that reach into missing records. If none has written them, a load may be about to."""
    reaching = {name: part for name, part in parts.items() if part is not None and part.end > missing.start}
    return list(reaching) if any(part.next > max(part.first, missing.start) for part in reaching.values()) else []


def _first_written_record(parts: list[ShardLoadRange], end: int) -> int:
    """Return the start of the contiguous range of loaded records that ends at record number ``end``.

    ``parts`` are the checkpoints of earlier loads. For example, if they cover 0-100, 200-300 and 300-400, the result
    for ``end=400`` is 200. Return ``end`` if there is no such range.
    """
    return min(
        [end, *(part.first for part in parts if part.next >= end or first_unwritten_record(parts, part.first) >= end)]
    )
