"""A server that no longer takes writes behind an address that stays, and a node of several that dies."""

import signal

import pytest
from balancer import balancer
from serverkit import invoke, started
from servers import MariaDB, PostgreSQL, Redis, RedisCluster, eventually, set_read_only
from shared_servers import on

import ycsbpy
from ycsbpy.report.document import read_document

both_paths = pytest.mark.parametrize("engine", ["native", "python"])
RECORDS = {"recordcount": 20, "keyprefix": "balanced"}
PATIENT = {"redis.read_timeout": "2m", "redis.dial_timeout": "2m"}
CLIENTS = 4


def run_through(front, server, path, **properties):
    """Run updates, and return how they ended and the texts of the problems."""
    properties = {**RECORDS, **server.properties_at(front.port), "operationcount": 400, **properties}
    command = f"run -P workloada -p readproportion=0 --threads {CLIENTS} --allow-errors 100% --json {path}"
    invoke(server, command, **properties)
    document = read_document(str(path))
    return document.phases[-1].accounting, {problem.title: problem.text for problem in document.headlines}


@both_paths
@pytest.mark.parametrize("pool", [{}, {"redis.pool_size": 0}], ids=["pool", "shared"])
def test_writes_and_notes_follow_two_redis_servers_that_swap_their_roles(table, engine, pool, tmp_path):
    with Redis() as old, Redis() as new, balancer(old.port) as front:
        old.cli("config", "set", "repl-diskless-sync-delay", 0)
        new.cli("replicaof", "127.0.0.1", old.port)
        invoke(old, "load", table=table, **RECORDS)

        def swap():
            old.cli("set", table, "last")
            eventually(lambda: new.cli("get", table) == "last")
            new.cli("replicaof", "no", "one")
            new.cli("config", "resetstat")
            old.cli("replicaof", "127.0.0.1", new.port)
            front.to = new.port

        front.after_keys(50, swap)
        ended, problems = run_through(front, old, tmp_path / "run.json", table=table, engine=engine, **PATIENT, **pool)
        assert ended.unknown == 0
        assert 1 <= ended.failed <= 2 * CLIENTS
        assert f'redis at 127.0.0.1:{front.port} returned "READONLY' in problems["Connections renewed"]
        assert "Connections lost" not in problems
        assert "cmdstat_hdel" in new.cli("info", "commandstats"), "the run deletes the note about itself"


@both_paths
@on(MariaDB, PostgreSQL, Redis)
@pytest.mark.release
def test_a_server_that_stays_read_only_gets_few_new_connections(server, table, engine, tmp_path, request):
    """The number of rounds is bounded by the time, so a slow machine has more of them, but never one for each write."""
    login = {}
    if server.database == "mysql":  # root may always write
        server.sql(f"CREATE USER {table}; GRANT ALL ON test.* TO {table}")
        login = {"mysql.user": table}
    invoke(server, "load", table=table, **RECORDS)
    request.addfinalizer(lambda: set_read_only(server, is_on=False))
    with balancer(server.port) as front:
        front.after_keys(50, lambda: set_read_only(server, is_on=True))
        front.after_keys(350, lambda: set_read_only(server, is_on=False))
        patient = PATIENT if server.database == "redis" else {}
        ended, problems = run_through(
            front, server, tmp_path / "run.json", table=table, engine=engine, **login, **patient
        )
    assert (ended.unknown, ended.ok + ended.failed) == (0, 400)
    assert ended.failed > 250
    assert f"at 127.0.0.1:{front.port} returned" in problems["Connections renewed"]
    assert "Connections lost" not in problems
    assert 2 * CLIENTS < front.connections < ended.failed / 3


@both_paths
@on(RedisCluster)
@pytest.mark.release
def test_the_node_of_a_cluster_that_drops_its_connections_is_named(server, table, engine, tmp_path):
    port, path = server.ports[1], tmp_path / "run.json"
    invoke(server, "load", table=table, **RECORDS)
    command = f"run -P workloadc --target 100 --duration 2m --allow-errors 100% --json {path}"
    with started(server, command, table=table, engine=engine, **RECORDS) as run:
        assert any(line.startswith("TOTAL") for line in run.stdout)
        server.cli("client", "kill", "type", "normal", port=port)
        server.cli("config", "resetstat", port=port)
        assert eventually(lambda: "cmdstat_hgetall" in server.cli("info", "commandstats", port=port))
        run.send_signal(signal.SIGINT)
        run.communicate()
    problems = {problem.title: problem.text for problem in read_document(str(path)).headlines}
    assert f" to redis at 127.0.0.1:{port} broke" in problems["Connections lost"]


@both_paths
@pytest.mark.release
def test_tls_is_not_suspected_when_redis_dies_behind_a_proxy(table, engine):
    with Redis() as server, balancer(server.port) as front:
        invoke(server, "load", table=table, **RECORDS)
        front.after_keys(50, server.kill)
        properties = {**RECORDS, **server.properties_at(front.port), "engine": engine, "redis.dial_timeout": "2s"}
        summary = ycsbpy.run("workloadc", database="redis", table=table, giveupafter=4, properties=properties)
    examples = [error.example for error in summary.errors if error.error == "no_connection"]
    assert examples
    assert "TLS" not in str(examples)
