"""We read a cluster's metrics, and name a cause that is planted there.

A busy machine can add true findings and change their order, so ``test_recorded_causes.py`` tests the exact list."""

import os
import signal
import threading
from contextlib import suppress

import pytest
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.diagnosis.phases import StoreWatcher
from ycsbpy.databases.tikv.diagnosis.store_ping import round_trip_s
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.diagnosis import IN_STORES
from ycsbpy.measure.progress import NullObserver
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


def finding(summary, rule):
    return {each.rule: each for each in summary.findings}[rule]


@pytest.mark.real
def test_the_time_is_divided_and_the_settings_are_read(stores, tikv_clusters):
    summary = ycsbpy.run("workloadc", operationcount=150, target=50, **on(stores))
    (read,) = summary.diagnosis.breakdowns
    in_stores = sum(map(read.of, IN_STORES))  # which stages take this time depends on the machine
    assert min(read.of("timestamps"), in_stores) > 0
    assert any(store.figures.get("round_trip_s") for store in summary.diagnosis.stores)
    assert read.of("network") > 0 or read.of("rest") == 0  # on a busy machine, waits for a core can leave no time
    if tikv_clusters.are_real:  # only TiKV's answers have time details
        times = summary.times["READ"]
        assert 0 < times["kv_get.store_ns"] < times["kv_get.detailed_ns"]
    assert [bool(store.version and store.cores and store.config) for store in summary.diagnosis.stores] == [True] * 3
    setup = summary.diagnosis.setup
    assert (setup.copies, setup.replicas) == (2, 3)
    assert setup.syncs == (setup.write_settings.get("raftstore.sync-log") != "false")


@pytest.mark.real
def test_the_round_trip_includes_a_delay_on_the_way_to_a_store(stores):
    with Proxy(int(stores.stores[0].address.rpartition(":")[2])) as proxy:
        proxy.delay_s = 0.03
        assert round_trip_s(f"127.0.0.1:{proxy.port}", None) >= 0.03


@pytest.mark.real
def test_hot_keys(stores):
    found = finding(run(stores, "workloada", 2, recordcount=2, threadcount=16, **{"txn.retries": 1000}), "conflicts")
    assert found.title == "Conflicts on hot keys"
    assert "2 keys get 100% of the requests" in found.evidence


@pytest.mark.real
@pytest.mark.release
def test_a_paused_store(stores, tikv_clusters):
    # A pause must end before an election, but stand out on a busy machine, where any real store can take 0.5 s.
    pause_s, run_s = (3, 7) if tikv_clusters.are_real else (0.5, 3)
    serving = {store for window in run(stores, "workloadc", 0.5).windows for store in window.stores}
    leader = min(serving)
    store, over = next(store for store in stores.stores if store.id == leader), threading.Event()

    def pause():
        while not over.wait(0.4):
            os.kill(store.process.pid, signal.SIGSTOP)
            over.wait(pause_s)
            os.kill(store.process.pid, signal.SIGCONT)

    thread = threading.Thread(target=pause)
    thread.start()
    try:
        found = finding(run(stores, "workloadc", run_s, threadcount=64, target=100), "slow_store")
    finally:
        over.set()
        thread.join()
    assert found.stores == (store.id,)
    assert store.address in found.evidence


@pytest.mark.parametrize(("engine", "processes"), [("native", 0), ("python", 1)])
def test_only_clients_in_python_get_a_process_for_the_scraper(stores, monkeypatch, engine, processes):
    started = []
    monkeypatch.setattr(StoreWatcher, "_scrape_in_subprocess", lambda _: started.append(engine))
    assert len(run(stores, "workloadc", 0.1, engine=engine).diagnosis.stores) == 3
    assert len(started) == processes


def test_it_can_be_switched_off(stores):
    assert run(stores, "workloadc", 0.1, diagnosis=False).diagnosis is None


@pytest.mark.release
def test_the_diagnosis_of_workers_covers_all_shards(stores):
    summary = ycsbpy.run("workloadc", operationcount=800, threadcount=16, target=200, workers=2, **on(stores))
    assert summary.diagnosis.breakdowns[0].count == 800
    assert all(store.seconds for store in summary.diagnosis.stores)
    assert "other_traffic" not in [each.rule for each in summary.findings]


class Once(NullObserver):
    """Does something when the first operations of a phase have ended."""

    def __init__(self, action):
        self._action = action

    def progress(self, progress):
        if progress.ended and self._action:
            self._action()
            self._action = None


@pytest.mark.release
@pytest.mark.parametrize("fault", [signal.SIGSTOP, signal.SIGKILL])
@pytest.mark.in_ci_with(fault=[signal.SIGSTOP])
def test_each_operation_that_waits_for_a_lost_store_counts_once(fault):
    with MiniCluster() as cluster:
        cluster.wait_replicated()
        (leader,) = ycsbpy.load("workloadc", recordcount=50, **on(cluster)).windows[-1].stores
        pid = next(store.process.pid for store in cluster.stores if store.id == leader)
        reads = {"recordcount": 50, "readproportion": 1, "updateproportion": 0, "operationcount": 1200}
        job = Job.from_config("run", "tikv", make_config({**on(cluster), **reads, "threadcount": 32, "target": 200}))
        try:
            (summary,) = run_job(job, observer=Once(lambda: os.kill(pid, fault))).phases
        finally:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
    assert any(problem.text.endswith("; 32 operations affected") for problem in summary.problems)
    if fault == signal.SIGSTOP:
        assert finding(summary, "slow_store").stores == (leader,)
