"""How often a release report finds a small regression, and how often it invents one. ``-s`` prints the shares."""

import math
import random
from itertools import product
from statistics import fmean, median
from typing import TYPE_CHECKING, NamedTuple

import pytest
from comparekit import server_changes

from ycsbpy.comparison.run import Run
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, TIME_SEGMENTS_PER_RUN, IntervalEstimate, estimate_mean

if TYPE_CHECKING:
    from collections.abc import Callable


class Noise(NamedTuple):
    """The spread between the runs of a row, the loss from the first run to the last, and the share of slow runs."""

    spread: Callable[[int, random.Random], float] = lambda *_: 0.01
    drift: float = 0.0
    outliers: float = 0.0
    common: float = 0.0
    """The spread of a disturbance that hits both runs of a pair."""
    load: float = 0.0
    """The spread between equal loads."""


STEADY = Noise()
NOISES = {
    "steady": STEADY,
    "all rows 10 %": Noise(lambda *_: 0.1),
    "a quarter 3 %": Noise(lambda row, _: 0.03 if row % 4 == 3 else 0.01),
    "a quarter 10 %": Noise(lambda row, _: 0.1 if row % 4 == 3 else 0.01),
    "log-normal": Noise(lambda _, rng: 0.02 * rng.lognormvariate(0, 0.7)),
    "drift": Noise(drift=0.1),
    "outliers": Noise(outliers=0.05),
    "everything": Noise(lambda _, rng: 0.01 * rng.lognormvariate(0, 0.7), drift=0.03, outliers=0.05),
}
NOISES["drift, a quarter 3 %"] = NOISES["a quarter 3 %"]._replace(drift=0.05)
NOISES["common, a quarter 10 %"] = NOISES["a quarter 10 %"]._replace(common=0.03)


def run(rng, spread, level=0.0):
    """The blocks of a run differ by 3 %."""
    estimate = estimate_mean([rng.gauss(1, 0.03) for _ in range(TIME_SEGMENTS_PER_RUN)])
    return estimate._replace(value=estimate.value + rng.gauss(level, spread))


