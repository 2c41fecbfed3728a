"""Creates and drops go-ycsb's table in a SQLite file, and stores its metadata as on SQL servers."""

# ruff: noqa: S608  names are quoted, and values are bound
import asyncio
import re
import sqlite3
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import NOTES, ROWS_AT_EACH_END, Selection, TableSample
from ycsbpy.drivers.columns import (
    UNLIMITED_LENGTH,
    ColumnCatalog,
    TableColumns,
    WorkloadColumns,
    describe_columns,
    view_error,
)
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.databases.sqlite.pool import ConnectionPool
    from ycsbpy.drivers.database import JobToValidate


_KEY_DEFINITION = "`YCSB_KEY` VARCHAR(64) PRIMARY KEY"
"""SQLite stores a table's definition as it was written, so this spelling marks the tables that ycsbpy has created."""
_FIELD_DEFINITIONS_PATTERN = re.compile(r"(, `([^`]|``)+` VARCHAR\(\d+\))+\)")
_TEXT_TYPE_PATTERN = re.compile(r"(?!.*INT).*(CHAR|CLOB|TEXT|BLOB).*|", re.IGNORECASE | re.DOTALL)
"""Matches the declared types under which SQLite never converts a value to a number."""
_SPELLING_OF_GO_YCSB = re.compile(r"^FIELD(?=[0-9]+$)")
_SPELLING_OF_EARLIER_RELEASES = re.compile(r"(?<![a-z])FIELD")
"""They stored each "field" in a name as "FIELD". After a small letter, it may also be the user's own spelling."""


def error_name(error: sqlite3.Error) -> str:
    """Return an error's name for ``Result.error``."""
    return str(getattr(error, "sqlite_errorname", "SQLITE_ERROR")).lower().replace("sqlite_busy", "busy")


def quote(name: str) -> str:
    """Quote a table or a column. In double quotes, SQLite would take a missing column for a string."""
    return "`" + name.replace("`", "``") + "`"


