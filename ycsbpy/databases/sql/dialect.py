"""What a family of SQL servers must provide: connections, the meaning of its errors, and its way to write statements.

Keys and values are always parameters, and names are always quoted. Parameters are ``str``, ``int`` or ``None``; text in
answers is ``bytes``.
"""

from __future__ import annotations

import asyncio
import itertools
from abc import ABC, abstractmethod
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, ClassVar

from ycsbpy.config.shard import WHOLE
from ycsbpy.databases.common.cancellations import Cancellations
from ycsbpy.databases.common.connections import Connector, one_line
from ycsbpy.databases.common.settings import address_text
from ycsbpy.databases.common.tls import tls_problem
from ycsbpy.databases.sql.settings import KEY, KEY_LENGTH
from ycsbpy.drivers.connection_log import connection_log
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.layout import Column, Design, KeyIndex, TableName
    from ycsbpy.databases.sql.settings import Login
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.ops import Result

__all__ = [
    "NOT_ALLOWED",
    "NO_TABLE",
    "STATEMENTS",
    "Dialect",
    "NoTlsError",
    "NotCommittedError",
    "SqlConnection",
    "proves_failure",
]

NO_TABLE, NOT_ALLOWED = "no_such_table", "not_allowed"
"""Names of errors that the shared code looks for."""
STATEMENTS = 64
"""The prepared statements that a connection keeps."""

_NOT_APPLIED = ("0A", "21", "22", "23", "25", "28", "3D", "3F", "40001", "40P01", "42", "53", "54", "55")


def proves_failure(sqlstate: str) -> bool:
    """Whether a statement with this error has changed nothing. After others, such as an interruption or CockroachDB's
    ambiguous result (40003), it may have been committed."""
    return sqlstate.startswith(_NOT_APPLIED)


class NoTlsError(Exception):
    def __init__(self) -> None:
        super().__init__("it does not use TLS")


class NotCommittedError(Exception):
    def __init__(self) -> None:
        super().__init__("the server responded inside an open transaction, so nothing is committed")


class SqlConnection(ABC):
    """One connection of the Python path, whatever its library is. Each statement commits by itself, unless it is
    between ``begin`` and ``end``. ``rows`` and ``change`` confirm that with ``check_committed``."""

    place: str
    """Its server, for messages."""
    _has_begun = False

    async def begin(self) -> None:
        await self.command("START TRANSACTION")
        self._has_begun = True

    async def end(self, sql: str) -> None:
        """End the transaction with ``COMMIT`` or ``ROLLBACK``."""
        self._has_begun = False
        try:
            await self.command(sql)
        except Exception:
            if self.is_open() and self.is_in_transaction():  # as TiDB's session is after a conflict at COMMIT
                try:
                    await self.command("ROLLBACK")
                except Exception:  # noqa: BLE001  the first error tells the outcome
                    self.abort()
            raise

    def check_committed(self) -> None:
        """Close the connection and raise ``NotCommittedError`` if the last reply came in a transaction that is not
        ours. Nobody would commit a write there, and a read may see old data."""
        if self.is_in_transaction() and not self._has_begun:
            self.abort()
            raise NotCommittedError

    @abstractmethod
    def is_in_transaction(self) -> bool:
        """What the status of the last reply says."""

    @abstractmethod
    async def rows(self, sql: str, parameters: Sequence[object]) -> Sequence[Sequence[Any]]:
        """Run a prepared query."""

    @abstractmethod
    async def change(self, sql: str, parameters: Sequence[object]) -> int:
        """Run a prepared statement, and return how many rows it has matched."""

    @abstractmethod
    async def command(self, sql: str) -> None:
        """Run a statement without preparing it."""

    @abstractmethod
    async def leave(self) -> None:
        """Say goodbye, so that the server logs no lost connection."""

    @abstractmethod
    def abort(self) -> None: ...

    @abstractmethod
    def is_open(self) -> bool: ...


