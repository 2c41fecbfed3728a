"""Creates, loads and drops the data of a scenario script. Both key-value data and tables created by the
script are supported."""

import asyncio
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NoReturn

from ycsbpy.drivers.catalog import TableSample
from ycsbpy.drivers.registry import DATABASE_TIKV, database_of, driver_class
from ycsbpy.drivers.scenario_tables import DdlHookKind
from ycsbpy.errors import RunError, UsageError, YcsbpyError
from ycsbpy.scenario.after_load import run_post_load_hooks
from ycsbpy.scenario.before_drop import drop_with_hooks
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.hooks import call_hook
from ycsbpy.scenario.load import ScenarioDataLoader
from ycsbpy.scenario.settings import scenario_warnings, tikv_settings_to_omit_from_report
from ycsbpy.scenario.table_size import with_detected_table_size
from ycsbpy.scenario.traits import (
    auto_overridden_setting_names,
    hint_on_using_other_tables,
    primary_key_bounds_by_table,
)
from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
from ycsbpy.tables.metadata.created_objects import CreatedObjects
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, DROP_IN_PROGRESS_KEY, MANIFEST_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import checkpoint_values
from ycsbpy.tables.scenarios.catalog import ScenarioKeyValueTable, ScenarioTableGroup
from ycsbpy.tables.scenarios.drop import ScenarioTableDropper
from ycsbpy.tables.scenarios.emptied_marker import (
    mark_tables_as_possibly_emptied,
    save_whether_load_wrote_rows,
    save_whether_tables_are_empty,
)
from ycsbpy.tables.scenarios.key_patterns import make_scenario_key_matcher
from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory
from ycsbpy.tables.scenarios.recovery import ScenarioCheckpointer
from ycsbpy.tables.scenarios.resume_point import ResumePoint, check_tables_not_emptied, scenario_resume_point
from ycsbpy.tables.scenarios.schema import (
    check_no_user_rows_deleted,
    check_tables_to_recreate_are_empty,
    create_tables,
    guard_schema_changes,
    wait_for_tables,
)
from ycsbpy.tables.scenarios.step_checkpoints import MultiStepLoadCheckpointer, check_load_steps_unchanged
from ycsbpy.tables.state import LoadStatus, read_table_state

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.drivers.scenario_tables import DestructiveStatementGuard
    from ycsbpy.measure.summary import Summary
    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.job_view import BroadcastToWorkersFunction, ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.progress.checkpoints import Checkpointer
    from ycsbpy.tables.state import TableLoadState
    from ycsbpy.tables.table import BenchmarkTable

_METADATA_UPDATE_TIMEOUT_S = 60.0
"""The timeout for updating the table's metadata at the end of a job. It is long, because Redis may have to scan all
keys."""