class SqliteCatalog(ColumnCatalog):
    """The tables of one SQLite file."""

    upsert_keeps_other_columns = False

    is_drop_atomic = True  # so a refused drop writes nothing to an application's file

    def __init__(self, pool: ConnectionPool, fields: Sequence[str], field_length: int) -> None:
        self._pool = pool
        self._ycsb_fields = frozenset(fields)
        self._fields = fields
        self._field_length = field_length
        self._required_fields = fields
        self._is_reloading = False
        """Whether the job is a load with ``dropdata``."""
        self._stored_spelling = _SPELLING_OF_GO_YCSB
        self._spellings = {"YCSB_KEY": ""} | {name.upper(): name for name in fields}
        self.field_names = lru_cache(lambda columns: [self._field_of(name) for name, *_ in columns])
        """Returns the field of each column in a cursor's description; an empty string for the key."""

    def _field_of(self, column: str) -> str:
        """Return a column's name as the workload spells it."""
        return self._spellings.get(column.upper(), self._unconverted_name(column))

    def _unconverted_name(self, column: str) -> str:
        return column if column.replace("FIELD", "").isupper() else self._stored_spelling.sub("field", column)

    def _definition_of(self, field: str) -> str:
        column = field.replace("field", "FIELD") if field in self._ycsb_fields else field  # as in go-ycsb
        return f"{quote(column)} VARCHAR({self._field_length})"

    def expect_columns(self, table: str, columns: WorkloadColumns) -> None:
        self._fields = columns.fields
        self._field_length = max(self._field_length, columns.length)
        self._required_fields = ()  # the job checks them, and may add them
        self._spellings |= {name.upper(): name for name in (*columns.optional_fields, *columns.fields)}
        self.field_names.cache_clear()

    async def read_columns(self, table: str) -> TableColumns:
        rows = await self._query("SELECT name, type FROM pragma_table_xinfo(?)", table)
        columns = {name.decode(): declared.decode() for name, declared in rows}
        fields = [name for name in columns if name.upper() != "YCSB_KEY"]
        if len(fields) == len(columns):
            return TableColumns({})
        rows = await self._query("SELECT sql FROM sqlite_master WHERE name = ? COLLATE NOCASE", table)
        _, key, definitions = b"".join(sql for (sql,) in rows).decode().partition(f"` ({_KEY_DEFINITION}")
        self._stored_spelling = _SPELLING_OF_EARLIER_RELEASES if key else _SPELLING_OF_GO_YCSB
        return TableColumns(
            {name.lower(): UNLIMITED_LENGTH for name in fields},  # SQLite enforces no length
            fields=[self._unconverted_name(name) for name in fields if _TEXT_TYPE_PATTERN.fullmatch(columns[name])],
            is_created_by_ycsbpy=bool(key),
            has_legacy_definition=_FIELD_DEFINITIONS_PATTERN.fullmatch(definitions) is not None,
            belongs_to_user=not key,
        )

    async def check_job(self, job: JobToValidate) -> None:
        """Raise ``UsageError`` if ``dropdata`` would empty a table of the user's that rejects the records."""
        self._is_reloading = job.drops_table
        if not job.drops_table:
            return
        written = {name.lower() for name in self._fields}
        if unwritten := [name for name in await self._required_columns(job.table) if name.lower() not in written]:
            raise UsageError(
                f"the table {printable(job.table)} needs a value for {printable(unwritten[0])}, which records lack; "
                "change that column, or choose another table with --table"
            )

    async def _required_columns(self, table: str) -> list[str]:
        sql = 'SELECT name FROM pragma_table_info(?) WHERE "notnull" AND dflt_value IS NULL AND NOT pk'
        return [name.decode() for (name,) in await self._query(sql, table) if name.upper() != b"YCSB_KEY"]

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

    async def sample(self, table: str) -> TableSample:
        """Read the first and the last rows. A table without the key column is refused by the check of the columns."""
        columns = await self._columns(table)
        if "ycsb_key" not in columns:
            return TableSample(is_empty=not columns)
        names = [name for name in columns if name != "ycsb_key"]
        selected = ", ".join(f"CAST({quote(name)} AS BLOB)" for name in ("YCSB_KEY", *names))
        rows = []
        for order in ("ASC", "DESC"):
            sql = f"SELECT {selected} FROM {quote(table)} ORDER BY YCSB_KEY {order} LIMIT {ROWS_AT_EACH_END}"
            rows += await self._query(sql)
        return TableSample.from_sql_rows(names, rows) if rows else TableSample(is_empty=True)

    async def create(self, table: str) -> None:
        if not await self._columns(table):
            definitions = ", ".join([_KEY_DEFINITION, *map(self._definition_of, self._fields)])
            await self._query(f"CREATE TABLE IF NOT EXISTS {quote(table)} ({definitions})")
        existing = await self._columns(table)
        required = ["YCSB_KEY", *(name.replace("field", "FIELD") for name in self._required_fields)]
        if missing := [name for name in required if name.lower() not in existing]:
            raise UsageError(f"the table {table} has no column {missing[0]}; check table and fieldcount, or drop it")

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        if not (columns := await self._columns(table)):
            return []
        if await self._query("SELECT 1 FROM sqlite_master WHERE type = 'view' AND name = ? COLLATE NOCASE", table):
            raise view_error(table)
        if "ycsb_key" not in columns:
            selection.refuse("it has no column YCSB_KEY")
        configured = {name.lower() for name in ("YCSB_KEY", *self._fields)}
        selection.check_fields(name for name in columns if name not in configured)
        if self._is_reloading and (await self._attachments(table) or (await self.read_columns(table)).belongs_to_user):
            return await self._empty_before_load(table, selection, columns)
        await self._query(f"DROP TABLE {quote(table)}")
        selection.dropped_whole()
        return []

    async def _empty_before_load(self, table: str, selection: Selection, columns: Sequence[str]) -> list[str]:
        missing = [name for name in self._fields if name.lower() not in columns]
        await self.add_columns(table, missing)
        remarks = await self._empty(table)
        selection.emptied_whole()
        if missing:
            remarks.append(WarningLine(f"added {describe_columns(missing)} in the table {printable(table)}"))
        return remarks

    async def _attachments(self, table: str) -> list[tuple[str, str, str]]:
        """Return the kind, name and statement of each index and trigger that was created for a table."""
        sql = "SELECT type, name, sql FROM sqlite_master WHERE tbl_name = ? COLLATE NOCASE AND type <> 'table'"
        rows = await self._query(f"{sql} AND sql IS NOT NULL ORDER BY rowid", table)
        return [(kind.decode(), name.decode(), statement.decode()) for kind, name, statement in rows]

    async def _empty(self, table: str) -> list[str]:
        """Delete the rows without firing a trigger, which could change other tables. ``TRUNCATE`` fires none either."""
        attachments = await self._attachments(table)
        triggers = {name: statement for kind, name, statement in attachments if kind == "trigger"}
        statements = [f"DROP TRIGGER {quote(name)}" for name in triggers]
        statements += [f"DELETE FROM {quote(table)}", *triggers.values()]

        def in_one_transaction(connection: sqlite3.Connection) -> None:
            with connection:
                for statement in ("BEGIN IMMEDIATE", *statements):
                    connection.execute(statement)

        await self._call(in_one_transaction)
        kept = ", ".join(f"the {kind} {name}" for kind, name, _ in attachments)
        return [f"it keeps {printable(kept, 400)}"] if kept else []

    async def _columns(self, table: str) -> list[str]:
        return [name.decode().lower() for (name,) in await self._query("SELECT name FROM pragma_table_info(?)", table)]

    async def _query(self, sql: str, *arguments: str) -> list[Any]:
        return await self._call(lambda connection: connection.execute(sql, arguments).fetchall())

    async def _call[T](self, work: Callable[[sqlite3.Connection], T]) -> T:
        def call() -> T:
            connection = self._pool.acquire()
            try:
                return work(connection)
            except sqlite3.Error as error:
                raise DatabaseCallError(f"{self._pool.file}: {error}", error_name(error)) from error
            finally:
                self._pool.release(connection)

        return await asyncio.to_thread(call)
