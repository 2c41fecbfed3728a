"""``expect=``, ``Rollback`` and ``on_connect`` on real servers."""

import asyncio
import contextlib

import pytest
from mongodb_clusters import SetOfOne
from mysql_family import MySQL
from scenariokit import answer_of, load, run
from servers import Etcd, MariaDB, PostgreSQL, Redis
from shared_servers import on

import ycsbpy
from ycsbpy.errors import RunError, UsageError

SQL = (PostgreSQL, MariaDB)


def insert(db, server, table, number):
    if server.database == "mongodb":
        return db.command({"insert": table, "documents": [{"_id": number}]})
    return db.sql(f"INSERT INTO {table} VALUES ($1)", number)


def numbers_in(server, table):
    if server.database == "mongodb":
        found = answer_of(server, lambda db: db.command({"find": table}))["cursor"]["firstBatch"]
        return sorted(document["_id"] for document in found)
    return [number for (number,) in answer_of(server, lambda db: db.sql(f"SELECT id FROM {table} ORDER BY id"))]


@pytest.fixture
def with_one(server, table):
    """A table that has the number 1."""
    if server.database != "mongodb":
        server.sql(f"CREATE TABLE {table} (id int PRIMARY KEY CHECK (id < 100))")
    answer_of(server, lambda db: insert(db, server, table, 1))
    return table


def run_expecting(server, function, *, transaction=True, expect=("duplicate_key",), **properties):
    scenario = ycsbpy.Scenario("expecting")

    @scenario.operation(transaction=transaction, expect=expect)
    async def it(db, draw):
        await function(db)

    return run(server, scenario, **properties)


def outcomes(summary):
    return summary.accounting.ok, [error.error for error in summary.errors], summary.calls["it"].expected


@on(*SQL, SetOfOne)
@pytest.mark.parametrize("ending", ["rollback", "duplicate_key"])
def test_an_expected_end_rolls_the_transaction_back(server, with_one, ending):
    async def work(db):
        await insert(db, server, with_one, 2)
        if ending == "rollback":
            raise ycsbpy.Rollback
        await asyncio.gather(insert(db, server, with_one, 1), insert(db, server, with_one, 3))

    summary = run_expecting(server, work, operationcount=3)
    assert outcomes(summary) == (3, [], {ending: 3})
    assert not [problem for problem in summary.problems if problem.exit_code or "Connections" in problem.title]
    assert numbers_in(server, with_one) == [1]


@pytest.mark.parametrize(
    ("kind", "statement", "stays"),
    [
        (PostgreSQL, "COMMIT", True),
        (PostgreSQL, "COMMIT AND CHAIN", True),
        (PostgreSQL, "BEGIN", False),
        (PostgreSQL, "CREATE INDEX ON {table} (id)", False),
        (MariaDB, "COMMIT", True),
        (MariaDB, "START TRANSACTION", True),
        (MariaDB, "CREATE INDEX second ON {table} (id)", True),
        (MariaDB, "CREATE TEMPORARY TABLE {table}_t (id int)", False),
    ],
)
def test_a_rollback_after_a_commit_is_a_failure(shared_servers, kind, table, statement, stays):
    server = shared_servers.of(kind)
    server.sql(f"CREATE TABLE {table} (id int)")

    async def work(db):
        await db.sql("BEGIN")  # as the first statement, it commits nothing
        await insert(db, server, table, 2)
        await db.sql(statement.format(table=table))
        raise ycsbpy.Rollback

    summary = run_expecting(server, work)
    assert numbers_in(server, table) == [2] * stays
    assert outcomes(summary) == ((0, ["raised_UsageError"], {}) if stays else (1, [], {"rollback": 1}))


