"""``Db``: the calls that the functions of a scenario make. It remembers what became of them."""

from __future__ import annotations

import asyncio
import random
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

from ycsbpy.drivers.access import AccessError
from ycsbpy.errors import UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Mapping

    from ycsbpy.drivers.access import Access, Calls, Pair

__all__ = ["Db", "MissingAwaitError", "Table", "check_calls", "committed", "database_failure"]

Answer = TypeVar("Answer")

_PAGE = 1024
_LONGEST_PAUSE_MS = 100


class MissingAwaitError(UsageError):
    """A function has ended before one of its calls."""


@dataclass(frozen=True, slots=True)
class Table:
    """A table, and the rules for its transactions. They are repeated ``retries`` times, for ``seconds`` at most."""

    access: Access
    is_raw: bool
    has_transactions: bool
    pessimistic: bool
    retries: int
    seconds: float


class Db:
    """The table, as the functions of a scenario see it. Await each call; ``asyncio.gather`` makes several at once.

    Keys and values are ``bytes``, and no key leaves the table. An absent key is an answer. A call that fails raises an
    exception, and the operation counts as failed even if you catch it.
    """

    __slots__ = ("_calls", "_failure", "_open", "_table", "_writes")

    def __init__(self, table: Table, calls: Calls) -> None:
        self._table = table
        self._calls = calls
        self._open = 0
        self._writes = 0  # that may have taken effect
        self._failure: AccessError | None = None

    def get(self, key: bytes, *, lock: bool = True) -> Coroutine[Any, Any, bytes | None]:
        """The value of a key, or ``None``. A pessimistic transaction locks the key, unless ``lock`` is false."""
        call = self._calls.get(key, to_write=lock)
        self._open += 1  # as in _begun, which would cost the two commonest calls a few per cent
        return self._answer(call, 0)

    def get_many(self, keys: Iterable[bytes], *, lock: bool = True) -> Coroutine[Any, Any, dict[bytes, bytes]]:
        """The keys that exist, with their values."""
        return self._begun(self._calls.get_many(keys, to_write=lock), 0)

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write a key. Raw data expire after ``ttl`` seconds; the default is ``tikv.ttl``."""
        call = self._calls.put(key, value, ttl=ttl)
        self._open += 1
        return self._answer(call, 1)

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write several keys. With raw data, this is not atomic."""
        return self._begun(self._calls.put_many(pairs, ttl=ttl), 1)

    def delete(self, key: bytes) -> Coroutine[Any, Any, None]:
        """Delete a key, if it exists."""
        return self._begun(self._calls.delete(key), 1)

    def delete_many(self, keys: Iterable[bytes]) -> Coroutine[Any, Any, None]:
        """Delete several keys. With raw data, this is not atomic."""
        return self._begun(self._calls.delete_many(keys), 1)

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Coroutine[Any, Any, bool]:
        """Write a key if it has the expected value (``None``: if it is absent), and say whether it had. This needs raw
        data and ``Scenario(atomic=True)``."""
        return self._begun(_swapped(self._table.access.compare_and_swap(key, expected, value, ttl=ttl)), 1)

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
        """The pairs of key and value with ``start <= key < end`` whose keys begin with ``prefix``, in order, up to
        ``limit``. ``reverse`` begins at the last one. With ``keys_only``, the values are empty. Scans lock nothing."""
        start, end = _range(start, end, prefix)
        if limit is None:
            return self._begun(_listed(self.iterate(start, end, reverse=reverse, keys_only=keys_only)), 0)
        if limit < 0:
            raise ValueError(f"limit must be 0 or more, not {limit}")
        if not limit or (end and start >= end):
            return self._begun(asyncio.sleep(0, []), 0)
        return self._begun(self._calls.scan(start, end, limit, reverse=reverse, keys_only=keys_only), 0)

    async def iterate(
        self,
        start: bytes = b"",
        end: bytes = b"",
        *,
        prefix: bytes = b"",
        reverse: bool = False,
        keys_only: bool = False,
    ) -> AsyncIterator[Pair]:
        """Like ``scan``, for ``async for``. It reads 1,024 pairs at a time, so the range can have any size."""
        while True:
            page = await self.scan(start, end, prefix=prefix, limit=_PAGE, reverse=reverse, keys_only=keys_only)
            for pair in page:
                yield pair
            if len(page) < _PAGE or not (last := page[-1][0]):
                return
            start, end = (start, last) if reverse else (last + b"\0", end)

    def transaction(
        self, work: Callable[..., Awaitable[Answer]], /, *arguments: object, pessimistic: bool | None = None
    ) -> Coroutine[Any, Any, Answer]:
        """Call ``work(db, *arguments)`` with the ``db`` of a new transaction, commit, and return its result. After a
        conflict it is called again. This is for operations that are more than one transaction."""
        table = self._table
        if self._calls is not table.access:
            raise UsageError("this is a transaction already")
        if not table.is_raw:
            locks = table.pessimistic if pessimistic is None else pessimistic
            return self._begun(committed(table, work, arguments, locks), 1)
        if not table.has_transactions:
            raise UsageError("db.transaction needs transactional data; write Scenario(…, transactions=True)")
        return self._begun(work(self, *arguments), 0)

    def _begun(self, call: Awaitable[Answer], writes: int) -> Coroutine[Any, Any, Answer]:
        self._open += 1
        return self._answer(call, writes)

    async def _answer(self, call: Awaitable[Answer], writes: int) -> Answer:
        self._writes += writes
        try:
            return await call
        except AccessError as error:
            self._failure = self._failure or error
            self._writes -= writes * (error.result.outcome is Outcome.FAILED)
            raise
        except asyncio.CancelledError:
            self._failure = self._failure or AccessError(Outcome.FAILED, "cancelled", "the scenario gave up a call")
            raise
        finally:
            self._open -= 1


