"""Further runs of ``planted_causes.py``: a textbook cause for each part of an operation's time."""

import contextlib
import os
import subprocess
import sys

import planted_statements as own
from mongodb_clusters import primary_of, three_members
from planted_statements import ROWS, perform, with_items, without_target
from servers import MongoDB
from slow_proxy import Proxy


def meanwhile(action):
    from planted_causes import meanwhile

    return meanwhile(action)


def workloada(table, **properties):
    return without_target(table, **{"files": "workloada", "recordcount": 200, "threadcount": 4} | properties)


def healthy_workloada(table):
    table.load(recordcount=2000, **{"batch.size": 100})
    return workloada(table, recordcount=2000, threadcount=8)


def scan_of_a_small_table(table):
    async def search(db, draw):
        await db.sql("SELECT name FROM item WHERE code = $1", draw.between(1, 1000))

    return perform(with_items(table, 1000), search)


# ---- the client and the network


@contextlib.contextmanager
def far(server):
    """The properties for a way to the server that takes 30 ms."""
    with Proxy(server.port) as proxy:
        proxy.delay_s = 0.03
        yield server.properties_at(proxy.port)


def far_server(table):
    table.load()
    with far(table.server) as properties:
        return workloada(table, threadcount=2, **properties)


def far_transactions(table, rows=ROWS, threads=4):
    async def transfer(db, draw):
        await db.sql("UPDATE item SET stock = stock - 1 WHERE id = $1", draw.between(1, rows))
        for _ in range(4):
            await own.view(db, draw)

    with far(with_items(table).server) as properties:
        return perform(table, transfer, threads=threads, transaction=True, duration=4, **properties)


def far_hot_row(table):
    return far_transactions(table, rows=1, threads=6)


def blocking_code(table):
    return without_target(
        with_items(table), files=own.SLEEPING.with_name("blocking_scenario.py"), threadcount=8, workers=1
    )


def starved_client(table):
    """The client shares its core with three programs that never wait."""
    own.with_keys(table)
    cores = os.sched_getaffinity(0)
    with contextlib.ExitStack() as stack:
        stack.callback(os.sched_setaffinity, 0, cores)
        os.sched_setaffinity(0, {min(cores)})
        for _ in range(3):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", "while True: pass"])).kill)
        return perform(table, own.get, threads=32)


def large_records(table):
    sizes = {"recordcount": 20, "fieldcount": 10, "fieldlength": 100_000}
    table.load(**sizes)
    return without_target(table, files="workloadc", threadcount=4, **sizes)


# ---- work in the server


def slow_trigger(table):
    table.load()
    name = table.name
    if table.server.database == "mysql":
        body = f"ON {name} FOR EACH ROW SET @work = BENCHMARK(50000, SHA2('some text', 512))"
    else:
        work = "PERFORM count(md5(n::text)) FROM generate_series(1, 60000) AS n; RETURN NEW;"
        table.server.sql(f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {work} END'")
        body = f"ON {name} FOR EACH ROW EXECUTE FUNCTION {name}()"
    table.server.sql(f"CREATE TRIGGER {name} BEFORE UPDATE {body}")
    return workloada(table, threadcount=2)


def foreign_key_without_an_index(table):
    async def retire(db, draw):
        await db.sql("DELETE FROM item WHERE id = $1", draw.between(2, ROWS))

    with_items(table).server.sql(
        f"CREATE TABLE part AS SELECT 1 AS item FROM generate_series(1, {2 * ROWS}); "
        "ALTER TABLE part ADD FOREIGN KEY (item) REFERENCES item"
    )
    try:
        return perform(table, retire, threads=2)
    finally:
        table.server.sql("DROP TABLE part")


def sleep_in_the_server(table):
    async def wait(db, draw):
        await db.sql("SELECT SLEEP(0.05)")

    return perform(table, wait)


def keys_command_of_another_program(table):
    own.with_keys(table).load()
    with meanwhile(lambda: table.server.cli("-r", 50, "KEYS", "item:123?")):
        return workloada(table)


class ThreeMembers(MongoDB):
    """A replica set. This object starts no process of its own."""

    name = "mongodb-three"

    def __enter__(self):
        members = self._exits.enter_context(three_members())
        primary_of(members)
        self.address = ",".join(member.address for member in members)
        return self

    @property
    def properties(self):
        return {"mongodb.url": f"mongodb://{self.address}/ycsb?replicaSet=set&w=3&readPreference=secondary"}


def scan_on_a_secondary(table):
    return own.find_without_an_index(table)


# ---- locks


def deadlocks(table):
    async def swap(db, draw):
        first = draw.between(1, 2)
        for number in (first, 3 - first):
            await db.sql("UPDATE item SET stock = stock + 1 WHERE id = $1", number)

    return perform(with_items(table), swap, transaction=True, duration=4, allowerrors="100%")


def serialization_failures(table):
    async def book(db, draw):
        await db.sql("SELECT sum(stock) FROM item WHERE id <= 50")
        await db.sql("UPDATE item SET stock = stock + 1 WHERE id = $1", draw.between(1, 50))

    return perform(with_items(table), book, threads=8, transaction="serializable", allowerrors="100%")


def while_another_program(table, lock, unlock):
    table.load()
    sleep = "DO SLEEP(0.6)" if table.server.database == "mysql" else "SELECT pg_sleep(0.6)"
    with meanwhile(lambda: table.server.sql(f"{lock}; {sleep}; {unlock}")):
        return workloada(table, target=100, threadcount=8)


def rows_locked_by_another_program(table):
    return while_another_program(table, f"BEGIN; SELECT 1 FROM {table.name} FOR UPDATE", "COMMIT")


def write_lock_of_another_program(table):
    return while_another_program(table, f"LOCK TABLES {table.name} WRITE", "UNLOCK TABLES")


def global_read_lock(table):
    return while_another_program(table, "FLUSH TABLES WITH READ LOCK", "UNLOCK TABLES")


def scan_that_locks_all_rows(table):
    async def restock(db, draw):
        await db.sql("UPDATE item SET stock = stock + 1 WHERE code = $1", draw.between(1, ROWS))

    # The scans run one at a time. In a fixed duration, a busy machine would finish too few of them for a diagnosis.
    # On a busy machine, a statement is proven slow only from 20 ms on, and a fast core needs this many rows for that.
    return perform(with_items(table, 4 * ROWS), restock, threads=8, operationcount=250, duration=60)
