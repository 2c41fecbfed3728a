"""The table of a scenario's keys on SQL servers and etcd: when it is created and dropped, and what is refused."""

import json

import pytest
from scenariokit import answer_of, perform
from serverkit import said
from servers import Etcd, MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy import read_document

on_sql = on(MariaDB, PostgreSQL)

ONLY_SQL = """
import ycsbpy

shop = ycsbpy.Scenario("shop", recordcount=3, properties={"operationcount": 3})

@shop.load
async def fill(db, draw):
    await db.sql("SELECT 1")

@shop.operation(transaction=True)
async def look(db, draw):
    await db.sql("SELECT 1")

@shop.check
async def is_there(db):
    assert await db.sql("SELECT 1")
"""


@pytest.fixture
def script(tmp_path):
    """Writes a scenario to a file, and returns the file's flag."""

    def write(text):
        (tmp_path / "shop.py").write_text(text)
        return f"-P {tmp_path / 'shop.py'}"

    return write


def exists(server, table):
    return server.sql(f"SELECT COUNT(*) FROM information_schema.tables WHERE table_name = '{table}'") == "1"


@on(MariaDB, pytest.param(PostgreSQL, marks=pytest.mark.release, id=PostgreSQL.name), Etcd)
def test_a_table_is_loaded_resumed_replaced_and_dropped(server, table):
    def economy(command, exit_code=0, **properties):
        return said(server, f"{command} -P economy", exit_code, table=table, **properties)

    assert "is empty; load it first" in economy("verify data", 3)
    assert "is empty; load it first" in economy("run", 1)
    assert server.database == "etcd" or not exists(server, table)
    economy("load", recordcount=20, insertcount=10)
    assert "the load is unfinished" in economy("verify data", 3)
    economy("load --resume", insertcount=20)
    assert "20 accounts have 20,000" in economy("verify data")
    assert "dropped the table" in economy("load", recordcount=5, dropdata=True)
    assert "5 accounts have 5,000" in economy("verify data")
    assert f"dropped the table {table}" in economy("drop --yes")
    assert "is empty; load it first" in economy("verify data", 3)
    assert server.database == "etcd" or not exists(server, table)


@on(PostgreSQL)
def test_a_scenario_with_only_sql_gets_no_table_and_leaves_one_of_its_name_alone(server, table, script):
    shop = script(ONLY_SQL)
    for command in ("load", "run", "verify data"):
        said(server, f"{command} {shop}", table=table)
    assert not exists(server, table)
    server.sql(f"CREATE TABLE {table} (k int, v int); INSERT INTO {table} VALUES (1, 2)")
    for command in ("run", "verify data", "load -p dropdata=true", "drop --yes --all-keys"):
        said(server, f"{command} {shop}", table=table)
    assert server.sql(f"SELECT v FROM {table}") == "2"


@on_sql
def test_calls_on_keys_neither_use_nor_drop_a_table_with_other_columns(server, table):
    server.sql(f"CREATE TABLE {table} (k int, v int); INSERT INTO {table} VALUES (1, 2)")
    assert "it has other columns; choose another" in said(server, "load -P economy", 2, table=table, dropdata=True)
    summary, _ = perform(server, lambda db: db.put(b"1", b"3"), table=table)
    assert "it has other columns" in str(summary.errors)
    assert "no data of its own" in said(server, "drop --yes --all-keys -P economy", table=table)
    assert server.sql(f"SELECT v FROM {table}") == "2"


@on_sql
def test_without_a_load_the_first_calls_create_the_table_and_a_plain_drop_knows_it(server, table):
    async def change(db):
        await db.put(b"key", b"value")
        return await db.get(b"absent")

    assert answer_of(server, change, transaction=True, table=table, threadcount=4, operationcount=8) is None
    assert answer_of(server, lambda db: db.scan(), table=table) == [(b"key", b"value")]
    said(server, "drop --yes", table=table)
    assert not exists(server, table)


@on(PostgreSQL)
def test_what_calls_on_keys_cannot_be_combined_with_is_refused(server, table, script):
    async def keys_then_sql(db):
        await db.put(b"key", b"value")
        await db.sql("SELECT 1")

    async def sql_then_keys(db):
        await db.sql("SELECT 1")
        await db.put(b"key", b"value")

    for function, transaction, text in (
        (keys_then_sql, True, "either the key-value API or db.sql"),
        (sql_then_keys, True, "either the key-value API or db.sql"),
        (keys_then_sql, "serializable", "is for db.sql; with the key-value API"),
    ):
        summary, _ = perform(server, function, transaction=transaction, table=table)
        assert summary.accounting.failed == 1
        assert text in str(summary.errors)
    with_tables = ONLY_SQL.replace("recordcount=3", f"tables=['{table}_own']").replace('sql("SELECT 1")', 'get(b"")')
    assert "with tables= cannot use the key-value API" in said(server, f"load {script(with_tables)}", 2, table=table)
    run = f"run {script(with_tables)} --ignore-manifest"
    assert "with tables= cannot use the key-value API" in said(server, run, 1, table=table)
    assert "no time to live; leave out ttl" in said(server, "load -P sessions", 2, table=table)
    assert not exists(server, table)


@on(PostgreSQL, Etcd)
@pytest.mark.release
def test_settings_for_tikv_are_honoured_or_named(server, table):
    def warnings(**properties):
        return said(server, "run -P economy --dry-run", table=table, **properties)

    assert "tikv" not in warnings().lower()
    assert f"tikv.timeout: has no effect: it is for TiKV, not for {server.database}" in warnings(**{"tikv.timeout": 5})
    is_etcd = server.database == "etcd"
    raw, pessimistic = warnings(**{"tikv.type": "raw"}), warnings(**{"tikv.pessimistic": True})
    assert ("neither atomic nor isolated" in raw, "tikv.type: has no effect" in raw) == (is_etcd, not is_etcd)
    assert ("has no locks" in pessimistic, "has no effect" in pessimistic) == (is_etcd, False)


@on(PostgreSQL, Etcd)
def test_a_result_lists_no_type_of_data_that_the_user_has_not_chosen(server, table, tmp_path):
    output = said(server, f"load -P economy --json {tmp_path / 'load.json'}", table=table, recordcount=2)
    listed = read_document(str(tmp_path / "load.json")).config
    assert ("tikv.type" in listed, "tikv.type" in output) == (False, False)
    assert "txn.retries" in listed


@on(PostgreSQL)
@pytest.mark.release
def test_a_sweep_runs_one_scenario_on_tikv_and_on_a_server(server, tikv_clusters, tmp_path):
    with tikv_clusters.shared("txn") as cluster:
        sweep = f"sweep -P filesystem --vary database=tikv,pg --pd {cluster.pd_address} --out {tmp_path}"
        told = said(server, sweep, recordcount=4, directories=2, operationcount=20, diagnosis=False)
    assert "has no effect" not in told
    assert " and PostgreSQL " in (tmp_path / "sweep.html").read_text()
    calls = json.loads((tmp_path / "database=pg.1.json").read_text())["phases"][-1]["calls"]
    assert any(next(iter(each["statements"])).startswith("BEGIN") for each in calls.values() if each["transactions"])
