"""Cancels a command on MongoDB, and aborts its transaction, with ``killSessions``. The id of a session is a random
UUID, so it is nobody else's on any server."""

from __future__ import annotations

import asyncio
import errno
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from pymongo.errors import ConnectionFailure, OperationFailure

from ycsbpy.databases.common.cancellations import CannotCancelError, Leftover

if TYPE_CHECKING:
    from collections.abc import Mapping

    from pymongo import AsyncMongoClient

__all__ = ["MongoLeftover"]

_PASSING = (6, 7, 50, 89, 133, 202, 262, 9001, 11601)
"""The codes for a time limit, an interruption, and a server that a router cannot reach. Any other one is a refusal,
because hosted services have codes of their own."""
_SEARCH_S = 1.0
_LATE_S = 0.05
"""A server that was frozen may begin our command only after it has killed the session."""


class MongoLeftover(Leftover):
    """``session`` is the ``lsid`` of the commands; ``None`` if the server has no sessions."""

    advice = "find them with db.currentOp(), and end them with killOp or killSessions"

    def __init__(self, place: str, client: AsyncMongoClient[Any], session: Mapping[str, Any] | None) -> None:
        self.place, self._client, self._session = place, client, session

    def __eq__(self, other: object) -> bool:
        """A transaction is given up with its command, and again when it ends."""
        return isinstance(other, MongoLeftover) and self._session == other._session

    def __hash__(self) -> int:
        return hash(self._session and self._session["id"])

    async def cancel(self) -> bool:
        if self._session is None:
            raise CannotCancelError("it has no sessions")
        await self._find_server()
        try:
            await self._client.admin.command({"killSessions": [self._session]})
        except OperationFailure as error:
            if error.code not in _PASSING:
                raise CannotCancelError("it rejects killSessions") from error
            raise
        await asyncio.sleep(_LATE_S)
        return await self._is_gone(self._session)

    async def _is_gone(self, session: Mapping[str, Any]) -> bool:
        pipeline = [{"$currentOp": {"allUsers": False}}, {"$match": {"lsid.id": session["id"]}}, {"$limit": 1}]
        try:
            answer = await self._client.admin.command({"aggregate": 1, "pipeline": pipeline, "cursor": {}})
        except OperationFailure:  # a router shows this only to some users, but it has accepted the kill
            return True
        return not answer["cursor"]["firstBatch"]

    async def _find_server(self) -> None:
        """Raise ``ConnectionRefusedError`` if all servers are gone. PyMongo would wait for one."""
        with suppress(TimeoutError, ConnectionFailure):
            async with asyncio.timeout(_SEARCH_S):
                await self._client.admin.command("ping")
            return
        errors = [str(server.error) for server in self._client.topology_description.server_descriptions().values()]
        if all(f"[Errno {errno.ECONNREFUSED}]" in error for error in errors):
            raise ConnectionRefusedError
