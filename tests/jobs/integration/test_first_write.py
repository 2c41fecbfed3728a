"""What would make every operation fail is found before the first one, and named once."""

import pytest
from click.testing import CliRunner
from scripted_cluster import ScriptedCluster, run

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv import driver as tikv_driver
from ycsbpy.databases.tikv import python_driver as tikv_python
from ycsbpy.databases.tikv.client.errors import classify_store_error
from ycsbpy.databases.tikv.client.storage_api import check_api_version
from ycsbpy.errors import ClusterError, PropertyError, UsageError
from ycsbpy.jobs.connection import connect_driver


def command(pd, line):
    return CliRunner().invoke(app, [*line.split(), "--pd", pd])


@pytest.mark.parametrize(
    ("answer", "properties", "advice"),
    [
        (
            "Api version in request does not match with TiKV storage, cmd: raw_get, storage: V2, request: V1",
            {},
            "write -p tikv.apiversion=V2",
        ),
        (
            'Error(InvalidKeyMode { cmd: get, storage_api_version: V2, key: "75" })',
            {"tikv.type": "txn"},
            "write -p tikv.apiversion=V2",
        ),
        (
            'Error(InvalidKeyRangeMode { cmd: scan, storage_api_version: V2, range: (Some("79"), Some("7A")) })',
            {"tikv.type": "txn"},
            "write -p tikv.apiversion=V2",
        ),
        (
            "Error(ApiVersionNotMatched { cmd: get, storage_api_version: V1ttl, req_api_version: V1 })",
            {"tikv.type": "txn"},
            "use another cluster",
        ),
        (
            "Api version in request does not match with TiKV storage, cmd: raw_get, storage: V1ttl, request: V2",
            {"tikv.apiversion": "V2"},
            "write -p tikv.apiversion=V1TTL",
        ),
    ],
)
def test_the_property_for_the_api_of_the_stores_is_named(answer, properties, advice):
    with pytest.raises(PropertyError, match=advice):
        check_api_version(classify_store_error(answer), TikvSettings.from_config(ycsbpy.make_config(properties)))


@pytest.mark.parametrize("dead", [[1], [1, 2]])
def test_opening_waits_for_an_election_only_if_there_can_be_one(dead, monkeypatch):
    monkeypatch.setattr(tikv_driver, "RETRY_SECONDS", 0.0)
    monkeypatch.setattr(tikv_python, "_PROBE_READ_TIMEOUT_S", 0.5)
    said = []

    async def test():
        async with ScriptedCluster(stores=3) as cluster:

            def say(line):
                said.append(line)
                cluster.move_leader(0, 3)

            for store in dead:
                await cluster.relays[store].stop()
            async with connect_driver("tikv", ycsbpy.make_config({"tikv.pd": cluster.pd}), say, check_access=False):
                pass

    if len(dead) == 1:
        run(test())
        assert said == ["store 1 does not respond; waiting up to 60 s for the election of a new leader"]
    else:
        with pytest.raises(ClusterError, match="a TiKV store cannot be reached"):
            run(test())
        assert not said


@pytest.mark.real
def test_times_to_live_are_refused_once_by_a_cluster_without_them(tikv_clusters):
    with tikv_clusters.shared("raw", ttl=False) as cluster:
        pd = cluster.pd_address
        result = command(pd, "load sessions --table expiring")
        assert result.exit_code == 2, result.output
        assert "storage.enable-ttl = true" in result.stderr
        with pytest.raises(UsageError, match=r"tikv\.ttl=60 writes with a time to live"):
            ycsbpy.load(properties={"tikv.pd": pd, "tikv.ttl": 60}, table="expiring", recordcount=5)
        assert "there is no table expiring" in command(pd, "drop --yes --all-keys --table expiring").stdout


@pytest.mark.real
def test_the_question_about_times_to_live_writes_nothing(tikv_clusters):
    with tikv_clusters.shared("raw", api="V1TTL") as cluster:
        properties = {"tikv.pd": cluster.pd_address, "tikv.ttl": 600, "table": "expiring"}
        assert ycsbpy.load(properties=properties, recordcount=5).accounting.ok == 5
        assert ycsbpy.drop(properties=properties, all_keys=True).deleted == 5


@pytest.mark.real(only=True)
@pytest.mark.parametrize("line", ["load -P workloada", "run -P workloadc", "drop --yes"])
@pytest.mark.parametrize(
    ("api", "wrong", "advice"),
    [
        ("V2", "tikv.type=raw", "tikv.apiversion=V2"),
        ("V2", "tikv.type=txn", "tikv.apiversion=V2"),
        ("V2", "tikv.type=txn --table tidblike", "tikv.apiversion=V2"),
        ("V1TTL", "tikv.type=txn", "tikv.type=raw"),
        ("V1TTL", "tikv.apiversion=V2", "tikv.apiversion=V1"),
        ("V1", "tikv.apiversion=V2", "tikv.apiversion=V1"),
    ],
)
def test_commands_name_the_property_that_a_real_cluster_needs(tikv_clusters, api, wrong, advice, line):
    must_be_unsplit = (api, wrong) == ("V1TTL", "tikv.type=txn")  # a split at a raw key would be reported first
    with tikv_clusters.own(api=api) if must_be_unsplit else tikv_clusters.shared("raw", api=api) as cluster:
        result = command(cluster.pd_address, f"{line} -p {wrong}")
    assert result.exit_code == 2, result.output
    assert advice in result.stderr


@pytest.mark.long
@pytest.mark.real(only=True)
def test_a_run_begins_although_a_dead_store_still_leads(tikv_clusters):
    with tikv_clusters.own(stores=3) as cluster:
        pd = cluster.pd_address
        assert command(pd, "load -P workloada -p recordcount=10").exit_code == 0
        leader = cluster.http().get("/region/key/usertable:")["leader"]["store_id"]
        cluster.kill_store([store.id for store in cluster.stores].index(leader))
        result = command(pd, "run -P workloada -p operationcount=10 --force")
    assert result.exit_code == 0, result.output
