"""The load of a scenario is complete only if that is proven, and ``--resume`` writes nothing twice."""

import asyncio
import uuid
from types import SimpleNamespace

import pytest
from scenariokit import answer_of, load
from serverkit import notes
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, RedisCluster
from shared_servers import TIKV, on

import ycsbpy
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import RunError, UsageError

RECORDS = 12


class Load:
    """A scenario whose step calls ``write(db, number)``. Its ``faults`` happen once, after the record's writes."""

    def __init__(self, server, name, write, *, schema=(), **options):
        self.server, self.faults, self.written = server, {}, []
        self.scenario = ycsbpy.Scenario(name, recordcount=RECORDS, **options)

        @self.scenario.load
        async def record(db, draw):
            await write(db, draw.number)
            self.written.append(draw.number)
            self.faults.pop(draw.number, lambda: None)()

        @self.scenario.operation
        async def nothing(db, draw):
            pass

        async def create(db):
            for statement in schema:
                await (db.sql if isinstance(statement, str) else db.command)(statement)

        if schema:
            self.scenario.schema(create)

    def command(self, function=ycsbpy.load, **options):
        self.written.clear()
        properties = {**self.server.properties, "threadcount": 1, "diagnosis": False}
        return function(self.scenario, database=self.server.database, properties=properties, **options)

    def with_fault(self, fault, **options):
        """Load with a fault at the record 7, and assert that the table does not count as loaded afterwards."""
        self.faults[7] = fault
        if fault is fail:
            with pytest.raises(RunError, match="a mistake"):
                self.command(**options)
        else:
            assert has_failed(self.command(**options))
        with pytest.raises(RunError, match="the load is unfinished"):
            self.command(ycsbpy.run)

    def is_complete(self):
        self.command(resume=True)
        return not self.written


def has_failed(summary):
    return any(problem.exit_code for problem in summary.problems)


def lose_connection():
    current_connection_log().record_lost_connection("the server")


def fail():
    raise ValueError("a mistake")


def rows(server, table):
    return int(server.sql(f"SELECT COUNT(*) FROM {table}"))


def harmless_load(server, table):
    async def write(db, number):
        if server.database == "redis":
            await db.command("HEXISTS", f"{table}:none", number)
            await db.command([("SET", f"{table}:{number}", 1), ("ZADD", f"{table}:all", 0, number)])
        elif server.database == "mongodb":
            await db.command({"insert": table, "documents": [{"_id": number}]})
        elif await db.get(b"%d" % number) is None:
            await db.put(b"%d" % number, b"v")

    return Load(server, table, write, tables={"redis": [f"{table}:"], "mongodb": [table]}.get(server.database, ()))


@on(TIKV, MariaDB, PostgreSQL, Redis, Etcd, MongoDB)
def test_a_disturbed_load_repeats_its_records(server, table):
    harmless = harmless_load(server, table)
    harmless.faults[7] = lose_connection
    assert not has_failed(harmless.command())
    assert harmless.written.count(7) == 2
    assert harmless.is_complete()


@on(Redis, RedisCluster)
def test_a_checkpoint_that_survives_proves_the_records_on_its_server(server, table):
    async def write(db, number):
        while number == 5 and '"next": 5' not in str(await asyncio.to_thread(notes, server, table)):
            if 5 in slow.written:
                break
        await db.command("SET", f"{table}:{number}", 1)

    slow = Load(server, table, write, tables=[f"{table}:"])
    slow.faults[7] = lose_connection
    assert not has_failed(slow.command())
    assert (slow.written.count(3), slow.written.count(7)) == (1 + isinstance(server, RedisCluster), 2)


@on(Redis)
def test_a_step_with_random_keys_is_not_repeated_unasked(server, table):
    random = Load(server, table, lambda db, _: db.command("SADD", f"{table}:", uuid.uuid4().hex), tables=[f"{table}:"])
    random.with_fault(lose_connection)
    assert server.cli("SCARD", f"{table}:") == str(RECORDS)


@on(TIKV, MariaDB, PostgreSQL, Redis, Etcd, MongoDB)
@pytest.mark.in_ci_with(server=[Redis])
def test_without_retries_a_disturbed_load_stays_incomplete_until_it_is_resumed(server, table):
    harmless = harmless_load(server, table)
    harmless.with_fault(lose_connection, core_workload_insertion_retry_limit=0)
    assert not has_failed(harmless.command(resume=True))
    assert harmless.written[-5:] == list(range(7, RECORDS))
    assert harmless.is_complete()


@on(Redis, RedisCluster)
def test_resume_trusts_the_progress_only_if_it_is_on_the_server_of_the_records(server, table):
    harmless = harmless_load(server, table)
    harmless.with_fault(fail)
    harmless.command(resume=True)
    assert harmless.written == list(range(0 if isinstance(server, RedisCluster) else 7, RECORDS))


