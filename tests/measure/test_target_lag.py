"""How far a job is behind its target rate, and what follows from that, on a simulated store."""

import pytest
from simulated_store import Outage, Store, exit_code, run_in_virtual_time, simulate

import ycsbpy
from ycsbpy.commands.find_capacity import build_capacity_job, make_capacity_search_executor
from ycsbpy.fleet.merge import validate_and_merge_reports
from ycsbpy.jobs.command_config import read_command_config
from ycsbpy.report.document import read_document

RUN = {"threadcount": "auto", "target": 250, "duration": 6, "slo": "rate>=99%"}


def causes_of_missed_target(result):
    return [problem.cause for problem in result.problems if problem.kind == "target_missed"]


@pytest.mark.parametrize("duration", [0.8, 1, 6, 6.5])
@pytest.mark.parametrize("clients", ["auto", 4, 300, 5000])
def test_a_backlog_is_not_taken_for_the_latency_of_the_last_responses(clients, duration):
    summary = simulate(Store(174.5), **RUN | {"threadcount": clients, "duration": duration})
    assert summary.target_share == pytest.approx(0.7, abs=0.01)
    assert exit_code(summary) == 5
    assert causes_of_missed_target(summary) not in ([], ["sent_late"])


@pytest.mark.parametrize("limit", [{"duration": 6}, {"duration": 6.5}, {"operationcount": 1400}])
@pytest.mark.parametrize(("latency", "jitter"), [(0.3, 0), (0.3, 1), (2, 0), (2, 0.1), (8, 0)])
def test_a_slow_store_that_keeps_up_passes(latency, jitter, limit):
    summary = simulate(Store(latency=latency, jitter=jitter), threadcount="auto", target=250, slo="rate>=99%", **limit)
    assert summary.target_share == pytest.approx(1, abs=0.005)
    assert (exit_code(summary), causes_of_missed_target(summary)) == (0, [])


def test_a_slow_store_can_fall_behind_too():
    assert simulate(Store(237.5, latency=1), **RUN).target_share == pytest.approx(0.95, abs=0.005)


@pytest.mark.parametrize("start", [0.5, 1.5])
def test_the_backlog_of_an_early_stall_is_no_usual_latency(start):
    summary = simulate(Store(260, outages=(Outage(start, start + 1.4),)), **RUN)
    assert summary.target_share == pytest.approx(0.83, abs=0.02)


@pytest.mark.parametrize("limit", [{"duration": 6}, {"operationcount": 1500}])
def test_the_wait_for_a_few_stragglers_misses_nothing_and_is_named(limit):
    store = Store(outages=(Outage(5.9, 16, share=0.1),))
    summary = simulate(store, threadcount=64, target=250, slo="rate>=99%", **{"slo.abort": "3s"}, **limit)
    assert summary.seconds > 16
    assert (exit_code(summary), causes_of_missed_target(summary)) == (0, [])
    assert "late_responses" in [problem.kind for problem in summary.problems]


def test_a_store_that_stays_frozen_misses_the_target():
    store = Store(outages=(Outage(12, 27, share=1 / 3),))
    summary = simulate(store, threadcount="auto", target=150, duration=20)
    assert causes_of_missed_target(summary) == ["cluster"]


def test_a_run_that_falls_behind_is_aborted():
    summary = simulate(Store(174.5), **RUN | {"duration": 60, "slo.abort": "3s"})
    assert (summary.stopped_by, exit_code(summary)) == ("a missed objective", 5)
    assert summary.target_share == pytest.approx(0.7, abs=0.01)


def test_merged_shards_have_the_same_share(tmp_path):
    reports = {}
    for number in range(2):
        path = tmp_path / f"{number}.json"
        simulate(Store(174.5 / 2), shard=f"{number}/2", save=path, **RUN)
        reports[path.name] = read_document(path)
    merged = validate_and_merge_reports(reports)
    assert merged.phases[-1].target_share == pytest.approx(0.7, abs=0.01)
    assert (merged.exit_code, causes_of_missed_target(merged.phases[-1])) == (5, ["cluster"])


def test_a_comparison_knows_that_a_run_fell_behind():
    run = {"threadcount": "auto", "target": 250, "duration": 12}
    old, new = simulate(Store(), **run), simulate(Store(174.5), **run)
    comparison = ycsbpy.compare(old, new, fail_on="rate -10%")
    assert comparison.exit_code == 5
    assert "target" in str(comparison).lower()
    assert exit_code(simulate(Store(174.5), baseline=old, fail_on="rate -10%", **run)) == 5


@pytest.mark.long
@pytest.mark.parametrize("clients", ["auto", 5000])
def test_a_capacity_search_stays_below_what_the_store_manages(clients):
    store = Store(174.5)
    settings = {"threadcount": clients, "slo": "p99<1s", "recordcount": 1000, "fieldcount": 1, "seed": 1}
    job = build_capacity_job(store.name, read_command_config(store, ["workloada"], arguments=settings), 1, driver=store)
    report = run_in_virtual_time(make_capacity_search_executor(1)(job))
    assert 0.7 * 174.5 < report.capacity.rate < 1.03 * 174.5
