"""What the tests on real servers cannot plant: lost shards, servers that change, and answers that make no sense."""

import asyncio
import json
from dataclasses import replace

import pytest
import reportkit
from phasekit import MS, Numbered, go, taking
from simulated_store import Outage, Store, simulate

from ycsbpy.databases.common.watcher import CounterSample, ServerStatsMonitor, ServerStatsSnapshot
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics, metrics_of_merged_shards
from ycsbpy.measure.count_types import Accounting, ClientLoad, ErrorCount
from ycsbpy.measure.diagnosis import Diagnosis, get_server_counters
from ycsbpy.measure.server_info import DatabaseSetup, ServerCounters
from ycsbpy.ops import OpKind, Phase
from ycsbpy.report.formatting.diagnosis import describe_missing_diagnosis_data
from ycsbpy.report.formatting.durability import describe_durability
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock

RUN = replace(reportkit.summary(6), times={})


def watched(*readings):
    answers = iter(readings)

    async def read():
        answer = next(answers)
        if isinstance(answer, Exception):
            raise answer
        return answer

    async def around():
        watcher = ServerStatsMonitor(read)
        await watcher.read_baseline_stats(reads=True)
        return await watcher.add_stats_to_summary(RUN)

    return asyncio.run(around()).diagnosis


def reading(identity="", **counters):
    return ServerStatsSnapshot(
        {"db:1": CounterSample(counters, identity)}, DatabaseSetup(True, 1, settings={"cache": "1 GiB"})
    )


def grown(**growth):
    recorded = watched(reading(**dict.fromkeys(growth, 0)), reading(**growth))
    return replace(recorded, _counters=replace(get_server_counters(recorded), seconds=RUN.seconds))


def rules(diagnosis):
    return {finding.rule for finding in diagnosis.findings} - {"few_clients", "client_cpu"}


def test_what_was_recorded_survives_a_report():
    diagnosis = diagnose_from_recorded_metrics(RUN, grown(requests=10 * RUN.accounting.done))
    assert rules(diagnosis) == {"other_traffic"}
    assert Diagnosis.from_json(json.loads(json.dumps(diagnosis.to_json()))) == diagnosis


def test_the_requests_of_a_shard_that_is_lost_or_late_are_not_other_clients():
    first = replace(RUN, diagnosis=grown(requests=3 * RUN.accounting.done))
    late = replace(RUN, started_wall_ns=RUN.started_wall_ns + 10**10)
    alone, with_late = (metrics_of_merged_shards(RUN, shards, is_expected=True) for shards in ([first], [first, late]))
    assert rules(diagnose_from_recorded_metrics(RUN, alone)) == {"other_traffic"}
    assert not rules(diagnose_from_recorded_metrics(RUN, alone, covers_all_shards=False))
    assert not rules(diagnose_from_recorded_metrics(RUN, with_late))


def test_waits_that_are_longer_than_our_operations_are_those_of_others():
    ours_s = RUN.series["UPDATE"].service.sum_ns / 1e9
    assert rules(diagnose_from_recorded_metrics(RUN, grown(lock_waits=50, lock_s=ours_s / 2))) == {"conflicts"}
    assert not rules(diagnose_from_recorded_metrics(RUN, grown(lock_waits=50, lock_s=ours_s * 100)))


@pytest.mark.parametrize(
    ("last", "reason"),
    [
        (reading("other", requests=10**9), "another server"),
        (reading(requests=1), "reset"),
        (KeyError("\x1b[2Jnonsense"), "nonsense"),
    ],
)
def test_counters_that_cannot_be_compared_cost_one_note(last, reason):
    diagnosis = diagnose_from_recorded_metrics(RUN, watched(reading(requests=100), last))
    assert bool(get_server_counters(diagnosis).replaced) == (reason == "another server")
    assert reason in diagnosis.gap
    assert diagnosis.gap.isprintable()
    assert not rules(diagnosis)
    assert diagnosis.setup.syncs


@pytest.mark.parametrize(
    ("first", "last", "text"),
    [
        (DatabaseSetup(True, 2), DatabaseSetup(True, 2), "after a sync, on 2 replicas"),
        (DatabaseSetup(True, 2), DatabaseSetup(True, 1), "after a sync, on an unknown number of replicas"),
        (DatabaseSetup(False, 1), DatabaseSetup(True, 1), "before or after a sync, on one server"),
        (DatabaseSetup(None, 1), DatabaseSetup(True, 1), "after a sync, on one server"),
        (None, DatabaseSetup(True, 2, only_leader_syncs=True), "after a sync of only the leader, on 2 replicas"),
        (
            DatabaseSetup(True, 1, write_settings={"fsync": "on"}),
            DatabaseSetup(False, 1, write_settings={"fsync": "off"}),
            "before or after a sync, on one server (fsync=on, then off)",
        ),
    ],
)
def test_the_line_about_writes_holds_for_the_whole_phase(first, last, text):
    assert (
        describe_durability(
            watched(ServerStatsSnapshot(server_settings=first), ServerStatsSnapshot(server_settings=last)).setup
        )
        == f"acknowledged {text}"
    )


