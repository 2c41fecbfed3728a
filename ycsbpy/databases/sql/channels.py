"""Connections for the ``db.sql`` calls of scenario scripts. The protocol is implemented in C++; this module handles
the login and converts errors to exceptions."""

import heapq
import itertools
import math
import re
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.channels import NativeSqlConnection
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.databases.common.cancellations import duplicate_socket
from ycsbpy.databases.common.connections import Connector
from ycsbpy.databases.common.login_socket import LoginSocket
from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory, calls_procedure
from ycsbpy.databases.sql.statements.values import UNEXPECTED_LIST_ERROR_HINT
from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.sessions import MAX_RESULT_BYTES, StatementError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
    from ycsbpy.databases.sql.dialect import Dialect

_MAX_PREPARED_STATEMENTS = 2000
"""The maximum number of prepared statements per connection. One SQL text can need several, for different parameter
types and list lengths."""
_PREPARED_STMT_QUOTA_FRACTION = 0.9
"""The fraction of the server-wide prepared statement limit that all clients together may use."""

_CONFLICT_NAME_BY_CODE = {
    "0/40001": WRITE_CONFLICT,
    "0/40P01": "deadlock",
    "1213": "deadlock",
    **dict.fromkeys(("1020", "8002", "8022", "9007"), WRITE_CONFLICT),
}
"""Maps the codes of transaction conflicts to ycsbpy's error names. The keys are PostgreSQL SQLSTATEs, and MySQL,
MariaDB or TiDB error numbers."""
_INVALID_STATEMENT_SQLSTATES = ("0A", "21", "22", "23", "2B", "3F", "42", "44", "45", "P0")
"""The SQLSTATE classes for invalid statements and constraint violations. Such a statement has changed nothing."""
_MYSQL_INVALID_STATEMENT_CODES = ("1210/", "1295/", "1364/", "1366/")
"""The MySQL error numbers that mean an invalid statement, but have the generic SQLSTATE."""
_UNKNOWN_OUTCOME_SQLSTATE = "40003"
"""The SQLSTATE for a statement that may or may not have committed (``statement_completion_unknown``). It matters even
for a SELECT, which can call a function that writes."""
_BAD_PROCEDURE_CALL_PATTERN = re.compile(r"PROCEDURE \S*\.(\w+)(?: does not exist|; expected)")
_TYPE_INFERENCE_ERRORS = ("invalid input syntax for type interval", "could not determine data type of parameter")
_LIST_PARAMETER_ERROR_PATTERN = re.compile(
    r'invalid input syntax for type [\w ]+: "\{.*|operator does not exist: [^[]* text\[\]'
)
_ADVICE_TO_CAST = "; write the value's type after its first placeholder, as in $1::timestamp"


