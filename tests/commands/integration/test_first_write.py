"""What would make every operation fail is found before the first one, and named once."""

import pytest
from click.testing import CliRunner
from scripted_cluster import ScriptedCluster, run

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import TikvSettings
from ycsbpy.drivers.tikv import tikv_driver, tikv_python
from ycsbpy.drivers.tikv.storage_api import check_api_version
from ycsbpy.drivers.tikv.tikv_errors import store_failure
from ycsbpy.errors import ClusterError, PropertyError
from ycsbpy.jobs.connection import connected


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
            "Error(ApiVersionNotMatched { cmd: get, storage_api_version: V1ttl, req_api_version: V1 })",
            {"tikv.type": "txn"},
            "write tikv.type=raw",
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
        check_api_version(store_failure(answer), TikvSettings.from_config(ycsbpy.make_config(properties)))


@pytest.mark.parametrize("dead", [[1], [1, 2]])
def test_opening_waits_for_an_election_only_if_there_can_be_one(dead, monkeypatch):
    monkeypatch.setattr(tikv_driver, "RETRY_SECONDS", 0.0)
    monkeypatch.setattr(tikv_python, "_PROBE_SECONDS", 0.5)
    said = []

    async def test():
        async with ScriptedCluster(stores=3) as cluster:

            def say(line):
                said.append(line)
                cluster.move_leader(0, 3)

            for store in dead:
                await cluster.relays[store].stop()
            async with connected("tikv", ycsbpy.make_config({"tikv.pd": cluster.pd}), say, guarded=False):
                pass

    if len(dead) == 1:
        run(test())
        assert said == ["store 1 does not answer; waiting up to 60 s for the election of a new leader"]
    else:
        with pytest.raises(ClusterError, match="a TiKV store cannot be reached"):
            run(test())
        assert not said