class Dialect(Connector[SqlConnection]):
    """One family of SQL servers: it makes their connections, reads their errors, and writes their SQL. What depends on
    the server is right after ``identify``."""

    library: ClassVar[str]
    syntax: ClassVar[Syntax]
    most_parameters: ClassVar[int]
    analyze: ClassVar[str]
    """The words before a table's name that update its statistics."""
    note_type: ClassVar[str]
    """The type of a column for long texts."""
    find_schema: ClassVar[str]
    """The query that has a row if its parameter is the name of a schema."""
    session_setup: Sequence[str] = ()
    """The statements that follow each login."""
    lost_with_rows = ""
    """What a table loses even if it is only emptied."""
    index_hint = ""
    """The words after a table's name that make a read use the primary key."""
    names_statements = True
    """Whether a statement is prepared once for a connection. Otherwise its text is sent with each call."""
    prepared_limit: int | None = None
    """How many statements all connections together may prepare."""
    shard = WHOLE
    is_run = False
    has_pooler = False
    only_reads = False
    """Whether the server is known to refuse all writes."""
    statement_bytes = 2**30 - 2**20
    """The most bytes in the parameters of a statement."""

    def __init__(self, name: str, login: Login, addresses: Sequence[tuple[str, int]] = ()) -> None:
        """``addresses`` replace the login's, and get connections in turn."""
        self.login = login
        self.addresses = list(addresses) or [(login.host, login.port)]
        self.socket = login.socket
        self.tls = login.tls
        self.address = self.socket or ",".join(address_text(*one) for one in self.addresses)
        self.call_it(name)
        self.seconds = min(self.seconds, login.seconds)
        self.cancellations = Cancellations()
        self.plan_connections(range(0))
        self._is_tls_settled = login.needs_tls

    def variables_statement(self) -> str:
        """The statement that sets the user's session variables at a login, which fails if the server refuses it."""
        return ""

    def call_it(self, name: str) -> None:
        """Give the server the name that it has in messages."""
        self._name, self.place = name, f"{name} at {self.address}"

    def connections_for(self, clients: int) -> int:
        """One for each client. A single process with fewer clients than servers still uses all servers."""
        return max(clients, len(self.addresses)) if self.shard.is_whole else clients

    def address_of(self, number: int, skipped: int = 0) -> tuple[str, int]:
        """The server of a client's connection. The connections of all shards together go to the servers round-robin.
        A connection moves on by the servers that it has ``skipped``."""
        return self.addresses[(self.shard.index + number * self.shard.count + skipped) % len(self.addresses)]

    def plan_connections(self, numbers: range) -> None:
        """Let the next calls of ``connect`` make the clients' connections with these numbers. Later calls go to all
        servers in turn."""
        later = (self.address_of(0, skipped) for skipped in itertools.count())
        self._turns = itertools.chain(map(self.address_of, numbers), later)

    async def connect(self) -> SqlConnection:
        host, port = next(self._turns)
        place = self.place_at(host, port)
        try:
            with self.trying(host, port):
                connection = await self._connect_securely(host, port)
        except Exception as error:
            raise ClusterError(f"cannot connect to {place}: {self.why_not(error)}") from error
        connection.place = place
        return connection

    def place_at(self, host: str, port: int) -> str:
        return f"{self._name} at {self.socket or address_text(host, port)}"

    def place_of(self, connection: SqlConnection) -> str:
        return connection.place

    @contextmanager
    def trying(self, host: str, port: int) -> Iterator[None]:
        """Around an attempt to connect. If one of several servers fails, the next attempt goes to another one."""
        try:
            yield
        except (Exception, asyncio.CancelledError) as error:
            if len(self.addresses) > 1:
                reason = self.why_not(error) if isinstance(error, Exception) else "no response"
                connection_log().left_out(self.place_at(host, port), reason)
            raise

    async def _connect_securely(self, host: str, port: int) -> SqlConnection:
        """With ``sslmode=prefer``, the first connection decides for all."""
        try:
            connection = await self.connect_to(host, port)
        except NoTlsError:
            if self._is_tls_settled:
                raise
            self.tls = None
            connection = await self.connect_to(host, port)
        self._is_tls_settled = True
        return connection

    async def connect_to(self, host: str, port: int) -> SqlConnection:
        """Like ``connect``, with ``socket`` and ``tls``. Raises ``NoTlsError``, and the library's errors."""
        raise NotImplementedError

    @abstractmethod
    def cancel_call(self, connection: SqlConnection) -> None: ...

    def abort(self, connection: SqlConnection) -> None:
        connection.abort()

    def is_open(self, connection: SqlConnection) -> bool:
        return connection.is_open()

    def why_not(self, error: Exception) -> str:
        if not isinstance(error, NoTlsError) and (problem := tls_problem(error)):
            return problem
        if isinstance(error.__cause__ or error, ConnectionRefusedError | FileNotFoundError):
            return "nothing listens there"
        return self.message(error)

    def message(self, error: Exception) -> str:
        return one_line(error)

    @abstractmethod
    def refusal(self, error: Exception) -> Result | None:
        """As ``Calls`` needs it."""

    @abstractmethod
    def error_result(self, number: int, sqlstate: str, message: str) -> Result | None:
        """The result of a write that the server has answered with this error; ``None`` if it ends the connection."""

    @abstractmethod
    async def identify(self, connection: SqlConnection) -> str:
        """Learn which server of the family this is, and return its name and version."""

    @abstractmethod
    def begin_statements(self, level: str) -> Sequence[str]:
        """The statements that begin a transaction with an isolation level, such as ``READ COMMITTED``."""

    @abstractmethod
    def folded(self, table: str) -> str:
        """The same text for all spellings that mean one table."""

    @abstractmethod
    def column_name(self, name: str) -> str:
        """The same for a column."""

    @abstractmethod
    def quoted(self, name: str) -> str: ...

    def qualified(self, table: TableName) -> str:
        return ".".join(self.quoted(part) for part in (table.schema, table.name) if part)

    @abstractmethod
    def unpadded(self, column: str) -> str:
        """The expression for a column's value without its padding."""

    @abstractmethod
    def mark(self, number: int) -> str:
        """The place of a parameter; the first has the number 1."""

    @abstractmethod
    def key_type(self, length: int) -> str:
        """The type of a column whose texts are compared by their bytes."""

    @abstractmethod
    def on_conflict(self, keys: Sequence[str], others: Sequence[str]) -> str:
        """The words after an insert that make it replace rows that exist. The names are quoted already."""

    @abstractmethod
    async def columns(self, connection: SqlConnection, table: TableName) -> dict[str, Column]:
        """The columns of a table, by ``column_name``."""

    @abstractmethod
    async def key_index(self, connection: SqlConnection, table: TableName) -> KeyIndex: ...

    @abstractmethod
    async def design(self, connection: SqlConnection, table: TableName) -> Design: ...

    def unmet_wish(self, design: Design | None) -> str:
        """A warning if the table is not as the user's properties ask. A new table has no ``design`` yet."""
        return ""

    async def explain(self, connection: SqlConnection, sql: str, parameters: int) -> None:
        """Let the server plan a statement with that many parameters, which checks the user's rights. It is not run."""
        await connection.rows(f"EXPLAIN {sql}", [""] * parameters)

    @abstractmethod
    def too_wide(self, count: int, length: int) -> str:
        """Why no table can hold records with that many fields of that length; empty if one can."""

    @abstractmethod
    def too_large(self, size: int) -> str:
        """Why the server refuses a write of that many bytes, with the remedy; empty if it does not."""

    def usually_too_wide(self, count: int, length: int) -> str:
        """The same as ``too_wide`` for a server with the usual settings, if other settings allow wider tables."""
        return ""

    def cost_of_width(self, count: int, length: int) -> str:
        """What the user should know before such records are loaded into a new table."""
        return ""

    async def check_width(self, connection: SqlConnection, count: int, length: int) -> None:
        """Raise ``NotSupportedError`` if only other users may create a table with such fields. Nothing is written."""

    @abstractmethod
    async def may_create(self, connection: SqlConnection, table: TableName) -> bool:
        """False if the user certainly may not create the table. Nothing is written."""

    @abstractmethod
    async def create(self, connection: SqlConnection, table: TableName, fields: Sequence[str], length: int) -> None:
        """Create a table of records, unless it exists."""

    def definition(self, table: TableName, fields: Sequence[str], value_type: str, key_option: str = "") -> str:
        columns = [f"{KEY} {self.key_type(KEY_LENGTH)} PRIMARY KEY{key_option}"]
        columns += [f"{self.quoted(name)} {value_type}" for name in fields]
        return f"CREATE TABLE IF NOT EXISTS {self.qualified(table)} ({', '.join(columns)})"

    def marks(self, count: int, first: int = 1) -> str:
        return ", ".join(self.mark(number) for number in range(first, first + count))
