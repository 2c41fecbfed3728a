"""What transactions do with the locks of others, and after answers were lost."""

from __future__ import annotations

import asyncio
import itertools
from contextlib import asynccontextmanager
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from ycsbpy.config import TikvSettings, make_config
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.lock_resolver import LockState
from ycsbpy.databases.tikv.client.pd_client import PdClient
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.region_client import CallFailed, RegionClient, StoreRpc
from ycsbpy.databases.tikv.txn.client import TxnClient
from ycsbpy.databases.tikv.txn.commit import CommitOptions
from ycsbpy.databases.tikv.txn.lock_thread import LockResolverThread
from ycsbpy.databases.tikv.txn.pessimistic import PessimisticLocks
from ycsbpy.databases.tikv.txn.timestamps import ms_between
from ycsbpy.errors import ClusterError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto.memcomparable import memcomparable

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterator, Sequence

    from ycsbpy.minicluster import MiniCluster

pytestmark = pytest.mark.real

TWO_PHASES = CommitOptions(async_commit=False, one_pc=False)
ASYNC = CommitOptions(one_pc=False)
ONE_PHASE = CommitOptions()
names = itertools.count()


@pytest.fixture(scope="module")
def cluster(tikv_clusters) -> Iterator[MiniCluster]:
    with tikv_clusters.shared("txn", split_at=[b"m"]) as cluster:
        yield cluster


@pytest.fixture
def keys() -> list[bytes]:
    """Two new keys in two Regions. The first one becomes the primary key."""
    number = next(names)
    return [b"a%d" % number, b"z%d" % number]


def new_client(cluster: MiniCluster, options: CommitOptions | None = None) -> TxnClient:
    settings = TikvSettings.from_config(make_config({"tikv.pd": cluster.pd_address, "tikv.type": "txn"}))
    codec, pd = KeyCodec(is_txn=True), PdClient(settings)
    return TxnClient(PdDirectory(settings, codec, pd), codec, None, pd, options=options)


@asynccontextmanager
async def opened(cluster: MiniCluster, options: CommitOptions | None = None) -> AsyncIterator[TxnClient]:
    client = new_client(cluster, options)
    try:
        yield client
    finally:
        await client.close()


def soon(seconds: float = 20.0) -> float:
    return asyncio.get_running_loop().time() + seconds


async def write(client: TxnClient, *keys: bytes, value: bytes) -> int:
    transaction = await client.begin(soon())
    for key in keys:
        transaction.put(key, value)
    await transaction.commit()
    return transaction.commit_ts


async def write_each(client: TxnClient, *keys: bytes, value: bytes) -> None:
    """Write each key in one phase. A transaction with several keys unlocks some of them only later."""
    for key in keys:
        await write(client, key, value=value)


async def read(client: TxnClient, *keys: bytes) -> list[bytes | None]:
    transaction = await client.begin(soon())
    names = [pair for key in keys for pair in await transaction.scan(key, key + b"\0", 1, keys_only=True)]
    found = await transaction.get_many(keys)
    assert dict(names) == dict.fromkeys(found, b"")
    scanned = dict([pair for key in keys for pair in await transaction.scan(key, key + b"\0", 1)])
    assert scanned == found == {key: value for key in keys if (value := await transaction.get(key)) is not None}
    return [found.get(key) for key in keys]


async def lock(
    client: TxnClient, *keys: bytes, primary: bytes, ttl_ms: int = 60_000, secondaries: Sequence[bytes] = ()
) -> int:
    """Lock keys for a transaction whose client does nothing more. With ``secondaries``, it uses async commit."""
    start_ts = await client.timestamps.next(soon())
    for key in keys:
        request = kvrpcpb.PrewriteRequest(
            mutations=[kvrpcpb.Mutation(op=kvrpcpb.Put, key=key, value=b"new")],
            primary_lock=primary,
            start_version=start_ts,
            lock_ttl=ttl_ms,
            txn_size=2,
            min_commit_ts=start_ts + 1,
            use_async_commit=bool(secondaries),
            secondaries=secondaries if key == primary else (),
        )
        call = StoreRpc("KvPrewrite", kvrpcpb.PrewriteResponse, partial(copy, request))
        assert not (await client.regions.run(call, key, soon())).errors
    return start_ts


