"""What only the SQL drivers have to get right: names, tables that exist already, transactions and statements."""

import asyncio
import json
import signal
import socket
from contextlib import ExitStack

import pytest
from click.testing import CliRunner
from processes import until
from serverkit import arguments, driver_for, invoke, session_on, started
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

from ycsbpy.cli.app import app
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Operation, OpKind, Outcome
from ycsbpy.testing.driver_contract import Session


@pytest.fixture(params=[MariaDB, PostgreSQL], ids=lambda kind: kind.name)
def server(request, shared_servers):
    return shared_servers.of(request.param)


def test_names_stay_names(server, table):
    server.sql(f"CREATE TABLE {table} (id INT)")
    name = f"a`b\"c'; DROP TABLE {table}; -- ?%s$1"
    invoke(server, "load -P workloada", table=name, recordcount=5, fieldnameprefix='x`"y ', dataintegrity=True)
    invoke(server, "run -P workloada", table=name, operationcount=10)
    assert "dropped the table" in invoke(server, "drop --yes", table=name).stdout
    assert server.sql(f"SELECT count(*) FROM {table}") == "0"


@pytest.mark.parametrize("command", ["load -p recordcount=5", "load -p recordcount=5 -p dropdata=true", "drop --yes"])
def test_the_table_of_an_application_is_left_alone(server, table, command):
    server.sql(f"CREATE TABLE {table} (id INT, field0 TEXT); INSERT INTO {table} VALUES (1, 'precious')")
    assert "benchmark" in invoke(server, command, 2, table=table).stderr
    assert server.sql(f"SELECT field0 FROM {table}") == "precious"


@pytest.mark.parametrize(
    ("properties", "reason"),
    [
        ({"fieldlength": 11}, "holds 10 bytes in field0, but values have up to 11"),
        ({"fieldcount": 2}, "no column field1"),
    ],
)
def test_a_table_without_room_is_refused_before_the_load(server, table, properties, reason):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 VARCHAR(10))")
    properties = {"table": table, "recordcount": 5, "fieldcount": 1, "fieldlength": 10, **properties}
    assert reason in invoke(server, "load", 2, **properties).stderr
    assert server.sql(f"SELECT count(*) FROM {table}") == "0"
    invoke(server, "load", dropdata=True, **properties)


def test_a_value_is_never_cut(server, table, request):
    if server.database == "mysql":
        server.sql("SET GLOBAL sql_mode = ''")
        request.addfinalizer(lambda: server.sql("SET GLOBAL sql_mode = DEFAULT"))
    with session_on(server, table, fieldlength=3) as session:
        assert session.insert(table, b"key", {"field0": b"four"}).outcome is Outcome.FAILED
        assert session.read(table, b"key").outcome is Outcome.NOT_FOUND


def test_a_batch_with_more_parameters_than_a_statement_takes(server, table):
    rows = [Operation(0, OpKind.INSERT, b"k%d" % number, values={"field0": b"v"}) for number in range(700)]
    with session_on(server, table, fieldcount=100, fieldlength=1) as session:
        assert {result.outcome for result in session.finish(session.driver.batch_insert(table, rows))} == {Outcome.OK}
        session.delete(table, b"k0")
        deleted = session.finish(session.driver.batch_delete(table, rows[:3]))
    assert [result.outcome for result in deleted] == [Outcome.NOT_FOUND, Outcome.OK, Outcome.OK]
    assert server.sql(f"SELECT count(*) FROM {table}") == "697"


def test_more_statements_than_a_connection_keeps(server, table):
    with session_on(server, table, fieldcount=80, fieldlength=2) as session:
        session.insert(table, b"key", {})
        values = {f"field{number}": b"%d" % number for number in range(80)}
        for name, value in [*values.items(), ("field0", b"0")]:
            assert session.update(table, b"key", {name: value}).outcome is Outcome.OK
        assert session.read(table, b"key").row == values