@on(MariaDB, MySQL)
@pytest.mark.parametrize(("ending", "is_caught"), [("rollback", True), ("duplicate_key", False)])
def test_a_rollback_that_the_engine_cannot_do_is_a_failure(server, with_one, ending, is_caught):
    server.sql(f"ALTER TABLE {with_one} ENGINE=MyISAM")

    async def work(db):
        await insert(db, server, with_one, 2)
        if ending == "rollback":
            raise ycsbpy.Rollback
        await insert(db, server, with_one, 1)

    async def catching(db):
        with contextlib.suppress(Exception):
            await db.transaction(work)

    summary = run_expecting(server, catching if is_caught else work, transaction=not is_caught)
    assert (outcomes(summary)[:2], numbers_in(server, with_one)) == ((0, ["raised_UsageError"]), [1, 2])


@on(*SQL)
@pytest.mark.parametrize(("writes", "statements"), [(False, 1), (True, 1), (True, 2)])
def test_a_setting_of_before_run_reaches_no_client(server, writes, statements):
    scenario, seen = ycsbpy.Scenario("settings"), set()
    name, query = ("lock_timeout", "SHOW lock_timeout")
    if server.database == "mysql":
        name, query = ("lock_wait_timeout", "SELECT @@lock_wait_timeout")

    @scenario.before_run(writes=writes)
    async def configure(db):
        await db.sql("; ".join([f"SET {name} = 77"] * statements))

    @scenario.operation
    async def look(db, draw):
        seen.add(str((await db.sql(query))[0][0]))

    with pytest.raises(UsageError, match=r"on_connect.*--force"):
        run(server, scenario)
    assert not seen
    summary = run(server, scenario, threadcount=4, operationcount=20, force=True)
    assert len(seen) == 1
    assert seen.isdisjoint({"77", "77ms"})
    assert ["on_connect" in each.text for each in summary.problems if each.title == "Settings not kept"] == [True]

    @scenario.on_connect
    async def configure_client(db):
        await db.sql(f"SET {name} = 77")

    seen.clear()
    assert "Settings not kept" not in str(run(server, scenario).problems)
    assert seen in ({"77"}, {"77ms"})


@on(*SQL, Etcd)
@pytest.mark.parametrize("transaction", ["optimistic", "pessimistic"])
def test_calls_on_keys_are_rolled_back(server, table, transaction):
    async def work(db):
        assert await db.get(b"key") is None
        await db.put(b"key", b"value")
        raise ycsbpy.Rollback

    summary = run_expecting(server, work, transaction=transaction, table=table, operationcount=2)
    assert outcomes(summary) == (2, [], {"rollback": 2})


@on(*SQL)
@pytest.mark.parametrize("transaction", [True, False])
def test_the_function_goes_on_after_a_caught_refusal(server, with_one, transaction):
    async def work(db):
        await insert(db, server, with_one, 2)
        await asyncio.gather(*(insert(db, server, with_one, number) for number in (1, 3, 2)), return_exceptions=True)
        await insert(db, server, with_one, 4)
        with contextlib.suppress(Exception):
            await insert(db, server, with_one, 4)

    assert outcomes(run_expecting(server, work, transaction=transaction)) == (1, [], {"duplicate_key": 3})
    assert numbers_in(server, with_one) == [1, 2, 3, 4]


@on(*SQL)
def test_another_refusal_fails_the_operation_even_if_it_is_caught(server, with_one):
    async def work(db):
        for number in (2, 1, 100, 3):
            with contextlib.suppress(Exception):
                await insert(db, server, with_one, number)

    summary = run_expecting(server, work)
    assert (summary.accounting.failed, numbers_in(server, with_one)) == (1, [1])


@on(SetOfOne)
@pytest.mark.parametrize("more", [[], [3]])
def test_a_transaction_that_the_refusal_has_ended_is_no_success(server, with_one, more):
    async def work(db):
        await insert(db, server, with_one, 2)
        with contextlib.suppress(Exception):
            await insert(db, server, with_one, 1)
        for number in more:
            await insert(db, server, with_one, number)

    summary = run_expecting(server, work)
    assert (summary.accounting.failed, numbers_in(server, with_one)) == (1, [1])
    assert "cannot go on" in summary.errors[0].example


