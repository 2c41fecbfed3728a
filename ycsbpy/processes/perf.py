"""Samples where other processes spend their CPU time, with Linux's ``perf``. All functions block."""

import os
import re
import select
import shutil
import signal
import subprocess
import textwrap
from collections import Counter
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.errors import RunError, UsageError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import ProcessSupervisor, log_tail

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

_EVENT = "cpu-clock"
"""A timer, because virtual machines often lack hardware counters."""
_RECORD_OPTIONS = (
    "--freq=1999",
    "--mmap-pages=32",  # so that two recordings fit into the locked memory of an ordinary user
    "--no-buildid",
    "--no-buildid-cache",
    "--no-bpf-event",
    "--delay=-1",  # until the command "enable"
)
_SETTINGS = {"PERF_CONFIG": os.devnull, "DEBUGINFOD_URLS": "", "LC_ALL": "C"}
"""The user's own settings could turn on call graphs or downloads."""
_DEMANGLER = "c++filt"
"""It is preferred, because some builds of ``perf`` do not know Rust's v0 mangling, and keep the parameters of C++."""
_ATTACH_ATTEMPTS = 3
_TIMEOUT_S = 60.0
_BUSY_THREAD_NS = 10_000_000
"""A thread with less CPU time can be without samples by chance."""
_SAMPLE_PATTERN = re.compile(
    r"\s*(?P<thread>-?\d+)\s+(?P<period>\d+)\s+(?P<address>[0-9a-f]+) (?P<symbol>.*?) \((?P<file>/.*|[^ ()]*)\)"
)
_FIRST_KERNEL_ADDRESS = 1 << 63


class Location(NamedTuple):
    """Where a sample was taken. ``symbol`` is empty for code without symbols."""

    symbol: str
    file: str
    is_in_kernel: bool


class Samples(NamedTuple):
    """The samples of a recording, and what the kernel has counted for its threads in the same time."""

    counts: Counter[Location]
    period_ns: int
    """The CPU time for which each sample stands."""
    context_switches: int
    unsampled_ns: int
    """The CPU time of the busy threads that have no sample at all."""


class Recording:
    """One file of ``perf record``. The supervisor ends every ``perf``, also if this process is killed."""

    def __init__(self, supervisor: ProcessSupervisor, *, is_user_only: bool) -> None:
        self._supervisor, self._event = supervisor, f"{_EVENT}:u" if is_user_only else _EVENT
        self.file = supervisor.create_temp_folder() / "perf.data"
        self._running = ExitStack()
        self._pids: Collection[int] = ()
        self._cpu_ns_before, self._switches_before = Counter[int](), Counter[int]()
        self._cpu_ns, self._switches = Counter[int](), Counter[int]()

    def attach(self, pids: Collection[int]) -> None:
        """Return once ``perf`` samples these processes, and all that they start. Raises ``RunError``.

        They should be suspended, because ``perf`` misses a thread that starts while it attaches.
        """
        log, self._pids = self.file.with_name("record.log"), pids
        for _ in range(_ATTACH_ATTEMPTS):
            if _attach(self._supervisor, self._running, self._event, pids, self.file, log):
                self._cpu_ns_before, self._switches_before = _read_thread_usage(pids)
                return
            self._running.close()
        raise RunError(f"perf could not attach: {_error_in(log)}")

    def stop(self) -> None:
        self._cpu_ns, self._switches = _read_thread_usage(self._pids)
        self._running.close()

    def read_samples(self) -> Samples:
        """Count the samples of each location, after ``stop``. Raises ``RunError``."""
        command = ["perf", "script", "--input", str(self.file), "--fields", "tid,period,ip,sym,dso"]
        has_demangler = bool(shutil.which(_DEMANGLER))
        if has_demangler:
            command.append("--no-demangle")
        log, lines = self.file.with_name("script.log"), Counter[str]()
        with (
            log.open("wb") as errors,
            subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=errors,
                env=os.environ | _SETTINGS,
                errors="replace",
            ) as process,
        ):  # if this process is killed, the closed pipe ends it
            lines.update(process.stdout)
        if process.returncode:
            raise RunError(f"perf could not read its recording: {_error_in(log)}")
        samples, period_ns = Counter[Location](), 0
        unsampled_ns = self._cpu_ns - self._cpu_ns_before
        for line, count in lines.items():
            if found := _SAMPLE_PATTERN.fullmatch(line.rstrip()):
                symbol = "" if found["symbol"] == "[unknown]" else found["symbol"]
                samples[Location(symbol, found["file"], int(found["address"], 16) >= _FIRST_KERNEL_ADDRESS)] += count
                period_ns = int(found["period"])
                del unsampled_ns[int(found["thread"])]
        if has_demangler:
            samples = _demangled(samples)
        missed_ns = sum(ns for ns in unsampled_ns.values() if ns >= _BUSY_THREAD_NS)
        return Samples(samples, period_ns, (self._switches - self._switches_before).total(), missed_ns)


