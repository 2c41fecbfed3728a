"""The key-value API of the memory driver.

Transactions read a snapshot. There are no real locks, so pessimistic transactions are only emulated: the commit fails
with a conflict if another client has changed a key that was read for update.
"""

from __future__ import annotations

import math
import time
from itertools import islice
from typing import TYPE_CHECKING

from sortedcontainers import SortedList

from ycsbpy.drivers.access import AccessError, AutoCommitKeyValueApi, Transaction, require_bytes, unsupported_call_error
from ycsbpy.drivers.write_overlay import UncommittedWrites
from ycsbpy.ops import Outcome
from ycsbpy.processes.memory_limit import MemoryLimitChecker

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ycsbpy.drivers.access import Pair

_VALUE_AND_EXPIRY_IF_MISSING = (None, math.inf)
_VALUE_OVERHEAD_BYTES = 150
"""The approximate Python object overhead per stored value, in bytes."""
_out_of_memory_guard = MemoryLimitChecker("the database memory")


def track_memory_use(key_bytes: int, values: Collection[bytes]) -> None:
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
        track_memory_use(sum(map(len, values)), [value or b"" for value in values.values()])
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
