"""Whole jobs on an untidy simulated store, whose verdicts must agree with that store's own log.

Its latencies vary, some operations are rare, and it stalls, hangs or slows down at any time. About a third of the
stores are healthy, and must pass. ``test_known_truth.py`` checks more figures, on tidier stores.
"""

import math
from random import Random

import pytest
from simulated_store import Outage, Slowdown, Store, downtime_in_log, exit_code, share_in_log, simulate

from ycsbpy.report.formatting.impacts import describe_cost

SEEDS = [*range(20), *(pytest.param(one, marks=pytest.mark.release) for one in range(20, 200))]
LATENCIES = [
    {"latency": 0.003, "jitter": 0.3},
    {"latency": 0.02, "jitter": 1},
    {"latency": 0.2, "jitter": 1},
    {"latency": 0.005, "tail": (0.05, 0.7)},
    {"latency": 0.005, "tail": (0.005, 1.5)},
]
TARGET = 200


def kinds(summary):
    return [problem.kind for problem in summary.problems]


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_the_share_of_the_target_is_what_the_store_had_caught_up_with(seed):
    rng = Random(seed)
    seconds = rng.choice([8, 10, 12.5])
    stall = Outage(start := rng.uniform(0.5, 3), start + 1.5)
    hang = Outage(seconds - rng.choice([0.3, 2]), seconds + 12, share=0.1)
    round_number, kind = divmod(seed, len(LATENCIES))  # so that even a few seeds have each pair
    capacity = TARGET * [0.95, 100, 0.7, 100][round_number % 4]
    outages = rng.choice([(), (), (stall,), (hang,), (stall, hang)])
    store = Store(capacity, outages=outages, seed=seed, **LATENCIES[kind])
    summary = simulate(store, threadcount=2000, target=TARGET, duration=seconds, slo="rate>=99%")
    due = TARGET * seconds
    share = share_in_log(store.log, TARGET, seconds)
    under_way = TARGET * sum(one.work for one in store.log) / due
    # Chance varies the operations under way by their square root, and the last half second is divided by estimate.
    doubt = 3 * math.sqrt(under_way) / due + 0.002 + (1 - share) * 0.5 / seconds
    assert summary.target_share == pytest.approx(share, abs=doubt), "share of the target"
    if capacity > TARGET and hang not in outages:
        assert exit_code(summary) == 0, "a healthy store"
    elif share < 0.99 - doubt:
        assert exit_code(summary) == 5, "rate SLO"
    if capacity > TARGET and max(one.ended for one in store.log) > seconds + 10:
        assert "late_responses" in kinds(summary), "late responses"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_command_has_the_downtime_of_its_log_whatever_came_before(seed):
    rng = Random(seed)
    stalls = rng.choice([(), (Outage(4, 5.5),), (Outage(2.2, 3.4), Outage(6, 7.5))])
    effect, start = rng.choice([None, None, "hang", "fail", "locked", "read-only"]), rng.uniform(11.1, 11.9)
    outages = (Outage(start, start + rng.choice([4, 6]), effect),) if effect else ()
    store = Store(outages=stalls + outages, seed=seed, **rng.choice(LATENCIES))
    writes = rng.choice([0.5, 0.04, 0.005])
    settings = {"readproportion": 1 - writes, "updateproportion": writes, "allowerrors": "100%", "target": TARGET}
    settings |= {"threadcount": rng.choice([100, 2000]), "slo": "during.downtime<1s", "steady": 10}
    summary = simulate(store, during=lambda: None, **settings)
    down_s = downtime_in_log(store.log, 11)
    # The manual promises 0.3 s. The time of a failure is known to the second, and a slow request may seem the first.
    doubt = 0.3 + (effect in ("fail", "read-only")) + max(store.tail[1], 5 * store.latency) if effect else 0
    assert summary.impacts[0].during.downtime_s == pytest.approx(down_s, abs=doubt), "downtime"
    if not effect or down_s > 1 + doubt:
        assert exit_code(summary) == (5 if effect else 0), "exit code"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_lasting_slowdown_is_told_as_what_it_is(seed):
    rng = Random(seed)
    change = rng.choice([{"capacity": 140}, {"capacity": 190}, {"latency": 0.6}, {"capacity": 400}, {"capacity": 400}])
    store = Store(slowdown=Slowdown(6, **change), seed=seed, **rng.choice(LATENCIES))
    summary = simulate(store, during=lambda: None, steady=5, threadcount=rng.choice([300, 2000]), target=TARGET)
    last = store.log[-3 * TARGET :]
    has_backlog = min(one.ended - one.arrived - one.work for one in last) > 0.1  # at 190, it is a second or more
    assert exit_code(summary) == has_backlog, "exit code"
    assert [one.text for one in summary.problems if "no response" in one.text] == [], "all got a response"
    if "latency" in change:
        assert "afterwards" in describe_cost(summary.impacts[0]), "the new latency"


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_stages_keep_their_plan(seed):
    rng = Random(seed)
    rates = [TARGET, rng.choice([0, 40, TARGET]), rng.choice([40, TARGET])]
    capacity, start = rng.choice([140, 1e6, 1e6]), rng.uniform(2, 5.9)
    outages = rng.choice([(), (Outage(start, start + 2),)])
    store = Store(capacity, outages=outages, seed=seed, **rng.choice(LATENCIES))
    summary = simulate(store, threadcount=2000, stages=",".join(f"0s:{rate},8s:{rate}" for rate in rates))
    plan = [(8 * number, 8 * number + 8, pytest.approx(rate)) for number, rate in enumerate(rates)]
    assert [(one.start_s, one.end_s, one.target) for one in summary.stages] == plan, "the plan"
    for stage in summary.stages:
        served = sum(stage.start_s <= one.ended < stage.end_s for one in store.log)
        # The time line ends with the last response, which may come a few intervals before the plan does.
        # One response can come just at the edge of a stage.
        assert stage.total.rate == pytest.approx(served / 8, rel=0.02, abs=1.1 / 8), "throughput"
    if capacity > TARGET:
        assert (len(summary.impacts), "target_missed" in kinds(summary)) == (len(outages), False), "outages"
        for impact in summary.impacts:
            # The manual promises 0.3 s. Rare slow requests that are alone in a pause count as blocked, for each kind.
            most_s = 2.3 + (2 * max(store.tail[1], 5 * store.latency) if 0 in rates else 0)
            least_s = 1.7 if store.tail[1] < 1.5 else 0  # with stages, only what takes 0.5 s longer than usual counts
            assert least_s <= impact.during.downtime_s <= most_s, "downtime"
            assert impact.low_s <= 3, "a pause is no dip"  # two seconds touch three windows
            assert "afterwards" not in describe_cost(impact), "a step down is no cost"
