"""What a job does with its table: it checks that it may write there, creates the table, marks it as in use, and looks
for lost records at the end."""

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.drivers.abilities import ReplicatesSelectively
from ycsbpy.drivers.catalog import NOTES, TableSample
from ycsbpy.jobs.fresh_values import set_seed_for_field_values
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.workload_checks import run_workload_checks
from ycsbpy.tables.checks.after_phase import detect_data_loss
from ycsbpy.tables.heartbeat import (
    Heartbeat,
    WriterProcessInfo,
    check_no_conflicting_writer,
    describe_writes,
    send_periodic_heartbeats,
)
from ycsbpy.tables.table import BenchmarkTable

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterator

    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary


class TableSteps(Participant):
    """The steps for a user's ``Workload`` class or a trace. Other kinds of workloads override the last methods."""

    def list_later_participants(self) -> Iterator[Participant]:
        """Yield the workload's participants that need the finished table."""
        if self.running.job.command == "load":
            from ycsbpy.jobs.kinds.checkpoints import Checkpoints

            yield Checkpoints(self.running)
        elif needs_preload(self.running):
            from ycsbpy.jobs.kinds.preload import Preload

            yield Preload(self.running)

    async def admit(self, stack: AsyncExitStack) -> None:
        """Refuse a job whose writes could harm an application or another command, or would leave a mixed table."""
        running = self.running
        job = running.job
        table = running.table
        if table is None or not job.may_write:
            return
        from ycsbpy.jobs.row_checks import check_for_foreign_rows

        writer = WriterProcessInfo("drop") if job.drops_table else self._describe_writes()
        await check_no_conflicting_writer(table, writer, job.config, running.report_problem)
        sample = await check_for_foreign_rows(running, table, self._intercept_writes, stack)
        if job.loads_table:
            await self._check_safe_to_load(table, sample)
        if job.command == "run" and isinstance(running.database, ReplicatesSelectively):
            schema, dot, _ = table.name.rpartition(".")
            table.why_metadata_may_vanish = await running.database.why_not_replicated(schema + dot + NOTES)

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        """Meanwhile, a heartbeat in the database shows other commands that the table is in use."""
        running = self.running
        set_seed_for_field_values(running.job, running.workload)
        async with AsyncExitStack() as stack:
            heartbeat = await running.stop.unless_requested(self._prepare_table(stack))
            yield
            if running.has_run_measured_phase:
                summary = running.phase_summaries[-1]
                await self._check_for_lost_records(heartbeat, summary)
                if running.job.command == "load":
                    await self._finish_load(summary)
                await run_workload_checks(running, running.driver)

    def _describe_writes(self) -> WriterProcessInfo:
        job = self.running.job
        return describe_writes(job, deletes_oldest_records=job.adapter.deletes_oldest_records)

    async def _prepare_table(self, stack: AsyncExitStack) -> Heartbeat | None:
        running = self.running
        job = running.job
        table = running.table
        heartbeat = None
        if table is not None and job.drops_table:
            await drop_data(running, table)
        if table is not None and job.may_write:
            from ycsbpy.tables.lifecycle.foreign_rows import claim_table

            stack.push_async_callback(self._save_metadata_at_end, table)
            writer = self._describe_writes()
            heartbeat = await stack.enter_async_context(
                send_periodic_heartbeats(table, writer, running.report_problem, running.stop, job.workload)
            )
            await self._create_table(table)
            if running.columns is not None:
                await running.columns.alter_table(running.start_barrier, running.notify, running.warn)
            await claim_table(job, table)
            await self._track_records(table, stack)
        if job.command == "load" or running.is_database_new:
            await self._begin_load()
        return heartbeat

    async def _check_for_lost_records(self, heartbeat: Heartbeat | None, summary: Summary) -> None:
        running = self.running
        job = running.job
        table = running.table
        problem = await running.stop.unless_requested(
            detect_data_loss(job, running.driver, table, running.workload, summary)
        )
        if problem is None and table is not None and heartbeat is not None and running.checkpointer is not None:
            from ycsbpy.tables.checks.after_load import PostLoadCheck

            check = PostLoadCheck(job, running.driver, table, running.checkpointer, summary)
            await running.stop.unless_requested(check.run(heartbeat, running.notify))
            problem = check.data_loss_problem()
        if problem is not None:
            running.problems.append(problem)

    # -- what differs between the kinds of workloads

    async def _check_safe_to_load(self, table: BenchmarkTable, sample: TableSample) -> None:
        """Raise ``UsageError`` if earlier loads make it unsafe to load."""
        from ycsbpy.tables.lifecycle.leftovers import check_no_other_records_remain

        job = self.running.job
        if job.command == "load" and not job.drops_table:
            await check_no_other_records_remain(job, table, sample, self.running.report_problem)

    def _intercept_writes(self, on_write: Callable[[], NoReturn]) -> bool:
        """Make the run call ``on_write`` instead of each write, if only running shows whether the workload writes.
        Return whether that is the case."""
        return False

    async def _create_table(self, table: BenchmarkTable) -> None:
        await table.catalog.create(table.name)

    async def _track_records(self, table: BenchmarkTable, stack: AsyncExitStack) -> None:
        """Let the table's metadata follow the records that a run adds and removes, until ``stack`` closes."""

    async def _begin_load(self) -> None:
        """Prepare for the first record, for example by creating a scenario's schema."""

    async def _finish_load(self, summary: Summary) -> None:
        running = self.running
        if running.table is not None:
            from ycsbpy.tables.actions.analyze import update_table_statistics

            await running.stop.unless_requested(
                update_table_statistics(running.table, running.job.config, running.notify, running.warn)
            )

    async def _save_metadata_at_end(self, table: BenchmarkTable) -> None:
        """Store the metadata that a later drop needs. This is called even after a failure."""


def needs_preload(running: RunningJob) -> bool:
    return running.is_database_new or bool(running.job.preload_record_count)


async def drop_data(running: RunningJob, table: BenchmarkTable) -> None:
    """Drop the table and its metadata before a load (``dropdata=true``)."""
    from ycsbpy.tables.actions.drop import TableDropper
    from ycsbpy.tables.lifecycle.foreign_rows import claim_table, find_foreign_row, refuse_foreign_row

    job = running.job
    # Delete the metadata even with --ignore-manifest.
    with_metadata = BenchmarkTable(table.driver, table.catalog, table.name)
    with_metadata.stale_heartbeats = table.stale_heartbeats
    await with_metadata.refresh_metadata()
    dropper = TableDropper(with_metadata, job.config, running.notify)
    dropped = await dropper.run(job.workload)
    first, *others = dropped._lines() or [""]  # noqa: SLF001  not for users
    for line in (f"dropdata: {first}", *others):
        running.notify(line)
    await table.refresh_metadata()
    table.has_only_benchmark_keys = not dropped.kept
    if not table.foreign_row:  # the drop has seen every key, and the admission only a sample
        table.foreign_row = await find_foreign_row(job, table, TableSample(dropper.kept_rows))
        if table.foreign_row:
            running.report_problem(refuse_foreign_row(job.config, table))
    if job.ingests:
        from ycsbpy.tables.progress.ingested_ranges import check_table_can_be_ingested

        await check_table_can_be_ingested(table, job)
    if dropped.kept:  # the claim went with the metadata, and workers would refuse these keys
        await claim_table(job, table)
    else:
        table.foreign_row = ""
        table.claimed_fields = []
