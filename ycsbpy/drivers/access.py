"""Calls on the keys and values of one table: single calls, and transactions. ``Driver.access`` gives them.

Keys and values are ``bytes``. Keys do not include the table's prefix, and no call leaves the table. A call that fails
raises ``AccessError``, and one that the driver or the kind of data does not have raises ``NotSupportedError``. An
absent key is an answer. Several calls may run at the same time, also in one transaction.

Each call has the time limit ``tikv.timeout``. A transaction that is older than that fails at its next call.
"""

from __future__ import annotations

import time
from abc import abstractmethod
from typing import TYPE_CHECKING, Protocol, TypeVar

from ycsbpy.drivers.own_writes import OwnWrites
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

__all__ = [
    "CONFLICTS",
    "ISOLATION_LEVELS",
    "MAX_BACKOFFS_MS",
    "WRITE_CONFLICT",
    "Access",
    "AccessError",
    "AutoCommit",
    "Calls",
    "OwnWrites",
    "Pair",
    "Transaction",
    "ended_by",
    "refusal",
]

Pair = tuple[bytes, bytes]
Answer = TypeVar("Answer")

WRITE_CONFLICT = "write_conflict"
"""The name of the failure of a transaction that began before another one changed the same record."""

CONFLICTS = frozenset({WRITE_CONFLICT, "deadlock", "lock_lost"})
"""The errors of a transaction that has lost against another one."""

MAX_BACKOFFS_MS = tuple(retry**2 for retry in range(1, 11))
"""The longest random backoff before each of a scenario's retries after a conflict. The last one repeats."""

ISOLATION_LEVELS = ("read uncommitted", "read committed", "repeatable read", "serializable")
"""What ``transaction=`` can name on an SQL server."""

RENEWAL_S = 10.0
"""The time between two heartbeats of a transaction with pessimistic locks, which last twice as long."""

_REFUSALS = {
    "begin": "transactions need tikv.type=txn",
    "ended": "the transaction has ended; await all of its calls before it ends",
    "ttl": "TiKV has a time to live only for tikv.type=raw",
    "ttl in sql": "an SQL server has no time to live; leave out ttl, and store the expiry time in the value",
    "swap": "compare-and-swap needs tikv.type=raw; in a transaction, get the key and put it",
    "atomic": "compare-and-swap needs the atomic mode for all writes; write Scenario(…, atomic=True)",
}


class AccessError(Exception):
    """A call has failed. ``result`` is ``FAILED`` if nothing was written, otherwise ``UNKNOWN``. With ``is_conflict``,
    the transaction has lost against another one, and can be repeated from its beginning."""

    others: Sequence[AccessError] = ()
    """The further failures of the same call, as in a pipeline."""
    ends_transaction = True
    """Whether a transaction can only be rolled back after it."""
    is_counted = False
    """Whether it was counted as an expected outcome."""

    def __init__(self, outcome: int, error: str, detail: str = "") -> None:
        super().__init__(outcome, error, detail)
        self.result = Result(Outcome(outcome), error=error, detail=detail)
        self.is_conflict = outcome == Outcome.FAILED and error in CONFLICTS

    def __str__(self) -> str:
        return ": ".join(filter(None, (self.result.error, self.result.detail)))


def ended_by(error: AccessError) -> UsageError:
    """The error for a function that goes on although an expected refusal has ended its transaction."""
    name = error.result.error
    return UsageError(f"the transaction cannot go on after {name}; do not catch it, or catch it around db.transaction")


def refusal(what: str) -> NotSupportedError:
    """The error for a call that is not possible. ``what`` is a key of ``_REFUSALS``."""
    return NotSupportedError(_REFUSALS[what])


