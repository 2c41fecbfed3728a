"""``oltp`` meets locks, conflicts, replicas and the servers' limits, in the native engine and in Python."""

import asyncio
import re
from contextlib import ExitStack, contextmanager

import asyncpg
import pytest
from balancer import balancer
from scenariokit import load, run
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

from ycsbpy.measure.call_counts import count_missing_rows
from ycsbpy.tables import heartbeat

on_both_paths = pytest.mark.parametrize("engine", ["native", "python"])


@pytest.fixture(autouse=True)
def _loaded(server):
    load(server, "oltp", recordcount=20, tables=2, dropdata=True)
    yield
    invoke(server, "drop --yes -P oltp")


@contextmanager
def locked(server, table):
    with asyncio.Runner() as runner:
        holder = runner.run(asyncpg.connect(f"postgres://root@{server.address}/postgres"))
        runner.run(holder.execute(f"BEGIN; LOCK TABLE {table}"))
        try:
            yield
        finally:
            runner.run(holder.close())


def texts_of(summary, kind):
    return [problem.text for problem in summary.problems if problem.kind == kind]


@on(PostgreSQL)
@on_both_paths
@pytest.mark.sanitized
def test_a_single_statement_is_retried_after_a_conflict(server, table, engine):
    body = f"BEGIN IF nextval('{table}') % 3 > 0 THEN RAISE serialization_failure; END IF; RETURN NEW; END"
    server.sql(
        f"CREATE SEQUENCE {table}; CREATE FUNCTION {table}() RETURNS trigger LANGUAGE plpgsql AS $$ {body} $$;"
        f"CREATE TRIGGER conflict BEFORE UPDATE ON oltp_rows FOR EACH ROW EXECUTE FUNCTION {table}()"
    )
    before = int(server.sql("SELECT SUM(k) FROM oltp_rows"))
    summary = run(server, "oltp_update_index", tables=1, operationcount=5, engine=engine)
    limited = run(server, "oltp_update_index", tables=1, engine=engine, **{"txn.retries": 1})
    server.sql(f"DROP FUNCTION {table} CASCADE")
    calls = summary.calls["update_index"]
    assert summary.accounting.ok == int(server.sql("SELECT SUM(k) FROM oltp_rows")) - before == 5
    assert (calls.calls, calls.repeated_transactions) == (15, 10)
    assert (limited.accounting.failed, limited.calls["update_index"].repeated_transactions) == (1, 1)


@on(PostgreSQL)
@on_both_paths
@pytest.mark.long
def test_a_locked_table_leaves_no_sessions_behind_and_the_other_table_works(server, engine):
    with locked(server, "oltp_rows2"):
        summary = run(server, "oltp_update_index", engine=engine, seed=1, operationcount=4, **{"pg.timeout": 1})
        assert server.sql("SELECT COUNT(*) FROM pg_locks WHERE NOT granted") == "0"
    assert summary.accounting.ok > 0
    assert {error.error for error in summary.errors} == {"timeout"}


@on(PostgreSQL)
@on_both_paths
def test_a_query_that_the_server_cancels_has_failed(server, engine):
    with locked(server, "oltp_rows"):
        summary = run(
            server, "oltp_point_select", tables=1, engine=engine, **{"pg.options": "-c statement_timeout=500"}
        )
    assert (summary.accounting.failed, summary.accounting.unknown) == (1, 0)


@on(PostgreSQL)
def test_a_read_only_server_causes_no_reconnects(server, monkeypatch):
    monkeypatch.setattr(heartbeat, "HEARTBEAT_INTERVAL_S", 0.02)
    read_only = {"pg.options": "-c default_transaction_read_only=on"}
    with balancer(server.port) as front:
        summary = run(
            server, "oltp_read_only", operationcount=30, target=50, **read_only, **server.properties_at(front.port)
        )
    assert summary.accounting.ok == 30
    assert not texts_of(summary, "connections_renewed")
    assert front.connections <= 6  # one of them looks up the types of the parameters


@on(MariaDB)
def test_the_advised_limit_of_prepared_statements_is_enough(server):
    try:
        server.sql("SET GLOBAL max_prepared_stmt_count = 60")
        [text] = texts_of(run(server, "oltp", threadcount=4, operationcount=4), "statements_not_kept")
        server.sql(re.search(r"SET GLOBAL \w+ = \d+", text)[0])
        assert not texts_of(run(server, "oltp", threadcount=4, operationcount=4), "statements_not_kept")
    finally:
        server.sql("SET GLOBAL max_prepared_stmt_count = DEFAULT")


@on(MariaDB)
@pytest.mark.parametrize("workload", ["oltp_point_select -p engine=native", "oltp_point_select -p engine=python"])
def test_the_connections_of_all_shards_are_spread_evenly(server, workload):
    with ExitStack() as stack:
        nodes = [stack.enter_context(Proxy(server.port)) for _ in range(5)]
        instances = {"tidb.instances": ",".join(f"127.0.0.1:{node.port}" for node in nodes)}
        for shard in range(3):
            invoke(server, f"run -P {workload} --threads 6 --shard {shard}/3", seed=1, operationcount=12, **instances)
    assert [sum(b"WHERE id = ?" in sent for sent in node.requests.values()) for node in nodes] == [2, 1, 1, 1, 1]


@on(MariaDB)
@on_both_paths
def test_writes_that_find_no_row_are_counted(server, engine):
    assert not texts_of(run(server, "oltp_update_index", engine=engine), "rows_not_found")
    server.sql("UPDATE oltp_rows SET id = id + 100")
    for test in ("update_index", "update_non_index", "delete"):
        summary = run(server, "oltp", test=test, tables=1, engine=engine, operationcount=3)
        assert count_missing_rows(summary.calls) == (3, 3)
        assert texts_of(summary, "rows_not_found")


@on(PostgreSQL)
def test_a_second_role_is_told_the_grant_that_lets_it_load(server, table):
    server.sql(f"CREATE ROLE {table} LOGIN; GRANT CREATE ON SCHEMA public TO {table}")
    properties = {"pg.user": table, "recordcount": 10, "pg.timeout": "2h"}
    server.sql(re.search("GRANT .*", invoke(server, "load -P tpcb", 4, **properties).stderr)[0])
    invoke(server, "load -P tpcb", **properties)
    invoke(server, "drop --yes -P tpcb", **properties)


@on(MariaDB)
def test_only_a_test_that_writes_shows_how_durable_writes_are(server):
    for test, writes in (("read_only", False), ("write_only", True)):
        assert ("Writes" in invoke(server, f"run -P oltp_{test}", operationcount=2, diagnosis=True).output) == writes
