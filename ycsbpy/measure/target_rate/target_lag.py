"""Measures how far a phase has fallen behind its target rate, for the ``rate`` SLO and the warning "Target missed".

It compares the operations that had a response when the schedule ended with those that were due, apart from the ones
that are normally under way. By Little's law, these are the rate times the mean latency. A later moment counts instead
if that gives more, as when a phase goes on until it has sent a number of operations.

That mean is of the latencies before any backlog. The time line files a response under the second in which it came, so
its first seconds lack the slow ones. Here, each is filed under the second in which its request was sent instead.
"""

import math
from bisect import bisect_right
from itertools import pairwise
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ycsbpy.measure.objectives import OperationLatencies
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.windows import Window, WindowSeries

_MISSED_SHARE = 0.98
_MIN_MISSED_NS = 100_000_000
_CHANCE_DEVIATIONS = 3
_MAX_LAST_WINDOWS = 600
"""Limits the reading after a phase that was hours late. No operation waits longer for its response."""

_FIRST_WINDOWS = 60
_MAX_COHORTS = 10
_MIN_SHARE_OF_LARGEST_COHORT = 0.25
"""The mean of a few says little. But the burst after a stall must not push out the calm seconds before it."""
_STANDARD_ERRORS = 4
_SLICE_RATIO = 1.25
_QUEUED_RATIO = 1.5
"""A second had a backlog if even its fastest responses took this many times the first second's median."""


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
    for ns, count in _slice_latencies(latencies):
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

    def under_way(cohort: _Cohort) -> float:
        return sum(due_in_last(ns) * count for ns, count in cohort.latencies) / cohort.size

    least = due_in_last(fastest_ns)
    cohorts = _find_calm_cohorts(phase.windows, end_ns)
    usual = fmean(map(under_way, cohorts)) if cohorts else least
    has_random_arrivals = bool(phase.scheduled_ns)
    variance = usual if has_random_arrivals else max(0, usual - least)  # even arrivals and latencies have none
    most = usual + _CHANCE_DEVIATIONS * math.sqrt(variance)
    if cohorts:  # a backlog that has grown from the start had lengthened their latencies too
        sent_ns = fmean(cohort.sent_ns for cohort in cohorts)
        usual -= max(0, waiting - usual) * sent_ns / (end_ns - sent_ns)
    queue_ns = _find_final_queue_ns(phase.windows, end_ns)
    if queue_ns:  # a stall in the first seconds must not excuse it
        most = min(most, waiting + least - due_in_last(queue_ns))
    return max(least, min(usual, most)), most


class _Cohort(NamedTuple):
    """The operations that were sent in one ``second``. ``latencies`` has pairs of nanoseconds and a count."""

    second: int
    latencies: list[tuple[float, float]]

    @property
    def sent_ns(self) -> float:
        return (self.second + 1 / 2) * NS_PER_SECOND

    @property
    def size(self) -> float:
        return sum(count for _, count in self.latencies)

    @property
    def mean_ns(self) -> float:
        return sum(ns * count for ns, count in self.latencies) / self.size

    @property
    def standard_error_ns(self) -> float:
        mean_ns = self.mean_ns
        return math.sqrt(sum((ns - mean_ns) ** 2 * count for ns, count in self.latencies)) / self.size


def _find_calm_cohorts(windows: Sequence[Window], end_ns: float) -> list[_Cohort]:
    """Return those first seconds of a schedule whose operations were fastest on average, apart from chance."""
    if end_ns <= NS_PER_SECOND:  # nothing tells its beginning from its end
        return []
    seconds_in_first_half = max(1, int(end_ns / 2 / NS_PER_SECOND))
    cohorts = _sort_into_cohorts(windows, end_ns, min(_MAX_COHORTS, seconds_in_first_half))
    too_few = _MIN_SHARE_OF_LARGEST_COHORT * max(cohort.size for cohort in cohorts)
    cohorts = [cohort for cohort in cohorts if cohort.size > too_few]
    lowest_ns = min((cohort.mean_ns for cohort in cohorts), default=0)
    return [one for one in cohorts if one.mean_ns <= lowest_ns + _STANDARD_ERRORS * one.standard_error_ns]


