"""Measures recovery from a fault: when operations began to fail, and when the throughput returned."""

from itertools import islice
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import DEFAULT_STEADY_S, Impact
from ycsbpy.measure.outages.disturbance import (
    NormalLevel,
    find_end_of_disturbance,
    find_usual_failed_share,
    has_unusual_failures,
    steady_windows_before,
)
from ycsbpy.measure.recovery import Recovery
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.windows import Window

_WINDOWS_UNTIL_SLOWDOWN = 6
"""Errors that are too few for an outage are blamed only for a dip within so many windows."""


def measure_recovery(
    windows: Sequence[Window],
    started_wall_ns: int,
    events: Iterable[ClusterEvent],
    conflicts: int = 0,
    *,
    is_steady: bool = True,
    impacts: Sequence[Impact] = (),
) -> Recovery | None:
    """Measure how the throughput recovered from a phase's first fault. Return ``None`` if no fault is found.

    An unreachable store always counts as a fault. A failed operation counts only if ``conflicts`` is 0: conflicts also
    occur on a healthy cluster, and ``windows`` does not record why an operation failed. Nor do failures count that
    occur all through the run.

    - ``windows``: the per-second metrics.
    - ``events``: the cluster events. Of those after the phase, only the return of missing replicas counts.
    - ``conflicts``: the number of failures from transaction conflicts or script bugs.
    - ``is_steady``: whether the target rate is constant. If not, low throughput outside the fault may be planned, and
      is ignored.
    - ``impacts``: the measured commands and outages. The one that contains the fault supplies the times.
    """
    if not windows:
        return None
    timed = sorted((event.wall_ns - started_wall_ns, event.kind, event.is_recovery) for event in events)
    phase_end_ns = windows[-1].end_ns
    lost = [at_ns for at_ns, kind, _ in timed if kind == "lost" and 0 <= at_ns <= phase_end_ns]
    index = get_time_series_cache(windows)
    usual_share = find_usual_failed_share(index)
    failing = (
        at_ns for number, at_ns in enumerate(index.starts_ns) if has_unusual_failures(index, number, usual_share)
    )
    faults = lost[:1] if conflicts else [*lost[:1], *islice(failing, 1)]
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
        normal = NormalLevel(index, before, has_one_rate=is_steady, usual_failed_share=usual_share)
        end_ns = fault_ns
        if normal.low_seconds(range(first, last)[:_WINDOWS_UNTIL_SLOWDOWN]):
            end = find_end_of_disturbance(index, normal, range(first, last), first, DEFAULT_STEADY_S)
            end_ns = None if end.recovered is None else index.starts_ns[end.recovered]
        if not impacts and normal.downtime.ends_with_failures():  # too late in the run to show as a dip
            end_ns = None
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
