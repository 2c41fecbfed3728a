"""An in-memory cache of a few metrics for each second of a phase, such as the success count and the p99.

The full time series is in a temporary file, which takes seconds to read after a three-day run. The cache is filled
during the run to avoid such reads.
"""

from array import array
from bisect import bisect_left, bisect_right
from itertools import repeat
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.series_names import denotes_successful_operations, operation_name_of
from ycsbpy.measure.success_gaps import SuccessGaps
from ycsbpy.measure.windows import WindowLog, added
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.success_gaps import WindowActivity
    from ycsbpy.measure.windows import StoreWindow, Window

FAILED_SERIES_SUFFIXES = ("-FAILED", "-UNKNOWN")
_NO_LATENCY_SENTINEL = -1
_PAUSED_WINDOW_NS = 1.5 * NS_PER_SECOND


def has_non_error_responses(window: Window) -> bool:
    """Whether any operation in a window completed without failing."""
    return any(part.count and not name.endswith(FAILED_SERIES_SUFFIXES) for name, part in window.series.items())


class TimeSeriesCache:
    """An in-memory summary of a phase's time series, which avoids reading the full series from its file.

    Arrays such as ``successes`` have one entry per time window. Three attributes are totals over all windows:

    - ``failed``, ``unknown``: the numbers of operations with these outcomes.
    - ``stores``: the request latencies of each TiKV store.
    """

    def __init__(self) -> None:
        self.starts_ns, self.ends_ns, self.successes = array("q"), array("q"), array("d")
        self.has_responses, self.failures, self.max_latencies_ns = bytearray(), array("d"), array("d")
        self.max_service_ns, self.total_service_ns = array("d"), array("d")
        self.mean_waits_ns = array("d")
        """How long the operations of each window waited for a free client, which shows an open loop's backlog."""
        self.mean_latencies_ns = array("d")
        """The mean of each window without its slowest operation, which shows a backlog in the database too.

        It is 0 in a closed loop, which has no backlog.
        """
        self.failed = self.unknown = 0
        self.stores: dict[int, StoreWindow] = {}
        self.success_gaps: dict[str, SuccessGaps] = {}
        """By operation, and ``TOTAL`` for all. It is empty for a time line that was read from a report."""
        self.response_gaps = SuccessGaps()
        """The gaps of ``TOTAL``, but "not found" and pauses of the client end them. A report gives whole windows."""
        self.sending_window_count = 0
        """The number of windows, without the last ones in which the phase only waited for operations in flight."""
        self._p99_ns: dict[tuple[str, bool], array[int]] = {}

    def add(self, window: Window, activity: WindowActivity | None = None) -> None:
        if activity is None or activity.is_sending or not self.ends_ns:
            self.sending_window_count = len(self.ends_ns) + 1
        if activity is not None:
            self._add_success_times(window, activity)
        successes, failures_before, parts = 0, self.failed + self.unknown, window.series.values()
        for name, part in window.series.items():
            if name.endswith("-FAILED"):
                self.failed += part.count
            elif name.endswith("-UNKNOWN"):
                self.unknown += part.count
            elif denotes_successful_operations(name):
                successes += part.count
                for service in (False, True):
                    if (latencies := part.latencies(service=service)).total:
                        self._get_p99_per_time_window(name, service=service).append(latencies.value_at_percentile(99))
        self.starts_ns.append(window.start_ns)
        self.ends_ns.append(window.end_ns)
        self.successes.append(successes)
        self.has_responses.append(has_non_error_responses(window))
        self.failures.append(self.failed + self.unknown - failures_before)
        self.max_latencies_ns.append(max((part.latencies().max_ns for part in parts), default=0))
        self.max_service_ns.append(max((part.service.max_ns for part in parts), default=0))
        self.total_service_ns.append(sum(part.service.sum_ns for part in parts))
        waited_ns = sum(part.latencies().sum_ns - part.service.sum_ns for part in parts)
        count = sum(part.latencies().total for part in parts)
        self.mean_waits_ns.append(waited_ns / max(1, count))
        others_ns = waited_ns + self.total_service_ns[-1] - self.max_latencies_ns[-1]
        is_paced = any(part.response is not None for part in parts)
        self.mean_latencies_ns.append(others_ns / max(1, count - 1) if is_paced else 0)
        self.stores = added((self.stores, window.stores))
        self._add_response_times(window, activity)

    def _add_response_times(self, window: Window, activity: WindowActivity | None) -> None:
        number = len(self.ends_ns) - 1
        responses = sum(part.count for part in window.series.values()) - int(self.failures[number])
        spans = [(first, last) for _, first, last in activity.successes] if activity else []
        if self.was_client_paused(number) or (responses and not spans) or responses > 2 * self.successes[number]:
            spans = [(self.ends_ns[number - 1] if number else 0, window.end_ns)]
        self.response_gaps.add(number, responses, spans)

    def was_client_paused(self, window: int) -> bool:
        """Whether a window ended so long after the previous one that it says nothing about the server."""
        return self.ends_ns[window] - (self.ends_ns[window - 1] if window else 0) >= _PAUSED_WINDOW_NS

    def _add_success_times(self, window: Window, activity: WindowActivity) -> None:
        attempts: dict[str, tuple[int, int, int]] = {}
        for name, part in window.series.items():
            succeeded = part.count if denotes_successful_operations(name) else 0
            failed = part.count if name.endswith(FAILED_SERIES_SUFFIXES) else 0
            for operation in (operation_name_of(name), TOTAL):
                successes, failures, longest_ns = attempts.get(operation, (0, 0, 0))
                attempts[operation] = successes + succeeded, failures + failed, max(longest_ns, part.service.max_ns)
        whole = (window.start_ns, window.end_ns)  # for a window that was too long to give times
        for operation, (successes, failures, longest_ns) in attempts.items():
            spans = [(first, last) for name, first, last in activity.successes if operation in (name, TOTAL)]
            failures_ns = [at_ns for name, at_ns in activity.failures if operation in (name, TOTAL)]
            gaps = self.success_gaps.setdefault(operation, SuccessGaps())
            gaps.add(len(self.ends_ns), successes, spans or ([whole] if successes else []), failures_ns)
            gaps.add_attempts(len(self.ends_ns), failures, longest_ns)

    @property
    def whole_window_count(self) -> int:
        """The number of windows in which operations were sent, without a last one too short for a reliable rate."""
        last = self.sending_window_count - 1
        return last + (self.ends_ns[last] - self.starts_ns[last] >= min(self.ends_ns[0], NS_PER_SECOND) * 0.9)

    def window_at(self, second: float) -> int:
        """Return the number of the window that contains a time since the phase began, or of the nearest one."""
        return min(len(self.ends_ns) - 1, bisect_right(self.ends_ns, second * NS_PER_SECOND))

    def windows_between(self, start_ns: float, end_ns: float) -> range:
        """Return the windows that overlap a time span."""
        return range(bisect_right(self.ends_ns, start_ns), bisect_left(self.starts_ns, end_ns))

    def seconds(self, windows: range) -> float:
        """Return the length of consecutive windows."""
        return (self.ends_ns[windows[-1]] - self.starts_ns[windows[0]]) / NS_PER_SECOND if windows else 0.0

    def rate(self, window: int) -> float:
        """Return the successful operations per second in one window."""
        return self.successes[window] * NS_PER_SECOND / max(1, self.ends_ns[window] - self.starts_ns[window])

    def mean_rate(self, windows: range) -> float:
        """Return the successful operations per second in consecutive windows."""
        return sum(self.successes[windows.start : windows.stop]) / (self.seconds(windows) or 1)

    def p99_ns(self, name: str, *, service: bool) -> list[int | None]:
        """Return the p99 of the operation ``name`` in each time window; ``None`` where it has no latencies."""
        return [
            None if value == _NO_LATENCY_SENTINEL else value
            for value in self._get_p99_per_time_window(name, service=service)
        ]

    def _get_p99_per_time_window(self, name: str, *, service: bool) -> array[int]:
        values = self._p99_ns.setdefault((name, service), array("q"))
        values.extend(repeat(_NO_LATENCY_SENTINEL, len(self.ends_ns) - len(values)))
        return values


def append_window(log: WindowLog, window: Window, activity: WindowActivity) -> None:
    """Add a window that was just measured to a time series, and with its activity to the in-memory summary."""
    index = get_time_series_cache(log)
    log.append(window)
    if len(log) > len(index.ends_ns):  # a full log takes no more
        index.add(window, activity)


def get_time_series_cache(windows: Sequence[Window]) -> TimeSeriesCache:
    """Return an in-memory summary of a run's per-second metrics, such as the success counts and p99 latencies.

    If ``windows`` is backed by a file, the summary is cached, and later calls read only the newly added entries.
    """
    index = TimeSeriesCache()
    if isinstance(windows, WindowLog):
        index = vars(windows).setdefault("_index", index)
    for number in range(len(index.ends_ns), len(windows)):
        index.add(windows[number])
    return index
