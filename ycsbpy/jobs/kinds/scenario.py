"""What a job does with a scenario's tables: it checks whose they are, creates them, and records what became of them."""

import asyncio
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.drivers.catalog import TableSample
from ycsbpy.errors import UsageError, YcsbpyError
from ycsbpy.jobs.kinds import plain
from ycsbpy.jobs.kinds.plain import needs_preload
from ycsbpy.jobs.kinds.scenario_run import BeforeRun
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.load import ScenarioDataLoader
from ycsbpy.scenario.traits import (
    auto_overridden_setting_names,
)
from ycsbpy.scenario.workload import ScenarioWorkload
from ycsbpy.tables.lifecycle.scenario_tables import ScenarioTables, get_scenario_table_group
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, DROP_IN_PROGRESS_KEY, MANIFEST_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import checkpoint_values
from ycsbpy.tables.scenarios.catalog import ScenarioKeyValueTable
from ycsbpy.tables.scenarios.emptied_marker import (
    save_whether_load_wrote_rows,
    save_whether_tables_are_empty,
)
from ycsbpy.tables.scenarios.resume_point import check_tables_not_emptied
from ycsbpy.tables.scenarios.schema import (
    check_tables_to_recreate_are_empty,
    create_tables,
    wait_for_tables,
)
from ycsbpy.tables.state import LoadStatus, read_table_state

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.jobs.participant import Participant
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable

_METADATA_UPDATE_TIMEOUT_S = 60.0
"""The timeout for updating the table's metadata at the end of a job. It is long, because Redis may have to scan all
keys."""


