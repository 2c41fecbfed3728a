"""What the report says about Redis's writes is what its disk and its replicas do, and only a confirmed write counts."""

import asyncio
from contextlib import closing

import hiredis
import pytest
from planted_causes import UPDATES, Table
from serverkit import driver_for
from servers import Redis, RedisCluster, eventually
from shared_servers import on
from slow_disk import SlowRedis

from ycsbpy.databases.redis import counters
from ycsbpy.ops import Outcome
from ycsbpy.report.formatting.durability import describe_durability

SYNC_NS = 40_000_000


def updates(server, table, **properties):
    loaded = Table(server, table)
    loaded.load(recordcount=5)
    return loaded.run(**UPDATES | {"recordcount": 5, "target": 0, "operationcount": 5, **properties})


@on(SlowRedis)
def test_a_write_after_a_sync_takes_as_long_as_the_sync(server, table):
    with server.slow("sync"):
        result = updates(server, table, threadcount=1)
    assert result.diagnosis.setup.syncs is True
    assert result.series["UPDATE"].service.sum_ns >= 5 * SYNC_NS


@on(SlowRedis)
def test_syncs_that_pause_during_a_rewrite_are_not_promised(server, table, request):
    server.cli("config", "set", "no-appendfsync-on-rewrite", "yes")
    request.addfinalizer(lambda: server.cli("config", "set", "no-appendfsync-on-rewrite", "no"))
    assert describe_durability(updates(server, table).diagnosis.setup) == (
        "acknowledged before or after a sync, on one server (appendfsync=always, no-appendfsync-on-rewrite=yes)"
    )


@on(RedisCluster)
def test_masters_that_differ_are_not_taken_for_one(server, table, request):
    server.cli("config", "set", "appendfsync", "always", port=server.ports[1])
    request.addfinalizer(lambda: server.cli("config", "set", "appendfsync", "no", port=server.ports[1]))
    diagnosis = updates(server, table).diagnosis
    assert (diagnosis.setup.syncs, diagnosis.setup.write_settings) == (None, {"appendfsync": "always or no"})
    assert "its masters differ" in diagnosis.gap
    assert diagnosis.setup.layout == "hashes in a cluster with 3 masters"


def test_a_write_waits_for_no_replica_although_the_master_demands_one(table):
    with Redis() as master, Redis() as replica:
        master.cli("config", "set", "repl-diskless-sync-delay", 0, "min-replicas-max-lag", 3600)
        master.cli("config", "set", "min-replicas-to-write", 1)
        replica.cli("replicaof", "127.0.0.1", master.port)
        assert eventually(lambda: master.cli("set", "any", "value") == "OK")
        with replica.frozen():
            result = updates(master, table)
    assert (result.accounting.ok, result.diagnosis.setup.copies) == (5, 1)


@on(Redis)
@pytest.mark.parametrize("datatype", ["hash", "string"])
@pytest.mark.parametrize("reply", [b"+QUEUED\r\n", b"*0\r\n", b"$0\r\n\r\n"], ids=["queued", "array", "text"])
def test_a_reply_that_confirms_no_write_is_no_success(server, datatype, reply):
    """``tests/native/native_redis.cpp`` has the same for the engine."""

    async def answer(reader, writer):
        commands = hiredis.Reader()
        with closing(writer):
            while data := await reader.read(2**16):
                commands.feed(data)
                while commands.gets():
                    writer.write(reply)

    async def main():
        async with await asyncio.start_server(answer, "127.0.0.1", 0) as listening:
            address = f"127.0.0.1:{listening.sockets[0].getsockname()[1]}"
            driver = driver_for(server, fieldcount=1, **{"redis.addr": address, "redis.datatype": datatype})
            await driver.open()
            record = ("table", b"key", {"field0": b"value"})
            results = [await driver.insert(*record), await driver.update(*record), await driver.delete("table", b"key")]
            await driver.close()
        return {(result.outcome, result.error) for result in results}

    assert asyncio.run(main()) == {(Outcome.UNKNOWN, "bad_reply")}


@on(Redis)
def test_the_copies_of_an_imitated_memorydb_are_unknown(server, table, monkeypatch):
    fields = counters.parse_info_reply
    monkeypatch.setattr(counters, "parse_info_reply", lambda answer: fields(answer) | {"os": "Amazon MemoryDB"})
    setup = updates(server, table).diagnosis.setup
    assert (setup.syncs, setup.copies) == (None, 0)
