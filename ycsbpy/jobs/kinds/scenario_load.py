"""Keeps the steps of a scenario's load in order across all worker processes.

A step is one load function, such as "insert the customers". The ``after_load`` hooks, which build indexes for example,
run last.
"""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.conclusion.phase_problems import has_failed
from ycsbpy.config.outages import retry_delays_for_load
from ycsbpy.drivers.scenario_tables import DdlHookKind, DestructiveStatementGuard
from ycsbpy.errors import ClusterError, Interrupted, RunError, UsageError, YcsbpyError
from ycsbpy.jobs.kinds.checkpoints import Checkpoints
from ycsbpy.jobs.kinds.preload import Preload
from ycsbpy.jobs.plans import with_load_steps
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.runner.stop import INCOMPLETE_STEP, INTERRUPT
from ycsbpy.scenario.after_load import run_post_load_hooks
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.load import ScenarioDataLoader
from ycsbpy.scenario.workload import ScenarioWorkload
from ycsbpy.tables.lifecycle.scenario import ScenarioAdapter
from ycsbpy.tables.lifecycle.scenario_tables import get_scenario_table_group
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.scenarios.recovery import ScenarioCheckpointer
from ycsbpy.tables.scenarios.resume_point import NonIdempotentWriteGuard
from ycsbpy.tables.scenarios.schema import guard_schema_changes
from ycsbpy.tables.scenarios.step_checkpoints import MultiStepLoadCheckpointer
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.job import Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.scenario.step_order import LoadStepBarrier
    from ycsbpy.tables.progress.checkpointer import Checkpointer
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_CONNECTION_LOSS_MESSAGE = "connections broke at the end of the load"


class ScenarioCheckpoints(Checkpoints):
    """Keeps the steps of a measured load in order, and stops a resumed one before it repeats a write unsafely."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        running = self.running
        self._idempotency_guard = NonIdempotentWriteGuard(running.table, running.stop)

        async def run_in_order(request: RunPhaseArguments) -> Summary:
            if running.checkpointer is not None:
                request = request.with_observer(self._idempotency_guard)
            async with _enforce_load_step_order(running, running.workload):
                return await run(request)

        return await super().surround_phase(run_in_order, request)

    def _create_checkpointer(self, table: BenchmarkTable) -> Checkpointer:
        workload = self.running.job.workload
        assert isinstance(workload, ScenarioDataLoader)
        kind = ScenarioCheckpointer if _multi_step_loader(workload) is None else MultiStepLoadCheckpointer
        return kind(table, workload)

    async def _prepare(self, checkpointer: Checkpointer) -> None:
        assert isinstance(checkpointer, ScenarioCheckpointer)
        await checkpointer.prepare(self.running.notify, partial(_stop_after_lost_writes, self.running))

    async def _store_final_checkpoint(self, checkpointer: Checkpointer, summary: Summary) -> None:
        running = self.running
        await _confirm_load_step(running, is_written=summary.accounting.ok == summary.accounting.planned)
        await checkpointer.store_final_checkpoint(summary)
        try:
            self._idempotency_guard.raise_if_violated(summary)
        except UsageError as error:
            if not running.is_worker:
                raise
            running.problems.append(make_problem(ProblemKind.LOAD_UNFINISHED, str(error), RunError.exit_code))


class ScenarioPreload(Preload):
    """Runs the scenario's load steps and its ``after_load`` hooks."""

    async def _load(self, plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver) -> None:
        running = self.running
        assert isinstance(workload, ScenarioWorkload)
        assert isinstance(workload.config, ScenarioConfig)
        config = replace(workload.config, is_load_command=True)
        load = config.make_workload(workload.seed)
        async with _enforce_load_step_order(running, load):
            await super()._load(with_load_steps(plan, load), load, driver)
        if not running.stop.reason:
            await running.stop.unless_requested(_AfterLoadHooks(config, driver, None, running.notify).call())


