"""Runs a scenario script's DDL safely: blocks statements that would damage the user's data, and records which objects
are created."""

import asyncio
import math
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.outages import outage_timeout_s_for_load, retry_delays_for_load
from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import DdlHookKind
from ycsbpy.drivers.transient_errors import READ_ONLY_ERRORS, database_error_name
from ycsbpy.errors import ClusterError, RunError, UsageError, YcsbpyError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.scenario.builtin_identity import builtin_scenario_version
from ycsbpy.scenario.source_literals import checksum_of_sql_in_functions, collect_literals
from ycsbpy.tables.metadata.created_objects import SchemaCreationState
from ycsbpy.tables.metadata.kept_objects import ReasonNotToDrop
from ycsbpy.tables.metadata.manifest import is_set_by_user, properties_that_define_dataset
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.scenarios.ownership import use_schema_guard

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Sequence

    from ycsbpy.drivers.scenario_tables import DatabaseObject, DestructiveStatementGuard, ScenarioOwnedObjects
    from ycsbpy.scenario.load_config import DataLoadingConfig
    from ycsbpy.tables.metadata.created_objects import CreatedObjects
    from ycsbpy.tables.metadata.kept_objects import ObjectsKeptOnDrop
    from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup
    from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory, TableOwnership
    from ycsbpy.tables.table import BenchmarkTable

    Notify = Callable[[str], None]

_SCHEMA_CREATION_TIMEOUT_S, _TIMEOUT_PER_TABLE_S, _POLL_INTERVAL_S = 120.0, 2.0, 0.1
"""The timing for shards that wait while the first shard creates the tables: the base timeout, the extra timeout per
table, and the poll interval."""
_STATEMENT_GRACE_S = 10.0
"""How long a stopped load waits for a statement of its schema, which may be creating a table."""
_PROGRESS_MESSAGE_DELAY_S = 2.0
_DROPDATA_ADVICE = "; if an earlier version of ycsbpy has created the object, load -p dropdata=true replaces it"
_HINT_TO_OVERRIDE_SAFETY_CHECK = "; --ignore-manifest sends it all the same"


async def _can_reuse_existing_tables(
    tables: ScenarioTableGroup, state: TableOwnership, *, is_only_loader: bool
) -> bool:
    """Return whether a load can use the existing benchmark tables instead of creating them.

    Schema creation must have finished, and all the tables must still exist. A single-process load (``is_only_loader``)
    does not reuse empty tables, because recreating them picks up any change to their definition.
    """
    if not state.created_objects.is_schema_ready or not state.owned_tables or state.missing_tables:
        return False
    return not (is_only_loader and await tables.is_empty(tables.inventory.table))


def _must_drop_previous_schema(inventory: ScenarioDbObjectInventory, state: TableOwnership) -> bool:
    """Return whether the tables and objects of an earlier load must be dropped before the schema is created again.

    This is true if ycsbpy knows the benchmark's table names, or if the earlier schema was only half created.
    """
    return bool(inventory.table_names) or (state.has_ownership_metadata and not state.created_objects.is_schema_ready)


async def check_tables_to_recreate_are_empty(
    tables: ScenarioTableGroup, state: TableOwnership, *, is_only_loader: bool
) -> None:
    """Raise ``UsageError`` if the load would have to drop and recreate tables that still have rows."""
    may_clear = state.has_ownership_metadata and _must_drop_previous_schema(tables.inventory, state)
    if may_clear and not await _can_reuse_existing_tables(tables, state, is_only_loader=is_only_loader):
        await tables.dropper.check_tables_empty(state)


async def create_tables(
    table: BenchmarkTable,
    tables: ScenarioTableGroup,
    schema: Callable[[], Awaitable[None]],
    notify: Notify,
    *,
    is_only_loader: bool,
) -> None:
    """Create the benchmark's tables by calling ``schema``, unless the existing tables can be reused.

    If the server becomes read-only meanwhile, wait and start over, as ``--resume`` would.
    """
    config = tables.inventory.workload.config
    outlasts_read_only = table.has_accepted_write and bool(retry_delays_for_load(config))
    attempt = partial(
        _create_tables_once,
        tables,
        schema,
        notify,
        is_only_loader=is_only_loader,
        outlasts_read_only=outlasts_read_only,
    )
    await retry_after_outage(attempt, table, config, notify, lambda error: outlasts_read_only and _is_read_only(error))


def _is_read_only(error: ClusterError) -> bool:
    return database_error_name(error) in READ_ONLY_ERRORS


