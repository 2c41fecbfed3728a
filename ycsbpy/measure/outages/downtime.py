"""Measures downtime: the sum of the stretches in which an operation was wanted and did not succeed.

A stretch lasts from the first failed or blocked attempt to the next success. If many successes were due in a gap, the
whole gap counts. Each operation counts by itself, so that a server is also down if it only refuses writes.
"""

import math
from itertools import islice
from statistics import median_low
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import MIN_DELAY_NS
from ycsbpy.measure.success_gaps import MIN_GAP_NS
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.measure.window_index import TimeSeriesCache

MIN_FREQUENT_RATE = 10
"""An operation is frequent if it succeeded this often per second in the steady period."""
OUTAGE_NS = NS_PER_SECOND
"""A shorter downtime is a pause, and no outage."""
_RARE_OUTAGE_NS = 2 * NS_PER_SECOND
_MISSED_SUCCESSES = 15
"""A gap counts if so many successes were due in it. Random arrivals leave one such gap in three million."""
_MIN_RATE_WITHOUT_CHANCE_GAPS = _MISSED_SUCCESSES * NS_PER_SECOND / MIN_DELAY_NS
"""From this rate on, chance leaves no gap that is long enough for a blocked attempt."""
_UNCERTAIN_SUCCESSES = 5
"""The usual wait for the next success lengthens a stretch, and rarely by more than the time for so many."""
_NEARBY_WINDOWS = 3
_MAX_STEADY_GAP_SHARE = 0.5
"""An operation whose gaps fill more of the steady period may succeed in bursts, so only its attempts count."""
_SAMPLED_WINDOWS = 60
_USUAL_SPREADS = 4
_MIN_WINDOWS_WITH_USUAL_FAILURES = 3
"""An outage has failures beside successes only in its first and its last second."""
_CHANCE_OF_USUAL_FAILURES = 1e-4


class Stretch(NamedTuple):
    """A time without a success, in nanoseconds since the phase began."""

    start_ns: int
    end_ns: int

    @property
    def length_ns(self) -> int:
        return self.end_ns - self.start_ns


class Downtime(NamedTuple):
    """The seconds without a success of ``operation``, which is ``TOTAL`` if none succeeded. ``None`` is unknown."""

    seconds: float | None = None
    operation: str = TOTAL
    stretches: tuple[Stretch, ...] = ()


def shortest_downtime_ns(rate: float) -> float:
    """Return the shortest stretch that is sure to show as downtime, at this many successes per second."""
    return min(MIN_DELAY_NS, _shortest_gap_ns(rate)) if rate else MIN_DELAY_NS


def _shortest_gap_ns(rate: float) -> float:
    return max(MIN_GAP_NS, _MISSED_SUCCESSES * NS_PER_SECOND / rate)


def _total_s(stretches: list[Stretch]) -> float:
    return sum(one.length_ns for one in stretches) / NS_PER_SECOND


def join_stretches(stretches: Iterable[Stretch]) -> list[Stretch]:
    """Return the times that the stretches cover, in their order and without overlaps."""
    joined: list[Stretch] = []
    for one in sorted(stretches):
        if joined and one.start_ns <= joined[-1].end_ns:
            joined[-1] = Stretch(joined[-1].start_ns, max(joined[-1].end_ns, one.end_ns))
        else:
            joined.append(one)
    return joined


