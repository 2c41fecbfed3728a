"""Stores the operations of a trace in a temporary SQLite file, so that memory use is independent of its length.

A trace is read before its replay begins. So an invalid line is found before anything is sent, parsing delays no
operation, and even a trace from a pipe can be sorted and read repeatedly. The file is deleted when the process ends.

For speed, many operations are packed into each SQLite row. They are unpacked into a temporary table when they must be
sorted or searched.
"""

import marshal
import sqlite3
import tempfile
import threading
from contextlib import closing, contextmanager
from itertools import compress, groupby, islice
from typing import IO, TYPE_CHECKING, Any

from ycsbpy.errors import RunError
from ycsbpy.ops import OpKind
from ycsbpy.workload.trace_formats.request import TraceRequest

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_MAX_ITEMS_PER_SQLITE_BLOB = 256
_MAX_BYTES_PER_SQLITE_BLOB = 2**17

_POSSIBLE_MISSES_QUERY = """
WITH given(inserts, deletes, reads, keep_misses, with_ttls, is_repeated, operations, rest)
    AS (VALUES (?, ?, ?, ?, ?, ?, ?, ?)),
effects AS (
    SELECT trace.rowid AS number, key, kind = inserts AS is_insert,
        kind = deletes OR (with_ttls AND kind = inserts AND ttl > 0) AS removes,
        keep_misses AND kind = reads AND size IS 0 AS is_kept_miss
    FROM trace, given),
histories AS (
    SELECT number, is_insert,
        coalesce(max(number * is_insert) OVER earlier, 0) AS inserted_at,
        coalesce(max(number * removes) OVER earlier, 0) AS removed_at,
        first_value(is_kept_miss) OVER whole AS is_left_out,
        max(removes) OVER whole AS is_ever_removed
    FROM effects
    WINDOW same_key AS (PARTITION BY key ORDER BY number),
        earlier AS (same_key ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING),
        whole AS (same_key ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING)),
lookups AS (
    SELECT number,
        iif(inserted_at + removed_at, removed_at >= inserted_at, is_left_out) AS misses_at_first,
        iif(inserted_at + removed_at, removed_at >= inserted_at, is_left_out OR is_ever_removed) AS misses_later
    FROM histories WHERE NOT is_insert)
SELECT total(iif(is_repeated, misses_later, misses_at_first) AND number <= operations),
    total(misses_later), total(misses_later AND number <= rest)
FROM lookups, given
"""
"""Counts the possible misses in the first round of a replay, in a whole later round, and in the last, partial one."""


