"""The session of a function that may change the schema. Its ``sql`` also takes a whole script."""
# ruff: noqa: SLF001  a script has a session of its own

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ycsbpy._native.channels import Rows, SqlStatement
from ycsbpy.drivers.servers.sql.own_statements import Effect, refuse_unsupported
from ycsbpy.drivers.servers.sql.scripts import Step, split_script
from ycsbpy.drivers.servers.sql.sessions import SqlSession
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

__all__ = ["ScriptSession"]

_SETTING = re.compile(r"set\b|select\s+(pg_catalog\.)?set_config\b", re.IGNORECASE)
_BEGIN_OR_COMMIT = re.compile(r"(begin|start\s+transaction|commit|end)\b", re.IGNORECASE)


class ScriptSession(SqlSession):
    """A script gets a connection of its own, which is closed afterwards, and its settings with it."""

    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        syntax = self.sessions.dialect.syntax
        steps = split_script(text, syntax) if isinstance(text, str) else None
        if steps is None:
            return super().sql(text, values)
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
            return await session.submit(statement, ())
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
