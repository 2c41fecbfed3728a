"""Finds the downtime that a latency SLO must count, because waiting clients of a closed loop send no operations."""

from typing import TYPE_CHECKING

from ycsbpy.measure.outages.downtime import DowntimeMeter, join_stretches
from ycsbpy.measure.outages.period_metrics import has_one_rate
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

_USUAL_WAIT_IN_MEDIANS = 3
"""Clients that are all busy with a slow kind of operation leave gaps of up to so many of its median latencies."""


def list_downtimes_ns(summary: Summary, kind: str, span: range, *, steady: range) -> tuple[int, ...]:
    """Return the length of each stretch in the windows ``span`` in which all operations, or this kind, were down.

    The ``steady`` windows show what is usual. They may be the whole phase, however much of it is downtime.
    """
    index = get_time_series_cache(summary.windows)
    of_all = DowntimeMeter(index, steady, has_one_rate=has_one_rate(summary), excuses_bursts=False)
    # A cache that responds with "not found" has no successes, but is not down.
    stretches = [one for one in of_all.stretches_of(TOTAL, span) if any(index.response_gaps.overlapping(*one))]
    if kind != TOTAL:  # while others succeed, only its attempts count, because the workload may not have sent it
        stretches += DowntimeMeter(index, steady, has_one_rate=False).stretches_of(kind, span)
    successful = (part for name, part in summary.series.items() if denotes_successful_operations(name))
    usual_ns = _USUAL_WAIT_IN_MEDIANS * max((part.service.value_at_percentile(50) for part in successful), default=0)
    return tuple(one.length_ns for one in join_stretches(stretches) if one.length_ns > usual_ns)
