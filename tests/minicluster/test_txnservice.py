"""Transactional commands on a store: several at the same time, leaders that change, and timestamps of the store."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from storekit import StoreKit, run, settled

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.model import Peer
from ycsbpy.minicluster.store.versions import MAX_TS, encode_key
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb


@pytest.fixture
def kit() -> StoreKit:
    return StoreKit(encode_key(b"m"))


async def call(kit: StoreKit, name: str, region: int = 2, **fields: Any) -> Any:
    """Send a command with a valid context, and return its response."""
    known = fields.pop("known", {})
    request = getattr(kvrpcpb, f"{name}Request")(context=kit.context(region, **known), **fields)
    return getattr(kvrpcpb, f"{name}Response").FromString(await asyncio.shield(kit.transactions.start(name, request)))


async def write(kit: StoreKit, start_ts: int, *keys: bytes, **fields: Any) -> Any:
    """Prewrite keys; by default in one phase."""
    mutations = [kvrpcpb.Mutation(key=key, value=b"%d" % start_ts) for key in keys]
    fields = {"try_one_pc": True, "lock_ttl": 3000, "primary_lock": keys[0], **fields}
    return await call(kit, "Prewrite", mutations=mutations, start_version=start_ts, **fields)


def test_of_transactions_at_the_same_time_one_wins(kit: StoreKit) -> None:
    async def test() -> None:
        answers = await asyncio.gather(*(write(kit, start, b"a", b"%d" % start) for start in range(10, 20)))
        assert [bool(answer.one_pc_commit_ts) for answer in answers] == [True] + [False] * 9
        assert all(answer.errors[0].conflict.conflict_ts == 10 for answer in answers[1:])

    run(test())
    assert len(kit.transactions._latches) == 0


def test_a_read_waits_for_a_write_with_an_earlier_timestamp(kit: StoreKit) -> None:
    async def test() -> None:
        writing = asyncio.ensure_future(write(kit, 10, b"a"))
        while not kit.transactions._computed:  # noqa: ASYNC110
            await asyncio.sleep(0)
        later = await call(kit, "Get", key=b"a", version=5000)
        assert (later.value, writing.done()) == (b"10", True)

    run(test())


def test_a_read_is_answered_at_once_if_it_need_not_wait(kit: StoreKit) -> None:
    def read(version: int, key: bytes = b"a") -> bytes | None:
        return kit.transactions.read_now("Get", kvrpcpb.GetRequest(context=kit.context(2), key=key, version=version))

    async def test() -> None:
        await write(kit, 10, b"a")
        writing = asyncio.ensure_future(write(kit, 2000, b"a"))
        while not kit.transactions._computed:  # noqa: ASYNC110
            await asyncio.sleep(0)
        assert [read(1999), read(5000)] == [kvrpcpb.GetResponse(value=b"10").SerializeToString(), None]
        await writing
        assert read(5000) == kvrpcpb.GetResponse(value=b"2000").SerializeToString()
        assert read(5000, b"x of another region") is None

    run(test())


def test_a_write_commits_after_each_read_that_has_not_seen_it(kit: StoreKit) -> None:
    async def test() -> None:
        await write(kit, 1, b"x")  # now the store knows PD's time
        read, written = await asyncio.gather(call(kit, "Get", key=b"a", version=7000), write(kit, 10, b"a"))
        assert read.not_found
        assert written.one_pc_commit_ts == 7001

    run(test())


def test_a_new_leader_asks_pd_for_the_time_before_it_computes_one(kit: StoreKit) -> None:
    replica = kit.replica(2)

    async def test() -> None:
        assert (await write(kit, 10, b"a")).one_pc_commit_ts == 1002
        assert (await write(kit, 2000, b"b")).one_pc_commit_ts == 2001
        kit.pd_ts = 9000
        kit.replicas.set_leader(replica, Peer(99, 4), 7)
        assert (await write(kit, 3000, b"c")).region_error.HasField("not_leader")
        kit.replicas.set_leader(replica, replica.peer, 8)
        assert (await write(kit, 3000, b"c")).one_pc_commit_ts == 9002

    run(test())


def test_without_pd_only_two_phases_are_possible(kit: StoreKit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def no_timestamp() -> int:
        raise ClusterError("PD does not respond")

    monkeypatch.setattr(kit.transactions, "_take_timestamp", no_timestamp)

    async def test() -> None:
        for flags in ({}, {"try_one_pc": False, "use_async_commit": True}):
            assert (await write(kit, 10, b"a", **flags)).region_error.HasField("max_timestamp_not_synced")
        assert not (await write(kit, 10, b"a", try_one_pc=False)).errors

    run(test())


def test_a_client_that_is_gone_does_not_release_the_latch(kit: StoreKit) -> None:
    async def test() -> None:
        waiting = asyncio.ensure_future(write(kit, 10, b"a"))
        while not len(kit.transactions._latches):  # noqa: ASYNC110
            await asyncio.sleep(0)
        waiting.cancel()
        assert (await write(kit, 11, b"a")).errors[0].HasField("conflict")

    run(test())


@pytest.mark.parametrize("reverse", [False, True])
def test_a_scan_stays_in_its_region_and_shows_locks(kit: StoreKit, reverse: bool) -> None:
    async def test() -> None:
        await write(kit, 10, b"a", b"c", b"d", b"l")
        await write(kit, 2000, b"b", b"c", try_one_pc=False)
        bounds = {"start_key": b"m", "end_key": b"a", "reverse": True} if reverse else {"start_key": b"a"}
        answer = await call(kit, "Scan", limit=10, version=3000, **bounds)
        seen = [pair.key or pair.error.locked.key for pair in answer.pairs]
        assert seen == sorted([b"a", b"b", b"c", b"d", b"l"], reverse=reverse)
        known = {"resolved_locks": [2000]}
        answer = await call(kit, "Scan", limit=2, version=3000, key_only=True, known=known, **bounds)
        assert [(pair.key, pair.value) for pair in answer.pairs] == [
            (key, b"") for key in ([b"l", b"d"] if reverse else [b"a", b"c"])
        ]
        answer = await call(kit, "BatchGet", keys=[b"a", b"x"], version=3000, known=known)
        assert answer.region_error.HasField("key_not_in_region")

    run(test())


def test_a_read_that_needs_the_commit_timestamp(kit: StoreKit) -> None:
    """A lock does not tell it, even if the client knows that the transaction is committed."""

    async def test() -> None:
        committed = (await write(kit, 10, b"a")).one_pc_commit_ts
        await write(kit, 2000, b"b", try_one_pc=False)
        read: dict[str, Any] = {"version": 3000, "known": {"committed_locks": [2000]}}
        for needs in (False, True):
            answer = await call(kit, "BatchGet", keys=[b"a", b"b"], need_commit_ts=needs, **read)
            assert [pair.commit_ts for pair in answer.pairs] == [committed if needs else 0, 0]
            assert answer.pairs[1].HasField("error") == needs
            assert (await call(kit, "Get", key=b"b", need_commit_ts=needs, **read)).HasField("error") == needs
        assert (await call(kit, "Get", key=b"a", need_commit_ts=True, **read)).commit_ts == committed

    run(test())


def test_resolving_all_locks_of_a_region(kit: StoreKit, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.minicluster.store.txnservice.MAX_RESOLVED", 3)

    async def test() -> None:
        keys = [b"k%d" % number for number in range(8)]
        await write(kit, 10, *keys, try_one_pc=False)
        await write(kit, 20, b"other", try_one_pc=False, region=3)
        assert not (await call(kit, "ResolveLock", start_version=10, commit_version=15)).HasField("error")
        answer = await call(kit, "BatchGet", keys=keys, version=15)
        assert [pair.value for pair in answer.pairs] == [b"10"] * 8
        assert (await call(kit, "Get", key=b"k0", version=14)).not_found
        await call(kit, "ResolveLock", region=3, txn_infos=[kvrpcpb.TxnInfo(txn=20, status=0)])
        assert (await call(kit, "Get", region=3, key=b"other", version=MAX_TS)).not_found

    run(test())


@pytest.mark.parametrize("commit_ts", [0, 25])
def test_who_waited_for_a_lock_has_to_ask_again(kit: StoreKit, commit_ts: int) -> None:
    """The client may have given up, and nobody would remove its lock."""
    mutations = [kvrpcpb.Mutation(op=kvrpcpb.PessimisticLock, key=b"k")]
    fields: dict[str, Any] = {"mutations": mutations, "primary_lock": b"k", "lock_ttl": 3000}

    async def test() -> None:
        await write(kit, 10, b"k", try_one_pc=False)
        request = {"start_version": 20, "for_update_ts": 20, **fields}
        refused = await call(kit, "PessimisticLock", wait_timeout=-1, **request)
        assert refused.errors[0].locked.lock_version == 10
        waiting = asyncio.ensure_future(call(kit, "PessimisticLock", **request))
        await settled()
        assert not waiting.done()
        await call(kit, "ResolveLock", start_version=10, commit_version=commit_ts, keys=[b"k"])
        conflict = (await waiting).errors[0].conflict
        assert (conflict.conflict_ts, conflict.conflict_commit_ts) == (10, commit_ts)
        assert conflict.reason == kvrpcpb.WriteConflict.PessimisticRetry
        assert not (await call(kit, "PessimisticLock", **{**request, "for_update_ts": 30})).errors

    run(test())


def test_old_locks_can_be_found_when_old_reads_are_refused(kit: StoreKit) -> None:
    async def test() -> None:
        await write(kit, 10, b"a", try_one_pc=False)
        await write(kit, 30, b"b", try_one_pc=False)
        kit.transactions.raise_safe_point(20)
        assert "too old" in (await call(kit, "Get", key=b"a", version=19)).error.abort
        found = await call(kit, "ScanLock", max_version=19)
        assert [lock.key for lock in found.locks] == [b"a"]

    run(test())


def test_requests_that_cannot_be_served(kit: StoreKit) -> None:
    async def test() -> None:
        answer = await call(kit, "Get", key=b"k", version=5, known={"api_version": kvrpcpb.V2})
        assert "Api version" in answer.error.abort
        answer = await write(kit, 10, bytes(8193))
        assert "max key size" in answer.errors[0].abort
        answer = await call(kit, "Commit", keys=[b"z"], start_version=1, commit_version=2)
        assert answer.region_error.HasField("key_not_in_region")
        await settled()

    run(test())