def harmful_load(server, table):
    """A load that must not write a record twice, and a function that counts its records."""

    async def write(db, number):
        if server.database == "redis":
            await db.command("RPUSH", f"{table}:list", number)
        elif server.database == "mongodb":
            update = {"q": {"_id": 0}, "u": {"$inc": {"n": 1}}, "upsert": True}
            await db.command({"update": table, "updates": [update]})
        else:
            await db.put(b"count/all", b"%d" % (int(await db.get(b"count/all") or 0) + 1))

    async def count(db):
        if server.database == "redis":
            return await db.command("LLEN", f"{table}:list")
        if server.database == "mongodb":
            return (await db.command({"find": table}))["cursor"]["firstBatch"][0]["n"]
        return int(await db.get(b"count/all"))

    tables = {"redis": [f"{table}:"], "mongodb": [table]}.get(server.database, ())
    return Load(server, table, write, tables=tables), lambda: answer_of(server, count, table=table, ignoremanifest=True)


@on(TIKV, PostgreSQL, Redis, Etcd, MongoDB)
@pytest.mark.parametrize("fault", [lose_connection, fail])
@pytest.mark.each_value_once
def test_resume_refuses_what_would_be_done_twice_and_its_advice_works(server, table, fault):
    harmful, count = harmful_load(server, table)
    harmful.with_fault(fault)
    with pytest.raises(UsageError, match="dropdata=true" if harmful.scenario.tables else "ycsbpy drop"):
        harmful.command(resume=True)
    assert count() == RECORDS
    if harmful.scenario.tables:
        assert not has_failed(harmful.command(dropdata=True))
    else:
        harmful.command(ycsbpy.drop)
        assert not has_failed(harmful.command())
    assert count() == RECORDS
    assert harmful.is_complete()


async def count_by_scan(db, _number):
    await db.put(b"count", dict(await db.scan(prefix=b"count", limit=1)).get(b"count", b"") + b"+")


async def count_by_iteration(db, _number):
    await db.put(b"count", b"".join([value async for _, value in db.iterate()]) + b"+")


async def count_with_write_in_transaction(db, _number):
    marks = await db.get(b"count") or b""
    await db.transaction(lambda inner: inner.put(b"count", marks + b"+"))


async def count_with_read_in_transaction(db, _number):
    await db.put(b"count", (await db.transaction(lambda inner: inner.get(b"count")) or b"") + b"+")


@pytest.fixture
def transactional(server, tikv_clusters):
    """The server, but for TiKV a cluster without raw data."""
    if server.database != "tikv":
        yield server
        return
    with tikv_clusters.shared("txn") as cluster:
        yield SimpleNamespace(database="tikv", properties={"tikv.pd": cluster.pd_address})


@on(TIKV, MariaDB, PostgreSQL, Etcd)
@pytest.mark.parametrize(
    "write", [count_by_scan, count_by_iteration, count_with_write_in_transaction, count_with_read_in_transaction]
)
@pytest.mark.each_value_once
def test_resume_refuses_a_counter_however_the_record_reads_it(transactional, table, write):
    counter = Load(transactional, table, write, transactions=True)
    counter.with_fault(fail)
    with pytest.raises(UsageError, match="ycsbpy drop"):
        counter.command(resume=True)
    assert counter.written == []


@on(MongoDB)
def test_documents_without_an_id_are_continued_and_are_repeated_only_by_force(server, table):
    def documents():
        return answer_of(server, lambda db: db.command({"count": table}))["n"]

    plain = Load(server, table, lambda db, _: db.command({"insert": table, "documents": [{}]}), tables=[table])
    plain.command(target=10, maxexecutiontime="0.15s")
    assert documents() < RECORDS
    plain.command(resume=True)
    assert documents() == RECORDS
    plain.with_fault(lose_connection, dropdata=True)
    with pytest.raises(UsageError, match="dropdata=true"):
        plain.command(resume=True)
    assert documents() == RECORDS
    plain.command(resume=True, force=True)
    assert documents() == 2 * RECORDS


@on(Redis)
def test_a_load_that_has_ended_in_order_is_continued_whatever_it_sends(server, table):
    harmful, count = harmful_load(server, table)
    harmful.command(target=10, maxexecutiontime="0.35s")
    assert 0 < count() < RECORDS
    harmful.command(resume=True)
    assert count() == RECORDS


@on(MariaDB, PostgreSQL)
def test_rows_without_a_log_are_repeated_only_by_force(server, table):
    server.sql(f"CREATE TABLE {table}_own (id int)")
    plain = Load(server, table, lambda db, number: db.sql(f"INSERT INTO {table}_own VALUES ($1)", number))
    plain.with_fault(lose_connection)
    with pytest.raises(UsageError, match="remove what the load has written"):
        plain.command(resume=True)
    assert rows(server, f"{table}_own") == RECORDS
    plain.command(resume=True, force=True)
    assert rows(server, f"{table}_own") == 2 * RECORDS
    server.sql(f"DELETE FROM {table}_own")
    plain.command()
    assert (rows(server, f"{table}_own"), plain.is_complete()) == (RECORDS, True)


