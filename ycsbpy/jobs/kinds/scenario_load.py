"""Keeps the steps of a scenario's load in order across all worker processes.

A step is one load function, such as "insert the customers". The ``after_load`` hooks, which build indexes for example,
run last.
"""

import asyncio
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

from ycsbpy.conclusion.phase_problems import has_failed
from ycsbpy.config.outages import retry_delays_for_load
from ycsbpy.errors import ClusterError, Interrupted, RunError, UsageError, YcsbpyError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.runner.stop import INCOMPLETE_STEP, INTERRUPT
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.scenarios.recovery import ScenarioCheckpointer
from ycsbpy.tables.scenarios.step_checkpoints import MultiStepLoadCheckpointer
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.scenario.load import ScenarioDataLoader
    from ycsbpy.scenario.step_order import LoadStepBarrier
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_CONNECTION_LOSS_MESSAGE = "connections broke at the end of the load"


@asynccontextmanager
async def enforce_load_step_order(running: RunningJob, workload: Workload) -> AsyncIterator[None]:
    """Within the context, make a scenario's load functions (steps) run one after another, such as customers before
    orders.

    A step starts only after all worker processes have completed the previous step.
    """
    load = adapt(workload).multi_step_loader
    if load is None or load.order is None:
        yield
        return
    opening = asyncio.create_task(_start_load_steps_in_order(running, load, load.order))
    try:
        yield
        if load.has_loaded_all_records:
            await opening  # other workers may still wait for this one at a barrier
    finally:
        opening.cancel()
        with suppress(asyncio.CancelledError):
            await opening


async def _start_load_steps_in_order(running: RunningJob, load: ScenarioDataLoader, order: LoadStepBarrier) -> None:
    await order.wait_for_clients()
    try:
        for kind, size in zip(load.operation_type_ids, load.load_step_sizes, strict=True):
            if running.job.command == "load":
                running.notify(f"{size.name}: {format_count(size.records, 'record')} …")
            is_complete = await order.start_step_and_wait_until_done(kind)
            if kind == load.operation_type_ids[-1]:
                return
            if not await confirm_load_step(running, is_written=is_complete) and not running.stop.reason:
                running.stop.request(INCOMPLETE_STEP)
            if running.stop.reason:
                return
    finally:
        order.release_waiting_clients()


async def confirm_load_step(running: RunningJob, *, is_written: bool) -> bool:
    """Wait until all workers have ended a step, and return whether the database has all its records."""
    checkpointer, agree = running.checkpointer, running.wait_and_check_all_workers_ok
    if running.stop.reason or not (await agree(is_written) and is_written):
        return False
    if not isinstance(checkpointer, ScenarioCheckpointer):
        return True
    is_calm = not checkpointer.was_step_disrupted
    if not await agree(is_calm) and is_calm and not running.stop.reason:  # a waiting worker may have noticed nothing
        checkpointer.failover_watch.record_possible_failover()
    return await agree(bool(await running.stop.unless_requested(checkpointer.confirm_step())))


def stop_after_lost_writes(running: RunningJob, reason: str) -> None:
    running.report_problem(make_problem(ProblemKind.RECORDS_LOST, reason))
    if not running.stop.reason:
        running.stop.request(INCOMPLETE_STEP)


async def check_end_of_load(running: RunningJob, table: BenchmarkTable) -> None:
    """Report a scenario's load that ``--resume`` cannot complete, or whose last writes were lost after its checks."""
    if not isinstance(checkpointer := running.checkpointer, ScenarioCheckpointer) or not table.uses_metadata:
        return
    is_failure = any(problem.exit_code for problem in running.problems) or has_failed(running.phase_summaries[-1])
    if not is_failure and not running.stop.reason:
        if await running.stop.unless_requested(checkpointer.has_lost_last_writes()):
            running.problems.append(
                _incomplete_load_problem(running, f"{_CONNECTION_LOSS_MESSAGE}; {checkpointer.advice()}")
            )
        table.failover_watch = None
    if advice := checkpointer.restart_advice:
        running.problems.append(make_problem(ProblemKind.LOAD_UNFINISHED, f"it cannot be continued safely; {advice}"))


