"""Cancels a statement on MySQL, MariaDB or TiDB, with ``KILL`` on a new connection.

``KILL`` takes only a number. On another server behind the same address, or after a restart, that number is somebody
else's. So each connection asks after its login which process it has reached, and ``KILL`` goes only to that process.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from asyncmy.constants import ER
from asyncmy.errors import MySQLError

from ycsbpy.drivers.servers.cancellations import CannotCancelError, Leftover

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.drivers.servers.sql.dialect import SqlConnection

__all__ = ["WHO_AM_I", "MysqlLeftover", "SessionName", "session_name"]

WHO_AM_I = "SELECT CONCAT_WS(' ', CONNECTION_ID(), RIGHT(UUID(), 17), @@port, LEFT(@@hostname, 100)) LIMIT 1"
"""A UUID ends with the address of the machine, and with a number that the server draws at its start."""

_LOOKS_S = (0.005, 0.02, 0.1)
_PASSING = (ER.SERVER_SHUTDOWN, ER.QUERY_INTERRUPTED, 1927, 1969, 3024)
"""The server stops, or has ended the ``KILL`` or its connection."""
_OF_LIBRARY = range(2000, 3000)


class SessionName(NamedTuple):
    """What tells one session from all others, on all servers."""

    number: int
    process: str
    port_and_host: str


def session_name(answer: str, announced: int) -> SessionName | None:
    """Read the answer to ``WHO_AM_I``. ``announced`` is the number in the server's greeting. A proxy invents that, and
    may lend the server's session to others later. The result is then ``None``."""
    words = answer.split(" ", 2)
    if len(words) < 3 or not words[0].isdecimal() or int(words[0]) % 2**32 != announced:
        return None
    return SessionName(int(words[0]), process=words[1], port_and_host=words[2])


class MysqlLeftover(Leftover):
    """``connect`` makes a new connection to the statement's address, and returns it with the name of its session."""

    advice = "find them with SHOW PROCESSLIST, and end them with KILL"

    def __init__(
        self,
        place: str,
        session: SessionName | None,
        connect: Callable[[], Awaitable[tuple[SqlConnection, SessionName | None]]],
        *,
        is_tidb: bool,
    ) -> None:
        self.place, self._session, self._connect, self._is_tidb = place, session, connect, is_tidb

    async def cancel(self) -> bool:
        if self._session is None:
            raise CannotCancelError("a proxy, or the server, hides which of its sessions is ours")
        connection, reached = await self._connect()
        try:
            if reached is None or reached.port_and_host != self._session.port_and_host:
                has_ended = False
            elif reached.process != self._session.process:  # it has restarted
                has_ended = True
            else:
                has_ended = await self._kill(connection, self._session.number)
            with suppress(MySQLError, OSError):
                await connection.leave()
        finally:
            connection.abort()
        return has_ended

    async def _kill(self, connection: SqlConnection, number: int) -> bool:
        """The session has ended when the server no longer knows its number. TiDB never says that."""
        try:
            if self._is_tidb:
                await connection.command(f"KILL TIDB CONNECTION {number}")
                return True
            for seconds in _LOOKS_S:
                await connection.command(f"KILL CONNECTION {number}")
                await asyncio.sleep(seconds)
        except MySQLError as error:
            if error.args[0] == ER.NO_SUCH_THREAD:
                return True
            if _is_refusal(error.args[0]):
                raise CannotCancelError(f"it refuses KILL: {error.args[-1]}") from error
            raise
        return False


def _is_refusal(number: object) -> bool:
    """Whether another attempt would get the same error. Proxies and hosted services have numbers of their own."""
    return isinstance(number, int) and number > 0 and number not in _PASSING and number not in _OF_LIBRARY
