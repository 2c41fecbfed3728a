"""Each cause is planted on a real server, and the result names it. Without a cause, it names none."""

import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pymongo
import pytest
from pgbouncer import PgBouncer
from processes import until
from redis_servers import Twemproxy
from serverkit import invoke, session_on, started
from servers import Etcd, MongoDB
from slow_disk import SlowEtcd, SlowMariaDB, SlowMongoDB, SlowMySQL, SlowPostgreSQL, SlowRedis

import ycsbpy
from ycsbpy.measure.diagnosis import counters_of
from ycsbpy.report.write_cost import write_text

KINDS = {kind.name: kind for kind in (SlowMariaDB, SlowPostgreSQL, SlowRedis, SlowEtcd, SlowMongoDB)}
OF_THE_CLIENT = {"few_clients", "client_cpu", "other_programs"}
"""These depend on what else runs on the machine of the tests."""
MIXED = {"readproportion": 0.5, "updateproportion": 0.5}
UPDATES = {"readproportion": 0, "updateproportion": 1}
READS = {"readproportion": 1, "updateproportion": 0}
CALM = {**MIXED, "target": 100, "threadcount": 16}


@pytest.fixture(scope="module")
def named():
    """Returns the server of a name, with a loaded table."""
    with contextlib.ExitStack() as stack:
        running = {}

        def server_of(name):
            if name not in running:
                KINDS[name].require()
                running[name] = stack.enter_context(KINDS[name]())
                load(running[name])
                run(running[name], **UPDATES, operationcount=400, maxexecutiontime=0, threadcount=8)  # a warm-up
            return running[name]

        yield server_of


def load(server, **properties):
    return ycsbpy.load(database=server.database, **{**server.properties, "recordcount": 200, **properties})


def run(server, **properties):
    timed = {"operationcount": 0, "maxexecutiontime": 1.2, "requestdistribution": "uniform"}
    return ycsbpy.run(database=server.database, **{**server.properties, **timed, **properties})


def causes(result):
    assert not result.diagnosis.is_short
    return {finding.rule: finding for finding in result.findings if finding.rule not in OF_THE_CLIENT}


def writes(server, **properties):
    return write_text(run(server, **UPDATES, operationcount=10, **properties).diagnosis.setup)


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


@contextlib.contextmanager
def other_client(server, **properties):
    with started(server, "run --duration 2m --threads 4", operationcount=0, **properties) as other:
        assert until(lambda: "TOTAL" in other.stdout.readline())
        yield


@pytest.mark.parametrize("name", KINDS)
def test_a_healthy_run_has_no_finding_and_says_when_writes_are_acknowledged(named, name):
    result = run(named(name), **CALM, readmodifywriteproportion=0.2, insertproportion=0.1)
    assert causes(result) == {}
    assert not result.diagnosis.gap
    assert counters_of(result.diagnosis).of("requests") > 0
    assert write_text(result.diagnosis.setup).startswith("acknowledged after a sync, on one server")


@pytest.mark.parametrize("name", ["postgresql", "redis", "etcd", "mongodb"])
def test_slow_syncs(named, name):
    server = named(name)
    with server.slow("sync"):
        found = causes(run(server, **UPDATES, threadcount=4, maxexecutiontime=2, blindupdates=True))
    assert list(found) == ["slow_syncs"]
    assert "of UPDATE's time" in found["slow_syncs"].evidence


@pytest.mark.release
def test_mysql_times_its_syncs_for_users_with_the_privilege():
    SlowMySQL.require()
    with SlowMySQL() as server:
        load(server)
        server.sql("CREATE USER few; GRANT SELECT, UPDATE ON test.* TO few")
        few = run(server, **CALM, **{"mysql.user": "few"})
        with server.slow("sync"):
            found = causes(run(server, **UPDATES, threadcount=4, maxexecutiontime=2))
    assert list(found) == ["slow_syncs"]
    assert causes(few) == {}
    assert "SELECT on performance_schema" in few.diagnosis.gap


def test_a_slow_disk_is_no_cause_for_writes_that_do_not_wait_for_it(named):
    server = named("mongodb")
    with server.slow("sync"):
        result = run(server, **CALM, **{"mongodb.url": f"mongodb://{server.address}/?w=1"})
    assert causes(result) == {}
    assert write_text(result.diagnosis.setup) == "acknowledged before a sync, on one server (w=1, journal=false)"


@pytest.fixture
def small_cache(name):
    """A server with a small cache. It is not shared, because other tests would get its misses."""
    KINDS[name].require()
    server = KINDS[name]()
    if name == "mariadb":
        server.options = (*server.options, "--innodb-buffer-pool-size=6M")
    with server:
        yield server


