"""The interface for inspecting and dropping the tables that a scenario script creates.

A "table" is a collection on MongoDB, and a key prefix on Redis. Each method has a timeout, and raises ``ClusterError``
if the database fails.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import StrEnum, auto
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence

    from ycsbpy.drivers.sessions import SessionFactory

FSTRING_FIELD_PLACEHOLDER = "__computed__"
"""The text that replaces a computed part, such as an f-string field, when SQL strings are extracted from a scenario's
source code."""


class ScriptRefusedError(NotSupportedError):
    """A statement or command was not sent, because it could damage data that the scenario does not own."""


class DatabaseObject(NamedTuple):
    """A schema object such as a table, view, type or trigger.

    Do not rename the fields: they are saved in the database as JSON keys.
    """

    kind: str
    """The object type as written after ``DROP``, in lower case."""
    schema: str
    name: str
    reference: str
    """The object's name as written in a ``DROP`` statement."""
    identity: str
    """A value that distinguishes this object from a later one with the same name."""
    table: str = ""
    """The name of the table or extension that this object belongs to, such as an index's table."""
    parent: str = ""
    """The qualified SQL name of the table or extension that this object belongs to, such as an index's table."""

    def __str__(self) -> str:
        return f"the {self.kind} {self.reference}"


class ObjectsNamedInDdl(NamedTuple):
    """The existing objects whose names appear as targets of a script's ``CREATE`` and ``RENAME`` statements."""

    created: Sequence[DatabaseObject] = ()
    rename_destinations: Sequence[DatabaseObject] = ()
    """The existing objects whose name follows ``TO`` in a rename statement, such as the table ``b`` for ``RENAME TABLE
    a TO b``."""


class ScenarioOwnedObjects(NamedTuple):
    """The tables, views and other database objects that a scenario script's setup code has created."""

    tables: Sequence[str]
    """The names of the tables that the scenario script has created."""
    other_schema_objects: Sequence[DatabaseObject]
    """The views, types and other objects that the load created, apart from those in ``Scenario(tables=…)``."""
    objects_script_may_recreate: Sequence[DatabaseObject]
    """The objects, such as scratch tables, that the scenario script may recreate. ycsbpy's automatic cleanup skips
    them."""
    created_by_before_run_hook: Sequence[DatabaseObject] = ()
    """The database objects that the benchmark's setup code created at the start of this run. ``ycsbpy drop`` keeps
    them, except for views on the tables that it drops."""


class DdlHookKind(StrEnum):
    """The functions of a scenario script that may run DDL. ``SCHEMA`` is the one that creates the tables before a
    load."""

    SCHEMA = auto()
    AFTER_LOAD = auto()
    BEFORE_RUN = auto()
    BEFORE_DROP = auto()

    @property
    def is_called_during_data_load(self) -> bool:
        return self in (DdlHookKind.SCHEMA, DdlHookKind.AFTER_LOAD)