async def _create_tables_once(
    tables: ScenarioTableGroup,
    schema: Callable[[], Awaitable[None]],
    notify: Notify,
    *,
    is_only_loader: bool,
    outlasts_read_only: bool,
) -> None:
    inventory = tables.inventory
    state = await inventory.classify_tables_by_creator()
    if await _can_reuse_existing_tables(tables, state, is_only_loader=is_only_loader):
        return
    if _must_drop_previous_schema(inventory, state):
        created_objects, kept = await tables.dropper.drop_empty_tables(state, notify)
        config = inventory.workload.config
        given = {
            name: text for name, text in properties_that_define_dataset(config).items() if is_set_by_user(config, name)
        }
        created_objects = replace(created_objects, tables_to_create=inventory.table_names, properties_for_resume=given)
        await inventory.write_created_objects(replace(created_objects, schema_state=SchemaCreationState.IN_PROGRESS))
    else:
        created_objects, kept = await inventory.reconcile_with_database(state)
    call = _SchemaChangeSupervisor(
        inventory, DdlHookKind.SCHEMA, replace(state, created_objects=created_objects, owned_tables=()), kept, notify
    )
    call.outlasts_read_only = outlasts_read_only
    async with call.validate_and_track_ddl() as guard:
        await _stop_between_statements(schema(), guard)
        await call.reject_load_into_preexisting_tables()
    if call.missing_tables:
        raise RunError(
            f"tables= names {inventory.format_table_names(call.missing_tables)}, "
            "which the scenario's schema does not create; "
            "write each name as in the schema, also with its quotes"
        )


async def _stop_between_statements(work: Awaitable[None], guard: DestructiveStatementGuard) -> None:
    """Await a hook. If this is cancelled, let the hook's current statement end first, so that its outcome is known."""
    task = asyncio.ensure_future(work)
    try:
        await asyncio.wait([task])
        task.result()
    except asyncio.CancelledError:
        guard.is_stopping = True
        with suppress(YcsbpyError, TimeoutError):
            await asyncio.wait_for(task, _STATEMENT_GRACE_S)
        raise


async def wait_for_tables(inventory: ScenarioDbObjectInventory, notify: Notify) -> None:
    """Wait until the first process of a multi-process load has created the benchmark's tables."""
    if not inventory.uses_metadata or not inventory.table_names:
        return
    limit_s = _SCHEMA_CREATION_TIMEOUT_S + _TIMEOUT_PER_TABLE_S * len(inventory.table_names)
    for turn in range(round(limit_s / _POLL_INTERVAL_S)):
        if (created_objects := await inventory.read_created_objects()) is not None and created_objects.is_schema_ready:
            state = await inventory.classify_tables_by_creator()
            if not state.unowned_tables and not state.missing_tables:
                return
        if turn == round(2 / _POLL_INTERVAL_S):
            notify("waiting for the part of the load that begins with record 0, which creates the tables …")
        await asyncio.sleep(_POLL_INTERVAL_S)
    raise ClusterError(f"no part of the load has created its tables within {limit_s:.0f} s; start the first one")


@asynccontextmanager
async def guard_schema_changes(
    inventory: ScenarioDbObjectInventory, hook: DdlHookKind, notify: Notify, *, is_retry: bool = False
) -> AsyncIterator[DestructiveStatementGuard]:
    """Check and track the DDL that a scenario script sends within this context.

    Statements that would damage tables or other objects which the script did not create are rejected. On exit, the list
    of objects that it has created or rebuilt is saved in the database.
    """
    state = await inventory.classify_tables_by_creator()
    created_objects, kept = await inventory.reconcile_with_database(state)
    if hook is DdlHookKind.BEFORE_RUN and "schema" in hooks_changed_since_load(
        created_objects, inventory.workload.config
    ):
        created_objects = replace(
            created_objects,
            user_tables_with_name_clash=created_objects.user_tables_with_name_clash
            | await _user_tables_named_in_schema_ddl(inventory, state, created_objects, kept),
        )
    async with _SchemaChangeSupervisor(
        inventory, hook, replace(state, created_objects=created_objects), kept, notify, is_retry=is_retry
    ).validate_and_track_ddl() as guard:
        yield guard


