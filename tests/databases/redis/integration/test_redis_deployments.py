"""Redis behind a proxy, with few rights and with low limits: what can work does, and the rest is refused first."""

import re
import signal

import pytest
from processes import until
from redis_servers import Sentinel, Twemproxy
from serverkit import assert_tells_restart, invoke, started
from servers import Redis

COMPLETE = "40 of 40 records are there"


@pytest.fixture(scope="module")
def redis():
    with Redis() as running:
        yield running


@pytest.fixture(scope="module")
def proxy():
    with Twemproxy() as running:
        yield running


def user_with(redis, name, rules):
    assert redis.cli("acl", "setuser", name, "reset", "on", ">secret", *rules.split()) == "OK"
    return {"redis.username": name, "redis.password": "secret"}


def refusal(server, command, **properties):
    return " ".join(invoke(server, command, 2, **properties).stderr.split())


@pytest.mark.parametrize("more", [{}, {"redis.datatype": "string"}, {"redis.pool_size": 0, "batch.size": 5}], ids=str)
def test_workloads_run_through_twemproxy(proxy, table, more):
    invoke(proxy, "load --threads 4", table=table, recordcount=40, dataintegrity=True, **more)
    invoke(proxy, "run -P workloadf --threads 4", table=table, recordcount=40, operationcount=100, **more)
    assert COMPLETE in invoke(proxy, "verify data", table=table, **more).stdout


@pytest.mark.parametrize("command", ["drop --yes", "drop --yes --ignore-manifest", "load -p dropdata=true"])
def test_a_drop_through_twemproxy_is_refused_and_the_table_stays_usable(proxy, table, command):
    invoke(proxy, "load", table=table, recordcount=40)
    told = refusal(proxy, command, table=table, recordcount=40)
    assert "has no SCAN" in told
    assert "repeat" not in told
    invoke(proxy, "run -P workloada", table=table, recordcount=40, operationcount=20)
    assert COMPLETE in invoke(proxy, "verify data", table=table).stdout


@pytest.mark.parametrize(
    ("rules", "datatype"),
    [("~* +@all -@scripting", "hash"), ("~* +@all -@scripting", "string"), ("~t* +hset +hgetall", "hash")],
)
def test_few_rights_are_enough(redis, table, rules, datatype):
    properties = {"table": table, "recordcount": 40, "redis.datatype": datatype, **user_with(redis, table, rules)}
    told = invoke(redis, "load", **properties).output
    assert ("ycsbpy.tables/*" in told) == rules.startswith("~t*")
    invoke(redis, "run -P workloada", operationcount=50, **properties)
    assert COMPLETE in invoke(redis, "verify data", **properties).stdout


def test_a_reader_can_read_and_is_refused_the_rest(redis, table):
    invoke(redis, "load", table=table, recordcount=40)
    properties = {"table": table, "recordcount": 40, "operationcount": 20, **user_with(redis, table, "~* +@read")}
    invoke(redis, "run -P workloadc", **properties)
    for command, right in (("run -P workloada", "+hset"), ("load", "+hset"), ("drop --yes", "+del")):
        assert right in refusal(redis, command, **properties)
    assert COMPLETE in invoke(redis, "verify data", **properties).stdout


@pytest.mark.parametrize("right", ["scan", "del"])
def test_a_drop_without_its_rights_leaves_the_table_usable(redis, table, right):
    properties = {"table": table, "recordcount": 40, **user_with(redis, table, f"~* +@all -{right}")}
    invoke(redis, "load", **properties)
    assert f"+{right}" in refusal(redis, "drop --yes", **properties)
    invoke(redis, "run -P workloada", operationcount=20, **properties)


def test_a_replica_is_refused_writes(redis, table):
    with Redis() as replica:
        replica.cli("replicaof", "127.0.0.1", redis.port)
        assert f"set redis.addr to its master, {redis.address}" in refusal(replica, "load", table=table, recordcount=5)


