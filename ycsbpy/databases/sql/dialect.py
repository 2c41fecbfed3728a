"""The interface that each family of SQL servers implements: connections, error classification and SQL generation.

Keys and values are always parameters, and names are always quoted. Parameters are ``str``, ``int`` or ``None``; text in
results is ``bytes``.
"""

import asyncio
import itertools
from abc import ABC, abstractmethod
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, ClassVar

from ycsbpy.config.shard import UNSHARDED
from ycsbpy.databases.common.cancellations import CallCanceller
from ycsbpy.databases.common.connections import Connector, one_line_message
from ycsbpy.databases.common.settings import format_address
from ycsbpy.databases.common.tls import describe_tls_failure, is_name_mismatch
from ycsbpy.databases.sql.settings import KEY_COLUMN, MAX_KEY_LENGTH
from ycsbpy.databases.sql.statements.sent import SentStatements
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.databases.sql.layout import Column, KeyIndexInfo, TableDdlOptions, TableLayout, TableName
    from ycsbpy.databases.sql.settings import SqlConnectionSettings
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.ops import Result

LOCK_TIMEOUT_ERRORS = ("lock_not_available", "lock_wait_timeout")
NO_TABLE_ERROR, NO_PRIVILEGE_ERROR = "no_such_table", "not_allowed"
"""The dialect-independent error names for a missing table and a missing privilege."""
STATEMENT_CACHE_SIZE = 64
"""The size of each connection's prepared statement cache."""

_NOT_APPLIED_SQLSTATES = ("0A", "21", "22", "23", "25", "28", "3D", "3F", "40001", "40P01", "42", "53", "54", "55")


def proves_write_not_applied(sqlstate: str) -> bool:
    """Return whether this SQLSTATE proves that the statement changed nothing.

    After other errors, such as an interruption or CockroachDB's ambiguous result (40003), the statement may have been
    committed.
    """
    return sqlstate.startswith(_NOT_APPLIED_SQLSTATES)


class NoUsableHostError(ConnectionError):
    """None of several hosts could be used. The message has the reason for each."""


class NoTlsError(Exception):
    """The client requested TLS, but the server does not support it."""

    def __init__(self) -> None:
        super().__init__("it does not use TLS")


class NotCommittedError(Exception):
    def __init__(self) -> None:
        super().__init__("the server responded inside an open transaction, so nothing is committed")


class UnsendableError(Exception):
    """A statement was not sent because of its values. The arguments are the error's name and its message."""


class SqlConnection(ABC):
    """A connection to an SQL server through a Python client library.

    Statements autocommit, except between ``begin`` and ``end_transaction``. If a statement unexpectedly leaves a
    transaction open, ``fetch_rows`` and ``execute_write`` raise ``NotCommittedError``.
    """

    server_label: str
    """The server's name in messages, such as ``mysql at 127.0.0.1:3306``."""
    _in_explicit_transaction = False

    async def begin(self) -> None:
        await self.execute_unprepared("START TRANSACTION")
        self._in_explicit_transaction = True

    async def end_transaction(self, sql: str) -> None:
        """End the transaction with ``COMMIT`` or ``ROLLBACK``."""
        self._in_explicit_transaction = False
        try:
            await self.execute_unprepared(sql)
        except Exception:
            if self.is_open() and self.is_in_transaction():  # as TiDB's session is after a conflict at COMMIT
                try:
                    await self.execute_unprepared("ROLLBACK")
                except Exception:  # noqa: BLE001  the first error tells the outcome
                    self.abort()
            raise

    def raise_if_not_autocommitted(self) -> None:
        """Close the connection and raise ``NotCommittedError`` if the session is in a transaction that ``begin`` did
        not start.

        In such a transaction, writes would never be committed, and reads may be stale.
        """
        if self.is_in_transaction() and not self._in_explicit_transaction:
            self.abort()
            raise NotCommittedError

    @abstractmethod
    def is_in_transaction(self) -> bool:
        """Return whether the last response reported an open transaction."""

    @abstractmethod
    async def fetch_rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        """Run a prepared query."""

    @abstractmethod
    async def execute_write(self, sql: str, parameters: Sequence[object]) -> int:
        """Run a prepared statement, and return how many rows it has matched."""

    @abstractmethod
    async def execute_unprepared(self, sql: str) -> None:
        """Run a statement without preparing it."""

    @abstractmethod
    async def close_gracefully(self) -> None:
        """Close the connection gracefully, so that the server does not log it as aborted."""

    @abstractmethod
    def abort(self) -> None: ...

    @abstractmethod
    def is_open(self) -> bool: ...