class SqlChannelConnector(Connector[NativeSqlConnection]):
    """Opens connections for the ``db.sql`` calls of scenario scripts, and converts their errors to exceptions."""

    on_connect: Callable[[NativeSqlConnection], Awaitable[None]] | None = None
    may_have_dirty_session_state = False
    """Whether some pooled connections may have non-default session settings, because the user's setup code has run SQL
    on them."""
    hides_error_messages = False
    """Whether the scenario has sent a secret text or value, which a server's message might quote."""

    def __init__(self, dialect: Dialect, adapter: NativeEngineServerAdapter, clients: int) -> None:
        """Create the connector. ``clients`` is the total number of clients over all workers."""
        self._dialect, self._adapter, self._clients = dialect, adapter, clients
        self.server_label, self.connect_timeout_s, self.reconnect_tracker = (
            dialect.server_label,
            dialect.connect_timeout_s,
            dialect.reconnect_tracker,
        )
        self._numbers = itertools.count()
        self._free_numbers: list[int] = []
        """A heap of the numbers of closed connections. A connection's number selects its server, so reusing the numbers
        keeps the servers evenly loaded."""

    async def connect(self) -> NativeSqlConnection:
        login_socket, number = (
            LoginSocket(),
            heapq.heappop(self._free_numbers) if self._free_numbers else next(self._numbers),
        )
        try:
            login = await self._adapter.log_in_with_timeout(login_socket, 0, number)
            channel = NativeSqlConnection(
                login_socket.native_socket,
                login_socket.fd,
                self._adapter.server_label_of(login_socket),
                codec=self._adapter.codec_name,
                login=login,
                max_prepared=self.statement_cache_size(),
                max_bytes=MAX_RESULT_BYTES,
                errors=self,
            )
        except BaseException:
            login_socket.close()
            heapq.heappush(self._free_numbers, number)
            raise
        channel.before_closing = partial(self._on_channel_closing, login_socket, number)
        try:
            if self.on_connect is not None:
                await self.on_connect(channel)
        except BaseException:
            channel.close_gracefully()
            raise
        return channel

    def _on_channel_closing(self, login_socket: LoginSocket, number: int, channel: NativeSqlConnection) -> None:
        heapq.heappush(self._free_numbers, number)
        if channel.is_busy:
            login_socket.cancel_call(duplicate_socket(login_socket.fd))

    def statement_cache_size(self) -> int:
        """Return the size of each connection's prepared statement cache; 0 if statements are not prepared."""
        if not self._dialect.prepares_statements:
            return 0
        if (limit := self._dialect.max_prepared_statements) is None:
            return _MAX_PREPARED_STATEMENTS
        return max(1, min(_MAX_PREPARED_STATEMENTS, int(_PREPARED_STMT_QUOTA_FRACTION * limit) // self._clients))

    def warn_if_statement_cache_too_small(self, statements: int) -> None:
        """Warn before a run if each client has more statements than its cache holds."""
        if not 0 < (size := self.statement_cache_size()) < statements:
            return
        advice = "use fewer tables"
        if statements <= _MAX_PREPARED_STATEMENTS:
            needed = math.ceil(statements * self._clients / _PREPARED_STMT_QUOTA_FRACTION / 1000) * 1000
            advice = f"run SET GLOBAL max_prepared_stmt_count = {needed}"
        prefix = "mysql" if self._dialect.syntax.is_mysql else "pg"
        current_connection_log().cache_warning = make_problem(
            ProblemKind.STATEMENTS_NOT_KEPT,
            f"each client has {statements:,} statements and can keep {size:,} prepared, so preparing is part of the "
            f"latency; {advice}, or add -p {prefix}.prepare=never",
        )

    def abort(self, connection: NativeSqlConnection) -> None:
        connection.close_gracefully()

    def is_open(self, connection: NativeSqlConnection) -> bool:
        return connection.is_open

    def server_label_of(self, connection: NativeSqlConnection) -> str:
        return connection.server

    # -- called by the connections. A statement ``is_reversible`` if it cannot have committed anything. It has an
    # ``autocommit_effect`` if it was sent outside of a transaction.

    def on_server_error(
        self, server: str, code: str, text: str, is_reversible: bool, autocommit_effect: int | None, /
    ) -> StatementError | None:
        """Convert a server error to an exception with ``to_statement_error``, and trigger a reconnect if the error
        indicates a failover."""
        error = self.to_statement_error(code, text, autocommit_effect, is_reversible=is_reversible)
        if error is not None and self.reconnect_tracker.is_failover_error(error.result):
            self.reconnect_tracker.record_failover_error(server, error.result.detail)
        return error

    def to_statement_error(
        self, code: str, text: str, autocommit_effect: int | None, *, is_reversible: bool
    ) -> StatementError | None:
        """Build the exception for a server error. Return ``None`` if the server closes the connection after this
        error."""
        number, _, sqlstate = code.partition("/")
        result = self._dialect.error_result(int(number), sqlstate, text)
        if result is None:
            return None
        if self.hides_error_messages:
            result = result._replace(detail=f"{result.error} (the server's message may quote a secret, so see its log)")
        if conflict := _CONFLICT_NAME_BY_CODE.get(code) or _CONFLICT_NAME_BY_CODE.get(number):
            error = StatementError(Outcome.FAILED, conflict, result.detail)
            error.is_autocommit_conflict = autocommit_effect in (
                SqlStatementCategory.READS,
                SqlStatementCategory.WRITES,
            )
            return error
        is_failed_query = autocommit_effect == SqlStatementCategory.READS and sqlstate != _UNKNOWN_OUTCOME_SQLSTATE
        is_script_error = sqlstate.startswith(_INVALID_STATEMENT_SQLSTATES) or code.startswith(
            _MYSQL_INVALID_STATEMENT_CODES
        )
        outcome = Outcome.FAILED if is_reversible or is_script_error or is_failed_query else result.outcome
        advice = _ADVICE_TO_CAST if text.startswith(_TYPE_INFERENCE_ERRORS) else ""
        if _LIST_PARAMETER_ERROR_PATTERN.fullmatch(text):
            advice = f"; {UNEXPECTED_LIST_ERROR_HINT}"
        return StatementError(outcome, result.error, result.detail + advice, is_script_error=is_script_error)

    def mark_error_if_maybe_committed(
        self, error: StatementError, statement: bytes, was_in_transaction: bool, /
    ) -> StatementError:
        """Return the error of a failed statement, with the outcome ``UNKNOWN`` if some work may have been committed
        anyway.

        There are two such cases:

        - A procedure can commit before it fails, unless it was called inside a PostgreSQL transaction.
        - MySQL commits the open transaction before it runs DDL.
        """
        text, syntax = statement.decode(), self._dialect.syntax
        wrong_call = _BAD_PROCEDURE_CALL_PATTERN.search(error.result.detail)
        if wrong_call and re.search(rf"\b{wrong_call[1]}\b", text):  # the statement's own procedure has not begun
            return error
        if was_in_transaction:
            outcome = Outcome.UNKNOWN if syntax.is_mysql and not error.is_conflict else Outcome.FAILED
        else:
            outcome = Outcome.UNKNOWN if calls_procedure(text, syntax) else error.result.outcome
        return StatementError(outcome, error.result.error, error.result.detail, is_script_error=error.is_script_error)

    def on_statements_evicted(self, server: str, count: int, /) -> None:
        """Log that ``count`` prepared statements were evicted from a full cache."""
        advice = "use fewer distinct statements: fewer tables, and $1 and $2 in place of any values"
        if self._dialect.max_prepared_statements is not None:
            advice = f"raise its max_prepared_stmt_count if the clients together need more, or {advice}"
        current_connection_log().record_statement_evictions(server, count, advice)

    def make_connection_lost_error(self, error: str, detail: str, cannot_have_committed: bool, /) -> StatementError:
        """Build the exception for a statement whose connection was lost or closed."""
        outcome = Outcome.FAILED if cannot_have_committed else Outcome.UNKNOWN
        return StatementError(outcome, error, sanitize_for_output(detail), is_script_error=error == "result_too_large")

    def make_transaction_ended_error(self) -> StatementError:
        detail = "a statement has ended the transaction early; leave that to ycsbpy, and change no schema in it"
        return StatementError(Outcome.FAILED, "transaction_ended", detail, is_script_error=True)