@dataclass(slots=True)
class ScriptDdlPermissions:
    """The information needed to check a scenario script's DDL, mainly which objects it may drop, truncate or
    replace."""

    hook_running_the_ddl: DdlHookKind
    declared_tables: Sequence[str]
    """The names of all tables that the scenario script lists in ``Scenario(tables=…)``."""
    tables_created_by_script: Sequence[str]
    """The names of the tables that the scenario script has created."""
    objects_created_by_script: Sequence[DatabaseObject]
    """The views, functions and other database objects that the scenario script has created in addition to its main
    tables."""
    objects_script_may_recreate: Sequence[DatabaseObject]
    """The objects, such as scratch tables, that the scenario script may recreate. ycsbpy's automatic cleanup skips
    them."""
    show_message: Callable[[str], None]
    preexisting_table_ids: Collection[str] = ()
    """The server's internal ids of the user's tables, read before the scenario script runs its DDL."""
    user_tables_with_name_clash: set[str] = field(default_factory=set)
    """The user's existing tables that have the same name as a table that the scenario tried to create. Writes to them
    are rejected as accidental."""
    may_remove_user_objects: bool = False
    """Whether the scenario script may drop or truncate objects that it did not create. Always false during a data
    load."""
    hint_for_rejected_sql: str = ""
    """Advice to append to the error message when an SQL statement is rejected as unsafe, such as which flag overrides
    the check."""
    has_table_creation_finished: bool = False
    """Whether the ``schema`` hook has completed without an error."""
    ddl_hashes_of_interrupted_load: frozenset[str] | None = frozenset()
    """Checksums of the DDL statements that an interrupted load may already have executed in its ``after_load`` hook.
    When the load is resumed, "already exists" errors from these statements are ignored.

    ``None`` if the interrupted load used a release that did not record checksums.
    """
    attempted_statement_hashes: set[str] = field(default_factory=set)
    """Checksums of the DDL statements, such as ``CREATE INDEX``, that were sent after loading the data. A resumed load
    uses them to recognise statements that have already run."""
    save_ddl_progress_for_resume: Callable[[], Awaitable[None]] | None = None
    """A callback that saves which post-load DDL statements, such as ``CREATE INDEX``, have been sent. If the load is
    interrupted and resumed, their "already exists" errors can then be ignored."""
    persist_names_before_create: Callable[[Sequence[DatabaseObject]], Awaitable[None]] | None = None
    """A callback that saves the names of objects before they are created, so that they can be found even if ycsbpy is
    killed. Set only during a load."""


class DestructiveStatementGuard:
    """The base class for validators that keep a scenario script's DDL from destroying the user's data.

    The SQL subclass checks each statement, and tracks the created objects. Non-SQL databases use this class as a no-op.
    """

    may_have_unfinished_statements = True
    """Whether the server may still be executing a statement that the client has given up on, for example after a
    timeout."""
    is_stopping = False
    """Whether the job was stopped, so that the hook is cancelled at its next SQL statement."""
    are_statements_retryable = False
    """Whether every SQL statement sent so far can safely run a second time.

    True for plain reads and for DDL such as ``CREATE TABLE``. False after an ``INSERT``, for example, because a retry
    would duplicate rows.
    """

    def __init__(self, permissions: ScriptDdlPermissions) -> None:
        self.permissions = permissions

    async def find_write_to_preexisting_table(self, texts: Sequence[str], *, only_removals: bool = False) -> str:
        """Check whether the SQL strings ``texts`` write to a user's table because of a name collision. Return an error
        message, or an empty string.

        For example, ``CREATE TABLE IF NOT EXISTS orders`` does nothing if the user already has that table. The
        benchmark's inserts would then go into the user's table.
        """
        return ""

    async def list_objects_created_by_script(self, *, has_failed: bool) -> ScenarioOwnedObjects:
        """Return the tables and other database objects that the scenario script has created.

        Call this after the script's setup function has ended. Set ``has_failed`` if that function raised an exception.
        """
        return ScenarioOwnedObjects(
            self.permissions.declared_tables,
            self.permissions.objects_created_by_script,
            self.permissions.objects_script_may_recreate,
        )


ACTIVE_DESTRUCTIVE_SQL_GUARD: ContextVar[DestructiveStatementGuard | None] = ContextVar("guard", default=None)
"""The validator that rejects destructive statements while a scenario script's setup or cleanup code runs; otherwise
``None``."""


