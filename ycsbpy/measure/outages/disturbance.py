"""Finds the spans of a run in which the clients were disturbed, and decides which of them an operation has caused.

Only the time line's index is read, so this is cheap enough to steer a run. Ranges hold the numbers of windows.
"""

import math
from bisect import bisect_right
from itertools import groupby
from statistics import fmean, median_high, median_low
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import DEFAULT_STEADY_S, LOW_SHARE, MIN_DELAY_NS
from ycsbpy.measure.outages.downtime import MIN_FREQUENT_RATE, OUTAGE_NS, DowntimeMeter
from ycsbpy.measure.outages.usual_pauses import UsualPauses
from ycsbpy.measure.success_gaps import MIN_GAP_NS
from ycsbpy.statistics.noise import MIN_SECONDS_FOR_NOISE, Noise

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.measure.window_index import TimeSeriesCache

STEADY_PERIODS_TO_RECOVER = 5
"""A throughput that stays low for this many steady periods after an operation counts as its new level."""
CALM_S = 10.0
"""A disturbed span has ended once the clients are undisturbed for this long."""
_MIN_BACKLOG_NS = 100_000_000
_MIN_BACKLOG_CHANGE = 0.005
"""A backlog changes if the throughput differs from the target rate by this share."""
_CLEAR_DIP_SHARE = 0.8
_DEEP_SHARE = 2 / 3
"""The deep part of a dip has less than this share of the normal throughput."""
_MAX_HANG_WINDOWS = 120
_SLOW_RATIO = 3
"""An operation is slow if it takes this many times as long as the slowest of a normal second."""
_MIN_FAILED_SHARE = 0.1
_MIN_WINDOWS_WITH_USUAL_FAILURES = 3
_MAX_ABSENT_FAILURES = 12
"""Failures are not usual if a stretch lacks them in which so many were due. Chance leaves one in 160,000."""
_CHANCE_OF_USUAL_FAILURES = 1e-4
_MAX_BLIP_WINDOWS = 3
_SEARCHED_SECONDS = 600
"""A dip must be deeper than the worst that chance produces in this time, or in the whole period if that is longer."""


