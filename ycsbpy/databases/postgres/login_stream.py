"""Starts a PostgreSQL login, and then hands the connection to asyncpg, which completes the login.

This adds three libpq options that asyncpg lacks: ``channel_binding``, ``require_auth`` and ``hostaddr``.

asyncpg does not accept a connected socket. As a workaround, it is given a wrapper around the event loop, whose
``create_connection`` returns the existing connection.
"""

import asyncio
from typing import TYPE_CHECKING, Any

import asyncpg

from ycsbpy.databases.common.cancellations import duplicate_socket
from ycsbpy.databases.common.keepalive import enable_keepalive
from ycsbpy.databases.postgres.login import Handshake, ServerRoleMismatchError
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable

    from ycsbpy.databases.common.tls import TlsContext
    from ycsbpy.databases.postgres.login import ConnectAttempt
    from ycsbpy.databases.postgres.settings import PostgresSettings

_MAX_MESSAGE_BYTES = 1 << 20


async def connect_asyncpg(settings: PostgresSettings, attempt: ConnectAttempt) -> tuple[Any, LoginStream]:
    """Log in, and return the asyncpg connection and its underlying stream. Raises the errors of ``Handshake`` and
    asyncpg."""
    stream = LoginStream()
    try:
        handshake = Handshake(stream, settings, attempt)
        request = await handshake.start_login()
        if request.needs_password and (
            settings.channel_binding != "disable" or settings.allowed_auth_methods is not None
        ):
            request = await handshake.authenticate(request, stream.peer_certificate)
        library = await asyncpg.connect(  # omitted arguments would come from the environment
            loop=_EventLoopReusingConnection(stream, request.wire_bytes),
            host="localhost" if attempt.server.unix_socket_path else attempt.server.host,
            port=attempt.server.port,
            user=settings.login.user,
            password=settings.password_for(attempt.server) if request.needs_password else "",
            database=settings.login.database,
            ssl=False,
            direct_tls=False,
            target_session_attrs=attempt.target_session_attrs,
            krbsrvname=settings.kerberos_service_name,
            gsslib="gssapi",
            timeout=None,
            statement_cache_size=0,  # statements are then unnamed, and sent with each call
        )
    except BaseException as error:
        stream.abort()
        if isinstance(error, asyncpg.TargetServerAttributeNotMatched):
            raise ServerRoleMismatchError(attempt.target_session_attrs) from None
        if isinstance(error, UnsupportedByNativeEngineError):
            raise ConnectionError(str(error)) from None
        if isinstance(error, asyncpg.PostgresError) and not isinstance(error, asyncpg.CannotConnectNowError):
            raise LoginRejectedError(str(error)) from error
        raise
    if stream.handed_over is None:  # its own connection has neither our TLS nor our settings
        library.terminate()
        stream.abort()
        raise ConnectionError("this version of asyncpg does not take over ycsbpy's connections; install asyncpg 0.32")
    return library, stream


class LoginStream(asyncio.Protocol):
    """The byte stream of a connection until asyncpg takes it over. The native engine's equivalent is
    ``LoginSocket``."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._transport: Any = None
        self.handed_over: _AsyncpgTransportWrapper | None = None
        self._unread = b""
        self._readable = asyncio.Event()
        self._close_error: Exception | None = None

    async def connect(self, address: tuple[str, int] | str) -> None:
        if isinstance(address, str):
            self._transport, _ = await self._loop.create_unix_connection(lambda: self, address)
        else:
            self._transport, _ = await self._loop.create_connection(lambda: self, *address)
            enable_keepalive(self._transport.get_extra_info("socket"))

    async def start_tls(self, context: TlsContext, host: str) -> None:
        if self._unread:
            raise ConnectionError("it has sent plain text where TLS should begin")
        secured = await self._loop.start_tls(self._transport, self, context, server_hostname=host)
        if secured is None:
            raise ConnectionError("it has closed the connection during the TLS handshake")
        self._transport = secured

    def peer_certificate(self) -> bytes:
        return bytes(self._transport.get_extra_info("ssl_object").getpeercert(binary_form=True))

    async def send(self, data: bytes) -> None:
        if self._close_error is None:  # otherwise ``receive`` reports the last message or the disconnect
            self._transport.write(data)

    async def receive(self, count: int) -> bytes:
        if not 0 <= count <= _MAX_MESSAGE_BYTES:
            raise ConnectionError("it speaks another protocol")
        while len(self._unread) < count:
            if self._close_error is not None:
                raise self._close_error
            self._readable.clear()
            await self._readable.wait()
        data, self._unread = self._unread[:count], self._unread[count:]
        return data

    def abort(self) -> None:
        if self._transport is not None and not self._transport.is_closing():
            self._transport.abort()

    def data_received(self, data: bytes) -> None:
        self._unread += data
        self._readable.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self._close_error = exc or ConnectionError("it has closed the connection")
        self._readable.set()

    def hand_over_to_asyncpg(self, protocol: asyncio.Protocol, replayed_message: bytes) -> Any:
        """Pass the connection to asyncpg in the middle of the login, and return the transport.

        ``replayed_message`` is the last authentication message read from the server. It is fed to asyncpg's
        ``protocol``, which continues the login from there.
        """
        transport: Any = _AsyncpgTransportWrapper(self._transport)
        self.handed_over = transport
        protocol.connection_made(transport)
        if self._close_error is None:
            self._transport.set_protocol(protocol)
        protocol.data_received(replayed_message + self._unread)
        if self._close_error is not None:
            protocol.connection_lost(self._close_error)
        return transport

    def detach_socket(self) -> socket.socket | None:
        """Return a duplicate of the socket, and block further writes by asyncpg.

        The caller must then close the asyncpg connection object. The duplicate keeps the network connection open.
        """
        assert self.handed_over is not None
        return self.handed_over.detach_socket()


class _AsyncpgTransportWrapper:
    """A transport wrapper that drops asyncpg's startup message, which was already sent, and forwards all later
    writes."""

    def __init__(self, transport: asyncio.Transport) -> None:
        self._transport = transport
        self.write: Callable[[bytes], None] = self._discard_startup_message

    def _discard_startup_message(self, _startup: bytes) -> None:
        self.write = self._transport.write

    def detach_socket(self) -> socket.socket | None:
        """Return a duplicate of the socket, and discard all further writes by asyncpg."""
        self.write = lambda _goodbye: None
        own = self._transport.get_extra_info("socket")
        return None if own is None else duplicate_socket(own.fileno())

    def get_extra_info(self, _name: str) -> None:
        """Hide the socket from asyncpg by returning ``None``. Otherwise asyncpg would set socket options, which is
        redundant, and fails if the connection has been lost."""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)


class _EventLoopReusingConnection:
    """An event loop proxy whose ``create_connection`` returns an already connected stream."""

    def __init__(self, stream: LoginStream, replayed_message: bytes) -> None:
        self._loop = asyncio.get_running_loop()
        self._stream: LoginStream | None = stream
        self._replayed_message = replayed_message

    async def create_connection(self, new_protocol: Callable[[], asyncio.Protocol], *_address: object) -> Any:
        stream, self._stream = self._stream, None
        if stream is None:
            raise ConnectionError("ycsbpy cancels statements itself")
        protocol = new_protocol()
        return stream.hand_over_to_asyncpg(protocol, self._replayed_message), protocol

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loop, name)