class ScenarioAdapter(WorkloadAdapter):
    workload: ScenarioWorkload
    are_record_keys_unknown = True
    _post_load_ddl_validator: DestructiveStatementGuard | None = None

    def __init__(self, workload: ScenarioWorkload) -> None:
        assert isinstance(workload.config, ScenarioConfig)
        super().__init__(workload)
        self._scenario, self._config = workload.scenario, workload.config
        self.asks_only_for_loaded_rows = workload.samples_loaded_rows
        self.tables_listed_in_script = workload.tables
        self.runs_custom_ddl = bool(self._scenario.schema_steps) or self._config.has_after_load_hooks
        if isinstance(workload, ScenarioDataLoader) and workload.config.loads_data_in_stages:
            self.multi_step_loader = workload

    def workload_for_preload(self) -> ScenarioWorkload:
        return replace(self._config, is_load_command=True).make_workload(self.workload.seed)

    def list_parameters(self, config: Config) -> Mapping[str, list[str]]:
        assert isinstance(config, ScenarioConfig)
        return config.list_load_and_unused_params()

    def add_workload_info_to_job_plan(self, intent: JobToValidate) -> JobToValidate:
        transactions = [step.transaction for step in self._scenario.steps if step.transaction]
        return replace(
            intent,
            is_scenario=True,
            scenario_tables=self.tables_listed_in_script,
            transaction_option_values=transactions,
        )

    def check_driver_supports_workload(self, driver: DriverBase, intent: JobToValidate) -> None:
        self.workload.reject_incompatible_driver(driver)
        database = database_of(driver)
        may_lack_calls = database.keeps_data and not database.needs_tikv
        if may_lack_calls and (intent.loads_records or "keys" not in database.supported_query_apis):
            self.workload.check_database_supports_loader()

    def compatibility_warnings(self, name: str, database: Database) -> Iterable[str]:
        return scenario_warnings(self._scenario, self._config, name, database)

    def properties_ignored_by_database(self, database: str, driver: DriverBase | None) -> Iterable[str]:
        if database == DATABASE_TIKV:
            return ()
        return tikv_settings_to_omit_from_report(
            self._scenario, self._config, database_of(driver or driver_class(database))
        )

    def max_primary_key_by_table(self) -> Mapping[str, Sequence[int]]:
        return primary_key_bounds_by_table(self._config) if self.workload.needs_load else {}

    def open_table(self, driver: DriverBase, config: Config, name: str = "") -> BenchmarkTable | None:
        """Return a ``BenchmarkTable`` object for checking and dropping a scenario script's data.

        If the script has several tables, the object covers all of them. For example, ``is_empty`` then checks every
        table.
        """
        table, database = super().open_table(driver, config, name), database_of(driver)
        if table is None or not database.has_scenario_tables:
            return table
        uses_metadata = table.uses_metadata
        table.uses_metadata &= self.workload.needs_load  # without a load, the database may be an application's
        manager = database.create_table_manager()
        inventory = ScenarioDbObjectInventory(
            driver, table.catalog, manager, table.name, self.workload, uses_metadata=uses_metadata
        )
        has_keys = "keys" in database.supported_query_apis and not self.tables_listed_in_script
        kind = ScenarioKeyValueTable if has_keys else ScenarioTableGroup
        table.catalog = kind(inventory, ScenarioTableDropper(inventory, driver, has_keys=has_keys))
        if self._scenario.loads_in_blocks:
            table.batch_log_reader = manager.read_committed_batch_log
        return table

    async def infer_config_from_table_contents(self, table: BenchmarkTable, config: Config) -> Config:
        catalog = _get_scenario_table_group(table)
        if catalog is None or "sql" not in database_of(table.driver).supported_query_apis:
            return config
        await self._validate_configured_table_name(catalog, table)
        return await with_detected_table_size(self._config, table.driver)

    async def _validate_configured_table_name(self, catalog: ScenarioTableGroup, table: BenchmarkTable) -> None:
        """Raise ``UsageError`` if ``--table`` names an existing table that the scenario script does not use.

        The user probably expects that table to be benchmarked. But the script hard-codes its table names, so
        ``--table`` only sets the name under which ycsbpy stores its metadata.
        """
        is_usual = table.name in (self._scenario.properties["table"], *self.tables_listed_in_script)
        if (
            is_usual
            or not self.tables_listed_in_script
            or not catalog.table_manager.supports_non_table_objects
            or CREATED_TABLES_METADATA_KEY in table.metadata
        ):
            return
        if all(map(str.isidentifier, table.name.split(".", 1))) and await catalog.table_manager.fetch_unique_table_ids(
            [table.name]
        ):
            reason = f"names only the scenario's metadata, so {table} would not be used"
            raise UsageError(f"--table {reason}; {hint_on_using_other_tables(self._scenario)}")

    async def check_safe_to_load(
        self, job: ReadOnlyJobView, table: BenchmarkTable, sample: TableSample, report: ProblemCallback
    ) -> None:
        """Raise ``UsageError`` if the load conflicts with existing tables, rows or schema parameters.

        Existing rows are no conflict if the load is meant to add to them, with ``--resume`` or an explicit
        ``insertstart``.
        """
        if (catalog := _get_scenario_table_group(table)) is None:
            await super().check_safe_to_load(job, table, sample, report)
            return
        await self._validate_configured_table_name(catalog, table)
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
            found = (await self._read_load_state_of_own_tables(table, self._config)).ownership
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

    def intercept_writes(self, on_write: Callable[[], NoReturn]) -> bool:
        if self._scenario._before_run_hooks_that_write:  # noqa: SLF001  ours
            return False
        self.workload.on_write = on_write
        return True

    async def _read_load_state_of_own_tables(self, table: BenchmarkTable, config: Config) -> TableLoadState:
        """Return whether and how far the scenario's tables are loaded. Raises ``UsageError`` if one of them exists but
        was not created by this scenario."""
        catalog, state = _get_scenario_table_group(table), await read_table_state(table, config)
        if catalog is not None and state.ownership is not None and state.ownership.unowned_tables:
            consequence = "so nothing is loaded; use another database, or run without a load"
            raise await catalog.inventory.ownership_error(state.ownership, consequence)
        return state

    async def create_table(self, table: BenchmarkTable) -> None:
        """Create the benchmark's table on TiKV. Do nothing on other databases, whose tables are created when the data
        load begins."""
        if table.driver.needs_tikv:
            await super().create_table(table)

    async def begin_load(
        self, job: ReadOnlyJobView, driver: DriverBase, table: BenchmarkTable | None, notify: Callable[[str], None]
    ) -> None:
        """Create the benchmark's tables. In a multi-process load, the first process creates them while the others
        wait."""
        schema, catalog = partial(self.workload.create_schema, driver, notify), _get_scenario_table_group(table)
        if isinstance(catalog, ScenarioKeyValueTable) and self.workload.is_loaded_via_key_value_api:
            await catalog.table_manager.create_key_value_table(self.workload.table)
        has_own_objects = (
            self.tables_listed_in_script or self.runs_custom_ddl or self._scenario._before_run_hooks_that_write  # noqa: SLF001
        )
        if table is None or catalog is None or not has_own_objects:
            if _is_first_shard_of_load(job):
                await schema()
        elif _is_first_shard_of_load(job):
            await create_tables(table, catalog, schema, notify, is_only_loader=_is_only_shard_of_load(job))
        else:
            await wait_for_tables(catalog.inventory, notify)

    def make_checkpointer(self, job: ReadOnlyJobView, table: BenchmarkTable) -> Checkpointer:
        if self.multi_step_loader is not None:
            return MultiStepLoadCheckpointer(table, self.multi_step_loader)
        assert isinstance(self.workload, ScenarioDataLoader)
        return ScenarioCheckpointer(table, self.workload)

    async def finish_load(
        self, driver: DriverBase, table: BenchmarkTable | None, notify: Callable[[str], None]
    ) -> None:
        if not self._config.has_after_load_hooks:
            return
        if (catalog := _get_scenario_table_group(table)) is None:
            await run_post_load_hooks(self._config, driver, notify)
            return
        is_retry = self._post_load_ddl_validator is not None
        async with guard_schema_changes(
            catalog.inventory, DdlHookKind.AFTER_LOAD, notify, is_retry=is_retry
        ) as self._post_load_ddl_validator:
            await run_post_load_hooks(self._config, driver, notify)

    def is_post_load_ddl_retryable(self) -> bool:
        return self._post_load_ddl_validator is None or self._post_load_ddl_validator.are_statements_retryable

    async def update_optimizer_statistics(self, table: BenchmarkTable, notify: Callable[[str], None]) -> None:
        if (catalog := _get_scenario_table_group(table)) is not None and self.tables_listed_in_script:
            await catalog.table_manager.analyze(
                self.tables_listed_in_script, self._config.integer("threadcount"), notify
            )
        else:
            await super().update_optimizer_statistics(table, notify)

    async def check_load_can_resume(self, table: BenchmarkTable, config: Config) -> None:
        check_load_steps_unchanged(table, self._config)
        state = await self._read_load_state_of_own_tables(table, config)
        if (
            state.status is LoadStatus.DATA_LOST
            and state.ownership
            and state.ownership.owned_tables
            and (state.ownership.missing_tables or not state.ownership.created_objects.is_schema_ready)
            and not await table.is_empty()
        ):
            raise UsageError(f"--resume: {state.problem_message}")

    async def safe_resume_point(self, table: BenchmarkTable, part: ShardLoadRange, start: int) -> ResumePoint:
        return await scenario_resume_point(table, self._config, part, start)

    async def begin_run(
        self,
        job: ReadOnlyJobView,
        driver: DriverBase,
        table: BenchmarkTable | None,
        notify: Callable[[str], None],
        broadcast: BroadcastToWorkersFunction | None,
    ) -> None:
        shard, catalog, resets = (
            job.settings.shard,
            _get_scenario_table_group(table),
            self._scenario._before_run_hooks_that_write,  # noqa: SLF001
        )
        if catalog is not None and shard.index == 0 and not self.workload.needs_load:
            with suppress(YcsbpyError):  # the run itself reports what is wrong with the database
                await catalog.inventory.remember_absent_tables()
        created = (
            None
            if table is None
            else CreatedObjects.parse(table.metadata.get(CREATED_TABLES_METADATA_KEY, ""), table.name)
        )
        if (
            catalog is not None
            and created is not None
            and created.user_tables_with_name_clash
            and not created.is_incomplete_legacy_list
        ):
            await check_no_user_rows_deleted(catalog.inventory, notify)
        if (
            table is not None
            and self.tables_listed_in_script
            and created is not None
            and not (resets or table.is_evictable)
        ):
            await mark_tables_as_possibly_emptied(table)
        if resets:
            await self._call_setup_hooks_that_modify_data(job, driver, table, notify, broadcast)

    async def _call_setup_hooks_that_modify_data(
        self,
        job: ReadOnlyJobView,
        driver: DriverBase,
        table: BenchmarkTable | None,
        notify: Callable[[str], None],
        broadcast: BroadcastToWorkersFunction | None,
    ) -> None:
        """Call those of the scenario script's setup functions (``before_run``) that modify data. Only the first worker
        process calls them, and it sends their return values to the other workers."""
        shard, catalog, resets = (
            job.settings.shard,
            _get_scenario_table_group(table),
            self._scenario._before_run_hooks_that_write,  # noqa: SLF001
        )
        wanted = {argument.name for step in self._scenario.operations.values() for argument in step.arguments}
        results: dict[str, object] | None = dict.fromkeys(step.name for step in resets)
        assert results is not None
        if broadcast is None and not shard.is_unsharded and (names := sorted(wanted & results.keys())):
            raise UsageError(f"--shard: only the first shard gets the result of {names[0]}; use --workers instead")
        if shard.index == 0:
            if table is not None and not job.config.boolean("ignoremanifest"):
                await self._require_scenario_owns_tables(table, resets[0].name)
            async with (
                nullcontext()
                if catalog is None
                else guard_schema_changes(catalog.inventory, DdlHookKind.BEFORE_RUN, notify)
            ):
                for step in resets:
                    notify(f"before the run: {step.name} …")
                    result = await call_hook(step, self._scenario, self._config, driver, only_reads=False)
                    results[step.name] = result if step.name in wanted else None
        if broadcast is not None and (results := await broadcast(results)) is None:
            raise RunError("the first worker has ended during before_run")
        self.workload._before_run_results.update(results)  # noqa: SLF001  ours

    async def _require_scenario_owns_tables(self, table: BenchmarkTable, hook_name: str) -> None:
        """Keep a ``before_run`` hook from writing to tables that the scenario did not create.

        Raises ``UsageError`` if any declared table is someone else's. ``hook_name`` is the hook's name, for the
        message.
        """
        catalog, ownership = _get_scenario_table_group(table), (await read_table_state(table, self._config)).ownership
        if catalog is not None and ownership is not None and ownership.unowned_tables:
            reason = await catalog.inventory.explain_tables_created_by_others(ownership)
            raise UsageError(
                f"{hook_name} is not called, because it writes, and {reason}; --ignore-manifest calls it all the same"
            )

    async def save_table_metadata_at_job_end(self, table: BenchmarkTable) -> None:
        with suppress(YcsbpyError, TimeoutError):
            async with asyncio.timeout(_METADATA_UPDATE_TIMEOUT_S):
                is_unlisted = CREATED_TABLES_METADATA_KEY not in table.metadata
                if (catalog := _get_scenario_table_group(table)) is not None:
                    if is_unlisted or self._config.is_load_command:
                        is_resumable = self._config.is_load_command and not table.is_lost
                        await catalog.inventory.restore_lost_ownership_metadata(is_resumable=is_resumable)
                    if is_unlisted:
                        await catalog.inventory.register_tables_created_by_run()
                if (
                    catalog is not None
                    and self.tables_listed_in_script
                    and self._config.is_load_command
                    and not table.is_lost
                ):
                    await save_whether_load_wrote_rows(table, catalog.inventory)
                await save_whether_tables_are_empty(table)
                if table.is_lost and MANIFEST_METADATA_KEY in table.last_known_metadata:
                    await _mark_table_as_damaged(table)
                if isinstance(self.workload, ScenarioDataLoader):
                    await self.workload.compact_progress_log()

    def message_for_unloaded_table(self, table: BenchmarkTable, *, is_empty: bool) -> str:
        if _get_scenario_table_group(table) is not None and not is_empty:
            return "no load of this scenario is known"
        if self.tables_listed_in_script:
            return "this scenario's tables are empty or missing"
        return super().message_for_unloaded_table(table, is_empty=is_empty)

    @property
    def records_left(self) -> tuple[int, ...]:
        return self.workload.records_left

    async def has_loaded_nothing(self, table: BenchmarkTable | None, summary: Summary) -> bool:
        calls = summary.calls.values()
        if not 0 < summary.accounting.ok == summary.accounting.planned or any(one.bytes_written for one in calls):
            return False
        if all(one.calls <= one.transactions for one in calls):  # a commit counts as a call
            if self.runs_custom_ddl:  # it only creates tables, such as a queue's
                return False
        elif any(one.statements and not one.key_calls for one in calls) and not self.tables_listed_in_script:
            return False  # its statements may have filled any table
        return table is None or await table.is_empty()

    async def format_loaded_table_names(self, table: BenchmarkTable) -> str:
        catalog, found = (
            _get_scenario_table_group(table),
            (await self._read_load_state_of_own_tables(table, self._config)).ownership,
        )
        return (
            catalog.inventory.format_table_names(found.owned_tables)
            if catalog is not None and found is not None and found.owned_tables
            else ""
        )

    async def has_tables_not_listed_in_script(self, table: BenchmarkTable) -> bool:
        if (
            (catalog := _get_scenario_table_group(table)) is None
            or self.tables_listed_in_script
            or await catalog.table_manager.has_key_value_table(table.name)
        ):
            return False
        created = (await catalog.inventory.classify_tables_by_creator()).created_objects
        return (
            created.is_schema_ready
            and (bool(created.objects) or created.is_incomplete_legacy_list)
            and catalog.table_manager.supports_non_table_objects
        )

    async def build_drop_confirmation_prompt(self, table: BenchmarkTable) -> str:
        catalog = _get_scenario_table_group(table)
        return "" if catalog is None else await catalog.dropper.confirmation_prompt()

    def make_benchmark_key_matcher(self, *, load_only: bool) -> Callable[[bytes], bool] | None:
        return make_scenario_key_matcher(self._config, load_only=load_only)

    def has_custom_schema_to_drop(self, table: BenchmarkTable) -> bool:
        return _get_scenario_table_group(table) is not None

    async def drop(self, table: BenchmarkTable, selection: Selection) -> Sequence[str]:
        """Run the scenario script's cleanup functions, delete its data, and return messages for the user.

        ycsbpy itself drops only tables that the script has created.
        """
        lines: list[str] = []

        async def delete_data() -> None:
            lines.extend(await table.catalog.drop(table.name, selection))

        if _get_scenario_table_group(table) is None and await self._is_data_from_this_scenario(table):
            await drop_with_hooks(self._scenario, self._config, table.driver, delete_data, selection.say)
        else:
            await delete_data()
        if _get_scenario_table_group(table) is not None and not table.uses_metadata:
            await table.catalog.forget(table.name)
        return lines

    async def _is_data_from_this_scenario(self, table: BenchmarkTable) -> bool:
        """Return whether this scenario script wrote the table's data, so that its cleanup functions should run.

        Normally the table's metadata names the workload that loaded it. A script without a load phase stores no such
        metadata, and is assumed to have written any data in the table.
        """
        if table.dataset_manifest is not None:
            return table.dataset_manifest.matches_workload(self._config)
        return bool(self._scenario._drop_steps) and not self.workload.needs_load and not await table.is_empty()  # noqa: SLF001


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


def _get_scenario_table_group(table: BenchmarkTable | None) -> ScenarioTableGroup | None:
    """Return the object that manages the tables created by a scenario script. Return ``None`` if scripts cannot create
    tables in this database."""
    return table.catalog if table is not None and isinstance(table.catalog, ScenarioTableGroup) else None


def _is_first_shard_of_load(job: ReadOnlyJobView) -> bool:
    return job.settings.shard.index == 0 and job.config.integer("insertstart") == 0


def _is_only_shard_of_load(job: ReadOnlyJobView) -> bool:
    return job.settings.shard.is_unsharded and not job.config.was_set("insertcount")