async def finish_load(running: RunningJob, driver: DriverBase, table: BenchmarkTable | None, summary: Summary) -> None:
    """Finish a scenario's load: run its ``after_load`` hooks, such as index builds, and record the load as complete.

    Only the first worker runs the hooks, and only after all workers have written all their records.
    """
    job, checkpointer = running.job, running.checkpointer
    load = job.adapter.multi_step_loader
    if load is None:
        return
    is_failure = any(problem.exit_code for problem in running.problems)
    is_written = summary.accounting.ok == summary.accounting.planned and not is_failure
    is_first = job.settings.shard.index == 0
    if running.stop.reason or not await running.wait_and_check_all_workers_ok(is_written):
        is_reported = is_failure or has_failed(summary)
        if is_first and not is_reported and load.config.has_after_load_hooks:
            running.problems.append(
                _incomplete_load_problem(running, "after_load was not called, because the load has ended early")
            )
        return
    problem = await _run_after_load_hooks(running, driver, table) if is_first else None
    if problem is not None:
        running.problems.append(problem)
    if await running.wait_and_check_all_workers_ok(problem is None) and isinstance(
        checkpointer, MultiStepLoadCheckpointer
    ):
        await checkpointer.mark_load_complete()
        await running.stop.unless_requested(checkpointer.ensure_checkpoint_stored(running.notify, running.warn))


async def _run_after_load_hooks(
    running: RunningJob, driver: DriverBase, table: BenchmarkTable | None
) -> Problem | None:
    """Run a scenario's post-load hooks, such as index builds, after checking that the database has lost no loaded rows.

    Return a problem for the report if rows are missing or the hooks did not finish, and ``None`` on success.
    """
    checkpointer = running.checkpointer
    adapter = adapt(running.job.workload)  # a new one, because it remembers the attempts
    has_log = checkpointer is not None and checkpointer.has_batch_log

    def advice(what_resume_does: str = "calls it again") -> str:
        return "load the table again" if checkpointer is None else checkpointer.advice(what_resume_does)

    def failure(error: YcsbpyError) -> Problem:
        return make_problem(ProblemKind.LOAD_INCOMPLETE, f"{error}; {advice()}", error.exit_code)

    async def attempt() -> Problem | None:
        """Try once to finish the load. Raises ``ClusterError`` if a retry is safe."""
        servers_lost = 0 if checkpointer is None else checkpointer.failover_watch.server_loss_count
        if isinstance(checkpointer, MultiStepLoadCheckpointer) and (gone := await checkpointer.rewind_to_lost_batch()):
            text = f"{format_count(gone, 'acknowledged record')} of the load cannot be found; {advice('continues it')}"
            return _incomplete_load_problem(running, text)
        try:
            await adapter.finish_load(driver, table, running.notify)
        except ClusterError as error:
            if not adapter.is_post_load_ddl_retryable():
                return failure(error)
            raise
        if checkpointer is None or checkpointer.failover_watch.server_loss_count == servers_lost:
            return None
        if has_log and adapter.is_post_load_ddl_retryable() and retry_delays_for_load(running.job.config):
            raise ClusterError(_CONNECTION_LOSS_MESSAGE)  # a failover may have lost batches or indexes
        await checkpointer.rewind_to(checkpointer.load_range.end - 1)
        return _incomplete_load_problem(running, f"{_CONNECTION_LOSS_MESSAGE}; {advice('continues it')}")

    try:
        if has_log and table is not None:
            finishing = retry_after_outage(attempt, table, running.job.config, running.notify)
        else:
            finishing = attempt()
        problem = await running.stop.unless_requested(finishing)
    except (ClusterError, RunError, UsageError) as error:
        return failure(error)
    return _incomplete_load_problem(running, f"after_load was stopped; {advice()}") if running.stop.reason else problem


def _incomplete_load_problem(running: RunningJob, text: str) -> Problem:
    exit_code = Interrupted.exit_code if running.stop.reason == INTERRUPT else RunError.exit_code
    return make_problem(ProblemKind.LOAD_INCOMPLETE, text, exit_code)
