"""A native engine that serves calls from Python, with the threads that answer its questions."""

from __future__ import annotations

import asyncio
import threading
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy._native.calls import Caller
    from ycsbpy.drivers.native_path import NativeEngine

__all__ = ["CallEngine"]


class CallEngine:
    """Runs from its creation until ``close``."""

    def __init__(self, native: NativeEngine, caller: Caller) -> None:
        self._native = native
        self._engine = native.engine
        self._caller = caller
        self._loop = asyncio.get_running_loop()
        self._engine.start(time.monotonic_ns())
        native.start()
        self._thread = threading.Thread(target=self._wait_for_end, name="ycsbpy-calls", daemon=True)
        self._thread.start()

    async def close(self, *, at_once: bool = False) -> None:
        """Wait for the calls in flight, and a moment for commits in the background; or interrupt them ``at_once``."""
        self._caller.flush()
        self._engine.stop(at_once=at_once)
        await asyncio.to_thread(self._thread.join)

    def _wait_for_end(self) -> None:
        self._engine.join()
        self._native.close()
        if self._engine.broken:
            self._loop.call_soon_threadsafe(self._caller.close, f"the engine has failed: {self._engine.broken}")