def _demangled(samples: Counter[Location]) -> Counter[Location]:
    """Give the functions of C++ and Rust readable names, without their parameters. Raises ``RunError``."""
    mangled = sorted({one.symbol for one in samples if one.symbol.startswith(("_Z", "_R"))})
    try:
        output = subprocess.check_output(
            [_DEMANGLER, "-p"], input="\n".join(mangled), errors="replace", timeout=_TIMEOUT_S
        )
        names = dict(zip(mangled, output.splitlines(), strict=True))
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        raise RunError(f"{_DEMANGLER} could not name the functions: {error}") from error
    named = Counter[Location]()
    for location, count in samples.items():
        named[location._replace(symbol=names.get(location.symbol, location.symbol))] += count
    return named


def _read_thread_usage(pids: Collection[int]) -> tuple[Counter[int], Counter[int]]:
    """Return each thread's CPU time in nanoseconds, and how often it has been given a core."""
    cpu_ns, switches = Counter[int](), Counter[int]()
    for pid in pids:
        with suppress(OSError):  # a process or a thread may end at any time
            for thread in (reaper.PROC / str(pid) / "task").iterdir():
                with suppress(OSError):
                    running, _waiting, timeslices = (thread / "schedstat").read_text().split()
                    cpu_ns[int(thread.name)], switches[int(thread.name)] = int(running), int(timeslices)
    return cpu_ns, switches


def check_kernel_can_be_sampled() -> bool:
    """Return whether this user may sample the kernel, or only user space. Raises ``UsageError`` if neither works."""
    if not shutil.which("perf"):
        raise UsageError(
            "--functions: needs perf; install linux-perf on Debian, linux-tools-generic on Ubuntu, or perf"
        )
    with ProcessSupervisor() as supervisor:
        file = supervisor.create_temp_folder() / "perf.data"
        log = file.with_name("record.log")
        for space in ("k", "u"):  # without a modifier, perf would fall back to user space in silence
            with ExitStack() as running:
                if _attach(supervisor, running, f"{_EVENT}:{space}", [os.getpid()], file, log):
                    return space == "k"
        if re.search("perf_event_paranoid|[Pp]ermi", log.read_text(errors="replace")):
            raise UsageError(
                "--functions: perf is not permitted; run 'sudo sysctl kernel.perf_event_paranoid=1', "
                "and give a container the capability PERFMON"
            )
        raise UsageError(
            f"--functions: needs a working perf 5.10 or newer for this kernel; yours says: {_error_in(log)}"
        )


def _attach(
    supervisor: ProcessSupervisor, running: ExitStack, event: str, pids: Collection[int], file: Path, log: Path
) -> bool:
    """Start a ``perf record`` that ends with ``running``, and return whether it has confirmed that it samples."""
    for earlier in (file, log):
        earlier.unlink(missing_ok=True)
    (their_commands, commands), (confirmations, their_confirmations) = os.pipe(), os.pipe()
    for descriptor in (their_commands, commands, confirmations):
        running.callback(os.close, descriptor)
    words = ["perf", "record", f"--event={event}", *_RECORD_OPTIONS, f"--output={file}"]
    words += [f"--pid={','.join(map(str, pids))}", f"--control=fd:{their_commands},{their_confirmations}"]
    try:
        child = supervisor.start(
            "perf",
            words,
            log,
            environment=os.environ | _SETTINGS,
            pass_fds=(their_commands, their_confirmations),
            stop_signal=signal.SIGTERM,
        )
    finally:
        os.close(their_confirmations)  # so that the end of perf ends the wait
    running.callback(child.stop, _TIMEOUT_S)
    os.write(commands, b"enable\n")
    waiting = select.poll()
    waiting.register(confirmations, select.POLLIN)
    return bool(waiting.poll(_TIMEOUT_S * 1000)) and os.read(confirmations, 16).startswith(b"ack")


def _error_in(log: Path) -> str:
    return textwrap.shorten(log_tail(log, 100).removeprefix("Error:"), 200, placeholder=" …") or "nothing"
