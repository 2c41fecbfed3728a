"""Starts the workers of ``--workers N``: child processes, each with one end of a socket pair.

Such sockets have neither a port nor a path, so nobody else can connect to them.
"""

import asyncio
import json
import os
import platform
import signal
import socket
import subprocess
import sys
import threading
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, suppress
from functools import partial
from typing import IO, TYPE_CHECKING, cast

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError
from ycsbpy.fleet.worker_process import FRAME_HEADER
from ycsbpy.fleet.worker_state import WorkerLink
from ycsbpy.processes.open_files import raise_file_limit
from ycsbpy.scenario.module_isolation import ScenarioModules

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Sequence

    from ycsbpy.drivers.user_drivers import IsolatedPlugin

_EXIT_TIMEOUT_S = 5.0
_BOOTSTRAP_CODE = """\
import gc, json, sys; gc.disable(); sys.path[:], sys.argv[:], *start = json.load(sys.stdin); \
from ycsbpy.fleet.worker_process import main; main(*start)"""
_PRELOAD_MODULES = ("ycsbpy.runner.engine",)
"""Lazily imported modules that the first worker imports before it forks, so that all workers share them."""
_PRELOAD_PACKAGES = ("ycsbpy.drivers.", "ycsbpy.databases.", "ycsbpy.scenario.", "ycsbpy.tables.")
"""The packages that worker processes preload. Only modules that the parent has already imported are preloaded."""

_MAX_LINE_BYTES = 1 << 16
_MAX_CAUSE_CHARS = 300
_LAST_OUTPUT_TIMEOUT_S = 1.0
_CRASH_HEADINGS = ("panic: ", "fatal error: ", "SIGSEGV: ", "SIGBUS: ", "SIGABRT: ")
"""How Go begins the line that names the cause of a crash. The stacks follow it."""


@asynccontextmanager
async def start_local_workers(
    count: int, isolated_name: str = "", plugin: IsolatedPlugin | None = None
) -> AsyncIterator[Sequence[WorkerLink]]:
    """Start local worker processes and stop them on exit. Raises ``ClusterError`` if they cannot start.

    With ``isolated_name``, the only worker has that name, and its standard error is watched for the cause of a crash.
    With ``plugin``, the workers find modules where that plugin's processes do.
    """
    raise_file_limit()
    links: list[_SocketLink] = []
    async with AsyncExitStack() as stack:
        try:
            with ExitStack() as worker_ends:
                pairs = [
                    (stack.enter_context(parent_end), worker_ends.enter_context(worker_end))
                    for parent_end, worker_end in (socket.socketpair() for _ in range(count))
                ]
                output = _ErrorOutput() if isolated_name else None
                sockets = [worker_end.fileno() for _, worker_end in pairs]
                stderr = None if output is None else worker_ends.enter_context(output.pipe)
                first = _start_worker_that_forks_others(sockets, stderr, plugin)
        except OSError as error:
            raise ClusterError(f"--workers {count}: they cannot be started: {error}") from error
        stack.push_async_callback(_stop_workers, first, links)
        for number, (parent_end, _) in enumerate(pairs):
            links.append(link := _SocketLink(isolated_name or f"worker {number}"))
            if output is not None:
                link.describe_end = partial(output.describe_end, first)
            await asyncio.get_running_loop().create_unix_connection(lambda link=link: link, sock=parent_end)  # type: ignore[misc]
        yield links


def _start_worker_that_forks_others(
    sockets: Sequence[int], stderr: IO[bytes] | None, plugin: IsolatedPlugin | None
) -> subprocess.Popen[bytes]:
    """Start the first worker process, which forks the others.

    The worker stays in the parent's process group, so that Ctrl-Z also pauses the load. It starts with SIGINT blocked,
    because only the parent handles Ctrl-C.
    """
    imported = [name for name in list(sys.modules) if name.startswith(_PRELOAD_PACKAGES)]
    with ScenarioModules.temporarily_deactivate():
        import_path = plugin.import_path if plugin else [str(entry) for entry in sys.path]
    start = [import_path, sys.argv, sockets, [*imported, *_PRELOAD_MODULES], plugin.folder if plugin else None]
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
    try:
        process = subprocess.Popen(
            [sys.executable, "-P", "-c", _BOOTSTRAP_CODE], stdin=subprocess.PIPE, stderr=stderr, pass_fds=sockets
        )
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, blocked)
    assert process.stdin is not None
    with suppress(BrokenPipeError), process.stdin:  # an early exit is detected through the sockets
        process.stdin.write(json.dumps(start).encode())
    return process


