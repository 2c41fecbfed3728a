"""Runs a scenario's schema-changing functions, protects the user's objects from them, and records what they create."""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import SchemaHook
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.scenario.builtin_identity import find_builtin_identity
from ycsbpy.scenario.source_literals import collect_literals, literals_checksum
from ycsbpy.tables.metadata.created_objects import SchemaStage
from ycsbpy.tables.metadata.kept_objects import KeepReason
from ycsbpy.tables.metadata.manifest import is_explicit, manifest_properties
from ycsbpy.tables.scenarios.ownership import use_guard

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Sequence

    from ycsbpy.drivers.scenario_tables import DatabaseObject, OwnedObjects, SchemaGuard
    from ycsbpy.scenario.load_config import LoadConfig
    from ycsbpy.tables.metadata.created_objects import CreatedObjects
    from ycsbpy.tables.metadata.kept_objects import KeptObjects
    from ycsbpy.tables.scenarios.catalog import ScenarioCatalog
    from ycsbpy.tables.scenarios.ownership import ObjectInventory, Ownership

    Notify = Callable[[str], None]

__all__ = [
    "changed_functions",
    "check_create_tables",
    "check_operations",
    "create_tables",
    "guard_schema_changes",
    "wait_until_created",
]

_SCHEMA_TIMEOUT_S, _TIMEOUT_PER_TABLE_S, _POLL_INTERVAL_S = 120.0, 2.0, 0.1
"""The base timeout, extra timeout per table, and poll interval while waiting for the first shard's schema."""
_SERVER_RESTART_TIMEOUT_S = 5.0
_DROPDATA_ADVICE = "; if an earlier version of ycsbpy has created the object, load -p dropdata=true replaces it"
_OVERRIDE_ADVICE = "; --ignore-manifest sends it all the same"


async def _reuses_tables(tables: ScenarioCatalog, state: Ownership, *, is_only_loader: bool) -> bool:
    """Return whether the load reuses the existing tables.

    A sole load generator recreates empty tables, because the schema may have changed.
    """
    if not state.created.is_ready or not state.owned_tables or state.missing:
        return False
    return not (is_only_loader and await tables.is_empty(tables.inventory.table))


def _drops_before_schema(inventory: ObjectInventory, state: Ownership) -> bool:
    """Return whether to drop an earlier load's objects before creating the schema. If the scenario declares no tables,
    only an unfinished schema is dropped."""
    return bool(inventory.names) or (state.has_metadata and not state.created.is_ready)


async def check_create_tables(tables: ScenarioCatalog, state: Ownership, *, is_only_loader: bool) -> None:
    """Raise ``UsageError`` if ``create_tables`` would have to delete rows."""
    may_clear = state.has_metadata and _drops_before_schema(tables.inventory, state)
    if may_clear and not await _reuses_tables(tables, state, is_only_loader=is_only_loader):
        await tables.dropper.check_tables_empty(state)


async def create_tables(
    tables: ScenarioCatalog, schema: Callable[[], Awaitable[None]], notify: Notify, *, is_only_loader: bool
) -> None:
    """Run the scenario's schema function, unless the existing tables can be reused."""
    inventory = tables.inventory
    state = await inventory.ownership()
    if await _reuses_tables(tables, state, is_only_loader=is_only_loader):
        return
    if _drops_before_schema(inventory, state):
        entry, kept = await tables.dropper.drop_empty_tables(state, notify)
        config = inventory.workload.config
        given = {name: text for name, text in manifest_properties(config).items() if is_explicit(config, name)}
        entry = replace(entry, planned_tables=inventory.names, planned_properties=given)
        await inventory.write(replace(entry, stage=SchemaStage.BEGUN))
    else:
        entry, kept = await inventory.verify_objects(state)
    call = _GuardedCall(inventory, SchemaHook.SCHEMA, replace(state, created=entry, owned_tables=()), kept, notify)
    async with call.running():
        await schema()
        await call.check_load_steps()
    if call.missing:
        raise RunError(
            f"tables= names {inventory.format_names(call.missing)}, which the scenario's schema does not create; "
            "write each name as in the schema, also with its quotes"
        )


