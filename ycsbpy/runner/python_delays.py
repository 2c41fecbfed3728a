"""Finds out whether Python delays the operations of its clients.

Coroutines share one thread. While it computes or blocks, answers wait, and that time looks like the database's. The
thread's CPU time shows the first case. For the second, another thread looks where it is, 50 times a second. That thread
gets the interpreter only if the first one blocks or computes for milliseconds, so it hardly ever finds it in harmless
code.

Clients with a thread each share the interpreter instead. It is busy if their CPU times together fill the phase, or if
another thread has to wait for it at most of its looks, which also shows on a machine with too few CPUs.

If Python only draws the operations and the engine sends them, no answer waits. Operations can only begin late.
"""

from __future__ import annotations

import sys
import threading
import time
from collections import Counter
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Self

from ycsbpy.config.shipped_workloads import shipped_models
from ycsbpy.drivers.capabilities import capabilities_of, native_path_of, unwrapped
from ycsbpy.measure.problems import Kind, Problem, make_problem
from ycsbpy.measure.summary import ClientLoad

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.native_path import NativePath

__all__ = ["DelayWatch", "DrawingWatch", "ThreadsWatch", "busy_problem"]

_LOOK_S = 0.02
_LEAST_NS = 200_000_000
_BLOCKED_SHARE = 0.1
_STALLED_SHARE = 0.01
"""Long stalls change the 99th percentile from this share of the time on."""
_BUSY_SHARE = 0.75
"""An answer then waits for the thread about three times as long as the thread needs for it."""
_WAITED_SHARE = 0.2
"""Answers that come in bursts wait for a thread that is half as busy. This is the limit for their share of latency."""
_HARMLESS_SHARE = 0.05
"""Below this, a busy thread keeps up: it wakes up often only because it has the time."""
_OUTSIDE_PYTHON = 1.5
"""Threads that use more CPUs than this mostly work in a library, without the interpreter."""
_HELD_NS = 1_000_000
"""A thread that wakes up this much later than the CPUs explain has waited for the interpreter."""
_LEAST_LOOKS = 10
_CALLERS = ("ycsbpy.scenario.", "ycsbpy.runner.coroutines")
"""The modules that call users' code."""


