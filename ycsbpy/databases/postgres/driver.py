"""The driver for PostgreSQL and CockroachDB, based on asyncpg."""

from __future__ import annotations

import asyncio
import re
import secrets
import string
import struct
from contextlib import asynccontextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Self

import asyncpg

from ycsbpy.config.database_url import drop_empty_values
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.databases.postgres.cancel import PostgresStatementToCancel
from ycsbpy.databases.postgres.counters import FLUSH_STATS_SQL, read_postgres_stats
from ycsbpy.databases.postgres.hosted_services import HOSTED_SERVICE_QUERY, adjust_for_hosted_service
from ycsbpy.databases.postgres.hosts import HostSelector
from ycsbpy.databases.postgres.login import ROUTE_TO_PRIMARY_HINT, Handshake
from ycsbpy.databases.postgres.login_stream import LoginStream, connect_asyncpg
from ycsbpy.databases.postgres.pooler import are_sessions_shared
from ycsbpy.databases.postgres.properties import PROPERTIES
from ycsbpy.databases.postgres.replication import ReplicationGuard
from ycsbpy.databases.postgres.session_timeouts import describe_timeouts, disable_timeouts
from ycsbpy.databases.postgres.settings import PostgresSettings
from ycsbpy.databases.postgres.statement_costs import PostgresStatementTable
from ycsbpy.databases.postgres.table_design import read_table_ddl_options
from ycsbpy.databases.postgres.waits import create_postgres_wait_sampler
from ycsbpy.databases.sql import statement_costs
from ycsbpy.databases.sql.dialect import (
    NO_PRIVILEGE_ERROR,
    NO_TABLE_ERROR,
    STATEMENT_CACHE_SIZE,
    Dialect,
    SqlConnection,
    proves_write_not_applied,
)
from ycsbpy.databases.sql.driver import SqlDriver
from ycsbpy.databases.sql.layout import OWNER_COMMENT, Column, KeyIndexInfo, TableDdlOptions
from ycsbpy.databases.sql.native import SqlNativeEngineAdapter
from ycsbpy.databases.sql.settings import KEY_COLUMN
from ycsbpy.databases.sql.statements.parsing import POSTGRES_SYNTAX
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.leader_reads import force_leader_reads, must_read_from_leader
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.config.property_class import Property
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.common.watcher import ServerStatsSnapshot
    from ycsbpy.databases.postgres.login import ConnectAttempt
    from ycsbpy.databases.sql.layout import TableLayout, TableName
    from ycsbpy.drivers.database import JobToValidate


