"""An imported scenario only reads unless it is asked to write, and its results show no recorded value."""

import dataclasses

import pytest
from imported_logs import general, import_text, monitor, stderr
from scenariokit import run
from servers import MariaDB, PostgreSQL, Redis
from shared_servers import on


@pytest.fixture
def imported(server, table, tmp_path):
    """Create a table with one row, and return a function that imports statements and runs 20 operations."""
    server.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int); INSERT INTO {table} VALUES (1, 0)")

    def import_and_run(*texts, **properties):
        record = stderr if isinstance(server, PostgreSQL) else general
        result = import_text(tmp_path, "".join(map(record, [*texts, "SHOW x"])))
        summary = run(server, result.scenario_file, operationcount=20, seed=1, **properties)
        assert "hunter2" not in str(dataclasses.asdict(summary))
        return summary

    yield import_and_run
    server.sql(f"DROP TABLE {table}")


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("writes", [False, True])
def test_the_reads_of_a_transaction_are_sent_and_its_writes_only_on_request(server, table, imported, writes):
    read, update = f"SELECT n FROM {table}", f"UPDATE {table} SET n = n + 1"
    summary = imported("BEGIN", f"{read} /* hunter2 */", update, "COMMIT", update, writes=writes)
    assert summary.accounting.ok == 20
    assert server.sql(read) == ("20" if writes else "0")
    reads = sum(calls.statements[read].count for calls in summary.calls.values() if read in calls.statements)
    assert 0 < reads < 20 if writes else reads == 20


@on(MariaDB, PostgreSQL)
def test_the_server_refuses_a_write_that_a_query_hides(server, table, imported):
    function, update = f"{table}_f", f"UPDATE {table} SET n = 1"
    if isinstance(server, PostgreSQL):
        server.sql(f"CREATE FUNCTION {function}() RETURNS int LANGUAGE sql AS '{update} RETURNING n'")
    else:
        server.sql(f"DELIMITER //\nCREATE FUNCTION {function}() RETURNS int BEGIN {update}; RETURN 1; END")
    summary = imported(f"SELECT {function}()")
    assert (summary.accounting.ok, server.sql(f"SELECT n FROM {table}")) == (0, "0")
    assert imported(f"SELECT {function}()", writes=True).accounting.ok == 20
    server.sql(f"DROP FUNCTION {function}")


@on(MariaDB, PostgreSQL)
def test_violated_constraints_are_counted_by_statement(server, table, imported):
    insert = f"INSERT INTO {table} VALUES"
    summary = imported("BEGIN", f"UPDATE {table} SET n = 5", f"{insert} (1, 1)", "COMMIT", writes=True)
    [calls] = summary.calls.values()
    assert (summary.accounting.ok, calls.expected) == (20, {"duplicate_key": 20})
    assert {text: each.failed for text, each in calls.statements.items() if each.failed} == {f"{insert} (?, ?)": 20}
    assert server.sql(f"SELECT n FROM {table}") == "0"


@on(MariaDB, PostgreSQL)
def test_results_tell_lists_of_different_lengths_apart(server, table, imported):
    read = f"SELECT n FROM {table} WHERE id IN"
    [calls] = imported(f"{read} (1, 2)", f"{read} (1, 2, 3)").calls.values()
    assert set(calls.statements) == {f"{read} (?, …) /* 2 values */", f"{read} (?, …) /* 3 values */"}


@on(MariaDB, PostgreSQL)
def test_an_error_does_not_quote_a_value(server, table, imported):
    summary = imported(f"INSERT INTO {table} VALUES (2, 'hunter2')", writes=True)
    assert summary.errors
    assert summary.accounting.ok == 0


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize(("row", "fails"), [(1, False), (2, True)])
def test_a_run_fails_if_no_read_finds_anything(server, table, imported, row, fails):
    summary = imported(f"SELECT n FROM {table} WHERE id = 3", f"SELECT count(*) FROM {table} WHERE id = {row}")
    assert any(problem.exit_code and problem.kind == "rows_not_found" for problem in summary.problems) == fails


@on(Redis)
def test_redis_gets_the_recorded_bytes_and_errors_hide_them(server, table, tmp_path):
    key = f"{table}:hunter2".encode()
    commands = [(b"MULTI",), (b"APPEND", key, b"\xff"), (b"GET", key), (b"EXEC",)]
    scenario = import_text(tmp_path, "".join(monitor(*words) for words in commands)).scenario_file
    empty = run(server, scenario, operationcount=5)
    assert [problem.kind for problem in empty.problems if problem.exit_code] == ["rows_not_found"]
    written = run(server, scenario, operationcount=5, writes=True)
    assert [problem for problem in written.problems if problem.exit_code] == []
    assert server.cli("BITCOUNT", key.decode()) == "40"
    server.cli("DEL", key.decode())

    scenario = import_text(tmp_path, monitor(b"SET", key, b"v").replace("SET", "JSON.SET")).scenario_file
    failed = run(server, scenario, writes=True)  # Redis quotes the arguments of an unknown command
    assert failed.errors
    assert "hunter2" not in str([dataclasses.asdict(summary) for summary in (empty, written, failed)])
