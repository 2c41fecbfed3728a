"""Aggregates the clients' latencies into overall histograms and a per-second time series.

Clients do not update the shared totals, which would need a lock. Instead, the collector fetches their new latencies
once a second. The time series is written to a file, to limit the memory use of long runs.
"""

from typing import TYPE_CHECKING

from ycsbpy._native.recording import LatencyCounts, LatencyRecorder
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.count_types import Accounting, ErrorCount, Series
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.success_gaps import WindowActivity, slot_times, success_spans
from ycsbpy.measure.summary import Interval, series_name
from ycsbpy.measure.window_index import append_window
from ycsbpy.measure.windows import Window, WindowLog, WindowSeries
from ycsbpy.ops import KIND_NAMES, TOTAL, OpKind, Outcome

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy._native.recording import LatencySampleQueue
    from ycsbpy.measure.sinks import HistogramSink
    from ycsbpy.measure.windows import StoreWindow

_EARLIEST_TIME_WINDOWS_TO_KEEP = 60

HistogramKey = tuple[int, int, bool]
"""Identifies a latency histogram: (operation type, outcome, whether it includes the wait before sending)."""
HistogramsByKey = dict[HistogramKey, LatencyCounts]


def new_latency_recorder(
    *, paced: bool, samples: LatencySampleQueue | None = None, names: Sequence[str] = KIND_NAMES
) -> LatencyRecorder:
    """Create a latency recorder with a histogram for each operation name and outcome.

    Set ``paced`` if the phase has a target rate. Latencies are then also measured from each operation's scheduled
    start.
    """
    return LatencyRecorder(len(names), len(Outcome), response=paced, samples=samples)


class ErrorLog:
    """Counts errors by name, and keeps one example message for each."""

    def __init__(self, names: Sequence[str] = KIND_NAMES) -> None:
        self._names = names
        self._counts: dict[tuple[int, int, str, bool], int] = {}
        self._examples: dict[tuple[int, int, str, bool], str] = {}

    def add(self, kind: int, outcome: int, error: str, detail: str, *, is_script_error: bool) -> None:
        key = (kind, outcome, error, is_script_error)
        self._counts[key] = self._counts.get(key, 0) + 1
        if key not in self._examples:
            self._examples[key] = detail

    def set_count(
        self, kind: int, outcome: int, error: str, count: int, example: str, *, is_script_error: bool = False
    ) -> None:
        """Record that an error has occurred ``count`` times in total, replacing any earlier total.

        This is for the C++ engine, which reports totals instead of single errors.
        """
        key = (kind, outcome, error, is_script_error)
        self._counts[key] = count
        self._examples.setdefault(key, example)

    def __len__(self) -> int:
        return sum(self._counts.values())

    def counts(self) -> tuple[ErrorCount, ...]:
        """Return the errors, the most frequent first."""
        errors = []
        for key in sorted(self._counts, key=lambda key: (-self._counts[key], key)):
            kind, outcome, error, is_script_error = key
            count, example = self._counts[key], self._examples[key]
            errors.append(ErrorCount(self._names[kind], Outcome(outcome).name, error, count, example, is_script_error))
        return tuple(errors)


