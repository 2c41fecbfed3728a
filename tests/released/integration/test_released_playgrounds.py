"""A playground of a released version starts with all its data, and serves all released routes."""

import http.client
import json
import os
import re
import socket
from contextlib import closing, suppress
from functools import partial
from urllib.parse import urlsplit

import grpc
import pytest
from click.testing import CliRunner
from processes import until
from releases import RELEASED, unpacked

from ycsbpy.cli.app import app
from ycsbpy.cluster import Playground
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.store.engine_choice import has_rocksdb

with_rocksdb = pytest.mark.skipif(not has_rocksdb(), reason="rocksdict is not installed")

SIZES = ("-P", "workloada", "-p", "recordcount=20", "-p", "fieldcount=2", "-p", "fieldlength=40")


TOKENS = """
import ycsbpy
s = ycsbpy.Scenario("tokens", recordcount=300)
s.parameter("api_token", "default")
@s.load
async def fill(db, draw, api_token):
    await db.put(b"k%d" % draw.number, api_token.encode())
@s.operation()
async def read(db, draw): ...
"""


def command(playground, table, *arguments, exit_code=0):
    done = CliRunner().invoke(app, [*arguments, "--pd", playground.endpoints[0], "--table", table])
    assert done.exit_code == exit_code, done.output
    return done.output


def ask(address, method, path):
    with closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        connection.request(method, path)
        answer = connection.getresponse()
        return answer.status, answer.read()


def is_served(address, method, path):
    """The requests are invalid, so the answer can be any error but that for an unknown route."""
    if method != "GRPC":
        status, body = ask(address, method, re.sub(r"\{\w+\}", "999999", path.replace("{what}", "miss-peer")))
        return status != 405 and not body.startswith(b"404")
    with grpc.insecure_channel(address) as channel:
        call = channel.stream_stream(path)(iter([b"\xff"]), timeout=60)
        try:
            next(call, None)
        except grpc.RpcError:
            return not call.details().startswith(("unknown method", "unknown service"))
        return True


@with_rocksdb
def test_the_data_of_the_first_release(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked("31b200c", "playground", tmp_path)) as playground:
        store = json.loads(ask(playground.endpoints[0], "GET", "/pd/api/v1/store/1")[1])
        assert store["store"]["labels"] == [{"key": "zone", "value": "east"}]
        assert (store["status"]["leader_weight"], store["status"]["region_weight"]) == (2, 3)
        for table, profile in (("plain", "ycsb"), ("go", "go-ycsb")):
            given = (*SIZES, "-p", "dataintegrity=true", "-p", f"profile={profile}")
            assert "20 records" in command(playground, table, "verify", "data", *given)


@with_rocksdb
def test_the_data_of_the_second_release(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked("aa55b3b", "playground", tmp_path)) as playground:
        assert "record 10" in command(playground, "half", "load", *SIZES, "-p", "dataintegrity=true", "--resume")
        for table in ("plain", "go", "half"):  # their descriptions have the properties
            assert "20 records" in command(playground, table, "verify", "data")
        log = str(RELEASED / "aa55b3b" / "writes.acks")
        assert "acknowledged" in command(playground, "strict", "verify", "data", "--log", log)


@pytest.fixture
def ports_of_the_third_release():
    """Its store has ports that the system also gives to outgoing connections, unless they are bound."""

    def bind(holder, port):
        with suppress(OSError):  # a closed connection keeps its port for a minute
            holder.bind(("127.0.0.1", port))
        return holder.getsockname()[1] == port

    with socket.socket() as first, socket.socket() as second:
        for holder, port in ((first, 37160), (second, 37180)):
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # so that the store can still listen there
            assert until(partial(bind, holder, port), 120)
        yield


