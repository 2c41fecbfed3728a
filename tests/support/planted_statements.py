"""Scenarios whose own statements are the cause of their speed, and servers whose sessions wait. These are further runs
of ``planted_causes.py``: each function gets a ``Table``, and returns the summary of its run."""

import contextlib
from pathlib import Path

import pymongo
from postgres_standby import Standby, WithStandby
from processes import until
from servers import MongoDB, PostgreSQL
from slow_disk import OnSlowDisk

from ycsbpy import Scenario

MODELS = Path(__file__).parents[2] / "workloads"
SLEEPING = Path(__file__).parents[1] / "diagnosis" / "integration" / "sleeping_scenario.py"
ROWS = 50_000
SECONDS = 2.5


class UntimedPostgreSQL(OnSlowDisk, PostgreSQL):
    """As by default, it syncs its log, and times nothing."""

    name = "postgresql-untimed"
    options = ("--fsync=on", "--shared_buffers=32MB")


class SlowStandby(OnSlowDisk, Standby):
    options = ("--fsync=on",)


class Replicated(WithStandby):
    name = "postgresql-replicated"

    def new_standby(self):
        return SlowStandby(self)

    def set_up(self):
        super().set_up()
        self.sql("ALTER SYSTEM SET synchronous_standby_names = 'standby'")
        self.sql("SELECT pg_reload_conf()")
        assert until(lambda: self.sql("SELECT sync_state FROM pg_stat_replication") == "sync")


def perform(table, *functions, threads=4, transaction=False, **properties):
    """Run the functions as the operations of a scenario. Of two, the second has 1 % of the weight."""
    scenario = Scenario("planted")
    for weight, function in zip((99, 1), functions, strict=False):
        scenario.operation(weight=weight, transaction=transaction)(function)
    return without_target(table, workload=scenario, threadcount=threads, **properties)


def without_target(table, /, **properties):
    return table.run(**{"target": 0, "operationcount": 0, "duration": SECONDS} | properties)


def model(table, name, *, during=contextlib.nullcontext, records=2000, **properties):
    given = {"files": MODELS / f"{name}.py", "recordcount": records, "table": name}
    table.load(**given, dropdata=True)
    with during():
        return without_target(table, **given | {"workers": 1} | properties)


# ---- SQL


def with_items(table, rows=ROWS):
    """Only ``id`` has an index."""
    numbers = f"generate_series(1, {rows}) AS seq"
    if table.server.database == "mysql":
        digit = "(SELECT 0 AS d" + "".join(f" UNION SELECT {digit}" for digit in range(1, 10)) + ")"
        places = range(len(str(rows)))
        terms = " + ".join(f"t{place}.d * {10**place}" for place in places)
        digits = ", ".join(f"{digit} AS t{place}" for place in places)
        numbers = f"(SELECT 1 + {terms} AS seq FROM {digits}) AS numbers WHERE seq <= {rows}"
    table.server.sql(
        "DROP TABLE IF EXISTS item; CREATE TABLE item (id int PRIMARY KEY, code int, stock int, name varchar(200)); "
        f"INSERT INTO item SELECT seq, seq, 0, repeat('name', 30) FROM {numbers}"
    )
    table.server.sql("ANALYZE TABLE item" if table.server.database == "mysql" else "VACUUM ANALYZE item")
    return table


async def view(db, draw):
    await db.sql("SELECT name FROM item WHERE id = $1", draw.between(1, ROWS))


async def search(db, draw):
    await db.sql("SELECT name FROM item WHERE code = $1", draw.between(1, ROWS))


def one_branch(table):
    return model(table, "tpcb", threadcount=32)


def one_branch_with_workers(table):
    return model(table, "tpcb", threadcount=32, workers=2)


def one_branch_with_a_target(table):
    return model(table, "tpcb", threadcount=8, target=20_000)


def one_branch_on_a_slow_disk(table):
    return model(table, "tpcb", threadcount=8, during=lambda: table.server.slow("sync"), duration=3.5)


def healthy_oltp(table):
    return model(table, "oltp", threadcount=8, records=10_000)


def healthy_workloadb(table):
    table.load(recordcount=5000, **{"batch.size": 200})
    return without_target(table, files="workloadb", recordcount=5000, threadcount=16, requestdistribution="zipfian")