async def _user_tables_named_in_schema_ddl(
    inventory: ScenarioDbObjectInventory,
    state: TableOwnership,
    created_objects: CreatedObjects,
    kept: ObjectsKeptOnDrop,
) -> set[str]:
    """Return the user's existing tables whose names also appear in ``CREATE`` statements in the scenario script's
    source code.

    A load saves a list of such name collisions, but later edits to the script make that list outdated.
    """
    created = (
        await inventory.table_manager.find_objects_named_in_ddl(
            collect_literals(inventory.scenario.schema_steps.values())
        )
    ).created
    known = {
        *(state.existing_table_ids[name] for name in state.owned_tables),
        *(each.identity for each in (*created_objects.objects, *kept)),
    }
    return {each.reference for each in created if each.kind == "table" and each.identity not in known}


async def check_no_user_rows_deleted(inventory: ScenarioDbObjectInventory, notify: Notify) -> None:
    """Raise ``UsageError`` if the benchmark's SQL would delete the user's rows because of a table name collision.

    For example, the benchmark deletes from ``orders``, but that table existed before the benchmark tried to create it.
    """
    state, workload = await inventory.classify_tables_by_creator(), inventory.workload
    operations = [step for name, step in inventory.scenario.operations.items() if workload.weights[name]]
    guard = inventory.table_manager.create_destructive_sql_guard(
        inventory.make_ddl_permissions(DdlHookKind.BEFORE_RUN, state, {}, notify)
    )
    if reason := await guard.find_write_to_preexisting_table(collect_literals(operations), only_removals=True):
        raise UsageError(
            printable(f"nothing was run, because an operation {reason}{_HINT_TO_OVERRIDE_SAFETY_CHECK}", 600)
        )


def hooks_changed_since_load(created_objects: CreatedObjects, config: DataLoadingConfig) -> list[str]:
    """Return the names of the scenario hooks (``schema``, ``after_load``) whose checksums have changed since the
    load."""
    changed = dict(created_objects.checksums_of_schema_code or {})
    for only_sent in (True, False):  # until 0.15.0, a checksum covered all literals
        now = _hash_schema_creation_code(config, only_sent=only_sent) if changed else {}
        changed = {name: then for name, then in changed.items() if now.get(name, then) != then}
    return list(changed)


def _hash_schema_creation_code(config: DataLoadingConfig, *, only_sent: bool = True) -> dict[str, str]:
    """Return checksums of a scenario script's DDL functions, to detect when the user edits them.

    The result is empty for built-in benchmarks, so that a ycsbpy upgrade is not mistaken for an edit.
    """
    if builtin_scenario_version(config.source) is not None:
        return {}
    functions = {"schema": config.scenario.schema_steps, "after_load": config.scenario._after_load_steps}  # noqa: SLF001
    return {name: checksum_of_sql_in_functions(each.values(), only_sent=only_sent) for name, each in functions.items()}


