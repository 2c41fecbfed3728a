"""Checks the cluster of a job and prepares its table, before its first phase."""

from __future__ import annotations

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.guard import Guard
from ycsbpy.runner.insert_position import first_free
from ycsbpy.tables.loaded_records import check_records

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Job
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.workload.base import Workload

__all__ = ["check_inserts_of_shard", "guarded", "prepare_table"]


@asynccontextmanager
async def guarded(running: RunningJob, cluster: Cluster, driver: Driver | SyncDriver) -> AsyncIterator[None]:
    """Refuse a job that would harm the cluster. While the block runs, stop a load before a disk is full."""
    job, guard = running.job, Guard(cluster, running.report, driver)
    if job.writes:
        guard.check_writes()
    splits = job.command == "load" and job.settings.pre_split != 1
    await running.stop.unless_requested(guard.check_raw_keys(job.workload.table, splits=splits))
    if cluster.tikv is None or running.stop.reason or not (job.command == "load" or cluster.fresh or job.preload):
        yield
        return
    from ycsbpy.jobs.disk_space import disks_watched

    async with disks_watched(running, guard, cluster.tikv):
        yield


async def prepare_table(running: RunningJob, driver: Driver | SyncDriver, *, is_new: bool) -> Workload:
    """Check the table, or split it. Return the workload with its inserts after the existing records."""
    job = running.job
    if job.existing_data and is_new:
        raise ClusterError(f"{driver.name} keeps no data between commands, so there is nothing to verify")
    if job.command == "run" and not is_new:
        await check_records(job, running.report, driver)
    if job.command == "load" and job.settings.pre_split != 1:
        from ycsbpy.tables.pre_split import pre_split

        running.say(await pre_split(job.workload, driver, job.settings.pre_split))
    return job.workload if is_new else await _insert_after_existing(running, driver)


async def _insert_after_existing(running: RunningJob, driver: Driver | SyncDriver) -> Workload:
    """Return the workload with its inserts after the records that earlier runs have inserted."""
    job, workload = running.job, running.job.workload
    if job.command != "run" or not workload.appends_from or not job.settings.insert_from_found:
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
