"""The comparison of runs, on simulated ones."""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

import pytest
from simulated_runs import simulated_run

from ycsbpy.statistics.comparison import RATE, Speed, compare, estimates, level_of
from ycsbpy.statistics.student import critical_value

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.statistics.comparison import Figure, RunWindows

RANKS = (50.0, 99.0, 99.9)
DIFFERENT = {Speed.FASTER, Speed.SLOWER}


def speeds(old: Sequence[RunWindows], new: Sequence[RunWindows]) -> dict[Figure, Speed]:
    """The verdict for each figure of some runs on each side."""
    level = level_of(1)
    ours, theirs = ([estimates(run, RANKS, level) for run in side] for side in (old, new))

    def speed(figure: Figure) -> Speed:
        sides = [run[figure] for run in ours], [run[figure] for run in theirs]
        return compare(*sides, level, more_is_faster=figure == RATE).speed

    return {RATE: speed(RATE), **{rank: speed(rank) for rank in RANKS}}


def errors(pairs: int, *, correlation: float, seed: int = 1) -> tuple[int, int]:
    """How many pairs of equal runs are called different, and how many slowdowns of 10 % are missed."""
    rng, wrong, missed = random.Random(seed), 0, 0
    for _ in range(pairs):
        old, same, slower = (simulated_run(rng, correlation=correlation, slower=by) for by in (0, 0, 0.1))
        wrong += not DIFFERENT.isdisjoint(speeds([old], [same]).values())
        found = speeds([old], [slower])
        missed += Speed.SLOWER not in (found[RATE], found[50.0])
    return wrong, missed


def test_a_difference_is_found_and_equal_runs_are_not_called_different() -> None:
    assert errors(5, correlation=0.7) == (0, 0)


@pytest.mark.long
@pytest.mark.parametrize("correlation", [0.0, 0.7])
def test_error_rates(correlation: float) -> None:
    """At most 5 % of equal pairs are called different, and at least 95 % of the slowdowns are found."""
    wrong, missed = errors(200, correlation=correlation)
    assert wrong <= 10
    assert missed <= 10


def test_short_and_unsteady_runs_prove_nothing() -> None:
    rng = random.Random(1)
    short = [simulated_run(rng, seconds, slower=by) for seconds, by in ((20, 0), (20, 0.5))]
    wandering = [simulated_run(rng, 60, correlation=0.99, slower=by) for by in (0, 0.1)]
    for old, new in (short, wandering):
        assert set(speeds([old], [new]).values()) == {Speed.UNKNOWN}


def test_several_runs_are_judged_by_how_much_they_differ() -> None:
    """The runs of each side differ by 10 % from each other. That is more than the difference between the sides, though
    each single pair would show one."""
    rng = random.Random(1)
    old, new = ([simulated_run(rng, 60, slower=by) for by in side] for side in ((0, 0.1, 0.2), (0.05, 0.15, 0.25)))
    assert speeds(old[:1], new[2:])[RATE] is Speed.SLOWER
    assert speeds(old, new)[RATE] is Speed.SAME
    calm = [simulated_run(rng, 60, slower=0.4) for _ in range(3)]
    assert speeds(calm, old)[RATE] is Speed.FASTER


def test_several_short_runs_are_enough() -> None:
    rng = random.Random(1)
    old, new = ([simulated_run(rng, 20, slower=by) for _ in range(4)] for by in (0, 0.2))
    assert speeds(old[:1], new[:1])[RATE] is Speed.UNKNOWN
    assert speeds(old, new)[RATE] is Speed.SLOWER


@pytest.mark.parametrize(("level", "freedom", "value"), [(0.05, 1, 12.706), (0.05, 9, 2.262), (0.01, 4, 4.604)])
def test_critical_values_are_those_of_the_tables(level: float, freedom: int, value: float) -> None:
    assert critical_value(level, freedom) == pytest.approx(value, abs=0.001)
