"""Runs on real servers in which a cause is planted, or in which something only looks like a cause.

Which findings a live run has depends on the speed of the machine. So ``test_recorded_server_causes.py`` tests the rules
on recordings of these runs, and ``test_server_causes.py`` repeats a few live. To record them again, run
``python tests/support/planted_causes.py [PATTERN OF NAMES]``.
"""

import contextlib
import io
import json
import re
import socket
import sys
import tarfile
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import planted_statements as own
import planted_textbook as book
from mongodb_clusters import SetOfOne
from pgbouncer import PgBouncer
from processes import until
from redis_servers import Twemproxy
from serverkit import session_on, started
from slow_disk import SlowEtcd, SlowMariaDB, SlowMongoDB, SlowMySQL, SlowPostgreSQL, SlowRedis

import ycsbpy
from ycsbpy.report.document import from_json

if TYPE_CHECKING:
    from collections.abc import Callable

    from servers import Server

RECORDINGS = Path(__file__).parents[1] / "samples" / "server-runs.tar.xz"
SLOW_DISKS = (SlowMariaDB, SlowPostgreSQL, SlowRedis, SlowEtcd, SlowMongoDB)
MIXED = {"readproportion": 0.5, "updateproportion": 0.5}
UPDATES = {"readproportion": 0, "updateproportion": 1}
READS = {"readproportion": 1, "updateproportion": 0}
CALM = {**MIXED, "target": 100, "threadcount": 16}
SECONDS = 1.2
"""A shorter run is too short for a diagnosis."""


class SmallCacheMariaDB(SlowMariaDB):
    name = "mariadb-small-cache"
    options = (*SlowMariaDB.options, "--innodb-buffer-pool-size=6M")


class Table:
    """A new table on a server. With ``report``, each run saves its result in that file."""

    def __init__(self, server, name, report=None):
        self.server, self.name, self.report = server, name, report

    def load(self, **properties):
        given = {**self.server.properties, "table": self.name, "recordcount": 200, "threadcount": 3, **properties}
        return ycsbpy.load(database=self.server.database, **given)

    def run(self, *, target, **properties):
        """The run has a number of operations instead of a duration, so a slow machine has as many."""
        given = {"operationcount": round(target * SECONDS), "requestdistribution": "uniform"}
        if "workload" in properties or "files" in properties:
            del given["requestdistribution"]
        given |= {**self.server.properties, "table": self.name, "target": target, "save": self.report}
        return ycsbpy.run(database=self.server.database, **given | properties)

    @contextlib.contextmanager
    def other_client(self, **properties):
        command = "run --duration 2m --threads 4 --target 1000"
        with started(self.server, command, table=self.name, operationcount=0, **properties) as other:
            assert until(lambda: "TOTAL" in other.stdout.readline())
            yield


@contextlib.contextmanager
def meanwhile(action):
    """Repeat an action in a thread while the block runs."""
    ended = threading.Event()

    def repeat():
        while not ended.is_set():
            action()

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
        future.result()


def nothing(table):
    table.load()
    return table.run(**CALM, readmodifywriteproportion=0.2, insertproportion=0.1)


def slow_syncs(table):
    table.load()
    with table.server.slow("sync"):
        return table.run(**UPDATES, target=30, threadcount=3, blindupdates=True)


def slow_syncs_that_no_write_waits_for(table):
    table.load()
    with table.server.slow("sync"):
        return table.run(**CALM, **{"mongodb.url": f"mongodb://{table.server.address}/?w=1"})


def table_larger_than_the_cache(table):
    table.load(recordcount=15_000, insertorder="ordered", **{"batch.size": 200})
    return table.run(**READS, target=1500, threadcount=8)


def slow_reads_of_a_large_table(table):
    table.load(recordcount=15_000, insertorder="ordered", **{"batch.size": 200})
    with table.server.slow("read"):
        return table.run(**READS, target=400, threadcount=8)


def load_larger_than_the_cache(table):
    return table.load(
        recordcount=15_000, insertorder="ordered", target=10_000, save=table.report, **{"batch.size": 200}
    )