class DiskBackedTrace:
    """A trace's operations, stored in order in a temporary file. Call ``close`` when done. Raises ``RunError`` if the
    disk is full."""

    def __init__(self) -> None:
        self._file = _TemporaryDatabase()
        self._times, self._operations = DiskBackedList(self._file), DiskBackedList(self._file)
        self.size = self.max_value_bytes = self.misses = 0
        """The total bytes of all values, the bytes of the largest value, and the number of reads recorded as misses."""
        self.kinds: set[int] = set()
        self.kinds_with_ttl: set[int] = set()
        self._max_key_bytes = self._max_recorded_size = 0

    @property
    def operation_count(self) -> int:
        return len(self._operations)

    def append_requests(self, requests: Iterable[TraceRequest]) -> None:
        """Append parsed trace entries to the temporary file, and update the size statistics."""
        for block in _split_into_blocks(requests):
            times, kinds, keys, sizes, ttls, details = zip(*block, strict=True)
            self._times.append_block(times)
            self._operations.append_block(list(zip(kinds, keys, sizes, ttls, details, strict=True)))
            value_bytes = [(size or 0) + len(packed or b"") for size, packed in zip(sizes, details, strict=True)]
            self.size += sum(value_bytes)
            self.max_value_bytes = max(self.max_value_bytes, *value_bytes)
            self.misses += [kind for kind, size in zip(kinds, sizes, strict=True) if size == 0].count(OpKind.READ)
            self.kinds.update(kinds)
            self.kinds_with_ttl.update(compress(kinds, ttls))
            self._max_key_bytes = max(self._max_key_bytes, *map(len, keys))
            self._max_recorded_size = max([self._max_recorded_size, *filter(None, sizes)])

    def max_key_and_value_size(self) -> tuple[int, int]:
        """Return the maximum key length and the maximum recorded value ``size``, in bytes."""
        return self._max_key_bytes, self._max_recorded_size

    def sort_by_timestamp(self) -> None:
        """Sort the operations by time, but keep the file order of operations on the same key."""
        with self._unpack_into_temp_table():
            self._times.clear()
            self._operations.clear()
            self.size = self.misses = 0  # they are counted again
            in_order = self._file.stream_query(
                "SELECT max(at) OVER (PARTITION BY key ORDER BY rowid), kind, key, size, ttl, details "
                "FROM trace ORDER BY 1, rowid"
            )
            self.append_requests(map(TraceRequest._make, in_order))

    def spread_equal_timestamps(self) -> None:
        """Spread operations with whole-second timestamps evenly within their second. The trace must be sorted."""
        recorded, self._times = self._times, DiskBackedList(self._file)
        seconds = ((second, sum(1 for _ in operations)) for second, operations in groupby(recorded))
        self._times.extend(second + index / count for second, count in seconds for index in range(count))
        recorded.clear()

    def operations(self) -> DiskBackedList:
        """Return the operations as ``(kind, key, size, ttl, details)`` rows."""
        return self._operations

    def timestamps(self) -> DiskBackedList:
        """Return the timestamp of each operation."""
        return self._times

    def keys_to_preload(self, *, keep_misses: bool) -> tuple[DiskBackedList, int, int]:
        """Find the keys that must be loaded before a replay, because the trace uses them without inserting them first.

        With ``keep_misses``, a key is excluded if its first use was a read that found nothing, so that the replayed
        read misses too.

        Return a tuple of:

        - the ``(key, value size)`` pairs in order of first use, with ``None`` for an unknown size
        - the total bytes of these keys and their known values
        - the number of keys whose value size is unknown
        """
        with self._unpack_into_temp_table(with_details=False):
            self._file.query(
                "CREATE TABLE needed AS SELECT key, CASE WHEN size > 0 THEN size WHEN largest > 0 THEN largest "
                "WHEN largest = 0 THEN (SELECT CAST(avg(size) AS INT) FROM trace WHERE size > 0) END AS size "
                "FROM (SELECT min(rowid) AS first, max(size) AS largest FROM trace GROUP BY key) "
                "JOIN trace ON trace.rowid = first WHERE kind != ? AND NOT (? AND kind = ? AND size IS 0) "
                "ORDER BY first",
                *(OpKind.INSERT, keep_misses, OpKind.READ),
            )
        [(size, sized)] = self._file.query("SELECT total(size) + total(length(key)), count(size) FROM needed")
        needed = DiskBackedList(self._file)
        needed.extend(self._file.stream_query("SELECT key, size FROM needed ORDER BY rowid"))
        self._file.query("DROP TABLE needed")
        return needed, int(size), len(needed) - sized

    def count_possible_misses(self, operations: int, *, keep_misses: bool, with_ttls: bool, is_repeated: bool) -> int:
        """Count the operations that may find no record after a preload, because the trace itself has deleted it, has
        let it expire, or has recorded it as missing.

        ``operations`` is how many were replayed, which can be several rounds. ``is_repeated`` says that even the first
        round has followed a part of the trace.
        """
        if OpKind.DELETE not in self.kinds and not with_ttls and not (keep_misses and self.misses):
            return 0
        rounds, rest = divmod(operations, self.operation_count)
        with self._unpack_into_temp_table(with_details=False):
            [(first, later, in_last)] = self._file.query(
                _POSSIBLE_MISSES_QUERY,
                *(OpKind.INSERT, OpKind.DELETE, OpKind.READ, keep_misses, with_ttls, is_repeated, operations, rest),
            )
        return int(first + (rounds - 1) * later + in_last if rounds else first)

    def share_with_worker(self) -> None:
        """Make the trace picklable as it is now, for one other process on this machine."""
        self._file.make_named_copy()

    def close(self) -> None:
        """Close and delete the temporary file."""
        self._file.close()

    @contextmanager
    def _unpack_into_temp_table(self, *, with_details: bool = True) -> Iterator[None]:
        """Provide a temporary SQLite table named ``trace``, with one row per operation."""
        self._file.query("CREATE TABLE trace (at REAL, kind, key, size, ttl, details)")
        rows = (
            (at, kind, key, size, ttl, details if with_details else None)
            for at, (kind, key, size, ttl, details) in zip(self._times, self._operations, strict=True)
        )
        self._file.insert("INSERT INTO trace VALUES (?, ?, ?, ?, ?, ?)", rows)
        yield
        self._file.query("DROP TABLE trace")


def _split_into_blocks(requests: Iterable[TraceRequest]) -> Iterator[list[TraceRequest]]:
    """Group trace operations into blocks that are bounded by both count and bytes."""
    block: list[TraceRequest] = []
    size = 0
    for request in requests:
        block.append(request)
        if request.serialized_fields_and_values is not None:
            size += len(request.serialized_fields_and_values)
        if len(block) == _MAX_ITEMS_PER_SQLITE_BLOB or size > _MAX_BYTES_PER_SQLITE_BLOB:
            yield block
            block, size = [], 0
    if block:
        yield block


