"""Searches for the highest request rate at which a cluster meets all SLOs.

1. Double the rate until an SLO is missed.
2. Estimate the highest rate from all results so far, and test it. Repeat until the estimate is precise.
3. Confirm that rate for half a minute.
4. If latency was high only in a few spikes, test a lower rate too. Spikes that persist there are not caused by
   overload. The result then depends on how many spikes happened to occur, and is flagged as unreliable.

``CapacitySearch`` only chooses the rates. Its caller runs the workload at each rate (a *step*), and counts the
operations that are too slow::

    search = CapacitySearch([0.01], first_rate=1000)  # one SLO: at most 1 % late operations
    while (step := search.next_step()) is not None:
        ...  # run at step.rate, and ignore the first step.warmup_seconds
        while not search.add_one_second_sample([(operations, late)]):
            ...  # count another second
    result = search.result()
"""

import math
from dataclasses import dataclass, replace
from enum import Enum
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.statistics.capacity_estimate import CapacityEstimator, MeasurementsAtTargetRate

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.statistics.capacity_estimate import MaxThroughputEstimate

_DEFAULT_TIME_BUDGET_S = 180
"""The default time budget of a capacity search, in seconds. Nearly all searches end within it."""
_SECONDS_PER_CANDIDATE_RATE, _CONFIRMATION_STEP_DURATION_S, _REFINE_BUDGET_S = 10, 30, 115
_MAX_RAMP_UP_DURATION_S = 2 * _DEFAULT_TIME_BUDGET_S
"""The time limit for the first stage of a capacity search, which doubles the rate until an SLO is missed.

The limit is generous, because a slow cluster needs long to complete enough operations at each rate.
"""
_MIN_STEP_DURATION_S = 3
_SIMILAR_RATE_TOLERANCE, _MIN_SECONDS_TESTED_NEAR_CAPACITY = 0.03, 15
"""A capacity estimate counts as precise only after 15 seconds were measured at rates within 3 % of it."""
_CONCLUSIVE_SLO_VIOLATION_RATIO = 10
"""A rate that had this many times the allowed number of SLO misses is rejected without a second test."""
_BRIEF_STALLS_MAX_TOTAL_S = 10
_RETEST_AT_FRACTION_OF_CAPACITY, _STALL_CHECK_STEP_S = 0.85, 20


class SearchStep(NamedTuple):
    """The instructions for testing one ``rate`` in a capacity search.

    - ``warmup_seconds``: how long to run before measuring.
    - ``max_measurement_seconds``: the maximum time to measure. The test ends sooner if an SLO is clearly missed.
    - ``min_measurement_seconds``: the time after which the test may end if all SLOs are clearly met.
    """

    rate: float
    warmup_seconds: int
    max_measurement_seconds: int
    min_measurement_seconds: int = _MIN_STEP_DURATION_S


