"""Reads key presses while a command shows a live view."""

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

_QUIT_KEYS = b"qQ"


@contextmanager
def listen_for_quit_key() -> Iterator[Callable[[float], bool]]:
    """Yield a function that waits up to the given seconds for the ``q`` key, and returns whether it was pressed.

    Inside the block, the terminal does not echo keys. If standard input is not a terminal, the function only sleeps.
    """
    if not sys.stdin.isatty():
        yield _sleep_ignoring_keyboard
        return
    terminal_fd = sys.stdin.fileno()
    before = termios.tcgetattr(terminal_fd)
    tty.setcbreak(terminal_fd)
    try:
        yield lambda seconds: _wait_for_quit_key(terminal_fd, seconds)
    finally:
        termios.tcsetattr(terminal_fd, termios.TCSADRAIN, before)


def _sleep_ignoring_keyboard(seconds: float) -> bool:
    time.sleep(seconds)
    return False


def _wait_for_quit_key(terminal_fd: int, seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while select.select([terminal_fd], [], [], max(0.0, deadline - time.monotonic()))[0]:
        typed = os.read(terminal_fd, 64)
        if not typed or any(key in _QUIT_KEYS for key in typed):  # no data: the terminal was closed
            return True
    return False
