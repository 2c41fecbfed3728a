"""The connection on which an SQL server is asked what our sessions are doing."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.connections import Pool
from ycsbpy.drivers.own_reads import reading_the_leader

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.common.calls import Calls
    from ycsbpy.databases.sql.dialect import SqlConnection

__all__ = ["SampleConnection"]

_NO_LIMIT_S = 3600.0
"""The sampler has a limit of its own."""


class SampleConnection:
    """Samples are taken on the ``spare`` connection, because the clients may need all others that the server allows.
    If that is busy, as when a note waits for a replica, they get one of their own. A pooler would only queue it."""

    def __init__(self, calls: Calls, spare: Pool[SqlConnection], *, has_pooler: bool = False) -> None:
        self._calls, self._spare, self._has_pooler = calls, spare, has_pooler
        self._own = Pool(spare.connector, 1)

    async def rows(self, sql: str) -> Sequence[Sequence[Any]]:
        """Raises ``ClusterError``."""
        pool = self._spare
        if not self._has_pooler:
            if (idle := pool.take_idle()) is None:
                pool = self._own
            else:
                pool.give_back(idle)
        with reading_the_leader():
            rows: Sequence[Sequence[Any]] = await self._calls.ask(
                pool, lambda connection: connection.rows(sql, ()), seconds=_NO_LIMIT_S
            )
        return rows

    def close(self) -> None:
        self._own.close()