def report(rng, rows, noise=STEADY, drop=0.0, repeat=3, *, is_paired=True, kinds=()):
    """The changes of a sweep in whose first row the new server's throughput drops. The p95 varies independently of the
    throughput, which is the worst case for false verdicts. So do the percentiles of the ``kinds`` of operation."""
    spreads = [noise.spread(row, rng) for row in range(rows)]
    points = {variant: [] for variant in product(range(rows), ("old", "new"))}
    blocks = product(range(repeat), range(rows))
    order = [(row, server) for turn, row in blocks for server in ("old", "new")[:: -1 if (turn + row) % 2 else 1]]
    common = [noise.common and rng.gauss(0, noise.common) for _ in range(rows * repeat)]
    loads = {server: noise.load and rng.gauss(0, noise.load) for server in ("old", "new")}
    for index, (row, server) in enumerate(order):
        level = -noise.drift * index / len(order) - (rng.random() < noise.outliers) * rng.uniform(0.05, 0.3)
        level += common[index // 2] + loads[server]
        block = str(index // 2 if is_paired else index)
        planted = math.log1p(-drop) if (row, server) == (0, "new") else 0
        p95 = run(rng, 3 * spreads[row], -level)._replace(spread=0.11)
        figures = {THROUGHPUT_METRIC_KEY: run(rng, spreads[row], level + planted), "p95": p95}
        for kind in kinds:
            figures[f"{kind}.p50"] = run(rng, spreads[row], -level)
            for tail in ("p99", "p99.9"):
                figures[f"{kind}.{tail}"] = run(rng, 3 * spreads[row], -level)._replace(spread=0.11)
        points[row, server].append(Run("", figures=figures, kinds=kinds, block=block, table=server))
    return server_changes(
        [SweepVariant({"database": db, "test": str(row)}, tuple(points[row, db])) for row, db in points]
    )


def share_found(reports, rows, **settings):
    rng = random.Random(1)
    return sum(report(rng, rows, **settings)[0].verdict == "slower" for _ in range(reports)) / reports


def share_false(reports, rows, noise, kinds=()):
    rng = random.Random(1)
    verdicts = ({each.verdict for each in report(rng, rows, noise, kinds=kinds)} for _ in range(reports))
    return sum(bool(each & {"slower", "faster"}) for each in verdicts) / reports


@pytest.fixture(autouse=True)
def without_intervals_of_variants(monkeypatch):
    """No verdict depends on them, and they would take half of the time."""
    monkeypatch.setattr("ycsbpy.report.sweep.variants.combine_estimates", lambda *_: IntervalEstimate(1, 1, 1))


def test_a_small_sample_of_reports():
    assert share_found(20, 12, drop=0.05) >= 0.8
    assert share_false(40, 4, NOISES["everything"]) <= 0.05


@pytest.mark.release
@pytest.mark.parametrize("rows", [4, 12, 30])
@pytest.mark.parametrize("drift", [0, 0.05])
def test_a_drop_of_five_percent_is_found(rows, drift):
    share = share_found(300, rows, drop=0.05, noise=Noise(drift=drift))
    print(f"{rows} rows, drift {drift:.0%}: found in {share:.1%}")
    assert share >= 0.8


@pytest.mark.release
@pytest.mark.parametrize(("noise", "kinds"), [*((name, ()) for name in NOISES), ("common, a quarter 10 %", ("READ",))])
def test_equal_servers_rarely_differ(noise, kinds):
    """The worst noise also runs with an operation. More kinds of operation would share the error budget of this one."""
    reports = {4: 400, 12: 150, 30: 50}
    shares = [share_false(count, rows, NOISES[noise], kinds) for rows, count in reports.items()]
    share = fmean(shares, list(reports.values()))
    print(f"{noise} {kinds}: false in {share:.1%}; by rows:", *(f"{each:.1%}" for each in shares))
    assert share <= 0.05


@pytest.mark.release
@pytest.mark.parametrize("rows", [1, 4])
def test_the_detectable_drop_and_the_advised_repetitions_hold(rows):
    rng, noise = random.Random(2), Noise(lambda *_: 0.03)
    changes = [report(rng, rows, noise)[0].metric_change for _ in range(50)]
    drop = 1 - 1 / median(each.min_detectable_change_ratio for each in changes)
    repeat = math.ceil(median(each.runs_needed_to_detect(0.05) for each in changes))
    shares = (
        share_found(200, rows, noise=noise, drop=drop),
        share_found(200, rows, noise=noise, drop=0.05, repeat=repeat),
    )
    print(f"{rows} rows: {drop:.1%}, or 5% with {repeat} repetitions, are found in", shares)
    assert all(0.75 <= share <= 0.97 for share in shares)


def test_a_noisy_row_keeps_its_wide_interval_among_steady_ones():
    steady, *_, noisy = (each.metric_change for each in report(random.Random(1), 12, NOISES["a quarter 10 %"])[:12])
    assert steady.high - steady.low < 0.15
    assert noisy.high - noisy.low > 0.3


@pytest.mark.parametrize(("rows", "repeat", "noise"), [(4, 3, Noise(drift=0.2)), (1, 8, Noise(common=0.1))])
def test_only_runs_that_were_back_to_back_lose_their_drift(rows, repeat, noise):
    paired, apart = (
        share_found(10, rows, noise=noise, drop=0.07, repeat=repeat, is_paired=each) for each in (True, False)
    )
    assert paired >= 0.8
    assert apart <= 0.2


def test_changes_that_come_from_a_single_load_are_marked():
    rng = random.Random(1)
    changes = [each for _ in range(10) for each in report(rng, 4, Noise(load=0.01), repeat=10)]
    assert {each.may_come_from_load for each in changes if each.verdict in ("slower", "faster")} == {True}
    assert not report(rng, 4, drop=0.2)[0].may_come_from_load
