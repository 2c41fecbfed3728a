"""Starts and stops child processes, and makes sure that none outlives its owner.

Each child runs in its own session, so Ctrl-C in a terminal reaches only the owner, which then stops the children. A
child also holds the read end of a pipe from its owner. When the owner ends for any reason, the pipe closes and the
child exits. The reaper (``reaper.py``) kills children that do not exit and removes temporary folders, even if the owner
was killed by SIGKILL.

All functions block and need no event loop. In an asyncio program, call them with ``asyncio.to_thread``.
"""

import contextlib
import json
import os
import secrets
import select
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.errors import ClusterError, of_exit_code
from ycsbpy.processes import reaper

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

LOG_TAIL_LINES = 10
PARENT_PIPE_FD_PLACEHOLDER = "{owner_fd}"
READINESS_PIPE_FD_PLACEHOLDER = "{ready_fd}"
DETACH_FROM_PARENT_MESSAGE = b"k"
"""The byte that a parent sends to detach a child process. Without it, the child exits when the pipe from its parent
closes."""


def python_environment() -> dict[str, str]:
    """Return the environment for a Python child process that imports this copy of ycsbpy."""
    environment = dict(os.environ)
    root = str(Path(__file__).resolve().parents[2])
    environment["PYTHONPATH"] = os.pathsep.join(filter(None, [root, environment.get("PYTHONPATH", "")]))
    environment["GRPC_ENABLE_FORK_SUPPORT"] = "0"
    environment["GRPC_VERBOSITY"] = "ERROR"  # its standard error is a log file
    environment.setdefault("MALLOC_ARENA_MAX", "2")
    return environment


def log_tail(path: Path, lines: int = LOG_TAIL_LINES) -> str:
    """Return the last lines of a log file, or an empty string if it cannot be read."""
    try:
        data = path.read_bytes()[-65536:]
    except OSError:
        return ""
    return "\n".join(data.decode(errors="replace").rstrip().splitlines()[-lines:])


