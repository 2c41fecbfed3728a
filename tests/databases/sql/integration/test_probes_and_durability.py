"""``--check-writes`` does not vouch for a table that is less durable than that of its probes."""

import pytest
from serverkit import invoke, said
from servers import MariaDB, PostgreSQL

import ycsbpy
from ycsbpy.errors import UsageError

WEAK_TABLES = pytest.mark.parametrize(
    ("server", "change"),
    [(PostgreSQL, "SET UNLOGGED"), (MariaDB, "ENGINE = MyISAM")],
    indirect=["server"],
    ids=["unlogged", "MyISAM"],
)


@WEAK_TABLES
def test_the_workloads_table(server, table, change):
    invoke(server, "load", table=table, recordcount=5)
    server.sql(f"ALTER TABLE {table} {change}")
    run = "run -P workloada -p operationcount=5"
    assert "run without --check-writes" in said(server, f"{run} --check-writes", 2, table=table)
    invoke(server, run, table=table)
    assert "probes' table loses none" in said(server, f"{run} --check-writes --force", table=table)


@WEAK_TABLES
@pytest.mark.parametrize("is_listed", [True, False])
def test_a_scenarios_table(server, table, change, is_listed):
    scenario = ycsbpy.Scenario(f"{table}_job", tables=[table] if is_listed else [])

    @scenario.operation
    async def add(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES (1)")

    server.sql(f"CREATE TABLE {table} (n int); ALTER TABLE {table} {change}")
    with pytest.raises(UsageError, match="--check-writes: the table"):
        ycsbpy.run(scenario, database=server.database, properties=server.properties, check_writes=True)
    assert server.sql(f"SELECT count(*) FROM {table}") == "0"
    server.sql(f"DROP TABLE {table}")
