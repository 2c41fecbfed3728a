"""Enables TCP keepalive, which detects a dead server during long statements such as schema changes. These statements
have practically no timeout."""

import socket

_KEEPALIVE_OPTIONS = {"TCP_KEEPIDLE": 60, "TCP_KEEPALIVE": 60, "TCP_KEEPINTVL": 15, "TCP_KEEPCNT": 16}
"""Socket options that detect a dead peer after five minutes. ``TCP_KEEPALIVE`` is macOS's name for the idle time."""


def enable_keepalive(connection: socket.socket) -> None:
    """Enable TCP keepalive. The probes also stop load balancers from dropping a connection during a long statement."""
    if connection.family != socket.AF_UNIX:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in _KEEPALIVE_OPTIONS.items():
            if hasattr(socket, name):
                connection.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
