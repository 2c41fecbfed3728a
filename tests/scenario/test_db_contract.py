"""Each stand-in for a scenario's ``db`` accepts what ``Db`` accepts, and does the same with it.

Most stand-ins are a real ``Db`` on another session. Each case runs on all of them, alone and in a transaction.
"""

import asyncio
import importlib
import inspect
import pkgutil
from collections import OrderedDict
from dataclasses import replace
from types import MappingProxyType

import pytest

import ycsbpy
import ycsbpy.scenario
from ycsbpy._native.channels import Rows
from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.config.user_code import signature_of
from ycsbpy.drivers.memory import MemoryDriver
from ycsbpy.ops import Phase
from ycsbpy.scenario.before_drop import _DbForBeforeDropHooks
from ycsbpy.scenario.db import Db, TableHandle
from ycsbpy.scenario.fake_session import FakeSqlSession
from ycsbpy.scenario.hooks import _refuse_write_of_hook
from ycsbpy.scenario.idempotent_db import RetrySafeTableHandle, make_idempotent_db
from ycsbpy.scenario.plan_recorder import _NoSession, _PlanningDb
from ycsbpy.scenario.read_only_keys import ReadOnlyKeys
from ycsbpy.scenario.simulation import _CallRecordingProxy
from ycsbpy.scenario.sql_plans import _Trial
from ycsbpy.scenario.statement_discovery import _RecordingSession, find_statements

STORED = {b"a": b"1", b"b": b"2", b"c": b"3"}
NEW = {b"x": b"8", b"y": b"9"}


class Keyed:
    """A mapping as ``dict()`` understands it, without ``items``."""

    def keys(self):
        return NEW.keys()

    def __getitem__(self, key):
        return NEW[key]


async def listed(pairs):
    return [pair async for pair in pairs]


async def echo(db, *arguments):
    return arguments


async def counted(db):
    return db.count("one"), db.count("two", 2), db.count(event="three", amount=3), db.client


KEYS = {
    "list": lambda: [b"a", b"x", b"b"],
    "tuple": lambda: (b"a", b"a"),
    "set": lambda: {b"a"},
    "dict": lambda: STORED,
    "view": STORED.keys,
    "generator": lambda: (key for key in STORED),
    "iterator": lambda: iter([b"b"]),
    "empty": lambda: iter(()),
    "str": lambda: ["a"],
}
PAIRS = {
    "dict": lambda: NEW,
    "ordered dict": lambda: OrderedDict(NEW),
    "mapping": lambda: MappingProxyType(NEW),
    "keyed": Keyed,
    "items": NEW.items,
    "list": lambda: [*NEW.items(), (b"x", b"7")],
    "lists": lambda: [[b"x", b"8"]],
    "generator": lambda: (pair for pair in NEW.items()),
    "zip": lambda: zip(NEW, NEW.values(), strict=True),
    "empty": list,
    "str key": lambda: {"x": b"8"},
    "str value": lambda: {b"x": "8"},
    "no pairs": lambda: [b"xyz"],
}
READS = {
    "get": lambda db: db.get(b"a"),
    "get absent": lambda db: db.get(key=b"x", lock=False),
    "get str": lambda db: db.get("a"),
    "get bytearray": lambda db: db.get(bytearray(b"a")),
    **{f"get_many {name}": lambda db, make=make: db.get_many(make()) for name, make in KEYS.items()},
    "get_many keywords": lambda db: db.get_many(keys=iter(STORED), lock=False),
    "scan": lambda db: db.scan(),
    "scan bounds": lambda db: db.scan(b"b", b"c", limit=5),
    "scan keywords": lambda db: db.scan(start=b"a", end=b"z", prefix=b"", limit=2, reverse=True, keys_only=True),
    "scan none": lambda db: db.scan(limit=0),
    "scan str": lambda db: db.scan("a"),
    "iterate": lambda db: listed(db.iterate(b"b")),
    "iterate keywords": lambda db: listed(db.iterate(start=b"", end=b"z", prefix=b"b", reverse=True, keys_only=True)),
    "gather": lambda db: asyncio.gather(db.get(b"a"), db.get_many([b"b"]), db.scan(limit=1)),
    "task": lambda db: asyncio.create_task(db.get(b"a")),
}
WRITES = {
    "put": lambda db: db.put(b"x", b"8"),
    "put keywords": lambda db: db.put(key=b"x", value=b"", ttl=None),
    "put ttl": lambda db: db.put(b"x", b"8", ttl=600),
    "put str": lambda db: db.put("x", "8"),
    "put bytearray": lambda db: db.put(bytearray(b"x"), b"8"),
    **{f"put_many {name}": lambda db, make=make: db.put_many(make()) for name, make in PAIRS.items()},
    "put_many keywords": lambda db: db.put_many(pairs=iter(NEW.items()), ttl=600),
    "delete": lambda db: db.delete(key=b"a"),
    "delete str": lambda db: db.delete("a"),
    **{f"delete_many {name}": lambda db, make=make: db.delete_many(keys=make()) for name, make in KEYS.items()},
    "swap": lambda db: db.compare_and_swap(b"x", None, b"8"),
    "swap lost": lambda db: db.compare_and_swap(key=b"a", expected=None, value=b"8", ttl=600),
}
STATEMENTS = {
    "sql": lambda db: db.sql("DELETE FROM t"),
    "sql query": lambda db: db.sql("SELECT 1"),
    "sql values": lambda db: db.sql("SELECT a FROM t WHERE a = $1 OR b = $2 OR c = $3 OR d = $4", "x", b"y", None, 0.5),
    "sql list": lambda db: db.sql("SELECT a FROM t WHERE a IN ($1)", [1, 2]),
    "sql tuple": lambda db: db.sql("select a from t where a in ($1)", (1, 2)),
    "sql json": lambda db: db.sql("UPDATE t SET a = $1", {"b": [1]}),
    "sql_as": lambda db: db.sql_as("SELECT :n", "SELECT 1"),
    "sql_as prepared": lambda db: db.sql_as("SELECT :n", "SELECT $1", 1, prepare=True, secret=True),
}
COMMANDS = {
    "command": lambda db: db.command("SET", b"k", 1),
    "command pipeline": lambda db: db.command([("SET", "k", 1), ["GET", "k"]]),
    "command document": lambda db: db.command(MappingProxyType({"find": "t"})),
}
COMMON = {
    "count": counted,
    "transaction": lambda db: db.transaction(echo, 1, [2]),
    "transaction pessimistic": lambda db: db.transaction(echo, pessimistic=True),
    "transaction isolation": lambda db: db.transaction(echo, isolation="serializable"),
    "transaction unknown": lambda db: db.transaction(echo, isolation="none"),
}
ALL_CASES = READS | WRITES | STATEMENTS | COMMANDS | COMMON


