"""Calls from Python in the engine, against stores that follow a script: what is sent, and what faults lead to."""

import asyncio
import contextlib
import gc

import grpc
import pytest
from driverkit import made
from scripted_cluster import ScriptedCluster, run
from scripted_transactions import ROW, ScriptedTransactions, Settled, locked

from ycsbpy._native.calls import _PendingCall
from ycsbpy.drivers.access import AccessError
from ycsbpy.minicluster import NullCluster
from ycsbpy.ops import Outcome
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

OK, FAILED, UNKNOWN = Outcome.OK, Outcome.FAILED, Outcome.UNKNOWN
SPLITS = (b"t:b", b"t:c")


@contextlib.asynccontextmanager
async def table(cluster, resolver=None, **properties):
    is_txn = isinstance(cluster, ScriptedTransactions)
    cluster.methods |= {
        "KvGet": cluster.methods["Get"],
        "RawCompareAndSwap": (kvrpcpb.RawCASRequest, kvrpcpb.RawCASResponse, lambda *_: None),
    }
    async with cluster:
        driver = made("native", cluster.pd, 1, tikv_type="txn" if is_txn else "raw", **properties)
        driver.lock_resolver = lambda: resolver or Settled()
        await driver.open()
        cluster.seen.clear()
        try:
            yield driver.access("t", atomic=True, read_timestamps=False)
        finally:
            await driver.close()


async def outcome_of(call):
    try:
        await call
    except AccessError as error:
        return error.result.outcome
    return OK


def keys_of(requests):
    return [[mutation.key[2:] for mutation in request.mutations] for request in requests]


def test_the_calls_of_one_pass_are_one_message():
    async def test():
        async with table(cluster := ScriptedCluster()) as db:
            await db.get(b"first")
            await asyncio.gather(*(db.get(b"%d" % number) for number in range(50)))
        assert cluster.batches == [1, 50]

    run(test())


def test_all_writes_use_the_atomic_mode():
    async def test():
        async with table(cluster := ScriptedCluster()) as db:
            await asyncio.gather(
                db.put(b"a", b""), db.put_many({b"a": b"", b"b": b""}), db.delete(b"a"), db.delete_many([b"a", b"b"])
            )
        assert len({type(request) for request in cluster.seen if request.for_cas}) == 4

    run(test())


@pytest.mark.parametrize(
    ("fault", "outcome", "sent"),
    [
        ({"region_error": "not_leader"}, OK, 2),
        ({"region_error": "stale_command"}, UNKNOWN, 1),
        ({"error": "Ttl is not enabled"}, FAILED, 1),
        ({"cut": True}, UNKNOWN, 1),
        ({"silence": True}, UNKNOWN, 1),
        ({"status": grpc.StatusCode.INTERNAL}, UNKNOWN, 1),
        ({"status": grpc.StatusCode.UNIMPLEMENTED}, FAILED, 1),
    ],
)
def test_a_swap_is_repeated_only_if_it_had_no_effect(fault, outcome, sent):
    async def test():
        async with table(cluster := ScriptedCluster(), tikv_timeout=2 if "silence" in fault else 20) as db:
            cluster.inject("RawCompareAndSwap", **fault)
            assert await outcome_of(db.compare_and_swap(b"a", None, b"v")) is outcome
            assert cluster.count("RawCompareAndSwap") == sent
            assert await outcome_of(db.compare_and_swap(b"a", None, b"v")) is OK

    run(test())


@pytest.mark.parametrize(("refusals", "outcome"), [(1, UNKNOWN), (2, FAILED)])
def test_a_raw_batch_has_failed_only_if_no_part_was_written(refusals, outcome):
    async def test():
        async with table(cluster := ScriptedCluster(splits=SPLITS)) as db:
            cluster.inject("RawBatchPut", region_error="raft_entry_too_large", times=refusals)
            assert await outcome_of(db.put_many({b"a": b"", b"c": b""})) is outcome

    run(test())


def test_a_read_leaves_a_silent_store():
    async def test():
        async with table(cluster := ScriptedCluster(stores=2)) as db:
            await db.put(b"a", b"v")
            cluster.inject("RawGet", silence=True)
            cluster.on_request = lambda: cluster.move_leader(0, 2)
            assert await db.get(b"a") == b"v"
            assert cluster.requests[-2:] == [("RawGet", 1), ("RawGet", 2)]

    run(test())


def test_closing_ends_all_calls():
    async def test():
        async with table(cluster := ScriptedCluster()) as db:
            cluster.inject("RawPut", silence=True, times=2)
            cluster.inject("RawGet", silence=True)
            write, read = db.put(b"a", b""), asyncio.create_task(db.get(b"a"))
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(db.put(b"b", b""), 0.01)
            await db.delete(b"after the others")
        assert [await outcome_of(call) for call in (write, read, db.put(b"a", b""))] == [UNKNOWN, FAILED, FAILED]

    run(test())


def test_a_lone_read_takes_a_timestamp_only_after_it_has_met_a_lock():
    """Otherwise each new lock of a popular key would hold it up again."""

    async def test():
        async with table(cluster := ScriptedTransactions()) as db:
            before = cluster.timestamp
            cluster.answer("Get", None, kvrpcpb.GetResponse(error=locked()))
            assert [await db.get(b"a"), await db.get(b"a")] == [ROW, ROW]
        assert [request.version for request in cluster.seen] == [2**64 - 1, 2**64 - 1, before + 1]

    run(test())


