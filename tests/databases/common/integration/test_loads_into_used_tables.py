"""On no database does a load write into an application's table, or leave records of another shape among its own."""

import pytest
from click.testing import CliRunner
from comparekit import run_of
from places import ALL, SQL, TIKV, in_mongodb, keys_of, on, put, sql
from serverkit import arguments, invoke

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.comparison.work import find_work_difference
from ycsbpy.databases.redis import catalog as redis_catalog
from ycsbpy.errors import UsageError
from ycsbpy.report.document import read_document
from ycsbpy.report.storage.report_sources import NamedReport

HASHED_KEY = "user1234567890123456789"


def load(place, table, flags="", exit_code=0, **properties):
    return invoke(place, f"load {flags}", exit_code, table=table, **{"recordcount": 5, "fieldcount": 1, **properties})


def from_python(place, table, function=ycsbpy.load, **properties):
    return function(database=place.database, properties=place.properties, table=table, **properties)


@on(*ALL)
def test_a_drop_after_a_forced_load_keeps_the_record_of_an_application(place, table):
    put(place, table, HASHED_KEY)
    with pytest.raises(UsageError, match="--force"):
        from_python(place, table, recordcount=5, fieldcount=1)
    load(place, table, "--force")
    is_dropped_whole = place.database in (*SQL, "mongodb")
    assert "--all-keys" in invoke(place, "drop --yes", 2 if is_dropped_whole else 0, table=table).output
    assert HASHED_KEY in keys_of(place, table)
    assert len(keys_of(place, table)) == (6 if is_dropped_whole else 1)


@on(*ALL)
def test_rows_without_metadata_are_judged_by_what_they_are(place, table):
    load(place, table, "--ignore-manifest", recordcount=20, profile="go-ycsb")
    assert "dropdata=true" in load(place, table, exit_code=2, fieldlength=7, profile="go-ycsb").stderr
    assert "dropdata=true" in load(place, table, exit_code=2, fieldlength=7, recordcount=20, keyprefix="other").stderr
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
    load(place, table, exit_code=2, dropdata=True)
    load(place, table, "--force", dropdata=True)
    assert len(keys_of(place, table)) == 5


@on(*SQL)
def test_the_server_may_fill_other_columns_of_a_benchmarks_rows(place, table):
    columns = "YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, created_at TIMESTAMP DEFAULT CURRENT_TIMESTAMP"
    sql(place, f"CREATE TABLE {table} ({columns})")
    for first in (0, 5):
        load(place, table, "--ignore-manifest", insertorder="ordered", recordcount=10, insertstart=first, insertcount=5)
    invoke(place, "run -P workloada", table=table, insertorder="ordered", recordcount=10, fieldcount=1)


@on("pg", "etcd")
@pytest.mark.parametrize("insertorder", ["ordered", "hashed"])
def test_rows_with_another_keyprefix_are_a_benchmarks(place, table, insertorder):
    if place.database in SQL:  # as another tool creates it
        sql(place, f"CREATE TABLE {table} (YCSB_KEY TEXT PRIMARY KEY, FIELD0 TEXT)")
    load(place, table, "--ignore-manifest", insertorder=insertorder, keyprefix="tenant")
    load(place, table, "--ignore-manifest", insertorder=insertorder)
    assert len(keys_of(place, table)) == 10


@on(*SQL)
def test_a_load_leaves_no_columns_of_an_earlier_one(place, table):
    load(place, table, fieldcount=3)
    if place.database != "sqlite":  # which replaces whole rows
        assert "dropdata=true" in load(place, table, exit_code=2).stderr
        load(place, table, "--ignore-manifest", 2)
    load(place, table, dropdata=place.database != "sqlite")
    assert sql(place, f"SELECT * FROM {table}").count("\n") == 4
    assert len(sql(place, f"SELECT * FROM {table}")) < 5 * 200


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
    assert from_python(place, table, ycsbpy.drop, files=shop()).deleted == 0
    for dropdata in (False, True):
        from_python(place, table, files=shop(), recordcount=5, force=True, dropdata=dropdata)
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
    load(place, table, "--workers 2 --threads 2", 2, dropdata=True)
    load(place, table, "--workers 2 --threads 2 --force", dropdata=True, fieldlength=10)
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