def slow_reads_beside_a_small_cache(table):
    import pymongo

    table.load(recordcount=20_000, **{"batch.size": 200})
    with pymongo.MongoClient(table.server.address) as client:
        client.admin.command("fsync")
        client.admin.command("setParameter", 1, wiredTigerEngineRuntimeConfig="cache_size=5M")
        try:
            with table.server.slow("read"):
                return table.run(**READS, target=100, threadcount=1)
        finally:
            client.admin.command("setParameter", 1, wiredTigerEngineRuntimeConfig="cache_size=512M")


def locked_rows(table):
    table.load()
    locking = f"BEGIN; SELECT count(*) FROM {table.name} FOR UPDATE; DO SLEEP(0.5); COMMIT"
    with meanwhile(lambda: table.server.sql(locking)):
        return table.run(**UPDATES, target=50, threadcount=8)


def writes_to_one_record(table):
    table.load(recordcount=1, fieldlength=20_000)
    return table.run(**UPDATES, target=0, duration=SECONDS, threadcount=64, writeallfields=True)


def other_reader(table):
    table.load()
    with table.other_client(**READS):
        return table.run(**MIXED, target=30, threadcount=4)


def other_writer(table):
    table.load()
    with table.other_client(**UPDATES):
        return table.run(**READS, target=30, threadcount=4)


def two_shards(table):
    table.load()
    return table.run(**MIXED, workers=2, target=600, threadcount=8, warmuptime=1, operationcount=0, duration=2)


def transactions(table):
    table.load(files="closedeconomy")
    return table.run(files="closedeconomy", target=200, threadcount=2)


def counts_published_late(table):
    """PostgreSQL publishes the counts of a session's first run during its second one."""
    table.load()
    with session_on(table.server, table.name) as session:
        common = {"driver": session.driver, "table": table.name, "recordcount": 200, "threadcount": 4, **READS}
        common |= {"operationcount": 0, "engine": "python"}
        session.finish(ycsbpy.run_async(**common, maxexecutiontime=0.9))
        return session.finish(ycsbpy.run_async(**common, maxexecutiontime=2, target=30, save=table.report))


class Planted(NamedTuple):
    """``rule`` names the first finding, and ``words`` are in it. Both are empty if nothing is wrong in the server. Only
    the rule ``also`` may follow. The diagnosis begins with the ``statement`` that has this beginning."""

    server: type[Server]
    run: Callable[[Table], ycsbpy.Summary]
    rule: str = ""
    words: str = ""
    statement: str = ""
    also: str = ""

    @property
    def name(self):
        return f"{self.run.__name__}-{self.server.name}"


