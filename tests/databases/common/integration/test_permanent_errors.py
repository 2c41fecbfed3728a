"""Errors that no retry can fix are reported with their cause, and stop a load early."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from scenariokit import load, perform
from serverkit import invoke
from servers import MariaDB, PostgreSQL, Redis, eventually
from shared_servers import on

import ycsbpy

MIB = 2**20


class OneOddValue(ycsbpy.Workload):
    def __init__(self, table, value):
        self.table, self.value = table, value
        self.fields = ycsbpy.Fields("field0", length=2 * MIB)

    def draw(self, phase, number):
        values = {"field0": self.value if number == 4 else b"x"}
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, b"key%d" % number, values=values)


def only_error_of_load(server, table, value, **properties):
    properties |= {"recordcount": 10, "threadcount": 2, **server.properties}
    summary = ycsbpy.load(workload=OneOddValue(table, value), database=server.database, properties=properties)
    [error] = summary.errors
    assert (error.count, summary.stopped_by) == (1, "")
    assert not (summary.attempts and summary.attempts.failed)
    assert "connections_lost" not in [problem.kind for problem in summary.problems]
    return error


def documents(table, size, clause=""):
    scenario = ycsbpy.Scenario(table, tables=[table])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int, body text)")

    @scenario.load
    async def add(db, draw):
        await db.sql(f"INSERT INTO {table} VALUES ($1, $2){clause}", draw.number, "x" * size)

    @scenario.operation
    async def idle(db, draw):
        pass

    return scenario


@pytest.fixture
def small_packets(server):
    server.sql(f"SET GLOBAL max_allowed_packet = {MIB}")
    yield
    server.sql("SET GLOBAL max_allowed_packet = DEFAULT")


def test_a_value_of_the_wrong_type_is_no_lost_connection(server, table):
    assert only_error_of_load(server, table, object()).error in ("not_bytes", "bad_document", "raised_TypeError")


@on(MariaDB)
@pytest.mark.usefixtures("small_packets")
@pytest.mark.parametrize("engine", ["native", "python"])
def test_a_record_above_max_allowed_packet(server, table, engine):
    error = only_error_of_load(server, table, b"x" * 2 * MIB, engine=engine)
    assert (error.outcome, error.error) == ("FAILED", "net_packet_too_large")


@on(MariaDB)
@pytest.mark.usefixtures("small_packets")
@pytest.mark.parametrize("prepare", ["always", "never"])
def test_a_statement_above_max_allowed_packet(server, table, prepare):
    settings = {"mysql.prepare": prepare}
    summary = load(server, documents(table, 2 * MIB), recordcount=2, threadcount=1, **settings)
    assert [(one.outcome, one.error) for one in summary.errors] == [("FAILED", "net_packet_too_large")]
    assert "connections_lost" not in [problem.kind for problem in summary.problems]
    _, rows = perform(server, lambda db: db.sql("SELECT LENGTH($1)", "x" * (MIB - 40)), **settings)
    assert rows == [(MIB - 40,)]


@on(PostgreSQL)
@pytest.mark.parametrize("clause", ["", " ON CONFLICT DO NOTHING"])
def test_a_batch_of_large_records_has_several_transactions(server, table, clause):
    assert load(server, documents(table, MIB, clause), recordcount=10, **{"batch.size": 10}).records == 10
    assert server.sql(f"SELECT COUNT(*) FROM {table} GROUP BY xmin::text ORDER BY 1").split() == ["2", "8"]


@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.in_ci_with(engine=["native"])
def test_a_load_stops_at_maxmemory_and_can_be_resumed(engine, monkeypatch):
    monkeypatch.setattr("ycsbpy.runner.run_monitor.PERMANENT_ERRORS_LIMIT_S", 0)

    def fill():
        assert eventually(lambda: int(server.cli("dbsize")) > 10)
        server.cli("config", "set", "maxmemory", 1)

    with Redis() as server, ThreadPoolExecutor() as pool:
        filled = pool.submit(fill)
        output = invoke(server, "load --target 50", 1, recordcount=2000, engine=engine).output
        filled.result()
        assert "OOM command not allowed" in output.splitlines()[-1]
        server.cli("config", "set", "maxmemory", 0)
        invoke(server, "load --resume")
        assert "2,000 of 2,000" in invoke(server, "verify data").output
