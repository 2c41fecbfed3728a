"""Suspends, measures and ends a process together with all that it has started, and finds the files that they execute.

It needs Linux's ``/proc``.
"""

import os
import signal
import struct
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.processes import reaper
from ycsbpy.processes.reaper import PROC

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.processes.child import ProcessSupervisor

# Positions in /proc/PID/stat, counted from the field after the name.
_PARENT, _SESSION, _START_TIME = 1, 3, 19
_OWN_TICKS, _REAPED_CHILDREN_TICKS = slice(11, 13), slice(13, 15)
_OWN_USER_TICKS, _REAPED_CHILDREN_USER_TICKS = slice(11, 12), slice(13, 14)
# The CPU clocks that Linux has for each process. clock_getcpuclockid(3) returns only the last.
_TICKS_CLOCK, _USER_TICKS_CLOCK, _EXACT_CLOCK = range(3)

_AT_EXECFN = 31
"""The entry of a process's auxiliary vector that points to the path with which its program was executed."""
_PATH_MAX = 4096
_SCRIPT_SUFFIXES = (".py", ".sh", ".js", ".mjs", ".jar", ".rb", ".pl", ".lua")


class ResourceUsage(NamedTuple):
    """What the kernel has counted for some processes. ``written_bytes`` are bound for a disk, and not for a socket."""

    cpu_ns: int
    written_bytes: int
    ticks_ns: int = 0
    """The CPU time as the kernel's ticks have sampled it. Only they tell user space from the kernel."""
    user_ticks_ns: int = 0

    @property
    def user_ns(self) -> int:
        """The part of ``cpu_ns`` in user space."""
        return round(self.cpu_ns * self.user_ticks_ns / self.ticks_ns) if self.ticks_ns else 0

    def since(self, earlier: ResourceUsage) -> ResourceUsage:
        return ResourceUsage(*(max(0, now - before) for now, before in zip(self, earlier, strict=True)))


class ProcessTree:
    """A child of this process, and its descendants. Each is registered with the reaper before it gets a signal.

    A process group would not do, because PostgreSQL's backends each start a session of their own.
    """

    def __init__(self, root: int, supervisor: ProcessSupervisor) -> None:
        self._root, self._supervisor = root, supervisor
        self._members = {root: reaper.start_time(root)}
        """The start time of each process by its id. Parents come before their children."""
        self._strangers: set[int] = set()
        supervisor.watch(root)

    def find_new_members(self) -> list[int]:
        """Update the list of processes, and return the new ones. Only unknown processes are read, so this is cheap."""
        existing = {int(name) for name in os.listdir(reaper.PROC) if name.isdecimal()}  # noqa: PTH208  it is faster
        self._strangers &= existing
        self._members = {pid: start for pid, start in self._members.items() if pid in existing}
        unknown = {pid: fields for pid in existing - self._strangers - self._members.keys() if (fields := _stat(pid))}
        found: list[int] = []
        while children := [pid for pid, fields in unknown.items() if self._is_descendant(fields)]:
            for pid in children:
                self._members[pid] = unknown.pop(pid)[_START_TIME].decode()
                self._supervisor.watch(pid)
            found += children
        self._strangers |= unknown.keys()
        return found

    def _is_descendant(self, fields: list[bytes]) -> bool:
        is_in_session = int(fields[_SESSION]) == self._root and self._root in self._members
        return is_in_session or int(fields[_PARENT]) in self._members

    def suspend(self) -> None:
        """Stop all processes. Parents stop first, because one like ``su`` would react to the stop of its child."""
        pids = list(self._members)
        while pids:
            self._signal(pids, signal.SIGSTOP)
            pids = self.find_new_members()

    def resume(self) -> None:
        self._signal(list(reversed(self._members)), signal.SIGCONT)

    def end(self, grace_s: float) -> None:
        """Continue all processes, ask them to end, and kill those that are left after ``grace_s``."""
        self.find_new_members()
        self.resume()
        self._signal(list(self._members), signal.SIGTERM)
        deadline = time.monotonic() + grace_s
        while time.monotonic() < deadline and any(map(reaper.start_time, self._members)):
            time.sleep(reaper.POLL_INTERVAL_S)
            self.find_new_members()
        self._signal(list(self._members), signal.SIGKILL)

    def _signal(self, pids: list[int], number: int) -> None:
        for pid in pids:
            if start := self._members[pid]:  # a zombie has none
                reaper.signal_process(pid, start, number)

    def usage(self) -> ResourceUsage:
        """Return the sums for all processes, also the ended ones that their parents have waited for."""
        each = [ResourceUsage(0, 0), *map(_usage, self._members)]
        return ResourceUsage(*map(sum, zip(*each, strict=True)))

    def running_descendants(self) -> list[int]:
        """Return the ids of the processes below the root, without zombies."""
        return [pid for pid in self._members if pid != self._root and reaper.start_time(pid)]

    def executed_files(self) -> set[Path]:
        """Return the files whose code the root's descendants execute."""
        return {file for pid in self._members if pid != self._root for file in _find_executed_files(pid)}

    def socket_inodes(self) -> set[int]:
        """Return the numbers of the sockets that the processes have open, except the privileged ones."""
        return {inode for pid in self._members for inode in _socket_inodes(pid) or ()}

    def privileged_programs(self) -> list[str]:
        """Return the names of the processes whose open files the kernel hides from us, as after ``setcap``."""
        names = []
        for pid in self._members:
            if _socket_inodes(pid) is None and reaper.start_time(pid):  # those of a zombie are hidden too
                with suppress(OSError):
                    names.append((reaper.PROC / str(pid) / "comm").read_text(errors="replace").strip())
        return names


