"""A native engine for a table in TiKV, with the helpers that answer its questions about Regions and locks."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.native_path import NativeEngine
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.drivers.tikv.lock_answers import LockAnswers
from ycsbpy.drivers.tikv.lookups import Lookups

if TYPE_CHECKING:
    from ycsbpy._native.engine import Engine
    from ycsbpy.drivers.tikv.tikv_python import TikvPythonDriver

__all__ = ["TikvEngine"]


class TikvEngine(NativeEngine):
    def __init__(self, engine: Engine, driver: TikvPythonDriver, table: str) -> None:
        is_txn = driver.codec.is_txn
        self.engine = engine
        self._start, self._end = map(driver.codec.key, table_range(table, b""))
        self._locks = LockAnswers(engine, driver.lock_resolver(), driver.settings.timeout_seconds) if is_txn else None
        self._lookups = Lookups(engine, driver.directory(), needs_timestamps=is_txn)

    def connect(self, seconds: float) -> None:
        self._lookups.load(self._start, self._end)
        self.engine.connect(time.monotonic_ns() + round(seconds * NS_PER_SECOND))

    def start(self) -> None:
        self._lookups.start()
        if self._locks is not None:
            self._locks.start()

    def cancel(self) -> None:
        self._lookups.cancel()

    def close(self) -> None:
        self._lookups.close()
        if self._locks is not None:
            self._locks.close()
