"""A run on a complete load may miss no record, unless something can have removed it or kept it from a replica."""

import json

import pytest
from scenariokit import load, run
from serverkit import invoke, lose, said
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, set_read_only
from shared_servers import FIVE_DATABASES, TIKV, on

import ycsbpy
from ycsbpy.fleet.merge_files import merge_files

SHAPE = {"recordcount": 1000, "insertorder": "ordered", "fieldcount": 1, "fieldlength": 1}
EACH_ONCE = {"requestdistribution": "sequential", "operationcount": 1000}


@pytest.fixture
def damaged(server, table):
    """A table that has lost 4 of its 1,000 records."""
    invoke(server, "load --threads 4", table=table, **SHAPE, **{"batch.size": 100})
    lose(server, table, range(500, 508, 2))
    return table


def read_all(server, table, flags="", exit_code=0, **properties):
    return said(server, f"run -P workloadc --threads 4 {flags}", exit_code, table=table, **EACH_ONCE | properties)


def failures(summary):
    return [(problem.kind, problem.exit_code) for problem in summary.problems if problem.exit_code]


@on(TIKV, *FIVE_DATABASES)
def test_a_few_lost_records_fail_the_run(server, damaged):
    assert "4 of 1,000 operations found no record" in read_all(server, damaged, exit_code=1)
    summary = run(server, "workloadc", table=damaged, engine="python", **EACH_ONCE)
    assert failures(summary) == [("records_not_found", 1)]
    read_all(server, damaged, allowmisses="1%")
    read_all(server, damaged, insertcount=500)


@on(Redis)
@pytest.mark.long
def test_workers_shards_and_a_search_agree(server, damaged, tmp_path):
    assert "4 of 1,000 operations found no record" in read_all(server, damaged, "--workers 2", 1)
    paths = [tmp_path / f"{shard}.json" for shard in range(2)]
    for shard, path in enumerate(paths):  # only the first one asks for even records
        read_all(server, damaged, f"--shard {shard}/2 --json {path}", 1 - shard, seed=1)
        report = json.loads(path.read_text())
        report["phases"][0]["started_wall_ns"] = 10**18  # as if they had run together
        path.write_text(json.dumps(report))
    assert merge_files(map(str, paths)).exit_code == 1
    assert "Records not found" in said(server, "capacity -P workloadc --slo p99<1s", 1, table=damaged)


@on(Redis)
def test_a_table_of_another_tool_may_lack_one_percent(server, table):
    invoke(server, "load --ignore-manifest", table=table, **SHAPE)
    lose(server, table, range(500, 504))
    read_all(server, table, **SHAPE)


@on(Redis)
def test_a_table_from_which_runs_delete_may_lack_one_percent(server, damaged):
    invoke(server, "run", table=damaged, operationcount=1, readproportion=0, updateproportion=0, deleteproportion=1)
    read_all(server, damaged)


@on(MariaDB)
@pytest.mark.parametrize("workload", ["workloadd", "workloade"])
def test_workloads_that_read_their_inserts_pass(server, table, workload):
    invoke(server, "load", table=table, **SHAPE, **{"batch.size": 100})
    for _ in range(2):
        invoke(server, f"run -P {workload} --threads 8", table=table, operationcount=500)


@on(Redis)
def test_a_cache_that_has_evicted_may_lack_one_percent(server, damaged):
    server.cli("set", f"{damaged}-expiring", "x", "ex", 1000)
    try:
        server.cli("config", "set", "maxmemory-policy", "volatile-lru")
        server.cli("config", "set", "maxmemory", 1)  # it evicts only the key with a TTL
        server.cli("config", "set", "maxmemory", 0)
        read_all(server, damaged, exit_code=1)
        server.cli("config", "set", "maxmemory-policy", "allkeys-lru")
        read_all(server, damaged)
    finally:
        server.cli("config", "set", "maxmemory", 0)
        server.cli("config", "set", "maxmemory-policy", "noeviction")
        server.cli("config", "resetstat")


@on(Redis, MariaDB, PostgreSQL)
def test_a_replica_may_lack_one_percent(server, damaged):
    set_read_only(server, is_on=True)
    try:
        read_all(server, damaged)
    finally:
        set_read_only(server, is_on=False)


