"""Records the stretches of a run in which an operation did not succeed, to a fraction of a second.

They are the basis of downtime. Histograms for each second cannot show them, because a stall of 1.9 s can leave
successes in every second. The stretches are kept in memory while a phase runs, and are not part of a report.
"""

from array import array
from bisect import bisect_right
from dataclasses import dataclass, replace
from itertools import repeat
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import SLOT_NS
from ycsbpy.clock import NS_PER_SECOND

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MIN_GAP_NS = NS_PER_SECOND // 4
_SLOT_COUNT = 64


@dataclass(frozen=True, slots=True)
class WindowActivity:
    """What the clients did within one window of the time line. Times are nanoseconds since the phase began.

    - ``successes``: (operation, first, last) for each run of successes.
    - ``is_sending``: false once the phase starts no more operations, and only waits for those in flight.
    - ``failures``: (operation, time) for each time slot in which it failed, or had an unknown outcome.
    """

    successes: tuple[tuple[str, int, int], ...] = ()
    is_sending: bool = False
    failures: tuple[tuple[str, int], ...] = ()

    def __add__(self, other: WindowActivity) -> WindowActivity:
        is_sending = self.is_sending or other.is_sending
        return WindowActivity(self.successes + other.successes, is_sending, self.failures + other.failures)

    def shifted(self, offset_ns: int) -> WindowActivity:
        """Return the activity of a worker that began ``offset_ns`` after the phase, on the phase's time line."""
        successes = ((name, first + offset_ns, last + offset_ns) for name, first, last in self.successes)
        failures = ((name, at_ns + offset_ns) for name, at_ns in self.failures)
        return replace(self, successes=tuple(successes), failures=tuple(failures))


def slot_times(slots: int, start_ns: int, end_ns: int) -> Iterator[int]:
    """Yield the middle of each time slot in a recorder's mask for one window, on the recorder's clock.

    The slots repeat after two seconds. A longer window means that this client was paused, and gives no times.
    """
    first_slot = start_ns // SLOT_NS
    if not slots or end_ns // SLOT_NS >= first_slot + _SLOT_COUNT:
        return
    for slot in range(first_slot, first_slot + _SLOT_COUNT):
        if slots >> slot % _SLOT_COUNT & 1:
            yield min(end_ns, max(start_ns, slot * SLOT_NS + SLOT_NS // 2))


def success_spans(slots: int, start_ns: int, end_ns: int) -> list[tuple[int, int]]:
    """Convert a recorder's mask of time slots to the (first, last) times of runs of successes."""
    spans: list[tuple[int, int]] = []
    for at_ns in slot_times(slots, start_ns, end_ns):
        is_continued = spans and at_ns - spans[-1][1] < MIN_GAP_NS
        spans.append((spans.pop()[0] if is_continued else at_ns, at_ns))
    return spans


class GapFailures(NamedTuple):
    """The first and the last failure in a gap, and the number of time slots with failures."""

    first_ns: int
    last_ns: int
    slots: int


class SuccessGaps:
    """The successes of one operation in each window, and the stretches of at least ``MIN_GAP_NS`` without any."""

    def __init__(self) -> None:
        self.counts = array("d")
        self.failures, self.max_service_ns = array("f"), array("f")
        """For each window, the attempts that failed, and the longest of all attempts."""
        self.last_success_ns = 0
        self.failures_by_gap: dict[int, GapFailures] = {}
        """By the start of each gap that has any. Those since the last success are at ``last_success_ns``."""
        self._starts_ns, self._ends_ns = array("q"), array("q")

    def add(self, window: int, count: int, spans: Iterable[tuple[int, int]], failures_ns: Iterable[int] = ()) -> None:
        """Add the ``count`` successes of a window, by its number, the times of their runs, and those of failures."""
        self.counts.extend(repeat(0, window - len(self.counts)))
        self.counts.append(count)
        later_failures_ns = sorted(set(failures_ns), reverse=True)
        for first_ns, last_ns in sorted(spans):
            while later_failures_ns and later_failures_ns[-1] < first_ns:
                self._add_failure(later_failures_ns.pop())
            self._add_successes(first_ns, last_ns)
        for at_ns in reversed(later_failures_ns):
            self._add_failure(at_ns)

    def _add_successes(self, first_ns: int, last_ns: int) -> None:
        if first_ns - self.last_success_ns >= MIN_GAP_NS:
            self._starts_ns.append(self.last_success_ns)
            self._ends_ns.append(first_ns)
        elif last_ns > self.last_success_ns:
            self.failures_by_gap.pop(self.last_success_ns, None)
        self.last_success_ns = max(self.last_success_ns, last_ns)

    def _add_failure(self, at_ns: int) -> None:
        if at_ns >= self.last_success_ns:
            earlier = self.failures_by_gap.get(self.last_success_ns, GapFailures(at_ns, at_ns, 0))
            self.failures_by_gap[self.last_success_ns] = GapFailures(earlier.first_ns, at_ns, earlier.slots + 1)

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
