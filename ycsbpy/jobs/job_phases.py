"""Runs the phases of a job on an open driver."""

import asyncio
import time
from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.conclusion.phase_problems import find_script_errors
from ycsbpy.config.origins import Origin
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.transient_errors import READ_ONLY_ERRORS
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.jobs.allowed_misses import MissWatcher
from ycsbpy.jobs.fresh_values import noop_update_warning, set_seed_for_field_values
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.kinds.scenario_load import confirm_load_step, enforce_load_step_order, stop_after_lost_writes
from ycsbpy.jobs.plans import phase_plans, with_load_steps
from ycsbpy.jobs.running_job import file_write_problem
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.progress import CompositeProgressObserver
from ycsbpy.measure.script_errors import ScriptError
from ycsbpy.ops import Phase
from ycsbpy.runner.phase_runner import RunPhaseArguments, run_in_process, run_watched
from ycsbpy.runner.run_problems import commonest_error
from ycsbpy.runner.stop import INCOMPLETE_STEP, MISTAKE
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.scenarios.recovery import ScenarioCheckpointer
from ycsbpy.tables.scenarios.resume_point import NonIdempotentWriteGuard
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.export.measurement_writers import MeasurementWriters
    from ycsbpy.runner.phase_runner import PhaseRunner
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.tables.progress.checkpoints import Checkpointer
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


async def run_phases(
    running: RunningJob,
    workload: Workload,
    driver: Driver | SyncDriver,
    table: BenchmarkTable | None,
    files: MeasurementWriters,
    *,
    run: PhaseRunner | None,
    is_new: bool,
) -> None:
    """Run all phases of a job, such as the warm-up and the measurement.

    - ``is_new``: whether the database was created for this job. If so, a run first loads the records that it needs.
    - ``files``: writes outputs such as latency logs, for the measured phase only.
    - ``run``: runs the measured phase instead of the usual clients.
    """
    job, stop, began_ns = running.job, running.stop, time.time_ns()
    *unmeasured, measured = phase_plans(job, load_first=is_new and job.command == "run")
    measured = replace(measured, starts_with_empty_table=running.table_starts_empty)
    if table is not None and table.has_accepted_write:  # so the address is no replica's
        errors = measured.insert_retries.transient_from_start | READ_ONLY_ERRORS
        measured = replace(measured, insert_retries=replace(measured.insert_retries, transient_from_start=errors))
    running.watchers.insert(0, MissWatcher(running, driver, table, is_preloaded=is_new).run)
    if problem := noop_update_warning(job, driver):
        running.problems.append(problem)
    with closing(SystemClock()) as clock:
        for plan in unmeasured:
            if plan.phase == Phase.LOAD and not stop.reason:
                await _load_records_before_run(running, plan, workload, driver, clock)
        if job.command == "run" and not stop.reason:
            broadcast = (
                running.start_barrier.broadcast_from_first_worker
                if running.is_worker and running.start_barrier is not None
                else None
            )
            await stop.unless_requested(adapt(workload).begin_run(job, driver, table, running.notify, broadcast))
        for plan in unmeasured:
            if plan.phase != Phase.LOAD and not stop.reason:
                await _run_unmeasured_phase(running, plan, workload, driver, clock)
        checkpointer = None if stop.reason else await _start_checkpointing(running, table)
        if checkpointer is not None and table is not None and checkpointer.previously_loaded:
            await _rewrite_lost_records(running, checkpointer, table, driver, clock)
        if not stop.reason:
            client = driver if files.history is None else files.history.wrap_driver(driver)
            idempotency_guard = NonIdempotentWriteGuard(table, stop)
            observer = (
                running.observer
                if checkpointer is None
                else CompositeProgressObserver(running.observer, checkpointer, idempotency_guard)
            )
            sinks = job.recovery_journal.attach_to_phase(files.sinks, measured, running.build_report(), running.notify)
            async with enforce_load_step_order(running, workload):
                summary = await running.run_measured_phase(
                    run or run_in_process,
                    RunPhaseArguments(
                        measured,
                        workload,
                        client,
                        clock,
                        stop,
                        observer,
                        sinks,
                        running.start_barrier,
                        running.notify,
                    ),
                )
            if job.command == "load":
                await _store_final_checkpoint(running, summary, idempotency_guard)
            await finish_output_files(running, files, summary)
    if job.outputs.write_log and running.phase_summaries and workload.strict_data is not None:
        from ycsbpy.jobs.strict_checks import save_write_log

        running.problems += map(file_write_problem, save_write_log(workload, job.outputs.write_log, began_ns))


async def _store_final_checkpoint(
    running: RunningJob, summary: Summary, idempotency_guard: NonIdempotentWriteGuard
) -> None:
    """Save in the database how far a load got, so that ``--resume`` can continue it.

    Some workloads can neither save their progress nor check that their records exist. For those, only warn if a
    connection broke, because the server may have crashed and lost records.
    """
    if (checkpointer := running.checkpointer) is not None:
        if isinstance(checkpointer, ScenarioCheckpointer):
            await confirm_load_step(running, is_written=summary.accounting.ok == summary.accounting.planned)
        await checkpointer.store_final_checkpoint(summary)
        try:
            idempotency_guard.raise_if_violated(summary)
        except UsageError as error:
            if not running.is_worker:
                raise
            running.problems.append(make_problem(ProblemKind.LOAD_UNFINISHED, str(error), RunError.exit_code))
        if summary.accounting.ok == summary.accounting.planned:
            await running.stop.unless_requested(checkpointer.ensure_checkpoint_stored(running.notify, running.warn))
    elif has_observed(summary, ProblemKind.CONNECTIONS_LOST):
        text = "connections broke, so acknowledged records may be gone, and this workload cannot look them up"
        running.problems.append(make_problem(ProblemKind.LOAD_NOT_CHECKED, text, is_warning=True))