# ruff: noqa: SLF001  the functions below are no methods, so that users see only the calls


def check_calls(db: Db) -> None:
    """After a function has returned, raise what it has overlooked: a call that failed, or one that has not ended."""
    if db._failure is not None:
        raise db._failure
    if db._open:
        raise MissingAwaitError("a call of db has no await")


def database_failure(db: Db) -> Result | None:
    """The result of an operation if one of its calls has failed. It is ``UNKNOWN`` if a part may be written."""
    if db._failure is None:
        return None
    return db._failure.result._replace(outcome=Outcome.UNKNOWN) if db._writes else db._failure.result


async def committed(
    table: Table, work: Callable[..., Awaitable[Answer]], arguments: tuple[object, ...], pessimistic: bool
) -> Answer:
    """Do the work in a transaction, again after conflicts. Raises ``AccessError`` if a call or the commit fails."""
    began, conflicts = time.monotonic(), 0
    while True:
        transaction = table.access.begin(pessimistic=pessimistic)
        db = Db(table, transaction)
        try:
            answer = await work(db, *arguments)
            check_calls(db)
            await transaction.commit()
        except (asyncio.CancelledError, SystemExit):
            await transaction.rollback()
            raise
        except Exception as error:
            await transaction.rollback()
            failure = db._failure or error  # the function may have wrapped it, as a TaskGroup does
            if not isinstance(failure, AccessError):
                raise
            if not failure.is_conflict or conflicts == table.retries or time.monotonic() - began > table.seconds:
                raise failure from None
        else:
            return answer
        conflicts += 1
        await asyncio.sleep(random.uniform(0, min(conflicts**2, _LONGEST_PAUSE_MS)) / 1000)  # noqa: S311  no secret


async def _swapped(call: Awaitable[tuple[bool, bytes | None]]) -> bool:
    return (await call)[0]


async def _listed(pairs: AsyncIterator[Pair]) -> list[Pair]:
    return [pair async for pair in pairs]


def _range(start: bytes, end: bytes, prefix: bytes) -> tuple[bytes, bytes]:
    """The part of a range whose keys begin with a prefix. An empty end is that of the table."""
    if not (isinstance(start, bytes) and isinstance(end, bytes) and isinstance(prefix, bytes)):
        raise TypeError("start, end and prefix of a scan must be bytes; for a number of keys, write limit=N")
    if stem := prefix.rstrip(b"\xff"):
        after = stem[:-1] + bytes([stem[-1] + 1])
        end = min(end, after) if end else after
    return max(start, prefix), end
