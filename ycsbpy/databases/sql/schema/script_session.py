"""The SQL session for a benchmark's setup and cleanup code. It accepts multi-statement scripts, and rejects statements
that could destroy the user's data."""
# ruff: noqa: SLF001  a script has a session of its own

import asyncio
import re
from typing import TYPE_CHECKING, Any, cast

from ycsbpy._native.channels import Rows, SqlStatement
from ycsbpy.config.values import printable
from ycsbpy.databases.sql.schema.actions import SqlEffectKind
from ycsbpy.databases.sql.sessions import SqlSession, SqlTransaction
from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory, reject_unsupported_sql
from ycsbpy.databases.sql.statements.scripts import ScriptStatement, split_script
from ycsbpy.databases.sql.statements.session_changes import (
    SHARED_SESSION_MESSAGE,
    modifies_session_state,
    outlasts_transaction,
)
from ycsbpy.drivers.scenario_tables import ACTIVE_DESTRUCTIVE_SQL_GUARD
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.databases.sql.schema.script_analyzer import AnalyzedStatement
    from ycsbpy.databases.sql.schema.script_guard import DestructiveSqlGuard
    from ycsbpy.databases.sql.statements.parsing import Syntax

_SET_STATEMENT_PATTERN = re.compile(r"set\b|(select|with)\b.*\bset_config\b", re.IGNORECASE | re.DOTALL)
_BEGIN_OR_COMMIT_PATTERN = re.compile(r"(begin|start\s+transaction|commit|end)\b", re.IGNORECASE)
_ATOMIC_DDL_PATTERN = re.compile(r"\s*(create|alter)\b(?!.*\bconcurrently\b)", re.IGNORECASE | re.DOTALL)
"""Matches atomic DDL statements. ``CONCURRENTLY`` is excluded, because it can leave an invalid index."""
_UNNAMED_INDEX_PATTERN = re.compile(
    r"\s*(create\s+(unique\s+)?index\s+(concurrently\s+)?on\s"
    r"|alter\s.*\badd\s+(foreign\s+key|unique|(unique\s+)?(index|key)|check)\s*\()",
    re.IGNORECASE | re.DOTALL,
)
"""Matches DDL for an unnamed index or constraint. Repeating it silently creates a duplicate."""
_ALREADY_EXISTS_ERRORS = frozenset(
    """duplicate_table duplicate_object duplicate_column duplicate_function duplicate_schema table_exists_error
    dup_keyname dup_fieldname multiple_pri_key fk_dup_name mysql_1826 sp_already_exists trg_already_exists""".split()  # noqa: SIM905  shorter
)
_ALREADY_EXISTS_MESSAGES = ("multiple primary keys", "Duplicate key on write or update")
"""The "already exists" messages that have only a generic error code: a second primary key on PostgreSQL, and a
duplicate foreign key name on MariaDB."""
_INDEX_BUILD_RUNNING_MESSAGE = "a background job is trying to add the same index"
_INDEX_BUILD_POLL_S = 2.0


class _SqlValidatingTransaction(SqlTransaction):
    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        return _validate_and_send_statement(self, text, values)


class ScriptSession(SqlSession):
    """A session that can run SQL scripts. Each script gets its own connection, which is then closed to discard its
    settings."""

    _transaction_class = _SqlValidatingTransaction

    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        syntax = self.session_factory.dialect.syntax
        statements = split_script(text, syntax) if isinstance(text, str) else None
        if statements is None:
            return _validate_and_send_statement(self, text, values)
        if values:
            raise UsageError(
                "db.sql: a script takes no parameters; send the statement with the placeholders separately"
            )
        if self._channel is not None and self._channel.is_in_transaction:
            raise UsageError("db.sql: a script has a connection of its own; write BEGIN and COMMIT into the script")
        for step in statements:
            reject_unsupported_sql(step.text, syntax)
            if self.session_factory.dialect.shares_sessions and _outlasts_script(step.text, syntax):
                raise NotSupportedError(f"line {step.line} of the script: {SHARED_SESSION_MESSAGE}")
        if statements and all(modifies_session_state(step.text, syntax) for step in statements):
            # They are meant for other statements.
            self.session_factory.first_session_change = self.session_factory.first_session_change or statements[0].text
        return self._run_script(statements, _current_destructive_sql_guard())

    async def _run_script(self, statements: Sequence[ScriptStatement], guard: DestructiveSqlGuard) -> Rows:
        """Validate and run a script, and return the rows of its last statement."""
        session, rows = SqlSession(self.session_factory), Rows()
        try:
            async with guard.send_locks[self.session_factory]:
                for statement in await guard.validate(self._wrap_in_transaction_if_pooled(statements), is_script=True):
                    rows = await self._send_script_statement(session, statement, guard)
            if session._channel is not None and session._channel.is_in_transaction:
                raise UsageError("db.sql: the script has left a transaction open; end it with COMMIT")
        finally:
            if (channel := session._detach_connection()) is not None:
                self.session_factory.pool.discard(channel, is_lost=False)
            session.release()
            self._has_committed |= session.has_committed
        return rows

    async def _send_script_statement(
        self, session: SqlSession, statement: AnalyzedStatement, guard: DestructiveSqlGuard
    ) -> Rows:
        """Send one script statement as plain text. A ``$1`` in it belongs to a function body, and is not a
        parameter."""
        plain = SqlStatement(
            text=statement.source.text.encode(),
            id=0,
            effect=SqlStatementCategory.UNKNOWN,
            parameter_order=(),
            returns_modified_rows=False,
            plain_value=self.session_factory.dialect.syntax.encode_parameter,
            counts=self.session_factory.statement_counters.counter_for_statement("a script"),
        )
        try:
            return await _send_and_record_outcome(
                session, statement, lambda: session.submit(plain, ()), guard, is_script=True
            )
        except StatementError as error:
            detail = f"line {statement.source.line} of the script: {error.result.detail}"
            outcome, name = error.result.outcome, error.result.error
            raise StatementError(outcome, name, detail, is_script_error=error.is_script_error) from None

    def _wrap_in_transaction_if_pooled(self, statements: Sequence[ScriptStatement]) -> Sequence[ScriptStatement]:
        """Wrap a script in one transaction if a pooler such as PgBouncer would lose its ``SET`` statements.

        A pooler may switch server connections between transactions, so settings last only within one transaction.
        ``RESET`` statements are added before the ``COMMIT``, so that the settings do not leak to the pooler's other
        clients.
        """
        if not self.session_factory.dialect.has_pooler or not any(
            _SET_STATEMENT_PATTERN.match(step.text) for step in statements
        ):
            return statements
        ending = ("SET CONSTRAINTS ALL IMMEDIATE", "RESET ALL", "RESET SESSION AUTHORIZATION", "RESET ROLE", "COMMIT")
        work = [step for step in statements if not _BEGIN_OR_COMMIT_PATTERN.match(step.text)]
        return [ScriptStatement("BEGIN", 1), *work, *(ScriptStatement(text, statements[-1].line) for text in ending)]


