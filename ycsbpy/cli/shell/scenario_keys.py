"""Reads the keys of a scenario for the shell, which shows each as a record with the one field ``value``."""

import asyncio
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.sessions import SessionFactory
from ycsbpy.errors import UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from ycsbpy.drivers.access import KeyValueApi
    from ycsbpy.drivers.base import Driver

VALUE_FIELD = "value"


class ScenarioKeys:
    """The keys that a scenario has written to one table through the key-value API."""

    def __init__(self, driver: Driver, table: str) -> None:
        self._access: KeyValueApi | SessionFactory = driver.access(table)
        self._catalog = driver.catalog()
        self._table = table
        self._has_rows = False

    async def call(self, method: str, key: bytes, *arguments: Any) -> Result:
        """Answer ``read`` or ``scan`` as a driver would. Raises ``UsageError`` for a write."""
        if method not in ("read", "scan"):
            raise UsageError(f"{method}: this table has a scenario's keys, which only the scenario writes")
        try:
            if isinstance(self._access, SessionFactory):
                return await self._read_in_session(self._access, method, key, *arguments)
            return await _read(self._access, method, key, *arguments)
        except AccessError as error:
            return error.result

    async def _read_in_session(self, sessions: SessionFactory, method: str, key: bytes, *arguments: Any) -> Result:
        """Read from an SQL server, where a session would create a missing table."""
        if not self._has_rows and self._catalog is not None and await self._catalog.is_empty(self._table):
            return Result(Outcome.OK, rows=[]) if method == "scan" else Result(Outcome.NOT_FOUND)
        self._has_rows = True
        session = sessions.session()
        try:
            async with asyncio.timeout(sessions.call_timeout_s):
                return await _read(session, method, key, *arguments)
        except TimeoutError:
            return Result(Outcome.FAILED, error="timeout", detail=f"no response within {sessions.call_timeout_s:g} s")
        finally:
            session.release()


async def _read(access: KeyValueApi, method: str, key: bytes, *arguments: Any) -> Result:
    if method == "scan":
        pairs = await access.scan(key, b"", arguments[0])
        return Result(Outcome.OK, rows=[{VALUE_FIELD: value} for _, value in pairs], keys=[key for key, _ in pairs])
    value = await access.get(key)
    return Result(Outcome.NOT_FOUND) if value is None else Result(Outcome.OK, row={VALUE_FIELD: value})
