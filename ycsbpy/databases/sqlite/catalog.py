"""Creates and drops go-ycsb's table in a SQLite file, and stores its metadata as on SQL servers."""

# ruff: noqa: S608  names are quoted, and values are bound
from __future__ import annotations

import asyncio
import sqlite3
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.catalog import NOTES, Catalog, Selection
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.sqlite.pool import ConnectionPool

__all__ = ["SqliteCatalog", "error_name", "quote"]


def error_name(error: sqlite3.Error) -> str:
    """Return an error's name for ``Result.error``."""
    return str(getattr(error, "sqlite_errorname", "SQLITE_ERROR")).lower().replace("sqlite_busy", "busy")


def quote(name: str) -> str:
    """Quote a table or a column. In double quotes, SQLite would take a missing column for a string."""
    return "`" + name.replace("`", "``") + "`"


class SqliteCatalog(Catalog):
    """The tables of one SQLite file."""

    _ycsbpy_drop_is_atomic = True  # so a refused drop writes nothing to an application's file

    def __init__(self, pool: ConnectionPool, fields: Sequence[str], field_length: int) -> None:
        self._pool = pool
        self._types = {"YCSB_KEY": "VARCHAR(64) PRIMARY KEY"}
        self._types |= {name.replace("field", "FIELD"): f"VARCHAR({field_length})" for name in fields}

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
        columns = ", ".join(f"{quote(name)} {kind}" for name, kind in self._types.items())
        await self._query(f"CREATE TABLE IF NOT EXISTS {quote(table)} ({columns})")
        existing = await self._columns(table)
        if missing := [name for name in self._types if name.lower() not in existing]:
            raise UsageError(f"the table {table} has no column {missing[0]}; check table and fieldcount, or drop it")

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        if not (columns := await self._columns(table)):
            return []
        if "ycsb_key" not in columns:
            selection.refuse("it has no column YCSB_KEY")
        configured = {name.lower() for name in self._types}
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
