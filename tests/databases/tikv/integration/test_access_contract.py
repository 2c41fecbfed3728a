"""All drivers give the same answers to calls on keys and values, on tables in several Regions."""

import asyncio
import contextlib
import itertools
import random
from urllib.parse import quote

import pytest
import tikv
from accesskit import BOUNDS, KEYS, random_call
from driverkit import made
from pdhelp import pd_get
from rust_client import need_rust_client
from scripted_cluster import run

import ycsbpy
from ycsbpy.drivers.access import AccessError
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Operation, OpKind
from ycsbpy.proto.memcomparable import memcomparable

pytestmark = pytest.mark.real

TWO_PHASES = {"tikv_one_pc": False, "tikv_async_commit": False}
OURS = pytest.mark.parametrize("name", ["native", "python"])


@pytest.fixture(scope="module")
def clusters(tikv_clusters):
    splits = [b"t:" + bound for bound in BOUNDS]
    with (
        tikv_clusters.shared("raw", api="V1TTL", split_at=splits) as raw,
        tikv_clusters.shared("txn", split_at=splits) as txn,
    ):
        yield {"raw": raw, "txn": txn}


@pytest.fixture
def table(clusters, name):
    """Opens an empty table between two others."""

    @contextlib.asynccontextmanager
    async def opened(kind, properties=(), **options):
        properties = TWO_PHASES if name == "tikv-client" else dict(properties)
        driver = made(name, clusters[kind].pd_address, 1, tikv_type=kind, **properties)
        await driver.open()
        try:
            for other in ("t9", "t;"):
                await driver.access(other).put(b"", b"foreign")
            access = driver.access("t", **options)
            await access.delete_many([key for key, _ in await access.scan(b"", b"", 10**6, keys_only=True)])
            yield access
        finally:
            await driver.close()

    return opened


@pytest.mark.parametrize("name", ["native", "python", "tikv-client"])
@pytest.mark.parametrize("kind", ["raw", "txn"])
def test_single_calls_answer_like_a_dictionary(table, name, kind):
    async def test():
        async with table(kind, read_timestamps=False) as access:
            model, dice = {}, random.Random(1)
            for _ in range(150):
                await random_call(access, model, dice, name)

    run(test())


@pytest.mark.parametrize(
    ("name", "properties"), [("native", {}), ("native", TWO_PHASES), ("python", {}), ("tikv-client", {})]
)
@pytest.mark.parametrize("pessimistic", [False, True])
def test_transactions_see_their_own_writes_and_others_see_them_after_the_commit(table, name, properties, pessimistic):
    async def test():
        async with table("txn", properties) as access:
            model, dice = {}, random.Random(2)
            for _ in range(16):
                transaction, own = access.begin(pessimistic=pessimistic), dict(model)
                for _ in range(dice.randrange(12)):
                    await random_call(transaction, own, dice, name)
                assert await access.get_many(KEYS) == model
                if dice.random() < 0.75:
                    await transaction.commit()
                    model = own
                await transaction.rollback()
            assert await access.get_many(KEYS) == model
            with pytest.raises(NotSupportedError, match="has ended"):
                await transaction.get(b"a")

    run(test())


@OURS
def test_the_later_of_two_optimistic_transactions_has_a_conflict(table):
    async def test():
        async with table("txn") as access:
            transaction = access.begin()
            assert await asyncio.gather(transaction.get(b"a"), transaction.get(b"b")) == [None, None]
            await access.put_many({b"a": b"other", b"c": b"other"})
            assert await transaction.get(b"c") is None
            await transaction.put_many({b"a": b"mine", b"e": b"mine"})
            with pytest.raises(AccessError, match="write_conflict") as caught:
                await transaction.commit()
            assert caught.value.is_conflict
            assert await access.get_many([b"a", b"e"]) == {b"a": b"other"}
            await asyncio.gather(*(access.put(b"a", b"alone") for _ in range(6)))  # these are repeated

    run(test())


@OURS
def test_pessimistic_transactions_wait_for_each_other(table):
    async def count(access):
        transaction = access.begin(pessimistic=True)
        first, second = await asyncio.gather(*(transaction.get(key, for_update=True) for key in (b"a", b"e")))
        assert await transaction.get(b"a") == first == second
        await transaction.put_many({b"a": first + b"|", b"e": second + b"|"})
        await transaction.commit()

    async def test():
        async with table("txn") as access:
            await access.put_many({b"a": b"", b"e": b""})
            await asyncio.gather(*(count(access) for _ in range(8)))
            assert await access.get(b"e") == b"|" * 8

    run(test())