def healthy_lookups(table):
    return perform(with_items(table), view)


def no_index(table):
    return perform(with_items(table), search, threads=2)


def no_index_with_a_target(table):
    return perform(with_items(table), search, threads=2, target=2000)


def rare_query_without_an_index(table):
    """The table is larger and the run longer, so that the few scans matter and are sampled on a busy machine too."""
    return perform(with_items(table, 8 * ROWS), view, search, duration=3 * SECONDS)


def update_without_an_index(table):
    async def restock(db, draw):
        await db.sql("UPDATE item SET stock = stock + 1 WHERE code = $1", draw.between(1, ROWS))

    return perform(with_items(table), restock, threads=1)


def large_sort(table):
    async def best(db, draw):
        await db.sql("SELECT id, name FROM item ORDER BY stock, name, code LIMIT 10 OFFSET 40000")

    return perform(with_items(table), best, threads=2)


def wide_range(table):
    """On a full machine, few samples meet such a short statement. So this run is longer than the others."""

    async def add_up(db, draw):
        await db.sql("SELECT sum(stock) FROM item WHERE id BETWEEN $1 AND $2", 1000, 6000)

    return perform(with_items(table), add_up, threads=2, duration=4 * SECONDS)


def scans_of_another_program(table):
    from planted_causes import meanwhile

    with_items(table)
    with meanwhile(lambda: table.server.sql("SELECT count(*) FROM item WHERE code = 5;" * 20)):
        return perform(table, view, target=100)


def sleep_with_a_lock(table):
    return without_target(with_items(table), files=SLEEPING, kind="row", threadcount=8)


def sleep_without_a_lock(table):
    return without_target(with_items(table), files=SLEEPING, kind="nothing", threadcount=8)


def server_sleeps_with_a_lock(table):
    async def reserve(db, draw):
        await db.sql("UPDATE item SET stock = stock + 1 WHERE id = 1")
        await db.sql("SELECT pg_sleep(0.02)")

    return perform(with_items(table), reserve, threads=8, transaction=True)


def table_lock(table):
    async def recount(db, draw):
        await db.sql("LOCK TABLE item IN EXCLUSIVE MODE")
        await db.sql("UPDATE item SET stock = stock + 1 WHERE id = $1", draw.between(1, ROWS))

    return perform(with_items(table), recount, threads=16, transaction=True)


def advisory_lock(table):
    async def in_turn(db, draw):
        await db.sql("SELECT pg_advisory_xact_lock(1)")
        await view(db, draw)

    return perform(with_items(table), in_turn, threads=16, transaction=True)


def named_lock(table):
    return without_target(table, files=SLEEPING, kind="name", threadcount=8)


def table_locked_by_another_program(table):
    from planted_causes import meanwhile

    with_items(table)
    with meanwhile(lambda: table.server.sql("BEGIN; LOCK TABLE item; SELECT pg_sleep(0.6); COMMIT")):
        return perform(table, view, threads=8, target=200)


def many_small_queries(table):
    async def listing(db, draw):
        for _ in range(200):
            await view(db, draw)

    return perform(with_items(table), listing)


def large_result(table):
    async def export(db, draw):
        await db.sql("SELECT id, name FROM item WHERE id <= 10000")

    return perform(with_items(table), export, threads=2)


def computing_statement(table):
    text = "SELECT count(md5(n::text)) FROM generate_series(1, 30000) AS n"
    if table.server.database == "mysql":
        text = "SELECT BENCHMARK(50000, SHA2('some text', 512))"

    async def compute(db, draw):
        await db.sql(text)

    return perform(table, compute, threads=2)


def slow_commit(table):
    async def sell(db, draw):
        await db.sql("UPDATE item SET stock = stock - 1 WHERE id = $1", draw.between(1, ROWS))

    with_items(table)
    with table.server.slow("sync"):
        return perform(table, sell, transaction=True)


def slow_replica(table):
    table.load()
    with table.server.standby.slow("sync"):
        return without_target(table, files="workloada", recordcount=200, threadcount=4)


def quick_replica(table):
    table.load()
    return without_target(table, files="workloada", recordcount=200, threadcount=4)