_MAX_VARCHAR_LENGTH = 10 * 2**20
_MAX_COLUMNS = 1600
_MAX_NAME_BYTES = 63
_MAX_ROW_BYTES = 8160 - 48
"""The bytes in a page that are available for a row's fields, after the header and a typical key."""
_MAX_UNTOASTED_BYTES, _TOAST_POINTER_BYTES = 23, 18
"""The largest value that is never moved to TOAST storage, and the size of a TOAST pointer."""
_TEXT_TYPE_PATTERN = re.compile(
    r"(?P<name>text|bytea|character varying|character|bpchar)(?:\((?P<length>[0-9]+)\))?(?: COLLATE .*)?"
)
_SERVER_INFO_QUERY = "SELECT version(), pg_backend_pid(), current_setting('transaction_read_only')"
_LOGIN_APPLICATION_NAME_QUERY = (
    "SELECT setting FROM pg_catalog.pg_settings WHERE name = 'application_name' AND source = 'client'"
)
_COLUMNS_QUERY = (
    "SELECT attname::text, format_type(atttypid, atttypmod), attnotnull AND NOT atthasdef AND attidentity::text = '' "
    "FROM pg_catalog.pg_attribute WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped"
)
_UNIQUE_KEYS_QUERY = (
    "SELECT indisprimary FROM pg_catalog.pg_index JOIN pg_catalog.pg_attribute "
    "ON attrelid = indrelid AND attnum = indkey[0] WHERE indrelid = $1::text::regclass AND attname::text = $2 "
    "AND indisunique AND indimmediate AND indisvalid AND indnkeyatts = 1 AND indpred IS NULL"
)
_CREATE_PRIVILEGE_QUERY = (
    "SELECT has_schema_privilege(coalesce(nullif($1::text, ''), current_schema()::text), 'CREATE')"
)
_PGPOOL_FORCE_PRIMARY_PREFIX = "WITH unused AS (SELECT 1 FROM pg_catalog.pg_attribute) "
_ERROR_NAMES = {"42P01": NO_TABLE_ERROR, "3F000": NO_TABLE_ERROR, "42501": NO_PRIVILEGE_ERROR}
_DISCONNECT_SQLSTATES = ("08", "57P")
"""The SQLSTATE prefixes after which the server closes the connection."""
_ASCII_TO_LOWER_CASE = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class _Connection(SqlConnection):
    """An asyncpg connection with its prepared statement cache.

    Statements have random names, or are unnamed if preparing is disabled. This avoids name collisions if clients share
    a server session through a pooler such as PgBouncer.
    """

    def __init__(
        self, library: Any, stream: LoginStream, attempt: ConnectAttempt, *, prepares_statements: bool
    ) -> None:
        self._library, self._stream, self._attempt = library, stream, attempt
        self._protocol: Any = getattr(library, "_protocol", None)  # the cancel key has no public accessor
        self._cancel_key: bytes | None = None
        if isinstance(secret := getattr(self._protocol, "backend_secret", None), int):
            self._cancel_key = struct.pack(">ii", library.get_server_pid(), secret)
        self._prepares_statements = prepares_statements
        self._statements: dict[str, Any] = {}

    async def fetch_rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        if must_read_from_leader():
            sql = _add_pgpool_routing_hint(sql)
        statement = self._statements.get(sql) or await self._prepare(sql)
        try:
            rows: Sequence[Sequence[Any]] = await statement.fetch(*parameters)
        except asyncpg.InvalidCachedStatementError:  # the table was recreated with other columns
            del self._statements[sql]
            raise
        self.raise_if_not_autocommitted()
        return rows

    async def execute_write(self, sql: str, parameters: Sequence[object]) -> int:
        await self.fetch_rows(sql, parameters)
        return int(self._statements[sql].get_statusmsg().rpartition(" ")[2])

    async def execute_unprepared(self, sql: str) -> None:
        await self._library.execute(sql)

    async def _prepare(self, sql: str) -> Any:
        if len(self._statements) >= STATEMENT_CACHE_SIZE:
            del self._statements[next(iter(self._statements))]
        name = f"ycsbpy_{secrets.token_hex(12)}" if self._prepares_statements else ""
        statement = self._statements[sql] = await self._library.prepare(sql, name=name)
        return statement

    def is_in_transaction(self) -> bool:
        return self._library.is_in_transaction()  # type: ignore[no-any-return]

    def pid_at_login(self) -> int:
        """Return the backend pid reported at login. A proxy may make one up."""
        return self._library.get_server_pid()  # type: ignore[no-any-return]

    def detach_running_call(self, settings: PostgresSettings) -> PostgresStatementToCancel | None:
        """Return a handle for cancelling the running statement after the client has stopped waiting for it. Return
        ``None`` if the response has arrived after all."""
        if not self.is_open():
            return PostgresStatementToCancel(settings, self._attempt, self._cancel_key, None)
        if hasattr(self._protocol, "_is_cancelling") and not self._protocol._is_cancelling():  # noqa: SLF001  no public way
            return None
        return PostgresStatementToCancel(settings, self._attempt, self._cancel_key, self._stream.detach_socket())

    async def close_gracefully(self) -> None:
        await self._library.close()

    def abort(self) -> None:
        self._library.terminate()

    def is_open(self) -> bool:
        return not self._library.is_closed()


