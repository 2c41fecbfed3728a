"""The entry point of the worker processes of ``--workers N``.

Only the first worker is a new interpreter. It imports the shared modules, and forks the other workers before it has any
thread, connection or user code. The imports therefore cost time and memory only once.
"""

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

from ycsbpy.drivers.plugin_folder import PluginFolder
from ycsbpy.fleet.worker import Worker
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Sequence

FRAME_HEADER = struct.Struct("!Q")
"""The encoding of each message's length prefix, and of the process id that a worker sends first."""
_SIGTERM_GRACE_S = 1.0


def main(sockets: Sequence[int], modules: Sequence[str], plugin_folder: Sequence[str] | None) -> None:
    """Preload the modules, then run one worker process for each inherited socket."""
    for number in (signal.SIGINT, signal.SIGHUP):  # a terminal sends them to all, and the parent handles them
        signal.signal(number, signal.SIG_IGN)
    if plugin_folder:
        PluginFolder(*plugin_folder).install()
    for module in modules:
        with suppress(ImportError):  # the job reports missing modules later
            import_module(module)
    gc.freeze()  # a collection would copy the shared pages
    gc.enable()
    socket_fd, children = _fork_other_workers(sockets)
    os.set_inheritable(socket_fd, False)
    with socket.socket(fileno=socket_fd) as parent:
        _run_worker(parent)
    for child in children:
        with suppress(ChildProcessError):
            os.waitpid(child, 0)


def _fork_other_workers(sockets: Sequence[int]) -> tuple[int, list[int]]:
    """Fork one worker process for each socket after the first.

    Like ``os.fork``, this returns in every process. The original process gets ``(sockets[0], child_pids)``, and each
    child gets ``(its socket, [])``.
    """
    children = []
    for index, other in enumerate(sockets[1:], 1):
        child = os.fork()
        if not child:
            for foreign in (sockets[0], *sockets[index + 1 :]):
                os.close(foreign)
            return other, []
        children.append(child)
        os.close(other)
    return sockets[0], children


def _run_worker(parent: socket.socket) -> None:
    """Run one job, then wait until the parent has read all messages and closed the socket."""

    def send(data: bytes) -> None:
        with suppress(OSError):  # the listener ends this process
            parent.sendall(data)

    send(FRAME_HEADER.pack(os.getpid()))
    loop, is_done = JobEventLoop(), threading.Event()
    worker = Worker(lambda data: send(FRAME_HEADER.pack(len(data)) + data))
    listener = threading.Thread(
        target=_forward_parent_messages, args=(parent, loop, worker, is_done), name="parent", daemon=True
    )
    listener.start()
    signal.signal(signal.SIGTERM, lambda *_: _handle_sigterm(worker))
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGINT])

    async def serve() -> None:
        await worker.serve()
        is_done.set()

    run_and_close_loop(loop, serve())
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, AttributeError):
            stream.flush()
    listener.join()


def _forward_parent_messages(
    parent: socket.socket, loop: asyncio.AbstractEventLoop, worker: Worker, is_done: threading.Event
) -> None:
    """Forward the parent's messages to the worker, and exit immediately if the parent is killed.

    Runs in a separate thread, because user code may block the event loop.
    """
    with suppress(OSError, struct.error), parent.makefile("rb") as stream:
        while True:
            (length,) = FRAME_HEADER.unpack(stream.read(FRAME_HEADER.size))
            data = stream.read(length)
            with suppress(RuntimeError):  # the event loop is closed, so the job has ended
                loop.call_soon_threadsafe(worker.receive, data)
    if not is_done.wait(0.1):
        os._exit(1)


def _handle_sigterm(worker: Worker) -> None:
    """Handle SIGTERM in a worker by exiting after a grace period.

    The parent process may have received the signal too, as under the ``timeout`` command. The grace period gives the
    parent time to request a clean shutdown, which preserves the results. Such a request cancels this exit.
    """

    def end() -> None:
        if not worker.stop.reason:
            os._exit(128 + signal.SIGTERM)

    timer = threading.Timer(_SIGTERM_GRACE_S, end)
    timer.daemon = True
    timer.start()
