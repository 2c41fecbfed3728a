"""What all formats of traces are read into."""

from __future__ import annotations

import marshal
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.settings import MAX_KEY_BYTES
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

__all__ = [
    "MAX_SCAN",
    "MAX_TIME",
    "MAX_TTL",
    "MOST_LISTED",
    "LineFormat",
    "Request",
    "checked_key",
    "listed",
    "packed",
    "unpacked",
]

MAX_TIME = 1e19
MAX_TTL = 2**32 - 1
MAX_SCAN = 2**31 - 1
MOST_LISTED = 8

Details = tuple[list[str] | None, dict[str, bytes] | None, int]
"""The fields to read, the values to write, and the length of a scan."""


class Request(NamedTuple):
    """An operation as a trace has it."""

    at: float | None
    kind: int
    key: bytes
    size: int | None = None
    """The bytes of the value, if the trace has only that. A read of 0 bytes found nothing."""
    ttl: int = 0
    details: bytes | None = None
    """See ``packed``."""


class LineFormat(ABC):
    """Reads the lines of one trace."""

    name: str
    has_whole_seconds = False
    """Whether times were cut to seconds, so that operations with the same time did not arrive together."""

    @abstractmethod
    def requests(self, line: str, number: int) -> Sequence[Request]:
        """The operations of a line. Raises ``ValueError`` with the form that was expected."""

    def warnings(self) -> list[str]:
        """What the lines so far contained that is not replayed."""
        return []


def packed(details: Details) -> bytes:
    """The details of a request as one value for the store."""
    return marshal.dumps(details, 2)  # later versions look for objects that occur twice, which takes time


def unpacked(data: bytes) -> Details:
    """The reverse of ``packed``."""
    details: Details = marshal.loads(data)  # noqa: S302  this process has packed them
    return details


def checked_key(key: bytes) -> bytes:
    """Raises ``ValueError`` if the key is too long."""
    if len(key) > MAX_KEY_BYTES:
        raise ValueError(f"the key has {len(key):,} bytes; the limit is {MAX_KEY_BYTES:,}")
    return key


def listed(names: Iterable[str]) -> str:
    """Some names from a file, for a message."""
    shown = [printable(name, 40) for name in names]
    return ", ".join(shown[:MOST_LISTED]) + ", …" * (len(shown) > MOST_LISTED)
