"""No job makes Redis evict the keys of its other clients, or reject their writes."""

import pytest
from serverkit import invoke
from servers import Redis, RedisCluster

import ycsbpy
from ycsbpy.databases.redis.memory import estimate_record_bytes
from ycsbpy.errors import UsageError

INSERTS = {"insertproportion": 1, "readproportion": 0, "updateproportion": 0}
LARGE = {"fieldlength": 10_000, "recordcount": 110}
SESSIONS = "for i = 1, 2000 do redis.call('SET', 'session:' .. i, string.rep('x', 100), 'EX', 9999) end"


@pytest.fixture(scope="module")
def own_redis():
    with Redis() as server:
        yield server


@pytest.fixture
def redis(own_redis):
    own_redis.cli("config", "set", "maxmemory", 0)
    own_redis.cli("flushall")
    own_redis.cli("config", "resetstat")
    return own_redis


def info(server, field, port=0):
    return int(server.cli("info", port=port).split(f"\n{field}:")[1].split()[0])


def limit(server, policy, mib):
    """Leave each master that much memory."""
    for port in server.ports:
        size = info(server, "used_memory", port) + mib * 2**20
        server.cli("config", "set", "maxmemory-policy", policy, "maxmemory", size, port=port)


def is_unharmed(server):
    has_evicted = any(info(server, "evicted_keys", port) for port in server.ports)
    return not has_evicted and not any("OOM" in server.cli("info", "errorstats", port=port) for port in server.ports)


def posts(prefix, *options):
    scenario = ycsbpy.Scenario(prefix, tables=[f"{prefix}:"])

    @scenario.load
    async def publish(db, draw):
        await db.command("SET", f"{prefix}:{draw.number}", draw.bytes(10_000), *options)

    @scenario.operation
    async def comment(db, draw):
        await db.command("SET", f"{prefix}:comment{draw.number}", draw.bytes(10_000), *options)

    return scenario


def failures(summary):
    return [problem.kind for problem in summary.problems if problem.exit_code == 4]


@pytest.mark.parametrize("policy", ["volatile-lru", "allkeys-lru", "noeviction"])
def test_a_job_that_cannot_fit_is_refused(redis, policy):
    """The values of 4,000 records would fit, but not with what Redis adds."""
    redis.cli("eval", SESSIONS, 0)
    limit(redis, policy, 5)
    assert "raise maxmemory" in invoke(redis, "load", 2, recordcount=4000).stderr
    with pytest.raises(UsageError, match="maxmemory"):
        ycsbpy.load(database="redis", properties=redis.properties, recordcount=4000)
    assert redis.cli("dbsize") == "2000"
    invoke(redis, "load", recordcount=10)
    assert "maxmemory" in invoke(redis, "run", 2, operationcount=4000, **INSERTS).stderr
    assert "maxmemory" in invoke(redis, "run --duration 5m", 2, **INSERTS).stderr
    invoke(redis, "run -P workloada", operationcount=100)
    assert is_unharmed(redis)


def test_a_load_reuses_the_memory_of_the_records_that_it_replaces(redis):
    limit(redis, "noeviction", 18)
    for command in ("load", "load", "load -p dropdata=true"):
        invoke(redis, command, **LARGE)
    invoke(redis, "load", 2, **LARGE, table="second")
    invoke(redis, "load", 2, **LARGE | {"recordcount": 220, "insertstart": 110})
    assert is_unharmed(redis)


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.long)])
def test_a_run_stops_before_the_limit(redis, workers):
    redis.cli("eval", SESSIONS, 0)
    invoke(redis, "load", **LARGE | {"recordcount": 1})
    limit(redis, "volatile-lru", 5)
    run = f"run --duration 5m --target 100 --threads 2 --workers {workers}"
    assert invoke(redis, run, 4, **INSERTS).stderr.count("ycsbpy: Memory almost full") == 1
    assert is_unharmed(redis)


@pytest.mark.parametrize("database", [0, 3])
def test_a_scenario_stops_before_the_limit(redis, database):
    redis.cli("-n", database, "eval", SESSIONS, 0)
    limit(redis, "allkeys-lru", 5)
    arguments = {"database": "redis", "properties": redis.properties}
    assert not failures(ycsbpy.load(posts("post"), recordcount=100, **arguments))
    assert failures(ycsbpy.run(posts("post"), operationcount=10_000, **arguments)) == ["memory_almost_full"]
    assert is_unharmed(redis)


@pytest.mark.long
def test_each_master_of_a_cluster_counts():
    with RedisCluster() as cluster:
        cluster.cli("-c", "set", "session", 1)
        invoke(cluster, "load", **LARGE | {"recordcount": 1})
        last = cluster.ports[-1]
        size = info(cluster, "used_memory", last) + 3 * 2**20
        cluster.cli("config", "set", "maxmemory-policy", "allkeys-lru", "maxmemory", size, port=last)
        assert "on each master" in invoke(cluster, "load", 2, **LARGE).stderr
        assert "Memory almost full" in invoke(cluster, "run --duration 5m --target 100", 4, **INSERTS).stderr
        assert is_unharmed(cluster)


def test_a_cache_with_only_our_keys_may_evict(redis):
    invoke(redis, "load", recordcount=5, table="without_metadata", insertorder="ordered")
    redis.cli("del", "ycsbpy.tables/without_metadata")
    ycsbpy.load(posts("post"), database="redis", properties=redis.properties, recordcount=5)
    limit(redis, "allkeys-lru", 3)
    redis.cli("hset", "users/user0", "name", "Ann")
    assert "'users/user0'" in invoke(redis, "load", 2, **LARGE).stderr
    redis.cli("del", "users/user0")
    invoke(redis, "load", **LARGE, allowmisses="100%")
    assert info(redis, "evicted_keys")
    redis.cli("del", "ycsbpy.tables/usertable", "ycsbpy.tables/post", *(f"post:{number}" for number in range(5)))
    invoke(redis, "run", **LARGE, **INSERTS, operationcount=50, allowmisses="100%")


def test_a_volatile_policy_evicts_only_our_keys_with_a_ttl(redis):
    limit(redis, "volatile-lru", 3)
    invoke(redis, "load", 2, **LARGE)
    cached = {"properties": redis.properties, "recordcount": 600, "allowmisses": "100%"}
    assert ycsbpy.load(posts("page", "EX", 9999), database="redis", **cached).accounting.ok == 600
    assert info(redis, "evicted_keys")


@pytest.mark.parametrize(
    ("fields", "length", "datatype"), [(10, 100, "hash"), (10, 20, "hash"), (2, 4096, "hash"), (10, 100, "string")]
)
def test_the_estimate_is_close_to_the_count_of_redis(redis, fields, length, datatype):
    before = info(redis, "used_memory")
    shape = {"fieldcount": fields, "fieldlength": length, "redis.datatype": datatype, "batch.size": 100}
    invoke(redis, "load", recordcount=3000, **shape)
    counted = (info(redis, "used_memory") - before) / 3000
    assert estimate_record_bytes(fields, length, is_hash=datatype == "hash") == pytest.approx(counted, rel=0.25)
