"""What only Redis has in the native engine: logins, a Unix socket, a shared connection, and a cluster that changes."""

import json
import re
import signal

import pytest
from processes import until
from redis_servers import RedisWithReplica
from serverkit import invoke, started
from servers import Redis, RedisCluster
from shared_servers import on

import ycsbpy
from ycsbpy.report.document import read_document

RECORDS = {"recordcount": 200, "dataintegrity": True}
COMPLETE = "200 of 200 records are there"


@pytest.fixture(scope="module")
def redis():
    class WithSocket(Redis):
        def command(self, port):
            return [*super().command(port), "--unixsocket", self.folder / "socket"]

    with WithSocket() as running:
        yield running


@pytest.fixture(scope="module")
def cluster():
    with RedisCluster() as running:
        yield running


def load_and_run(server, table, **more):
    properties = {**server.properties, **RECORDS, "table": table, "threadcount": 4, **more}
    load = ycsbpy.load("workloada", database="redis", properties=properties)
    run = ycsbpy.run("workloadf", database="redis", properties=properties, operationcount=200)
    for summary in (load, run):
        assert summary.accounting.ok == summary.accounting.planned
    return run


def test_a_unix_socket_with_a_user_and_a_numbered_database(redis, table):
    redis.cli("acl", "setuser", "bench", "on", ">secret", "~*", "+@all", "-ping")
    login = {"redis.username": "bench", "redis.password": "secret", "redis.db": 3}
    socket = {"redis.network": "unix", "redis.addr": str(redis.folder / "socket")}
    assert load_and_run(redis, table, **login, **socket).engine == "native"
    assert len(redis.cli("-n", 3, "keys", f"{table}/*").split()) == 200


@pytest.mark.parametrize("datatype", ["hash", "string"])
@on(RedisCluster, fixture="secured")
@pytest.mark.release
def test_a_cluster_with_tls_gets_each_key_at_its_master(secured, table, datatype):
    for port in secured.ports:
        secured.cli("config", "resetstat", port=port)
    assert load_and_run(secured, table, **{"redis.datatype": datatype}).engine == "native"
    assert not [port for port in secured.ports if "MOVED" in secured.cli("info", "errorstats", port=port)]


def test_a_shared_connection_sends_pipelines(redis, table):
    redis.cli("config", "resetstat")
    properties = {**redis.properties, "table": table, "redis.pool_size": 0, "engine": "native"}
    ycsbpy.load("workloada", database="redis", properties=properties, recordcount=2000, fieldcount=1, threadcount=16)
    assert int(re.search(r"total_reads_processed:(\d+)", redis.cli("info", "stats"))[1]) < 1500


def test_what_stays_in_python_says_why(redis, cluster, table):
    assert "nodes" in load_and_run(cluster, table, **{"batch.size": 5}).why_python
    assert "JSON" in load_and_run(redis, table, fieldnameprefix="a&b", **{"redis.datatype": "string"}).why_python


def test_strings_that_lua_has_written_are_read_and_updated(redis, table):
    properties = {"table": table, "redis.datatype": "string", "recordcount": 1, "insertorder": "ordered"}
    invoke(redis, "load", **properties)
    record = json.dumps({f"field{number}": "////" for number in range(10)})
    redis.cli("eval", "redis.call('SET', KEYS[1], cjson.encode(cjson.decode(ARGV[1])))", 1, f"{table}/user0", record)
    assert "\\/" in redis.cli("get", f"{table}/user0")
    invoke(redis, "run -P workloadf -p engine=native --seed 1", operationcount=8, **properties)
    assert {len(value) for value in json.loads(redis.cli("get", f"{table}/user0")).values()} == {4, 136}


def calls_of(server, port):
    return sum(
        map(int, re.findall(r"cmdstat_(?:hset|hgetall|set|get):calls=(\d+)", server.cli("info", "all", port=port)))
    )


def serves(server, port):
    before = calls_of(server, port)
    return until(lambda: calls_of(server, port) > before + 30)


def ended(run, report):
    run.send_signal(signal.SIGINT)
    run.communicate()
    summary = read_document(str(report)).phases[-1]
    assert summary.engine == "native"
    return summary.accounting


@pytest.mark.release
@pytest.mark.parametrize("more", [{}, {"redis.datatype": "string"}, {"redis.pool_size": 0}], ids=str)
def test_no_operation_fails_while_a_slot_moves(cluster, table, more, tmp_path):
    cli, table = cluster.cli, f"{{{table}}}"
    slot = cli("cluster", "keyslot", table)
    ids = {port: cli("cluster", "myid", port=port) for port in cluster.ports}
    invoke(cluster, "load", table=table, **RECORDS, **more)
    target, *_, source = sorted(ids, key=lambda port: cli("cluster", "countkeysinslot", slot, port=port))
    keys = cli("keys", f"{table}/*", port=source).split()
    command = f"run -P workloada --threads 8 --target 500 --duration 2m --json {tmp_path}/report.json"
    with started(cluster, command, table=table, requestdistribution="uniform", **RECORDS, **more) as run:
        assert until(lambda: "TOTAL" in run.stdout.readline())
        cli("cluster", "setslot", slot, "importing", ids[source], port=target)
        cli("cluster", "setslot", slot, "migrating", ids[target], port=source)
        for some in (keys[:100], cli("cluster", "getkeysinslot", slot, 1000, port=source).split()):
            assert cli("migrate", "127.0.0.1", target, "", 0, 60_000, "keys", *some, port=source) == "OK"
            assert serves(cluster, target)
        for port in (target, source):
            cli("cluster", "setslot", slot, "node", ids[target], port=port)
        assert serves(cluster, target)
        accounting = ended(run, tmp_path / "report.json")
    assert accounting.ok == accounting.done
    assert COMPLETE in invoke(cluster, "verify data", table=table, **more).stdout


@pytest.mark.release
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_a_run_goes_on_when_a_replica_takes_over(table, fault, tmp_path):
    with RedisWithReplica() as cluster:
        invoke(cluster, "load", table=table, **RECORDS)
        cluster.wait_for_replica()
        command = f"run -P workloada --threads 64 --target 500 --duration 2m --json {tmp_path}/report.json"
        with started(cluster, command, table=table, **RECORDS, **cluster.impatient) as run:
            assert until(lambda: "TOTAL" in run.stdout.readline())
            cluster.processes()[0].send_signal(fault)
            assert until(lambda: "role:master" in cluster.cli("info", "replication", port=cluster.replica))
            assert serves(cluster, cluster.replica)
            accounting = ended(run, tmp_path / "report.json")
        assert accounting.failed + accounting.unknown > 0
        assert accounting.not_found == 0
        assert accounting.adds_up
        rest = {"redis.addr": f"127.0.0.1:{cluster.replica}"}
        assert COMPLETE in invoke(cluster, "verify data", table=table, **rest).stdout