class LatencyCollector:
    """Collects the latencies from the clients' recorders into a time series and into totals for the phase.

    Times are relative to ``origin_ns``, the start of the phase. ``inner`` is a separate recorder for the read and the
    update inside each read-modify-write.
    """

    def __init__(
        self,
        recorders: Sequence[LatencyRecorder],
        origin_ns: int,
        *,
        paced: bool,
        sinks: Sequence[HistogramSink] = (),
        inner: LatencyRecorder | None = None,
        names: Sequence[str] = KIND_NAMES,
        keeps_all_windows: bool = True,
    ) -> None:
        self._names = names
        self._recorders = recorders
        self._inner = inner
        self._inner_totals: HistogramsByKey = {}
        self._inner_window: HistogramsByKey = {}
        self._sinks = sinks
        self._phase_start_ns = origin_ns
        self._paced = paced
        self._totals: HistogramsByKey = {}
        self._interval_counts: HistogramsByKey = {}
        self._interval_start_ns = 0
        self._last_window_end_ns = 0
        self.windows: WindowLog | list[Window] = WindowLog() if keeps_all_windows else []
        """All windows so far. Without ``keeps_all_windows``, only the earliest and the latest ones."""
        self.activity = WindowActivity()
        """When operations succeeded and failed in the latest window."""

    def close_window(
        self,
        now_ns: int,
        dropped: Iterable[tuple[int, int]] = (),
        stores: Mapping[int, StoreWindow] | None = None,
        *,
        is_sending: bool = True,
    ) -> Window:
        """End the current time window (usually a second), and return the latencies recorded in it.

        ``dropped`` has (wait time, count) pairs for operations that were scheduled but never started. Their waits are
        recorded as response times, so that a stalled database does not look fast. They are assumed to have the same mix
        of operation types as the successful operations.
        """
        fresh: HistogramsByKey = {}
        for recorder in self._recorders:
            _merge_histograms(fresh, recorder.take_histograms())
            recorder.flush_samples()
        self.activity = self._take_activity(now_ns, is_sending=is_sending).shifted(-self._phase_start_ns)
        waited = _latencies_of_unsent_operations(dropped, (self._totals, fresh))
        _merge_histograms(fresh, waited)
        _merge_histograms(self._totals, fresh)
        _merge_histograms(self._interval_counts, fresh)
        fresh_inner = self._collect_read_modify_write_steps(waited)
        end = now_ns - self._phase_start_ns
        if self._sinks:
            series, inner = self._latencies_by_name_and_overall(fresh), self._latencies_by_name(fresh_inner)
            for sink in self._sinks:
                sink.add_window_latencies(self._last_window_end_ns, end, series, inner)
        window = make_time_series_entry(self._last_window_end_ns, end, self._latencies_by_name(fresh), stores)
        self._last_window_end_ns = end
        if isinstance(self.windows, list):
            self.windows.append(window)
            del self.windows[_EARLIEST_TIME_WINDOWS_TO_KEEP:-2]
        else:
            append_window(self.windows, window, self.activity)
        return window

    def _take_activity(self, now_ns: int, *, is_sending: bool) -> WindowActivity:
        start_ns = self._phase_start_ns + self._last_window_end_ns
        successes: list[tuple[str, int, int]] = []
        failures: list[tuple[str, int]] = []
        for recorder in self._recorders:
            masks = map(recorder.take_slots, (Outcome.OK, Outcome.FAILED, Outcome.UNKNOWN))
            for name, ok, failed, unknown in zip(self._names, *masks, strict=False):
                successes += ((name, *span) for span in success_spans(ok, start_ns, now_ns))
                failures += ((name, at_ns) for at_ns in slot_times(failed | unknown, start_ns, now_ns))
        return WindowActivity(tuple(successes), is_sending, tuple(failures))

    def _collect_read_modify_write_steps(self, dropped_operation_waits: HistogramsByKey) -> HistogramsByKey:
        """Collect the newly recorded latencies of the read step and the update step of read-modify-writes.

        ``dropped_operation_waits`` has the queueing times of operations that never started. If a read-modify-write was
        queued for 2 s, both its read and its update were 2 s late, so each is recorded with that latency.
        """
        fresh: HistogramsByKey = {}
        if self._inner is None:
            return fresh
        _merge_histograms(fresh, self._inner.take_histograms())
        self._inner.flush_samples()
        whole = dropped_operation_waits.get((OpKind.READ_MODIFY_WRITE, Outcome.OK, True))
        if whole is not None and (fresh or self._inner_totals):
            _merge_histograms(
                fresh, {(int(kind), int(Outcome.OK), True): whole for kind in (OpKind.READ, OpKind.UPDATE)}
            )
        _merge_histograms(self._inner_totals, fresh)
        _merge_histograms(self._inner_window, fresh)
        return fresh

    def close_interval(self) -> Interval:
        """Return the latencies for a status report: the windows closed since the previous call, and the totals."""
        window, self._interval_counts = self._interval_counts, {}
        inner_window, self._inner_window = self._inner_window, {}
        start, self._interval_start_ns = self._interval_start_ns, self._last_window_end_ns
        return Interval(
            start,
            self._last_window_end_ns,
            self._latencies_by_name_and_overall(window),
            self._latencies_by_name_and_overall(_copy_histograms(self._totals)),  # the totals continue to change
            self._latencies_by_name(_copy_histograms(self._inner_totals)),
            self._latencies_by_name(inner_window),
        )

    def cumulative_latencies(self) -> dict[str, Series]:
        """Return the latency histograms of the whole phase, keyed by names such as ``READ`` and ``READ-FAILED``."""
        return self._latencies_by_name_and_overall(self._totals)

    def read_modify_write_step_latencies(self) -> dict[str, Series]:
        """Return the latency histograms of the reads and updates inside read-modify-writes, keyed by names like
        ``READ``."""
        return self._latencies_by_name(self._inner_totals)

    def time_series_warnings(self) -> tuple[Problem, ...]:
        """Return a warning if the time series is incomplete."""
        return truncated_time_series_warnings(self.windows) if isinstance(self.windows, WindowLog) else ()

    def outcome_counts_by_operation(self) -> dict[str, Accounting]:
        """Count how many operations of each type succeeded, found no record, failed or had an unknown outcome.

        Operations that never ran are not counted, not even in ``Accounting.planned``.
        """
        ended: dict[int, list[int]] = {}
        for (kind, outcome, response), counts in self._totals.items():
            if not response:
                ended.setdefault(kind, [0] * len(Outcome))[outcome] += counts.total
        return {
            self._names[kind]: Accounting(
                sum(by), by[Outcome.OK], by[Outcome.NOT_FOUND], by[Outcome.FAILED], by[Outcome.UNKNOWN]
            )
            for kind, by in sorted(ended.items())
        }

    def _latencies_by_name_and_overall(self, counts: HistogramsByKey) -> dict[str, Series]:
        series = self._latencies_by_name(counts)
        total = LatencyCounts()
        total_response = LatencyCounts() if self._paced else None
        for (_, outcome, response), latencies in counts.items():
            if outcome == Outcome.OK and not response:
                total.add(latencies)
            elif outcome == Outcome.OK and total_response is not None:
                total_response.add(latencies)
        if total.total or (total_response is not None and total_response.total):
            series[TOTAL] = Series(total, total_response)
        return series

    def _latencies_by_name(self, counts: Mapping[HistogramKey, LatencyCounts]) -> dict[str, Series]:
        series: dict[str, Series] = {}
        for kind, outcome in sorted({(kind, outcome) for kind, outcome, _ in counts}):
            service = counts.get((kind, outcome, False)) or LatencyCounts()  # empty if all due operations were dropped
            name = series_name(kind, outcome, self._names)
            series[name] = Series(service, counts.get((kind, outcome, True)) if self._paced else None)
        return series