@on(Etcd, MongoDB)
def test_stale_reads_may_lack_one_percent(server, damaged):
    stale = {"etcd.serializable_reads": True}
    if server.database == "mongodb":
        url = server.properties["mongodb.url"]
        stale = {"mongodb.url": f"{url}{'&' if '?' in url else '?'}readPreference=secondaryPreferred"}
    read_all(server, damaged, **stale)


@pytest.fixture
def oltp(server):
    load(server, "oltp", recordcount=500, dropdata=True)
    yield lambda test, **more: run(server, "oltp", test=test, **{"operationcount": 100, **more})
    invoke(server, "drop --yes -P oltp")


@on(MariaDB, PostgreSQL)
@pytest.mark.long
@pytest.mark.in_ci_with(server=[MariaDB])
def test_oltp_fails_on_a_table_that_has_lost_its_rows(server, oltp):
    server.sql("DELETE FROM oltp_rows WHERE id > 50")
    for test in ("point_select", "read_only", "update_index", "update_non_index", "select_random_ranges"):
        assert failures(oltp(test, operationcount=10, seed=1)) == [("rows_not_found", 1)], test
        assert failures(oltp(test, operationcount=10, allowmisses="100%")) == [], test
    assert failures(oltp("point_select", engine="python")) == [("rows_not_found", 1)]
    for test in ("delete", "insert"):
        assert failures(oltp(test, operationcount=10)) == [], test
    for test in ("write_only", "read_write"):
        assert failures(oltp(test, operationcount=10, threadcount=2, skip_trx=True)) == [("rows_not_found", 1)], test
    assert "does not use" not in said(server, "load -P oltp", recordcount=500, dropdata=True)  # as the result advises
    assert failures(oltp("read_write", operationcount=10)) == []


@on(PostgreSQL)
def test_the_clients_of_oltp_may_miss_the_rows_that_others_replace(server, oltp):
    one_row = {"recordcount": 1, "threadcount": 8, "index_updates": 0, "non_index_updates": 0, "skip_trx": True}
    summary = oltp("write_only", operationcount=200, **one_row)
    assert summary.calls["write_only"].events["missing rows"] > 0.01 * summary.calls["write_only"].calls
    assert failures(summary) == []


@on(MariaDB)
def test_oltp_may_miss_a_few_rows_only_after_a_test_that_deletes(server, oltp):
    for _ in range(2):  # the second run writes the same values
        assert failures(oltp("update_non_index", seed=1, valueseed=0)) == []
    server.sql("DELETE FROM oltp_rows WHERE id = 7")
    assert failures(oltp("point_select", operationcount=3000, seed=1)) == [("rows_not_found", 1)]
    assert failures(oltp("delete", operationcount=1)) == []
    assert failures(oltp("point_select", operationcount=3000, seed=1)) == []


@on(MariaDB)
def test_the_tables_of_sysbench_may_have_gaps(server, table):
    server.sql(f"CREATE TABLE {table}1 (id int PRIMARY KEY, k int, c char(120), pad char(60))")
    server.sql(f"INSERT INTO {table}1 VALUES (1, 1, '', ''), (3, 1, '', ''), (5, 1, '', '')")
    summary = run(server, "oltp_point_select", table_prefix=table, operationcount=100)
    assert [(one.kind, one.exit_code) for one in summary.problems if one.kind == "rows_not_found"] == [
        ("rows_not_found", 0)
    ]


@on(MariaDB)
@pytest.mark.parametrize(
    ("statement", "fails"), [("SELECT 1", True), ("INSERT INTO {} SELECT 1", False), ("", False)], ids=str
)
def test_a_load_may_write_nothing_only_if_it_just_creates_tables(server, table, statement, fails):
    scenario = ycsbpy.Scenario(table, recordcount=2, tables=[f"{table}_jobs"])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table}_jobs (id int)")

    @scenario.load
    async def fill(db, draw):
        if statement:
            await db.sql(statement.format(f"{table}_jobs"))

    summary = load(server, scenario)
    assert failures(summary) == [("nothing_written", 1)] * fails