class PostgresDialect(Dialect):
    client_library_name = "asyncpg"
    connection_errors = (asyncpg.PostgresError, asyncpg.InternalClientError)
    syntax = POSTGRES_SYNTAX
    max_parameters = 32767
    analyze_table_sql = "ANALYZE"
    long_text_column_type = "TEXT"
    _primary_query = "SELECT 1 WHERE current_setting('transaction_read_only') = 'off'"
    schema_exists_query = "SELECT 1 FROM pg_catalog.pg_namespace WHERE nspname::text = $1"
    current_schema_sql = "current_schema()"

    def __init__(self, config: Config) -> None:
        self.settings = PostgresSettings.from_config(config)
        super().__init__("pg", self.settings.login)
        # The name that error_result gives 25006.
        self.reconnect_tracker = ReconnectTracker(
            ["read_only_sqltransaction"], reaches_primary=lambda: self.has_row_on_new_connection(self._primary_query)
        )
        self.hosts = HostSelector(self.settings, self.explain_connect_error)
        self.connect_timeout_s = self.hosts.timeout_s
        self.address = ",".join(map(str, self.settings.servers))
        self.server_label = f"pg at {self.address}"
        self._prepare_mode = config.text("pg.prepare")
        self._is_cockroach, self._has_pages = False, True
        self.prepares_statements = False

    async def connect(self) -> SqlConnection:
        return await self.log_in(self._open_connection)

    async def log_in[T](self, attempt: Callable[[ConnectAttempt], Awaitable[T]]) -> T:
        """Call the login function ``attempt`` for each configured host until one succeeds, and return its result.

        Raises ``ClusterError`` if all hosts fail, or ``UnsupportedByNativeEngineError`` if the native engine does not
        support the login method.
        """
        try:
            connection = await self.hosts.connect(attempt)
        except UnsupportedByNativeEngineError:
            raise
        except Exception as error:
            raise ClusterError(f"cannot connect to {self.server_label}: {self.explain_connect_error(error)}") from error
        assert self.hosts.last_success is not None
        self.tls = self.hosts.last_success.tls
        if not self.settings.load_balance_hosts:
            self.address = str(self.hosts.last_success.server)
        return connection

    async def find_unavailable_servers(self) -> Sequence[str]:
        """Try each host if they share the load. A list of hosts for failover, or for finding the primary, does not."""
        settings = self.settings
        wants_single_primary = self._has_pages and settings.target_session_attrs in ("primary", "read-write")
        if not settings.load_balance_hosts or len(settings.servers) == 1 or wants_single_primary:
            return ()

        async def log_in_and_out(attempt: ConnectAttempt) -> None:
            await (await self._open_connection(attempt)).close_gracefully()

        return await self.hosts.find_unavailable(log_in_and_out)

    def session_settings(self) -> PostgresSettings:
        """Return the settings for a new connection.

        Timeouts that the user has set in ``pg.options`` apply only to the workload's connections in ``ycsbpy run``.
        Loads and metadata queries get these timeouts set to 0.
        """
        startup = self.settings.startup_parameters
        if "options" not in startup or (self.is_benchmark_run_phase and not must_read_from_leader()):
            return self.settings
        return replace(self.settings, startup_parameters={**startup, "options": disable_timeouts(startup["options"])})

    async def _open_connection(self, attempt: ConnectAttempt) -> SqlConnection:
        library, stream = await connect_asyncpg(self.session_settings(), attempt)
        for name in ("text", "varchar", "bpchar", "bytea"):  # this does not wait for the server
            await library.set_type_codec(name, schema="pg_catalog", encoder=str.encode, decoder=bytes, format="binary")
        connection = _Connection(library, stream, attempt, prepares_statements=self.prepares_statements)
        connection.server_label = f"pg at {attempt.server}"
        return connection

    def cancel_call(self, connection: SqlConnection) -> None:
        assert isinstance(connection, _Connection)
        if (abandoned := connection.detach_running_call(self.settings)) is not None:
            self.cancellations.add(abandoned)

    def classify_error(self, error: Exception) -> Result | None:
        sqlstate = getattr(error, "sqlstate", None)
        if not isinstance(error, asyncpg.PostgresError) or not sqlstate:
            return None
        return self.error_result(0, sqlstate, str(error))

    def error_result(self, number: int, sqlstate: str, message: str) -> Result | None:
        if sqlstate.startswith(_DISCONNECT_SQLSTATES):
            return None
        kind = asyncpg.PostgresError.get_message_class_for_sqlstate(sqlstate)
        name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", kind.__name__.removesuffix("Error")).lower()
        outcome = Outcome.FAILED if proves_write_not_applied(sqlstate) else Outcome.UNKNOWN
        return Result(
            outcome, error=_ERROR_NAMES.get(sqlstate, name), detail=sanitize_for_output(" ".join(message.split()))
        )

    async def detect_server(self, connection: SqlConnection) -> str:
        assert isinstance(connection, _Connection)
        ((version, process, read_only),) = await connection.fetch_rows(_SERVER_INFO_QUERY, [])
        self.has_pooler = process != connection.pid_at_login() and not await self._has_unshared_server_session(
            connection
        )
        self.prepares_statements = self._prepare_mode == "always" or (
            self._prepare_mode == "auto" and not self.has_pooler
        )
        self.server_is_read_only = read_only == b"on"
        self._is_cockroach = version.startswith(b"CockroachDB")
        self._has_pages = not self._is_cockroach and b"-YB-" not in version
        if self._is_cockroach:
            self.has_ddl_lock_timeout = False
            self.max_statement_bytes = 16 * 2**20
        return product_and_version(sanitize_for_output(version.decode(errors="replace")))

    async def _has_unshared_server_session(self, connection: SqlConnection) -> bool:
        """Return whether the proxy in front of the server gives each client a dedicated session."""
        name = self.settings.startup_parameters.get("application_name", "")
        return await _is_passthrough_proxy(connection, name) or await _is_pgpool(connection)

    def sql_to_begin_transaction(self, level: str) -> Sequence[str]:
        return [f"BEGIN ISOLATION LEVEL {level}"]

    def fold_case(self, table: str) -> str:
        """Convert a name to lower case, as the server does with go-ycsb's unquoted names."""
        return table.translate(_ASCII_TO_LOWER_CASE)

    def fold_column_case(self, name: str) -> str:
        return self.fold_case(name)

    def sql_to_trim_padding(self, column: str) -> str:
        """Return an SQL expression that strips a column's trailing spaces.

        It uses ``rtrim`` rather than a cast. In ``SELECT k::text … ORDER BY k``, PostgreSQL would sort by the cast
        value, and could not use the index on ``k``.
        """
        return f"rtrim({column})"

    def quoted(self, name: str) -> str:
        return '"' + self.fold_case(name).replace('"', '""') + '"'

    def placeholder(self, number: int) -> str:
        return f"${number}"

    def key_column_type(self, length: int) -> str:
        """Return a VARCHAR type that sorts bytewise. CockroachDB does so by default, and may lack the "C" collation."""
        return f"VARCHAR({length})" if self._is_cockroach else f'VARCHAR({length}) COLLATE "C"'

    def upsert_clause(self, keys: Sequence[str], others: Sequence[str]) -> str:
        changes = ", ".join(f"{name} = excluded.{name}" for name in others)
        return f"ON CONFLICT ({', '.join(keys)}) DO UPDATE SET {changes}"

    async def fetch_columns(self, connection: SqlConnection, table: TableName) -> dict[str, Column]:
        rows = await connection.fetch_rows(_COLUMNS_QUERY, [self.qualified_name(table)])
        return {name.decode(): _parse_column_type(kind.decode(), is_required=required) for name, kind, required in rows}

    async def fetch_key_index(self, connection: SqlConnection, table: TableName) -> KeyIndexInfo:
        rows = await connection.fetch_rows(_UNIQUE_KEYS_QUERY, [self.qualified_name(table), KEY_COLUMN.lower()])
        return KeyIndexInfo(is_unique=bool(rows), is_primary=any(is_primary for (is_primary,) in rows))

    async def fetch_table_ddl_options(self, connection: SqlConnection, table: TableName) -> TableDdlOptions:
        return await read_table_ddl_options(connection, self.qualified_name(table))

    def why_table_is_too_wide(self, field_count: int, field_bytes: int) -> str:
        if self._is_cockroach:
            return ""
        if field_count >= _MAX_COLUMNS:
            return f"a table has at most {_MAX_COLUMNS - 1:,} fields"
        if (
            self._has_pages
            and field_count * (field_bytes + 1 if field_bytes <= _MAX_UNTOASTED_BYTES else _TOAST_POINTER_BYTES)
            > _MAX_ROW_BYTES
        ):
            return "PostgreSQL keeps a part of each field in the row, which must fit into a page"
        return ""

    def why_record_is_too_large(self, size: int) -> str:
        if self._is_cockroach or size <= self.max_statement_bytes:  # CockroachDB's limit can be raised
            return ""
        return f"the server accepts at most {self.max_statement_bytes:,} per statement; lower fieldcount or fieldlength"

    async def may_create_table(self, connection: SqlConnection, table: TableName) -> bool:
        ((response,),) = await connection.fetch_rows(_CREATE_PRIVILEGE_QUERY, [self.fold_case(table.schema)])
        return response is not False

    async def create_table(
        self, connection: SqlConnection, table: TableName, fields: Sequence[str], length: int
    ) -> None:
        create = self.create_table_sql(table, fields, _text_type(length))
        comment = f"COMMENT ON COLUMN {self.qualified_name(table)}.{KEY_COLUMN} IS '{OWNER_COMMENT}'"
        try:
            await connection.execute_unprepared(f"{create}; {comment}")  # so that no other shard finds it unmarked
        except asyncpg.PostgresError:
            await connection.execute_unprepared(create)
            with suppress(asyncpg.PostgresError):  # a compatible server may have no comments
                await connection.execute_unprepared(comment)

    @asynccontextmanager
    async def limit_lock_waits(self, connection: SqlConnection, seconds: int) -> AsyncIterator[None]:
        """Use a transaction, because a pooler would pass a session's setting on to other clients."""
        await connection.begin()
        try:
            await connection.execute_unprepared(f"SET LOCAL lock_timeout = '{seconds}s'")
            yield
        except asyncpg.PostgresError:
            if connection.is_open():
                await connection.end_transaction("ROLLBACK")
            raise
        if connection.is_in_transaction():
            await connection.end_transaction("COMMIT")

    async def add_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        await connection.execute_unprepared(
            self.alter_table_sql(table.name, dict.fromkeys(names, "ADD"), _text_type(length))
        )

    async def widen_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        """Remove the columns' limit, which rewrites no row."""
        await connection.execute_unprepared(
            self.alter_table_sql(table.name, dict.fromkeys(names, "ALTER"), "TYPE VARCHAR")
        )