@OURS
def test_a_deadlock_is_a_conflict_for_one_transaction(table):
    async def test():
        async with table("txn") as access:
            up, down = access.begin(pessimistic=True), access.begin(pessimistic=True)
            await asyncio.gather(up.get(b"a", for_update=True), down.get(b"e", for_update=True))
            await asyncio.gather(up.put(b"e", b"up"), down.put(b"a", b"down"))
            ends = await asyncio.gather(up.commit(), down.commit(), return_exceptions=True)
            (lost,) = filter(None, ends)  # TiKV chooses the one that came later
            assert (lost.result.error, lost.is_conflict) == ("deadlock", True)
            assert await access.get_many([b"a", b"e"]) == ({b"a": b"down"} if ends[0] else {b"e": b"up"})

    run(test())


@pytest.mark.real(only=True)
@pytest.mark.parametrize("name", ["native"])
def test_a_transaction_whose_lock_was_lost_with_its_store_has_a_conflict(table, clusters):
    """Otherwise it would count as successful after it has seen a state that never existed."""
    cluster, names = clusters["txn"], ("native", "python", "tikv-client")

    async def test():
        async with contextlib.AsyncExitStack() as stack:
            access = await stack.enter_async_context(table("txn"))
            audits = {}
            for name, writes in itertools.product(names, (False, True)):
                driver = made(name, cluster.pd_address, 1, tikv_type="txn", tikv_timeout=200, **TWO_PHASES)
                await driver.open()
                stack.push_async_callback(driver.close)
                key, audit = f"a-{name}-{writes}".encode(), driver.access("t").begin(pessimistic=True)
                assert await audit.get(key, for_update=True) is None
                if writes:
                    await audit.put(key, b"audit")
                audits[key] = audit
            leader = pd_get(cluster.pd_address, f"/region/key/{quote(memcomparable(b't:a-'))}")["leader"]["store_id"]
            place = [store.id for store in cluster.stores].index(leader)
            cluster.kill_store(place)
            cluster.restart_store(place)
            await access.put_many(dict.fromkeys(audits, b"moved"))
            for audit in audits.values():
                with pytest.raises(AccessError, match="lock_lost") as caught:
                    await audit.commit()
                assert caught.value.is_conflict
            assert await access.get_many(audits) == dict.fromkeys(audits, b"moved")

    asyncio.run(test())
    cluster.wait_replicated()


@OURS
@pytest.mark.release
@pytest.mark.parametrize(
    ("kind", "count", "key_bytes", "value_bytes"), [("raw", 10, 10, 1_000_000), ("txn", 550, 7277, 200)]
)
def test_a_write_may_be_larger_than_a_log_entry(table, kind, count, key_bytes, value_bytes):
    """The keys of the transaction are as long as TiKV allows."""
    pairs = {b"e%0*d" % (key_bytes - 1, number): bytes(value_bytes) for number in range(count)}

    async def test():
        async with table(kind) as access:
            await access.put_many(pairs)
            assert await access.get_many(pairs) == pairs

    asyncio.run(test())


@OURS
def test_compare_and_swap_has_one_winner(table):
    async def test():
        async with table("raw", atomic=True) as access:
            assert await access.compare_and_swap(b"a", b"", b"new") == (False, None)
            assert await access.compare_and_swap(b"a", None, b"") == (True, None)
            assert await access.compare_and_swap(b"a", None, b"new") == (False, b"")
            swaps = [
                call for n in range(20) for call in (access.compare_and_swap(b"a", b"", b"%d" % n), access.get(b"b"))
            ]
            answers = (await asyncio.gather(*swaps))[::2]
            winner = b"%d" % answers.index((True, b""))
            assert (answers.count((False, winner)), await access.get(b"a")) == (19, winner)

    run(test())


@OURS
def test_each_put_has_its_own_time_to_live(table, clusters):
    async def test():
        async with table("raw", {"tikv_ttl": 1000}, atomic=True) as access:
            await access.put(b"0", b"v", ttl=0)
            await access.put(b"1", b"v")
            await access.put(b"2", b"v", ttl=2000)
            await access.put_many({b"3": b"v", b"e": b"v"}, ttl=3000)
            await access.compare_and_swap(b"4", None, b"v", ttl=4000)

    run(test())
    with tikv.RawClient(clusters["raw"].endpoints) as client:
        assert [round((client.ttl(b"t:%d" % n) or 0) / 1000) for n in range(5)] == [0, 1, 2, 3, 4]


