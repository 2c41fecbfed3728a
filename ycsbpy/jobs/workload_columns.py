"""The steps that a job adds if it runs a user's ``Workload`` on a database whose tables have columns."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ycsbpy.drivers.base import SyncDriver
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.runner.first_operations import HeldWorkload
from ycsbpy.tables.columns import ColumnManager
from ycsbpy.workload.registry import declared_fields

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.columns import ColumnCatalog
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

__all__ = ["JobColumns"]


class JobColumns:
    """Prepares the table for each phase: for the declared ``Fields``, or else for the phase's first operations."""

    def __init__(
        self,
        job: Job,
        table: BenchmarkTable,
        catalog: ColumnCatalog,
        notify: Callable[[str], None],
        warn: Callable[[str], None],
    ) -> None:
        declared = declared_fields(job.workload)
        self.manager = ColumnManager(
            table, catalog, job.config, declared, is_run=job.command == "run", notify=notify, warn=warn
        )
        self._job = job
        self._holds_operations = declared is None and job.may_write
        self._uses_threads = isinstance(table.driver, SyncDriver)
        self._of_first_phase: HeldWorkload | None = None

    async def plan_first_phase(self, workload: Workload, start: PhaseStartBarrier | None) -> None:
        """Find the first phase's columns before anything is written. Raises ``UsageError`` if the table lacks one
        and may not be altered."""
        if self._holds_operations:
            plan = phase_plans(self._job, load_first=False)[0]
            if self._job.capacity_search is not None:  # its first step is not planned yet, so hold one operation
                plan = replace(plan, max_operations=plan.shard.count * plan.batch_size)
            self._of_first_phase = await self._hold(plan, workload, start)
            self.manager.update_driver()
        if self._job.may_write and not self._job.drops_table:
            self.manager.check_may_alter()

    async def run_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Prepare the table for a phase, and run it."""
        prepared = await request.stop.unless_requested(self._prepare(request))
        return await run(prepared or request)

    async def _prepare(self, request: RunPhaseArguments) -> RunPhaseArguments:
        if self._holds_operations:
            held = await self._hold(request.plan, request.workload, request.start_barrier)
            request = replace(request, workload=cast("Workload", held))
        if self._job.may_write:
            await self.manager.alter_before_phase()
        return request

    async def _hold(self, plan: PhasePlan, workload: Workload, start: PhaseStartBarrier | None) -> HeldWorkload:
        held = self._of_first_phase
        if held is not None and held.workload is workload:
            self._of_first_phase = None
        else:
            held = HeldWorkload(workload, self.manager, uses_threads=self._uses_threads)
        held.hold_first_operations(plan)
        if start is not None:  # all workers must agree on the columns
            for lengths in await start.all_gather(self.manager.needed_lengths.copy()):
                for name, length in lengths.items() if isinstance(lengths, dict) else ():
                    self.manager.require(name, length)
        return held
