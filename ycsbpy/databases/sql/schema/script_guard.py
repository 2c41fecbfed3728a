"""Checks that an SQL script cannot destroy the user's data, before any of its statements is sent.

A script must not switch away from the database named in the connection URL. It may drop, truncate or replace only
objects that the benchmark itself has created. ``ownership_tracker.py`` tracks who created each object.
"""

import asyncio
import hashlib
from collections import defaultdict
from itertools import takewhile
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.schema.actions import SqlEffectKind, SqlEffectOnObject, parse_effects_on_objects, unquoted
from ycsbpy.databases.sql.schema.objects import object_key, split_table_name
from ycsbpy.databases.sql.schema.ownership_tracker import (
    ObjectOwnership,
    ObjectReference,
    SchemaObjectCreatorTracker,
    object_references,
)
from ycsbpy.databases.sql.schema.script_analyzer import CREATING_ACTIONS, DESTRUCTIVE_ACTIONS, ScriptAnalyzer
from ycsbpy.databases.sql.schema.source_analysis import parse_string_literals_as_sql
from ycsbpy.databases.sql.statements.scripts import tokenize_sql
from ycsbpy.drivers.scenario_tables import (
    FSTRING_FIELD_PLACEHOLDER,
    DdlHookKind,
    DestructiveStatementGuard,
    ScenarioOwnedObjects,
    ScriptRefusedError,
)
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.sql.schema.objects import SchemaObjectManager, SqlSessionSettings
    from ycsbpy.databases.sql.schema.script_analyzer import AnalyzedStatement
    from ycsbpy.databases.sql.statements.scripts import ScriptStatement
    from ycsbpy.drivers.scenario_tables import DatabaseObject, ScriptDdlPermissions
    from ycsbpy.drivers.sessions import SessionFactory

_DROP_REPLACE_TRUNCATE_ACTIONS = frozenset(
    {SqlEffectKind.DROPS, SqlEffectKind.CREATES_OR_REPLACES, SqlEffectKind.DELETES_ALL_ROWS}
)
"""The actions that destroy an object's entire content."""
_TABLE_CONTAINER_TYPES = frozenset({"database", "schema", "owned"})
"""The keywords after ``DROP`` that can remove tables indirectly, as in ``DROP SCHEMA``."""
_NOT_OWNED_MESSAGE = "which exists and is not proven to be this scenario's"


