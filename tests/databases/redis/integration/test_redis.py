"""What only the driver for Redis does."""

import pytest
from processes import until
from redis_servers import RedisWithReplica
from serverkit import impatient_session_on, invoke, session_on
from servers import Redis, RedisCluster

from ycsbpy.ops import Operation, OpKind, Outcome

slot_of = pytest.importorskip("ycsbpy.databases.redis.router").slot_of
ROW = {"field0": b"value"}


@pytest.fixture(scope="module")
def redis():
    with Redis() as running:
        yield running


def test_drop_keeps_the_keys_of_others(redis):
    for name in ("a*", "a*/b", "ab"):
        invoke(redis, "load --ignore-manifest", table=name, recordcount=5)
    redis.cli("hset", "a*/user1", "name", "Ada")
    redis.cli("set", "a*/user2", '{"name":"QWRh"}')
    redis.cli("rpush", "a*/user3", "item")
    told = invoke(redis, "drop --yes", table="a*").stdout
    assert "dropped the table a*: 5 keys\nkept 8 keys" in told
    assert "the first: 'a*/" in told
    assert len(redis.cli("keys", "a*").split()) == 13


def test_another_datatype_is_named(redis, table):
    invoke(redis, "load", table=table, recordcount=5)
    result = invoke(redis, "run -P workloadc", 1, table=table, operationcount=5, **{"redis.datatype": "string"})
    assert "another redis.datatype" in " ".join(result.output.split())


def test_a_pool_has_its_size_and_uses_the_numbered_database(redis, table):
    with session_on(redis, table, **{"redis.pool_size": 3, "redis.db": 2}) as session:
        results = session.at_once([(OpKind.INSERT, table, b"%d" % number, ROW) for number in range(20)])
        assert {result.outcome for result in results} == {Outcome.OK}
        assert redis.cli("client", "list").count(" db=2 ") == 3 + 1  # one for the notes
    assert redis.cli("-n", 2, "dbsize") == "20"


def test_an_insert_respects_the_limit_of_memory(redis, table):
    with session_on(redis, table) as session:
        redis.cli("config", "set", "maxmemory", 1)
        try:
            result = session.insert(table, b"key", ROW)
        finally:
            redis.cli("config", "set", "maxmemory", 0)
        assert result.outcome is Outcome.FAILED
        assert "OOM" in result.detail
        assert session.read(table, b"key").outcome is Outcome.NOT_FOUND


def test_a_record_may_have_thousands_of_fields(redis, table):
    row = {f"field{number}": b"v" for number in range(5000)}
    with session_on(redis, table, fieldcount=5000) as session:
        assert session.insert(table, b"key", row).outcome is Outcome.OK
        assert session.read(table, b"key").row == row


@pytest.mark.parametrize("key", ["plain", "a{tag}b", "a{}b{c}", "{{x}}", "}{"])
def test_slots_are_those_of_the_server(redis_cluster, key):
    assert slot_of(key.encode()) == int(redis_cluster.cli("cluster", "keyslot", key))


@pytest.fixture(scope="module")
def redis_cluster():
    with RedisCluster() as running:
        yield running


def test_nodes_may_have_commas_between_them(redis_cluster, table):
    nodes = ", ".join(f"127.0.0.1:{port}" for port in redis_cluster.ports)
    invoke(redis_cluster, "load", table=table, recordcount=40, **{"redis.addr": nodes})
    assert "40 of 40 records are there" in invoke(redis_cluster, "verify data", table=table).stdout


def test_the_server_decides_whether_a_cluster_has_numbered_databases(redis_cluster, table):
    refusal = invoke(redis_cluster, "load", 4, table=table, recordcount=5, **{"redis.db": 2}).stderr
    assert "leave out redis.db" in refusal


def test_calls_follow_a_slot_while_it_moves(redis_cluster):
    cli, slot = redis_cluster.cli, slot_of(b"{t}")
    ids = {port: cli("cluster", "myid", port=port) for port in redis_cluster.ports}
    with session_on(redis_cluster, "{t}") as session:

        def all_works(value):
            rows = [Operation(0, OpKind.UPDATE, key, values={"field0": value}) for key in (b"a", b"b")]
            results = session.finish(session.driver.batch_update("{t}", rows))
            assert [result.outcome for result in results] == [Outcome.OK] * 2
            assert [session.read("{t}", key).row for key in (b"a", b"b")] == [{"field0": value}] * 2

        for key in (b"a", b"b"):
            session.insert("{t}", key, ROW)
        target, *_, source = sorted(ids, key=lambda port: cli("cluster", "countkeysinslot", slot, port=port))
        cli("cluster", "setslot", slot, "importing", ids[source], port=target)
        cli("cluster", "setslot", slot, "migrating", ids[target], port=source)
        for key in ("a", "b"):
            assert cli("migrate", "127.0.0.1", target, f"{{t}}/{key}", 0, 60_000, port=source) == "OK"
            all_works(key.encode())
        for port in (target, source):
            cli("cluster", "setslot", slot, "node", ids[target], port=port)
        all_works(b"moved")


@pytest.mark.release
def test_a_replica_takes_over(table):
    keys = [b"%d" % number for number in range(20)]
    with RedisWithReplica() as cluster, impatient_session_on(cluster, table) as session:
        inserts = [(OpKind.INSERT, table, key, ROW) for key in keys]
        assert until(lambda: all(insert.outcome is Outcome.OK for insert in session.at_once(inserts)))
        cluster.wait_for_replica()
        cluster.processes()[0].kill()
        reads = [(OpKind.READ, table, key, None) for key in keys]
        assert until(lambda: "role:master" in cluster.cli("info", "replication", port=cluster.replica))
        assert until(lambda: [read.row for read in session.at_once(reads)] == [ROW] * len(keys)), session.at_once(reads)