@dataclass(frozen=True, slots=True)
class CommittedBatchLog:
    """The log of the load batches that an SQL server has committed, from which an interrupted load resumes.

    A batch's log entry is written in the same transaction as its rows, so the log is accurate even after a crash.
    """

    loaded_ranges: Sequence[range]
    """The committed ranges of record numbers, sorted, with adjacent ranges merged."""
    has_partly_committed_batch: bool
    """Whether a batch was only partly committed, because one of its statements committed the transaction early."""
    sql_to_mark_batch_started: Callable[[int], tuple[str, Sequence[object]]]
    sql_to_mark_batch_done: Callable[[range], tuple[str, Sequence[object]]]
    """A function that builds the last statement of a batch's transaction, which logs the batch as loaded.

    It takes the batch's range of record numbers, and returns the SQL and its parameters.
    """
    reload: Callable[[], Awaitable[CommittedBatchLog]]
    merge_adjacent_entries: Callable[[], Awaitable[None]]
    """Shrinks the stored log by merging adjacent record ranges."""

    def unloaded_ranges(self, records: range) -> list[range]:
        """Return the subranges of ``records`` that no committed batch covers."""
        runs, first = [], records.start
        for index in range(bisect_right(self.loaded_ranges, first, key=lambda run: run.stop), len(self.loaded_ranges)):
            if self.loaded_ranges[index].start >= records.stop:
                break
            runs.append(range(first, self.loaded_ranges[index].start))
            first = self.loaded_ranges[index].stop
        return [run for run in (*runs, range(first, records.stop)) if run]


