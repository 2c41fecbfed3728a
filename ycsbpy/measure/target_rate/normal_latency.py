"""Finds the latencies that a phase's operations had before any backlog, for the share of the target rate.

The time line files a response under the second in which it came, so its first seconds lack the slow ones. Here, each
is filed under the time at which its request was sent instead.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from itertools import pairwise
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.measure.windows import Window

__all__ = ["Cohort", "find_calm_cohorts", "find_final_queue_ns", "slice_latencies"]

_FIRST_WINDOWS = 60
_MAX_COHORTS = 10
_MIN_COHORT_SIZE = 100
_MIN_SIZE_FOR_MEAN = 20
_STANDARD_ERRORS = 4
_SLICE_RATIO = 1.25
_MIN_QUEUED_RESPONSES = 10
_QUEUED_RATIO = 1.5
"""A second had a backlog if even its fastest responses took this many times the first second's median."""


class Cohort(NamedTuple):
    """The operations that were sent around ``sent_ns``. ``latencies`` has pairs of nanoseconds and a count."""

    sent_ns: float
    latencies: list[tuple[float, float]]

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


def find_calm_cohorts(windows: Sequence[Window], end_ns: float, rate: float) -> list[Cohort]:
    """Return those of the first seconds whose operations were fastest on average, apart from chance.

    The schedule has ``rate`` operations a second until ``end_ns``. At a low rate, several seconds form one cohort.
    """
    length_ns = max(NS_PER_SECOND, min(_MIN_COHORT_SIZE / rate * NS_PER_SECOND, end_ns / 2))
    if end_ns <= length_ns:  # nothing tells its beginning from its end
        return []
    count = max(1, min(_MAX_COHORTS, int(end_ns / 2 / length_ns)))
    cohorts = [Cohort((number + 0.5) * length_ns, []) for number in range(count)]
    for window, latencies, queued_ns in _first_windows(windows, end_ns):
        if window.start_ns - latencies.max_ns >= count * length_ns:
            continue
        for ns, responses in slice_latencies(latencies):
            if not queued_ns < ns <= end_ns - length_ns / 2:  # it has queued, or hung for the whole run
                continue
            first_ns, last_ns = max(0, window.start_ns - ns), max(1, window.end_ns - ns)
            for number, cohort in enumerate(cohorts):
                overlap_ns = min(last_ns, (number + 1) * length_ns) - max(first_ns, number * length_ns)
                if overlap_ns > 0:
                    cohort.latencies.append((ns, responses * overlap_ns / (last_ns - first_ns)))
    # The mean of a few says little. But the burst after a stall must not push out the calm seconds before it.
    too_few = min(_MIN_SIZE_FOR_MEAN, max(cohort.size for cohort in cohorts) / 2)
    cohorts = [cohort for cohort in cohorts if cohort.size > too_few]
    lowest_ns = min((cohort.mean_ns for cohort in cohorts), default=0)
    return [one for one in cohorts if one.mean_ns <= lowest_ns + _STANDARD_ERRORS * one.standard_error_ns]


def find_final_queue_ns(windows: Sequence[Window], end_ns: float) -> int:
    """Return how long even the fastest responses took in the last second before ``end_ns``, if they queued; else 0."""
    first = bisect_right(windows, end_ns - NS_PER_SECOND, key=lambda window: window.end_ns)
    last = (window for window in windows[first : first + 2] if window.start_ns < end_ns)
    return _queue_ns(_service_times(last), _first_median_ns(windows))


def _first_windows(windows: Sequence[Window], end_ns: float) -> Iterator[tuple[Window, CoarseCounts, int]]:
    """Yield the first windows with their service times, and up to which of these a queue is the main cause."""
    median_ns = _first_median_ns(windows)
    for window in windows[:_FIRST_WINDOWS]:
        if (latencies := _service_times([window])).total:
            queue_ns = _queue_ns(latencies, median_ns) if window.start_ns < end_ns else 0
            yield window, latencies, 2 * queue_ns if queue_ns else -1


def _service_times(windows: Iterable[Window]) -> CoarseCounts:
    """Return the service times of the successful operations."""
    parts = (part for one in windows for name, part in one.series.items() if not name.endswith(FAILED_SERIES_SUFFIXES))
    return sum((part.service for part in parts), CoarseCounts())


def _first_median_ns(windows: Sequence[Window]) -> int:
    seconds = (_service_times([window]) for window in windows[:_FIRST_WINDOWS])
    return next((latencies.value_at_percentile(50) for latencies in seconds if latencies.total), 0)


def _queue_ns(latencies: CoarseCounts, first_median_ns: int) -> int:
    """Return how long the fastest responses took, if that shows a backlog; else 0."""
    if latencies.total < _MIN_QUEUED_RESPONSES:
        return 0
    fastest_ns = latencies.value_at_percentile(1)
    return fastest_ns if fastest_ns > _QUEUED_RATIO * first_median_ns else 0


def slice_latencies(latencies: CoarseCounts) -> list[tuple[float, float]]:
    """Return a histogram as pairs of nanoseconds and a count, which have its exact total and mean."""
    below, edge_ns = [0], max(1.0, latencies.value_at_percentile(1))
    while edge_ns < latencies.max_ns:
        below.append(latencies.at_or_below(round(edge_ns)))
        edge_ns *= _SLICE_RATIO
    ranks = [(low, high) for low, high in pairwise([*below, latencies.total]) if high > low]
    slices = [(latencies.value_at_percentile(100 * fmean(each) / latencies.total), each[1] - each[0]) for each in ranks]
    scale = latencies.sum_ns / max(1, sum(ns * count for ns, count in slices))
    return [(ns * scale, count) for ns, count in slices]