def _outlasts_script(text: str, syntax: Syntax) -> bool:
    """Return whether a statement changes more of its session than the settings, which are reset after the script."""
    is_setting = _SET_STATEMENT_PATTERN.match(text) or text.lower().startswith("reset")
    return not is_setting and outlasts_transaction(text, syntax)


def _current_destructive_sql_guard() -> DestructiveSqlGuard:
    guard = ACTIVE_DESTRUCTIVE_SQL_GUARD.get()
    assert guard is not None, "a function that may change the schema runs only under a guard"
    return cast("DestructiveSqlGuard", guard)


def _is_idempotent(statement: AnalyzedStatement) -> bool:
    """Return whether an SQL statement is safe to run twice. A SELECT that calls a function is unsafe, because the
    function may write."""
    text = statement.source.text
    if statement.first_keyword in ("select", "set"):
        return "(" not in text.lower().replace("version()", "")
    if _ATOMIC_DDL_PATTERN.match(text):
        return not _UNNAMED_INDEX_PATTERN.match(text) and all(
            action.action_kind is not SqlEffectKind.ALTERS for action in statement.actions
        )
    return statement.first_keyword in ("analyze", "vacuum")


async def _validate_and_send_statement(session: SqlSession, text: str, values: Sequence[object]) -> Rows:

    def send() -> Any:
        return SqlSession.sql(session, text, values)

    if not isinstance(text, str):
        return cast("Rows", await send())  # raises the TypeError
    guard = _current_destructive_sql_guard()
    async with guard.send_locks[session.session_factory]:
        statements = await guard.validate([ScriptStatement(text, 1)], is_script=False)
        return (
            await _send_and_record_outcome(session, statements[0], send, guard, is_script=False)
            if statements
            else Rows()
        )


async def _retry_while_index_is_building(send: Callable[[], Awaitable[Rows]], timeout_s: float) -> Rows:
    """Send a statement that creates an index, and retry while TiDB reports that the same index is already being built.

    Such a build can be left over from an interrupted load. It may still fail, so the statement cannot simply be
    skipped.
    """
    for _ in range(round(timeout_s / _INDEX_BUILD_POLL_S)):
        try:
            return await send()
        except StatementError as error:
            if _INDEX_BUILD_RUNNING_MESSAGE not in error.result.detail:
                raise
        await asyncio.sleep(_INDEX_BUILD_POLL_S)
    raise UsageError("TiDB has not finished an earlier job for this index; see ADMIN SHOW DDL JOBS")


async def _send_and_record_outcome(
    session: SqlSession,
    statement: AnalyzedStatement,
    send: Callable[[], Awaitable[Rows]],
    guard: DestructiveSqlGuard,
    *,
    is_script: bool,
) -> Rows:
    """Send an SQL statement, and record its success or failure in ``guard``.

    When an interrupted data load is resumed, its DDL runs a second time. The resulting "already exists" errors are
    ignored. Inside a transaction they are still raised, because PostgreSQL has already aborted the transaction.
    """
    text, notify = statement.source.text, guard.permissions.show_message
    may_be_repeated = guard.may_have_run_in_interrupted_load(statement)
    await guard.record_statement_before_sending(statement)
    guard.are_statements_retryable &= _is_idempotent(statement)
    try:
        rows = await (
            _retry_while_index_is_building(send, session.session_factory.call_timeout_s) if may_be_repeated else send()
        )
    except StatementError as error:
        result, channel = error.result, session._channel
        exists = result.error in _ALREADY_EXISTS_ERRORS or any(
            words in result.detail for words in _ALREADY_EXISTS_MESSAGES
        )
        is_certain = exists or error.is_script_error or (result.outcome is Outcome.FAILED and channel is not None)
        guard.record_failure(statement, is_certain=is_certain, is_script=is_script)
        is_in_transaction = channel is not None and channel.is_in_transaction
        may_pass = exists and may_be_repeated and not is_in_transaction and _ATOMIC_DDL_PATTERN.match(text)
        if not may_pass or not await guard.was_created_by_interrupted_load(statement):
            raise
        notify(f"skipped a statement: {result.detail}")
        return Rows()
    except BaseException:
        guard.record_failure(statement, is_certain=False, is_script=is_script)
        raise
    guard.record_success(statement)
    if may_be_repeated and _UNNAMED_INDEX_PATTERN.match(text):
        shown = printable(" ".join(text.split()), 200)
        notify(WarningLine(f"has no name, so it is there twice if after_load ran before: {shown}"))
    return rows
