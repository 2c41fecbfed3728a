"""The end of a server process: tasks that are about to end are completed. Its log has only real faults."""

from __future__ import annotations

import asyncio
import logging
import os
import signal
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any

import pytest
from grpc._cython import cygrpc

from ycsbpy.minicluster import lifecycle

if TYPE_CHECKING:
    from collections.abc import AsyncIterator


def served(ended: list[str], turns: int) -> None:
    """Run a server with a task that needs this number of further event loop cycles to end."""

    async def last_words() -> None:
        try:
            for _ in range(turns):
                await asyncio.sleep(0)
        except asyncio.CancelledError:
            ended.append("cancelled")
            raise
        ended.append("done")

    tasks: list[asyncio.Task[None]] = []

    @asynccontextmanager
    async def server() -> AsyncIterator[dict[str, Any]]:
        os.kill(os.getpid(), signal.SIGTERM)
        yield {}
        tasks.append(asyncio.get_running_loop().create_task(last_words()))

    reading, writing = os.pipe()
    try:
        assert lifecycle.run(server, lifecycle.OwnerPipes(ready_fd=writing)) == 0
    finally:
        os.close(reading)


def test_tasks_that_end_a_few_turns_after_the_server_are_not_cancelled() -> None:
    ended: list[str] = []
    served(ended, turns=20)
    assert ended == ["done"]


def test_a_task_that_does_not_end_holds_the_stop_only_so_long(monkeypatch: Any) -> None:
    monkeypatch.setattr(lifecycle, "TASKS_TIMEOUT_S", 0.0)
    ended: list[str] = []
    served(ended, turns=1 << 30)
    assert ended == ["cancelled"]


@pytest.mark.parametrize(
    ("error", "is_logged"),
    [
        (cygrpc.ExecuteBatchError('Failed "execute_batch": (<SendMessageOperation>,)'), False),  # the client has gone
        (cygrpc.ExecuteBatchError("Failed grpc_call_start_batch: 8"), True),  # the server has misused the call
        (KeyError("a fault of a handler"), True),
    ],
)
def test_an_answer_that_nobody_awaits_is_no_fault_of_the_server(error, is_logged, caplog) -> None:
    served([], turns=0)
    logging.getLogger(cygrpc.__name__).error("raised by servicer method [/tikvpb.Tikv/RawPut]", exc_info=error)
    assert (type(error).__name__ in caplog.text) == is_logged
