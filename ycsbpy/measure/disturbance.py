"""Finds the seconds of a run in which the clients were disturbed, and when they had recovered.

Only the time line's index is read, so this is cheap enough to steer a run. Ranges hold the numbers of windows.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.statistics.noise import Noise

if TYPE_CHECKING:
    from ycsbpy.measure.window_index import TimeSeriesCache

__all__ = ["LOW_SHARE", "STEADY_PERIODS_TO_RECOVER", "DisturbanceEnd", "NormalLevel", "find_end_of_disturbance"]

LOW_SHARE = 0.9
"""The throughput is low if it is below this fraction of normal."""
STEADY_PERIODS_TO_RECOVER = 5
"""A throughput that stays low for this many steady periods after an operation counts as its new level."""
_CALM_S = 10.0
"""The clients have recovered once they are undisturbed for this long."""
_MIN_BACKLOG_NS = 100_000_000
_MIN_STALL_NS = 500_000_000
_MIN_RATE_WITHOUT_GAPS = 10
_SEARCHED_SECONDS = 600
"""A dip must be deeper than the worst that chance produces in this time, or in the whole period if that is longer."""


class NormalLevel:
    """How the clients behaved in the ``steady`` windows, as the reference for other windows.

    Without ``has_one_rate``, the run changes its rate on purpose, and only a standstill counts as low throughput.
    """

    def __init__(self, index: TimeSeriesCache, steady: range, *, has_one_rate: bool = True) -> None:
        self._index = index
        rates = [index.rate(number) for number in steady]
        self._rate, self._noise = index.mean_rate(steady), Noise.of(rates if has_one_rate else ())
        lowest = min(rates, default=0.0)
        self._surely_low_rate = 0.0 if lowest < _MIN_RATE_WITHOUT_GAPS else lowest / 4 if has_one_rate else 1.0
        self._backlog_ns = max([_MIN_BACKLOG_NS, *(2 * index.mean_waits_ns[number] for number in steady)])
        self._slow_ns = 3 * max(index.max_latencies_ns[steady.start : steady.stop], default=0)
        self._has_failures = any(index.failures[number] for number in steady)

    def has_backlog(self, number: int) -> bool:
        """Whether the operations of a window waited unusually long for a free client."""
        return self._index.mean_waits_ns[number] > self._backlog_ns

    def disturbed_windows(self, span: range) -> list[int]:
        """Return the windows with low throughput, a backlog, new errors, or operations that were stalled."""
        index, low = self._index, {number for dip in self._find_dips(span) for number in dip}
        return [
            number
            for number in span
            if number in low
            or self.has_backlog(number)
            or index.max_latencies_ns[number] > max(_MIN_STALL_NS, self._slow_ns)
            or (index.max_latencies_ns[number] > self._slow_ns and self.has_backlog(max(0, number - 1)))  # its rest
            or (index.failures[number] and not self._has_failures)
        ]

    def low_seconds(self, span: range) -> float:
        """Return how long the throughput was low. A second at the edge of a dip counts in part."""
        index, total = self._index, 0.0
        for dip in self._find_dips(span):
            inner = dip[1:-1]
            depth = self._rate - (index.mean_rate(inner) if inner else min(map(index.rate, dip)))
            seconds = index.seconds(inner) + sum(
                index.seconds(range(edge, edge + 1)) * min(1.0, (self._rate - index.rate(edge)) / depth)
                for edge in {dip[0], dip[-1]}
            )
            if not index.has_responses[dip[-1]] and dip.stop in span:
                # Catching up hides the rest of the standstill, but the longest latency shows it.
                seconds = max(seconds, min(seconds + 1, index.max_latencies_ns[dip.stop] / NS_PER_SECOND))
            total += seconds
        return total

    def _find_dips(self, span: range) -> list[range]:
        index, dips = self._index, []
        span = range(span.start, min(span.stop, index.whole_window_count))
        for is_low, group in groupby(span, lambda number: index.rate(number) < LOW_SHARE * self._rate):
            numbers = list(group)
            dip = range(numbers[0], numbers[-1] + 1)
            if is_low and (
                self._rate - index.mean_rate(dip) > self._noise.margin(len(dip), max(_SEARCHED_SECONDS, len(span)))
                or min(map(index.rate, dip)) < self._surely_low_rate
            ):
                dips.append(dip)
        return dips


class DisturbanceEnd(NamedTuple):
    """The numbers of the first window after an operation and its effects, and of the first after the effects alone.

    ``after`` is ``None`` while the effects last. ``recovered`` is also ``None`` if the clients have found a new level.
    """

    after: int | None = None
    recovered: int | None = None


def find_end_of_disturbance(
    index: TimeSeriesCache, normal: NormalLevel, span: range, operation_end: int, steady_s: float
) -> DisturbanceEnd:
    """Find where the effects of an operation end, which lasted from the start of ``span`` until ``operation_end``."""
    calm_s = min(_CALM_S, steady_s)

    def first_calm_window(level: NormalLevel) -> int:
        calm = span.start
        for number in level.disturbed_windows(span):
            if index.seconds(range(max(calm, operation_end), number)) >= calm_s:
                break
            calm = number + 1
        return calm

    last, recovered = min(span.stop, index.whole_window_count), first_calm_window(normal)
    if operation_end >= last:
        return DisturbanceEnd()
    is_overdue = index.seconds(range(operation_end, last)) >= STEADY_PERIODS_TO_RECOVER * steady_s
    if recovered < last and (not is_overdue or index.seconds(range(recovered, last)) >= calm_s):
        return DisturbanceEnd(max(recovered, operation_end), recovered)
    latest = range(index.window_at(index.ends_ns[last - 1] / NS_PER_SECOND - steady_s), last)
    is_serving = index.has_responses[latest[0]] and index.has_responses[latest[-1]]
    if not is_overdue or not is_serving or all(map(normal.has_backlog, latest[: len(latest) // 2 + 1])):
        return DisturbanceEnd()
    return DisturbanceEnd(min(latest.start, max(first_calm_window(NormalLevel(index, latest)), operation_end)))