def handle(backend, **more):
    usual = {"is_raw_kv_mode": False, "has_transactions": True, "pessimistic": False, "max_retries": 0, "timeout_s": 9}
    return TableHandle(backend, **usual | more)


def plain(table):
    return Db(table, table.backend)


def idempotent(table):
    return make_idempotent_db(RetrySafeTableHandle.from_table(table, lambda _: True), table.backend)


def before_drop(table):
    return _DbForBeforeDropHooks(table, table.backend)


def dry_run(table):
    return plain(replace(table, backend=_CallRecordingProxy(table.backend, [], table.is_raw_kv_mode, {"keys"}, None)))


def read_only(table):
    return plain(replace(table, backend=ReadOnlyKeys(table.backend, _refuse_write_of_hook, may_lock=False)))


async def outcome(db, case, in_transaction):
    """The result of a case, or its exception."""
    try:
        return await (db.transaction(case) if in_transaction else case(db))
    except Exception as error:  # noqa: BLE001  compared
        return type(error), str(error)


async def on_keys(stand_in, case, mode):
    access = MemoryDriver().access("t", atomic=True)
    await access.put_many(STORED)
    db = stand_in(handle(access, is_raw_kv_mode=mode == "raw"))
    return await outcome(db, case, mode == "transaction"), await access.scan(b"", b"", 9)


@pytest.mark.parametrize("mode", ["raw", "transaction"])
@pytest.mark.parametrize("stand_in", [idempotent, before_drop, dry_run, read_only])
def test_keys(stand_in, mode):
    cases = READS | COMMON | ({} if stand_in is read_only else WRITES)
    if stand_in is dry_run and mode == "transaction":  # unlike the memory driver, no server swaps in a transaction
        cases = {name: case for name, case in cases.items() if not name.startswith("swap")}

    async def outcomes(make_db):
        return {name: await on_keys(make_db, case, mode) for name, case in cases.items()}

    assert asyncio.run(outcomes(stand_in)) == asyncio.run(outcomes(plain))


@pytest.mark.parametrize("name", ["dict", "keyed", "items", "generator", "zip"])
def test_the_cases_write_what_they_are_given(name):
    assert asyncio.run(on_keys(plain, WRITES[f"put_many {name}"], "raw")) == (None, [*(STORED | NEW).items()])


class Server(FakeSqlSession):
    """Keeps what arrives."""

    def __init__(self):
        self.received = []

    async def sql(self, text, values):
        self.received.append((text, values))
        return Rows([(1,)])

    async def command(self, words):
        self.received.append(words)
        return b"OK"


@pytest.mark.parametrize("in_transaction", [False, True])
@pytest.mark.parametrize("stand_in", [idempotent, before_drop])
def test_statements_and_commands(stand_in, in_transaction):
    async def outcomes(make_db):
        server = Server()
        cases = STATEMENTS | COMMANDS | COMMON
        results = {name: await outcome(make_db(handle(server)), case, in_transaction) for name, case in cases.items()}
        return results, server.received

    assert asyncio.run(outcomes(stand_in)) == asyncio.run(outcomes(plain))


