"""The ``Db`` object, through which a user's scenario script calls the database. It tracks the outcome of each call.

The performance-critical methods are in Cython (``ext/bindings/db.pxi``).
"""

from __future__ import annotations

import asyncio
import random
import time
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import DbHandleBase
from ycsbpy.drivers.access import ISOLATION_LEVELS, MAX_BACKOFFS_MS, AccessError, aborted_transaction_error
from ycsbpy.drivers.call_sites import MAX_CALL_SITE_SAMPLES, record_call_site
from ycsbpy.drivers.named_text import TransactionTexts, make_named_text
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome, Result
from ycsbpy.scenario.client_count import CLIENT_NUMBER
from ycsbpy.scenario.expected import (
    NOTHING_TO_ROLL_BACK_MESSAGE,
    ROLLBACK_COUNTER_NAME,
    Rollback,
    flatten_exceptions,
    match_expected_error,
)
from ycsbpy.scenario.missing_awaits import MissingAwaitError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine

    from ycsbpy._native.channels import Rows
    from ycsbpy.drivers.access import Pair


_SCAN_PAGE_SIZE = 1024
_MAX_EVENT_COUNTERS = 100
_MAX_EVENT_NAME_LENGTH = 60
_MAX_USER_COUNTER_INCREMENT = 10**12


@dataclass(frozen=True, slots=True)
class TableHandle:
    """A database client, together with the transaction settings for a scenario script.

    - ``backend``: a key-value client that all clients share, or a factory for per-client sessions.
    - ``has_session_per_client``: whether ``backend`` is a session factory.
    - ``max_retries``, ``timeout_s``: the limits on retrying a transaction.
    """

    backend: Any
    is_raw_kv_mode: bool
    has_transactions: bool
    pessimistic: bool
    max_retries: int
    timeout_s: float
    has_session_per_client: bool = False
    database: str = ""
    is_dry_run: bool = False
    expected_errors: frozenset[str] = frozenset()
    """The names of the database errors that do not count as failures, as declared with
    ``@scenario.operation(expect=[…])``."""

    def transaction_options(self, requested: bool | str | TransactionTexts) -> dict[str, object]:
        """Return the keyword arguments for beginning a transaction. ``requested`` is ``True``, ``"optimistic"``,
        ``"pessimistic"`` or an isolation level."""
        pessimistic = self.pessimistic if requested is True else requested == "pessimistic"
        if self.has_session_per_client:
            isolation = "" if requested is True else requested
            self.backend.check_isolation_supported(isolation)
            mode: dict[str, object] = {"pessimistic": pessimistic, "isolation": isolation}
            if self.backend.txn_survives_expected_errors and self.expected_errors - {ROLLBACK_COUNTER_NAME}:
                mode["is_expected"] = partial(match_expected_error, expected=self.expected_errors)
            return mode
        if requested in ISOLATION_LEVELS and not self.is_dry_run:
            raise NotSupportedError(
                f'{self.database} has no isolation level "{requested}"; write transaction="optimistic" or "pessimistic"'
            )
        return {"pessimistic": pessimistic}


