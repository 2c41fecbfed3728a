"""A driver with blocking calls, for tests of the code that handles such drivers."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

from ycsbpy.drivers.base import SyncDriver

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.drivers.memory import MemoryTables
    from ycsbpy.ops import Result


class BlockingMemoryDriver(SyncDriver):
    """The memory driver as a ``SyncDriver``."""

    name = "blocking-memory"

    def __init__(self, tables: MemoryTables) -> None:
        self._tables = tables
        self._lock = threading.Lock()

    @classmethod
    def from_config(cls, config: Config) -> Self:
        raise NotImplementedError

    def open(self) -> None:
        pass

    def close(self) -> None:
        pass

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        with self._lock:
            return self._tables.read(table, key, fields)

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        with self._lock:
            return self._tables.scan(table, start_key, count, fields)

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        with self._lock:
            return self._tables.insert(table, key, values)

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        with self._lock:
            return self._tables.update(table, key, values)

    def delete(self, table: str, key: bytes) -> Result:
        with self._lock:
            return self._tables.delete(table, key)
