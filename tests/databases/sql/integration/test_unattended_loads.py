"""A scenario's load outlasts lost connections, writes no batch twice, and keeps its batch log small."""

import asyncio

import pytest
from ownershipkit import AppDatabase
from scenariokit import load
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.databases.sql.schema import batch_log
from ycsbpy.errors import RunError, UsageError
from ycsbpy.scenario import load as scenario_load

on_both = on(MariaDB, PostgreSQL)
LOG = "FROM ycsbpy_notes WHERE about LIKE 'blocks of%'"


@pytest.fixture
def app(server):
    with AppDatabase(server) as database:
        yield database


def shop(records, batch_size, faults, engine=""):
    """The table has no key that would reveal a repeated row. Each fault is awaited once, after its record."""
    scenario = ycsbpy.Scenario("shop", recordcount=records, tables=["item"])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE item (id int) {engine}")

    @scenario.load
    async def add(db, draw):
        await db.sql("INSERT INTO item VALUES ($1)", draw.number)
        if draw.number in faults:
            await faults.pop(draw.number)(db)

    scenario.traits(batch_sizes={"add": batch_size}, key_ranges=lambda: {"item": [records]})
    return scenario


def disconnect(app):
    return lambda db: db.sql(
        "KILL CONNECTION_ID()" if app.is_mysql else "SELECT pg_terminate_backend(pg_backend_pid())"
    )


def ids(app):
    return list(map(int, app.sql("SELECT id FROM item ORDER BY id").split()))


def has_failed(summary):
    return any(problem.exit_code for problem in summary.problems)


def resume(app, scenario):
    return ycsbpy.load(scenario, resume=True, database=app.database, properties=app.properties)


@on_both
def test_a_batch_is_retried_after_a_lost_connection(app):
    summary = load(app, shop(40, 4, dict.fromkeys([1, 22], disconnect(app))))
    assert not has_failed(summary), summary.problems
    assert (sum(summary.attempts.failed.values()), summary.records, ids(app)) == (2, 40, list(range(40)))


@on(MariaDB)
def test_a_batch_that_cannot_be_rolled_back_is_not_retried(app):
    assert has_failed(load(app, shop(8, 4, {5: disconnect(app)}, "ENGINE = MyISAM")))
    assert ids(app) == list(range(6))


class CommitCutter(Proxy):
    """Closes the connection in place of the response to one ``COMMIT``."""

    is_armed = False

    def _pass_on(self, source, target, is_reply):
        proxy = self

        class Source:
            shutdown = source.shutdown

            def recv(self, size):
                data = source.recv(size)
                if is_reply and proxy.is_armed and (b"COMMIT" in data or proxy.requests[target].endswith(b"COMMIT")):
                    proxy.is_armed = False
                    return b""
                return data

        super()._pass_on(Source() if is_reply else source, target, is_reply)


@on_both
@pytest.mark.parametrize(
    "retries",
    [{}, {"core_workload_insertion_retry_limit": 5, "core_workload_insertion_retry_interval": 0}],
    ids=["default", "explicit"],
)
def test_a_commit_without_a_response_counts_as_loaded(app, retries):
    with CommitCutter(app.server.port) as proxy:

        async def arm(db):
            proxy.is_armed = True

        summary = load(app, shop(12, 4, {5: arm}), **{f"{app.database}.port": proxy.port}, **retries)
    assert not has_failed(summary), summary.problems
    assert (sum(summary.attempts.failed.values()), summary.records, ids(app)) == (1, 12, list(range(12)))


@on(PostgreSQL)
@pytest.mark.parametrize(
    ("statement", "is_retried"),
    [
        ("CREATE INDEX by_id ON item (id)", True),
        ("ALTER TABLE item ADD PRIMARY KEY (id)", True),
        ("CREATE INDEX ON item (id)", False),
        ("UPDATE item SET id = id + 1", False),
        ("SELECT lo_creat(-1)", False),
        ("ALTER TABLE item ALTER id TYPE bigint USING id * 2", False),
    ],
)
def test_after_load_is_retried_only_if_that_does_nothing_twice(app, statement, is_retried):
    scenario, calls = shop(2, 1, {}), []
    app.sql("CREATE VIEW disconnect AS SELECT pg_terminate_backend(pg_backend_pid())")

    @scenario.after_load
    async def finish(db):
        calls.append(await db.sql(statement))
        if len(calls) < 4:
            await db.sql("SELECT * FROM disconnect")

    assert (has_failed(load(app, scenario)), len(calls)) == ((False, 4) if is_retried else (True, 1))