class ScenarioTableManager(ABC):
    """The database-specific interface for finding, inspecting and dropping the tables that a scenario script
    creates."""

    word_for_table: ClassVar[str] = "table"
    """The database's term for a table, such as "collection", for messages."""
    supports_non_table_objects: ClassVar[bool] = False
    """Whether a scenario can own other objects, such as views, in addition to its ``tables=``."""
    keeps_rows_in_key_order: ClassVar[bool] = False
    """Whether rows are stored in key order regardless of the insert order. This is false for PostgreSQL's heap, where
    the insert order affects the plans of range queries."""

    @abstractmethod
    async def fetch_unique_table_ids(self, names: Sequence[str]) -> dict[str, str]:
        """Return a unique id for each existing table, such as its OID. A table that is dropped and recreated gets a new
        id.

        The id is empty if the database provides none. Raises ``UsageError`` for an invalid table name.
        """

    async def tables_with_unchanged_id(self, recorded: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        """Return the tables that have not been dropped and recreated. ``recorded`` has each table's earlier identity,
        such as its OID, and ``present`` the current one."""
        return [name for name, identity in present.items() if recorded.get(name) == identity]

    def table_id_that_survives_alter(self, identity: str) -> str:
        """Return a table identifier that stays the same after ``ALTER`` and ``TRUNCATE``.

        ``identity`` is the table's full, database-specific identifier, which those statements may change.
        ``tables_with_unchanged_id`` must accept the full identifier and the returned one.
        """
        return identity

    async def table_ids(self) -> set[str]:
        """Return the server's internal ids of all tables, if the database exposes them."""
        return set()

    def extract_internal_table_id(self, identity: str) -> str:
        """Return the server's internal id for a table, such as its OID, or an empty string if unknown.

        The id is parsed from ``identity``, a database-specific string that describes the table. It survives a rename,
        but not a copy.
        """
        return ""

    async def database_name(self) -> str:
        """Return the current database's name, or an empty string if databases have no names."""
        return ""

    async def mark_tables_as_created_by_ycsbpy(self, names: Sequence[str]) -> dict[str, str]:
        """Mark the named tables as created by the benchmark, so that ycsbpy may drop them later.

        Return each table's unique id, such as its OID, by table name. If the database creates tables only at the first
        write, an implementation must create them now or predict their ids.
        """
        return await self.fetch_unique_table_ids(names)

    def create_destructive_sql_guard(self, permissions: ScriptDdlPermissions) -> DestructiveStatementGuard:
        return DestructiveStatementGuard(permissions)

    async def objects_that_still_exist(self, recorded: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        return []

    async def find_objects_with_same_names(self, objects: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        """Return the existing objects with the same names as ``objects``, regardless of who created them."""
        return []

    async def dependent_views(
        self, candidates: Sequence[DatabaseObject], names: Sequence[str], objects: Sequence[DatabaseObject]
    ) -> list[DatabaseObject]:
        """Return the views among ``candidates`` that depend on the given tables and objects."""
        return []

    async def find_objects_named_in_ddl(self, texts: Sequence[str]) -> ObjectsNamedInDdl:
        """Return the existing database objects that are named in the ``CREATE`` and ``RENAME`` statements in ``texts``.
        The statements are not executed."""
        return ObjectsNamedInDdl()

    async def metadata_of_all_tables_except(self, table: str, metadata_key: str) -> dict[str, str]:
        """Read ycsbpy's metadata entry ``metadata_key`` for every table except ``table``.

        Return a mapping from table name to value. It is empty if the database does not support this query.
        """
        return {}

    async def tables_shadowed_by_search_path(self, names: Sequence[str], clients: SessionFactory) -> list[str]:
        """Return the table names that resolve to different tables on the clients' connections than on ycsbpy's admin
        connection, for example because ``on_connect`` changes the search path."""
        return []

    @abstractmethod
    async def are_empty(self, names: Sequence[str]) -> bool:
        """Return whether all of these tables are certainly empty or missing."""

    @abstractmethod
    async def drop(
        self,
        names: Sequence[str],
        objects: Sequence[DatabaseObject],
        notify: Callable[[str], None],
        *,
        all_or_nothing: bool,
    ) -> None:
        """Drop the tables in ``names`` and the other ``objects``, reporting progress to ``notify``.

        With ``all_or_nothing``, first check for outside dependents, such as a user's view on one of the tables. If
        there are any, raise ``UsageError`` and drop nothing.

        A schema or extension that is still in use is always skipped, without an error.
        """

    async def drop_if_empty(
        self, names: Sequence[str], objects: Sequence[DatabaseObject], notify: Callable[[str], None]
    ) -> None:
        """Drop tables that were just found empty. If the database can, keep those that have got rows since."""
        await self.drop(names, objects, notify, all_or_nothing=True)

    async def unlisted_partitions(self, names: Sequence[str], objects: Sequence[DatabaseObject]) -> list[str]:
        """Return the other tables that are dropped together with these tables and objects."""
        return []

    @abstractmethod
    async def manual_drop_statement(self, names: Sequence[str]) -> str:
        """Return a statement with which the user can drop these tables manually. It is shown when ycsbpy refuses to
        drop them itself."""

    async def analyze(self, names: Sequence[str], clients: int, notify: Callable[[str], None]) -> None:  # noqa: B027  optional
        """Update the database's statistics after a load, for up to ``clients`` tables at a time."""

    async def create_key_value_table(self, table: str) -> None:  # noqa: B027  optional
        """Create the table that stores the data of a scenario's ``get`` and ``put`` calls.

        Raises ``UsageError`` if the name is taken by a table that is not a key-value table.
        """

    async def has_key_value_table(self, table: str) -> bool:
        """Return whether the key-value table exists and has the expected columns."""
        return False

    async def drop_key_value_table(self, table: str) -> None:  # noqa: B027  optional
        """Drop the table that backs a scenario script's ``get`` and ``put`` calls. Check with ``has_key_value_table``
        first that ``table`` is such a table."""

    async def why_not_durable(self, names: Sequence[str]) -> str:
        """Check that the tables are crash-safe and transactional. Return a description of the problem, such as an
        unlogged table, or an empty string.

        A load cannot safely resume on tables that fail this check, because their rows may not match the saved progress.
        """
        return ""

    async def is_sharded(self) -> bool:
        """Return whether the data are sharded over several servers, each of which can lose writes independently."""
        return False

    @abstractmethod
    async def make_is_idempotent_predicate(self) -> Callable[[Any], bool]:
        """Return a predicate that tests whether a statement or command is idempotent."""

    async def read_committed_batch_log(self, table: str) -> CommittedBatchLog | None:
        """Return the log of committed batches from which a load of ``table`` resumes, or ``None`` if the database keeps
        no such log."""
        return None

    async def clear_committed_batch_log(self, table: str) -> None:  # noqa: B027  optional
        """Delete the record of which batches a load has committed. Called after the loaded tables were dropped."""