class DowntimeMeter:
    """Measures the downtime in any windows. The ``steady`` ones, if there are any, show what is usual.

    Without ``has_one_rate``, a gap may be planned, so only attempts count. With ``excuses_bursts``, the same holds
    for an operation whose gaps fill most of the steady windows.
    """

    def __init__(
        self, index: TimeSeriesCache, steady: range, *, has_one_rate: bool = True, excuses_bursts: bool = True
    ) -> None:
        self._excuses_bursts = excuses_bursts
        self._index = index
        self._steady = steady
        self._has_one_rate = has_one_rate
        self._operations: dict[str, _Operation] = {}

    def _all_operations(self) -> list[_Operation]:
        """A meter that steers a run also sees the operations that first occur after its steady period."""
        for name in self._index.success_gaps:
            if name not in self._operations:
                self._operations[name] = _Operation(
                    self._index,
                    name,
                    self._steady,
                    has_one_rate=self._has_one_rate,
                    excuses_bursts=self._excuses_bursts,
                )
        return list(self._operations.values())

    @property
    def normal_rate(self) -> float:
        """The successes per second of the whole run, while nothing was down; 0 if that is unknown."""
        if not self._all_operations():
            return 0.0
        sending = range(self._index.sending_window_count)
        end_ns = self._index.ends_ns[sending[-1]]
        down_ns = sum(min(one.end_ns, end_ns) - one.start_ns for one in self._operations[TOTAL].stretches(sending))
        if down_ns >= end_ns:
            return 0.0
        return sum(self._index.successes[: sending.stop]) * NS_PER_SECOND / (end_ns - down_ns)

    def measure(self, span: range) -> Downtime:
        """Return the downtime in consecutive windows. One operation is named only if it was clearly down for longer."""
        found = []
        for operation in self._all_operations():
            # A stretch of the next period can seem to begin a moment before it.
            stretches = [one for one in operation.stretches(span) if one.length_ns >= MIN_GAP_NS]
            seconds = _total_s(stretches)
            certain_s = seconds - len(stretches) * operation.doubt_s
            found.append(
                (
                    bool(stretches),
                    certain_s,
                    operation.name == TOTAL,
                    Downtime(seconds, operation.name, tuple(stretches)),
                )
            )
        return max(found)[-1] if found else Downtime()

    def stretches(self, span: range) -> list[Stretch]:
        """Return the times in which any operation was down, in their order and without overlaps."""
        return join_stretches(one for operation in self._all_operations() for one in operation.stretches(span))

    def stretches_of(self, name: str, span: range) -> list[Stretch]:
        """Return the times in which one operation, or ``TOTAL``, was down. The case of its name does not matter."""
        named = (one for one in self._all_operations() if one.name.upper() == name.upper())
        return join_stretches(one for operation in named for one in operation.stretches(span))

    def down_windows(self, span: range) -> set[int]:
        """Return the numbers of the windows that have any downtime."""
        return {number for one in self.stretches(span) for number in self._windows_of(one, span)}

    def start_ns(self, span: range) -> int:
        """Return when the downtime in a span's first window began, or else the start of that window."""
        stretches = self.stretches(span[:1])
        return stretches[0].start_ns if stretches else self._index.starts_ns[span.start]

    def proves_outage(self, span: range) -> bool:
        """Whether the downtime is more than a few slow attempts, which are enough to give a rare operation some."""
        for operation in self._all_operations():
            lengths_ns = [one.length_ns for one in operation.stretches(span)]
            if max(lengths_ns, default=0) >= _RARE_OUTAGE_NS or (operation.rate and sum(lengths_ns) >= OUTAGE_NS):
                return True
        return False

    def outage_windows(self, span: range, with_errors: set[int]) -> set[int]:
        """Return those of the ``down_windows`` that a few slow attempts of a rare operation cannot explain."""
        found: set[int] = set()
        for operation in self._all_operations():
            rate = operation.rate or operation.mean_rate(span)
            shortest_ns = min(_RARE_OUTAGE_NS, _shortest_gap_ns(rate)) if rate else _RARE_OUTAGE_NS
            for stretch in operation.stretches(span):
                windows = self._windows_of(stretch, span)
                if stretch.length_ns >= shortest_ns or windows & with_errors:
                    found |= windows
        return found

    def ongoing(self) -> Downtime:
        """Return how long the worst operation has been down, when the last operation was sent.

        An attempt that is still blocked shows only when it ends, so any time without a success of a frequent operation
        counts, and any time without a response at all.
        """
        operations = {one.name: one for one in self._all_operations()}
        if not operations:
            return Downtime()
        end_ns = self._index.ends_ns[self._index.sending_window_count - 1]
        waits_s = {TOTAL: (end_ns - self._index.response_gaps.last_success_ns) / NS_PER_SECOND}
        for name, operation in operations.items():
            since_ns = operation.down_since_ns(end_ns)
            if since_ns is not None:
                waits_s[name] = (end_ns - since_ns) / NS_PER_SECOND
        worst = max(waits_s, key=lambda name: waits_s[name] - operations[name].doubt_s)
        return Downtime(waits_s[worst], worst)

    def ends_with_failures(self) -> bool:
        """Whether the last attempt of all has failed, or an operation was failing for some time until the end."""
        return any(operation.ends_with_failures() for operation in self._all_operations())

    def _windows_of(self, stretch: Stretch, span: range) -> set[int]:
        return {number for number in self._index.windows_between(*stretch) if number in span}


