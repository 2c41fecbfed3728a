"""Adapts a scenario, its configuration and a seed to the ``Workload`` interface."""

import random
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NoReturn

from ycsbpy._native.workload import OperationChooser, OperationRngFactory
from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import KIND_NAMES, Phase, error_name_for_exception
from ycsbpy.scenario.checks import run_checks
from ycsbpy.scenario.database_advice import suggest_compatible_databases
from ycsbpy.scenario.dry_run_output import dry_run_lines
from ycsbpy.scenario.hooks import call_hook, connect_clients
from ycsbpy.scenario.read_only_keys import ReadOnlyKeys
from ycsbpy.scenario.script import ScenarioSourceFile
from ycsbpy.scenario.simulation import ALL_DATABASE_APIS, DryRunSimulator
from ycsbpy.scenario.statement_discovery import find_statements
from ycsbpy.scenario.step_executor import ScriptedOperationExecutor, bind_parameters, make_table_handle, table_names
from ycsbpy.scenario.traits import param_selecting_existing_tables
from ycsbpy.scenario.unread_rows import UNREAD_ROW
from ycsbpy.workload.base import PhaseHooks, Workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
    from typing import Self

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.engine_adapter import SqlPlanner
    from ycsbpy.drivers.sessions import SessionFactory
    from ycsbpy.ops import Operation, Result
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.load_config import DataLoadingConfig
    from ycsbpy.scenario.simulation import CommandCheck, SimulatedOperation

_FIRST_CUSTOM_OPERATION_KIND = len(KIND_NAMES)
_RECORDS_SAMPLED_FOR_PRESPLIT = 20_000
_RECORDS_SAMPLED_FOR_DATA_SIZE = 200
_SAMPLING_HOOK = "loaded_rows_left"


