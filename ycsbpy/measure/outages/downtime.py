"""Measures downtime: the sum of the stretches in which an operation was wanted and did not succeed.

A stretch lasts from the first failed or blocked attempt to the next success. If many successes were due in a gap, the
whole gap counts. Each operation counts by itself, so that a server is also down if it only refuses writes.
"""

from __future__ import annotations

import math
from itertools import islice
from statistics import median_low
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import MIN_DELAY_NS
from ycsbpy.measure.success_gaps import MIN_GAP_NS
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from ycsbpy.measure.success_gaps import SuccessGaps
    from ycsbpy.measure.window_index import TimeSeriesCache

__all__ = ["Downtime", "DowntimeMeter", "shortest_downtime_ns"]

_MIN_FREQUENT_RATE = 10
"""An operation is frequent if it succeeded this often per second in the steady period."""
_MISSED_SUCCESSES = 15
"""A gap counts if so many successes were due in it. Random arrivals leave one such gap in three million."""
_MIN_RATE_WITHOUT_CHANCE_GAPS = _MISSED_SUCCESSES * NS_PER_SECOND / MIN_DELAY_NS
"""From this rate on, chance leaves no gap that is long enough for a blocked attempt."""
_UNCERTAIN_SUCCESSES = 5
"""The usual wait for the next success lengthens a stretch, and rarely by more than the time for so many."""
_SAME_DOWNTIME_S = 0.1
_OUTAGE_S, _RARE_OUTAGE_S = 1.0, 2.0
_NEARBY_WINDOWS = 3
_MAX_STEADY_GAP_SHARE = 0.1
"""An operation whose gaps fill more of the steady period may succeed in bursts, so only its attempts count."""
_SAMPLED_WINDOWS = 60
_USUAL_SPREADS = 4
_MIN_WINDOWS_WITH_USUAL_FAILURES = 3
"""An outage has failures beside successes only in its first and its last second."""
_CHANCE_OF_USUAL_FAILURES = 1e-4


class Downtime(NamedTuple):
    """The seconds without a success of ``operation``, which is ``TOTAL`` if none succeeded. ``None`` is unknown."""

    seconds: float | None = None
    operation: str = TOTAL


def shortest_downtime_ns(rate: float) -> float:
    """Return the shortest stretch that is sure to show as downtime, at this many successes per second."""
    return min(MIN_DELAY_NS, _shortest_gap_ns(rate)) if rate else MIN_DELAY_NS


def _shortest_gap_ns(rate: float) -> float:
    return max(MIN_GAP_NS, _MISSED_SUCCESSES * NS_PER_SECOND / rate)


