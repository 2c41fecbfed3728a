"""The steps that a job adds if it runs a user's ``Workload`` on a database whose tables have columns."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ycsbpy.drivers.base import SyncDriver
from ycsbpy.runner.first_operations import HeldWorkload
from ycsbpy.tables.columns import ColumnManager
from ycsbpy.tables.heartbeat import writers_with_heartbeat
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.workload.registry import declared_fields

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.drivers.columns import ColumnCatalog
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

__all__ = ["JobColumns"]


class JobColumns:
    """Prepares the table for each phase: for the declared ``Fields``, or else for the phase's first operations.

    ``draw`` may look at the table, so it is first called when the table has been dropped and created. The columns of a
    new table are provisional until then.
    """

    def __init__(
        self,
        job: Job,
        table: BenchmarkTable,
        catalog: ColumnCatalog,
        notify: Callable[[str], None],
        warn: Callable[[str], None],
    ) -> None:
        declared = declared_fields(job.workload)
        self.manager = ColumnManager(
            table, catalog, job.config, declared, is_run=job.command == "run", notify=notify, warn=warn
        )
        self.manager.emptying = job.parents_emptying
        self._job = job
        self._table = table
        self._catalog = catalog
        self._is_unsharded_load = job.command == "load" and job.settings.shard.is_unsharded
        self._holds_operations = declared is None and job.may_write
        self._check_server: Callable[[], Awaitable[None]] | None = None

    async def open(self) -> None:
        """Read the table's columns. Nothing is written."""
        await self.manager.open(drops_table=self._job.drops_table)

    def validate(self) -> None:
        """Raise ``UsageError`` if the table lacks a declared column, and may not be altered."""
        if self._job.may_write and not self._job.drops_table:
            self.manager.check_may_alter()

    async def create_table(self, check_server: Callable[[], Awaitable[None]]) -> None:
        """Create the table unless it exists. ``check_server`` repeats the job's checks when the columns are known.

        If the user could never correct provisional columns, the table must wait for the first operations.
        """
        name = self._table.name
        by_dropping = self._is_unsharded_load
        if not self._holds_operations or await self._catalog.may_correct_new_table(name, by_dropping=by_dropping):
            await self._catalog.create(name)
            await self.manager.record_columns()
        self._check_server = check_server

    async def restore_users_columns(self) -> None:
        """Create the table after a parent's ``dropdata``, because its workers do not know which columns must stay."""
        if self.manager.users_columns:
            await self._catalog.create(self._table.name)
            await self.manager.record_columns()

    async def run_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Prepare the table for a phase, and run it."""
        if not self._holds_operations:
            if self._job.may_write:
                await request.stop.unless_requested(self._alter(request.start_barrier))
            return await run(request)
        uses_threads = isinstance(self._table.driver, SyncDriver)
        with closing(HeldWorkload(request.workload, self.manager, uses_threads=uses_threads)) as held:
            await request.stop.unless_requested(self._prepare(held, request))
            return await run(request if request.stop.reason else replace(request, workload=cast("Workload", held)))

    async def _prepare(self, held: HeldWorkload, request: RunPhaseArguments) -> None:
        try:
            await held.hold_first_operations(request.plan)
        except (Exception, SystemExit):
            if self._check_server is not None and await self._has_table_to_itself():
                await self.manager.drop_provisional_table()
            raise
        if request.start_barrier is not None:  # all workers must agree on the columns
            for lengths in await request.start_barrier.all_gather(self.manager.needed_lengths.copy()):
                for name, length in lengths.items() if isinstance(lengths, dict) else ():
                    self.manager.require(name, length)
        if self._check_server is not None:
            self.manager.update_driver()
            if self._is_unsharded_load and await self._has_table_to_itself():
                await self.manager.drop_if_unsuitable()
            await self._check_server()
            await self._catalog.create(self._table.name)
            self._check_server = None
        await self._alter(request.start_barrier)

    async def _has_table_to_itself(self) -> bool:
        """Return whether no other process can be about to write to the table."""
        if not self._job.settings.shard.is_unsharded:
            return False
        await self._table.refresh_metadata()
        if writers := writers_with_heartbeat(self._table):
            return len(writers) == 1
        if self._job.command != "load":
            return False
        own = ShardLoadRange.from_config(self._job.config)  # without heartbeats, another range may be loading unseen
        return (own.first, own.end) == (0, own.recordcount)

    async def _alter(self, start: PhaseStartBarrier | None) -> None:
        """Alter the table. The first worker goes ahead, because the others would wait in vain for its lock."""
        if self._job.settings.shard.index == 0:
            await self.manager.alter_before_phase()
            await self.manager.empty_if_postponed()
        if start is not None:
            await start.wait_for_all_workers_ready()
        if self._job.settings.shard.index != 0:
            await self.manager.alter_before_phase()
