"""Runs the phases of a job on an open driver."""

import asyncio
from contextlib import closing
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import SystemClock
from ycsbpy.conclusion.phase_problems import find_script_errors
from ycsbpy.drivers.transient_errors import READ_ONLY_ERRORS
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.fresh_values import noop_update_warning
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.running_job import file_write_problem
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.script_errors import ScriptError
from ycsbpy.ops import Phase
from ycsbpy.report.document import ADDRESS_AT_END
from ycsbpy.runner.phase_runner import RunPhaseArguments, run_in_process, run_watched
from ycsbpy.runner.run_problems import commonest_error
from ycsbpy.runner.stop import INCOMPLETE_STEP, MISTAKE

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.export.measurement_writers import MeasurementWriters
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload


async def run_phases(running: RunningJob, files: MeasurementWriters) -> None:
    """Run the warm-up, if there is one, and the measured phase. ``files`` are for the measured phase only."""
    job = running.job
    stop = running.stop
    driver = running.driver
    table = running.table
    *unmeasured, measured = phase_plans(job, load_first=False)
    measured = replace(measured, starts_with_empty_table=running.table_starts_empty)
    if table is not None and table.has_accepted_write:  # so the address is no replica's
        errors = measured.insert_retries.transient_from_start | READ_ONLY_ERRORS
        measured = replace(measured, insert_retries=replace(measured.insert_retries, transient_from_start=errors))
    if problem := noop_update_warning(job, driver):
        running.problems.append(problem)
    for plan in unmeasured:
        if plan.phase == Phase.WARMUP and not stop.reason:
            await run_unmeasured_phase(running, plan, running.workload, driver)
    if not stop.reason:
        client = driver if files.history is None else files.history.wrap_driver(driver)
        sinks = job.recovery_journal.attach_to_phase(files.sinks, measured, running.build_report(), running.notify)
        with closing(SystemClock()) as clock:
            request = RunPhaseArguments(
                measured,
                running.workload,
                client,
                clock,
                stop,
                running.observer,
                sinks,
                running.start_barrier,
                running.notify,
            )
            summary = await running.run_measured_phase(run_in_process, request)
        await finish_output_files(running, files, summary)
    _note_address_at_end(running, driver)


def _note_address_at_end(running: RunningJob, driver: DriverBase) -> None:
    """Record where the clients have ended up, if a failover has led them to another server."""
    if any(facts_of(phase).observed for phase in running.phase_summaries) and "address" in running.driver_info:
        address = str(driver.describe().get("address", ""))
        if address != running.driver_info["address"]:
            running.driver_info[ADDRESS_AT_END] = address


async def run_unmeasured_phase(
    running: RunningJob, plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver
) -> None:
    """Run a preload or a warm-up. Failed operations raise ``ClusterError`` in a preload, and only cause a warning in a
    warm-up."""
    is_load = plan.phase == Phase.LOAD
    start = None if is_load else running.start_barrier
    watchers = [] if running.columns is None else [running.columns.surround_phase]
    with closing(SystemClock()) as clock:
        request = RunPhaseArguments(
            plan, workload, driver, clock, running.stop, running.observer, start_barrier=start, notify=running.notify
        )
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
