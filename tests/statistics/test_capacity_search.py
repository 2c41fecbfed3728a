"""The search for the highest rate, on clusters whose answer is known."""

from __future__ import annotations

import math
from itertools import count, islice
from typing import TYPE_CHECKING

import pytest
from simulated_queue import SimulatedQueue

from ycsbpy.statistics.capacity_search import CapacitySearch, SearchEndReason

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.statistics.capacity_search import SearchResult

    Cluster = Callable[[float, int], Sequence[float]]


def search_on(
    late_shares: Cluster,
    *,
    shares: Sequence[float] = (0.01,),
    first_rate: float = 1000.0,
    most_steps: int | None = None,
    length_s: float = 180,
    max_rate: float = float("inf"),
) -> SearchResult:
    """Search on a cluster without noise. ``late_shares(rate, second)`` has the share of late operations for each
    objective."""
    search, seconds = CapacitySearch(shares, first_rate, seconds=length_s, max_rate=max_rate), count()
    for step in islice(iter(search.next_step, None), most_steps):
        assert step.rate <= max_rate
        is_over = False
        while not is_over:
            late = late_shares(step.rate, next(seconds))
            is_over = search.add_one_second_sample([(round(step.rate), round(share * step.rate)) for share in late])
    return search.result()


def steep(capacity: float, allowed: float = 0.01) -> Cluster:
    """A cluster that has 1 % late operations at its capacity, and quickly more above."""
    return lambda rate, _: [min(1.0, allowed * (rate / capacity) ** 20)]


def test_finds_the_highest_rate() -> None:
    right, other = search_on(steep(20_000)), search_on(steep(18_000))
    assert right.end_reason is SearchEndReason.FINAL_RATE_SUSTAINED
    assert right.rate_lower_bound < 20_000 < right.rate_upper_bound
    assert abs(right.max_rate_meeting_slos / 20_000 - 1) < 0.03
    assert abs(other.max_rate_meeting_slos / 20_000 - 1) > 0.03  # the check can fail
    assert not right.stalled_seconds


@pytest.mark.parametrize("most", [500, 19_000, 20_100, 22_000, 30_000])
def test_stays_below_an_upper_limit(most: float) -> None:
    assert search_on(steep(20_000), max_rate=most).max_rate_meeting_slos == pytest.approx(min(most, 20_000), rel=0.03)


def test_starts_lower_if_the_first_rate_is_too_high() -> None:
    assert abs(search_on(steep(4_000), first_rate=30_000).max_rate_meeting_slos / 4_000 - 1) < 0.03


def test_says_if_the_lowest_rate_is_too_high() -> None:
    answer = search_on(lambda _rate, _second: [0.5])
    assert (answer.end_reason, answer.max_rate_meeting_slos) == (SearchEndReason.SLO_VIOLATED_AT_LOWEST_RATE, 0)


def test_ends_if_no_rate_is_too_high() -> None:
    answer = search_on(lambda _rate, _second: [0])
    assert answer.end_reason is SearchEndReason.STOPPED
    assert answer.max_rate_meeting_slos > 1000
    assert math.isinf(answer.rate_upper_bound)


def test_a_short_search_reaches_the_limit_of_a_slow_cluster() -> None:
    """Half a minute, on a cluster that does 300 operations a second."""
    assert search_on(steep(300), first_rate=30, length_s=30).max_rate_meeting_slos == pytest.approx(300, rel=0.2)


@pytest.mark.long
def test_the_result_was_held_for_half_a_minute() -> None:
    """On a cluster that needs a while until its operations are late: 20 seconds above 10,000 a second."""
    above = 0

    def late_shares(rate: float, _: int) -> list[float]:
        nonlocal above
        above = above + 1 if rate > 10_000 else 0
        return [0.5 if rate > 15_000 or above > 20 else 0]

    assert search_on(late_shares).max_rate_meeting_slos <= 10_000


def test_follows_the_objective_that_is_missed_first() -> None:
    answer = search_on(lambda rate, _: [*steep(20_000)(rate, 0), *steep(15_000, 0.001)(rate, 0)], shares=(0.01, 0.001))
    assert answer.limiting_slo_index == 1
    assert abs(answer.max_rate_meeting_slos / 15_000 - 1) < 0.03


def test_says_if_rare_stalls_decide() -> None:
    """Every 15 seconds, a tenth of the operations of a second is late, whatever the rate."""
    answer = search_on(lambda rate, second: [0.1 if second % 15 == 0 else steep(20_000)(rate, 0)[0]])
    assert answer.stalled_seconds > 0


def test_a_single_stall_does_not_end_the_doubling() -> None:
    """In the third step, at 4,000 a second, 30 % of the operations of a second are late."""
    answer = search_on(lambda rate, second: [0.3 if second == 8 else steep(20_000)(rate, 0)[0]])
    assert abs(answer.max_rate_meeting_slos / 20_000 - 1) < 0.03


@pytest.mark.parametrize("steps", [0, 2, 7])
def test_an_interrupted_search_returns_its_best_result(steps: int) -> None:
    answer = search_on(steep(20_000), most_steps=steps)
    assert answer.end_reason is SearchEndReason.STOPPED
    assert answer.max_rate_meeting_slos == pytest.approx({0: 0, 2: 2000, 7: 20_000}[steps], rel=0.1)
    assert math.isinf(answer.rate_upper_bound) == (steps == 2)


def test_an_interruption_after_a_first_rate_that_is_much_too_high() -> None:
    """It misses the objective at 30,000, and meets it at 3,000."""
    answer = search_on(steep(4_000), first_rate=30_000, most_steps=2)
    assert (answer.max_rate_meeting_slos, answer.rate_lower_bound, answer.rate_upper_bound) == (3_000, 3_000, 30_000)
    assert search_on(steep(4_000), first_rate=30_000, most_steps=1).max_rate_meeting_slos == 0


@pytest.mark.release
@pytest.mark.parametrize("limit", [2, pytest.param(20, marks=pytest.mark.release)])
@pytest.mark.parametrize("seed", range(10))
@pytest.mark.in_ci_with(seed=[0, 9])
def test_finds_the_exact_capacity_of_a_queue(limit: int, seed: int) -> None:
    """Searches with other seeds and first rates: each is right within 3 % and takes at most 3 minutes."""
    queue = SimulatedQueue(servers=8, limit=limit, seed=seed)
    answer = queue.search(CapacitySearch([0.01], queue.capacity / (5 + seed)))
    assert abs(answer.max_rate_meeting_slos / queue.capacity - 1) < 0.03
    assert queue.seconds <= 180
    assert not answer.stalled_seconds
