"""Distinguishes a cancellation by ycsbpy from the ``CancelledError`` of a task or future that user code cancelled."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import AsyncUserFunction


class CancelledError(Exception):
    """Raised when a scenario's function awaits a cancelled task. Unlike ``asyncio.CancelledError``, it fails only the
    current operation, and the client keeps running."""


def fail_if_awaited_task_cancelled(function: AsyncUserFunction) -> AsyncUserFunction:
    """Wrap a user's coroutine function, converting a stray ``asyncio.CancelledError`` to an ordinary exception.

    A stray error comes from awaiting some other task that was cancelled. Cancelling the calling task itself works as
    usual.
    """

    async def call(*arguments: object) -> Any:
        try:
            return await function(*arguments)
        except asyncio.CancelledError as error:
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            raise CancelledError("an awaited task was cancelled").with_traceback(error.__traceback__) from None

    return call
