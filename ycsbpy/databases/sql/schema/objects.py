"""Finds and drops the objects of an SQL database, such as tables, views, types, functions, sequences and triggers.

Each method queries all its objects at once, because a scenario may have hundreds.
"""

import re
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.dialect import LOCK_TIMEOUT_ERRORS, NO_TABLE_ERROR
from ycsbpy.databases.sql.schema.actions import normalize_object_type
from ycsbpy.errors import UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence

    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection
    from ycsbpy.databases.sql.schema.actions import SqlEffectOnObject
    from ycsbpy.drivers.scenario_tables import DatabaseObject

OBJECT_KINDS_KEPT_IF_IN_USE = ("extension", "schema", "placement policy")
"""The object kinds that other applications may have started to use. A drop skips such an object if it is in use."""
_IDENTIFIER_PATTERN = r'[^\W0-9][\w$]*|"[^"\0]+"|`[^`\0]+`'
_QUALIFIED_NAME_PATTERN = re.compile(rf"(?:(?P<schema>{_IDENTIFIER_PATTERN})\.)?(?P<table>{_IDENTIFIER_PATTERN})")
_DROP_ORDER = ("trigger", "index", "view", "materialized view", "table")
"""The order in which to drop database objects, so that dependent objects usually go first. Unlisted kinds come last."""


class SqlSessionSettings(NamedTuple):
    """The session defaults that affect how the server interprets a statement."""

    database: str
    search_path: tuple[str, ...]
    """The schema search path for unqualified names."""
    quotes_with_nondefault_escaping: str
    """The quote characters (``'``, ``"``) for which a session setting, such as MySQL's ``NO_BACKSLASH_ESCAPES``, has
    changed backslash escaping."""


class DependentObject(NamedTuple):
    """An object that depends on one of the objects to be dropped."""

    description: str
    is_foreign_key: bool


class SchemaObjectManager(ABC):
    """Lists and drops tables, views, functions and other schema objects. Each SQL dialect has a subclass that queries
    its system catalog."""

    listable_object_types: frozenset[str]
    """The types of object that ``find`` can list, such as ``table`` and ``function``. A type is removed when the server
    rejects its catalog query."""

    def __init__(self, dialect: Dialect, catalog: SqlTableAdmin) -> None:
        self.dialect, self._catalog = dialect, catalog

    @abstractmethod
    async def session_state(self) -> SqlSessionSettings: ...

    @abstractmethod
    async def fetch_tables(self, names: Sequence[str]) -> dict[str, DatabaseObject]:
        """Return the existing tables among ``names``. Raises ``UsageError`` for an invalid table name."""

    @abstractmethod
    async def find(
        self, object_types: Collection[str], names: Collection[str], schemas: Collection[str]
    ) -> list[DatabaseObject]:
        """Fetch objects from the system catalog by type, name and schema. An empty name matches all names. The result
        may include other objects too, so callers must filter it."""

    async def find_by_names(self, objects: Collection[DatabaseObject], database: str = "") -> list[DatabaseObject]:
        """Look up ``objects`` in the system catalog by type and name. ``database`` is the default schema.

        One broad query covers all the names, so the caller must filter out extra matches.
        """
        if not objects:
            return []
        object_types, names = {normalize_object_type(each.kind) for each in objects}, {each.name for each in objects}
        schemas = {each.name if each.kind == "schema" else each.schema or database or each.name for each in objects}
        return list(dict.fromkeys(await self.find(object_types, names, schemas)))

    def is_same_name(self, object_type: str, first: str, second: str) -> bool:
        return first == second

    def statement_may_target_object(
        self, action: SqlEffectOnObject, found: DatabaseObject, path: Sequence[str] | None = None
    ) -> bool:
        """Return whether the object name in a statement (``action``) may refer to the existing object ``found``.
        ``path`` is the schema search path, if known."""
        is_same = self.is_same_name
        if action.name and not is_same(action.object_type, action.name, found.name):
            return False
        if normalize_object_type(found.kind) != action.object_type or (
            action.table and not is_same("table", action.table, found.table)
        ):
            return False
        if action.schema and found.schema:
            return is_same("schema", action.schema, found.schema)
        if not found.schema or path is None or not (action.name or action.table):
            return True
        return any(is_same("schema", schema, found.schema) for schema in path)

    @abstractmethod
    async def table_ids(self) -> set[str]:
        """Return the server's internal ids of all tables, if it exposes them."""

    @abstractmethod
    def extract_internal_table_id(self, identity: str) -> str:
        """Extract the server's internal table id, such as an OID, from a ``DatabaseObject.identity``. Return an empty
        string if there is none."""

    def table_id_that_survives_alter(self, identity: str) -> str:
        """Return the part of a table's unique id string that stays the same after ``ALTER`` or ``TRUNCATE``."""
        return identity

    @abstractmethod
    async def routine_body(self, routine: DatabaseObject) -> str:
        """Return the source code of a function or procedure; empty if the server hides it."""

    async def refetch(self, objects: Collection[DatabaseObject]) -> dict[tuple[str, str], DatabaseObject]:
        """Look up ``objects`` again by name in the system catalog. Return those that exist now, keyed by kind and
        qualified name."""
        found = await self.find_by_names(objects)
        keys = set(map(object_key, objects))
        return {object_key(each): each for each in found if object_key(each) in keys}

    async def objects_with_unchanged_id(self, recorded: Mapping[Any, str], present: Mapping[Any, str]) -> list[Any]:
        """Return the keys of the objects that have not been dropped and recreated. ``recorded`` has each object's
        earlier identity, such as its OID, and ``present`` the current one."""
        return [key for key, identity in present.items() if recorded.get(key) == identity]

    async def objects_that_still_exist(self, recorded: Collection[DatabaseObject]) -> list[DatabaseObject]:
        """Return those of the given database objects that still exist, and were not dropped and recreated."""
        present = await self.refetch(recorded)
        then = {object_key(each): each.identity for each in recorded}
        same = set(await self.objects_with_unchanged_id(then, {key: each.identity for key, each in present.items()}))
        return [present[key] for key in then if key in same]

    async def add_ownership_markers(self, objects: Iterable[DatabaseObject]) -> bool:
        """Tag new objects as created by ycsbpy, on databases without permanent object ids. Return whether any object
        was changed."""
        return False

    @abstractmethod
    async def dependents(self, objects: Sequence[DatabaseObject]) -> list[DependentObject]:
        """Return the other objects that block dropping ``objects``, as far as the user's privileges reveal them."""

    @abstractmethod
    async def drop(self, objects: Sequence[DatabaseObject], *, all_or_nothing: bool, only_if_empty: bool) -> None:
        """Drop the objects in dependency order, without CASCADE. Raises ``ClusterError`` on failure.

        An extension, schema or placement policy that is still in use is skipped. With ``all_or_nothing``, the drop is
        atomic if the server supports that. With ``only_if_empty``, a table with rows raises ``UsageError``.
        """

    async def _lock_empty_tables(self, connection: SqlConnection, tables: Sequence[str], lock_sql: str) -> None:
        """Lock tables for a drop, and raise ``UsageError`` if one has rows. The caller must release the locks."""
        try:
            await connection.execute_unprepared(lock_sql)
        except Exception as error:
            rejection = self.dialect.classify_error(error)
            if rejection is None or rejection.error in LOCK_TIMEOUT_ERRORS:
                raise
            # The server or the account cannot lock tables, so the check only narrows the gap.
            await connection.end_transaction("ROLLBACK")
            await connection.begin()
        for table in tables:
            if await connection.fetch_rows(f"SELECT 1 FROM {table} LIMIT 1", []):  # noqa: S608  quoted
                await connection.end_transaction("ROLLBACK")
                raise UsageError(f"the table {printable(table)} has just got rows; -p dropdata=true deletes them")

    async def fetch_text_rows(self, sql: str, *values: object) -> list[list[str]]:
        """Run a query, and return its rows as strings. A missing table gives no rows."""
        rows = await self._catalog.run_admin_call(lambda connection: connection.fetch_rows(sql, values), NO_TABLE_ERROR)
        return [] if isinstance(rows, Result) else _rows_as_strings(rows)

    async def try_fetch_text_rows(self, topic: str, sql: str, *values: object) -> list[list[str]] | None:
        """Run a query that some servers do not support. Return its rows as strings, or ``None`` if it fails."""
        rows = await self._catalog.optional_queries.try_query(
            topic, lambda connection: connection.fetch_rows(sql, values)
        )
        return None if isinstance(rows, Result) else _rows_as_strings(rows)

    def quoted_name(self, name: str) -> str:
        """Quote a table name that a scenario declares, for use in SQL. A schema or table name that is already quoted is
        unchanged."""
        return ".".join(part if part[0] in '"`' else self.dialect.quoted(part) for part in split_table_name(name))


