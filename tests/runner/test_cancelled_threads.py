"""A blocking call that is cancelled, as by Ctrl-C, and then fails."""

import asyncio
import threading

import pytest

from ycsbpy.runner.blocking import run_in_thread_until_done


def test_its_error_prints_no_traceback():
    cancelled, logged = threading.Event(), []

    def call():
        cancelled.wait()
        raise OSError("the call was interrupted")

    async def cancel_the_call():
        asyncio.get_running_loop().set_exception_handler(lambda _loop, context: logged.append(context))
        task = asyncio.create_task(run_in_thread_until_done(call, cancelled.set))
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(cancel_the_call())
    assert logged == []
