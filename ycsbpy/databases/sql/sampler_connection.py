"""Provides the connection for sampling session activity on an SQL server."""

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.connections import Pool
from ycsbpy.drivers.leader_reads import force_leader_reads

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.sql.dialect import SqlConnection

_SAMPLING_QUERY_TIMEOUT_S = 3600.0
"""A practically unlimited timeout, because the sampler applies its own."""


class MonitoringConnection:
    """Provides the connection for polling what the server's sessions are doing.

    Polling borrows the driver's admin connection, because the workload may have reached the server's connection limit.
    If the admin connection is busy, an extra connection is opened. Behind a connection pooler, polling waits instead,
    because an extra connection would only queue in the pooler.
    """

    def __init__(self, calls: DatabaseCallRunner, admin_pool: Pool[SqlConnection], *, has_pooler: bool = False) -> None:
        self._calls, self._admin_pool, self._has_pooler = calls, admin_pool, has_pooler
        self._fallback_pool = Pool(admin_pool.connector, 1)

    async def fetch_rows(self, sql: str) -> Sequence[Sequence[Any]]:
        """Run a sampling query and return its rows. Raises ``ClusterError``."""
        pool = self._admin_pool
        if not self._has_pooler:
            if (idle := pool.take_idle()) is None:
                pool = self._fallback_pool
            else:
                pool.give_back(idle)
        with force_leader_reads():
            rows: Sequence[Sequence[Any]] = await self._calls.run_admin_call(
                pool, lambda connection: connection.fetch_rows(sql, ()), seconds=_SAMPLING_QUERY_TIMEOUT_S
            )
        return rows

    def close(self) -> None:
        self._fallback_pool.close()
