"""Lets Python log in to a database on a socket that the C++ engine then takes over. The engine handles TLS."""

import asyncio
import socket
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from ycsbpy._native import engine
from ycsbpy.databases.common.keepalive import enable_keepalive
from ycsbpy.databases.common.settings import format_address
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.databases.common.tls import TlsContext

_MAX_MESSAGE_BYTES = 1 << 20


class LoginSocket:
    """A socket on which Python performs the database login, before the native engine takes the socket over. Its methods
    raise ``OSError``, and have no timeout."""

    native_socket: engine.NonBlockingSocket

    def __init__(self) -> None:
        self.address = ""
        """The address of the current connection, or of the last attempt."""
        self.cancel_call: Callable[[socket.socket | None], None] = _close_socket
        """A callback that cancels an abandoned call on the server. It receives a duplicate of the socket, and must
        close it. Set at login, if the database supports cancelling."""
        self._fd = -1

    @property
    def fd(self) -> int:
        return self._fd

    async def connect(self, address: tuple[str, int] | str) -> None:
        """Connect to a host and port, or to the path of a Unix socket."""
        loop = asyncio.get_running_loop()
        self.address = address if isinstance(address, str) else format_address(*address)
        if isinstance(address, str):
            await self._connect(socket.AF_UNIX, address)
            return
        *others, last = await loop.getaddrinfo(*address, type=socket.SOCK_STREAM)
        for family, _, _, _, socket_address in others:
            try:
                await self._connect(family, socket_address)
            except OSError:
                continue
            return
        family, _, _, _, socket_address = last
        await self._connect(family, socket_address)

    async def start_tls(self, context: TlsContext, host: str, *, http2: bool = False) -> None:
        if not engine.HAS_TLS:
            raise UnsupportedByNativeEngineError(
                "the engine was built without OpenSSL, so it has no TLS",
                "install OpenSSL's headers, and then ycsbpy again",
            )
        with _reraise_as_connection_error():
            self.native_socket.start_tls(context.to_native_context(http2=http2), host)
            while not self.native_socket.handshake():
                await self._wait_until_ready(to_write=self.native_socket.has_unsent_bytes())

    async def send(self, data: bytes) -> None:
        with _reraise_as_connection_error():
            while (data := data[self.native_socket.write(data) :]) or self.native_socket.has_unsent_bytes():
                await self._wait_until_ready(to_write=True)

    async def receive(self, count: int) -> bytes:
        """Read exactly ``count`` bytes. There is no read-ahead, so plaintext sent before the TLS handshake cannot pass
        as encrypted data."""
        if not 0 <= count <= _MAX_MESSAGE_BYTES:
            raise ConnectionError("it speaks another protocol")
        data = b""
        with _reraise_as_connection_error():
            while len(data) < count:
                if not (more := self.native_socket.read(count - len(data))):
                    await self._wait_until_ready(to_write=False)
                data += more
        return data

    def close(self) -> None:
        if self._fd >= 0:
            self.native_socket.close()
            self._fd = -1

    async def _connect(self, family: int, socket_address: Any) -> None:
        self.close()
        with socket.socket(family, socket.SOCK_STREAM) as sock:
            sock.setblocking(False)
            enable_keepalive(sock)
            if family != socket.AF_UNIX:
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await asyncio.get_running_loop().sock_connect(sock, socket_address)
            self._fd = sock.detach()
        self.native_socket = engine.NonBlockingSocket(self._fd)

    async def _wait_until_ready(self, *, to_write: bool) -> None:
        loop, is_ready = asyncio.get_running_loop(), asyncio.Event()
        add, remove = (loop.add_writer, loop.remove_writer) if to_write else (loop.add_reader, loop.remove_reader)
        add(self._fd, is_ready.set)
        try:
            await is_ready.wait()
        finally:
            remove(self._fd)


def _close_socket(duplicate: socket.socket | None) -> None:
    if duplicate is not None:
        duplicate.close()


@contextmanager
def _reraise_as_connection_error() -> Iterator[None]:
    try:
        yield
    except RuntimeError as error:
        raise ConnectionError(str(error)) from None
