"""A refused command leaves each database as it was, and a dry run makes the refusals that need no server."""

import json
from dataclasses import asdict
from types import SimpleNamespace

import pytest
from processes import until
from serverkit import invoke, started
from servers import Etcd, MariaDB, PostgreSQL, eventually
from shared_servers import FIVE_DATABASES, TIKV, on

from ycsbpy.config import make_config
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.registry import driver_class, driver_properties
from ycsbpy.errors import UsageError
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.tables import heartbeat

on_all = on(TIKV, *FIVE_DATABASES)
SHAPE = {"recordcount": 5, "insertorder": "ordered", "fieldcount": 1, "operationcount": 5}
LOAD = "load -p dropdata=true"
INSERTS = "-p readproportion=0 -p updateproportion=0 -p insertproportion=1"
SCENARIO = """
import ycsbpy
scenario = ycsbpy.Scenario("s", recordcount=5)

@scenario.load
async def fill(db, draw):
    await db.put(b"k%d" % draw.number, b"v")
"""
OWN_WORKLOAD = """
import ycsbpy

class Plain(ycsbpy.Workload):
    @classmethod
    def from_config(cls, config, seed):
        workload = cls()
        workload.table = config.text("table")
        return workload

    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"k", values={"field0": b"v"})

class Picky(Plain):
    def own_calls(self, driver, phase):
        raise ycsbpy.errors.NotSupportedError("this driver does not suit")
"""

ALL = {"tikv", *(kind.database for kind in FIVE_DATABASES)}
OTHERS = ALL - {"tikv"}
MYSQL = {"mysql", "mariadb"}
SQL = {*MYSQL, "pg", "postgresql"}
WITHOUT_SERVER = [
    (OTHERS - MYSQL, f"{LOAD} --pre-split 4", "--pre-split 4 needs TiKV or TiDB"),
    (MYSQL, f"{LOAD} --pre-split 4 -P scenario.py", "presplit: needs a scenario that loads its tables"),
    ({"tikv", *MYSQL}, f"{LOAD} --pre-split 4 -p workload=own:Plain", "which keys it loads"),
    ({"redis", "mongodb"}, f"{LOAD} -P scenario.py", "no key-value API"),
    (ALL, f"{LOAD} -p workload=own:Plain -p batch.size=2", "generates no batches"),
    ({"tikv"}, f"{LOAD} -p dataintegrity=strict -p core_workload_insertion_retry_limit=1", "retries of inserts"),
    (OTHERS, f"{LOAD} -p dataintegrity=strict -p core_workload_insertion_retry_limit=1", "work only on TiKV"),
    (OTHERS, f"{LOAD} --shard 0/2 --seed 1", "would drop the other parts"),
    (ALL, f"{LOAD} --json missing/r.json", "cannot be written"),
    (ALL, f"{LOAD} --hlog missing/r.hlog", "cannot be written"),
    (ALL, f"{LOAD} --workers 2 -p measurementtype=raw -p measurement.raw.output_file=r", "are not recorded"),
    (ALL, f"{LOAD} --resume --ignore-manifest", "--resume: needs a database"),
    (ALL, f"{LOAD} --threads 5000 -p recordcount=5000 -p fieldlength=60000000", "memory"),
    (SQL, f"{LOAD} -p zeropadding=400", "keys have up to"),
    ({"etcd", "mongodb"}, f"{LOAD} -p fieldlength=20000000", "records have up to"),
    ({"redis"}, "run -p scanproportion=1", "in key order"),
    (MYSQL, f"{LOAD} -p mysql.db=test?tls=true", "Go's library"),
    (ALL, f"run {INSERTS} --shard 0/2 --seed 1", "need --start-at"),
]
BY_SERVER = [
    (ALL, f"{LOAD} -p workload=own:Picky", "does not suit"),
    (OTHERS, f"{LOAD} --workers 2 -p workload=own:Picky", "does not suit"),
    (ALL, "run -p fieldcount=2", "was loaded with 1"),
    (ALL, "run -p recordcount=50", "has 5 records"),
    (ALL, "capacity --slo p99<5ms -p fieldcount=2", "was loaded with 1"),
    (ALL, "load --resume -p fieldcount=2", "was loaded with 1"),
    (SQL, "load -p fieldcount=2", "has no column field1"),
    (MYSQL, f"{LOAD} --pre-split 4", "the server is MariaDB"),
    (OTHERS, "sweep --vary threadcount=1,2 --pre-split 4", "needs TiKV or TiDB"),
]


