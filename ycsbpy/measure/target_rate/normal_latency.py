"""Finds the latencies that a phase's operations had before any backlog, for the share of the target rate.

The time line files a response under the second in which it came, so its first seconds lack the slow ones. Here, each
is filed under the second in which its request was sent instead.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import CoarseCounts
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.measure.windows import Window

_FIRST_WINDOWS = 60
_MAX_COHORTS = 10
_MIN_SHARE_OF_LARGEST_COHORT = 0.25
"""The mean of a few says little. But the burst after a stall must not push out the calm seconds before it."""
_STANDARD_ERRORS = 4
_SLICE_RATIO = 1.25
_QUEUED_RATIO = 1.5
"""A second had a backlog if even its fastest responses took this many times the first second's median."""


class Cohort(NamedTuple):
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


def find_calm_cohorts(windows: Sequence[Window], end_ns: float) -> list[Cohort]:
    """Return those first seconds of a schedule whose operations were fastest on average, apart from chance."""
    if end_ns <= NS_PER_SECOND:  # nothing tells its beginning from its end
        return []
    seconds_in_first_half = max(1, int(end_ns / 2 / NS_PER_SECOND))
    cohorts = _sort_into_cohorts(windows, end_ns, min(_MAX_COHORTS, seconds_in_first_half))
    too_few = _MIN_SHARE_OF_LARGEST_COHORT * max(cohort.size for cohort in cohorts)
    cohorts = [cohort for cohort in cohorts if cohort.size > too_few]
    lowest_ns = min((cohort.mean_ns for cohort in cohorts), default=0)
    return [one for one in cohorts if one.mean_ns <= lowest_ns + _STANDARD_ERRORS * one.standard_error_ns]


def _sort_into_cohorts(windows: Sequence[Window], end_ns: float, count: int) -> list[Cohort]:
    """Spread each response over the seconds in which its request can have been sent."""
    cohorts = [Cohort(second, []) for second in range(count)]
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
        for ns, count in slice_latencies(latencies):
            has_hung_throughout = ns > end_ns - NS_PER_SECOND / 2
            if ns >= 2 * queue_ns and not has_hung_throughout:
                yield window, ns, count


def find_final_queue_ns(windows: Sequence[Window], end_ns: float) -> int:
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


def slice_latencies(latencies: CoarseCounts) -> list[tuple[float, float]]:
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
