"""Computes the periods before, during and after each operation or outage from a run's time line."""

import math
from collections import Counter
from dataclasses import replace
from functools import reduce
from itertools import pairwise
from statistics import fmean
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.impacts import (
    BUCKET_WIDTH,
    DEFAULT_STEADY_S,
    LOW_SHARE,
    PERIOD_NAMES,
    DowntimeStretch,
    Impact,
    Period,
)
from ycsbpy.measure.objectives import TimeSpanMetrics, Verdict
from ycsbpy.measure.outages.disturbance import (
    DisturbanceEnd,
    NormalLevel,
    find_end_of_disturbance,
    find_usual_failed_share,
    steady_windows_before,
)
from ycsbpy.measure.outages.downtime import Downtime, shortest_downtime_ns
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.measure.windows import Window
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.noise import MIN_SECONDS_FOR_NOISE, Noise
from ycsbpy.wording import format_count, format_elapsed_hms, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ycsbpy.measure.objectives import PeriodObjective
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.window_index import TimeSeriesCache

_WORST_S = 10
_MIN_RATE_CHANGE = 0.01
_PERCENTILES = {"p50_ns": 50, "p99_ns": 99}
_COMPARED_FIGURES = {
    "rate": ("rate", None),
    "p50_ns": ("p50_ns", None),
    "p99_ns": ("p99_ns", None),
    "worst_rate": ("rate", _WORST_S),
    "worst_p99_ns": ("p99_ns", _WORST_S),
    "lowest_rate": ("rate", 1),
}
"""For each figure of a period: the metric whose noise it has, and the seconds that it covers, if not all."""


def has_one_rate(summary: Summary) -> bool:
    """Whether a phase's throughput is meant to be constant: it has neither stages nor several load steps."""
    return not summary.targets and not (summary.phase == "load" and len(summary.by_kind) > 1)


def windows_of_operation(index: TimeSeriesCache, impact: Impact, origin_wall_ns: int, min_s: float = 0.0) -> range:
    """Return the windows from an operation's start until it has returned and the cluster has settled."""
    start_s = (impact.started_wall_ns - origin_wall_ns) / NS_PER_SECOND
    end_s = start_s + max(min_s, impact.returned_s or 0, impact.settled_s or 0) if impact.has_ended else math.inf
    return range(index.window_at(start_s), index.window_at(end_s) + 1)


def measure_impacts(
    summary: Summary, operations: Iterable[tuple[Impact, float]], steady_s: float = DEFAULT_STEADY_S
) -> tuple[Impact, ...]:
    """Add the periods to each operation or outage. Each comes with the seconds that it is known to have lasted.

    The disturbances that follow a command, but are not put down to it, become further outages at the end of the result.
    """
    index = get_time_series_cache(summary.windows)
    spans = [
        (impact, windows_of_operation(index, impact, summary.started_wall_ns, min_s))
        for impact, min_s in sorted(operations, key=lambda each: each[0].started_wall_ns)
    ]
    measured: list[Impact] = []
    unassigned: list[Impact] = []
    calm_from, before = 1, range(0)
    for impact, span in spans:
        steady = steady_windows_before(index, span.start, steady_s, calm_from)
        if len(steady) >= min(len(before), MIN_SECONDS_FOR_NOISE):  # otherwise it follows the previous one too closely
            before = steady
        # It ends where a later one begins that outlasts it. Other outages are part of it.
        later = [(one, other) for one, other in spans if other.start > span.start]
        ends = (other.start for one, other in later if other.stop >= span.stop or one.kind == "stores")
        limit = next(ends, max(span.start + 1, index.sending_window_count))
        notes = []
        if later and limit < span.stop:
            notes.append("the figures end where the next operation or outage begins")
        inner = sum(other.start < limit for _, other in later)
        if inner:
            notes.append(f"the figures include {format_count(inner, 'outage')}, which may have another cause")
        meter = _ImpactMeter(summary, before, steady_s)
        timed, end = meter.measure(replace(impact, notes=(*impact.notes, *notes)), span, limit)
        measured.append(timed)
        if impact.kind == "command":
            unassigned += meter.measure_outages(end.others, limit)
        calm_from = max([calm_from, limit if end.after is None else end.after, *(one.stop for one in end.others)])
    return (*measured, *unassigned)


