"""A balancer of TCP connections in front of one server, which stands for several."""

from __future__ import annotations

import contextlib
import select
import socket
import socketserver
import threading
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator


class Balancer(socketserver.ThreadingTCPServer):
    """Gives new connections to its ``ways`` in turn. ``keys`` counts for each way the keys of records that it has seen
    in requests."""

    request_queue_size = 128

    def __init__(self, port: int, ways: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port = self.server_address[1]
        self._to, self._ways = port, ways
        self._counts: dict[socket.socket, int] = {}

    @property
    def keys(self) -> list[int]:
        counts = list(self._counts.values())
        return [sum(counts[way :: self._ways]) for way in range(self._ways)]

    def process_request(self, request: Any, client_address: Any) -> None:
        self._counts[request] = 0
        super().process_request(request, client_address)

    def finish_request(self, request: Any, client_address: Any) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._to)) as server:
            for end in (request, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([request, server], [], [])[0][0]
                if not (data := source.recv(2**16)):
                    return
                if source is request:
                    self._counts[request] += data.count(b"balanced")
                (server if source is request else request).sendall(data)


@contextlib.contextmanager
def balancer(port: int, ways: int = 1) -> Iterator[Balancer]:
    """The records' keys must begin with ``balanced``."""
    with Balancer(port, ways) as running:
        thread = threading.Thread(target=running.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield running
        finally:
            running.shutdown()
            thread.join()
