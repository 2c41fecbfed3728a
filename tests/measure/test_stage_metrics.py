"""The figures of each stage."""

import pytest
from phasekit import MS, OK, SECOND, go

from ycsbpy.config.stages import parse_stages
from ycsbpy.measure.target_rate.stage_metrics import compute_metrics_per_rate_stage, mean_target_rate
from ycsbpy.ops import Phase
from ycsbpy.report.formatting.stages import format_rate_stage_table
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock

PLAN = PhasePlan(Phase.RUN, None, clients=8, time_limit_s=8, stages=parse_stages(["4s:200", "0s:50", "4s:50"]))


def test_the_target_of_an_interval_is_its_average() -> None:
    means = [mean_target_rate(PLAN.target_rate_curve, a * SECOND, b * SECOND) for a, b in ((0, 2), (2, 6), (6, 10))]
    assert means == [50, 100, 25]


def test_each_stage_has_its_own_rate_and_latency() -> None:
    clock = VirtualClock()

    async def answer(number):
        await clock.sleep_ns(2 * MS if number < 400 else 10 * MS)
        return OK

    summary = go(clock, PLAN, answer)
    stages = compute_metrics_per_rate_stage(summary.targets, summary.windows, 1)
    figures = [each for stage in stages for each in (stage.target, stage.total.rate, stage.total.p50_ns / MS)]
    assert figures == pytest.approx([100, 100, 2, 50, 50, 10], rel=0.03)
    assert sum(stage.total.count for stage in stages) == summary.accounting.ok
    assert format_rate_stage_table(summary)[1].split()[:3] == ["1", "0:04", "100"]