class NormalLevel:
    """How the clients behaved in the ``steady`` windows, as the reference for other windows.

    Without such windows, as when an outage begins in the first seconds, the run's first quiet stretch serves.
    Without ``has_one_rate``, the run changes its rate on purpose, and only a standstill in a downtime counts as a dip.
    A throughput above the ``target_rate`` is catching up, and not normal. ``usual_failed_share`` is that of the whole
    run, which a short steady period may not show.
    """

    def __init__(
        self,
        index: TimeSeriesCache,
        steady: range,
        *,
        has_one_rate: bool = True,
        target_rate: float | None = None,
        usual_failed_share: float = 0.0,
    ) -> None:
        self._index = index
        if not steady or (usual_failed_share and len(steady) < MIN_SECONDS_FOR_NOISE):
            steady = _find_quiet_windows(index, usual_failed_share)
        self.downtime = DowntimeMeter(index, steady, has_one_rate=has_one_rate)
        self._usual_pauses = UsualPauses(self.downtime.stretches(steady))
        calm = self._without_stalls(steady)
        rates = [index.rate(number) for number in calm]
        self.rate = min(fmean(rates or [0]), target_rate or math.inf)
        """The normal number of successful operations per second; 0 if it is unknown."""
        self._noise = Noise.of(rates if has_one_rate else ())
        self._has_one_rate = has_one_rate
        lowest = min(rates, default=0.0)
        self._surely_low_rate = lowest / 4 if lowest >= MIN_FREQUENT_RATE else 0.0
        """Less than this is a dip, even if the steady period was too short to show the noise."""
        self._backlog_ns = max([_MIN_BACKLOG_NS, *(2 * index.mean_waits_ns[number] for number in calm)])
        self._queued_ns = math.inf
        if has_one_rate and self.rate:
            self._queued_ns = max(index.mean_latencies_ns[number] for number in calm) + _MIN_BACKLOG_NS
        longest_ns = [index.max_latencies_ns[number] for number in calm] or [0]
        self._slow_ns = _SLOW_RATIO * max(longest_ns)
        self._hang_ns = max(MIN_DELAY_NS, _SLOW_RATIO * median_high(longest_ns))
        self._failed_share = max(usual_failed_share, _failed_share(index, calm))

    def _without_stalls(self, steady: range) -> list[int]:
        """Leave out the seconds of an outage or a backlog. As the norm, they would excuse the next outage."""
        index = self._index
        down = self.downtime.down_windows(steady)
        most_failures = most_by_chance(median_low(index.failures[steady.start : steady.stop] or [0]))
        up = [number for number in steady if number not in down and index.failures[number] <= most_failures]
        queued_ns = _MIN_BACKLOG_NS + 2 * median_low([index.mean_latencies_ns[number] for number in up] or [0])
        return [number for number in up if index.mean_latencies_ns[number] <= queued_ns] or list(steady)

    def has_backlog(self, number: int) -> bool:
        """Whether the operations of a window waited unusually long, for a free client or in the database."""
        return self.lacks_clients(number) or self._index.mean_latencies_ns[number] > self._queued_ns

    def lacks_clients(self, number: int) -> bool:
        """Whether the operations of a window waited unusually long for a free client."""
        return self._index.mean_waits_ns[number] > self._backlog_ns

    def backlog_trend(self, latest: range) -> int:
        """Return 1 if a backlog grows in these windows, -1 if it shrinks, and 0 if their latency is a lasting one.

        All their seconds must be slower, or all faster, than those of an equal time that lies well before them.
        """
        first = latest.start - 2 * len(latest)
        means_ns = self._index.mean_latencies_ns
        if first < 0 or not self.has_backlog(latest[-1]):
            return 0
        old = means_ns[first : first + len(latest)]
        new = means_ns[latest.start : latest.stop]
        if abs(fmean(new) - fmean(old)) < _MIN_BACKLOG_CHANGE * 2 * self._index.seconds(latest) * NS_PER_SECOND:
            return 0
        if min(new) > max(old):
            return 1
        return -1 if max(new) < min(old) else 0

    def has_new_errors(self, number: int) -> bool:
        """Whether far more operations failed in a window than usual. Without errors before, one is enough."""
        return has_unusual_failures(self._index, number, self._failed_share)

    def last_hang(self, sent: range) -> range:
        """Return the windows until the last operation ended that was sent in these, and is slow for a usual second."""
        index = self._index
        for number in reversed(range(sent.start, min(sent.stop + _MAX_HANG_WINDOWS, len(index.ends_ns)))):
            longest_ns = index.max_latencies_ns[number]
            if longest_ns > self._hang_ns:
                begun = index.windows_between(index.starts_ns[number] - longest_ns, index.ends_ns[number] - longest_ns)
                if begun.start < sent.stop and begun.stop > sent.start:
                    return range(max(begun.start, sent.start), number + 1)
        return range(0)

    def find_spans(self, searched: range, calm_s: float) -> list[range]:
        """Return the disturbed spans: low throughput, downtime, a backlog, new errors, or operations that stalled."""
        low = {number for dip in self._find_dips(searched) for number in dip} | self.downtime.down_windows(searched)
        paused = self.find_usual_pauses(searched)
        spans: list[range] = []
        for number in searched:
            is_slow = number in low or self._is_delayed(number)
            if (is_slow and number not in paused) or self.has_new_errors(number):
                is_continued = spans and self._index.seconds(range(spans[-1].stop, number)) < calm_s
                spans.append(range(spans.pop().start if is_continued else number, number + 1))
        return spans

    def find_usual_pauses(self, searched: range) -> set[int]:
        """Return the windows of the pauses that the steady period had too, and of catching up after them."""
        index = self._index
        pauses = self._usual_pauses
        if not searched or not pauses.longest_ns:
            return set()
        # A neighbour before the searched windows counts too.
        first = index.window_at((index.starts_ns[searched.start] - pauses.half_spacing_ns) / NS_PER_SECOND)
        found: set[int] = set()
        for pause in pauses.among(self.downtime.stretches(range(first, searched.stop))):
            windows = index.windows_between(pause.start_ns, pause.end_ns + MIN_GAP_NS)
            if any(map(self.has_new_errors, windows)):
                continue
            found.update(windows)
            for number in index.windows_between(pause.end_ns, pause.start_ns + pauses.half_spacing_ns)[1:]:
                if self.has_backlog(number - 1) or self.has_backlog(number):
                    found.add(number)
        return found

    def is_blip(self, span: range) -> bool:
        """Whether a disturbed span was short or only had brief gaps, and had no errors and little downtime."""
        is_long = len(span) > _MAX_BLIP_WINDOWS and (self._find_dips(span) or any(map(self._is_delayed, span)))
        if is_long or any(map(self.has_new_errors, span)):
            return False
        return (self.downtime.measure(span).seconds or 0) * NS_PER_SECOND < OUTAGE_NS

    def is_mild_dip(self, span: range) -> bool:
        """Whether a disturbed span only lost up to half of the throughput, as a noisy machine sometimes does."""
        return not self.downtime.down_windows(span) and not any(
            self._index.rate(number) < self.rate / 2 or self._is_delayed(number) or self.has_new_errors(number)
            for number in span
        )

    def outage_windows(self, span: range, *, counts_errors: bool, counts_delays: bool) -> set[int]:
        """Return the windows that make a disturbed span an outage, although no command is known to have caused it.

        Operations must have failed or waited. Otherwise, the workload itself may have paused or changed.
        """
        index = self._index
        errors = [one for one in span if self.has_new_errors(one) and (counts_errors or not index.has_responses[one])]
        has_waited = counts_delays and any(map(self._is_delayed, span)) and not any(map(index.was_client_paused, span))
        if not errors and not has_waited:
            return set()
        sending = range(span.start, min(span.stop, index.whole_window_count))
        found = {one for one in errors if one in sending and self._has_many_errors(one)}
        if found or self.downtime.proves_outage(sending):
            found |= self.downtime.outage_windows(sending, found)
        for dip in self._find_dips(span):  # a partial outage, if operations hung and did not just queue up
            ended = range(dip.start, span.stop if dip.stop == sending.stop else dip.stop + 1)
            hung = [one for one in ended if index.max_service_ns[one] > max(NS_PER_SECOND, self._slow_ns)]
            if hung and len(dip) > 1:
                found.update(range(dip.start, min(dip.stop, hung[-1] + 1)))
        return found | {one for one in errors if one + 1 in found}  # the first errors may be few

    def describe(self, span: range) -> str:
        """Name the worst symptom of a disturbed span."""
        if any(map(self.has_new_errors, span)):
            return "operations failed"
        return "no responses" if self.downtime.down_windows(span) else "slow responses"

    def low_seconds(self, span: range) -> float:
        """Return how long the throughput was low. A second at the edge of a dip counts in part."""
        index, total = self._index, 0.0
        for dip in self._find_dips(span):
            inner = dip[1:-1]
            depth = self.rate - (index.mean_rate(inner) if inner else min(map(index.rate, dip)))
            seconds = index.seconds(inner) + sum(
                index.seconds(range(edge, edge + 1)) * min(1.0, (self.rate - index.rate(edge)) / depth)
                for edge in {dip[0], dip[-1]}
            )
            if not index.has_responses[dip[-1]] and dip.stop in span:
                # Catching up hides the rest of the standstill, but the longest latency shows it.
                seconds = max(seconds, min(seconds + 1, index.max_latencies_ns[dip.stop] / NS_PER_SECOND))
            total += seconds
        return total

    def _has_many_errors(self, number: int) -> bool:
        return self._index.failures[number] > max(1, _MIN_FAILED_SHARE * self._index.successes[number])

    def _is_delayed(self, number: int) -> bool:
        if self.has_backlog(number):
            return True
        follows_backlog = self.has_backlog(max(0, number - 1))
        longest_ns = self._index.max_latencies_ns[number]
        return longest_ns > self._slow_ns and (follows_backlog or longest_ns > MIN_DELAY_NS)

    def _find_dips(self, span: range) -> list[range]:
        index = self._index
        span = range(span.start, min(span.stop, index.whole_window_count))
        if not self._has_one_rate:
            down = self.downtime.down_windows(span)
            return list(_consecutive(span, lambda number: number in down and index.rate(number) < min(1, self.rate)))
        dips = _consecutive(span, lambda number: index.rate(number) < LOW_SHARE * self.rate)
        return [self._without_chance_edges(dip, span) for dip in dips if self._is_beyond_noise(dip, span)]

    def _without_chance_edges(self, dip: range, searched: range) -> range:
        """Trim the start and the end of a dip where noise explains them, so that they do not prolong an outage.

        The deep part always stays. So does one second on each side of it, in which the outage may begin or end.
        """
        deep = [number for number in dip if self._index.rate(number) < _DEEP_SHARE * self.rate]
        if not deep:
            return dip
        head = range(dip.start, max(dip.start, deep[0] - 1))
        tail = range(min(dip.stop, deep[-1] + 2), dip.stop)
        start = head.start if head and self._is_beyond_noise(head, searched) else head.stop
        stop = tail.stop if tail and self._is_beyond_noise(tail, searched) else tail.start
        return range(start, stop)

    def _is_beyond_noise(self, dip: range, searched: range) -> bool:
        """Whether chance cannot explain a dip. Errors or hanging operations vouch for one that the noise would hide."""
        if min(map(self._index.rate, dip)) < self._surely_low_rate:
            return True
        rate = self._index.mean_rate(dip)
        if self.rate - rate > self._noise.margin(len(dip), max(_SEARCHED_SECONDS, len(searched))):
            return True
        if len(dip) < 2 or rate > _CLEAR_DIP_SHARE * self.rate:
            return False
        hung = _find_hung_windows(self._index, dip, max(NS_PER_SECOND, self._slow_ns))
        return 2 * sum(number in hung or self.has_new_errors(number) for number in dip) > len(dip)