class Db(DbHandleBase):
    """The ``db`` object, through which a scenario's functions reach the database.

    Await each call, or use ``asyncio.gather`` to make several concurrently.

    In the key-value API, keys and values are ``bytes``, all keys are confined to the scenario's table, and a missing
    key is not an error. ``sql`` and ``command`` can reach any table or key that they name.

    A failed call raises an exception. The operation then counts as failed even if you catch the exception, unless
    ``expect=`` names the error.
    """

    __slots__ = ()
    _table: TableHandle
    _unhandled_db_error: AccessError | None
    """The first database error in the current operation, if any.

    Errors that the operation declares with ``expect=`` are ignored, unless they abort its transaction.
    """

    @property
    def client(self) -> int:
        """The index of the client that runs this operation, from 0 to ``threadcount - 1``. It is unique across all
        processes and machines. In setup and verification code, it is 0."""
        return CLIENT_NUMBER.get()

    def scan(
        self,
        start: bytes = b"",
        end: bytes = b"",
        *,
        prefix: bytes = b"",
        limit: int | None = None,
        reverse: bool = False,
        keys_only: bool = False,
    ) -> Coroutine[Any, Any, list[Pair]]:
        """Read up to ``limit`` key-value pairs in key order, with ``start <= key < end`` and the given ``prefix``.
        ``reverse`` starts at the last key. With ``keys_only``, the values are empty. Scans take no locks."""
        start, end = _narrow_to_prefix(start, end, prefix)
        if limit is None:
            return self._wrap_with_error_tracking(
                _as_list(self.iterate(start, end, reverse=reverse, keys_only=keys_only)), 0
            )
        if limit < 0:
            raise ValueError(f"limit must be 0 or more, not {limit}")
        if not limit or (end and start >= end):
            return self._wrap_with_error_tracking(asyncio.sleep(0, []), 0)
        return self._wrap_scan_with_metrics(self._session.scan(start, end, limit, reverse=reverse, keys_only=keys_only))

    async def iterate(
        self,
        start: bytes = b"",
        end: bytes = b"",
        *,
        prefix: bytes = b"",
        reverse: bool = False,
        keys_only: bool = False,
    ) -> AsyncIterator[Pair]:
        """Iterate over a key range with ``async for``. The arguments are those of ``scan``, and the range can have any
        size, because 1,024 pairs are read at a time."""
        while True:
            page = await self.scan(
                start, end, prefix=prefix, limit=_SCAN_PAGE_SIZE, reverse=reverse, keys_only=keys_only
            )
            for pair in page:
                yield pair
            if len(page) < _SCAN_PAGE_SIZE or not (last := page[-1][0]):
                return
            start, end = (start, last) if reverse else (last + b"\0", end)

    def sql_as(
        self, name: str, text: str, /, *values: object, prepare: bool = False, secret: bool = False
    ) -> Coroutine[Any, Any, Rows]:
        """Execute the SQL ``text``, and list it in results under ``name``, such as ``SELECT … WHERE id = :id``.

        The text is sent exactly as it is, so it may differ in each call. All texts of a name must be the same kind of
        statement. With ``prepare``, the text is prepared and takes ``values``, as with ``sql``. With ``secret``,
        neither a dry run nor an error shows the text, the values, or a server's message, which might quote them.
        """
        statement: Any = make_named_text(name, text, values, prepare=prepare, secret=secret)
        return self.sql(statement, *values)  # the sessions take it in place of a text

    def transaction[ResultT](
        self,
        work: Callable[..., Awaitable[ResultT]],
        /,
        *arguments: object,
        pessimistic: bool | None = None,
        isolation: str = "",
    ) -> Coroutine[Any, Any, ResultT]:
        """Run ``work(db, *arguments)`` in a new transaction, commit, and return its result. ``work`` receives the
        transaction's ``db``, and is retried after a conflict. Use this for an operation that has several transactions.
        On an SQL server, ``isolation`` sets the isolation level, such as ``"serializable"``."""
        table = self._table
        if hasattr(self._session, "end_record"):  # a load's batch is already one transaction
            return self._wrap_with_error_tracking(_run_body_without_transaction(work(self, *arguments)), 0)
        if self._non_txn_db is not None:
            raise UsageError("transactions cannot be nested")
        if isolation and isolation not in ISOLATION_LEVELS:
            raise UsageError(f"isolation must be one of {', '.join(ISOLATION_LEVELS)}, not {isolation!r:.40}")
        if not table.is_raw_kv_mode:
            kind = "pessimistic" if pessimistic else "optimistic"
            mode = table.transaction_options(isolation or pessimistic is None or kind)
            return self._wrap_with_error_tracking(self._run_transaction(work, arguments, mode), 1)
        if not table.has_transactions:
            raise UsageError("db.transaction needs transactional data; write Scenario(…, transactions=True)")
        return self._wrap_with_error_tracking(_run_body_without_transaction(work(self, *arguments)), 0)

    def count(self, event: str, amount: int = 1) -> None:
        """Add ``amount`` to a custom counter, as in ``db.count("out of stock")``. Do not await this call.

        The report lists the counters by operation type. Each operation type can have up to 100 counters. A retried
        transaction is counted only once.
        """
        known = self._db_call_counters.custom_event_counts if self._db_call_counters else {}
        pending = self._txn_event_counts or {}
        if not isinstance(event, str) or not (event in known or event in pending):
            _validate_user_defined_counter(event, len(known.keys() | pending.keys()))
        if not isinstance(amount, int) or not 0 <= amount <= _MAX_USER_COUNTER_INCREMENT:
            raise UsageError(f"db.count: the amount must be a whole number from 0 to 10^12, not {amount!r:.40}")
        if self._non_txn_db is None:
            known[event] = known.get(event, 0) + amount
        else:
            pending[event] = pending.get(event, 0) + amount
            self._txn_event_counts = pending

    # -- called by the native part

    def _save_caller_location(self, locations: set[str], calls_so_far: int) -> bool:
        """Add the file and line of the current database call to ``locations``, for the report.

        Only the first ``MAX_CALL_SITE_SAMPLES`` calls are sampled. ``calls_so_far`` is the number of calls so far, and
        the result is whether to keep sampling.
        """
        record_call_site(locations)
        return calls_so_far < MAX_CALL_SITE_SAMPLES

    def _sql_unsupported_error(self) -> NotSupportedError:
        return NotSupportedError(f"{self._table.database} has no SQL; db.sql needs PostgreSQL or MySQL")

    def _commands_unsupported_error(self) -> NotSupportedError:
        return NotSupportedError(f"{self._table.database} has no commands; db.command needs Redis or MongoDB")

    def _raise_if_transaction_aborted(self) -> None:
        if self._unhandled_db_error is not None and _script_tolerates_error(self, self._unhandled_db_error):
            raise aborted_transaction_error(self._unhandled_db_error)

    def _record_failure(self, error: BaseException, writes: int) -> None:
        if isinstance(error, asyncio.CancelledError):
            error = AccessError(Outcome.FAILED, "cancelled", "the scenario gave up a call")
            if self._table.has_session_per_client:
                self._session.abandon_call()
        elif isinstance(error, Rollback) or (isinstance(error, AccessError) and error.result.outcome is Outcome.FAILED):
            self._writes_possibly_applied -= writes
        if not isinstance(error, AccessError):
            return
        if not _script_tolerates_error(self, error):
            self._unhandled_db_error = _get_error_that_fails_operation(self) or error
            return
        _count_expected_error(self, error)
        if self._non_txn_db is not None and error.ends_transaction:
            self._unhandled_db_error = self._unhandled_db_error or error

    def _raise_unhandled_errors(self) -> None:
        raise_unhandled_errors(self)

    async def _roll_back_and_back_off(self, error: BaseException, conflicts: int, elapsed_s: float) -> None:
        """Roll back after an exception, then back off before a retry. Raises the error if there will be no retry."""
        if (
            self._table.has_session_per_client
            and hasattr(self._session, "roll_back_and_explain_failure")
            and _is_intended_rollback(self, error)
        ):
            await _roll_back_fully_or_raise(self, error)
        elif isinstance(error, Exception | asyncio.CancelledError | SystemExit):
            await self._session.rollback()
        if not isinstance(error, Exception):
            raise error
        for leaf in flatten_exceptions(error):
            if isinstance(leaf, Rollback):
                leaf._was_rolled_back = True
        if exception_counts_as_success(self, error):
            for leaf in flatten_exceptions(error):
                _count_expected_error(self, leaf)
            raise error
        # The function may have wrapped it, as a TaskGroup does.
        failure = _get_error_that_fails_operation(self) or error
        if not isinstance(failure, AccessError):
            raise error
        if not await _back_off(self._table, failure, conflicts, elapsed_s):
            raise failure from None

    async def _retry_statement(self, error: AccessError, text: str, values: tuple[object, ...]) -> object:
        """Retry an autocommit statement after a conflict. This is safe, because the failed attempt changed nothing."""
        assert self._db_call_counters is not None
        began_s, conflicts = time.monotonic(), 0
        while True:
            failed_ns, seconds = time.monotonic_ns(), time.monotonic() - began_s
            if _script_tolerates_error(self, error) or not await _back_off(self._table, error, conflicts, seconds):
                raise error
            self._db_call_counters.count_retried_statement(time.monotonic_ns() - failed_ns)
            try:
                return await self._session.sql(text, values)
            except AccessError as next_error:
                error, conflicts = next_error, conflicts + 1