def run_of(read_ms, write_ms, target=None):
    """One client reads and updates in turns. Without a time for reads, it only updates."""
    clock = VirtualClock()
    workload = Numbered(lambda number: OpKind.READ if read_ms and number % 2 else OpKind.UPDATE)

    def answer(number):
        return taking(clock, round(MS * (read_ms if workload.kinds(number) is OpKind.READ else write_ms)))(number)

    return go(clock, PhasePlan(Phase.RUN, None, target_rate=target, time_limit_s=4), answer, workload)


def diagnosed(summary, setup=None, servers=1, round_trip_s=0.0, gap="", **growth):
    counters = ServerCounters(summary.seconds, servers, growth, round_trip_s=round_trip_s)
    return replace(
        summary,
        diagnosis=diagnose_from_recorded_metrics(summary, Diagnosis(1.0, gap=gap, setup=setup, _counters=counters)),
    )


def all_rules(summary, setup=None, **facts):
    return {finding.rule for finding in diagnosed(summary, setup, **facts).findings} - {"client_cpu"}


@pytest.mark.parametrize(
    ("read_ms", "write_ms", "setup", "facts", "expected"),
    [
        (0.2, 4.5, DatabaseSetup(True, 1), {}, set()),
        (0, 4.5, DatabaseSetup(True, 1), {}, set()),
        (0.2, 4.5, DatabaseSetup(None, 0), {}, set()),
        (0.2, 4.5, DatabaseSetup(True, 2), {"syncs": 100, "sync_s": 0.01}, set()),  # nobody times the replica
        (0.2, 4.5, DatabaseSetup(True, 1), {"syncs": 100, "sync_s": 0.01}, {"few_clients"}),
        (0, 4.5, DatabaseSetup(False, 1), {}, {"few_clients"}),
        (20, 21, DatabaseSetup(True, 1), {"round_trip_s": 0.019}, {"slow_network", "few_clients"}),
        (1, 20, DatabaseSetup(False, 1), {}, {"unexplained_time"}),
    ],
)
def test_slow_writes_get_the_advice_of_more_clients_only_if_their_waits_were_measured(
    read_ms, write_ms, setup, facts, expected
):
    assert all_rules(run_of(read_ms, write_ms), setup, **facts) == expected


@pytest.mark.parametrize("load", [ClientLoad(1, 0.05, 0.45), ClientLoad(1, 0.2, 0.75)], ids=["busy", "full"])
@pytest.mark.parametrize(("latency", "is_blamed"), [(2, False), (0.005, True)])
def test_a_busy_machine_explains_only_a_short_latency(load, latency, is_blamed):
    summary = replace(simulate(Store(latency=latency), threadcount=250, target=100, duration=4), client_load=load)
    breakdowns = diagnosed(summary).diagnosis.breakdowns
    assert {one.of("core", "python") > one.service_ns / 4 for one in breakdowns} == {is_blamed}


@pytest.mark.parametrize(
    ("store", "has_stalls"), [({"capacity": 190}, False), ({"outages": (Outage(3.2, 3.9), Outage(6.2, 6.9))}, True)]
)
def test_a_queue_is_not_taken_for_pauses_of_the_server(store, has_stalls):
    summary = simulate(Store(latency=0.003, **store), threadcount=400, target=200, duration=10)
    titles = [finding.title for finding in diagnosed(summary, DatabaseSetup(False, 1)).findings]
    assert ("Stalls" in titles) == has_stalls


def test_counters_of_time_divide_it_without_samples():
    summary = run_of(0, 20)
    seconds = summary.series["UPDATE"].service.sum_ns / 1e9
    diagnosis = diagnosed(summary, running_s=0.2 * seconds, table_lock_s=0.7 * seconds, round_trip_s=0.001).diagnosis
    (update,) = diagnosis.breakdowns
    assert [round(update.of(part) / MS) for part in ("running", "lock_waits", "network")] == [4, 14, 1]
    assert round(update.service_ns / MS) == 20
    assert [finding.rule for finding in diagnosis.findings] == ["conflicts"]


@pytest.mark.parametrize(
    ("write_ms", "facts", "is_shown"), [(20, {}, True), (0.3, {}, False), (20, {"round_trip_s": 0.019}, False)]
)
def test_a_gap_is_shown_only_if_it_could_explain_the_time(write_ms, facts, is_shown):
    assert (
        bool(describe_missing_diagnosis_data(diagnosed(run_of(0, write_ms), gap="the counters", **facts))) == is_shown
    )


def test_a_run_without_a_success_gets_no_advice():
    summary = run_of(0, 20)
    failed = Accounting(summary.accounting.done, failed=summary.accounting.done)
    series = {"UPDATE-FAILED": summary.series["UPDATE"]}
    summary = replace(summary, accounting=failed, by_kind={"UPDATE": failed}, series=series)
    assert not diagnosed(summary, round_trip_s=0.019).findings


def test_a_target_that_slow_writes_have_missed_gets_no_guess():
    (missed,) = run_of(1, 20, target=500).problems
    assert missed.text.endswith("mostly in writes, and it is not known what these waited for")


def test_a_full_machine_is_no_cause_if_the_server_has_died():
    full = {"machine_ticks": 100, "machine_busy_ticks": 100}
    run = replace(RUN, target=None)
    assert "other_programs" in all_rules(run, **full)
    assert "other_programs" not in all_rules(run, servers=0, **full)
    lost = ErrorCount("READ", "FAILED", "no_connection", 9, "")
    assert "other_programs" not in all_rules(replace(run, errors=(lost,)), **full)
