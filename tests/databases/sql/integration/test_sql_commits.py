"""A write counts only if it is committed, whatever state the server's owner gives a session."""

from contextlib import contextmanager

import pytest
from mysql_family import MySQL
from serverkit import invoke, session_on
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.ops import Outcome

SMALL = {"recordcount": 6, "operationcount": 12, "fieldcount": 1}
both_paths = pytest.mark.parametrize("engine", ["native", "python"])


@contextmanager
def sessions_begin_with(server, statement, user):
    """Yields the properties of an ordinary user: ``init_connect`` does not run for administrators."""
    server.sql(f"CREATE USER {user}; GRANT ALL ON test.* TO {user}; SET GLOBAL init_connect = '{statement}'")
    try:
        yield {"mysql.user": user}
    finally:
        server.sql("SET GLOBAL init_connect = ''")


@pytest.mark.parametrize(
    "statement",
    ["SET autocommit = 0", "SET completion_type = 1; BEGIN", "SET sql_select_limit = 0, completion_type = 2"],
)
@pytest.mark.parametrize("server", [MariaDB, pytest.param(MySQL, marks=pytest.mark.release)], indirect=True)
@both_paths
def test_writes_are_committed_in_any_session(server, table, statement, engine):
    with sessions_begin_with(server, statement, table) as user:
        invoke(server, "load", table=table, engine=engine, **SMALL, **user)
        loaded = server.sql(f"SELECT field0 FROM {table}")
        invoke(server, "run -P workloada -p seed=1", table=table, engine=engine, **SMALL, **user)
    assert len(loaded.splitlines()) == 6
    assert server.sql(f"SELECT field0 FROM {table}") != loaded


@on(MariaDB)
def test_the_commit_of_a_transfer_begins_no_transaction(server, table):
    with sessions_begin_with(server, "SET completion_type = 1, sql_mode = ORACLE", table) as user:
        invoke(server, "load -P closedeconomy", table=table, recordcount=4, **user)
        invoke(server, "run -P closedeconomy", table=table, operationcount=20, **user)


@on(MariaDB)
def test_values_are_not_padded(server, table):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 CHAR(120))")
    with sessions_begin_with(server, "SET sql_mode = PAD_CHAR_TO_FULL_LENGTH", table) as user:
        invoke(server, "load -p dataintegrity=true", table=table, **SMALL, **user)
        invoke(server, "run -P workloadc", table=table, **SMALL, **user)


@on(MariaDB, PostgreSQL)
def test_a_reply_in_an_open_transaction_is_no_success(server, table):
    with session_on(server, table) as session:
        session.insert(table, b"first", {})
        (connection,) = session.driver._pool._idle
        session.finish(connection.execute_unprepared("BEGIN"))
        result = session.insert(table, b"second", {})
        assert (result.outcome, result.error) == (Outcome.UNKNOWN, "not_committed")
        assert session.insert(table, b"third", {}).outcome is Outcome.OK
    assert server.sql(f"SELECT YCSB_KEY FROM {table} ORDER BY 1").split() == ["first", "third"]


@on(MariaDB)
def test_the_engine_counts_no_reply_in_an_open_transaction(server, table, monkeypatch):
    from ycsbpy.databases.mysql import login as mysql_login

    invoke(server, "load", table=table, **SMALL)
    monkeypatch.setattr(mysql_login, "set_up_session", lambda command, _: command("SET autocommit = 0"))
    failed = invoke(server, "run -P workloada -p engine=native", 1, table=table, **SMALL)
    assert "with an unknown outcome; the most frequent error: not_committed" in failed.stderr


def table_with_trigger(server, table, action):
    server.sql(
        f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT);"
        f"CREATE FUNCTION {table}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {action}; RETURN NULL; END $$;"
        f"CREATE TRIGGER t BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION {table}()"
    )


@on(PostgreSQL)
@both_paths
@pytest.mark.parametrize("batch", [1, 6])
def test_an_insert_that_a_trigger_swallows_is_no_success(server, table, engine, batch):
    table_with_trigger(server, table, "IF NEW.ycsb_key <> 'user3' THEN RETURN NEW; END IF")
    load = f"load -p insertorder=ordered -p batch.size={batch}"
    assert "not_stored" in invoke(server, load, 1, table=table, engine=engine, **SMALL).output
    assert server.sql(f"SELECT count(*) FROM {table}") == "5"


@on(PostgreSQL)
@both_paths
def test_a_trigger_may_pass_rows_on_to_a_child_table(server, table, engine):
    table_with_trigger(server, table, f"INSERT INTO {table}_child VALUES (NEW.*)")
    server.sql(f"CREATE TABLE {table}_child () INHERITS ({table})")
    invoke(server, "load", table=table, engine=engine, **SMALL)
    assert server.sql(f"SELECT count(*) FROM {table}_child") == "6"


@pytest.mark.release
@on(MySQL)
def test_a_table_that_stores_nothing_is_refused(server, table):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT) ENGINE=BLACKHOLE")
    with pytest.raises(ycsbpy.errors.UsageError, match="has the engine BLACKHOLE, which stores nothing"):
        ycsbpy.load("workloada", database="mysql", properties={**server.properties, **SMALL, "table": table})
