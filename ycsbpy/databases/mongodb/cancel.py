"""Cancels a MongoDB command and aborts its transaction with ``killSessions``.

A session ID is a random UUID, so the kill cannot hit another client's session on any server.
"""

import asyncio
import errno
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from pymongo.errors import ConnectionFailure, OperationFailure

from ycsbpy.databases.common.cancellations import CannotCancelError, StatementToCancel

if TYPE_CHECKING:
    from collections.abc import Mapping

    from pymongo import AsyncMongoClient

_RETRYABLE_KILL_ERROR_CODES = (6, 7, 50, 89, 133, 202, 262, 9001, 11601)
"""The error codes after which ``killSessions`` is retried: timeouts, interruptions and unreachable servers.

Any other code is taken to mean that the command is forbidden, because hosted MongoDB services reject it with
nonstandard codes.
"""
_PING_TIMEOUT_S = 1.0
_WAIT_AFTER_KILLING_SESSION_S = 0.05
"""How long to wait after ``killSessions`` before checking that the session has no running command.

An immediate check could miss a command that a stalled server starts only after the kill.
"""


class MongoAbandonedCall(StatementToCancel):
    """A command or transaction that the client has stopped waiting for, but that MongoDB may still be running.

    ``session`` is its logical session ID (``lsid``), or ``None`` if the server does not support sessions.
    """

    manual_kill_advice = "find them with db.currentOp(), and end them with killOp or killSessions"

    def __init__(self, address: str, client: AsyncMongoClient[Any], session: Mapping[str, Any] | None) -> None:
        self.server_label, self._client, self._session = address, client, session

    def __eq__(self, other: object) -> bool:
        """Compare by session ID, so that a session is killed only once.

        A kill can be requested twice: when a command is cancelled, and again when the command's transaction ends.
        """
        return isinstance(other, MongoAbandonedCall) and self._session == other._session

    def __hash__(self) -> int:
        return hash(self._session and self._session["id"])

    async def cancel(self) -> bool:
        if self._session is None:
            raise CannotCancelError("it has no sessions")
        await self._check_reachable()
        try:
            await self._client.admin.command({"killSessions": [self._session]})
        except OperationFailure as error:
            if error.code not in _RETRYABLE_KILL_ERROR_CODES:
                raise CannotCancelError("it rejects killSessions") from error
            raise
        await asyncio.sleep(_WAIT_AFTER_KILLING_SESSION_S)
        return await self._has_session_ended(self._session)

    async def _has_session_ended(self, session: Mapping[str, Any]) -> bool:
        pipeline = [{"$currentOp": {"allUsers": False}}, {"$match": {"lsid.id": session["id"]}}, {"$limit": 1}]
        try:
            response = await self._client.admin.command({"aggregate": 1, "pipeline": pipeline, "cursor": {}})
        except OperationFailure:  # a router restricts $currentOp to some users, but has accepted the kill
            return True
        return not response["cursor"]["firstBatch"]

    async def _check_reachable(self) -> None:
        """Raise ``ConnectionRefusedError`` if all servers refuse connections, instead of letting PyMongo wait for a
        server."""
        with suppress(TimeoutError, ConnectionFailure):
            async with asyncio.timeout(_PING_TIMEOUT_S):
                await self._client.admin.command("ping")
            return
        errors = [str(server.error) for server in self._client.topology_description.server_descriptions().values()]
        if all(f"[Errno {errno.ECONNREFUSED}]" in error for error in errors):
            raise ConnectionRefusedError
