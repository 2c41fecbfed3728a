"""The key-value API of one table, with single calls and transactions. ``Driver.access`` returns it.

Keys and values are ``bytes``. Keys do not include the table's prefix, and no call reaches outside the table. A missing
key is not an error. Calls may run concurrently, even within one transaction.

A failed call raises ``AccessError``. An unsupported call, such as a transaction with ``tikv.type=raw``, raises
``NotSupportedError``.

Each call has the timeout ``tikv.timeout``. A transaction that is older than the timeout fails at its next call.
"""

import time
from abc import abstractmethod
from typing import TYPE_CHECKING, Protocol

from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

Pair = tuple[bytes, bytes]

WRITE_CONFLICT = "write_conflict"
"""The error name for a transaction whose record was changed by another transaction after it began."""

CONFLICT_ERRORS = frozenset({WRITE_CONFLICT, "deadlock", "lock_lost"})
"""The error names that mean a conflict with another transaction."""

MAX_BACKOFFS_MS = tuple(retry**2 for retry in range(1, 11))
"""The maximum random backoff before each retry of a scenario's transaction. Further retries use the last value."""

ISOLATION_LEVELS = ("read uncommitted", "read committed", "repeatable read", "serializable")
"""The SQL isolation levels that a scenario script can request for a transaction."""

LOCK_HEARTBEAT_INTERVAL_S = 10.0
"""The heartbeat interval of a transaction with pessimistic locks. The locks expire after two intervals."""

_NOT_SUPPORTED_ERROR_MESSAGES = {
    "begin": "transactions need tikv.type=txn",
    "ended": "the transaction has ended; await all of its calls before it ends",
    "ttl": "TiKV has a time to live only for tikv.type=raw",
    "ttl in sql": "an SQL server has no time to live; leave out ttl, and store the expiry time in the value",
    "swap": "compare-and-swap needs tikv.type=raw; in a transaction, get the key and put it",
    "atomic": "compare-and-swap needs the atomic mode for all writes; write Scenario(…, atomic=True)",
}


class AccessError(Exception):
    """A database call has failed.

    ``result.outcome`` is ``FAILED`` if nothing was written, or ``UNKNOWN`` if a write may have been applied. If
    ``is_conflict`` is true, the transaction conflicted with another one and can be retried from its beginning.
    """

    more_errors_from_same_call: Sequence[AccessError] = ()
    """Additional errors from the same call, for example from other commands in a pipeline."""
    ends_transaction = True
    """Whether the transaction must be rolled back after this error."""
    is_already_counted_in_stats = False
    """Whether this error has already been counted as an expected error (one that the script lists in ``expect=``). This
    prevents counting it twice."""

    def __init__(self, outcome: int, error: str, detail: str = "") -> None:
        super().__init__(outcome, error, detail)
        self.result = Result(Outcome(outcome), error=error, detail=detail)
        self.is_conflict = outcome == Outcome.FAILED and error in CONFLICT_ERRORS

    def __str__(self) -> str:
        return ": ".join(filter(None, (self.result.error, self.result.detail)))


def aborted_transaction_error(error: AccessError) -> UsageError:
    """Build the exception for user code that has caught the database error ``error``, and then keeps using the aborted
    transaction."""
    name = error.result.error
    return UsageError(f"the transaction cannot go on after {name}; do not catch it, or catch it around db.transaction")


def unsupported_call_error(message_key: str) -> NotSupportedError:
    """Build the error for an unsupported call. The argument is a key of ``_NOT_SUPPORTED_ERROR_MESSAGES``."""
    return NotSupportedError(_NOT_SUPPORTED_ERROR_MESSAGES[message_key])


class KeyValueReadWriteApi(Protocol):
    """The key-value calls that are available both inside and outside a transaction."""

    @abstractmethod
    def get(self, key: bytes, *, for_update: bool = False) -> Awaitable[bytes | None]:
        """Return the key's value, or ``None``. With ``for_update``, a pessimistic transaction locks the key and reads
        its newest value."""

    @abstractmethod
    def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> Awaitable[dict[bytes, bytes]]:
        """Return the values of the keys that exist. With ``for_update``, a pessimistic transaction also locks the keys,
        like ``SELECT … FOR UPDATE``."""

    @abstractmethod
    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[Pair]]:
        """Return up to ``count`` pairs with ``start <= key < end``.

        An empty ``end`` means the end of the table. With ``reverse``, return the last pairs of the range, in descending
        order. With ``keys_only``, the values are empty.
        """

    @abstractmethod
    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]:
        """Write a key's value.

        ``ttl`` is the time to live in seconds. Pass 0 for no expiry, or ``None`` to use the property ``tikv.ttl``. TiKV
        supports expiry only with ``tikv.type=raw``.
        """

    @abstractmethod
    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]:
        """Write several key-value pairs. With ``tikv.type=raw`` this is not atomic, so the outcome ``UNKNOWN`` can mean
        that only some were written."""

    @abstractmethod
    def delete(self, key: bytes) -> Awaitable[None]: ...

    @abstractmethod
    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]: ...


