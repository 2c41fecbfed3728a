"""The lifecycle of a child process: it reports to its owner when it is ready, and stops when the owner ends.

The owner gives the child two pipes. On the first, the child writes one line of JSON: how to reach it, or why it could
not start. The second is never written to. It closes when the owner ends, for whatever reason, and then the child stops.
If a fork of the owner keeps that pipe open, the owner's reaper kills the child. A process that was started by hand has
no pipes and stops on SIGINT or SIGTERM.
"""

import asyncio
import contextlib
import json
import logging
import os
import signal
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any

import uvloop

from ycsbpy.errors import ClusterError
from ycsbpy.processes.open_files import raise_file_limit

log = logging.getLogger(__name__)

Server = Callable[[], AbstractAsyncContextManager[dict[str, Any]]]
"""Starts the server. The context's value is the content of the ready line; leaving the context stops the server."""

MAX_OPEN_FILES = 16384
TASKS_TIMEOUT_S = 1.0


@dataclass(frozen=True)
class OwnerPipes:
    """The file descriptors of the two pipes; ``None`` for a process without an owner."""

    owner_fd: int | None = None
    ready_fd: int | None = None

    def report(self, line: dict[str, Any]) -> None:
        """Write the line of JSON to the owner, or to standard output if there is none."""
        text = json.dumps(line)
        if self.ready_fd is None:
            print(text, flush=True)
            return
        with contextlib.suppress(OSError):  # the owner may have ended
            os.write(self.ready_fd, text.encode() + b"\n")
        os.close(self.ready_fd)


def run(server: Server, pipes: OwnerPipes) -> int:
    """Run ``server`` until its owner ends or a signal arrives. Returns the exit status."""
    logging.basicConfig(
        level=logging.INFO,
        stream=sys.stderr,
        format="%(asctime)s.%(msecs)03d %(levelname)s %(name)s: %(message)s",
        datefmt="%Y-%m-%d %H:%M:%S",
    )
    logging.getLogger("grpc._cython.cygrpc").addFilter(_is_worth_logging)
    raise_file_limit(MAX_OPEN_FILES)  # many half-open connections must not block new ones
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            runner.run(_serve(server, pipes))
    except ClusterError as error:
        log.error("%s", error)
        pipes.report({"error": str(error)})
        return error.exit_code
    return 0


def _is_worth_logging(record: logging.LogRecord) -> bool:
    """Keep grpcio from logging a traceback for an answer whose client no longer waits, as after a timeout.

    grpcio itself is silent about such an answer only if it hears of the call's end before it hears of the failure.
    """
    error = record.exc_info[1] if record.exc_info else None
    return not (type(error).__name__ == "ExecuteBatchError" and str(error).startswith('Failed "execute_batch"'))


async def _serve(server: Server, pipes: OwnerPipes) -> None:
    stop = asyncio.Event()
    with _set_on_stop(stop, pipes):
        async with _start_unless(stop, server) as ready:
            if ready is not None:
                pipes.report({"ready": ready})
                await stop.wait()
            log.info("stopping")
    await _wait_for_tasks()


async def _wait_for_tasks() -> None:
    """Wait briefly for tasks that are about to end. Otherwise the loop cancels them when it closes.

    A gRPC server's ``stop`` returns slightly before grpcio's own tasks end. If they were cancelled, each would log a
    traceback.
    """
    tasks = asyncio.all_tasks() - {asyncio.current_task()}
    if tasks:
        await asyncio.wait(tasks, timeout=TASKS_TIMEOUT_S)


@contextlib.asynccontextmanager
async def _start_unless(stop: asyncio.Event, server: Server) -> AsyncIterator[dict[str, Any] | None]:
    """Start ``server``. If ``stop`` is set before it is ready, cancel the start and yield ``None``."""
    manager = server()
    starting = asyncio.ensure_future(manager.__aenter__())
    stopping = asyncio.ensure_future(stop.wait())
    try:
        await asyncio.wait({starting, stopping}, return_when=asyncio.FIRST_COMPLETED)
        if not starting.done():
            starting.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await starting
            yield None
            return
        ready = starting.result()
        try:
            yield ready
        finally:
            await manager.__aexit__(None, None, None)
    finally:
        stopping.cancel()


@contextlib.contextmanager
def _set_on_stop(stop: asyncio.Event, pipes: OwnerPipes) -> Any:
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    try:
        if pipes.owner_fd is not None:
            loop.add_reader(pipes.owner_fd, stop.set)
        yield
    finally:
        if pipes.owner_fd is not None:
            loop.remove_reader(pipes.owner_fd)
            os.close(pipes.owner_fd)
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.remove_signal_handler(number)
