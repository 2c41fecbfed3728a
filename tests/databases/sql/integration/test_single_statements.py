"""The built-in tests of one statement send the same and report the same in the native engine as in coroutines."""

import re
from dataclasses import replace

import pytest
from scenariokit import load, run
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.scenario.single_statements import SINGLE_STATEMENT_OPERATIONS

ENGINES = ("native", "python")
SIZES = {"oltp": {"recordcount": 20, "tables": 2}, "tpcb": {"recordcount": 20}}
HOLES = {"oltp": "DELETE FROM oltp_rows WHERE id < 9", "tpcb": "DELETE FROM tpcb_accounts WHERE aid < 9"}


@pytest.fixture(autouse=True)
def _without_tables_afterwards(server):
    yield
    for model in SIZES:
        invoke(server, f"drop --yes -P {model}")


def load_with_holes(server, model):
    load(server, model, seed=1, dropdata=True, **SIZES[model])
    server.sql(HOLES[model])


def without_times(summary):
    [(name, calls)] = summary.calls.items()
    statements = {text: replace(counts, sum_ns=0, max_ns=0) for text, counts in calls.statements.items()}
    assert all(0 < counts.max_ns <= counts.sum_ns for counts in calls.statements.values())
    calls = replace(calls, own_ns=0, statements=statements)
    failures = [problem.text for problem in summary.problems if problem.exit_code]
    return name, calls, summary.accounting, summary.errors, failures, set(summary.series), summary.sql_scenario


def mysql_requests(data):
    """The prepared statements, and each execution with its statement. Their ids count up from the lowest one."""
    packets = []
    while data:
        end = 4 + int.from_bytes(data[:3], "little")
        packets += [data[4:end]] if data[3] == 0 else []
        data = data[end:]
    prepared = [packet[1:] for packet in packets if packet[0] == 0x16]
    executed = [(int.from_bytes(packet[1:5], "little"), packet[5:]) for packet in packets if packet[0] == 0x17]
    statements = dict(zip(sorted({number for number, _ in executed}), prepared, strict=False))
    return prepared, [(statements[number], values) for number, values in executed]


def postgres_requests(data):
    statements, executed = {}, []
    while data:
        start = 1 if data[0] else 0  # the first messages have no type
        end = start + int.from_bytes(data[start : start + 4])
        kind, body, data = data[:start], data[start + 4 : end], data[end:]
        if kind == b"P":
            name, statements[name] = body.split(b"\0", 1)
        elif kind == b"B":
            _, name, values = body.split(b"\0", 2)
            executed.append((statements[name], values))
    return [statement for name, statement in statements.items() if name], executed


def run_and_listen(server, model, **properties):
    """The summary, and what was prepared and executed on the client's connection."""
    with Proxy(server.port) as proxy:
        summary = run(server, model, **properties, **server.properties_at(proxy.port))
    [data] = [data for data in proxy.requests.values() if re.search(rb"WHERE a?id = [?$]", data)]
    return summary, *(mysql_requests if server.database == "mysql" else postgres_requests)(bytes(data))


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize(
    ("model", "test"), [(model, test) for model, tests in SINGLE_STATEMENT_OPERATIONS.items() for test in tests]
)
def test_both_paths_send_and_report_the_same(server, model, test):
    results = []
    for engine in ("auto", "python"):
        load_with_holes(server, model)
        summary, _, executed = run_and_listen(
            server, model, test=test, engine=engine, seed=7, valueseed=0, operationcount=40
        )
        assert (summary.engine, len(executed)) == (engine.replace("auto", "native"), 40)
        results.append((executed, without_times(summary)))
    assert results[0] == results[1]


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
def test_a_rejected_statement_is_the_same_programming_error(server):
    load_with_holes(server, "oltp")
    server.sql("ALTER TABLE oltp_rows DROP COLUMN c; ALTER TABLE oltp_rows2 DROP COLUMN c")
    # With two tables, the statement that failed most often would depend on when the run stops.
    native, python = (invoke(server, "run -P oltp_point_select", 1, engine=each, seed=1, tables=1) for each in ENGINES)
    assert "oltp.py:" in native.stderr
    assert native.stderr == python.stderr


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
def test_a_lost_response_is_unknown_and_the_client_reconnects(server):
    load_with_holes(server, "oltp")
    server.sql("UPDATE oltp_rows2 SET c = 'to be lost'")
    for engine in ENGINES:
        with Proxy(server.port) as proxy:
            proxy.replace_reply(containing=b"to be lost", by=b"\x01\0\0\x09garbage")
            place = server.properties_at(proxy.port)
            summary = run(server, "oltp_point_select", engine=engine, seed=1, operationcount=20, **place)
        statements = summary.calls["point_select"].statements.values()
        assert (summary.accounting.ok, summary.accounting.unknown) == (19, 1)
        assert (sum(each.count for each in statements), sum(each.failed for each in statements)) == (20, 1)


@on(MariaDB, PostgreSQL)
def test_the_engine_prepares_the_statements_of_all_tables_first(server):
    load_with_holes(server, "oltp")
    _, prepared, executed = run_and_listen(server, "oltp_update_non_index", engine="native")
    assert (len(prepared), len(executed)) == (2, 1)


@on(MariaDB, PostgreSQL)
def test_the_counts_of_threads_add_up_to_what_the_server_did(server):
    load(server, "oltp", recordcount=200, dropdata=True)
    before = int(server.sql("SELECT SUM(k) FROM oltp_rows"))
    summary = run(server, "oltp_update_index", operationcount=300, threadcount=6, **{"native.threads": 3})
    [counts] = summary.calls["update_index"].statements.values()
    assert counts.count == summary.accounting.ok == int(server.sql("SELECT SUM(k) FROM oltp_rows")) - before == 300


@on(PostgreSQL)
def test_all_other_work_needs_coroutines(server, tmp_path):
    load_with_holes(server, "oltp")
    copy = tmp_path / "oltp.py"
    copy.write_text(builtin_scenario_paths()["oltp"].read_text())
    assert run(server, "oltp_update_index", index_updates=2).engine == "python"
    assert run(server, "oltp_update_index", **{"weight.point_select": 1}).engine == "python"
    assert run(server, copy, test="point_select").engine == "python"