class Transaction(KeyValueReadWriteApi, Protocol):
    """A key-value transaction, which must be committed or rolled back.

    Reads see a snapshot taken at the transaction's first call, plus the transaction's own writes.

    An optimistic transaction fails with a conflict if it writes a key that another transaction has changed.

    A pessimistic transaction waits for locks instead of failing. To prevent others from changing a key that you read,
    pass ``for_update``, which locks the key. If the transaction loses a lock, its commit fails with a conflict, even if
    it wrote nothing.
    """

    @abstractmethod
    def commit(self) -> Awaitable[None]:
        """Apply all writes atomically. This is the only call of a transaction whose outcome can be ``UNKNOWN``."""

    @abstractmethod
    def rollback(self) -> Awaitable[None]:
        """Discard all writes. This never raises, and has no effect after ``commit``."""


class KeyValueApi(KeyValueReadWriteApi, Protocol):
    """Key-value access to one table, shared by any number of clients.

    Each call takes effect independently. With ``tikv.type=txn``, each call is a separate transaction that is retried
    after conflicts.
    """

    @abstractmethod
    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Awaitable[tuple[bool, bytes | None]]:
        """Write ``value`` if the key currently has the ``expected`` value, where ``None`` means absent.

        Return whether the value was written, and the previous value. This requires ``Scenario(…, atomic=True)``, and on
        TiKV also ``tikv.type=raw``.
        """

    @abstractmethod
    def begin(self, *, pessimistic: bool = False) -> Transaction:
        """Begin a transaction. Nothing is sent yet."""

    def counted_as(self, kind: int) -> KeyValueApi:
        """Return a handle to the same table whose calls are recorded in the statistics of the operation type ``kind``.

        A driver that keeps no such statistics need not override this method.
        """
        return self


class AutoCommitKeyValueApi(KeyValueApi):
    """Runs each single call in its own transaction, for databases that have only transactions. Conflicts are retried
    for ``seconds``."""

    def __init__(self, seconds: float) -> None:
        self._retry_timeout_s = seconds

    def _begin_read_transaction(self) -> Transaction:
        """Begin the transaction for a single ``get``."""
        return self.begin()

    async def _run_in_transaction[ResultT](
        self, begin: Callable[[], Transaction], call: Callable[[KeyValueReadWriteApi], Awaitable[ResultT]]
    ) -> ResultT:
        deadline = time.monotonic() + self._retry_timeout_s
        while True:
            transaction = begin()
            try:
                result = await call(transaction)
                await transaction.commit()
            except AccessError as error:
                if not error.is_conflict or time.monotonic() >= deadline:
                    raise
            else:
                return result
            finally:
                await transaction.rollback()

    async def get(self, key: bytes, *, for_update: bool = False) -> bytes | None:
        return await self._run_in_transaction(self._begin_read_transaction, lambda calls: calls.get(key))

    async def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> dict[bytes, bytes]:
        listed = list(keys)
        return await self._run_in_transaction(self.begin, lambda calls: calls.get_many(listed))

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        return await self._run_in_transaction(
            self.begin, lambda calls: calls.scan(start, end, count, reverse=reverse, keys_only=keys_only)
        )

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        await self.put_many({key: value}, ttl=ttl)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        await self._run_in_transaction(self.begin, lambda calls: calls.put_many(pairs, ttl=ttl))

    async def delete(self, key: bytes) -> None:
        await self.delete_many([key])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        listed = list(keys)
        await self._run_in_transaction(self.begin, lambda calls: calls.delete_many(listed))

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        raise unsupported_call_error("swap")


def require_bytes(data: object, noun: str) -> bytes:
    if not isinstance(data, bytes):
        raise TypeError(f"a {noun} must be bytes, not {type(data).__name__}")
    return data
