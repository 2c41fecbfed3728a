"""Keeps the operations of a trace in a temporary SQLite file, so that its length does not change the memory needed.

A trace is read before its replay begins. So a wrong line is found before anything is sent, parsing delays no operation,
and a trace from a pipe can be sorted, preloaded and repeated. The file has no name, and is gone when the process ends.
"""

from __future__ import annotations

import sqlite3
import threading
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import RunError
from ycsbpy.ops import OpKind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.workload.trace_formats.request import Request

__all__ = ["Rows", "TraceStore"]

_BLOCK_ROWS = 64
_BLOCK_BYTES = 2**16


class TraceStore:
    """Operations in order. Call ``close`` at the end. Raises ``RunError`` if there is no room for them."""

    def __init__(self) -> None:
        self._database = sqlite3.connect("", check_same_thread=False)
        self._lock = threading.Lock()
        self.query("PRAGMA journal_mode = OFF")
        self.query("CREATE TABLE trace (at REAL, kind, key, size, ttl, details)")
        self.count = self.size = self.largest = self.misses = 0
        """The operations, the bytes of all values and of the largest, and the reads recorded as misses."""
        self.kinds: set[int] = set()
        self.kinds_with_ttl: set[int] = set()

    def fill(self, requests: Iterable[Request]) -> None:
        """Append operations."""
        try:
            self._database.executemany("INSERT INTO trace VALUES (?, ?, ?, ?, ?, ?)", requests)
        except sqlite3.OperationalError as error:
            raise _no_room(error) from None
        [(*figures, kinds, with_ttl)] = self.query(
            "SELECT count(), sum(bytes), max(bytes), sum(size = 0 AND kind = ?), "
            "group_concat(DISTINCT kind), group_concat(DISTINCT CASE WHEN ttl > 0 THEN kind END) "
            "FROM (SELECT *, ifnull(size, 0) + ifnull(length(details), 0) AS bytes FROM trace)",
            OpKind.READ,
        )
        self.count, self.size, self.largest, self.misses = (figure or 0 for figure in figures)
        self.kinds, self.kinds_with_ttl = ({*map(int, one.split(","))} if one else set() for one in (kinds, with_ttl))

    def longest(self) -> tuple[int, int]:
        """The bytes of the longest key, and of the longest value of which the trace has only the size."""
        [(key, size)] = self.query("SELECT max(length(key)), max(size) FROM trace")
        return key or 0, size or 0

    def sort(self) -> None:
        """Sort by time. An operation is never due before one on its key that stands above it."""
        self.query("ALTER TABLE trace RENAME TO unsorted")
        self.query(
            "CREATE TABLE trace AS SELECT max(at) OVER (PARTITION BY key ORDER BY rowid) AS at, kind, key, size, ttl, "
            "details FROM unsorted ORDER BY 1, rowid"
        )
        self.query("DROP TABLE unsorted")

    def spread(self) -> None:
        """Spread the operations of each second evenly over it. They must be sorted."""
        first = 1
        while first <= self.count:
            later = "SELECT rowid FROM trace WHERE rowid > ? AND at > (SELECT at FROM trace WHERE rowid = ?) LIMIT 1"
            [(end,)] = self.query(later, first, first) or [(self.count + 1,)]
            spread = "UPDATE trace SET at = at + 1.0 * (rowid - ?) / ? WHERE rowid > ? AND rowid < ?"
            self.query(spread, first, end - first, first, end)
            first = end

    def operations(self) -> Rows:
        """The members of each ``Request`` after its time."""
        block = max(1, min(_BLOCK_ROWS, _BLOCK_BYTES // (self.largest + 1)))
        return Rows(self, "SELECT kind, key, size, ttl, details FROM trace", self.count, block)

    def times(self) -> Rows:
        """The time of each operation."""
        return Rows(self, "SELECT at FROM trace", self.count)

    def needed_keys(self, *, keep_misses: bool) -> tuple[Rows, int, int]:
        """The keys that are used before an insert of them, in the order of their first use, each with the size of its
        value or None. Also the sum of those sizes and of the keys' lengths, and the number of keys without a size.
        ``keep_misses`` leaves out keys whose first read found nothing."""
        self.query(
            "CREATE TABLE needed AS SELECT key, CASE WHEN size > 0 THEN size WHEN largest > 0 THEN largest "
            "WHEN largest = 0 THEN (SELECT CAST(avg(size) AS INT) FROM trace WHERE size > 0) END AS size "
            "FROM (SELECT min(rowid) AS first, max(size) AS largest FROM trace GROUP BY key) "
            "JOIN trace ON trace.rowid = first WHERE kind != ? AND NOT (? AND kind = ? AND size IS 0) ORDER BY first",
            *(OpKind.INSERT, keep_misses, OpKind.READ),
        )
        [(count, size, sized)] = self.query("SELECT count(), total(size) + total(length(key)), count(size) FROM needed")
        return Rows(self, "SELECT key, size FROM needed", count), int(size), count - sized

    def query(self, statement: str, *values: int) -> list[Any]:
        """Run a statement, from any thread. Write ``?`` for each value: early releases of CPython 3.12 warn about
        ``?1``."""
        try:
            with self._lock:
                return self._database.execute(statement, values).fetchall()
        except sqlite3.OperationalError as error:
            raise _no_room(error) from None

    def close(self) -> None:
        """Remove the file."""
        with self._lock:
            self._database.close()


class Rows:
    """Rows of a store by their place from 0, or values if there is one column. They are read in small blocks."""

    def __init__(self, store: TraceStore, selection: str, count: int, block: int = _BLOCK_ROWS) -> None:
        @lru_cache(maxsize=2)
        def read(number: int) -> list[Any]:
            rows = store.query(f"{selection} WHERE rowid > ? ORDER BY rowid LIMIT ?", number * block, block)
            return [value for (value,) in rows] if rows and len(rows[0]) == 1 else rows

        self._read, self._count, self._block = read, count, block

    def __len__(self) -> int:
        return self._count

    def __getitem__(self, place: int) -> Any:
        return self._read(place // self._block)[place % self._block]


def _no_room(error: sqlite3.Error) -> RunError:
    return RunError(
        f"the trace cannot be kept in a temporary file: {error}; set TMPDIR to a folder with more room, or replay a "
        "part with --duration or operationcount"
    )