def test_a_replica_that_takes_writes_or_no_calls_names_its_master(table):
    with Redis() as replica:
        master = f"127.0.0.1:{replica.reserve_port()}"
        replica.cli("replicaof", *master.split(":"))
        replica.cli("config", "set", "replica-read-only", "no")
        assert f"set redis.addr to {master}" in refusal(replica, "load", table=table, recordcount=5)
        assert replica.cli("dbsize") == "0"
        invoke(replica, "load --force", table=table, recordcount=5)
        invoke(replica, "run -P workloadc", table=table, operationcount=5)
        replica.cli("config", "set", "replica-serve-stale-data", "no")
        assert f"(it is a replica of {master})" in " ".join(
            invoke(replica, "run", 4, table=table, recordcount=5, operationcount=5).stderr.split()
        )


def test_a_sentinel_names_its_master(table):
    with Sentinel() as sentinel:
        expected = f"is a Sentinel, which stores no records; set redis.addr to its master, 127.0.0.1:{sentinel.master}"
        for command, properties in (
            ("load", {}),
            ("run -P workloada", {"redis.db": 1}),
            ("verify data", {"redis.password": "of the master"}),
            ("drop --yes", {"redis.mode": "cluster"}),
        ):
            assert expected in refusal(sentinel, command, table=table, recordcount=5, **properties)


@pytest.mark.parametrize(
    ("properties", "warning"),
    [
        (
            {"redis.write_timeout": "1s"},
            "redis.write_timeout has no effect: a request has a single timeout, which is the 3 s",
        ),
        ({"redis.read_timeout": "1s", "redis.pool_timeout": "9s"}, "redis.read_timeout has no effect"),
        ({"redis.max_redirects": 5}, "redis.max_redirects has no effect"),
        ({"redis.tls": "false", "redis.tls_insecure_skip_verify": "true"}, "redis.tls=false has no effect"),
        ({"redis.pool_size": 1, "native.threads": 2}, "redis.pool_size is exceeded"),
    ],
    ids=str,
)
def test_a_setting_that_another_one_overrules_is_named(redis, properties, warning):
    assert warning in " ".join(invoke(redis, "load --dry-run", recordcount=5, **properties).output.split())


@pytest.mark.parametrize(
    ("setting", "datatype", "fieldcount"),
    [("proto-max-bulk-len", "hash", 1), ("proto-max-bulk-len", "string", 3), ("client-query-buffer-limit", "hash", 1)],
)
def test_a_record_above_a_limit_of_the_server_is_refused(redis, table, setting, datatype, fieldcount):
    properties = {"table": table, "recordcount": 2, "redis.datatype": datatype, "fieldcount": fieldcount}
    properties["fieldlength"] = 3_000_000 // fieldcount
    _, before = redis.cli("config", "get", setting).split()
    redis.cli("config", "set", setting, "2mb")
    try:
        assert setting in refusal(redis, "load", **properties)
        assert redis.cli("keys", f"*{table}*") == ""
    finally:
        redis.cli("config", "set", setting, before)
    invoke(redis, "load", **properties)


def test_a_restart_is_named(redis, table, tmp_path):
    # A restart is detected by a drop in uptime of over 2 s, so the server must have run for longer than that.
    assert until(lambda: int(re.search(r"uptime_in_seconds:(\d+)", redis.cli("info", "server"))[1]) >= 4)
    invoke(redis, "load", table=table, recordcount=40)
    command = f"run -P workloadc --target 50 --duration 2m --allow-errors 100% --json {tmp_path}/run.json"
    with started(redis, command, table=table, recordcount=40) as run:
        assert until(lambda: "TOTAL" in run.stdout.readline())
        with redis.killed():
            pass
        run.send_signal(signal.SIGINT)
        output = run.communicate()[0]
    assert_tells_restart(redis, tmp_path / "run.json", output)


def test_evictions_are_named(table):
    with Redis() as cache:
        assert "evicted" not in invoke(cache, "load", table=table, recordcount=40).output
        used = int(cache.cli("info", "memory").split("used_memory:")[1].split()[0])
        cache.cli("config", "set", "maxmemory-policy", "allkeys-lru", "maxmemory", used + 2**20)
        inserts = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1, "fieldlength": 5000}
        told = invoke(cache, "run", table=table, ignoremanifest=True, recordcount=40, operationcount=100, **inserts)
        evicted = int(cache.cli("info", "stats").split("evicted_keys:")[1].split()[0])
        assert int(re.search(r"the server evicted (\d+) keys", told.output)[1]) == pytest.approx(evicted, abs=3)
