"""Fits a run to the records that its table has: which it may ask for, and where its inserts begin."""

import math
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.participant import Participant
from ycsbpy.ops import OpKind
from ycsbpy.tables.actions.record_range import limit_run_to_existing_records
from ycsbpy.tables.checks.before_run import are_all_records_missing, check_expected_records_exist
from ycsbpy.tables.heartbeat import check_not_dropped
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.records.lookup import first_unused_record
from ycsbpy.workload.core import initial_record_range, with_record_range
from ycsbpy.workload.registry import settings_of
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from contextlib import AsyncExitStack

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.jobs.job import Job
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


class ExistingRecords(Participant):
    async def admit(self, stack: AsyncExitStack) -> None:
        running = self.running
        if not running.is_database_new:
            workload = await _workload_for_existing_records(running, running.driver, running.table)
            running.workload = await _set_next_insert_key(running, running.driver, running.table, workload)


async def _workload_for_existing_records(
    running: RunningJob, driver: Driver | SyncDriver, table: BenchmarkTable | None
) -> Workload:
    job = running.job
    workload = running.job.workload
    core = running.job.adapter.core
    if table is not None:
        await check_not_dropped(table)
    if core is not None and not job.needs_existing_data:  # a verification has chosen its records
        left, line = await limit_run_to_existing_records(job, core, running.report_problem, driver, table)
        loaded = core.settings.insertcount
        workload, running.records_left = left, (min(left.settings.insertcount, loaded), loaded)
        if line:
            running.warn(line)
    elif core is not None and job.skipped_records:
        workload = with_record_range(core, initial_record_range(core), job.skipped_records)
    if job.config_matches_workload and job.config.integer("recordcount") and job.config.value("insertcount") != 0:
        records = adapt(workload).initial_records(job.config)
        await check_expected_records_exist(job, running.report_problem, driver, table, records)
        if table is not None and table.dataset_manifest is None:
            running.table_starts_empty = await are_all_records_missing(job, driver, records)
    return workload


async def _set_next_insert_key(
    running: RunningJob, driver: Driver | SyncDriver, table: BenchmarkTable | None, workload: Workload
) -> Workload:
    """Return the workload with its inserts starting after the records that earlier runs have inserted."""
    job = running.job
    if not workload.appends_from or not job.settings.insert_from_found:
        return workload
    try:
        free = await first_unused_record(driver, workload, workload.appends_from, _max_insert_count(job))
    except ClusterError:
        if table is None or not await table.is_empty():
            raise
        free = workload.appends_from  # the run has yet to create the table
    start_ns = job.settings.start_at_ns
    if not job.settings.shard.is_unsharded and start_ns is not None and SystemClock().wall_ns() >= start_ns:
        raise ClusterError(
            "too late for --start-at: other shards may insert already, so the first free record number cannot be "
            "found; start all shards again with a later time"
        )
    if free == workload.appends_from:
        return workload
    running.warn(
        f"the table has records up to {free - 1}, beyond recordcount={workload.appends_from}: inserts begin at {free} "
        "(insertfrom=recordcount writes over them)"
    )
    return inherit_table_override(workload, workload.with_inserts_from(free))


def _max_insert_count(job: Job) -> int:
    """Return how many records a run inserts at most, unless chance is extremely unkind."""
    settings, core = job.settings, settings_of(job.workload)
    operations = settings.max_operations
    if operations is None and settings.target_rate and settings.time_limit_s:
        operations = math.ceil(settings.target_rate * settings.time_limit_s)
    if operations is None or settings.warmup_seconds or job.capacity_search is not None or core is None:
        return MAX_RECORDS_OR_OPERATIONS
    expected = operations * core.proportions[OpKind.INSERT] / sum(core.proportions)
    deviation = math.sqrt(expected * settings.batch_size)
    return min(operations, math.ceil(expected + 6 * (deviation + settings.batch_size)))
