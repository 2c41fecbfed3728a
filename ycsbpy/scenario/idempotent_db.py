"""Keeps a resumed load from applying a write twice, by rejecting database calls that are not idempotent.

Every call is checked before it is sent. Sampling would not be enough, because a script may make an unsafe call only
rarely.
"""

from __future__ import annotations

from dataclasses import dataclass, fields
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn

from ycsbpy.drivers.sessions import StatementError
from ycsbpy.drivers.transient_errors import NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME
from ycsbpy.ops import Outcome
from ycsbpy.scenario.db import Db, TableHandle

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from ycsbpy.drivers.access import Pair


@dataclass(frozen=True, slots=True, kw_only=True)
class RetrySafeTableHandle(TableHandle):
    """The table handle for a resumed or retried load, which permits only idempotent calls."""

    is_idempotent: Callable[[object], bool]
    """A predicate for whether a statement or command is safe to send twice."""
    allows_call: Callable[[object, bool], bool] = lambda _call, is_idempotent: is_idempotent
    """Decides whether a statement, a command or the write of a key is sent, given whether it is idempotent."""
    make_db: Callable[[RetrySafeTableHandle, Any], Db] = Db
    """Creates the ``db`` of an operation. Only one from ``make_idempotent_db`` checks its calls."""

    @classmethod
    def from_table(cls, table: TableHandle, is_idempotent: Callable[[object], bool]) -> RetrySafeTableHandle:
        return cls(
            **{each.name: getattr(table, each.name) for each in fields(TableHandle)}, is_idempotent=is_idempotent
        )


def make_idempotent_db(table: RetrySafeTableHandle, session: Any) -> Db:
    """Create a ``Db`` for a resumed or retried load, which rejects calls that are unsafe to send twice."""
    return Db(table, _IdempotentSession(session, table, {}))


@dataclass(slots=True)
class _IdempotentSession:
    """Wraps a session or a transaction, and rejects non-idempotent statements and commands. It also rejects
    read-modify-writes, such as reading a counter and writing back a higher value.

    The checks lie below ``Db``, which has already converted the user's arguments. So they accept whatever it accepts.
    """

    _session: Any
    _table: RetrySafeTableHandle
    _values_read: dict[bytes, bytes]
    """The key-value pairs that the operation has read so far, both inside and outside transactions."""

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._session, name)  # Db finds out whether a database has SQL or commands by their absence
        if name == "sql":
            return partial(self._send_statement, member)
        if name == "command":
            return partial(self._send_command, member)
        return member

    def begin(self, **mode: Any) -> _IdempotentSession:
        return _IdempotentSession(self._session.begin(**mode), self._table, self._values_read)

    async def get(self, key: bytes, **options: Any) -> bytes | None:
        value: bytes | None = await self._session.get(key, **options)
        if value is not None:
            self._values_read[key] = value
        return value

    async def get_many(self, keys: Iterable[bytes], **options: Any) -> dict[bytes, bytes]:
        found: dict[bytes, bytes] = await self._session.get_many(keys, **options)
        self._values_read.update(found)
        return found

    async def scan(self, *bounds: Any, keys_only: bool = False, **options: Any) -> list[Pair]:
        pairs: list[Pair] = await self._session.scan(*bounds, keys_only=keys_only, **options)
        if not keys_only:
            self._values_read.update(pairs)
        return pairs

    def put(self, key: bytes, value: bytes, **options: Any) -> Any:
        value_read = self._values_read.get(key) if isinstance(key, bytes) else None  # the session rejects other keys
        if not self._allows_write(key, value_read, value):
            return _reject_read_modify_write()
        return self._session.put(key, value, **options)

    def put_many(self, pairs: Mapping[bytes, bytes], **options: Any) -> Any:
        if not all(self._allows_write(key, self._values_read.get(key), value) for key, value in pairs.items()):
            return _reject_read_modify_write()
        return self._session.put_many(pairs, **options)

    def compare_and_swap(self, key: bytes, expected: bytes | None, value: bytes, **options: Any) -> Any:
        if not self._allows_write(key, expected, value):
            return _reject_read_modify_write()
        return self._session.compare_and_swap(key, expected, value, **options)

    def _allows_write(self, key: bytes, value_read: bytes | None, value: bytes) -> bool:
        return self._table.allows_call((key, value), value_read in (None, value))

    def _send_statement(self, send: Callable[..., Any], text: str, values: tuple[object, ...]) -> Any:
        if isinstance(text, str) and not self._table.allows_call((text, values), self._table.is_idempotent(text)):
            return _reject(NOT_IDEMPOTENT_ERROR_NAME, "this statement may not be safe to send twice")
        return send(text, values)

    def _send_command(self, send: Callable[..., Any], words: tuple[object, ...]) -> Any:
        if not self._table.allows_call(words, self._table.is_idempotent(words)):
            return _reject(NOT_IDEMPOTENT_ERROR_NAME, "this command may not be safe to send twice")
        return send(words)


def _reject_read_modify_write() -> Awaitable[None]:
    reason = "this call changes a value that it has read, which is not safe to do twice"
    return _reject(READ_MODIFY_WRITE_ERROR_NAME, reason)


async def _reject(error: str, reason: str) -> NoReturn:
    """Fail as a database would, so that the operation fails even if the user's code catches the exception."""
    raise StatementError(Outcome.FAILED, error, reason, is_script_error=True)
