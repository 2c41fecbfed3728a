"""MySQL, MariaDB and TiDB, through asyncmy."""

from __future__ import annotations

import itertools
import re
from typing import TYPE_CHECKING, Any, ClassVar, Self

from asyncmy.connection import Connection
from asyncmy.constants import CLIENT, ER
from asyncmy.errors import MySQLError

from ycsbpy.config.masking import safe_text
from ycsbpy.config.property_class import Property, Tool
from ycsbpy.config.values import Kind
from ycsbpy.drivers.servers.settings import address_text, host_and_port
from ycsbpy.drivers.servers.sql.dialect import NO_TABLE, NOT_ALLOWED, STATEMENTS, Dialect, SqlConnection, proves_failure
from ycsbpy.drivers.servers.sql.driver import SqlDriver
from ycsbpy.drivers.servers.sql.settings import Login, login_properties
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config

__all__ = ["MysqlDriver"]

_PORT = 3306
_STRICT = "SET SESSION sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')"
"""Otherwise a server may cut a value and report success."""
_ERROR_NAMES = {number: name.lower() for name, number in vars(ER).items() if isinstance(number, int)}
_ERROR_NAMES |= {ER.NO_SUCH_TABLE: NO_TABLE, ER.TABLEACCESS_DENIED_ERROR: NOT_ALLOWED, 9007: "write_conflict"}
_NOT_APPLIED = frozenset({1114, 1205, 1290, 1366, 1836, 8002, 8004, 8005, 8022, 8025, 8028, 9007})
"""Errors with the general SQLSTATE that prove a failure: a full table, a lock that was not free, a server that only
reads, text that a column cannot hold, and TiDB's write conflicts, size limits and changed schema. If TiDB does not know
what became of a commit, it closes the connection."""
_CLOSING = frozenset({1927, 4031})
"""The server ends the connection after these, and after SQLSTATE 08."""
_LIMITED = re.compile(rb"(?:var)?char\(([0-9]+)\)")


class _Connection(SqlConnection):
    def __init__(self, library: Any) -> None:
        self.library = library
        self._transport = library._transport  # noqa: SLF001  close() waits for the server
        self._statements: dict[str, Any] = {}

    async def rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        statement = self._statements.get(sql) or await self._prepare(sql)
        return (await statement.execute(parameters)).rows  # type: ignore[no-any-return]

    async def change(self, sql: str, parameters: Sequence[object]) -> int:
        statement = self._statements.get(sql) or await self._prepare(sql)
        return (await statement.execute(parameters)).affected_rows  # type: ignore[no-any-return]

    async def command(self, sql: str) -> None:
        await self.library.query(sql)  # a cursor would print the server's notes, which TiDB has for each ANALYZE

    async def query(self, sql: str) -> Sequence[Sequence[Any]]:
        async with self.library.cursor() as cursor:
            await cursor.execute(sql)
            return list(await cursor.fetchall())

    async def _prepare(self, sql: str) -> Any:
        if len(self._statements) >= STATEMENTS:
            await self._statements.pop(next(iter(self._statements))).close()
        statement = self._statements[sql] = await self.library.prepare(sql)
        return statement

    async def leave(self) -> None:
        await self.library.ensure_closed()

    def abort(self) -> None:
        if not self._transport.is_closing() or self._transport.get_write_buffer_size():
            self._transport.abort()
        self.library.close()

    def is_open(self) -> bool:
        return not self._transport.is_closing()