@on(PostgreSQL)
def test_an_insert_that_names_its_key_is_repeated(server, table):
    server.sql(f"CREATE TABLE {table}_own (id int PRIMARY KEY)")
    insert = f"INSERT INTO {table}_own VALUES ($1) ON CONFLICT (id) DO NOTHING"
    upserts = Load(server, table, lambda db, number: db.sql(insert, number))
    upserts.with_fault(fail)
    assert not has_failed(upserts.command(resume=True))
    assert rows(server, f"{table}_own") == RECORDS


def load_in_blocks(server, table, *schema, then=""):
    async def write(db, number):
        await db.sql(f"INSERT INTO {table} VALUES ($1)", number)
        if then and number == 7:
            await db.sql(then)

    return Load(server, table, write, tables=[table], schema=[one.replace("NAME", table) for one in schema])


@pytest.mark.parametrize(
    ("server", "schema"),
    [
        (PostgreSQL, ["CREATE UNLOGGED TABLE NAME (id int)"]),
        (
            PostgreSQL,
            [
                "CREATE TABLE NAME (id int) PARTITION BY LIST (id)",
                "CREATE UNLOGGED TABLE NAME_p PARTITION OF NAME DEFAULT",
            ],
        ),
        (MariaDB, ["CREATE TABLE NAME (id int) ENGINE = MyISAM"]),
    ],
    indirect=["server"],
    ids=["unlogged", "unlogged partition", "MyISAM"],
)
def test_the_log_proves_nothing_about_a_table_that_a_crash_can_damage(server, table, schema):
    blocks = load_in_blocks(server, table, *schema)
    blocks.with_fault(lose_connection)
    with pytest.raises(UsageError, match="dropdata=true"):
        blocks.command(resume=True)
    blocks.command(dropdata=True)
    assert (rows(server, table), blocks.is_complete()) == (RECORDS, True)


@on(MariaDB, PostgreSQL)
def test_the_log_proves_a_disturbed_load(server, table):
    blocks = load_in_blocks(server, table, "CREATE TABLE NAME (id int)")
    blocks.faults[7] = lose_connection
    assert not has_failed(blocks.command())
    assert blocks.is_complete()
    server.sql(f"DELETE FROM {table}")
    for part in ({"resume": True}, {"insertcount": 5}):
        with pytest.raises(UsageError, match="dropdata=true"):
            blocks.command(**part)


@on(MariaDB, PostgreSQL)
def test_a_block_that_was_committed_in_part_is_never_complete(server, table):
    blocks = load_in_blocks(server, table, "CREATE TABLE NAME (id int)", then="COMMIT")
    blocks.with_fault(lambda: None, **{"batch.size": 5})
    corrected = load_in_blocks(server, table, "CREATE TABLE NAME (id int)")
    with pytest.raises(UsageError, match="dropdata=true"):
        corrected.command(resume=True)
    corrected.command(dropdata=True)
    assert (rows(server, table), corrected.is_complete()) == (RECORDS, True)


@on(MongoDB)
def test_a_time_series_is_not_written_twice(server, table):
    from datetime import UTC, datetime

    def write(db, number):
        return db.command({"insert": table, "documents": [{"_id": number, "at": datetime.now(UTC)}]})

    series = Load(server, table, write, tables=[table], schema=[{"create": table, "timeseries": {"timeField": "at"}}])
    series.with_fault(lose_connection)
    with pytest.raises(UsageError, match="dropdata=true"):
        series.command(resume=True)
    assert answer_of(server, lambda db: db.command({"count": table}))["n"] == RECORDS
    series.command(dropdata=True)
    assert answer_of(server, lambda db: db.command({"count": table}))["n"] == RECORDS


@on(MariaDB, pytest.param(PostgreSQL, marks=pytest.mark.release, id=PostgreSQL.name))
def test_blocks_that_deadlock_are_loaded_in_smaller_transactions(server, table):
    scenario = ycsbpy.Scenario(table, recordcount=400, tables=[table])

    @scenario.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, posts int)")
        for author in range(20):
            await db.sql(f"INSERT INTO {table} VALUES ($1, 0)", author)

    @scenario.load
    async def post(db, draw):
        await db.sql(f"UPDATE {table} SET posts = posts + 1 WHERE id = $1", draw.uniform(20))

    summary = load(server, scenario, threadcount=4, **{"batch.size": 50, "txn.retries": 3})
    assert (summary.errors, server.sql(f"SELECT SUM(posts) FROM {table}")) == ((), "400")
