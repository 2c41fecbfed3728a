"""Measures the network round trip to a store's gRPC port with HTTP/2 pings.

A gRPC server may close a connection at the fourth ping, so each connection sends three.
"""

import socket
from contextlib import ExitStack, suppress
from time import monotonic
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import ssl_context

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config.tls import TlsFiles

_HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
"""The HTTP/2 connection preface and an empty SETTINGS frame."""
_PING_FRAME, _PING_ACK_FRAME = (bytes([0, 0, 8, 6, flags, 0, 0, 0, 0]) + b"ycsbpy.." for flags in (0, 1))
_MAX_PING_CONNECTIONS, _PINGS_PER_CONNECTION, _TIME_BUDGET_S = 2, 3, 0.3


def round_trip_s(address: str, tls: TlsFiles | None) -> float:
    """Ping a store several times and return the fastest round trip, or 0 if the store does not respond."""
    times_s: list[float] = []
    with suppress(OSError, ValueError):
        for _ in range(_MAX_PING_CONNECTIONS):
            if sum(times_s) < _TIME_BUDGET_S:
                times_s.extend(_ping_times_s(address, tls))
    return min(times_s, default=0.0)


def _ping_times_s(address: str, tls: TlsFiles | None) -> Iterator[float]:
    host, _, port = address.rpartition(":")
    host = host.strip("[]")
    with ExitStack() as stack:
        connection = stack.enter_context(socket.create_connection((host, int(port)), timeout=2 * _TIME_BUDGET_S))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            context = ssl_context(tls)
            context.set_alpn_protocols(["h2"])
            connection = stack.enter_context(context.wrap_socket(connection, server_hostname=host))
        connection.sendall(_HTTP2_PREFACE)
        for _ in range(_PINGS_PER_CONNECTION):
            sent_s, received = monotonic(), b""
            connection.sendall(_PING_FRAME)
            while _PING_ACK_FRAME not in received:
                if not (more := connection.recv(4096)) or monotonic() - sent_s > 1:
                    raise ConnectionError
                received += more
            yield monotonic() - sent_s
