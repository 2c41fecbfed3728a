"""Runs blocking calls from coroutines, and waits for them also if the coroutine is cancelled."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["run_to_completion"]

ResultT = TypeVar("ResultT")


async def run_to_completion(call: Callable[[], ResultT], cancel: Callable[[], object] = lambda: None) -> ResultT:
    """Run a call on a thread and wait until it ends, also if this coroutine is cancelled.

    ``asyncio.to_thread`` returns at once if it is cancelled. The call would then continue to use objects that the
    caller closes. If this coroutine is cancelled, ``cancel`` is called first; it should make the call end soon.
    """
    running = asyncio.get_running_loop().run_in_executor(None, call)
    try:
        return await asyncio.shield(running)
    except asyncio.CancelledError:
        cancel()
        while not running.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([running])
        if not running.cancelled():
            running.exception()  # mark it as retrieved, or asyncio logs it
        raise
