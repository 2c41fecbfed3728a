"""Reads key presses while a command shows a live view."""

from __future__ import annotations

import os
import select
import sys
import termios
import time
import tty
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

__all__ = ["quit_pressed"]

_QUIT = b"qQ"


@contextmanager
def quit_pressed() -> Iterator[Callable[[float], bool]]:
    """Yield a function that waits up to the given seconds for the ``q`` key, and returns whether it was pressed.

    Inside the block, the terminal does not echo keys. If standard input is not a terminal, the function only sleeps.
    """
    if not sys.stdin.isatty():
        yield _only_wait
        return
    terminal = sys.stdin.fileno()
    before = termios.tcgetattr(terminal)
    tty.setcbreak(terminal)
    try:
        yield lambda seconds: _wait(terminal, seconds)
    finally:
        termios.tcsetattr(terminal, termios.TCSADRAIN, before)


def _only_wait(seconds: float) -> bool:
    time.sleep(seconds)
    return False


def _wait(terminal: int, seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while select.select([terminal], [], [], max(0.0, deadline - time.monotonic()))[0]:
        typed = os.read(terminal, 64)
        if not typed or any(key in _QUIT for key in typed):  # no data: the terminal was closed
            return True
    return False
