"""``--check-writes`` on real servers. The verdicts themselves are tested on drivers without a server."""

import asyncio
import contextlib
import time

import etcd_members
import mongodb_clusters
import pytest
from balancer import balancer
from postgres_standby import WithStandby
from serverkit import ask, config_of, invoke, notes, started
from servers import MariaDB, PostgreSQL, Redis, eventually
from shared_servers import on

import ycsbpy
from ycsbpy.databases.redis.driver import RedisDriver
from ycsbpy.jobs.write_probes import probed_run, reader
from ycsbpy.jobs.write_probes.probed_run import ProbedRun
from ycsbpy.tables import probe_tables

OUTAGE = {"steady": 2, "allowerrors": "100%", "allowmisses": "100%"}


def run(database, properties, table, **arguments):
    common = {"database": database, "properties": properties, "table": table}
    ycsbpy.load("workloada", recordcount=20, **common)
    return ycsbpy.run("workloada", threads=2, target=50, **common, **{"check_writes": True, **arguments})


def probe_tables_of(server, table):
    entries = notes(server, "ycsbpy_probes")
    return [f"ycsbpy_probes_{name}" for name, text in entries.items() if f'"{table}"' in text]


def is_empty(server, table):
    return ask(server, table, lambda _, opened: opened.is_empty())


@pytest.fixture
def before_reading(monkeypatch):
    """Takes a coroutine function, which gets the probes' client before they are read back."""
    monkeypatch.setattr(reader, "_OLD_MARKER_WAIT_S", 0)

    def install(event):
        read_back = ProbedRun._read_back

        async def patched(self, client, on_progress):
            await event(client)
            await read_back(self, client, on_progress)

        monkeypatch.setattr(ProbedRun, "_read_back", patched)

    return install


def test_a_deleted_probe_is_lost_and_nothing_is_left(server, table, before_reading):
    used = []

    async def delete_first(client):
        used.append(client.table)
        await client.delete([b"probe0000000000"])

    before_reading(delete_first)
    summary = run(server.database, server.properties, table, operationcount=40)
    assert (summary.write_check.lost, summary.write_check.unknown, summary.accounting.done) == (1, 0, 40)
    assert (summary.problems[0].kind, summary.problems[0].exit_code) == ("writes_lost", 3)
    assert min(summary.write_check.lost_spans_s[0]) >= 0
    assert summary.write_check.shard_term in ("", "Region")
    assert is_empty(server, used[0])
    assert probe_tables_of(server, table) == []


@on(PostgreSQL, MariaDB)
def test_a_vanished_table_is_a_loss(server, table, before_reading):
    async def drop(client):
        server.sql(f"DROP TABLE {'test.' * (server.database == 'mysql')}{client.table}")

    before_reading(drop)
    check = run(server.database, server.properties, table, operationcount=40).write_check
    assert check.lost == check.acknowledged > 0


