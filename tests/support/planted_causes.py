"""Runs on real servers in which a cause is planted, or in which something only looks like a cause.

Which findings a live run has depends on the speed of the machine. So ``test_recorded_server_causes.py`` tests the rules
on recordings of these runs, and ``test_server_causes.py`` repeats a few live. To record all of them again, run
``python tests/support/planted_causes.py`` on a quiet machine.
"""

import contextlib
import io
import json
import socket
import tarfile
import tempfile
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import NamedTuple

from pgbouncer import PgBouncer
from processes import until
from redis_servers import Twemproxy
from serverkit import session_on, started
from servers import Server
from slow_disk import SlowEtcd, SlowMariaDB, SlowMongoDB, SlowMySQL, SlowPostgreSQL, SlowRedis

import ycsbpy
from ycsbpy.report.document import from_json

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
    """``rule`` names the only cause in the server, and ``words`` are in that finding. Both are empty without one."""

    server: type[Server]
    run: Callable[[Table], ycsbpy.Summary]
    rule: str = ""
    words: str = ""

    @property
    def name(self):
        return f"{self.run.__name__}-{self.server.name}"


PLANTED = [
    *(Planted(kind, nothing) for kind in (*SLOW_DISKS, SlowMySQL, PgBouncer, Twemproxy)),
    *(Planted(kind, slow_syncs, "slow_syncs", "of UPDATE's time") for kind in (*SLOW_DISKS[1:], SlowMySQL)),
    Planted(SlowMongoDB, slow_syncs_that_no_write_waits_for),
    Planted(SmallCacheMariaDB, table_larger_than_the_cache, "cache_misses", "innodb_buffer_pool_size"),
    Planted(SlowPostgreSQL, table_larger_than_the_cache, "cache_misses", "shared_buffers"),
    Planted(SmallCacheMariaDB, load_larger_than_the_cache),
    Planted(SlowPostgreSQL, load_larger_than_the_cache),
    Planted(SlowMongoDB, slow_reads_beside_a_small_cache, "cache_misses", "of READ's time"),
    Planted(SlowMariaDB, locked_rows, "conflicts", "waits for locks explain"),
    Planted(SlowMongoDB, writes_to_one_record, "conflicts", "conflicts"),
    *(Planted(kind, other_reader, "other_traffic", "requests a second") for kind in SLOW_DISKS),
    Planted(PgBouncer, other_writer, "other_traffic", "writes a second"),
    Planted(SlowRedis, two_shards),
    Planted(SlowMariaDB, transactions),
    Planted(SlowPostgreSQL, counts_published_late),
]


@cache
def recorded(name):
    """The summary of a recorded run, with the findings that it had then."""
    with tarfile.open(RECORDINGS) as archive:
        return from_json(json.load(archive.extractfile(f"{name}.json"))).phases[-1]


def record():
    with tarfile.open(RECORDINGS, "w:xz") as archive, tempfile.TemporaryDirectory() as folder:
        for planted in PLANTED:
            report = Path(folder, f"{planted.name}.json")
            with planted.server() as server:
                summary = planted.run(Table(server, "usertable", report))
            print(planted.name, [finding.rule for finding in summary.findings])
            document = json.loads(report.read_text().replace(f'"{socket.gethostname()}', '"bench-1'))
            text = json.dumps(document | {"everything": {}, "environment": {}}).encode()
            member = tarfile.TarInfo(report.name)
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text))


if __name__ == "__main__":
    record()
