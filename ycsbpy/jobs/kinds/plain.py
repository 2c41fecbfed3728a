"""Prepares a job's table: drops it if requested, creates it, and marks it as in use so that other commands can detect
conflicts.

These are a job's first writes to the database, and happen after validation.
"""

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

from ycsbpy.drivers.catalog import TableSample
from ycsbpy.jobs.admission import make_heartbeat_info
from ycsbpy.jobs.kinds.scenario_load import check_end_of_load, finish_load
from ycsbpy.jobs.workload_checks import run_workload_checks
from ycsbpy.tables.checks.after_phase import detect_data_loss
from ycsbpy.tables.heartbeat import Heartbeat, send_periodic_heartbeats
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.table import BenchmarkTable

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job_connection import JobConnection
    from ycsbpy.jobs.running_job import RunningJob


@asynccontextmanager
async def create_table_and_mark_in_use(
    running: RunningJob, database: Database, resources: JobConnection
) -> AsyncIterator[None]:
    """Create the job's table on entry, and check it for lost records on exit.

    Within the context, a heartbeat in the database shows other commands that the table is in use.

    The ``with`` body runs even if the job is stopped during setup, so the table may not be ready in that case.
    """
    async with AsyncExitStack() as stack:
        heartbeat = await running.stop.unless_requested(_prepare_table(running, database, resources, stack))
        yield
        if running.has_run_measured_phase:
            await _check_data_after_last_phase(running, resources, heartbeat)
            await run_workload_checks(running, resources.driver)


async def _prepare_table(
    running: RunningJob, database: Database, resources: JobConnection, stack: AsyncExitStack
) -> Heartbeat | None:
    job, driver, table, heartbeat = running.job, resources.driver, resources.table, None
    adapter = adapt(resources.workload)
    if table is not None and job.drops_table:
        await drop_data(running, table)
    if table is not None and job.may_write:
        from ycsbpy.tables.lifecycle.foreign_rows import claim_table

        stack.push_async_callback(adapter.save_table_metadata_at_job_end, table)
        heartbeat = await stack.enter_async_context(
            send_periodic_heartbeats(
                table, make_heartbeat_info(job), running.report_problem, running.stop, job.workload
            )
        )
        await adapter.create_table(table)
        if running.columns is not None:
            await running.columns.alter_table(running.start_barrier, running.notify, running.warn)
        await claim_table(job, table)
        await stack.enter_async_context(adapter.track_inserts_and_deletes(job, driver, table))
    if job.command == "load" or resources.database_starts_empty:
        await adapter.begin_load(job, driver, table, running.notify)
    await database.prepare_table_for_load(running)
    return heartbeat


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


async def _check_data_after_last_phase(
    running: RunningJob, resources: JobConnection, heartbeat: Heartbeat | None
) -> None:
    """Check for lost records after the last phase. After a load, also run the ``after_load`` hooks and update the table
    statistics."""
    job, table, summary, stop = running.job, resources.table, running.phase_summaries[-1], running.stop
    problem = await stop.unless_requested(detect_data_loss(job, resources.driver, table, resources.workload, summary))
    if problem is None and table is not None and heartbeat is not None and running.checkpointer is not None:
        from ycsbpy.tables.checks.after_load import PostLoadCheck

        check = PostLoadCheck(job, resources.driver, table, running.checkpointer, summary)
        await stop.unless_requested(check.run(heartbeat, running.notify))
        problem = check.data_loss_problem()
    if problem is not None:
        running.problems.append(problem)
    await finish_load(running, resources.driver, table, summary)
    if job.command == "load" and table is not None:
        from ycsbpy.tables.actions.analyze import update_table_statistics

        await stop.unless_requested(update_table_statistics(table, job.config, running.notify, running.warn))
        await check_end_of_load(running, table)