def test_a_connection_that_the_server_has_closed_costs_no_operation(server, table):
    with session_on(server, table) as session:
        assert session.insert(table, b"key", {}).outcome is Outcome.OK
        (connection,) = session.driver._pool._idle
        if server.database == "pg":
            server.sql(f"SELECT pg_terminate_backend({connection._library.get_server_pid()})")
        else:
            server.sql(f"KILL {connection.library.thread_id()}")
        assert until(lambda: session.finish(session.driver.catalog().is_empty(table)) or not connection.is_open())
        assert session.insert(table, b"key", {}).outcome is Outcome.OK


def test_transfers_are_transactions(server, table):
    invoke(server, "load -P closedeconomy", table=table, recordcount=4)
    invoke(server, "run -P closedeconomy --threads 8", table=table, operationcount=100)
    invoke(server, "verify economy -P closedeconomy", table=table)


def test_the_shell_creates_its_table(server, table):

    words = [*arguments(server, "shell", {"table": table}), "-c", "insert k field1=hello", "-c", "scan a 5"]
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert (result.exit_code, "hello" in result.stdout) == (0, True), result.output


def test_a_trace_of_sizes_gets_text_and_room(server, table, tmp_path):
    trace = tmp_path / "trace.csv"
    trace.write_text("0,a,1,500,1,get,0\n0,b,1,700,1,set,0\n0,b,1,700,1,get,0\n")
    invoke(server, f"replay {trace} --preload --json {tmp_path}/report.json", table=table)
    assert json.loads((tmp_path / "report.json").read_text())["phases"][-1]["accounting"]["ok"] == 3
    assert server.sql(f"SELECT max(length(field0)) FROM {table}") == "700"
    trace.write_text(f"0,{'k' * 65},65,5,1,set,0\n")
    assert "keys of up to 65 bytes" in invoke(server, f"replay {trace}", 2, table=table).stderr


@on(MariaDB)
def test_instances_get_connections_in_turn(server, table):
    with ExitStack() as second:
        port = second.enter_context(Proxy(server.port)).port
        driver = driver_for(server, **{"tidb.instances": f"{server.address}, 127.0.0.1:{port}", "mysql.port": port})
        with Session(driver) as session:
            second.close()
            with pytest.raises(ClusterError, match=f"127.0.0.1:{port}: nothing listens there .4 clients .* 2 got one"):
                session.finish(driver.expect_clients(4))
            reads = session.at_once([(OpKind.READ, table, b"key", None)] * 8)
    assert {read.outcome for read in reads} == {Outcome.NOT_FOUND}


@on(MariaDB)
def test_an_interrupt_while_the_clients_of_a_load_connect_leaves_the_table(server, table):
    invoke(server, "load", table=table, recordcount=3)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(120)
        instances = {"tidb.instances": f"{server.address},127.0.0.1:{silent.getsockname()[1]}"}
        with started(server, "load --threads 4 -p dropdata=true", table=table, recordcount=8, **instances) as load:
            with silent.accept()[0]:
                load.send_signal(signal.SIGINT)
                output, _ = load.communicate()
            assert load.returncode == 130, output
    assert "Traceback" not in output
    assert server.sql(f"SELECT COUNT(*) FROM {table}") == "3"


@pytest.mark.release
@on(PostgreSQL)
def test_workers_load_after_one_drop(server, table):
    invoke(server, "load", table=table, recordcount=50, fieldcount=1)
    with started(server, "load --workers 2 --threads 4", table=table, recordcount=20, dropdata=True) as load:
        output, _ = load.communicate()
    assert (load.returncode, server.sql(f"SELECT count(field9) FROM {table}")) == (0, "20"), output


def test_notes_are_written_while_the_statistics_wait_for_a_lock(server, table):
    async def meanwhile(driver):
        holder, catalog = await driver.dialect.connect_with_timeout(), driver.catalog()
        await holder.execute_unprepared(
            f"BEGIN; LOCK {table}" if server.database == "pg" else f"LOCK TABLES {table} WRITE"
        )
        analysis = asyncio.ensure_future(catalog.analyze(table))
        await asyncio.sleep(0)
        await catalog.write_note(table, "alive", "yes")
        has_waited = not analysis.done()
        await holder.close_gracefully()
        await analysis
        return has_waited

    with session_on(server, table) as session:
        assert session.finish(meanwhile(session.driver))
