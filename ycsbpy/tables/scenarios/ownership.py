"""Determines which database objects belong to a scenario script, and may therefore be dropped.

A script owns the tables that it lists and has created, and any other objects that its DDL created during the data load.
Everything else belongs to the user. Renaming or moving an object never changes its owner.

``schema.py`` saves a unique id, such as the OID, for each created object. ``drop.py`` deletes an object only if its id
still matches.
"""

from __future__ import annotations

from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.scenario_tables import (
    ACTIVE_DESTRUCTIVE_SQL_GUARD,
    DdlHookKind,
    ScriptDdlPermissions,
    ScriptRefusedError,
)
from ycsbpy.errors import ClusterError, RunError, UsageError, YcsbpyError
from ycsbpy.scenario.step_executor import table_names
from ycsbpy.scenario.table_size import with_detected_table_size
from ycsbpy.tables.metadata.created_objects import CreatedObjects, SchemaCreationState
from ycsbpy.tables.metadata.kept_objects import DoNotDropListStore, ReasonNotToDrop
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, MANIFEST_METADATA_KEY, Manifest
from ycsbpy.tables.scenarios.legacy import correct_legacy_ownership_metadata, infer_created_objects
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.scenario_tables import DestructiveStatementGuard, ScenarioTableManager
    from ycsbpy.scenario.workload import ScenarioWorkload
    from ycsbpy.tables.metadata.kept_objects import ObjectsKeptOnDrop

_RECENT_DDL_METADATA_KEY = "sent"
_MAX_RECENT_DDL_HASHES = 100


@dataclass(frozen=True, slots=True)
class TableOwnership:
    """Classifies the tables that a scenario needs as created by the scenario (owned), created by someone else, or
    missing."""

    created_objects: CreatedObjects
    """The tables and other database objects that the scenario script is known to have created."""
    stored_list_of_created_objects: CreatedObjects | None
    objects_unsafe_to_drop: ObjectsKeptOnDrop
    """The database objects that an old ycsbpy release listed as created by the data load, possibly by mistake. That
    listing is not enough to drop them."""
    has_saved_load_settings: bool
    """Whether a load has saved its settings (the manifest) in the database, which it does only after creating the
    schema."""
    existing_table_ids: Mapping[str, str]
    """Maps the name of each existing scenario table to its identity in the database, such as PostgreSQL's OID."""
    owned_tables: Sequence[str]
    """The existing tables that the scenario is proven to have created."""
    missing_tables: Sequence[str]
    """The tables that the scenario script needs but that do not exist.

    On Redis, where a table is a key prefix, deleting all its keys does not make a table count as missing.
    """

    @property
    def unowned_tables(self) -> list[str]:
        owned_tables = set(self.owned_tables)
        return [name for name in self.existing_table_ids if name not in owned_tables]

    @property
    def has_ownership_metadata(self) -> bool:
        return self.stored_list_of_created_objects is not None

    @property
    def has_legacy_metadata(self) -> bool:
        """Whether a ycsbpy release before 0.7.0 wrote the metadata about who created these tables."""
        return (
            self.stored_list_of_created_objects is not None
            and self.stored_list_of_created_objects.checksums_of_schema_code is None
        )


