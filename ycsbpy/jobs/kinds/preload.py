"""Loads the records that a run needs, without measuring that."""

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.jobs.job_phases import run_unmeasured_phase
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.ops import Phase
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload


@runtime_checkable
class HasPreloadDriver(Protocol):
    """A ``Database`` whose own driver must not see the preload."""

    def driver_for_preload(self) -> Driver | SyncDriver: ...


class Preload(Participant):
    """Fills a new database, or loads the records of a trace."""

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        running, database = self.running, self.running.database
        plan = phase_plans(running.job, load_first=running.is_database_new)[0]
        if plan.phase == Phase.LOAD and not running.stop.reason:
            driver = database.driver_for_preload() if isinstance(database, HasPreloadDriver) else running.driver
            await self._load(plan, running.workload, driver)
        yield

    async def _load(self, plan: PhasePlan, workload: Workload, driver: Driver | SyncDriver) -> None:
        self.running.notify(f"loading {format_count(plan.max_operations or 0, 'record')} first, unmeasured")
        await run_unmeasured_phase(self.running, plan, workload, driver)