async def wait_until_created(inventory: ObjectInventory, notify: Notify) -> None:
    """Wait until the load generator that starts at record 0 has created the scenario's tables."""
    if not inventory.uses_metadata or not inventory.names:
        return
    limit_s = _SCHEMA_TIMEOUT_S + _TIMEOUT_PER_TABLE_S * len(inventory.names)
    for turn in range(round(limit_s / _POLL_INTERVAL_S)):
        if (entry := await inventory.read_created_objects()) is not None and entry.is_ready:
            state = await inventory.ownership()
            if not state.unowned_tables and not state.missing:
                return
        if turn == round(2 / _POLL_INTERVAL_S):
            notify("waiting for the part of the load that begins with record 0, which creates the tables …")
        await asyncio.sleep(_POLL_INTERVAL_S)
    raise ClusterError(f"no part of the load has created its tables within {limit_s:.0f} s; start the first one")


@asynccontextmanager
async def guard_schema_changes(
    inventory: ObjectInventory, purpose: SchemaHook, notify: Notify, *, is_retry: bool = False
) -> AsyncIterator[SchemaGuard]:
    """Run an ``after_load`` or ``before_run`` hook in a context that protects the user's objects, and records the
    objects that the hook creates or rebuilds."""
    state = await inventory.ownership()
    entry, kept = await inventory.verify_objects(state)
    if purpose is SchemaHook.BEFORE_RUN and "schema" in changed_functions(entry, inventory.workload.config):
        entry = replace(
            entry,
            colliding_tables=entry.colliding_tables | await _colliding_tables_in_source(inventory, state, entry, kept),
        )
    async with _GuardedCall(
        inventory, purpose, replace(state, created=entry), kept, notify, is_retry=is_retry
    ).running() as guard:
        yield guard


async def _colliding_tables_in_source(
    inventory: ObjectInventory, state: Ownership, entry: CreatedObjects, kept: KeptObjects
) -> set[str]:
    """Return the user's existing tables whose names appear in the ``CREATE`` statements of the schema hook. The source
    is inspected because the hook was edited after the load."""
    created = (
        await inventory.table_manager.find_defined_objects(collect_literals(inventory.scenario.schema_steps.values()))
    ).created
    known = {
        *(state.existing_tables[name] for name in state.owned_tables),
        *(each.identity for each in (*entry.objects, *kept)),
    }
    return {each.reference for each in created if each.kind == "table" and each.identity not in known}


async def check_operations(inventory: ObjectInventory, notify: Notify) -> None:
    """Raise ``UsageError`` if an operation would delete rows from a user's table that has the same name as a table in
    the scenario's schema."""
    state, workload = await inventory.ownership(), inventory.workload
    operations = [step for name, step in inventory.scenario.operations.items() if workload.weights[name]]
    guard = inventory.table_manager.create_schema_guard(inventory.rights(SchemaHook.BEFORE_RUN, state, {}, notify))
    if reason := await guard.find_colliding_write(collect_literals(operations), only_removals=True):
        raise UsageError(printable(f"nothing was run, because an operation {reason}{_OVERRIDE_ADVICE}", 600))


def changed_functions(entry: CreatedObjects, config: LoadConfig) -> list[str]:
    """Return which of ``schema`` and ``after_load`` are known to have been edited since the load."""
    now = _checksums(config) if entry.checksums else {}
    return [name for name, then in (entry.checksums or {}).items() if now.get(name, then) != then]


