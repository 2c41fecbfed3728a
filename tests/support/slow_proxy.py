"""A TCP proxy on loopback that delays replies, or replaces them."""

import contextlib
import socket
import threading
import time
from collections import defaultdict


class Proxy:
    """A context manager. ``delay_s`` is added to each piece of a reply, and ``delays_s`` has how long that took."""

    def __init__(self, port: int, *, own_port: int = 0) -> None:
        self.delay_s = 0.0
        self.requests: dict[socket.socket, bytearray] = defaultdict(bytearray)
        """All that each client has sent."""
        self.delays_s: list[float] = []
        self._marker, self._garbage = b"", b""
        self._server_port = port
        self._listener = socket.create_server(("127.0.0.1", own_port), backlog=128)
        self.port = self._listener.getsockname()[1]
        self._sockets = []
        self._threads = []

    def __enter__(self):
        self._accepting = threading.Thread(target=self._accept)
        self._accepting.start()
        return self

    def __exit__(self, *_):
        _shut_down(self._listener)
        self._accepting.join()
        _shut_down(*self._sockets)
        for thread in self._threads:
            thread.join()
        for one in (self._listener, *self._sockets):
            one.close()

    def replace_reply(self, *, containing, by):
        """Replace the next reply that has these bytes."""
        self._marker, self._garbage = containing, by

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                server = socket.create_connection(("127.0.0.1", self._server_port))
                self._sockets += [client, server]
                for source, target in ((client, server), (server, client)):
                    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self._threads.append(
                        threading.Thread(target=self._pass_on, args=(source, target, target is client))
                    )
                    self._threads[-1].start()

    def _pass_on(self, source, target, is_reply):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                if is_reply and self._garbage and self._marker in data:
                    data, self._garbage = self._garbage, b""
                if is_reply:
                    began = time.monotonic()
                    threading.Event().wait(self.delay_s)
                    self.delays_s.append(time.monotonic() - began)
                else:
                    self.requests[source] += data
                target.sendall(data)
        _shut_down(source, target)


def _shut_down(*sockets):
    for one in sockets:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)
