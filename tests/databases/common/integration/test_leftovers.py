"""What ycsbpy gives up ends in the server. The server's own views are the judge."""

import asyncio
import contextlib
import itertools
import signal

import pytest
from balancer import balancer
from mongodb_clusters import SetOfOne
from mysql_family import MySQL
from pgbouncer import PgBouncer
from processes import until
from scenariokit import run
from serverkit import started
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.databases.common import cancellations

pymongo = pytest.importorskip("pymongo")

ALL = (PostgreSQL, PgBouncer, MariaDB, MySQL, SetOfOne)
ONLY_UPDATES = {"readproportion": 0, "updateproportion": 1, "recordcount": 1, "diagnosis": False}


@pytest.fixture(autouse=True)
def patient(monkeypatch):
    monkeypatch.setattr(cancellations, "_PENDING_CANCELS_TIMEOUT_S", 60)


@contextlib.contextmanager
def slow_updates(server, table):
    """The table has one record, and an update of it takes minutes."""
    ycsbpy.load("workloada", database=server.database, properties=server.properties, table=table, recordcount=1)
    if server.database == "mongodb":
        with pymongo.MongoClient(server.address) as client, client.start_session() as session:
            session.start_transaction()
            client.ycsb[table].update_one({}, {"$set": {"field0": b"held"}}, session=session)
            yield
        return
    trigger = f"CREATE TRIGGER {table} BEFORE UPDATE ON {table} FOR EACH ROW"
    if server.database == "pg":
        body = "'BEGIN PERFORM pg_sleep(300); RETURN NEW; END'"
        server.sql(f"CREATE FUNCTION {table}() RETURNS trigger LANGUAGE plpgsql AS {body}")
        server.sql(f"{trigger} EXECUTE FUNCTION {table}()")
    else:  # unlike SLEEP, this does not look whether the client is still there
        server.sql(f"{trigger} SET @slow = BENCHMARK(1e11, 1)")
    yield


def running(server, table):
    """How many updates of the table the server works on."""
    if server.database == "mongodb":
        found = server.command("currentOp", ns={"$regex": table}, op="update")
        return len(found["inprog"])
    if server.database == "pg":
        view = f"pg_stat_activity WHERE state = 'active' AND query ILIKE 'UPDATE%{table}%'"
    else:
        view = f"information_schema.processlist WHERE info LIKE 'UPDATE%{table}%' OR info LIKE 'SET @slow%'"
    return int(server.sql(f"SELECT count(*) FROM {view}"))


def update(db, server, table):
    if server.database == "mongodb":
        return db.command({"update": table, "updates": [{"q": {}, "u": {"$set": {"field0": b"new"}}}]})
    return db.sql(f"UPDATE {table} SET field0 = 'new'")


def scenario_of(function, *, transaction=False):
    scenario = ycsbpy.Scenario("leftovers")

    @scenario.operation(transaction=transaction)
    async def work(db, draw):
        await function(db)

    return scenario


def warnings_of(summary):
    return [problem for problem in summary.problems if problem.title == "Not cancelled"]


@on(*ALL)
@pytest.mark.each_value_once
@pytest.mark.parametrize("sender", ["native", "python", "scenario"])
def test_statements_end_after_their_time_limit(server, table, sender):
    limits = {"threadcount": 2, "operationcount": 4, **server.impatient}
    with slow_updates(server, table):
        if sender == "scenario":
            summary = run(server, scenario_of(lambda db: update(db, server, table)), **limits)
        else:
            summary = run(server, "workloada", table=table, engine=sender, **ONLY_UPDATES, **limits)
        assert running(server, table) == 0
    assert "timeout" in {error.error for error in summary.errors}
    assert not warnings_of(summary)


@on(PgBouncer)
def test_statements_in_the_queue_of_a_pooler_end_too(server, table):
    """PgBouncer has three sessions. It would run the other statements after their clients have left."""
    with slow_updates(server, table):
        scenario = scenario_of(lambda db: update(db, server, table))
        summary = run(server, scenario, threadcount=12, operationcount=12, **server.impatient)
        assert (running(server, table), warnings_of(summary)) == (0, [])


@on(PostgreSQL, MariaDB, SetOfOne)
@pytest.mark.each_value_once
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.release
def test_statements_end_after_the_second_signal(server, table, engine):
    patience = dict.fromkeys(server.impatient, 300)
    settings = {"table": table, "engine": engine, "threadcount": 2, "operationcount": 2, **ONLY_UPDATES, **patience}
    with slow_updates(server, table), started(server, "run", **settings) as process:
        assert until(lambda: running(server, table) == 2)
        process.send_signal(signal.SIGTERM)
        assert any("stopping" in line for line in process.stdout)
        process.send_signal(signal.SIGINT)
        output = process.communicate()[0]
        assert running(server, table) == 0 or "Not cancelled" in output  # this process has the usual patience
        assert until(lambda: running(server, table) == 0, 30)