class Dialect(Connector[SqlConnection]):
    """Opens connections, classifies errors and generates SQL for one family of SQL servers.

    Server-dependent attributes are valid only after ``detect_server``.
    """

    client_library_name: ClassVar[str]
    syntax: ClassVar[Syntax]
    max_parameters: ClassVar[int]
    analyze_table_sql: ClassVar[str]
    """The SQL command that updates a table's statistics, without the table name."""
    long_text_column_type: ClassVar[str]
    """The column type for long metadata texts."""
    schema_exists_query: ClassVar[str]
    """A query that returns a row if the schema named by its parameter exists."""
    current_schema_sql: ClassVar[str]
    """The expression for the schema of an unqualified table."""
    session_setup_statements: Sequence[str] = ()
    """The statements to run after each login."""
    what_truncate_also_discards = ""
    """A description of what TRUNCATE discards besides rows, for messages."""
    index_hint = ""
    """The index hint that makes a read use the primary key. It follows the table name."""
    prepares_statements = True
    """Whether a statement is prepared once for a connection. Otherwise its text is sent with each call."""
    max_prepared_statements: int | None = None
    """The server-wide limit on prepared statements, if there is one."""
    worker_index_and_count = UNSHARDED
    is_benchmark_run_phase = False
    has_pooler = False
    shares_sessions = False
    """Whether a pooler gives one server session to several clients. It is determined only for scenarios."""
    _servers_left_out: Sequence[str] = ()
    has_ddl_lock_timeout = True
    """Whether the server supports ``limit_lock_waits``."""
    server_is_read_only = False
    """Whether the server is known to refuse all writes."""
    max_statement_bytes = 2**30 - 2**20
    """The maximum total size of a statement's parameters."""

    def __init__(self, name: str, login: SqlConnectionSettings, addresses: Sequence[tuple[str, int]] = ()) -> None:
        """Create the dialect. If given, ``addresses`` replace the login's address, and are used round-robin."""
        self.login = login
        self.addresses = list(addresses) or [(login.host, login.port)]
        self.socket = login.socket
        self.tls = login.tls
        self.address = self.socket or ",".join(format_address(*one) for one in self.addresses)
        self.set_display_name(name)
        self.connect_timeout_s = min(self.connect_timeout_s, login.statement_timeout_s)
        self.cancellations = CallCanceller()
        self.sent_statements = SentStatements(self.syntax)
        self.assign_servers_to_connections(range(0))
        self._is_tls_settled = login.needs_tls
        self._sslmode_property = f"{name}.sslmode"

    def sql_to_set_session_variables(self) -> str:
        """Return the statement that sets the user's session variables at login. If it is rejected, the login fails."""
        return ""

    def set_display_name(self, name: str) -> None:
        """Set the server's product name for messages."""
        self.product_name, self.server_label = name, f"{name} at {self.address}"

    def connection_count_for(self, clients: int) -> int:
        """Return the number of connections to open: one per client, but at least one per server. The minimum does not
        apply in a multi-process run, where the processes divide the servers among them."""
        return max(clients, len(self.addresses)) if self.worker_index_and_count.is_unsharded else clients

    def address_for_connection(self, number: int, skipped: int = 0) -> tuple[str, int]:
        """Return the server address for a connection, spreading the connections of all processes round-robin.

        ``number`` is the connection's index within this process. ``skipped`` is the number of failed attempts so far,
        so that each retry goes to the next server.
        """
        return self.addresses[
            (self.worker_index_and_count.index + number * self.worker_index_and_count.count + skipped)
            % len(self.addresses)
        ]

    def assign_servers_to_connections(self, numbers: range) -> None:
        """Assign servers round-robin to the connections that this process is about to open, so that the load is spread
        evenly.

        ``numbers`` are the indexes of the new connections, such as ``range(8)`` for the first eight.
        """
        later = (self.address_for_connection(0, skipped) for skipped in itertools.count())
        self._next_addresses = itertools.chain(map(self.address_for_connection, numbers), later)

    async def leave_out_unavailable_servers(self) -> None:
        """If there are several servers, go on with those that accept a login."""
        reasons = {}
        for address in self.addresses if len(self.addresses) > 1 else ():
            try:
                async with asyncio.timeout(self.connect_timeout_s):
                    connection = await self._connect_with_tls_fallback(*address)
                    try:
                        await connection.close_gracefully()
                    finally:
                        connection.abort()
            except TimeoutError:
                reasons[address] = f"no response within {self.connect_timeout_s:g} s"
            except Exception as error:  # noqa: BLE001  the next server may work
                reasons[address] = self.explain_connect_error(error)
        if 0 < len(reasons) < len(self.addresses):
            self.addresses = [address for address in self.addresses if address not in reasons]
            self._servers_left_out = [f"{self.server_label_at(*address)}: {why}" for address, why in reasons.items()]

    async def find_unavailable_servers(self) -> Sequence[str]:
        """Describe each server that should take a share of the connections, but is down."""
        return self._servers_left_out

    async def has_row_on_new_connection(self, query: str) -> bool:
        """Return whether a query finds a row on the server that a new connection reaches."""
        connection = await self.connect()
        try:
            rows = await connection.fetch_rows(query, ())
            await connection.close_gracefully()
        finally:
            connection.abort()
        return bool(rows)

    async def connect(self) -> SqlConnection:
        host, port = next(self._next_addresses)
        server_label = self.server_label_at(host, port)
        try:
            with self.log_connect_failure(host, port):
                connection = await self._connect_with_tls_fallback(host, port)
        except Exception as error:
            raise ClusterError(f"cannot connect to {server_label}: {self.explain_connect_error(error)}") from error
        connection.server_label = server_label
        return connection

    def server_label_at(self, host: str, port: int) -> str:
        return f"{self.product_name} at {self.socket or format_address(host, port)}"

    def server_label_of(self, connection: SqlConnection) -> str:
        return connection.server_label

    @contextmanager
    def log_connect_failure(self, host: str, port: int) -> Iterator[None]:
        """Wrap a connection attempt. If it fails and there are other servers, log that the run goes on without this
        server."""
        try:
            yield
        except (Exception, asyncio.CancelledError) as error:
            if len(self.addresses) > 1:
                reason = self.explain_connect_error(error) if isinstance(error, Exception) else "no response"
                current_connection_log().record_excluded_server(self.server_label_at(host, port), reason)
            raise

    async def _connect_with_tls_fallback(self, host: str, port: int) -> SqlConnection:
        """Connect, falling back from TLS to plaintext if ``sslmode=prefer`` allows it. All later connections use the
        same mode as the first."""
        connection: SqlConnection | None
        try:
            connection = await self.connect_to(host, port)
        except NoTlsError:
            if self._is_tls_settled:
                raise
            connection = None
        if connection is None:  # outside the handler, so that a failure is not blamed on TLS
            self.tls = None
            connection = await self.connect_to(host, port)
        self._is_tls_settled = True
        return connection

    async def connect_to(self, host: str, port: int) -> SqlConnection:
        """Connect to ``host`` and ``port``, or to the Unix socket if one is configured.

        Raises ``NoTlsError`` if ``self.tls`` is set and the server lacks TLS. Other connection errors propagate
        unchanged.
        """
        raise NotImplementedError

    @abstractmethod
    def cancel_call(self, connection: SqlConnection) -> None: ...

    def abort(self, connection: SqlConnection) -> None:
        """Close the connection at once, without waiting for the server."""
        connection.abort()

    def is_open(self, connection: SqlConnection) -> bool:
        return connection.is_open()

    def explain_connect_error(self, error: Exception) -> str:
        if isinstance(error, NoUsableHostError):
            return self.error_message(error)
        ca = self.login.tls.files.get("ca") if self.login.tls is not None else None
        if isinstance(error, NoTlsError) and ca:  # perhaps the user has forgotten a file in ~/.postgresql
            return f"{error}, so {ca} cannot verify it; {self._sslmode_property}=prefer allows that"
        if not isinstance(error, NoTlsError) and (problem := describe_tls_failure(error)):
            if ca and is_name_mismatch(error):  # the certificate that MySQL creates for itself names no host
                return f"{problem.rstrip('.')}; {self._sslmode_property}=verify-ca checks only who signed it"
            return problem if self.login.needs_tls else f"{problem}; {self._sslmode_property}=disable turns TLS off"
        if isinstance(error.__cause__ or error, ConnectionRefusedError | FileNotFoundError):
            return "nothing listens there"
        return self.error_message(error)

    def error_message(self, error: Exception) -> str:
        return one_line_message(error)

    @abstractmethod
    def classify_error(self, error: Exception) -> Result | None:
        """Convert a client library's exception to a ``Result``: ``FAILED``, or ``UNKNOWN`` if a write may have been
        applied. Return ``None`` if the connection is no longer usable."""

    @abstractmethod
    def error_result(self, number: int, sqlstate: str, message: str) -> Result | None:
        """Convert a server error to a ``Result``: ``FAILED``, or ``UNKNOWN`` if a write may have been applied. Return
        ``None`` if the error closes the connection."""

    @abstractmethod
    async def detect_server(self, connection: SqlConnection) -> str:
        """Detect the server product, and return its name and version."""

    @abstractmethod
    def sql_to_begin_transaction(self, level: str) -> Sequence[str]:
        """Return the statements that begin a transaction at an isolation level, such as ``READ COMMITTED``."""

    @abstractmethod
    def fold_case(self, table: str) -> str:
        """Normalise the case of a table name, so that equivalent spellings compare equal."""

    @abstractmethod
    def fold_column_case(self, name: str) -> str:
        """Normalise the case of a column name, so that equivalent spellings compare equal."""

    @abstractmethod
    def quoted(self, name: str) -> str: ...

    def qualified_name(self, table: TableName) -> str:
        return ".".join(self.quoted(part) for part in (table.schema, table.name) if part)

    @abstractmethod
    def sql_to_trim_padding(self, column: str) -> str:
        """Return an SQL expression for a column's value without its padding."""

    @abstractmethod
    def placeholder(self, number: int) -> str:
        """Return the placeholder for a parameter, numbered from 1."""

    @abstractmethod
    def key_column_type(self, length: int) -> str:
        """Return a string column type that compares bytewise."""

    @abstractmethod
    def upsert_clause(self, keys: Sequence[str], others: Sequence[str]) -> str:
        """Return the clause that turns an INSERT into an upsert. The column names must already be quoted."""

    @abstractmethod
    async def fetch_columns(self, connection: SqlConnection, table: TableName) -> dict[str, Column]:
        """Fetch a table's columns, keyed by their normalised names."""

    @abstractmethod
    async def fetch_key_index(self, connection: SqlConnection, table: TableName) -> KeyIndexInfo: ...

    @abstractmethod
    async def fetch_table_ddl_options(self, connection: SqlConnection, table: TableName) -> TableDdlOptions: ...

    def warning_if_ddl_contradicts_config(self, ddl_options: TableDdlOptions | None) -> str:
        """Return a warning if the table's structure contradicts a property such as ``tidb.cluster_index``, or an empty
        string. ``ddl_options`` is ``None`` for a table that is yet to be created."""
        return ""

    async def check_privileges_via_explain(self, connection: SqlConnection, sql: str, parameters: int) -> None:
        """Run EXPLAIN on a statement with dummy parameters, which checks the user's privileges without executing it."""
        await connection.fetch_rows(f"EXPLAIN {sql}", [""] * parameters)

    @abstractmethod
    def why_table_is_too_wide(self, field_count: int, field_bytes: int) -> str:
        """Return why a table cannot have ``field_count`` fields of ``field_bytes`` bytes, or an empty string if it
        can."""

    @abstractmethod
    def why_record_is_too_large(self, size: int) -> str:
        """Return why the server would reject a write of ``size`` bytes, with advice; empty if it would accept it."""

    def why_row_exceeds_default_limits(self, field_count: int, field_bytes: int) -> str:
        """Return why a server with default settings would reject a table of ``field_count`` fields of ``field_bytes``
        bytes, or an empty string. A dry run uses this, because it cannot read the real settings."""
        return ""

    def wide_row_warning(self, field_count: int, field_bytes: int) -> str:
        """Return a warning about the storage overhead of records this wide, or an empty string."""
        return ""

    async def check_user_may_create_wide_table(self, connection: SqlConnection, count: int, length: int) -> None:
        """Raise ``NotSupportedError`` if the user may not create a table with ``count`` fields of ``length`` bytes.
        Nothing is written.

        On MySQL, a table with very many fields requires the privilege to disable ``innodb_strict_mode``.
        """

    @abstractmethod
    async def may_create_table(self, connection: SqlConnection, table: TableName) -> bool:
        """Return false if the user certainly lacks the privilege to create the table. Nothing is written."""

    @abstractmethod
    async def create_table(
        self, connection: SqlConnection, table: TableName, fields: Sequence[str], length: int
    ) -> None:
        """Create a table of records with ``OWNER_COMMENT``, unless it exists."""

    @abstractmethod
    def limit_lock_waits(self, connection: SqlConnection, seconds: int) -> AbstractAsyncContextManager[None]:
        """Make the statements within the context fail if they wait this long for a lock on a table."""

    @abstractmethod
    async def add_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        """Add text columns for at least ``length`` characters."""

    @abstractmethod
    async def widen_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        """Widen text columns to at least ``length`` characters. A column that is already wider must not shrink."""

    def alter_table_sql(self, table: TableName, actions: Mapping[str, str], definition: str) -> str:
        """Return the statement that gives columns one definition, each with its action, such as ``ADD``."""
        changes = ", ".join(f"{action} COLUMN {self.quoted(name)} {definition}" for name, action in actions.items())
        return f"ALTER TABLE {self.qualified_name(table)} {changes}"

    def create_table_sql(self, table: TableName, fields: Sequence[str], value_type: str, key_option: str = "") -> str:
        columns = [f"{KEY_COLUMN} {self.key_column_type(MAX_KEY_LENGTH)} PRIMARY KEY{key_option}"]
        columns += [f"{self.quoted(name)} {value_type}" for name in fields]
        return f"CREATE TABLE IF NOT EXISTS {self.qualified_name(table)} ({', '.join(columns)})"

    def placeholders(self, count: int, first: int = 1) -> str:
        return ", ".join(self.placeholder(number) for number in range(first, first + count))
