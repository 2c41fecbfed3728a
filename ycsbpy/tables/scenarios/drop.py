"""Drops the tables and other database objects that a scenario script has created, and reports what is deleted and what
stays.

A table that has rows is dropped only by ``ycsbpy drop``, by ``dropdata=true``, or by the parameter sweep that loaded
it. ``_delete_owned_objects`` enforces this rule.
"""

import textwrap
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import DdlHookKind
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.scenario.before_drop import drop_with_hooks
from ycsbpy.tables.metadata.created_objects import CreatedObjects, SchemaCreationState
from ycsbpy.tables.metadata.kept_objects import ReasonNotToDrop
from ycsbpy.tables.scenarios.legacy import guess_objects_made_by_legacy_release
from ycsbpy.tables.scenarios.ownership import format_object_names, use_schema_guard

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.scenario_tables import DatabaseObject
    from ycsbpy.tables.metadata.kept_objects import ObjectsKeptOnDrop
    from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory, TableOwnership

_TEXT_WRAPPER = textwrap.TextWrapper(79, "  ", "    ", break_long_words=False, break_on_hyphens=False)


class ScenarioTableDropper:
    def __init__(self, inventory: ScenarioDbObjectInventory, driver: DriverBase, *, has_keys: bool) -> None:
        """Prepare to drop the database objects listed in ``inventory``. Set ``has_keys`` to drop the benchmark's
        key-value table too."""
        self._inventory, self._table_manager, self._driver, self._has_keys = (
            inventory,
            inventory.table_manager,
            driver,
            has_keys,
        )
        self._has_before_drop = bool(inventory.scenario._drop_steps)  # noqa: SLF001  hidden from users
        self._remaining_objects = CreatedObjects()
        """The owned objects that the drop has not deleted."""
        self._removed_by_before_drop: Collection[str | DatabaseObject] = ()
        """The owned tables and objects that ``before_drop`` has renamed or removed."""

    async def confirmation_prompt(self) -> str:
        """Return a prompt that lists what would be deleted and kept. Raises ``UsageError`` if the drop is not
        allowed."""
        ownership, kept = await self._plan_drop(await self._require_ownership())
        doomed = self._format_names_by_object_type(
            [*await self._tables_backing_key_value_api(), *ownership.owned_tables], ownership.created_objects.objects
        )
        if partitions := await self._table_manager.unlisted_partitions(
            ownership.owned_tables, ownership.created_objects.objects
        ):
            doomed.append(format_object_names("partition", partitions))
        if self._should_call_cleanup_hook(ownership):
            doomed.append("whatever before_drop removes")
        location = f"{self._driver.name} at {self._driver.describe().get('address', 'its server')}"
        if database := await self._table_manager.database_name():
            location = f"the database {printable(database)} of {location}"
        lines = [
            f"From {location}, this deletes:",
            *map(_TEXT_WRAPPER.fill, doomed or ["only the scenario's metadata"]),
        ]
        if staying := await self._describe_retained_objects(ownership, kept):
            lines += ["It keeps:", *map(_TEXT_WRAPPER.fill, staying)]
        return "\n".join([*lines, "Delete?"])

    async def drop(self, selection: Selection) -> Sequence[str]:
        """Drop the database objects that the scenario script has created, and return messages for the user. The user's
        own objects are never dropped, whatever the command-line flags."""
        recorded = await self._require_ownership()
        ownership, kept = await self._plan_drop(recorded)
        not_found = await self._describe_missing_objects(recorded, [*ownership.created_objects.objects, *kept])
        partitions = await self._table_manager.unlisted_partitions(
            ownership.owned_tables, ownership.created_objects.objects
        )
        try:
            self._remaining_objects, kept = await self._delete_owned_objects(
                ownership, kept, selection.say, is_requested=True
            )
        except ClusterError as error:
            if not (gone := await self._names_of_dropped_objects(ownership)):
                raise
            selection.dropped_whole()
            raise ClusterError(f"{error}; gone already: {printable(', '.join(gone), 1000)}") from error
        if key_table := await self._tables_backing_key_value_api():
            await self._table_manager.drop_key_value_table(self._inventory.table)
        shared, taken = self._remaining_objects.objects, self._removed_by_before_drop
        dropped = self._format_names_by_object_type(
            [name for name in (*key_table, *ownership.owned_tables) if name not in taken],
            [each for each in ownership.created_objects.objects if each not in shared and each not in taken],
        )
        detached = await self._table_manager.fetch_unique_table_ids(partitions)  # by before_drop
        if partitions := [name for name in partitions if name not in detached]:
            dropped.append(format_object_names("partition", partitions))
        lines = [f"dropped {'; '.join(dropped)}" if dropped else "the scenario has no data of its own to drop"]
        renamed = self._format_names_by_object_type(
            [name for name in ownership.owned_tables if name in taken],
            [each for each in ownership.created_objects.objects if each in taken],
        )
        lines += [f"before_drop has renamed or removed {text}" for text in renamed]
        lines += [f"kept {text}" for text in await self._describe_retained_objects(ownership, kept)]
        lines += [f"kept {text}, which others use" for text in self._format_names_by_object_type([], shared)]
        return lines + [f"did not find {text}, which somebody has dropped or renamed" for text in not_found]

    async def save_list_of_undropped_objects(self) -> None:
        """Save the list of objects that could not be dropped, such as an extension still in use, so that a later drop
        can retry.

        The list is stored in the table's metadata, so do not clear the metadata afterwards.
        """
        if self._remaining_objects != CreatedObjects():
            await self._inventory.write_created_objects(self._remaining_objects)

    async def drop_empty_tables(
        self, ownership: TableOwnership, notify: Callable[[str], None]
    ) -> tuple[CreatedObjects, ObjectsKeptOnDrop]:
        """Drop the empty tables of an earlier load, so that the schema can be created again. Raises ``UsageError`` if a
        table has rows.

        Return the database objects that were not dropped, as a pair:

        - those that the benchmark created, such as an extension that is still in use;
        - those that may be the user's.
        """
        ownership, kept = await self._plan_drop(ownership)
        if ownership.created_objects.is_incomplete_legacy_list:
            # Only a drop that the user has asked for lets the schema replace such a table.
            kept |= {
                each: ReasonNotToDrop.DOUBTFUL
                for each in kept
                if each.kind == "table" and kept[each] is ReasonNotToDrop.UNLISTED
            }
        return await self._delete_owned_objects(ownership, kept, notify, is_requested=False)

    async def check_tables_empty(self, ownership: TableOwnership) -> None:
        """Raise ``UsageError`` if any table left by an earlier load still has rows."""
        await self._raise_if_tables_have_rows(*await self._plan_drop(ownership))

    async def _raise_if_tables_have_rows(self, ownership: TableOwnership, kept: ObjectsKeptOnDrop) -> None:
        objects = list(ownership.created_objects.objects)
        if self._should_call_cleanup_hook(ownership):
            objects += [
                each
                for each, reason in kept.items()
                if reason.allows_script_to_recreate_object(DdlHookKind.BEFORE_DROP)
            ]
        names = [
            *ownership.owned_tables,
            *(each.reference for each in objects if each.kind in ("table", "materialized view")),
        ]
        if names and not await self._table_manager.are_empty(names):
            raise UsageError(
                f"this load would delete the rows of an earlier load in {self._inventory.format_table_names(names)}; "
                "-p dropdata=true allows that, and a copy with other tables needs another name in Scenario(…)"
            )

    async def _require_ownership(self) -> TableOwnership:
        ownership = await self._inventory.classify_tables_by_creator()
        if ownership.unowned_tables:
            raise await self._inventory.ownership_error(ownership, "so nothing is dropped")
        return ownership

    async def _plan_drop(self, ownership: TableOwnership) -> tuple[TableOwnership, ObjectsKeptOnDrop]:
        """Decide which database objects to drop. Return a pair:

        - a copy of ``ownership`` that lists the objects to drop;
        - the objects to leave in place, each with the reason.
        """
        created, kept = await self._inventory.reconcile_with_database(ownership)
        if created.is_incomplete_legacy_list and (created.is_schema_ready or ownership.owned_tables):
            kept = await guess_objects_made_by_legacy_release(self._table_manager, self._inventory.scenario) | kept
        of_before_run = [each for each in kept if kept[each] is ReasonNotToDrop.BEFORE_RUN]
        views = await self._table_manager.dependent_views(of_before_run, ownership.owned_tables, created.objects)
        # Like an index, such a view has no data of its own.
        created = replace(created, objects=(*created.objects, *views))
        tables = (
            (await self._table_manager.fetch_unique_table_ids(list(created.table_ids_by_name))).values() if kept else ()
        )
        kept = {
            each: reason for each, reason in kept.items() if each.identity not in tables and each not in created.objects
        }
        return replace(ownership, created_objects=created), kept

    async def _delete_owned_objects(
        self, ownership: TableOwnership, kept: ObjectsKeptOnDrop, notify: Callable[[str], None], *, is_requested: bool
    ) -> tuple[CreatedObjects, ObjectsKeptOnDrop]:
        inventory, manager = self._inventory, self._table_manager
        if not is_requested:
            await self._raise_if_tables_have_rows(ownership, kept)
            if ownership.owned_tables:
                notify(f"replacing {inventory.format_table_names(ownership.owned_tables)}, which had no rows")
            await inventory.write_created_objects(
                replace(
                    ownership.stored_list_of_created_objects or ownership.created_objects,
                    schema_state=SchemaCreationState.NOT_CREATED,
                )
            )
        if self._should_call_cleanup_hook(ownership):
            rights = inventory.make_ddl_permissions(DdlHookKind.BEFORE_DROP, ownership, kept, notify)
            rights.may_remove_user_objects = not self._can_block_unsafe_cleanup_sql(ownership)
            with use_schema_guard(manager.create_destructive_sql_guard(rights)):
                drop_proven = partial(
                    self._drop_remaining_scenario_objects, ownership, notify, is_requested=is_requested
                )
                await drop_with_hooks(inventory.scenario, inventory.workload.config, self._driver, drop_proven, notify)
        else:
            drop = partial(manager.drop, all_or_nothing=True) if is_requested else manager.drop_if_empty
            await drop(ownership.owned_tables, ownership.created_objects.objects, notify)
        await manager.clear_committed_batch_log(inventory.table)
        existing = {each.reference for each in await manager.find_objects_with_same_names(list(kept))}
        kept = {each: reason for each, reason in kept.items() if each.reference in existing}
        await inventory.kept_object_store.write(kept)
        tables = {
            name: ownership.created_objects.table_ids_by_name[name] for name in await self._undeclared_tables(ownership)
        }
        return CreatedObjects(
            tables, tuple(await manager.objects_that_still_exist(ownership.created_objects.objects))
        ), kept

    async def _drop_remaining_scenario_objects(
        self, ownership: TableOwnership, notify: Callable[[str], None], *, is_requested: bool
    ) -> None:
        """Drop the benchmark's tables and other objects that remain after the user's cleanup function (``before_drop``)
        has run. Tables that the function renamed or replaced are left alone."""
        manager, lasting = self._table_manager, self._table_manager.table_id_that_survives_alter
        present = await manager.fetch_unique_table_ids(ownership.owned_tables)
        tables = [name for name in present if lasting(present[name]) == lasting(ownership.existing_table_ids[name])]
        objects = await manager.objects_that_still_exist(ownership.created_objects.objects)
        if self._can_block_unsafe_cleanup_sql(ownership):
            references = {each.reference for each in objects}
            gone = (each for each in ownership.created_objects.objects if each.reference not in references)
            self._removed_by_before_drop = [*set(ownership.owned_tables).difference(tables), *gone]
        if is_requested or not self._can_block_unsafe_cleanup_sql(ownership):
            await manager.drop(tables, objects, notify, all_or_nothing=self._can_block_unsafe_cleanup_sql(ownership))
        else:
            await manager.drop_if_empty(tables, objects, notify)

    def _can_block_unsafe_cleanup_sql(self, ownership: TableOwnership) -> bool:
        """Return whether ycsbpy can stop a scenario script's cleanup code from dropping the user's objects. It can if
        it has recorded every object that the script created."""
        return (
            self._table_manager.supports_non_table_objects
            and self._inventory.workload.needs_load
            and not ownership.created_objects.is_incomplete_legacy_list
        )

    def _should_call_cleanup_hook(self, ownership: TableOwnership) -> bool:
        """Return whether the scenario script has a cleanup function that is safe to call.

        If the script failed to create its tables, a ``DROP TABLE`` in the cleanup could hit a user's table of the same
        name. So one of these must hold:

        - the schema was created successfully;
        - ycsbpy can check the function's statements, and block harmful ones;
        - the script has neither a data load nor declared tables.
        """
        if not self._has_before_drop:
            return False
        leaves_no_metadata = not (self._inventory.table_names or self._inventory.workload.needs_load)
        return (
            ownership.created_objects.is_schema_ready
            or leaves_no_metadata
            or (ownership.has_ownership_metadata and self._can_block_unsafe_cleanup_sql(ownership))
        )

    async def _tables_backing_key_value_api(self) -> list[str]:
        table = self._inventory.table
        return [table] if self._has_keys and await self._table_manager.has_key_value_table(table) else []

    async def _undeclared_tables(self, ownership: TableOwnership) -> dict[str, str]:
        """Return the tables that a load created but the scenario no longer declares, each with its current identity
        (such as an OID)."""
        return await self._table_manager.fetch_unique_table_ids(
            [name for name in ownership.created_objects.table_ids_by_name if name not in ownership.existing_table_ids]
        )

    # -- messages

    async def _describe_retained_objects(self, ownership: TableOwnership, kept: ObjectsKeptOnDrop) -> list[str]:
        """Return messages that name the database objects which are not dropped, each with the reason.

        For brevity, indexes and triggers are omitted if their table is itself reported as dropped or kept.
        """
        unnamed = await self._undeclared_tables(ownership)
        proven = await self._table_manager.tables_with_unchanged_id(
            ownership.created_objects.table_ids_by_name, unnamed
        )
        texts = [
            f"{text}, which tables= does not name any more" for text in self._format_names_by_object_type(proven, [])
        ]
        parents = {*ownership.owned_tables, *(each.name for each in (*ownership.created_objects.objects, *kept))}
        for reason in ReasonNotToDrop:
            tables = [name for name in unnamed if name not in proven and reason is ReasonNotToDrop.REPLACED]
            objects = [each for each in kept if kept[each] is reason and not (each.table and each.table in parents)]
            texts += [f"{text}, {reason.value}" for text in self._format_names_by_object_type(tables, objects)]
        return texts

    async def _describe_missing_objects(
        self, ownership: TableOwnership, existing: Iterable[DatabaseObject]
    ) -> list[str]:
        """Return descriptions of the objects that the load created but that no longer exist.

        Redis key prefixes, which serve as tables, are never listed, because a missing prefix looks like an empty one.
        """
        present = {
            *ownership.existing_table_ids,
            *await self._undeclared_tables(ownership),
            *(each.reference for each in existing),
        }
        tables = [
            name
            for name, identity in ownership.created_objects.table_ids_by_name.items()
            if identity and name not in present
        ]
        return self._format_names_by_object_type(
            tables, [each for each in ownership.created_objects.objects if each.reference not in present]
        )

    async def _names_of_dropped_objects(self, ownership: TableOwnership) -> list[str]:
        """Return the names of the objects that a drop had already deleted when it failed. The list is incomplete if the
        database is unreachable."""
        gone = []
        with suppress(ClusterError):
            present, left = (
                await self._table_manager.fetch_unique_table_ids(ownership.owned_tables),
                await self._table_manager.objects_that_still_exist(ownership.created_objects.objects),
            )
            gone += [name for name in ownership.owned_tables if name not in present]
            gone += [each.name for each in ownership.created_objects.objects if each not in left]
        if self._should_call_cleanup_hook(ownership) and not self._can_block_unsafe_cleanup_sql(ownership):
            gone.append("what before_drop removes")
        return gone

    def _format_names_by_object_type(self, tables: Sequence[str], objects: Iterable[DatabaseObject]) -> list[str]:
        names = {self._table_manager.word_for_table: list(tables)}
        for each in sorted(objects):
            names.setdefault(each.kind, []).append(each.reference.replace("`", ""))
        return [format_object_names(kind, names[kind]) for kind in names if names[kind]]