class _ImpactMeter:
    """Measures operations and outages against the steady windows ``before`` them."""

    def __init__(self, summary: Summary, before: range, steady_s: float) -> None:
        self._summary, self._before, self._steady_s = summary, before, steady_s
        self._index = get_time_series_cache(summary.windows)
        self._target = summary.target if has_one_rate(summary) else None
        self._normal = NormalLevel(
            self._index,
            before,
            has_one_rate=has_one_rate(summary),
            target_rate=self._target and self._target / summary.batch,
            usual_failed_share=find_usual_failed_share(self._index),
        )

    def measure(self, impact: Impact, span: range, limit: int) -> tuple[Impact, DisturbanceEnd]:
        """Add the periods to an operation that lasted for ``span``. They end before the window ``limit``."""
        index, steady_s = self._index, self._steady_s
        end = find_end_of_disturbance(index, self._normal, range(span.start, limit), span.stop, steady_s)
        during = range(span.start, limit if end.after is None else end.after)
        last = index.window_at(index.ends_ns[during[-1]] / NS_PER_SECOND + steady_s - 0.5)
        after = range(during.stop, limit if impact.kind == "command" else min(limit, last + 1))
        recovered_s = None
        if end.recovered is not None:
            start_ns = impact.started_wall_ns - self._summary.started_wall_ns
            recovered_s = max(0, index.starts_ns[end.recovered] - start_ns) / NS_PER_SECOND
        notes = list(impact.notes)
        if end.blips:
            last_at = format_elapsed_hms(index.starts_ns[end.blips[-1].start] / NS_PER_SECOND)
            notes.append(
                f"the time to recover leaves out {format_count(len(end.blips), 'later blip')}, until {last_at}"
            )
        if end.others and impact.kind == "command":
            notes.append(f'"after" includes {format_count(len(end.others), "outage")}, which may have another cause')
        timed = replace(
            impact,
            has_ended=end.after is not None,
            recovered_s=recovered_s,
            low_s=self._normal.low_seconds(during),
            notes=tuple(dict.fromkeys(notes)),
            has_one_rate=has_one_rate(self._summary),
        )
        return self._with_periods(timed, during, after), end

    def measure_outages(self, spans: Sequence[range], limit: int) -> Iterator[Impact]:
        """Yield an outage for each disturbed span."""
        for span, following in pairwise([*spans, range(limit, limit)]):
            start_ns = self._summary.started_wall_ns + self._normal.downtime.start_ns(span)
            yield self.measure(Impact("outage", self._normal.describe(span), start_ns), span, following.start)[0]

    def _with_periods(self, impact: Impact, during: range, after: range) -> Impact:
        summary, periods = self._summary, {}
        for name, span in zip(PERIOD_NAMES, (self._before, during, after), strict=True):
            if span:
                downtime = self._normal.downtime.measure(span)
                periods[name] = _MeasuredPeriod(summary, span, downtime, self._worst_rate(span, name))
        before, *others = map(periods.get, PERIOD_NAMES)
        if before and has_one_rate(summary):
            for other in filter(None, others):
                other.compare_with(before, periods.get("after", before), self._target)
        first, second, third = (one.period if one else None for one in (before, *others))
        requests = {}
        if before and (latest := periods.get("after") or periods.get("during")) and before.store_shares:
            stores = sorted({*impact.replicas, *before.store_shares, *latest.store_shares})
            requests = {one: (before.store_shares.get(one, 0.0), latest.store_shares.get(one, 0.0)) for one in stores}
        normal_rate = self._undisturbed_rate(first) if first else None
        return replace(impact, before=first, during=second, after=third, requests=requests, normal_rate=normal_rate)

    def _undisturbed_rate(self, before: Period) -> float:
        """Return the throughput of a steady period without stalls, which would excuse a loss, or catching up."""
        calm_rate = self._summary.batch * self._normal.rate if before.downtime_s else 0.0
        return min(max(before.rate, calm_rate), self._target or math.inf)

    def _worst_rate(self, span: range, name: str) -> float:
        """Return the lowest rate of the ten seconds that end in a period.

        Those of "during" may begin before it, or an open loop would hide a short stall by catching up. That time counts
        at the normal rate, so that the figure depends neither on the steady period's length nor on earlier outages.
        """
        index, rates = self._index, []
        whole = _whole_windows(index, span)
        normal = self._normal.rate or self._normal.downtime.normal_rate
        if not self._before and self._summary.target:  # the seconds after an outage may be catching up
            normal = min(normal or math.inf, self._summary.target / self._summary.batch)
        for last in whole:
            start = index.window_at(index.ends_ns[last] / NS_PER_SECOND - _WORST_S + 0.5)
            inside = range(max(start, span.start), last + 1)
            seconds = index.seconds(inside)
            if seconds >= _WORST_S - 0.5:
                rates.append(index.mean_rate(inside))
            elif name == "during" and normal:
                rates.append((index.mean_rate(inside) * seconds + normal * (_WORST_S - seconds)) / _WORST_S)
        return min(rates, default=index.mean_rate(whole))