PLANTED = [
    *(Planted(kind, nothing) for kind in (*SLOW_DISKS, SlowMySQL, PgBouncer, Twemproxy)),
    *(Planted(kind, slow_syncs, "slow_syncs", "of UPDATE's time") for kind in (*SLOW_DISKS[1:], SlowMySQL)),
    Planted(SlowMongoDB, slow_syncs_that_no_write_waits_for),
    Planted(SmallCacheMariaDB, table_larger_than_the_cache, "cache_misses", "innodb_buffer_pool_size"),
    Planted(SlowPostgreSQL, slow_reads_of_a_large_table, "cache_misses", "shared_buffers"),
    Planted(SmallCacheMariaDB, load_larger_than_the_cache),
    Planted(SlowPostgreSQL, load_larger_than_the_cache),
    Planted(SlowMongoDB, slow_reads_beside_a_small_cache, "cache_misses", "of READ's time"),
    Planted(SlowMariaDB, locked_rows, "conflicts", "held by another program"),
    Planted(SlowMongoDB, writes_to_one_record, "conflicts", "conflicts"),
    *(Planted(kind, other_reader, "other_traffic", "requests per second") for kind in SLOW_DISKS),
    Planted(PgBouncer, other_writer, "other_traffic", "writes per second"),
    Planted(SlowRedis, two_shards),
    Planted(SlowMariaDB, transactions),
    Planted(SlowPostgreSQL, counts_published_late),
]
PG, SQL = own.UntimedPostgreSQL, (own.UntimedPostgreSQL, SlowMariaDB, SlowMySQL)
SEARCH = "SELECT name FROM item WHERE code"
OURS = "clients wait for locks on rows, held by other clients of this run"
PLANTED += [
    *(Planted(kind, own.healthy_oltp) for kind in SQL),
    *(Planted(kind, own.healthy_workloadb) for kind in (PG, SlowMariaDB, SlowRedis, SlowMongoDB)),
    Planted(PG, own.healthy_lookups),
    Planted(PG, own.one_branch, "conflicts", f"of 32 {OURS}", "UPDATE tpcb_"),
    Planted(PG, own.one_branch_with_workers, "conflicts", f"of 32 {OURS}", "UPDATE tpcb_"),
    Planted(PG, own.one_branch_with_a_target, "conflicts", "locks on rows, held by other clients", "UPDATE tpcb_"),
    Planted(PG, own.one_branch_on_a_slow_disk, "slow_syncs", also="conflicts"),
    *(Planted(kind, own.one_branch, "conflicts", OURS, "UPDATE tpcb_") for kind in SQL[1:]),
    *(Planted(kind, own.no_index, "full_scan", "50,000 rows of item for each call", SEARCH) for kind in SQL),
    Planted(PG, own.no_index_with_a_target, "full_scan", "EXPLAIN", SEARCH),
    *(Planted(kind, own.rare_query_without_an_index, "full_scan", "of item", SEARCH) for kind in SQL[:2]),
    *(Planted(kind, own.update_without_an_index, "full_scan", "no index fits", "UPDATE item") for kind in SQL),
    *(Planted(kind, own.large_sort, "full_scan", "order", "SELECT id, name") for kind in SQL[:2]),
    *(Planted(kind, own.wide_range, "wide_reads", "a wide range", "SELECT sum") for kind in SQL[:2]),
    *(Planted(kind, own.scans_of_another_program) for kind in SQL[:2]),
    *(Planted(kind, own.sleep_with_a_lock, "conflicts", "own code or sleep", "UPDATE item") for kind in SQL[:2]),
    Planted(PG, own.sleep_without_a_lock),
    Planted(PG, own.server_sleeps_with_a_lock, "slow_statement", "sleeps", "SELECT pg_sleep", also="conflicts"),
    Planted(PG, own.table_lock, "conflicts", "a table's lock, which the statement", "LOCK TABLE"),
    Planted(PG, own.advisory_lock, "conflicts", "an advisory lock, held by other clients", "SELECT pg_advisory"),
    Planted(SlowMariaDB, own.named_lock, "conflicts", "an advisory lock", "SELECT GET_LOCK"),
    Planted(PG, own.table_locked_by_another_program, "conflicts", "a table's lock, held by another program (pid"),
    *(Planted(kind, own.many_small_queries, "round_trips", "200 times", "SELECT name") for kind in SQL[:2]),
    *(Planted(kind, own.large_result, "large_results", "10,000 rows", "SELECT id") for kind in SQL[:2]),
    *(Planted(kind, own.computing_statement, "slow_statement", "EXPLAIN", "SELECT") for kind in SQL[:2]),
    *(Planted(kind, slow_syncs, "slow_syncs", "of UPDATE's time") for kind in SQL[:2]),
    *(Planted(kind, own.slow_commit, "slow_syncs", "of sell's time", "COMMIT") for kind in SQL[:2]),
    Planted(own.Replicated, own.slow_replica, "slow_replicas", "for a replica", also="conflicts"),
    Planted(own.Replicated, own.quick_replica),
    Planted(PgBouncer, own.more_clients_than_sessions, "full_pooler", "3 sessions"),
    Planted(SlowRedis, own.healthy_gets),
    Planted(SlowRedis, own.rare_keys_command, "slow_command", "Use SCAN", "KEYS"),
    Planted(SlowRedis, own.large_set, "slow_command", "SSCAN", "SMEMBERS"),
    Planted(SlowRedis, own.slow_script, "slow_command", "script", "EVAL"),
    Planted(SlowRedis, own.many_small_commands, "round_trips", "pipeline", "GET"),
    Planted(SlowMongoDB, own.find_without_an_index, "full_scan", "50,000 rows of item", "find item by code"),
    Planted(SlowMongoDB, own.sorted_documents, "full_scan", "order", "aggregate item"),
    Planted(own.OrdinaryUserMongoDB, own.find_without_an_index, "full_scan", "collection item", "find item by code"),
    Planted(own.OrdinaryUserMongoDB, slow_syncs, "slow_syncs", "of UPDATE's time"),
    Planted(own.OrdinaryUserMongoDB, own.healthy_workloadb),
    Planted(SlowMongoDB, own.locked_server, "conflicts", "the global lock"),
    Planted(SetOfOne, own.sleep_with_a_document, "conflicts", "own code or sleep"),
    Planted(SlowEtcd, own.long_scan, "large_results", "2,001 keys", "db.scan"),
    Planted(SlowEtcd, own.many_gets, "round_trips", "db.get_many", "db.get"),
]
PLANTED += [
    *(Planted(kind, book.far_server, "slow_network", "round trip") for kind in (*SQL, *SLOW_DISKS[2:])),
    Planted(PG, book.far_transactions, "slow_network", "7 round trips of 3"),
    Planted(SlowMariaDB, book.far_hot_row, "slow_network", "round trips", also="conflicts"),
    *(Planted(kind, book.slow_trigger, "slow_statement", "a trigger") for kind in SQL[:2]),
    Planted(PG, book.foreign_key_without_an_index, "full_scan", "a foreign key in part", "DELETE FROM item"),
    *(Planted(kind, book.deadlocks, "conflicts", "deadlocks") for kind in SQL),
    Planted(PG, book.serialization_failures, "conflicts", "serialization failures"),
    *(Planted(kind, book.rows_locked_by_another_program, "conflicts", "held by another program") for kind in SQL),
    *(Planted(kind, book.write_lock_of_another_program, "conflicts", "a table's lock") for kind in SQL[1:]),
    *(Planted(kind, book.global_read_lock, "conflicts", "the global lock") for kind in SQL[1:]),
    *(Planted(kind, own.one_branch_on_a_slow_disk, "slow_syncs", also="conflicts") for kind in SQL[1:]),
    Planted(SlowMariaDB, book.scan_that_locks_all_rows, "full_scan", "no index fits", "UPDATE item", also="conflicts"),
    Planted(SlowMySQL, book.sleep_in_the_server, "slow_statement", "sleeps", "SELECT SLEEP"),
    *(Planted(kind, book.large_records, "large_results", "a record has 1.00 MB") for kind in (PG, SlowRedis, SlowEtcd)),
    Planted(SlowRedis, book.keys_command_of_another_program, "slow_command", "SLOWLOG"),
    Planted(PG, book.blocking_code, "client_cpu", "Await instead of blocking"),
    Planted(SlowRedis, book.starved_client, "client_cpu", "Stop other programs"),
    Planted(book.ThreeMembers, book.scan_on_a_secondary, "full_scan", "collection item", "find item by code"),
    *(Planted(kind, book.scan_of_a_small_table) for kind in SQL[:2]),
    *(Planted(kind, book.healthy_workloada) for kind in (PG, SlowMySQL, SlowEtcd, SlowMongoDB)),
]


