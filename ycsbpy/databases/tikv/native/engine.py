"""Wraps the native engine for a TiKV table, with the Python threads that look up Regions and resolve locks for it."""

from __future__ import annotations

import asyncio
import threading
import time
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.native.lock_dispatcher import LockRequestDispatcher
from ycsbpy.databases.tikv.native.lookups import PdLookupThread
from ycsbpy.drivers.engine_adapter import NativeLoadGenerator
from ycsbpy.drivers.rowcodec import table_range

if TYPE_CHECKING:
    from ycsbpy._native.calls import TikvCallSender
    from ycsbpy._native.engine import TikvLoadGenerator
    from ycsbpy.databases.tikv.python_driver import TikvPythonDriver


class TikvEngine(NativeLoadGenerator):
    def __init__(self, engine: TikvLoadGenerator, driver: TikvPythonDriver, table: str) -> None:
        is_txn = driver.codec.is_txn
        self.engine = engine
        self._start, self._end = map(driver.codec.add_prefix, table_range(table, b""))
        self._locks = (
            LockRequestDispatcher(engine, driver.lock_resolver(), driver.settings.timeout_seconds) if is_txn else None
        )
        self._lookups = PdLookupThread(engine, driver.directory(), needs_timestamps=is_txn)

    def connect(self, timeout_s: float) -> None:
        self._lookups.preload_regions(self._start, self._end)
        self.engine.connect(time.monotonic_ns() + round(timeout_s * NS_PER_SECOND))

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


class BackgroundNativeEngine:
    """Runs a native engine that serves key-value calls from Python, until ``close``."""

    def __init__(self, native: NativeLoadGenerator, caller: TikvCallSender) -> None:
        self._native = native
        self._engine = native.engine
        self._caller = caller
        self._loop = asyncio.get_running_loop()
        self._engine.start(time.monotonic_ns())
        native.start()
        self._thread = threading.Thread(target=self._join_native_threads, name="ycsbpy-calls", daemon=True)
        self._thread.start()

    async def close(self, *, at_once: bool = False) -> None:
        """Stop the engine once the calls in flight have finished, and wait briefly for background commits. With
        ``at_once``, do not wait for either."""
        self._caller.flush()
        self._engine.stop(at_once=at_once)
        await asyncio.to_thread(self._thread.join)

    def _join_native_threads(self) -> None:
        self._engine.join()
        self._native.close()
        if self._engine.thread_error:
            self._loop.call_soon_threadsafe(self._caller.close, f"the engine has failed: {self._engine.thread_error}")
