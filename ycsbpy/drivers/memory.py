"""An in-memory database driver. It is the reference implementation of the ``Driver`` interface, and is used to measure
ycsbpy's overhead.

``MemoryTables`` stores the records, and implements read, insert and the other operations. The driver is a thin wrapper
around it, as is the fault-injecting ``ycsbpy.testing.ScriptedDriver``.

The keys are not sorted until the first scan, so workloads without scans do not pay for sorting.
"""

from __future__ import annotations

import math
import time
from itertools import islice
from typing import TYPE_CHECKING, ClassVar

from sortedcontainers import SortedList

from ycsbpy.drivers.access import AccessError, AutoCommitKeyValueApi, Transaction, require_bytes, unsupported_call_error
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.drivers.write_overlay import UncommittedWrites
from ycsbpy.ops import Outcome, Result, Row
from ycsbpy.processes.memory_limit import MemoryLimitChecker

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.drivers.access import Pair
    from ycsbpy.ops import Operation

_OK_RESULT = Result(Outcome.OK)
_NOT_FOUND_RESULT = Result(Outcome.NOT_FOUND)

_VALUE_AND_EXPIRY_IF_MISSING = (None, math.inf)
_VALUE_OVERHEAD_BYTES = 150
"""The approximate Python object overhead per stored value, in bytes."""
_out_of_memory_guard = MemoryLimitChecker("the database memory")


class _Table:
    def __init__(self) -> None:
        self.rows: dict[bytes, dict[str, bytes]] = {}
        self.pairs = MemoryKeyValueStore()
        self.order: SortedList[bytes] | None = None

    def put(self, key: bytes, row: dict[str, bytes]) -> None:
        if self.order is not None and key not in self.rows:
            self.order.add(key)
        self.rows[key] = row

    def remove(self, key: bytes) -> None:
        if self.rows.pop(key, None) is not None and self.order is not None:
            self.order.remove(key)

    def keys_from(self, key: bytes) -> Iterator[bytes]:
        if self.order is None:
            self.order = SortedList(self.rows)
        return self.order.irange(key)


class MemoryTables:
    """In-memory tables with the same methods and results as a driver. Not thread-safe.

    A returned row never changes: an update replaces the row with a new one.
    """

    def __init__(self, fields: Sequence[str] = ()) -> None:
        """Create empty storage. Rows list the configured ``fields`` first, then any other fields in the order first
        written."""
        self._fields = list(fields)
        self._position = {name: position for position, name in enumerate(fields)}
        self._tables: dict[str, _Table] = {}

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        row = self._table(table).rows.get(key)
        if row is None:
            return _NOT_FOUND_RESULT
        return Result(Outcome.OK, row if fields is None else _select_fields(row, fields))

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        stored = self._table(table)
        keys: list[bytes] = []
        rows: list[Row] = []
        if count > 0:
            for key in stored.keys_from(start_key):
                row = stored.rows[key]
                keys.append(key)
                rows.append(row if fields is None else _select_fields(row, fields))
                if len(rows) == count:
                    break
        return Result(Outcome.OK, rows=rows, keys=keys)

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        _track_memory_use(len(key), values.values())
        self._table(table).put(key, self._sort_fields(dict(values)))
        return _OK_RESULT

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        stored = self._table(table)
        old = stored.rows.get(key)
        if old is None:
            return _NOT_FOUND_RESULT
        _track_memory_use(0, values.values())
        new = {**old, **values}
        stored.rows[key] = new if len(new) == len(old) else self._sort_fields(new)
        return _OK_RESULT

    def delete(self, table: str, key: bytes) -> Result:
        self._table(table).remove(key)
        return _OK_RESULT

    def pairs(self, table: str) -> MemoryKeyValueStore:
        """Return the store for a table's raw key-value calls, such as ``db.get`` and ``db.put``. YCSB records, which
        have fields, are stored separately."""
        return self._table(table).pairs

    def clear(self) -> None:
        """Remove all tables."""
        self._tables.clear()

    def _table(self, name: str) -> _Table:
        table = self._tables.get(name)
        if table is None:
            table = self._tables[name] = _Table()
        return table

    def _sort_fields(self, row: dict[str, bytes]) -> dict[str, bytes]:
        if list(row) == self._fields[: len(row)]:
            return row
        after = len(self._position)
        return {name: row[name] for name in sorted(row, key=lambda name: self._position.get(name, after))}


def _select_fields(row: Row, fields: Sequence[str]) -> Row:
    if len(fields) == 1:
        return {fields[0]: row[fields[0]]} if fields[0] in row else {}
    return {name: value for name, value in row.items() if name in fields}


class MemoryDriver(Driver):
    """An asyncio driver backed by ``MemoryTables``.

    Its calls never suspend, and work on any event loop (``any_loop``). Its records are lost when the process ends
    (``keeps_data`` is false).
    """

    name: ClassVar[str] = "memory"
    any_loop: ClassVar[bool] = True
    keeps_data: ClassVar[bool] = False
    batches: ClassVar[bool] = True

    def __init__(self, tables: MemoryTables | None = None) -> None:
        """Create the driver. If ``tables`` is given, the records survive ``close``; otherwise ``close`` removes
        them."""
        self._owns_tables = tables is None
        self.tables = MemoryTables() if tables is None else tables

    @classmethod
    def from_config(cls, config: Config) -> Self:
        driver = cls(MemoryTables(field_names(config)))
        driver._owns_tables = True
        return driver

    async def open(self) -> None:
        pass

    async def close(self) -> None:
        if self._owns_tables:
            self.tables.clear()

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> InMemoryKeyValueApi:
        return InMemoryKeyValueApi(self.tables.pairs(table), atomic=atomic)

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        return self.tables.read(table, key, fields)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return self.tables.scan(table, start_key, count, fields)

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.tables.insert(table, key, values)

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return self.tables.update(table, key, values)

    async def delete(self, table: str, key: bytes) -> Result:
        return self.tables.delete(table, key)

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [self.tables.read(table, row.key, row.fields) for row in rows]

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [self.tables.insert(table, row.key, row.values or {}) for row in rows]

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [self.tables.update(table, row.key, row.values or {}) for row in rows]

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [self.tables.delete(table, row.key) for row in rows]


