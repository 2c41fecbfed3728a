"""Transactions of an unmodified client on a mini-cluster with several Regions."""

from __future__ import annotations

import asyncio
import contextlib
import random
from typing import TYPE_CHECKING, Any

import pytest
from pdhelp import still_leaders
from processes import no_traceback
from rawclient import RawClient
from rust_client import need_rust_client
from turns import persist
from unrest import CHANGES, Unrest

from ycsbpy.minicluster import MiniCluster
from ycsbpy.minicluster.store.versions import encode_key

if TYPE_CHECKING:
    from collections.abc import Iterator

tikv_client = need_rust_client()


@pytest.fixture(scope="module")
def cluster() -> Iterator[MiniCluster]:
    """Three stores with three Regions, split at ``b`` and ``m`` for transactional data."""
    with MiniCluster(split_keys=[encode_key(b"b"), encode_key(b"m")]) as cluster:
        cluster.wait_replicated(60.0)
        still_leaders(cluster.pd_address)
        yield cluster
        no_traceback(cluster)


@pytest.fixture
def client(cluster: MiniCluster) -> Iterator[Any]:
    """A blocking client. It runs the thread's event loop for each call."""
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    try:
        yield tikv_client.TransactionClient.connect([cluster.pd_address])
    finally:
        asyncio.set_event_loop(None)
        loop.close()


def begin(client: Any) -> Any:
    return client.begin(pessimistic=False)


def test_one_transaction_in_all_regions(client: Any) -> None:
    rows = [(key, key * 500) for key in (b"a1", b"b1", b"c1", b"m1", b"z1")]
    writer = begin(client)
    for key, value in rows:
        writer.put(key, value)
    before = client.snapshot(client.current_timestamp(), pessimistic=False)
    writer.commit()
    after = client.snapshot(client.current_timestamp(), pessimistic=False)
    own = dict(rows)  # other tests may have left rows
    assert not own.keys() & dict(before.scan(b"a", end=b"zz", limit=100)).keys()
    assert [row for row in after.scan(b"a", end=b"zz", limit=100) if row[0] in own] == rows
    assert [key for key in after.scan_keys(b"b", end=b"m1", limit=100) if key in own] == [b"b1", b"c1"]
    assert after.get(b"m1") == b"m1" * 500
    assert after.batch_get([b"z1", b"none"]) == [rows[-1]]


def test_a_lost_update_is_refused(client: Any) -> None:
    first, second = begin(client), begin(client)
    for each in (first, second):
        each.get(b"counter")
        each.put(b"counter", b"1")
    first.commit()
    with pytest.raises(Exception, match="write conflict"):
        second.commit()
    second.rollback()


def test_a_deleted_key(client: Any) -> None:
    writer = begin(client)
    writer.put(b"gone", b"v")
    writer.commit()
    deleter = begin(client)
    deleter.delete(b"gone")
    deleter.commit()
    reader = begin(client)
    assert reader.get(b"gone") is None
    reader.rollback()


def test_pessimistic_transactions_wait_for_each_other(cluster: MiniCluster) -> None:
    """Each locks the counter before it reads it, so no increment is lost and no commit is refused.

    After it has waited for a lock, a transaction gets a conflict and has to start again. The same if it has waited for
    too long.
    """

    async def increment(client: Any) -> None:
        transaction = await client.begin(pessimistic=True)
        try:
            value = await transaction.get_for_update(b"counter-p")
        except Exception as error:
            await transaction.rollback()
            if not any(text in str(error) for text in ("write conflict", "locked: Some(", "Failed to resolve lock")):
                raise
            await increment(client)
            return
        await transaction.put(b"counter-p", b"%d" % (int(value or b"0") + 1))
        await transaction.put(b"a-copy", b"of another region")
        await transaction.commit()

    async def test() -> None:
        from tikv_client.asynchronous import TransactionClient

        client = await TransactionClient.connect([cluster.pd_address])
        for _ in range(3):
            await increment(client)
        transaction = await client.begin(pessimistic=True)
        await transaction.lock_keys([b"counter-p"])
        waiting = asyncio.ensure_future(increment(client))
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(asyncio.shield(waiting), 0.1)
        await transaction.rollback()
        await waiting
        reader = await client.begin(pessimistic=True)
        assert await reader.get(b"counter-p") == b"4"
        await reader.rollback()

    asyncio.run(test())


# ---- faults ----

ACCOUNTS = [region + b"%d" % number for region in (b"a-account", b"c-account", b"z-account") for number in range(5)]
BALANCE = 100
TRANSFERS = 50


async def transfer(client: Any, dice: random.Random) -> bool:
    """Move money between two accounts. Returns False if that failed, or if the result is unknown.

    After an unknown result there must be no rollback: the client would roll back the keys whose commit is missing.
    """
    giver, taker = dice.sample(ACCOUNTS, 2)
    transaction = await client.begin(pessimistic=False)
    is_committing = False
    try:
        balances = [int(await transaction.get(key)) for key in (giver, taker)]
        await transaction.put(giver, b"%d" % (balances[0] - 1))
        await transaction.put(taker, b"%d" % (balances[1] + 1))
        is_committing = True
        await transaction.commit()
    except Exception as error:  # noqa: BLE001  (all that tikv_client raises)
        if not is_committing or "conflict" in str(error).lower():
            with contextlib.suppress(Exception):
                await transaction.rollback()
        return False
    return True


async def total(client: Any) -> int:
    """The money in all accounts at one time."""
    snapshot = client.snapshot(await client.current_timestamp(), pessimistic=False)
    return sum(int(value) for _, value in await snapshot.batch_get(ACCOUNTS))


@pytest.mark.long
def test_money_is_neither_made_nor_lost(cluster: MiniCluster) -> None:
    """Clients move money between accounts while leaders change and a Region is split.

    No store is killed: if this client cannot connect to one, it writes half a transaction and reports success.
    """

    async def test() -> None:
        from tikv_client.asynchronous import TransactionClient

        client = await TransactionClient.connect([cluster.pd_address])
        first = await client.begin(pessimistic=False)
        for key in ACCOUNTS:
            await first.put(key, b"%d" % BALANCE)
        await first.commit()
        done: list[bool] = []
        totals: set[int] = set()
        with Unrest(cluster, "moved") as unrest:

            async def work(seed: int) -> None:
                dice = random.Random(seed)
                while unrest.changes < CHANGES or sum(done) < TRANSFERS:
                    done.append(await transfer(client, dice))

            async def check() -> None:
                while unrest.changes < CHANGES:
                    totals.add(await persist(lambda: total(client), Exception))

            async def split() -> None:
                with RawClient(cluster.pd_address) as pd:
                    await asyncio.to_thread(pd.pd, "SplitRegions", split_keys=[encode_key(b"a-account2")])

            await asyncio.gather(check(), split(), *(work(seed) for seed in range(6)))
        totals.add(await persist(lambda: total(client), Exception))
        assert totals == {BALANCE * len(ACCOUNTS)}

    asyncio.run(test())
