"""Finds out whether a connection pooler gives one server session to several clients, as in transaction mode.

A pooler tells its mode only to its administrators, so two connections compare the process IDs of their sessions.
"""

import asyncio
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection

_ROUNDS = 3
_SECOND_SESSION_TIMEOUT_S = 2.0


async def are_sessions_shared(dialect: Dialect, first: SqlConnection) -> bool:
    """Return whether the connection ``first`` changes its session, or another connection gets that session."""
    session = await _session_of(first)
    async with AsyncExitStack() as stack:
        with suppress(TimeoutError, ClusterError, OSError, *dialect.connection_errors):  # the pooler may be full
            async with asyncio.timeout(_SECOND_SESSION_TIMEOUT_S):
                second = await dialect.connect()
                stack.callback(second.abort)
                for _ in range(_ROUNDS):
                    if await _session_of(second) == session:
                        return True
    return any([await _session_of(first) != session for _ in range(_ROUNDS)])


async def _session_of(connection: SqlConnection) -> int:
    ((process,),) = await connection.fetch_rows("SELECT pg_backend_pid()", [])
    return int(process)