async def _load_records_before_run(
    running: RunningJob, plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver, clock: SystemClock
) -> None:
    """Load the records that a run needs, without measuring the load."""
    driver = database_of(driver).driver_for_preload()
    load = adapt(workload).workload_for_preload()
    plan = with_load_steps(plan, load)
    running.notify(f"loading {format_count(plan.max_operations or 0, 'record')} first, unmeasured")
    async with enforce_load_step_order(running, load):
        await _run_unmeasured_phase(running, plan, load, driver, clock)
    if not running.stop.reason:
        await running.stop.unless_requested(adapt(load).finish_load(driver, None, running.notify))


async def _run_unmeasured_phase(
    running: RunningJob, plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver, clock: SystemClock
) -> None:
    """Run a preload or a warm-up. Failed operations raise ``ClusterError`` in a preload, and only cause a warning in a
    warm-up."""
    is_load = plan.phase == Phase.LOAD
    start = None if is_load else running.start_barrier
    request = RunPhaseArguments(
        plan, workload, driver, clock, running.stop, running.observer, start_barrier=start, notify=running.notify
    )
    watchers = [] if running.columns is None else [running.columns.run_phase]
    summary = await run_watched(watchers, run_in_process, request)
    if script_errors := find_script_errors(summary):
        if is_load:
            raise ScriptError(script_errors, running.job.config.files)
        if not running.stop.reason:
            running.stop.request(MISTAKE)
    if running.stop.reason not in ("", INCOMPLETE_STEP):
        running.phase_summaries.append(summary)
    elif bad := summary.accounting.failed + summary.accounting.unknown:
        commonest, done = commonest_error(summary.errors), summary.accounting.done
        assert commonest is not None
        line = f"{bad} of {done} operations failed in the {summary.phase}; {commonest.error}: {commonest.example}"
        if is_load:
            raise ClusterError(line)
        running.warn(line)


async def _start_checkpointing(running: RunningJob, table: BenchmarkTable | None) -> Checkpointer | None:
    """Start saving a load's progress in the database, so that ``--resume`` can continue it after an interruption.

    The load's settings and first checkpoint are stored now, and the returned ``Checkpointer`` stores the later
    checkpoints. Return ``None`` if the job is not a load, has no persistent table, or has a custom workload whose
    settings cannot be stored.
    """
    job = running.job
    if job.command != "load" or not job.config_matches_workload or table is None:
        return None
    from ycsbpy.tables.progress.repair import can_detect_lost_records

    checkpointer = running.checkpointer = job.adapter.make_checkpointer(job, table)
    current_connection_log().listeners.append(checkpointer.failover_watch.record_possible_failover)
    if isinstance(checkpointer, ScenarioCheckpointer):
        await checkpointer.prepare(running.notify, partial(stop_after_lost_writes, running))
    can_search = can_detect_lost_records(job.config, job.workload) and job.ingest_method is not IngestMethod.FILES
    if can_search or checkpointer.has_batch_log or checkpointer.is_unverifiable:
        table.failover_watch = checkpointer.failover_watch
    if table.uses_metadata:
        await running.stop.unless_requested(
            checkpointer.store_initial_checkpoint(job.seed, running.notify, running.warn)
        )
    return checkpointer


async def _rewrite_lost_records(
    running: RunningJob,
    checkpointer: Checkpointer,
    table: BenchmarkTable,
    driver: Driver | SyncDriver,
    clock: SystemClock,
) -> None:
    """Rewrite previously loaded records that the database has lost, before a load resumes."""
    from ycsbpy.tables.progress.repair import can_detect_lost_records, plan_repair

    job = running.job
    if not can_detect_lost_records(job.config, job.workload):
        return
    kept = await running.stop.unless_requested(
        job.adapter.undeleted_ranges(driver, table, checkpointer.previously_loaded)
    )
    if kept is None:
        return
    repair = await running.stop.unless_requested(plan_repair(job, driver, checkpointer, kept, running.notify))
    if repair is None:
        return
    running.warn(
        f"--resume: {repair.lost_records}; "
        f"the load writes {'it' if repair.lost_records.missing_count == 1 else 'them'} again first"
    )
    for config in repair.repair_job_configs:
        if not running.stop.reason:
            seeded = config.with_value("seed", str(job.seed), Origin.RESUME)
            load = Job.from_config("load", job.database, seeded, driver=job.driver)
            set_seed_for_field_values(load, load.workload)
            plan = replace(phase_plans(load, load_first=False)[-1], time_limit_s=None, report_interval_s=0.0, slos=())
            await _run_unmeasured_phase(running, plan, load.workload, driver, clock)


async def finish_output_files(running: RunningJob, files: MeasurementWriters, summary: Summary) -> None:
    """Finish writing the output files of a phase, and add write errors to the job's problems.

    Writing can block on a pipe that nobody reads. A second stop request (Ctrl-C) ends that wait.
    """
    with running.stop.listening(lambda: files.abandon_blocked_writes() if running.stop.forced else None):
        finished = await asyncio.to_thread(files.finish, summary)
    for line in finished.success_messages:
        running.notify(line)
    for line in finished.warnings:
        running.warn(line)
    running.problems += map(file_write_problem, finished.problems)