def truncated_time_series_warnings(log: WindowLog) -> tuple[Problem, ...]:
    """Return a warning if the time series is incomplete because its temporary file could not be written."""
    if not log.problem:
        return ()
    at_s = log[-1].end_ns / NS_PER_SECOND if log else 0
    text = f"it ends after {at_s:.0f} s, because the temporary folder cannot be written: {log.problem}"
    return (make_problem(ProblemKind.TIME_LINE_INCOMPLETE, text),)


def _copy_histograms(counts: HistogramsByKey) -> HistogramsByKey:
    return {key: latencies.copy() for key, latencies in counts.items()}


def _merge_histograms(into: HistogramsByKey, fresh: Mapping[HistogramKey, LatencyCounts]) -> None:
    """Add the histograms in ``fresh`` to those with the same keys in ``into``.

    A histogram with a new key is copied, so that later additions do not modify the original.
    """
    for key, counts in fresh.items():
        if key in into:
            into[key].add(counts)
        else:
            into[key] = counts.copy()


def _latencies_of_unsent_operations(
    wait_ns_and_counts: Iterable[tuple[int, int]], recorded_latencies: Iterable[HistogramsByKey]
) -> HistogramsByKey:
    """Build response time histograms from the queueing times of operations that were scheduled but never sent.

    The types of these operations are unknown, so the mix of the successful operations is assumed. For example, with 95
    % reads, the ``READ`` histogram gets 95 % of the queueing times.
    """
    done: dict[int, int] = {}
    for counts in recorded_latencies:
        for (kind, outcome, response), each in counts.items():
            if outcome == Outcome.OK and not response:
                done[kind] = done.get(kind, 0) + each.total
    all_done = sum(done.values())
    if not all_done:
        return {}
    shares = {kind: LatencyCounts() for kind in done}
    given = dict.fromkeys(done, 0)
    so_far = 0
    for wait_ns, count in wait_ns_and_counts:
        so_far, left = so_far + count, count
        for kind, ended in done.items():
            part = min(left, max(0, so_far * ended // all_done - given[kind]))
            shares[kind].record(wait_ns, part)
            given[kind] += part
            left -= part
        poorest = max(done, key=lambda kind: so_far * done[kind] - given[kind] * all_done)
        shares[poorest].record(wait_ns, left)
        given[poorest] += left
    return {(kind, int(Outcome.OK), True): counts for kind, counts in shares.items() if counts.total}


def make_time_series_entry(
    start_ns: int, end_ns: int, series: Mapping[str, Series], stores: Mapping[int, StoreWindow] | None = None
) -> Window:
    """Build one entry of a phase's time series. Its histograms get a lower resolution, to save space."""
    coarse = {
        name: WindowSeries(part.service.coarse(), None if part.response is None else part.response.coarse())
        for name, part in series.items()
        if name != TOTAL
    }
    return Window(start_ns, end_ns, coarse, stores or {})
