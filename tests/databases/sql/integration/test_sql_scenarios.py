"""``db.sql`` on real servers: values, transactions, mistakes and lost connections."""

import asyncio
import contextvars
import datetime as dt
import time
import uuid
from decimal import Decimal

import pytest
from scenariokit import answer_of, perform, run
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.report.formatting.call_counts import describe_database_call_outcomes

pytestmark = on(MariaDB, PostgreSQL)


@pytest.fixture
def counters(server, table):
    """A table with the rows (1, 0) and (2, 0)."""

    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int NOT NULL)")
        await db.sql(f"INSERT INTO {table} VALUES (1, 0), (2, 0)")

    answer_of(server, create)
    return table


def values_in(server, table):
    return [n for (n,) in answer_of(server, lambda db: db.sql(f"SELECT n FROM {table} ORDER BY id"))]


def outcome_of(summary):
    counts = summary.accounting
    return {"ok": counts.ok, "failed": counts.failed, "unknown": counts.unknown}


@pytest.mark.sanitized
def test_values_come_back_alike_on_both_servers(server, table):
    is_mysql = server.database == "mysql"
    text, data, moment = (
        ("text CHARACTER SET utf8mb4", "blob", "datetime(6)") if is_mysql else ("text", "bytea", "timestamp")
    )
    columns = [
        "boolean",
        "bigint",
        "double precision",
        "decimal(30, 2)",
        text,
        data,
        "date",
        moment,
        "time",
        "char(40)",
    ]
    identifier = uuid.UUID(int=7)
    given = (True, -(2**63), 0.1, Decimal("12345678901234567890.25"), "ä'\\$1?😀", bytes(range(256)))
    others = (dt.date(2024, 2, 29), dt.datetime(2024, 2, 29, 1, 2, 3, 450000), dt.time(23, 59, 1), identifier)  # noqa: DTZ001
    as_text = ("2024-02-29", "2024-02-29 01:02:03.45", "23:59:01", str(identifier))

    async def round_trip(db):
        await db.sql(f"CREATE TABLE {table} ({', '.join(f'c{i} {kind}' for i, kind in enumerate(columns))})")
        insert = f"INSERT INTO {table} VALUES ({', '.join(f'${i + 1}' for i in range(len(columns)))})"
        assert (await db.sql(insert, *given, *others)).changed == 1
        await db.sql(insert, *[None] * len(columns))
        sums = await db.sql(f"SELECT COUNT(*), SUM(c1), '$1' FROM {table} WHERE c1 < $2 AND $1 = $1", 1, 0)
        return await db.sql(f"SELECT * FROM {table} ORDER BY c1 IS NULL"), sums

    rows, sums = answer_of(server, round_trip)
    assert rows == [(*given, *as_text), (None,) * len(columns)]
    assert [type(value) for value in rows[0][:6]] == [bool, int, float, Decimal, str, bytes]
    assert sums == [(1, -(2**63), "$1")]
    assert type(sums[0][1]) is int
    assert answer_of(server, lambda db: db.sql("SELECT CAST($1 AS decimal(30))", 2**63)) == [(2**63,)]


def test_changed_counts_matched_rows_and_large_results_arrive(server, counters):
    async def change(db):
        same = await db.sql(f"UPDATE {counters} SET n = 0")
        none = await db.sql(f"DELETE FROM {counters} WHERE id = $1", 3)
        [(long,)] = await db.sql("SELECT REPEAT($1, 3)", "x" * 300_000)
        return same.changed, none.changed, len(long)

    assert answer_of(server, change) == (2, 0, 900_000)


@pytest.mark.parametrize("level", ["repeatable read", "serializable"])
def test_conflicts_are_repeated_and_counted(server, counters, level):
    """Two clients lock the rows in opposite orders, and wait for each other after the first one."""
    scenario, arrived = ycsbpy.Scenario("conflict"), []

    @scenario.operation(transaction=level)
    async def both(db, draw):
        first, second = (1, 2) if draw.number else (2, 1)
        await db.sql(f"UPDATE {counters} SET n = n + 1 WHERE id = $1", first)
        arrived.append(draw.number)
        while len(arrived) < 2:  # noqa: ASYNC110
            await asyncio.sleep(0.001)
        await db.sql(f"UPDATE {counters} SET n = n + 1 WHERE id = $1", second)

    summary = run(server, scenario, operationcount=2, threadcount=2)
    assert outcome_of(summary) == {"ok": 2, "failed": 0, "unknown": 0}
    assert summary.calls["both"].repeated_transactions >= 1
    assert values_in(server, counters) == [2, 2]