class _SchemaChangeSupervisor:
    """Supervises a scenario script's setup code: rejects SQL that would destroy the user's data, and records which
    database objects the code creates."""

    def __init__(
        self,
        inventory: ScenarioDbObjectInventory,
        hook: DdlHookKind,
        before: TableOwnership,
        kept: ObjectsKeptOnDrop,
        notify: Notify,
        *,
        is_retry: bool = False,
    ) -> None:
        self._inventory, self._table_manager, self._ownership_before, self._kept_objects = (
            inventory,
            inventory.table_manager,
            before,
            kept,
        )
        self._created_objects = created_objects = before.created_objects
        self._planned_objects: ObjectsKeptOnDrop = {}
        self.missing_tables: Sequence[str] = ()
        """The tables in ``tables=`` that the schema function did not create."""
        self.outlasts_read_only = False
        """Whether to wait until a read-only server accepts the list of created objects."""
        self._permissions = rights = inventory.make_ddl_permissions(hook, before, kept, notify)
        if hook is DdlHookKind.BEFORE_RUN:
            rights.may_remove_user_objects = not inventory.uses_metadata or (
                created_objects.is_incomplete_legacy_list and not inventory.table_names
            )
            rights.hint_for_rejected_sql = _HINT_TO_OVERRIDE_SAFETY_CHECK
        else:
            rights.persist_names_before_create = self._persist_names_before_create
            rights.hint_for_rejected_sql = _DROPDATA_ADVICE if created_objects.is_incomplete_legacy_list else ""
        if hook is DdlHookKind.AFTER_LOAD:
            rights.save_ddl_progress_for_resume = lambda: inventory.save_statement_hashes(
                self._add_executed_statement_hashes(self._created_objects)
            )
            if is_retry or inventory.workload.config.is_resumed_load():
                rights.ddl_hashes_of_interrupted_load = created_objects.attempted_statement_hashes
        self._guard = self._table_manager.create_destructive_sql_guard(rights)

    @asynccontextmanager
    async def validate_and_track_ddl(self) -> AsyncIterator[DestructiveStatementGuard]:
        """Within the context, reject statements that would damage database objects which the benchmark did not create.

        On exit, even after a failure, save the list of newly created objects in the database.
        """
        self._permissions.preexisting_table_ids = await self._inventory.unowned_table_ids(self._ownership_before)
        await self._save_table_ids_before_ddl()
        try:
            with use_schema_guard(self._guard):
                yield self._guard
        except BaseException as error:
            with suppress(ClusterError):  # the function's own error is more useful
                await self._save_created_objects(error)
            raise
        await self._save_created_objects(None)

    async def reject_load_into_preexisting_tables(self) -> None:
        """Raise ``UsageError`` if the load would write to a user's table because of a name collision.

        For example, ``CREATE TABLE IF NOT EXISTS orders`` does nothing if the user already has that table, which would
        then receive the benchmark's rows.

        The check is skipped without a complete list of benchmark-created tables, because tables from earlier loads
        would look like the user's.
        """
        if (
            self._permissions.user_tables_with_name_clash
            and self._inventory.uses_metadata
            and not self._created_objects.is_incomplete_legacy_list
        ):
            texts = collect_literals(self._inventory.scenario.load_steps)
            if reason := await self._guard.find_write_to_preexisting_table(texts):
                raise UsageError(printable(f"no records were loaded, because a load step {reason}", 600))

    async def _save_table_ids_before_ddl(self) -> None:
        """Save the ids of the benchmark's tables before running DDL, in a form that ``ALTER`` and ``TRUNCATE`` do not
        change.

        A later drop can then recognise the tables even if ycsbpy is killed during the DDL.
        """
        before, lasting = self._ownership_before, self._table_manager.table_id_that_survives_alter
        await self._inventory.kept_object_store.write(self._kept_objects)
        self._created_objects = replace(
            before.created_objects,
            table_ids_by_name={
                **before.created_objects.table_ids_by_name,
                **{name: lasting(before.existing_table_ids[name]) for name in before.owned_tables},
            },
            objects=tuple(each._replace(identity=lasting(each.identity)) for each in before.created_objects.objects),
        )
        if (
            self._permissions.hook_running_the_ddl is not DdlHookKind.SCHEMA
            and before.has_ownership_metadata
            and self._created_objects != before.stored_list_of_created_objects
        ):
            await self._inventory.write_created_objects(self._created_objects)

    async def _persist_names_before_create(self, objects: Sequence[DatabaseObject]) -> None:
        self._planned_objects |= dict.fromkeys(objects, ReasonNotToDrop.INTERRUPTED)
        await self._inventory.kept_object_store.write(self._planned_objects | self._kept_objects)

    async def _save_created_objects(self, hook_error: BaseException | None) -> None:
        """Record what a hook has created, even if the job is stopped meanwhile. Otherwise nobody could drop it."""
        self._guard.is_stopping |= isinstance(hook_error, asyncio.CancelledError)
        task, cancellation = asyncio.create_task(self._record_after_outage(has_failed=hook_error is not None)), None
        title = "recording which tables are the scenario's,"
        with report_elapsed_time(self._permissions.show_message, title, _PROGRESS_MESSAGE_DELAY_S):
            while not task.done():
                try:
                    await asyncio.wait([task])
                except asyncio.CancelledError as error:
                    cancellation, self._guard.is_stopping = error, True
        task.result()
        if cancellation is not None:
            raise cancellation

    async def _record_after_outage(self, *, has_failed: bool) -> None:
        """Record the created objects. After the schema, wait for a server that is down, unless the job is stopped."""
        deadline_s = time.monotonic() + (outage_timeout_s_for_load(self._inventory.workload.config) or math.inf)
        try:
            await self._record_created_objects(has_failed=has_failed)
        except ClusterError:
            is_schema = self._permissions.hook_running_the_ddl is DdlHookKind.SCHEMA
            while is_schema and await self._database_responds_before(deadline_s):
                try:
                    await self._record_created_objects(has_failed=True)  # the server may have lost a part of the schema
                    break
                except ClusterError as error:
                    if not (self.outlasts_read_only and _is_read_only(error)):
                        raise
            raise

    async def _database_responds_before(self, deadline_s: float) -> bool:
        while not self._guard.is_stopping and time.monotonic() < deadline_s:
            await asyncio.sleep(_POLL_INTERVAL_S)
            with suppress(ClusterError):
                await self._inventory.read_table_metadata()
                return True
        return False

    async def _record_created_objects(self, *, has_failed: bool) -> None:
        inventory, hook = self._inventory, self._permissions.hook_running_the_ddl
        owned_objects = await self._guard.list_objects_created_by_script(has_failed=has_failed)
        claimable = await inventory.exclude_user_owned_tables(
            owned_objects.tables, self._permissions.preexisting_table_ids
        )
        created_objects = self._add_executed_statement_hashes(
            replace(self._created_objects, objects=tuple(owned_objects.other_schema_objects))
        )
        if hook is DdlHookKind.SCHEMA:
            created_objects = await self._add_new_tables_to_inventory(created_objects, claimable, has_failed=has_failed)
        else:
            created_objects = await self._refresh_ids_of_altered_tables(created_objects, claimable)
        if hook.is_called_during_data_load and not has_failed:
            ran = {
                name: text
                for name, text in _hash_schema_creation_code(inventory.workload.config).items()
                if name == hook.value
            }
            created_objects = replace(
                created_objects, checksums_of_schema_code={**(created_objects.checksums_of_schema_code or {}), **ran}
            )
        if hook.is_called_during_data_load or created_objects != self._created_objects:
            await inventory.write_created_objects(created_objects)
        await inventory.kept_object_store.write(self._objects_to_keep_on_drop(owned_objects))

    async def _add_new_tables_to_inventory(
        self, created_objects: CreatedObjects, names: Sequence[str], *, has_failed: bool
    ) -> CreatedObjects:
        created = await self._table_manager.mark_tables_as_created_by_ycsbpy(names)
        self.missing_tables = [name for name in self._inventory.table_names if name not in created]
        created_objects = replace(
            created_objects,
            table_ids_by_name={**created_objects.table_ids_by_name, **created},
            user_tables_with_name_clash=frozenset(self._permissions.user_tables_with_name_clash),
        )
        if not has_failed and not self.missing_tables:
            return replace(created_objects, schema_state=SchemaCreationState.READY, checksums_of_schema_code={})
        if has_failed and self.missing_tables and self._guard.may_have_unfinished_statements:
            return replace(created_objects, schema_state=SchemaCreationState.IN_PROGRESS)
        return created_objects

    async def _refresh_ids_of_altered_tables(
        self, created_objects: CreatedObjects, names: Sequence[str]
    ) -> CreatedObjects:
        manager, before = self._table_manager, self._ownership_before
        self._inventory.absent_tables -= (
            await manager.fetch_unique_table_ids(sorted(self._inventory.absent_tables))
        ).keys() - set(names)
        owned = created_objects.table_ids_by_name.keys() - before.unowned_tables
        present = await manager.fetch_unique_table_ids([name for name in names if name in owned])
        same = await manager.tables_with_unchanged_id(created_objects.table_ids_by_name, present)
        present |= await manager.mark_tables_as_created_by_ycsbpy([name for name in present if name not in same])
        # A name that has lost its table gets its exact identity back, which a copy of that table does not match.
        return replace(
            created_objects,
            table_ids_by_name={
                **created_objects.table_ids_by_name,
                **{name: before.existing_table_ids[name] for name in before.owned_tables},
                **present,
            },
        )

    def _objects_to_keep_on_drop(self, owned_objects: ScenarioOwnedObjects) -> ObjectsKeptOnDrop:
        reasons = {each.reference: reason for each, reason in self._kept_objects.items()}
        kept = {
            each: reason
            for each, reason in self._kept_objects.items()
            if each not in self._permissions.objects_script_may_recreate
        }
        kept |= {
            each: reasons.get(each.reference, ReasonNotToDrop.DOUBTFUL)
            for each in owned_objects.objects_script_may_recreate
        }
        kept |= dict.fromkeys(owned_objects.created_by_before_run_hook, ReasonNotToDrop.BEFORE_RUN)
        if self._guard.may_have_unfinished_statements:
            kept |= self._planned_objects
        return kept

    def _add_executed_statement_hashes(self, created_objects: CreatedObjects) -> CreatedObjects:
        return (
            created_objects
            if created_objects.attempted_statement_hashes is None
            else replace(
                created_objects,
                attempted_statement_hashes=created_objects.attempted_statement_hashes
                | self._permissions.attempted_statement_hashes,
            )
        )
