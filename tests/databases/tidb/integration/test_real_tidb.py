"""What only a real TiDB can show. Its two nodes are behind a balancer, and the user has rights on one database."""

import contextlib
import subprocess
from types import SimpleNamespace

import pytest
from scenariokit import answer_of, load, run
from serverkit import invoke, said
from servers import eventually
from shared_servers import on
from tidb_cluster import TiDB

import ycsbpy
from ycsbpy.databases.common import cancellations
from ycsbpy.errors import UsageError

pytestmark = [pytest.mark.real(only=True), on(TiDB)]

SMALL = {"recordcount": 40, "fieldcount": 1, "threadcount": 8}
DUMP = """/*!40014 SET FOREIGN_KEY_CHECKS=0*/;
/*!40101 SET NAMES binary*/;
/*T![placement] CREATE PLACEMENT POLICY `NAME` SCHEDULE="EVEN" PRIMARY_REGION="a" REGIONS="a" */;
CREATE SEQUENCE `NAME_numbers`;
CREATE TABLE `NAME` (
  `id` bigint NOT NULL /*T![auto_rand] AUTO_RANDOM(5) */,
  `n` int,
  PRIMARY KEY (`id`) /*T![clustered_index] CLUSTERED */,
  KEY `by_n` (`n`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE VIEW `NAME_view` AS SELECT n FROM `NAME`;
SPLIT TABLE `NAME` INDEX `by_n` BY (1);
"""


@pytest.fixture
def app(server):
    return SimpleNamespace(database="mysql", properties={**server.properties, "mysql.user": "app"})


