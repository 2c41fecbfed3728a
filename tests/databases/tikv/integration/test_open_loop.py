"""With ``--threads auto``, an operation that is due does not wait for a client."""

import asyncio

import pytest
from scripted_cluster import ScriptedCluster

import ycsbpy
from ycsbpy.jobs import auto_clients
from ycsbpy.minicluster import NullCluster
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.workload.key_order import PerKeySequencer

pytestmark = pytest.mark.sanitized

QUIET = {"ignoremanifest": True, "diagnosis": False, "events": False, "threads": "auto"}


class Inserts(ycsbpy.Workload):
    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, f"k{number}", values={"field0": "v"})


puts = ycsbpy.Scenario("puts")


@puts.load
async def put(db, draw, threadcount):
    assert db.client < threadcount
    await db.put(b"k%d" % draw.number, b"v")


every_kind_of_client = pytest.mark.parametrize(
    "workload", ["workloada", Inserts, puts], ids=["core", "class", "script"]
)


def load_without_leader(workload, records, *, until_waiting, hold_s=0.2):
    """Load into a Region that rejects all writes until ``hold_s`` after so many different ones have arrived."""

    async def load():
        async with ScriptedCluster() as cluster:
            keys = set()

            def on_request():
                if cluster.requests[-1][0] == "RawPut" and len(keys) < until_waiting:
                    keys.add(cluster.seen[-1].key)
                    if len(keys) == until_waiting:
                        asyncio.get_running_loop().call_later(hold_s, cluster.faults.clear)

            cluster.on_request = on_request
            cluster.inject("RawPut", region_error="not_leader", times=10**9)
            summary = await ycsbpy.load_async(workload, pd=cluster.pd, recordcount=records, target=20_000, **QUIET)
            assert (summary.accounting.ok, len(cluster.data)) == (records, records), summary.problems
            return summary, cluster

    return asyncio.run(load())


def has_lacked_clients(summary):
    return "few_clients" in [problem.kind for problem in summary.problems]


@every_kind_of_client
def test_all_due_operations_are_sent_and_their_retries_flood_nobody(workload):
    summary, cluster = load_without_leader(workload, 1000, until_waiting=1000, hold_s=1)
    assert not has_lacked_clients(summary)
    assert cluster.count("RawPut") < 6000  # their own backoffs alone allow about ten attempts each
    assert len(cluster.asked) < 200
    assert 1000 <= summary.peak_clients <= 1001  # one more may have waited for the next operation


@pytest.mark.parametrize("driver", ["native", "python"])
def test_the_result_gives_the_peak_of_clients_and_not_their_limit(driver, monkeypatch):
    monkeypatch.setitem(QUIET, "tikv.driver", driver)
    summary, _ = load_without_leader("workloada", 100, until_waiting=100)
    assert 100 <= summary.peak_clients <= 101 < summary.clients
    assert f"({summary.peak_clients} at the peak)" in dict(phase_details(summary))["Operations"]


@every_kind_of_client
def test_the_result_warns_if_the_limit_of_clients_was_reached(workload, monkeypatch):
    monkeypatch.setattr(auto_clients, "MAX_CLIENTS", 40)
    summary, _ = load_without_leader(workload, 100, until_waiting=40)
    assert (summary.clients, has_lacked_clients(summary)) == (40, True)


@pytest.mark.parametrize(
    "settings", [{}, {"tikv.type": "txn"}, {"batch.size": 5}, {"native.threads": 3}, {"catchup": "paced"}], ids=str
)
def test_idle_clients_add_no_threads_or_connections(settings):
    with NullCluster(stores=2, delay_us=20_000, transactions="tikv.type" in settings) as cluster:
        summary = ycsbpy.run("workloadc", pd=cluster.endpoint, operationcount=1000, target=5000, **QUIET, **settings)
    threads = settings.get("native.threads", 1)
    assert (summary.records, summary.client_load.threads, summary.connections_per_store) == (1000, threads, threads)


def test_a_client_that_becomes_spare_lets_the_next_operation_on_its_key_begin():
    class OneKey(Inserts):
        key_order = PerKeySequencer()

        def draw(self, phase, number):
            return super().draw(phase, 0)

    with NullCluster(delay_us=2000) as cluster:
        summary = ycsbpy.run(OneKey, pd=cluster.endpoint, recordcount=1, operationcount=100, target=1000, **QUIET)
    assert (summary.accounting.ok, summary.engine) == (100, "native")


@pytest.mark.parametrize("engine", ["native", "python"])
def test_a_timed_run_accounts_for_each_due_operation(engine):
    with NullCluster(delay_us=100_000) as cluster:
        summary = ycsbpy.run("workloadc", pd=cluster.endpoint, duration=0.5, target=400, engine=engine, **QUIET)
    assert (summary.accounting.ok + summary.accounting.dropped, has_lacked_clients(summary)) == (200, False)
