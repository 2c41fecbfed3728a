"""Cancels a statement on TiDB, where one address usually leads to several nodes. No global privilege is needed.

The steps are:

1. Find the session in the process list. Its client address must match, because connection ids and host names can repeat
   across nodes.
2. Send ``KILL``.
3. Check that the session has left the process list, because ``KILL`` does not report success.
"""
# ruff: noqa: S608  the values are numbers

import asyncio
from typing import TYPE_CHECKING

from asyncmy.errors import MySQLError

from ycsbpy.databases.mysql.cancel import KILL_POLL_DELAYS_S, SESSION_IDENTITY_SQL, MysqlStatementToCancel
from ycsbpy.databases.mysql.connection import query_text_rows

if TYPE_CHECKING:
    from ycsbpy.databases.mysql.cancel import SessionIdentity
    from ycsbpy.databases.sql.dialect import SqlConnection

_NODE_IDS_QUERY = "SELECT GROUP_CONCAT(LEFT(ddl_id, 8)) FROM information_schema.tidb_servers_info LIMIT 1"
"""The query for the ids of all TiDB nodes. Each node generates a random id at startup."""
_CLIENT_ADDRESS_QUERY = "SELECT host FROM information_schema.processlist WHERE id = CONNECTION_ID() LIMIT 1"
GLOBAL_SESSION_ID_QUERY = (
    f"SELECT CONCAT_WS(x'0a', {SESSION_IDENTITY_SQL}, ({_CLIENT_ADDRESS_QUERY}), ({_NODE_IDS_QUERY})) LIMIT 1"
)
"""The query that identifies the current session across all TiDB nodes, so that the session can be killed later. It
fails while PD is down, so do not run it while cancelling."""

_NODE_PROCESSLIST, _CLUSTER_PROCESSLIST = "processlist", "cluster_processlist"
_NODE_ID_SHIFT = 21
"""The number of bits by which to shift a TiDB connection id right to get the id of its node.

Connection ids contain a node id only if ``enable-global-kill`` is on. If it is off, each node numbers its connections
from 1, and ``KILL`` acts only on the node that receives it.
"""
_PROCESSLIST_TIMEOUT_MS = 1500
_PROCESSLIST_TIMEOUT_CODES = (1105, 3024, 9001)
"""The error codes for a process list query that timed out waiting for a node or PD. A retry on another node may
succeed."""
_LOCALHOST_SUFFIX = " localhost"


class TidbStatementToCancel(MysqlStatementToCancel):
    manual_kill_advice = "find them in information_schema.cluster_processlist, and end them with KILL TIDB"

    async def end_session(
        self, connection: SqlConnection, session: SessionIdentity, current_session: SessionIdentity
    ) -> bool:
        try:
            return await self._find_and_kill(connection, session, current_session)
        except MySQLError as error:
            if error.args[0] in _PROCESSLIST_TIMEOUT_CODES:
                return False
            raise

    async def _find_and_kill(
        self, connection: SqlConnection, session: SessionIdentity, current_session: SessionIdentity
    ) -> bool:
        is_same_address = current_session.port_and_host == session.port_and_host
        if is_same_address and current_session.server_uuid_suffix == session.server_uuid_suffix:
            return await _kill_session(connection, session, _NODE_PROCESSLIST)
        has_restarted = is_same_address and not session.port_and_host.endswith(_LOCALHOST_SUFFIX)
        if ":" not in session.client_address:  # the clients of a Unix socket all have the same address
            return has_restarted
        clients_here = await _fetch_client_addresses_on_node(connection, session)
        if session.client_address in clients_here:
            return await _kill_session(connection, session, _NODE_PROCESSLIST)
        if await _is_in_processlist(connection, session, _CLUSTER_PROCESSLIST):
            is_passed_on = session.connection_id >> _NODE_ID_SHIFT not in (
                0,
                current_session.connection_id >> _NODE_ID_SHIFT,
            )
            return is_passed_on and not clients_here and await _kill_session(connection, session, _CLUSTER_PROCESSLIST)
        return has_restarted or (
            await _have_all_nodes_responded(connection) and await _is_same_cluster(connection, session)
        )


async def _kill_session(connection: SqlConnection, session: SessionIdentity, table: str) -> bool:
    """Kill the session, and return whether it has disappeared from the process list ``table``."""
    await connection.execute_unprepared(f"KILL TIDB CONNECTION {session.connection_id}")
    for seconds in KILL_POLL_DELAYS_S:
        await asyncio.sleep(seconds)
        if not await _is_in_processlist(connection, session, table):
            return await _have_all_nodes_responded(connection)
    return False


async def _fetch_client_addresses_on_node(connection: SqlConnection, session: SessionIdentity) -> list[str]:
    """Look up the session's connection id in the connected TiDB node's process list, and return the client address, if
    any.

    Ids can repeat across nodes, so the caller needs the address to confirm that it has found the right session.
    """
    sql = f"SELECT host FROM information_schema.{_NODE_PROCESSLIST} WHERE id = {session.connection_id} LIMIT 1"
    return [host for (host,) in await query_text_rows(connection, sql)]


async def _is_in_processlist(connection: SqlConnection, session: SessionIdentity, table: str) -> bool:
    """Return whether the session appears in ``table``, which is ``processlist`` or ``cluster_processlist``.

    The query has a timeout, because a cluster-wide search that finds nothing can wait 40 s for a node that has just
    died.
    """
    is_ours = f"id = {session.connection_id}"
    if table == _CLUSTER_PROCESSLIST:
        is_ours += f" AND host = x'{session.client_address.encode().hex()}'"
    sql = (
        f"SELECT /*+ MAX_EXECUTION_TIME({_PROCESSLIST_TIMEOUT_MS}) */ 1 FROM "
        f"information_schema.{table} WHERE {is_ours} LIMIT 1"
    )
    return bool(await query_text_rows(connection, sql))


async def _have_all_nodes_responded(connection: SqlConnection) -> bool:
    """Return whether the last query reached all nodes. TiDB skips unreachable nodes with only a warning."""
    return not await query_text_rows(connection, "SHOW WARNINGS")


async def _is_same_cluster(connection: SqlConnection, session: SessionIdentity) -> bool:
    ((nodes,),) = await query_text_rows(connection, _NODE_IDS_QUERY)
    return not session.cluster_node_ids.isdisjoint(str(nodes).split(","))
