"""Causes that are planted in a cluster. On a busy machine, there can be further true findings."""

import os
import signal
import threading
from contextlib import suppress

import pytest

import ycsbpy
from ycsbpy.minicluster import MiniCluster


@pytest.fixture(scope="module")
def stores(tikv_clusters):
    with tikv_clusters.shared("txn", stores=3, election_s=2) as cluster:
        cluster.wait_replicated()
        ycsbpy.load("workloada", recordcount=300, threadcount=16, presplit=6, **on(cluster))
        yield cluster


def on(cluster):
    return {"tikv.pd": cluster.pd_address, "tikv.type": "txn"}


def run(cluster, workload, seconds=3, **properties):
    return ycsbpy.run(workload, operationcount=0, maxexecutiontime=seconds, **on(cluster), **properties)


@pytest.mark.real
def test_one_client_limits_the_rate(stores):
    summary = run(stores, "workloadc", threadcount=1)
    rules = [finding.rule for finding in summary.findings]
    assert "few_clients" in rules
    assert "other_traffic" not in rules
    (read,) = summary.diagnosis.breakdowns
    assert min(read.of("timestamps"), read.of("store_rest"), read.of("rest")) > 0
    assert [bool(store.version and store.cores and store.config) for store in summary.diagnosis.stores] == [True] * 3
    setup = summary.diagnosis.setup
    assert (setup.copies, setup.replicas) == (2, 3)
    assert setup.syncs == (setup.write_settings.get("raftstore.sync-log") != "false")


@pytest.mark.real
def test_hot_keys(stores):
    first, *_ = run(stores, "workloada", 2, recordcount=2, threadcount=16, **{"txn.retries": 1000}).findings
    assert (first.rule, first.title) == ("conflicts", "Conflicts on hot keys")
    assert "2 keys get 100% of the requests" in first.evidence


@pytest.mark.real
def test_a_paused_store(stores):
    serving = {store for window in run(stores, "workloadc", 0.5).windows for store in window.stores}
    leader = min(serving)
    store, over = next(store for store in stores.stores if store.id == leader), threading.Event()

    def pause():
        while not over.wait(0.4):
            os.kill(store.process.pid, signal.SIGSTOP)
            over.wait(0.5)
            os.kill(store.process.pid, signal.SIGCONT)

    thread = threading.Thread(target=pause)
    thread.start()
    try:
        first, *_ = run(stores, "workloadc", threadcount=64, target=100).findings
    finally:
        over.set()
        thread.join()
    assert (first.rule, first.stores) == ("slow_store", (store.id,))
    assert store.address in first.evidence


def test_it_can_be_switched_off(stores):
    assert run(stores, "workloadc", 0.1, diagnosis=False).diagnosis is None


@pytest.mark.long
def test_workers_are_not_other_traffic_to_each_other(stores):
    diagnosis = run(stores, "workloadc", 4, threadcount=16, target=200, workers=2).diagnosis
    assert diagnosis.breakdowns[0].count > 600
    assert sum(store.rate("requests") for store in diagnosis.stores) > 150
    assert "other_traffic" not in [finding.rule for finding in diagnosis.findings]


@pytest.mark.long
@pytest.mark.parametrize("fault", [signal.SIGSTOP, signal.SIGKILL])
def test_each_operation_that_waits_for_a_lost_store_counts_once(fault):
    with MiniCluster() as cluster:
        cluster.wait_replicated()
        (leader,) = ycsbpy.load("workloadc", recordcount=50, **on(cluster)).windows[-1].stores
        pid = next(store.process.pid for store in cluster.stores if store.id == leader)
        threading.Timer(2, os.kill, (pid, fault)).start()
        try:
            summary = run(cluster, "workloadc", 7, threadcount=32, target=200)
        finally:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
    assert any(problem.text.endswith("; 32 operations affected") for problem in summary.problems)
    if fault == signal.SIGSTOP:
        assert (summary.findings[0].rule, summary.findings[0].stores) == ("slow_store", (leader,))