class _Operation:
    """Decides which part of each gap between the successes of one operation, or of ``TOTAL``, is downtime."""

    def __init__(
        self, index: TimeSeriesCache, name: str, steady: range, *, has_one_rate: bool, excuses_bursts: bool
    ) -> None:
        self.name = name
        self._index = index
        self._gaps = index.success_gaps[name]
        self._steady = slice(steady.start, steady.stop)
        self._lacks_calm = has_one_rate and not steady
        self.rate = self.mean_rate(steady) if has_one_rate else 0.0
        """The successes per second in the steady period, if the operation is frequent; else 0."""
        if self.rate < MIN_FREQUENT_RATE or (excuses_bursts and self._succeeds_in_bursts(steady)):
            self.rate = 0.0

    def _succeeds_in_bursts(self, steady: range) -> bool:
        return _total_s(self.stretches(steady)) > _MAX_STEADY_GAP_SHARE * self._index.seconds(steady)

    @property
    def doubt_s(self) -> float:
        """By how much a stretch of this operation may exceed that of all, although they were down together."""
        if self.name == TOTAL:
            return 0.0
        return _UNCERTAIN_SUCCESSES / (self.rate or MIN_FREQUENT_RATE)

    def mean_rate(self, span: range) -> float:
        return sum(self._gaps.counts[span.start : span.stop]) / (self._index.seconds(span) or 1)

    def stretches(self, span: range) -> list[Stretch]:
        """Return the downtime in consecutive windows."""
        if not span:
            return []
        start_ns = self._index.starts_ns[span[0]]
        end_ns = self._index.ends_ns[span[-1]]
        is_last_span = span.stop == self._index.sending_window_count
        found = []
        for gap in map(Stretch._make, self._gaps.overlapping(start_ns, end_ns)):
            # After the run has stopped sending, no more successes are due.
            due_until_ns = min(end_ns, gap.end_ns) if is_last_span else gap.end_ns
            is_overdue = self._were_successes_due(Stretch(gap.start_ns, due_until_ns))
            since_ns = gap.start_ns if is_overdue else self._first_vain_attempt_ns(gap)
            if since_ns is None or due_until_ns - since_ns < MIN_GAP_NS:
                continue
            # But a stretch that began before lasts until its waiting operations succeed.
            until_ns = gap.end_ns if is_last_span else min(end_ns, gap.end_ns)
            if since_ns < until_ns:
                found.append(Stretch(max(start_ns, since_ns), until_ns))
        return found

    def down_since_ns(self, now_ns: int) -> int | None:
        """Return when the downtime began that is under way; ``None`` if there is none."""
        if self.rate:
            return self._gaps.last_success_ns
        return self._first_vain_attempt_ns(Stretch(self._gaps.last_success_ns, now_ns))

    def ends_with_failures(self) -> bool:
        gap = Stretch(self._gaps.last_success_ns, self._index.ends_ns[-1])
        if self.name == TOTAL:
            return gap.start_ns in self._gaps.failures_by_gap
        return self._first_failure_ns(gap) is not None

    def _were_successes_due(self, gap: Stretch) -> bool:
        """Whether a gap is too long for the operation's rate beside it. A slower server is not down."""
        if not self.rate:
            return False
        first = self._index.window_at(gap.start_ns / NS_PER_SECOND)
        last = self._index.window_at(gap.end_ns / NS_PER_SECOND)
        before = range(first)[-_NEARBY_WINDOWS:]
        after = range(last + 1, len(self._gaps.counts))[:_NEARBY_WINDOWS]
        nearby_rate = max(MIN_FREQUENT_RATE, self.mean_rate(before), self.mean_rate(after))
        return gap.length_ns >= _shortest_gap_ns(min(self.rate, nearby_rate))

    def _first_vain_attempt_ns(self, gap: Stretch) -> int | None:
        """Return the time of the first attempt in a gap that failed or was blocked; ``None`` if there is none."""
        times_ns = (self._first_failure_ns(gap), self._first_blocked_ns(gap))
        return min((at_ns for at_ns in times_ns if at_ns is not None), default=None)

    def _first_failure_ns(self, gap: Stretch) -> int | None:
        failures = self._gaps.failures_by_gap.get(gap.start_ns)
        if failures is None or self._are_failures_usual(failures.slots):
            return None
        is_single = failures.last_ns - failures.first_ns < MIN_GAP_NS
        if is_single and gap.end_ns - failures.first_ns < OUTAGE_NS:  # the very next attempt has soon succeeded
            return None
        return failures.first_ns

    def _are_failures_usual(self, in_a_row: int) -> bool:
        """Whether chance explains so many failures, if an operation can fail at any time, as by conflicts."""
        failures = self._gaps.failures[self._steady]
        successes = self._gaps.counts[self._steady]
        if any(failures) and not any(successes):  # one that has never worked is not down
            return True
        windows_with_both = sum(map(all, zip(failures, successes, strict=True)))
        if windows_with_both < _MIN_WINDOWS_WITH_USUAL_FAILURES:
            return False
        failed_share = sum(failures) / (sum(failures) + sum(successes))
        return failed_share**in_a_row >= _CHANCE_OF_USUAL_FAILURES

    def _first_blocked_ns(self, gap: Stretch) -> int | None:
        """Return when the first blocked attempt of a gap was sent. Each window tells only its longest latency."""
        if gap.length_ns < MIN_DELAY_NS:  # no attempt can have been blocked for long in it
            return None
        longest_ns = self._gaps.max_service_ns
        windows = self._index.windows_between(gap.start_ns, gap.end_ns + 1)
        windows = range(windows.start, min(windows.stop, len(longest_ns)))
        # A slow attempt in the first of several windows has probably ended before the gap.
        slow = [one for one in windows[1:] or windows if longest_ns[one] > MIN_DELAY_NS]
        if not slow:
            return None
        usual_ns = _usual_latency_ns(self._index, self.name, self._steady, lacks_calm=self._lacks_calm)
        # A rare kind shows too little of the store's tail. But slower kinds must not excuse a long wait.
        store_tail_ns = median_low(self._index.max_service_ns[self._steady] or [0])
        usual_ns = max(usual_ns, min(store_tail_ns, MIN_DELAY_NS))
        sent_ns = []
        for window in slow:
            # In a queue, an attempt is sent long before the previous success, and takes about as long as that did.
            was_sent_earlier = longest_ns[window] > gap.length_ns + usual_ns + MIN_GAP_NS
            is_like_previous = longest_ns[window] < longest_ns[windows[0]] + MIN_DELAY_NS + gap.length_ns / 2
            if longest_ns[window] > usual_ns + MIN_DELAY_NS and not (was_sent_earlier and is_like_previous):
                sent_ns.append(min(gap.end_ns, self._index.ends_ns[window]) - longest_ns[window])
        if not sent_ns:
            return None
        if windows.stop < len(longest_ns):  # the first to be blocked may be the last to end
            sent_ns.append(self._index.starts_ns[windows.stop] - longest_ns[windows.stop])
        return max(gap.start_ns, round(min(sent_ns)))


def _usual_latency_ns(index: TimeSeriesCache, name: str, steady: slice, *, lacks_calm: bool) -> float:
    """Return how long an operation takes at most in a usual second. Medians keep a stall from becoming usual."""
    if name == TOTAL:  # all are blocked only if the slowest kind is
        kinds = index.success_gaps.keys() - {TOTAL}
        return max(_usual_latency_ns(index, kind, steady, lacks_calm=lacks_calm) for kind in kinds)
    gaps = index.success_gaps[name]
    seen_ns = [ns for ns in gaps.max_service_ns[steady] if ns]
    if len(seen_ns) < 2:
        seen_ns = list(islice(filter(None, gaps.max_service_ns), _SAMPLED_WINDOWS))
    if lacks_calm and median_low(gaps.counts[:_SAMPLED_WINDOWS] or [0]) >= _MIN_RATE_WITHOUT_CHANCE_GAPS:
        return min(seen_ns, default=0)
    if len(seen_ns) < 2:
        return 0
    per_window = max(1, median_low(gaps.counts[steady] or [1]))
    spread_ns = median_low(seen_ns) - min(seen_ns)
    return median_low(seen_ns) + _USUAL_SPREADS * spread_ns / math.sqrt(per_window)  # a few show no tail
