"""Runs blocking calls from coroutines, and waits for each call even if its coroutine is cancelled."""

import asyncio
from contextlib import suppress
from inspect import isawaitable, iscoroutinefunction
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable


async def call_lifecycle_method(call: Callable[[], object], *, may_block: bool) -> None:
    """Call a driver's method such as ``open``, whether it was written with ``def`` or ``async def``."""
    if may_block and not iscoroutinefunction(call):
        result = await run_in_thread_until_done(call)
    else:
        result = call()
    if isawaitable(result):
        await result


async def run_in_thread_until_done[ResultT](
    call: Callable[[], ResultT], cancel: Callable[[], object] = lambda: None
) -> ResultT:
    """Run a blocking call on a thread and wait until it ends, even if the caller is cancelled.

    A cancelled ``asyncio.to_thread`` returns at once, so its call could go on using objects that the caller closes. On
    cancellation, ``cancel`` is called before the wait, and should make the call end soon.
    """
    running = asyncio.get_running_loop().run_in_executor(None, call)
    try:
        await asyncio.wait([running])
        return running.result()
    except asyncio.CancelledError:
        cancel()
        while not running.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([running])
        if not running.cancelled():
            running.exception()  # mark it as retrieved, or asyncio logs it
        raise
