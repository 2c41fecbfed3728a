"""What both of our drivers send so that TiKV notices lost locks, keeps living ones, and accepts large writes."""

import asyncio
import contextlib

import pytest
from driverkit import made
from scripted_cluster import ScriptedCluster, run
from scripted_transactions import ROW, ScriptedTransactions

import ycsbpy
from ycsbpy.drivers import access
from ycsbpy.drivers.access import AccessError
from ycsbpy.ops import Outcome
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

pytestmark = pytest.mark.parametrize("name", ["native", "python"])

LOST = "Error(Txn(Error(Mvcc(Error(PessimisticLockNotFound { start_ts: TimeStamp(101), key: [97] })))))"
MIB = 2**20


@contextlib.asynccontextmanager
async def table(cluster, name):
    is_txn = isinstance(cluster, ScriptedTransactions)
    if is_txn:  # the names of single calls
        cluster.methods |= {f"Kv{method}": entry for method, entry in cluster.methods.items() if "Raw" not in method}
    async with cluster:
        driver = made(name, cluster.pd, 1, tikv_type="txn" if is_txn else "raw")
        await driver.open()
        cluster.seen.clear()
        try:
            yield driver.access("t")
        finally:
            await driver.close()


@pytest.mark.parametrize("writes", [False, True])
def test_all_locked_keys_are_prewritten_and_a_lost_lock_is_a_conflict(name, writes):
    async def test():
        async with table(cluster := ScriptedTransactions(), name) as db:
            cluster.answer("Prewrite", kvrpcpb.PrewriteResponse(errors=[{"abort": LOST}]))
            transaction = db.begin(pessimistic=True)
            for key in (b"a", b"b", b"c"):
                await transaction.get(key, for_update=True)
            if writes:
                await transaction.put(b"c", b"v")
            with pytest.raises(AccessError) as caught:
                await transaction.commit()
        result = caught.value.result
        assert (result.outcome, result.error, caught.value.is_conflict) == (Outcome.FAILED, "lock_lost", True)
        (prewrite,) = cluster.sent(kvrpcpb.PrewriteRequest)
        last = kvrpcpb.Put if writes else kvrpcpb.Lock
        assert [one.op for one in prewrite.mutations] == [kvrpcpb.Lock, kvrpcpb.Lock, last]
        assert prewrite.pessimistic_actions == [kvrpcpb.PrewriteRequest.DO_PESSIMISTIC_CHECK] * 3
        assert [one.keys for one in cluster.sent(kvrpcpb.BatchRollbackRequest)] == [[b"t:a", b"t:b", b"t:c"]]

    run(test())


def test_a_transaction_without_locks_and_writes_commits_nothing(name):
    async def test():
        async with table(cluster := ScriptedTransactions(), name) as db:
            transaction = db.begin(pessimistic=True)
            await asyncio.gather(transaction.get(b"a"), transaction.commit())
        assert [type(one) for one in cluster.seen] == [kvrpcpb.GetRequest]

    run(test())


def test_locks_last_twenty_seconds_and_are_renewed_until_the_end(name, monkeypatch):
    monkeypatch.setattr(access, "LOCK_HEARTBEAT_INTERVAL_S", 0.02)

    async def hold(cluster, transaction, key):
        await transaction.get(key, for_update=True)
        while sum(one.primary_lock == b"t:" + key for one in cluster.sent(kvrpcpb.TxnHeartBeatRequest)) < 3:  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    async def test():
        async with table(cluster := ScriptedTransactions(), name) as db:
            committed, rolled_back, last = (db.begin(pessimistic=True) for _ in range(3))
            await hold(cluster, committed, b"a")
            await committed.commit()
            await hold(cluster, rolled_back, b"b")
            await rolled_back.rollback()
            await hold(cluster, last, b"c")
            await last.rollback()
        lock, beats = cluster.seen[0], cluster.sent(kvrpcpb.TxnHeartBeatRequest)
        assert 20_000 <= lock.lock_ttl < beats[0].advise_lock_ttl < beats[2].advise_lock_ttl < 50_000
        assert (beats[0].primary_lock, beats[0].start_version) == (b"t:a", lock.start_version)
        assert [one.primary_lock for one in beats[-2:]] == [b"t:c"] * 2

    run(test())


@pytest.mark.parametrize(("count", "key_bytes"), [(1100, 5), (300, 7000)])
@pytest.mark.parametrize("end", [kvrpcpb.CommitRequest, kvrpcpb.BatchRollbackRequest])
def test_a_large_transaction_ends_in_requests_of_limited_size(name, count, key_bytes, end):
    keys = [b"%0*d" % (key_bytes, number) for number in range(count)]

    async def test():
        async with table(cluster := ScriptedTransactions(), name) as db:
            if end is kvrpcpb.BatchRollbackRequest:
                cluster.answer("Prewrite", None, kvrpcpb.PrewriteResponse(errors=[{"conflict": {}}]))
            transaction = db.begin()
            await transaction.put_many(dict.fromkeys(keys, b"v"))
            with contextlib.suppress(AccessError):
                await transaction.commit()
        requests = cluster.sent(end)
        assert sorted(key[2:] for one in requests for key in one.keys) == keys
        assert all(len(one.keys) <= 512 and one.ByteSize() < 1.1 * MIB for one in requests)
        if end is kvrpcpb.CommitRequest:
            assert requests[0].keys[0] == cluster.seen[0].primary_lock

    run(test())


def test_no_scan_asks_for_so_many_rows_that_a_store_runs_out_of_memory(name):
    full = kvrpcpb.ScanResponse(pairs=[{"key": b"t:user~%05d" % number, "value": ROW} for number in range(10_240)])
    lengths = {"minscanlength": 2**31 - 1, "maxscanlength": 2**31 - 1, "scanproportion": 1, "insertproportion": 0}

    async def test():
        async with table(cluster := ScriptedTransactions(), name) as db:
            await db.scan(b"", b"", 2**40)
            cluster.on_request = lambda: getattr(cluster.seen[-1], "limit", 0) == 10_240 and prepare(cluster)
            where = {"tikv.pd": cluster.pd, "tikv.type": "txn", "tikv.driver": name, "ignoremanifest": True}
            summary = await ycsbpy.run_async("workloade", properties=where | lengths, table="t", operationcount=1)
        assert summary.accounting.ok == 1, summary.errors
        scans = cluster.sent(kvrpcpb.ScanRequest)
        assert max(one.limit for one in scans) == 10_240
        assert scans[-1].start_key == b"t:user~10239\0"

    def prepare(cluster):
        cluster.on_request = lambda: None
        cluster.answer("Scan", full)

    run(test())


def test_a_raw_batch_is_limited_by_its_bytes(name):
    pairs = {b"a": bytes(400_000), b"b": bytes(400_000), b"c": bytes(400_000), b"d": bytes(2 * MIB), b"e": b""}

    async def test():
        async with table(cluster := ScriptedCluster(), name) as db:
            await db.put_many(pairs)
        assert sorted(b"".join(pair.key[2:] for pair in one.pairs) for one in cluster.seen) == [b"ab", b"c", b"d", b"e"]

    run(test())