class DiskBackedList:
    """A disk-backed list of values that ``marshal`` can serialize. One block is cached, so sequential reads are fast.
    Any thread may read."""

    def __init__(self, file: _TemporaryDatabase) -> None:
        self._file, self._table = file, file.new_table("first INTEGER PRIMARY KEY, block BLOB")
        self._count = 0
        self._cached_block: tuple[int, Sequence[Any]] = (0, ())
        """The start index and the rows of the cached block, in one tuple so that they are replaced atomically."""

    def append_block(self, block: list[Any] | tuple[Any, ...]) -> None:
        """Append rows as one block, which is stored and read as a unit."""
        data = marshal.dumps(block, 2)  # later versions look for objects that occur twice, which takes time
        self._file.query(f"INSERT INTO {self._table} VALUES (?, ?)", self._count, data)  # noqa: S608
        self._count += len(block)

    def extend(self, rows: Iterable[Any]) -> None:
        """Append rows to the list. Rows should be small, because 256 of them are buffered in memory at a time."""
        rest = iter(rows)
        while block := list(islice(rest, _MAX_ITEMS_PER_SQLITE_BLOB)):
            self.append_block(block)

    def clear(self) -> None:
        """Remove all rows, so that their disk space can be reused."""
        self._file.query(f"DELETE FROM {self._table}")  # noqa: S608
        self._count, self._cached_block = 0, (0, ())

    def __len__(self) -> int:
        return self._count

    def __getitem__(self, index: int) -> Any:
        first, block = self._cached_block
        if not 0 <= index - first < len(block):
            first, block = self._cached_block = self._read_block_at(index)
        return block[index - first]

    def __iter__(self) -> Iterator[Any]:
        index = 0
        while index < self._count:
            _, block = self._read_block_at(index)
            yield from block
            index += len(block)

    def _read_block_at(self, index: int) -> tuple[int, Sequence[Any]]:
        selection = f"SELECT first, block FROM {self._table} WHERE first <= ? ORDER BY first DESC LIMIT 1"  # noqa: S608
        [(first, data)] = self._file.query(selection, index)
        return first, marshal.loads(data)  # noqa: S302  this process has written them


class _TemporaryDatabase:
    """A thread-safe temporary SQLite database."""

    def __init__(self, path: str = "") -> None:
        self._database = sqlite3.connect(path, check_same_thread=False)
        self._copy: IO[bytes] | None = None
        self._lock = threading.RLock()
        self._tables = 0
        self.query("PRAGMA journal_mode = OFF")

    def new_table(self, columns: str) -> str:
        """Create a table, and return its name."""
        self._tables += 1
        self.query(f"CREATE TABLE list{self._tables} ({columns})")
        return f"list{self._tables}"

    def query(self, statement: str, *values: int | bytes) -> list[Any]:
        """Run a statement, and return all of its rows."""
        with self._exclusive_access():
            return self._database.execute(statement, values).fetchall()

    def stream_query(self, selection: str) -> Iterator[Any]:
        """Run a query and yield its rows one at a time."""
        with self._exclusive_access():
            yield from self._database.execute(selection)

    def insert(self, statement: str, rows: Iterable[Sequence[Any]]) -> None:
        """Run a statement for each row."""
        with self._exclusive_access():
            self._database.executemany(statement, rows)

    def make_named_copy(self) -> None:
        """Copy the database to a file that an unpickled object opens. SQLite's own temporary file has no name."""
        self._copy = tempfile.NamedTemporaryFile(prefix="ycsbpy-trace-")  # noqa: SIM115  until ``close``
        with self._exclusive_access(), closing(sqlite3.connect(self._copy.name)) as copy:
            self._database.commit()
            self._database.backup(copy)

    def __reduce__(self) -> tuple[type, tuple[str]]:
        if self._copy is None:
            raise TypeError("a trace belongs to the process that has read it")
        return _TemporaryDatabase, (self._copy.name,)

    def close(self) -> None:
        with self._lock:
            self._database.close()
            if self._copy is not None:
                self._copy.close()

    @contextmanager
    def _exclusive_access(self) -> Iterator[None]:
        try:
            with self._lock:
                yield
        except sqlite3.OperationalError as error:
            raise RunError(
                f"the trace cannot be kept in a temporary file: {error}; set TMPDIR to a folder with more room, or "
                "replay a part with --duration or operationcount"
            ) from None
