"""Operations that fail all through a run, as by a constraint, are no outage, and hide none."""

import math

import pytest
from simulated_store import Outage, Store, simulate

SECONDS = 30


class Constrained(Store):
    """Rejects a random share of the requests, or with a share of 1, all writes."""

    share = 0.05

    def admit(self, key, arrived, *, is_write):
        request, error = super().admit(key, arrived, is_write=is_write)
        is_rejected = is_write if self.share == 1 else self._random.random() < self.share
        return request, error or ("unique_violation" if is_rejected else None)


def run(share, rate, seed, *outages):
    store = Constrained(latency=0.002, seed=seed, outages=outages)
    store.share = share
    mix = {"readproportion": 0.95, "updateproportion": 0.05} if share == 1 else {}
    return simulate(store, target=rate, duration=SECONDS, threadcount=8, allowerrors="1%", giveupafter=0, **mix)


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(("share", "rate"), [(0.05, 20), (0.05, 100), (0.3, 20), (1, 20), (1, 100)])
def test_only_the_failures_are_reported(share, rate, seed):
    summary = run(share, rate, seed)
    assert [problem.kind for problem in summary.problems] == ["operations_failed"]
    assert (summary.impacts, summary.recovery) == ((), None)


@pytest.mark.parametrize("effect", ["fail", "hang"])
@pytest.mark.parametrize(("share", "rate"), [(0.05, 10), (0.05, 100), (1, 100)])
def test_an_outage_among_them_has_its_true_times(share, rate, effect):
    summary = run(share, rate, 0, Outage(12, 15, effect))
    (outage,) = summary.impacts
    assert (outage.started_wall_ns - summary.started_wall_ns) / 1e9 == pytest.approx(12, abs=1)
    assert outage.recovered_s == pytest.approx(3, abs=1.5)


@pytest.mark.parametrize(("start", "end"), [(0.5, 20), (5, math.inf)])
def test_failures_that_end_or_begin_are_an_outage(start, end):
    (outage,) = run(0, 100, 0, Outage(start, end, "fail", share=0.3)).impacts
    assert (outage.recovered_s is None) == math.isinf(end)