class ScenarioDbObjectInventory:
    """Tracks which tables and other database objects a scenario has created. It stores their list in the metadata, and
    compares the list with the database."""

    def __init__(
        self,
        driver: DriverBase,
        catalog: Catalog,
        manager: ScenarioTableManager,
        table: str,
        workload: ScenarioWorkload,
        *,
        uses_metadata: bool,
    ) -> None:
        self.catalog, self.table_manager, self.table, self.workload = catalog, manager, table, workload
        self.table_names, self.scenario = workload.tables, workload.scenario
        self._driver, self.uses_metadata = driver, uses_metadata
        self.kept_object_store = DoNotDropListStore(
            catalog, table, self.scenario.name, may_write=uses_metadata and manager.supports_non_table_objects
        )
        self.absent_tables: set[str] = set()
        """The declared tables that did not exist when the run began. Tracked only for a scenario without a load, whose
        run may create them."""
        self._table_ids_before_run: Collection[str] = ()
        self._last_created_objects_json = ""
        """The serialised list of created objects, as this command last read or wrote it."""
        self._written_created_objects: CreatedObjects | None = None
        self._in_memory_created_objects: CreatedObjects | None = None
        """The list of created objects with ``--ignore-manifest``, when it is kept only in memory."""
        self._recent_ddl_hashes = ""
        """The text that ``save_statement_hashes`` has stored beside that list."""

    # -- the list of created objects

    async def read_table_metadata(self) -> dict[str, str]:
        metadata = await self.catalog.notes(self.table)
        self._last_created_objects_json = metadata.get(CREATED_TABLES_METADATA_KEY, self._last_created_objects_json)
        return metadata

    async def read_created_objects(self) -> CreatedObjects | None:
        return CreatedObjects.parse((await self.read_table_metadata()).get(CREATED_TABLES_METADATA_KEY, ""), self.table)

    async def write_created_objects(self, created: CreatedObjects) -> None:
        if self.uses_metadata:
            self._written_created_objects, self._last_created_objects_json = created, created.serialize()
            await self.catalog.write_note(self.table, CREATED_TABLES_METADATA_KEY, self._last_created_objects_json)
            if self._recent_ddl_hashes:
                self._recent_ddl_hashes = ""
                await self.catalog.delete_note(self.table, _RECENT_DDL_METADATA_KEY)
        else:
            self._in_memory_created_objects = created

    async def save_statement_hashes(self, created: CreatedObjects) -> None:
        """Save a list of created objects in which only ``attempted_statement_hashes`` has changed.

        The list grows with the tables, so the latest hashes go into a small entry until the list is next written.
        """
        written, hashes = self._written_created_objects, created.attempted_statement_hashes or frozenset()
        saved = (written and written.attempted_statement_hashes) or frozenset()
        if written is None or not saved <= hashes or len(hashes - saved) > _MAX_RECENT_DDL_HASHES:
            await self.write_created_objects(created)
        elif (text := " ".join(sorted(hashes - saved))) != self._recent_ddl_hashes:
            await self.catalog.write_note(self.table, _RECENT_DDL_METADATA_KEY, text)
            self._recent_ddl_hashes = text

    async def restore_lost_ownership_metadata(self, *, is_resumable: bool) -> None:
        """Save the list of benchmark-created tables again if the database has lost it, as Redis does on a restart.

        ycsbpy drops or reloads only the tables on that list, so without it the benchmark's data could not be cleaned
        up. ``is_resumable`` is for a load that has accounted for the loss; its size is saved even without tables.
        """
        known = self._written_created_objects or CreatedObjects.parse(self._last_created_objects_json, self.table)
        if known is None:
            return
        stored = await self.read_created_objects()
        if stored is not None and (stored.is_schema_ready or not known.is_schema_ready or not is_resumable):
            return
        state = await self._resolve_ownership(known, "")
        if is_resumable and not self.scenario.schema_steps:
            await self.write_created_objects(known)
        elif is_resumable or state.owned_tables:
            await self.write_created_objects(
                replace(state.created_objects, schema_state=SchemaCreationState.NOT_CREATED)
            )

    # -- ownership

    async def classify_tables_by_creator(self) -> TableOwnership:
        metadata, table = await self.read_table_metadata(), self.table
        manifest = Manifest.parse(metadata.get(MANIFEST_METADATA_KEY, ""), table)
        if manifest is not None and not manifest.is_from_scenario:
            advice = "name another with --table"
            if CREATED_TABLES_METADATA_KEY in metadata:
                drop = format_command("ycsbpy", "drop", "--table", table)
                advice = f"drop it first, with {drop} and without the scenario"
            raise UsageError(f"the table {printable(table)} belongs to another workload; {advice}")
        stored = self._in_memory_created_objects or CreatedObjects.parse(
            metadata.get(CREATED_TABLES_METADATA_KEY, ""), table
        )
        self._recent_ddl_hashes = metadata.get(_RECENT_DDL_METADATA_KEY, "")
        if stored is not None and (hashes := stored.attempted_statement_hashes) is not None:
            stored = replace(stored, attempted_statement_hashes=hashes.union(self._recent_ddl_hashes.split()))
        return await self._resolve_ownership(stored, metadata[MANIFEST_METADATA_KEY] if manifest else "")

    async def _resolve_ownership(self, stored: CreatedObjects | None, manifest: str) -> TableOwnership:
        created = stored or CreatedObjects()
        disowned: ObjectsKeptOnDrop = {}
        if stored is None and manifest:
            created = infer_created_objects(manifest, self.scenario)
        elif created.checksums_of_schema_code is None:
            created, disowned = await correct_legacy_ownership_metadata(created, self.table_manager, self.scenario)
        present = await self.table_manager.fetch_unique_table_ids(
            list(dict.fromkeys([*self.table_names, *created.tables_to_create]))
        )
        if self.scenario._tables_function is not None:  # noqa: SLF001  a load with other parameters has other names
            others = await self.table_manager.fetch_unique_table_ids(
                [name for name in created.table_ids_by_name if name not in self.table_names]
            )
            present |= {
                name: others[name]
                for name in await self.table_manager.tables_with_unchanged_id(created.table_ids_by_name, others)
            }
        unnamed = {each.identity for each in created.objects}  # tables= may name them only now
        recorded = {
            **{name: identity for name, identity in present.items() if identity in unnamed},
            **created.table_ids_by_name,
        }
        missing = [name for name in self.table_names if name not in present and recorded.get(name) != ""]
        owned_tables = await self.table_manager.tables_with_unchanged_id(recorded, present)
        return TableOwnership(created, stored, disowned, bool(manifest), present, owned_tables, missing)

    async def reconcile_with_database(self, state: TableOwnership) -> tuple[CreatedObjects, ObjectsKeptOnDrop]:
        """Compare the stored list of the scenario's database objects with the database. Return a pair:

        - the objects that the scenario created and that still exist;
        - the objects that a drop must leave in place, such as an index that someone has since replaced.
        """
        manager = self.table_manager
        if not manager.supports_non_table_objects:
            return state.created_objects, {}
        proven = await manager.objects_that_still_exist(state.created_objects.objects)
        owned = {each.reference for each in proven}
        entries = {
            each: ReasonNotToDrop.REPLACED for each in state.created_objects.objects if each.reference not in owned
        }
        entries |= await self.kept_object_store.read() | state.objects_unsafe_to_drop
        kept: ObjectsKeptOnDrop = {}
        for reason in ReasonNotToDrop:
            objects = [each for each in entries if entries[each] is reason]
            has_identity = reason not in (ReasonNotToDrop.REPLACED, ReasonNotToDrop.INTERRUPTED)
            find = manager.objects_that_still_exist if has_identity else manager.find_objects_with_same_names
            kept |= {each: reason for each in await find(objects) if each not in kept and each not in proven}
        return replace(state.created_objects, objects=tuple(proven)), kept

    def make_ddl_permissions(
        self, hook: DdlHookKind, state: TableOwnership, kept: ObjectsKeptOnDrop, notify: Callable[[str], None]
    ) -> ScriptDdlPermissions:
        replaceable = [each for each, reason in kept.items() if reason.allows_script_to_recreate_object(hook)]
        created = state.created_objects
        rights = ScriptDdlPermissions(
            hook,
            self.table_names,
            state.owned_tables,
            created.objects,
            replaceable,
            notify,
            has_table_creation_finished=created.is_schema_ready,
        )
        if hook is not DdlHookKind.SCHEMA:
            rights.user_tables_with_name_clash = set(created.user_tables_with_name_clash)
        return rights

    async def unowned_table_ids(self, state: TableOwnership) -> set[str]:
        """Return the database's internal ids of all tables that the benchmark did not create. A rename does not change
        these ids."""
        identities = [
            *(state.existing_table_ids[name] for name in state.owned_tables),
            *(each.identity for each in state.created_objects.objects),
        ]
        return await self.table_manager.table_ids() - {
            "",
            *map(self.table_manager.extract_internal_table_id, identities),
        }

    async def exclude_user_owned_tables(self, names: Sequence[str], unowned_table_ids: Collection[str]) -> list[str]:
        """Return ``names`` without the tables whose internal id, such as the OID, is in ``unowned_table_ids``.

        This keeps the benchmark from claiming a user's table that was renamed to one of the benchmark's table names.
        """
        present = await self.table_manager.fetch_unique_table_ids(names) if unowned_table_ids else {}
        return [
            name
            for name in names
            if self.table_manager.extract_internal_table_id(present.get(name, "")) not in unowned_table_ids
        ]

    # -- for a run without a load, such as that of a cache

    async def remember_absent_tables(self) -> None:
        if self.uses_metadata and self.table_names:
            state = await self.classify_tables_by_creator()
            if absent := set(self.table_names) - state.existing_table_ids.keys():
                self._table_ids_before_run = await self.unowned_table_ids(state)
                self.absent_tables = absent

    async def register_tables_created_by_run(self) -> None:
        """Add the tables that this run has created to the saved list of benchmark tables, so that ``ycsbpy drop`` may
        delete them."""
        names = list(await self.table_manager.fetch_unique_table_ids(sorted(self.absent_tables)))
        if appeared := await self.table_manager.mark_tables_as_created_by_ycsbpy(
            await self.exclude_user_owned_tables(names, self._table_ids_before_run)
        ):
            created = (await self.classify_tables_by_creator()).created_objects
            await self.write_created_objects(
                replace(
                    created,
                    table_ids_by_name={**created.table_ids_by_name, **appeared},
                    schema_state=SchemaCreationState.READY,
                )
            )

    # -- messages

    async def explain_tables_created_by_others(self, state: TableOwnership) -> str:
        """Return a message that explains why some existing tables are not recognised as created by this benchmark."""
        names = self.format_table_names(state.unowned_tables)
        if state.created_objects.schema_state is SchemaCreationState.IN_PROGRESS:
            return f"a load has ended during its schema, and it is not known whether it has created {names}"
        if other := await self._name_of_dataset_owning_tables(state):
            return f"a load or a sweep with {format_command('--table', other)} has created {names}"
        reason = f"according to the metadata, this scenario's load has not created {names}"
        if state.created_objects.table_ids_by_name.keys() & state.unowned_tables:
            return f"{reason} (a copy, a restore or a rebuild counts as another one)"
        if (
            state.stored_list_of_created_objects is not None
            and state.stored_list_of_created_objects.table_ids_by_name.keys() & state.unowned_tables
        ):
            return f"before_run may have renamed a table of yours to {names}"
        return reason

    async def ownership_error(self, state: TableOwnership, consequence: str) -> UsageError:
        """Build the error for tables that have the scenario's table names but were created by someone else. The message
        explains how to delete them."""
        _, kept = await self.reconcile_with_database(state)
        if interrupted := [str(each) for each, reason in kept.items() if reason is ReasonNotToDrop.INTERRUPTED]:
            consequence += f"; an interrupted load may also have left {printable(', '.join(interrupted), 4000)}"
        if other := await self._name_of_dataset_owning_tables(state):
            way = f"delete them with ycsbpy drop, the scenario of that load, and {format_command('--table', other)}"
        else:
            names = [*state.existing_table_ids, *await self._tables_of_a_larger_load()]
            way = (
                "delete them with: "
                f"{printable(await self.table_manager.manual_drop_statement(list(dict.fromkeys(names))), 1 << 20)}"
            )
        return UsageError(
            f"{await self.explain_tables_created_by_others(state)}, {consequence}; if nobody needs the data, {way}"
        )

    async def _tables_of_a_larger_load(self) -> list[str]:
        """Return the existing tables that the scenario has at its last loaded size, or at the size that it finds."""
        if self.scenario._tables_function is None:  # noqa: SLF001  ours
            return []
        names = list((await self.read_created_objects() or CreatedObjects()).table_ids_by_name)
        with suppress(YcsbpyError):
            names += table_names(self.scenario, await with_detected_table_size(self.workload.config, self._driver))
        return list(await self.table_manager.fetch_unique_table_ids(names))

    async def _name_of_dataset_owning_tables(self, state: TableOwnership) -> str:
        """Find another ``ycsbpy load`` that has created tables with the names that this benchmark needs.

        Return the name under which that load stored its metadata (its ``--table``), or an empty string if no single
        load created all the tables.
        """
        foreign = {name: state.existing_table_ids[name] for name in state.unowned_tables}
        with suppress(ClusterError, UsageError):  # the user may lack permission to read the metadata
            for other, text in (
                await self.table_manager.metadata_of_all_tables_except(self.table, CREATED_TABLES_METADATA_KEY)
            ).items():
                created = CreatedObjects.parse(text, other)
                if created is not None and len(
                    await self.table_manager.tables_with_unchanged_id(created.table_ids_by_name, foreign)
                ) == len(foreign):
                    return other
        return ""

    def format_table_names(self, names: Sequence[str]) -> str:
        return printable(format_object_names(self.table_manager.word_for_table, names), 400)


def format_object_names(kind: str, names: Sequence[str]) -> str:
    """Format object names for a message, such as ``the indexes a, b``."""
    if len(names) > 1 and not kind.endswith("s"):
        kind = f"{kind}s".replace("xs", "xes").replace("cys", "cies")
    return f"the {kind} {', '.join(printable(name, 300) for name in names)}"


@contextmanager
def use_schema_guard(guard: DestructiveStatementGuard) -> Iterator[None]:
    """Within the context, validate the scenario script's SQL with ``guard``. A statement that would destroy the user's
    data raises ``UsageError``."""
    token = ACTIVE_DESTRUCTIVE_SQL_GUARD.set(guard)
    try:
        yield
    except RunError as error:
        if isinstance(error.__cause__, ScriptRefusedError):
            raise UsageError(str(error)) from None
        raise
    finally:
        ACTIVE_DESTRUCTIVE_SQL_GUARD.reset(token)