def test_what_redis_may_have_evicted_is_unknown(table, before_reading):
    with Redis() as redis:

        async def evict(_):
            redis.cli("config", "set", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
            assert eventually(lambda: redis.cli("dbsize") == "0")
            redis.cli("config", "set", "maxmemory", 0)

        before_reading(evict)
        summary = run("redis", redis.properties, table, operationcount=40, allowmisses="100%")
    assert (summary.write_check.lost, summary.write_check.unknown) == (0, summary.write_check.acknowledged)
    assert (summary.problems[0].kind, summary.problems[0].exit_code) == ("writes_unknown", 1)


def test_an_eviction_before_the_run_hides_no_loss(table, before_reading):
    with Redis() as redis:
        redis.cli("set", "old", 1)
        redis.cli("config", "set", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
        assert eventually(lambda: redis.cli("dbsize") == "0")
        redis.cli("config", "set", "maxmemory", "1gb")
        before_reading(lambda client: client.delete([b"probe0000000000"]))
        check = run("redis", redis.properties, table, operationcount=20).write_check
    assert (check.lost, check.unknown) == (1, 0)


@pytest.mark.release
def test_a_server_that_refuses_writes_for_good_gives_a_result(table, before_reading, monkeypatch):
    with Redis() as redis:

        async def refuse(_):
            redis.cli("config", "set", "min-replicas-to-write", 1)

        before_reading(refuse)
        monkeypatch.setattr(probed_run, "_PATIENCE_S", 5)
        summary = run("redis", redis.properties, table, operationcount=20)
    assert summary.problems[0].kind == "writes_unknown"


@pytest.mark.parametrize("has_own_driver", [False, True])
def test_old_connections_to_an_unfenced_primary_give_no_all_clear(has_own_driver, table, monkeypatch):
    monkeypatch.setattr(reader, "_OLD_MARKER_WAIT_S", 0)
    with Redis() as old, Redis() as new, balancer(old.port) as front:
        ports = [new.reserve_port()]  # the first new connection is refused

        def switch_and_read(times_s):
            if times_s:
                front.on_connection = lambda: setattr(front, "to", ports.pop() if ports else new.port)
            return reader.ProbeReader(times_s)

        async def run_with_driver():
            driver = RedisDriver(config_of("redis", properties))
            await driver.open()
            try:
                return await ycsbpy.run_async("workloadc", driver=driver, **arguments)
            finally:
                await driver.close()

        monkeypatch.setattr(probed_run, "ProbeReader", switch_and_read)
        properties = old.properties_at(front.port)
        arguments = {"table": table, "operationcount": 20, "target": 50, "check_writes": True}
        ycsbpy.load("workloadc", database="redis", properties=properties, table=table, recordcount=5)
        if has_own_driver:
            summary = asyncio.run(run_with_driver())
        else:
            summary = ycsbpy.run("workloadc", database="redis", properties=properties, **arguments)
        assert [(one.kind, one.exit_code) for one in summary.problems[:1]] == [("split_brain", 3)]
        assert str(front.port) in summary.problems[0].text
        assert (summary.write_check.lost, summary.write_check.unknown) == (0, summary.write_check.acknowledged)
        assert old.cli("keys", "*probes*") == new.cli("keys", "*probes*") == ""


@pytest.mark.real
@pytest.mark.parametrize("mode", ["raw", "txn"])
def test_tikv_keeps_all_probes(tikv_clusters, mode, table):
    with tikv_clusters.shared(mode) as cluster:
        check = run("tikv", {"tikv.pd": cluster.pd_address, "tikv.type": mode}, table, operationcount=40).write_check
    assert (check.acknowledged > 0, check.lost, check.unknown, check.shard_term) == (True, 0, 0, "Region")


@pytest.mark.long
def test_probes_do_not_expire_with_the_records(tikv_clusters, table):
    with tikv_clusters.shared("raw", api="V1TTL") as cluster:
        properties = {"tikv.pd": cluster.pd_address, "tikv.apiversion": "V1TTL", "tikv.ttl": 1}
        check = run("tikv", properties, table, operationcount=150).write_check
    assert (check.acknowledged > 0, check.lost, check.unknown) == (True, 0, 0)


@on(PostgreSQL)
def test_a_user_who_may_not_create_tables_is_refused(server, table):
    invoke(server, "load", table=table, recordcount=20)
    server.sql(f"CREATE USER {table}; GRANT ALL ON {table}, ycsbpy_notes TO {table}")
    output = invoke(server, "run -P workloada --check-writes", 4, table=table, **{"pg.user": table}).output
    assert "cannot write probes" in output
    assert probe_tables_of(server, table) == []


def test_sqlite_keeps_all_probes(tmp_path):
    check = run("sqlite", {"sqlite.db": tmp_path / "test.db"}, "usertable", operationcount=40).write_check
    assert (check.acknowledged > 0, check.lost, check.unknown) == (True, 0, 0)


@pytest.mark.long
@pytest.mark.in_ci_with(server=[PostgreSQL])
def test_drop_removes_the_probes_of_a_killed_run(server, table, monkeypatch):
    invoke(server, "load", table=table, recordcount=20)
    with started(server, "run -P workloadc --check-writes --target 20 --duration 5m", table=table):
        assert eventually(lambda: probe_tables_of(server, table))
        [probes] = probe_tables_of(server, table)
        assert eventually(lambda: not is_empty(server, probes))
    monkeypatch.setattr(probe_tables, "HEARTBEAT_TIMEOUT_S", 0)
    assert probes in invoke(server, "drop --yes", table=table).output
    assert is_empty(server, probes)
    assert probe_tables_of(server, table) == []


@pytest.mark.release
@on(Redis)
def test_drop_leaves_the_probes_of_a_live_run(server, table):
    with started(server, "run -P workloadc --check-writes --target 20 --duration 5m --allow-errors 100%",
                 table=table, recordcount=20, allowmisses="100%"):  # fmt: skip
        assert eventually(lambda: probe_tables_of(server, table))
        assert "ycsbpy_probes" not in invoke(server, "drop --yes", table=table).output


@pytest.mark.release
@on(Redis)
def test_workers_have_one_writer_of_probes(server, table):
    summary = run(server.database, server.properties, table, operationcount=50, workers=2)
    assert (summary.write_check.acknowledged > 0, summary.write_check.lost) == (True, 0)
    assert probe_tables_of(server, table) == []


@contextlib.contextmanager
def redis_pair():
    """Yield the primary, the replica, a function that stops replication, and one that promotes the replica."""
    with Redis() as old, Redis() as new, balancer(old.port) as link:
        old.cli("config", "set", "repl-diskless-sync-delay", 0)
        new.cli("replicaof", "127.0.0.1", link.port)
        assert eventually(lambda: "master_link_status:up" in new.cli("info"))

        def cut():
            link.change_answer = lambda _: b""

        yield old, new, cut, lambda: new.cli("replicaof", "no", "one")


@contextlib.contextmanager
def postgres_pair():
    with WithStandby() as old:
        sender = int(old.sql("SELECT pid FROM pg_stat_replication"))
        [process] = [one for one in old.processes() if one.pid == sender]
        yield old, old.standby, process.suspend, lambda: old.standby.sql("SELECT pg_promote()")


@pytest.mark.release
@pytest.mark.parametrize("pair", [redis_pair, postgres_pair])
def test_a_failover_to_a_lagging_replica_gives_the_lost_span(pair, table):
    truth_s = []
    with pair() as (old, new, cut, promote), balancer(old.port) as front:

        def fail_over():
            cut()
            truth_s.append(time.time())
            time.sleep(2)
            truth_s.append(time.time())
            old.kill()
            promote()
            front.to = new.port

        summary = run(old.database, old.properties_at(front.port), table, during=fail_over, **OUTAGE)
    [span_s] = summary.write_check.lost_spans_s
    assert span_s == pytest.approx([one - summary.started_wall_ns / 1e9 for one in truth_s], abs=0.3)
    assert summary.problems[0].exit_code == 3


@pytest.mark.release
def test_a_former_primary_that_is_started_again_is_a_second_server(table, monkeypatch):
    monkeypatch.setattr(reader, "_OLD_MARKER_WAIT_S", 0)
    with postgres_pair() as (old, new, _, promote):

        def switch_over():
            with old.killed():
                promote()
                count = f"SELECT count(*) FROM {probe_tables_of(new, table)[0]}"
                copied = new.sql(count)
                assert eventually(lambda: new.sql(count) != copied)

        url = f"postgres://root@{old.address},{new.address}/postgres?target_session_attrs=read-write"
        summary = run(url, {}, table, during=switch_over, **OUTAGE)
        assert [(one.kind, one.exit_code) for one in summary.problems[:1]] == [("split_brain", 3)]
        assert old.address in summary.problems[0].text
        assert new.address in summary.problems[0].text
        assert new.address in summary.impacts[0].servers
        for server in (old, new):
            assert server.sql("SELECT tablename FROM pg_tables WHERE tablename LIKE 'ycsbpy_probes%'") == ""


@pytest.mark.release
def test_the_heartbeat_proves_a_loss_without_probes(table):
    with postgres_pair() as (old, new, cut, promote), balancer(old.port) as front:

        def fail_over():
            cut()
            for _ in range(2):  # the second heartbeat shows that the first was acknowledged
                last = notes(old, table)
                assert eventually(lambda last=last: notes(old, table) != last)
            old.kill()
            promote()
            front.to = new.port

        summary = run(
            old.database, old.properties_at(front.port), table, during=fail_over, check_writes=False, **OUTAGE
        )
    assert (summary.problems[0].kind, summary.problems[0].exit_code) == ("writes_lost", 3)


def assert_no_loss(summary):
    check = summary.write_check
    assert (check.acknowledged > 0, check.lost, check.unknown) == (True, 0, 0)


@pytest.mark.release
def test_a_synchronous_standby_loses_nothing(table):
    with postgres_pair() as (old, new, cut, promote), balancer(old.port) as front:
        old.sql("ALTER SYSTEM SET synchronous_standby_names = 'standby'")
        old.sql("SELECT pg_reload_conf()")

        def fail_over():
            cut()
            time.sleep(2)
            old.kill()
            promote()
            front.to = new.port

        properties = {**old.properties_at(front.port), "pg.options": "-c synchronous_commit=on"}
        assert_no_loss(run(old.database, properties, table, during=fail_over, **OUTAGE))


@pytest.mark.release
def test_mongodb_with_a_majority_loses_nothing(table):
    with mongodb_clusters.three_members() as members:
        primary = mongodb_clusters.primary_of(members)
        url = f"mongodb://{','.join(member.address for member in members)}/?replicaSet=set&w=majority"
        assert_no_loss(run("mongodb", {"mongodb.url": url}, table, during=primary.kill, **OUTAGE))


@pytest.mark.release
def test_etcd_loses_nothing(table):
    with etcd_members.three_members() as members:
        leader = next(member for member in members if member.is_leader())
        endpoints = ",".join(member.address for member in members)
        assert_no_loss(run("etcd", {"etcd.endpoints": endpoints}, table, during=leader.kill, **OUTAGE))