class DelayWatch:
    """Watches the thread that enters it. ``begun`` says how many operations have begun."""

    def __init__(self, begun: Callable[[], int], driver: DriverBase) -> None:
        self._has_server = capabilities_of(unwrapped(driver)).is_remote
        self._path = native_path_of(unwrapped(driver))
        self.load: ClientLoad | None = None
        self._begun = begun
        self._blocked_ns: Counter[str] = Counter()
        self._stalled_ns = self._elapsed_ns = self._asleep_ns = 0
        self._over = threading.Event()

    def __enter__(self) -> Self:
        self._before = _thread_times()
        self._answers_waited_ns = -_answers_waited_ns(self._path)
        self._thread = threading.Thread(target=self._look, args=(threading.get_ident(),), daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._elapsed_ns, cpu, waited = (now - then for now, then in zip(_thread_times(), self._before, strict=True))
        self._asleep_ns = self._elapsed_ns - cpu - waited
        self._answers_waited_ns += _answers_waited_ns(self._path)
        if self._has_server:  # otherwise the database itself may be what keeps the thread busy
            self.load = ClientLoad.of([(self._elapsed_ns, cpu, waited)])
        self._over.set()
        self._thread.join()

    def problem(self, service_ns: int, advice: str) -> Problem | None:
        """Whether Python has delayed the operations, which took ``service_ns`` together. ``advice`` says how to get
        more processes."""
        if (
            (blocked := self._blocking_problem(advice))
            or self.load is None
            or self.load.cpu * self._elapsed_ns < _LEAST_NS
        ):
            return blocked
        return busy_problem(self.load, self._answers_waited_ns / max(1, service_ns), advice)

    def _blocking_problem(self, advice: str) -> Problem | None:
        """The problem if users' code has held up the thread."""
        elapsed, blocked = self._elapsed_ns, self._blocked_ns.total()
        # A database in this thread keeps it busy all the time, so even the lightest code has a notable share of it.
        harmful = blocked if self._has_server else min(blocked, self._asleep_ns)
        often = harmful >= max(_LEAST_NS, _BLOCKED_SHARE * elapsed)
        if not often and self._stalled_ns < max(_LEAST_NS, _STALLED_SHARE * elapsed):
            return None
        return make_problem(
            Kind.DELAYED_BY_PYTHON,
            f"your code held up all clients for {min(1, blocked / elapsed):.0%} of the time, mostly at "
            f"{self._blocked_ns.most_common(1)[0][0]}, so the results are not the database's; await instead of "
            f"blocking, or {advice}",
        )

    def _look(self, thread: int) -> None:
        last_ns, last_begun = time.monotonic_ns(), -1
        while not self._over.wait(_LOOK_S):
            place = _users_line(sys._current_frames().get(thread))  # noqa: SLF001  documented
            now_ns, begun = time.monotonic_ns(), self._begun()
            if place:
                self._blocked_ns[place] += now_ns - last_ns
                self._stalled_ns += (now_ns - last_ns) * (begun == last_begun)
            last_ns, last_begun = now_ns, begun if place else -1


class ThreadsWatch:
    """Watches the threads of a blocking driver, while its block runs."""

    def __init__(self, driver: DriverBase) -> None:
        self._has_server = capabilities_of(unwrapped(driver)).is_remote
        self._began_ns = time.monotonic_ns()
        self._ends: list[tuple[int, int, int]] = []
        self._looks = self._held = 0
        self._over = threading.Event()

    def __enter__(self) -> None:
        if self._has_server:
            threading.Thread(target=self._look, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self._over.set()

    def thread_ends(self) -> None:
        """Each thread calls this last."""
        self._ends.append(_thread_times())

    def problem(self, service_ns: int, advice: str) -> Problem | None:
        """As in ``DelayWatch``."""
        cpu_ns = sum(cpu for _, cpu, _ in self._ends)
        if not self._has_server or cpu_ns < _LEAST_NS:
            return None
        busy = cpu_ns / (max(self._ends)[0] - self._began_ns)
        if busy > _OUTSIDE_PYTHON:
            busy = 0
        if self._looks >= _LEAST_LOOKS:
            busy = max(busy, self._held / self._looks)
        return busy_problem(ClientLoad(1, busy, 0), 0, advice)

    def _look(self) -> None:
        while not self._over.is_set():
            waited_before = _thread_times()[2]
            due_ns = time.monotonic_ns() + _LOOK_S * 1e9
            time.sleep(_LOOK_S)
            late_ns = time.monotonic_ns() - due_ns
            self._looks += 1
            if late_ns - (_thread_times()[2] - waited_before) > _HELD_NS:
                self._held += 1


class DrawingWatch:
    """Watches the thread that enters it, while that thread draws operations for the engine."""

    def __init__(self, *, is_paced: bool) -> None:
        self._is_paced = is_paced
        self.late_ns = 0
        """For how long a client was free and an operation was due, but not drawn. The thread adds to it."""
        self._elapsed_ns = self._without_cpu_ns = 0

    def __enter__(self) -> None:
        self._before = _thread_times()

    def __exit__(self, *_: object) -> None:
        times = zip(_thread_times(), self._before, strict=True)
        self._elapsed_ns, _cpu_ns, self._without_cpu_ns = (now - then for now, then in times)

    def problem(self, service_ns: int, advice: str) -> Problem | None:
        """Whether Python drew too slowly. The thread's waits for a CPU are the machine's fault."""
        elapsed = max(1, self._elapsed_ns)
        notable_share = _STALLED_SHARE if self._is_paced else _BLOCKED_SHARE
        if self.late_ns * (1 - self._without_cpu_ns / elapsed) < max(_LEAST_NS, notable_share * elapsed):
            return None
        effect = "response times include that wait" if self._is_paced else "the throughput is not the database's"
        return make_problem(
            Kind.DELAYED_BY_PYTHON,
            f"clients waited for operations to be generated for {min(1, self.late_ns / elapsed):.0%} of the time, "
            f"so {effect}; {advice}",
        )


def busy_problem(load: ClientLoad, waited_share: float, advice: str = "use --workers auto") -> Problem | None:
    """The problem if the thread had too little time left. ``waited_share`` is the part of the service times in which
    answers waited for it, or 0 if that is not known. Its own waits for a CPU are the machine's fault."""
    waited = waited_share >= _WAITED_SHARE and load.cpu >= load.waiting / 2
    if 0 < waited_share < _HARMLESS_SHARE or load.cpu < (_BUSY_SHARE / 2 if waited else _BUSY_SHARE) * (
        1 - load.waiting
    ):
        return None
    state = f"ran or waited for a core for {min(1, load.cpu + load.waiting):.0%} of the time"
    if load.waiting >= load.cpu:
        state = f"ran for {load.cpu:.0%} of the time, lacked a core for {load.waiting:.0%},"
        advice = "stop other programs, or give the client a machine of its own"
    return make_problem(
        Kind.DELAYED_BY_PYTHON,
        f"its thread {state} and operations waited for it, so the results are not the database's; {advice}",
    )


def _answers_waited_ns(path: NativePath | None) -> int:
    return 0 if path is None else path.answers_waited_ns()


def _users_line(frame: FrameType | None) -> str:
    """``files.py:12`` if the stack ends in users' code, or in a library that it has called; otherwise empty. A
    shipped model is not the user's code, and never blocks."""
    frames = []
    while frame is not None and not _module(frame).startswith(("ycsbpy.", "asyncio.")):
        frames.append(frame)
        frame = frame.f_back
    if frame is None or not frames:
        return ""
    is_own_task = _module(frames[-1]).startswith("scenario_")
    if not is_own_task and not _module(frame).startswith(_CALLERS):
        return ""
    last = next(one for one in frames if one.f_globals is frames[-1].f_globals)
    file = last.f_code.co_filename
    return "" if _is_shipped(file) else f"{Path(file).name}:{last.f_lineno}"


@cache
def _is_shipped(file: str) -> bool:
    return Path(file).resolve() in shipped_models().values()


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _thread_times() -> tuple[int, int, int]:
    """The time, this thread's CPU time, and how long it has waited for a CPU (only on Linux), in nanoseconds."""
    try:
        waited = int(Path("/proc/thread-self/schedstat").read_bytes().split()[1])
    except OSError:
        waited = 0
    return time.monotonic_ns(), time.thread_time_ns(), waited