@contextlib.contextmanager
def locked(server, table):
    """Another session of the same user has locked all rows. It must live until the block ends."""
    login = ["mariadb", "--no-defaults", "--host=127.0.0.1", f"--port={server.port}", "--user=app", "--skip-ssl"]
    with subprocess.Popen([*login, "-nN", "test"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        print(f"BEGIN; SELECT 1 FROM {table} FOR UPDATE;", file=holder.stdin, flush=True)
        assert holder.stdout.readline() == "1\n"
        yield
        assert holder.communicate("SELECT @@tidb_current_ts > 0; ROLLBACK;")[0] == "1\n"


@pytest.mark.parametrize("sender", ["native", "python", "scenario"])
def test_updates_end_after_their_time_limit(server, app, table, sender, monkeypatch):
    monkeypatch.setattr(cancellations, "_PENDING_CANCELS_TIMEOUT_S", 60)
    load(app, "workloada", table=table, recordcount=1)
    scenario = ycsbpy.Scenario("waits")

    @scenario.operation
    async def update(db, draw):
        await db.sql(f"UPDATE {table} SET field0 = 'new'")

    updates = {"table": table, "engine": sender, "readproportion": 0, "updateproportion": 1, "recordcount": 1}
    workload, settings = (scenario, {}) if sender == "scenario" else ("workloada", updates)
    before = server.sql(f"SELECT * FROM {table}")
    with locked(server, table):
        summary = run(app, workload, threadcount=8, operationcount=8, **settings, **{"mysql.timeout": "5s"})
        waiting = f"SELECT count(*) FROM information_schema.cluster_processlist WHERE info LIKE 'UPDATE%{table}%'"
        assert server.sql(waiting) == "0"
    assert {error.error for error in summary.errors} == {"timeout"}
    assert "not_cancelled" not in {problem.kind for problem in summary.problems}
    assert server.sql(f"SELECT * FROM {table}") == before


@pytest.fixture
def optimistic(server):
    server.sql("SET GLOBAL tidb_txn_mode = 'optimistic'")
    each_node = "SELECT @@tidb_txn_mode"
    assert eventually(lambda: server.sql(each_node) == server.sql(each_node) == "optimistic")
    yield
    server.sql("SET GLOBAL tidb_txn_mode = 'pessimistic'")
    assert eventually(lambda: server.sql(each_node) == server.sql(each_node) == "pessimistic")


@pytest.mark.usefixtures("optimistic")
def test_only_the_conflicts_of_optimistic_transfers_fail(app, table):
    load(app, "closedeconomy", table=table, recordcount=2)
    summary = run(app, "closedeconomy", table=table, recordcount=2, threadcount=8, operationcount=80)
    assert {error.error for error in summary.errors} == {"write_conflict"}
    assert not summary.accounting.unknown


@pytest.mark.usefixtures("optimistic")
@pytest.mark.parametrize("transaction", [True, "optimistic", "pessimistic"])
def test_a_scenario_repeats_its_optimistic_transactions_on_the_same_connections(server, app, table, transaction):
    scenario = ycsbpy.Scenario(table)
    server.sql(f"CREATE TABLE {table}_n (id int PRIMARY KEY, n int); INSERT INTO {table}_n VALUES (1, 0)")

    async def count(db):
        if transaction is True:
            return (await db.sql(f"SELECT n FROM {table}_n"))[0][0]
        return int(await db.get(b"n") or 0)

    @scenario.operation(transaction=transaction)
    async def add(db, draw):
        new = await count(db) + 1
        await (db.sql(f"UPDATE {table}_n SET n = $1", new) if transaction is True else db.put(b"n", b"%d" % new))

    connections = server.balancer.connections
    summary = run(app, scenario, table=table, threadcount=4, operationcount=16)
    assert server.balancer.connections - connections <= 2 * 4 + 4
    assert (summary.accounting.ok, answer_of(app, count, table=table)) == (16, 16), summary.errors


def test_a_missing_right_to_update_is_one_refusal(server, table):
    invoke(server, "load", table=table, **SMALL)
    server.sql(f"CREATE USER {table}; GRANT SELECT ON test.* TO {table}")
    assert eventually(lambda: all("SELECT" in server.sql(f"SHOW GRANTS FOR {table}") for _ in server.node_ports))
    refused = said(server, "run -P workloada", 2, table=table, **SMALL, **{"mysql.user": table})
    assert f"grant UPDATE on the table {table}" in refused


def regions(server, table):
    return len(server.sql(f"SHOW TABLE {table} REGIONS").splitlines())


def test_the_table_is_split_also_after_dropdata(server, app, table):
    assert "into 5 Regions" in said(app, "load --pre-split 5", table=table, **SMALL)
    told = said(app, "load --pre-split auto", table=table, dropdata=True, **SMALL, **{"tidb.cluster_index": False})
    assert "has a CLUSTERED primary key all the same" in told
    assert "Layout: a CLUSTERED primary key" in told
    assert regions(server, table) == 4


def test_each_table_of_oltp_is_split_and_all_nodes_choose_new_ids(server, app):
    invoke(app, "load -P oltp --pre-split 3 --threads 4", tables=2, recordcount=30, dropdata=True)
    assert min(regions(server, "oltp_rows"), regions(server, "oltp_rows2")) >= 3
    invoke(app, "run -P oltp_insert --threads 4 --check", operationcount=20)
    invoke(app, "drop --yes -P oltp")


def test_both_parts_of_a_nonclustered_table_are_split(server, app, table):
    columns = "YCSB_KEY varchar(64) PRIMARY KEY NONCLUSTERED, field0 varchar(100)"
    server.sql(f"CREATE TABLE {table} ({columns}) SHARD_ROW_ID_BITS = 4")
    invoke(app, "load --pre-split 3", table=table, **SMALL)
    assert regions(server, table) == 6


def test_what_dumpling_writes_is_loaded_checked_and_dropped(server, table):
    scenario = ycsbpy.Scenario(table, recordcount=3, tables=[table])

    @scenario.schema
    async def create(db):
        await db.sql(DUMP.replace("`NAME", f"`{table}"))

    @scenario.load
    async def record(db, draw):
        await db.sql(f"INSERT INTO {table} (n) VALUES ($1)", draw.number)

    @scenario.operation
    async def read(db, draw):
        await db.sql(f"SELECT n FROM {table}_view")

    @scenario.check
    async def indexes_match_the_rows(db):
        await db.sql(f"ADMIN CHECK TABLE {table}")

    policies = f"SELECT count(*) FROM information_schema.placement_policies WHERE policy_name = '{table}'"
    load(server, scenario)
    assert server.sql(policies) == "1"
    assert not run(server, scenario, check=True).problems
    ycsbpy.drop(scenario, database="mysql", properties=server.properties)
    assert server.sql(f"SHOW TABLES LIKE '{table}%'") == ""
    load(server, scenario)


@pytest.mark.parametrize("statement", ["DROP TABLE {}", "/*T! TRUNCATE TABLE {} */", "BATCH LIMIT 1 DELETE FROM {}"])
def test_a_script_does_not_touch_the_table_of_another(server, app, table, statement):
    server.sql(f"CREATE TABLE {table}_other (id int PRIMARY KEY); INSERT INTO {table}_other VALUES (1)")
    scenario = ycsbpy.Scenario(table, tables=[table])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int); {statement.format(table + '_other')};")

    with pytest.raises(UsageError, match="line 1"):
        load(app, scenario)
    assert server.sql(f"SELECT id FROM {table}_other") == "1"
