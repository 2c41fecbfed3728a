"""Finds and drops the objects of an SQL database: tables, views, types, functions, sequences, triggers and the like.

Each method asks about all of its objects at once, because a scenario may have hundreds.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.dialect import NO_TABLE
from ycsbpy.databases.sql.schema.actions import family_of
from ycsbpy.errors import UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence

    from ycsbpy.databases.sql.catalog import SqlCatalog
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.schema.actions import Action
    from ycsbpy.drivers.own_tables import DatabaseObject

__all__ = [
    "SHARED_KINDS",
    "Dependent",
    "Objects",
    "SessionState",
    "drop_in_turns",
    "drop_text",
    "in_groups",
    "key_of",
    "name_parts",
]

SHARED_KINDS = ("extension", "schema", "placement policy")
"""Other programs begin to use these without asking. One that they use stays, and the drop goes on."""
_PART = r'[^\W0-9][\w$]*|"[^"\0]+"|`[^`\0]+`'
_NAME = re.compile(rf"(?:(?P<schema>{_PART})\.)?(?P<table>{_PART})")
_ORDER = ("trigger", "index", "view", "materialized view", "table")
"""The order in which most drops succeed at the first attempt. All other kinds come after these."""


class SessionState(NamedTuple):
    """What decides how a new connection reads a statement."""

    database: str
    path: tuple[str, ...]
    """The schemas in which it looks for a name that has none."""
    unusual_quotes: str
    """The kinds of quote within which a backslash does not mean what it usually does."""


class Dependent(NamedTuple):
    """Something that needs one of the objects that are to be dropped."""

    text: str
    is_foreign_key: bool


class Objects(ABC):
    """The catalog of one family of servers. A ``family`` of objects is one of ``actions.py``."""

    families: frozenset[str]
    """Those that ``find`` can list. A family leaves this set when the server refuses to list it."""

    def __init__(self, dialect: Dialect, catalog: SqlCatalog) -> None:
        self.dialect, self._catalog = dialect, catalog

    @abstractmethod
    async def session_state(self) -> SessionState: ...

    @abstractmethod
    async def tables(self, names: Sequence[str]) -> dict[str, DatabaseObject]:
        """Those of ``tables=`` that exist. Raises ``UsageError`` for a name that no table can have."""

    @abstractmethod
    async def find(
        self, families: Collection[str], names: Collection[str], schemas: Collection[str]
    ) -> list[DatabaseObject]:
        """At least the objects of these families, names and schemas. An empty name stands for all names."""

    async def find_by_names(self, objects: Collection[DatabaseObject], database: str = "") -> list[DatabaseObject]:
        """At least the objects with the kinds and names of these. ``database`` replaces an empty schema."""
        if not objects:
            return []
        families, names = {family_of(each.kind) for each in objects}, {each.name for each in objects}
        schemas = {each.name if each.kind == "schema" else each.schema or database or each.name for each in objects}
        return list(dict.fromkeys(await self.find(families, names, schemas)))

    def is_same_name(self, family: str, first: str, second: str) -> bool:
        return first == second

    def may_mean(self, action: Action, found: DatabaseObject, path: Sequence[str] | None = None) -> bool:
        """Whether the name in an action may refer to this object. ``path`` is the search path, if it is known."""
        is_same = self.is_same_name
        if action.name and not is_same(action.family, action.name, found.name):
            return False
        if family_of(found.kind) != action.family or (action.table and not is_same("table", action.table, found.table)):
            return False
        if action.schema and found.schema:
            return is_same("schema", action.schema, found.schema)
        if not found.schema or path is None or not (action.name or action.table):
            return True
        return any(is_same("schema", schema, found.schema) for schema in path)

    @abstractmethod
    async def serials(self) -> set[str]:
        """As ``OwnTables.serials``."""

    @abstractmethod
    def serial_of(self, identity: str) -> str:
        """As ``OwnTables.serial_of``."""

    def lasting_identity(self, identity: str) -> str:
        """As ``OwnTables.lasting_identity``."""
        return identity

    @abstractmethod
    async def body_of(self, routine: DatabaseObject) -> str:
        """The code of a function or a procedure; empty if the server does not show it."""

    async def find_again(self, objects: Collection[DatabaseObject]) -> dict[tuple[str, str], DatabaseObject]:
        """The objects that have the names of these now, by ``key_of``."""
        found = await self.find_by_names(objects)
        keys = set(map(key_of, objects))
        return {key_of(each): each for each in found if key_of(each) in keys}

    async def same(self, noted: Mapping[Any, str], present: Mapping[Any, str]) -> list[Any]:
        """The keys whose ``present`` identity is proven to be that of the ``noted`` one."""
        return [key for key, identity in present.items() if noted.get(key) == identity]

    async def still_there(self, noted: Collection[DatabaseObject]) -> list[DatabaseObject]:
        """Those of the noted objects that exist, and that nobody has replaced."""
        present = await self.find_again(noted)
        then = {key_of(each): each.identity for each in noted}
        same = set(await self.same(then, {key: each.identity for key, each in present.items()}))
        return [present[key] for key in then if key in same]

    async def add_marks(self, objects: Iterable[DatabaseObject]) -> bool:
        """Give new objects what their identity needs. Return whether that has changed one."""
        return False

    @abstractmethod
    async def dependents(self, objects: Sequence[DatabaseObject]) -> list[Dependent]:
        """What is not among these objects, and keeps one of them from being dropped, as far as the user can see."""

    @abstractmethod
    async def drop(self, objects: Sequence[DatabaseObject], *, at_once: bool) -> None:
        """Drop these objects in an order that works, without a cascade. Raises ``ClusterError`` if one stays, unless
        it is of ``SHARED_KINDS``. With ``at_once``, all stay then, if the server can do that."""

    async def rows(self, sql: str, *values: object) -> list[list[str]]:
        """The rows of a query, as texts. A table that does not exist has none."""
        rows = await self._catalog.ask(lambda connection: connection.rows(sql, values), NO_TABLE)
        return [] if isinstance(rows, Result) else _as_texts(rows)

    async def optional_rows(self, topic: str, sql: str, *values: object) -> list[list[str]] | None:
        """The same for a query that not every server of the family knows; ``None`` if it is refused."""
        rows = await self._catalog.optional.ask(topic, lambda connection: connection.rows(sql, values))
        return None if isinstance(rows, Result) else _as_texts(rows)

    def quoted_name(self, name: str) -> str:
        """A name of ``tables=`` for a statement. A part that the user has quoted stays as it is."""
        return ".".join(part if part[0] in '"`' else self.dialect.quoted(part) for part in name_parts(name))


def _as_texts(rows: Iterable[Sequence[Any]]) -> list[list[str]]:
    return [
        [each.decode(errors="replace") if isinstance(each, bytes) else str(each or "") for each in row] for row in rows
    ]


def key_of(found: DatabaseObject) -> tuple[str, str]:
    """What no two objects share at the same time."""
    return found.kind, found.reference


def name_parts(name: str) -> list[str]:
    """The name of a table of ``tables=``, after that of its schema if it has one."""
    if (parts := _NAME.fullmatch(name)) is None:
        raise UsageError(f"tables: {printable(name)} is not a table name; write it as in your statements")
    return [part for part in parts.groups() if part]


def drop_text(objects: Sequence[DatabaseObject], *, if_exists: bool = True) -> str:
    """The statement that drops objects of one kind."""
    words = f"DROP {objects[0].kind.upper()} IF EXISTS" if if_exists else f"DROP {objects[0].kind.upper()}"
    return f"{words} {', '.join(each.reference for each in objects)}"


def in_groups(objects: Iterable[DatabaseObject]) -> list[list[DatabaseObject]]:
    """The objects for each statement. Tables that refer to each other need one statement, and so do views."""
    groups: dict[object, list[DatabaseObject]] = {}
    for each in reversed(list(objects)):
        groups.setdefault(each.kind if each.kind in _ORDER[2:] else key_of(each), []).append(each)
    return sorted(groups.values(), key=lambda group: (*_ORDER, group[0].kind).index(group[0].kind))


async def drop_in_turns(
    objects: Sequence[DatabaseObject], try_to_drop: Callable[[Sequence[DatabaseObject]], Awaitable[bool]]
) -> list[DatabaseObject]:
    """Drop objects that depend on each other in an unknown order, as long as that makes progress. Return the rest."""
    rest = list(objects)
    while rest:
        blocked = []
        for group in in_groups(rest):
            if not await try_to_drop(group):
                blocked += [each for each in group if len(group) == 1 or not await try_to_drop([each])]
        if len(blocked) == len(rest):
            break
        rest = blocked
    return rest
