"""Connects a job to its database, and completes the job's settings from the table. Nothing is written here."""

from __future__ import annotations

import asyncio
import time
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.database_names import describe_other_address
from ycsbpy.errors import ClusterError, NoClusterError, NotSupportedError, RunError
from ycsbpy.jobs.cost_checks import check_cost_can_be_counted
from ycsbpy.jobs.driver_context import open_driver, wait_for_cancellations
from ycsbpy.jobs.finalize import check_output_paths
from ycsbpy.jobs.job import Job
from ycsbpy.tables.actions.key_profile import with_profile_of_table
from ycsbpy.tables.lifecycle.factory import open_table

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.tables.table import BenchmarkTable

_TABLE_READ_TIMEOUT_S = 5.0


@asynccontextmanager
async def find_or_start_database(job: Job, database: Database, notify: Notify) -> AsyncIterator[None]:
    """Discover the job's database, or start one for the duration of the context."""
    deferred_error = (
        None if job.config_to_complete_from_db is None else job.config_to_complete_from_db.error_if_still_incomplete
    )
    may_start = job.settings.shard.is_unsharded and not job.needs_existing_data and deferred_error is None
    is_judged = bool(job.slos or (job.baseline and job.baseline.gate.conditions))
    async with AsyncExitStack() as stack:
        try:
            await stack.enter_async_context(
                database.find_or_start_cluster(notify, may_start=may_start, is_judged=is_judged)
            )
        except NoClusterError:
            if deferred_error is None or describe_other_address(job.config.unknown):
                raise
            raise deferred_error from None
        check_cost_can_be_counted(job, database)
        yield


async def connect_job_to_database(running: RunningJob, stack: AsyncExitStack) -> None:
    """Open the driver, read the table's metadata, and fill in the job's properties from it.

    Call ``find_or_start_database`` first, so that the server's address is known. The driver stays open until ``stack``
    closes.
    """
    connection = await stack.enter_async_context(AsyncExitStack())
    await _open_job_driver(running, connection)
    await _open_job_table(running)
    job = await _complete_job_from_table(running)
    if job is running.job:
        return
    running.job = job
    check_output_paths(job)
    if running.database.reconfigure(job.database_config):  # an open driver cannot change its record format
        await connection.aclose()
        await _open_job_driver(running, connection)
    await _open_job_table(running)


async def _complete_job_from_table(running: RunningJob) -> Job:
    """Return the job with the properties that it takes from its table."""
    job = running.job
    if (deferred := job.config_to_complete_from_db) is None:
        return await _with_keys_of_table(running)
    config = deferred.user_supplied_config
    if running.table is not None:
        config = await deferred.complete_from_database(running.driver, running.table, config)
        if deferred.error_if_still_incomplete is not None and running.database.has_server:
            await _check_table_has_data(running.table)
    elif job.command == "load" and not running.is_database_new:
        raise NotSupportedError(f"--resume: the driver {running.driver.name} stores no load checkpoints")
    return job.with_resolved_config(config)


async def _with_keys_of_table(running: RunningJob) -> Job:
    """Return the job with the keys that its table has, if it takes no other properties from there."""
    job, table = running.job, running.table
    if table is None or job.drops_table or not job.config_matches_workload:
        return job
    if table.dataset_manifest is not None and not job.loads_table:
        return job
    config = await with_profile_of_table(running.driver, table, job.config, may_change=job.can_remake_workload)
    if config is job.config:
        return job
    running.warn(config.warnings[-1])
    seeded = config.with_value("seed", str(job.seed), "the job")
    rebuilt = Job.from_config(
        job.command, job.database, seeded, driver=job.driver, paced=job.capacity_search is not None
    )
    job = replace(job, config=config, adapter=rebuilt.adapter)
    job.on_config_completed(job)
    return job


async def _check_table_has_data(table: BenchmarkTable) -> None:
    """Raise ``RunError`` if the table is missing or empty.

    A run normally gets ``recordcount`` from the loaded table. Without this check, a user who forgot to load would get a
    confusing error about that property.
    """
    with suppress(ClusterError, TimeoutError):
        async with asyncio.timeout(_TABLE_READ_TIMEOUT_S):
            if not table.metadata and await table.is_empty():
                advice = "load it first, or name another with --table"
                raise RunError(f"no such table, or an empty one: {printable(table.name)}; {advice}")


async def _open_job_driver(running: RunningJob, stack: AsyncExitStack) -> None:
    driver = running.driver = running.database.driver
    if running.database.user_driver is None:
        await stack.enter_async_context(_open_and_time_closing(running, driver))
    stack.push_async_callback(wait_for_cancellations, driver, running.problems.append)
    running.driver_info = {"name": driver.name} | {name: str(fact) for name, fact in driver.describe().items()}


@asynccontextmanager
async def _open_and_time_closing(running: RunningJob, driver: Driver | SyncDriver) -> AsyncIterator[None]:
    async with open_driver(driver, running.notify):
        yield
        began_ns = time.perf_counter_ns()
    running.closing_ns = current_connection_log().closing_ns + time.perf_counter_ns() - began_ns


async def _open_job_table(running: RunningJob) -> None:
    job = running.job
    database = running.database
    driver = running.driver
    running.is_database_new = database.user_driver is None and (database.is_fresh or not driver.keeps_data)
    if running.is_database_new:
        return
    table = running.table = open_table(driver, database.with_discovered_address(job.config), job.workload.table)
    if table is None:
        return
    await _refresh_table_metadata(table, is_needed=job.command == "load" or job.config_to_complete_from_db is not None)
    if (manifest := table.dataset_manifest) is not None:
        running.table_size, running.is_table_ingested = manifest.total_records, manifest.is_ingested
    if job.adapter.may_have_own_fields and database.user_driver is None and isinstance(table.catalog, ColumnCatalog):
        from ycsbpy.jobs.workload_columns import JobColumns

        running.columns = JobColumns(running.job, table, table.catalog)
        await running.columns.open()


async def _refresh_table_metadata(table: BenchmarkTable, *, is_needed: bool) -> None:
    """Read the table's metadata from the database.

    If the read fails and ``is_needed`` is false, continue without metadata instead of raising. A real outage is still
    reported later, when the benchmark's operations fail.
    """
    try:
        async with asyncio.timeout(None if is_needed else _TABLE_READ_TIMEOUT_S):
            await table.refresh_metadata()
    except ClusterError, TimeoutError:
        if is_needed:
            raise
        table.uses_metadata = False