@cache
def _archived():
    with tarfile.open(RECORDINGS) as archive:
        return {member.name.removesuffix(".json"): archive.extractfile(member).read() for member in archive}


@cache
def recorded(name):
    """The summary of a recorded run, with the findings that it had then."""
    return from_json(json.loads(_archived()[name])).phases[-1]


def record(pattern=""):
    """Record the runs whose names match again, and keep the others."""
    with tempfile.TemporaryDirectory() as folder:
        chosen = [each for each in PLANTED if re.search(pattern, each.name)]
        for kind in dict.fromkeys(each.server for each in chosen):
            with kind() as server:
                for number, planted in enumerate(each for each in chosen if each.server is kind):
                    summary = planted.run(Table(server, f"usertable{number}", Path(folder, f"{planted.name}.json")))
                    print(planted.name, [finding.rule for finding in summary.findings])
        keep(Path(folder).iterdir())


def keep(reports):
    """Put reports into the archive, without what the rules do not need."""
    texts = dict(_archived())
    for report in reports:
        document = json.loads(report.read_text().replace(f'"{socket.gethostname()}', '"bench-1'))
        texts[report.stem] = json.dumps(document | {"everything": {}, "environment": {}, "config": {}}).encode()
    with tarfile.open(RECORDINGS, "w:xz") as archive:
        for planted in PLANTED:
            member = tarfile.TarInfo(f"{planted.name}.json")
            member.size = len(texts[planted.name])
            archive.addfile(member, io.BytesIO(texts[planted.name]))


if __name__ == "__main__":
    record(*sys.argv[1:])
