"""Finds out whether the probes met the failures that the workload met, and whether they succeeded in its downtime."""

from __future__ import annotations

import math
from bisect import bisect_left
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.success_gaps import MIN_GAP_NS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.impacts import Impact, Period
    from ycsbpy.measure.summary import Summary

_MIN_GAP_S = MIN_GAP_NS / NS_PER_SECOND
_STALL_S = 1.0
_MIN_LEAD_S = 1.0
"""The probes' downtime must be so much shorter than the workload's, because either may reconnect a little earlier."""


@dataclass(frozen=True, slots=True)
class ProbeTimes:
    """When each probe was sent and acknowledged (NaN for never), on a clock that began the phase at ``origin_s``."""

    sent_s: Sequence[float]
    acknowledged_s: Sequence[float]
    origin_s: float

    def compare_with_impacts(self, summary: Summary) -> Summary:
        """Return the summary with ``Impact.probes_succeeded`` and ``WriteCheck.untested_s``."""
        if (check := summary.write_check) is None:
            return summary
        impacts, untested_s = list(summary.impacts), []
        for number, impact in enumerate(impacts):
            if (during := impact.during) is None:
                continue
            down_s, longest_wait_s = self._measure(during)
            if during.downtime_s:
                succeeded = during.downtime_s - down_s >= (_MIN_LEAD_S if down_s else 2 * _MIN_GAP_S)
                impacts[number] = replace(impact, probes_succeeded=succeeded)
            stall_s = max(_MIN_GAP_S, during.downtime_s or 0, during.max_ns / NS_PER_SECOND)
            has_lost = any(first <= during.end_s and during.start_s <= last for first, last in check.lost_spans_s)
            if _is_failure(impact, during) and longest_wait_s < min(_STALL_S, stall_s / 2) and not has_lost:
                untested_s.append(during.start_s)
        check = replace(check, untested_s=() if check.unknown_reason else tuple(sorted(untested_s)))
        return replace(summary, impacts=tuple(impacts), write_check=check)

    def _measure(self, period: Period) -> tuple[float, float]:
        """Return the probes' downtime in a period, and their longest gap or latency (infinite if one failed)."""
        start_s, end_s = self.origin_s + period.start_s, self.origin_s + period.end_s
        successes_s, waits_s = [start_s, end_s], []
        for number in range(bisect_left(self.sent_s, start_s), bisect_left(self.sent_s, end_s)):
            if not math.isnan(time_s := self.acknowledged_s[number]):
                successes_s.append(min(time_s, end_s))
                waits_s.append(time_s - self.sent_s[number])
            elif number < len(self.sent_s) - 1:  # the end of the run may cancel the last one
                waits_s.append(math.inf)
        gaps_s = [later - earlier for earlier, later in pairwise(sorted(successes_s))]
        return sum(gap_s for gap_s in gaps_s if gap_s >= _MIN_GAP_S), max(gaps_s + waits_s)


def _is_failure(impact: Impact, during: Period) -> bool:
    """Return whether the workload had an outage, new errors or stalled operations, rather than only slower ones."""
    if impact.kind == "outage" or during.downtime_s:
        return True
    if (before := impact.before) is None:
        return False
    return bool(during.errors and not before.errors) or during.max_ns >= max(NS_PER_SECOND, 4 * before.max_ns)
