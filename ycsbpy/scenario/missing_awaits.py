"""Detects a missing ``await`` in a scenario, and attributes it to the operation that created the coroutine.

Catching Python's "never awaited" warning would miss cases, because warnings are shown once per line and can be
filtered. So while scenario code runs, this module replaces the private function that issues the warning,
``warnings._warn_unawaited_coroutine``. If a Python version lacks that function, users get only the usual warning.
"""

import gc
import sys
import threading
import warnings
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import CurrentDbHandleHolder
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import CoroutineType


CURRENT_CLIENT: ContextVar[CurrentDbHandleHolder | None] = ContextVar("client", default=None)

_WARNING_HOOK_NAME = "_warn_unawaited_coroutine"


class MissingAwaitError(UsageError):
    """A scenario's function returned without awaiting a call. ``line`` is the call's file and line number, if known."""

    def __init__(self, text: str, line: tuple[str, int] | None = None, *, is_db_call: bool = False) -> None:
        super().__init__(text)
        self.line = line
        self.is_db_call = is_db_call


class _UnawaitedCoroutineHook:
    """Intercepts CPython's "coroutine was never awaited" warning. The hook is reference-counted, so it stays installed
    until its last user, on any thread, is done."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._users = 0
        self._replacement: partial[None] | None = None

    def install(self) -> None:
        with self._lock:
            self._users += 1
            if self._users == 1 and hasattr(warnings, _WARNING_HOOK_NAME):
                self._replacement = partial(_on_unawaited_coroutine, getattr(warnings, _WARNING_HOOK_NAME))
                setattr(warnings, _WARNING_HOOK_NAME, self._replacement)

    def uninstall_if_last_user(self) -> None:
        with self._lock:
            self._users -= 1
            if self._users == 0 and self._replacement is not None:
                (original,) = self._replacement.args
                if getattr(warnings, _WARNING_HOOK_NAME, None) is self._replacement:
                    # Otherwise the program has installed its own handler.
                    setattr(warnings, _WARNING_HOOK_NAME, original)
                self._replacement = None


_unawaited_coroutine_hook = _UnawaitedCoroutineHook()


@contextmanager
def detect_missing_awaits() -> Iterator[CurrentDbHandleHolder]:
    """Within the ``with`` block, make a benchmark operation fail if it forgets to await a coroutine.

    The calling task must run one operation at a time, or the wrong operation could fail.
    """
    client = CurrentDbHandleHolder()
    token = CURRENT_CLIENT.set(client)
    _unawaited_coroutine_hook.install()
    try:
        yield client
    finally:
        _unawaited_coroutine_hook.uninstall_if_last_user()
        CURRENT_CLIENT.reset(token)


def _on_unawaited_coroutine(warn: Callable[[object], None], coroutine: CoroutineType[Any, Any, object]) -> None:
    client = CURRENT_CLIENT.get()
    # A garbage-collected coroutine may belong to any operation, such as one that a failed call ended early.
    if client is None or client.db is None or gc.is_finalized(coroutine):
        warn(coroutine)
        return
    frame = sys._getframe(1)  # noqa: SLF001  documented
    line = None
    if not str(frame.f_globals.get("__name__")).startswith(("ycsbpy.", "asyncio.")):  # else the function has returned
        line = frame.f_code.co_filename, frame.f_lineno
    forgotten = MissingAwaitError(f"the call of {coroutine.__name__} has no await", line)
    client.db._pending_script_error = client.db._pending_script_error or forgotten  # noqa: SLF001  hidden from users
