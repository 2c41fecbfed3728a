"""On no database does a load write into an application's table, or leave records of another shape among its own."""

import asyncio
import base64
import json
import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from comparekit import run_of
from serverkit import arguments, invoke
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.config import TikvSettings
from ycsbpy.databases.redis import catalog as redis_catalog
from ycsbpy.databases.tikv.tables.deletion import open_key_deleter
from ycsbpy.errors import UsageError
from ycsbpy.report.document import read_document
from ycsbpy.report.storage.report_sources import NamedReport

HASHED_KEY = "user1234567890123456789"
SERVERS = {"mysql": MariaDB, "pg": PostgreSQL, "redis": Redis, "redis-string": Redis, "etcd": Etcd, "mongodb": MongoDB}
SQL = ["sqlite", "mysql", "pg"]
TIKV = [pytest.param(kind, marks=pytest.mark.real) for kind in ("raw", "txn")]
ALL = [*TIKV, "sqlite", *SERVERS]


def on(*places):
    return pytest.mark.parametrize("place", places, indirect=True)


@pytest.fixture(scope="module")
def place(request, tikv_clusters, tmp_path_factory):
    """A database, with its own client as ``server``."""
    kind = request.param
    if kind in ("raw", "txn"):
        with tikv_clusters.shared(kind) as cluster:
            yield SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address, "tikv.type": kind})
    elif kind == "sqlite":
        yield SimpleNamespace(database=kind, properties={"sqlite.db": tmp_path_factory.mktemp(kind) / "a.db"})
    else:
        with SERVERS[kind]() as server:
            layout = {"redis.datatype": "string"} if kind == "redis-string" else {}
            yield SimpleNamespace(database=server.database, properties=server.properties | layout, server=server)


def sql(place, statement):
    if place.database != "sqlite":
        return place.server.sql(statement)
    with closing(sqlite3.connect(place.properties["sqlite.db"])) as connection, connection:
        return "\n".join(str(row[0]) for row in connection.execute(statement))


def in_tikv(place, work):
    async def connected():
        async with open_key_deleter(TikvSettings.from_config(ycsbpy.make_config(place.properties))) as keys:
            return await work(keys)

    return asyncio.run(connected())


def in_mongodb(place, table, work):
    import pymongo

    with pymongo.MongoClient(place.server.address) as client:
        return work(client.ycsb[table])


def put(place, table, key):
    """Write a record with the field ``name``, as an application would."""
    text = json.dumps({"name": base64.b64encode(b"precious").decode()})

    async def put_in_tikv(keys):
        if place.properties["tikv.type"] == "raw":
            return await keys._calls.put_many({f"{table}:{key}".encode(): text.encode()}, keys._new_request_deadline())
        transaction = await keys._client.begin(keys._new_request_deadline())
        transaction.put(f"{table}:{key}".encode(), text.encode())
        return await transaction.commit()

    if place.database == "tikv":
        in_tikv(place, put_in_tikv)
    elif place.database == "etcd":
        place.server.cli("put", f"{table}:{key}", text)
    elif place.database == "mongodb":
        in_mongodb(place, table, lambda collection: collection.insert_one({"_id": key, "name": "precious"}))
    elif "redis.datatype" in place.properties:
        place.server.cli("set", f"{table}/{key}", text)
    elif place.database == "redis":
        place.server.cli("hset", f"{table}/{key}", "name", "precious")
    else:
        sql(place, f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, name TEXT)")
        sql(place, f"INSERT INTO {table} (YCSB_KEY, name) VALUES ('{key}', 'precious')")


def keys_of(place, table):
    async def scan(keys):
        pages = keys.scan_key_pages(f"{table}:".encode(), f"{table};".encode())
        return [key.decode() async for _, _, page in pages for key in page]

    if place.database in SQL:
        return set(sql(place, f"SELECT YCSB_KEY FROM {table}").split())
    if place.database == "mongodb":
        return set(in_mongodb(place, table, lambda collection: collection.distinct("_id")))
    if place.database == "tikv":
        stored = in_tikv(place, scan)
    elif place.database == "etcd":
        stored = place.server.cli("get", "--prefix", "--keys-only", f"{table}:").split()
    else:
        stored = place.server.cli("keys", f"{table}/*").split()
    return {key[len(table) + 1 :] for key in stored}


def load(place, table, flags="", exit_code=0, **properties):
    return invoke(place, f"load {flags}", exit_code, table=table, **{"recordcount": 5, "fieldcount": 1, **properties})


def from_python(place, table, function=ycsbpy.load, **properties):
    return function(database=place.database, properties=place.properties, table=table, **properties)


