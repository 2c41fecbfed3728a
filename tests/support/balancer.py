"""A balancer of TCP connections in front of several servers, or of one that stands for several or is replaced."""

from __future__ import annotations

import contextlib
import itertools
import select
import socket
import socketserver
import threading
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


class Balancer(socketserver.ThreadingTCPServer):
    """Gives new connections to its ``ways`` in turn. ``keys`` counts for each way the keys of records that it has seen
    in requests. A test may set ``to``, the server's port for new connections or several that get them in turn,
    ``on_connection`` and ``change_answer``."""

    request_queue_size = 128

    def __init__(self, port: int | tuple[int, ...], ways: int, word: bytes) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port = self.server_address[1]
        self.to, self._ways, self._word = port, ways, word
        self.on_connection: Callable[[], object] = lambda: None
        self.change_answer: Callable[[bytes], bytes] = lambda data: data
        self._events: list[tuple[int, Callable[[], object]]] = []
        self._lock = threading.Lock()
        self._turns = itertools.count()
        self._counts: dict[socket.socket, int] = {}

    @property
    def keys(self) -> list[int]:
        counts = list(self._counts.values())
        return [sum(counts[way :: self._ways]) for way in range(self._ways)]

    @property
    def connections(self) -> int:
        return len(self._counts)

    def after_keys(self, count: int, event: Callable[[], object]) -> None:
        """Call ``event`` when so many keys have been seen. All requests wait until it returns."""
        self._events.append((count, event))

    def process_request(self, request: Any, client_address: Any) -> None:
        self._counts[request] = 0
        self.on_connection()
        super().process_request(request, client_address)

    def finish_request(self, request: Any, client_address: Any) -> None:
        port = self.to if isinstance(self.to, int) else self.to[next(self._turns) % len(self.to)]
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
            for end in (request, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([request, server], [], [])[0][0]
                if not (data := source.recv(2**16)):
                    return
                if source is request:
                    self._counts[request] += data.count(self._word)
                    self._call_events()
                    server.sendall(data)
                else:
                    request.sendall(self.change_answer(data))

    def _call_events(self) -> None:
        with self._lock:
            while self._events and sum(self.keys) >= self._events[0][0]:
                _, event = self._events.pop(0)
                event()


@contextlib.contextmanager
def balancer(port: int | tuple[int, ...], ways: int = 1, word: bytes = b"balanced") -> Iterator[Balancer]:
    """``keys`` counts the ``word``, with which the records' keys should begin."""
    with Balancer(port, ways, word) as running:
        thread = threading.Thread(target=running.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield running
        finally:
            running.shutdown()
            thread.join()
