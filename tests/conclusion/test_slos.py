"""A latency SLO counts the requests that were never sent. The truth is the log of a simulated store."""

from dataclasses import replace
from itertools import pairwise

import pytest
from simulated_store import Outage, Store, exit_code, share_in_log, simulate

import ycsbpy
from ycsbpy.fleet.merge_files import merge_files

CLOSED = {"threadcount": 4, "duration": 10, "allowerrors": "100%"}
OVERLOAD = {"threadcount": 4, "duration": 4, "target": 500, "catchup": "none"}


def waits_in_log(log, seconds, is_write=None):
    """How long a request that arrives in each millisecond would wait for the store's next success."""
    successes = [one.ended for one in log if one.is_ok and is_write in (None, one.is_write)]
    ticks = (round(1000 * at) for at in sorted([0, *successes, seconds]))
    return [(end - at) / 1000 for start, end in pairwise(ticks) for at in range(start, end)]


def late_share_in_log(log, seconds, limit_s, is_write=None):
    waits = waits_in_log(log, seconds, is_write)
    return sum(wait > limit_s for wait in waits) / len(waits)


def met(summary):
    return [verdict.met for verdict in summary.objectives]


@pytest.mark.parametrize(
    "outages",
    [
        [],
        [Outage(3, 8)],
        [Outage(4, 4.7)],
        [Outage(0.2, 9.5)],
        [Outage(7, 12)],
        [Outage(3, 6, "fail")],
        [Outage(at + 0.3, at + 0.7) for at in range(10)],
        [Outage(at + 0.2, at + 0.9) for at in range(10)],
    ],
    ids=["none", "half", "short", "most", "end", "errors", "pauses", "mostly paused"],
)
def test_a_closed_loop_misses_the_slos_that_arriving_requests_would_miss(outages):
    store = Store(outages=outages)
    slos = [(90, 0.05), (90, 1.6), (80, 0.05), (30, 0.05), (90, 9.9)]
    summary = simulate(store, slo=[f"p{rank}<{limit}s" for rank, limit in slos], **CLOSED)
    truth = [late_share_in_log(store.log, summary.seconds, limit) <= 1 - rank / 100 for rank, limit in slos]
    assert met(summary) == truth
    assert exit_code(summary) == (0 if all(truth) else 5)
    assert [verdict.value for verdict in summary.objectives] == pytest.approx([10**7] * len(slos), rel=0.01)


def test_the_mean_counts_how_long_requests_would_wait():
    store = Store(outages=[Outage(3, 6)])
    summary = simulate(store, slo=["mean<400ms", "mean<500ms"], **CLOSED)
    waits = waits_in_log(store.log, 10)
    assert met(summary) == [sum(waits) / len(waits) < limit for limit in (0.4, 0.5)] == [False, True]


def test_only_the_kind_that_was_down_misses_its_slo():
    store = Store(outages=[Outage(3, 6, "read-only")])
    summary = simulate(store, slo=["READ.p99<500ms", "UPDATE.p99<500ms", "p99<500ms"], **CLOSED)
    truth = [late_share_in_log(store.log, 10, 0.5, is_write) <= 0.01 for is_write in (False, True, None)]
    assert met(summary) == truth == [True, False, True]


def test_a_standstill_counts_for_each_kind_although_only_one_was_waiting():
    summary = simulate(Store(outages=[Outage(3, 6)]), slo=["READ.p99<50ms", "UPDATE.p99<50ms"], duration=10)
    assert met(summary) == [False, False]


def test_a_slow_kind_of_operation_is_no_downtime_of_the_others():
    store = Store(latency=0.002, read_latency=0.6)
    mix = {"readproportion": 0.002, "updateproportion": 0.998}
    summary = simulate(store, slo=["UPDATE.p99<50ms", "p99<50ms"], duration=10, **mix)
    assert sum(not one.is_write for one in store.log) >= 3
    assert met(summary) == [True, True]


def test_only_the_period_with_the_downtime_misses_its_slo():
    slos = ["before.p99<50ms", "during.p99<50ms", "during.p99<4s", "after.p99<50ms"]
    summary = simulate(Store(outages=[Outage(6.2, 9)]), slo=slos, during="true", steady=5, threadcount=4)
    assert met(summary) == [True, False, True, True]


@pytest.mark.parametrize("capacity", [50, 450, 600])
def test_latency_slos_hold_at_the_requested_rate(capacity):
    store = Store(capacity=capacity, latency=0.001)
    summary = simulate(store, slo=["p99<1s", "READ.mean<1s", "max<1s", "errors<1%"], **OVERLOAD)
    has_kept_up = share_in_log(store.log, 500, 4) > 0.98
    assert met(summary) == [has_kept_up] * 3 + [True]
    assert (has_kept_up, exit_code(summary)) == ((True, 0) if capacity > 500 else (False, 5))


@pytest.mark.parametrize(
    ("slos", "code"),
    [
        ([], 0),
        (["errors<1%"], 0),
        (["p99<1s", "rate>=5%"], 0),
        (["p99<1s", "rate>=40"], 0),
        (["p99<1s", "rate>=60"], 5),
    ],
)
def test_an_overload_passes_without_a_latency_slo_or_with_its_own_limit(slos, code):
    summary = simulate(Store(capacity=50), slo=slos, **OVERLOAD)
    assert exit_code(summary) == code
    assert "target_missed" in [problem.kind for problem in summary.problems]


@pytest.mark.parametrize(
    ("store", "options", "is_aborted"),
    [
        (Store(capacity=50), {**OVERLOAD, "slo": "p99<1s"}, True),
        (Store(capacity=50), {**OVERLOAD, "slo": ["p99<1s", "rate>=5%"]}, False),
        (Store(latency=0.001), {**OVERLOAD, "slo": "p99<1s"}, False),
        (Store(outages=[Outage(1, 9, "read-only")]), {**CLOSED, "slo": "UPDATE.p99<1s"}, True),
        (Store(outages=[Outage(1, 9, "read-only")]), {**CLOSED, "slo": "READ.p99<1s"}, False),
    ],
)
def test_the_live_monitor_aborts_for_the_same_reasons(store, options, is_aborted):
    summary = simulate(replace(store, log=[]), properties={"slo.abort": 2}, **options)
    assert (summary.stopped_by == "a missed objective") == is_aborted


@pytest.mark.parametrize(
    ("store", "options", "code"),
    [
        (Store(outages=[Outage(3, 6)]), {**CLOSED, "slo": "read.p90<50ms"}, 5),
        (Store(outages=[Outage(3, 3.8)]), {**CLOSED, "slo": "read.p90<50ms"}, 0),
        (Store(capacity=50), {**OVERLOAD, "slo": "p99<1s"}, 5),
        (Store(capacity=50), {**OVERLOAD, "slo": ["p99<1s", "rate>=80"]}, 0),
    ],
)
def test_shards_and_their_merged_report_agree(tmp_path, store, options, code):
    paths = [str(tmp_path / f"{shard}.json") for shard in range(2)]
    for shard, path in enumerate(paths):
        simulate(replace(store, log=[]), shard=f"{shard}/2", **options).save(path)
        assert ycsbpy.read_document(path).exit_code == code
    assert merge_files(paths).exit_code == code
