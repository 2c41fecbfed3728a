"""The tables and views that a scenario creates on an SQL server, and the log of its load.

``objects.py`` finds and drops them. The log is a set of rows in the table of notes: the name of a row is the first
record of a block, and its note is the block's end.
"""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

import hashlib
import json
import re
from abc import abstractmethod
from typing import TYPE_CHECKING, Any, ClassVar, cast

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import LoadLog, OwnTables
from ycsbpy.drivers.servers.sql.key_table import KeyTable
from ycsbpy.drivers.servers.sql.mysql_objects import MysqlObjects, only_mark
from ycsbpy.drivers.servers.sql.objects import SHARED_KINDS, drop_text, in_groups, name_parts
from ycsbpy.drivers.servers.sql.postgres_objects import NAMES, PostgresObjects
from ycsbpy.drivers.servers.sql.script_guard import ScriptGuard
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy._native.channels import Rows
    from ycsbpy.drivers.own_tables import DatabaseObject, Guard, Rights
    from ycsbpy.drivers.servers.sql.catalog import SqlCatalog
    from ycsbpy.drivers.servers.sql.dialect import Dialect
    from ycsbpy.drivers.servers.sql.objects import Objects
    from ycsbpy.drivers.servers.sql.sessions import SqlSession
    from ycsbpy.drivers.sessions import Sessions

__all__ = ["MysqlTables", "PostgresTables", "SqlTables"]

_TABLES_IN_QUERY = 50
_INSERT_IF_ABSENT = re.compile(
    r"\s*insert\b.*\bon\s+conflict\s*\([^;]*\)\s*do\s+nothing[\s;]*", re.IGNORECASE | re.DOTALL
)
"""The server refuses this statement unless the table has the key that it names. ``INSERT IGNORE`` proves no key."""


