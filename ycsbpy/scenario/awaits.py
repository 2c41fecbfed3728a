"""Notices a forgotten ``await`` on a coroutine of the user's own, and tells the operation that has made it.

When a coroutine that was never started is dropped, CPython calls a function of the module ``warnings``. Replacing that
function is the only way to learn of each one: a warning is shown once for each line, and filters can remove it.
"""

from __future__ import annotations

import gc
import sys
import warnings
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import Client
from ycsbpy.scenario.db import MissingAwaitError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import CoroutineType

__all__ = ["CLIENT", "noticing_awaits"]


CLIENT: ContextVar[Client | None] = ContextVar("client", default=None)

_HOOK = "_warn_unawaited_coroutine"
_warn = getattr(warnings, _HOOK)


@contextmanager
def noticing_awaits() -> Iterator[Client]:
    """For a task that does one operation after another."""
    client = Client()
    token = CLIENT.set(client)
    try:
        yield client
    finally:
        CLIENT.reset(token)


def _dropped(coroutine: CoroutineType[Any, Any, object]) -> None:
    client = CLIENT.get()
    # What the garbage collector drops can be of any operation, such as one that a failed call has ended early.
    if client is None or client.db is None or gc.is_finalized(coroutine):
        _warn(coroutine)
        return
    frame = sys._getframe(1)  # noqa: SLF001  documented
    line = None
    if not str(frame.f_globals.get("__name__")).startswith(("ycsbpy.", "asyncio.")):  # else the function has returned
        line = frame.f_code.co_filename, frame.f_lineno
    forgotten = MissingAwaitError(f"the call of {coroutine.__name__} has no await", line)
    client.db._forgotten = client.db._forgotten or forgotten  # noqa: SLF001  hidden from users


setattr(warnings, _HOOK, _dropped)