@pytest.mark.parametrize(("name", "kind"), [("python", "raw"), ("python", "txn"), ("tikv-client", "txn")])
@pytest.mark.release
def test_a_long_scan_asks_for_pages(table, name, kind, monkeypatch):
    if name == "tikv-client":
        need_rust_client()
    for module in ("client.raw_client", "txn.snapshot") if name == "python" else ("rust_driver",):
        monkeypatch.setattr(f"ycsbpy.databases.tikv.{module}.MAX_SCAN_ROWS", 2)

    async def test():
        async with table(kind) as access:
            pairs = [(key, b"v") for key in sorted(KEYS)]
            await access.put_many(dict(pairs))
            assert await access.scan(b"", b"", 2**40) == pairs
            assert await access.scan(b"", b"", 5) == pairs[:5]
            if name == "python":
                assert await access.scan(b"", b"", 2**40, reverse=True) == pairs[::-1]

    run(test())


@pytest.mark.parametrize("name", ["native"])
def test_a_scan_continues_after_a_full_answer(table):
    async def test():
        async with table("raw") as access:
            pairs = [(b"e%05d" % number, b"") for number in range(10_300)]
            await access.put_many(dict(pairs))
            assert await access.scan(b"", b"", 10_299) == pairs[:-1]
            assert await access.scan(b"", b"", 20_000, reverse=True) == pairs[::-1]

    run(test())


@OURS
@pytest.mark.parametrize(
    ("kind", "call", "error", "text"),
    [
        ("raw", lambda db: db.begin(), NotSupportedError, "tikv.type=txn"),
        ("raw", lambda db: db.compare_and_swap(b"a", None, b""), NotSupportedError, "atomic mode"),
        ("txn", lambda db: db.compare_and_swap(b"a", None, b""), NotSupportedError, "tikv.type=raw"),
        ("txn", lambda db: db.put(b"a", b"", ttl=5), NotSupportedError, "time to live"),
        ("raw", lambda db: db.put(b"a", b"", ttl=-1), ValueError, "-1"),
        ("raw", lambda db: db.get("a"), TypeError, "bytes"),
        ("txn", lambda db: db.put_many({b"a": b"", b"b": None}), TypeError, "a value must be bytes, not NoneType"),
        ("txn", lambda db: db.put_many({b"a": b"", b"e" * 7278: b""}), AccessError, "key_too_large"),
    ],
)
def test_a_wrong_call_writes_nothing(table, kind, call, error, text):
    async def test():
        async with table(kind) as access:
            with pytest.raises(error, match=text):
                await call(access)
            assert await access.scan(b"", b"", 1) == []

    run(test())


@pytest.mark.parametrize("name", ["tikv-client"])
def test_tikv_client_names_what_it_lacks(table):
    async def test():
        async with table("raw") as access:
            for call in (access.put(b"a", b"", ttl=5), access.scan(b"", b"", 1, reverse=True)):
                with pytest.raises(NotSupportedError, match=r"tikv-client has no .*; write tikv\.driver=native"):
                    await call
        with pytest.raises(NotSupportedError, match="tikv-client has no compare-and-swap"):
            await table("raw", atomic=True).__aenter__()

    run(test())


class Carts(ycsbpy.Workload):
    table = "carts"

    def draw(self, phase, number):
        if phase == ycsbpy.Phase.LOAD:
            return Operation(number, OpKind.INSERT, b"k", values={"user": b"\xffu", "field1": b"1", "größe": b""})
        return Operation(number, OpKind.UPDATE, b"k", values={"größe": b"9", "": b"new"})


@OURS
@pytest.mark.parametrize("kind", ["raw", "txn"])
@pytest.mark.release
def test_a_workload_may_have_any_field_names(clusters, name, kind):
    pd = clusters[kind].pd_address
    properties = {"tikv.pd": pd, "tikv.type": kind, "tikv.driver": name, "recordcount": 1, "operationcount": 1}

    async def test():
        for command in (ycsbpy.load_async, ycsbpy.run_async):
            assert (await command(workload=Carts(), properties=properties)).accounting.ok == 1
        driver = made("native", pd, 10, tikv_type=kind)
        await driver.open()
        rows = [(await driver.read("carts", b"k", fields)).row for fields in (None, ["user"])]
        await driver.delete("carts", b"k")
        await driver.close()
        assert rows == [{"field1": b"1", "user": b"\xffu", "größe": b"9", "": b"new"}, {"user": b"\xffu"}]

    run(test())
