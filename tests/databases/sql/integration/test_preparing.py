"""Type lookups and preparing stay out of the measured time. A proxy records what each connection sends."""

import asyncio
from collections import Counter

import pytest
from scenariokit import load, perform, run
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.databases.sql.statements.postgres_types import ParameterTypes
from ycsbpy.scenario.script import ScenarioSourceFile

CLIENTS = 3
SIZES = {
    "oltp": {"recordcount": 200, "tables": 3},
    "tpcb": {"recordcount": 100},
    "tpcc": {"items": 50, "customers": 30},
}
MYSQL_COMMANDS = {0x16: "prepare", 0x17: "execute", 0x19: "close"}
POSTGRES_MESSAGES = {b"Py": "prepare", b"DS": "lookup", b"E\0": "execute", b"CS": "close"}
"""By their type and their first byte. The names of prepared statements begin with y."""


def requests_in(server, sent):
    """The names of one connection's requests."""
    while server.database == "pg" and sent[0] == 0:  # the first messages have no type
        sent = sent[int.from_bytes(sent[:4]) :]
    while sent:
        if server.database == "pg":
            size, name = 1 + int.from_bytes(sent[1:5]), POSTGRES_MESSAGES.get(sent[:1] + sent[5:6])
        else:
            size, name = 4 + int.from_bytes(sent[:3], "little"), MYSQL_COMMANDS.get(sent[4])
        if b"BEGIN" in sent[:size]:
            name = "begin"
        elif b"COMMIT" in sent[:size]:  # preparing it costs no round trip
            name = None
        if name:
            yield name
        sent = sent[size:]


def run_and_count(server, scenario, **properties):
    """Each client's requests before its first transaction and from then on."""
    with Proxy(server.port) as proxy:
        properties |= server.properties_at(proxy.port) | {"threadcount": CLIENTS, "seed": 1}
        properties["native.threads"] = 1  # with a thread each, a quick client could take another's only operation
        summary = run(server, scenario, **properties)
    assert summary.accounting.ok == summary.accounting.done
    clients = [list(requests_in(server, bytes(sent))) for sent in proxy.requests.values() if b"BEGIN" in sent]
    assert len(clients) == CLIENTS
    before = [Counter(names[: names.index("begin")]) for names in clients]
    return before, sum((Counter(names[names.index("begin") :]) for names in clients), Counter())


@pytest.fixture
def loaded(server, scenario):
    load(server, scenario, dropdata=True, **SIZES[scenario])
    yield
    ycsbpy.drop(scenario, database=server.database, properties=server.properties | SIZES[scenario])


@on(PostgreSQL, MariaDB)
@pytest.mark.each_value_once
@pytest.mark.usefixtures("loaded")
@pytest.mark.parametrize(("scenario", "statements", "operations"), [("tpcb", 5, 6), ("oltp", 27, 3), ("tpcc", 61, 80)])
def test_a_built_in_scenario_prepares_before_its_first_operation(server, scenario, statements, operations):
    before, measured = run_and_count(server, scenario, operationcount=operations, **SIZES[scenario])
    assert [(each["prepare"], each["execute"]) for each in before] == [(statements, 0)] * CLIENTS
    assert measured.keys() == {"begin", "execute"}


@on(PostgreSQL)
@pytest.mark.usefixtures("loaded")
@pytest.mark.parametrize("scenario", ["tpcb"])
@pytest.mark.parametrize(("engine", "expected"), [("python", {"lookup"}), ("native", set())])
def test_without_prepared_statements_only_the_types_are_looked_up(server, scenario, engine, expected):
    """For the engine, they are looked up on another connection."""
    before, measured = run_and_count(server, scenario, engine=engine, operationcount=6, **{"pg.prepare": "never"})
    assert sum(before, Counter()).keys() == expected
    assert measured.keys() == {"begin", "execute"}


@on(PostgreSQL)
@pytest.mark.parametrize(("prepare", "expected"), [("always", [("BEGIN", 3), ("COMMIT", 2)]), ("never", [])])
def test_begin_and_commit_are_prepared_like_other_statements(server, prepare, expected):
    scenario = ycsbpy.Scenario("control")
    query = "SELECT statement, generic_plans FROM pg_prepared_statements WHERE length(statement) < 7 ORDER BY 1"
    executions = []

    @scenario.operation(transaction=True)
    async def count_executions(db, draw):
        executions[:] = await db.sql(query)

    run(server, scenario, operationcount=3, threadcount=1, **{"pg.prepare": prepare})
    assert executions == expected


@on(MariaDB)
@pytest.mark.usefixtures("loaded")
@pytest.mark.parametrize("scenario", ["oltp"])
def test_preparing_ends_at_a_connections_share_of_the_servers_limit(server, scenario):
    server.sql("SET GLOBAL max_prepared_stmt_count = 70")
    try:
        before, _ = run_and_count(server, scenario, operationcount=3, **SIZES[scenario])
    finally:
        server.sql("SET GLOBAL max_prepared_stmt_count = DEFAULT")
    assert before == [{"prepare": 21}] * CLIENTS


@on(PostgreSQL)
@pytest.mark.usefixtures("loaded")
@pytest.mark.parametrize("scenario", ["oltp"])
def test_rows_that_are_not_converted_are_counted_like_those_of_a_copied_scenario(server, scenario):
    built_in, copied = (
        run(server, each, test="read_only", seed=1, **SIZES[scenario]).calls["read_only"]
        for each in (scenario, ScenarioSourceFile.read(scenario).load_fresh_copy())
    )
    assert built_in.keys_found == copied.keys_found > 14
    assert built_in.bytes_read == copied.bytes_read


@on(PostgreSQL)
def test_connections_and_operations_share_one_type_lookup(server, monkeypatch):
    monkeypatch.setattr(ParameterTypes, "type_lookup_timeout_s", 60)
    scenario, all_clients = ycsbpy.Scenario("lookups"), asyncio.Barrier(CLIENTS)

    async def add(db, draw):
        if draw.number < CLIENTS:
            await all_clients.wait()
        assert await db.sql("SELECT $1 + 1", 1) == [(2,)]

    for name in ("first", "second"):
        scenario.operation(name=name, transaction=True)(add)
    _, measured = run_and_count(server, scenario, operationcount=12)
    assert (measured["lookup"], measured["prepare"]) == (1, CLIENTS)


@on(PostgreSQL)
def test_a_connection_does_not_wait_for_a_lookup_that_its_own_lock_blocks(server, table):
    server.sql(f"CREATE TABLE {table} (id int)")
    query = f"SELECT id FROM {table} WHERE id = $1"

    async def read_twice(db):
        async def with_lock(transaction):
            await transaction.sql(f"LOCK TABLE {table}")
            blocked = asyncio.ensure_future(db.sql(query, 1))
            while not await transaction.sql("SELECT 1 FROM pg_locks WHERE NOT granted"):
                pass
            return await transaction.sql(query, 1), blocked

        rows, blocked = await db.transaction(with_lock)
        return rows, await blocked

    assert perform(server, read_twice)[1] == ([], [])