def _track_memory_use(key_bytes: int, values: Collection[bytes]) -> None:
    """Account for values that are about to be stored, and abort the job if memory is nearly full."""
    _out_of_memory_guard.track_allocation(key_bytes + sum(map(len, values)) + _VALUE_OVERHEAD_BYTES * (1 + len(values)))


class MemoryKeyValueStore:
    """The keys and values of one table."""

    def __init__(self) -> None:
        self._values: dict[bytes, tuple[bytes, float]] = {}
        """The value and expiry time of each key."""
        self._order: SortedList[bytes] = SortedList()
        self.open_transactions: set[_Transaction] = set()

    def get(self, key: bytes) -> bytes | None:
        value, expires = self._values.get(require_bytes(key, "key"), _VALUE_AND_EXPIRY_IF_MISSING)
        return value if time.monotonic() < expires else None

    def scan(self, start: bytes, end: bytes, count: int, *, reverse: bool) -> list[Pair]:
        keys = self._order.irange(start, end or None, inclusive=(True, False), reverse=reverse)
        pairs = ((key, value) for key in keys if (value := self.get(key)) is not None)
        return list(islice(pairs, min(count, len(self._values))))

    def write(self, key: bytes, value: bytes | None, ttl: int | None = None) -> None:
        """Store a value, or delete the key if the value is ``None``."""
        _out_of_memory_guard.track_allocation(len(key) + len(value or b"") + _VALUE_OVERHEAD_BYTES)
        for transaction in self.open_transactions:
            transaction.save_value_before_overwrite(key, self.get(key))
        if value is not None:
            if key not in self._values:
                self._order.add(key)
            self._values[key] = value, time.monotonic() + (ttl or math.inf)
        elif self._values.pop(key, None):
            self._order.remove(key)


class InMemoryKeyValueApi(AutoCommitKeyValueApi):
    """The key-value API for one in-memory table. It supports transactions as well as TTLs and compare-and-swap."""

    def __init__(self, pairs: MemoryKeyValueStore, *, atomic: bool) -> None:
        super().__init__(0)
        self._pairs = pairs
        self._atomic = atomic

    def begin(self, *, pessimistic: bool = False) -> Transaction:
        return _Transaction(self._pairs, pessimistic=pessimistic)

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        return self._pairs.get(key)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        for key, value in pairs.items():
            self._pairs.write(require_bytes(key, "key"), require_bytes(value, "value"), ttl)

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        if not self._atomic:
            raise unsupported_call_error("atomic")
        before = self._pairs.get(key)
        if before == expected:
            self._pairs.write(key, require_bytes(value, "value"), ttl)
        return before == expected, before


class _Transaction(Transaction):
    def __init__(self, pairs: MemoryKeyValueStore, *, pessimistic: bool) -> None:
        self._pairs = pairs
        self._pessimistic = pessimistic
        self._writes: dict[bytes, bytes | None] = {}
        self._locked: set[bytes] = set()
        self._changed: set[bytes] = set()
        self._overlay = UncommittedWrites()
        """The transaction's writes, and the snapshot values of keys that other writers have changed since it began."""
        pairs.open_transactions.add(self)

    def save_value_before_overwrite(self, key: bytes, old: bytes | None) -> None:
        """Save a key's snapshot value before another writer changes it."""
        self._changed.add(key)
        if key not in self._overlay.values:
            self._overlay.update({key: old})

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        if for_update and self._pessimistic:
            self._locked.add(key)
        return self._overlay.values.get(key, self._pairs.get(key))

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        return {key: value for key in keys if (value := await self.get(key, for_update=for_update)) is not None}

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        return await self._overlay.scan(self._scan_committed, start, end, count, reverse=reverse, keys_only=keys_only)

    async def _scan_committed(
        self, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool
    ) -> list[Pair]:
        pairs = self._pairs.scan(start, end, count, reverse=reverse)
        return [(key, b"") for key, _ in pairs] if keys_only else pairs

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        await self.put_many({key: value}, ttl=ttl)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        if ttl:
            raise unsupported_call_error("ttl")
        self._write({require_bytes(key, "key"): require_bytes(value, "value") for key, value in pairs.items()})

    async def delete(self, key: bytes) -> None:
        await self.delete_many([key])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        self._write(dict.fromkeys(require_bytes(key, "key") for key in keys))

    def _write(self, values: Mapping[bytes, bytes | None]) -> None:
        _track_memory_use(sum(map(len, values)), [value or b"" for value in values.values()])
        self._writes.update(values)
        self._overlay.update(values)

    async def commit(self) -> None:
        await self.rollback()
        if not self._changed.isdisjoint((*self._writes, *self._locked)):
            raise AccessError(Outcome.FAILED, "write_conflict")
        for key, value in self._writes.items():
            self._pairs.write(key, value)

    async def rollback(self) -> None:
        self._pairs.open_transactions.discard(self)