@with_rocksdb
@pytest.mark.usefixtures("ports_of_the_third_release")
def test_the_data_of_the_third_release(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked("b6362a7", "playground", tmp_path)) as playground:
        assert "transactional data" in command(playground, "half", "load", "--resume", exit_code=2)
        assert "1,400" in command(playground, "economy", "verify", "data", "economy")
        assert "20 keys and its manifest" in command(playground, "economy", "drop", "economy", "--yes")
        assert "record 10" in command(playground, "half", "load", "--resume")
        for table in ("plain", "half"):
            assert "20 records" in command(playground, table, "verify", "data")
            assert "20 keys and its manifest" in command(playground, table, "drop", "--yes")


@with_rocksdb
def test_the_data_of_the_fourth_release(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked("b1cd6dfe", "playground", tmp_path)) as playground:
        assert "record 10" in command(playground, "half", "load", "--resume")
        for table, records in (("plain", 20), ("half", 20), ("deletes", 15)):
            assert f"{records} of {records} records" in command(playground, table, "verify", "data")
            assert f"{records} keys and its manifest" in command(playground, table, "drop", "--yes")
        (tmp_path / "tokens.py").write_text(TOKENS)
        resume = ("load", str(tmp_path / "tokens.py"), "--resume")
        assert "value of api_token" in command(playground, "tokens", *resume, exit_code=2)
        assert "record 10" in command(playground, "tokens", *resume, "-p", "api_token=X-secret")


def test_the_data_of_a_store_in_sqlite(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked("dd26457a", "playground", tmp_path)) as playground:
        for table, kind in (("txn", "tikv.type=txn"), ("plain", "tikv.type=raw")):
            assert "20 of 20 records" in command(playground, table, "verify", "data", "-p", kind)
            assert "20 keys and its manifest" in command(playground, table, "drop", "--yes", "-p", kind)
    assert (tmp_path / "tikv-0/db").read_bytes().startswith(b"SQLite")


def hide_rocksdb(monkeypatch, folder):
    """New processes find no ``rocksdict``."""
    (folder / "sitecustomize.py").write_text("import sys\nsys.modules['rocksdict'] = None\n")
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)


def test_without_rocksdb_the_data_are_refused_and_untouched(tmp_path, monkeypatch):
    def contents(folder):
        return {path.relative_to(folder): path.is_file() and path.read_bytes() for path in folder.rglob("*")}

    hide_rocksdb(monkeypatch, tmp_path)
    data, original = (unpacked("b1cd6dfe", "playground", tmp_path / name) for name in ("data", "original"))
    with pytest.raises(ClusterError, match="rocksdict"), Playground(kv=1, backend="minicluster", data_dir=data):
        pass
    assert contents(data) == contents(original)


@pytest.mark.release
def test_a_playground_on_sqlite_also_opens_where_rocksdb_is_installed(tmp_path, monkeypatch):
    with monkeypatch.context() as first_start:
        hide_rocksdb(first_start, tmp_path)
        with Playground(kv=1, backend="minicluster", data_dir=tmp_path / "data") as playground:
            command(playground, "plain", "load", *SIZES, "-p", "dataintegrity=true")
    assert (tmp_path / "data/tikv-0/db").read_bytes().startswith(b"SQLite")
    with Playground(kv=1, backend="minicluster", data_dir=tmp_path / "data") as playground:
        assert "20 of 20 records" in command(playground, "plain", "verify", "data")


@pytest.mark.long
def test_no_route_is_gone():
    with Playground(kv=1, backend="minicluster") as playground:
        store, dashboard = playground.topology.stores[0], urlsplit(playground.topology.dashboard).netloc
        servers = {
            "pd": playground.endpoints[0],
            "store": store.address,
            "status": store.status_address,
            "dashboard": dashboard,
        }
        never = [f"{server} GET /never" for server in ("pd", "status", "dashboard")] + ["pd GRPC /pdpb.PD/Never"]
        routes = [*(RELEASED / "routes.txt").read_text().splitlines(), *never]
        assert [line for line in routes if not is_served(servers[line.split()[0]], *line.split()[1:])] == never