def _sort_into_cohorts(windows: Sequence[Window], end_ns: float, count: int) -> list[_Cohort]:
    """Spread each response over the seconds in which its request can have been sent."""
    cohorts = [_Cohort(second, []) for second in range(count)]
    for window, ns, responses in _responses_without_queue(windows, end_ns):
        earliest_ns = max(0, window.start_ns - ns)
        latest_ns = max(1, window.end_ns - ns)
        for cohort in cohorts:
            start_ns = cohort.second * NS_PER_SECOND
            overlap_ns = min(latest_ns, start_ns + NS_PER_SECOND) - max(earliest_ns, start_ns)
            if overlap_ns > 0:
                cohort.latencies.append((ns, responses * overlap_ns / (latest_ns - earliest_ns)))
    return cohorts


def _responses_without_queue(windows: Sequence[Window], end_ns: float) -> Iterator[tuple[Window, float, float]]:
    """Yield each of the first windows with each latency in it and its count, unless it queued or hung."""
    median_ns = _first_median_ns(windows)
    for window in windows[:_FIRST_WINDOWS]:
        latencies = _service_times([window])
        if not latencies.total or window.start_ns - latencies.max_ns >= _MAX_COHORTS * NS_PER_SECOND:
            continue
        queue_ns = _queue_ns(latencies, median_ns) if window.start_ns < end_ns else 0
        for ns, count in _slice_latencies(latencies):
            has_hung_throughout = ns > end_ns - NS_PER_SECOND / 2
            if ns >= 2 * queue_ns and not has_hung_throughout:
                yield window, ns, count


def _find_final_queue_ns(windows: Sequence[Window], end_ns: float) -> int:
    """Return how long even the fastest responses took in the last second before ``end_ns``, if they queued; else 0."""
    first = bisect_right(windows, end_ns - NS_PER_SECOND, key=lambda window: window.end_ns)
    last_second = (window for window in windows[first : first + 2] if window.start_ns < end_ns)
    return _queue_ns(_service_times(last_second), _first_median_ns(windows))


def _service_times(windows: Iterable[Window]) -> CoarseCounts:
    """Return the service times of the successful operations."""
    parts = (part for one in windows for name, part in one.series.items() if not name.endswith(FAILED_SERIES_SUFFIXES))
    return sum((part.service for part in parts), CoarseCounts())


def _first_median_ns(windows: Sequence[Window]) -> int:
    seconds = (_service_times([window]) for window in windows[:_FIRST_WINDOWS])
    return next((latencies.value_at_percentile(50) for latencies in seconds if latencies.total), 0)


def _queue_ns(latencies: CoarseCounts, first_median_ns: int) -> int:
    """Return how long the fastest responses took, if that shows a backlog; else 0."""
    fastest_ns = latencies.value_at_percentile(1) if latencies.total else 0
    return fastest_ns if fastest_ns > _QUEUED_RATIO * first_median_ns else 0


def _slice_latencies(latencies: CoarseCounts) -> list[tuple[float, float]]:
    """Return a histogram as pairs of nanoseconds and a count, which have its exact total and mean."""
    ranks = [0]
    edge_ns = max(1.0, latencies.value_at_percentile(1))
    while edge_ns < latencies.max_ns:
        ranks.append(latencies.at_or_below(round(edge_ns)))
        edge_ns *= _SLICE_RATIO
    slices = []
    for low, high in pairwise([*ranks, latencies.total]):
        if high > low:
            middle_percentile = 100 * (low + high) / 2 / latencies.total
            slices.append((latencies.value_at_percentile(middle_percentile), high - low))
    scale = latencies.sum_ns / max(1, sum(ns * count for ns, count in slices))
    return [(ns * scale, count) for ns, count in slices]
