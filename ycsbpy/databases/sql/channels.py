"""Makes the engine's connections for users' own SQL, and says what their errors mean."""

from __future__ import annotations

import itertools
import re
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.channels import SqlChannel
from ycsbpy.config.masking import safe_text
from ycsbpy.databases.common.cancellations import duplicate_socket
from ycsbpy.databases.common.connections import Connector
from ycsbpy.databases.common.wire import Wire
from ycsbpy.databases.sql.statements.parsing import calls_procedure
from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.drivers.connection_log import connection_log
from ycsbpy.drivers.sessions import MOST_RESULT_BYTES, StatementError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.databases.common.native_path import ServerPath
    from ycsbpy.databases.sql.dialect import Dialect

__all__ = ["Channels"]

_MOST_PREPARED = 2000
"""For each connection. A text can need several, for values of different types and lists of different lengths."""
_OUR_SHARE = 0.9
"""Of a server's limit for all connections together."""

_CONFLICTS = {
    "0/40001": WRITE_CONFLICT,
    "0/40P01": "deadlock",
    "1213": "deadlock",
    **dict.fromkeys(("1020", "8002", "8022", "9007"), WRITE_CONFLICT),
}
"""By PostgreSQL's codes, and by the numbers of MySQL, MariaDB and TiDB."""
_MISTAKES = ("0A", "21", "22", "23", "2B", "3F", "42", "44", "45", "P0")
"""The SQLSTATEs of statements that are wrong, or that break a rule of the schema. They have changed nothing."""
_WRONG_ARGUMENTS = ("1210/", "1295/", "1364/", "1366/")
"""The same among MySQL's errors with the general SQLSTATE."""
_WRONG_CALL = re.compile(r"PROCEDURE \S*\.(\w+)(?: does not exist|; expected)")
_WRONG_INFERENCES = ("invalid input syntax for type interval", "could not determine data type of parameter")
_ADVICE_TO_CAST = "; write the value's type after its first placeholder, as in $1::timestamp"


class Channels(Connector[SqlChannel]):
    """``path`` logs in, as it does for the built-in workloads."""

    set_up: Callable[[SqlChannel], Awaitable[None]] | None = None
    may_have_settings = False
    """Whether a function outside of the clients, such as a schema, may have used some of the connections."""

    def __init__(self, dialect: Dialect, path: ServerPath, clients: int) -> None:
        """``clients`` are those of all workers."""
        self._dialect, self._path, self._clients = dialect, path, clients
        self.place, self.seconds, self.renewals = dialect.place, dialect.seconds, dialect.renewals
        self._numbers = itertools.count()

    async def connect(self) -> SqlChannel:
        wire = Wire()
        try:
            login = await self._path.logged_in(wire, 0, next(self._numbers))
            channel = SqlChannel(
                wire.native,
                wire.fd,
                self._path.server_of(wire),
                codec=self._path.codec,
                login=login,
                most_prepared=self.most_prepared(),
                most_bytes=MOST_RESULT_BYTES,
                errors=self,
            )
        except BaseException:
            wire.close()
            raise
        channel.before_closing = partial(_cancel_statement, wire)
        try:
            if self.set_up is not None:
                await self.set_up(channel)
        except BaseException:
            channel.leave()
            raise
        return channel

    def most_prepared(self) -> int:
        """The size of each connection's prepared statement cache."""
        if not self._dialect.names_statements:
            return 0
        limit = self._dialect.prepared_limit
        return _MOST_PREPARED if limit is None else min(_MOST_PREPARED, int(_OUR_SHARE * limit) // self._clients)

    def abort(self, connection: SqlChannel) -> None:
        connection.leave()

    def is_open(self, connection: SqlChannel) -> bool:
        return connection.is_open

    def place_of(self, connection: SqlChannel) -> str:
        return connection.server

    # -- called by the connections. A statement ``is_reversible`` if it cannot have committed anything.

    def refused(self, server: str, code: str, text: str, is_reversible: bool, /) -> StatementError | None:
        """Like ``error_of``. If the error shows a failover, the connections to this server are renewed."""
        error = self.error_of(code, text, is_reversible=is_reversible)
        if error is not None and self.renewals.is_sign(error.result):
            self.renewals.note_sign(server, error.result.detail)
        return error

    def error_of(self, code: str, text: str, *, is_reversible: bool) -> StatementError | None:
        """The exception for an error of the server; ``None`` if the server ends the connection after it."""
        number, _, sqlstate = code.partition("/")
        result = self._dialect.error_result(int(number), sqlstate, text)
        if result is None:
            return None
        if conflict := _CONFLICTS.get(code) or _CONFLICTS.get(number):
            return StatementError(Outcome.FAILED, conflict, result.detail)
        is_mistake = sqlstate.startswith(_MISTAKES) or code.startswith(_WRONG_ARGUMENTS)
        outcome = Outcome.FAILED if is_reversible or is_mistake else result.outcome
        advice = _ADVICE_TO_CAST if text.startswith(_WRONG_INFERENCES) else ""
        return StatementError(outcome, result.error, result.detail + advice, is_mistake=is_mistake)

    def refused_midway(self, error: StatementError, statement: bytes, was_in_transaction: bool, /) -> StatementError:
        """The exception for a statement with an unknown effect that has failed after it began. A procedure may have
        committed a part, except in a transaction of PostgreSQL. MySQL also commits before it changes a schema."""
        text, syntax = statement.decode(), self._dialect.syntax
        wrong_call = _WRONG_CALL.search(error.result.detail)
        if wrong_call and re.search(rf"\b{wrong_call[1]}\b", text):  # the statement's own procedure has not begun
            return error
        if was_in_transaction:
            outcome = Outcome.UNKNOWN if syntax.is_mysql and not error.is_conflict else Outcome.FAILED
        else:
            outcome = Outcome.UNKNOWN if calls_procedure(text, syntax) else error.result.outcome
        return StatementError(outcome, error.result.error, error.result.detail, is_mistake=error.is_mistake)

    def displaced(self, server: str, count: int, /) -> None:
        """That many prepared statements had to make room for others."""
        advice = "use fewer distinct statements: fewer tables, and $1 and $2 in place of any values"
        if self._dialect.prepared_limit is not None:
            advice = f"raise its max_prepared_stmt_count if the clients together need more, or {advice}"
        connection_log().displaced(server, count, advice)

    def lost(self, error: str, detail: str, is_reversible: bool, /) -> StatementError:
        outcome = Outcome.FAILED if is_reversible else Outcome.UNKNOWN
        return StatementError(outcome, error, safe_text(detail), is_mistake=error == "result_too_large")

    def outside_of_transaction(self) -> StatementError:
        detail = "a statement has ended the transaction early; leave that to ycsbpy, and change no schema in it"
        return StatementError(Outcome.FAILED, "transaction_ended", detail, is_mistake=True)


def _cancel_statement(wire: Wire, closing: SqlChannel) -> None:
    if closing.is_busy:
        wire.cancel_call(duplicate_socket(wire.fd))
