"""We read the counters and settings of real servers, and name a cause that is planted there.

A busy machine can add further true findings. ``test_recorded_server_causes.py`` tests that there are no false ones."""

import pymongo
import pytest
from pgbouncer import PgBouncer
from planted_causes import CALM, PLANTED, READS, SLOW_DISKS, UPDATES, Table, meanwhile
from planted_statements import OrdinaryUserMongoDB, sleep_with_a_lock
from processes import until
from redis_servers import Twemproxy
from serverkit import assert_tells_restart, invoke, started
from servers import Etcd, MongoDB
from shared_servers import on
from slow_disk import SlowMariaDB, SlowMongoDB, SlowMySQL, SlowPostgreSQL, SlowRedis

import ycsbpy
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.report.document import read_document
from ycsbpy.report.formatting.durability import describe_durability

ENOUGH_ON_ONE = {f"other_reader-{kind.name}" for kind in SLOW_DISKS if kind is not SlowRedis}
"""The test of a healthy run shows that we read the requests of these servers."""
LIVE = [planted for planted in PLANTED if planted.rule and planted.name not in ENOUGH_ON_ONE]
SAMPLED_IN_CI = {"no_index-postgresql-untimed", "far_server-redis"}
"""The other runs of ``planted_statements.py`` and ``planted_textbook.py`` are left to a release."""


def is_in_ci(planted):
    if planted.run.__module__ != "planted_causes":
        return planted.name in SAMPLED_IN_CI
    if planted.server is SlowPostgreSQL:  # its slow syncs are planted in a server that does not time them
        return planted.rule != "slow_syncs"
    return planted.server not in (SlowMySQL, OrdinaryUserMongoDB)


@pytest.fixture
def loaded(server, table):
    loaded = Table(server, table)
    loaded.load()
    return loaded


def a_few_updates(loaded, **properties):
    return loaded.run(**UPDATES, target=0, operationcount=20, **properties).diagnosis


@on(*SLOW_DISKS)
def test_a_run_has_the_counters_and_says_when_writes_are_acknowledged(loaded):
    diagnosis = a_few_updates(loaded)
    assert not diagnosis.gap
    assert get_server_counters(diagnosis).round_trip_s > 0
    assert get_server_counters(diagnosis).counter_delta("requests") > 0
    is_old_etcd = "version" in diagnosis.setup.write_settings
    when = "before or after a sync" if is_old_etcd else "after a sync"
    assert describe_durability(diagnosis.setup).startswith(f"acknowledged {when}, on one server")


@pytest.mark.parametrize(
    ("server", "planted"),
    [
        pytest.param(each.server, each, id=each.name, marks=[] if is_in_ci(each) else pytest.mark.release)
        for each in LIVE
    ],
    indirect=["server"],
)
def test_the_planted_cause_is_named(server, table, planted):
    found = {finding.rule: finding for finding in planted.run(Table(server, table)).findings}
    assert planted.words in f"{found[planted.rule].evidence} {found[planted.rule].advice}"


@pytest.mark.release
@on(SlowMySQL, SlowMariaDB)
def test_samples_find_the_current_holder_of_a_row_lock(server, table):
    """InnoDB caches its table of locks. A stale copy names the previous holder, which by then sends its next UPDATE."""
    holders = get_server_counters(sleep_with_a_lock(Table(server, table)).diagnosis).waits.holders
    assert holders.get("running", 0) <= holders["in_transaction"] / 4


@pytest.mark.release
@on(SlowMySQL, SlowMariaDB)
def test_a_user_without_privileges_learns_of_locks_on_rows_but_not_their_holder(server, loaded):
    server.sql(f"CREATE USER {loaded.name}; GRANT ALL ON test.* TO {loaded.name}")
    with meanwhile(lambda: server.sql(f"BEGIN; SELECT 1 FROM {loaded.name} FOR UPDATE; DO SLEEP(0.5); COMMIT")):
        result = loaded.run(**UPDATES, target=50, threadcount=8, **{"mysql.user": loaded.name})
    locks = next(finding for finding in result.findings if finding.rule == "conflicts")
    assert locks.evidence.endswith("locks on rows")
    assert locks.advice.startswith("Usual suspects")


@on(SlowRedis)
@pytest.mark.release
def test_the_counters_of_a_run_with_workers_cover_all_shards(loaded):
    result = loaded.run(**CALM, workers=2)
    assert get_server_counters(result.diagnosis).counter_delta("requests") > result.accounting.done / 2
    assert result.diagnosis.setup.syncs


@on(*SLOW_DISKS)
@pytest.mark.release
def test_a_restart(server, loaded, tmp_path):
    command = f"run --duration 2m --target 50 --allow-errors 100% --json {tmp_path}/run.json"
    with started(server, command, table=loaded.name, operationcount=0, **READS) as process:
        reports = (line for line in process.stdout if line.startswith("TOTAL "))
        for _ in range(20):  # 4 s: the server may just have started, and its uptime has only whole seconds
            next(reports)
        with server.killed():
            pass
        process.terminate()
        output = process.communicate()[0]
    assert_tells_restart(server, tmp_path / "run.json", output)


@on(SlowRedis)
def test_a_server_that_is_silent_at_the_end_costs_one_note(server, loaded, tmp_path):
    properties = {"table": loaded.name, "operationcount": 0, **server.impatient}
    command = f"run -P workloada --duration 2m --target 50 --json {tmp_path}/run.json"
    with started(server, command, **properties) as process:
        assert until(lambda: "TOTAL" in process.stdout.readline())
        with server.frozen():
            process.terminate()
            told = " ".join(process.communicate()[0].split())
    assert read_document(f"{tmp_path}/run.json").phases[0].diagnosis.gap.count("counters") == 1
    assert "acknowledged after a sync" in told


