"""Keeps a resumed load from applying a write twice, by rejecting database calls that are not idempotent.

Every call is checked before it is sent. Sampling would not be enough, because a script may make an unsafe call only
rarely.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Any, NoReturn

from ycsbpy.drivers.sessions import StatementError
from ycsbpy.drivers.transient_errors import NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME
from ycsbpy.ops import Outcome
from ycsbpy.scenario.db import Db, TableHandle

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable, Mapping

    from ycsbpy._native.channels import Rows
    from ycsbpy.drivers.access import Pair

__all__ = ["IdempotentWritesOnlyDb", "RetrySafeTableHandle"]


@dataclass(frozen=True, slots=True, kw_only=True)
class RetrySafeTableHandle(TableHandle):
    """The table handle for a resumed or retried load, which permits only idempotent calls."""

    is_idempotent: Callable[[object], bool]
    """A predicate for whether a statement or command is safe to send twice."""
    allows_call: Callable[[object, bool], bool] = lambda _call, is_idempotent: is_idempotent
    """Decides whether a statement, a command or the write of a key is sent, given whether it is idempotent."""
    make_db: Callable[[RetrySafeTableHandle, Any], Db] = Db
    """Creates the ``db`` of an operation. Only an ``IdempotentWritesOnlyDb`` checks its calls."""

    @classmethod
    def from_table(cls, table: TableHandle, is_idempotent: Callable[[object], bool]) -> RetrySafeTableHandle:
        return cls(
            **{each.name: getattr(table, each.name) for each in fields(TableHandle)}, is_idempotent=is_idempotent
        )


class IdempotentWritesOnlyDb(Db):
    """A ``Db`` for resumed or retried loads, which rejects calls that are unsafe to send twice.

    It rejects non-idempotent statements and commands. It also rejects read-modify-writes, such as reading a counter and
    writing back a higher value.
    """

    _table: RetrySafeTableHandle

    def __init__(self, table: object, calls: object) -> None:
        """Start with an empty record of the values read, which is used to detect read-modify-writes."""
        self._reads: dict[bytes, bytes] = {}

    @property
    def _values_read(self) -> dict[bytes, bytes]:
        """The key-value pairs that the user's load function has read so far in its current call, both inside and
        outside transactions."""
        return self._non_txn_db._reads if isinstance(self._non_txn_db, IdempotentWritesOnlyDb) else self._reads  # noqa: SLF001  this class

    async def get(self, key: bytes, *, lock: bool = True) -> bytes | None:
        value = await super().get(key, lock=lock)
        if value is not None:
            self._values_read[key] = value
        return value

    async def get_many(self, keys: Iterable[bytes], *, lock: bool = True) -> dict[bytes, bytes]:
        found = await super().get_many(keys, lock=lock)
        self._values_read.update(found)
        return found

    async def scan(self, *bounds: Any, keys_only: bool = False, **options: Any) -> list[Pair]:
        pairs = await super().scan(*bounds, keys_only=keys_only, **options)
        if not keys_only:
            self._values_read.update(pairs)
        return pairs

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        self._reject_read_modify_write(key, self._values_read.get(key), value)
        return super().put(key, value, ttl=ttl)

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        for key, value in pairs.items():
            self._reject_read_modify_write(key, self._values_read.get(key), value)
        return super().put_many(pairs, ttl=ttl)

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Coroutine[Any, Any, bool]:
        self._reject_read_modify_write(key, expected, value)
        return super().compare_and_swap(key, expected, value, ttl=ttl)

    def sql(self, text: str, /, *values: object) -> Coroutine[Any, Any, Rows]:
        if hasattr(self._session, "sql"):
            self._check_idempotent(text, "statement", values)
        return super().sql(text, *values)

    def command(self, *words: object) -> Coroutine[Any, Any, Any]:
        """Send a Redis or MongoDB command. Raises ``StatementError`` if it is not idempotent."""
        if not hasattr(self._session, "command"):
            return super().command(*words)
        self._check_idempotent(words, "command")
        return self._measure_db_request(self._session.command(words))  # MongoDB's session records the caller's line

    def _check_idempotent(self, call: object, noun: str, values: object = ()) -> None:
        if not self._table.allows_call((call, values), self._table.is_idempotent(call)):
            self._reject_non_idempotent_call(NOT_IDEMPOTENT_ERROR_NAME, f"this {noun} may not be safe to send twice")

    def _reject_read_modify_write(self, key: bytes, value_read: bytes | None, value: bytes) -> None:
        if not self._table.allows_call((key, value), value_read in (None, value)):
            self._reject_non_idempotent_call(
                READ_MODIFY_WRITE_ERROR_NAME,
                "this call changes a value that it has read, which is not safe to do twice",
            )

    def _reject_non_idempotent_call(self, error: str, reason: str) -> NoReturn:
        """Raise ``StatementError`` for a call that is unsafe to repeat. The error is also saved, so that the operation
        fails even if the user's code catches the exception."""
        rejection = StatementError(Outcome.FAILED, error, reason, is_script_error=True)
        self._unhandled_db_error = self._unhandled_db_error or rejection
        raise rejection
