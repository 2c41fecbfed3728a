"""A benchmark goes on after its records have expired, because the table's metadata does not expire with them."""

import asyncio

import pytest
import tikv
from processes import until

import ycsbpy
from ycsbpy.databases.tikv.catalog import METADATA_TABLE, TikvCatalog
from ycsbpy.errors import DataIntegrityError, RunError
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.runner.stop import StopSignal

pytestmark = pytest.mark.real

TTL = {"tikv.ttl": 1}


@pytest.fixture(scope="module")
def cluster(tikv_clusters):
    with tikv_clusters.shared("raw", api="V1TTL") as running:
        yield running


@pytest.fixture
def table(cluster, request):
    name = request.node.name.replace("[", "-").rstrip("]")
    return {"tikv.pd": cluster.pd_address, "tikv.apiversion": "V1TTL", "table": name, "fieldcount": 2}


def ask(table, question):
    return query_table("tikv", ycsbpy.make_config(table), None, lambda _, opened: question(opened), None)


def metadata(table):
    return ask(table, lambda opened: opened.catalog.notes(opened.name))


def wait_for_expiry(table):
    assert until(lambda: ask(table, lambda opened: opened.is_empty()))


def kinds(summary):
    return {problem.kind for problem in summary.problems if problem.exit_code}


def live_past_the_expiry(table):
    ycsbpy.load("workloada", properties=table | TTL, recordcount=20)
    stored = metadata(table)
    wait_for_expiry(table)
    assert metadata(table) == stored
    for workload, more in [("workloada", TTL), ("workloadc", {}), ("workloadd", TTL), ("workloade", TTL)]:
        summary = ycsbpy.run(workload, properties=table | more, operationcount=40)
        assert summary.accounting.done == 40
        assert not kinds(summary)
    wait_for_expiry(table)
    strict = ycsbpy.run("workloadc", properties=table, operationcount=40, allowmisses=0)
    assert kinds(strict) == {"records_not_found"}
    with pytest.raises(RunError, match=r"loaded with tikv\.ttl=1"):
        ycsbpy.run("workloadc", properties=table | TTL, operationcount=5, readproportion=0, deleteproportion=1)
    with pytest.raises(DataIntegrityError, match="may have expired"):
        ycsbpy.verify_data(properties=table)
    assert ycsbpy.drop(properties=table | TTL).was_described
    assert metadata(table) == {}


@pytest.mark.parametrize("driver", ["native", "python"])
@pytest.mark.each_value_once
def test_runs_verification_and_drop(table, driver):
    live_past_the_expiry(table | {"tikv.driver": driver})


@pytest.mark.real(only=True)
@pytest.mark.parametrize("driver", ["native", "python"])
def test_api_v2(tikv_clusters, driver):
    with tikv_clusters.shared("raw", api="V2") as cluster:
        place = {"tikv.pd": cluster.pd_address, "tikv.apiversion": "V2", "table": f"expiry-{driver}"}
        live_past_the_expiry(place | {"tikv.driver": driver})


@pytest.mark.parametrize("driver", ["native", "python"])
@pytest.mark.parametrize("workload", ["workloadd", "sessions"])
def test_no_entry_of_the_metadata_has_a_ttl(cluster, table, driver, workload, monkeypatch):
    table = table | {"tikv.driver": driver, "tikv.ttl": 600}
    if workload == "sessions":
        del table["fieldcount"]
    monkeypatch.setattr(TikvCatalog, "delete_note", lambda *_: asyncio.sleep(0))  # so that the heartbeats stay
    ycsbpy.load(workload, properties=table, recordcount=20)
    ycsbpy.run(workload, properties=table, operationcount=100)
    with tikv.RawClient(cluster.endpoints) as client:
        start = f"{METADATA_TABLE}:{table['table']}".encode()
        ttls = [client.ttl(key) for key, _ in client.scan(start, start + b";", limit=99)]
    assert len(ttls) >= 4
    assert set(ttls) == {None}


@pytest.mark.long
def test_a_run_outlasts_a_manifest_that_an_earlier_release_gave_a_ttl(cluster, table):
    ycsbpy.load("workloada", properties=table | TTL, recordcount=20)
    stop, seconds = StopSignal(), []

    def expire_and_stop(progress):
        seconds.append(progress)
        client.delete(f"{METADATA_TABLE}:{table['table']}".encode())
        if len(seconds) == 3:
            stop.request()

    with tikv.RawClient(cluster.endpoints) as client:
        summary = ycsbpy.run(
            "workloada", properties=table | TTL, target=20, duration=600, stop=stop, on_progress=expire_and_stop
        )
    assert not kinds(summary)
    assert len(seconds) >= 3