class SqlTables(OwnTables):
    _objects_class: ClassVar[type[Objects]]

    def __init__(self, dialect: Dialect, catalog: SqlCatalog) -> None:
        self._dialect, self._catalog = dialect, catalog
        self._objects = self._objects_class(dialect, catalog)
        self._rows = self._objects.rows

    async def identities(self, names: Sequence[str]) -> dict[str, str]:
        return {name: table.identity for name, table in (await self._objects.tables(names)).items()}

    async def proven(self, noted: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        return await self._objects.same(noted, present)

    async def claim(self, names: Sequence[str]) -> dict[str, str]:
        await self._objects.add_marks((await self._objects.tables(names)).values())
        return await self.identities(names)

    def guard(self, rights: Rights) -> Guard:
        return ScriptGuard(rights, self._objects)

    async def proven_objects(self, noted: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        return await self._objects.still_there(noted)

    async def other_notes(self, table: str, name: str) -> dict[str, str]:
        notes, about = await self._catalog.place_of_notes(table)
        rows = await self._rows(f"SELECT about, note FROM {notes} WHERE name = {self._dialect.mark(1)}", name)
        return {row[0]: row[1] for row in rows if row[0] != about}

    @abstractmethod
    async def are_stored_alike(self, names: Sequence[str]) -> bool:
        """Whether all of these tables exist, and a write costs the same in each of them."""

    async def are_empty(self, names: Sequence[str]) -> bool:
        return await self._show_no_rows([table.reference for table in (await self._objects.tables(names)).values()])

    async def _show_no_rows(self, tables: Sequence[str]) -> bool:
        for first in range(0, len(tables), _TABLES_IN_QUERY):
            tests = (f"EXISTS (SELECT 1 FROM {table})" for table in tables[first : first + _TABLES_IN_QUERY])
            if await self._rows(f"SELECT 1 FROM (SELECT 1 AS one) AS once WHERE {' OR '.join(tests)}"):
                return False
        return True

    async def drop(
        self, names: Sequence[str], objects: Sequence[DatabaseObject], say: Callable[[str], None], *, at_once: bool
    ) -> None:
        if not (doomed := [*objects, *(await self._objects.tables(names)).values()]):
            return
        unshared = [each for each in doomed if each.kind not in SHARED_KINDS]
        if at_once and (dependents := await self._objects.dependents(unshared)):
            texts = printable(", ".join(each.text for each in dependents), 400)
            raise UsageError(
                f"nothing is dropped, because others need what this scenario has created: {texts}; remove that first"
            )
        await self._objects.drop(doomed, at_once=at_once)

    async def drop_statement(self, names: Sequence[str]) -> str:
        return "; ".join(map(drop_text, in_groups((await self._objects.tables(names)).values())))

    async def analyze(self, names: Sequence[str]) -> None:
        for table in (await self._objects.tables(names)).values():
            if table.kind == "table":
                await self._catalog.command_on_whole(f"{self._dialect.analyze} {table.reference}")

    async def create_key_table(self, table: str) -> None:
        await KeyTable(self._dialect, self._catalog, table).create()

    async def has_key_table(self, table: str) -> bool:
        return (await self._catalog.look_at(table)).holds_keys

    async def drop_key_table(self, table: str) -> None:
        name = self._dialect.qualified(self._catalog.last_layout(table).name)
        await self._catalog.command_on_whole(f"DROP TABLE IF EXISTS {name}")
        await self._catalog.look_at(table)

    async def load_log(self, table: str) -> LoadLog:
        notes, about = await self._place_of_log(table)
        rows = await self._rows(f"SELECT name, note FROM {notes} WHERE about = {self._dialect.mark(1)}", about)
        blocks = [range(first, end) for first, end in sorted((int(name), int(note)) for name, note in rows)]
        loaded: list[range] = []
        for block in filter(None, blocks):
            if loaded and block.start <= loaded[-1].stop:
                loaded[-1] = range(loaded[-1].start, max(block.stop, loaded[-1].stop))
            else:
                loaded.append(block)
        insert = f"INSERT INTO {notes} (about, name, note) VALUES ($1, $2, $3)"
        update = f"UPDATE {notes} SET note = $3 WHERE about = $1 AND name = $2"
        return LoadLog(
            loaded,
            is_torn=not all(blocks),
            begin_entry=lambda first: (insert, (about, str(first), str(first))),
            finish_entry=lambda block: (update, (about, str(block.start), str(block.stop))),
        )

    async def repeatable_calls(self) -> Callable[[Any], bool]:
        return lambda text: isinstance(text, str) and _INSERT_IF_ABSENT.fullmatch(text) is not None

    async def clear_load_log(self, table: str) -> None:
        notes, about = await self._place_of_log(table)
        if await self._rows(f"SELECT 1 FROM {notes} WHERE about = '{about}' LIMIT 1"):
            await self._catalog.command_on_whole(f"DELETE FROM {notes} WHERE about = '{about}'")

    async def _place_of_log(self, table: str) -> tuple[str, str]:
        """The table with the notes, and a name in it that has only letters, digits and blanks."""
        notes, about = await self._catalog.place_of_notes(table)
        return notes, f"blocks of {hashlib.sha256(about.encode()).hexdigest()[:32]}"


class PostgresTables(SqlTables):
    _objects_class = PostgresObjects

    def _listed(self, names: Sequence[str]) -> str:
        """The parameter of ``NAMES``."""
        return json.dumps(list(map(self._objects.quoted_name, names)))

    async def why_not_durable(self, names: Sequence[str]) -> str:
        sql = f"""WITH RECURSIVE parts (oid) AS (SELECT to_regclass(name)::oid FROM {NAMES}
            UNION ALL SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid)
            SELECT relname::text FROM pg_class JOIN parts USING (oid) WHERE relpersistence = 'u' OR relkind = 'f'"""
        for (part,) in await self._rows(sql, self._listed(names)):
            return f"the table {printable(part)} is unlogged or foreign"
        return ""

    async def are_stored_alike(self, names: Sequence[str]) -> bool:
        sql = f"SELECT relpersistence::text FROM {NAMES} JOIN pg_class ON oid = to_regclass(name)"
        kinds = [kind for (kind,) in await self._rows(sql, self._listed(names))]
        return len(kinds) == len(names) and len(set(kinds)) == 1

    async def are_empty(self, names: Sequence[str]) -> bool:
        """Row security can hide all rows. A materialized view cannot be read before its first refresh, and a dump
        creates it so."""
        named = f"FROM {NAMES} JOIN pg_class ON oid = to_regclass(name)"
        hiding = f"SELECT 1 {named} WHERE row_security_active(oid) AND (relhassubclass OR pg_relation_size(oid) > 0)"
        if await self._objects.optional_rows("row security", hiding, self._listed(names)):
            return False
        readable = await self._rows(f"SELECT name {named} WHERE relispopulated", self._listed(names))
        return await self._show_no_rows([name for (name,) in readable])

    async def names_with_other_meaning(self, names: Sequence[str], clients: Sessions) -> list[str]:
        sql = f"SELECT name, to_regclass(name)::oid::text FROM {NAMES}"
        theirs = {row[0]: row[1] for row in await _ask(clients, sql, self._listed(names))}
        ours = await self.identities(names)
        return [name for name in names if theirs[self._objects.quoted_name(name)] not in (None, ours.get(name))]


class MysqlTables(SqlTables):
    _objects_class = MysqlObjects

    def lasting_identity(self, identity: str) -> str:
        return only_mark(identity)

    async def drop_statement(self, names: Sequence[str]) -> str:
        """MariaDB would keep a table that comes before one that refers to it."""
        statement = await super().drop_statement(names)
        if len(names) == 1:
            return statement
        return f"SET foreign_key_checks = 0; {statement}; SET foreign_key_checks = 1"

    async def why_not_durable(self, names: Sequence[str]) -> str:
        lacking = await self._rows("SELECT engine FROM information_schema.engines WHERE transactions <> 'YES'")
        for name, engine in (await self._engines(names)).items():
            if [engine] in lacking:
                return f"the table {printable(name)} has the engine {engine}, which has no transactions"
        return ""

    async def are_stored_alike(self, names: Sequence[str]) -> bool:
        engines = await self._engines(names)
        return len(engines) == len(names) and len(set(engines.values())) == 1

    async def _engines(self, names: Sequence[str]) -> dict[str, str]:
        places, folded = await cast("MysqlObjects", self._objects).places(names), self._dialect.folded
        engines: dict[str, str] = {}
        for schema in {schema for schema, _ in places.values()}:
            wanted = {folded(table): name for name, (there, table) in places.items() if there == schema}
            sql = "SELECT table_name, engine FROM information_schema.tables WHERE table_schema = ? AND table_name IN "
            rows = await self._rows(f"{sql}({self._dialect.marks(len(wanted))})", schema, *wanted)
            engines |= {wanted[folded(table)]: engine for table, engine in rows if folded(table) in wanted}
        return engines

    async def names_with_other_meaning(self, names: Sequence[str], clients: Sessions) -> list[str]:
        [(database,)] = await _ask(clients, "SELECT DATABASE()")
        has_left = (database or "") != (await self._objects.session_state()).database
        return [name for name in names if has_left and len(name_parts(name)) == 1]


async def _ask(clients: Sessions, sql: str, *values: object) -> Rows:
    """Send a query on a connection of the clients. It is not counted."""
    session = cast("SqlSession", clients.counted_as(0).session())
    try:
        return await session.sql(sql, values)
    finally:
        session.release()
