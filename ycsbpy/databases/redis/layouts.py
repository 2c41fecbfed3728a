"""How a record is stored under its key, as in go-ycsb: the commands, and what their replies mean."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.common.records import Fields
    from ycsbpy.databases.redis.router import Router

__all__ = ["UNCONFIRMED", "Layout", "Write", "count_or_failure", "notes_key", "record_key"]

Write = tuple[bytes, "Mapping[str, bytes]"]
"""A stored key, and the values for it."""

UNCONFIRMED = Result(Outcome.UNKNOWN, error="bad_reply", detail="the reply does not confirm the write")


def record_key(table: str, key: bytes) -> bytes:
    return b"%s/%s" % (table.encode(errors="surrogateescape"), key)


def notes_key(table: str) -> bytes:
    return record_key("ycsbpy.tables", table.encode(errors="surrogateescape"))


def count_or_failure(reply: Any) -> int | Result:
    """Check the reply to a write that Redis confirms with a number. Others, such as ``QUEUED``, prove nothing."""
    return reply if type(reply) in (int, Result) else UNCONFIRMED


class Layout(ABC):
    """One way to store a record in Redis: it makes the commands, and reads their replies.

    ``names`` are those of the configured fields. A record that has them all is whole."""

    def __init__(self, router: Router, fields: Fields, names: Sequence[str]) -> None:
        self._router = router
        self._fields = fields
        self._names = frozenset(names)

    @abstractmethod
    def read(self, key: bytes, fields: Sequence[str] | None) -> bytes: ...

    @abstractmethod
    def result(self, reply: Any, fields: Sequence[str] | None) -> Result | None:
        """What the reply of ``read`` means. ``None`` if the record either lacks these fields or does not exist."""

    @abstractmethod
    async def insert(self, writes: Sequence[Write]) -> list[Result]: ...

    @abstractmethod
    async def update(self, writes: Sequence[Write]) -> list[Result]:
        """Each write has at least one value."""

    def _is_whole(self, values: Mapping[str, bytes]) -> bool:
        return values.keys() >= self._names
