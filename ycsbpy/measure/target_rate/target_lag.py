"""Measures how far a phase has fallen behind its target rate, for the ``rate`` SLO and the warning "Target missed".

It compares the operations that had a response when the schedule ended with those that were due, apart from the ones
that are normally under way. By Little's law, these are the rate times the mean latency. A later moment counts instead
if that gives more, as when a phase goes on until it has sent a number of operations.
"""

from __future__ import annotations

import math
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.target_rate.normal_latency import find_calm_cohorts, find_final_queue_ns, slice_latencies
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.windows import Window, WindowSeries

__all__ = ["TargetLag", "measure_target_lag"]

_MISSED_SHARE = 0.98
_MIN_MISSED_NS = 100_000_000
_CHANCE_DEVIATIONS = 3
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

    @property
    def is_missed(self) -> bool:
        """Whether so much is missing that the phase has not kept up."""
        return self.share <= _MISSED_SHARE and self.late_ns >= _MIN_MISSED_NS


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
    responses = (part for name, part in phase.series.items() if not name.endswith(FAILED_SERIES_SUFFIXES))
    fastest_ns = min((part.service.min_ns for part in responses if part.count), default=0)

    def lag_at(at_ns: float, waiting: float = 0, under_way: float = 0) -> TargetLag:
        size = served / max(1, ended)
        answered, due_by_then = served - waiting * size, max(due, rate * at_ns / NS_PER_SECOND)
        share = answered / max(size, 1, due_by_then - under_way * size)
        return TargetLag(min(served, share * due_by_then), due_by_then, rate)

    candidates = [lag_at(phase.elapsed_ns - fastest_ns)]
    if ended and phase.windows and phase.windows[0].has_histograms:
        end_ns = due / rate * NS_PER_SECOND
        moments = _count_later_responses(phase.windows, end_ns, counts_failures=counts_failures)
        # With more, some operations were not sent yet.
        if waiting := {at_ns: count for at_ns, count in moments if count <= phase.clients}:
            usual, most = _normally_under_way(phase, end_ns, fastest_ns, waiting[min(waiting)])
            candidates += [lag_at(at_ns, count, usual) for at_ns, count in waiting.items()]
            if waiting.get(end_ns, math.inf) <= most:
                candidates.append(lag_at(end_ns))
    return max(candidates, key=lambda lag: lag.share)


def _count_later_responses(
    windows: Sequence[Window], end_ns: float, *, counts_failures: bool
) -> Iterator[tuple[float, float]]:
    """Yield moments from the last window back to ``end_ns``, each with the number of operations that ended after it."""
    later, window_end_ns = 0, windows[-1].end_ns
    for number in reversed(range(len(windows))[-_MAX_LAST_WINDOWS:]):
        window = windows[number]
        if window.end_ns <= end_ns or window.end_ns < window_end_ns:  # a worker keeps only some of its windows
            return
        parts = [
            part
            for name, part in window.series.items()
            if part.count and (counts_failures or not name.endswith(FAILED_SERIES_SUFFIXES))
        ]
        if window.start_ns <= end_ns:
            yield end_ns, later + sum(_count_after(end_ns, part, window) for part in parts)
            return
        later, window_end_ns = later + sum(part.count for part in parts), window.start_ns
        yield window.start_ns, later


def _count_after(end_ns: float, part: WindowSeries, window: Window) -> float:
    """Estimate how many of a window's responses came after the schedule's end, which lies in it."""
    latencies, later = part.latencies(), 0.0
    if not window.start_ns:  # in so short a phase, only the fastest are sure not to belong to a backlog
        return min(part.count, latencies.total - latencies.at_or_below(2 * latencies.value_at_percentile(1)))
    for ns, count in slice_latencies(latencies):
        first_ns, last_ns = max(window.start_ns, ns), min(window.end_ns, end_ns + ns)  # it was due within the schedule
        later += count if first_ns >= end_ns else count * (last_ns - end_ns) / (last_ns - first_ns)
    return later * part.count / max(1, latencies.total)  # the total includes dropped operations


def _normally_under_way(phase: PhaseCounts, end_ns: float, fastest_ns: int, waiting: float) -> tuple[float, float]:
    """Return how many operations a store that keeps up has under way at the end, and the most that chance explains."""
    rate = (phase.accounting.done + phase.accounting.dropped) * NS_PER_SECOND / max(1, end_ns)

    def due_in_last(ns: float) -> float:
        last_rate = mean_target_rate(phase.targets, round(end_ns - ns), round(end_ns))
        return (rate if last_rate is None else last_rate / phase.batch) * ns / NS_PER_SECOND

    usual = least = due_in_last(fastest_ns)
    cohorts, earlier_backlog = find_calm_cohorts(phase.windows, end_ns, rate), 0.0
    if cohorts:
        usual = fmean(sum(due_in_last(ns) * count for ns, count in one.latencies) / one.size for one in cohorts)
        # A backlog that has grown from the start had lengthened those latencies too.
        sent_ns = fmean(one.sent_ns for one in cohorts)
        earlier_backlog = max(0, waiting - usual) * sent_ns / (end_ns - sent_ns)
    variance = usual if phase.scheduled_ns else max(0, usual - least)  # even arrivals and latencies have none
    most = usual + _CHANCE_DEVIATIONS * math.sqrt(variance)
    usual -= earlier_backlog
    if queue_ns := find_final_queue_ns(phase.windows, end_ns):  # a stall in the first seconds must not excuse it
        most = min(most, waiting + least - due_in_last(queue_ns))
    return min(phase.clients, max(least, min(usual, most))), most
