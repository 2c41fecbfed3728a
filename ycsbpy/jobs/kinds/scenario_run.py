"""Prepares a scenario's run: it notes the state of its tables, and calls the ``before_run`` hooks that write."""

from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from typing import TYPE_CHECKING

from ycsbpy.drivers.scenario_tables import DdlHookKind
from ycsbpy.errors import RunError, UsageError, YcsbpyError
from ycsbpy.jobs.participant import Participant
from ycsbpy.scenario.hooks import call_hook
from ycsbpy.tables.lifecycle.scenario_tables import get_scenario_table_group
from ycsbpy.tables.metadata.created_objects import CreatedObjects
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY
from ycsbpy.tables.scenarios.emptied_marker import (
    mark_tables_as_possibly_emptied,
)
from ycsbpy.tables.scenarios.schema import (
    check_no_user_rows_deleted,
    guard_schema_changes,
)
from ycsbpy.tables.state import read_table_state

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.scenario.config import ScenarioConfig
    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.table import BenchmarkTable


class BeforeRun(Participant):
    """Every worker does this. Only the first calls the hooks, and sends their results to the others."""

    def __init__(self, running: RunningJob, workload: ScenarioWorkload, config: ScenarioConfig) -> None:
        super().__init__(running)
        self._workload = workload
        self._scenario = workload.scenario
        self._config = config
        self._writing_hooks = workload.scenario._before_run_hooks_that_write  # noqa: SLF001  ours

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        if not self.running.stop.reason:
            await self.running.stop.unless_requested(self._begin_run())
        yield

    async def _begin_run(self) -> None:
        table = self.running.table
        if table is not None:
            await self._note_state_of_tables(table)
        if self._writing_hooks:
            await self._call_writing_hooks()

    async def _note_state_of_tables(self, table: BenchmarkTable) -> None:
        catalog = get_scenario_table_group(table)
        if catalog is not None and self.running.job.settings.shard.index == 0 and not self._workload.needs_load:
            with suppress(YcsbpyError):  # the run itself reports what is wrong with the database
                await catalog.inventory.remember_absent_tables()
        created = CreatedObjects.parse(table.metadata.get(CREATED_TABLES_METADATA_KEY, ""), table.name)
        if created is None:
            return
        if catalog is not None and created.user_tables_with_name_clash and not created.is_incomplete_legacy_list:
            await check_no_user_rows_deleted(catalog.inventory, self.running.notify)
        if self._workload.tables and not (self._writing_hooks or table.is_evictable):
            await mark_tables_as_possibly_emptied(table)

    async def _call_writing_hooks(self) -> None:
        running = self.running
        shard = running.job.settings.shard
        barrier = running.start_barrier if running.is_worker else None
        wanted = {argument.name for step in self._scenario.operations.values() for argument in step.arguments}
        results: dict[str, object] = dict.fromkeys(step.name for step in self._writing_hooks)
        if barrier is None and not shard.is_unsharded and (names := sorted(wanted & results.keys())):
            raise UsageError(f"--shard: only the first shard gets the result of {names[0]}; use --workers instead")
        if shard.index == 0:
            if running.table is not None and not running.job.config.boolean("ignoremanifest"):
                await self._require_scenario_owns_tables(running.table, self._writing_hooks[0].name)
            async with self._guard_schema():
                for step in self._writing_hooks:
                    running.notify(f"before the run: {step.name} …")
                    result = await call_hook(step, self._scenario, self._config, running.driver, only_reads=False)
                    results[step.name] = result if step.name in wanted else None
        shared = results if barrier is None else await barrier.broadcast_from_first_worker(results)
        if shared is None:
            raise RunError("the first worker has ended during before_run")
        self._workload._before_run_results.update(shared)  # noqa: SLF001  ours

    def _guard_schema(self) -> AbstractAsyncContextManager[object]:
        if (catalog := get_scenario_table_group(self.running.table)) is None:
            return nullcontext()
        return guard_schema_changes(catalog.inventory, DdlHookKind.BEFORE_RUN, self.running.notify)

    async def _require_scenario_owns_tables(self, table: BenchmarkTable, hook_name: str) -> None:
        """Keep a ``before_run`` hook from writing to tables that the scenario did not create.

        Raises ``UsageError`` if any declared table is someone else's. ``hook_name`` is the hook's name, for the
        message.
        """
        catalog, ownership = get_scenario_table_group(table), (await read_table_state(table, self._config)).ownership
        if catalog is not None and ownership is not None and ownership.unowned_tables:
            reason = await catalog.inventory.explain_tables_created_by_others(ownership)
            raise UsageError(
                f"{hook_name} is not called, because it writes, and {reason}; --ignore-manifest calls it all the same"
            )
