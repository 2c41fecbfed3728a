"""Runs a program on a pseudo-terminal, to test what users see and type."""

from __future__ import annotations

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import sys
import termios
import time
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["CTRL_C", "CTRL_D", "UP", "Terminal"]

CTRL_C, CTRL_D, UP = "\x03", "\x04", "\x1b[A"

_ON_TERMINAL = """
import fcntl, os, sys, termios
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
os.execvp(sys.argv[1], sys.argv[1:])
"""
"""Makes the terminal the controlling terminal of the program, so that Ctrl-C reaches it. Only a process of the new
session can do this."""

_CONTROL = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\x1b[=>]|\r|\x07")


class Terminal:
    """A program with its own terminal. At the end of the context, the program is killed if it still runs."""

    def __init__(
        self, command: Sequence[str], environment: Mapping[str, str], *, width: int = 100, cwd: str | None = None
    ) -> None:
        self._screen, inside = pty.openpty()
        fcntl.ioctl(inside, termios.TIOCSWINSZ, struct.pack("HHHH", 40, width, 0, 0))
        self.process = subprocess.Popen(
            [sys.executable, "-c", _ON_TERMINAL, *command],
            stdin=inside,
            stdout=inside,
            stderr=inside,
            env={**environment, "TERM": "xterm"},
            cwd=cwd,
            start_new_session=True,
        )
        os.close(inside)
        self.seen = ""
        """The complete output without control sequences."""
        self._looked = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exc: object) -> None:
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.close()

    def close(self) -> None:
        if self._screen >= 0:
            os.close(self._screen)
            self._screen = -1

    def type(self, text: str) -> None:
        os.write(self._screen, text.encode())

    def wait_for(self, pattern: str, within_s: float = 60.0) -> str:
        """Wait until the output contains ``pattern`` after the previous match. Return the output from there to the end
        of the match."""
        deadline = time.monotonic() + within_s
        while (match := re.compile(pattern).search(self.seen, self._looked)) is None:
            assert self._read(deadline), f"no {pattern!r} in {self.seen[self._looked :]!r} (before: {self.seen!r})"
        text = self.seen[self._looked : match.end()]
        self._looked = match.end()
        return text

    def interrupt(self, pattern: str) -> None:
        """Press Ctrl-C until the output contains ``pattern``. CPython may ignore a Ctrl-C while readline handles a key,
        because it checks for signals only while it waits for the next key."""
        for _ in range(30):
            self.type(CTRL_C)
            deadline = time.monotonic() + 2.0
            while re.compile(pattern).search(self.seen, self._looked) is None and self._read(deadline):
                pass
            if re.compile(pattern).search(self.seen, self._looked) is not None:
                break
        self.wait_for(pattern)

    def end(self, within_s: float = 60.0) -> int:
        """Wait for the program to end, and return its exit status."""
        deadline = time.monotonic() + within_s
        while self._read(deadline):
            pass
        return self.process.wait(max(1.0, deadline - time.monotonic()))

    def _read(self, deadline: float) -> bool:
        """Read the available output. Return False if the program has ended or the deadline has passed."""
        ready, _, _ = select.select([self._screen], [], [], max(0.0, deadline - time.monotonic()))
        if not ready:
            return False
        try:
            data = os.read(self._screen, 65536)
        except OSError:  # no process has the terminal open any more
            return False
        self.seen += _CONTROL.sub("", data.decode(errors="replace"))
        return bool(data)
