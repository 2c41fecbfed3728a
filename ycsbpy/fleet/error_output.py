"""Watches the standard error of a worker whose binding of go-ycsb may print secrets, or end the process."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
from contextlib import suppress

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.values import printable

_MAX_LINE_BYTES = 1 << 16
_MAX_CAUSE_CHARS = 300
_LAST_OUTPUT_TIMEOUT_S = 1.0
_CRASH_HEADINGS = ("panic: ", "fatal error: ", "SIGSEGV: ", "SIGBUS: ", "SIGABRT: ")
"""How Go begins the line that names the cause of a crash. The stacks follow it."""


class ErrorOutput:
    """Copies a worker's standard error with secrets masked, and keeps the line that may explain its end."""

    def __init__(self) -> None:
        reading, writing = os.pipe()
        self.pipe = os.fdopen(writing, "wb")
        """The worker's end, which the caller closes once the worker has it."""
        self._last_line = self._crash = ""
        self._thread = threading.Thread(target=self._copy, args=(reading,), name="worker's output", daemon=True)
        self._thread.start()

    def _copy(self, fd: int) -> None:
        with os.fdopen(fd, "rb") as pipe:
            while data := pipe.readline(_MAX_LINE_BYTES):
                line = sanitize_for_output(data.decode(errors="replace").rstrip("\r\n"))
                self._last_line = line.strip() or self._last_line
                if line.startswith(_CRASH_HEADINGS):
                    self._crash = line
                with suppress(OSError, ValueError, AttributeError):  # our standard error is closed
                    sys.stderr.write(f"{line}\n")

    def describe_end(self, process: subprocess.Popen[bytes]) -> str:
        """Wait for the last output of a worker that has ended, and say why it has."""
        self._thread.join(_LAST_OUTPUT_TIMEOUT_S)
        how = "its process has ended"
        with suppress(subprocess.TimeoutExpired):
            exit_code = process.wait(_LAST_OUTPUT_TIMEOUT_S)
            how += f" with exit code {exit_code}" if exit_code >= 0 else f" ({signal.strsignal(-exit_code)})"
        if self._crash:
            return f"{how}: {printable(self._crash, _MAX_CAUSE_CHARS)}"
        return f"{how}; its last output: {printable(self._last_line, _MAX_CAUSE_CHARS)}" if self._last_line else how