def test_a_wrong_statement_names_its_line_and_its_transaction_has_failed(server, counters):
    async def wrong(db):
        await db.sql(f"UPDATE {counters} SET n = 5")
        await db.sql(f"SELECT nothing_like_it FROM {counters}")

    summary, _ = perform(server, wrong, transaction=True, operationcount=3)
    assert outcome_of(summary) == {"ok": 0, "failed": 3, "unknown": 0}
    [error] = summary.errors
    assert error.example.startswith("scenariokit.py:")
    assert "nothing_like_it" in error.example
    assert values_in(server, counters) == [0, 0]


def test_an_operation_that_fails_after_a_commit_is_unknown(server, counters):
    async def half(db):
        await db.sql(f"UPDATE {counters} SET n = 5 WHERE id = 1")
        await db.sql(f"INSERT INTO {counters} VALUES (2, 0)")

    assert outcome_of(perform(server, half)[0]) == {"ok": 0, "failed": 0, "unknown": 1}


def test_no_statement_follows_a_failure_that_a_transaction_has_caught(server, counters):
    async def careless(db):
        for statement in (f"INSERT INTO {counters} VALUES (2, 0)", f"UPDATE {counters} SET n = 5"):
            await asyncio.gather(db.sql(statement), return_exceptions=True)

    assert outcome_of(perform(server, careless, transaction=True)[0]) == {"ok": 0, "failed": 1, "unknown": 0}
    assert values_in(server, counters) == [0, 0]


def test_gathered_statements_are_sent_in_order(server, counters):
    async def gathered(db):
        await asyncio.gather(*(db.sql(f"UPDATE {counters} SET n = n * 10 + $1", digit) for digit in (1, 2, 3)))

    answer_of(server, gathered, transaction=True)
    assert values_in(server, counters) == [123, 123]


@pytest.mark.sanitized
def test_asyncio_works_between_statements(server, counters):
    variable, seen = contextvars.ContextVar("variable"), []
    sleep = "SELECT SLEEP(60)" if server.database == "mysql" else "SELECT pg_sleep(60)"

    async def add_one(db):
        await db.sql(f"UPDATE {counters} SET n = n + 1 WHERE id = 1")

    async def function(db):
        task = asyncio.current_task()
        await db.transaction(add_one)
        variable.set(1)
        await asyncio.sleep(0)
        await db.sql("SELECT 1")
        seen.append((asyncio.current_task() is task, variable.get()))
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.01):
                await db.sql(sleep)
        seen.append(await db.sql("SELECT 2"))

    summary, _ = perform(server, function)
    assert seen == [(True, 1), [(2,)]]
    assert outcome_of(summary) == {"ok": 0, "failed": 0, "unknown": 1}
    assert values_in(server, counters) == [1, 0]


def test_the_time_limit_of_a_statement_begins_when_it_is_sent(server):
    sleep = "SLEEP" if server.database == "mysql" else "pg_sleep"

    async def function(db):
        await db.sql("SELECT 1")
        held = db.sql(f"SELECT 2, {sleep}(0.05)")  # it is sent when the event loop has used all answers
        time.sleep(3)  # noqa: ASYNC251  the scenario blocks the event loop
        return await held

    [(answer, _)] = answer_of(server, function, **dict.fromkeys(server.impatient, "3s"))
    assert answer == 2


def test_a_statement_after_the_end_of_its_transaction_is_not_sent(server, counters):
    async def keep(db):
        await db.sql("SELECT 1")
        return db

    async def late(db):
        ended = await db.transaction(keep)
        await ended.sql(f"UPDATE {counters} SET n = 5")

    assert outcome_of(perform(server, late)[0])["ok"] == 0
    assert values_in(server, counters) == [0, 0]


