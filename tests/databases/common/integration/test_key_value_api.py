"""A scenario's calls on keys and values on SQL servers and etcd: their answers, and what transactions promise."""

import asyncio
import contextlib
import json
import random

import pytest
from accesskit import KEYS, random_call
from mysql_family import MySQL
from scenariokit import load, run
from serverkit import driver_for, said
from servers import Etcd, MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.sessions import SessionFactory
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Outcome

MYSQL = pytest.param(MySQL, marks=pytest.mark.release, id=MySQL.name)
WITH_KEYS = on(MariaDB, PostgreSQL, Etcd, MYSQL)
SQL = on(MariaDB, PostgreSQL, MYSQL)


@pytest.fixture
def with_access(server, table):
    """Calls ``await test(access)`` with an empty table."""

    async def opened(test, options):
        async with contextlib.AsyncExitStack() as stack:
            driver = driver_for(server, table=table, **{"tikv.type": "raw" if options else "txn"})
            await driver.open()
            stack.push_async_callback(driver.close)
            access = driver.access(table, **options)
            if isinstance(access, SessionFactory):
                await access.connect(8)
                access = access.session()
                stack.callback(access.release)
            else:
                await driver.expect_clients(8)
            await test(access)

    return lambda test, **options: asyncio.run(opened(test, options))


async def has_conflict(transaction):
    try:
        await transaction.commit()
    except AccessError as error:
        await transaction.rollback()
        assert error.is_conflict, error  # noqa: PT017
        return True
    return False


@WITH_KEYS
def test_calls_answer_like_a_dictionary_and_others_see_writes_after_the_commit(with_access):
    async def test(access):
        model, dice = {}, random.Random(2)
        for _ in range(60):
            await random_call(access, model, dice)
        for number in range(24):
            transaction, own = access.begin(pessimistic=bool(number % 2)), dict(model)
            for _ in range(dice.randrange(12)):
                await random_call(transaction, own, dice)
            assert await access.get_many(KEYS) == model
            if dice.random() < 0.75:
                await transaction.commit()
                model = own
            await transaction.rollback()
            assert await access.scan(b"", b"", 100) == sorted(model.items())
        with pytest.raises(NotSupportedError, match="has ended"):
            await transaction.get(b"a")

    with_access(test)


@WITH_KEYS
def test_an_optimistic_transaction_has_a_conflict_if_another_has_written_one_of_its_keys(with_access):
    async def write(calls, key, value):
        await (calls.delete(key) if value is None else calls.put(key, value))

    async def test(access):
        changes = [(b"old", b"new"), (b"old", b"old"), (b"old", None), (None, b"new")]
        for before, other in changes:
            for mine in (b"mine", None):
                for was_read in (b"key", b"another key"):
                    await write(access, b"key", before)
                    transaction = access.begin()
                    await transaction.get(was_read)
                    await write(access, b"key", other)
                    await write(transaction, b"key", mine)
                    await transaction.put(b"also", b"mine")
                    assert await has_conflict(transaction), (before, other, mine, was_read)
                    assert await access.get_many([b"key", b"also"]) == ({b"key": other} if other else {})

    with_access(test)


@WITH_KEYS
@pytest.mark.parametrize("pessimistic", [False, True])
def test_a_transaction_reads_a_snapshot_and_ignores_changes_of_other_keys(with_access, pessimistic):
    async def test(access):
        await access.put_many({b"a": b"old", b"b": b"old", b"c": b"old"})
        transaction = access.begin(pessimistic=pessimistic)
        assert await asyncio.gather(transaction.get(b"a"), transaction.get(b"e")) == [b"old", None]
        await access.put_many({b"a": b"new", b"b": b"new", b"d": b"new"})
        await access.delete(b"c")
        assert await transaction.get_many([b"b", b"c", b"d"]) == {b"b": b"old", b"c": b"old"}
        assert await transaction.get(b"e", for_update=True) is None
        await transaction.put(b"e", b"mine")
        assert await transaction.scan(b"b", b"", 9) == [(b"b", b"old"), (b"c", b"old"), (b"e", b"mine")]
        assert not await has_conflict(transaction)

    with_access(test)


@SQL
def test_pessimistic_transactions_wait_for_each_other_also_for_an_absent_key(with_access):
    async def count(access, lock):
        """Only the lock keeps the counter right. None of these transactions is repeated."""
        transaction = access.begin(pessimistic=True)
        await transaction.get(lock, for_update=True)
        await transaction.put(b"counter", await transaction.get(b"counter") + b"|")
        return await has_conflict(transaction)

    async def test(access):
        await access.put_many({b"present": b"", b"counter": b""})
        assert await asyncio.gather(*(count(access, b"present") for _ in range(4))) == [False] * 4
        assert await asyncio.gather(*(count(access, b"absent") for _ in range(2))) == [False] * 2
        assert await access.scan(b"", b"", 9) == [(b"counter", b"|" * 6), (b"present", b"")]

        transaction = access.begin(pessimistic=True)
        assert await transaction.get(b"present") == b""
        await access.put(b"present", b"newest")
        assert await transaction.get(b"present", for_update=True) == b"newest"
        await transaction.put(b"present", b"mine")
        assert not await has_conflict(transaction)

    with_access(test)


