"""The thread that draws a phase's first operations, and then becomes its first client."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future
from queue import SimpleQueue
from typing import TYPE_CHECKING

from ycsbpy.errors import RunError

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["DrawingThread"]


class DrawingThread:
    """Runs functions in turn on one thread. Unlike an executor's thread, it cannot keep the process from ending."""

    def __init__(self) -> None:
        self._functions: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._run, daemon=True)
        try:
            self._thread.start()
        except RuntimeError:
            raise RunError("the system starts no thread for a client; raise its limits (ulimit -u, -v)") from None

    def _run(self) -> None:
        for function in iter(self._functions.get, None):
            function()

    async def call(self, function: Callable[[], None]) -> None:
        """Wait for a function, and raise what it raises. A cancellation ends only the wait."""
        done: Future[None] = Future()
        done.set_running_or_notify_cancel()

        def run() -> None:
            try:
                function()
            except BaseException as error:  # noqa: BLE001  the caller raises it
                done.set_exception(error)
            else:
                done.set_result(None)

        self._functions.put(run)
        await asyncio.wrap_future(done)

    def end_after(self, function: Callable[[], None]) -> threading.Thread:
        """Give the thread its last function, and return the thread. Later functions are ignored."""
        self._functions.put(function)
        self._functions.put(None)
        return self._thread
