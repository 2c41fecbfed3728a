"""Session variables reach every connection. A column's default records the variable of the session that wrote."""

import pytest
from scenariokit import answer_of
from serverkit import invoke
from servers import MariaDB
from shared_servers import on

import ycsbpy
from ycsbpy.databases.mysql.waits import SESSIONS_QUERY
from ycsbpy.errors import UsageError

VARIABLE = "mysql.session.lock_wait_timeout"
SMALL = {"recordcount": 8, "fieldcount": 1, "threadcount": 2}


@on(MariaDB)
@pytest.mark.parametrize(
    "flags", ["-p engine=native", "-p engine=python", pytest.param("--workers 2", marks=pytest.mark.long)]
)
def test_all_clients_have_the_variables(server, table, flags):
    columns = "YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 TEXT, seen INT DEFAULT (@@lock_wait_timeout)"
    server.sql(f"CREATE TABLE {table} ({columns})")
    result = invoke(server, f"load {flags} -p mysql.db=test?lock_wait_timeout=77&sql_mode=", table=table, **SMALL)
    assert server.sql(f"SELECT DISTINCT seen FROM {table}") == "77"
    assert "lock_wait_timeout=77; sql_mode=STRICT_ALL_TABLES" in result.output


@on(MariaDB)
def test_a_restricting_variable_reaches_only_the_clients_of_a_run(server, table):
    properties = {"mysql.session.max_join_size": 1, "table": table, **SMALL}
    assert "only in runs" in invoke(server, "load", **properties).output
    assert answer_of(server, lambda db: db.sql("SELECT @@max_join_size"), **{"mysql.session.max_join_size": 7}) == [
        (7,)
    ]


@on(MariaDB)
def test_a_read_only_session_prevents_a_drop(server, table):
    invoke(server, "load", table=table, **SMALL)
    invoke(server, "drop --yes", 4, table=table, **{"mysql.session.tx_read_only": 1})
    assert server.sql(f"SELECT COUNT(*) FROM {table}") == "8"


@on(MariaDB)
def test_the_sampler_knows_a_session_that_has_never_executed_a_prepared_statement(server):
    async def look(db):
        [(session,)] = await db.sql("SELECT CONNECTION_ID()")
        return session, server.sql(f"{SESSIONS_QUERY} AND id = {session}").split()[-1]

    session, mark = answer_of(server, look, **{"mysql.prepare": "never"})
    assert mark == str(session)


@on(MariaDB)
def test_a_new_connection_has_the_variables(server, table):
    scenario, seen = ycsbpy.Scenario(table), {}

    @scenario.operation()
    async def lose_connection(db, draw):
        ((session, value),) = await db.sql("SELECT CONNECTION_ID(), @@lock_wait_timeout")
        seen[session] = value
        await db.sql("KILL CONNECTION_ID()")

    properties = {**server.properties, VARIABLE: 77, "allowerrors": "100%"}
    ycsbpy.run(scenario, database="mysql", operationcount=3, threadcount=1, **properties)
    assert list(seen.values()) == [77, 77, 77]


@on(MariaDB)
@pytest.mark.parametrize("setting", ["no_such=1", "max_connections=5", "lock_wait_timeout=x", "sort_buffer_size=1"])
def test_a_wrong_variable_is_one_line_before_any_write(server, table, setting):
    (line,) = invoke(server, f"load -p mysql.session.{setting}", 2, table=table, **SMALL).stderr.splitlines()
    assert setting.partition("=")[0] in line
    assert not server.sql(f"SHOW TABLES LIKE '{table}'")


@on(MariaDB)
def test_a_sweep_checks_all_values_first_and_reports_them(server, table, tmp_path):
    def sweep(*values):
        properties = {**server.properties, **SMALL, "table": table, "operationcount": 10}
        return ycsbpy.sweep("workloadc", vary={VARIABLE: values}, database="mysql", out=tmp_path, **properties)

    with pytest.raises(UsageError, match="lock_wait_timeout"):
        sweep(5, "x")
    assert not list(tmp_path.glob("*.1.json"))
    assert [point.settings[VARIABLE] for point in sweep(5, 6).points] == ["5", "6"]


@on(MariaDB)
@pytest.mark.release
def test_variants_with_variables_in_the_database_name_take_turns_with_their_tables(server, table, tmp_path):
    scenario, seen = ycsbpy.Scenario(table, tables=[table]), []

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} AS SELECT @@lock_wait_timeout AS loaded")

    @scenario.operation
    async def read(db, draw):
        seen.extend(map(tuple, await db.sql(f"SELECT loaded, @@lock_wait_timeout FROM {table}")))

    vary = {"mysql.db": ["test?lock_wait_timeout=5", "test?lock_wait_timeout=6"]}
    ycsbpy.sweep(scenario, vary=vary, repeat=2, database="mysql", out=tmp_path, operationcount=1, **server.properties)
    assert seen == [(5, 5), (6, 6), (6, 6), (5, 5)]
