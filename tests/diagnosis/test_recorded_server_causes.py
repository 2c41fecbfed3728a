"""The rules name the cause that was planted in a recorded run on a real server, and no other."""

from dataclasses import replace

import pytest
from planted_causes import PLANTED, recorded

from ycsbpy.diagnosis.common_findings import SLOW_ROUND_TRIP_NS
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.diagnosis import get_most_time_consuming_call, get_server_counters

OF_THE_CLIENT = {"few_clients", "client_cpu", "other_programs"}
"""These tell about the machine on which the runs were recorded."""


@pytest.mark.parametrize("planted", PLANTED, ids=lambda planted: planted.name)
def test_only_the_planted_cause_is_named(planted):
    summary = recorded(planted.name)
    diagnosis = diagnose_from_recorded_metrics(summary, summary.diagnosis)
    assert not diagnosis.is_short
    causes = [finding for finding in diagnosis.findings if finding.rule not in OF_THE_CLIENT - {planted.rule}]
    assert [each.rule for each in causes if each.rule != planted.also] == ([planted.rule] if planted.rule else [])
    for each in diagnosis.breakdowns:
        series = [one.latencies() for name, one in summary.series.items() if name.partition("-")[0] == each.operation]
        mean_ns = sum(one.sum_ns for one in series) / sum(one.total for one in series)
        assert each.mean_ns == pytest.approx(mean_ns, rel=1e-3)
    if planted.rule:
        assert diagnosis.findings[0].rule == planted.rule
        assert planted.words in str(causes[0])
    if planted.statement:
        assert get_most_time_consuming_call(diagnosis).text.startswith(planted.statement)


@pytest.mark.parametrize(
    ("name", "largest"),
    [
        ("blocking_code-postgresql-untimed", "python"),
        ("starved_client-redis", "core"),
        ("sleep_without_a_lock-postgresql-untimed", "scenario"),
        ("far_server-etcd", "network"),
        ("slow_trigger-mariadb", "running"),
        ("global_read_lock-mysql", "lock_waits"),
        ("serialization_failures-postgresql-untimed", "locks"),
        ("slow_syncs-etcd", "log"),
        ("slow_replica-postgresql-replicated", "replicas"),
        ("keys_command_of_another_program-redis", "queues"),
        ("sleep_in_the_server-mysql", "sleep"),
    ],
)
def test_the_largest_part_of_the_service_time(name, largest):
    summary = recorded(name)
    dearest = max(
        diagnose_from_recorded_metrics(summary, summary.diagnosis).breakdowns,
        key=lambda each: each.count * each.service_ns,
    )
    assert max(dearest.parts_ns.keys() - {"client"}, key=dearest.parts_ns.get) == largest


@pytest.mark.parametrize(("share_in_transactions", "is_blamed"), [(1, True), (0.001, False)])
def test_own_code_is_blamed_for_locks_only_if_it_runs_in_the_transaction(share_in_transactions, is_blamed):
    summary = recorded("sleep_with_a_lock-postgresql-untimed")
    reserve = summary.calls["reserve"]
    reserve = replace(reserve, own_in_transactions_ns=round(reserve.own_in_transactions_ns * share_in_transactions))
    findings = diagnose_from_recorded_metrics(replace(summary, calls={"reserve": reserve}), summary.diagnosis).findings
    [locks] = [finding for finding in findings if finding.rule == "conflicts"]
    assert ("own code" in locks.evidence) == is_blamed


@pytest.mark.parametrize(
    ("is_local", "waiting", "titles"),
    [(False, 0, ["Slow network"]), (True, 0, ["Slow round trips"]), (True, 0.9, ["Client lacks a core"])],
)
def test_a_server_on_this_machine_is_not_called_far(is_local, waiting, titles):
    summary = replace(recorded("far_server-redis"), client_load=ClientLoad(1, 0.05, waiting), client_bottleneck=None)
    counters = get_server_counters(summary.diagnosis)
    growth = {name: value for name, value in counters.growth.items() if is_local or not name.startswith("machine_")}
    stored = replace(summary.diagnosis, _counters=replace(counters, growth=growth))
    findings = diagnose_from_recorded_metrics(summary, stored).findings[:1]
    assert [finding.title for finding in findings] == titles
    assert ("nearer" in findings[0].advice) != is_local


def test_the_round_trips_of_a_batch_are_not_computed_from_its_time():
    summary = recorded("load_larger_than_the_cache-mariadb-small-cache")
    round_trip_ns = SLOW_ROUND_TRIP_NS
    assert summary.series["TOTAL"].service.min_ns > 2 * round_trip_ns
    counters = replace(get_server_counters(summary.diagnosis), round_trip_s=round_trip_ns / 1e9)
    diagnosis = diagnose_from_recorded_metrics(summary, replace(summary.diagnosis, _counters=counters))
    assert 0 < diagnosis.breakdowns[0].of("network") <= round_trip_ns
    assert not any("round trips of" in finding.evidence for finding in diagnosis.findings)


def test_spreading_the_writes_is_advised_only_if_our_clients_hold_the_locks():
    summary = recorded("one_branch-postgresql-untimed")
    counters = get_server_counters(summary.diagnosis)
    for holders, advice in (({"in_transaction": 9}, "Spread"), ({}, "Usual suspects"), ({"foreign": 9}, "End its")):
        changed = replace(
            summary.diagnosis, _counters=replace(counters, waits=replace(counters.waits, holders=holders))
        )
        assert diagnose_from_recorded_metrics(summary, changed).findings[0].advice.startswith(advice)
