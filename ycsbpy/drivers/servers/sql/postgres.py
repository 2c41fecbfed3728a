"""PostgreSQL and CockroachDB, through asyncpg."""

from __future__ import annotations

import os
import re
import secrets
import string
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Self

import asyncpg

from ycsbpy.config.masking import safe_text
from ycsbpy.drivers.servers.settings import address_text
from ycsbpy.drivers.servers.sql.dialect import NO_TABLE, NOT_ALLOWED, STATEMENTS, Dialect, SqlConnection, proves_failure
from ycsbpy.drivers.servers.sql.driver import SqlDriver
from ycsbpy.drivers.servers.sql.settings import Login, login_properties
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config, Property

__all__ = ["PostgresDriver"]

_LONGEST_VARCHAR = 10 * 2**20
_TYPE_HEADER = 4
"""``atttypmod`` of a VARCHAR is its length and this."""
_COLUMNS = (
    "SELECT attname::text, atttypmod FROM pg_catalog.pg_attribute "
    "WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped"
)
_ERROR_NAMES = {"42P01": NO_TABLE, "42501": NOT_ALLOWED}
_CLOSING = ("08", "57P")
"""The server ends the connection after these."""
_LOWER_CASE = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)
_USUAL_FILES = {"pg.sslrootcert": "root.crt", "pg.sslcert": "postgresql.crt", "pg.sslkey": "postgresql.key"}


class _Connection(SqlConnection):
    """A pooler lends one session of the server to many clients. So a statement has either no name, and is sent with
    each call, or a name that no other statement anywhere has."""

    def __init__(self, library: Any, *, names_statements: bool) -> None:
        self._library = library
        self._names_statements = names_statements
        self._statements: dict[str, Any] = {}

    async def rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        statement = self._statements.get(sql) or await self._prepare(sql)
        try:
            return await statement.fetch(*parameters)  # type: ignore[no-any-return]
        except asyncpg.InvalidCachedStatementError:  # the table was made anew, with other columns
            del self._statements[sql]
            raise

    async def change(self, sql: str, parameters: Sequence[object]) -> int:
        await self.rows(sql, parameters)
        return int(self._statements[sql].get_statusmsg().rpartition(" ")[2])

    async def command(self, sql: str) -> None:
        await self._library.execute(sql)

    async def _prepare(self, sql: str) -> Any:
        if len(self._statements) >= STATEMENTS:
            del self._statements[next(iter(self._statements))]
        name = f"ycsbpy_{secrets.token_hex(12)}" if self._names_statements else ""
        statement = self._statements[sql] = await self._library.prepare(sql, name=name)
        return statement

    def announced_process(self) -> int:
        """The number of the server's process, according to the login. A pooler invents one."""
        return self._library.get_server_pid()  # type: ignore[no-any-return]

    async def leave(self) -> None:
        await self._library.close()

    def abort(self) -> None:
        self._library.terminate()

    def is_open(self) -> bool:
        return not self._library.is_closed()


class _Postgres(Dialect):
    library = "asyncpg"
    most_parameters = 32767
    analyze = "ANALYZE"
    note_type = "TEXT"

    def __init__(self, config: Config) -> None:
        login = Login.from_config(_with_usual_files(config), "pg")
        super().__init__("pg", login, address_text(login.host, login.port))
        self._is_cockroach = False
        self.names_statements = False

    async def connect(self) -> SqlConnection:
        login = self.login
        library = await asyncpg.connect(
            host=login.host,
            port=login.port,
            user=login.user,
            password=login.password or None,  # then PGPASSWORD or ~/.pgpass, as for Go's library
            database=login.database,
            ssl=login.tls or False,
            statement_cache_size=0,  # then the library names no statement, and sends one without a name with each call
        )
        for name in ("text", "varchar"):  # this does not wait for the server
            await library.set_type_codec(name, schema="pg_catalog", encoder=str.encode, decoder=bytes, format="binary")
        return _Connection(library, names_statements=self.names_statements)

    def why_not(self, error: Exception) -> str:
        return "it does not use TLS" if "rejected SSL upgrade" in str(error) else super().why_not(error)

    def refusal(self, error: Exception) -> Result | None:
        sqlstate = getattr(error, "sqlstate", None)
        if not isinstance(error, asyncpg.PostgresError) or not sqlstate or sqlstate.startswith(_CLOSING):
            return None
        name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", type(error).__name__.removesuffix("Error")).lower()
        outcome = Outcome.FAILED if proves_failure(sqlstate) else Outcome.UNKNOWN
        return Result(outcome, error=_ERROR_NAMES.get(sqlstate, name), detail=self.message(error))

    async def identify(self, connection: SqlConnection) -> str:
        assert isinstance(connection, _Connection)
        ((version, process),) = await connection.rows("SELECT version(), pg_backend_pid()", [])
        self.names_statements = process == connection.announced_process()
        self._is_cockroach = version.startswith(b"CockroachDB")
        return server_name(safe_text(version.decode(errors="replace")))

    def folded(self, table: str) -> str:
        """go-ycsb does not quote names, so the server takes them in lower case."""
        return table.translate(_LOWER_CASE)

    def quoted(self, name: str) -> str:
        return '"' + self.folded(name).replace('"', '""') + '"'

    def mark(self, number: int) -> str:
        return f"${number}"

    def key_type(self, length: int) -> str:
        """CockroachDB compares bytes anyway, and may not know the collation."""
        return f"VARCHAR({length})" if self._is_cockroach else f'VARCHAR({length}) COLLATE "C"'

    def replace(self, table: str, keys: Sequence[str], others: Sequence[str], rows: str) -> str:
        insert = f"INSERT INTO {table} ({', '.join([*keys, *others])}) VALUES {rows}"  # noqa: S608  names are quoted
        changes = ", ".join(f"{name} = excluded.{name}" for name in others)
        return f"{insert} ON CONFLICT ({', '.join(keys)}) DO UPDATE SET {changes}"

    async def columns(self, connection: SqlConnection, table: str) -> dict[str, int | None]:
        rows = await connection.rows(_COLUMNS, [self.quoted(table)])
        return {name.decode().lower(): size - _TYPE_HEADER if size > 0 else None for name, size in rows}

    async def create(self, connection: SqlConnection, table: str, fields: Sequence[str], length: int) -> None:
        value_type = f"VARCHAR({length})" if length <= _LONGEST_VARCHAR else "TEXT"
        await connection.command(self.definition(table, fields, value_type))


def server_name(version: str) -> str:
    """The product and its version, from the answer to ``version()``."""
    return re.split(r" \(| on |,", version)[0]


def _with_usual_files(config: Config) -> Config:
    """go-ycsb has no properties for the files of TLS. Its library finds them as PostgreSQL's own does."""
    if config.text("pg.sslmode") == "disable":
        return config
    for name, file in _USUAL_FILES.items():
        variable, usual = name.replace(".", "").upper(), Path(os.environ.get("HOME", "/"), ".postgresql", file)
        if config.value(name):
            continue
        if os.environ.get(variable):
            config = config.with_value(name, os.environ[variable], variable)
        elif os.access(usual, os.F_OK):
            config = config.with_value(name, str(usual), "~/.postgresql")
    return config


class PostgresDriver(SqlDriver):
    name: ClassVar[str] = "pg"
    properties: ClassVar[Sequence[Property]] = login_properties("pg", 5432, go_has_tls=True)

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(_Postgres(config), config)