class ProcessSupervisor:
    """Owns child processes and temporary folders, and cleans them up when it closes.

    Use it as a context manager. Children can be started at any time, from any thread.

    If this process is killed, a watchdog process (the "reaper") cleans up instead. It gives the children
    ``reaper_grace_s`` seconds to exit, then kills them.
    """

    def __init__(self, *, reaper_grace_s: float = reaper.EXIT_GRACE_PERIOD_S) -> None:
        self._grace_s = reaper_grace_s
        self._marker = secrets.token_hex(16)
        self._closed = False
        self._children: list[Child] = []
        self._folders: dict[str, list[int]] = {}
        self._lock = threading.Lock()
        self._reaper: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exc: object) -> None:
        self.close()

    def create_temp_folder(self, prefix: str = "ycsbpy-") -> Path:
        """Create a temporary folder that is removed on exit. Raises ``ClusterError`` if that fails."""
        try:
            path = Path(tempfile.mkdtemp(prefix=prefix)).resolve()
        except OSError as error:
            raise ClusterError(f"cannot make a temporary folder: {error}") from None
        self.remove_on_exit(path)
        return path

    def remove_on_exit(self, folder: Path) -> None:
        """Remove this existing folder or file on exit."""
        info = folder.lstat()
        identity = self._folders[str(folder)] = [info.st_dev, info.st_ino]
        self._notify_reaper({"folder": str(folder), "id": identity})

    def cancel_temp_file_cleanup(self) -> None:
        """Cancel the removal on exit of all folders and files registered so far."""
        folders, self._folders = self._folders, {}
        for folder in folders:
            self._notify_reaper({"keep": folder})

    def start(
        self,
        name: str,
        command: Sequence[str],
        log: Path,
        *,
        environment: Mapping[str, str] | None = None,
        pass_fds: Sequence[int] = (),
        stop_signal: int = 0,
        group: bool = False,
    ) -> Child:
        """Start a child (see ``Child``) that is stopped on exit. Raises ``ClusterError`` if it cannot start or the
        supervisor is closed."""
        with self._lock:  # another thread may call ``close`` at any moment
            if self._closed:
                raise ClusterError(f"{name} was not started, because everything is being stopped")
            marked = {
                **(environment if environment is not None else python_environment()),
                reaper.SUPERVISOR_ID_ENV_VAR: self._marker,
            }
            # This process may be killed before it can report the child.
            self._notify_reaper_with_lock_held({"starting": True})
            try:
                child = Child(
                    name, command, log, environment=marked, pass_fds=pass_fds, stop_signal=stop_signal, group=group
                )
                self._children.append(child)
                self._notify_reaper_with_lock_held(
                    _reaper_registration_message(child.pid, stop_signal=stop_signal, group=group)
                )
            finally:
                self._notify_reaper_with_lock_held({"starting": False})
        return child

    def watch(self, pid: int, *, session: bool = False) -> None:
        """Register ``pid`` with the reaper, a helper process that kills it if the current process dies.

        Pass ``session=True`` if ``pid`` leads a Unix session. The reaper then kills the whole session, without a grace
        period.
        """
        self._notify_reaper(
            _reaper_registration_message(pid, stop_signal=signal.SIGKILL, group=True)
            if session
            else _reaper_registration_message(pid)
        )

    def untrack(self, child: Child) -> None:
        """Stop tracking a child that has ended."""
        with self._lock:
            if child in self._children:
                self._children.remove(child)
        self._notify_reaper({"gone": child.pid})

    def kill(self) -> None:
        """Kill all children at once. Call ``close`` afterwards."""
        with self._lock:
            self._closed = True
            children = list(self._children)
        for child in children:
            child.stop(0.0)

    def close(self, grace_s: float = 5.0) -> None:
        """Stop all child processes in parallel, delete the temporary folders, and end the watchdog process. Can be
        called more than once."""
        with self._lock:
            self._closed = True
            children, self._children = self._children[::-1], []
        for child in children:
            child.request_stop()
        deadline = time.monotonic() + grace_s
        for child in children:
            child.stop(max(0.0, deadline - time.monotonic()))
        if self._reaper is not None:
            reaper.kill_processes_by_env_marker(self._marker)  # processes that children have left behind
        for path, identity in self._folders.items():
            reaper.remove_if_same_inode(path, identity)
        self._folders.clear()
        self._notify_reaper({"done": True})
        process, self._reaper = self._reaper, None
        if process is not None:
            assert process.stdin is not None
            with contextlib.suppress(OSError):
                process.stdin.close()
            process.wait()

    def _notify_reaper(self, message: dict[str, Any]) -> None:
        with self._lock:
            self._notify_reaper_with_lock_held(message)

    def _notify_reaper_with_lock_held(self, message: dict[str, Any]) -> None:
        """Send a message to the reaper process, starting it if necessary. The caller must hold the lock."""
        if self._reaper is None:
            if "done" in message or self._closed:
                return
            self._reaper = self._start_reaper()
        assert self._reaper.stdin is not None
        with contextlib.suppress(OSError):  # the reaper was killed
            self._reaper.stdin.write(json.dumps(message).encode() + b"\n")
            self._reaper.stdin.flush()

    def _start_reaper(self) -> subprocess.Popen[bytes]:
        owner = os.getpid()
        identity = ["--owner", str(owner), "--owner-start", reaper.start_time(owner), "--grace", str(self._grace_s)]
        identity += ["--mark", self._marker]
        return subprocess.Popen(
            [sys.executable, "-I", "-S", reaper.__file__, *identity],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            cwd="/",
        )


def _reaper_registration_message(pid: int, *, stop_signal: int = 0, group: bool = False) -> dict[str, Any]:
    """Build the message that asks the reaper (the cleanup process) to kill process ``pid`` if the current process
    dies."""
    return {"child": pid, "start": reaper.start_time(pid), "signal": stop_signal, "group": group}


