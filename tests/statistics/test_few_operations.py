"""Comparisons of runs with 10 to 100 operations, each of which is simulated. ``-s`` prints the shares."""

import math
import random
from bisect import bisect_right
from itertools import product

import pytest

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.levels import ERROR_BUDGET
from ycsbpy.comparison.rows import PERCENTILES
from ycsbpy.comparison.run import Run
from ycsbpy.statistics.comparison import (
    THROUGHPUT_METRIC_KEY,
    BenchmarkTimeSeries,
    PerformanceVerdict,
    estimate_run_metrics,
)

LATENCIES = {
    "steady": lambda rng: rng.lognormvariate(0, 0.05),
    "exponential": lambda rng: rng.expovariate(1),
    "log-normal": lambda rng: rng.lognormvariate(-0.5, 1),
    "rare stalls": lambda rng: rng.lognormvariate(0, 0.3) * (10 if rng.random() < 0.02 else 0.8),
}
"""The distributions of one operation's latency. Each has a mean of about 1."""
SPREAD_BETWEEN_RUNS = 0.05


class Second:
    def __init__(self, latencies_ns):
        self.latencies_ns, self.total = sorted(latencies_ns), len(latencies_ns)

    def at_or_below(self, value_ns):
        return bisect_right(self.latencies_ns, value_ns)


def run_of_one_client(rng, operations, seconds, latency):
    """The client completes about so many operations in that time, and at least one."""
    mean_s = seconds / operations * rng.lognormvariate(0, SPREAD_BETWEEN_RUNS)
    by_second, now_s = [[] for _ in range(seconds)], 0.0
    while now_s < seconds:
        took_s = mean_s * LATENCIES[latency](rng)
        now_s += took_s
        by_second[min(int(now_s), seconds - 1)].append(round(1e9 * took_s))
    whole = sorted(each for second in by_second for each in second)
    series = BenchmarkTimeSeries(
        [Second(second) for second in by_second],
        [len(second) for second in by_second],
        lambda rank: whole[max(0, math.ceil(rank / 100 * len(whole)) - 1)],
    )
    found = estimate_run_metrics(series, [*PERCENTILES, 95.0], ERROR_BUDGET)
    rate = found[THROUGHPUT_METRIC_KEY]._replace(value=math.log(len(whole) / now_s))
    figures = {THROUGHPUT_METRIC_KEY: rate, "p95": found[95.0]}
    figures |= {f"READ.p{rank:g}": found[rank] for rank in PERCENTILES}
    return Run("", figures=figures, kinds=("READ",))


def verdicts(rng, old_operations, new_operations, runs, seconds, latency):
    """Return the verdict of each metric, beginning with that of the throughput."""
    old, new = (
        [run_of_one_client(rng, operations, seconds, latency) for _ in range(runs)]
        for operations in (old_operations, new_operations)
    )
    comparison = compare(old, new)
    return [row.change.speed for row in comparison.rows + comparison.overall]


def share_false(comparisons, operations, runs, seconds, latency):
    rng, proven = random.Random(1), {PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER}
    found = (verdicts(rng, operations, operations, runs, seconds, latency) for _ in range(comparisons))
    return sum(not proven.isdisjoint(each) for each in found) / comparisons


@pytest.mark.parametrize("seconds", [2, 20])
@pytest.mark.parametrize(("operations", "runs"), [(19, 3), (19, 1), (2, 3)])
def test_a_huge_change_is_proven_by_few_operations(operations, runs, seconds):
    rng = random.Random(1)
    assert verdicts(rng, 457, operations, runs, seconds, "steady")[:2] == [PerformanceVerdict.SLOWER] * 2
    assert verdicts(rng, operations, 457, runs, seconds, "steady")[:2] == [PerformanceVerdict.FASTER] * 2


@pytest.mark.parametrize("operations", [1, 5, 15])
def test_few_operations_that_agree_prove_neither_equality_nor_a_small_change(operations):
    found = verdicts(random.Random(1), operations, 1.2 * operations, 3, 20, "steady")
    assert set(found) == {PerformanceVerdict.UNKNOWN}


@pytest.mark.release
@pytest.mark.parametrize("operations", [10, 20, 40, 100])
@pytest.mark.parametrize("runs", [1, 3])
def test_equal_builds_rarely_differ(runs, operations):
    shares = {each: share_false(50, operations, runs, *each) for each in product((2, 20), LATENCIES)}
    share = sum(shares.values()) / len(shares)
    print(f"{runs} x {operations}: false in {share:.1%};", *(f"{each:.0%}" for each in shares.values()))
    assert share <= 0.05
