"""Opens, examines and drops the data of a scenario: its keys, or the tables that it has created."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import UsageError
from ycsbpy.scenario.before_drop import drop_with_hooks
from ycsbpy.scenario.config import ScenarioConfig
from ycsbpy.scenario.table_size import with_detected_table_size
from ycsbpy.scenario.traits import (
    hint_on_using_other_tables,
    primary_key_bounds_by_table,
)
from ycsbpy.tables.lifecycle.base import DataLifecycle
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY
from ycsbpy.tables.scenarios.catalog import ScenarioKeyValueTable, ScenarioTableGroup
from ycsbpy.tables.scenarios.drop import ScenarioTableDropper
from ycsbpy.tables.scenarios.key_patterns import make_scenario_key_matcher
from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory
from ycsbpy.tables.scenarios.resume_point import ResumePoint, scenario_resume_point
from ycsbpy.tables.scenarios.step_checkpoints import check_load_steps_unchanged
from ycsbpy.tables.state import LoadStatus, read_table_state

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.measure.summary import Summary
    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.state import TableLoadState
    from ycsbpy.tables.table import BenchmarkTable


class ScenarioTables(DataLifecycle):
    are_record_keys_unknown = True

    def __init__(self, workload: ScenarioWorkload) -> None:
        assert isinstance(workload.config, ScenarioConfig)
        self.workload = workload
        self._scenario = workload.scenario
        self._config = workload.config
        self.tables_listed_in_script = workload.tables
        self.runs_custom_ddl = bool(self._scenario.schema_steps) or self._config.has_after_load_hooks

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
        catalog = get_scenario_table_group(table)
        if catalog is None or "sql" not in database_of(table.driver).supported_query_apis:
            return config
        await self.validate_configured_table_name(catalog, table)
        return await with_detected_table_size(self._config, table.driver)

    async def validate_configured_table_name(self, catalog: ScenarioTableGroup, table: BenchmarkTable) -> None:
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

    async def read_load_state_of_own_tables(self, table: BenchmarkTable, config: Config) -> TableLoadState:
        """Return whether and how far the scenario's tables are loaded. Raises ``UsageError`` if one of them exists but
        was not created by this scenario."""
        catalog, state = get_scenario_table_group(table), await read_table_state(table, config)
        if catalog is not None and state.ownership is not None and state.ownership.unowned_tables:
            consequence = "so nothing is loaded; use another database, or run without a load"
            raise await catalog.inventory.ownership_error(state.ownership, consequence)
        return state

    async def update_optimizer_statistics(self, table: BenchmarkTable, notify: Callable[[str], None]) -> None:
        if (catalog := get_scenario_table_group(table)) is not None and self.tables_listed_in_script:
            await catalog.table_manager.analyze(
                self.tables_listed_in_script, self._config.integer("threadcount"), notify
            )
        else:
            await super().update_optimizer_statistics(table, notify)

    async def check_load_can_resume(self, table: BenchmarkTable, config: Config) -> None:
        check_load_steps_unchanged(table, self._config)
        state = await self.read_load_state_of_own_tables(table, config)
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

    def message_for_unloaded_table(self, table: BenchmarkTable, *, is_empty: bool) -> str:
        if get_scenario_table_group(table) is not None and not is_empty:
            return "no load of this scenario is known"
        if self.tables_listed_in_script:
            return "this scenario's tables are empty or missing"
        return super().message_for_unloaded_table(table, is_empty=is_empty)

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
            get_scenario_table_group(table),
            (await self.read_load_state_of_own_tables(table, self._config)).ownership,
        )
        return (
            catalog.inventory.format_table_names(found.owned_tables)
            if catalog is not None and found is not None and found.owned_tables
            else ""
        )

    async def has_tables_not_listed_in_script(self, table: BenchmarkTable) -> bool:
        if (
            (catalog := get_scenario_table_group(table)) is None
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
        catalog = get_scenario_table_group(table)
        return "" if catalog is None else await catalog.dropper.confirmation_prompt()

    def make_benchmark_key_matcher(self, *, load_only: bool) -> Callable[[bytes], bool] | None:
        return make_scenario_key_matcher(self._config, load_only=load_only)

    def has_custom_schema_to_drop(self, table: BenchmarkTable) -> bool:
        return get_scenario_table_group(table) is not None

    async def drop(self, table: BenchmarkTable, selection: Selection) -> Sequence[str]:
        """Run the scenario script's cleanup functions, delete its data, and return messages for the user.

        ycsbpy itself drops only tables that the script has created.
        """
        lines: list[str] = []

        async def delete_data() -> None:
            lines.extend(await table.catalog.drop(table.name, selection))

        if get_scenario_table_group(table) is None and await self._is_data_from_this_scenario(table):
            await drop_with_hooks(self._scenario, self._config, table.driver, delete_data, selection.say)
        else:
            await delete_data()
        if get_scenario_table_group(table) is not None and not table.uses_metadata:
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


def get_scenario_table_group(table: BenchmarkTable | None) -> ScenarioTableGroup | None:
    """Return the object that manages the tables created by a scenario script. Return ``None`` if scripts cannot create
    tables in this database."""
    return table.catalog if table is not None and isinstance(table.catalog, ScenarioTableGroup) else None
