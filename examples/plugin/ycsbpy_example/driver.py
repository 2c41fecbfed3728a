"""A driver that stores records in a SQLite file. Its calls block, so ycsbpy uses one thread per client."""

from __future__ import annotations

import json
import sqlite3
import threading
from contextlib import closing
from typing import TYPE_CHECKING, ClassVar

from ycsbpy import Outcome, Property, Result, SyncDriver
from ycsbpy.config import Kind
from ycsbpy.errors import DriverError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Self

    from ycsbpy import Config

PATH_PROPERTY = Property("sqlite.path", Kind.PATH, "example.sqlite", "The file that holds the records.")


class SqliteDriver(SyncDriver):
    """A SQLite driver. Usage: ``ycsbpy run example-sqlite -p sqlite.path=FILE``."""

    name: ClassVar[str] = "example-sqlite"
    properties: ClassVar[Sequence[Property]] = (PATH_PROPERTY,)

    def __init__(self, path: str, fields: Sequence[str]) -> None:
        self._path = path
        self._fields = list(fields)
        self._local = threading.local()
        self._connections: list[sqlite3.Connection] = []

    @classmethod
    def from_config(cls, config: Config) -> Self:
        prefix, count = config.text("fieldnameprefix"), config.integer("fieldcount")
        return cls(config.text("sqlite.path"), [f"{prefix}{number}" for number in range(count)])

    def open(self) -> None:
        try:
            with closing(sqlite3.connect(self._path)) as connection:
                connection.execute("PRAGMA journal_mode = WAL")
                connection.execute(
                    "CREATE TABLE IF NOT EXISTS records (place TEXT, key BLOB, value TEXT, PRIMARY KEY (place, key))"
                )
        except sqlite3.Error as error:
            raise DriverError(f"{self._path}: {error}") from error

    def close(self) -> None:
        while self._connections:
            self._connections.pop().close()
        self._local = threading.local()

    def describe(self) -> Mapping[str, str]:
        return {"client": f"SQLite {sqlite3.sqlite_version}", "file": self._path}

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        query = "SELECT value FROM records WHERE place = ? AND key = ?"
        try:
            stored = self._connection().execute(query, (table, key)).fetchone()
        except sqlite3.Error as error:
            return _failed_result(error)
        return (
            Result(Outcome.NOT_FOUND) if stored is None else Result(Outcome.OK, row=self._decode_row(stored[0], fields))
        )

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        query = "SELECT key, value FROM records WHERE place = ? AND key >= ? ORDER BY key LIMIT ?"
        try:
            stored = self._connection().execute(query, (table, start_key, max(0, count))).fetchall()
        except sqlite3.Error as error:
            return _failed_result(error)
        rows = [self._decode_row(value, fields) for _, value in stored]
        return Result(Outcome.OK, rows=rows, keys=[key for key, _ in stored])

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self._write("INSERT OR REPLACE INTO records VALUES (?, ?, ?)", (table, key, _encode_row(values)))

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        read = self.read(table, key, None)
        if read.row is None:
            return read
        return self._write(
            "UPDATE records SET value = ? WHERE place = ? AND key = ?",
            (_encode_row({**read.row, **values}), table, key),
        )

    def delete(self, table: str, key: bytes) -> Result:
        return self._write("DELETE FROM records WHERE place = ? AND key = ?", (table, key))

    def _write(self, statement: str, arguments: tuple[object, ...]) -> Result:
        """Run a statement in a transaction. SQLite rolls back on error, so a failed write has no effect."""
        try:
            with self._connection() as connection:
                connection.execute(statement, arguments)
        except sqlite3.Error as error:
            return _failed_result(error)
        return Result(Outcome.OK)

    def _connection(self) -> sqlite3.Connection:
        """Return this thread's connection."""
        connection: sqlite3.Connection | None = getattr(self._local, "connection", None)
        if connection is None:
            # close() closes all connections from one thread, so SQLite must not check the thread.
            connection = sqlite3.connect(self._path, timeout=30, check_same_thread=False)
            # With this setting, commits survive a crash of the process, but not a power failure.
            connection.execute("PRAGMA synchronous = NORMAL")
            self._local.connection = connection
            self._connections.append(connection)
        return connection

    def _decode_row(self, text: str, fields: Sequence[str] | None) -> dict[str, bytes]:
        values = json.loads(text)
        wanted = [name for name in self._fields if name in values and (fields is None or name in fields)]
        return {name: values[name].encode("latin-1") for name in wanted}


def _encode_row(values: Mapping[str, bytes]) -> str:
    return json.dumps({name: value.decode("latin-1") for name, value in values.items()})


def _failed_result(error: sqlite3.Error) -> Result:
    return Result(Outcome.FAILED, error=type(error).__name__.lower(), detail=str(error))
