"""The session of a function that may change the schema. Its ``sql`` also takes a whole script."""
# ruff: noqa: SLF001  a script has a session of its own

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy._native.channels import Rows, SqlStatement
from ycsbpy.config.values import printable
from ycsbpy.drivers.servers.sql.own_statements import Effect, refuse_unsupported
from ycsbpy.drivers.servers.sql.scripts import Step, split_script
from ycsbpy.drivers.servers.sql.sessions import SqlSession
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

__all__ = ["ScriptSession"]

_SETTING = re.compile(r"set\b|select\s+(pg_catalog\.)?set_config\b", re.IGNORECASE)
_BEGIN_OR_COMMIT = re.compile(r"(begin|start\s+transaction|commit|end)\b", re.IGNORECASE)
_DEFINITION = re.compile(r"\s*(create|alter)\b(?!.*\bconcurrently\b)", re.IGNORECASE | re.DOTALL)
"""A statement that is done wholly or not at all. ``CONCURRENTLY`` can leave an index that does not work."""
_WITHOUT_NAME = re.compile(
    r"\s*(create\s+(unique\s+)?index\s+(concurrently\s+)?on\s"
    r"|alter\s.*\badd\s+(foreign\s+key|unique|(unique\s+)?(index|key)|check)\s*\()",
    re.IGNORECASE | re.DOTALL,
)
"""An index or a constraint that the server names, and so makes a second time without an error."""
_EXISTS = frozenset(
    """duplicate_table duplicate_object duplicate_column duplicate_function duplicate_schema table_exists_error
    dup_keyname dup_fieldname multiple_pri_key fk_dup_name mysql_1826 sp_already_exists trg_already_exists""".split()  # noqa: SIM905  shorter
)
_EXISTS_BY_TEXT = ("multiple primary keys", "Duplicate key on write or update")
"""For a second primary key on PostgreSQL, and a second foreign key of one name on MariaDB. Their errors are general."""


class ScriptSession(SqlSession):
    """A script gets a connection of its own, which is closed afterwards, and its settings with it."""

    _say_passed_over: Callable[[str], None] | None = None

    def pass_over_existing(self, say: Callable[[str], None]) -> None:
        self._say_passed_over = say

    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        syntax = self.sessions.dialect.syntax
        steps = split_script(text, syntax) if isinstance(text, str) else None
        if steps is None:
            answer = super().sql(text, values)
            return answer if self._say_passed_over is None else self._unless_existing(self, text, answer)
        if values:
            raise UsageError("db.sql: a script takes no values; send the statement with the marks by itself")
        if self._channel is not None and self._channel.is_in_transaction:
            raise UsageError("db.sql: a script has a connection of its own; write BEGIN and COMMIT into the script")
        for step in steps:
            refuse_unsupported(step.text, syntax)
        return self._run(_for_pooler(steps) if self.sessions.dialect.has_pooler else steps)

    async def _run(self, steps: Sequence[Step]) -> Rows:
        """Returns the rows of the last statement."""
        session, rows = SqlSession(self.sessions), Rows()
        try:
            for step in steps:
                rows = await self._send(session, step)
            if session._channel is not None and session._channel.is_in_transaction:
                raise UsageError("db.sql: the script has left a transaction open; end it with COMMIT")
        finally:
            if (channel := session._let_go()) is not None:
                self.sessions.pool.discard(channel, is_lost=False)
            session.release()
            self._has_committed |= session.has_committed
        return rows

    async def _unless_existing(self, session: SqlSession, text: str, answer: Awaitable[Rows]) -> Rows:
        """Await a statement. In a transaction, no error can be passed over, because it ends that on PostgreSQL."""
        try:
            rows = await answer
        except StatementError as error:
            result, channel = error.result, session._channel
            exists = result.error in _EXISTS or any(words in result.detail for words in _EXISTS_BY_TEXT)
            is_in_transaction = channel is not None and channel.is_in_transaction
            if self._say_passed_over is None or not exists or is_in_transaction or not _DEFINITION.match(text):
                raise
            self._say_passed_over(f"passed over a statement: {result.detail}")
            return Rows()
        if self._say_passed_over is not None and _WITHOUT_NAME.match(text):
            statement = printable(" ".join(text.split()), 200)
            self._say_passed_over(f"warning: has no name, so it is there twice if after_load ran before: {statement}")
        return rows

    async def _send(self, session: SqlSession, step: Step) -> Rows:
        """It is not prepared, and a ``$1`` in it belongs to a function."""
        statement = SqlStatement(
            text=step.text.encode(),
            id=0,
            effect=Effect.UNKNOWN,
            order=(),
            returns_changed=False,
            plain_value=self.sessions.dialect.syntax.plain_value,
            counts=self.sessions.statements.counts_of("a script"),
        )
        try:
            return await self._unless_existing(session, step.text, session.submit(statement, ()))
        except StatementError as error:
            detail = f"line {step.line} of the script: {error.result.detail}"
            outcome, name = error.result.outcome, error.result.error
            raise StatementError(outcome, name, detail, is_mistake=error.is_mistake) from None


def _for_pooler(steps: Sequence[Step]) -> Sequence[Step]:
    """A pooler keeps the server's connection, and may give each transaction another one. So a script with settings is
    one transaction, which takes them back at its end."""
    if not any(_SETTING.match(step.text) for step in steps):
        return steps
    ending = ("SET CONSTRAINTS ALL IMMEDIATE", "RESET ALL", "RESET SESSION AUTHORIZATION", "RESET ROLE", "COMMIT")
    work = [step for step in steps if not _BEGIN_OR_COMMIT.match(step.text)]
    return [Step("BEGIN", 1), *work, *(Step(text, steps[-1].line) for text in ending)]
