"""A coroutine behind a ``DirectlyResumedCoroutine`` meets the same asyncio as one that its task resumes. Each test runs
both."""

import asyncio
import contextvars

import pytest
import uvloop

from ycsbpy._native.workload import DirectlyResumedCoroutine


class Call(asyncio.Future):
    """Stands for a call of the engine."""

    def _set_native_done_callback(self, callback, context):
        self.add_done_callback(callback, context=context)


def answered(value=None):
    call = Call()
    call.get_loop().call_soon(lambda: call.done() or call.set_result(value))
    return call


@pytest.fixture(params=[asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
def loop_factory(request):
    return request.param


@pytest.fixture(params=[DirectlyResumedCoroutine, lambda coroutine: coroutine], ids=["shortcut", "plain"])
def run(request, loop_factory):
    """Run a function as a task. Its first answer comes before the function begins, so that the shortcut is taken."""

    async def client(function):
        await answered()
        return await function()

    async def main(function):
        return await asyncio.create_task(request.param(client(function)))

    with asyncio.Runner(loop_factory=loop_factory) as runner:
        yield lambda function: runner.run(main(function))


def test_the_task_makes_no_step_for_an_answer(loop_factory):
    steps = []

    class CountingSteps:
        def __init__(self, shortcut):
            self.shortcut = shortcut

        def __await__(self):
            return self

        def __next__(self):
            steps.append(None)
            return self.shortcut.send(None)

    async def client():
        assert [await answered(number) for number in range(5)] == [0, 1, 2, 3, 4]

    async def main():
        await CountingSteps(DirectlyResumedCoroutine(client()))

    with asyncio.Runner(loop_factory=loop_factory) as runner:
        runner.run(main())
    assert len(steps) == 2  # its beginning and its end


def test_it_keeps_its_task_and_its_variables(run):
    variable = contextvars.ContextVar("variable")

    async def function():
        task = asyncio.current_task()
        assert task is not None
        for number, wait in enumerate([answered, answered, lambda: asyncio.sleep(0), answered, answered]):
            variable.set(number)
            await wait()
            assert (asyncio.current_task(), variable.get()) == (task, number)
        return await asyncio.gather(answered(1), asyncio.sleep(0)), await answered(3)

    assert run(function) == ([1, None], 3)


def test_errors_reach_the_coroutine_and_then_the_task(run):
    async def function():
        call = Call()
        call.get_loop().call_soon(call.set_exception, KeyError())
        with pytest.raises(KeyError):
            await call
        raise ValueError("of the coroutine")

    with pytest.raises(ValueError, match="of the coroutine"):
        run(function)


def test_a_timeout_cancels_the_call_and_later_calls_work(run):
    async def function():
        call = Call()
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await call
        return call.cancelled(), await answered(1), asyncio.current_task().cancelling()

    assert run(function) == (True, 1, 0)


def test_a_failing_task_of_a_group_cancels_the_call(run):
    async def fail():
        raise KeyError

    async def in_group(call):
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())
            await call

    async def function():
        call = Call()
        with pytest.raises(ExceptionGroup):
            await in_group(call)
        return call.cancelled(), await answered(1)

    assert run(function) == (True, 1)


def test_a_cancellation_between_an_answer_and_its_delivery_is_not_lost(run):
    async def function():
        call, task = Call(), asyncio.current_task()
        call.get_loop().call_soon(lambda: (call.set_result(1), task.cancel("late")))
        with pytest.raises(asyncio.CancelledError, match="late"):
            await call
        return await answered(2), task.uncancel()

    assert run(function) == (2, 0)


@pytest.mark.parametrize("wait", [Call, asyncio.Future, lambda: asyncio.sleep(0)], ids=["call", "future", "turn"])
def test_a_task_can_cancel_itself(run, wait):
    async def function():
        task = asyncio.current_task()
        task.cancel("by itself")
        with pytest.raises(asyncio.CancelledError, match="by itself"):
            await wait()
        return await answered(1), task.uncancel()

    assert run(function) == (1, 0)


def test_a_cancellation_that_is_not_caught_ends_the_task(run):
    async def function():
        asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)
        await Call()

    with pytest.raises(asyncio.CancelledError):
        run(function)
