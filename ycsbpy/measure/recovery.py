"""Measures recovery from a fault: when operations began to fail, and when the throughput returned."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import compress, islice
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import DEFAULT_STEADY_S, Impact
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.wording import format_count, format_elapsed_hms, format_rate, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.windows import Window

__all__ = ["REPLICAS_RESTORED_TEXT", "Recovery", "describe_replicas", "measure_recovery"]

REPLICAS_RESTORED_TEXT = "all replicas are complete"
"""The text of the cluster event that marks all missing replicas as restored."""
_WINDOWS_UNTIL_SLOWDOWN = 6
"""Errors that are too few for an outage are blamed only for a dip within so many windows."""


@dataclass(frozen=True, slots=True)
class Recovery:
    """The impact of a fault on a phase, and the time to recover. Rates are successful operations per second.

    - ``first_error_ns``: when the first error occurred, or its outage began, relative to the start of the phase.
    - ``rate_before``: the rate before the fault.
    - ``back_ns``: the time from then until the clients had recovered, as in ``Impact``; ``None`` if they never did.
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
        back = "did not come back" if self.back_ns is None else f"was back after {_format_seconds(self.back_ns)}"
        when = f"after {_format_seconds(self.first_error_ns)}" if self.first_error_ns else "in the first interval"
        parts = [f"first error {when}"]
        if self.rate_before:
            worst = f"worst second {format_rate(self.worst_rate)} ops/s instead of {format_rate(self.rate_before)}"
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
    impacts: Iterable[Impact] = (),
) -> Recovery | None:
    """Measure how the throughput recovered from a phase's first fault. Return ``None`` if no fault is found.

    An unreachable store always counts as a fault. A failed operation counts only if ``conflicts`` is 0: conflicts also
    occur on a healthy cluster, and ``windows`` does not record why an operation failed.

    - ``windows``: the per-second metrics.
    - ``events``: the cluster events. Of those after the phase, only the return of missing replicas counts.
    - ``conflicts``: the number of failures from transaction conflicts or script bugs.
    - ``is_steady``: whether the target rate is constant. If not, low throughput outside the fault may be planned, and
      is ignored.
    - ``impacts``: the measured commands and outages. The one that contains the fault supplies the times.
    """
    from ycsbpy.measure.disturbance import NormalLevel, find_end_of_disturbance, steady_windows_before

    if not windows:
        return None
    timed = sorted((event.wall_ns - started_wall_ns, event.kind, event.is_recovery) for event in events)
    phase_end_ns = windows[-1].end_ns
    lost = [at_ns for at_ns, kind, _ in timed if kind == "lost" and 0 <= at_ns <= phase_end_ns]
    index = get_time_series_cache(windows)
    faults = lost[:1] if conflicts else [*lost[:1], *islice(compress(index.starts_ns, index.failures), 1)]
    if not faults:
        return None
    fault_ns = min(faults)
    for start_ns, _ in index.response_gaps.overlapping(fault_ns - 1, fault_ns):
        if fault_ns - start_ns >= NS_PER_SECOND:  # the operations have waited for their timeout
            fault_ns = start_ns
    first, last = index.window_at(fault_ns / NS_PER_SECOND), index.whole_window_count
    before = steady_windows_before(index, first, DEFAULT_STEADY_S) or range(first)
    if impact := _impact_at(impacts, min(faults)):
        start_ns = impact.started_wall_ns - started_wall_ns
        fault_ns = start_ns if impact.kind == "outage" else fault_ns
        end_ns = None if impact.recovered_s is None else start_ns + round(impact.recovered_s * NS_PER_SECOND)
        if period := impact.before:
            before = index.windows_between(round(period.start_s * NS_PER_SECOND), round(period.end_s * NS_PER_SECOND))
    else:
        normal, end_ns = NormalLevel(index, before, has_one_rate=is_steady), fault_ns
        if normal.low_seconds(range(first, last)[:_WINDOWS_UNTIL_SLOWDOWN]):
            end = find_end_of_disturbance(index, normal, range(first, last), first, DEFAULT_STEADY_S)
            end_ns = None if end.recovered is None else index.starts_ns[end.recovered]
    during = index.windows_between(fault_ns, index.ends_ns[-1] if end_ns is None else max(end_ns, fault_ns + 1))
    candidates = [*range(during.start, min(during.stop, last)), *range(last if is_steady else 0)]
    worst = min(candidates, key=index.rate, default=first)
    return Recovery(
        fault_ns,
        index.mean_rate(before),
        index.rate(worst),
        None if end_ns is None else max(0, end_ns - fault_ns),
        index.failed - conflicts,
        index.unknown,
        *_measure_time_to_restore_replicas(timed, fault_ns, phase_end_ns),
        worst_ns=None if worst in during else index.starts_ns[worst],
    )


def _impact_at(impacts: Iterable[Impact], at_ns: int) -> Impact | None:
    at_s = at_ns / NS_PER_SECOND
    found = (
        one
        for one in impacts
        if one.during and one.during.start_s <= at_s and (at_s < one.during.end_s or not one.has_ended)
    )
    return max(found, key=lambda one: one.started_wall_ns, default=None)


def _measure_time_to_restore_replicas(
    events: Iterable[tuple[int, str, bool]], fault_ns: int, phase_end_ns: int
) -> tuple[int | None, bool]:
    """Measure how long the cluster took to restore its replicas after a fault. Return a pair:

    - That time in nanoseconds; ``None`` if no recovery was observed.
    - Whether replicas were still missing at the end. False if unknown, as when PD was unreachable or had too many
      Regions to list.
    """
    changed_ns, is_complete, is_known = -1, True, True
    for at_ns, kind, is_recovery in events:
        if at_ns > phase_end_ns and (is_complete or (kind, is_recovery) != ("replicas", True)):
            continue
        if kind == "replicas":
            changed_ns, is_complete, is_known = at_ns, is_recovery, True
        elif kind == "pd":
            is_known = is_recovery
    complete_ns = changed_ns - fault_ns if is_complete and changed_ns >= fault_ns else None
    return complete_ns, is_known and not is_complete