class ScenarioWorkload(OperationChooser, Workload, PhaseHooks):
    """Adapts a scenario (a workload scripted in Python) to the ``Workload`` interface, so that the runner can execute
    it.

    Each of the script's functions gets its own operation type id, ``Operation.kind``. The subclass
    ``ScenarioDataLoader`` implements loading.
    """

    describes_table = True
    seed: int
    _supported_apis = ALL_DATABASE_APIS
    """The kinds of calls that the target database supports: ``keys`` (key-value), ``sql`` or ``command``. All are
    assumed until the driver is known."""
    _db_command_validator: CommandCheck | None = None
    on_write: Callable[[], NoReturn] | None = None
    """If set, operations call this instead of writing a key."""

    def __init__(self, scenario: Scenario, config: DataLoadingConfig, seed: int) -> None:
        self.scenario, self.config, self.seed = scenario, config, seed
        self.script = config.source if isinstance(config.source, ScenarioSourceFile) else None
        self.table = config.text("table")
        self.tables = table_names(scenario, config)
        self.weights = {name: config.number(f"weight.{name}") for name in scenario.operations}
        self._steps = [*scenario.operations.values(), *scenario.load_steps]
        self.kind_names = (*KIND_NAMES, *(step.name for step in self._steps))
        weights = list(self.weights.values()) if any(self.weights.values()) else [1]
        super().__init__(seed, weights, _FIRST_CUSTOM_OPERATION_KIND)
        self.needs_load = scenario.load_step is not None
        shrinks = any(map(self.weights.get, scenario._traits.operations_that_delete_rows))  # noqa: SLF001  ours
        if shrinks or param_selecting_existing_tables(scenario, config):  # another tool's tables can have gaps
            self.finds_all = False
        self._before_run_results: dict[str, object] = {}
        """The results of the ``before_run`` hooks, shared with reseeded copies of this workload."""
        self.checks_table = bool(scenario.checks)
        self.batches = scenario.loads_in_blocks

    @property
    def samples_loaded_rows(self) -> bool:
        """Whether the scenario looks up a sample of its loaded keys before a run, as ``oltp`` and its copies do."""
        return _SAMPLING_HOOK in self.scenario.lookups

    @property
    def records_left(self) -> tuple[int, ...]:
        """How many of how many rows that lookup has found."""
        return _parse_sample(self._before_run_results.get(_SAMPLING_HOOK))

    async def sample_loaded_rows(self, driver: DriverBase) -> tuple[int, ...]:
        if (step := self.scenario.lookups.get(_SAMPLING_HOOK)) is None:
            return ()
        return _parse_sample(await call_hook(step, self.scenario, self.config, driver, only_reads=True))

    def operation_names(self, phase: Phase) -> Sequence[str]:
        if phase == Phase.LOAD:
            return [step.name for step in self.scenario.load_steps]
        return [name for name, weight in self.weights.items() if weight]

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        table = make_table_handle(self.scenario, self.config, driver)
        calls = {}
        for kind, step in enumerate(self.scenario.operations.values(), _FIRST_CUSTOM_OPERATION_KIND):
            counted = replace(table, backend=table.backend.counted_as(kind))
            if self.on_write is not None:
                counted = replace(counted, backend=ReadOnlyKeys(counted.backend, self.on_write))
            if table.has_session_per_client and not step.reads_values:
                counted.backend.unread_row = UNREAD_ROW
            function = bind_parameters(step, self.scenario, self.config, self._before_run_results)
            calls[kind] = ScriptedOperationExecutor(step, function, counted, self.seed, phase).execute
        return calls

    async def create_schema(self, driver: DriverBase, notify: Callable[[str], None]) -> None:
        """Call the functions that create the scenario's tables. Raises ``RunError`` for a script error, and
        ``ClusterError`` if the database fails."""
        for name, step in self.scenario.schema_steps.items():
            notify(f"creating the schema: {name} …")
            await call_hook(step, self.scenario, self.config, driver, only_reads=False)

    def reads_no_sql_values(self, driver: DriverBase, phase: Phase) -> bool:
        if phase == Phase.LOAD or "sql" not in database_of(driver).supported_query_apis:
            return False
        steps = [self.scenario.operations[name] for name in self.operation_names(phase)]
        return bool(steps) and not any(step.reads_values for step in steps)

    def create_sql_planner(self, driver: DriverBase, phase: Phase) -> SqlPlanner:
        from ycsbpy._native.engine import NeedsPython
        from ycsbpy.scenario.sql_plans import ScenarioPlanner

        functions = {
            kind: (step, bind_parameters(step, self.scenario, self.config, self._before_run_results))
            for kind, step in enumerate(self.scenario.operations.values(), _FIRST_CUSTOM_OPERATION_KIND)
            if self.weights[step.name]
        }
        table = make_table_handle(self.scenario, self.config, driver)
        source = OperationRngFactory(self.seed, phase, unknown_time_error=NeedsPython)
        return ScenarioPlanner(self.scenario, functions, self, table, source)

    async def before_phase(self, driver: DriverBase, phase: Phase) -> None:
        if phase == Phase.LOAD:
            return
        if "sql" in database_of(driver).supported_query_apis:
            self.sql_scenario_name = self.scenario.name
            self.tpmc_operation = self.scenario._traits.operation_counted_for_tpmc  # noqa: SLF001  ours
        for name, step in self.scenario.lookups.items():
            if name not in self._before_run_results:
                self._before_run_results[name] = await call_hook(
                    step, self.scenario, self.config, driver, only_reads=True
                )

    async def try_open_client_sessions(self, driver: DriverBase, phase: Phase, clients: int) -> bool:
        await self.before_phase(driver, phase)
        table = make_table_handle(self.scenario, self.config, driver)
        if table.has_session_per_client:
            await connect_clients(self.scenario, self.config, table, clients)
            await self._check_table_name_resolution(driver, table.backend)
            if phase != Phase.LOAD and self.tables and self.scenario._traits.uses_no_global_state:  # noqa: SLF001  ours
                steps = [self.scenario.operations[name] for name in self.operation_names(phase)]
                functions = [
                    bind_parameters(step, self.scenario, self.config, self._before_run_results) for step in steps
                ]
                await table.backend.prepare_statements(partial(find_statements, functions))
        return table.has_session_per_client

    async def _check_table_name_resolution(self, driver: DriverBase, clients: SessionFactory) -> None:
        """Raise ``UsageError`` if an ``on_connect`` hook redirects table names away from the loaded tables, for example
        by changing the search path."""
        database, has_set_up = database_of(driver), bool(self.scenario._connect_steps)  # noqa: SLF001  ours
        if (
            not database.has_scenario_tables
            or not (has_set_up and self.tables and self.scenario.schema_steps)
            or self.config.boolean("ignoremanifest")
        ):
            return
        if names := await database.create_table_manager().tables_shadowed_by_search_path(self.tables, clients):
            raise UsageError(
                f"after on_connect, the name {printable(names[0])} means another table than the one of the scenario's "
                "schema; choose the schema or the database in the URL, or write it before the name everywhere"
            )

    def reject_incompatible_driver(self, driver: DriverBase) -> None:
        """Raise an error if the driver cannot run the scenario. The driver need not be open."""
        database = database_of(driver)
        if not isinstance(driver, Driver) or not database.has_key_value_api:
            raise NotSupportedError(f"the driver {driver.name} has no key-value API, which scenarios need")
        self._supported_apis = database.supported_query_apis
        self._db_command_validator = database.validate_and_split_statements
        if self.tables and database.has_scenario_tables:
            self._supported_apis -= {"keys"}
        if self.tables and not database.has_scenario_tables and driver.keeps_data:
            name = "TiKV" if driver.needs_tikv else driver.name
            advice = suggest_compatible_databases(self.script, self.config)
            raise NotSupportedError(f"{name} has only the key-value API, and this scenario has tables; {advice}")
        for step in (*self._steps, *self.scenario._connect_steps.values()):  # noqa: SLF001  hidden from users
            bind_parameters(step, self.scenario, self.config)

    def check_database_supports_loader(self) -> None:
        """Simulate the start of the data load, and raise ``NotSupportedError`` if it uses an API that the database
        lacks, such as SQL on Redis.

        The simulation imports a fresh copy of the user's script, so it is skipped if there is no source file.
        """
        if self.script is None:
            return
        dry_run = DryRunSimulator(
            self._scenario_copy_for_dry_run, self.config, self.seed, self._supported_apis, self._db_command_validator
        )
        for done in dry_run.simulate_loading_first_records():
            if done.result.error == error_name_for_exception("NotSupportedError"):
                raise NotSupportedError(done.result.detail)

    async def check_table(self, driver: DriverBase, say: Callable[[str], None]) -> str:
        """Run the script's data consistency checks, and return a one-line summary."""
        return await run_checks(self.scenario, self.config, driver, say)

    def dry_run(self, commands: Collection[str]) -> Iterable[str]:
        """Yield the lines that ``--dry-run`` prints. ``commands`` contains ``"load"``, ``"run"`` or both."""
        yield f"scenario {self.script.path if self.script else self.scenario.name}"
        yield from dry_run_lines(
            self.scenario,
            self.config,
            self,
            self.records_to_load,
            commands,
            self._supported_apis,
            self._db_command_validator,
        )

    def with_seed(self, seed: int) -> Self:
        other = type(self)(self.scenario, self.config, seed)
        other._before_run_results = self._before_run_results  # noqa: SLF001  of the same class
        other.on_write = self.on_write
        return other

    @property
    def records_to_load(self) -> range:
        """The range of records to load, numbered consecutively across all load steps."""
        first, count = self.config.integer("insertstart"), self.config.optional_integer("insertcount")
        return range(first, first + count if count else self.config._total_records_to_load())  # noqa: SLF001  ours

    @property
    def is_loaded_via_key_value_api(self) -> bool:
        """Whether the scenario's load writes through the key-value API, judging by a dry run of a few records.

        The dry run needs the scenario's source file. Without a file, the result is False.
        """
        return any(operation.written_values_by_key for operation in self._simulated_load_operations)

    def load_keys(self) -> Sequence[bytes]:
        return list(
            {
                key
                for operation in self._simulate_loading_random_records(_RECORDS_SAMPLED_FOR_PRESPLIT)
                for key in operation.written_values_by_key
            }
        )

    def load_bytes(self) -> int:
        total = 0
        for numbered in self.config.assign_records_to_load_steps():
            sample = [
                operation
                for operation in self._simulated_load_operations
                if operation.name == numbered.load_function.name
            ]
            pairs = {key: value for operation in sample for key, value in operation.written_values_by_key.items()}
            size = sum(len(self.table) + 1 + len(key) + len(value) for key, value in pairs.items())
            total += size * len(numbered.overlap_as_local_indexes(self.records_to_load)) // max(1, len(sample))
        return total

    def sets_ttl(self, phase: Phase) -> bool:
        return phase is Phase.LOAD and any(
            call.options.get("ttl") for each in self._simulated_load_operations for call in each.calls
        )

    @cached_property
    def _simulated_load_operations(self) -> list[SimulatedOperation]:
        # See ``_scenario_copy_for_dry_run``.
        return self._simulate_loading_random_records(_RECORDS_SAMPLED_FOR_DATA_SIZE) if self.script else []

    @cached_property
    def _scenario_copy_for_dry_run(self) -> Scenario:
        """A separately imported copy of the user's script, so that dry runs cannot disturb the real run's state, such
        as an open file.

        A script without a source file cannot be imported again, and is returned uncopied. Avoid optional dry runs of
        such a script.
        """
        return (
            self.config.adapt_scenario_to_this_config(self.script.load_fresh_copy()) if self.script else self.scenario
        )

    def _simulate_loading_random_records(self, max_records: int) -> list[SimulatedOperation]:
        """Simulate loading about ``max_records`` randomly chosen records. Each ``@scenario.load`` function is sampled
        in proportion to its record count, and at least once."""
        dry_run, sample = DryRunSimulator(self._scenario_copy_for_dry_run, self.config, self.seed), []
        for step, numbered in zip(
            self._scenario_copy_for_dry_run.load_steps, self.config.assign_records_to_load_steps(), strict=True
        ):
            records = numbered.overlap_as_local_indexes(self.records_to_load)
            count = min(len(records), max(1, max_records * len(records) // max(1, len(self.records_to_load))))
            sample += dry_run.simulate(step, Phase.LOAD, random.Random(0).sample(records, count))  # noqa: S311  no secret
        return sample


def _parse_sample(result: object) -> tuple[int, ...]:
    match result:
        case (int(found), int(sampled)):
            return found, sampled
    return ()