class _Mysql(Dialect):
    library = "asyncmy"
    most_parameters = 65535
    analyze = "ANALYZE TABLE"
    note_type = "MEDIUMTEXT CHARACTER SET utf8mb4"

    def __init__(self, config: Config) -> None:
        login = Login.from_config(config, "mysql")
        instances = [host_and_port(config, "tidb.instances", one, _PORT) for one in config.items("tidb.instances")]
        instances = instances or [(login.host, login.port)]
        super().__init__("mysql", login, ",".join(address_text(*one) for one in instances))
        self._instances = itertools.cycle(instances)
        self._key_option = " /*T![clustered_index] CLUSTERED */" if config.boolean("tidb.cluster_index") else ""
        self._ignores_case = False
        if config.boolean("mysql.force_index"):
            self.index_hint = " FORCE INDEX(`PRIMARY`)"

    async def connect(self) -> SqlConnection:
        login, (host, port) = self.login, next(self._instances)
        library = Connection(  # type: ignore[no-untyped-call]
            host=host,
            port=port,
            user=login.user,
            password=login.password.encode(),
            database=login.database,
            ssl=login.tls,
            autocommit=True,
            use_unicode=False,
            client_flag=CLIENT.FOUND_ROWS,  # an update that changes nothing has still found its record
            init_command=_STRICT,
            allow_public_key_retrieval=True,  # as Go's library does, for MySQL's passwords without TLS
        )
        try:
            await library.connect()
        except MySQLError as error:
            lacks_tls = login.tls is not None and not getattr(library, "server_capabilities", CLIENT.SSL) & CLIENT.SSL
            reason = "it does not use TLS" if lacks_tls else self.why_not(error)
            raise ClusterError(f"cannot connect to mysql at {address_text(host, port)}: {reason}") from error
        return _Connection(library)

    def message(self, error: Exception) -> str:
        cause = error.__cause__
        if isinstance(cause, OSError):
            return cause.strerror or super().message(cause)
        return safe_text(" ".join(str(error.args[-1]).split())) if error.args else super().message(error)

    def refusal(self, error: Exception) -> Result | None:
        sqlstate = getattr(error, "sqlstate", None)
        if not isinstance(error, MySQLError) or not sqlstate or sqlstate.startswith("08") or error.args[0] in _CLOSING:
            return None
        number = error.args[0]
        outcome = Outcome.FAILED if proves_failure(sqlstate) or number in _NOT_APPLIED else Outcome.UNKNOWN
        return Result(outcome, error=_ERROR_NAMES.get(number, f"mysql_{number}"), detail=self.message(error))

    async def identify(self, connection: SqlConnection) -> str:
        assert isinstance(connection, _Connection)
        ((version, lower_case),) = await connection.query("SELECT VERSION(), @@lower_case_table_names")
        self._ignores_case = int(lower_case) != 0
        return server_name(safe_text(version.decode(errors="replace")))

    def folded(self, table: str) -> str:
        return table.lower() if self._ignores_case else table

    def quoted(self, name: str) -> str:
        return "`" + name.replace("`", "``") + "`"

    def mark(self, number: int) -> str:
        return "?"

    def key_type(self, length: int) -> str:
        return f"VARCHAR({length}) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"

    def replace(self, table: str, keys: Sequence[str], others: Sequence[str], rows: str) -> str:
        return f"REPLACE INTO {table} ({', '.join([*keys, *others])}) VALUES {rows}"  # noqa: S608  names are quoted

    async def columns(self, connection: SqlConnection, table: str) -> dict[str, int | None]:
        assert isinstance(connection, _Connection)
        columns: dict[str, int | None] = {}
        for name, kind, *_ in await connection.query(f"SHOW COLUMNS FROM {self.quoted(table)}"):
            limited = _LIMITED.match(kind)
            columns[name.decode().lower()] = int(limited[1]) if limited else None
        return columns

    async def create(self, connection: SqlConnection, table: str, fields: Sequence[str], length: int) -> None:
        try:
            await connection.command(self.definition(table, fields, f"VARCHAR({length})", self._key_option))
        except MySQLError as error:
            if error.args[0] not in (ER.TOO_BIG_FIELDLENGTH, ER.TOO_BIG_ROWSIZE):
                raise
            await connection.command(self.definition(table, fields, "LONGTEXT", self._key_option))


def server_name(version: str) -> str:
    """The product and its version, from the answer to ``VERSION()``."""
    if "-TiDB-" in version:
        return f"TiDB {version.partition('-TiDB-')[2]}"
    if "-MariaDB" in version:
        return f"MariaDB {version.partition('-MariaDB')[0]}"
    return f"MySQL {version}"


class MysqlDriver(SqlDriver):
    name: ClassVar[str] = "mysql"
    properties: ClassVar[Sequence[Property]] = (
        *login_properties("mysql", _PORT, go_has_tls=False),
        Property(
            "mysql.force_index", Kind.BOOL, "true", "Tell reads and scans to use the primary key.", tools=(Tool.GO,)
        ),
        Property(
            "tidb.instances",
            Kind.LIST,
            None,
            "Addresses of several servers, which get connections in turn. They replace mysql.host and mysql.port.",
            tools=(Tool.GO,),
            example="10.0.0.1:4000,10.0.0.2:4000",
        ),
        Property(
            "tidb.cluster_index",
            Kind.BOOL,
            "true",
            "Whether a new table in TiDB gets a clustered primary key. With false, the server decides.",
            tools=(Tool.GO,),
        ),
    )

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(_Mysql(config), config)
