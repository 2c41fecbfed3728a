"""Records the stretches of a run in which an operation did not succeed, to a fraction of a second.

They are the basis of downtime. Histograms for each second cannot show them, because a stall of 1.9 s can leave
successes in every second. The stretches are kept in memory while a phase runs, and are not part of a report.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from dataclasses import dataclass, replace
from itertools import repeat
from typing import TYPE_CHECKING

from ycsbpy._native.recording import SUCCESS_SLOT_NS
from ycsbpy.clock import NS_PER_SECOND

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["MIN_GAP_NS", "SuccessGaps", "WindowActivity", "success_spans"]

MIN_GAP_NS = NS_PER_SECOND // 4
_SLOT_COUNT = 64


@dataclass(frozen=True, slots=True)
class WindowActivity:
    """What the clients did within one window of the time line.

    - ``successes``: (operation, first, last) for each run of successes, in nanoseconds since the phase began.
    - ``is_sending``: false once the phase starts no more operations, and only waits for those in flight.
    """

    successes: tuple[tuple[str, int, int], ...] = ()
    is_sending: bool = False

    def __add__(self, other: WindowActivity) -> WindowActivity:
        return WindowActivity(self.successes + other.successes, self.is_sending or other.is_sending)

    def shifted(self, offset_ns: int) -> WindowActivity:
        """Return the activity of a worker that began ``offset_ns`` after the phase, on the phase's time line."""
        moved = ((name, first + offset_ns, last + offset_ns) for name, first, last in self.successes)
        return replace(self, successes=tuple(moved))


def success_spans(slots: int, start_ns: int, end_ns: int) -> list[tuple[int, int]]:
    """Convert a recorder's mask of time slots to the (first, last) times of runs of successes, on the recorder's clock.

    The slots repeat after two seconds. A longer window means that this client was paused, and gives no times.
    """
    first_slot = start_ns // SUCCESS_SLOT_NS
    spans: list[tuple[int, int]] = []
    if end_ns // SUCCESS_SLOT_NS >= first_slot + _SLOT_COUNT:
        return spans
    for slot in range(first_slot, first_slot + _SLOT_COUNT):
        if slots >> slot % _SLOT_COUNT & 1:
            middle_ns = min(end_ns, max(start_ns, slot * SUCCESS_SLOT_NS + SUCCESS_SLOT_NS // 2))
            is_continued = spans and middle_ns - spans[-1][1] < MIN_GAP_NS
            spans.append((spans.pop()[0] if is_continued else middle_ns, middle_ns))
    return spans


class SuccessGaps:
    """The successes of one operation in each window, and the stretches of at least ``MIN_GAP_NS`` without any."""

    def __init__(self) -> None:
        self.counts = array("d")
        self.failures, self.max_service_ns = array("f"), array("f")
        """For each window, the attempts that failed, and the longest of all attempts."""
        self.last_success_ns = 0
        self._starts_ns, self._ends_ns = array("q"), array("q")

    def add(self, window: int, count: int, spans: Iterable[tuple[int, int]]) -> None:
        """Add the ``count`` successes of a window, by its number, and the times of their runs."""
        self.counts.extend(repeat(0, window - len(self.counts)))
        self.counts.append(count)
        for first_ns, last_ns in sorted(spans):
            if first_ns - self.last_success_ns >= MIN_GAP_NS:
                self._starts_ns.append(self.last_success_ns)
                self._ends_ns.append(first_ns)
            self.last_success_ns = max(self.last_success_ns, last_ns)

    def add_attempts(self, window: int, failures: int, max_service_ns: int) -> None:
        """Add what shows whether the operation was tried in vain during a gap."""
        for values, value in ((self.failures, failures), (self.max_service_ns, max_service_ns)):
            values.extend(repeat(0, window - len(values)))
            values.append(value)

    def overlapping(self, start_ns: int, end_ns: int) -> Iterator[tuple[int, int]]:
        """Yield the start and the end of each gap that overlaps a time span. A gap that has not ended ends with it."""
        for number in range(bisect_right(self._ends_ns, start_ns), len(self._ends_ns)):
            if self._starts_ns[number] >= end_ns:
                return
            yield self._starts_ns[number], self._ends_ns[number]
        if self.last_success_ns < end_ns:
            yield self.last_success_ns, end_ns