class _AfterLoadHooks:
    """Calls a scenario's ``after_load`` hooks, and remembers whether that can be repeated."""

    _guard: DestructiveStatementGuard | None = None

    def __init__(self, config: Config, driver: DriverBase, table: BenchmarkTable | None, notify: Notify) -> None:
        assert isinstance(config, ScenarioConfig)
        self._config = config
        self._driver = driver
        self._table = table
        self._notify = notify

    @property
    def is_retryable(self) -> bool:
        """Whether another call would apply no write twice."""
        return self._guard is None or self._guard.are_statements_retryable

    async def call(self) -> None:
        """Raises ``RunError`` or ``ClusterError``."""
        if not self._config.has_after_load_hooks:
            return
        if (catalog := get_scenario_table_group(self._table)) is None:
            await run_post_load_hooks(self._config, self._driver, self._notify)
            return
        async with guard_schema_changes(
            catalog.inventory, DdlHookKind.AFTER_LOAD, self._notify, is_retry=self._guard is not None
        ) as self._guard:
            await run_post_load_hooks(self._config, self._driver, self._notify)


def _multi_step_loader(workload: Workload) -> ScenarioDataLoader | None:
    assert isinstance(workload, ScenarioWorkload)
    return ScenarioAdapter(workload).multi_step_loader


@asynccontextmanager
async def _enforce_load_step_order(running: RunningJob, workload: Workload) -> AsyncIterator[None]:
    """Within the context, make a scenario's load functions (steps) run one after another, such as customers before
    orders.

    A step starts only after all worker processes have completed the previous step.
    """
    load = _multi_step_loader(workload)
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
            if not await _confirm_load_step(running, is_written=is_complete) and not running.stop.reason:
                running.stop.request(INCOMPLETE_STEP)
            if running.stop.reason:
                return
    finally:
        order.release_waiting_clients()


async def _confirm_load_step(running: RunningJob, *, is_written: bool) -> bool:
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


def _stop_after_lost_writes(running: RunningJob, reason: str) -> None:
    running.report_problem(make_problem(ProblemKind.RECORDS_LOST, reason))
    if not running.stop.reason:
        running.stop.request(INCOMPLETE_STEP)


async def check_end_of_load(running: RunningJob) -> None:
    """Report a scenario's load that ``--resume`` cannot complete, or whose last writes were lost after its checks."""
    checkpointer, table = running.checkpointer, running.table
    if table is None or not table.uses_metadata or not isinstance(checkpointer, ScenarioCheckpointer):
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


async def finish_load(running: RunningJob, summary: Summary) -> None:
    """Finish a scenario's load: run its ``after_load`` hooks, such as index builds, and record the load as complete.

    Only the first worker runs the hooks, and only after all workers have written all their records.
    """
    job, checkpointer = running.job, running.checkpointer
    load = _multi_step_loader(job.workload)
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
    problem = await _run_after_load_hooks(running, load) if is_first else None
    if problem is not None:
        running.problems.append(problem)
    if await running.wait_and_check_all_workers_ok(problem is None) and isinstance(
        checkpointer, MultiStepLoadCheckpointer
    ):
        await checkpointer.mark_load_complete()
        await running.stop.unless_requested(checkpointer.ensure_checkpoint_stored(running.notify, running.warn))


async def _run_after_load_hooks(running: RunningJob, load: ScenarioDataLoader) -> Problem | None:
    """Run a scenario's post-load hooks, such as index builds, after checking that the database has lost no loaded rows.

    Return a problem for the report if rows are missing or the hooks did not finish, and ``None`` on success.
    """
    checkpointer, table = running.checkpointer, running.table
    hooks = _AfterLoadHooks(load.config, running.driver, table, running.notify)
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
            await hooks.call()
        except ClusterError as error:
            if not hooks.is_retryable:
                return failure(error)
            raise
        if checkpointer is None or checkpointer.failover_watch.server_loss_count == servers_lost:
            return None
        if has_log and hooks.is_retryable and retry_delays_for_load(running.job.config):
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