async def pessimistic(db):
    """The primary is b, which is not written."""
    transaction = db.begin(pessimistic=True)
    assert await transaction.get(b"b", for_update=True) == ROW
    await transaction.delete(b"c")
    await transaction.put(b"a", b"v")
    await transaction.commit()


@pytest.mark.parametrize("is_async", [False, True])
def test_the_requests_of_a_pessimistic_transaction(is_async):
    async def test():
        async with table(cluster := ScriptedTransactions(splits=SPLITS), tikv_async_commit=is_async) as db:
            start = cluster.timestamp + 1
            cluster.answer("PessimisticLock", kvrpcpb.PessimisticLockResponse(errors=[{"conflict": {}}]))
            await pessimistic(db)
        locks, prewrites = cluster.sent(kvrpcpb.PessimisticLockRequest), cluster.sent(kvrpcpb.PrewriteRequest)
        assert keys_of(locks) == [[b"b"], [b"b"], [b"a"], [b"c"]]
        assert [(one.for_update_ts - start, one.is_first_lock) for one in locks] == [
            (0, True),
            (1, True),
            (1, False),
            (1, False),
        ]
        assert all(20_000 <= one.lock_ttl < 40_000 for one in locks)
        assert {(one.primary_lock, one.start_version) for one in locks + prewrites} == {(b"t:b", start)}
        assert [one.mutations[0].op for one in prewrites] == [kvrpcpb.Put, kvrpcpb.Lock, kvrpcpb.Del]
        assert {(one.for_update_ts, one.min_commit_ts, *one.pessimistic_actions) for one in prewrites} == {
            (start + 1, start + 2, 1)
        }
        assert [one.secondaries for one in prewrites] == [[], [b"t:a", b"t:c"] * is_async, []]
        committed = b"".join(key[2:] for one in cluster.sent(kvrpcpb.CommitRequest) for key in one.keys)
        assert committed == (b"abc" if is_async else b"bac")

    run(test())


@pytest.mark.parametrize(("settled", "outcome"), [(200, OK), (0, FAILED), ("no store answers", UNKNOWN)])
def test_the_primary_decides_about_a_commit_whose_answer_was_lost(settled, outcome):
    async def test():
        resolver = Settled(commits=[settled])
        async with table(cluster := ScriptedTransactions(), resolver) as db:
            cluster.inject("Prewrite", cut=True)
            cluster.answer("Prewrite", kvrpcpb.PrewriteResponse(errors=[{"abort": "PessimisticLockNotFound"}]))
            assert await outcome_of(pessimistic(db)) is outcome
        assert [question[1:] for question in resolver.asked] == [(b"t:b", [b"t:a", b"t:b", b"t:c"])]

    run(test())


def test_a_transaction_that_could_not_lock_cannot_commit_and_leaves_no_lock():
    async def test():
        async with table(cluster := ScriptedTransactions()) as db:
            cluster.answer("PessimisticLock", None, kvrpcpb.PessimisticLockResponse(errors=[{"deadlock": {}}]))
            transaction = db.begin(pessimistic=True)
            await transaction.get(b"a", for_update=True)
            await transaction.put(b"a", b"v")
            for call in (transaction.get(b"b", for_update=True), transaction.commit()):
                with pytest.raises(AccessError, match="deadlock") as caught:
                    await call
                assert caught.value.is_conflict
        assert [(type(one), one.keys) for one in cluster.seen[2:]] == [
            (kvrpcpb.BatchRollbackRequest, [b"t:b"]),
            (kvrpcpb.PessimisticRollbackRequest, [b"t:a"]),
        ]

    run(test())


def test_a_rollback_removes_a_lock_that_was_still_on_its_way():
    async def test():
        async with table(cluster := ScriptedTransactions()) as db:
            transaction = db.begin(pessimistic=True)
            locking = transaction.get(b"a", for_update=True)
            await transaction.rollback()
            await locking
        assert [one.keys for one in cluster.sent(kvrpcpb.PessimisticRollbackRequest)] == [[b"t:a"]]

    run(test())


@pytest.mark.parametrize("kind", ["raw", "txn"])
@pytest.mark.release
def test_null_stores_answer_all_calls_and_no_call_is_kept(kind):
    async def calls(db):
        assert len(await db.scan(b"a", b"", 3, reverse=True)) == 3
        if kind == "raw":
            assert (await db.compare_and_swap(b"a", None, b""))[0]
            return
        transaction = db.begin(pessimistic=True)
        await transaction.put_many(await transaction.get_many([b"a", b"b"], for_update=True))
        await transaction.commit()

    async def test(pd):
        driver = made("native", pd, 1, tikv_type=kind)
        await driver.open()
        try:
            db = driver.access("t", atomic=True)
            await asyncio.gather(*(calls(db) for _ in range(2000)))
            assert sum(type(one) is _PendingCall for one in gc.get_objects()) < 100
        finally:
            await driver.close()

    with NullCluster() as cluster:
        run(test(cluster.endpoint))
