"""The timestamp oracle, which allocates strictly increasing timestamps in blocks.

A timestamp consists of milliseconds since the epoch and an 18-bit counter. If the clock stops or jumps back, the
milliseconds do not decrease. If the counter overflows, they run ahead of the clock.
"""

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.clock import Clock

LOGICAL_BITS = 18
MAX_LOGICAL = 1 << LOGICAL_BITS


class Timestamp(NamedTuple):
    """``physical`` in milliseconds, ``logical`` below 2**18."""

    physical: int
    logical: int


class TimestampOracle:
    """Allocates timestamps. ``save`` is called with an upper bound (in milliseconds) before any timestamp reaches
    it."""

    SAVE_AHEAD_MS = 3000

    def __init__(self, clock: Clock, floor_ms: int = 0, save: Callable[[int], None] | None = None) -> None:
        self._clock = clock
        self._physical = floor_ms
        self._logical = 0
        self._save = save
        self._saved_ms = floor_ms

    def take(self, count: int) -> Timestamp:
        """Allocate ``count`` timestamps and return the largest; the others are directly below it.

        Raises ``ValueError`` unless 0 < ``count`` < 2**18.
        """
        if not 0 < count < MAX_LOGICAL:
            raise ValueError("tso count should be positive" if count <= 0 else f"tso count {count} is too large")
        now = self._clock.wall_ns() // 1_000_000
        if now > self._physical:
            self._physical, self._logical = now, 0
        if self._logical + count >= MAX_LOGICAL:
            self._physical, self._logical = self._physical + 1, 0
        self._logical += count
        if self._save is not None and self._physical >= self._saved_ms:
            self._saved_ms = self._physical + self.SAVE_AHEAD_MS
            self._save(self._saved_ms)
        return Timestamp(self._physical, self._logical)