async def _is_passthrough_proxy(connection: SqlConnection, name: str) -> bool:
    """Return whether the proxy simply relays this connection to the server, rather than pooling connections.

    ``name`` is the ``application_name`` that this client sent. The proxy is a relay if the server received that name at
    login. A pooler would send it later, with ``SET``.
    """
    try:
        rows = await connection.fetch_rows(_LOGIN_APPLICATION_NAME_QUERY, [])
    except asyncpg.PostgresError:
        return False
    return any(found == name.encode()[:_MAX_NAME_BYTES] for (found,) in rows)


async def _is_pgpool(connection: SqlConnection) -> bool:
    """Return whether the connection goes through Pgpool-II.

    Pgpool-II can look like a connection pooler, because the pid that it reports at login may differ from the backend's.
    But unlike PgBouncer, it gives each client dedicated server sessions.
    """
    try:
        await connection.execute_unprepared("SHOW pool_version")
    except asyncpg.PostgresError:
        return False
    return True


def _add_pgpool_routing_hint(sql: str) -> str:
    """Rewrite a ``SELECT`` or ``EXPLAIN`` so that Pgpool-II sends it to the primary. Two hints are added:

    - The comment ``/*NO LOAD BALANCE*/``. It works unless ``allow_sql_comments`` is on.
    - For a ``SELECT``, an unused ``WITH`` clause on a system catalog. Pgpool-II sends all catalog queries to the
      primary. The server does not evaluate the clause.
    """
    if sql.startswith("SELECT"):
        return ROUTE_TO_PRIMARY_HINT + _PGPOOL_FORCE_PRIMARY_PREFIX + sql
    return ROUTE_TO_PRIMARY_HINT + sql if sql.startswith("EXPLAIN") else sql


