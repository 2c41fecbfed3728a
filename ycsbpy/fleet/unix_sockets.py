"""A transport for Dask over Unix sockets in a folder that only its owner can enter.

Whoever can connect to a scheduler or a worker can run code in it, and every user of a machine can connect to a port on
loopback. Dask expects a host and a port, so the socket ``FOLDER/N`` has the address ``local://NAME_OF_FOLDER:N``.
"""

from __future__ import annotations

import asyncio
import socket
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from distributed.comm.addressing import parse_host_port
from distributed.comm.core import BaseListener, CommClosedError, Connector
from distributed.comm.registry import backends
from distributed.comm.tcp import MAX_BUFFER_SIZE, TCP, TCPBackend
from tornado.iostream import IOStream
from tornado.netutil import bind_unix_socket
from tornado.tcpserver import TCPServer

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator
    from pathlib import Path

__all__ = ["SCHEME", "sockets_in"]

SCHEME = "local"
_PREFIX = f"{SCHEME}://"

_folders: dict[str, Path] = {}


@contextmanager
def sockets_in(folder: Path) -> Iterator[str]:
    """Let Dask use the sockets in a folder. Gives the host of their addresses."""
    backends.setdefault(SCHEME, _Backend())
    _folders[folder.name] = folder
    try:
        yield folder.name
    finally:
        del _folders[folder.name]


def _file(address: str) -> str:
    host, number = parse_host_port(address)
    if host not in _folders:
        raise OSError(f"{address} is not a socket of local workers")
    return str(_folders[host] / str(number))


class _Connector(Connector):  # type: ignore[misc]
    async def connect(self, address: str, deserialize: bool = True, **_: object) -> Any:
        connection = socket.socket(socket.AF_UNIX)
        try:
            connection.setblocking(False)
            await asyncio.get_running_loop().sock_connect(connection, _file(address))
        except BaseException:
            connection.close()
            raise
        stream = IOStream(connection, max_buffer_size=MAX_BUFFER_SIZE)
        return TCP(stream, _PREFIX + address, _PREFIX + address, deserialize)


class _Server(TCPServer):
    def __init__(self, handle: Callable[[IOStream], Awaitable[None]]) -> None:
        super().__init__(max_buffer_size=MAX_BUFFER_SIZE)
        self._handle = handle

    async def handle_stream(self, stream: IOStream, address: object) -> None:
        await self._handle(stream)


class _Listener(BaseListener):  # type: ignore[misc]
    prefix = _PREFIX

    def __init__(self, address: str, handle: Callable[[Any], Awaitable[None]], deserialize: bool) -> None:
        super().__init__()
        self._file = _file(address)
        self._address = _PREFIX + address
        self._handle = handle
        self._deserialize = deserialize
        self._server = _Server(self._connected)

    @property
    def listen_address(self) -> str:
        return self._address

    @property
    def contact_address(self) -> str:
        return self._address

    async def start(self) -> None:
        self._server.add_socket(bind_unix_socket(self._file, mode=0o600, backlog=socket.SOMAXCONN))

    def stop(self) -> None:
        self._server.stop()

    async def _connected(self, stream: IOStream) -> None:
        connection = TCP(stream, self._address, self._address, self._deserialize)
        try:
            await self.on_connection(connection)
        except CommClosedError:
            return
        await self._handle(connection)


class _Backend(TCPBackend):  # type: ignore[misc]
    def get_connector(self) -> _Connector:
        return _Connector()

    def get_listener(
        self, loc: str, handle_comm: Callable[[Any], Awaitable[None]], deserialize: bool, **_: object
    ) -> _Listener:
        return _Listener(loc, handle_comm, deserialize)

    def resolve_address(self, loc: str) -> str:
        return loc
