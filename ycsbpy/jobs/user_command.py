"""Runs a command or function of ``--during``. It is never killed, as that could leave a cluster half scaled."""

from __future__ import annotations

import asyncio
import subprocess
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import mask_secrets, mask_shell_command, sanitize_for_output
from ycsbpy.config.user_folders import state_folder
from ycsbpy.config.values import printable
from ycsbpy.processes.child import log_tail

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.jobs.during_plan import Action

__all__ = ["UserCommand", "describe_action"]

_MAX_MASKED_LOG_BYTES = 4 << 20


def describe_action(action: Action) -> str:
    """Return a command without its secrets, or the name of a function."""
    if isinstance(action, str):
        return " ".join(mask_shell_command(action).split())
    return f"{getattr(getattr(action, 'func', action), '__name__', type(action).__name__)}()"


class UserCommand:
    """A command that starts when this object is created. Times are seconds since 1970.

    ``returned_s`` is ``None`` while it runs. After that, ``failure`` says how it failed, or is empty.
    """

    def __init__(self, action: Action) -> None:
        self.title, self.log, self.failure = describe_action(action), "", ""
        self.whereabouts = "on a thread of this process"
        self.started_s = time.time()
        self.returned_s: float | None = None
        if not isinstance(action, str):  # no daemon, so that Python waits for the function before it exits
            threading.Thread(target=self._call, args=(action,), name="during", daemon=False).start()
            return
        try:
            process = self._start_process(action)
        except (OSError, ValueError) as error:
            self.failure, self.returned_s = f"could not be started: {error}", self.started_s
        else:
            self.whereabouts = f"process {process.pid}, log {self.log}"
            threading.Thread(target=self._wait, args=(process,), name="during", daemon=True).start()

    def _start_process(self, line: str) -> subprocess.Popen[bytes]:
        """Start a shell that outlives this process: it has a session of its own, and writes to a file, not a pipe."""
        folder = None
        with suppress(OSError):  # without a writable home, the log is a temporary file
            state_folder().mkdir(parents=True, exist_ok=True)
            folder = state_folder()
        with tempfile.NamedTemporaryFile("ab", prefix="during-", suffix=".log", dir=folder, delete=False) as log:
            self.log = log.name
        with Path(self.log).open("ab") as output:
            return subprocess.Popen(
                ["/bin/sh", "-c", line], stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
            )

    def _wait(self, process: subprocess.Popen[bytes]) -> None:
        if code := process.wait():
            last = printable(sanitize_for_output(log_tail(Path(self.log), 1).strip()), 200)
            how = f"exit code {code}" if code > 0 else f"signal {-code}"
            self.failure = f"ended with {how}{f' ({last})' if last else ''}; its log is {self.log}"
        self.returned_s = time.time()

    def _call(self, function: Callable[[], object]) -> None:
        try:
            if asyncio.iscoroutine(result := function()):
                asyncio.run(result)
        except BaseException as error:  # noqa: BLE001  also sys.exit; the run reports it
            self.failure = f"raised {type(error).__name__}: {error}"
        self.returned_s = time.time()

    def mask_log(self) -> None:
        """Mask the secrets in the log of a command that has returned."""
        with suppress(OSError):
            if self.log and self.returned_s and (path := Path(self.log)).stat().st_size <= _MAX_MASKED_LOG_BYTES:
                text = path.read_text(errors="surrogateescape")
                if (masked := mask_secrets(text)) != text:
                    path.write_text(masked, errors="surrogateescape")
