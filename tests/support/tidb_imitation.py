"""A proxy in front of MariaDB that fails as TiDB does in its versions 6.0 to 6.4, and in some logins.

The real TiDB of ``.ci/real`` is newer. These habits are known from the source; others are not imitated.
"""

import contextlib
import socket
import socketserver
import struct
import threading

VERSION = b"5.7.25-TiDB-v6.1.0"
_QUERY, _PREPARE = b"\x03", b"\x16"


def _error(number, sqlstate, text):
    return b"\xff" + struct.pack("<H", number) + f"#{sqlstate}{text}".encode()


def _packets(source):
    """Yields the sequence number and the body of each packet, until the connection ends."""
    with contextlib.suppress(OSError), source.makefile("rb") as file:
        while len(header := file.read(4)) == 4:
            yield header[3], file.read(int.from_bytes(header[:3], "little"))


def _send(target, sequence, body):
    target.sendall(struct.pack("<I", sequence << 24 | len(body)) + body)


class TiDBImitation(socketserver.ThreadingTCPServer):
    """A context manager. It panics on a statement that has one of the texts ``panics_at``. With ``login``, it asks each
    client to change to that login, and then denies access."""

    request_queue_size = 64

    def __init__(self, mariadb, *, panics_at=(), login=b""):
        super().__init__(("127.0.0.1", 0), _Session)
        self.mariadb, self.panics_at, self.login = mariadb, panics_at, login
        self.database, self.properties = "tidb", mariadb.properties_at(self.server_address[1])
        self.panics = []
        """The statements at which it has panicked."""

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,)).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Session(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.mariadb.port)) as mariadb:
            replies = threading.Thread(target=self._pass_replies_on, args=(mariadb,))
            self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            replies.start()
            try:
                with contextlib.suppress(OSError), contextlib.closing(_packets(self.request)) as requests:
                    if self.server.login:
                        self._deny(requests)
                    else:
                        self._pass_requests_on(requests, mariadb)
            finally:
                with contextlib.suppress(OSError):
                    mariadb.shutdown(socket.SHUT_RDWR)
                replies.join()

    def _deny(self, requests):
        """TiDB has no RSA key for caching_sha2_password, and takes the request for one as the password."""
        answers = [b"\xfe" + self.server.login + b"\0" + b"s" * 20 + b"\0", b"\x01\x04"]
        answers.append(_error(1045, "28000", "Access denied for user 'root'@'127.0.0.1' (using password: YES)"))
        for answer, (sequence, _) in zip(answers, requests, strict=False):
            _send(self.request, sequence + 1, answer)

    def _pass_requests_on(self, requests, mariadb):
        for sequence, body in requests:
            if sequence == 0 and self._panics(body):
                self.server.panics.append(body[1:])
                _send(self.request, 1, _error(1105, "HY000", "runtime error: index out of range"))
                return
            if body == _QUERY + b"SELECT VERSION()":
                _send(mariadb, sequence, _QUERY + b"SELECT '%s'" % VERSION)
            elif body.startswith(_QUERY + b"SHOW GLOBAL STATUS"):
                _send(mariadb, sequence, _QUERY + b"SHOW GLOBAL STATUS LIKE 'Uptime'")
            else:
                _send(mariadb, sequence, body)

    def _panics(self, command):
        """The versions 6.0 to 6.4 cannot prepare an EXPLAIN."""
        is_statement = command.startswith((_QUERY, _PREPARE))
        is_chosen = is_statement and any(text.encode() in command for text in self.server.panics_at)
        return is_chosen or command.startswith(_PREPARE + b"EXPLAIN")

    def _pass_replies_on(self, mariadb):
        with contextlib.suppress(OSError), contextlib.closing(_packets(mariadb)) as replies:
            _, greeting = next(replies, (0, b""))
            _send(self.request, 0, b"\x0a" + VERSION + b"\0" + greeting.partition(b"\0")[2])
            for sequence, body in replies:
                _send(self.request, sequence, body)
