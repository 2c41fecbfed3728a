"""Read-your-writes for all drivers: overlays a transaction's uncommitted writes on its snapshot, including in scans."""

from bisect import bisect_left, bisect_right
from heapq import merge
from itertools import islice, takewhile
from typing import TYPE_CHECKING, NamedTuple

from sortedcontainers import SortedList

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping

    Pairs = list[tuple[bytes, bytes]]

_MAX_SCAN_OVERFETCH_KEYS = 64
"""The maximum number of extra pairs that a scan's first request fetches to make up for keys deleted in the
transaction."""


class _ScanRange(NamedTuple):
    """The key range ``start <= key < end`` and direction of a scan. An ``end`` of ``None`` means the end of the
    table."""

    start: bytes
    end: bytes | None
    reverse: bool

    @property
    def is_empty(self) -> bool:
        return self.end is not None and self.start >= self.end

    def keys_in_range(self, keys: SortedList[bytes]) -> Iterator[bytes]:
        return keys.irange(self.start, self.end, inclusive=(True, False), reverse=self.reverse)

    def split_after(self, key: bytes) -> tuple[_ScanRange, _ScanRange]:
        """Split the range into the part scanned up to and including ``key``, and the remainder."""
        if self.reverse:
            return self._replace(start=key), self._replace(end=key)
        return self._replace(end=key + b"\0"), self._replace(start=key + b"\0")


class _OverwrittenRanges:
    """Key ranges that scans need not fetch from the server, because the transaction has overwritten or deleted every
    key in them.

    This avoids quadratic cost when a transaction repeatedly scans for the first key and deletes it.
    """

    def __init__(self) -> None:
        self._edges: list[bytes] = []  # alternating starts and ends

    def add(self, start: bytes, end: bytes) -> None:
        first, last = bisect_left(self._edges, start), bisect_right(self._edges, end)
        self._edges[first:last] = [edge for edge, index in ((start, first), (end, last)) if index % 2 == 0]

    def advance_past_overwritten_keys(self, keys: _ScanRange) -> _ScanRange:
        """Advance the start of a scan past the keys that the current transaction has overwritten or deleted, and return
        the remaining range."""
        if not keys.reverse:
            if (index := bisect_right(self._edges, keys.start)) % 2:
                return keys._replace(start=self._edges[index])
        elif keys.end is not None and (index := bisect_left(self._edges, keys.end)) % 2:
            return keys._replace(end=self._edges[index - 1])
        return keys


class _SortedWrites(NamedTuple):
    """A transaction's written keys and deleted keys, as two sorted sets."""

    written_keys: SortedList[bytes]
    deleted_keys: SortedList[bytes]


class UncommittedWrites:
    """A transaction's uncommitted writes, which its reads and scans see in place of the snapshot's values.

    A scan's cost does not depend on the number of writes. The keys are sorted at the first scan, so a transaction
    without scans does not pay for sorting.
    """

    def __init__(self) -> None:
        self.values: dict[bytes, bytes | None] = {}
        """The overriding value of each key, or ``None`` if deleted. Modify only through ``update``."""
        self._order: _SortedWrites | None = None
        self._overwritten = _OverwrittenRanges()

    def update(self, values: Mapping[bytes, bytes | None]) -> None:
        if self._order is not None:
            present, deleted = self._order
            for key, value in values.items():
                if key in self.values:
                    (deleted if self.values[key] is None else present).remove(key)
                (deleted if value is None else present).add(key)
        self.values.update(values)

    async def scan(
        self,
        scan_snapshot: Callable[..., Awaitable[Pairs]],
        start: bytes,
        end: bytes,
        count: int,
        *,
        reverse: bool,
        keys_only: bool,
    ) -> Pairs:
        """Scan the snapshot with the function ``scan_snapshot``, and merge in the transaction's writes. The other
        arguments are those of ``KeyValueReadWriteApi.scan``."""
        if not self.values:
            return await scan_snapshot(start, end, count, reverse=reverse, keys_only=keys_only)
        present, deleted = self._get_written_and_deleted_keys()
        found: Pairs = []
        rest, max_extra = _ScanRange(start, end or None, reverse), _MAX_SCAN_OVERFETCH_KEYS
        while len(found) < count:
            requested, wanted = self._overwritten.advance_past_overwritten_keys(rest), count - len(found)
            limit = wanted + len(list(islice(requested.keys_in_range(deleted), max_extra)))
            page: Pairs = []
            if not requested.is_empty:
                page = await scan_snapshot(
                    requested.start, requested.end or b"", limit, reverse=reverse, keys_only=keys_only
                )
                self._remember_overwritten_range(requested, page)
            is_last = len(page) < limit
            passed = rest
            if not is_last:
                last_key, _ = page[-1]
                passed, rest = rest.split_after(last_key)
            own = ((key, b"" if keys_only else self.values[key] or b"") for key in passed.keys_in_range(present))
            others = (pair for pair in page if pair[0] not in self.values)
            found += islice(merge(own, others, reverse=reverse), min(wanted, len(page) + len(self.values)))
            if is_last:
                break
            max_extra *= 2
        return found

    def tighten_scan_end(self, start: bytes, end: bytes, count: int) -> bytes:
        """Narrow the range of a forward scan without changing its result, and return the new end key.

        For example, if the transaction has written the keys a, b and c, a scan from a with ``count=2`` can end before
        c. This is faster with client libraries that visit every buffered write in the range.
        """
        keys = _ScanRange(start, end or None, reverse=False).keys_in_range(
            self._get_written_and_deleted_keys().written_keys
        )
        return next(islice(keys, min(count, len(self.values)), None), end)

    def _get_written_and_deleted_keys(self) -> _SortedWrites:
        if self._order is None:
            present = SortedList(key for key, value in self.values.items() if value is not None)
            deleted = SortedList(key for key, value in self.values.items() if value is None)
            self._order = _SortedWrites(present, deleted)
        return self._order

    def _remember_overwritten_range(self, requested: _ScanRange, page: Pairs) -> None:
        replaced = list(takewhile(self.values.__contains__, (key for key, _ in page)))
        if any(self.values[key] is None for key in replaced):
            passed, _ = requested.split_after(replaced[-1])
            self._overwritten.add(passed.start, passed.end or replaced[0] + b"\0")