def _checksums(config: LoadConfig) -> dict[str, str]:
    """Return checksums of the ``schema`` and ``after_load`` hooks, to detect later edits. Built-in scenarios get none,
    because an upgrade may change their source."""
    if find_builtin_identity(config.source) is not None:
        return {}
    functions = {"schema": config.scenario.schema_steps, "after_load": config.scenario._after_load_steps}  # noqa: SLF001
    return {name: literals_checksum(steps.values()) for name, steps in functions.items()}


class _GuardedCall:
    """Supervises one call of a ``schema``, ``after_load`` or ``before_run`` hook: protects the user's objects, and
    records the objects that the hook creates."""

    def __init__(
        self,
        inventory: ObjectInventory,
        purpose: SchemaHook,
        before: Ownership,
        kept: KeptObjects,
        notify: Notify,
        *,
        is_retry: bool = False,
    ) -> None:
        self._inventory, self._table_manager, self._ownership_before, self._kept = (
            inventory,
            inventory.table_manager,
            before,
            kept,
        )
        self._entry = entry = before.created
        self._planned: KeptObjects = {}
        self.missing: Sequence[str] = ()
        """The tables in ``tables=`` that the schema function did not create."""
        self._rights = rights = inventory.rights(purpose, before, kept, notify)
        if purpose is SchemaHook.BEFORE_RUN:
            rights.may_remove_user_objects = not inventory.uses_metadata or (
                entry.lacks_object_list and not inventory.names
            )
            rights.rejection_hint = _OVERRIDE_ADVICE
        else:
            rights.save_planned_objects = self._record_planned
            rights.rejection_hint = _DROPDATA_ADVICE if entry.lacks_object_list else ""
        if purpose is SchemaHook.AFTER_LOAD:
            rights.save_ddl_checksums = lambda: inventory.write(self._with_sent_ddl(self._entry))
            if is_retry or inventory.workload.config.is_resumed_load():
                rights.earlier_ddl_checksums = entry.sent_ddl
        self._guard = self._table_manager.create_schema_guard(rights)

    @asynccontextmanager
    async def running(self) -> AsyncIterator[SchemaGuard]:
        """Within the context, reject statements that would harm the user's objects. On exit, record the created
        objects, even after a failure."""
        self._rights.unowned_table_ids = await self._inventory.unowned_table_ids(self._ownership_before)
        await self._store_stable_identities()
        try:
            with use_guard(self._guard):
                yield self._guard
        except BaseException as error:
            await self._record_failure(error)
            raise
        await asyncio.shield(self._record_result(has_failed=False))

    async def check_load_steps(self) -> None:
        """Raise ``UsageError`` if a load step would write to a user's table that has the same name as a table in the
        schema.

        The check is skipped if the metadata does not list the created objects, because the table may then come from an
        earlier load.
        """
        if self._rights.colliding_tables and self._inventory.uses_metadata and not self._entry.lacks_object_list:
            texts = collect_literals(self._inventory.scenario.load_steps)
            if reason := await self._guard.find_colliding_write(texts):
                raise UsageError(printable(f"no records were loaded, because a load step {reason}", 600))

    async def _store_stable_identities(self) -> None:
        """Before a hook runs, store the owned objects' identities in a form that survives a table rebuild.

        The scenario then still owns a rebuilt table if the command is killed before it records the new identity.
        """
        before, lasting = self._ownership_before, self._table_manager.stable_identity
        await self._inventory.kept_store.write(self._kept)
        self._entry = replace(
            before.created,
            tables={
                **before.created.tables,
                **{name: lasting(before.existing_tables[name]) for name in before.owned_tables},
            },
            objects=tuple(each._replace(identity=lasting(each.identity)) for each in before.created.objects),
        )
        if self._rights.hook is not SchemaHook.SCHEMA and before.has_metadata and self._entry != before.stored:
            await self._inventory.write(self._entry)

    async def _record_planned(self, objects: Sequence[DatabaseObject]) -> None:
        self._planned |= dict.fromkeys(objects, KeepReason.INTERRUPTED)
        await self._inventory.kept_store.write(self._planned | self._kept)

    async def _record_failure(self, error: BaseException) -> None:
        """Record the objects that a hook created before it failed. After the ``schema`` hook, retry briefly, because
        the server may be restarting."""
        deadline_s = time.monotonic()
        if isinstance(error, ClusterError) and self._rights.hook is SchemaHook.SCHEMA:
            deadline_s += _SERVER_RESTART_TIMEOUT_S
        while True:
            with suppress(ClusterError):  # the function's own error is more useful
                await asyncio.shield(self._record_result(has_failed=True))
                return
            if time.monotonic() >= deadline_s:
                return
            await asyncio.sleep(_POLL_INTERVAL_S)

    async def _record_result(self, *, has_failed: bool) -> None:
        inventory, purpose = self._inventory, self._rights.hook
        holdings = await self._guard.owned_objects(has_failed=has_failed)
        claimable = await inventory.without_renamed(holdings.tables, self._rights.unowned_table_ids)
        entry = self._with_sent_ddl(replace(self._entry, objects=tuple(holdings.objects)))
        if purpose is SchemaHook.SCHEMA:
            entry = await self._with_created_tables(entry, claimable, has_failed=has_failed)
        else:
            entry = await self._with_altered_tables(entry, claimable)
        if purpose.runs_during_load and not has_failed:
            ran = {name: text for name, text in _checksums(inventory.workload.config).items() if name == purpose.value}
            entry = replace(entry, checksums={**(entry.checksums or {}), **ran})
        if purpose.runs_during_load or entry != self._entry:
            await inventory.write(entry)
        await inventory.kept_store.write(self._updated_kept_objects(holdings))

    async def _with_created_tables(
        self, entry: CreatedObjects, names: Sequence[str], *, has_failed: bool
    ) -> CreatedObjects:
        created = await self._table_manager.take_ownership(names)
        self.missing = [name for name in self._inventory.names if name not in created]
        entry = replace(
            entry, tables={**entry.tables, **created}, colliding_tables=frozenset(self._rights.colliding_tables)
        )
        if not has_failed and not self.missing:
            return replace(entry, stage=SchemaStage.READY, checksums={})
        if has_failed and self.missing and self._guard.may_still_be_running:
            return replace(entry, stage=SchemaStage.BEGUN)
        return entry

    async def _with_altered_tables(self, entry: CreatedObjects, names: Sequence[str]) -> CreatedObjects:
        manager, before = self._table_manager, self._ownership_before
        self._inventory.absent_tables -= (await manager.identities(sorted(self._inventory.absent_tables))).keys() - set(
            names
        )
        owned = entry.tables.keys() - before.unowned_tables
        present = await manager.identities([name for name in names if name in owned])
        same = await manager.verified_tables(entry.tables, present)
        present |= await manager.take_ownership([name for name in present if name not in same])
        # A name that has lost its table gets its exact identity back, which a copy of that table does not match.
        return replace(
            entry,
            tables={**entry.tables, **{name: before.existing_tables[name] for name in before.owned_tables}, **present},
        )

    def _updated_kept_objects(self, holdings: OwnedObjects) -> KeptObjects:
        reasons = {each.reference: reason for each, reason in self._kept.items()}
        kept = {each: reason for each, reason in self._kept.items() if each not in self._rights.replaceable}
        kept |= {each: reasons.get(each.reference, KeepReason.DOUBTFUL) for each in holdings.replaceable}
        kept |= dict.fromkeys(holdings.created_by_before_run, KeepReason.BEFORE_RUN)
        if self._guard.may_still_be_running:
            kept |= self._planned
        return kept

    def _with_sent_ddl(self, entry: CreatedObjects) -> CreatedObjects:
        return entry if entry.sent_ddl is None else replace(entry, sent_ddl=entry.sent_ddl | self._rights.ddl_checksums)
