"""Loads the library that was built from a checkout, and sends requests to ``bridge.go`` in it.

A Go library cannot be unloaded, a process can have only one, and its bindings may end the process. So only a worker
uses this module, for one job.
"""

from __future__ import annotations

import asyncio
import ctypes
import json
import os
import signal
import socket
import sys
import threading
from base64 import b64encode
from contextlib import suppress
from itertools import count
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

_FATAL_ID = -1


class GoLibrary:
    """The connection to a loaded library. The native engine wakes its goroutines through ``wakeup_fd``.

    ``on_fatal`` gets the message of each ``log.Fatal``.
    """

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, wakeup_fd: int) -> None:
        self.wakeup_fd = wakeup_fd
        self.on_fatal: Callable[[str], None] = lambda _: None
        self._writer = writer
        self._ids = count()
        self._waiting: dict[int, asyncio.Future[dict[str, Any]]] = {}
        self._reading = asyncio.create_task(self._read_responses(reader))

    @classmethod
    async def load(cls, path: Path) -> Self:
        """Load the library, and wait for the ``init`` functions of all its packages. Raises ``OSError``."""
        _redirect_foreign_output()
        _let_children_get_signals()
        library = ctypes.CDLL(str(path))
        ours, theirs = socket.socketpair()
        theirs.setblocking(False)
        wakeups, wakeup_fd = os.pipe()
        os.set_blocking(wakeups, False)
        loop, has_started = asyncio.get_running_loop(), asyncio.Event()

        def start() -> None:
            library.ycsbpyStart(theirs.detach(), wakeups)
            with suppress(RuntimeError):  # the event loop is closed, so nobody waits any more
                loop.call_soon_threadsafe(has_started.set)

        threading.Thread(target=start, name="starting Go", daemon=True).start()  # it may never return
        await has_started.wait()
        return cls(*await asyncio.open_unix_connection(sock=ours, limit=sys.maxsize), wakeup_fd)

    def request(self, method: str, **arguments: object) -> asyncio.Future[dict[str, Any]]:
        """Send a ``ycsbpyRequest``, and return its ``ycsbpyResponse``. Cancelling does not end the work in Go."""
        number = next(self._ids)
        line = json.dumps({"ID": number, "Method": method, **arguments}, default=lambda data: b64encode(data).decode())
        self._waiting[number] = asyncio.get_running_loop().create_future()
        self._writer.write(line.encode())
        return self._waiting[number]

    async def _read_responses(self, reader: asyncio.StreamReader) -> None:
        async for line in reader:
            response = json.loads(line)
            if response["ID"] == _FATAL_ID:
                self.on_fatal(response["Message"])
            elif not (waiting := self._waiting.pop(response["ID"])).done():
                waiting.set_result(response)

    def disconnect(self) -> None:
        self._reading.cancel()
        self._writer.close()


def _let_children_get_signals() -> None:
    """Discard the signals that a worker ignores in a handler instead, which a binding's child does not inherit."""
    for number in (signal.SIGINT, signal.SIGHUP, signal.SIGXFSZ):
        signal.signal(number, lambda *_: None)
        signal.siginterrupt(number, False)


def _redirect_foreign_output() -> None:
    """Send what Go and C print to standard error. Python keeps the standard output, for results."""
    if sys.stdout is not None:
        sys.stdout.flush()
        sys.stdout = os.fdopen(os.dup(1), "w", encoding=sys.stdout.encoding, closefd=False)
    os.dup2(2, 1)
