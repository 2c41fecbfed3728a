"""What a result says about a server that stops answering, restarts or is left out, on both paths."""

import asyncio
import contextlib
import itertools
import re
import signal
import subprocess

import pytest
from pgbouncer import SessionPgBouncer
from serverkit import invoke, session_on, started
from servers import MariaDB, PostgreSQL, Redis, RedisCluster
from shared_servers import FIVE_DATABASES, on

from ycsbpy.drivers.catalog import NOTES
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.ops import Outcome
from ycsbpy.report.document import read_document

pytestmark = [pytest.mark.long, pytest.mark.each_value_once]
both_paths = pytest.mark.parametrize("engine", ["auto", "python"])
RECORDS = {"recordcount": 20, "fieldcount": 1}
READS = {"readproportion": 1, "updateproportion": 0, "threadcount": 4, "target": 50, "operationcount": 10**6}


def counts(run):
    """The operations that have succeeded so far, at each interval report."""
    for line in run.stdout:
        if line.startswith("TOTAL "):
            yield int(line.partition("Count: ")[2].partition(",")[0])


def wait_for_more(run, more):
    reports = counts(run)
    first = next(reports)
    assert any(count >= first + more for count in reports)


@contextlib.contextmanager
def reading(server, table, engine, path, **changes):
    """Load the table and start a run of reads. The block begins when reads succeed."""
    properties = {"table": table, "engine": engine, **RECORDS}
    invoke(server, "load", **properties)
    with started(server, f"run --json {path}", **properties, **READS | changes) as run:
        wait_for_more(run, 1)
        yield run


def only_outage(path):
    [outage] = read_document(str(path)).phases[-1].impacts
    return outage


def problems_after_interrupt(run, path):
    run.send_signal(signal.SIGINT)
    run.stdout.read()
    return {problem.title: problem.text for problem in read_document(str(path)).headlines}


@both_paths
@pytest.mark.in_ci_with(server=[*FIVE_DATABASES, RedisCluster])
def test_a_healthy_run_has_lost_no_connection(server, table, engine):
    properties = {"table": table, "engine": engine, **RECORDS}
    output = invoke(server, "load", threadcount=4, **properties).output
    output += invoke(server, "run", **properties | READS | {"operationcount": 20, "warmuptime": 1}).output
    assert "Connections lost" not in output


@both_paths
@pytest.mark.in_ci_with(server=FIVE_DATABASES)
@pytest.mark.release
def test_a_frozen_server_is_no_queue(server, table, engine, tmp_path):
    path = tmp_path / "run.json"
    with reading(server, table, engine, path, giveupafter=5, **server.impatient) as run, server.frozen():
        output = run.stdout.read()
    outage = only_outage(path)
    assert outage.servers.endswith(" stopped responding")
    assert not outage.has_ended
    assert not any(
        advice in output for advice in ("may queue", "--threads", "Too few clients", "No bottleneck stands out")
    )
    assert "Busy machine" not in output


@both_paths
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
@pytest.mark.release
def test_one_master_that_stops_is_named_and_the_others_have_not_stopped(table, engine, fault, tmp_path):
    path = tmp_path / "run.json"
    patient = {"redis.read_timeout": "6s", "redis.dial_timeout": "6s"}
    with RedisCluster() as cluster, reading(cluster, table, engine, path, giveupafter=6, **patient) as run:
        cluster.processes()[1].send_signal(fault)
        assert any(before == after for before, after in itertools.pairwise(counts(run)))
        assert any("-FAILED" in line for line in run.stdout)
        problems = problems_after_interrupt(run, path)
    outage = only_outage(path)
    assert [port for port in cluster.ports if f"127.0.0.1:{port} " in outage.servers] == [cluster.ports[1]]
    assert ("while 2 other servers responded" in outage.servers) == (fault == signal.SIGSTOP)
    assert "the server stopped responding" not in " ".join(problems.values())