def simulated_server():
    access = MemoryDriver().access("t")
    return plain(handle(_CallRecordingProxy(access, [], False, {"sql", "command"}, None), is_dry_run=True))


SOURCE = OperationRngFactory(0, Phase.RUN)
SIMULATIONS = {
    _CallRecordingProxy: simulated_server,
    _RecordingSession: lambda: _RecordingSession(SOURCE.rng_for_operation(0)).make_db(Db),
}


@pytest.mark.parametrize("in_transaction", [False, True])
@pytest.mark.parametrize("kind", SIMULATIONS, ids=lambda kind: kind.__name__)
def test_simulated_servers_differ_only_in_their_responses(kind, in_transaction):
    cases = STATEMENTS | COMMON | (COMMANDS if kind is _CallRecordingProxy else {})

    async def outcomes(make_db):
        results = {name: await outcome(make_db(), case, in_transaction) for name, case in cases.items()}
        return {name: "a response" if isinstance(it, Rows | bytes | None) else it for name, it in results.items()}

    assert asyncio.run(outcomes(SIMULATIONS[kind])) == asyncio.run(outcomes(lambda: Server().make_db(Db)))


def test_statements_are_found_behind_any_call():
    async def inner(db, keys):
        for (key,) in await db.sql("select id from t where id in ($1)", keys):
            await db.sql("DELETE FROM t WHERE id = $1", key)

    async def operation(db, draw):
        await db.sql("SELECT 1")
        db.count("deleted", 2)
        await db.transaction(inner, (7, 8, 9)[: draw.between(2, 3)], isolation="serializable")

    found = asyncio.run(find_statements([operation]))
    assert sorted(values for text, values in found if text.startswith("select")) == [((7, 8),), ((7, 8, 9),)]
    assert ("DELETE FROM t WHERE id = $1", (7,)) in found


CALLS = [name for name in dir(Db) if not name.startswith("_")]


def test_the_cases_use_each_call_and_parameter():
    """If this fails, ``Db`` has gained something. Add a case, so that it runs on the stand-ins."""
    used = set()

    class Spy:
        def __getattr__(self, name):
            used.add(name)
            return 0 if name == "client" else lambda *given, **named: record(name, given, named)

    def record(name, given, named):
        bound = inspect.signature(getattr(Db, name)).bind(None, *given, **named)
        used.update(f"{name}({parameter})" for parameter in bound.arguments)
        return no_pairs() if name == "iterate" else None if name == "count" else asyncio.sleep(0)

    async def no_pairs():
        for pair in ():
            yield pair

    async def use_all():
        for case in ALL_CASES.values():
            await outcome(Spy(), case, False)

    asyncio.run(use_all())
    methods = [name for name in CALLS if callable(getattr(Db, name))]
    parameters = [f"{name}({each})" for name in methods for each in inspect.signature(getattr(Db, name)).parameters]
    assert {*CALLS, *parameters} - used == set()


def classes_of_the_package():
    names = (f"ycsbpy.scenario.{module.name}" for module in pkgutil.iter_modules(ycsbpy.scenario.__path__))
    classes = (each for name in names for _, each in inspect.getmembers(importlib.import_module(name), inspect.isclass))
    return {each for each in classes if each.__module__.startswith("ycsbpy.scenario.")}


def test_no_stand_in_is_forgotten():
    imitators = {each for each in classes_of_the_package() if {"sql", "command", "__getattr__"} & {*vars(each)}}
    sessions = {type(idempotent(handle(None))._session), ReadOnlyKeys, FakeSqlSession, *SIMULATIONS}
    planning = {_NoSession, _PlanningDb, _Trial}  # they leave the rest to Python; see test_planned_operations.py
    assert imitators | {*Db.__subclasses__()} == {_DbForBeforeDropHooks, *sessions, *planning}


def test_a_subclass_has_the_parameters_of_db():
    def parameters(kind, name):
        found = signature_of(getattr(kind, name)).parameters.values()
        return [(each.name, each.kind, each.default) for each in found]

    for kind in Db.__subclasses__():
        for name in (vars(kind).keys() & CALLS) - {"client"}:
            assert parameters(kind, name) == parameters(Db, name)


@pytest.mark.parametrize("name", ["list", "generator", "zip"])
def test_a_load_step_writes_pairs(name):
    scenario, driver = ycsbpy.Scenario("pairs", recordcount=70), MemoryDriver()

    @scenario.load
    async def add(db, draw):
        await db.put_many(PAIRS[name]())

    @scenario.operation
    async def read(db, draw):
        assert await db.get(b"y") == b"9"

    assert ycsbpy.load(scenario, driver=driver).accounting.ok == 70
    assert ycsbpy.run(scenario, driver=driver, operationcount=1).accounting.ok == 1