def _text_type(length: int) -> str:
    return f"VARCHAR({length})" if length <= _MAX_VARCHAR_LENGTH else "TEXT"


def _parse_column_type(kind: str, *, is_required: bool) -> Column:
    text = _TEXT_TYPE_PATTERN.fullmatch(kind)
    if text is None:
        return Column(kind, holds_text=False, max_length=None, is_padded=False, is_required=is_required)
    length = int(text["length"]) if text["length"] else None
    return Column(
        kind, holds_text=True, max_length=length, is_padded=text["name"] == "character", is_required=is_required
    )


def product_and_version(version: str) -> str:
    """Extract the product name and version from the result of ``version()``."""
    return re.split(r" \(| on |,", version)[0]


class PostgresAdapter(SqlNativeEngineAdapter):
    codec_name = "postgres"
    _dialect: PostgresDialect

    def __init__(self, driver: SqlDriver) -> None:
        super().__init__(driver)
        self._must_read_leader = must_read_from_leader()  # the engine's threads and logins run in other contexts

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        """Return the configuration item that the C++ load generator asks for, such as the SQL for ``topic="read"``.

        If reads must go to the primary, add a reference to a system catalog, which makes Pgpool-II route them there.
        The reference is in a subquery, because the C++ code requires queries to begin with ``SELECT``.
        """
        response = super().provide_codec_config(topic, args)
        if self._must_read_leader and topic in ("read", "read_many"):
            (query,) = response
            return (f"SELECT * FROM ({_PGPOOL_FORCE_PRIMARY_PREFIX}{query!s}) AS found",)  # noqa: S608  it is our own statement
        return response

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        settings = self._dialect.settings

        async def log_in_by(attempt: ConnectAttempt) -> None:
            if attempt.tls is not None and settings.tls_option_unsupported_natively:
                raise UnsupportedByNativeEngineError(
                    f"the engine's TLS cannot honour {settings.tls_option_unsupported_natively}",
                    "leave that setting out",
                )
            handshake = Handshake(login_socket, self._dialect.session_settings(), attempt)
            request = await handshake.start_login()
            await handshake.authenticate(request, login_socket.native_socket.peer_certificate)
            await handshake.wait_until_ready()
            abandoned = partial(PostgresStatementToCancel, settings, attempt, handshake.cancel_key)
            login_socket.cancel_call = lambda duplicate: self._dialect.cancellations.add(abandoned(duplicate))

        with force_leader_reads() if self._must_read_leader else nullcontext():
            await self._dialect.log_in(log_in_by)
        return (f"ycsbpy_{secrets.token_hex(12)}_",)


