"""When operations are due: at constant rates, in stages, and with Poisson arrivals."""

from __future__ import annotations

import math
from fractions import Fraction
from itertools import pairwise, takewhile
from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ycsbpy._native.workload import NEVER_NS, Schedule
from ycsbpy.config.stages import parse_stages
from ycsbpy.ops import Phase
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.plan import PhasePlan

if TYPE_CHECKING:
    from collections.abc import Sequence

SECOND = 10**9


def times(
    rate: float | None = None, *, stages: str = "", batch: int = 1, seed: int | None = None, phase: Phase = Phase.RUN
) -> Schedule:
    staged = parse_stages(stages.split(",")) if stages else ()
    schedule = make_send_schedule(
        PhasePlan(phase, None, target_rate=rate, stages=staged, batch_size=batch, arrival_seed=seed)
    )
    assert schedule is not None
    return schedule


def all_due(schedule: Schedule, before: int = NEVER_NS) -> list[int]:
    return list(takewhile(lambda due: due < before, map(schedule.due_ns, range(10**6))))


@pytest.mark.parametrize(
    ("rate", "number", "due"),
    [
        (1, 0, 0),
        (1, 3, 3_000_000_000),
        (1000, 1, 1_000_000),
        (3, 1, 333_333_333),
        (3, 3, 1_000_000_000),
        (1_000_000, 10**12, 10**15),
        (7, 7 * 10**9, 10**18),
        (0.1, 1, 10_000_000_000),
    ],
)
def test_due_times(rate: float, number: int, due: int) -> None:
    assert times(rate).due_ns(number) == due


@given(st.integers(1, 10**7), st.integers(0, 10**9))
def test_no_rounding_adds_up(rate: int, number: int) -> None:
    exact = Fraction(number * SECOND, rate)
    assert 0 <= exact - times(rate).due_ns(number) < 1


SCHEDULES = st.one_of(
    st.builds(times, st.floats(0.001, 1e7)),
    st.builds(times, st.floats(0.1, 1e5), seed=st.integers(0, 2**64 - 1)),
    st.builds(times, stages=st.just("2s:50,0s:7,3s:7,1s:0,2s:0,1s:90"), seed=st.none() | st.integers(0, 99)),
)


@given(SCHEDULES, st.integers(0, 300), st.integers(0, 10**10))
def test_due_before_counts_what_is_due(schedule: Schedule, number: int, later: int) -> None:
    due = schedule.due_ns(number)
    assert schedule.count_operations_due_before(due) <= number
    if due != NEVER_NS:
        assert schedule.count_operations_due_before(due + 1) >= number + 1
    count = schedule.count_operations_due_before(later)
    assert schedule.due_ns(count) >= later
    assert count == 0 or schedule.due_ns(count - 1) < later
    assert schedule.due_ns(number) == due  # in any order
    assert schedule.count_operations_due_before(0) == schedule.count_operations_due_before(-1) == 0


@pytest.mark.parametrize("rate", [-1, float("nan")])
def test_a_rate_is_positive(rate: float) -> None:
    with pytest.raises(ValueError, match="positive"):
        times(rate)


def test_the_rate_changes_linearly() -> None:
    """From 0 to 200 in 10 s: after t seconds, 10 t² operations are due."""
    schedule = times(stages="10s:200")
    assert all_due(schedule) == [round(math.sqrt(number / 10) * SECOND) for number in range(1000)]
    assert schedule.rate_at(5 * SECOND) == 100
    assert schedule.end_ns == 10 * SECOND


def test_steps_and_pauses() -> None:
    schedule = times(stages="0s:10, 1s:10, 0s:0, 2s:0, 0s:2, 1s:2")
    tenths = [number * SECOND // 10 for number in range(10)]
    assert all_due(schedule) == [*tenths, 3 * SECOND, 3 * SECOND + SECOND // 2]
    assert [schedule.rate_at(at * SECOND) for at in range(5)] == [10, 0, 0, 2, 0]
    assert all_due(times(stages="0s:10,1s:10", batch=5)) == [0, SECOND // 2]


# ---- Poisson arrivals


def fits(positions: Sequence[float]) -> bool:
    """Kolmogorov and Smirnov's test: whether the distances of the positions can be exponential with a mean of 1. True
    for 99.9 % of samples of a Poisson process."""
    shares = sorted(1 - math.exp(before - after) for before, after in pairwise([0.0, *positions]))
    size = len(shares)
    distance = max(max((at + 1) / size - share, share - at / size) for at, share in enumerate(shares))
    return distance * math.sqrt(size) < 1.95


def planned(at: float) -> float:
    """The integral of the rate of ``STAGES``."""
    return 20 * at * at if at < 10 else 2000 + 400 * (at - 10)


STAGES = "10s:400,30s:400"
SEEDS = range(5)


def test_random_arrivals_are_a_poisson_process() -> None:
    """Distances in a Poisson process of the planned operations are exponential, whatever the rate does."""
    assert all(fits([due / 1e9 * 300 for due in all_due(times(300, seed=seed), 40 * SECOND)]) for seed in SEEDS)
    assert all(fits([planned(due / 1e9) for due in all_due(times(stages=STAGES, seed=seed))]) for seed in SEEDS)


def test_the_test_of_poisson_arrivals_finds_others() -> None:
    """Uniform arrivals, those of a rate that is 10 % higher, and those of two users who take turns."""
    assert not fits([planned(due / 1e9) for due in all_due(times(stages=STAGES))])
    arrivals = [[due / 1e9 for due in all_due(times(300, seed=seed), 40 * SECOND)] for seed in SEEDS]
    assert not any(fits([at * 300 * 1.1 for at in each]) for each in arrivals)
    assert not any(fits([at * 150 for at in each[::2]]) for each in arrivals)


@pytest.mark.parametrize("rate", [3, 300, 30_000])
def test_counts_vary_like_those_of_a_poisson_process(rate: int) -> None:
    """The variance of the numbers in seconds and in their parts equals their mean (within four standard errors)."""
    schedule = times(rate, seed=1)
    for parts in (1, 4):
        before = [schedule.count_operations_due_before(part * SECOND // parts) for part in range(1001)]
        counts = [after - count for count, after in pairwise(before)]
        mean = rate / parts
        assert sum(counts) == pytest.approx(1000 * mean, abs=4 * math.sqrt(1000 * mean))
        variance = sum((count - mean) ** 2 for count in counts) / 1000
        assert variance == pytest.approx(mean, abs=4 * math.sqrt((2 * mean * mean + mean) / 1000))


def test_arrivals_depend_on_the_seed_only() -> None:
    first, again, other = (all_due(times(50, seed=seed), 10 * SECOND) for seed in (1, 1, 2))
    assert first == again != other
    assert first == sorted(first)
    backwards = times(50, seed=1)
    assert [backwards.due_ns(number) for number in reversed(range(len(first)))] == first[::-1]