class Child:
    """A supervised child process, whose output goes to the file ``log``.

    By default, the child is controlled through two pipes. Their descriptors replace these placeholders in ``command``:

    - ``{owner_fd}``: the child must exit when this pipe closes.
    - ``{ready_fd}``: the child reports its startup here as JSON lines: any number of ``{"message": "…"}``, then
      ``{"ready": {…}}`` or ``{"error": "…"}``.

    For a program that does not support the pipes, pass the signal that stops it as ``stop_signal``. With
    ``group=True``, ``stop`` signals the whole process group, waits for the child to exit, and kills any processes left
    in its session.
    """

    def __init__(
        self,
        name: str,
        command: Sequence[str],
        log: Path,
        *,
        environment: Mapping[str, str] | None = None,
        pass_fds: Sequence[int] = (),
        stop_signal: int = 0,
        group: bool = False,
    ) -> None:
        self.name = name
        self.log = log
        self.startup_error = ""
        """The error message that the child sent instead of ``ready``. ``wait_ready`` sets it."""
        self._lock = threading.Lock()
        self._received = b""
        self._stop_signal = stop_signal
        self._group = group
        self._stop_sent = False
        self._owner_fd = self._ready_fd = -1
        pipes: list[int] = []
        if not stop_signal:
            owner_read, self._owner_fd = os.pipe()
            self._ready_fd, ready_write = os.pipe()
            pipes = [owner_read, ready_write]
            numbers = {PARENT_PIPE_FD_PLACEHOLDER: str(owner_read), READINESS_PIPE_FD_PLACEHOLDER: str(ready_write)}
            command = [numbers.get(arg, arg) for arg in command]
        try:
            with log.open("ab") as output:
                self._process = subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    env=dict(environment) if environment is not None else python_environment(),
                    pass_fds=(*pipes, *pass_fds),
                    start_new_session=True,
                )
        except OSError as error:
            for fd in filter(lambda fd: fd >= 0, (self._owner_fd, self._ready_fd)):
                os.close(fd)
            raise ClusterError(f"{name} could not be started: {error}") from None
        finally:
            for fd in pipes:
                os.close(fd)

    @property
    def pid(self) -> int:
        return self._process.pid

    @property
    def returncode(self) -> int | None:
        """The exit status, negative for a signal; ``None`` while it runs."""
        with self._lock:
            return self._process.poll()

    def wait_ready(self, timeout_s: float, on_message: Callable[[str], None] | None = None) -> dict[str, Any]:
        """Wait for the child's ``ready`` message and return its payload. Progress messages go to ``on_message``.

        If the child fails, exits or times out, raises an error with the child's message or the end of its log.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            while b"\n" in self._received:
                text, _, self._received = self._received.partition(b"\n")
                line = json.loads(text)
                if "error" in line:
                    self.startup_error = line["error"]
                    raise of_exit_code(line.get("exit_code"), f"{self.name}: {self.startup_error}")
                if "ready" in line:
                    ready: dict[str, Any] = line["ready"]
                    self._received = text + b"\n"  # a later call returns the same data
                    return ready
                if on_message is not None:
                    on_message(line["message"])
            left = deadline - time.monotonic()
            if self._ready_fd < 0 or not select.select([self._ready_fd], [], [], max(0.0, left))[0]:
                raise ClusterError(f"{self.name} was not ready within {timeout_s:g} s{self._format_log_tail()}")
            data = os.read(self._ready_fd, 65536)
            if not data:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    self._process.wait(1.0)
                raise ClusterError(
                    f"{self.name} ended before it was ready{self._format_exit_status()}{self._format_log_tail()}"
                )
            self._received += data

    def request_stop(self) -> None:
        """Ask the child process to exit, without waiting. Sends its stop signal, or closes the pipe that the child
        watches."""
        with self._lock:
            if self._owner_fd >= 0:
                os.close(self._owner_fd)
                self._owner_fd = -1
            if self._stop_signal and not self._stop_sent and self._process.poll() is None:
                self._stop_sent = True
                self._send_signal(self._stop_signal)

    def detach(self) -> None:
        """Let the child keep running after this process has ended."""
        with self._lock:
            if self._owner_fd >= 0:
                with contextlib.suppress(OSError):
                    os.write(self._owner_fd, DETACH_FROM_PARENT_MESSAGE)
                os.close(self._owner_fd)
                self._owner_fd = -1
            # Otherwise Popen warns that the child is still running.
            self._process.returncode = self._process.poll() or 0
        self._close_ready_pipe()

    def stop(self, grace_s: float = 5.0) -> int:
        """Stop the child and return its exit status. It is killed if it has not ended after ``grace_s``."""
        others = reaper.session_processes(self.pid) if self._group and self.returncode is None else []
        self.request_stop()
        try:
            status = self._process.wait(grace_s)
        except subprocess.TimeoutExpired:
            status = self.kill()
        for pid, start in others:
            reaper.signal_process(pid, start)
        self._close_ready_pipe()
        return status

    def kill(self, signum: int = signal.SIGKILL) -> int:
        """Send a signal (SIGKILL by default), wait for the end of the child and return its exit status."""
        with self._lock:
            if self._process.poll() is None:
                self._process.send_signal(signum)
        status = self._process.wait()
        self.request_stop()
        self._close_ready_pipe()
        return status

    def _send_signal(self, signum: int) -> None:
        with contextlib.suppress(OSError):  # the child may have ended
            if self._group:
                os.killpg(self._process.pid, signum)
            else:
                self._process.send_signal(signum)

    def _close_ready_pipe(self) -> None:
        with self._lock:
            if self._ready_fd >= 0:
                os.close(self._ready_fd)
                self._ready_fd = -1

    def _format_exit_status(self) -> str:
        status = self._process.returncode
        if status is None:
            return ""
        return f" (signal {-status})" if status < 0 else f" (exit status {status})"

    def _format_log_tail(self) -> str:
        tail = log_tail(self.log)
        return f"; its log ends: {' | '.join(tail.splitlines())}" if tail else ""
