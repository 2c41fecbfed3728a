"""The figures of each stage."""

import math
from dataclasses import replace
from datetime import timedelta

import pytest
from phasekit import MS, OK, SECOND, go, taking

import ycsbpy
from ycsbpy.config import make_config
from ycsbpy.config.settings import RunSettings
from ycsbpy.config.stages import parse_stages
from ycsbpy.errors import UsageError
from ycsbpy.measure.target_rate.stage_metrics import compute_metrics_per_rate_stage, mean_target_rate
from ycsbpy.ops import Phase
from ycsbpy.report.formatting.details import phase_details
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


def stages_of(value):
    return RunSettings.from_config(make_config({"recordcount": 1, "stages": value}), "run").stages


def test_stages_may_be_pairs_of_numbers() -> None:
    pairs = [(0, 1e-5), [1.5, 200], (timedelta(minutes=1), 0.25), ("2s", 3), "1s:4"]
    assert stages_of(pairs) == stages_of("0:0.00001, 1500ms:200, 1m:0.25, 2:3, 1:4")


def test_a_sweep_varies_stages_that_are_pairs() -> None:
    profiles = [[(0, rate), (0.01, rate)] for rate in (1000, 2000)]
    result = ycsbpy.sweep("workloadc", database="memory", vary={"stages": profiles}, recordcount=10, repeat=1)
    assert [variant.values["stages"] for variant in result.variants] == ["0:1000,0.01:1000", "0:2000,0.01:2000"]


@pytest.mark.parametrize("wrong", [[(1, 2, 3)], [(1,)], [()], (30, 1000), [(-1, 5)], [(1, math.nan)], [(1, None)]])
def test_a_wrong_pair_is_refused(wrong) -> None:
    with pytest.raises(UsageError, match="stages"):
        stages_of(wrong)


@pytest.mark.parametrize(("count", "table_lines", "sentences"), [(20, 22, 0), (21, 0, 1), (1440, 0, 1)])
def test_many_stages_are_one_line(count, table_lines, sentences) -> None:
    clock = VirtualClock()
    plan = PhasePlan(Phase.RUN, None, time_limit_s=21, stages=stages_of([(0, 2), *[(1, 2)] * count]))
    summary = go(clock, replace(plan, time_limit_s=min(count, 21)), taking(clock, MS))
    assert len(format_rate_stage_table(summary)) == table_lines
    assert [title for title, _ in phase_details(summary)].count("Stages") == sentences
    assert len(summary.stages) == min(count, 21)


@pytest.mark.parametrize(
    ("plan", "targets"),
    [
        (PLAN, [25, 75, 125, 175, 50, 50, 50, 50]),
        (PhasePlan(Phase.RUN, 60, target_rate=30), [30, 30]),
    ],
)
def test_the_data_frame_and_the_plot_have_the_target(plan, targets) -> None:
    pytest.importorskip("pandas")
    pytest.importorskip("matplotlib")
    clock = VirtualClock()
    summary = go(clock, plan, taking(clock, MS))
    frame = summary.to_pandas(over_time=True)
    assert list(frame[frame.operation == "TOTAL"].target) == pytest.approx(targets)
    _, target_line = summary.plot().axes[0].lines
    assert list(target_line.get_ydata()) == pytest.approx(targets)