async def commit_primary(client: TxnClient, primary: bytes, start_ts: int) -> None:
    commit_ts = await client.timestamps.next(soon())
    request = kvrpcpb.CommitRequest(start_version=start_ts, keys=[primary], commit_version=commit_ts)
    answer = await client.regions.run(StoreRpc("KvCommit", kvrpcpb.CommitResponse, lambda: request), primary, soon())
    assert not answer.HasField("error")


def test_a_running_transaction_does_not_stop_readers(cluster: MiniCluster, keys: list[bytes]) -> None:
    async def test() -> None:
        async with opened(cluster) as client:
            await write_each(client, *keys, value=b"old")
            start_ts = await lock(client, *keys, primary=keys[0])
            assert await read(client, *keys) == [b"old", b"old"]
            await commit_primary(client, keys[0], start_ts)  # the reader has changed its earliest time, not ended it
            assert await read(client, *keys) == [b"new", b"new"]

    asyncio.run(test())


def test_a_writer_waits_until_its_deadline(cluster: MiniCluster, keys: list[bytes]) -> None:
    async def test() -> None:
        async with opened(cluster) as client:
            await lock(client, *keys, primary=keys[0])
            transaction = await client.begin(soon(1.5))
            transaction.put(keys[1], b"mine")
            with pytest.raises(CallFailed) as caught:
                await transaction.commit()
            assert {each.write_outcome for each in caught.value.failures} == {WriteOutcome.NOT_APPLIED}
            assert caught.value.failures[-1].name in {"locked", "timeout"}  # the time may end during an attempt

    asyncio.run(test())