class Calls(Protocol):
    """What can be done both with and without a transaction."""

    @abstractmethod
    def get(self, key: bytes, *, to_write: bool = False) -> Awaitable[bytes | None]:
        """With ``to_write``, a pessimistic transaction locks the key and reads its newest value."""

    @abstractmethod
    def get_many(self, keys: Iterable[bytes], *, to_write: bool = False) -> Awaitable[dict[bytes, bytes]]:
        """The values of the keys that exist."""

    @abstractmethod
    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[Pair]]:
        """Up to ``count`` pairs with ``start <= key < end``; an empty ``end`` is the end of the table. With
        ``reverse``, they are the last ones, in descending order. With ``keys_only``, the values are empty."""

    @abstractmethod
    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]:
        """``ttl`` is the time to live in seconds, only for raw data. 0 is for ever, ``None`` is ``tikv.ttl``."""

    @abstractmethod
    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]:
        """With raw data, ``UNKNOWN`` can mean that a part was written."""

    @abstractmethod
    def delete(self, key: bytes) -> Awaitable[None]: ...

    @abstractmethod
    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]: ...


class Transaction(Calls, Protocol):
    """Reads the data as of its first call, and its own writes. It must be committed or rolled back.

    An optimistic transaction has a conflict if another one has changed a key that it writes. A pessimistic one waits
    for others instead, so only what it has read with ``to_write`` is certain to be unchanged. Locks can get lost; then
    the commit has a conflict, also if nothing is written.
    """

    @abstractmethod
    def commit(self) -> Awaitable[None]:
        """Write everything or nothing. No other call of a transaction can be ``UNKNOWN``."""

    @abstractmethod
    def rollback(self) -> Awaitable[None]:
        """Write nothing. This raises no exception, and has no effect after ``commit``."""


class Access(Calls, Protocol):
    """A table, for any number of clients. Each call takes effect by itself. With ``tikv.type=txn`` it is a transaction
    of its own, which is repeated after conflicts."""

    @abstractmethod
    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Awaitable[tuple[bool, bytes | None]]:
        """Put the value if the key has the expected one (``None``: if it is absent). The answer is whether it had, and
        the value before. Only for raw data in the atomic mode."""

    @abstractmethod
    def begin(self, *, pessimistic: bool = False) -> Transaction:
        """Begin a transaction. Nothing is sent yet."""

    def counted_as(self, kind: int) -> Access:
        """The same table. If the driver sums up where the time of calls goes, it does so under this kind of
        operation."""
        return self


class AutoCommit(Access):
    """Single calls for a database that has only transactions. Conflicts are repeated for ``seconds``."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds

    def _reader(self) -> Transaction:
        """The transaction for a ``get``."""
        return self.begin()

    async def _alone(self, begin: Callable[[], Transaction], call: Callable[[Calls], Awaitable[Answer]]) -> Answer:
        deadline = time.monotonic() + self._seconds
        while True:
            transaction = begin()
            try:
                answer = await call(transaction)
                await transaction.commit()
            except AccessError as error:
                if not error.is_conflict or time.monotonic() >= deadline:
                    raise
            else:
                return answer
            finally:
                await transaction.rollback()

    async def get(self, key: bytes, *, to_write: bool = False) -> bytes | None:
        return await self._alone(self._reader, lambda calls: calls.get(key))

    async def get_many(self, keys: Iterable[bytes], *, to_write: bool = False) -> dict[bytes, bytes]:
        listed = list(keys)
        return await self._alone(self.begin, lambda calls: calls.get_many(listed))

    async def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> list[Pair]:
        return await self._alone(
            self.begin, lambda calls: calls.scan(start, end, count, reverse=reverse, keys_only=keys_only)
        )

    async def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> None:
        await self.put_many({key: value}, ttl=ttl)

    async def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> None:
        await self._alone(self.begin, lambda calls: calls.put_many(pairs, ttl=ttl))

    async def delete(self, key: bytes) -> None:
        await self.delete_many([key])

    async def delete_many(self, keys: Iterable[bytes]) -> None:
        listed = list(keys)
        await self._alone(self.begin, lambda calls: calls.delete_many(listed))

    async def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> tuple[bool, bytes | None]:
        raise refusal("swap")
