"""Measures recovery from a fault: when operations began to fail, and when the throughput returned."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, replace
from itertools import chain, compress, islice, pairwise
from statistics import median
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.window_index import TimeSeriesCache, get_time_series_cache
from ycsbpy.wording import format_count, format_elapsed_hms, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.windows import Window

__all__ = ["PD_RECOVERED_TEXT", "REPLICAS_RESTORED_TEXT", "Recovery", "describe_replicas", "measure_recovery"]

REPLICAS_RESTORED_TEXT = "all replicas are complete"
"""The text of the cluster event that marks all missing replicas as restored."""
PD_RECOVERED_TEXT = "PD responds again"
"""The text of the cluster event that marks PD as reachable again."""
_LEGACY_PD_RECOVERED_TEXT = "PD answers again"
"""The wording of ``PD_RECOVERED_TEXT`` up to ycsbpy 0.6.0. ``ycsbpy merge`` needs it for reports of those versions."""
RECOVERED_RATE_FRACTION = 0.95
"""The throughput has recovered when it reaches this fraction of its value before the fault."""
_PRE_FAULT_WINDOW_COUNT = 30
"""The normal throughput is the median over this many time windows before a fault."""
_MIN_THROUGHPUT_INTERVAL_S = 0.5
"""Windows up to this length, such as the last one of a phase, are too short for a reliable rate."""
_MAX_NS_FROM_FAULT_TO_SLOWDOWN = 5 * NS_PER_SECOND
"""A drop in throughput is attributed to a fault only if it begins within this time after the first error."""


@dataclass(frozen=True, slots=True)
class Recovery:
    """The impact of a fault on a phase, and the time to recover. Rates are successful operations per second.

    - ``first_error_ns``: when the first error occurred, relative to the start of the phase.
    - ``rate_before``: the rate before the fault.
    - ``back_ns``: the time from the first error until the rate returned to 95 % of ``rate_before``; ``None`` if it
      never did.
    - ``failed``, ``unknown``: the numbers of operations with these outcomes.
    - ``replicas_ns``: the time from the first error until all replicas were restored; ``None`` if not observed.
    - ``replicas_missing``: whether PD still reported missing replicas at the end.
    - ``worst_rate``: the lowest rate of the whole phase, or only during the fault if the target rate varied.
    - ``worst_ns``: when the lowest rate occurred, relative to the start of the phase; ``None`` if it occurred during
      the fault.
    """

    first_error_ns: int
    rate_before: float
    worst_rate: float
    back_ns: int | None
    failed: int
    unknown: int
    replicas_ns: int | None = None
    replicas_missing: bool = False
    worst_ns: int | None = None

    @property
    def text(self) -> str:
        """A one-sentence summary of the fault and the recovery."""
        back = (
            "did not come back to 95 %"
            if self.back_ns is None
            else f"was back to 95 % after {_format_seconds(self.back_ns)}"
        )
        when = f"after {_format_seconds(self.first_error_ns)}" if self.first_error_ns else "in the first interval"
        parts = [f"first error {when}"]
        if self.rate_before:
            worst = f"worst second {self.worst_rate:,.0f} ops/s instead of {self.rate_before:,.0f}"
            worst += "" if self.worst_ns is None else f", at {format_elapsed_hms(self.worst_ns / NS_PER_SECOND)}"
            parts += [f"the throughput {back}", worst]
        if self.failed or self.unknown:
            parts.append(f"{format_count(self.failed, 'operation')} failed, {self.unknown:,} with an unknown outcome")
        else:
            parts.append("no operation failed")
        return "; ".join(filter(None, (*parts, describe_replicas(self))))


def describe_replicas(recovery: Recovery) -> str:
    """Say when the Regions had all their replicas again; empty if that was not observed."""
    if recovery.replicas_missing:
        return "replicas were still missing at the end"
    return (
        "" if recovery.replicas_ns is None else f"all replicas complete after {_format_seconds(recovery.replicas_ns)}"
    )


def _format_seconds(ns: int) -> str:
    return format_seconds(ns / NS_PER_SECOND)


def measure_recovery(
    windows: Sequence[Window],
    started_wall_ns: int,
    events: Iterable[ClusterEvent],
    conflicts: int = 0,
    *,
    is_steady: bool = True,
) -> Recovery | None:
    """Measure how the throughput recovered from a phase's first fault. Return ``None`` if no fault is found.

    An unreachable store always counts as a fault. A failed operation counts only if ``conflicts`` is 0: conflicts also
    occur on a healthy cluster, and ``windows`` does not record why an operation failed.

    - ``windows``: the per-second metrics.
    - ``events``: the cluster events. Events after the phase are ignored.
    - ``conflicts``: the number of failures from transaction conflicts or script bugs.
    - ``is_steady``: whether the target rate is constant. If not, low throughput outside the fault may be planned, and
      is ignored.
    """
    if not windows:
        return None
    timed = sorted((event.wall_ns - started_wall_ns, event.kind, event.text) for event in events)
    timed = [event for event in timed if event[0] <= windows[-1].end_ns]
    lost = [at_ns for at_ns, kind, _ in timed if kind == "lost" and at_ns >= 0]
    index = get_time_series_cache(windows)
    faults = lost[:1] if conflicts else [*lost[:1], *islice(compress(index.starts_ns, index.failures), 1)]
    if not faults:
        return None
    fault_ns = _start_of_fault(windows, index, min(faults))
    too_short_s = min(_MIN_THROUGHPUT_INTERVAL_S, windows[0].seconds / 2)
    first = bisect_right(index.ends_ns, fault_ns)
    rate = median(
        [rate for rate, _ in _throughput_per_window(index, range(max(0, first - _PRE_FAULT_WINDOW_COUNT), first), 0)]
        or [0.0]
    )
    back_ns, worst = _measure_throughput_dip(
        _throughput_per_window(index, range(first, len(windows)), too_short_s), fault_ns, rate
    )
    lowest, worst_ns = min(_throughput_per_window(index, range(len(windows)), too_short_s), default=(worst, 0))
    failed = index.failed - conflicts
    recovery = Recovery(
        fault_ns, rate, worst, back_ns, failed, index.unknown, *_measure_time_to_restore_replicas(timed, fault_ns)
    )
    return replace(recovery, worst_rate=lowest, worst_ns=worst_ns) if is_steady and lowest < worst else recovery


def _start_of_fault(windows: Sequence[Window], index: TimeSeriesCache, noticed_ns: int) -> int:
    """Estimate when a fault began, as the time at which the server stopped responding.

    This can be well before ``noticed_ns``, because clients often notice a fault only when a request times out.
    """
    first = bisect_right(index.ends_ns, noticed_ns)
    silent = index.has_responses.rfind(True, 0, first) + 1
    for number in range(first, len(windows)) if silent < first else ():
        if waits_ns := [part.service.max_ns for part in windows[number].series.values()]:
            return min(noticed_ns, max(index.starts_ns[silent], index.starts_ns[number] - max(waits_ns)))
    return noticed_ns


def _measure_time_to_restore_replicas(events: Iterable[tuple[int, str, str]], fault_ns: int) -> tuple[int | None, bool]:
    """Measure how long the cluster took to restore its replicas after a fault. Return a pair:

    - That time in nanoseconds; ``None`` if no recovery was observed.
    - Whether replicas were still missing at the end. False if unknown, as when PD was unreachable or had too many
      Regions to list.
    """
    changed_ns, state, is_known = -1, REPLICAS_RESTORED_TEXT, True
    for at_ns, kind, text in events:
        if kind == "replicas":
            changed_ns, state, is_known = at_ns, text, True
        elif kind == "pd":
            is_known = text in (PD_RECOVERED_TEXT, _LEGACY_PD_RECOVERED_TEXT)
    complete_ns = changed_ns - fault_ns if state == REPLICAS_RESTORED_TEXT and changed_ns >= fault_ns else None
    return complete_ns, is_known and state != REPLICAS_RESTORED_TEXT


def _throughput_per_window(index: TimeSeriesCache, numbers: range, too_short_s: float) -> Iterator[tuple[float, int]]:
    """Yield (throughput, start time) for the measurement intervals whose indexes are in ``numbers``.

    Intervals of ``too_short_s`` seconds or less are skipped.
    """
    for number in numbers:
        if (length_s := (index.ends_ns[number] - index.starts_ns[number]) / NS_PER_SECOND) > too_short_s:
            yield index.successes[number] / length_s, index.starts_ns[number]


def _measure_throughput_dip(
    rates: Iterable[tuple[float, int]], fault_ns: int, before: float
) -> tuple[int | None, float]:
    """Return the time from a fault until the throughput recovered, and the lowest throughput in between.

    The throughput has recovered once two consecutive time windows reach 95 % of the rate ``before`` the fault. At the
    end of the phase, one window is enough.
    """
    worst = before
    for (rate, start_ns), (next_rate, _) in pairwise(chain(rates, [(before, 0)])):
        at_ns, is_back = start_ns - fault_ns, min(rate, next_rate) >= RECOVERED_RATE_FRACTION * before
        if is_back and (worst < RECOVERED_RATE_FRACTION * before or at_ns > _MAX_NS_FROM_FAULT_TO_SLOWDOWN):
            return (max(0, at_ns) if worst < RECOVERED_RATE_FRACTION * before else 0), worst
        worst = min(worst, rate)
    return (None if worst < RECOVERED_RATE_FRACTION * before else 0), worst
