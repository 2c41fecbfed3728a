"""Whole jobs on an untidy simulated store, whose verdicts must agree with that store's own log.

Its latencies vary, some operations are rare, and it stalls, hangs or slows down at any time. About a third of the
stores are healthy, and must pass. ``test_known_truth.py`` checks more figures, on tidier stores.
"""

import math

import pytest
from drawn_jobs import (
    TARGET,
    draw_job_with_command,
    draw_job_with_pauses,
    draw_job_with_slowdown,
    draw_job_with_stages,
    draw_job_with_target,
)
from logged_truth import has_final_backlog
from simulated_store import downtime_in_log, exit_code, share_in_log

from ycsbpy.report.formatting.impacts import describe_cost

SEEDS = [*range(20), *(pytest.param(one, marks=pytest.mark.release) for one in range(20, 200))]


def kinds(summary):
    return [problem.kind for problem in summary.problems]


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_the_share_of_the_target_is_what_the_store_had_caught_up_with(seed):
    example = draw_job_with_target(seed)
    summary, store, seconds = example.run(), example.store, example.settings["duration"]
    due = TARGET * seconds
    share = share_in_log(store.log, TARGET, seconds)
    under_way = TARGET * sum(one.work for one in store.log) / due
    # Chance varies the operations under way by their square root, and the last half second is divided by estimate.
    doubt = 3 * math.sqrt(under_way) / due + 0.002 + (1 - share) * 0.5 / seconds
    assert summary.target_share == pytest.approx(share, abs=doubt), "share of the target"
    if store.capacity > TARGET and all(one.share == 1 for one in store.outages):
        assert exit_code(summary) == 0, "a healthy store"
    elif share < 0.99 - doubt:
        assert exit_code(summary) == 5, "rate SLO"
    if store.capacity > TARGET and max(one.ended for one in store.log) > seconds + 10:
        assert "late_responses" in kinds(summary), "late responses"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_command_has_the_downtime_of_its_log_whatever_came_before(seed):
    example = draw_job_with_command(seed)
    summary, store = example.run(), example.store
    effect = next((one.effect for one in store.outages if one.start > 11), None)
    down_s = downtime_in_log(store.log, 11)
    # The manual promises 0.3 s. A slow request may seem the first that was blocked.
    doubt = 0.3 + max(store.tail[1], 5 * store.latency) if effect else 0
    assert summary.impacts[0].during.downtime_s == pytest.approx(down_s, abs=doubt), "downtime"
    if not effect or down_s > 1 + doubt:
        assert exit_code(summary) == (5 if effect else 0), "exit code"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_lasting_slowdown_is_told_as_what_it_is(seed):
    example = draw_job_with_slowdown(seed)
    summary = example.run()
    assert exit_code(summary) == has_final_backlog(example.store.log), "exit code"
    assert [one.text for one in summary.problems if "no response" in one.text] == [], "all got a response"
    if example.store.slowdown.latency:
        assert "afterwards" in describe_cost(summary.impacts[0]), "the new latency"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_stages_keep_their_plan(seed):
    example, rates = draw_job_with_stages(seed)
    summary, store = example.run(), example.store
    plan = [(8 * number, 8 * number + 8, pytest.approx(rate)) for number, rate in enumerate(rates)]
    assert [(one.start_s, one.end_s, one.target) for one in summary.stages] == plan, "the plan"
    for stage in summary.stages:
        served = sum(stage.start_s <= one.ended < stage.end_s for one in store.log)
        # The time line ends with the last response, which may come a few intervals before the plan does.
        # One response can come just at the edge of a stage.
        assert stage.total.rate == pytest.approx(served / 8, rel=0.02, abs=1.1 / 8), "throughput"
    if store.capacity > TARGET:
        assert (len(summary.impacts), "target_missed" in kinds(summary)) == (len(store.outages), False), "outages"
        for impact in summary.impacts:
            # The manual promises 0.3 s. Rare slow requests that are alone in a pause count as blocked, for each kind.
            most_s = 2.3 + (2 * max(store.tail[1], 5 * store.latency) if 0 in rates else 0)
            least_s = 1.7 if store.tail[1] < 1.5 else 0  # with stages, only what takes 0.5 s longer than usual counts
            assert least_s <= impact.during.downtime_s <= most_s, "downtime"
            assert impact.low_s <= 3, "a pause is no dip"  # two seconds touch three windows
            assert "afterwards" not in describe_cost(impact), "a step down is no cost"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_usual_pauses_neither_add_up_nor_hide_an_outage(seed):
    example, caused_s = draw_job_with_pauses(seed)
    assert exit_code(example.run()) == (5 if caused_s > 3 else 0)
