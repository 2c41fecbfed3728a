"""Checks the cluster of a job and prepares its table, before its first phase."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.guard import Guard
from ycsbpy.ops import Phase
from ycsbpy.tables.deleted_records import deletes, noting_deletes
from ycsbpy.tables.deletion import Deletion
from ycsbpy.tables.description import Description
from ycsbpy.tables.extent import on_remaining
from ycsbpy.tables.insert_position import first_free
from ycsbpy.tables.load_parts import Part
from ycsbpy.tables.loaded_records import check_records
from ycsbpy.tables.losses import loss_after
from ycsbpy.tables.table import Table
from ycsbpy.tables.users import User, check_not_dropped, using
from ycsbpy.workload.core import CoreWorkload, records_of

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.workload.base import Workload

__all__ = ["asks_to_drop", "check_inserts_of_shard", "drop_data", "guarded", "prepared_table"]

_WITHIN_S = 5.0


@asynccontextmanager
async def guarded(running: RunningJob, cluster: Cluster, driver: Driver | SyncDriver) -> AsyncIterator[None]:
    """Refuse a job that would harm the cluster. While the block runs, stop a load before a disk is full."""
    job, guard = running.job, Guard(cluster, running.report, driver, running.say)
    if job.writes:
        guard.check_writes()
    splits = job.command == "load" and job.settings.pre_split != 1
    await running.stop.unless_requested(guard.check_raw_keys(job.workload.table, splits=splits))
    loads = job.command == "load" or cluster.fresh or bool(job.preload)
    if cluster.tikv is None or running.stop.reason or not (loads or job.writes):
        yield
        return
    from ycsbpy.jobs.disk_space import check_room_to_write, disks_watched

    sets_ttl = job.workload.sets_ttl(Phase.LOAD if job.command == "load" else Phase.RUN)
    await running.stop.unless_requested(guard.check_ttl(job.workload.table, by_workload=sets_ttl))
    if loads:
        async with disks_watched(running, guard, cluster.tikv):
            yield
    else:
        await running.stop.unless_requested(check_room_to_write(guard, cluster.tikv))
        yield


@asynccontextmanager
async def prepared_table(
    running: RunningJob, driver: Driver | SyncDriver, *, is_new: bool
) -> AsyncIterator[tuple[Workload, Table | None]]:
    """Check or create the table, and let other commands see that this job uses it while the block runs.

    Yield the workload on the records that the table has now, and the table if it outlives the job and is known to the
    driver. After a stop, nothing may have been prepared.
    """
    job = running.job
    if job.existing_data and is_new:
        raise ClusterError(f"{driver.name} keeps no data between commands, so there is nothing to verify")
    table = None if is_new or running.stop.reason else Table.of(driver, job.config, job.workload.table)
    async with AsyncExitStack() as stack:
        preparing = _prepare(running, driver, table, stack, is_new=is_new)
        workload = await running.stop.unless_requested(preparing) or job.workload
        yield workload, table
        if running.ran:
            await _conclude(running, driver, workload, table)


async def _prepare(
    running: RunningJob, driver: Driver | SyncDriver, table: Table | None, stack: AsyncExitStack, *, is_new: bool
) -> Workload:
    job, workload = running.job, running.job.workload
    if asks_to_drop(job.config):
        await drop_data(job, driver, running.say, running.warn)
    if table is not None:
        await _read_notes(table, is_needed=job.command == "load")
    if job.command == "run" and not is_new:
        workload = await _on_existing_records(running, driver, table)
        workload = await _insert_after_existing(running, driver, workload)
    if table is not None and job.writes:
        await stack.enter_async_context(using(table, _user(job), running.report, running.stop))
        await table.catalog.create(table.name)
        await stack.enter_async_context(noting_deletes(job, driver, table, workload))
    if job.command == "load" and job.settings.pre_split != 1:
        from ycsbpy.tables.pre_split import pre_split

        running.say(await pre_split(job.workload, driver, job.settings.pre_split))
    return workload


def asks_to_drop(config: Config) -> bool:
    """Whether ``dropdata`` is set, for a database that honours it."""
    return config.boolean("dropdata") and not config.properties["dropdata"].ignored


async def drop_data(job: Job, driver: Driver | SyncDriver, say: Say, warn: Say) -> None:
    """Do what ``dropdata=true`` asks for."""
    if job.command != "load":
        warn("dropdata: has no effect: a table is dropped only before a load")
    elif not job.settings.shard.is_whole or job.config.integer("insertstart"):
        raise job.config.error("dropdata", "a part of a load would drop the other parts; use ycsbpy drop before them")
    elif (catalog := driver.catalog()) is not None:
        table = Table(catalog, job.workload.table)  # also with --ignore-manifest, its description must not stay
        await table.refresh()
        for line in f"dropdata: {await Deletion(table, job.config, say).perform()}".splitlines():
            say(line)


async def _read_notes(table: Table, *, is_needed: bool) -> None:
    """A run can do without them. It then reports itself what is wrong with the database."""
    try:
        async with asyncio.timeout(None if is_needed else _WITHIN_S):
            await table.refresh()
    except (ClusterError, TimeoutError):
        if is_needed:
            raise
        table.keeps_notes = False


async def _on_existing_records(running: RunningJob, driver: Driver | SyncDriver, table: Table | None) -> Workload:
    job, workload = running.job, running.job.workload
    if table is not None:
        await check_not_dropped(table)
    if not job.existing_data:  # a verification has chosen its records
        workload, line = await on_remaining(job, running.report, driver, table)
        if line:
            running.warnings.append(line)
            running.say(line)
    if job.follows_properties and job.config.integer("recordcount") and job.config.value("insertcount") != 0:
        wanted = Part.of(job.config)
        records = records_of(workload) if isinstance(workload, CoreWorkload) else range(wanted.first, wanted.end)
        await check_records(job, running.report, driver, table, records)
    return workload


def _user(job: Job) -> User:
    records = {}
    if job.follows_properties:
        described = Description.of(job.config)
        records = {**described.shape, "workload": described.workload}
        if job.command == "run" and not described.is_scenario:  # the built-in workloads can run on each other's records
            del records["workload"]
        if job.command == "run" and not job.workload.checks:  # it may write other sizes than the load
            records = {name: text for name, text in records.items() if not name.startswith("fieldlength")}
    numbers = job.command == "run" and (bool(job.workload.appends_from) or deletes(job.workload))
    shard = job.settings.shard
    return User(job.command, records, numbers, shard.index, f"{shard.count} shards, seed {job.seed}")


async def _conclude(running: RunningJob, driver: Driver | SyncDriver, workload: Workload, table: Table | None) -> None:
    job = running.job
    if problem := await running.stop.unless_requested(loss_after(job, driver, table, workload, running.phases[-1])):
        running.problems.append(problem)
    if job.command == "load" and table is not None and not running.stop.reason and not job.settings.shard.index:
        try:
            await running.stop.unless_requested(table.catalog.analyze(table.name))
        except ClusterError as error:
            running.warn(f"the statistics of {table} were not updated: {error}")


async def _insert_after_existing(running: RunningJob, driver: Driver | SyncDriver, workload: Workload) -> Workload:
    """Return the workload with its inserts after the records that earlier runs have inserted."""
    job = running.job
    if not workload.appends_from or not job.settings.insert_from_found:
        return workload
    free = await first_free(driver, workload, workload.appends_from)
    start_ns = job.settings.start_at_ns
    if not job.settings.shard.is_whole and start_ns is not None and SystemClock().wall_ns() >= start_ns:
        raise ClusterError(
            "too late for --start-at: other shards may insert already, so the first free record number cannot be "
            "found; start all shards again with a later time"
        )
    if free == workload.appends_from:
        return workload
    line = (
        f"the table has records up to {free - 1}, beyond recordcount={workload.appends_from}: inserts begin at {free} "
        "(insertfrom=recordcount writes over them)"
    )
    running.warnings.append(line)
    running.say(line)
    return workload.with_inserts_from(free)


def check_inserts_of_shard(job: Job) -> None:
    """Raise ``UsageError`` if another shard could insert records while this one looks for the first unused record
    number."""
    settings, workload = job.settings, job.workload
    if job.command == "load" or settings.shard.is_whole or not settings.insert_from_found:
        return
    if workload.appends_from:
        raise job.config.error(
            "shard",
            "shards that insert records need --start-at TIME, because each has to find the first free record number "
            "before another one inserts; or write -p insertfrom=recordcount",
        )