@pytest.mark.parametrize(
    ("name", "setting"), [("mariadb", "innodb_buffer_pool_size"), ("postgresql", "shared_buffers")]
)
def test_a_table_that_is_larger_than_the_cache(small_cache, setting, table):
    server = small_cache
    loaded = load(server, table=table, recordcount=15_000, **{"batch.size": 200, "insertorder": "ordered"})
    assert "cache_misses" not in {finding.rule for finding in loaded.findings}
    found = causes(run(server, table=table, **READS, target=1000, threadcount=8, maxexecutiontime=2))
    assert list(found) == ["cache_misses"]
    assert setting in found["cache_misses"].advice


def test_cache_misses_that_the_server_times(named, table):
    server = named("mongodb")
    load(server, table=table, recordcount=20_000, **{"batch.size": 200})
    with pymongo.MongoClient(server.address) as client:
        client.admin.command("fsync")
        client.admin.command("setParameter", 1, wiredTigerEngineRuntimeConfig="cache_size=5M")
        try:
            with server.slow("read"):
                result = run(server, table=table, **READS, threadcount=1, maxexecutiontime=2)
        finally:
            client.admin.command("setParameter", 1, wiredTigerEngineRuntimeConfig="cache_size=512M")
    assert "of READ's time" in causes(result)["cache_misses"].evidence
    assert result.diagnosis.setup.settings == {"WiredTiger's cache": "5 MiB"}


def test_rows_that_another_transaction_locks(named):
    server = named("mariadb")
    with meanwhile(lambda: server.sql("BEGIN; SELECT count(*) FROM usertable FOR UPDATE; DO SLEEP(0.5); COMMIT")):
        found = causes(run(server, **UPDATES, threadcount=8, target=50, maxexecutiontime=2))
    assert "waits for locks explain" in found["conflicts"].evidence


def test_writes_that_conflict(named, table):
    server = named("mongodb")
    load(server, table=table, recordcount=1, fieldlength=20_000)
    found = causes(run(server, table=table, **UPDATES, threadcount=64, writeallfields=True))
    assert "conflicts" in found["conflicts"].evidence


@pytest.mark.parametrize("name", KINDS)
def test_the_traffic_of_another_client(named, name):
    server = named(name)
    with other_client(server, **READS):
        found = causes(run(server, **MIXED, target=25, threadcount=4, maxexecutiontime=2))
    assert list(found) == ["other_traffic"]


def test_other_shards_are_not_other_clients(named):
    result = run(named("redis"), **MIXED, workers=2, target=600, threadcount=8, warmuptime=1)
    assert counters_of(result.diagnosis).of("requests") > 0.75 * result.accounting.done
    assert causes(result) == {}
    assert result.diagnosis.setup.syncs


def test_the_statements_of_a_transaction_are_not_other_clients(named, table):
    server, economy = named("mariadb"), {"table": table, "files": "closedeconomy"}
    load(server, **economy)
    result = run(server, **economy, threadcount=2)
    assert counters_of(result.diagnosis).of("requests") > 2 * result.accounting.done
    assert "other_traffic" not in causes(result)


def test_counts_that_postgresql_publishes_late_are_not_other_clients(named):
    server = named("postgresql")
    with session_on(server, "usertable") as session:
        common = {"driver": session.driver, "operationcount": 0, "recordcount": 200, "threadcount": 4, **READS}
        session.finish(ycsbpy.run_async(**common, engine="python", maxexecutiontime=0.9))
        result = session.finish(ycsbpy.run_async(**common, engine="python", maxexecutiontime=2, target=30))
    assert causes(result) == {}


@pytest.mark.parametrize("name", KINDS)
def test_a_restart(named, name):
    server = named(name)
    command = "run --duration 2m --target 50 --allow-errors 100%"
    with started(server, command, operationcount=0, **READS) as process:
        reports = (line for line in process.stdout if line.startswith("TOTAL "))
        for _ in range(20):  # 4 s: the server may just have started, and its uptime has only whole seconds
            next(reports)
        with server.killed():
            pass
        process.terminate()
        assert f"Server restarted: {server.address} has restarted" in " ".join(process.communicate()[0].split())


def test_a_server_that_is_silent_at_the_end_costs_one_note(named):
    server = named("redis")
    with started(server, "run --duration 2m --target 50", operationcount=0, **READS, **server.impatient) as process:
        assert until(lambda: "TOTAL" in process.stdout.readline())
        with server.frozen():
            process.terminate()
            told = " ".join(process.communicate()[0].split())
    assert told.count("Not measured") == 1
    assert "acknowledged after a sync" in told


