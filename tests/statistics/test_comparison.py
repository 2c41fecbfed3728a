"""The comparison of runs, on simulated ones."""

from __future__ import annotations

import math
import random

import pytest
from simulated_runs import simulated_run

from ycsbpy.comparison.levels import levels_of_independent_runs
from ycsbpy.comparison.rows import Metric
from ycsbpy.statistics.comparison import (
    THROUGHPUT_METRIC_KEY,
    MetricWithUncertainty,
    PerformanceVerdict,
    combine_estimates,
    compare,
    estimate_run_metrics,
)
from ycsbpy.statistics.student_t import critical_value

P99 = Metric("READ", 99.0)
LEVEL = levels_of_independent_runs([P99], {P99}, runs=3, comparisons=1)[P99]
DESIGNS = [(1, 1), (2, 1), (3, 1), (10, 1), (3, 3)]
NOISES = {
    "calm": ({}, 0.03),
    "calm runs that differ": ({"correlation": 0.7}, 0.15),
    "a busy laptop": ({"rate": 50, "wander": 0.2, "correlation": 0.9}, 0.25),
    "rare stalls": ({"stalls": 0.02}, 0.1),
    "short runs": ({"seconds": 10}, 0.1),
}
"""What happens within a run, and the spread between runs."""


def runs(rng, count, figure=99.0, seconds=60, **noise):
    return [
        estimate_run_metrics(simulated_run(rng, seconds, **noise), [50.0, 99.0], LEVEL)[figure] for _ in range(count)
    ]


def failed_gates(noise: str, cases: int, pool: int) -> dict[tuple[int, int], list[float]]:
    """How often ``p99 +5%`` fails: for equal builds, if all operations take five times as long, and if 3 % of them
    make the p99 five times as high. The runs come from pools, and each gets conditions of its own."""
    rng, (within, spread) = random.Random(1), NOISES[noise]
    equal, tail = runs(rng, pool, **within), runs(rng, pool // 4, slow_share=0.03, **within)

    def drawn(source, count):
        return [run._replace(value=run.value + rng.gauss(0, spread)) for run in rng.sample(source, count)]

    def fails(old, new):
        both = drawn(equal, old + new)
        low = compare(both[:old], both[old:], LEVEL).low  # a common factor moves the interval by that factor
        return low > 0.05, 5 * (1 + low) > 1.05, compare(both[:old], drawn(tail, new), LEVEL).low > 0.05

    return {
        design: [sum(each) / cases for each in zip(*(fails(*design) for _ in range(cases)), strict=True)]
        for design in DESIGNS
    }


def test_the_gate_on_a_calm_cluster() -> None:
    assert failed_gates("calm", 20, 12) == {design: [0, 1, 1] for design in DESIGNS}


@pytest.mark.release
@pytest.mark.parametrize("noise", NOISES)
@pytest.mark.in_ci_with(noise=["a busy laptop"])
def test_error_rates_of_the_gate(noise: str) -> None:
    shares = failed_gates(noise, 300, 60)
    print(noise, {design: [f"{share:.1%}" for share in each] for design, each in shares.items()})
    assert max(equal for equal, _, _ in shares.values()) <= 0.05
    assert min(min(slower) for _, *slower in shares.values()) >= 0.95


@pytest.mark.parametrize("figure", [THROUGHPUT_METRIC_KEY, 50.0])
def test_three_steady_runs_of_each_build_show_ten_percent(figure) -> None:
    rng = random.Random(1)
    old, same, slower = (runs(rng, 3, figure, slower=by) for by in (0, 0, 0.1))
    assert (
        compare(old, slower, LEVEL, more_is_faster=figure == THROUGHPUT_METRIC_KEY).speed is PerformanceVerdict.SLOWER
    )
    assert (
        compare(slower, old, LEVEL, more_is_faster=figure == THROUGHPUT_METRIC_KEY).speed is PerformanceVerdict.FASTER
    )
    assert compare(old, same, LEVEL).speed is PerformanceVerdict.SAME
    assert compare(old[:1], same[:1], LEVEL).speed is PerformanceVerdict.UNKNOWN


def test_runs_that_differ_from_each_other_are_inconclusive() -> None:
    old, new = ([MetricWithUncertainty(value, 0.005) for value in side] for side in ((0, 0.1, 0.2), (0.05, 0.15, 0.25)))
    assert compare(old[:1], new[2:], LEVEL).speed is PerformanceVerdict.SLOWER
    assert compare(old, new, LEVEL).speed is PerformanceVerdict.UNKNOWN


def test_a_run_with_a_stall_hides_nothing_and_is_not_hidden() -> None:
    steady, stalled = [MetricWithUncertainty(0.0, 0.01)] * 3, MetricWithUncertainty(4.0, 2.0)
    assert compare([*steady[:2], stalled], [MetricWithUncertainty(math.log(5), 0.01)], LEVEL).low > 2
    assert compare(steady, [*steady, stalled], LEVEL).speed is PerformanceVerdict.UNKNOWN


def test_a_handful_of_operations_does_not_prove_twice_the_p99() -> None:
    rng = random.Random(1)
    old, new = (runs(rng, 1, seconds=5, rate=2 * (1 + by), slower=by) for by in (0, 1))
    assert compare(old, new, LEVEL).speed is PerformanceVerdict.UNKNOWN


def test_more_runs_narrow_the_figure_of_a_build() -> None:
    one, five = (combine_estimates([MetricWithUncertainty(math.log(100), 0.01)] * count) for count in (1, 5))
    assert one.low < five.low < 100 < five.high < one.high


@pytest.mark.parametrize(("level", "freedom", "value"), [(0.05, 1, 12.706), (0.05, 9, 2.262), (0.01, 4, 4.604)])
def test_critical_values_are_those_of_the_tables(level: float, freedom: int, value: float) -> None:
    assert critical_value(level, freedom) == pytest.approx(value, abs=0.001)
