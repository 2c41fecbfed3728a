"""Sends commands, such as scale-out, to the process that supervises a local TiKV cluster.

The protocol is JSON lines on a Unix socket that only its owner can open. Each connection carries one command, such as
``{"do": "scale-out", "kv": 2}``. The server responds with any number of progress lines, ``{"message": "…"}``, and
finally with ``{"ok": value}`` or ``{"error": "…", "exit_code": 4}``. If the client disconnects, the command still runs
to completion.

The path of a Unix socket is limited to about a hundred bytes. A longer path is opened through ``/proc/self/fd``, where
available.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import socket
import time
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError, UsageError, YcsbpyError, of_exit_code
from ycsbpy.processes import reaper

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping

    from ycsbpy.databases.tikv.playground.statedir import PlaygroundDir

MAX_SOCKET_PATH_BYTES = 100
MAX_LINE_BYTES = 1 << 24
CONNECT_TIMEOUT_S = 5.0
POLL_INTERVAL_S = 0.05


def to_json_line(value: Any) -> str:
    """Serialize a value as compact, single-line JSON."""
    return json.dumps(value, separators=(",", ":"))


def send_command(
    home: PlaygroundDir,
    command: str,
    arguments: Mapping[str, Any],
    *,
    notify: Callable[[str], None] | None = None,
    timeout_s: float | None = None,
) -> Any:
    """Send a command to a playground's host process and return the result.

    By default there is no timeout, because the host applies one to each command. Raises the error that the host
    reports, or ``ClusterError`` if the host does not respond.
    """
    try:
        with _connect(home) as connection, connection.makefile("rb") as responses:
            connection.settimeout(timeout_s)
            connection.sendall(to_json_line({"do": command, **arguments}).encode() + b"\n")
            for text in iter(lambda: responses.readline(MAX_LINE_BYTES), b""):
                response = json.loads(text)
                if "message" in response:
                    if notify is not None:
                        notify(response["message"])
                elif "error" in response:
                    raise of_exit_code(response.get("exit_code"), response["error"])
                else:
                    return response["ok"]
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or str(error) or type(error).__name__
        raise ClusterError(f"the playground {home.tag} does not respond: {reason.lower()}") from None
    raise ClusterError(f"the playground {home.tag} ended before it responded")


def stop(home: PlaygroundDir, wait_s: float) -> bool:
    """Stop a local TiKV cluster, wait for its shutdown, and return whether it was running.

    Raises ``ClusterError`` if it does not stop within ``wait_s``.
    """
    if not home.is_running():
        return False
    owner = home.read_topology()
    with contextlib.suppress(ClusterError):  # the host may exit before it responds
        send_command(home, "stop", {}, timeout_s=wait_s)
    deadline = time.monotonic() + wait_s
    while home.is_running() or (owner is not None and owner.start and reaper.start_time(owner.pid) == owner.start):
        if time.monotonic() > deadline:
            raise ClusterError(f"the playground {home.tag} did not stop within {wait_s:g} s")
        time.sleep(POLL_INTERVAL_S)
    return True


@contextlib.contextmanager
def _connect(home: PlaygroundDir) -> Iterator[socket.socket]:
    with _socket_path(home) as path, socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        connection.settimeout(CONNECT_TIMEOUT_S)
        deadline = time.monotonic() + CONNECT_TIMEOUT_S
        while True:
            try:
                connection.connect(path)
                break
            except OSError:  # a host that has just started may not be listening yet
                if time.monotonic() > deadline or not home.is_running():
                    raise
                time.sleep(POLL_INTERVAL_S)
        yield connection


@contextlib.contextmanager
def _socket_path(home: PlaygroundDir) -> Iterator[str]:
    """Yield a path to the control socket that fits the length limit of Unix socket paths."""
    path = str(home.socket_path)
    if len(os.fsencode(path)) <= MAX_SOCKET_PATH_BYTES:
        yield path
        return
    folder = os.open(home.path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        yield f"/proc/self/fd/{folder}/{home.socket_path.name}"
    finally:
        os.close(folder)


class ControlServer:
    """Serves commands, such as scale-out, on a local TiKV cluster's control socket. Use it with ``async with``."""

    def __init__(self, home: PlaygroundDir, handler: Callable[..., Awaitable[Any]]) -> None:
        self._home = home
        self._handler = handler
        self._server: asyncio.Server | None = None
        self._handler_tasks: set[asyncio.Task[None]] = set()

    async def __aenter__(self) -> None:
        self._home.socket_path.unlink(missing_ok=True)
        listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            with _socket_path(self._home) as path:
                listener.bind(path)
            self._home.socket_path.chmod(0o600)  # nobody could connect before this: the folder has mode 0700
            listener.listen(16)
        except OSError as error:
            listener.close()
            raise ClusterError(f"cannot listen on {self._home.socket_path}: {error.strerror}") from None
        self._server = await asyncio.start_unix_server(self._handle_connection, sock=listener, limit=MAX_LINE_BYTES)

    async def __aexit__(self, *_exc: object) -> None:
        assert self._server is not None
        self._server.close()
        self._home.socket_path.unlink(missing_ok=True)
        if self._handler_tasks:  # allow time to send the response to a "stop" command
            await asyncio.wait(self._handler_tasks, timeout=1.0)
        for task in self._handler_tasks:
            task.cancel()

    async def _handle_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._handler_tasks.add(task)
        try:
            await self._handle_request(reader, writer)
        except OSError:  # the client disconnected; its command has been carried out
            pass
        finally:
            self._handler_tasks.discard(task)
            writer.close()

    async def _handle_request(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def send(value: Mapping[str, Any]) -> None:
            if not writer.is_closing():
                writer.write(to_json_line(value).encode() + b"\n")

        text = await reader.readline()
        try:
            request = json.loads(text)
            command = request.pop("do")
        except ValueError, KeyError, AttributeError, TypeError:
            send({"error": "invalid command: expected a JSON object with 'do'", "exit_code": UsageError.exit_code})
            return
        try:
            send({"ok": await self._handler(command, request, lambda line: send({"message": line}))})
        except YcsbpyError as error:
            send({"error": str(error), "exit_code": error.exit_code})
        await writer.drain()
