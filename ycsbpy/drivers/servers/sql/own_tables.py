"""The tables and views that a scenario creates on an SQL server, and the log of its load.

PostgreSQL numbers its tables. MySQL does not, so a table gets a random word at the end of its comment. The log is a set
of rows in the table of notes: the name of a row is the first record of a block, and its note is the block's end.
"""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

import hashlib
import re
import secrets
from abc import abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import LoadLog, OwnTables
from ycsbpy.drivers.servers.sql.dialect import NO_TABLE, NOT_ALLOWED
from ycsbpy.drivers.servers.sql.key_table import KeyTable
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.drivers.servers.sql.catalog import SqlCatalog
    from ycsbpy.drivers.servers.sql.dialect import Dialect

__all__ = ["MysqlTables", "PostgresTables"]

_PART = r'[^\W0-9][\w$]*|"[^"\0]+"|`[^`\0]+`'
_NAME = re.compile(rf"(?:(?P<schema>{_PART})\.)?(?P<table>{_PART})")
_MARK = re.compile(r"\(ycsbpy [0-9a-f]{12}\)$")


class _Relation(NamedTuple):
    kind: str
    """The words after ``DROP``."""
    identity: str


class _SqlTables(OwnTables):
    def __init__(self, dialect: Dialect, catalog: SqlCatalog) -> None:
        self._dialect, self._catalog = dialect, catalog

    @abstractmethod
    async def _find(self, name: str) -> _Relation | None: ...

    async def identity(self, name: str) -> str | None:
        found = await self._find(name)
        return None if found is None else found.identity

    async def is_empty(self, name: str) -> bool:
        return not await self._rows(f"SELECT 1 FROM {self._quoted_name(name)} LIMIT 1")

    async def drop(self, names: Sequence[str], say: Callable[[str], None]) -> None:
        """Nothing cascades, so a view or a foreign key of somebody else keeps a table. MariaDB drops a table only after
        those that refer to it, so this tries again as long as that makes progress."""
        rest = await self._kinds_of(names[::-1])
        while rest:
            try:
                for kind in ("VIEW", "MATERIALIZED VIEW", "TABLE"):
                    if listed := ", ".join(self._quoted_name(name) for name in rest if rest[name] == kind):
                        await self._catalog.command_on_whole(f"DROP {kind} IF EXISTS {listed}")
            except ClusterError:
                before, rest = rest, await self._kinds_of(list(rest))
                if rest == before:
                    raise
            else:
                return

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
        loaded: list[range] = []
        for first, end in sorted((int(name), int(note)) for name, note in rows):
            if loaded and first <= loaded[-1].stop:
                loaded[-1] = range(loaded[-1].start, max(end, loaded[-1].stop))
            else:
                loaded.append(range(first, end))
        insert = f"INSERT INTO {notes} (about, name, note) VALUES ($1, $2, $3)"
        return LoadLog(loaded, lambda block: (insert, (about, str(block.start), str(block.stop))))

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
        return {name: found.kind for name in names if (found := await self._find(name)) is not None}

    async def _rows(self, sql: str, *values: object) -> Sequence[Sequence[Any]]:
        """A table that does not exist has no rows."""
        rows = await self._catalog.ask(lambda connection: connection.rows(sql, values), NO_TABLE)
        return [] if isinstance(rows, Result) else rows

    def _quoted_name(self, name: str) -> str:
        """A part of the name that the user has quoted stays as it is."""
        return ".".join(part if part[0] in '"`' else self._dialect.quoted(part) for part in _parts(name))


class PostgresTables(_SqlTables):
    async def _find(self, name: str) -> _Relation | None:
        sql = "SELECT relkind::text, oid::text FROM pg_class WHERE oid = to_regclass($1::text)"
        for kind, number in await self._rows(sql, self._quoted_name(name)):
            return _Relation({b"v": "VIEW", b"m": "MATERIALIZED VIEW"}.get(kind, "TABLE"), number.decode())
        return None


class MysqlTables(_SqlTables):
    async def _find(self, name: str) -> _Relation | None:
        if (described := await self._kind_and_comment(name)) is None:
            return None
        kind, comment = described
        if kind == "VIEW":
            return _Relation(kind, "a view")
        mark = _MARK.search(comment)
        return _Relation(kind, mark[0] if mark else "")

    async def claim(self, name: str) -> str | None:
        """A view has no comment, and a user may lack the right to write one."""
        kind, comment = await self._kind_and_comment(name) or ("", "")
        if kind == "TABLE":
            comment = re.sub(r"['\\\0]", " ", comment)[:1000]  # so that sql_mode cannot change its meaning
            marked = f"{comment} (ycsbpy {secrets.token_hex(6)})".strip()
            sql = f"ALTER TABLE {self._quoted_name(name)} COMMENT = '{marked}'"
            await self._catalog.ask(lambda connection: connection.command(sql), NOT_ALLOWED)
        return await self.identity(name)

    async def _kind_and_comment(self, name: str) -> tuple[str, str] | None:
        *schema, table = (part.strip('"`') for part in _parts(name))
        sql = (
            "SELECT table_type, table_comment FROM information_schema.tables "
            f"WHERE table_schema = {'?' if schema else 'DATABASE()'} AND table_name = ?"
        )
        for kind, comment in await self._rows(sql, *schema, table):
            return "VIEW" if kind == b"VIEW" else "TABLE", (comment or b"").decode(errors="replace")
        return None


def _parts(name: str) -> list[str]:
    """The name of the table, after that of its schema if it has one."""
    if (parts := _NAME.fullmatch(name)) is None:
        raise UsageError(f"tables: {printable(name)} is no name of a table; write it as in your statements")
    return [part for part in parts.groups() if part]
