"""The processes of ``--workers N``, which ``local`` starts.

Only the first worker is a new interpreter. It imports what all need, and forks the others before it has a thread, a
connection or any code of the user's. So the imports cost their time and memory once.
"""

from __future__ import annotations

import gc
import os
import signal
import socket
import struct
import sys
import threading
from contextlib import suppress
from importlib import import_module
from typing import TYPE_CHECKING

from ycsbpy.fleet.worker import Worker
from ycsbpy.jobs.event_loop import JobLoop, run_and_close

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Sequence

__all__ = ["NUMBER", "main"]

NUMBER = struct.Struct("!Q")
"""A worker first sends its process id. Each message in either direction follows its length."""
_TERM_S = 1.0


def main(sockets: Sequence[int], modules: Sequence[str]) -> None:
    """Import the modules, and become one worker for each of the inherited sockets."""
    for number in (signal.SIGINT, signal.SIGHUP):  # a terminal sends them to all, and the parent handles them
        signal.signal(number, signal.SIG_IGN)
    for module in modules:
        with suppress(ImportError):  # the job reports what it lacks
            import_module(module)
    gc.freeze()  # a collection would copy the shared pages
    gc.enable()
    own, children = _fork(sockets)
    os.set_inheritable(own, False)
    with socket.socket(fileno=own) as parent:
        _serve(parent)
    for child in children:
        with suppress(ChildProcessError):
            os.waitpid(child, 0)


def _fork(sockets: Sequence[int]) -> tuple[int, list[int]]:
    """Make a process for each further socket. In each process, return its own socket and its children."""
    children = []
    for place, other in enumerate(sockets[1:], 1):
        child = os.fork()
        if not child:
            for foreign in (sockets[0], *sockets[place + 1 :]):
                os.close(foreign)
            return other, []
        children.append(child)
        os.close(other)
    return sockets[0], children


def _serve(parent: socket.socket) -> None:
    """Do one job. Then wait until the parent has read all messages, and closes the socket."""

    def send(data: bytes) -> None:
        with suppress(OSError):  # the listener ends this process
            parent.sendall(data)

    send(NUMBER.pack(os.getpid()))
    loop, is_done = JobLoop(), threading.Event()
    worker = Worker(lambda data: send(NUMBER.pack(len(data)) + data))
    listener = threading.Thread(target=_listen, args=(parent, loop, worker, is_done), name="parent", daemon=True)
    listener.start()
    signal.signal(signal.SIGTERM, lambda *_: _end_unless_stopped(worker))
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGINT])

    async def serve() -> None:
        await worker.serve()
        is_done.set()

    run_and_close(loop, serve())
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, AttributeError):
            stream.flush()
    listener.join()


def _listen(parent: socket.socket, loop: asyncio.AbstractEventLoop, worker: Worker, is_done: threading.Event) -> None:
    """Pass on the parent's messages. If the parent is killed, end this process as abruptly. That needs a thread,
    because the user's code may block the event loop."""
    with suppress(OSError, struct.error), parent.makefile("rb") as stream:
        while True:
            (length,) = NUMBER.unpack(stream.read(NUMBER.size))
            data = stream.read(length)
            with suppress(RuntimeError):  # the event loop is closed, so the job has ended
                loop.call_soon_threadsafe(worker.receive, data)
    if not is_done.wait(0.1):
        os._exit(1)


def _end_unless_stopped(worker: Worker) -> None:
    """Handle SIGTERM. If the parent has got it too, as from ``timeout``, the parent stops all workers and reports."""

    def end() -> None:
        if not worker.stop.reason:
            os._exit(128 + signal.SIGTERM)

    timer = threading.Timer(_TERM_S, end)
    timer.daemon = True
    timer.start()
