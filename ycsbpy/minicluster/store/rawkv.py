"""The semantics of the raw calls on the engine, without Regions and networking.

With TTLs enabled, each stored value is followed by eight bytes: the second at which it expires, or 0. This is TiKV's
format for ``storage.enable-ttl``. The expiry is computed when a write is proposed, and a compare-and-swap contains its
time, so that all replicas get the same data.
"""

from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.minicluster.store.crc64 import XorCrc64
from ycsbpy.minicluster.store.engine import CF_DEFAULT, CF_LOCK, CF_WRITE, DELETE, PUT, KvEngine, Mutation, Row

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

MAX_KEY_BYTES = 8 << 10

NEVER = bytes(8)  # the expiry of a value that does not expire
LAST_SECOND = (1 << 64) - 1

COLUMN_FAMILIES = {b"": CF_DEFAULT, b"default": CF_DEFAULT, b"lock": CF_LOCK, b"write": CF_WRITE}


class StorageError(Exception):
    """The store rejects a call. The message has TiKV's wording and becomes the response's ``error``."""


class CompareAndSwap(NamedTuple):
    """Put or delete a key if its value is ``previous`` (``None``: if the key does not exist). Times are in seconds."""

    cf: int
    key: bytes
    previous: bytes | None
    value: bytes
    delete: bool
    ttl: int
    now_s: int


class CasResult(NamedTuple):
    """``previous`` is the value before the call, also if it was not swapped."""

    succeed: bool
    previous: bytes | None


def column_family(name: bytes) -> int:
    """The number of a column family. Raises ``StorageError`` if the name is unknown."""
    number = COLUMN_FAMILIES.get(name)
    if number is None:
        raise StorageError(f"invalid cf name: {name.decode(errors='replace')}")
    return number


class RawKv:
    """The raw calls on an engine. ``now_s`` returns seconds since the epoch."""

    def __init__(self, engine: KvEngine, *, ttl_enabled: bool, now_s: Callable[[], int]) -> None:
        self.engine = engine
        self.ttl_enabled = ttl_enabled
        self.now_s = now_s

    # ---- values ----

    def encode(self, value: bytes, ttl: int, now_s: int) -> bytes:
        """The value as it is stored. Raises ``StorageError`` if a TTL is given but TTLs are disabled."""
        if self.ttl_enabled:
            return value + (min(now_s + ttl, LAST_SECOND).to_bytes(8) if ttl else NEVER)
        if ttl:
            raise StorageError("ttl is not enabled, but get put request with ttl")
        return value

    def _live(self, rows: Iterator[Row]) -> Iterator[Row]:
        if not self.ttl_enabled:
            return rows
        now_s = self.now_s()
        return (
            (key, stored[:-8]) for key, stored in rows if stored.endswith(NEVER) or int.from_bytes(stored[-8:]) > now_s
        )

    # ---- reads ----

    def get(self, cf: int, key: bytes, now_s: int | None = None) -> bytes | None:
        stored = self.engine.get(cf, key)
        if stored is None or not self.ttl_enabled:
            return stored
        if not stored.endswith(NEVER):
            now_s = self.now_s() if now_s is None else now_s
            if int.from_bytes(stored[-8:]) <= now_s:
                return None
        return stored[:-8]

    def ttl(self, cf: int, key: bytes) -> int | None:
        """Remaining seconds of a key; 0 if it does not expire, ``None`` if it does not exist."""
        if not self.ttl_enabled:
            raise StorageError("ttl is not enabled")
        stored = self.engine.get(cf, key)
        if stored is None:
            return None
        expires, now_s = int.from_bytes(stored[-8:]), self.now_s()
        if expires == 0:
            return 0
        return expires - now_s if expires > now_s else None

    def scan(
        self, cf: int, start: bytes, end: bytes, limit: int, *, reverse: bool = False, key_only: bool = False
    ) -> list[Row]:
        """Up to ``limit`` rows of ``[start, end)``, descending if ``reverse``. An empty ``end`` means no end."""
        if limit == 0 or (end and start >= end):
            return []
        rows = islice(self._live(self.engine.rows(cf, start, end, reverse=reverse)), limit)
        return [(key, b"") for key, _ in rows] if key_only else list(rows)

    def checksum_steps(self, ranges: Sequence[tuple[bytes, bytes]]) -> Iterator[XorCrc64]:
        """Compute the checksum of all rows in ``ranges``. Yields the intermediate results; the last one is complete.

        There may be millions of rows, so the caller can serve other requests between the steps.
        """
        total = XorCrc64()
        views = [self.engine.rows(CF_DEFAULT, start, end) for start, end in ranges if not end or start < end]
        for view in views:
            rows = self._live(view)
            while chunk := list(islice(rows, 1000)):
                for key, value in chunk:
                    total.add(key, value)
                yield total
        yield total

    # ---- writes ----

    def compare_and_swap(self, command: CompareAndSwap) -> tuple[CasResult, list[Mutation]]:
        """Compare with the current value. Returns the result and the changes to write."""
        current = self.get(command.cf, command.key, command.now_s)
        if current != command.previous:
            return CasResult(False, current), []
        if command.delete:
            deletion: list[Mutation] = [(DELETE, command.cf, command.key, b"")] if current is not None else []
            return CasResult(True, current), deletion
        stored = self.encode(command.value, command.ttl, command.now_s)
        return CasResult(True, current), [(PUT, command.cf, command.key, stored)]


def valid_ranges(ranges: Sequence[tuple[bytes, bytes]], *, reverse: bool) -> list[tuple[bytes, bytes]]:
    """The ranges of a batch scan with explicit ends: an empty end becomes the start of the next range.

    For a reverse scan, a range's start is its upper bound. Raises ``StorageError`` if a range is empty or reversed.
    """
    bounded = []
    for index, (start, end) in enumerate(ranges):
        until = end if end or index + 1 == len(ranges) else ranges[index + 1][0]
        if until and (start <= until if reverse else start >= until):
            raise StorageError("Invalid KeyRanges")
        bounded.append((start, until))
    return bounded
