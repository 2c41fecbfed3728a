"""Step 2 of a job: its admission, which makes all checks that need the server. Every job passes it, whatever its
command or workload, and nothing is written here."""

import math
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.drivers.force import collect_refusals, is_forced, refuse_unless_forced
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.offline_checks import check_driver_supports_job, to_job_to_validate
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.ops import OpKind, Phase
from ycsbpy.runner.driver_calls import get_custom_operation_handlers
from ycsbpy.runner.phases import check_clients_connect
from ycsbpy.tables.actions.record_range import limit_run_to_existing_records
from ycsbpy.tables.checks.before_run import are_all_records_missing, check_expected_records_exist
from ycsbpy.tables.heartbeat import WriterProcessInfo, check_no_conflicting_writer, check_not_dropped
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.tables.records.lookup import first_unused_record
from ycsbpy.wording import format_truncated_list
from ycsbpy.workload.core import initial_record_range, span_of_inserts, with_record_range
from ycsbpy.workload.registry import settings_of
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from contextlib import AsyncExitStack

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Job
    from ycsbpy.jobs.job_connection import JobConnection
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


async def admit_job(
    running: RunningJob, database: Database, resources: JobConnection, stack: AsyncExitStack
) -> JobConnection:
    """Validate the job against the live server, and start the safety monitoring.

    One error names all checks that ``--force`` would override. The monitoring stops the job if it endangers the server,
    for example by filling a disk. It lasts until ``stack`` closes.

    Return the driver, table and workload to use. Unless the job is a load, the workload's key range is adjusted to the
    records that currently exist.
    """
    job, driver, table = running.job, resources.driver, resources.table
    intent = to_job_to_validate(job, running.warn, is_new=resources.database_starts_empty)
    check_driver_supports_job(job, driver, intent)
    get_custom_operation_handlers(driver, job.workload, Phase.LOAD if job.command == "load" else Phase.RUN)
    if intent.resumes_load:
        running.side_effects_of_force.append("skips the checks of --resume")
    async with collect_refusals(running.side_effects_of_force):
        if not (intent.verifies_data or intent.resumes_load):
            await _check_all_servers_are_up(running, database)
        await stack.enter_async_context(database.protect_server_during_job(running, intent))
        await database.check_server_can_run_job(intent)
        if table is not None and job.may_write:
            from ycsbpy.jobs.row_checks import check_rows_allow_writes

            writer = WriterProcessInfo("drop") if job.drops_table else make_heartbeat_info(job)
            await check_no_conflicting_writer(table, writer, job.config, running.report_problem)
            await check_rows_allow_writes(running, table, stack)
        workload = job.workload
        if job.command == "run" and not resources.database_starts_empty:
            workload = await _workload_for_existing_records(running, driver, table)
            workload = await _set_next_insert_key(running, driver, table, workload)
    if table is not None and job.may_write and job.command == "run":
        schema, dot, _ = table.name.rpartition(".")
        table.why_metadata_may_vanish = await database.why_not_replicated(schema + dot + NOTES)
    if table is not None and job.command == "load" and database.has_server:
        await _check_clients_can_connect(running, driver)
    return resources._replace(workload=workload)


async def _check_all_servers_are_up(running: RunningJob, database: Database) -> None:
    """Raise ``ClusterError`` if a server is down, because the result would pass for that of the whole cluster."""
    if servers := await database.find_unavailable_servers():
        danger = f"the cluster is degraded: {format_truncated_list(servers)}"
        advice = "start each server that is down, or remove it"
        running.report_problem(refuse_unless_forced(running.job.config, danger, advice, ClusterError))


async def _check_clients_can_connect(running: RunningJob, driver: Driver | SyncDriver) -> None:
    """Check that the server accepts one connection for every client, before a load changes the table.

    The check is skipped if several processes share the load. A round-robin load balancer would count one process's test
    connections along with the others' real ones, and could then spread the real ones unevenly.
    """
    job = running.job
    if job.settings.shard.is_unsharded:
        await check_clients_connect(
            phase_plans(job, load_first=False)[-1], job.workload, driver, running.stop, running.notify
        )


async def _workload_for_existing_records(
    running: RunningJob, driver: Driver | SyncDriver, table: BenchmarkTable | None
) -> Workload:
    job, workload, core = running.job, running.job.workload, running.job.adapter.core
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


def make_heartbeat_info(job: Job) -> WriterProcessInfo:
    """Describe a job's writes: its command, its record format, and whether it inserts or deletes.

    The description is stored in the database while the job runs, so that other commands can detect conflicting writes.
    """
    records = {}
    if job.config_matches_workload:
        manifest = Manifest.from_config(job.config)
        records = {**manifest.record_format, "workload": manifest.workload}
        if job.command == "run" and not manifest.is_from_scenario:
            # The built-in workloads can run on each other's records.
            del records["workload"]
        if job.command == "run" and not job.workload.checks:  # it may write other sizes than the load
            records = {name: text for name, text in records.items() if not name.startswith("fieldlength")}
    inserts_or_deletes = job.command == "run" and (
        bool(job.workload.appends_from) or job.adapter.deletes_oldest_records
    )
    shard = job.settings.shard
    group = f"{shard.count} shards, seed {job.seed}"
    return WriterProcessInfo(
        job.command,
        records,
        inserts_or_deletes,
        shard.index,
        group,
        is_exclusive=job.loads_by_key_ranges,
        is_through_link=job.config.is_through_link,
        is_forced=is_forced(job.config),
        inserted=span_of_inserts(job.workload) if inserts_or_deletes else [],
    )