class PostgresDriver(SqlDriver):
    name: ClassVar[str] = "pg"
    table_manager_class_path = "ycsbpy.databases.postgres.scenario_tables:PostgresTableManager"
    properties: ClassVar[Sequence[Property]] = PROPERTIES
    dialect: PostgresDialect

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(PostgresDialect(config), config)

    async def open(self) -> None:
        """Connect to the server.

        Behind a pooler such as PgBouncer, limit the driver's pool to one connection until the benchmark starts. If the
        pooler has no free server session, a further connection could wait forever.
        """
        await super().open()
        if self.dialect.has_pooler:
            self._pool.size = 1

    @property
    def replication(self) -> ReplicationGuard:
        return ReplicationGuard(self.dialect, self._catalog)

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        if intent.is_scenario and self.dialect.has_pooler:
            self.dialect.shares_sessions = await self._calls.run_admin_call(
                self._admin_pool, partial(are_sessions_shared, self.dialect)
            )
        checker = self.create_preflight_checker(intent)
        await checker.check_server_can_run_job()
        await self.replication.check_job(intent)
        checker.warn_of_skipped_checks()

    def describe(self) -> Mapping[str, str]:
        session = describe_timeouts(self.dialect.settings.startup_parameters.get("options", ""))
        return {**super().describe(), **drop_empty_values(session=sanitize_for_output(session))}

    async def read_server_stats(self) -> ServerStatsSnapshot:
        def query(sql: str, *parameters: str) -> Awaitable[Sequence[Sequence[Any]]]:
            return self._query_or_empty(self._admin_pool, lambda connection: connection.fetch_rows(sql, parameters))

        dialect = self.dialect
        is_postgres = self._server.startswith("PostgreSQL") and "-YB-" not in self._server
        if is_postgres and not dialect.has_pooler and re.match(r"PostgreSQL (1[5-9]|[2-9][0-9])", self._server):
            await self._flush_stats()
        table = dialect.qualified_name((await self._fetch_workload_table_layout()).name)
        has_pooler = dialect.has_pooler
        reading = await read_postgres_stats(
            query, dialect.address, table, is_postgres=is_postgres, has_pooler=has_pooler
        )
        if not is_postgres:
            return reading
        if reading.server_settings is not None:
            markers = [name.decode(errors="replace") for (name,) in await query(HOSTED_SERVICE_QUERY)]
            reading = replace(reading, server_settings=adjust_for_hosted_service(reading.server_settings, markers))
        sampler = create_postgres_wait_sampler(self._calls, self._admin_pool, has_pooler=has_pooler)
        run = partial(self._query_or_empty, self._admin_pool)
        statements = PostgresStatementTable(dialect.sent_statements, self._types, run)
        return replace(reading, sampler=sampler, extra_stats_collectors={statement_costs.TOPIC: statements})

    async def _flush_stats(self) -> None:
        """Make the clients' idle sessions flush their pending statistics."""

        async def publish(connection: SqlConnection) -> Sequence[Sequence[Any]]:
            await connection.execute_unprepared(FLUSH_STATS_SQL)
            return ()

        idle = list(iter(self._pool.take_idle, None))
        for connection in idle:
            self._pool.give_back(connection)
        await asyncio.gather(*(self._query_or_empty(self._pool, publish) for _ in idle), return_exceptions=True)
        await self._send_to_idle_sessions(FLUSH_STATS_SQL)
