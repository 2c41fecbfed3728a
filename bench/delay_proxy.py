"""A TCP proxy on loopback that adds a fixed time to each round trip, without limiting the bandwidth."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from typing import TYPE_CHECKING, cast

if TYPE_CHECKING:
    from collections.abc import Iterator


class _Side(asyncio.Protocol):
    """One socket of a proxied connection. What it receives reaches the ``peer`` after a delay."""

    transport: asyncio.Transport
    peer: _Side

    def __init__(self, delay_s: float) -> None:
        self._delay_s = delay_s

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        asyncio.get_running_loop().call_later(self._delay_s, self.peer.transport.write, data)

    def connection_lost(self, exc: Exception | None) -> None:
        asyncio.get_running_loop().call_later(self._delay_s, self.peer.transport.close)


class _ClientSide(_Side):
    def __init__(self, server_port: int, round_trip_s: float) -> None:
        super().__init__(0.0)
        self._server_port, self.peer = server_port, _Side(round_trip_s)
        self.peer.peer = self

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.transport.pause_reading()
        self._connecting = asyncio.create_task(self._connect())

    async def _connect(self) -> None:
        await asyncio.get_running_loop().create_connection(lambda: self.peer, "127.0.0.1", self._server_port)
        self.transport.resume_reading()


@contextlib.contextmanager
def delayed_port(server_port: int, round_trip_s: float) -> Iterator[int]:
    """Yield a port that leads to the server; the server's own port if there is no delay."""
    if not round_trip_s:
        yield server_port
        return
    loop = asyncio.new_event_loop()
    listener = loop.run_until_complete(loop.create_server(lambda: _ClientSide(server_port, round_trip_s), "127.0.0.1"))
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield listener.sockets[0].getsockname()[1]
    finally:
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        listener.close()
        loop.close()
