"""Cancels a statement on MySQL or MariaDB, with ``KILL`` on a new connection.

``KILL`` takes only a number. On another server behind the same address, or after a restart, that number is somebody
else's. So each connection asks after its login which process it has reached, and ``KILL`` goes only to that process.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from asyncmy.constants import ER
from asyncmy.errors import MySQLError

from ycsbpy.databases.common.cancellations import CannotCancelError, Leftover

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.sql.dialect import SqlConnection

__all__ = ["LOOKS_S", "SESSION", "WHO_AM_I", "MysqlLeftover", "SessionName", "session_name"]

SESSION = "CONCAT_WS(' ', CONNECTION_ID(), RIGHT(UUID(), 17), @@port, LEFT(@@hostname, 100))"
"""A UUID ends with the address of the machine, and with a number that the server draws at its start."""
WHO_AM_I = f"SELECT {SESSION} LIMIT 1"

LOOKS_S = (0.005, 0.02, 0.1)
_PASSING = (ER.SERVER_SHUTDOWN, ER.QUERY_INTERRUPTED, 1927, 1969, 3024)
"""The server stops, or has ended the ``KILL`` or its connection."""
_OF_LIBRARY = range(2000, 3000)


class SessionName(NamedTuple):
    """What tells one session from all others, on all servers."""

    number: int
    process: str
    port_and_host: str
    client: str = ""
    """Only in TiDB: the address from which the server sees the connection come."""
    nodes: frozenset[str] = frozenset()
    """Only in TiDB: the ids of the nodes that its cluster had at the login."""


def session_name(answer: str, announced: int) -> SessionName | None:
    """Read the answer to ``WHO_AM_I``. ``announced`` is the number in the server's greeting. A proxy invents that, and
    may lend the server's session to others later. The result is then ``None``."""
    own, _, in_cluster = answer.partition("\n")
    words = own.split(" ", 2)
    if len(words) < 3 or not words[0].isdecimal() or int(words[0]) % 2**32 != announced:
        return None
    client, _, nodes = in_cluster.partition("\n")
    return SessionName(int(words[0]), words[1], words[2], client, frozenset(nodes.split(",")))


class MysqlLeftover(Leftover):
    """``connect`` makes a new connection to the statement's address, and returns it with the name of its session."""

    advice = "find them with SHOW PROCESSLIST, and end them with KILL"

    def __init__(
        self,
        place: str,
        session: SessionName | None,
        connect: Callable[[], Awaitable[tuple[SqlConnection, SessionName | None]]],
    ) -> None:
        self.place, self._session, self._connect = place, session, connect

    async def cancel(self) -> bool:
        if self._session is None:
            raise CannotCancelError("a proxy, or the server, hides which of its sessions is ours")
        connection, reached = await self._connect()
        try:
            has_ended = reached is not None and await self.end_session(connection, self._session, reached)
            with suppress(MySQLError, OSError):
                await connection.leave()
        except MySQLError as error:
            if _is_refusal(error.args[0]):
                raise CannotCancelError(f"it rejects KILL: {error.args[-1]}") from error
            raise
        finally:
            connection.abort()
        return has_ended

    async def end_session(self, connection: SqlConnection, session: SessionName, reached: SessionName) -> bool:
        """Try to end ``session`` from the new connection, whose own is ``reached``."""
        if reached.port_and_host != session.port_and_host:
            return False
        if reached.process != session.process:  # it has restarted
            return True
        for seconds in LOOKS_S:
            try:
                await connection.command(f"KILL CONNECTION {session.number}")
            except MySQLError as error:
                if error.args[0] == ER.NO_SUCH_THREAD:
                    return True
                raise
            await asyncio.sleep(seconds)
        return False


def _is_refusal(number: object) -> bool:
    """Whether another attempt would get the same error. Proxies and hosted services have numbers of their own."""
    return isinstance(number, int) and number > 0 and number not in _PASSING and number not in _OF_LIBRARY
