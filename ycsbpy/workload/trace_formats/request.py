"""The parsed form of a trace operation, and the base class of trace parsers."""

import marshal
from abc import ABC, abstractmethod
from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.settings import MAX_KEY_BYTES
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

MAX_TIMESTAMP = 1e19
MAX_TTL = 2**32 - 1
MAX_SCAN_LENGTH = 2**31 - 1
MAX_FIELD_NAMES_IN_WARNING = 8

RequestArguments = tuple[list[str] | None, dict[str, bytes] | None, int]
"""The fields to read, the values to write, and the length of a scan."""


class TraceRequest(NamedTuple):
    """One operation parsed from a trace."""

    timestamp_s: float | None
    operation_type: int
    key: bytes
    value_size: int | None = None
    """The value's size in bytes, for traces that record sizes instead of the actual values. For a read, 0 means a
    miss."""
    ttl: int = 0
    serialized_fields_and_values: bytes | None = None
    """The fields, values and scan length, serialized by ``pack_request_arguments``."""


class LineFormat(ABC):
    """The base class of parsers for line-based trace formats."""

    name: str
    timestamps_are_whole_seconds = False
    """Whether timestamps were truncated to seconds, so that equal times do not mean simultaneous arrival."""

    @abstractmethod
    def parse_line(self, line: str, number: int) -> Sequence[TraceRequest]:
        """Parse the operations on one line. Raises ``ValueError`` that describes the expected syntax."""

    def warnings(self) -> list[str]:
        """Return warnings about trace content that was ignored so far, such as unknown columns."""
        return []


def pack_request_arguments(details: RequestArguments) -> bytes:
    """Serialize an operation's fields, values and scan length for the trace store."""
    return marshal.dumps(details, 2)  # later versions look for objects that occur twice, which takes time


def unpack_request_arguments(data: bytes) -> RequestArguments:
    """Deserialize an operation's fields, values and scan length."""
    details: RequestArguments = marshal.loads(data)  # noqa: S302  this process has packed them
    return details


def parse_iso_timestamp(text: str) -> float | None:
    """Return an ISO 8601 time as seconds since 1970, or ``None`` for other text. The default time zone is UTC."""
    try:
        moment = datetime.fromisoformat(text.strip())
    except ValueError:
        return None
    return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()


def validate_key(key: bytes) -> bytes:
    """Return the key, or raise ``ValueError`` if it is too long."""
    if len(key) > MAX_KEY_BYTES:
        raise ValueError(f"the key has {len(key):,} bytes; the limit is {MAX_KEY_BYTES:,}")
    return key


def format_name_list(names: Iterable[str]) -> str:
    """Format names as a truncated, comma-separated list for a message."""
    shown = [printable(name, 40) for name in names]
    return ", ".join(shown[:MAX_FIELD_NAMES_IN_WARNING]) + ", …" * (len(shown) > MAX_FIELD_NAMES_IN_WARNING)
