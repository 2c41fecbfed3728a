"""Waiting for a blocking call, also after the result is no longer needed."""

from __future__ import annotations

import asyncio
import threading

import pytest

from ycsbpy.runner.blocking import run_in_thread_until_done


def test_the_answer_and_the_error_of_a_call() -> None:
    assert asyncio.run(run_in_thread_until_done(lambda: 7)) == 7
    with pytest.raises(ZeroDivisionError):
        asyncio.run(run_in_thread_until_done(lambda: 1 // 0))


def test_a_cancelled_call_is_asked_to_end_and_awaited() -> None:
    began, ended, asked = threading.Event(), threading.Event(), threading.Event()

    def call() -> None:
        began.set()
        asked.wait()
        ended.set()

    async def main() -> None:
        waiting = asyncio.create_task(run_in_thread_until_done(call, cancel=asked.set))
        await asyncio.to_thread(began.wait)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        assert ended.is_set()

    asyncio.run(main())