@on(PostgreSQL)
def test_the_items_of_after_load_are_in_the_server_at_the_same_time(app):
    scenario, is_locked = shop(2, 1, {}), asyncio.Event()

    @scenario.after_load(for_each=lambda: ["holder", "waiter"])
    async def meet(db, role):
        if role == "holder":
            await db.sql("SELECT pg_advisory_lock(1)")
            is_locked.set()
            while not await db.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"):
                pass
            await db.sql("SELECT pg_advisory_unlock(1)")
        else:
            await is_locked.wait()
            await db.sql("SELECT pg_advisory_xact_lock(1)")

    assert not has_failed(load(app, scenario, threadcount=2))


@on_both
@pytest.mark.parametrize("was_compacted", [True, False])
def test_a_long_log_becomes_a_few_ranges_and_keeps_its_gaps(app, monkeypatch, was_compacted):
    monkeypatch.setattr(batch_log, "_LOG_ROWS_PER_QUERY", 50)
    monkeypatch.setattr(batch_log, "_MIN_ROWS_TO_COMPACT", 1 if was_compacted else 1000)
    monkeypatch.setattr(scenario_load, "_COMPACT_PROGRESS_EVERY_N_BATCHES", 20)
    scenario = shop(300, 2, dict.fromkeys([70, 140], disconnect(app)))
    assert has_failed(load(app, scenario, threadcount=3, core_workload_insertion_retry_limit=0))
    assert int(app.sql(f"SELECT COUNT(*) {LOG}")) == (3 if was_compacted else 148)
    monkeypatch.setattr(batch_log, "_MIN_ROWS_TO_COMPACT", 1)
    assert resume(app, scenario).records == 4
    assert (ids(app), app.sql(f"SELECT CONCAT(name, '-', note) {LOG}")) == (list(range(300)), "0-300")


@on(MariaDB)
@pytest.mark.long
@pytest.mark.parametrize("index_first", [False, True])
def test_workers_fill_their_stripes_completely(app, index_first):
    sizes = {"tables": 3, "recordcount": 101, "batch.size": 4, "index_first": index_first}
    invoke(app, "load -P oltp --workers 2 --threads 4", **sizes)
    assert "all 303 rows" in invoke(app, "verify data -P oltp").output


@on_both
def test_a_load_that_is_killed_in_its_schema_keeps_its_size_and_names_all_tables(app):
    scenario = ycsbpy.Scenario("shop", tables=lambda parts: [f"part{number}" for number in range(parts)])
    scenario.parameter("parts", 1)
    kills = [app.kill]

    @scenario.schema
    async def create(db, parts):
        for number in range(parts):
            await db.sql(f"CREATE TABLE part{number} (id int)")
            if number == 1 and kills:
                kills.pop()()

    @scenario.load
    async def add(db, draw, parts):
        await db.sql(f"INSERT INTO part{parts - 1} VALUES (1)")

    with app.killable(), pytest.raises(RunError):
        load(app, scenario, parts=3, recordcount=5)
    with pytest.raises(UsageError, match="part0, part1"):
        app.drop(scenario)
    app.sql("DROP TABLE part0, part1")
    resume(app, scenario)
    assert app.sql("SELECT COUNT(*) FROM part2") == "5"


@on(PostgreSQL)
def test_more_accounts_can_be_added_to_tpcb_and_resumed(app):
    load(app, "tpcb", recordcount=10)
    app.sql("ALTER TABLE tpcb_accounts ADD CONSTRAINT fault CHECK (aid <> 11)")
    invoke(app, "load -P tpcb", 1, recordcount=20, insertstart=10)
    app.sql("ALTER TABLE tpcb_accounts DROP CONSTRAINT fault")
    for _ in range(2):
        invoke(app, "load -P tpcb --resume")
    invoke(app, "verify data -P tpcb", recordcount=20)
    assert app.sql("SELECT COUNT(*) FROM pg_indexes WHERE tablename = 'tpcb_accounts'") == "1"


@on(PostgreSQL)
@pytest.mark.parametrize("is_counter", [False, True])
def test_a_record_with_an_unknown_outcome_is_retried_only_if_it_is_idempotent(app, is_counter):
    scenario, cuts = ycsbpy.Scenario("shop", recordcount=2), [1]
    with Proxy(app.server.port) as proxy:

        @scenario.load
        async def add(db, draw):
            key = b"%d" % draw.number
            value = (await db.get(key) or b"") + b"x" if is_counter else b"x"
            if draw.number in cuts:
                cuts.clear()
                proxy.replace_reply(containing=b"INSERT 0 1", by=b"\0" * 16)
            await db.put(key, value)

        load(app, scenario, recordcount=1, ignoremanifest=True)
        app.sql("DELETE FROM shop")
        summary = load(app, scenario, ignoremanifest=True, **{"pg.port": proxy.port})
    assert (summary.accounting.unknown, sum(summary.attempts.failed.values())) == (int(is_counter), 1)
    assert app.sql("SELECT length(v) FROM shop").split() == ["1", "1"]
