"""Serves gRPC and HTTP/1.1 on one TCP port, like PD.

The first bytes of a connection identify the protocol: HTTP/2 without TLS starts with a fixed preface that cannot start
an HTTP/1.1 request. Connections are proxied to grpcio or the HTTP server on unix sockets in the cluster's folder,
because these cannot take over connections from which something was read.

No client can use too many resources. If one side does not read, reading from the other side pauses. A connection that
sends nothing is closed after ten seconds. If there are too many connections, the oldest unidentified one is closed,
then the oldest HTTP connection; if there is none, the new one is rejected.
"""

import asyncio
import logging
from typing import cast

log = logging.getLogger(__name__)

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
MIN_BYTES = 4  # bytes that distinguish the preface from every HTTP/1.1 method


class PortMultiplexer:
    """Accepts connections and proxies them by protocol."""

    MAX_UNIDENTIFIED = 256
    MAX_CONNECTIONS = 4096
    IDENTIFY_TIMEOUT_S = 10.0

    def __init__(self, grpc_socket: str, http_socket: str) -> None:
        self._grpc_socket = grpc_socket
        self._http_socket = http_socket
        self._unidentified: dict[_NewConnection, None] = {}  # in order of arrival, like the next one
        self._http_connections: dict[asyncio.Transport, None] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self.connections: set[asyncio.Transport] = set()

    def __call__(self) -> asyncio.Protocol:
        """The protocol for a new connection."""
        return _NewConnection(self)

    def register(self, connection: _NewConnection, transport: asyncio.Transport) -> bool:
        """Register a new connection. Returns ``False`` if there are too many."""
        if len(self.connections) >= self.MAX_CONNECTIONS:
            if not self._http_connections:
                return False
            next(iter(self._http_connections)).abort()
        self.connections.add(transport)
        self._unidentified[connection] = None
        if len(self._unidentified) > self.MAX_UNIDENTIFIED:
            next(iter(self._unidentified)).drop("too many connections without data")
        return True

    def mark_identified(self, connection: _NewConnection) -> None:
        """The protocol of a connection is known."""
        self._unidentified.pop(connection, None)

    def unregister(self, transport: asyncio.BaseTransport | None) -> None:
        """A connection was closed."""
        self.connections.discard(cast("asyncio.Transport", transport))
        self._http_connections.pop(cast("asyncio.Transport", transport), None)

    def proxy(self, transport: asyncio.Transport, head: bytes, *, http: bool) -> None:
        """Proxy a connection to the server for its protocol."""
        if http:
            self._http_connections[transport] = None
        path = self._http_socket if http else self._grpc_socket
        task = asyncio.get_running_loop().create_task(self._connect(transport, head, path))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def close(self) -> None:
        """Abort all connections."""
        for transport in list(self.connections):
            transport.abort()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _connect(self, transport: asyncio.Transport, head: bytes, path: str) -> None:
        client = _ProxySide(self)
        server = _ProxySide(self)
        client.other, server.other = server, client
        # Set this up before connecting, because grpcio sends first and its data must be passed on.
        transport.set_protocol(client)
        client.connection_made(transport)
        try:
            await asyncio.get_running_loop().create_unix_connection(lambda: server, path)
        except OSError as error:
            log.error("%s: %s", path, error)
            transport.abort()
            return
        if transport.is_closing():
            server.close()
            return
        server.write(head)
        transport.resume_reading()


class _NewConnection(asyncio.Protocol):
    """A connection whose protocol is not known yet."""

    def __init__(self, multiplexer: PortMultiplexer) -> None:
        self._multiplexer = multiplexer
        self._head = b""
        self._transport: asyncio.Transport | None = None
        self._timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        if not self._multiplexer.register(self, self._transport):
            self._transport.abort()
            return
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(PortMultiplexer.IDENTIFY_TIMEOUT_S, self.drop, "no data was received")

    def drop(self, reason: str) -> None:
        """Close the connection."""
        log.info("connection dropped: %s", reason)
        self._finish()
        if self._transport is not None:
            self._transport.abort()

    def data_received(self, data: bytes) -> None:
        self._head += data
        if len(self._head) < MIN_BYTES and PREFACE.startswith(self._head):
            return
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        self._finish()
        transport.pause_reading()  # until the target is connected
        self._multiplexer.proxy(transport, self._head, http=not PREFACE.startswith(self._head[: len(PREFACE)]))

    def connection_lost(self, exc: Exception | None) -> None:
        self._finish()
        self._multiplexer.unregister(self._transport)

    def _finish(self) -> None:
        self._multiplexer.mark_identified(self)
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None


class _ProxySide(asyncio.Protocol):
    """One side of a proxied connection. It writes the received data to the other side."""

    other: _ProxySide

    def __init__(self, multiplexer: PortMultiplexer) -> None:
        self._multiplexer = multiplexer
        self._transport: asyncio.Transport | None = None
        self.finished = False
        """Nothing more will be received."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        self.other.write(data)

    def eof_received(self) -> bool:
        """Stay connected if the other side can still send."""
        self.finished = True
        return self.other.write_eof() and not self.other.finished

    def connection_lost(self, exc: Exception | None) -> None:
        self._multiplexer.unregister(self._transport)
        self.other.close()

    def pause_writing(self) -> None:
        self.other.set_reading(False)

    def resume_writing(self) -> None:
        self.other.set_reading(True)

    def write(self, data: bytes) -> None:
        """Send data from the other side."""
        if self._transport is not None and not self._transport.is_closing():
            self._transport.write(data)

    def write_eof(self) -> bool:
        """The other side has finished sending. Returns whether it can still receive."""
        transport = self._transport
        if transport is None or transport.is_closing() or not transport.can_write_eof():
            return False
        transport.write_eof()
        return True

    def set_reading(self, enabled: bool) -> None:
        """Resume or pause reading, depending on whether the other side can send."""
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        if enabled:
            transport.resume_reading()
        else:
            transport.pause_reading()

    def close(self) -> None:
        """The other side was closed. Send the remaining data, then close."""
        if self._transport is not None:
            self._transport.close()
