"""A sorted key set, used by the memory driver and for a transaction's buffered writes."""

from __future__ import annotations

import bisect
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = ["SortedKeys"]

_KEYS_PER_BLOCK = 512
"""The size of the sorted sublists in which ``SortedKeys`` stores its keys. A sublist is split at twice this size, which
keeps an insert at about a microsecond."""


class SortedKeys:
    """A sorted set of keys, as a list of sorted blocks. A binary search on the last keys of the blocks finds the right
    one.

    Adding and removing take O(log n + block) steps. A plain sorted list would have to move all keys after the new one.
    """

    def __init__(self, keys: Sequence[bytes] = ()) -> None:
        """Create the set from ``keys``, which must be sorted and distinct."""
        self._blocks = [list(keys[i : i + _KEYS_PER_BLOCK]) for i in range(0, len(keys), _KEYS_PER_BLOCK)]
        self._last_keys = [block[-1] for block in self._blocks]

    def add(self, key: bytes) -> None:
        """Add a key that is not in the set."""
        if not self._blocks:
            self._blocks, self._last_keys = [[key]], [key]
            return
        at = min(bisect.bisect_left(self._last_keys, key), len(self._blocks) - 1)
        block = self._blocks[at]
        bisect.insort(block, key)
        self._last_keys[at] = block[-1]
        if len(block) > 2 * _KEYS_PER_BLOCK:
            self._blocks[at : at + 1] = [block[:_KEYS_PER_BLOCK], block[_KEYS_PER_BLOCK:]]
            self._last_keys[at : at + 1] = [block[_KEYS_PER_BLOCK - 1], block[-1]]

    def remove(self, key: bytes) -> None:
        """Remove a key that is in the set."""
        at = bisect.bisect_left(self._last_keys, key)
        block = self._blocks[at]
        del block[bisect.bisect_left(block, key)]
        if block:
            self._last_keys[at] = block[-1]
        else:
            del self._blocks[at], self._last_keys[at]

    def starting_at(self, key: bytes) -> Iterator[bytes]:
        """Yield the keys greater than or equal to ``key``, in ascending order."""
        at = bisect.bisect_left(self._last_keys, key)
        for number in range(at, len(self._blocks)):
            block = self._blocks[number]
            start = bisect.bisect_left(block, key) if number == at else 0
            for position in range(start, len(block)):
                yield block[position]

    def before(self, key: bytes) -> Iterator[bytes]:
        """Yield the keys less than ``key`` in descending order, or all keys if ``key`` is empty."""
        at = bisect.bisect_left(self._last_keys, key) if key else len(self._blocks)
        for number in reversed(range(min(at + 1, len(self._blocks)))):
            block = self._blocks[number]
            end = bisect.bisect_left(block, key) if number == at else len(block)
            for position in reversed(range(end)):
                yield block[position]
