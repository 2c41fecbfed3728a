"""The driver for SQLite. Like go-ycsb, it stores keys as text and values as blobs."""

# ruff: noqa: S608  names are quoted, and values are bound
import sqlite3
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.databases.sqlite.catalog import SqliteCatalog, error_name, quote
from ycsbpy.databases.sqlite.pool import PROPERTIES, SYNCHRONOUS, ConnectionPool
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.ops import Operation, Outcome, Result, Row

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.config import Config

_OK, _NOT_FOUND = Result(Outcome.OK), Result(Outcome.NOT_FOUND)
_KEY = "CAST(? AS TEXT)"
_READ = f"SELECT {{columns}} FROM {{table}} WHERE YCSB_KEY = {_KEY}"
_SCAN = f"SELECT {{columns}}, YCSB_KEY FROM {{table}} WHERE YCSB_KEY >= {_KEY} ORDER BY YCSB_KEY LIMIT ?"
_INSERT = f"REPLACE INTO {{table}} ({{columns}}, YCSB_KEY) VALUES ({{marks}}, {_KEY})"
_UPDATE = f"UPDATE {{table}} SET ({{columns}}) = ({{marks}}) WHERE YCSB_KEY = {_KEY}"
_DELETE = f"DELETE FROM {{table}} WHERE YCSB_KEY = {_KEY}"


class SqliteDriver(SyncDriver):
    """Runs each operation, and each batch, as one transaction on a SQLite file."""

    name = "sqlite"
    batches = True
    properties = PROPERTIES

    def __init__(self, config: Config) -> None:
        self._pool = ConnectionPool(config)
        fields = field_names(config)
        self._catalog = SqliteCatalog(self._pool, fields, config.integer("fieldlength"))
        self._positions = {name: position for position, name in enumerate(fields)}

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(config)

    def open(self) -> None:
        self._pool.grow(1)

    def expect_clients(self, count: int) -> None:
        self._pool.grow(count)

    def close(self) -> None:
        self._pool.close()

    def describe(self) -> Mapping[str, str]:
        return {
            "server": f"SQLite {sqlite3.sqlite_version}",
            "address": str(self._pool.file),
            "journal_mode": str(self._pool.journal_mode),
            "synchronous": SYNCHRONOUS,
            "commit_syncs": "false" if self._pool.journal_mode == "wal" else "true",  # a WAL is synced at checkpoints
        }

    def catalog(self) -> SqliteCatalog:
        return self._catalog

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return self._transaction(self._select, _READ, table, [(fields, key)])[0]

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return self._transaction(self._select, _SCAN, table, [(fields, start_key, count)])[0]

    def insert(self, table: str, key: bytes, values: Row) -> Result:
        return self._transaction(_write, _INSERT, table, [(values, key)])[0]

    def update(self, table: str, key: bytes, values: Row) -> Result:
        return self._transaction(_write, _UPDATE, table, [(values, key)])[0]

    def delete(self, table: str, key: bytes) -> Result:
        return self._transaction(_write, _DELETE, table, [({}, key)])[0]

    def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return self._transaction(self._select, _READ, table, [(row.fields, row.key) for row in rows])

    def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return self._transaction(_write, _INSERT, table, [(row.values, row.key) for row in rows])

    def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return self._transaction(_write, _UPDATE, table, [(row.values, row.key) for row in rows])

    def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return self._transaction(_write, _DELETE, table, [({}, row.key) for row in rows])

    def _transaction(
        self, execute: Callable[..., Result], template: str, table: str, rows: Sequence[tuple[Any, ...]]
    ) -> list[Result]:
        """Execute a statement once for each tuple of arguments. An error fails them all."""
        connection = self._pool.acquire()
        try:
            with connection:  # commits, or rolls back
                if len(rows) > 1:
                    connection.execute("BEGIN")
                return [execute(connection, template, table, *row) for row in rows]
        except sqlite3.Error as error:
            name = error_name(error)
            may_be_written = execute is _write and name.startswith("sqlite_ioerr")  # such as a commit's failed fsync
            outcome = Outcome.UNKNOWN if may_be_written else Outcome.FAILED
            return [Result(outcome, error=name, detail=str(error))] * len(rows)
        finally:
            self._pool.release(connection)

    def _select(
        self, connection: sqlite3.Connection, template: str, table: str, fields: Sequence[str] | None, *arguments: Any
    ) -> Result:
        wanted = sorted(fields, key=lambda name: self._positions.get(name, 0)) if fields else ()
        cursor = connection.execute(_statement(template, table, *wanted), arguments)
        names = self._catalog.field_names(cursor.description) if fields is None else wanted
        found = cursor.fetchall()
        rows = [
            {name: value for name, value in zip(names, values, strict=False) if name and value is not None}
            for values in found
        ]
        if template is _SCAN:
            return Result(Outcome.OK, rows=rows, keys=[values[-1] for values in found])
        return Result(Outcome.OK, rows[0]) if rows else _NOT_FOUND


def _write(connection: sqlite3.Connection, template: str, table: str, values: Row, key: bytes) -> Result:
    cursor = connection.execute(_statement(template, table, *values), (*values.values(), key))
    return _OK if cursor.rowcount else _NOT_FOUND


@lru_cache(maxsize=1024)
def _statement(template: str, table: str, *fields: str) -> str:
    columns = ", ".join(map(quote, fields)) or "*"
    return template.format(table=quote(table), columns=columns, marks=", ".join("?" * len(fields)))
