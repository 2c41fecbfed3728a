"""TPS and QPS on real servers, and the loads of a sweep over sysbench's tests."""

import json

import pytest
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy

CONFLICTS = {
    "mysql": "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213",
    "pg": "DO $$ BEGIN RAISE deadlock_detected; END $$",
}


@on(MariaDB, PostgreSQL)
def test_a_retry_adds_only_its_successful_statements(server, table):
    scenario, attempts = ycsbpy.Scenario(table), []

    @scenario.operation(transaction=True)
    async def work(db, draw):
        attempts.append(await db.sql("SELECT 1"))
        if len(attempts) % 2:
            await db.sql(CONFLICTS[server.database])

    run = ycsbpy.run(scenario, database=server.database, properties=server.properties, operationcount=3)
    assert (len(attempts), round(run.tps * run.seconds), round(run.qps * run.seconds)) == (6, 3, 3 * (2 + 3))


@on(MariaDB)
@pytest.mark.release
def test_a_sweep_reloads_only_after_a_test_that_changes_the_size(server, table, tmp_path):
    server.sql(f"CREATE DATABASE {table}")
    result = ycsbpy.sweep(
        "oltp",
        vary={"test": ["read_write", "delete", "read_only"], "skip_trx": [True]},
        database=server.database,
        properties={**server.properties, "mysql.db": table, "recordcount": 20, "operationcount": 5},
        out=tmp_path,
    )
    assert json.loads((tmp_path / "sweep.json").read_text())["loads"] == 2
    assert [round(each.figures["qps"].value / each.figures["tps"].value) for each in result.variants] == [18, 1, 14]
    assert (result.exit_code, result.best) == (0, [])