@on(*ALL)
def test_a_table_of_an_application_needs_force_and_keeps_its_record(place, table):
    put(place, table, HASHED_KEY)
    assert "--force" in load(place, table, exit_code=2).stderr
    load(place, table, "--ignore-manifest", 2)
    with pytest.raises(UsageError, match="--force"):
        from_python(place, table, recordcount=5, fieldcount=1)
    assert keys_of(place, table) == {HASHED_KEY}

    load(place, table, "--force")
    load(place, table)  # it has our metadata now
    is_dropped_whole = place.database in (*SQL, "mongodb")
    assert "--all-keys" in invoke(place, "drop --yes", 2 if is_dropped_whole else 0, table=table).output
    assert HASHED_KEY in keys_of(place, table)
    assert len(keys_of(place, table)) == (6 if is_dropped_whole else 1)


@on(*ALL)
def test_rows_without_metadata_are_judged_by_what_they_are(place, table):
    load(place, table, "--ignore-manifest", recordcount=20, profile="go-ycsb")
    assert "dropdata=true" in load(place, table, exit_code=2, fieldlength=7, profile="go-ycsb").stderr
    assert "dropdata=true" in load(place, table, exit_code=2, fieldlength=7, recordcount=20).stderr  # other keys
    load(place, table, profile="go-ycsb")
    assert "-p recordcount=20" in load(place, table, profile="go-ycsb").stderr
    invoke(place, "drop --yes", table=table)
    assert place.database in SQL or not keys_of(place, table)


@on(*SQL)
def test_a_row_with_a_key_of_the_user_is_not_a_benchmarks(place, table):
    sql(place, f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, age INT)")
    load(place, table, "--ignore-manifest", recordcount=100)
    load(place, table, "--ignore-manifest", recordcount=100)  # an unused column is no row of the user's
    sql(place, f"ALTER TABLE {table} DROP COLUMN age")
    sql(place, f"INSERT INTO {table} VALUES ('zoe', 'precious')")
    assert "zoe" in load(place, table, exit_code=2).stderr
    assert "zoe" in invoke(place, "drop --yes", 2, table=table).stderr
    load(place, table, dropdata=True)
    assert len(keys_of(place, table)) == 5


@on("mongodb")
def test_a_document_with_an_object_id_is_not_a_benchmarks(place, table):
    load(place, table, "--ignore-manifest", recordcount=100)
    in_mongodb(place, table, lambda collection: collection.insert_one({"name": "precious"}))
    load(place, table, exit_code=2)


@on("redis", "redis-string")
def test_a_server_that_is_too_large_to_examine_is_loaded_and_keeps_its_record(place, table, monkeypatch):
    monkeypatch.setattr(redis_catalog, "_KEYS_PER_SCAN", 1)
    monkeypatch.setattr(redis_catalog, "_SCANS_PER_SAMPLE", 1)
    place.server.cli("mset", *(f"other{table}{number}" for number in range(200)))
    load(place, table)
    monkeypatch.undo()
    put(place, table, HASHED_KEY)  # as if the sample had missed it
    invoke(place, "drop --yes", table=table)
    assert keys_of(place, table) == {HASHED_KEY}


def shop(*, has_load=True):
    scenario = ycsbpy.Scenario("shop")
    scenario.parameter("size", 10, "Bytes of a value.")

    async def fill(db, draw, size):
        await db.put(b"item/%d" % draw.number, bytes(size))

    async def write(db, draw):
        await db.put(b"item/1", b"x")

    if has_load:
        scenario.load()(fill)
    scenario.operation()(write)
    return scenario


@on(*TIKV, "etcd")
def test_the_shape_of_a_scenarios_keys_proves_nothing_in_a_table_that_had_keys(place, table):
    put(place, table, "item/70001")
    with pytest.raises(UsageError, match="--force"):
        from_python(place, table, files=shop(), recordcount=5)
    assert from_python(place, table, ycsbpy.drop, files=shop()).deleted == 0
    for way in ("force", "dropdata"):
        from_python(place, table, files=shop(), recordcount=5, **{way: True})
        assert "--all-keys" in str(from_python(place, table, ycsbpy.drop, files=shop()))
        assert "item/70001" in keys_of(place, table)
    assert from_python(place, table, ycsbpy.drop, all_keys=True).deleted == 6


@on(*TIKV, "etcd")
def test_a_scenario_without_a_load_drops_what_it_wrote_into_an_empty_table(place, table):
    from_python(place, table, ycsbpy.run, files=shop(has_load=False), operationcount=3)
    assert from_python(place, table, ycsbpy.drop, files=shop(has_load=False)).deleted == 1


