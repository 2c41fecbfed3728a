"""The third step of a job begins here, with its first writes: it drops and creates the table, and notes its use."""

from __future__ import annotations

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

from ycsbpy.jobs.server_checks import user_of
from ycsbpy.tables.analysis import analyze
from ycsbpy.tables.deleted_records import noting_deletes
from ycsbpy.tables.deletion import Deletion
from ycsbpy.tables.losses import loss_after
from ycsbpy.tables.table import Table
from ycsbpy.tables.users import using

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.jobs.database import Database
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.jobs.server_checks import Ready
    from ycsbpy.workload.base import Workload

__all__ = ["drop_data", "prepared_table"]


@asynccontextmanager
async def prepared_table(running: RunningJob, database: Database, ready: Ready) -> AsyncIterator[None]:
    """Drop and create the table, and let other commands see that this job uses it while the block runs. After a stop,
    nothing may have been prepared."""
    async with AsyncExitStack() as stack:
        await running.stop.unless_requested(_prepare(running, database, ready, stack))
        yield
        if running.ran:
            await _conclude(running, ready.driver, ready.workload, ready.table)


async def _prepare(running: RunningJob, database: Database, ready: Ready, stack: AsyncExitStack) -> None:
    job, driver, table = running.job, ready.driver, ready.table
    if table is not None and job.drops:
        await drop_data(job, table, running.say)
    if table is not None and job.writes:
        await stack.enter_async_context(using(table, user_of(job), running.report, running.stop))
        await table.catalog.create(table.name)
        await stack.enter_async_context(noting_deletes(job, driver, table, ready.workload))
    await database.prepare(running, driver)


async def drop_data(job: Job, table: Table, say: Say) -> None:
    """Do what ``dropdata=true`` asks for."""
    noted = Table(table.catalog, table.name)  # also with --ignore-manifest, its description must not stay
    noted.silent = table.silent
    await noted.refresh()
    for line in f"dropdata: {await Deletion(noted, job.config, say).perform()}".splitlines():
        say(line)
    await table.refresh()


async def _conclude(running: RunningJob, driver: Driver | SyncDriver, workload: Workload, table: Table | None) -> None:
    job = running.job
    if problem := await running.stop.unless_requested(loss_after(job, driver, table, workload, running.phases[-1])):
        running.problems.append(problem)
    if job.command == "load" and table is not None:
        await running.stop.unless_requested(analyze(table, job.config, running.say, running.warn))