def _socket_inodes(pid: int) -> set[int] | None:
    """Return the numbers of a process's sockets, or ``None`` if we may not see them."""
    inodes = set()
    try:
        for descriptor in (reaper.PROC / str(pid) / "fd").iterdir():
            with suppress(FileNotFoundError):
                if (target := str(descriptor.readlink())).startswith("socket:["):
                    inodes.add(int(target.removeprefix("socket:[").removesuffix("]")))
    except OSError as error:
        return None if isinstance(error, PermissionError) else inodes
    return inodes


def _stat(pid: int) -> list[bytes]:
    try:
        return (reaper.PROC / str(pid) / "stat").read_bytes().rpartition(b")")[2].split()
    except OSError:
        return []


def _usage(pid: int) -> ResourceUsage:
    """Read a process's clocks, because ``/proc`` cuts its times to 10 ms, which adds up over many processes."""
    fields = _stat(pid)
    tick_ns = NS_PER_SECOND // os.sysconf("SC_CLK_TCK")

    def time_ns(clock: int, own: slice, of_children: slice) -> int:
        try:
            own_ns = time.clock_gettime_ns(~pid << 3 | clock)
        except OSError:
            own_ns = tick_ns * sum(map(int, fields[own]))
        return own_ns + tick_ns * sum(map(int, fields[of_children]))

    return ResourceUsage(
        cpu_ns=time_ns(_EXACT_CLOCK, _OWN_TICKS, _REAPED_CHILDREN_TICKS),
        written_bytes=_written_bytes(pid),
        ticks_ns=time_ns(_TICKS_CLOCK, _OWN_TICKS, _REAPED_CHILDREN_TICKS),
        user_ticks_ns=time_ns(_USER_TICKS_CLOCK, _OWN_USER_TICKS, _REAPED_CHILDREN_USER_TICKS),
    )


def _written_bytes(pid: int) -> int:
    try:
        words = (reaper.PROC / str(pid) / "io").read_text().split()
    except OSError:
        return 0
    return int(words[words.index("write_bytes:") + 1])


def _find_executed_files(pid: int) -> set[Path]:
    """Return the files of a process, without deleted ones. Empty if it has ended, or has more privileges than we.

    The program has the path by which it was executed, so that path also shows if a symbolic link gets another target.
    """
    process, files = PROC / str(pid), set[Path]()
    with suppress(OSError):
        files.update(_executable_mappings(process))
    with suppress(OSError):
        program = (process / "exe").readlink()
        if written := [path for path in _candidates(process, _executed_path(process)) if path.samefile(program)]:
            files = files - {program} | {written[0]}
    with suppress(OSError):
        files.update(_script(process))
    return files


def _executable_mappings(process: Path) -> Iterator[Path]:
    for line in os.fsdecode((process / "maps").read_bytes()).splitlines():
        _, permissions, *_, path = line.split(maxsplit=5)
        if "x" in permissions and path.startswith("/") and not path.endswith(" (deleted)"):
            yield Path(path)


def _executed_path(process: Path) -> str:
    entries = (process / "auxv").read_bytes()
    whole = len(entries) - len(entries) % struct.calcsize("LL")  # a 32-bit program has smaller entries
    if (address := dict(struct.iter_unpack("LL", entries[:whole])).get(_AT_EXECFN)) is None:
        return ""
    with (process / "mem").open("rb", buffering=0) as memory:
        memory.seek(address)
        return os.fsdecode(memory.read(_PATH_MAX).partition(b"\0")[0])


def _script(process: Path) -> Iterator[Path]:
    """Yield the script that an interpreter runs, which is its first argument that is no option."""
    arguments = os.fsdecode((process / "cmdline").read_bytes()).split("\0")[1:]
    first = next((argument for argument in arguments if not argument.startswith("-")), "")
    for path in _candidates(process, first)[:1]:
        with path.open("rb") as file:
            if path.suffix in _SCRIPT_SUFFIXES or file.read(2) == b"#!":
                yield path


def _candidates(process: Path, text: str) -> list[Path]:
    """Return the files that a process may have meant by a path, before or after it has left our folder."""
    folder = (process / "cwd").readlink()
    paths = [Path(text)] if folder == Path.cwd() else [folder / text, Path(text)]
    return [path for path in paths if path.is_file()]
