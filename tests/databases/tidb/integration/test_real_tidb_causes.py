"""A real TiDB tells what the diagnosis needs, also with ``enable-sem``, two nodes, and rights on one database."""

from types import SimpleNamespace

import pytest
from scenariokit import load, run
from serverkit import invoke
from shared_servers import on
from tidb_cluster import TiDB

import ycsbpy
from ycsbpy.measure.diagnosis import get_server_counters

pytestmark = [pytest.mark.real(only=True), on(TiDB)]

DIAGNOSED = {"diagnosis": True, "threadcount": 6, "operationcount": 0, "maxexecutiontime": 3}


@pytest.fixture
def app(server):
    return SimpleNamespace(database="mysql", properties={**server.properties, "mysql.user": "app"})


@pytest.mark.parametrize(
    ("statement", "transaction", "rule"),
    [
        ("SELECT id FROM {table} alias WHERE n = $1", False, "full_scan"),
        ("UPDATE {table} SET n = n + $1 WHERE id = 1", False, "conflicts"),
        ("UPDATE {table} SET n = n + $1 WHERE id = 1", True, "conflicts"),
    ],
)
def test_a_cause_is_found_from_sql_alone(server, app, table, statement, transaction, rule):
    rows = ", ".join(f"({number}, 0)" for number in range(4000))
    server.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int); INSERT INTO {table} VALUES {rows}")
    scenario = ycsbpy.Scenario("planted")

    @scenario.operation(transaction=transaction)
    async def planted(db, draw):
        await db.sql(statement.format(table=table), 1 + draw.uniform(1_000_000))

    summary = run(app, scenario, **DIAGNOSED)
    assert summary.findings[0].rule == rule
    executions = get_server_counters(summary.diagnosis).counter_increase_by_label("executions")
    executions.pop("begin", None)  # its row also has the earlier BEGINs of other users, once this user has sent one
    assert max(executions.values()) == summary.accounting.done  # on both nodes together


def test_with_pd_the_stores_nodes_and_regions_are_read(server, app, table):
    load(app, "workloada", table=table, recordcount=200, fieldcount=1, presplit=4, threadcount=4)
    named = {**DIAGNOSED, "maxexecutiontime": 8, "target": 20, "tikv.pd": server.pd_address}
    summary = run(app, "workloada", table=table, **named)
    diagnosis = summary.diagnosis
    assert summary.store_cost["disk_mb_s"] > 0
    [store], counters = diagnosis.stores, get_server_counters(diagnosis)
    assert counters.regions[-1].leaders == {store.id: 4}
    assert len(counters.counter_increase_by_label("node_cpu_s")) == 2
    assert store.count("tidb.kv_prewrite") >= counters.counter_delta("commits") > 0
    assert (diagnosis.setup.syncs, diagnosis.setup.copies) == (True, 1)


def test_the_pd_of_another_cluster_is_refused_before_any_write(server, table, tikv_clusters):
    with tikv_clusters.shared("raw") as other:
        refusal = invoke(server, f"load -P workloada --table {table} --pd {other.endpoints[0]}", 2).stderr
    assert "another cluster" in refusal
    assert table not in server.sql("SHOW TABLES")
