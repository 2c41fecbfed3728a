"""A private interface that a database's library has removed costs only its own feature."""

import asyncio

import pytest
from hiding import Without
from scenariokit import answer_of, load, run
from servers import MariaDB, MongoDB, PostgreSQL
from shared_servers import on

from ycsbpy import make_config
from ycsbpy.databases.common import cancellations
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.errors import ClusterError


@on(PostgreSQL)
@pytest.mark.parametrize(
    ("member", "cancels"),
    [("_protocol", False), ("_protocol.backend_secret", False), ("_protocol._is_cancelling", True)],
)
def test_asyncpg(server, table, member, cancels, monkeypatch):
    from asyncpg import connect

    async def changed_connect(**options):
        return Without(await connect(**options), member)

    monkeypatch.setattr("asyncpg.connect", changed_connect)
    monkeypatch.setattr(cancellations, "_PENDING_CANCELS_TIMEOUT_S", 60)
    assert load(server, "workloada", table=table, recordcount=1).accounting.ok == 1
    server.sql(f"CREATE RULE slow AS ON UPDATE TO {table} DO ALSO SELECT pg_sleep(300)")
    updates = {"readproportion": 0, "updateproportion": 1, **server.impatient}
    summary = run(server, "workloada", table=table, engine="python", **updates)
    sleeping = f"pg_stat_activity WHERE wait_event = 'PgSleep' AND query LIKE 'UPDATE%{table}%'"
    still_running = server.sql(f"SELECT pg_terminate_backend(pid) FROM {sleeping}")
    is_named = any(problem.kind == "not_cancelled" and "asyncpg" in problem.text for problem in summary.problems)
    assert bool(still_running) == is_named == (not cancels)


@on(PostgreSQL)
def test_a_connection_that_asyncpg_has_made_by_itself_is_refused(server, table, monkeypatch):
    from asyncpg import connect

    monkeypatch.setattr("asyncpg.connect", lambda loop, **options: connect(**options))
    with pytest.raises(ClusterError, match="this version of asyncpg"):
        load(server, "workloada", table=table)


@on(PostgreSQL)
def test_the_engine_answers_a_scenario_without_the_shortcut(server, monkeypatch):
    monkeypatch.delattr(asyncio, "_enter_task")
    assert answer_of(server, lambda db: db.sql("SELECT 7")) == [(7,)]


@on(MariaDB)
def test_asyncmy(server, table, monkeypatch):
    from ycsbpy.databases.mysql import connection

    transport_of = connection._transport_of
    monkeypatch.setattr(connection, "_transport_of", lambda library: transport_of(Without(library, "_transport")))
    assert load(server, "workloada", table=table, recordcount=5, engine="python").accounting.ok == 5


def hide_in_pymongo(monkeypatch, member):
    from ycsbpy.databases.mongodb.connector import MongoConnector

    initialize = MongoConnector.__init__

    def with_changed_client(connector, config):
        initialize(connector, config)
        connector.client = Without(connector.client, member)

    monkeypatch.setattr(MongoConnector, "__init__", with_changed_client)


@on(MongoDB)
def test_pymongo_without_its_tls_context(server, table, monkeypatch):
    hide_in_pymongo(monkeypatch, "options.pool_options._ssl_context")
    summary = load(server, "workloada", table=table, recordcount=5)
    assert (summary.accounting.ok, summary.engine) == (5, "python")
    assert "PyMongo" in summary.why_python


@on(MongoDB)
def test_pymongo_without_its_topology(server, monkeypatch):
    from ycsbpy.databases.mongodb.connector import PROPERTIES, MongoConnector

    async def connect_after_failover():
        connector = MongoConnector(make_config(server.properties, extra=PROPERTIES))
        connector.reconnect_tracker.rounds += 1
        await connector.connect()
        await connector.client.close()

    hide_in_pymongo(monkeypatch, "_topology")
    with use_connection_log(ConnectionLog()) as log:
        log.record_failover_reconnect("mongodb", "not primary")
        asyncio.run(connect_after_failover())
    [problem] = log.warnings_for_report()
    assert "keeps its old sockets" in problem.text