async def _back_off(table: TableHandle, error: AccessError, conflicts: int, elapsed_s: float) -> bool:
    """Return whether to retry a failed transaction. If so, first sleep for a random backoff.

    Only conflicts are retried, and only within ``table.max_retries`` and ``table.timeout_s``. ``conflicts`` is the
    number of retries so far.
    """
    if not error.is_conflict or conflicts == table.max_retries or elapsed_s > table.timeout_s:
        return False
    max_ms = MAX_BACKOFFS_MS[min(conflicts, len(MAX_BACKOFFS_MS) - 1)]
    await asyncio.sleep(random.uniform(0, max_ms) / 1000)  # noqa: S311  no secret
    return True


# ruff: noqa: SLF001  the functions below are no methods, so that users see only the calls


def raise_unhandled_errors(db: Db) -> None:
    """Raise an error if a scenario's function swallowed a failed database call or did not await a call."""
    if db._unhandled_db_error is not None:
        raise _get_error_that_fails_operation(db) or aborted_transaction_error(db._unhandled_db_error)
    if db._pending_calls:
        dropped = (db._non_txn_db or db)._pending_script_error
        line = dropped.line if isinstance(dropped, MissingAwaitError) else None
        raise MissingAwaitError("a call of db has no await", line, is_db_call=True)
    if db._pending_script_error is not None:
        raise db._pending_script_error


