"""The tables of an SQL database. The notes about them are rows of the table ``ycsbpy_notes``."""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.servers.sql.dialect import NO_TABLE, NOT_ALLOWED
from ycsbpy.drivers.servers.sql.settings import KEY, NOTES
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.servers.calls import Calls
    from ycsbpy.drivers.servers.connections import Pool
    from ycsbpy.drivers.servers.sql.dialect import Dialect, SqlConnection

__all__ = ["SqlCatalog"]

T = TypeVar("T")

_WHOLE_TABLE_S = 3600.0
"""The time limit of statements that work on all rows."""
_CREATED_MEANWHILE = ("unique_violation", "duplicate_table", "duplicate_object")
"""PostgreSQL's IF NOT EXISTS fails like this if two commands create a table at the same moment."""


class SqlCatalog(Catalog):
    def __init__(
        self, dialect: Dialect, calls: Calls, pool: Pool[SqlConnection], fields: Sequence[str], length: int
    ) -> None:
        """New tables get these ``fields``, for values of up to ``length`` bytes."""
        self._dialect = dialect
        self._calls = calls
        self._pool = pool
        self._fields = fields
        self._length = length

    async def notes(self, table: str) -> dict[str, str]:
        sql, name = f"SELECT name, note FROM {NOTES} WHERE about = {self._dialect.mark(1)}", self._dialect.folded(table)
        rows = await self._ask(lambda connection: connection.rows(sql, [name]), NO_TABLE, NOT_ALLOWED)
        return {name.decode(): note.decode() for name, note in rows or ()}

    async def write_note(self, table: str, name: str, text: str) -> None:
        dialect = self._dialect
        sql = dialect.replace(NOTES, ["about", "name"], ["note"], f"({dialect.marks(3)})")

        def write(connection: SqlConnection) -> Awaitable[int]:
            return connection.change(sql, [dialect.folded(table), name, text])

        if await self._ask(write, NO_TABLE) is None:
            columns = f"about {dialect.key_type(64)}, name {dialect.key_type(32)}, note {dialect.note_type}"
            create = f"CREATE TABLE IF NOT EXISTS {NOTES} ({columns}, PRIMARY KEY (about, name))"
            await self._ask(lambda connection: connection.command(create), *_CREATED_MEANWHILE)
            await self._ask(write)

    async def delete_note(self, table: str, name: str) -> None:
        dialect = self._dialect
        sql = f"DELETE FROM {NOTES} WHERE about = {dialect.mark(1)} AND name = {dialect.mark(2)}"
        await self._ask(lambda connection: connection.change(sql, [dialect.folded(table), name]), NO_TABLE)

    async def is_empty(self, table: str) -> bool:
        sql = f"SELECT 1 FROM {self._dialect.quoted(table)} LIMIT 1"
        return not await self._ask(lambda connection: connection.rows(sql, []), NO_TABLE)

    async def create(self, table: str) -> None:
        """Raises ``UsageError`` if the table exists and cannot hold the records."""
        columns = await self._columns(table)
        if columns is None:
            create = partial(self._dialect.create, table=table, fields=self._fields, length=self._length)
            await self._ask(create, *_CREATED_MEANWHILE)
        elif problem := self._misfit(columns):
            raise UsageError(f"the table {printable(table)} {problem}")

    async def analyze(self, table: str) -> None:
        await self._on_whole(self._dialect.analyze, table)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        columns = await self._columns(table)
        if columns is None:
            return []
        if KEY.lower() not in columns or len(columns) == 1:
            selection.refuse(f"it lacks the column {KEY} or fields")
        selection.check_fields(name for name in columns if name != KEY.lower())
        await self._on_whole("DROP TABLE IF EXISTS", table)
        selection.dropped_whole()
        return []

    def _misfit(self, columns: Mapping[str, int | None]) -> str:
        if KEY.lower() not in columns:
            return f"has no column {KEY}, so it is not one of a benchmark; take another with --table"
        advice = "take another with --table, or load it anew with -p dropdata=true"
        for name in self._fields:
            if name.lower() not in columns:
                return f"has no column {printable(name)}; {advice}"
            length = columns[name.lower()]
            if length is not None and length < self._length:
                return f"holds {length:,} bytes in {printable(name)}, but values have up to {self._length:,}; {advice}"
        return ""

    async def _columns(self, table: str) -> dict[str, int | None] | None:
        return await self._ask(lambda connection: self._dialect.columns(connection, table), NO_TABLE)

    async def _on_whole(self, words: str, table: str) -> None:
        sql = f"{words} {self._dialect.quoted(table)}"
        await self._calls.ask(self._pool, lambda connection: connection.command(sql), seconds=_WHOLE_TABLE_S)

    async def _ask(self, work: Callable[[SqlConnection], Awaitable[T]], *harmless: str) -> T | None:
        """Return ``None`` for the errors whose names are ``harmless``."""

        async def attempt(connection: SqlConnection) -> T | None:
            try:
                return await work(connection)
            except Exception as error:
                refusal = self._dialect.refusal(error)
                if refusal is None or refusal.error not in harmless:
                    raise
                return None

        return await self._calls.ask(self._pool, attempt)