class DowntimeMeter:
    """Measures the downtime in any windows. The ``steady`` ones, if there are any, show what is usual.

    Without ``has_one_rate``, a gap may be planned, so only attempts count.
    """

    def __init__(self, index: TimeSeriesCache, steady: range, *, has_one_rate: bool = True) -> None:
        self._index, self._steady = index, steady
        self._lacks_calm = has_one_rate and not steady
        """Whether the run was disturbed throughout, so that not even its median second is usual."""
        self._rates: dict[str, float] = {}
        """The successes per second of the frequent operations."""
        for name, gaps in index.success_gaps.items() if steady and has_one_rate else ():
            seconds = index.seconds(steady)
            if (rate := sum(gaps.counts[steady.start : steady.stop]) / seconds) >= _MIN_FREQUENT_RATE:
                self._rates[name] = rate
                if _total_s(self._gaps(name, steady)) > _MAX_STEADY_GAP_SHARE * seconds:
                    del self._rates[name]

    @property
    def normal_rate(self) -> float:
        """The successes per second of the whole run, while nothing was down; 0 if that is unknown."""
        sending = range(self._index.sending_window_count)
        if TOTAL not in self._index.success_gaps:
            return 0.0
        end_ns = self._index.ends_ns[sending[-1]]
        up_s = end_ns / NS_PER_SECOND - _total_s([(a, min(b, end_ns)) for a, b in self._gaps(TOTAL, sending)])
        return sum(self._index.successes[: sending.stop]) / up_s if up_s > 0 else 0.0

    def measure(self, span: range) -> Downtime:
        """Return the downtime in consecutive windows. One operation is named only if it was clearly down for longer."""
        found = []
        for name in self._index.success_gaps:
            # A stretch of the next period can seem to begin a moment before it.
            gaps = [gap for gap in self._gaps(name, span) if gap[1] - gap[0] >= MIN_GAP_NS]
            doubt_s = 0.0 if name == TOTAL else len(gaps) * self._doubt_s(name) + _SAME_DOWNTIME_S
            found.append((bool(gaps), _total_s(gaps) - doubt_s, Downtime(_total_s(gaps), name)))
        return max(found)[-1] if found else Downtime()

    def proves_outage(self, span: range) -> bool:
        """Whether the downtime is more than a few slow attempts, which are enough to give a rare operation some."""
        for name in self._index.success_gaps:
            lengths_s = [_total_s([gap]) for gap in self._gaps(name, span)]
            if max(lengths_s, default=0) >= _RARE_OUTAGE_S or (name in self._rates and sum(lengths_s) >= _OUTAGE_S):
                return True
        return False

    def down_windows(self, span: range) -> set[int]:
        """Return the numbers of the windows that have any downtime."""
        gaps = (gap for name in self._index.success_gaps for gap in self._gaps(name, span))
        return {number for gap in gaps for number in self._index.windows_between(*gap) if number in span}

    def outage_windows(self, span: range, with_errors: set[int]) -> set[int]:
        """Return those of the ``down_windows`` that a few slow attempts of a rare operation cannot explain."""
        index, found = self._index, set[int]()
        for name, gaps in index.success_gaps.items() if span else ():
            rate = max(1, sum(gaps.counts[span.start : span.stop])) / index.seconds(span)
            shortest_ns = min(_RARE_OUTAGE_S * NS_PER_SECOND, _shortest_gap_ns(self._rates.get(name, rate)))
            for first_ns, last_ns in self._gaps(name, span):
                windows = {number for number in index.windows_between(first_ns, last_ns) if number in span}
                if last_ns - first_ns >= shortest_ns or windows & with_errors:
                    found |= windows
        return found

    def start_ns(self, span: range) -> int:
        """Return when the downtime in a span's first window began, or else the start of that window."""
        starts = (first for name in self._index.success_gaps for first, _ in self._gaps(name, span[:1]))
        return min(starts, default=self._index.starts_ns[span.start])

    def ongoing(self) -> Downtime:
        """Return how long the worst operation has been down, when the last operation was sent.

        An attempt that is still blocked shows only when it ends, so any time without a success of a frequent operation
        counts, and any time without a response at all.
        """
        index = self._index
        if not index.success_gaps:
            return Downtime()
        end_ns = index.ends_ns[index.sending_window_count - 1]
        waits = {TOTAL: (end_ns - index.response_gaps.last_success_ns) / NS_PER_SECOND}
        for name, gaps in index.success_gaps.items():
            since_ns: int | None = gaps.last_success_ns
            if name not in self._rates:
                since_ns = self._first_vain_attempt_ns(name, gaps.last_success_ns, end_ns)
            if since_ns is not None:
                waits[name] = (end_ns - since_ns) / NS_PER_SECOND
        name = max(waits, key=lambda each: waits[each] - self._doubt_s(each))
        return Downtime(waits[name], TOTAL if waits[name] - waits[TOTAL] < _SAME_DOWNTIME_S else name)

    def _doubt_s(self, name: str) -> float:
        return _UNCERTAIN_SUCCESSES / self._rates.get(name, _MIN_FREQUENT_RATE)

    def _gaps(self, name: str, span: range) -> list[tuple[int, int]]:
        if not span:
            return []
        index, found = self._index, []
        start_ns, end_ns = index.starts_ns[span[0]], index.ends_ns[span[-1]]
        is_last = span.stop == index.sending_window_count
        for first_ns, last_ns in index.success_gaps[name].overlapping(start_ns, end_ns):
            is_open = first_ns == index.success_gaps[name].last_success_ns
            since_ns: int | None = first_ns
            if not self._were_successes_due(name, first_ns, min(end_ns, last_ns) if is_last else last_ns):
                since_ns = self._first_vain_attempt_ns(name, first_ns, index.ends_ns[-1] if is_open else last_ns)
            if since_ns is None or min(end_ns if is_last else last_ns, last_ns) - since_ns < MIN_GAP_NS:
                continue
            # A stretch that began while the run was sending lasts until its waiting operations succeed.
            until_ns = last_ns if is_last else min(end_ns, last_ns)
            if since_ns < until_ns:
                found.append((max(start_ns, since_ns), until_ns))
        return found

    def _were_successes_due(self, name: str, first_ns: int, last_ns: int) -> bool:
        """Whether a gap is too long for the operation's rate beside it. A slower server is not down."""
        if name not in self._rates:
            return False
        index, counts = self._index, self._index.success_gaps[name].counts
        first, last = (index.window_at(at_ns / NS_PER_SECOND) for at_ns in (first_ns, last_ns))
        sides = (range(max(0, first - _NEARBY_WINDOWS), first), range(last + 1, len(counts))[:_NEARBY_WINDOWS])
        nearby = (sum(counts[side.start : side.stop]) / index.seconds(side) for side in sides if side)
        return last_ns - first_ns >= _shortest_gap_ns(min(self._rates[name], max([_MIN_FREQUENT_RATE, *nearby])))

    def _first_vain_attempt_ns(self, name: str, first_ns: int, last_ns: int) -> int | None:
        """Return when the first attempt in a gap was sent that failed or was blocked; ``None`` if there is none."""
        index, gaps = self._index, self._index.success_gaps[name]
        windows = index.windows_between(first_ns, last_ns + 1)
        windows = range(windows.start, min(windows.stop, len(gaps.failures)))
        failed = [one for one in windows if gaps.failures[one] and self._is_longest(gaps, one, last_ns - first_ns)]
        sent_ns = []
        if failed and self._are_failures_unusual(gaps, sum(gaps.failures[one] for one in failed)):
            sent_ns.append(index.starts_ns[failed[0]] - gaps.max_service_ns[failed[0]])
        blocked = self._blocked_windows(name, windows, last_ns - first_ns)
        sent_ns += [min(last_ns, index.ends_ns[one]) - gaps.max_service_ns[one] for one in blocked]
        if blocked and windows.stop < len(gaps.max_service_ns):  # the first to be blocked may be the last to end
            sent_ns.append(index.starts_ns[windows.stop] - gaps.max_service_ns[windows.stop])
        return max(first_ns, round(min(sent_ns))) if sent_ns else None

    def _blocked_windows(self, name: str, windows: range, gap_ns: int) -> list[int]:
        """Return those windows of a gap whose slowest attempt was blocked in it."""
        if gap_ns < MIN_DELAY_NS:  # no attempt can have been blocked for long in it
            return []
        longest_ns = self._index.success_gaps[name].max_service_ns
        # A slow attempt in the first of several windows has probably ended before the gap.
        if not (slow := [one for one in windows[1:] or windows if longest_ns[one] > MIN_DELAY_NS]):
            return []
        usual_ns = self._usual_latency_ns(name)
        # In a queue, an attempt is sent long before the previous success, and takes about as long as that did.
        queued_ns = (gap_ns + usual_ns + MIN_GAP_NS, longest_ns[windows[0]] + MIN_DELAY_NS + gap_ns / 2)
        return [
            one
            for one in slow
            if longest_ns[one] > usual_ns + MIN_DELAY_NS and not queued_ns[0] < longest_ns[one] < queued_ns[1]
        ]

    def _is_longest(self, gaps: SuccessGaps, window: int, length_ns: int) -> bool:
        """Whether no other gap in a window is longer. The times of its failures are unknown, so that one gets them."""
        others = gaps.overlapping(self._index.starts_ns[window], self._index.ends_ns[window])
        return all(last_ns - first_ns <= length_ns for first_ns, last_ns in others)

    def _are_failures_unusual(self, gaps: SuccessGaps, in_a_row: float) -> bool:
        """Whether so many failures are more than chance, if an operation can fail at any time, as by conflicts."""
        steady = slice(self._steady.start, self._steady.stop)
        failures, successes = gaps.failures[steady], gaps.counts[steady]
        if sum(map(all, zip(failures, successes, strict=False))) < _MIN_WINDOWS_WITH_USUAL_FAILURES:
            return any(successes) or not any(failures)  # one that has never worked is not down
        return bool((sum(failures) / (sum(failures) + sum(successes))) ** in_a_row < _CHANCE_OF_USUAL_FAILURES)

    def _usual_latency_ns(self, name: str) -> float:
        """Return how long an operation takes at most in a usual second. Medians keep a stall from becoming usual."""
        gaps, steady = self._index.success_gaps[name], slice(self._steady.start, self._steady.stop)
        seen = [ns for ns in gaps.max_service_ns[steady] if ns]
        if len(seen) < 2:
            seen = list(islice(filter(None, gaps.max_service_ns), _SAMPLED_WINDOWS))
        if self._lacks_calm and median_low(gaps.counts[:_SAMPLED_WINDOWS] or [0]) >= _MIN_RATE_WITHOUT_CHANCE_GAPS:
            return min(seen, default=0)
        spreads = _USUAL_SPREADS / math.sqrt(max(1, median_low(gaps.counts[steady] or [1])))  # a few show no tail
        usual_ns = median_low(seen) + spreads * (median_low(seen) - min(seen)) if len(seen) > 1 else 0
        if name == TOTAL:
            return max([usual_ns, *(self._usual_latency_ns(one) for one in self._index.success_gaps if one != TOTAL)])
        return max(usual_ns, median_low(self._index.max_service_ns[steady] or [0]))


def _total_s(gaps: list[tuple[int, int]]) -> float:
    return sum(last_ns - first_ns for first_ns, last_ns in gaps) / NS_PER_SECOND