class SearchEndReason(Enum):
    """The reason why a capacity search ended."""

    FINAL_RATE_SUSTAINED = "held"
    """The search found the capacity, and a final half-minute test at that request rate met the SLOs."""
    FINAL_RATE_NOT_SUSTAINED = "not held"
    """Time ran out, and the sustained test of the final rate missed an SLO."""
    SLO_VIOLATED_AT_LOWEST_RATE = "too low"
    """Even the lowest rate missed an SLO."""
    MAX_RATE_REACHED = "at most"
    """The highest allowed rate met the SLOs for half a minute."""
    STOPPED = "stopped"
    """The search ended early: either the caller stopped it, or it reached its time limit while still raising the
    request rate."""


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The result of a search for the highest request rate that meets the SLOs.

    - ``max_rate_meeting_slos``: that rate; 0 if no rate met the SLOs.
    - ``rate_lower_bound``, ``rate_upper_bound``: its 95 % confidence interval. The upper bound is infinite if no rate
      missed the SLOs. After an early stop, the bounds may simply be the highest rate that passed and the lowest that
      failed.
    - ``limiting_slo_index``: the index of the SLO that prevents a higher rate.
    - ``stalled_seconds``: the number of seconds in which the database briefly stalled. It is nonzero only if stalls,
      rather than overload, caused the SLO violations. The confidence interval is then unreliable.
    """

    max_rate_meeting_slos: float
    rate_lower_bound: float
    rate_upper_bound: float
    end_reason: SearchEndReason
    limiting_slo_index: int = 0
    stalled_seconds: int = 0


class CapacitySearch:
    """Chooses the rates to test in a search for the highest rate that meets the SLOs.

    - ``allowed_fractions``: for each SLO, the fraction of operations that may exceed its limit (0.01 for a p99).
    - ``tolerance``: the relative precision at which the search ends (0.03 is ±3 %).
    - ``seconds``: the approximate time budget. With more time, each rate is also tested for longer, which helps with
      clusters that are slow or stall.
    - ``max_rate``: the highest rate to test.
    """

    def __init__(
        self,
        allowed_fractions: Sequence[float],
        first_rate: float,
        *,
        tolerance: float = 0.03,
        seconds: float = _DEFAULT_TIME_BUDGET_S,
        max_rate: float = math.inf,
    ) -> None:
        self._estimators = [CapacityEstimator(fraction) for fraction in allowed_fractions]
        self._tolerance = tolerance
        self._duration_scale = seconds / _DEFAULT_TIME_BUDGET_S
        self._max_rate = max_rate
        self._elapsed_s = 0
        self._result: SearchResult | None = None
        self._steps = self._generate_steps(min(first_rate, max_rate))
        self._step: SearchStep | None = None
        self._counts: list[MeasurementsAtTargetRate] = []

    def next_step(self) -> SearchStep | None:
        """Return the next request rate to test and its duration, or ``None`` if the search has ended."""
        self._update_capacity_estimators()
        self._step = next(self._steps, None)
        self.restart_current_step()
        return self._step

    def restart_current_step(self) -> None:
        """Discard the measurements of the request rate that is being tested, so that the test can be repeated."""
        rate = self._step.rate if self._step else 0.0
        self._counts = [MeasurementsAtTargetRate(rate) for _ in self._estimators]

    def discard_failed_steps_above(self, rate: float) -> None:
        """Discard the measurements that were taken at request rates above ``rate`` and violated an SLO."""
        estimators = self._estimators
        for number in reversed(range(len(estimators[0].steps))):
            is_missed = any(
                estimator.fraction_of_slo_budget_used(estimator.steps[number]) > 1 for estimator in estimators
            )
            if is_missed and estimators[0].steps[number].rate > rate:
                for estimator in estimators:
                    del estimator.steps[number]

    def add_one_second_sample(self, ops_and_violations_per_slo: Sequence[tuple[int, int]]) -> bool:
        """Record one second of measurements, and return whether the current rate has been measured long enough.

        ``ops_and_violations_per_slo`` has a pair for each SLO: the number of operations, and how many of them missed
        the SLO.
        """
        assert self._step is not None
        for step, (operations, late) in zip(self._counts, ops_and_violations_per_slo, strict=True):
            step.operations_per_second.append(operations)
            step.slo_violations_per_second.append(late)
        seconds = len(self._counts[0].slo_violations_per_second)
        is_missed, is_met = self._evaluate_slos_at_current_rate()
        return (
            seconds >= self._step.max_measurement_seconds
            or (is_missed and seconds >= _MIN_STEP_DURATION_S)
            or (is_met and seconds >= self._step.min_measurement_seconds)
        )

    def result(self) -> SearchResult:
        """Return the result. If the search has not ended, this ends it with the best result so far."""
        self._update_capacity_estimators()
        self._steps = iter(())
        if self._result is None:
            self._result = self._result_so_far()
        return self._result

    # ---- the stages of the search

    def _generate_steps(self, rate: float) -> Iterator[SearchStep]:
        yield from self._probe_rate(rate)
        if self._lowest_rate_violating_any_slo() <= rate:
            rate /= 10
            yield from self._probe_rate(rate)
            if self._lowest_rate_violating_any_slo() <= rate:
                self._result = SearchResult(
                    0, 0, 0, SearchEndReason.SLO_VIOLATED_AT_LOWEST_RATE, self._most_violated_slo_index()
                )
                return
        while min(rate * 2, self._max_rate) < self._lowest_rate_violating_any_slo():
            if rate >= self._max_rate:
                yield SearchStep(
                    rate,
                    1,
                    self._scale_to_time_budget(_CONFIRMATION_STEP_DURATION_S),
                    self._scale_to_time_budget(_CONFIRMATION_STEP_DURATION_S),
                )
                if self._worst_slo_violation_ratio() <= 1:
                    self._result = SearchResult(rate, rate, math.inf, SearchEndReason.MAX_RATE_REACHED)
                    return
            if self._elapsed_s > self._scale_to_time_budget(_MAX_RAMP_UP_DURATION_S):
                return
            if rate < self._max_rate:
                rate = min(rate * 2, self._max_rate)
                yield from self._probe_rate(rate)
        yield from self._refine_capacity_estimate(rate)

    def _refine_capacity_estimate(self, rate: float) -> Iterator[SearchStep]:
        while True:
            slo_index, at = self._estimate_capacity()
            is_narrow = (
                at.rate_upper_bound / at.rate_lower_bound < 1 + 2 * self._tolerance
                and self._seconds_spent_testing_rate(at.median)
                >= self._scale_to_time_budget(_MIN_SECONDS_TESTED_NEAR_CAPACITY)
            )
            in_time = self._elapsed_s <= self._scale_to_time_budget(_REFINE_BUDGET_S)
            if in_time and not is_narrow:
                is_far = abs(math.log(at.median / rate)) > 0.05 or self._worst_slo_violation_ratio() > 3
                rate = min(at.median, self._max_rate)
                yield SearchStep(rate, 2 if is_far else 1, self._scale_to_time_budget(_SECONDS_PER_CANDIDATE_RATE))
                continue
            rate = min(at.rate_likely_to_meet_slo, self._max_rate)
            yield SearchStep(
                rate,
                2,
                self._scale_to_time_budget(_CONFIRMATION_STEP_DURATION_S),
                self._scale_to_time_budget(_CONFIRMATION_STEP_DURATION_S),
            )
            held = self._worst_slo_violation_ratio() <= 1
            if held or not in_time:
                break
        slo_index, at = self._estimate_capacity()
        self._result = SearchResult(
            rate if held else min(rate, at.rate_likely_to_meet_slo),
            at.rate_lower_bound,
            at.rate_upper_bound,
            SearchEndReason.FINAL_RATE_SUSTAINED if held else SearchEndReason.FINAL_RATE_NOT_SUSTAINED,
            slo_index,
        )
        seconds = self._count_seconds_with_latency_spike(slo_index, rate)
        if seconds < _BRIEF_STALLS_MAX_TOTAL_S:
            yield SearchStep(
                rate * _RETEST_AT_FRACTION_OF_CAPACITY,
                1,
                self._scale_to_time_budget(_STALL_CHECK_STEP_S),
                self._scale_to_time_budget(_STALL_CHECK_STEP_S),
            )
            if self._estimators[slo_index].fraction_of_slo_budget_used(self._estimators[slo_index].steps[-1]) > 1 / 4:
                self._result = replace(self._result, stalled_seconds=seconds)

    def _scale_to_time_budget(self, seconds: int) -> int:
        return max(1, round(seconds * self._duration_scale))

    def _probe_rate(self, rate: float) -> Iterator[SearchStep]:
        """Schedule a short test of whether the request ``rate`` meets the SLOs.

        If the test fails only moderately, it is repeated once, because the cause may have been a single stall.

        The test lasts long enough to measure the SLOs' percentiles, if time permits. For example, a p99 needs 1,000
        operations, so that ten lie above it.
        """
        needed = 10 / min(estimator.allowed_fraction for estimator in self._estimators) / rate
        step = SearchStep(rate, 2, min(self._scale_to_time_budget(30), max(5, round(needed))))
        yield step
        if 1 < self._worst_slo_violation_ratio() < _CONCLUSIVE_SLO_VIOLATION_RATIO:
            yield step

    def _estimate_capacity(self) -> tuple[int, MaxThroughputEstimate]:
        """Return the index of the SLO that limits the rate most, and the estimated highest rate that meets this SLO.

        Only SLOs that some tested rate has violated are considered.
        """
        missed = [
            index for index, estimator in enumerate(self._estimators) if estimator.lowest_rate_violating_slo < math.inf
        ]
        estimates = [(index, self._estimators[index].estimate()) for index in missed]
        return min(estimates, key=lambda estimate: estimate[1].median)

    def _result_so_far(self) -> SearchResult:
        missed = self._lowest_rate_violating_any_slo()
        met = max((step.rate for step in self._estimators[0].steps if step.rate < missed), default=0.0)
        if met * 2 < missed < math.inf:  # too far apart to estimate what is between them
            return SearchResult(met, met, missed, SearchEndReason.STOPPED, self._most_violated_slo_index())
        if missed < math.inf:
            slo_index, at = self._estimate_capacity()
            return SearchResult(
                min(at.rate_likely_to_meet_slo, self._max_rate),
                at.rate_lower_bound,
                at.rate_upper_bound,
                SearchEndReason.STOPPED,
                slo_index,
            )
        return SearchResult(met, met, math.inf if met else 0, SearchEndReason.STOPPED)

    # ---- the current step

    def _update_capacity_estimators(self) -> None:
        """Add the measurements taken at the current request rate, if any, to each SLO's capacity estimator."""
        if self._step is not None and self._counts[0].slo_violations_per_second:
            for estimator, counts in zip(self._estimators, self._counts, strict=True):
                estimator.steps.append(counts)
            self._elapsed_s += self._step.warmup_seconds + len(self._counts[0].slo_violations_per_second)
            self.restart_current_step()

    def _evaluate_slos_at_current_rate(self) -> tuple[bool, bool]:
        """Return two flags for the rate being measured: (an SLO is clearly missed, all SLOs are clearly met)."""
        pairs = list(zip(self._estimators, self._counts, strict=True))
        clear = [estimator.is_conclusive(counts) for estimator, counts in pairs]
        missed = [estimator.fraction_of_slo_budget_used(counts) > 1 for estimator, counts in pairs]
        return any(map(min, clear, missed, strict=True)), all(clear) and not any(missed)

    def _worst_slo_violation_ratio(self) -> float:
        """Return how close the last tested rate came to failing an SLO. A value above 1 means that it failed.

        For example, a p99 limit allows 1 % slow operations, so 2 % slow operations give 2. With several SLOs, return
        the highest value.
        """
        return max(estimator.fraction_of_slo_budget_used(estimator.steps[-1]) for estimator in self._estimators)

    def _most_violated_slo_index(self) -> int:
        excesses = [estimator.fraction_of_slo_budget_used(estimator.steps[-1]) for estimator in self._estimators]
        return excesses.index(max(excesses))

    def _lowest_rate_violating_any_slo(self) -> float:
        return min(estimator.lowest_rate_violating_slo for estimator in self._estimators)

    def _seconds_spent_testing_rate(self, rate: float) -> int:
        """Return the number of seconds that were measured at about this rate."""
        return len(self._slo_violations_near_rate(0, rate))

    def _count_seconds_with_latency_spike(self, slo_index: int, rate: float) -> int:
        """Measure how concentrated in time the SLO violations near ``rate`` are.

        Return how many of the worst seconds together contain 80 % of the violations. A small number suggests occasional
        stalls rather than saturation.
        """
        late = sorted(self._slo_violations_near_rate(slo_index, rate), reverse=True)
        return sum(before < 0.8 * sum(late) for before in accumulate(late, initial=0))

    def _slo_violations_near_rate(self, slo_index: int, rate: float) -> list[int]:
        steps = self._estimators[slo_index].steps
        return [
            late
            for step in steps
            if abs(math.log(step.rate / rate)) < _SIMILAR_RATE_TOLERANCE
            for late in step.slo_violations_per_second
        ]