@pytest.mark.parametrize(
    ("server", "change", "undo", "settings"),
    [
        (
            SlowMariaDB,
            "SET GLOBAL innodb_flush_log_at_trx_commit = 2",
            "SET GLOBAL innodb_flush_log_at_trx_commit = 1",
            "innodb_flush_log_at_trx_commit=2",
        ),
        (
            SlowPostgreSQL,
            "ALTER ROLE root SET synchronous_commit = off",
            "ALTER ROLE root RESET synchronous_commit",
            "fsync=on, synchronous_commit=off",
        ),
        (SlowRedis, "config set appendfsync everysec", "config set appendfsync always", "appendfsync=everysec"),
    ],
    indirect=["server"],
    ids=["mariadb", "postgresql", "redis"],
)
@pytest.mark.release
def test_the_settings_that_decide_what_a_write_costs(server, loaded, change, undo, settings):
    tell = server.sql if hasattr(server, "sql") else lambda command: server.cli(*command.split())
    tell(change)
    try:
        assert (
            describe_durability(a_few_updates(loaded).setup)
            == f"acknowledged before a sync, on one server ({settings})"
        )
    finally:
        tell(undo)


@on(SlowMongoDB)
def test_the_write_concern_decides_what_a_write_costs(server, loaded):
    setup = a_few_updates(loaded, **{"mongodb.url": f"mongodb://{server.address}/?w=1"}).setup
    assert describe_durability(setup) == "acknowledged before a sync, on one server (w=1, journal=false)"


@pytest.mark.release
def test_etcd_without_syncs():
    class Unsafe(Etcd):
        def commands(self):
            return [[*command, "--unsafe-no-fsync"] for command in super().commands()]

    with Unsafe() as server:
        assert Table(server, "usertable").load(recordcount=20).diagnosis.setup.syncs is False
        large = Table(server, "large").load(recordcount=70, fieldcount=1, fieldlength=750_000, engine="native")
        assert get_server_counters(large.diagnosis).counter_delta("syncs") == 1  # of a new segment of the log
        assert large.diagnosis.setup.syncs is False


@on(SlowMongoDB)
def test_compare_says_that_writes_cost_different_things(server, loaded, tmp_path):
    urls = [f"mongodb://{server.address}/?journal={journal}" for journal in ("true", "false")]
    files = [str(tmp_path / name) for name in ("synced.json", "quick.json")]
    for url, file in zip(urls, files, strict=True):
        invoke(server, f"run --json {file}", table=loaded.name, operationcount=50, **UPDATES, **{"mongodb.url": url})
    warnings = " ".join(ycsbpy.compare(*files).warnings)
    assert f"after a sync, on one server ({files[0]}); before a sync, on one server ({files[1]})" in warnings
    assert "journal (true, false)" in warnings


@on(PgBouncer)
def test_the_settings_are_read_through_pgbouncer(loaded):
    assert a_few_updates(loaded).setup.syncs is False


@on(Twemproxy)
def test_behind_twemproxy_there_is_one_note(loaded):
    result = loaded.run(**UPDATES, target=0, operationcount=20)
    assert not result.accounting.failed
    assert result.diagnosis.gap == "the server's settings and counters (a proxy or an ACL rejects INFO)"


@on(SlowMariaDB, SlowPostgreSQL)
def test_a_user_of_sql_needs_no_privilege_for_the_counters(server, loaded):
    server.sql(f"CREATE USER {loaded.name}; GRANT SELECT, UPDATE ON {loaded.name} TO {loaded.name}")
    diagnosis = a_few_updates(loaded, recordcount=200, **{f"{server.database}.user": loaded.name})
    assert (diagnosis.gap, diagnosis.setup.syncs) == ("", True)
    assert "requests" in get_server_counters(diagnosis).growth


@on(SlowRedis)
def test_a_user_of_redis_who_may_not_read_its_settings(server, loaded):
    server.cli("acl", "setuser", "few", "on", ">word", "~*", "+@all", "-config")
    diagnosis = a_few_updates(loaded, **{"redis.username": "few", "redis.password": "word"})
    assert "CONFIG GET" in diagnosis.gap
    assert not diagnosis.setup.syncs
    assert "requests" in get_server_counters(diagnosis).growth


@on(MongoDB, fixture="secured")
def test_a_user_of_mongodb_who_may_not_monitor_it(secured, table):
    login = {"username": "bench", "password": secured.properties["mongodb.password"]}
    with pymongo.MongoClient(secured.address, tls=True, tlsCAFile=secured.pem("ca"), **login) as client:
        client.admin.command("createUser", "few", pwd="word", roles=[{"role": "readWrite", "db": "ycsb"}])
    diagnosis = Table(secured, table).load(**{"mongodb.username": "few", "mongodb.password": "word"}).diagnosis
    assert diagnosis.gap == "the server's counters (serverStatus needs the role clusterMonitor)"
    assert diagnosis.setup.syncs


@on(SlowRedis)
def test_without_a_diagnosis_the_server_is_not_asked(server, loaded):
    server.cli("config", "resetstat")
    assert a_few_updates(loaded, diagnosis=False) is None
    assert "cmdstat_info:calls=1," in server.cli("info", "commandstats")  # for the version
