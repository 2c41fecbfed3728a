"""Saves a load's progress in the database, so that ``--resume`` can continue it after an interruption."""

from contextlib import asynccontextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.jobs.fresh_values import set_seed_for_field_values
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_phases import run_unmeasured_phase
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.tables.progress.checkpointer import Checkpointer, RecordCheckpointer
from ycsbpy.tables.progress.repair import can_detect_lost_records, plan_repair

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.table import BenchmarkTable


class Checkpoints(Participant):
    """Stores the load's settings and first checkpoint before the phase, further ones during it, and the last after it.

    There are none without a persistent table, or for a custom workload whose settings cannot be stored.
    """

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        running, table = self.running, self.running.table
        if table is not None and running.job.config_matches_workload and not running.stop.reason:
            checkpointer = await self._start(table)
            if checkpointer.previously_loaded:
                await _rewrite_lost_records(running, checkpointer, table)
        yield

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        running, checkpointer = self.running, self.running.checkpointer
        if checkpointer is None:
            summary = await run(request)
            if has_observed(summary, ProblemKind.CONNECTIONS_LOST):  # the server may have crashed
                text = "connections broke, so acknowledged records may be gone, and this workload cannot look them up"
                running.problems.append(make_problem(ProblemKind.LOAD_NOT_CHECKED, text, is_warning=True))
            return summary
        summary = await run(request.with_observer(checkpointer))
        await self._store_final_checkpoint(checkpointer, summary)
        if summary.accounting.ok == summary.accounting.planned:
            await running.stop.unless_requested(checkpointer.ensure_checkpoint_stored(running.notify, running.warn))
        return summary

    async def _start(self, table: BenchmarkTable) -> Checkpointer:
        running, job = self.running, self.running.job
        checkpointer = running.checkpointer = self._create_checkpointer(table)
        current_connection_log().listeners.append(checkpointer.failover_watch.record_possible_failover)
        await self._prepare(checkpointer)
        can_search = can_detect_lost_records(job.config, job.workload) and job.ingest_method is not IngestMethod.FILES
        if can_search or checkpointer.has_batch_log or checkpointer.is_unverifiable:
            table.failover_watch = checkpointer.failover_watch
        if table.uses_metadata:
            await running.stop.unless_requested(
                checkpointer.store_initial_checkpoint(job.seed, running.notify, running.warn)
            )
        return checkpointer

    def _create_checkpointer(self, table: BenchmarkTable) -> Checkpointer:
        job = self.running.job
        if job.adapter.core is None:
            return Checkpointer(table, job.config, job.workload)
        if not job.loads_by_key_ranges:
            return RecordCheckpointer(table, job.config, job.adapter.core)
        from ycsbpy.tables.progress.ingested_ranges import IngestCheckpointer, KeyOrderCheckpointer

        kind = IngestCheckpointer if job.ingest_method is IngestMethod.FILES else KeyOrderCheckpointer
        return kind(table, job.config, job.adapter.core)

    async def _prepare(self, checkpointer: Checkpointer) -> None:
        """Let the new checkpointer read what it needs, before anything is stored."""

    async def _store_final_checkpoint(self, checkpointer: Checkpointer, summary: Summary) -> None:
        await checkpointer.store_final_checkpoint(summary)


async def _rewrite_lost_records(running: RunningJob, checkpointer: Checkpointer, table: BenchmarkTable) -> None:
    """Rewrite previously loaded records that the database has lost, before a load resumes."""
    job, driver = running.job, running.driver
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
            await run_unmeasured_phase(running, plan, load.workload, driver)