@on(PostgreSQL)
@pytest.mark.release
def test_a_check_ends_after_sigterm(server, table, tmp_path):
    path = tmp_path / "slow.py"
    check = f"@s.check\nasync def waits(db):\n    await db.sql('SELECT pg_sleep(300) AS {table}')\n"
    path.write_text(f"import ycsbpy\ns = ycsbpy.Scenario('{table}')\n{check}")
    sleeping = f"SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query LIKE '%{table}'"
    with started(server, f"verify data -P {path}") as process:
        assert until(lambda: server.sql(sleeping) == "1" or process.poll() is not None)
        process.send_signal(signal.SIGTERM)
        assert (process.wait(), until(lambda: server.sql(sleeping) == "0", 30)) == (130, True), process.stdout.read()


@on(PostgreSQL, MariaDB, SetOfOne)
@pytest.mark.release
def test_a_statement_ends_as_soon_as_the_scenario_gives_it_up(server, table):
    seen = []

    async def give_up(db):
        call = asyncio.ensure_future(update(db, server, table))
        seen.append(await asyncio.to_thread(until, lambda: running(server, table) == 1))
        call.cancel()
        seen.append(await asyncio.to_thread(until, lambda: running(server, table) == 0, 30))
        seen.append(bool(await (db.command({"ping": 1}) if server.database == "mongodb" else db.sql("SELECT 1"))))

    with slow_updates(server, table):
        run(server, scenario_of(give_up), operationcount=1, **dict.fromkeys(server.impatient, 300))
    assert seen == [True, True, True]


@on(PostgreSQL, MariaDB)
@pytest.mark.each_value_once
@pytest.mark.parametrize("returns", [True, False])
def test_another_server_behind_the_address_loses_no_statement(server, table, returns, monkeypatch):
    """The first connections for cancelling, or all of them, reach a second server."""
    monkeypatch.setattr(cancellations, "_MAX_CANCEL_ATTEMPTS", 20 if returns else 3)
    with type(server)() as other, balancer(server.port) as front, slow_updates(server, table):

        async def switch_and_wait(db):
            ports = itertools.chain([other.port] * 2, itertools.repeat(server.port if returns else other.port))
            front.on_connection = lambda: setattr(front, "to", next(ports))
            await update(db, server, table)

        properties = server.properties_at(front.port) | server.impatient
        summary = run(server, scenario_of(switch_and_wait), operationcount=1, **properties)
        assert (running(server, table), len(warnings_of(summary))) == ((0, 0) if returns else (1, 1))
        if server.database == "mysql":
            assert other.sql("SHOW GLOBAL STATUS LIKE 'Com_kill'").split() == ["Com_kill", "0"]
            for number in server.sql("SELECT id FROM information_schema.processlist WHERE info LIKE 'SET @s%'").split():
                server.sql(f"KILL {number}")
        else:
            server.sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'UPDATE {table}%'")


@on(SetOfOne)
def test_transactions_are_aborted_after_the_server_was_frozen(server, table):
    with pymongo.MongoClient(server.address) as client:
        client.ycsb[table].insert_one({"_id": 1})

    async def freeze_in_transaction(db):
        with contextlib.ExitStack() as frozen:

            async def write(db):
                await update(db, server, table)
                await asyncio.to_thread(frozen.enter_context, server.frozen())
                await update(db, server, table)

            await db.transaction(write)

    scenario = scenario_of(freeze_in_transaction)
    summary = run(server, scenario, operationcount=1, **server.impatient)
    assert [error.error for error in summary.errors] == ["timeout"]
    assert server.command("serverStatus")["transactions"]["currentOpen"] == 0
    assert not warnings_of(summary)


@on(SetOfOne)
def test_a_refusal_with_a_code_of_the_service_is_not_repeated(server, table):
    def refuse(mode):
        data = {"failCommands": ["killSessions"], "errorCode": 8000}
        return server.command("configureFailPoint", "failCommand", mode=mode, data=data)["count"]

    with slow_updates(server, table):
        before = refuse("alwaysOn")
        try:
            summary = run(server, scenario_of(lambda db: update(db, server, table)), **server.impatient)
        finally:
            attempts = refuse("off") - before
    [warning] = warnings_of(summary)
    assert (attempts, "8000" in warning.text) == (1, False)
