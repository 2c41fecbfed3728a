"""Runs a command or function of ``--during``. It is never killed, as that could leave a cluster half scaled."""

import asyncio
import subprocess
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.shell_commands import describe_function_error, program_of
from ycsbpy.config.user_folders import new_private_log

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.jobs.during_plan import Action


def describe_action(action: Action) -> str:
    """Return a command's program, or the name of a function."""
    if isinstance(action, str):
        return sanitize_for_output(program_of(action))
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
        self.log = str(new_private_log("during"))
        with Path(self.log).open("ab") as output:
            return subprocess.Popen(
                ["/bin/sh", "-c", line], stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
            )

    def _wait(self, process: subprocess.Popen[bytes]) -> None:
        if code := process.wait():
            how = f"exit code {code}" if code > 0 else f"signal {-code}"
            self.failure = f"ended with {how}; its log is {self.log}"  # which may repeat its arguments
        self.returned_s = time.time()

    def _call(self, function: Callable[[], object]) -> None:
        try:
            if asyncio.iscoroutine(result := function()):
                asyncio.run(result)
        except BaseException as error:  # noqa: BLE001  also sys.exit; the run reports it
            self.failure = f"raised {describe_function_error(error)}"
        self.returned_s = time.time()