def _whole_windows(index: TimeSeriesCache, span: range) -> range:
    """Return a period without a last window that is too short for a rate, unless it has no other."""
    return range(span.start, min(span.stop, max(span.start + 1, index.whole_window_count)))


def _with_last_responses(index: TimeSeriesCache, span: range) -> range:
    """Extend the run's last period by the windows in which it only waited, so that no late error is left out."""
    return range(span.start, len(index.ends_ns)) if span.stop == index.sending_window_count else span


def _dated_stretches(downtime: Downtime, origin_wall_ns: int) -> tuple[DowntimeStretch, ...]:
    return tuple(
        DowntimeStretch(
            start_s=one.start_ns / NS_PER_SECOND,
            end_s=one.end_ns / NS_PER_SECOND,
            start_wall_ns=origin_wall_ns + one.start_ns,
            end_wall_ns=origin_wall_ns + one.end_ns,
            kind=downtime.operation,
        )
        for one in downtime.stretches
    )


class _MeasuredPeriod:
    """A period with the values of its single seconds, which show its noise. Latencies are kept as logarithms."""

    def __init__(self, summary: Summary, span: range, downtime: Downtime, worst_rate: float) -> None:
        index = get_time_series_cache(summary.windows)
        whole = _whole_windows(index, span)
        self.values = {"rate": [summary.batch * index.rate(number) for number in whole], "p50_ns": [], "p99_ns": []}
        block_count = max(1, min(len(span), int(index.seconds(span) + 0.5) // _WORST_S))
        edges = [span.start + len(span) * number // block_count for number in range(block_count + 1)]
        edges[-1] = _with_last_responses(index, span).stop
        total, worst_p99_ns, requests = Window(index.starts_ns[span.start], 0), 0, Counter[int]()
        for windows in (summary.windows[first:last] for first, last in pairwise(edges)):
            for window in windows:
                requests.update({store: part.service.total for store, part in window.stores.items()})
            for latencies in (part.latencies() for window in windows if (part := window.get())):
                for name, rank in _PERCENTILES.items():
                    self.values[name].append(math.log1p(latencies.value_at_percentile(rank)))
            block = _add_windows(windows)
            total, worst_p99_ns = total.until(block), max(worst_p99_ns, block.glance().p99_ns)
        rate, glance = index.mean_rate(whole), total.glance()
        self.store_shares = {store: count / requests.total() for store, count in requests.items() if count}
        self.period = Period(
            start_s=total.start_ns / NS_PER_SECOND,
            end_s=index.ends_ns[span[-1]] / NS_PER_SECOND,
            rate=summary.batch * rate,
            p50_ns=glance.p50_ns,
            p99_ns=glance.p99_ns,
            mean_ns=glance.mean_ns,
            errors=glance.failed,
            worst_rate=summary.batch * worst_rate,
            worst_p99_ns=max(worst_p99_ns, glance.p99_ns),
            max_ns=round(max(index.max_latencies_ns[span.start : edges[-1]])),
            downtime_s=downtime.seconds,
            down_operation=downtime.operation,
            lowest_rate=min(self.values["rate"]),
            downtime_count=len(downtime.stretches),
            longest_downtime_s=max((one.length_ns for one in downtime.stretches), default=0) / NS_PER_SECOND,
            downtime_stretches=_dated_stretches(downtime, summary.started_wall_ns),
        )

    def compare_with(self, before: _MeasuredPeriod, after: _MeasuredPeriod, target: float | None) -> None:
        """Add the changes from ``before`` to this period. The seconds of ``before`` and ``after`` show the noise."""
        changes, length = {}, len(self.values["rate"])
        stood_still = bool(self.period.downtime_s) or (before.period.worst_rate >= 1 and 0 in self.values["rate"])
        for name, (metric, stretch_s) in _COMPARED_FIGURES.items():
            seconds = min(length, stretch_s or length)
            first, second = (Noise.of(one.values[metric]).margin(seconds, length) for one in (before, after))
            margin = math.sqrt(fmean((first**2, min(second, 2 * first) ** 2)))  # the operation may have added noise
            old, new = getattr(before.period, name), getattr(self.period, name)
            if metric == "rate" and target:  # more was catching up, and is no level to lose
                old = min(old, target)
            if metric == "rate" and stood_still and new < LOW_SHARE * old:  # a standstill is never noise
                changes[name] = new / old - 1
                continue
            if not old or math.isinf(margin) or not (new or metric == "rate"):
                continue
            if metric == "rate":
                is_real = abs(new - old) > max(margin, _MIN_RATE_CHANGE * old)
                if is_real and target and new > old:  # catching up is no gain
                    continue
            else:
                is_real = abs(math.log(new / old)) > max(margin, BUCKET_WIDTH)
                if not is_real and stood_still and not target:  # a closed loop's percentiles omit the standstill
                    continue
            changes[name] = new / old - 1 if is_real else 0.0
        self.period = replace(self.period, changes=changes)


def _add_windows(windows: Iterable[Window]) -> Window:
    return reduce(Window.until, (Window(one.start_ns, one.end_ns, one.series) for one in windows))


def judge_period(slo: PeriodObjective, impact: Impact | None, summary: Summary) -> Verdict:
    """Evaluate an SLO on its period of one operation. A period that has not ended can miss an SLO, but not meet it."""
    if impact is None or impact.before is None or (period := impact.periods.get(slo.period)) is None:
        return Verdict(slo, None, met=False, text=f"{slo} cannot be judged, because the run ended too early")
    if slo.figure == "time":
        verdict = slo.judge_value(period.seconds * NS_PER_SECOND)
    elif slo.figure == "downtime":
        verdict = _judge_downtime(slo, period, impact.before.rate / summary.batch)
    elif slo.figure == "rate":
        rate = period.worst_rate if slo.period == "during" else period.rate
        verdict = slo.judge_value(100 * rate / (impact.normal_rate or math.inf) if slo.of_target else rate)
    else:
        index = get_time_series_cache(summary.windows)
        span = _with_last_responses(index, windows_of_period(index, period))
        whole = _add_windows(summary.windows[number] for number in span)
        series = {**whole.series, **({TOTAL: total} if (total := whole.get()) else {})}
        verdict = slo.judge(TimeSpanMetrics(series, period.rate, None))
        if slo.figure.startswith("p") and verdict.value and abs(verdict.value - slo.limit) < BUCKET_WIDTH * slo.limit:
            text = f"{verdict.text}, but the difference is within a bucket of the histogram"
            verdict = Verdict(slo, verdict.value, verdict.met, text)
    if verdict.met and slo.period == "during" and not impact.has_ended:
        return Verdict(
            slo, None, met=False, text=f"{slo} is not met, because the period had not ended when the run did"
        )
    return verdict


def windows_of_period(index: TimeSeriesCache, period: Period) -> range:
    """Return the windows of which a period consists."""
    return range(index.window_at(period.start_s + 1e-6), index.window_at(period.end_s - 1e-6) + 1)


def _judge_downtime(slo: PeriodObjective, period: Period, rate_before: float) -> Verdict:
    if period.downtime_s is not None:
        verdict = slo.judge_value(period.downtime_s * NS_PER_SECOND)
        if not verdict.met or period.downtime_s or shortest_downtime_ns(rate_before) <= slo.limit:
            return verdict
        reason = f"only stretches of {format_seconds(shortest_downtime_ns(rate_before) / NS_PER_SECOND)} or more show"
    else:
        reason = "the times of the successes are not known"
    return Verdict(slo, None, met=False, text=f"{slo} cannot be judged, because {reason}")