async def _stop_workers(first: subprocess.Popen[bytes], links: Sequence[_SocketLink]) -> None:
    """Let the workers exit, and kill those that do not."""
    try:
        for link in links:
            link.send_eof()
        with suppress(TimeoutError, subprocess.TimeoutExpired):
            async with asyncio.timeout(_EXIT_TIMEOUT_S):
                for link in links:
                    await link.is_closed.wait()
            await asyncio.to_thread(first.wait, _EXIT_TIMEOUT_S)  # the first worker waits for the others
    finally:
        for link in links:
            link.abort()
        first.kill()
        first.wait()


class _SocketLink(WorkerLink, asyncio.Protocol):
    """The parent's end of the socket to a local worker process."""

    start_signal_max_latency_ns = 100_000_000

    def __init__(self, name: str) -> None:
        super().__init__(name, platform.node())
        self.is_closed = asyncio.Event()
        self.describe_end: Callable[[], str] = lambda: "its process has ended"
        self._transport: asyncio.Transport | None = None
        self._received = bytearray()

    def send(self, data: bytes) -> None:
        if self._transport is not None and not self._transport.is_closing():
            self._transport.write(FRAME_HEADER.pack(len(data)) + data)

    def send_eof(self) -> None:
        """Half-close the socket to signal that no more messages follow."""
        if self._transport is not None and not self._transport.is_closing():
            with suppress(OSError):
                self._transport.write_eof()

    def abort(self) -> None:
        if self.pid and not self.is_closed.is_set():  # the socket is still open, so the pid was not reused
            with suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGKILL)
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def connection_lost(self, _error: Exception | None) -> None:
        self.is_closed.set()
        self.on_lost(self.describe_end())

    def data_received(self, data: bytes) -> None:
        received = self._received
        received += data
        while len(received) >= FRAME_HEADER.size:
            (number,) = FRAME_HEADER.unpack_from(received)
            if not self.pid:
                self.pid = number
                del received[: FRAME_HEADER.size]
            elif len(received) >= FRAME_HEADER.size + number:
                message = bytes(received[FRAME_HEADER.size : FRAME_HEADER.size + number])
                del received[: FRAME_HEADER.size + number]
                self.on_message(message)
            else:
                return


class _ErrorOutput:
    """Copies a worker's standard error with secrets masked, and keeps the line that may explain its end."""

    def __init__(self) -> None:
        reading, writing = os.pipe()
        self.pipe = os.fdopen(writing, "wb")
        """The worker's end, which the caller closes once the worker has it."""
        self._last_line = self._crash = ""
        self._thread = threading.Thread(target=self._copy, args=(reading,), name="worker's output", daemon=True)
        self._thread.start()

    def _copy(self, fd: int) -> None:
        with os.fdopen(fd, "rb") as pipe:
            while data := pipe.readline(_MAX_LINE_BYTES):
                line = sanitize_for_output(data.decode(errors="replace").rstrip("\r\n"))
                self._last_line = line.strip() or self._last_line
                if line.startswith(_CRASH_HEADINGS):
                    self._crash = line
                with suppress(OSError, ValueError, AttributeError):  # our standard error is closed
                    sys.stderr.write(f"{line}\n")

    def describe_end(self, process: subprocess.Popen[bytes]) -> str:
        """Wait for the last output of a worker that has ended, and say why it has."""
        self._thread.join(_LAST_OUTPUT_TIMEOUT_S)
        how = "its process has ended"
        with suppress(subprocess.TimeoutExpired):
            exit_code = process.wait(_LAST_OUTPUT_TIMEOUT_S)
            how += f" with exit code {exit_code}" if exit_code >= 0 else f" ({signal.strsignal(-exit_code)})"
        if self._crash:
            return f"{how}: {printable(self._crash, _MAX_CAUSE_CHARS)}"
        return f"{how}; its last output: {printable(self._last_line, _MAX_CAUSE_CHARS)}" if self._last_line else how