@contextlib.contextmanager
def locked(server, table):
    """Another session locks the table and our notes about it, so that the watcher's connection may be stuck too."""
    address = ["--host=127.0.0.1", f"--port={server.port}", "--user=root"]
    client = ["mariadb", "--no-defaults", *address, "--skip-ssl", "--unbuffered", "--skip-column-names", "test"]
    lock = f"LOCK TABLES {table} WRITE, {NOTES} WRITE"
    if server.database == "pg":
        client = ["psql", *address, "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "postgres"]
        lock = f"BEGIN; LOCK TABLE {table}, {NOTES}"
    with subprocess.Popen(client, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        print(f"{lock}; SELECT 'locked';", file=session.stdin, flush=True)
        assert session.stdout.readline() == "locked\n"
        yield


def assert_is_alive(path):
    assert only_outage(path).servers.startswith("the server responded to other requests meanwhile")
    assert not any("stopped responding" in each.text for each in read_document(str(path)).headlines)


@both_paths
@on(MariaDB, PostgreSQL)
@pytest.mark.release
def test_a_server_with_a_locked_table_has_not_stopped(server, table, engine, tmp_path):
    path = tmp_path / "run.json"
    with reading(server, table, engine, path, giveupafter=5, **server.impatient) as run, locked(server, table):
        run.stdout.read()
    assert_is_alive(path)


@both_paths
@pytest.mark.release
def test_a_pooler_without_free_connections_has_not_stopped(table, engine, tmp_path):
    path, properties = tmp_path / "run.json", {"table": table, **RECORDS}
    with SessionPgBouncer() as pooler:
        invoke(pooler, "load", **properties, threadcount=1)
        invoke(
            pooler, "run -P workloadd --threads 2", **properties, operationcount=10, engine=engine
        )  # with its checks
        properties |= READS | {"threadcount": 8, "target": 0, "operationcount": 100, "pg.timeout": "4s"}
        properties["native.threads"] = 1  # a thread that finishes early would free its connection for the others
        invoke(pooler, f"run --json {path}", 1, **properties, engine=engine)
    # The stall begins with the run's first milliseconds, so it may or may not be an outage. It is always a warning.
    [stall] = (one for one in read_document(str(path)).phases[-1].problems if one.kind == "no_answers")
    assert "the server responded to other requests meanwhile" in stall.text


@contextlib.contextmanager
def limited_user(server):
    """Yield the properties of a user, and a function that ends one of its connections and admits no new one."""
    if server.database == "redis":

        def limit():
            client = re.search(r"^id=(\d+).* cmd=h?get", server.cli("client", "list"), re.MULTILINE)[1]
            server.cli("acl", "setuser", "few", "off")
            server.cli("client", "kill", "id", client)

        server.cli("acl", "setuser", "few", "reset", "on", ">secret", "~*", "+@all")
        yield {"redis.username": "few", "redis.password": "secret", "redis.pool_size": 4}, limit
        server.cli("acl", "deluser", "few")
    elif server.database == "mysql":

        def limit():
            server.sql("ALTER USER few WITH MAX_USER_CONNECTIONS 1")
            server.sql("KILL " + server.sql("SELECT max(id) FROM information_schema.processlist WHERE user = 'few'"))

        # MariaDB counts only those connections that a user has opened under a limit.
        server.sql("CREATE OR REPLACE USER few WITH MAX_USER_CONNECTIONS 99; GRANT ALL ON test.* TO few")
        yield {"mysql.user": "few"}, limit
    else:
        client = "SELECT max(pid) FROM pg_stat_activity WHERE usename = 'few' AND query ILIKE '%YCSB_KEY%'"
        server.sql("CREATE USER few; GRANT ALL ON SCHEMA public TO few")
        yield (
            {"pg.user": "few"},
            lambda: server.sql(f"ALTER USER few CONNECTION LIMIT 1; SELECT pg_terminate_backend(({client}))"),
        )
        server.sql("DROP OWNED BY few; DROP USER few")


@both_paths
@on(MariaDB, PostgreSQL, Redis)
def test_a_server_that_rejects_new_connections_is_quoted(server, table, engine, tmp_path):
    path = tmp_path / "run.json"
    with limited_user(server) as (user, limit):
        invoke(server, "load", table=table, **RECORDS, **user)
        properties = READS | RECORDS | user | {"table": table, "engine": engine, "target": 0, "operationcount": 10**9}
        with started(server, f"run --json {path} --allow-errors 100%", **properties) as run:
            wait_for_more(run, 1)
            limit()
            for _ in range(5):
                wait_for_more(run, 100)
            problems = problems_after_interrupt(run, path)
    reasons = {"pg": "too many connections", "mysql": "max_user_connections", "redis": "user is disabled"}
    assert reasons[server.database] in problems["Logins rejected"]


@pytest.mark.in_ci_with(server=FIVE_DATABASES)
def test_a_server_that_stays_dead_has_lost_its_connections(server, table, tmp_path):
    path = tmp_path / "run.json"
    with reading(server, table, "auto", path, giveupafter=3) as run, server.killed():
        output = run.stdout.read()
    problems = {problem.title: problem.text for problem in read_document(str(path)).headlines}
    assert server.database in problems["Connections lost"]
    assert "reopened" not in problems["Gave up"]
    assert "close() did not return" not in output


@both_paths
@pytest.mark.in_ci_with(server=FIVE_DATABASES)
@pytest.mark.release
def test_operations_that_the_user_gives_up_lose_no_connection(server, table, engine, tmp_path):
    path = tmp_path / "run.json"
    with reading(server, table, engine, path, target=0, operationcount=10**9) as run:
        with server.frozen():
            for answer in ("waiting for the operations", "giving up the operations"):
                run.send_signal(signal.SIGINT)
                assert any(answer in line for line in run.stdout)
        run.stdout.read()
    assert "Connections lost" not in [problem.title for problem in read_document(str(path)).headlines]


@both_paths
@pytest.mark.in_ci_with(server=[*FIVE_DATABASES, RedisCluster])
@pytest.mark.release
def test_connections_that_were_made_again_are_counted(server, table, engine, tmp_path):
    path = tmp_path / "run.json"
    with reading(server, table, engine, path, giveupafter=0) as run:
        with server.killed():
            pass
        wait_for_more(run, 100)  # reports from before the fault may still be in the pipe
        problems = problems_after_interrupt(run, path)
    assert re.search(r"\d (was|were) reopened", problems["Connections lost"])
    assert "Logins rejected" not in problems
    assert server.database in problems["Connections lost"]


@both_paths
@pytest.mark.parametrize("target", [400, 20])
@pytest.mark.in_ci_with(target=[20])
@pytest.mark.release
def test_an_instance_that_dies_is_named(table, engine, target, tmp_path):
    """At the low rate, the other instance's connections are enough, so no call asks for a new one."""
    path = tmp_path / "run.json"
    with MariaDB() as first, MariaDB() as second:
        properties = {"table": table, "engine": engine, **RECORDS}
        for each in (first, second):
            invoke(each, "load", **properties)
        properties["tidb.instances"] = f"{first.address},{second.address}"
        with started(first, f"run --json {path}", **properties, **READS | {"threadcount": 8, "target": target}) as run:
            wait_for_more(run, 1)
            second.kill()
            wait_for_more(run, 3 * target)
            problems = problems_after_interrupt(run, path)
    assert problems["Server left out"].startswith(f"mysql at {second.address}: ")


def test_a_restart_between_two_calls_is_counted(server, table):
    def restart():
        with server.killed():
            pass

    async def read_around_restart(driver):
        with use_connection_log(ConnectionLog()) as log:
            await driver.read(table, b"key", None)
            await asyncio.to_thread(restart)
            async with asyncio.timeout(60):
                while (await driver.read(table, b"key", None)).outcome is not Outcome.NOT_FOUND:  # noqa: ASYNC110
                    await asyncio.sleep(0.1)
        return [problem.title for problem in log.warnings_for_report()]

    with session_on(server, table) as session:
        assert session.finish(read_around_restart(session.driver)) == ["Connections lost"]
