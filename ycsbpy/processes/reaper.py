"""A helper process that cleans up after its *owner*, the ycsbpy process that started it, if the owner is killed.

    python -I -S reaper.py --owner PID --owner-start TIME --mark TEXT

The reaper runs in its own session and uses only the standard library. The owner sends it JSON lines on standard input::

    {"starting": true}                        a child is being started; false when that is done
    {"child": pid, "start": "…"}              kill this process if the owner dies. Optional keys:
        "signal": n                           first ask the child to stop with this signal
        "group": true                         signal its process group, and kill the rest of its session
    {"gone": pid}                             this process has ended
    {"folder": path, "id": [device, inode]}   remove this folder or file if the owner dies
    {"keep": path}                            do not remove this folder after all
    {"done": true}                            the owner has cleaned up; exit

Cleanup begins when the pipe closes without "done", or when the owner's process is gone. The children get a moment to
exit, and are then killed. Finally the folders are removed. Pids and paths can be reused, so the reaper first checks
each process's start time, and each folder's device and inode.

Some processes are never registered: grandchildren, and a child that was just starting when the owner died. They inherit
a random marker in the environment variable ``SUPERVISOR_ID_ENV_VAR``. Where the system exposes environments, the reaper
kills all processes with this marker too.
"""

import argparse
import contextlib
import json
import os
import select
import shutil
import signal
import stat
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

SUPERVISOR_ID_ENV_VAR = "YCSBPY_SUPERVISOR"
PROC = Path("/proc")
_OWNER_POLL_S = 2.0
EXIT_GRACE_PERIOD_S = 3.0
POLL_INTERVAL_S = 0.02


def start_time(pid: int) -> str:
    """Return a process's start time in the system's format; empty if the process does not exist or is a zombie."""
    try:
        fields = (PROC / str(pid) / "stat").read_bytes().rpartition(b")")[2].split()
    except FileNotFoundError:
        if (PROC / "self").is_dir():
            return ""
        state, _, start = _run_ps("-o", "state=,lstart=", "-p", str(pid)).partition(" ")
        return "" if state.startswith("Z") else start.strip()
    except OSError:
        return ""
    return "" if fields[0] in (b"Z", b"X") else fields[19].decode()


def _run_ps(*arguments: str) -> str:
    """Run ps(1) and return its output. Used on systems without ``/proc``."""
    return subprocess.run(["ps", *arguments], capture_output=True, text=True, check=False).stdout.strip()


def session_processes(leader: int) -> list[tuple[int, str]]:
    """Return the pid and start time of each process in a session.

    Call this only while a process of the session is alive. After that, the id may belong to another session.
    """
    members = []
    if not (PROC / "self").is_dir():
        for pid in map(int, _run_ps("-axo", "pid=").split()):
            with contextlib.suppress(OSError):
                if os.getsid(pid) == leader and (start := start_time(pid)):
                    members.append((pid, start))
    for entry in PROC.glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = entry.read_bytes().rpartition(b")")[2].split()
            if int(fields[3]) == leader and fields[0] not in (b"Z", b"X"):
                members.append((int(entry.parent.name), fields[19].decode()))
    return members


def find_processes_by_env_marker(marker: str) -> list[tuple[int, str]]:
    """Return the pid and start time of each process whose environment sets ``YCSBPY_SUPERVISOR`` to ``marker``; empty
    without ``/proc``."""
    processes = []
    wanted = f"{SUPERVISOR_ID_ENV_VAR}={marker}".encode()
    for entry in PROC.glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if wanted in entry.read_bytes().split(b"\0"):
                pid = int(entry.parent.name)
                start = start_time(pid)
                if start and pid != os.getpid():
                    processes.append((pid, start))
    return processes


def signal_process(pid: int, expected_start_time: str, signum: int = signal.SIGKILL, *, group: bool = False) -> None:
    """Send a signal to the process with this pid and start time, or to its group. Does nothing if it has ended."""
    handle = None
    if hasattr(os, "pidfd_open"):
        try:
            handle = os.pidfd_open(pid)
        except ProcessLookupError:
            return
        except OSError:  # an old kernel, or a container that forbids it
            pass
    try:
        if start_time(pid) != expected_start_time:
            return
        if group:
            os.killpg(pid, signum)
        elif handle is not None:
            signal.pidfd_send_signal(handle, signum)
        else:
            os.kill(pid, signum)
    except OSError:
        pass
    finally:
        if handle is not None:
            os.close(handle)


def kill_processes_by_env_marker(
    marker: str, wait_s: float = EXIT_GRACE_PERIOD_S, *, wait_for_first: bool = False
) -> None:
    """Kill all processes that have ``marker`` in the environment variable ``YCSBPY_SUPERVISOR``.

    The search repeats for up to ``wait_s`` seconds until none is left, because they may start new processes.

    Pass ``wait_for_first`` if a child may still be starting, so that its marker is not visible yet. The search then
    continues until at least one process has been found.
    """
    deadline = time.monotonic() + wait_s
    while (found := find_processes_by_env_marker(marker)) or wait_for_first:
        for pid, start in found:
            signal_process(pid, start)
        wait_for_first = wait_for_first and not found
        if time.monotonic() > deadline:
            return
        time.sleep(POLL_INTERVAL_S)


