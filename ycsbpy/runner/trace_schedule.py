"""Computes the send times for a trace replay, so that operations keep the spacing of their recorded timestamps."""

from bisect import bisect_left
from typing import TYPE_CHECKING

from ycsbpy._native.workload import NEVER_NS
from ycsbpy.clock import NS_PER_SECOND

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.workload.trace_store import DiskBackedList


class TraceSchedule:
    """Schedules operations at the times recorded in a trace, starting over after the last one.

    ``seconds`` are the sorted timestamps, of which at least two must differ. A ``speed`` of 2 replays twice as fast.
    """

    end_ns = NEVER_NS

    def __init__(self, seconds: Sequence[float] | DiskBackedList, speed: float = 1.0) -> None:
        self._seconds, self._count = seconds, len(seconds)
        self._first: float = seconds[0]
        self._scale = NS_PER_SECOND / speed
        last = self._timestamp_to_offset_ns(seconds[self._count - 1])
        pause = max(1, last // (self._count - 1))
        self._length = last + pause  # the first operation follows the last one after an average pause

    def _timestamp_to_offset_ns(self, at: float) -> int:
        return round((at - self._first) * self._scale)

    @property
    def mean_ops_per_second(self) -> float:
        """The average number of operations per second."""
        return self._count * NS_PER_SECOND / self._length

    def due_ns(self, number: int) -> int:
        """Return an operation's scheduled send time, relative to the start of the phase."""
        cycles, index = divmod(number, self._count)
        return cycles * self._length + self._timestamp_to_offset_ns(self._seconds[index])

    def count_operations_due_before(self, offset_ns: int) -> int:
        """Count the operations that are due before ``offset_ns``."""
        cycles, rest = divmod(max(0, offset_ns), self._length)
        return cycles * self._count + bisect_left(self._seconds, rest, key=self._timestamp_to_offset_ns)

    def interarrival_ns(self, number: int) -> int:
        """Return the nanoseconds between an operation and the previous one."""
        return self.due_ns(number) - self.due_ns(number - 1) if number else 0

    def rate_at(self, offset_ns: int) -> float:
        """Count the operations that are due in the second after ``offset_ns``."""
        return float(
            self.count_operations_due_before(offset_ns + NS_PER_SECOND) - self.count_operations_due_before(offset_ns)
        )