@on(MariaDB)
def test_no_statement_commits_by_itself_after_a_refusal_that_has_rolled_all_back(server, with_one):
    server.sql(f"DELIMITER //\nCREATE PROCEDURE {with_one}() BEGIN ROLLBACK; INSERT INTO {with_one} VALUES (1); END//")

    async def work(db):
        with contextlib.suppress(Exception):
            await db.sql(f"CALL {with_one}()")
        await insert(db, server, with_one, 2)

    assert (run_expecting(server, work).accounting.ok, numbers_in(server, with_one)) == (0, [1])


@on(PostgreSQL)
def test_only_an_operation_that_expects_a_refusal_sends_savepoints(server, with_one):
    def texts(**options):
        return list(run_expecting(server, lambda db: db.sql("SELECT 1"), **options).calls["it"].statements)

    assert texts(expect=()) == ["BEGIN", "SELECT 1", "COMMIT"]
    assert "SAVEPOINT ycsbpy" in texts()


@on(Redis)
@pytest.mark.parametrize(("second", "result"), [("PING", (1, [], {"wrongtype": 1})), ("GET", (0, ["wrongtype"], {}))])
def test_an_expected_error_hides_no_other_one_of_its_pipeline(server, table, second, result):
    server.cli("SET", table, "text")
    summary = run_expecting(
        server, lambda db: db.command([("LLEN", table), (second,)]), transaction=False, expect=["wrongtype"]
    )
    assert outcomes(summary) == result


def marking_scenario(server, table):
    """Its function of ``on_connect`` marks the session. The returned function reads the mark."""
    scenario = ycsbpy.Scenario(table, tables=[table], recordcount=4)
    scenario.parameter("mark", "set")
    is_pg = server.database == "pg"

    @scenario.on_connect
    async def configure(db, mark):
        await db.sql("SELECT set_config('my.mark', $1, false)" if is_pg else "SET @mark = $1", mark)

    async def mark_of(db):
        [(mark,)] = await db.sql("SELECT current_setting('my.mark', true)" if is_pg else "SELECT CONCAT(@mark)")
        return mark

    return scenario, mark_of


@on(*SQL)
def test_each_connection_of_the_clients_is_set_up_and_no_other(server, table):
    scenario, mark_of = marking_scenario(server, table)
    of_clients, of_others, numbers = [], [], set()

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int)")
        of_others.append(await mark_of(db))

    @scenario.load
    async def add(db, draw):
        await insert(db, server, table, draw.number)
        of_clients.append(await mark_of(db))

    @scenario.before_run
    async def look(db):
        of_others.append(await mark_of(db))

    @scenario.operation
    async def it(db, draw):
        of_clients.append(await mark_of(db))
        is_pg = server.database == "pg"
        [(number,)] = await db.sql("SELECT pg_backend_pid()" if is_pg else "SELECT CONNECTION_ID()")
        numbers.add(number)
        await db.sql(f"SELECT pg_terminate_backend({number})" if is_pg else f"KILL {number}")

    load(server, scenario, threadcount=2)
    summary = run(server, scenario, threadcount=2, operationcount=6)
    assert (of_clients, of_others, len(numbers)) == (["set"] * 10, [None, None], 6)
    assert not any("my.mark', $1" in text or "SET @" in text for text in summary.calls["it"].statements)


@on(*SQL)
def test_a_mistake_in_on_connect_is_named_before_the_run(server):
    scenario = ycsbpy.Scenario("wrong")

    @scenario.on_connect
    async def configure(db):
        await db.sql("SET nonsense")

    @scenario.operation
    async def it(db, draw):
        raise AssertionError

    with pytest.raises(RunError, match=r"^configure has failed: test_expected_refusals.py:\d+"):
        run(server, scenario)