def _rows_as_strings(rows: Iterable[Sequence[Any]]) -> list[list[str]]:
    return [
        [each.decode(errors="replace") if isinstance(each, bytes) else str(each or "") for each in row] for row in rows
    ]


def object_key(found: DatabaseObject) -> tuple[str, str]:
    """Return an object's unique key: its kind and qualified name."""
    return found.kind, found.reference


def table_references(objects: Iterable[DatabaseObject]) -> list[str]:
    return [each.reference for each in objects if each.kind == "table"]


def split_table_name(name: str) -> list[str]:
    """Split a possibly qualified table name into ``[schema, table]`` or ``[table]``."""
    if (parts := _QUALIFIED_NAME_PATTERN.fullmatch(name)) is None:
        raise UsageError(f"tables: {printable(name)} is not a table name; write it as in your statements")
    return [part for part in parts.groups() if part]


def build_drop_sql(objects: Sequence[DatabaseObject], *, if_exists: bool = True) -> str:
    """Build the DROP statement for objects of one kind."""
    words = f"DROP {objects[0].kind.upper()} IF EXISTS" if if_exists else f"DROP {objects[0].kind.upper()}"
    return f"{words} {', '.join(each.reference for each in objects)}"


def group_by_drop_statement(objects: Iterable[DatabaseObject]) -> list[list[DatabaseObject]]:
    """Group and order objects for DROP statements. Tables share one statement because they may reference each other,
    and so do views."""
    groups: dict[object, list[DatabaseObject]] = {}
    for each in reversed(list(objects)):
        groups.setdefault(each.kind if each.kind in _DROP_ORDER[2:] else object_key(each), []).append(each)
    return sorted(groups.values(), key=lambda group: (*_DROP_ORDER, group[0].kind).index(group[0].kind))


async def drop_until_no_progress(
    objects: Sequence[DatabaseObject], try_to_drop: Callable[[Sequence[DatabaseObject]], Awaitable[bool]]
) -> list[DatabaseObject]:
    """Drop objects with unknown dependencies in repeated passes, until a pass makes no progress. Return the remaining
    objects."""
    rest = list(objects)
    while rest:
        blocked = []
        for group in group_by_drop_statement(rest):
            if not await try_to_drop(group):
                blocked += [each for each in group if len(group) == 1 or not await try_to_drop([each])]
        if len(blocked) == len(rest):
            break
        rest = blocked
    return rest