@on(PostgreSQL)
def test_a_read_whose_connection_is_lost_has_failed_and_is_not_unknown(with_access, table):
    async def test(access):
        assert await access.get(b"a") is None
        other = access.session_factory.session()
        await other.sql("BEGIN")
        await other.sql(f"LOCK TABLE {table}")
        read = asyncio.ensure_future(access.get(b"a"))
        waiting = f"SELECT pg_terminate_backend(pid) FROM pg_locks WHERE NOT granted AND relation = '{table}'::regclass"
        while not await other.sql(waiting) and not read.done():  # noqa: ASYNC110  only the server knows
            await asyncio.sleep(0.01)
        with pytest.raises(AccessError, match="connection_lost") as caught:
            await read
        other.release()
        assert (caught.value.result.outcome, access.has_committed) == (Outcome.FAILED, False)

    with_access(test)


@on(Etcd)
def test_a_transaction_whose_snapshot_was_compacted_has_a_conflict(with_access, server):
    async def test(access):
        transaction = access.begin()
        await transaction.get(b"a")
        await access.put(b"b", b"newer")
        revision = json.loads(server.cli("get", "any", "--write-out", "json"))["header"]["revision"]
        server.cli("compact", revision)
        with pytest.raises(AccessError, match="compacted") as caught:
            await transaction.get(b"b")
        assert caught.value.is_conflict

    with_access(test)


@on(Etcd)
def test_without_locks_a_pessimistic_transaction_has_a_conflict_even_if_it_writes_nothing(with_access):
    async def test(access):
        transaction = access.begin(pessimistic=True)
        assert await transaction.get(b"absent", for_update=True) is None
        await access.put(b"absent", b"other")
        assert await has_conflict(transaction)

    with_access(test)


@WITH_KEYS
def test_compare_and_swap_has_one_winner(with_access):
    async def test(access):
        assert await access.compare_and_swap(b"a", b"", b"new") == (False, None)
        assert await access.compare_and_swap(b"a", None, b"") == (True, None)
        assert await access.compare_and_swap(b"a", None, b"new") == (False, b"")
        answers = await asyncio.gather(*(access.compare_and_swap(b"a", b"", b"%d" % n) for n in range(5)))
        winner = b"%d" % answers.index((True, b""))
        assert (answers.count((False, winner)), await access.get(b"a")) == (4, winner)

    with_access(test, atomic=True)


@WITH_KEYS
def test_a_call_may_have_more_keys_than_one_request(with_access):
    async def test(access):
        pairs = {b"%d" % number: b"v%d" % number for number in range(300)}
        await access.put_many(pairs)
        assert await access.get_many([*pairs, b"absent"]) == pairs
        await access.delete_many(pairs)
        assert await access.scan(b"", b"", 1) == []

    with_access(test, atomic=True)


@WITH_KEYS
def test_a_wrong_call_writes_nothing(with_access, server):
    calls = [
        (lambda db: db.compare_and_swap(b"a", None, b""), NotSupportedError, "atomic=True"),
        (lambda db: db.begin().put(b"a", b"", ttl=5), NotSupportedError, "time to live"),
        (lambda db: db.get("a"), TypeError, "a key must be bytes, not str"),
        (lambda db: db.put_many({b"a": b"", b"b": None}), TypeError, "a value must be bytes, not NoneType"),
    ]
    if server.database == "etcd":
        many = {b"%d" % number: b"" for number in range(129)}
        calls.append((lambda db: db.put_many(many), AccessError, "too many operations.*--max-txn-ops"))
    else:
        calls.append((lambda db: db.put(b"a", b"", ttl=5), NotSupportedError, "no time to live; leave out ttl"))
        calls.append((lambda db: db.put_many({b"a": b"", b"e" * 2049: b""}), AccessError, "key_too_large"))

    async def test(access):
        for call, error, text in calls:
            with pytest.raises(error, match=text):
                await call(access)
        assert await access.scan(b"", b"", 1) == []

    with_access(test)


@on(Etcd)
def test_a_time_to_live_is_a_lease(with_access, server, table):
    async def test(access):
        await access.put(b"short", b"v", ttl=1000)
        await access.put(b"for ever", b"v", ttl=1000)
        await access.put(b"for ever", b"v")
        await access.compare_and_swap(b"long", None, b"v", ttl=2000)

    def granted(key):
        fields = server.cli("get", f"{table}:{key}", "--write-out", "fields")
        lease = int(fields.partition('"Lease" : ')[2].split()[0])
        return lease and server.cli("lease", "timetolive", f"{lease:x}").partition("granted with ")[2].split(",")[0]

    with_access(test, atomic=True)
    assert [granted(key) for key in ("short", "long", "for ever")] == ["TTL(1001s)", "TTL(2001s)", 0]


@WITH_KEYS
@pytest.mark.each_value_once
@pytest.mark.parametrize(
    ("model", "properties"),
    [
        ("economy", {"recordcount": 5}),
        ("economy", {"recordcount": 5, "tikv.pessimistic": True}),
        ("indexed", {"recordcount": 40}),
        ("filesystem", {"recordcount": 12, "directories": 3, "weight.rename": 60, "weight.unlink": 20}),
    ],
    ids=["economy", "pessimistic", "indexed", "filesystem"],
)
def test_the_checks_of_the_models_hold_under_contention(server, table, model, properties):
    patience = {"txn.retries": 1000, **dict.fromkeys(server.impatient, "240s")}  # one may lose against all others
    properties = {**properties, **patience, "table": table, "threadcount": 6}
    load(server, model, **properties)
    summary = run(server, model, operationcount=150, **properties)
    assert summary.accounting.ok == 150, summary.errors
    if properties.get("recordcount") == 5 and "tikv.pessimistic" not in properties:
        assert summary.calls["transfer"].repeated_transactions > 0
    assert "holds" in said(server, f"verify data -P {model}", table=table)
