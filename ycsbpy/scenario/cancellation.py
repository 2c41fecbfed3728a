"""Distinguishes a cancellation by ycsbpy from the ``CancelledError`` of a task or future that user code cancelled."""

import asyncio
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ycsbpy.scenario.definition import AsyncUserFunction


class CancelledError(Exception):
    """Raised when a scenario's function awaits a cancelled task. Unlike ``asyncio.CancelledError``, it fails only the
    current operation, and the client keeps running."""


def as_operation_error(error: BaseException) -> BaseException:
    """Convert a stray ``asyncio.CancelledError`` to an ordinary exception, and return any other error as it is.

    A stray error comes from awaiting some other task that was cancelled. Cancelling the calling task itself works as
    usual.
    """
    if not isinstance(error, asyncio.CancelledError):
        return error
    task = asyncio.current_task()
    if task is None or task.cancelling():
        return error
    return CancelledError("an awaited task was cancelled").with_traceback(error.__traceback__)


def fail_if_awaited_task_cancelled(function: AsyncUserFunction) -> AsyncUserFunction:
    """Wrap a user's coroutine function, so that its errors pass through ``as_operation_error``."""

    async def call(*arguments: object) -> Any:
        try:
            return await function(*arguments)
        except asyncio.CancelledError as error:
            raise as_operation_error(error) from None

    return call
