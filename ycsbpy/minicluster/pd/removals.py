"""The progress of stores that are being removed."""

import sys
from typing import NamedTuple

from ycsbpy.clock import NS_PER_SECOND


class Progress(NamedTuple):
    """With PD's names: a share from 0 to 1, MiB per second, and the largest float if nothing moves."""

    progress: float
    current_speed: float
    left_seconds: float


class Removals:
    """Sizes are in MiB, and times in wall-clock nanoseconds."""

    def __init__(self) -> None:
        self._starts: dict[int, tuple[int, int]] = {}
        self._remaining: dict[int, int] = {}

    def note(self, remaining: dict[int, int], now_ns: int) -> None:
        """Record how much each store that is being removed still holds."""
        self._starts = {store: self._starts.get(store, (now_ns, size)) for store, size in remaining.items()}
        self._remaining = remaining

    def progress(self, now_ns: int, store_id: int | None = None) -> Progress | None:
        """The progress of one store, or of all together. ``None`` if there is no such removal."""
        starts = {store: start for store, start in self._starts.items() if store_id in (None, store)}
        if not starts:
            return None
        seconds = (now_ns - min(at_ns for at_ns, _ in starts.values())) / NS_PER_SECOND
        remaining = sum(self._remaining[store] for store in starts)
        moved = max(0, sum(size for _, size in starts.values()) - remaining)
        speed = moved / seconds if seconds > 0 else 0.0
        return Progress(moved / max(1, moved + remaining), speed, remaining / speed if speed else sys.float_info.max)
