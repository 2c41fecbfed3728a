"""A command gives up if another session's transaction keeps it from changing the table."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import asyncmy
import asyncpg
import pytest
from mysql_family import MySQL
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy import Operation, OpKind, Phase
from ycsbpy.errors import ClusterError

pytestmark = [
    pytest.mark.long,
    on(PostgreSQL, MariaDB, MySQL),
    pytest.mark.in_ci_with(server=[PostgreSQL, MariaDB]),
]


@pytest.fixture
def where(server, table, monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.sql.catalog._LOCK_TIMEOUT_S", 1)
    return {"database": server.database, "properties": server.properties, "table": table, "recordcount": 3}


@pytest.fixture
def open_transaction(server, table):
    """A function that reads the table in a transaction, which stays open until the test ends."""
    connections = []

    async def read():
        if server.database == "pg":
            connections.append(await asyncpg.connect(f"postgres://root@{server.address}/postgres"))
            await connections[-1].execute(f"BEGIN; SELECT count(*) FROM {table}")
        else:
            connections.append(await asyncmy.connect(host="127.0.0.1", port=server.port, user="root", db="test"))
            await connections[-1].query(f"SELECT count(*) FROM {table}")

    with ThreadPoolExecutor(1) as thread:
        loop = asyncio.new_event_loop()
        yield lambda: thread.submit(loop.run_until_complete, read()).result()
        for connection in connections:
            loop.run_until_complete(connection.close() if server.database == "pg" else connection.ensure_closed())
        loop.close()


class Notes(ycsbpy.Workload):
    fields = ycsbpy.Fields("owner")

    def draw(self, phase, number):
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, f"k{number}", values={"owner": "ann"})
        return Operation(number, OpKind.UPDATE, "k1", values={"note" if number else "owner": "new"})


class MoreNotes(Notes):
    fields = ycsbpy.Fields("owner", "note")


def test_each_change_of_a_locked_table_ends(server, table, where, open_transaction):
    ycsbpy.load(Notes, **where)
    open_transaction()
    with pytest.raises(ClusterError, match=r"no column note.* a lock "):
        ycsbpy.run(MoreNotes, operationcount=3, **where)
    with pytest.raises(ClusterError, match=r"a lock .*stays as it was"):
        ycsbpy.load(Notes, dropdata=True, **where)
    with pytest.raises(ClusterError, match=r"a lock .*stays as it was"):
        ycsbpy.drop(Notes, **where)
    assert server.sql(f"SELECT count(owner) FROM {table}") == "3"


def test_a_drop_of_the_core_workloads_locked_table_ends(server, table, where, open_transaction):
    ycsbpy.load("workloada", **where)
    open_transaction()
    with pytest.raises(ClusterError, match=r"a lock .*stays as it was"):
        ycsbpy.load("workloada", dropdata=True, **where)
    with pytest.raises(ClusterError, match=r"a lock .*stays as it was"):
        ycsbpy.drop(**where)
    assert server.sql(f"SELECT count(*) FROM {table}") == "3"
    assert ycsbpy.run("workloadc", operationcount=3, **where).accounting.ok == 3


@pytest.mark.parametrize("has_own_tables", [True, False])
def test_a_drop_of_a_scenarios_locked_table_ends(server, table, where, open_transaction, has_own_tables):
    scenario = ycsbpy.Scenario("own", tables=[table]) if has_own_tables else "economy"
    if has_own_tables:

        @scenario.schema
        async def create(db):
            await db.sql(f"CREATE TABLE {table} (id INT PRIMARY KEY)")

        @scenario.load
        async def add(db, draw):
            await db.sql(f"INSERT INTO {table} VALUES ($1)", draw.number)

    ycsbpy.load(scenario, **where)
    open_transaction()
    with pytest.raises(ClusterError, match="a lock "):
        ycsbpy.load(scenario, dropdata=True, **where)
    with pytest.raises(ClusterError, match="a lock "):
        ycsbpy.drop(scenario, **where)
    assert server.sql(f"SELECT count(*) FROM {table}") == "3"
