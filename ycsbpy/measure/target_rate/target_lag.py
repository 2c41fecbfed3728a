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
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.objectives import OperationLatencies
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.target_rate.normal_latency import Cohort
    from ycsbpy.measure.windows import Window, WindowSeries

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


def has_dropped_too_many(series: Mapping[str, OperationLatencies], rate: float) -> bool:
    """Whether a running phase misses its target of ``rate`` operations a second by dropping them.

    Only the response times include the dropped ones. A backlog shows in the latencies instead.
    """
    parts = [part for name, part in series.items() if name != TOTAL]
    sent = sum(part.service.total for part in parts)
    due = sum(part.response.total for part in parts if part.response is not None)
    return due > sent and TargetLag(sent, due, rate).is_missed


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
    records_per_operation = served / max(1, ended)

    def lag_at(at_ns: float, waiting: float = 0, normally_waiting: float = 0) -> TargetLag:
        answered = served - waiting * records_per_operation
        due_by_then = max(due, rate * at_ns / NS_PER_SECOND)
        expected = max(1, records_per_operation, due_by_then - normally_waiting * records_per_operation)
        return TargetLag(min(served, answered / expected * due_by_then), due_by_then, rate)

    fastest_ns = _fastest_response_ns(phase)
    candidates = [lag_at(phase.elapsed_ns - fastest_ns)]
    end_ns = due / rate * NS_PER_SECOND
    waiting_at = _count_waiting(phase, end_ns, counts_failures=counts_failures) if ended else {}
    if waiting_at:
        usual, most = _normally_under_way(phase, end_ns, fastest_ns, waiting_at[min(waiting_at)])
        candidates += [lag_at(at_ns, waiting, usual) for at_ns, waiting in waiting_at.items()]
        if waiting_at.get(end_ns, math.inf) <= most:
            candidates.append(lag_at(end_ns))
    return max(candidates, key=lambda lag: lag.share)


def _fastest_response_ns(phase: PhaseCounts) -> int:
    responses = (part for name, part in phase.series.items() if not name.endswith(FAILED_SERIES_SUFFIXES))
    return min((part.service.min_ns for part in responses if part.count), default=0)


def _count_waiting(phase: PhaseCounts, end_ns: float, *, counts_failures: bool) -> dict[float, float]:
    """Return how many operations waited for their response at the schedule's end, and as each later window began."""
    windows = phase.windows
    if not windows or not windows[0].has_histograms:
        return {}
    waiting_at: dict[float, float] = {}
    waiting = 0.0
    at_ns: float = windows[-1].end_ns
    for number in reversed(range(len(windows))[-_MAX_LAST_WINDOWS:]):
        window = windows[number]
        if window.end_ns <= end_ns or window.end_ns < at_ns:  # a worker keeps only some of its windows
            break
        at_ns = max(window.start_ns, end_ns)
        for name, part in window.series.items():
            if part.count and (counts_failures or not name.endswith(FAILED_SERIES_SUFFIXES)):
                waiting += part.count if window.start_ns > end_ns else _count_after(end_ns, part, window)
        if waiting > phase.clients:  # some of them were not even sent yet
            break
        waiting_at[at_ns] = waiting
    return waiting_at


def _count_after(end_ns: float, part: WindowSeries, window: Window) -> float:
    """Estimate how many of a window's responses came after the schedule's end, which lies in it."""
    latencies = part.latencies()
    if not window.start_ns:  # in so short a phase, only the fastest are sure not to belong to a backlog
        return min(part.count, latencies.total - latencies.at_or_below(2 * latencies.value_at_percentile(1)))
    later = 0.0
    for ns, count in slice_latencies(latencies):
        # It was due within the schedule, so its response came between these times.
        earliest_ns = max(window.start_ns, ns)
        latest_ns = min(window.end_ns, end_ns + ns)
        if earliest_ns >= end_ns:
            later += count
        else:
            later += count * (latest_ns - end_ns) / (latest_ns - earliest_ns)
    return later * part.count / max(1, latencies.total)  # the total includes dropped operations


def _normally_under_way(phase: PhaseCounts, end_ns: float, fastest_ns: int, waiting: float) -> tuple[float, float]:
    """Return how many operations a store that keeps up has under way at the end, and the most that chance explains."""
    mean_rate = (phase.accounting.done + phase.accounting.dropped) * NS_PER_SECOND / max(1, end_ns)

    def due_in_last(ns: float) -> float:
        stage_rate = mean_target_rate(phase.targets, round(end_ns - ns), round(end_ns))
        rate = mean_rate if stage_rate is None else stage_rate / phase.batch
        return rate * ns / NS_PER_SECOND

    def under_way(cohort: Cohort) -> float:
        return sum(due_in_last(ns) * count for ns, count in cohort.latencies) / cohort.size

    least = due_in_last(fastest_ns)
    cohorts = find_calm_cohorts(phase.windows, end_ns)
    usual = fmean(map(under_way, cohorts)) if cohorts else least
    has_random_arrivals = bool(phase.scheduled_ns)
    variance = usual if has_random_arrivals else max(0, usual - least)  # even arrivals and latencies have none
    most = usual + _CHANCE_DEVIATIONS * math.sqrt(variance)
    if cohorts:  # a backlog that has grown from the start had lengthened their latencies too
        sent_ns = fmean(cohort.sent_ns for cohort in cohorts)
        usual -= max(0, waiting - usual) * sent_ns / (end_ns - sent_ns)
    queue_ns = find_final_queue_ns(phase.windows, end_ns)
    if queue_ns:  # a stall in the first seconds must not excuse it
        most = min(most, waiting + least - due_in_last(queue_ns))
    return max(least, min(usual, most)), most
