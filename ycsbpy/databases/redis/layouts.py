"""The key names and the base class for storing records in Redis, compatible with go-ycsb."""

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.common.records import RecordFieldSorter
    from ycsbpy.databases.redis.router import Router

RecordWrite = tuple[bytes, "Mapping[str, bytes]"]
"""A Redis key and the field values to write to it."""

UNCONFIRMED_WRITE_RESULT = Result(Outcome.UNKNOWN, error="bad_reply", detail="the reply does not confirm the write")


def record_key(table: str, key: bytes) -> bytes:
    return b"%s/%s" % (table.encode(errors="surrogateescape"), key)


def metadata_key(table: str) -> bytes:
    return record_key("ycsbpy.tables", table.encode(errors="surrogateescape"))


def parse_count_reply(reply: Any) -> int | Result:
    """Validate the reply to a write that should return a count, such as ``HSET`` or ``DEL``.

    An integer or a failure ``Result`` is returned unchanged. Any other reply, such as ``QUEUED``, does not confirm the
    write, and becomes a ``Result`` with an unknown outcome.
    """
    return reply if type(reply) in (int, Result) else UNCONFIRMED_WRITE_RESULT


class RecordLayout(ABC):
    """A way to store records in Redis. Subclasses build the commands and parse their replies.

    The constructor's ``names`` argument lists the fields that every record should have.
    """

    def __init__(self, router: Router, fields: RecordFieldSorter, names: Sequence[str]) -> None:
        self._router = router
        self._fields = fields
        self._field_names = frozenset(names)

    @abstractmethod
    def encode_read_command(self, key: bytes, fields: Sequence[str] | None) -> bytes: ...

    @abstractmethod
    def parse_read_reply(self, reply: Any, fields: Sequence[str] | None) -> Result | None:
        """Parse the reply to a read. Return ``None`` if the reply cannot distinguish missing fields from a missing
        record."""

    @abstractmethod
    async def insert(self, writes: Sequence[RecordWrite]) -> list[Result]: ...

    @abstractmethod
    async def update(self, writes: Sequence[RecordWrite]) -> list[Result]:
        """Update existing records. Each write must have at least one value."""

    def _has_all_fields(self, values: Mapping[str, bytes]) -> bool:
        return values.keys() >= self._field_names
