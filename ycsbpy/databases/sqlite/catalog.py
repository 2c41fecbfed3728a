"""Creates and drops go-ycsb's table in a SQLite file, and stores its metadata as on SQL servers."""

# ruff: noqa: S608  names are quoted, and values are bound
from __future__ import annotations

import asyncio
import re
import sqlite3
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.catalog import NOTES, Selection
from ycsbpy.drivers.columns import UNLIMITED_LENGTH, ColumnCatalog, TableColumns, WorkloadColumns
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.sqlite.pool import ConnectionPool

__all__ = ["SqliteCatalog", "error_name", "quote"]

_KEY_DEFINITION = "`YCSB_KEY` VARCHAR(64) PRIMARY KEY"
"""SQLite stores a table's definition as it was written, so this spelling marks the tables that ycsbpy has created."""
_FIELD_DEFINITIONS_PATTERN = re.compile(r"(, `([^`]|``)+` VARCHAR\(\d+\))+\)")


def error_name(error: sqlite3.Error) -> str:
    """Return an error's name for ``Result.error``."""
    return str(getattr(error, "sqlite_errorname", "SQLITE_ERROR")).lower().replace("sqlite_busy", "busy")


def quote(name: str) -> str:
    """Quote a table or a column. In double quotes, SQLite would take a missing column for a string."""
    return "`" + name.replace("`", "``") + "`"


class SqliteCatalog(ColumnCatalog):
    """The tables of one SQLite file."""

    _ycsbpy_drop_is_atomic = True  # so a refused drop writes nothing to an application's file

    def __init__(self, pool: ConnectionPool, fields: Sequence[str], field_length: int) -> None:
        self._pool = pool
        self._fields = fields
        self._field_length = field_length
        self._required_fields = fields
        self._spellings = {"YCSB_KEY": ""} | {name.upper(): name for name in fields}
        self.field_names = lru_cache(lambda columns: [self._field_of(name) for name, *_ in columns])
        """Returns the field of each column in a cursor's description; an empty string for the key."""

    def _field_of(self, column: str) -> str:
        """Return a column's name as the workload spells it. Like go-ycsb, we store "field" in a name as "FIELD"."""
        as_before_creation = column if column.replace("FIELD", "").isupper() else column.replace("FIELD", "field")
        return self._spellings.get(column.upper(), as_before_creation)

    def _definition_of(self, field: str) -> str:
        return f"{quote(field.replace('field', 'FIELD'))} VARCHAR({self._field_length})"

    def expect_columns(self, table: str, columns: WorkloadColumns) -> None:
        self._fields = columns.fields
        self._field_length = max(self._field_length, columns.length)
        self._required_fields = ()  # the job checks them, and may add them
        self._spellings |= {name.upper(): name for name in (*columns.earlier_fields, *columns.fields)}
        self.field_names.cache_clear()

    async def read_columns(self, table: str) -> TableColumns:
        columns = await self._columns(table)
        if "ycsb_key" not in columns:
            return TableColumns({})
        rows = await self._query("SELECT sql FROM sqlite_master WHERE name = ? COLLATE NOCASE", table)
        _, key, fields = b"".join(sql for (sql,) in rows).decode().partition(f"` ({_KEY_DEFINITION}")
        return TableColumns(
            {name: UNLIMITED_LENGTH for name in columns if name != "ycsb_key"},  # SQLite enforces no length
            is_created_by_ycsbpy=bool(key),
            has_legacy_definition=_FIELD_DEFINITIONS_PATTERN.fullmatch(fields) is not None,
        )

    async def add_columns(self, table: str, names: Sequence[str]) -> None:
        for name in names:
            await self._query(f"ALTER TABLE {quote(table)} ADD COLUMN {self._definition_of(name)}")

    async def notes(self, table: str) -> dict[str, str]:
        if not await self._columns(NOTES):
            return {}
        rows = await self._query(f"SELECT name, note FROM {NOTES} WHERE about = ?", table)
        return {name.decode(): note.decode() for name, note in rows}

    async def write_note(self, table: str, name: str, text: str) -> None:
        columns = "about TEXT COLLATE NOCASE, name TEXT, note TEXT, PRIMARY KEY (about, name)"
        await self._query(f"CREATE TABLE IF NOT EXISTS {NOTES} ({columns})")
        await self._query(f"REPLACE INTO {NOTES} VALUES (?, ?, ?)", table, name, text)

    async def delete_note(self, table: str, name: str) -> None:
        if await self._columns(NOTES):
            await self._query(f"DELETE FROM {NOTES} WHERE about = ? AND name = ?", table, name)

    async def is_empty(self, table: str) -> bool:
        return not (await self._columns(table) and await self._query(f"SELECT 1 FROM {quote(table)} LIMIT 1"))

    async def create(self, table: str) -> None:
        columns = ", ".join([_KEY_DEFINITION, *map(self._definition_of, self._fields)])
        await self._query(f"CREATE TABLE IF NOT EXISTS {quote(table)} ({columns})")
        existing = await self._columns(table)
        required = ["YCSB_KEY", *(name.replace("field", "FIELD") for name in self._required_fields)]
        if missing := [name for name in required if name.lower() not in existing]:
            raise UsageError(f"the table {table} has no column {missing[0]}; check table and fieldcount, or drop it")

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        if not (columns := await self._columns(table)):
            return []
        if "ycsb_key" not in columns:
            selection.refuse("it has no column YCSB_KEY")
        configured = {name.lower() for name in ("YCSB_KEY", *self._fields)}
        selection.check_fields(name for name in columns if name not in configured)
        await self._query(f"DROP TABLE {quote(table)}")
        selection.dropped_whole()
        return []

    async def _columns(self, table: str) -> list[str]:
        return [name.decode().lower() for (name,) in await self._query("SELECT name FROM pragma_table_info(?)", table)]

    async def _query(self, sql: str, *arguments: str) -> list[Any]:
        def query() -> list[Any]:
            connection = self._pool.acquire()
            try:
                return connection.execute(sql, arguments).fetchall()
            except sqlite3.Error as error:
                raise DatabaseCallError(f"{self._pool.file}: {error}", error_name(error)) from error
            finally:
                self._pool.release(connection)

        return await asyncio.to_thread(query)
