"""Runs best-effort queries, which a job can do without.

Many servers and proxies implement the MySQL or PostgreSQL protocol. They may reject such a query, never respond, or
close the connection, and still be able to run the workload.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.dialect import NO_PRIVILEGE_ERROR, NO_TABLE_ERROR
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection


_NO_RESPONSE_RESULT = Result(Outcome.FAILED, error="unanswered")
_NO_SYSTEM_TABLE_ERROR = "unknown_table"  # of MySQL's information_schema


class BestEffortQueryRunner:
    """Runs optional queries, such as privilege checks, whose failure must not stop the benchmark. A query that got no
    response is not sent again."""

    def __init__(self, dialect: Dialect, calls: DatabaseCallRunner, pool: Pool[SqlConnection]) -> None:
        self._dialect, self._calls, self._pool = dialect, calls, pool
        self.failed_topics: dict[str, str] = {}
        """The error message for each query topic that got no response. These queries are not sent again."""

    async def try_query[T](self, topic: str, query: Callable[[SqlConnection], Awaitable[T]]) -> T | Result:
        """Run a best-effort query, and return its value or a failure ``Result``. Raises ``ClusterError`` only if the
        server is unreachable, or even ``SELECT 1`` fails."""
        if topic in self.failed_topics:
            return _NO_RESPONSE_RESULT
        was_sent = False

        async def attempt(connection: SqlConnection) -> T | Result:
            nonlocal was_sent
            was_sent = True
            try:
                return await query(connection)
            except Exception as error:
                if (rejection := self._dialect.classify_error(error)) is None:
                    raise
            if rejection.error not in (NO_TABLE_ERROR, NO_PRIVILEGE_ERROR, _NO_SYSTEM_TABLE_ERROR):
                # After a panic, TiDB sends an error and then closes.
                with suppress(Exception):
                    await connection.close_gracefully()
                connection.abort()
            return rejection

        try:
            with force_leader_reads():
                return await self._calls.run_admin_call(self._pool, attempt)
        except ClusterError as error:
            if not was_sent or not await self._is_server_responding():
                raise
            self.failed_topics[topic] = str(error)
            return _NO_RESPONSE_RESULT

    async def _is_server_responding(self) -> bool:
        try:
            await self._calls.run_admin_call(self._pool, lambda connection: connection.fetch_rows("SELECT 1", []))
        except ClusterError:
            return False
        return True
