"""Keeps a scenario's load correct and resumable when the database may have lost writes, as in a failover.

A server loses only its latest writes. So a checkpoint that has survived proves all records before it, and no new one is
stored until the records after it have been written again. With a batch log, ``--resume`` finds the lost batches, and
the load only has to stop before it builds on them.
"""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ycsbpy.config.outages import retry_delays_for_load
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome
from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords
from ycsbpy.tables.progress.checkpointer import Checkpointer
from ycsbpy.tables.progress.checkpoints import checkpoint_values, read_checkpoints
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup
from ycsbpy.tables.scenarios.resume_point import reload_advice, why_load_progress_is_unreliable, why_log_forbids_resume
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.scenario.load import ScenarioDataLoader
    from ycsbpy.tables.table import BenchmarkTable

_MAX_REPAIR_ATTEMPTS = 10
_LOG_CHECK_TIMEOUT_S = 30.0


class ScenarioCheckpointer(Checkpointer):
    """Saves the progress of a scenario's load, whose records cannot be looked up. Call ``prepare`` first."""

    _is_sharded = _may_have_unlogged_tables = False
    _handled_disruptions = _disruptions_before_step = _repair_attempts = 0
    _has_given_up = _cannot_resume = False
    _unproven_checkpoint = ""
    """A checkpoint that was written during a disruption. It may have reached the server after a loss."""
    _lost_prerequisite = ""
    """Why no more batches may commit: the database has lost the schema, or records of an earlier step."""
    _unrepeatable_until = 0
    """``--resume`` would refuse to repeat the records below this number."""

    def __init__(self, table: BenchmarkTable, load: ScenarioDataLoader) -> None:
        super().__init__(table, load.config, load)
        self._load, self._lock = load, asyncio.Lock()
        self._later_steps = iter(load.step_ranges)
        self._step = next(self._later_steps, range(self.load_range.end))
        if begun := checkpoint_values(table, "begun"):
            load.begun_until = max(end if isinstance(end, int) else self.load_range.end for end in begun)
        self._begun_earlier = load.begun_until if begun or load.config.is_resumed_load() else 0

    async def prepare(self, notify: Callable[[str], None], stop_load: Callable[[str], None]) -> None:
        """Find out how this load can prove its records. ``stop_load`` is called with the reason if it cannot go on."""
        table, load, self._notify, self._stop_load = self._table, self._load, notify, stop_load
        if table.is_evictable:
            return
        has_log = await table.read_log_of_loaded_batches() is not None
        self.has_batch_log = has_log and not await why_load_progress_is_unreliable(table)
        self.is_unverifiable = not self.has_batch_log
        load.on_unrepeatable = self._note_unrepeatable_step
        if self.has_batch_log:
            load.check_prerequisites = self._check_prerequisites_if_disrupted
        elif isinstance(table.catalog, ScenarioTableGroup):
            manager, self._cannot_resume = table.catalog.table_manager, has_log
            self._is_sharded = await manager.is_sharded()
            self._may_have_unlogged_tables = manager.supports_non_table_objects and not load.is_loaded_via_key_value_api

    @property
    def _is_disrupted(self) -> bool:
        return self.failover_watch.disruption_count != self._handled_disruptions

    @property
    def is_data_loss_suspected(self) -> bool:
        return self._has_given_up or (self.is_unverifiable and self._is_disrupted)

    @property
    def was_step_disrupted(self) -> bool:
        return self.failover_watch.disruption_count != self._disruptions_before_step

    async def confirm_step(self) -> bool:
        """Return whether the records so far are safe, and enter the next step. All workers must have ended this one."""
        await self.recover()
        self._disruptions_before_step = self.failover_watch.disruption_count
        if not self._has_given_up and (step := next(self._later_steps, None)) is not None:
            self._step = step
            self._advance_checkpoint_position()
            await self._outlast_outage(self._find_lost_prerequisite if self.has_batch_log else self._repair_and_store)
        return not self._has_given_up

    async def recover(self) -> None:
        if self.is_unverifiable and self._is_disrupted:
            await self._outlast_outage(self._repair_and_store)

    async def has_lost_last_writes(self) -> bool:
        """Return whether a failover after the last step may have undone the end of the load."""
        table = self._table
        if table.failover_watch is None:
            return False
        await self._outlast_outage(table.refresh_metadata)
        await table.check_metadata()
        is_intact = table.metadata.get(self._name) == table.written_metadata.get(self._name)
        return self._has_given_up or (self.was_step_disrupted and not is_intact)

    async def _outlast_outage(self, call: Callable[[], Awaitable[None]]) -> None:
        try:
            await retry_after_outage(call, self._table, self._config, self._notify)
        except ClusterError:
            self._has_given_up = True

    async def _has_lost_schema(self) -> bool:
        catalog = self._table.catalog
        if not isinstance(catalog, ScenarioTableGroup) or not self._table.uses_metadata:
            return False
        if not self._load.scenario.schema_steps:
            await catalog.inventory.restore_lost_ownership_metadata(is_resumable=not self._table.is_lost)
            return False
        created = await catalog.inventory.read_created_objects()
        if created is not None and created.is_schema_ready:
            return False
        self._cannot_resume |= self.is_unverifiable or not await self._table.is_empty()
        return True

    # -- with a batch log

    def _check_prerequisites_if_disrupted(self) -> Awaitable[None] | None:
        return self._check_prerequisites() if self._is_disrupted or self._lost_prerequisite else None

    async def _check_prerequisites(self) -> None:
        """Fail the calling batch, unless the schema and the earlier steps have survived."""
        from ycsbpy.drivers.sessions import StatementError

        try:
            async with asyncio.timeout(_LOG_CHECK_TIMEOUT_S), self._lock:
                if self._is_disrupted:
                    await self._find_lost_prerequisite()
        except (ClusterError, TimeoutError) as error:
            raise StatementError(Outcome.FAILED, "connection_lost", str(error)) from error
        if self._lost_prerequisite:
            raise StatementError(Outcome.FAILED, "writes_lost", self._lost_prerequisite)

    async def _find_lost_prerequisite(self) -> None:
        disruptions, lost = self.failover_watch.disruption_count, ""
        if await self._has_lost_schema():
            lost = "its schema"
        elif self._step.start and (gone := await self.rewind_to_lost_batch(self._step.start)):
            lost = format_count(gone, "acknowledged record")
        self._handled_disruptions = disruptions
        if lost and not self._lost_prerequisite:
            self._has_given_up, self._lost_prerequisite = True, f"the load stops, because the database has lost {lost}"
            self._stop_load(self._lost_prerequisite)

    async def rewind_to_lost_batch(self, end: int | None = None) -> int:
        """Move the checkpoint back to the first batch that the log lacks, and return the number of lost records.

        All records before ``end``, by default those of the whole load, must have been acknowledged.
        """
        log = await self._table.read_log_of_loaded_batches() if self.has_batch_log else None
        if log is None or not (missing := log.unloaded_ranges(range(end or self._end_of_records))):
            return 0
        self._cannot_resume |= bool(why_log_forbids_resume(log, self._load.config))
        await self.rewind_to(missing[0].start)
        return sum(map(len, missing))

    # -- without a batch log

    async def _write_checkpoint(self) -> None:
        with suppress(ClusterError):
            await (self._repair_and_store() if self.is_unverifiable else super()._write_checkpoint())

    async def ensure_checkpoint_stored(self, notify: Callable[[str], None], warn: Callable[[str], None]) -> None:
        if self.is_unverifiable:
            await self._outlast_outage(self._repair_and_store)
        else:
            await super().ensure_checkpoint_stored(notify, warn)

    async def _repair_and_store(self) -> None:
        async with self._lock:
            while self.is_unverifiable and self._is_disrupted:
                await self._repair()
            await self._store()

    async def _store(self) -> None:
        disruptions, text = self.failover_watch.disruption_count, await self._build_checkpoint()
        try:
            await self._table.write_metadata_or_raise(self._name, text)
        except ClusterError:
            if self._name in self._table.last_known_metadata:  # else the user may not write any metadata
                raise
        finally:
            if disruptions != self.failover_watch.disruption_count:
                self._unproven_checkpoint = text

    async def _repair(self) -> None:
        """Write the records again that the last disruption may have lost. If that fails, leave them to ``--resume``."""
        watch = self.failover_watch
        start, disruptions = await self._first_unproven_record(), watch.disruption_count
        if await self._has_lost_schema():
            self._has_given_up = True
        if disruptions != watch.disruption_count:
            return
        spans, watch.possibly_lost_ranges = watch.possibly_lost_ranges.written_during_outages, PossiblyLostRecords()
        had_records = self.previously_loaded or any(span.stop > self.load_range.first + 1 for span in spans)
        if had_records or self._unproven_from is not None or watch.has_lost_metadata:
            self._unproven_from = start = min(start, start if self._unproven_from is None else self._unproven_from)
            watch.has_lost_metadata = False
            await self._store()
            self._repair_attempts += 1
            has_run_after_load = self._next > self._end_of_records
            self._has_given_up |= has_run_after_load or self._repair_attempts > _MAX_REPAIR_ATTEMPTS
            if (
                not self._has_given_up
                and retry_delays_for_load(self._config)
                and await self._load.repeat_records(start, self._notify)
            ):
                self._unproven_from = None
            else:
                self._has_given_up = True
        self._handled_disruptions = disruptions
        if not self._is_disrupted:
            self._repair_attempts = 0

    async def _first_unproven_record(self) -> int:
        await self._table.check_metadata()
        await self._table.refresh_metadata()
        stored = read_checkpoints(self._table, self._config).get(self._name)
        proves_nothing = self._is_sharded or self._may_have_unlogged_tables or self.failover_watch.has_lost_metadata
        if stored is None or proves_nothing or self._table.metadata[self._name] == self._unproven_checkpoint:
            return self._first
        return stored.next

    # -- advice

    def _note_unrepeatable_step(self) -> None:
        if self._unrepeatable_until < self._step.stop:
            self._unrepeatable_until = self._step.stop
            self._write_in_background()

    @property
    def restart_advice(self) -> str:
        position = self._position_to_store()
        is_exact = self._is_exact and self.load_range.shards == 1 and not self._is_sharded
        repeats_from = self._first if self._is_sharded else position
        is_refused = self._cannot_resume or (repeats_from < self._unrepeatable_until and not is_exact)
        is_unfinished = position < self.load_range.end or self.is_data_loss_suspected
        return reload_advice(self._table) if is_refused and is_unfinished else ""

    def _load_step_info_for_checkpoint(self) -> dict[str, Any]:
        return {"begun": max(self._step.stop, self._begun_earlier), "restart": bool(self.restart_advice)}