def test_a_pessimistic_lock_without_an_answer_writes_nothing_and_frees_the_others(
    cluster: MiniCluster, keys: list[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    lock_one = PessimisticLocks.lock

    async def lock_first(held: PessimisticLocks, key: bytes) -> bytes | None:
        if key != memcomparable(keys[0]):
            raise CallFailed([Failure("timeout", WriteOutcome.MAYBE_APPLIED)])
        return await lock_one(held, key)

    async def test() -> None:
        async with opened(cluster) as client:
            transaction = await client.begin(soon(), is_pessimistic=True)
            for key in keys:
                transaction.put(key, b"mine")
            monkeypatch.setattr(PessimisticLocks, "lock", lock_first)
            with pytest.raises(CallFailed) as caught:
                await transaction.commit()
            assert [each.write_outcome for each in caught.value.failures] == [WriteOutcome.NOT_APPLIED]
            await write(client, keys[0], value=b"other")

    asyncio.run(test())


@pytest.mark.parametrize("is_write", [False, True])
@pytest.mark.parametrize(
    ("locked", "is_async", "ends"),
    [
        ((0, 1), False, b"old"),
        ((0, 1), True, b"new"),
        ((0,), True, b"old"),
        ((1,), False, b"old"),
        ((1,), True, b"old"),
    ],
    ids=["two phases", "async", "async, one key missing", "no primary key", "async, no primary key"],
)
def test_a_client_that_died(
    cluster: MiniCluster, keys: list[bytes], locked: tuple[int, ...], ends: bytes, *, is_async: bool, is_write: bool
) -> None:
    """Its transaction is committed only if it used async commit and had locked all keys."""

    async def test() -> None:
        async with opened(cluster) as client:
            await write_each(client, *keys, value=b"old")
            locks = [keys[place] for place in locked]
            died_at = await lock(client, *locks, primary=keys[0], ttl_ms=1, secondaries=keys[1:] if is_async else ())
            while ms_between(died_at, await client.timestamps.next(soon())) < 2:
                pass
            if is_write:
                transaction = await client.begin(soon())
                assert await transaction.get(keys[locked[0]]) == ends
                transaction.put(keys[locked[0]], b"mine")
                await transaction.commit()
                assert await read(client, keys[locked[0]]) == [b"mine"]
            else:
                assert await read(client, *keys) == [ends, ends]

    asyncio.run(test())


def test_a_client_that_died_after_it_had_committed_the_primary_key(cluster: MiniCluster, keys: list[bytes]) -> None:
    async def test() -> None:
        async with opened(cluster) as client:
            await commit_primary(client, keys[0], await lock(client, *keys, primary=keys[0]))
            assert await read(client, *keys) == [b"new", b"new"]
            await write(client, *keys, value=b"newer")
            assert await read(client, *keys) == [b"newer", b"newer"]

    asyncio.run(test())


def lose(monkeypatch: pytest.MonkeyPatch, method: str, *, arrives: bool) -> None:
    """Lose the first request of a method, or its answer."""
    attempt: Callable[..., Any] = RegionClient._send_once
    left = [method]

    async def lossy(self: RegionClient, call: StoreRpc[Any], *arguments: Any) -> Any:
        if call.method not in left:
            return await attempt(self, call, *arguments)
        left.clear()
        if arrives:
            assert not isinstance(await attempt(self, call, *arguments), Failure)
        call.write = True  # do not send it again
        return Failure("connection_lost", WriteOutcome.MAYBE_APPLIED)

    monkeypatch.setattr(RegionClient, "_send_once", lossy)


@pytest.mark.parametrize("arrives", [False, True])
@pytest.mark.parametrize(
    ("options", "method", "decides"),
    [
        (TWO_PHASES, "KvPrewrite", False),
        (TWO_PHASES, "KvCommit", True),
        (ASYNC, "KvPrewrite", True),
        (ONE_PHASE, "KvPrewrite", True),
    ],
    ids=["two phases, first", "two phases, second", "async", "one phase"],
)
def test_a_lost_answer_is_found_out(
    cluster: MiniCluster,
    keys: list[bytes],
    monkeypatch: pytest.MonkeyPatch,
    options: CommitOptions,
    method: str,
    *,
    decides: bool,
    arrives: bool,
) -> None:
    """The result is never unknown, because the store can be asked."""
    keys = keys[:1] if options.one_pc else keys

    async def test() -> None:
        async with opened(cluster) as client:
            await write_each(client, *keys, value=b"old")
        async with opened(cluster, options) as client:
            lose(monkeypatch, method, arrives=arrives)
            if decides and arrives:
                await write(client, *keys, value=b"new")
            else:
                with pytest.raises(CallFailed) as caught:
                    await write(client, *keys, value=b"new")
                assert all(failure.write_outcome for failure in caught.value.failures)
            assert await read(client, *keys) == [b"new" if decides and arrives else b"old"] * len(keys)
            await write(client, *keys, value=b"newer")

    asyncio.run(test())


def test_questions_fail_if_the_client_cannot_be_created() -> None:
    def fail() -> TxnClient:
        raise ClusterError("cannot read ca.pem")

    resolver = LockResolverThread(fail)
    for _ in range(2):
        with pytest.raises(ClusterError, match="cannot read"):
            resolver.resolve_commit(1, b"k", [b"k"], seconds=20)
    resolver.close()


def test_the_engine_is_answered_from_another_thread(cluster: MiniCluster, keys: list[bytes]) -> None:
    async def test() -> None:
        async with opened(cluster) as client:
            start_ts = await lock(client, *keys, primary=keys[0])
            found = kvrpcpb.LockInfo(
                primary_lock=keys[0], lock_version=start_ts, key=keys[1], lock_ttl=60_000, lock_type=kvrpcpb.Put
            ).SerializeToString()
            resolver = LockResolverThread(lambda: new_client(cluster))
            later = await client.timestamps.next(soon())
            answers = await asyncio.gather(
                *(
                    asyncio.wrap_future(resolver.resolve(found, later, is_write=is_write, seconds=20))
                    for is_write in (True, False)
                )
            )
            assert [answer.state for answer in answers] == [LockState.ALIVE, LockState.READER_MAY_BYPASS]
            assert 0 < answers[0].retry_delay_ms <= 60_000
            assert await asyncio.wrap_future(resolver.resolve_commit(start_ts, keys[0], keys, seconds=20)) == 0
            await asyncio.to_thread(resolver.close)
            with pytest.raises(ClusterError, match="has ended"):
                resolver.resolve_commit(start_ts, keys[0], keys, seconds=20)
            assert await read(client, *keys) == [None, None]

    asyncio.run(test())
