"""Measures the bare round trip to a store, at the address of its requests.

HTTP/2 acknowledges each frame of settings, also an empty one. gRPC servers limit pings, but not these.
"""

from __future__ import annotations

import socket
from contextlib import ExitStack, suppress
from time import monotonic
from typing import TYPE_CHECKING

from ycsbpy.observe.pd_http import ssl_context

if TYPE_CHECKING:
    from ycsbpy.config.tls import TlsFiles

__all__ = ["round_trip_s"]

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_SETTINGS, _ACKNOWLEDGED = (bytes([0, 0, 0, 4, flags, 0, 0, 0, 0]) for flags in (0, 1))
_MOST_PINGS, _ENOUGH_S = 6, 0.3


def round_trip_s(address: str, tls: TlsFiles | None) -> float:
    """The fastest of a few; 0 if the store does not answer."""
    host, _, port = address.rpartition(":")
    host, times_s = host.strip("[]"), list[float]()
    with suppress(OSError, ValueError), ExitStack() as stack:
        connection = stack.enter_context(socket.create_connection((host, int(port)), timeout=2 * _ENOUGH_S))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            context = ssl_context(tls)
            context.set_alpn_protocols(["h2"])
            connection = stack.enter_context(context.wrap_socket(connection, server_hostname=host))
        connection.sendall(_PREFACE)
        while len(times_s) < _MOST_PINGS and sum(times_s[1:]) < _ENOUGH_S:
            asked_s, received = monotonic(), b""
            connection.sendall(_SETTINGS)
            while _ACKNOWLEDGED not in received:
                if not (more := connection.recv(4096)) or monotonic() - asked_s > 1:
                    raise ConnectionError
                received += more
            times_s.append(monotonic() - asked_s)
    return min(times_s[1:], default=0.0)  # the first answer follows the store's own greeting