def test_the_settings_that_decide_what_a_write_costs(named):
    mariadb, postgres, redis = named("mariadb"), named("postgresql"), named("redis")
    mariadb.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 2")
    postgres.sql("ALTER ROLE root SET synchronous_commit = off")
    redis.cli("config", "set", "appendfsync", "everysec")
    try:
        found = [writes(server).removeprefix("acknowledged ") for server in (mariadb, postgres, redis)]
    finally:
        mariadb.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
        postgres.sql("ALTER ROLE root RESET synchronous_commit")
        redis.cli("config", "set", "appendfsync", "always")
    assert found == [
        "before a sync, on one server (innodb_flush_log_at_trx_commit=2)",
        "before a sync, on one server (fsync=on, synchronous_commit=off)",
        "before a sync, on one server (appendfsync=everysec)",
    ]


def test_etcd_without_syncs():
    class Unsafe(Etcd):
        def commands(self):
            return [[*command, "--unsafe-no-fsync"] for command in super().commands()]

    Unsafe.require()
    with Unsafe() as server:
        assert load(server, recordcount=20).diagnosis.setup.syncs is False


def test_compare_says_that_writes_cost_different_things(named, tmp_path):
    server = named("mongodb")
    urls = [f"mongodb://{server.address}/?journal={journal}" for journal in ("true", "false")]
    files = [str(tmp_path / name) for name in ("synced.json", "quick.json")]
    for url, file in zip(urls, files, strict=True):
        invoke(server, f"run --json {file}", operationcount=50, **UPDATES, **{"mongodb.url": url})
    warnings = " ".join(ycsbpy.compare(*files).warnings)
    assert f"after a sync, on one server ({files[0]}); before a sync, on one server ({files[1]})" in warnings
    assert "the servers differ in journal: true, false" in warnings


def test_behind_pgbouncer_only_writes_prove_other_clients():
    PgBouncer.require()
    with PgBouncer() as server:
        load(server, recordcount=1000, threadcount=3)
        result = run(server, **MIXED, target=30, threadcount=4, maxexecutiontime=2)
        assert causes(result) == {}
        assert result.diagnosis.setup.syncs is False
        with other_client(server, **UPDATES):
            found = causes(run(server, **READS, target=30, threadcount=4, maxexecutiontime=2))
    assert "writes a second" in found["other_traffic"].evidence


def test_behind_twemproxy_there_is_one_note():
    Twemproxy.require()
    with Twemproxy() as server:
        load(server)
        result = run(server, **CALM)
    assert causes(result) == {}
    assert not result.accounting.failed
    assert result.diagnosis.gap == "the server's settings and counters (a proxy or an ACL refuses INFO)"


def test_users_with_few_privileges(named):
    mariadb, postgres, redis = named("mariadb"), named("postgresql"), named("redis")
    mariadb.sql("CREATE USER few; GRANT SELECT, UPDATE ON test.usertable TO few")
    postgres.sql("CREATE USER few; GRANT SELECT, UPDATE ON usertable TO few")
    redis.cli("acl", "setuser", "few", "on", ">word", "~*", "+@all", "-config")
    for server, login, gap in (
        (mariadb, {"mysql.user": "few"}, ""),
        (postgres, {"pg.user": "few"}, ""),
        (redis, {"redis.username": "few", "redis.password": "word"}, "CONFIG GET"),
    ):
        diagnosis = run(server, **UPDATES, operationcount=20, recordcount=200, **login).diagnosis
        assert gap in diagnosis.gap
        assert bool(diagnosis.setup.syncs) == (not diagnosis.gap) == (not gap)
        assert "requests" in counters_of(diagnosis).growth


def test_a_user_of_mongodb_who_may_not_monitor_it(certificates):
    MongoDB.require()
    with MongoDB(certificates) as server:
        login = {"username": "bench", "password": server.properties["mongodb.password"]}
        with pymongo.MongoClient(server.address, tls=True, tlsCAFile=server.pem("ca"), **login) as client:
            client.admin.command("createUser", "few", pwd="word", roles=[{"role": "readWrite", "db": "ycsb"}])
        diagnosis = load(server, **{"mongodb.username": "few", "mongodb.password": "word"}).diagnosis
    assert diagnosis.gap == "the server's counters (serverStatus needs the role clusterMonitor)"
    assert diagnosis.setup.syncs


def test_without_a_diagnosis_the_server_is_not_asked(named):
    server = named("redis")
    server.cli("config", "resetstat")
    assert run(server, operationcount=10, diagnosis=False).diagnosis is None
    assert "cmdstat_info:calls=1," in server.cli("info", "commandstats")  # for the version