def most_by_chance(usual: float) -> float:
    """Return a count that chance does not exceed, if it is ``usual`` on average."""
    return 2 * usual + 6 * math.sqrt(usual + 1)


def has_unusual_failures(index: TimeSeriesCache, number: int, usual_share: float) -> bool:
    """Whether chance cannot explain the failures of a window, if this share of the operations always fails."""
    failures, successes = index.failures[number], index.successes[number]
    if not usual_share:
        return failures > 0
    if not successes and usual_share**failures < _CHANCE_OF_USUAL_FAILURES:
        return True
    return failures > most_by_chance(usual_share * (failures + successes))


def find_usual_failed_share(index: TimeSeriesCache) -> float:
    """Return the share of the operations that fail all through a run, as by a constraint; 0 if failures come and go."""
    working = [number for number, successes in enumerate(index.successes) if successes]
    most_failures = most_by_chance(median_low([index.failures[number] for number in working] or [0]))
    # The first and the last second of an outage may have few failures.
    calm = [number for number in working if max(index.failures[max(0, number - 1) : number + 2]) <= most_failures]
    failing = [number for number in calm if index.failures[number]]
    if len(failing) < min(len(calm) or 1, _MIN_WINDOWS_WITH_USUAL_FAILURES):
        return 0.0
    if not failing[0] <= calm[len(calm) // 2] <= failing[-1]:
        return 0.0
    share = _failed_share(index, calm)
    stretches = groupby(working, lambda number: bool(index.failures[number]))
    longest = max(sum(index.successes[one] for one in numbers) * (not fails) for fails, numbers in stretches)
    return share if share * longest < _MAX_ABSENT_FAILURES else 0.0


def _failed_share(index: TimeSeriesCache, windows: Sequence[int]) -> float:
    failures = sum(index.failures[number] for number in windows)
    return failures / max(1, failures + sum(index.successes[number] for number in windows))


def _find_hung_windows(index: TimeSeriesCache, span: range, slow_ns: float) -> set[int]:
    """Return the windows of a span in which an operation was waiting that took longer than ``slow_ns``."""
    found: set[int] = set()
    for number in range(span.start, min(span.stop + _MAX_HANG_WINDOWS, len(index.ends_ns))):
        longest_ns = index.max_latencies_ns[number]
        if longest_ns > slow_ns:
            first = index.window_at((index.ends_ns[number] - longest_ns) / NS_PER_SECOND)
            found.update(range(max(first, span.start), min(number + 1, span.stop)))
    return found


def _find_quiet_windows(index: TimeSeriesCache, usual_failed_share: float) -> range:
    """Return the longest stretch of the run's beginning without new errors, slow operations or a long gap."""
    searched = range(min(index.whole_window_count, round(2 * DEFAULT_STEADY_S)) if index.ends_ns else 0)
    longest_ns = [index.max_latencies_ns[number] for number in searched if index.has_responses[number]]
    if not longest_ns:
        return range(0)
    disturbed = _find_hung_windows(index, searched, max(_MIN_BACKLOG_NS, _SLOW_RATIO * min(longest_ns)))
    disturbed.update(number for number in searched if has_unusual_failures(index, number, usual_failed_share))
    for start_ns, end_ns in index.response_gaps.overlapping(0, index.ends_ns[searched[-1]]):
        if end_ns - start_ns > MIN_DELAY_NS:
            disturbed.update(index.windows_between(start_ns, end_ns))
    return max(_consecutive(searched, lambda number: number not in disturbed), key=len, default=range(0))


def steady_windows_before(index: TimeSeriesCache, number: int, steady_s: float, earliest: int = 1) -> range:
    """Return the steady period that ends before a window. The run's first second is left out, as it includes set-up."""
    end_s = index.ends_ns[number - 1] / NS_PER_SECOND if number else 0.0
    return range(max(earliest, index.window_at(end_s - steady_s + 0.5)), number)


def find_outages(
    index: TimeSeriesCache, *, has_one_rate: bool, counts_errors: bool, counts_delays: bool
) -> Iterator[tuple[int, int, str]]:
    """Yield the start, the end and the symptom of each stretch of an outage, in nanoseconds. Stretches may overlap.

    Only the time around failed and slow operations is searched, each against the steady period before it.
    """
    usual_share = find_usual_failed_share(index)
    suspects = {
        bisect_right(index.ends_ns, start_ns - longest_ns)
        for number, (start_ns, longest_ns) in enumerate(zip(index.starts_ns, index.max_service_ns, strict=True))
        if has_unusual_failures(index, number, usual_share) or longest_ns > MIN_DELAY_NS
    }
    searched_until = 0
    calm_from = 1
    before = range(0)
    for first in sorted(suspects):
        if first < searched_until:
            continue
        steady = steady_windows_before(index, first, DEFAULT_STEADY_S, calm_from)
        if len(steady) >= min(len(before), MIN_SECONDS_FOR_NOISE):
            before = steady
        normal = NormalLevel(index, before, has_one_rate=has_one_rate, usual_failed_share=usual_share)
        searched_until = first + max(MIN_SECONDS_FOR_NOISE, len(before))
        searched = range(first, min(searched_until + round(DEFAULT_STEADY_S), len(index.ends_ns)))
        for span in normal.find_spans(searched, CALM_S):
            if span.start > searched_until:
                break
            found = normal.outage_windows(span, counts_errors=counts_errors, counts_delays=counts_delays)
            for part in _consecutive(span, found.__contains__):
                yield normal.downtime.start_ns(part), index.ends_ns[part[-1]], normal.describe(part)
                searched_until = max(searched_until, part.stop)
                calm_from = span.stop if before else calm_from


def _consecutive(span: range, is_included: Callable[[int], bool]) -> Iterator[range]:
    groups = (list(group) for is_in, group in groupby(span, is_included) if is_in)
    return (range(numbers[0], numbers[-1] + 1) for numbers in groups)


class DisturbanceEnd(NamedTuple):
    """Where the effects of an operation end, as numbers of windows.

    - ``after``: the first window after the operation and its effects; ``None`` while they last.
    - ``recovered``: the first window in which the clients were back to normal; ``None`` if they found a new level.
    - ``blips``: the short spans between these two windows, which are no part of the time to recover.
    - ``others``: the later spans, which are not put down to the operation.
    """

    after: int | None = None
    recovered: int | None = None
    blips: tuple[range, ...] = ()
    others: tuple[range, ...] = ()


def find_end_of_disturbance(
    index: TimeSeriesCache, normal: NormalLevel, searched: range, operation_end: int, steady_s: float
) -> DisturbanceEnd:
    """Assign the disturbed spans in ``searched`` to an operation that lasted from its start until ``operation_end``."""
    last = min(searched.stop, index.whole_window_count)
    if operation_end >= last:
        return DisturbanceEnd()
    calm_s = min(CALM_S, steady_s)
    searched = range(searched.start, last)
    own, others = _assign_spans(index, normal, searched, operation_end, steady_s)
    calm = own[-1].stop if own else searched.start
    is_overdue = index.seconds(range(operation_end, last)) >= STEADY_PERIODS_TO_RECOVER * steady_s
    if calm < last and (not is_overdue or index.seconds(range(calm, last)) >= calm_s):
        major = [span for span in own if not normal.is_blip(span)] or own[:1]
        recovered = major[-1].stop if major else searched.start
        blips = tuple(span for span in own if span.start > recovered)
        return DisturbanceEnd(max(calm, operation_end), recovered, blips, others)
    latest = range(index.window_at(index.ends_ns[last - 1] / NS_PER_SECOND - steady_s), last)
    if not is_overdue or not _is_new_level(index, normal, latest):
        return DisturbanceEnd()
    own, _ = _assign_spans(index, NormalLevel(index, latest), searched, operation_end, steady_s)
    return DisturbanceEnd(min(latest.start, max([operation_end, *(span.stop for span in own)])))


def _assign_spans(
    index: TimeSeriesCache, normal: NormalLevel, searched: range, operation_end: int, steady_s: float
) -> tuple[list[range], tuple[range, ...]]:
    """Return the spans that an operation has caused, and the later ones that are worth a report of their own.

    Many commands only ask for a failover, and return at once. So if an operation has caused at most blips, it also
    gets the first span of the steady period after it.
    """
    calm_s = min(CALM_S, steady_s)
    spans = normal.find_spans(searched, calm_s)
    own = [span for span in spans if index.seconds(range(operation_end, span.start)) < calm_s]
    later = [span for span in spans[len(own) :] if not normal.is_mild_dip(span)]
    if all(map(normal.is_blip, own)):
        soon = [span for span in later if index.seconds(range(operation_end, span.start)) < steady_s]
        major = [span for span in soon if not normal.is_blip(span)]
        if major:
            own.append(major[0])
        elif not own:
            own = soon[:1]
    end = own[-1].stop if own else 0
    hang = normal.last_hang(range(searched.start, operation_end))
    if hang.stop > end:  # also if others hung before
        own = [range(own[0].start if own else hang.start, hang.stop)]
        end = hang.stop
    return own, tuple(span for span in later if span.start >= end and not normal.is_blip(span))


def _is_new_level(index: TimeSeriesCache, normal: NormalLevel, latest: range) -> bool:
    """Whether the clients work steadily in the latest windows, although more slowly. Lasting errors are no level."""
    return bool(
        index.has_responses[latest[0]]
        and index.has_responses[latest[-1]]
        and not all(map(normal.lacks_clients, latest[: len(latest) // 2 + 1]))
        and not normal.backlog_trend(latest)
        and not any(map(normal.has_new_errors, latest))
        and (normal.downtime.ongoing().seconds or 0) < index.seconds(latest) / 2
    )
