"""The tables and views that a scenario creates on an SQL server, and the log of its load.

PostgreSQL numbers its tables; ``mysql_identity.py`` has what MySQL needs instead. The log is a set of rows in the
table of notes: the name of a row is the first record of a block, and its note is the block's end.
"""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

import hashlib
import re
from abc import abstractmethod
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import LoadLog, OwnTables
from ycsbpy.drivers.servers.sql.dialect import NO_TABLE
from ycsbpy.drivers.servers.sql.key_table import KeyTable
from ycsbpy.drivers.servers.sql.mysql_identity import MysqlIdentities
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.drivers.servers.sql.catalog import SqlCatalog
    from ycsbpy.drivers.servers.sql.dialect import Dialect

__all__ = ["MysqlTables", "PostgresTables"]

_PART = r'[^\W0-9][\w$]*|"[^"\0]+"|`[^`\0]+`'
_NAME = re.compile(rf"(?:(?P<schema>{_PART})\.)?(?P<table>{_PART})")
_INSERT_IF_ABSENT = re.compile(
    r"\s*insert\b.*\bon\s+conflict\s*\([^;]*\)\s*do\s+nothing[\s;]*", re.IGNORECASE | re.DOTALL
)
"""The server refuses this statement unless the table has the key that it names. ``INSERT IGNORE`` proves no key."""


class _SqlTables(OwnTables):
    def __init__(self, dialect: Dialect, catalog: SqlCatalog) -> None:
        self._dialect, self._catalog = dialect, catalog

    @abstractmethod
    async def _kind_of(self, name: str) -> str | None:
        """The words after ``DROP``; ``None`` if there is no such table."""

    async def is_empty(self, name: str) -> bool:
        return not await self._rows(f"SELECT 1 FROM {self._quoted_name(name)} LIMIT 1")

    async def drop(self, names: Sequence[str], say: Callable[[str], None]) -> None:
        """Nothing cascades, so a view or a foreign key of somebody else keeps a table. MariaDB drops a table only after
        those that refer to it, so this tries again as long as that makes progress."""
        rest = await self._kinds_of(names[::-1])
        while rest:
            try:
                for statement in self._drop_statements(rest):
                    await self._catalog.command_on_whole(statement)
            except ClusterError:
                before, rest = rest, await self._kinds_of(list(rest))
                if rest == before:
                    raise
            else:
                return

    async def drop_statement(self, names: Sequence[str]) -> str:
        return "; ".join(self._drop_statements(await self._kinds_of(names[::-1])))

    def _drop_statements(self, kinds: Mapping[str, str]) -> Iterator[str]:
        for kind in ("VIEW", "MATERIALIZED VIEW", "TABLE"):
            if listed := ", ".join(self._quoted_name(name) for name in kinds if kinds[name] == kind):
                yield f"DROP {kind} IF EXISTS {listed}"

    async def analyze(self, name: str) -> None:
        if await self._kinds_of([name]) == {name: "TABLE"}:
            await self._catalog.command_on_whole(f"{self._dialect.analyze} {self._quoted_name(name)}")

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

    async def _kinds_of(self, names: Sequence[str]) -> dict[str, str]:
        """The words after ``DROP``, for those that exist."""
        return {name: kind for name in names if (kind := await self._kind_of(name)) is not None}

    async def _rows(self, sql: str, *values: object) -> Sequence[Sequence[Any]]:
        """A table that does not exist has no rows."""
        rows = await self._catalog.ask(lambda connection: connection.rows(sql, values), NO_TABLE)
        return [] if isinstance(rows, Result) else rows

    def _quoted_name(self, name: str) -> str:
        """A part of the name that the user has quoted stays as it is."""
        return ".".join(part if part[0] in '"`' else self._dialect.quoted(part) for part in _parts(name))


class PostgresTables(_SqlTables):
    async def why_not_durable(self, name: str) -> str:
        sql = """WITH RECURSIVE parts (oid) AS (SELECT to_regclass($1::text)::oid
            UNION ALL SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid)
            SELECT relname::text FROM pg_class JOIN parts USING (oid) WHERE relpersistence = 'u' OR relkind = 'f'"""
        for (part,) in await self._rows(sql, self._quoted_name(name)):
            return f"the table {printable(part.decode(errors='replace'))} is unlogged or foreign"
        return ""

    async def is_empty(self, name: str) -> bool:
        """A materialized view cannot be read before its first refresh, and a dump creates it so."""
        return await self._column_of_class("relispopulated", name) == b"false" or await super().is_empty(name)

    async def identity(self, name: str) -> str | None:
        number = await self._column_of_class("oid", name)
        return None if number is None else number.decode()

    async def _kind_of(self, name: str) -> str | None:
        kind = await self._column_of_class("relkind", name)
        return None if kind is None else {b"v": "VIEW", b"m": "MATERIALIZED VIEW"}.get(kind, "TABLE")

    async def _column_of_class(self, column: str, name: str) -> bytes | None:
        sql = f"SELECT {column}::text FROM pg_class WHERE oid = to_regclass($1::text)"
        return next((value for (value,) in await self._rows(sql, self._quoted_name(name))), None)


class MysqlTables(_SqlTables):
    def __init__(self, dialect: Dialect, catalog: SqlCatalog) -> None:
        super().__init__(dialect, catalog)
        self._identities = MysqlIdentities(catalog)

    async def identity(self, name: str) -> str | None:
        return await self._identities.identity(_parts(name))

    async def is_same(self, noted: str, present: str) -> bool:
        return await self._identities.is_same(noted, present)

    def lasting_identity(self, identity: str) -> str:
        return self._identities.only_mark(identity)

    async def claim(self, name: str) -> str | None:
        await self._identities.add_mark(_parts(name), self._quoted_name(name))
        return await self.identity(name)

    async def drop_statement(self, names: Sequence[str]) -> str:
        """MariaDB would keep a table that comes before one that refers to it."""
        statement = await super().drop_statement(names)
        if len(names) == 1:
            return statement
        return f"SET foreign_key_checks = 0; {statement}; SET foreign_key_checks = 1"

    async def why_not_durable(self, name: str) -> str:
        *schema, table = (part.strip('"`') for part in _parts(name))
        sql = (
            "SELECT engine FROM information_schema.tables JOIN information_schema.engines USING (engine) "
            f"WHERE table_schema = {'?' if schema else 'DATABASE()'} AND table_name = ? AND transactions <> 'YES'"
        )
        for (engine,) in await self._rows(sql, *schema, table):
            return f"the table {printable(name)} has the engine {engine.decode()}, which has no transactions"
        return ""

    async def _kind_of(self, name: str) -> str | None:
        return await self._identities.kind_of(_parts(name))


def _parts(name: str) -> list[str]:
    """The name of the table, after that of its schema if it has one."""
    if (parts := _NAME.fullmatch(name)) is None:
        raise UsageError(f"tables: {printable(name)} is no name of a table; write it as in your statements")
    return [part for part in parts.groups() if part]
