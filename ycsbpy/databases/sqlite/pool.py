"""The connections to a SQLite file, and their properties."""

import sqlite3
import threading
from collections import deque
from functools import partial
from pathlib import Path
from queue import SimpleQueue

from ycsbpy.config import Config, Kind, Property, Tool
from ycsbpy.errors import ClusterError

SYNCHRONOUS = "normal"  # as in go-ycsb
_BUSY_TIMEOUT_S = 5  # as in go-ycsb
_NO_RETRIES = f"SQLite itself waits up to {_BUSY_TIMEOUT_S} s for a lock"
_property = partial(Property, tools=(Tool.GO,))
PROPERTIES = (
    _property("sqlite.db", Kind.PATH, "/tmp/sqlite.db", "The database file."),  # noqa: S108  go-ycsb's default
    _property("sqlite.mode", Kind.CHOICE, "rwc", "Read, also write, or also create it.", choices=("ro", "rw", "rwc")),
    _property(
        "sqlite.journalmode",
        Kind.CHOICE,
        None,
        "The journal mode.",
        choices=("wal", "delete", "truncate", "persist", "memory", "off"),
        unset="wal for a new file; an existing file is not converted",
    ),
    _property(
        "sqlite.cache",
        Kind.CHOICE,
        "private",
        "Whether the connections share a page cache.",
        choices=("private", "shared"),
        differs="With go-ycsb's shared, concurrent connections fail instead of waiting for a lock",
    ),
    _property(
        "sqlite.maxopenconns",
        Kind.INT,
        "1",
        "The most connections of a process; 0 for one per client.",
        _applies_to_probes=False,
    ),
    _property("sqlite.maxidleconns", Kind.INT, "2", "", ignored="all connections stay open"),
    _property("sqlite.optimistic", Kind.BOOL, "false", "", ignored=_NO_RETRIES),
    _property("sqlite.optimistic_backoff_ms", Kind.INT, "5", "", ignored=_NO_RETRIES),
)


class ConnectionPool:
    """Lends connections to threads in the order of their requests.

    With a plain queue, one thread would take its connection back again and again, and the percentiles would hide the
    waits of the others.
    """

    def __init__(self, config: Config) -> None:
        if config.text("sqlite.db") in ("", ":memory:"):
            raise config.error("sqlite.db", "must be a file, so that a run finds the records of the load")
        self.file = Path(config.text("sqlite.db")).expanduser().absolute()
        self._uri = f"{self.file.as_uri()}?mode={config.text('sqlite.mode')}&cache={config.text('sqlite.cache')}"
        self.journal_mode = config.value("sqlite.journalmode")
        self._limit = config.integer("sqlite.maxopenconns")
        self._size = 0
        self._idle: list[sqlite3.Connection] = []
        self._waiters: deque[SimpleQueue[sqlite3.Connection]] = deque()
        self._lock = threading.Lock()

    def grow(self, clients: int) -> None:
        """Open the connections that this many clients may use. Raises ``ClusterError``."""
        try:
            while self._size < (min(clients, self._limit) if self._limit > 0 else clients):
                connection = sqlite3.connect(
                    self._uri, timeout=_BUSY_TIMEOUT_S, isolation_level=None, check_same_thread=False, uri=True
                )
                self._size += 1
                try:
                    self._configure(connection)
                finally:
                    self.release(connection)
        except sqlite3.Error as error:
            raise ClusterError(f"sqlite.db: cannot open {self.file}: {error}") from error

    def _configure(self, connection: sqlite3.Connection) -> None:
        connection.execute(f"PRAGMA synchronous = {SYNCHRONOUS}")
        [(pages,)] = connection.execute("PRAGMA page_count")
        assignment = f" = {self.journal_mode or 'wal'}" if self.journal_mode or not pages else ""
        [(self.journal_mode,)] = connection.execute("PRAGMA journal_mode" + assignment)
        connection.text_factory = bytes

    def acquire(self) -> sqlite3.Connection:
        with self._lock:
            if self._idle:
                return self._idle.pop()
            if not self._size:
                raise ClusterError(f"{self.file} is not open")
            turn: SimpleQueue[sqlite3.Connection] = SimpleQueue()
            self._waiters.append(turn)
        return turn.get()

    def release(self, connection: sqlite3.Connection) -> None:
        with self._lock:
            if self._waiters:
                self._waiters.popleft().put(connection)
            else:
                self._idle.append(connection)

    def close(self) -> None:
        while self._size:
            self.acquire().close()
            self._size -= 1