class TableSteps(plain.TableSteps):
    def __init__(self, running: RunningJob) -> None:
        super().__init__(running)
        workload = running.job.workload
        assert isinstance(workload, ScenarioWorkload)
        assert isinstance(workload.config, ScenarioConfig)
        self._workload = workload
        self._scenario = workload.scenario
        self._config = workload.config
        self._tables = ScenarioTables(workload)

    def list_later_participants(self) -> Iterator[Participant]:
        running = self.running
        if running.job.command == "load":
            from ycsbpy.jobs.kinds.scenario_load import ScenarioCheckpoints

            yield ScenarioCheckpoints(running)
            return
        if needs_preload(running):
            from ycsbpy.jobs.kinds.scenario_load import ScenarioPreload

            yield ScenarioPreload(running)
        yield BeforeRun(running, self._workload, self._config)

    async def _check_safe_to_load(self, table: BenchmarkTable, sample: TableSample) -> None:
        """Raise ``UsageError`` if the load conflicts with existing tables, rows or schema parameters.

        Existing rows are no conflict if the load is meant to add to them, with ``--resume`` or an explicit
        ``insertstart``.
        """
        job, report = self.running.job, self.running.report_problem
        if (catalog := get_scenario_table_group(table)) is None:
            await super()._check_safe_to_load(table, sample)
            return
        await self._tables.validate_configured_table_name(catalog, table)
        table.has_only_benchmark_keys = True  # its drop goes by the tables that it has created, and not by keys
        if (
            isinstance(catalog, ScenarioKeyValueTable)
            and not job.drops_table
            and await catalog.table_manager.has_key_value_table(table.name)
        ):
            from ycsbpy.tables.lifecycle.leftovers import check_no_other_records_remain

            await check_no_other_records_remain(job, table, TableSample(is_empty=await table.is_empty()), report)
        adds_records = job.config.was_set("insertstart")
        is_first = _is_first_shard_of_load(job) or (
            self._config.is_resumed_load() and job.config.integer("insertstart") > 0
        )
        if is_first:  # the other parts may see its schema half done
            found = (await self._tables.read_load_state_of_own_tables(table, self._config)).ownership
            is_new_load = not (job.drops_table or adds_records)
            if (
                is_new_load
                and found
                and found.created_objects.is_schema_ready
                and found.owned_tables
                and not await table.is_empty()
            ):
                resume = "" if any(checkpoint_values(table, "restart")) else ", and --resume continues that load"
                raise UsageError(
                    f"an earlier load has filled {catalog.inventory.format_table_names(found.owned_tables)}; "
                    f"-p dropdata=true starts over{resume}"
                )
            if _is_first_shard_of_load(job) and not job.drops_table and found:
                await check_tables_to_recreate_are_empty(catalog, found, is_only_loader=_is_only_shard_of_load(job))
        if _is_first_shard_of_load(job) and not (job.drops_table or _is_only_shard_of_load(job)):
            # Then the tables and their log stay.
            await check_tables_not_emptied(table, self._config)
        if adds_records and not job.drops_table and table.dataset_manifest is not None:
            earlier = await read_table_state(
                table, job.config, range(job.config.integer("insertstart")), inspect_tables=False
            )
            implied = auto_overridden_setting_names(job.config) if earlier.status is LoadStatus.COMPLETE else ()
            table.dataset_manifest.check_same_schema(job.config, except_for=implied)

    def _intercept_writes(self, on_write: Callable[[], NoReturn]) -> bool:
        if self._scenario._before_run_hooks_that_write:  # noqa: SLF001  ours
            return False
        self._workload.on_write = on_write
        return True

    async def _create_table(self, table: BenchmarkTable) -> None:
        if self.running.database.traits.creates_table_for_scenario:  # elsewhere, the load creates its tables
            await super()._create_table(table)

    async def _begin_load(self) -> None:
        """Create the benchmark's tables. In a multi-process load, the first process creates them while the others
        wait."""
        running = self.running
        job = running.job
        driver = running.driver
        table = running.table
        notify = running.notify
        schema, catalog = partial(self._workload.create_schema, driver, notify), get_scenario_table_group(table)
        if isinstance(catalog, ScenarioKeyValueTable) and self._workload.is_loaded_via_key_value_api:
            await catalog.table_manager.create_key_value_table(self._workload.table)
        has_own_objects = (
            self._tables.tables_listed_in_script
            or self._tables.runs_custom_ddl
            or self._scenario._before_run_hooks_that_write  # noqa: SLF001
        )
        if table is None or catalog is None or not has_own_objects:
            if _is_first_shard_of_load(job):
                await schema()
        elif _is_first_shard_of_load(job):
            await create_tables(table, catalog, schema, notify, is_only_loader=_is_only_shard_of_load(job))
        else:
            await wait_for_tables(catalog.inventory, notify)

    async def _finish_load(self, summary: Summary) -> None:
        from ycsbpy.jobs.kinds.scenario_load import check_end_of_load, finish_load

        await finish_load(self.running, summary)
        await super()._finish_load(summary)
        await check_end_of_load(self.running)

    async def _save_metadata_at_end(self, table: BenchmarkTable) -> None:
        with suppress(YcsbpyError, TimeoutError):
            async with asyncio.timeout(_METADATA_UPDATE_TIMEOUT_S):
                is_unlisted = CREATED_TABLES_METADATA_KEY not in table.metadata
                if (catalog := get_scenario_table_group(table)) is not None:
                    if is_unlisted or self._config.is_load_command:
                        is_resumable = self._config.is_load_command and not table.is_lost
                        await catalog.inventory.restore_lost_ownership_metadata(is_resumable=is_resumable)
                    if is_unlisted:
                        await catalog.inventory.register_tables_created_by_run()
                if (
                    catalog is not None
                    and self._tables.tables_listed_in_script
                    and self._config.is_load_command
                    and not table.is_lost
                ):
                    await save_whether_load_wrote_rows(table, catalog.inventory)
                await save_whether_tables_are_empty(table)
                if table.is_lost and MANIFEST_METADATA_KEY in table.last_known_metadata:
                    await _mark_table_as_damaged(table)
                if self._config.is_load_command:
                    assert isinstance(self._workload, ScenarioDataLoader)
                    await self._workload.compact_progress_log()


async def _mark_table_as_damaged(table: BenchmarkTable) -> None:
    """Mark a table as damaged if the database has lost its metadata but still has some of its records.

    Later commands report data loss when a table's metadata has load settings but no load checkpoint. This function
    writes the metadata in that state.
    """
    await table.refresh_metadata()
    if not table.metadata.keys() & {MANIFEST_METADATA_KEY, DROP_IN_PROGRESS_KEY} and not await table.is_empty():
        await table.catalog.write_note(
            table.name, MANIFEST_METADATA_KEY, table.last_known_metadata[MANIFEST_METADATA_KEY]
        )


def _is_first_shard_of_load(job: ReadOnlyJobView) -> bool:
    return job.settings.shard.index == 0 and job.config.integer("insertstart") == 0


def _is_only_shard_of_load(job: ReadOnlyJobView) -> bool:
    return job.settings.shard.is_unsharded and not job.config.was_set("insertcount")
