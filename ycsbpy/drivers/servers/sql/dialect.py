"""What a family of SQL servers must provide: connections, the meaning of its errors, and its way to write statements.

Keys and values are always parameters, and names are always quoted. Parameters are ``str``, ``int`` or ``None``; text in
answers is ``bytes``.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, ClassVar

from ycsbpy.drivers.servers.connections import Connector, one_line
from ycsbpy.drivers.servers.sql.settings import KEY, KEY_LENGTH
from ycsbpy.drivers.servers.tls import tls_problem

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.servers.sql.settings import Login
    from ycsbpy.ops import Result

__all__ = ["NOT_ALLOWED", "NO_TABLE", "STATEMENTS", "Dialect", "SqlConnection", "proves_failure"]

NO_TABLE, NOT_ALLOWED = "no_such_table", "not_allowed"
"""Names of errors that the shared code looks for."""
STATEMENTS = 64
"""The prepared statements that a connection keeps."""

_NOT_APPLIED = ("0A", "21", "22", "23", "25", "28", "3D", "3F", "40001", "40P01", "42", "53", "54", "55")


def proves_failure(sqlstate: str) -> bool:
    """Whether a statement with this error has changed nothing. After others, such as an interruption or CockroachDB's
    ambiguous result (40003), it may have been committed."""
    return sqlstate.startswith(_NOT_APPLIED)


class SqlConnection(ABC):
    """Each statement commits by itself, unless a transaction was begun."""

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
    library: ClassVar[str]
    most_parameters: ClassVar[int]
    analyze: ClassVar[str]
    """The words before a table's name that update its statistics."""
    note_type: ClassVar[str]
    """The type of a column for long texts."""
    index_hint = ""
    """The words after a table's name that make a read use the primary key."""

    def __init__(self, name: str, login: Login, address: str) -> None:
        self.login = login
        self.address = address
        self.place = f"{name} at {address}"
        self.seconds = min(self.seconds, login.seconds)

    def abort(self, connection: SqlConnection) -> None:
        connection.abort()

    def is_open(self, connection: SqlConnection) -> bool:
        return connection.is_open()

    def why_not(self, error: Exception) -> str:
        if problem := tls_problem(error):
            return problem
        if isinstance(error.__cause__ or error, ConnectionRefusedError):
            return "nothing listens there"
        return self.message(error)

    def message(self, error: Exception) -> str:
        return one_line(error)

    @abstractmethod
    def refusal(self, error: Exception) -> Result | None:
        """As ``Calls`` needs it."""

    @abstractmethod
    async def identify(self, connection: SqlConnection) -> str:
        """Learn which server of the family this is, and return its name and version."""

    @abstractmethod
    def folded(self, table: str) -> str:
        """The same text for all spellings that mean one table."""

    @abstractmethod
    def quoted(self, name: str) -> str: ...

    @abstractmethod
    def mark(self, number: int) -> str:
        """The place of a parameter; the first has the number 1."""

    @abstractmethod
    def key_type(self, length: int) -> str:
        """The type of a column whose texts are compared by their bytes."""

    @abstractmethod
    def replace(self, table: str, keys: Sequence[str], others: Sequence[str], rows: str) -> str:
        """The statement that inserts ``rows`` or replaces those that exist. The names are quoted already."""

    @abstractmethod
    async def columns(self, connection: SqlConnection, table: str) -> dict[str, int | None]:
        """The columns of a table, in lower case, with their lengths if they are limited."""

    @abstractmethod
    async def create(self, connection: SqlConnection, table: str, fields: Sequence[str], length: int) -> None:
        """Create a table of records, unless it exists."""

    def definition(self, table: str, fields: Sequence[str], value_type: str, key_option: str = "") -> str:
        columns = [f"{KEY} {self.key_type(KEY_LENGTH)} PRIMARY KEY{key_option}"]
        columns += [f"{self.quoted(name)} {value_type}" for name in fields]
        return f"CREATE TABLE IF NOT EXISTS {self.quoted(table)} ({', '.join(columns)})"

    def marks(self, count: int, first: int = 1) -> str:
        return ", ".join(self.mark(number) for number in range(first, first + count))