def test_a_transaction_that_is_left_open_fails_and_reaches_no_other_operation(server, counters):
    async def left_open(db):
        await db.sql("BEGIN")
        await db.sql(f"UPDATE {counters} SET n = n + 1")

    summary, _ = perform(server, left_open, operationcount=2)
    assert outcome_of(summary) == {"ok": 0, "failed": 2, "unknown": 0}
    assert "write transaction=True" in summary.errors[0].example
    assert values_in(server, counters) == [0, 0]


@pytest.mark.parametrize(("transaction", "outcome"), [(True, "failed"), (False, "unknown")])
@pytest.mark.sanitized
def test_a_lost_connection_is_unknown_only_if_something_may_be_committed(server, counters, transaction, outcome):
    scenario = ycsbpy.Scenario("lost")

    @scenario.operation(transaction=transaction)
    async def add(db, draw):
        await db.sql(f"UPDATE {counters} SET n = n + 1")
        if draw.number == 0:
            [(session,)] = await db.sql(
                "SELECT CONNECTION_ID()" if server.database == "mysql" else "SELECT pg_backend_pid()"
            )
            server.sql(
                f"KILL {session}" if server.database == "mysql" else f"SELECT pg_terminate_backend({session}, 60000)"
            )
            await db.sql(f"UPDATE {counters} SET n = n + 100")

    assert outcome_of(run(server, scenario, operationcount=2)) == {"ok": 1, "failed": 0, "unknown": 0, outcome: 1}
    assert values_in(server, counters) == ([1, 1] if transaction else [2, 2])


def test_operations_get_what_was_read_before_the_run_and_nothing_is_created(server, counters):
    scenario, seen = ycsbpy.Scenario(f"on_{counters}"), []

    @scenario.before_run
    async def ids(db):
        return [number for (number,) in await db.sql(f"SELECT id FROM {counters} ORDER BY id")]

    @scenario.operation
    async def look(db, draw, ids):
        notes = await asyncio.gather(db.sql("SELECT about FROM ycsbpy_notes"), return_exceptions=True)
        seen.append((ids, scenario.name in str(notes)))

    run(server, scenario)
    assert seen == [([1, 2], False)]


def test_each_statement_is_counted(server, counters):
    async def twice(db):
        for number in (1, 2):
            await db.sql(f"SELECT n\n   FROM {counters} WHERE id = $1", number)

    statements = perform(server, twice, transaction=True, operationcount=3)[0].calls["single"].statements
    counts = {text: each.count for text, each in statements.items()}
    assert counts == {"BEGIN": 3, f"SELECT n FROM {counters} WHERE id = $1": 6, "COMMIT": 3}


def test_values_in_the_text_get_a_warning(server):
    async def pasted(db):
        for number in range(300):
            await db.sql(f"SELECT {number}")

    summary, _ = perform(server, pasted)
    assert summary.accounting.ok == 1
    assert len(summary.calls["single"].statements) == 201
    assert "not with an f-string" in describe_database_call_outcomes(summary)[0][1]


def test_a_result_has_a_limit(server, monkeypatch):
    monkeypatch.setattr("ycsbpy.databases.sql.channels.MAX_RESULT_BYTES", 1 << 20)
    summary, _ = perform(server, lambda db: db.sql("SELECT REPEAT('x', 2000000)"), transaction=True)
    assert [(error.error, summary.accounting.failed) for error in summary.errors] == [("result_too_large", 1)]


def test_a_procedure_returns_its_last_result(server, table):
    async def call(db):
        if server.database == "mysql":
            await db.sql(f"CREATE PROCEDURE {table}(n int) BEGIN SELECT 'first', 'result'; SELECT n + 1; END")
        else:
            await db.sql(f"CREATE PROCEDURE {table}(INOUT int) AS $$ SELECT $1 + 1 $$ LANGUAGE sql")
        return [await db.sql(f"CALL {table}($1)", number) for number in (1, 2)]

    assert answer_of(server, call) == [[(2,)], [(3,)]]
