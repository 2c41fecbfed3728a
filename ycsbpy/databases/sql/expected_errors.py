"""SQL transactions that can continue after an error that the user has declared as expected, such as a duplicate key.

PostgreSQL aborts a transaction at its first error, so each statement gets a savepoint. Savepoints are never released:
that would cost another round trip, and would release the user's savepoints too.

MySQL usually rolls back only the statement, but sometimes the whole transaction, and the error does not show which. So
the transaction's state is queried before the next statement.
"""

import asyncio
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.sql.sessions import SqlSession, SqlTransaction
from ycsbpy.databases.sql.statements.parsing import POSTGRES_SYNTAX, SqlStatementCategory
from ycsbpy.drivers.access import aborted_transaction_error, unsupported_call_error
from ycsbpy.drivers.sessions import StatementError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


class ErrorTolerantTransaction(SqlTransaction):
    """A transaction that can continue after errors for which ``is_expected`` is true. Statements are sent one at a
    time."""

    def __init__(self, outer: SqlSession, isolation: str, is_expected: Callable[[StatementError], object]) -> None:
        super().__init__(outer, isolation)
        self._is_expected = is_expected
        self._needs_savepoints = self.session_factory.dialect.syntax is POSTGRES_SYNTAX
        self._send_lock = asyncio.Lock()
        self._must_recover = False
        self._last_expected_error: StatementError | None = None

    def sql(self, text: str, values: Sequence[object] = ()) -> Any:
        if self._last_expected_error is not None and self._last_expected_error.ends_transaction:
            raise aborted_transaction_error(self._last_expected_error)
        self._ensure_transaction_begun()
        if text not in self.session_factory.known:  # now, while the user's line is on the stack
            self.session_factory.parse_and_cache_statement(text)
        return self._send_statement_under_lock(text, values)

    async def _send_statement_under_lock(self, text: str, values: Sequence[object]) -> Any:
        can_be_undone = (
            not self._needs_savepoints
            or self.session_factory.effect_of(text) is not SqlStatementCategory.CONTROLS_TRANSACTION
        )
        async with self._send_lock:
            await self._recover_from_expected_error()
            if self.has_ended:
                raise unsupported_call_error("ended")
            if self._needs_savepoints and can_be_undone:
                # Nobody waits for it; if it fails, so does the statement.
                self._send_transaction_control("SAVEPOINT ycsbpy")
            try:
                return await super().sql(text, values)
            except StatementError as error:
                if self._is_expected(error):
                    error.ends_transaction = error.is_conflict or not can_be_undone
                    self._last_expected_error, self._must_recover = error, not error.ends_transaction
                raise

    async def _recover_from_expected_error(self) -> None:
        """Make the transaction usable again after a tolerated error, such as a duplicate key. On PostgreSQL, roll back
        to the savepoint.

        Recovery is deferred until the next statement or the commit, because a rollback does not need it.
        """
        if self._must_recover and not self.has_ended:
            assert self.txn_error_state is not None
            self._must_recover, self.txn_error_state.failure = False, None
            await self._send_transaction_control(
                "ROLLBACK TO SAVEPOINT ycsbpy" if self._needs_savepoints else "SELECT 1"
            )

    async def commit(self) -> None:
        await self._recover_from_expected_error()
        await super().commit()

    async def rollback(self) -> None:
        """Roll back the transaction.

        After an error in ``asyncio.gather``, another statement may still be running. Wait for it first, because a busy
        connection could only be rolled back by closing it.
        """
        self.has_ended = True
        try:
            if self._last_expected_error is not None:
                async with self._send_lock:
                    pass
        finally:
            await super().rollback()
