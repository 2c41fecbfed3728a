"""A store's engine on SQLite, for the versions of Python that have no RocksDB."""

import fcntl
import sqlite3
from contextlib import ExitStack, closing
from itertools import chain, islice
from typing import TYPE_CHECKING
from weakref import WeakSet

from ycsbpy.minicluster.store.engine import BEYOND_ALL_KEYS, DELETE, PUT, EngineError, KvEngine

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator, Sequence
    from pathlib import Path

    from ycsbpy.minicluster.store.engine import Mutation, Row

_SET_UP = """
PRAGMA auto_vacuum = FULL;
PRAGMA journal_mode = WAL;
PRAGMA journal_size_limit = 16777216;
PRAGMA cache_size = -65536;
CREATE TABLE IF NOT EXISTS kv (cf INTEGER NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL, PRIMARY KEY (cf, key));
"""
_GET = "SELECT value FROM kv WHERE cf = ? AND key = ?"
_SCAN = "SELECT key, value FROM kv WHERE cf = ? AND key >= ? AND key < ? ORDER BY key"
_PUT = "INSERT INTO kv VALUES (?, ?, ?) ON CONFLICT (cf, key) DO UPDATE SET value = excluded.value"
_DELETE = "DELETE FROM kv WHERE cf = ? AND key = ?"
_DELETE_RANGE = "DELETE FROM kv WHERE cf = ? AND key >= ? AND key < ?"


class SqliteEngine(KvEngine):
    """Keeps all column families in one table.

    Each unfinished scan has a connection of its own, which sees a snapshot because the database is in WAL mode. Without
    ``sync``, writes survive a crash of the process, but not of the machine.
    """

    def __init__(self, file: Path, *, sync: bool = False) -> None:
        self.sync = sync
        self._file = file
        self._idle_readers: list[sqlite3.Connection] = []
        self._scans: WeakSet[Generator[Row]] = WeakSet()
        with ExitStack() as resources:
            lock = resources.enter_context(file.with_suffix(".lock").open("a"))
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise EngineError("another store holds the lock on these data") from None
            self._writer = resources.enter_context(self._connect())
            self._writer.execute(f"PRAGMA synchronous = {'FULL' if sync else 'NORMAL'}")
            self._writer.executescript(_SET_UP)
            self._resources = resources.pop_all()

    def _connect(self) -> closing[sqlite3.Connection]:
        # The garbage collector can end an abandoned scan in any thread.
        return closing(sqlite3.connect(self._file, check_same_thread=False))

    def get(self, cf: int, key: bytes) -> bytes | None:
        row: tuple[bytes] | None = self._writer.execute(_GET, (cf, key)).fetchone()
        return None if row is None else row[0]

    def write(self, mutations: Sequence[Mutation]) -> None:
        try:
            with self._writer as transaction:
                for operation, cf, key, value in mutations:
                    if operation == PUT:
                        transaction.execute(_PUT, (cf, key, value))
                    elif operation == DELETE:
                        transaction.execute(_DELETE, (cf, key))
                    else:
                        transaction.execute(_DELETE_RANGE, (cf, key, value or BEYOND_ALL_KEYS))
        except sqlite3.Error as error:
            raise EngineError(str(error)) from error

    def rows(self, cf: int, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Row]:
        scan = self._scan(f"{_SCAN} DESC" if reverse else _SCAN, (cf, start, end or BEYOND_ALL_KEYS))
        self._scans.add(scan)
        first_row = list(islice(scan, 1))  # the snapshot is taken now, not when the caller begins to iterate
        return chain(first_row, scan)

    def _scan(self, query: str, parameters: Sequence[object]) -> Generator[Row]:
        if not self._idle_readers:
            self._idle_readers.append(self._resources.enter_context(self._connect()))
        reader = self._idle_readers.pop()
        try:
            with closing(reader.execute(query, parameters)) as cursor:
                yield from cursor
        finally:
            self._idle_readers.append(reader)

    def close(self) -> None:
        for scan in list(self._scans):
            scan.close()
        self._resources.close()
