"""Measures downtime: the sum of the stretches without a success, for the worst of the operations that were frequent.

Each operation counts by itself, so that a server is also down if it only refuses writes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.success_gaps import MIN_GAP_NS
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from ycsbpy.measure.window_index import TimeSeriesCache

__all__ = ["MIN_FREQUENT_RATE", "Downtime", "DowntimeMeter", "shortest_downtime_ns"]

MIN_FREQUENT_RATE = 10
"""An operation is frequent if it succeeded this often per second in the steady period."""
_MISSED_SUCCESSES = 15
"""A stretch counts if so many successes were due in it. Random arrivals leave one such gap in three million."""
_UNCERTAIN_SUCCESSES = 5
"""The usual wait for the next success lengthens a stretch, and rarely by more than the time for so many."""
_SAME_DOWNTIME_S = 0.1
_NEARBY_WINDOWS = 3
_MAX_STEADY_GAP_SHARE = 0.1
"""An operation whose gaps fill more of the steady period succeeds in bursts, so its gaps say nothing."""
_MIN_SUCCESSES_BETWEEN_GAPS = 2 * _MISSED_SUCCESSES
_MIN_GAP_TO_LATENCY_RATIO = 10
"""Without a steady period, a gap must be this much longer than an operation, as slow ones can end in bursts."""


class Downtime(NamedTuple):
    """The seconds without a success of ``operation``, which is ``TOTAL`` if none succeeded. ``None`` is unknown."""

    seconds: float | None = None
    operation: str = TOTAL


def shortest_downtime_ns(rate: float) -> float:
    """Return the shortest stretch without a success that counts as downtime, at this many successes per second."""
    return max(MIN_GAP_NS, _MISSED_SUCCESSES * NS_PER_SECOND / rate)


class DowntimeMeter:
    """Measures the downtime in any windows, for the operations that were frequent in the ``steady`` ones.

    A run can be too short, or disturbed too early, to have a steady period. Its time outside the gaps then serves.
    With ``None``, the run has no steady rate, and the downtime is unknown.
    """

    def __init__(self, index: TimeSeriesCache, steady: range | None) -> None:
        self._index = index
        self._rates: dict[str, float] = {}
        self._shortest_ns = 0.0
        if steady:
            self._find_frequent_operations(steady)
        if steady is not None and len(steady) <= _NEARBY_WINDOWS and not self._rates and index.success_gaps:
            self._find_frequent_operations_between_gaps()

    def _find_frequent_operations(self, steady: range) -> None:
        seconds = self._index.seconds(steady)
        for name, gaps in self._index.success_gaps.items():
            rate = sum(gaps.counts[steady.start : steady.stop]) / seconds
            if rate < MIN_FREQUENT_RATE:
                continue
            self._rates[name] = rate
            if _total_s(self._gaps(name, steady)) > _MAX_STEADY_GAP_SHARE * seconds:
                del self._rates[name]

    def _find_frequent_operations_between_gaps(self) -> None:
        index = self._index
        end_ns = index.ends_ns[index.sending_window_count - 1]
        for name, gaps in index.success_gaps.items():
            found = [(first_ns, min(last_ns, end_ns)) for first_ns, last_ns in gaps.overlapping(0, end_ns)]
            count = sum(gaps.counts[: index.sending_window_count])
            busy_s = end_ns / NS_PER_SECOND - _total_s(found)
            if busy_s > 0 and count >= max(MIN_FREQUENT_RATE * busy_s, _MIN_SUCCESSES_BETWEEN_GAPS * len(found)):
                self._rates[name] = count / busy_s
        means_ns = (
            total / count for total, count in zip(index.total_service_ns, index.successes, strict=True) if count
        )
        self._shortest_ns = _MIN_GAP_TO_LATENCY_RATIO * min(means_ns)

    @property
    def normal_rate(self) -> float:
        """The successes per second while nothing is down; 0 if they are too few to tell."""
        return self._rates.get(TOTAL, 0.0)

    def measure(self, span: range) -> Downtime:
        """Return the downtime in consecutive windows. One operation is named only if it was clearly down for longer."""
        found = []
        for name, rate in self._rates.items():
            gaps = self._gaps(name, span)
            doubt_s = 0.0 if name == TOTAL else len(gaps) * _UNCERTAIN_SUCCESSES / rate + _SAME_DOWNTIME_S
            found.append((bool(gaps), _total_s(gaps) - doubt_s, Downtime(_total_s(gaps), name)))
        return max(found)[-1] if found else Downtime()

    def down_windows(self, span: range) -> set[int]:
        """Return the numbers of the windows that have any downtime."""
        gaps = (gap for name in self._rates for gap in self._gaps(name, span))
        return {number for gap in gaps for number in self._index.windows_between(*gap) if number in span}

    def start_ns(self, span: range) -> int:
        """Return when the downtime in a span's first window began, or else the start of that window."""
        starts = (first for name in self._rates for first, _ in self._gaps(name, span[:1]))
        return min(starts, default=self._index.starts_ns[span.start])

    def ongoing(self) -> Downtime:
        """Return how long the worst operation has gone without a success, when the last operation was sent."""
        gaps, end_ns = self._index.success_gaps, self._index.ends_ns[self._index.sending_window_count - 1]
        waits = {name: (end_ns - gaps[name].last_success_ns) / NS_PER_SECOND for name in self._rates}
        if not waits:
            return Downtime()
        name = max(waits, key=lambda each: waits[each] - _UNCERTAIN_SUCCESSES / self._rates[each])
        is_total = waits[name] - waits.get(TOTAL, 0.0) < _SAME_DOWNTIME_S
        return Downtime(waits[name], TOTAL if is_total else name)

    def _gaps(self, name: str, span: range) -> list[tuple[int, int]]:
        if not span:
            return []
        index, found = self._index, []
        start_ns, end_ns = index.starts_ns[span[0]], index.ends_ns[span[-1]]
        is_last = span.stop == index.sending_window_count
        for first_ns, last_ns in index.success_gaps[name].overlapping(start_ns, end_ns):
            shortest_ns = max(self._shortest_ns, shortest_downtime_ns(self._rate_around(name, first_ns, last_ns)))
            until_ns = min(end_ns, last_ns)
            if is_last:  # a gap that began while the run was sending lasts until its waiting operations succeed
                until_ns = last_ns if until_ns - first_ns >= shortest_ns else first_ns
            if last_ns - first_ns >= shortest_ns and until_ns > first_ns:
                found.append((max(start_ns, first_ns), until_ns))
        return found

    def _rate_around(self, name: str, first_ns: int, last_ns: int) -> float:
        """Return an operation's rate beside a gap. A slower server has longer gaps too, but is not down."""
        index, counts = self._index, self._index.success_gaps[name].counts
        first, last = (index.window_at(at_ns / NS_PER_SECOND) for at_ns in (first_ns, last_ns))
        sides = (range(max(0, first - _NEARBY_WINDOWS), first), range(last + 1, len(counts))[:_NEARBY_WINDOWS])
        nearby = (sum(counts[side.start : side.stop]) / index.seconds(side) for side in sides if side)
        return min(self._rates[name], max([MIN_FREQUENT_RATE, *nearby]))


def _total_s(gaps: list[tuple[int, int]]) -> float:
    return sum(last_ns - first_ns for first_ns, last_ns in gaps) / NS_PER_SECOND