def more_clients_than_sessions(table):
    async def wait(db, draw):
        await db.sql("SELECT pg_sleep(0.005)")

    return perform(table, wait, threads=32)


# ---- Redis


def with_keys(table):
    script = "for n = 1, ARGV[1] do redis.call('SET', 'item:' .. n, n) redis.call('SADD', 'all', 'item:' .. n) end"
    table.server.cli("EVAL", script, 0, ROWS)
    return table


async def get(db, draw):
    await db.command("GET", f"item:{draw.between(1, ROWS)}")


def rare_keys_command(table):
    async def find(db, draw):
        await db.command("KEYS", "item:123?")

    return perform(with_keys(table), get, find, threads=16)


def large_set(table):
    async def members(db, draw):
        await db.command("SMEMBERS", "all")

    return perform(with_keys(table), get, members, threads=16)


def slow_script(table):
    async def script(db, draw):
        await db.command("EVAL", "for n = 1, 5000 do redis.call('GET', 'item:' .. n) end", 0)

    return perform(with_keys(table), get, script, threads=16)


def many_small_commands(table):
    async def listing(db, draw):
        for _ in range(200):
            await get(db, draw)

    return perform(with_keys(table), listing)


def healthy_gets(table):
    return perform(with_keys(table), get, threads=16)


# ---- MongoDB


class OrdinaryUserMongoDB(OnSlowDisk, MongoDB):
    """Its user has only the role readWrite, and so gets no counters."""

    name = "mongodb-ordinary-user"
    options = ("--auth",)

    @property
    def properties(self):
        return {"mongodb.url": f"mongodb://few:word@{self.address}/admin?w=1&journal=true"}

    def set_up(self):
        with pymongo.MongoClient(self.address) as client:
            client.admin.command("createUser", "boss", pwd="word", roles=["root"])
        with pymongo.MongoClient(self.address, username="boss", password="word") as client:
            client.admin.command("createUser", "few", pwd="word", roles=[{"role": "readWrite", "db": "ycsb"}])


def with_documents(table):
    with pymongo.MongoClient(table.server.properties["mongodb.url"]) as client:
        client.ycsb.item.drop()
        client.ycsb.item.insert_many({"_id": number, "code": number, "stock": 0} for number in range(ROWS))
    return table


def find_without_an_index(table):
    async def search(db, draw):
        await db.command({"find": "item", "filter": {"code": draw.between(1, ROWS)}})

    return perform(with_documents(table), search, threads=2)


def sorted_documents(table):
    async def best(db, draw):
        await db.command({"aggregate": "item", "pipeline": [{"$sort": {"code": -1}}, {"$limit": 10}], "cursor": {}})

    return perform(with_documents(table), best, threads=2)


def locked_server(table):
    from planted_causes import meanwhile

    def lock():
        client.admin.command("fsync", lock=True)
        client.ycsb.item.find_one({"_id": 1, "$where": "sleep(600) || true"})
        client.admin.command("fsyncUnlock")
        client.ycsb.item.find_one({"_id": 1, "$where": "sleep(200) || true"})

    async def restock(db, draw):
        change = {"q": {"_id": draw.between(1, ROWS)}, "u": {"$inc": {"stock": 1}}}
        await db.command({"update": "item", "updates": [change]})

    with_documents(table)
    with pymongo.MongoClient(table.server.address) as client, meanwhile(lock):
        return perform(table, restock, threads=8)


def sleep_with_a_document(table):
    return without_target(with_documents(table), files=SLEEPING, kind="document", threadcount=8)


# ---- calls on keys


def with_pairs(*, function, table, **properties):
    scenario = Scenario("pairs", recordcount=3000)

    @scenario.load
    async def add(db, draw):
        await db.put(b"%06d" % draw.number, draw.bytes(100))

    scenario.operation(function)
    table.load(workload=scenario, recordcount=3000)
    return without_target(table, workload=scenario, recordcount=3000, threadcount=2, **properties)


def long_scan(table):
    async def listing(db, draw):
        await db.get(b"000001")
        await db.scan(limit=2000)

    return with_pairs(function=listing, table=table)


def many_gets(table):
    async def listing(db, draw):
        for number in range(100):
            await db.get(b"%06d" % number)

    return with_pairs(function=listing, table=table)
