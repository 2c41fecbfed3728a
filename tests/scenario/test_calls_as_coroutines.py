"""The calls of ``Db`` are native objects. They must behave like coroutines."""

import asyncio
import gc
import inspect
import types
from collections import Counter

import pytest

import ycsbpy
from ycsbpy import Db, Scenario
from ycsbpy._native.workload import _MeasuredDbCall, _ScenarioOperationCoroutine
from ycsbpy.drivers.memory import InMemoryKeyValueApi


def run(function, *, transaction=False, count=1, **more):
    scenario = Scenario("s")
    scenario.operation(transaction=transaction)(function)
    return ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), operationcount=count, **more)


def errors_of(function, **more):
    return [(error.error, error.outcome) for error in run(function, **more).errors]


@pytest.fixture
def slow_gets(monkeypatch):
    """A get waits for one pass of the event loop, or for ever. Its answer is a tuple, which StopIteration unpacks."""

    async def get(self, key, *, for_update=False):
        await (asyncio.Event().wait() if key == b"never" else asyncio.sleep(0))
        return (key, key)

    monkeypatch.setattr(InMemoryKeyValueApi, "get", get)


def test_asyncio_takes_them_as_coroutines(slow_gets):
    @types.coroutine
    def delegating(call):
        return (yield from call.__await__())

    async def uses(db, draw):
        call = db.get(b"a")
        assert asyncio.iscoroutine(call)
        assert inspect.isawaitable(call)
        async with asyncio.TaskGroup() as group:
            task = group.create_task(call)
            assert repr(task)
        answers = [task.result(), await asyncio.wait_for(db.get(b"a"), 60), await delegating(db.get(b"a"))]
        assert answers + await asyncio.gather(db.get(b"a")) == [(b"a", b"a")] * 4
        with pytest.raises(RuntimeError):
            await call

    assert run(uses).errors == ()


def test_send_gives_the_answer_in_stop_iteration(slow_gets):
    async def steps(db, draw):
        call = db.get(b"a")
        assert call.send(None) is None
        with pytest.raises(StopIteration) as stop:
            call.send(None)
        assert stop.value.value == (b"a", b"a")
        with pytest.raises(RuntimeError, match="reuse"):
            call.send(None)

    assert run(steps).errors == ()


@pytest.mark.parametrize("has_begun", [False, True])
def test_a_cancelled_call_fails_the_operation(slow_gets, has_begun):
    async def impatient(db, draw):
        task = asyncio.create_task(db.get(b"never"))
        if has_begun:
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()

    assert errors_of(impatient) == [("cancelled", "FAILED")]


@pytest.mark.parametrize("transaction", [False, True])
def test_a_timeout_that_the_scenario_catches_is_no_failure(transaction):
    async def patient(db, draw):
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await asyncio.Event().wait()
        await db.put(b"k", b"v")

    assert errors_of(patient, transaction=transaction) == []


@pytest.mark.filterwarnings("ignore:coroutine")
def test_a_scan_without_await_is_not_iterable():
    async def careless(db, draw):
        list(db.scan(limit=1))

    assert "await it first" in run(careless).errors[0].example


@pytest.mark.parametrize("transaction", [False, True])
def test_nothing_of_an_operation_is_left(transaction):
    async def mixed(db, draw):
        old = await db.get(b"n")
        await asyncio.sleep(0)
        await db.put(b"n", b"%d" % (int(old or 0) + 1))
        assert draw.number % 3

    run(mixed, transaction=transaction, count=30, threadcount=3)
    gc.collect()
    left = Counter(type(one) for one in gc.get_objects())
    assert [left[_MeasuredDbCall], left[_ScenarioOperationCoroutine]] == [0, 0]
    assert not any(isinstance(one, Db) for one in gc.get_objects())


def test_db_has_its_signatures():
    assert str(inspect.signature(Db.put)) == "(self, key, value, *, ttl=None)"
    assert str(inspect.signature(Db)) == "(table, calls)"
