"""Measures how far a phase has fallen behind its target rate, for the ``rate`` SLO and the warning "Target missed".

A phase waits for its last responses. That wait is no lag if the store is merely slow, and a few stragglers cost only
themselves. But with enough clients, an overloaded store's whole backlog is among these responses. So the phase is
judged at the best moment after its last operation was due and sent. Later responses count if their latency was usual.
"""

from __future__ import annotations

from statistics import median_low
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.windows import Window, WindowSeries

__all__ = ["TargetLag", "measure_target_lag"]

_Part = TypeVar("_Part", "Series", "WindowSeries")
_FIRST_WINDOWS = 60
"""So many windows show the usual latency."""
_MIN_WINDOWS_FOR_TAIL = 3
_MAX_LATENCY_GROWTH = 1.5
"""The first operations are few, so the slowest of later ones may take this many times as long by chance."""
_MAX_LAST_WINDOWS = 600
"""Limits the reading after a phase that was hours late. No operation waits longer for its response."""


class TargetLag(NamedTuple):
    """The records that a phase has ``served`` of those that were ``due``, at ``rate`` records a second."""

    served: float
    due: float
    rate: float

    @property
    def share(self) -> float:
        """The achieved throughput as a fraction of the target rate."""
        return self.served / self.due if self.due else 0.0

    @property
    def late_ns(self) -> float:
        """The time in which the schedule has as many records as are missing."""
        return (self.due - self.served) / self.rate * NS_PER_SECOND


def measure_target_lag(phase: PhaseCounts, rate: float, unused_slots: int, *, counts_failures: bool) -> TargetLag:
    """Return how far a phase was behind a schedule of ``rate`` records a second.

    ``unused_slots`` is the room left in its batches. With ``counts_failures``, a failed operation is served too.
    """
    outcomes = phase.accounting
    ended = outcomes.done if counts_failures else outcomes.ok + outcomes.not_found
    served = max(0, ended * phase.batch - unused_slots)
    due: float = (outcomes.done + outcomes.dropped) * phase.batch - unused_slots
    if phase.records_by_kind:  # the batches that were not loaded may be smaller than ``batch``
        due = min(due, max(served, rate * phase.elapsed_ns / NS_PER_SECOND))
    fastest_ns = min((part.service.min_ns for part in _responses(phase.series) if part.count), default=0)

    def lag_at(at_ns: float, later_operations: int) -> TargetLag:
        in_time = served * (1 - later_operations / max(1, ended))
        return TargetLag(in_time, max(due, rate * (at_ns - fastest_ns) / NS_PER_SECOND), rate)

    candidates = [lag_at(phase.elapsed_ns, 0)]
    if phase.windows and phase.windows[0].has_histograms:
        end_ns = due / rate * NS_PER_SECOND
        usual_ns = _longest_usual_latency_ns(phase.windows, end_ns) or 2 * fastest_ns
        for at_ns, count in _count_late_operations(phase.windows, end_ns, usual_ns, counts_failures=counts_failures):
            if count > phase.clients:  # some of them were not sent yet
                break
            candidates.append(lag_at(at_ns, count))
    return max(candidates, key=lambda lag: lag.share)


def _count_late_operations(
    windows: Sequence[Window], end_ns: float, usual_ns: int, *, counts_failures: bool
) -> Iterator[tuple[int, int]]:
    """Yield moments from the last window back to ``end_ns``, with the unusually slow operations that ended later."""
    late, window_end_ns = 0, windows[-1].end_ns
    for number in reversed(range(len(windows))[-_MAX_LAST_WINDOWS:]):
        window = windows[number]
        if window.end_ns <= end_ns or window.end_ns < window_end_ns:  # a worker keeps only some of its windows
            return
        for part in window.series.values() if counts_failures else _responses(window.series):
            latencies = part.latencies()
            late += min(part.count, latencies.total - latencies.at_or_below(usual_ns))  # it has dropped ones too
        window_end_ns = window.start_ns
        yield window.start_ns, late


def _longest_usual_latency_ns(windows: Sequence[Window], end_ns: float) -> int:
    """Return the longest latency that is no sign of a backlog; 0 if no window before ``end_ns`` shows it.

    It is the longest of a typical second, unless the first second's operations, which met no backlog, were much faster.
    """
    seconds = [(one, _response_times(one)) for one in windows[:_FIRST_WINDOWS] if one.end_ns <= end_ns]
    seconds = [(window, latencies) for window, latencies in seconds if latencies.total]
    if not seconds:
        return 0
    first_ns = opening_ns = seconds[0][1].max_ns
    for window, latencies in seconds:
        was_all_slower = latencies.value_at_percentile(1) > opening_ns  # as after a stall
        if latencies.max_ns >= window.start_ns and not was_all_slower:
            first_ns = max(first_ns, latencies.max_ns)
    typical_ns = median_low(latencies.max_ns for _, latencies in seconds)
    if len(seconds) >= _MIN_WINDOWS_FOR_TAIL:  # by chance, the last operations can exceed it by the length of its tail
        typical_ns += median_low(one.max_ns - min(one.max_ns, one.value_at_percentile(90)) for _, one in seconds)
    return min(round(_MAX_LATENCY_GROWTH * first_ns), typical_ns)


def _response_times(window: Window) -> CoarseCounts:
    return sum((part.latencies() for part in _responses(window.series) if part.count), CoarseCounts())


def _responses(series: Mapping[str, _Part]) -> list[_Part]:
    return [part for name, part in series.items() if not name.endswith(FAILED_SERIES_SUFFIXES)]
