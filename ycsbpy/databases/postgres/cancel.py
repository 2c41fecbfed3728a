"""Cancels a statement on PostgreSQL, with the protocol's own request.

That request has the secret key of our session, so it cannot hit another one. But it has no answer, and a server ignores
it if the statement has not begun yet, or if the key is another server's. So we keep the statement's socket, and repeat
the request until the session ends. PgBouncer needs that too: it knows a key only while its client is connected,
and it runs a statement from its queue even if the client has left.
"""

from __future__ import annotations

import asyncio
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.databases.common.cancellations import CannotCancelError, Leftover
from ycsbpy.databases.postgres.login import Handshake
from ycsbpy.databases.postgres.stream import Stream

if TYPE_CHECKING:
    from ycsbpy.databases.postgres.login import Attempt
    from ycsbpy.databases.postgres.settings import PostgresSettings

__all__ = ["PostgresLeftover"]

_CANCEL = 80877102


class PostgresLeftover(Leftover):
    """``attempt`` has made the statement's connection, and ``key`` is what the server has announced on it. ``kept`` is
    its socket, which this object closes; ``None`` if the connection is lost."""

    advice = "find them in pg_stat_activity, and end them with pg_terminate_backend(pid)"

    def __init__(
        self, settings: PostgresSettings, attempt: Attempt, key: bytes | None, kept: socket.socket | None
    ) -> None:
        self.place = f"pg at {attempt.server}"
        self._settings, self._attempt, self._key, self._kept = settings, attempt, key, kept
        if kept is not None:
            kept.setblocking(False)
        if kept is not None and kept.family != socket.AF_UNIX:
            with suppress(OSError):  # the name of the host may stand for several servers
                self._attempt = attempt._replace(server=attempt.server._replace(ip_address=kept.getpeername()[0]))

    async def cancel(self) -> bool:
        if self._key is None:
            raise CannotCancelError("this version of asyncpg does not reveal the key for cancelling")
        if not self._key:
            raise CannotCancelError("it has sent no cancellation key")
        stream = Stream()
        try:
            await Handshake(stream, self._settings, self._attempt).connect()
            await stream.send(struct.pack(">II", 8 + len(self._key), _CANCEL) + self._key)
            with suppress(OSError):
                await stream.receive(1)  # the server hangs up when it has passed the request on
        except FileNotFoundError:  # the Unix socket
            return True
        finally:
            stream.abort()
        return self._kept is None

    async def wait_for_end(self) -> None:
        assert self._kept is not None
        loop, has_ended = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self._kept.fileno(), _read_to_the_end, self._kept, has_ended)
        try:
            await has_ended.wait()
        finally:
            loop.remove_reader(self._kept.fileno())

    def close(self) -> None:
        if self._kept is not None:
            self._kept.close()


def _read_to_the_end(kept: socket.socket, has_ended: asyncio.Event) -> None:
    """What arrives may be encrypted, and may be only a notice. So after the first bytes we close our half of the
    connection. The server reads that when the statement is over, and then closes its half."""
    try:
        if kept.recv(1 << 16):
            kept.shutdown(socket.SHUT_WR)
        else:
            has_ended.set()
    except BlockingIOError:
        pass
    except OSError:
        has_ended.set()