@on(*TIKV, "etcd", "pg")
def test_a_scenario_leaves_no_values_of_another_shape(place, table):
    from_python(place, table, files=shop(), recordcount=9)
    from_python(place, table, files=shop(), recordcount=5)
    with pytest.raises(UsageError, match=r"size=10.*dropdata=true"):
        from_python(place, table, files=shop(), recordcount=5, size=20)
    from_python(place, table, files=shop(), recordcount=9, size=20)
    from_python(place, table, files=shop(), recordcount=5, size=30, dropdata=True)


class Carts(ycsbpy.Workload):
    fields = ycsbpy.Fields("owner")

    def draw(self, phase, index):
        return ycsbpy.Operation(index, ycsbpy.OpKind.INSERT, b"cart-%c" % (97 + index), values={"owner": b"zoe"})


@on(TIKV[0], "sqlite", "redis", "mongodb")
def test_a_class_with_its_own_keys_and_fields_loads_twice(place, table):
    for _ in range(2):
        assert from_python(place, table, files=Carts, recordcount=5).accounting.ok == 5


@on("redis")
def test_a_replay_preloads_only_a_table_of_a_benchmark(place, table, tmp_path):
    (tmp_path / "t.jsonl").write_text('{"kind": "read", "key": "zoe"}\n')
    for _ in range(2):
        invoke(place, f"replay {tmp_path}/t.jsonl --preload", table=f"{table}a")
    put(place, table, "zoe")
    invoke(place, f"replay {tmp_path}/t.jsonl --preload", 2, table=table)
    assert place.server.cli("hget", f"{table}/zoe", "name") == "precious"


@on(*ALL)
def test_records_of_another_shape_must_be_replaced_or_dropped(place, table):
    load(place, table, recordcount=20, fieldlength=70)
    assert "dropdata=true" in load(place, table, exit_code=2, fieldlength=10).stderr
    load(place, table, exit_code=2, recordcount=30, fieldlength=70, keyprefix="other")
    load(place, table, exit_code=2, recordcount=30, fieldlength=10, insertstart=20)
    assert len(keys_of(place, table)) == 20
    load(place, table, recordcount=20, fieldlength=60)
    load(place, table, recordcount=25, fieldlength=50)
    invoke(place, "run", table=table, operationcount=3, insertproportion=1, readproportion=0, updateproportion=0)
    load(place, table, exit_code=2, recordcount=25, fieldlength=10)  # the inserted records would stay
    load(place, table, fieldlength=10, dropdata=True)
    assert len(keys_of(place, table)) == 5


@on("redis")
def test_the_layout_is_part_of_the_shape(place, table):
    load(place, table, recordcount=20)
    assert "dropdata=true" in load(place, table, exit_code=2, **{"redis.datatype": "string"}).stderr
    load(place, table, recordcount=20, **{"redis.datatype": "string"})
    load(place, table, exit_code=2)
    load(place, table, dropdata=True)


@on(*TIKV)
def test_workers_drop_a_table_once_and_spare_an_application(place, table):
    load(place, table, recordcount=20)
    put(place, table, "config")
    load(place, table, "--workers 2 --threads 2", dropdata=True, fieldlength=10)
    assert len(keys_of(place, table) - {"config"}) == 5
    assert "config" in keys_of(place, table)


@on(TIKV[0])
def test_an_ingest_can_replace_a_table(place, table):
    load(place, table, recordcount=20)
    load(place, table, "--ingest", dropdata=True)
    assert len(keys_of(place, table)) == 5


@pytest.mark.parametrize("link", ["go-ycsb", "ycsb"])
@on(TIKV[0])
def test_a_link_mixes_records_and_drops_nothing_on_tikv(place, table, link):
    load(place, table, recordcount=20, profile=link)
    words = arguments(place, "load", {"table": table, "recordcount": 5, "fieldlength": 7, "dropdata": True})
    assert CliRunner().invoke(app, words, prog_name=link).exit_code == 0
    assert len(keys_of(place, table)) == 20


@on(TIKV[0], "sqlite")
def test_a_comparison_knows_the_records_of_an_earlier_load(place, table, tmp_path):
    def work(flags=""):
        load(place, table)
        invoke(place, f"run -P workloade --json {tmp_path}/r.json {flags}", table=table, operationcount=20)
        document = read_document(f"{tmp_path}/r.json")
        return document.environment["table_size"], run_of(NamedReport("r", document)).work

    small, old = work()
    load(place, table, recordcount=50)
    large, new = work("--workers 2 --threads 2" if place.database == "tikv" else "")
    assert (small, large) == (5, 50)
    assert "5 and 50 records" in str(find_work_difference([old], [new]))
