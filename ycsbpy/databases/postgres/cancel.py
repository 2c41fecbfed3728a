"""Cancels a statement on PostgreSQL with the protocol's CancelRequest.

The request carries the session's secret key, so it cannot affect another session. But it is never acknowledged, and it
has no effect if it arrives too early or at the wrong server. So it is repeated until the statement has ended.

Meanwhile, the statement's own connection stays open, for two reasons:

- It is needed to detect the end of the statement.
- PgBouncer still runs a disconnected client's queued statement, but refuses to cancel it.
"""

import asyncio
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.databases.common.cancellations import CannotCancelError, StatementToCancel
from ycsbpy.databases.postgres.login import Handshake
from ycsbpy.databases.postgres.login_stream import LoginStream

if TYPE_CHECKING:
    from ycsbpy.databases.postgres.login import ConnectAttempt
    from ycsbpy.databases.postgres.settings import PostgresSettings

_CANCEL_REQUEST_CODE = 80877102


class PostgresStatementToCancel(StatementToCancel):
    """A PostgreSQL statement that the client has stopped waiting for, and that must be cancelled on the server.

    ``attempt`` has the address and TLS settings of the statement's connection, and ``key`` is the session's cancel key.
    This object owns and closes the statement's socket, which is ``None`` if the connection was lost.
    """

    manual_kill_advice = "find them in pg_stat_activity, and end them with pg_terminate_backend(pid)"

    def __init__(
        self, settings: PostgresSettings, attempt: ConnectAttempt, key: bytes | None, call_socket: socket.socket | None
    ) -> None:
        self.server_label = f"pg at {attempt.server}"
        self._settings, self._attempt, self._key, self._socket = settings, attempt, key, call_socket
        if call_socket is not None:
            call_socket.setblocking(False)
        if call_socket is not None and call_socket.family != socket.AF_UNIX:
            with suppress(OSError):  # the name of the host may stand for several servers
                self._attempt = attempt._replace(
                    server=attempt.server._replace(ip_address=call_socket.getpeername()[0])
                )

    async def cancel(self) -> bool:
        if self._key is None:
            raise CannotCancelError("this version of asyncpg does not reveal the key for cancelling")
        if not self._key:
            raise CannotCancelError("it has sent no cancellation key")
        stream = LoginStream()
        try:
            await Handshake(stream, self._settings, self._attempt).connect()
            await stream.send(struct.pack(">II", 8 + len(self._key), _CANCEL_REQUEST_CODE) + self._key)
            with suppress(OSError):
                await stream.receive(1)  # the server hangs up when it has passed the request on
        except FileNotFoundError:  # the Unix socket
            return True
        finally:
            stream.abort()
        return self._socket is None

    async def wait_until_statement_ends(self) -> None:
        assert self._socket is not None
        loop, has_ended = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self._socket.fileno(), _drain_socket_until_closed, self._socket, has_ended)
        try:
            await has_ended.wait()
        finally:
            loop.remove_reader(self._socket.fileno())

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()


def _drain_socket_until_closed(call_socket: socket.socket, has_ended: asyncio.Event) -> None:
    """Detect the end of a cancelled statement without parsing the server's messages, which may be encrypted or mere
    notices.

    Discard any incoming data, and reply with EOF by half-closing the socket. The server reads the EOF only after the
    statement has ended, and then disconnects. Set ``has_ended`` at that point.
    """
    try:
        if call_socket.recv(1 << 16):
            call_socket.shutdown(socket.SHUT_WR)
        else:
            has_ended.set()
    except BlockingIOError:
        pass
    except OSError:
        has_ended.set()
