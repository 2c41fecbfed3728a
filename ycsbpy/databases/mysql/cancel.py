"""Cancels a statement on MySQL or MariaDB, with ``KILL`` on a new connection.

``KILL`` takes only a connection id. On another server behind the same address, or after a restart, that id belongs to
another client. So each connection identifies its server process after login, and ``KILL`` is sent only to that process.
"""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from asyncmy.constants import ER
from asyncmy.errors import MySQLError

from ycsbpy.databases.common.cancellations import CannotCancelError, StatementToCancel

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.sql.dialect import SqlConnection

SESSION_IDENTITY_SQL = "CONCAT_WS(' ', CONNECTION_ID(), RIGHT(UUID(), 17), @@port, LEFT(@@hostname, 100))"
"""An SQL expression that identifies the session and the server process.

The last 17 characters of ``UUID()`` identify the process: they hold the machine's address and a random number chosen at
server start.
"""
SESSION_IDENTITY_QUERY = f"SELECT {SESSION_IDENTITY_SQL} LIMIT 1"

KILL_POLL_DELAYS_S = (0.005, 0.02, 0.1)
_TRANSIENT_ERROR_CODES = (ER.SERVER_SHUTDOWN, ER.QUERY_INTERRUPTED, 1927, 1969, 3024)
"""The error codes for which ``KILL`` is retried: the server is shutting down, or has interrupted the ``KILL`` or its
connection."""
_CLIENT_ERROR_CODES = range(2000, 3000)


class SessionIdentity(NamedTuple):
    """Uniquely identifies a session across all servers."""

    connection_id: int
    server_uuid_suffix: str
    port_and_host: str
    client_address: str = ""
    """The client address as seen by the server. TiDB only."""
    cluster_node_ids: frozenset[str] = frozenset()
    """The ids of the cluster's nodes at login. TiDB only."""


def parse_session_identity(response: str, greeting_id: int) -> SessionIdentity | None:
    """Parse the result of ``SESSION_IDENTITY_QUERY``, which identifies a session for a later ``KILL``.

    Return ``None`` if the connection goes through a proxy. ``KILL`` is unsafe there, because the proxy may give the
    session to another client. A proxy is detected by its handshake: the connection id sent there (``greeting_id``)
    differs from the id in the query result.
    """
    own, _, in_cluster = response.partition("\n")
    parts = own.split(" ", 2)
    if len(parts) < 3 or not parts[0].isdecimal() or int(parts[0]) % 2**32 != greeting_id:
        return None
    client, _, nodes = in_cluster.partition("\n")
    return SessionIdentity(int(parts[0]), parts[1], parts[2], client, frozenset(nodes.split(",")))


class MysqlStatementToCancel(StatementToCancel):
    """A MySQL statement that the client has stopped waiting for. It is cancelled by sending ``KILL`` on a new
    connection."""

    manual_kill_advice = "find them with SHOW PROCESSLIST, and end them with KILL"

    def __init__(
        self,
        server_label: str,
        session: SessionIdentity | None,
        connect: Callable[[], Awaitable[tuple[SqlConnection, SessionIdentity | None]]],
    ) -> None:
        self.server_label, self._session, self._connect = server_label, session, connect
        self._has_reached_server = False

    async def cancel(self) -> bool:
        if self._session is None:
            raise CannotCancelError("a proxy, or the server, hides which of its sessions is ours")
        connection, current_session = await self._connect()
        self.is_server_gone = False
        try:
            has_ended = current_session is not None and await self.end_session(
                connection, self._session, current_session
            )
            with suppress(MySQLError, OSError):
                await connection.close_gracefully()
        except MySQLError as error:
            if _is_permanent_error(error.args[0]):
                raise CannotCancelError(f"it rejects KILL: {error.args[-1]}") from error
            raise
        finally:
            connection.abort()
        return has_ended

    async def end_session(
        self, connection: SqlConnection, session: SessionIdentity, current_session: SessionIdentity
    ) -> bool:
        """Try to ``KILL`` the target ``session``, and return whether it has ended.

        ``connection`` sends the ``KILL``, and ``current_session`` identifies that connection. Nothing is sent unless it
        has reached the same server process as the target.
        """
        if current_session.port_and_host != session.port_and_host:
            self.is_server_gone = not self._has_reached_server
            return False
        self._has_reached_server = True
        if current_session.server_uuid_suffix != session.server_uuid_suffix:  # the server has restarted
            return True
        for seconds in KILL_POLL_DELAYS_S:
            try:
                await connection.execute_unprepared(f"KILL CONNECTION {session.connection_id}")
            except MySQLError as error:
                if error.args[0] == ER.NO_SUCH_THREAD:
                    return True
                raise
            await asyncio.sleep(seconds)
        return False


def _is_permanent_error(number: object) -> bool:
    """Return whether retrying ``KILL`` after this error code is pointless. Unknown codes count as permanent, because
    proxies and hosted services define their own."""
    return (
        isinstance(number, int)
        and number > 0
        and number not in _TRANSIENT_ERROR_CODES
        and number not in _CLIENT_ERROR_CODES
    )