@pytest.fixture
def loaded(server, table, tmp_path, monkeypatch):
    """The server, with properties that name a loaded table."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "scenario.py").write_text(SCENARIO)
    (tmp_path / "own.py").write_text(OWN_WORKLOAD)
    (tmp_path / "shape").write_text("".join(f"{name}={value}\n" for name, value in SHAPE.items()))
    place = SimpleNamespace(database=server.database, properties={**server.properties, "table": table})
    invoke(place, "load -P shape")
    return place


def contents(place):
    async def read(driver, table):
        return table.metadata, [await driver.read(table.name, b"user%d" % number, None) for number in range(6)]

    config = make_config({**place.properties, "fieldcount": 1}, extra=driver_properties(place.database))
    return query_table(place.database, config, None, read, None)


def counted(monkeypatch, classes, methods):
    """A list of the calls of these methods from now on."""
    calls = []

    def count(kind, name, method):
        monkeypatch.setattr(kind, name, lambda *arguments: calls.append(name) or method(*arguments))

    for kind in classes:
        for name in methods:
            count(kind, name, getattr(kind, name))
    return calls


def writes_to_catalogs(monkeypatch):
    return counted(monkeypatch, Catalog.__subclasses__(), ("write_note", "delete_note", "create", "drop"))


def opens(place, monkeypatch):
    return counted(monkeypatch, [driver_class("native" if place.database == "tikv" else place.database)], ["open"])


def refusal(place, command):
    name, _, flags = command.partition(" ")
    return " ".join(invoke(place, f"{name} -P shape {flags}", 2).stderr.split())


@on_all
@pytest.mark.release
def test_refusals_that_need_no_server(loaded, monkeypatch):
    before = contents(loaded)
    with monkeypatch.context() as patch:
        opened = opens(loaded, patch)
        for databases, command, words in WITHOUT_SERVER:
            if loaded.database in databases:
                assert words in refusal(loaded, command), command
                assert words in refusal(loaded, f"{command} --dry-run"), command
    assert opened == []
    assert contents(loaded) == before


@on_all
@pytest.mark.in_ci_with(server=[TIKV, MariaDB, Etcd])
def test_refusals_that_read_the_server(loaded, monkeypatch):
    before, written = contents(loaded), writes_to_catalogs(monkeypatch)
    for databases, command, words in BY_SERVER:
        if loaded.database in databases:
            assert words in refusal(loaded, command), command
            assert written == [], command
    assert contents(loaded) == before


@on_all
@pytest.mark.in_ci_with(server=[TIKV, MariaDB])
def test_a_table_in_use_gets_no_note(loaded, monkeypatch):
    with started(loaded, "run -P shape -p operationcount=0 --target 5 --duration 200s"):
        assert until(lambda: any('"is_admitted": true' in text for text in contents(loaded)[0].values()))
        written = writes_to_catalogs(monkeypatch)
        monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 60)
        assert "is in use" in refusal(loaded, f"{LOAD} -p keyprefix=other")
    assert written == []


@on_all
@pytest.mark.in_ci_with(server=[Etcd])
def test_the_note_of_a_killed_command_is_deleted_only_by_a_job_that_writes(loaded, monkeypatch):
    killed = json.dumps(
        {**heartbeat.HEARTBEAT_FORMAT.version_field, **asdict(heartbeat.WriterProcessInfo("drop", is_admitted=True))}
    )
    config = make_config(loaded.properties, extra=driver_properties(loaded.database))
    query_table(loaded.database, config, None, lambda _, table: table.write_metadata("user-killed", killed), None)
    monkeypatch.setattr(heartbeat, "HEARTBEAT_TIMEOUT_S", 0.1)

    async def refuse(*_):
        raise UsageError("the last refusal")

    with monkeypatch.context() as patch:
        patch.setattr("ycsbpy.jobs.execute._run_with", lambda *arguments, **_: refuse())
        assert "the last refusal" in refusal(loaded, "run")
    assert contents(loaded)[0]["user-killed"] == killed
    monkeypatch.setattr(heartbeat, "HEARTBEAT_TIMEOUT_S", 2)
    invoke(loaded, "run -P shape")
    assert "user-killed" not in contents(loaded)[0]


@pytest.mark.parametrize("flags", ["", "-p dropdata=true", "-p dropdata=true -p engine=python"])
@on(MariaDB, PostgreSQL)
@pytest.mark.release
def test_a_load_with_too_many_clients_changes_nothing(server, loaded, monkeypatch, flags):
    """The other databases take thousands of clients."""
    before, written = contents(loaded), writes_to_catalogs(monkeypatch)
    said = invoke(loaded, f"load -P shape -p recordcount=200 --threads 200 {flags}", 4).stderr
    assert "200 clients need a connection each" in " ".join(said.split())
    assert written == []
    assert eventually(lambda: server.sql("SELECT 1") == "1")
    assert contents(loaded) == before


@on(*FIVE_DATABASES)
def test_a_run_without_recordcount_names_the_missing_table(server, table):
    assert "no such table" in invoke(server, "run", 1, table=table, operationcount=5).stderr


@on(TIKV, *(kind for kind in FIVE_DATABASES if kind is not Etcd))
def test_only_tikv_has_its_limit_of_rows(server):
    """etcd refuses such records."""
    large = invoke(server, "load --dry-run", recordcount=1, fieldlength=1_000_000).output
    assert ("9.5 MiB; TiKV rejects those above 8 MiB" in large) == (server.database == "tikv")
    assert "TiKV rejects" not in invoke(server, "load --dry-run", recordcount=1, fieldlength=800_000).output


@pytest.mark.parametrize("fieldcount", [500, 2000])
@on(MariaDB)
def test_a_dry_run_warns_of_a_table_that_is_too_wide_for_innodb(server, table, fieldcount):
    """It cannot refuse, because other engines take such tables."""
    properties = {"table": table, "recordcount": 1, "fieldcount": fieldcount}
    refused = " ".join(invoke(server, "load", 2, **properties).stderr.split())
    warned = " ".join(invoke(server, "load --dry-run", **properties).stderr.split())
    assert warned.endswith(f"{fieldcount:,} fields of 100 bytes: {refused.partition('are too many: ')[2]}")
    assert "usual settings" not in refused + invoke(server, "load --dry-run", recordcount=1).stderr


@on(MariaDB, PostgreSQL)
def test_an_applications_table_gets_no_note(server, table, monkeypatch):
    server.sql(f"CREATE TABLE {table} (id INT); INSERT INTO {table} VALUES (7)")
    written = writes_to_catalogs(monkeypatch)
    assert "not a benchmark table" in invoke(server, LOAD, 2, table=table, recordcount=5).stderr
    assert set(written) <= {"drop"}
    assert server.sql(f"SELECT id FROM {table}").split()[-1] == "7"


@on_all
def test_a_dry_run_names_the_server(loaded, server):
    shown = invoke(loaded, "load -P shape --dry-run").stdout
    is_tikv = server.database == "tikv"
    assert (server.properties["tikv.pd"] if is_tikv else server.address) in shown
    assert ("Regions" in shown) == is_tikv
    if not is_tikv:
        warning = invoke(loaded, "run -P shape --dry-run --pd 127.0.0.1:1").stderr
        assert "--pd: has no effect" in warning
        assert server.address in warning


@pytest.mark.parametrize(
    "command", ["run -P shape", "run -p fieldcount=1 -p operationcount=5", "load --resume -P shape"]
)
@on_all
@pytest.mark.each_value_once
@pytest.mark.release
def test_the_driver_is_opened_once(loaded, monkeypatch, command):
    opened = opens(loaded, monkeypatch)
    invoke(loaded, command)
    assert opened == ["open"]