class DestructiveSqlGuard(DestructiveStatementGuard):
    """Rejects SQL statements in a benchmark's setup or cleanup code that would destroy the user's tables or other
    objects."""

    may_have_unfinished_statements = False
    are_statements_retryable = True
    _session_state: SqlSessionSettings
    _ownership_tracker: SchemaObjectCreatorTracker

    def __init__(self, permissions: ScriptDdlPermissions, objects: SchemaObjectManager) -> None:
        super().__init__(permissions)
        self.send_locks: defaultdict[SessionFactory, asyncio.Lock] = defaultdict(asyncio.Lock)
        """One lock per session factory. It keeps a later ``db.sql`` call from overtaking one that is still being
        validated."""
        self._lock = asyncio.Lock()
        """Protects the ownership records and the metadata, because ``after_load`` may run for several tables at
        once."""
        self._objects = objects
        self._is_mysql = objects.dialect.syntax.is_mysql
        self._single_statement_parser: ScriptAnalyzer | None = None
        """The parser for statements outside scripts, which share a connection and its settings."""
        self._routines: dict[str, Sequence[str]] = {}
        self._owned_before: list[DatabaseObject] = []
        self._failed_creates: list[ObjectReference] = []
        self._skipped_settings: set[str] = set()
        self._has_run_code = False
        qualified = (parts for parts in map(split_table_name, permissions.declared_tables) if len(parts) > 1)
        self._named_databases = {self._fold_case(parts[0].strip('"`')) for parts in qualified}

    # -- before a text is sent

    async def validate(
        self, script_statements: Sequence[ScriptStatement], *, is_script: bool
    ) -> list[AnalyzedStatement]:
        """Validate the statements of one SQL text, and return those to send. Raises ``ScriptRefusedError`` if the text
        is unsafe."""
        async with self._lock:
            return await self._validate_statements_under_lock(script_statements, is_script=is_script)

    async def _validate_statements_under_lock(
        self, script_statements: Sequence[ScriptStatement], *, is_script: bool
    ) -> list[AnalyzedStatement]:
        syntax, hook = self._objects.dialect.syntax, self.permissions.hook_running_the_ddl
        if self._single_statement_parser is None:
            await self._fetch_object_owners()
            self._single_statement_parser = ScriptAnalyzer(syntax, self._session_state, self._routines)
        reader = (
            ScriptAnalyzer(syntax, self._session_state, self._routines) if is_script else self._single_statement_parser
        )
        statements = [
            each for each in map(reader.analyze, script_statements) if not (is_script and each.targets_metadata_table)
        ]
        is_strict = is_script and hook is not DdlHookKind.BEFORE_DROP
        for statement in statements:
            if reason := (is_script and statement.rejection_reason) or self._find_access_outside_database(
                statement, is_strict=is_strict
            ):
                raise _rejection_error(statement, f"{reason}; take that statement out", is_script=is_script)
        object_refs = [reference for each in statements for reference in object_references(each)]
        found = await self._ownership_tracker.fetch_referenced_objects(
            [each for each in object_refs if self._needs_catalog_lookup(each, is_script=is_script)]
        )
        if hook is DdlHookKind.BEFORE_DROP:
            return [each for each in statements if await self._is_teardown_sql_safe_and_needed(each, found)]
        for statement in statements:
            if reason := await self._find_unsafe_partition_move(statement) or await self._find_rename_inside_procedure(
                statement
            ):
                raise _rejection_error(statement, reason + self.permissions.hint_for_rejected_sql, is_script=is_script)
        may_remove_any = hook is DdlHookKind.BEFORE_RUN and not is_script
        await self._record_table_name_clashes(object_refs, found)
        for statement in statements:
            if (
                reason := ""
                if may_remove_any
                else await self._why_statement_is_destructive(statement, found, is_strict=is_strict)
            ):
                reason += "; take that statement out, or drop the object yourself if nobody needs it"
            if reason := reason or await self._find_write_to_user_table(self._written_tables(statement)):
                raise _rejection_error(statement, reason + self.permissions.hint_for_rejected_sql, is_script=is_script)
        if hook is DdlHookKind.BEFORE_RUN:
            await self._warn_about_removed_user_tables(object_refs, found)
        await self._persist_names_before_create(object_refs)
        return [each for each in statements if may_remove_any or not self._skip_if_it_alters_replication(each)]

    async def _warn_about_removed_user_tables(
        self, object_refs: Sequence[ObjectReference], found: Sequence[DatabaseObject]
    ) -> None:
        """Name the tables that ``before_run`` drops or empties, and that the scenario has not created."""
        for reference in object_refs:
            action = reference.action
            if action.object_type != "table" or action.action_kind not in _DROP_REPLACE_TRUNCATE_ACTIONS:
                continue
            for table in self._ownership_tracker.matching_objects(reference, found):
                removal = f"{action.action_kind.value} {table}"
                texts = [] if self._ownership_tracker.is_modifiable_by_scenario(table) else [removal]
                if action.cascades and action.action_kind is SqlEffectKind.DELETES_ALL_ROWS:
                    scope = [table, *await self._ownership_tracker.fetch_objects_with_ownership()]
                    keys = (each.description for each in await self._objects.dependents(scope) if each.is_foreign_key)
                    texts += [f"{removal}, and CASCADE may follow {key}" for key in keys]
                for text in texts:
                    self.permissions.show_message(
                        WarningLine(f"before_run {printable(text, 400)}, which the scenario has not created")
                    )

    async def find_write_to_preexisting_table(self, texts: Sequence[str], *, only_removals: bool = False) -> str:
        if self._single_statement_parser is None:
            await self._fetch_object_owners()
        statements = parse_string_literals_as_sql(texts, self._objects.dialect.syntax, self._session_state)
        writes = [reference for each in statements for reference in self._written_tables(each)]
        if only_removals:
            writes = [each for each in writes if each.action.action_kind in DESTRUCTIVE_ACTIONS]
        if any(each.action.name == FSTRING_FIELD_PLACEHOLDER for each in writes):
            writes += [
                ObjectReference(SqlEffectOnObject(SqlEffectKind.WRITES, "table", text), self._session_state.search_path)
                for text in texts
                if text
            ]
        return await self._find_write_to_user_table(writes)

    async def _fetch_object_owners(self) -> None:
        permissions, objects = self.permissions, self._objects
        self._session_state = await objects.session_state()
        tables = await objects.fetch_tables(permissions.tables_created_by_script)
        self._owned_before = [
            *await objects.objects_that_still_exist(permissions.objects_created_by_script),
            *tables.values(),
        ]
        self._ownership_tracker = SchemaObjectCreatorTracker(
            objects, self._session_state.database, permissions.preexisting_table_ids
        )
        self._ownership_tracker.set_creator(
            await objects.objects_that_still_exist(permissions.objects_script_may_recreate),
            ObjectOwnership.SCENARIO_MAY_RECREATE,
        )
        self._ownership_tracker.set_creator(self._owned_before, ObjectOwnership.SCENARIO)

    def _needs_catalog_lookup(self, reference: ObjectReference, *, is_script: bool) -> bool:
        """Return whether to check if an object exists before sending DDL that names it.

        The check keeps the user's existing objects from being mistaken for new ones. A single plain ``CREATE`` needs no
        check, because it fails if the object exists. It is still checked if the name is ambiguous, or if a resumed load
        may send it twice.
        """
        action = reference.action
        if action.action_kind is SqlEffectKind.WRITES:
            return False
        if is_script or action.action_kind is not SqlEffectKind.CREATES:
            return True
        if action.object_type == "table" and self.permissions.hook_running_the_ddl is DdlHookKind.AFTER_LOAD:
            return True
        return action.object_type == "function" or not action.name or not reference.to_database_object().schema

    def _skip_if_it_alters_replication(self, statement: AnalyzedStatement) -> bool:
        """Return whether to skip a statement because it changes a replication setting.

        For example, after ``SET sql_log_bin=0``, a ``CREATE TABLE`` would not reach the replicas. Later writes to that
        table would then break replication.
        """
        setting = statement.changed_replication_setting
        if not setting or statement.rejection_reason:
            return False
        if setting not in self._skipped_settings:
            self._skipped_settings.add(setting)
            self.permissions.show_message(f"skipped the setting {setting.upper()}, which would disturb replication")
        return True

    async def _find_unsafe_partition_move(self, statement: AnalyzedStatement) -> str:
        """Detect an ``ATTACH`` or ``EXCHANGE PARTITION`` that moves rows from a user's table into a benchmark table.

        Dropping the benchmark table would then destroy the user's rows. Return an error message, or an empty string if
        the statement is safe.
        """
        tables = object_references(statement, (SqlEffectKind.WRITES, SqlEffectKind.ALTERS))
        if (
            self.permissions.may_remove_user_objects
            or statement.first_keyword != "alter"
            or len({each.action for each in tables}) < 2
        ):
            return ""
        found = await self._ownership_tracker.fetch_referenced_objects(tables)
        owners = {
            self._ownership_tracker.creator_of(table): table
            for each in tables
            for table in self._ownership_tracker.matching_objects(each, found)
        }
        if ObjectOwnership.USER in owners and ObjectOwnership.SCENARIO in owners:
            source, target = owners[ObjectOwnership.USER], owners[ObjectOwnership.SCENARIO]
            return f"moves your rows from {source} into {target}, where a drop would delete them; copy the rows instead"
        return ""

    async def _find_rename_inside_procedure(self, statement: AnalyzedStatement) -> str:
        """Return an error message if the statement calls a stored procedure that contains a ``RENAME``; otherwise an
        empty string.

        The procedure could rename a user's table. That table would then look newly created by the benchmark, and be
        dropped during cleanup. Servers that expose internal table ids need no check, because the id reveals a rename.
        """
        permissions, objects = self.permissions, self._objects
        may_claim = permissions.hook_running_the_ddl.is_called_during_data_load or not set(
            permissions.declared_tables
        ) <= set(permissions.tables_created_by_script)
        if (
            statement.first_keyword != "call"
            or permissions.preexisting_table_ids
            or permissions.may_remove_user_objects
            or not may_claim
        ):
            return ""
        names, seen = {unquoted(each) for each in tokenize_sql(statement.source.text, objects.dialect.syntax)}, {""}
        while new_names := names - seen:  # a procedure can call others
            seen |= new_names
            for routine in await objects.find({"function"}, new_names, [self._session_state.database]):
                tokens = tokenize_sql(await objects.routine_body(routine), objects.dialect.syntax)
                if "rename" in map(str.lower, tokens) and routine.name.lower() not in self._routines:
                    return f"calls {routine}, which has a RENAME; ycsbpy needs the privilege PROCESS to follow that"
                names.update(map(unquoted, tokens))
        return ""

    async def _record_table_name_clashes(
        self, object_refs: Sequence[ObjectReference], found: Sequence[DatabaseObject]
    ) -> None:
        """Record, and warn about, the user's existing tables that have the same name as a table that the scenario tries
        to create.

        The scenario may not notice such a collision, because it uses ``IF NOT EXISTS`` or catches the error.
        """
        ownership, refused = self._ownership_tracker, self._failed_creates
        found = [*found, *await ownership.fetch_referenced_objects(refused)]
        for reference in (
            *refused,
            *(each for each in object_refs if each.action.action_kind is SqlEffectKind.MAY_CREATE),
        ):
            if reference.action.object_type != "table":
                continue
            for table in ownership.matching_objects(
                reference._replace(search_path=reference.search_path and reference.search_path[:1]), found
            ):
                if (
                    not ownership.is_modifiable_by_scenario(table)
                    and table.reference not in self.permissions.user_tables_with_name_clash
                ):
                    self.permissions.user_tables_with_name_clash.add(table.reference)
                    self.permissions.show_message(
                        WarningLine(f"{printable(str(table))} exists already, and is not this scenario's")
                    )

    def _written_tables(self, statement: AnalyzedStatement) -> list[ObjectReference]:
        """Return references to the tables whose rows a statement may change."""
        actions = [
            each for each in statement.actions if each.action_kind in (SqlEffectKind.WRITES, *DESTRUCTIVE_ACTIONS)
        ]
        if statement.first_keyword in ("with", "update"):
            tokens = tokenize_sql(statement.source.text, self._objects.dialect.syntax)
            for start, word in enumerate(map(str.lower, tokens)):
                if word in ("insert", "update", "merge"):
                    actions += parse_effects_on_objects(tokens[start:], is_mysql=self._is_mysql)
                if word == "update" and self._is_mysql:  # MySQL can update each table of a join
                    joined = takewhile(lambda token: token.lower() != "set", tokens[start:])
                    actions += [SqlEffectOnObject(SqlEffectKind.WRITES, "table", unquoted(token)) for token in joined]
        return [ObjectReference(action, statement.search_path) for action in actions if action.name]

    async def _find_write_to_user_table(self, writes: Sequence[ObjectReference]) -> str:
        """Return an error message if one of ``writes`` targets a user's table by accident, or else an empty string.

        For example, the scenario sends ``CREATE TABLE IF NOT EXISTS orders``, but the user already has a table
        ``orders``. The scenario's inserts would then go into the user's table.
        """
        if self.permissions.may_remove_user_objects:
            return ""
        references = " ".join(self.permissions.user_tables_with_name_clash).lower()
        writes = [each for each in writes if each.action.name.lower() in references]  # this saves most queries
        for table in await self._ownership_tracker.fetch_referenced_objects(writes):
            if table.reference in self.permissions.user_tables_with_name_clash and any(
                self._ownership_tracker.may_refer_to(each, table) for each in writes
            ):
                return (
                    f"writes to {table}, which existed before the scenario tried to create it; use another name or "
                    "database, or remove the CREATE TABLE if you mean to write to your table"
                )
        return ""

    async def _persist_names_before_create(self, object_refs: Sequence[ObjectReference]) -> None:
        planned = [
            each.to_database_object()
            for each in object_refs
            if each.action.action_kind in (*CREATING_ACTIONS, SqlEffectKind.ASSIGNS_NEW_NAME) and each.action.name
            if (each.action.table or each.action.name) not in self.permissions.declared_tables
            if not self._ownership_tracker.refers_to_preexisting_object(each)
        ]
        if planned and self.permissions.persist_names_before_create is not None:
            await self.permissions.persist_names_before_create(planned)

    def _find_access_outside_database(self, statement: AnalyzedStatement, *, is_strict: bool) -> str:
        """Return an error message if a statement drops the current database or switches to another; otherwise an empty
        string.

        ``is_strict`` also forbids changes in other databases, unless the benchmark declares a table there.
        """
        home = self._fold_case(self._session_state.database)
        for action in statement.actions:
            is_database = action.object_type == ("schema" if self._is_mysql else "database")
            database = self._fold_case(action.name if is_database else action.schema if self._is_mysql else "") or home
            if (
                database == home
                and is_database
                and action.action_kind in (SqlEffectKind.DROPS, SqlEffectKind.CREATES_OR_REPLACES)
            ):
                return f"{action.action_kind.value} the database {action.name}, with all that is in it"
            if database != home and (
                action.action_kind is SqlEffectKind.USES_DATABASE
                or (is_strict and database not in self._named_databases)
            ):
                what = f"the database {database}" if is_database else f"{database}.{action.table or action.name}"
                return (
                    f"{action.action_kind.value} {what}, but the URL names the database {self._session_state.database}"
                )
        return ""

    def _fold_case(self, database: str) -> str:
        return self._objects.dialect.fold_case(database) if self._is_mysql else database

    async def _why_statement_is_destructive(
        self, statement: AnalyzedStatement, found: Sequence[DatabaseObject], *, is_strict: bool
    ) -> str:
        """Check whether a statement may destroy data that the scenario did not create. Return an error message, or an
        empty string.

        ``is_strict`` rejects two more kinds of statement:

        - ``DELETE … WHERE`` on a user's table;
        - ``DROP`` of an object whose creator cannot be determined, such as a role.
        """
        is_trusted = self.permissions.may_remove_user_objects
        if statement.has_destructive_dynamic_sql and not is_trusted:
            return "builds a statement that removes something, and ycsbpy cannot tell what"
        for action in statement.actions:
            if action.action_kind not in DESTRUCTIVE_ACTIONS or (
                action.action_kind is SqlEffectKind.DELETES_SOME_ROWS and not is_strict
            ):
                continue
            if action.object_type not in self._objects.listable_object_types:
                if (
                    (is_strict or action.object_type in _TABLE_CONTAINER_TYPES)
                    and not is_trusted
                    and action.action_kind in _DROP_REPLACE_TRUNCATE_ACTIONS
                ):
                    return (
                        f"{action.action_kind.value} the {action.object_type} {action.name}, "
                        "whose origin ycsbpy cannot tell"
                    )
                continue
            for target in self._ownership_tracker.matching_objects(
                ObjectReference(action, statement.search_path), found
            ):
                is_allowed = self._ownership_tracker.is_modifiable_by_scenario(target) or (
                    is_trusted and target.kind != "schema"
                )
                if not is_allowed and not await self._has_same_routine_body(action, statement, target):
                    return f"{action.action_kind.value} {target}, {_NOT_OWNED_MESSAGE}"
                if not is_trusted and (victim := await self._find_user_object_in_cascade(action, target)):
                    return f"{action.action_kind.value} {target}, and with it {victim}, {_NOT_OWNED_MESSAGE}"
        return ""

    async def _has_same_routine_body(
        self, action: SqlEffectOnObject, statement: AnalyzedStatement, target: DatabaseObject
    ) -> bool:
        """Return whether a ``CREATE OR REPLACE`` statement has the same body as the existing function or procedure, and
        is therefore harmless."""
        if action.action_kind is not SqlEffectKind.CREATES_OR_REPLACES or action.object_type != "function":
            return False
        syntax = self._objects.dialect.syntax
        body, tokens = await self._objects.routine_body(target), tokenize_sql(statement.source.text, syntax)
        if not body:
            return False
        if self._is_mysql:
            code = tokenize_sql(body, syntax)
            return tokens[-len(code) :] == code
        return body in map(unquoted, tokens)

    async def _find_user_object_in_cascade(self, action: SqlEffectOnObject, target: DatabaseObject) -> str:
        """Describe an object that the scenario does not own and that ``CASCADE`` may drop or truncate along with
        ``target``. Return an empty string if there is none."""
        if not action.cascades and not (
            self._is_mysql and target.kind == "schema" and action.action_kind in _DROP_REPLACE_TRUNCATE_ACTIONS
        ):
            return ""
        dependents = await self._objects.dependents(list(await self._ownership_tracker.fetch_objects_with_ownership()))
        return next(
            (
                each.description
                for each in dependents
                if each.is_foreign_key or action.action_kind is not SqlEffectKind.DELETES_ALL_ROWS
            ),
            "",
        )

    async def _is_teardown_sql_safe_and_needed(
        self, statement: AnalyzedStatement, found: Sequence[DatabaseObject]
    ) -> bool:
        """Return true to execute a statement from the scenario script's cleanup code, or false to skip it.

        Two kinds of statement are skipped:

        - a ``DROP`` or ``TRUNCATE`` of objects that the script created, because ycsbpy drops them all together
          afterwards;
        - any statement that would destroy the user's data.
        """
        permissions = self.permissions
        removals = object_references(statement, DESTRUCTIVE_ACTIONS)
        targets = [target for each in removals for target in self._ownership_tracker.matching_objects(each, found)]
        if permissions.may_remove_user_objects:
            return True
        if (
            targets
            and all(map(self._will_be_dropped_by_cleanup, targets))
            and statement.first_keyword in ("drop", "truncate")
        ):
            return False
        mistaken_write = await self._find_write_to_user_table(self._written_tables(statement))
        if permissions.has_table_creation_finished:  # the hook may undo the schema's changes to a user's table
            statement = statement._replace(
                actions=[each for each in statement.actions if each.action_kind in _DROP_REPLACE_TRUNCATE_ACTIONS]
            )
            statement = statement._replace(has_destructive_dynamic_sql=False)
        if (
            reason := await self._why_statement_is_destructive(
                statement, found, is_strict=not permissions.has_table_creation_finished
            )
            or mistaken_write
        ):
            permissions.show_message(f"skipped in before_drop: a statement that {printable(reason, 300)}")
        return not reason

    def _will_be_dropped_by_cleanup(self, found: DatabaseObject) -> bool:
        return any(
            object_key(each) == object_key(found) or each.reference == found.parent for each in self._owned_before
        )

    # -- while its statements are sent

    async def record_statement_before_sending(self, statement: AnalyzedStatement) -> None:
        """Persist a hash of a DDL statement before sending it.

        The server may complete the statement even if ycsbpy is killed. When the load is resumed, the hash shows that an
        "already exists" error from this statement is harmless.
        """
        if self.is_stopping:
            raise asyncio.CancelledError
        self._has_run_code |= statement.runs_procedural_code
        if self.permissions.save_ddl_progress_for_resume is None or statement.first_keyword not in ("create", "alter"):
            return
        tables = [each for each in object_references(statement, CREATING_ACTIONS) if each.action.object_type == "table"]
        if not any(map(self._ownership_tracker.refers_to_preexisting_object, tables)):
            # Or a resumed load would claim the table.
            self.permissions.attempted_statement_hashes.add(_checksum(statement))
            async with self._lock:
                await self.permissions.save_ddl_progress_for_resume()

    def record_success(self, statement: AnalyzedStatement) -> None:
        self._ownership_tracker.record_effects_of_ddl(
            object_references(statement), is_certain=not statement.runs_procedural_code
        )

    def record_failure(self, statement: AnalyzedStatement, *, is_certain: bool, is_script: bool) -> None:
        """Record that a statement has failed, and track any database objects that it may still have created.

        For example, a stored procedure can fail after creating a table, and a ``CREATE`` that timed out
        (``is_certain=False``) may have succeeded.
        """
        if is_certain and not statement.runs_procedural_code:
            self.permissions.attempted_statement_hashes.discard(_checksum(statement))
            self._failed_creates += object_references(statement, CREATING_ACTIONS)
        else:
            looked_up = [
                each for each in object_references(statement) if self._needs_catalog_lookup(each, is_script=is_script)
            ]
            self._ownership_tracker.record_effects_of_ddl(looked_up, is_certain=False)
            self._has_run_code = True
        self.may_have_unfinished_statements |= not is_certain

    def may_have_run_in_interrupted_load(self, statement: AnalyzedStatement) -> bool:
        """Return whether an earlier, interrupted data load may already have executed this DDL statement."""
        return (
            self.permissions.ddl_hashes_of_interrupted_load is None
            or _checksum(statement) in self.permissions.ddl_hashes_of_interrupted_load
        )

    async def was_created_by_interrupted_load(self, statement: AnalyzedStatement) -> bool:
        """Return whether this statement failed with "already exists" only because an interrupted load had run it
        before. A resumed load can ignore such an error."""
        ownership, creations = self._ownership_tracker, object_references(statement, CREATING_ACTIONS)
        found = await ownership.fetch_referenced_objects(creations)
        if self.permissions.ddl_hashes_of_interrupted_load is None:
            # Then at least an index must be on the table that the statement names.
            return all(
                ownership.matching_objects(each, found) for each in creations if each.action.object_type == "index"
            )
        if len(targets := [target for each in creations for target in ownership.matching_objects(each, found)]) == 1:
            # That call may have been killed before recording it.
            ownership.set_creator(targets, ObjectOwnership.JUST_CREATED_BY_SCENARIO)
        return True

    # -- after the function

    async def list_objects_created_by_script(self, *, has_failed: bool) -> ScenarioOwnedObjects:
        if self._single_statement_parser is None:
            return await super().list_objects_created_by_script(has_failed=has_failed)
        named = await self._objects.fetch_tables(self.permissions.declared_tables)
        tables = {
            name: each for name, each in named.items() if self._was_table_created_by_script(each, has_failed=has_failed)
        }
        present = await self._ownership_tracker.fetch_objects_with_ownership()
        parents = {each.reference for each in (*present, *tables.values())}
        named_keys = set(map(object_key, named.values()))
        by_owner: dict[ObjectOwnership, list[DatabaseObject]] = {owner: [] for owner in ObjectOwnership}
        for each, owner in present.items():
            goes_with_parent = each.kind != "table" and each.parent in parents
            if (
                object_key(each) not in named_keys
                and not goes_with_parent
                and not self._is_table_possibly_recreated(each)
            ):
                by_owner[owner].append(each)
        owned, kept, new = (
            by_owner[ObjectOwnership.SCENARIO],
            by_owner[ObjectOwnership.SCENARIO_MAY_RECREATE],
            by_owner[ObjectOwnership.JUST_CREATED_BY_SCENARIO],
        )
        if not self.permissions.hook_running_the_ddl.is_called_during_data_load:
            return ScenarioOwnedObjects(list(tables), owned, kept, created_by_before_run_hook=new)
        if await self._objects.add_ownership_markers(new):
            new = list((await self._objects.refetch(new)).values())
        return ScenarioOwnedObjects(list(tables), [*owned, *new], kept)

    def _was_table_created_by_script(self, table: DatabaseObject, *, has_failed: bool) -> bool:
        """Return whether the scenario script, rather than the user, created this table.

        A table that appeared without a visible ``CREATE`` is assumed to come from one of the script's stored
        procedures, unless:

        - a ``CREATE`` for that name failed, so the table may have existed before;
        - the script altered a user's table, and may have renamed it to this name;
        - the script failed (``has_failed``) before it ran any statement with unknown effects.
        """
        ownership = self._ownership_tracker
        if self._is_table_possibly_recreated(table):
            return False
        if (owner := ownership.creator_of(table)) is not None:
            return owner in (ObjectOwnership.JUST_CREATED_BY_SCENARIO, ObjectOwnership.SCENARIO)
        if ownership.has_altered_user_table or any(
            ownership.may_refer_to(each, table) for each in self._failed_creates
        ):
            return False
        return self._has_run_code or not has_failed

    def _is_table_possibly_recreated(self, found: DatabaseObject) -> bool:
        """Return whether a stored procedure may have replaced a benchmark table with another table of the same name.

        This is a fallback check for servers that hide their internal table ids. It returns false on other servers.
        """
        if not self._has_run_code or found.kind != "table" or self._objects.extract_internal_table_id(found.identity):
            return False
        if self._ownership_tracker.creator_of(found) is ObjectOwnership.JUST_CREATED_BY_SCENARIO:
            return False
        lasting = self._objects.table_id_that_survives_alter
        earlier = (each for each in self._owned_before if object_key(each) == object_key(found))
        return any(lasting(each.identity) != lasting(found.identity) for each in earlier)


def _checksum(statement: AnalyzedStatement) -> str:
    return hashlib.sha256(" ".join(statement.source.text.split()).encode()).hexdigest()[:10]


def _rejection_error(statement: AnalyzedStatement, reason: str, *, is_script: bool) -> ScriptRefusedError:
    subject = (
        f"nothing of the script was sent, because its line {statement.source.line}" if is_script else "a statement"
    )
    return ScriptRefusedError(printable(f"{subject} {reason}", 600))
