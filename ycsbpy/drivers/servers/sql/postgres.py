"""PostgreSQL and CockroachDB, through asyncpg."""

from __future__ import annotations

import asyncio
import os
import re
import secrets
import string
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Self

import asyncpg

from ycsbpy.config.masking import safe_text
from ycsbpy.config.property_class import Property
from ycsbpy.config.values import Kind
from ycsbpy.drivers.servers.renewals import Renewals
from ycsbpy.drivers.servers.sql.dialect import (
    NO_TABLE,
    NOT_ALLOWED,
    STATEMENTS,
    Dialect,
    NoTlsError,
    SqlConnection,
    proves_failure,
)
from ycsbpy.drivers.servers.sql.driver import SqlDriver
from ycsbpy.drivers.servers.sql.layout import Column, Design, KeyIndex
from ycsbpy.drivers.servers.sql.native import PostgresPath
from ycsbpy.drivers.servers.sql.postgres_counters import PUBLISH, read_postgres
from ycsbpy.drivers.servers.sql.postgres_design import read_design
from ycsbpy.drivers.servers.sql.settings import KEY, Login, login_properties
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.servers.sql.layout import TableName
    from ycsbpy.drivers.servers.watcher import Reading

__all__ = ["PostgresDriver"]

_LONGEST_VARCHAR = 10 * 2**20
_MOST_COLUMNS = 1600
_ROW_BYTES = 8160 - 48
"""What a page has for the fields of a row, beside its header and a usual key."""
_NEVER_MOVED, _POINTER = 23, 18
"""Longer values can leave their row, and a pointer stays."""
_TEXT_TYPE = re.compile(
    r"(?P<name>text|bytea|character varying|character|bpchar)(?:\((?P<length>[0-9]+)\))?(?: COLLATE .*)?"
)
_IDENTITY = "SELECT version(), pg_backend_pid(), current_setting('transaction_read_only')"
_COLUMNS = (
    "SELECT attname::text, format_type(atttypid, atttypmod), attnotnull AND NOT atthasdef AND attidentity::text = '' "
    "FROM pg_catalog.pg_attribute WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped"
)
_UNIQUE_KEYS = (
    "SELECT indisprimary FROM pg_catalog.pg_index JOIN pg_catalog.pg_attribute "
    "ON attrelid = indrelid AND attnum = indkey[0] WHERE indrelid = $1::text::regclass AND attname::text = $2 "
    "AND indisunique AND indimmediate AND indisvalid AND indnkeyatts = 1 AND indpred IS NULL"
)
_MAY_CREATE = "SELECT has_schema_privilege(coalesce(nullif($1::text, ''), current_schema()::text), 'CREATE')"
_ERROR_NAMES = {"42P01": NO_TABLE, "3F000": NO_TABLE, "42501": NOT_ALLOWED}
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
            rows: Sequence[Sequence[Any]] = await statement.fetch(*parameters)
        except asyncpg.InvalidCachedStatementError:  # the table was made anew, with other columns
            del self._statements[sql]
            raise
        self.check_committed()
        return rows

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

    def is_in_transaction(self) -> bool:
        return self._library.is_in_transaction()  # type: ignore[no-any-return]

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
    find_schema = "SELECT 1 FROM pg_catalog.pg_namespace WHERE nspname::text = $1"

    def __init__(self, config: Config) -> None:
        host, socket = config.text("pg.host"), ""
        if host.startswith("/"):
            socket = str(Path(host, f".s.PGSQL.{config.integer('pg.port')}"))
        super().__init__("pg", Login.from_config(_with_usual_files(config), "pg", socket))
        self.renewals = Renewals(["read_only_sqltransaction"])  # the name that error_result gives 25006
        self._prepare = config.text("pg.prepare")
        self._is_cockroach, self._has_pages = False, True
        self.names_statements = False

    async def connect_to(self, host: str, port: int) -> SqlConnection:
        login = self.login
        try:
            library = await asyncpg.connect(
                host=host,
                port=port,
                user=login.user,
                password=login.password or None,  # then PGPASSWORD or ~/.pgpass, as for Go's library
                database=login.database,
                ssl=self.tls or False,
                statement_cache_size=0,  # then the library names no statement, and sends such a one with each call
            )
        except ConnectionError as error:
            if "rejected SSL upgrade" in str(error):
                raise NoTlsError from error
            raise
        for name in ("text", "varchar", "bpchar", "bytea"):  # this does not wait for the server
            await library.set_type_codec(name, schema="pg_catalog", encoder=str.encode, decoder=bytes, format="binary")
        return _Connection(library, names_statements=self.names_statements)

    def refusal(self, error: Exception) -> Result | None:
        sqlstate = getattr(error, "sqlstate", None)
        if not isinstance(error, asyncpg.PostgresError) or not sqlstate:
            return None
        return self.error_result(0, sqlstate, str(error))

    def error_result(self, number: int, sqlstate: str, message: str) -> Result | None:
        if sqlstate.startswith(_CLOSING):
            return None
        kind = asyncpg.PostgresError.get_message_class_for_sqlstate(sqlstate)
        name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", kind.__name__.removesuffix("Error")).lower()
        outcome = Outcome.FAILED if proves_failure(sqlstate) else Outcome.UNKNOWN
        return Result(outcome, error=_ERROR_NAMES.get(sqlstate, name), detail=safe_text(" ".join(message.split())))

    async def identify(self, connection: SqlConnection) -> str:
        assert isinstance(connection, _Connection)
        ((version, process, read_only),) = await connection.rows(_IDENTITY, [])
        self.has_pooler = process != connection.announced_process()
        self.names_statements = self._prepare == "always" or (self._prepare == "auto" and not self.has_pooler)
        self.only_reads = read_only == b"on"
        self._is_cockroach = version.startswith(b"CockroachDB")
        self._has_pages = not self._is_cockroach and b"-YB-" not in version
        if self._is_cockroach:
            self.statement_bytes = 16 * 2**20
        return server_name(safe_text(version.decode(errors="replace")))

    def folded(self, table: str) -> str:
        """go-ycsb does not quote names, so the server takes them in lower case."""
        return table.translate(_LOWER_CASE)

    def column_name(self, name: str) -> str:
        return self.folded(name)

    def unpadded(self, column: str) -> str:
        """A cast would keep the column's name, and ORDER BY would then sort without the index."""
        return f"rtrim({column})"

    def quoted(self, name: str) -> str:
        return '"' + self.folded(name).replace('"', '""') + '"'

    def mark(self, number: int) -> str:
        return f"${number}"

    def key_type(self, length: int) -> str:
        """CockroachDB compares bytes anyway, and may not know the collation."""
        return f"VARCHAR({length})" if self._is_cockroach else f'VARCHAR({length}) COLLATE "C"'

    def on_conflict(self, keys: Sequence[str], others: Sequence[str]) -> str:
        changes = ", ".join(f"{name} = excluded.{name}" for name in others)
        return f"ON CONFLICT ({', '.join(keys)}) DO UPDATE SET {changes}"

    async def columns(self, connection: SqlConnection, table: TableName) -> dict[str, Column]:
        rows = await connection.rows(_COLUMNS, [self.qualified(table)])
        return {name.decode(): _column(kind.decode(), is_required=required) for name, kind, required in rows}

    async def key_index(self, connection: SqlConnection, table: TableName) -> KeyIndex:
        rows = await connection.rows(_UNIQUE_KEYS, [self.qualified(table), KEY.lower()])
        return KeyIndex(is_unique=bool(rows), is_primary=any(is_primary for (is_primary,) in rows))

    async def design(self, connection: SqlConnection, table: TableName) -> Design:
        return await read_design(connection, self.qualified(table))

    def too_wide(self, count: int, length: int) -> str:
        if self._is_cockroach:
            return ""
        if count >= _MOST_COLUMNS:
            return f"a table has at most {_MOST_COLUMNS - 1:,} fields"
        if self._has_pages and count * (length + 1 if length <= _NEVER_MOVED else _POINTER) > _ROW_BYTES:
            return "PostgreSQL keeps a part of each field in the row, which must fit into a page"
        return ""

    def too_large(self, size: int) -> str:
        if self._is_cockroach or size <= self.statement_bytes:  # CockroachDB's limit can be raised
            return ""
        return f"the server takes {self.statement_bytes:,} at once; lower fieldcount or fieldlength"

    async def may_create(self, connection: SqlConnection, table: TableName) -> bool:
        ((answer,),) = await connection.rows(_MAY_CREATE, [self.folded(table.schema)])
        return answer is not False

    async def create(self, connection: SqlConnection, table: TableName, fields: Sequence[str], length: int) -> None:
        value_type = f"VARCHAR({length})" if length <= _LONGEST_VARCHAR else "TEXT"
        await connection.command(self.definition(table, fields, value_type))