def exception_counts_as_success(db: Db, error: BaseException) -> bool:
    """Whether an exception is an expected outcome, so that the operation still counts as successful."""
    if _get_error_that_fails_operation(db) or (db._non_txn_db or db)._pending_script_error is not None:
        return False
    return all(_script_tolerates_error(db, leaf) for leaf in flatten_exceptions(error))


def _is_intended_rollback(db: Db, error: BaseException) -> bool:
    """Whether an exception is a deliberate ``Rollback``, or a database error that the user's script has declared
    harmless."""
    return all(isinstance(leaf, Rollback) or _script_tolerates_error(db, leaf) for leaf in flatten_exceptions(error))


async def _roll_back_fully_or_raise(db: Db, error: BaseException) -> None:
    """Roll back an SQL transaction, and raise ``UsageError`` if the server could not undo all changes. The operation
    then fails even if the scenario's code catches the exception."""
    if reason := await db._session.roll_back_and_explain_failure():
        failure = UsageError(f"the transaction was not rolled back: {reason}").with_traceback(error.__traceback__)
        (db._non_txn_db or db)._pending_script_error = failure
        raise failure


def _script_tolerates_error(db: Db, error: BaseException) -> bool:
    return bool(match_expected_error(error, db._table.expected_errors))


def _get_error_that_fails_operation(db: Db) -> AccessError | None:
    return (
        None
        if db._unhandled_db_error is None or _script_tolerates_error(db, db._unhandled_db_error)
        else db._unhandled_db_error
    )


def _count_expected_error(db: Db, error: BaseException) -> None:
    """Increment the counter for a deliberate rollback, or for a database error that the script has declared harmless
    with ``expect=``. An error counts once, even as it propagates through enclosing calls."""
    if isinstance(error, AccessError):
        if error.is_already_counted_in_stats:
            return
        error.is_already_counted_in_stats = True
    assert db._db_call_counters is not None
    if db._non_txn_db is None:
        counts = db._db_call_counters.expected_error_counts
    else:
        counts = db._txn_tolerated_error_counts = db._txn_tolerated_error_counts or {}
    name = match_expected_error(error, db._table.expected_errors)
    counts[name] = counts.get(name, 0) + 1


async def _run_body_without_transaction[ResultT](work: Awaitable[ResultT]) -> ResultT:
    """Run the body of a user's transaction without sending ``BEGIN`` or ``COMMIT``.

    This is used if transactions are turned off, or if ycsbpy has already begun one to load data. The body's writes
    cannot be undone separately, so requesting a rollback raises ``UsageError``.
    """
    try:
        return await work
    except Rollback:
        raise UsageError(NOTHING_TO_ROLL_BACK_MESSAGE) from None


def db_error_as_operation_result(db: Db, error: AccessError | None = None) -> Result | None:
    """Convert an operation's database error to the result to record. Return ``None`` if there was no error.

    ``error`` defaults to the operation's first database error. The outcome is ``UNKNOWN`` if any of the operation's
    writes may have been applied.
    """
    failure = error or db._unhandled_db_error
    if failure is None:
        return None
    has_written = db._writes_possibly_applied > 0 or (db._table.has_session_per_client and db._session.has_committed)
    return failure.result._replace(outcome=Outcome.UNKNOWN) if has_written else failure.result


def is_bug_in_user_script(db: Db, error: AccessError | None = None) -> bool:
    """Whether the operation failed on an invalid statement or command, which the user must fix."""
    return bool(getattr(error or db._unhandled_db_error, "is_script_error", False))


def _validate_user_defined_counter(event: object, existing_count: int) -> None:
    if not isinstance(event, str) or not 0 < len(event) <= _MAX_EVENT_NAME_LENGTH or not event.isprintable():
        raise UsageError(
            f"db.count: name the event with 1 to {_MAX_EVENT_NAME_LENGTH} printable characters, not {event!r:.70}"
        )
    if existing_count >= _MAX_EVENT_COUNTERS:
        raise UsageError(
            f"db.count: an operation can have at most {_MAX_EVENT_COUNTERS} events; leave keys out of the names"
        )


async def _as_list(pairs: AsyncIterator[Pair]) -> list[Pair]:
    return [pair async for pair in pairs]


def _narrow_to_prefix(start: bytes, end: bytes, prefix: bytes) -> tuple[bytes, bytes]:
    """Narrow a key range to the keys that start with ``prefix``. An empty end means the end of the table."""
    if not (isinstance(start, bytes) and isinstance(end, bytes) and isinstance(prefix, bytes)):
        raise TypeError("start, end and prefix of a scan must be bytes; for a number of keys, write limit=N")
    if stem := prefix.rstrip(b"\xff"):
        after = stem[:-1] + bytes([stem[-1] + 1])
        end = min(end, after) if end else after
    return max(start, prefix), end
