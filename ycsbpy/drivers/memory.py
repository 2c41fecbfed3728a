"""An in-memory database driver. It is the reference implementation of the ``Driver`` interface, and is used to measure
ycsbpy's overhead.

``MemoryTables`` stores the records, and implements read, insert and the other operations. The driver is a thin wrapper
around it, as is the fault-injecting ``ycsbpy.testing.ScriptedDriver``.

The keys are not sorted until the first scan, so workloads without scans do not pay for sorting.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from sortedcontainers import SortedList

from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.memory_access import InMemoryKeyValueApi, MemoryKeyValueStore, track_memory_use
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.ops import Outcome, Result, Row

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation

_OK_RESULT = Result(Outcome.OK)
_NOT_FOUND_RESULT = Result(Outcome.NOT_FOUND)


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
        track_memory_use(len(key), values.values())
        self._table(table).put(key, self._sort_fields(dict(values)))
        return _OK_RESULT

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        stored = self._table(table)
        old = stored.rows.get(key)
        if old is None:
            return _NOT_FOUND_RESULT
        track_memory_use(0, values.values())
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