def _column(kind: str, *, is_required: bool) -> Column:
    text = _TEXT_TYPE.fullmatch(kind)
    if text is None:
        return Column(kind, holds_text=False, length=None, is_padded=False, is_required=is_required)
    length = int(text["length"]) if text["length"] else None
    return Column(kind, holds_text=True, length=length, is_padded=text["name"] == "character", is_required=is_required)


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
    _ycsbpy_capabilities = replace(SqlDriver._ycsbpy_capabilities, native=PostgresPath)
    name: ClassVar[str] = "pg"
    properties: ClassVar[Sequence[Property]] = (
        *login_properties(
            "pg",
            5432,
            go_has_tls=True,
            host="The server's name or address, perhaps with :PORT; or the folder of its Unix socket.",
        ),
        Property(
            "pg.prepare",
            Kind.CHOICE,
            "auto",
            "Whether a connection prepares each statement once. Otherwise, the text is sent with each call, which any "
            "pooler can pass on. auto prepares unless there is a pooler.",
            choices=("auto", "always", "never"),
        ),
    )

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(_Postgres(config), config)

    async def reading(self) -> Reading:
        def query(sql: str, *parameters: str) -> Awaitable[Sequence[Sequence[Any]]]:
            return self._rows_if_allowed(self._spare, lambda connection: connection.rows(sql, parameters))

        dialect = self.dialect
        is_postgres = self._server.startswith("PostgreSQL") and "-YB-" not in self._server
        if is_postgres and not dialect.has_pooler and re.match(r"PostgreSQL (1[5-9]|[2-9][0-9])", self._server):
            await self._publish_counts()
        table = dialect.qualified(self.statements.layout(self._table).name)
        return await read_postgres(
            query, dialect.address, table, is_postgres=is_postgres, has_pooler=dialect.has_pooler
        )

    async def _publish_counts(self) -> None:
        """The clients' sessions hold the counts of their last second."""

        async def publish(connection: SqlConnection) -> Sequence[Sequence[Any]]:
            await connection.command(PUBLISH)
            return ()

        idle = list(iter(self._pool.take_idle, None))
        for connection in idle:
            self._pool.give_back(connection)
        await asyncio.gather(*(self._rows_if_allowed(self._pool, publish) for _ in idle), return_exceptions=True)