def remove_if_same_inode(path: str, identity: list[int]) -> None:
    """Remove a folder or file if it still has this device and inode."""
    try:
        info = os.lstat(path)
        if [info.st_dev, info.st_ino] != identity:
            return
        if stat.S_ISDIR(info.st_mode):
            shutil.rmtree(path, ignore_errors=True)
        else:
            Path(path).unlink()
    except OSError:
        pass


class OrphanProcessReaper:
    """Tracks the processes to kill and the folders to remove when their owner dies."""

    def __init__(self, marker: str = "") -> None:
        self.marker = marker
        self.children: dict[int, str] = {}
        self.stop_signals: dict[int, tuple[int, bool]] = {}
        self.folders: dict[str, list[int]] = {}
        self.is_child_starting = False
        self.is_owner_done = False

    def handle_message(self, line: bytes) -> None:
        """Update the lists of processes and folders to clean up, from one JSON line that the monitored process has
        sent. Invalid lines are ignored."""
        try:
            message: Any = json.loads(line)
        except ValueError:
            return
        if "starting" in message:
            self.is_child_starting = bool(message["starting"])
        elif "child" in message and message["start"]:  # else it has ended already
            self.children[message["child"]] = message["start"]
            if message.get("signal"):
                self.stop_signals[message["child"]] = (message["signal"], bool(message.get("group")))
        elif "gone" in message:
            self.children.pop(message["gone"], None)
        elif "folder" in message:
            self.folders[message["folder"]] = message["id"]
        elif "keep" in message:
            self.folders.pop(message["keep"], None)
        elif "done" in message:
            self.is_owner_done = True

    def clean_up(self, grace_s: float = EXIT_GRACE_PERIOD_S) -> None:
        """Kill the child processes and delete the temporary folders that a dead ycsbpy process has left behind."""
        self._send_stop_signals()
        deadline = time.monotonic() + grace_s
        while self._live_children() and time.monotonic() < deadline:
            time.sleep(POLL_INTERVAL_S)
        for pid, start in self._live_children():
            signal_process(pid, start)
        if self.marker:
            kill_processes_by_env_marker(self.marker, grace_s, wait_for_first=self.is_child_starting)
        deadline = time.monotonic() + grace_s
        while self._live_children() and time.monotonic() < deadline:
            time.sleep(POLL_INTERVAL_S)
        for path, identity in self.folders.items():
            remove_if_same_inode(path, identity)

    def _send_stop_signals(self) -> None:
        """Continue each child process, and ask it to exit with the signal that was registered for it.

        If a child leads a Unix session, first record the session's processes, so that they can be killed later. Looking
        them up later would be unsafe, because the OS may by then have reused the session id.
        """
        for pid, start in self._live_children():
            signal_process(pid, start, signal.SIGCONT)
        for pid, start in self._live_children():
            signum, group = self.stop_signals.get(pid, (0, False))
            if group:
                self.children |= dict(session_processes(pid))
            if signum:
                signal_process(pid, start, signum, group=group)

    def _live_children(self) -> list[tuple[int, str]]:
        return [(pid, start) for pid, start in self.children.items() if start_time(pid) == start]


def wait_for_owner_process_to_finish(reaper: OrphanProcessReaper, owner: int, owner_start: str) -> None:
    """Handle messages from the monitored process, whose pid is ``owner``, until it sends "done" or exits.

    Messages that are still in the pipe when it exits are handled too.
    """
    pipe = sys.stdin.fileno()
    rest = b""
    while not reaper.is_owner_done:
        # If the owner has forked, the pipe stays open after its end.
        is_gone = os.getppid() != owner and start_time(owner) != owner_start
        ready, _, _ = select.select([pipe], [], [], 0.0 if is_gone else _OWNER_POLL_S)
        if not ready:
            if is_gone:
                return
            continue
        data = os.read(pipe, 65536)
        if not data:
            return
        *lines, rest = (rest + data).split(b"\n")
        for line in lines:
            reaper.handle_message(line)


def main() -> int:
    """Wait until the process given by ``--owner`` exits, then remove any child processes and temporary folders that it
    left behind."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--owner", type=int, required=True)
    parser.add_argument("--owner-start", required=True)
    parser.add_argument("--grace", type=float, default=EXIT_GRACE_PERIOD_S)
    parser.add_argument("--mark", default="")
    arguments = parser.parse_args()
    for signum in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(signum, signal.SIG_IGN)  # such signals are meant for the owner
    reaper = OrphanProcessReaper(arguments.mark)
    wait_for_owner_process_to_finish(reaper, arguments.owner, arguments.owner_start)
    if not reaper.is_owner_done:
        reaper.clean_up(arguments.grace)
    return 0


if __name__ == "__main__":
    sys.exit(main())
