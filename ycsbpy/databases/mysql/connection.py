"""A connection to MySQL, MariaDB or TiDB through the Python client library."""

from typing import TYPE_CHECKING, Any

from asyncmy.connection import Connection

from ycsbpy.databases.common.keepalive import enable_keepalive
from ycsbpy.databases.mysql.session_setup import IN_TRANSACTION_FLAG
from ycsbpy.databases.sql.dialect import STATEMENT_CACHE_SIZE, SqlConnection, UnsendableError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.mysql.cancel import SessionIdentity


def _transport_of(connection: Connection) -> Any:
    """Return the private asyncio transport of an asyncmy connection, or ``None``. It allows closing without waiting for
    the server."""
    return getattr(connection, "_transport", None)


class AsyncmyConnection(Connection):
    def close(self) -> None:
        """Close the socket at once, without a TLS shutdown, which might outlast the event loop. asyncmy calls this
        after a failed login."""
        if (transport := _transport_of(self)) is not None:
            transport.abort()
        super().close()


class MysqlConnection(SqlConnection):
    session: SessionIdentity | None = None

    def __init__(self, library: Any, host: str, port: int, max_allowed_packet: int) -> None:
        self.library, self.host, self.port = library, host, port
        self._max_allowed_packet = max_allowed_packet
        self._transport = _transport_of(library)
        if self._transport is not None:
            enable_keepalive(self._transport.get_extra_info("socket"))
        self._statements: dict[str, Any] = {}

    async def fetch_rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        statement = self._statements.get(sql) or await self._prepare(sql)
        result = await statement.execute(parameters)
        self.raise_if_not_autocommitted()
        return result.rows  # type: ignore[no-any-return]

    async def execute_write(self, sql: str, parameters: Sequence[object]) -> int:
        if sum(len(value.encode()) for value in parameters if isinstance(value, str)) >= self._max_allowed_packet:
            raise UnsendableError("net_packet_too_large", "The statement exceeds max_allowed_packet")
        statement = self._statements.get(sql) or await self._prepare(sql)
        result = await statement.execute(parameters)
        self.raise_if_not_autocommitted()
        return result.affected_rows  # type: ignore[no-any-return]

    def is_in_transaction(self) -> bool:
        return bool(self.library.server_status & IN_TRANSACTION_FLAG)

    async def execute_unprepared(self, sql: str) -> None:
        await self.library.query(sql)  # a cursor would print the server's notes, which TiDB has for each ANALYZE

    async def query(self, sql: str) -> Sequence[Sequence[Any]]:
        async with self.library.cursor() as cursor:
            await cursor.execute(sql)
            return list(await cursor.fetchall())

    async def _prepare(self, sql: str) -> Any:
        if len(self._statements) >= STATEMENT_CACHE_SIZE:
            await self._statements.pop(next(iter(self._statements))).close()
        statement = self._statements[sql] = await self.library.prepare(sql)
        return statement

    async def close_gracefully(self) -> None:
        await self.library.ensure_closed()

    def abort(self) -> None:
        if self._transport is not None and (self.is_open() or self._transport.get_write_buffer_size()):
            self._transport.abort()
        self.library.close()

    def is_open(self) -> bool:
        if self._transport is None:
            return bool(self.library.connected)
        return not self._transport.is_closing()


async def query_text_rows(connection: SqlConnection, sql: str) -> list[list[Any]]:
    """Run a query without preparing it, and return its rows with bytes decoded to ``str``. Use this for queries that
    some servers cannot prepare."""
    assert isinstance(connection, MysqlConnection)
    rows = await connection.query(sql)
    return [[cell.decode(errors="replace") if isinstance(cell, bytes) else cell for cell in row] for row in rows]


def int_or_zero(value: object) -> int:
    """Parse a column or variable value as a non-negative integer, or return 0."""
    return int(str(value)) if str(value).isdecimal() else 0
