"""A ``CancelledError`` that ycsbpy has not caused fails one operation, and ends no client."""

import asyncio

import pytest
from phasekit import OK, go

import ycsbpy
from ycsbpy.errors import RunError
from ycsbpy.ops import Phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock


async def await_cancelled_task():
    task = asyncio.create_task(asyncio.Event().wait())
    task.cancel()
    await task


async def cancel_own_task():
    asyncio.current_task().cancel()
    await asyncio.sleep(0)


@pytest.mark.parametrize("transaction", [False, True])
@pytest.mark.parametrize("cancel", [await_cancelled_task, cancel_own_task])
def test_in_an_operation(cancel, transaction):
    scenario = ycsbpy.Scenario("cancelling")

    @scenario.operation(transaction=transaction)
    async def work(db, draw):
        if draw.number % 4 == 3:
            await cancel()

    summary = ycsbpy.run(scenario, database="memory", threadcount=4, operationcount=40)
    [error] = summary.errors
    assert (summary.accounting.ok, error.count, error.error) == (30, 10, "raised_CancelledError")
    if cancel is await_cancelled_task:
        assert (error.outcome, error.is_mistake) == ("FAILED", True)
        assert error.example.startswith("test_cancellation.py:")


def test_in_a_driver():
    async def answer(number):
        if number % 2:
            await await_cancelled_task()
        return OK

    ended = go(VirtualClock(), PhasePlan(Phase.RUN, 20, clients=2), answer).accounting
    assert (ended.ok, ended.failed) == (10, 10)


def test_before_the_run():
    scenario = ycsbpy.Scenario("cancelling")

    @scenario.before_run
    async def prepare(db):
        await await_cancelled_task()

    @scenario.operation()
    async def work(db, draw): ...

    with pytest.raises(RunError, match=r"prepare has failed: test_cancellation.py:\d+: CancelledError"):
        ycsbpy.run(scenario, database="memory")


def test_while_the_client_waits_for_its_next_operation():
    async def answer(number):
        if number == 3:
            asyncio.current_task().cancel()
        return OK

    assert go(VirtualClock(), PhasePlan(Phase.RUN, 10, clients=1, target_rate=10), answer).accounting.ok == 10
