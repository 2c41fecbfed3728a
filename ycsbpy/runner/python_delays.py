"""Detects when the Python client, rather than the database, is the bottleneck.

There is one detector for each way of running the clients:

- Coroutines: a busy or blocked event loop delays all responses. The detector measures the loop's CPU time, and samples
  its stack to find blocking calls.
- Threads: the GIL limits them to one core. The detector measures their CPU time. It also measures waits for the GIL,
  because a busy machine may not grant a full core.
- The C++ engine: Python only generates the operations. The detector checks whether they are generated too late.
"""

import sys
import threading
import time
from collections import Counter
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Self

from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.drivers.registry import database_of
from ycsbpy.measure.client_cpu import BUSY_MACHINE_ADVICE
from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION, ClientLoad
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter

_SAMPLE_INTERVAL_S = 0.02
_MIN_PYTHON_DELAY_TO_WARN_NS = 200_000_000
_MAX_BLOCKED_TIME_FRACTION = 0.1
_MAX_STALLED_TIME_FRACTION = 0.01
"""The tolerated fraction of the run time in which Python blocks all clients. More than 1% would distort the p99
latency."""
_SATURATED_CPU_UTILIZATION = 0.75
"""The CPU utilization at which the Python thread counts as saturated. By queueing theory, waiting time is then three
times the processing time: 0.75 / (1 - 0.75)."""
_EXCESSIVE_PYTHON_DELAY_FRACTION = 0.5
"""A thread is overloaded too if it runs for this fraction of the time, and responses spend as much of their latency
waiting for it. Shorter waits also arise when a busy server responds in bursts, and then cost no throughput."""
_NEGLIGIBLE_PYTHON_DELAY_FRACTION = 0.05
"""The fraction of the latency below which delays inside the Python client cause no overload warning. High CPU use alone
is not enough, because frequent wake-ups can use CPU time without delaying any response."""
_MAX_CORES_USABLE_UNDER_GIL = 1.5
"""The most CPU cores that Python threads can plausibly use while the GIL is their bottleneck. Higher use means that the
database library runs outside the GIL."""
_MIN_GIL_WAIT_NS = 1_000_000
"""The minimum wake-up delay after a sleep that counts as a wait for the GIL. Time spent waiting for a CPU is subtracted
first."""
_MIN_GIL_SAMPLES = 10
_MODULES_CALLING_USER_CODE = ("ycsbpy.scenario.", "ycsbpy.runner.coroutines")
"""The ycsbpy modules that call the user's code. They mark where that code begins in a stack sample."""


class ThreadStopwatch:
    """The times by which the detectors judge the event loop's thread. An interleaved sweep pauses it between turns."""

    def __init__(self) -> None:
        self._paused_at: tuple[int, ...] | None = None
        self._skipped: tuple[int, ...] = (0, 0, 0)

    def pause(self) -> None:
        self._paused_at = _read_wall_cpu_and_queue_ns()

    def resume(self) -> None:
        self._skipped = _subtract(_read_wall_cpu_and_queue_ns(), self.read())
        self._paused_at = None

    def read(self) -> tuple[int, ...]:
        """Return the time, the thread's CPU time and its run-queue wait, all without the pauses."""
        return _subtract(self._paused_at or _read_wall_cpu_and_queue_ns(), self._skipped)

    def paused_ns(self) -> int:
        """Return the length of all pauses so far. Any thread may call this."""
        paused_at = self._paused_at
        return self._skipped[0] + (0 if paused_at is None else time.monotonic_ns() - paused_at[0])


class EventLoopDelayDetector:
    """Detects whether a blocked or CPU-bound event loop inflates the measured latencies.

    Use it as a context manager on the event loop's thread. The callback ``begun`` returns the number of operations
    started so far.
    """

    def __init__(self, begun: Callable[[], int], driver: DriverBase, stopwatch: ThreadStopwatch | None = None) -> None:
        self._stopwatch = stopwatch or ThreadStopwatch()
        self._has_server = database_of(driver.unwrapped).is_out_of_process
        self._adapter = database_of(driver.unwrapped).create_engine_adapter()
        self.load: ClientLoad | None = None
        self._begun = begun
        self._blocked_ns: Counter[str] = Counter()
        self._stalled_ns = self._elapsed_ns = self._asleep_ns = 0
        self._without_cpu_ns = self._stalled_without_cpu_ns = 0
        self._stopped = threading.Event()

    def __enter__(self) -> Self:
        self._before = self._stopwatch.read()
        self._response_wait_ns = -_total_response_queue_time_ns(self._adapter)
        thread_ids = (threading.get_ident(), threading.get_native_id())
        self._thread = threading.Thread(target=self._sample_stacks, args=thread_ids, daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._elapsed_ns, cpu, waited = _subtract(self._stopwatch.read(), self._before)
        self._asleep_ns = self._elapsed_ns - cpu - waited
        self._without_cpu_ns = waited
        self._response_wait_ns += _total_response_queue_time_ns(self._adapter)
        if self._has_server:  # otherwise the database itself may be what keeps the thread busy
            self.load = ClientLoad.of([(self._elapsed_ns, cpu, waited)])
        self._stopped.set()
        self._thread.join()

    def detect_client_bottleneck(self, service_ns: int, advice: str) -> Problem | None:
        """Return a warning if a blocked or CPU-bound event loop delayed the operations.

        ``service_ns`` is the sum of all latencies. ``advice`` is the remedy to include in the warning.
        """
        if (
            (blocked := self._detect_blocking_user_code(advice))
            or self.load is None
            or self.load.cpu * self._elapsed_ns < _MIN_PYTHON_DELAY_TO_WARN_NS
        ):
            return blocked
        return detect_thread_saturation(self.load, self._response_wait_ns / max(1, service_ns), advice)

    def _detect_blocking_user_code(self, advice: str) -> Problem | None:
        """Return a problem if the event loop stood in user code for too long.

        A thread that loses its core stands in whatever code it was running. So the code is blamed only for the time
        that waits for a core cannot explain.
        """
        elapsed = self._elapsed_ns
        sampled = self._blocked_ns.total()
        if not self._is_harmful(sampled, self._stalled_ns):
            return None
        blocked = sampled - self._without_cpu_ns
        stalled = self._stalled_ns - self._stalled_without_cpu_ns
        if self._is_harmful(blocked, stalled):
            return make_problem(
                ProblemKind.DELAYED_BY_PYTHON,
                f"your code held up all clients for {min(1, max(blocked, stalled) / elapsed):.0%} of the time, mostly "
                f"at {self._blocked_ns.most_common(1)[0][0]}, so the results are not the database's; await instead of "
                f"blocking, or {advice}",
            )
        if self._without_cpu_ns < HIGH_CPU_WAIT_FRACTION * elapsed:
            return None
        return make_problem(
            ProblemKind.DELAYED_BY_PYTHON,
            f"the machine is busy: the clients' thread lacked a core for {self._without_cpu_ns / elapsed:.0%} of the "
            f"time, so the results are not the database's; {BUSY_MACHINE_ADVICE}",
        )

    def _is_harmful(self, blocked_ns: int, stalled_ns: int) -> bool:
        """Whether so much time in user code distorts the results. No operation began during ``stalled_ns`` of it."""
        # A database in this thread keeps it busy all the time, so even the lightest code has a notable share of it.
        harmful = blocked_ns if self._has_server else min(blocked_ns, self._asleep_ns)
        often = harmful >= max(_MIN_PYTHON_DELAY_TO_WARN_NS, _MAX_BLOCKED_TIME_FRACTION * self._elapsed_ns)
        return often or stalled_ns >= max(_MIN_PYTHON_DELAY_TO_WARN_NS, _MAX_STALLED_TIME_FRACTION * self._elapsed_ns)

    def _sample_stacks(self, thread: int, native_id: int) -> None:
        """Sample the event loop's stack periodically, to find user code that blocks the loop.

        Harmless code is rarely sampled, because this thread gets the GIL only when the loop blocks or computes for
        milliseconds.
        """
        last_ns, last_begun = time.monotonic_ns() - self._stopwatch.paused_ns(), -1
        last_queue_ns = 0
        was_stalled = False
        while not self._stopped.wait(_SAMPLE_INTERVAL_S):
            location = _user_code_location(sys._current_frames().get(thread))  # noqa: SLF001  documented
            now_ns, begun = time.monotonic_ns() - self._stopwatch.paused_ns(), self._begun()
            is_stalled = bool(location) and begun == last_begun
            if location or was_stalled:
                queue_ns = _read_queue_ns(f"self/task/{native_id}")
                if is_stalled or was_stalled:  # the kernel counts a wait only when it ends
                    self._stalled_without_cpu_ns += queue_ns - last_queue_ns
                last_queue_ns = queue_ns
            was_stalled = is_stalled
            if location:
                self._blocked_ns[location] += now_ns - last_ns
                self._stalled_ns += (now_ns - last_ns) * is_stalled
            last_ns, last_begun = now_ns, begun if location else -1


class GilContentionWatch:
    """Detects GIL contention among the client threads of a blocking driver. Use it as a context manager."""

    def __init__(self, driver: DriverBase, stopwatch: ThreadStopwatch | None = None) -> None:
        self._stopwatch = stopwatch or ThreadStopwatch()
        self._has_server = database_of(driver.unwrapped).is_out_of_process
        self._began_ns = time.monotonic_ns() - self._stopwatch.paused_ns()
        self._exit_times: list[tuple[int, int, int]] = []
        self._samples = self._gil_waits = 0
        self._has_busy_client_yielded = False
        self._stopped = threading.Event()

    def __enter__(self) -> None:
        if self._has_server:
            threading.Thread(target=self._sample_gil_waits, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self._stopped.set()

    def on_yield(self, cpu_utilization: float) -> None:
        """Record that a client has given up the GIL after a full turn, which spares the sampling thread a wait."""
        self._has_busy_client_yielded |= cpu_utilization >= _SATURATED_CPU_UTILIZATION

    def on_thread_exit(self) -> None:
        """Record the calling thread's CPU time. Each client thread calls this before it exits."""
        now_ns, cpu_ns, waited_ns = _read_wall_cpu_and_queue_ns()
        self._exit_times.append((now_ns - self._stopwatch.paused_ns(), cpu_ns, waited_ns))

    def detect_client_bottleneck(self, service_ns: int, advice: str) -> Problem | None:
        """Return a warning if GIL contention delayed the operations, or else ``None``."""
        cpu_ns = sum(cpu for _, cpu, _ in self._exit_times)
        if not self._has_server or cpu_ns < _MIN_PYTHON_DELAY_TO_WARN_NS:
            return None
        busy = cpu_ns / max(1, max(self._exit_times)[0] - self._began_ns)
        if busy > _MAX_CORES_USABLE_UNDER_GIL:
            busy = 0
        if self._samples >= _MIN_GIL_SAMPLES:
            busy = max(busy, self._gil_waits / self._samples)
        return detect_thread_saturation(ClientLoad(1, busy, 0), 0, advice)

    def _sample_gil_waits(self) -> None:
        while not self._stopped.is_set():
            waited_before = _read_wall_cpu_and_queue_ns()[2]
            paused_ns = self._stopwatch.paused_ns()
            due_ns = time.monotonic_ns() + _SAMPLE_INTERVAL_S * 1e9
            time.sleep(_SAMPLE_INTERVAL_S)
            if self._stopwatch.paused_ns() != paused_ns:
                continue
            late_ns = time.monotonic_ns() - due_ns
            self._samples += 1
            late_ns -= _read_wall_cpu_and_queue_ns()[2] - waited_before
            self._gil_waits += late_ns > _MIN_GIL_WAIT_NS or self._has_busy_client_yielded
            self._has_busy_client_yielded = False


class SlowOpGenerationDetector:
    """Detects whether Python generates operations too slowly for the native engine."""

    def __init__(self, *, is_paced: bool) -> None:
        self._is_paced = is_paced
        self.late_ns = 0
        """The total time that idle clients waited for due operations to be generated. Updated by the generating
        thread."""
        self._elapsed_ns = self._without_cpu_ns = 0

    @contextmanager
    def watching(self, stopwatch: ThreadStopwatch) -> Iterator[None]:
        """Measure the generating thread within the ``with`` block."""
        before = stopwatch.read()
        yield
        self._elapsed_ns, _cpu_ns, self._without_cpu_ns = _subtract(stopwatch.read(), before)

    def detect_client_bottleneck(self, service_ns: int, advice: str) -> Problem | None:
        """Return a warning if Python generated operations too slowly to keep the clients busy. Delays in which the
        thread was waiting for a free core do not count."""
        elapsed = max(1, self._elapsed_ns)
        max_fraction = _MAX_STALLED_TIME_FRACTION if self._is_paced else _MAX_BLOCKED_TIME_FRACTION
        if self.late_ns * (1 - self._without_cpu_ns / elapsed) < max(
            _MIN_PYTHON_DELAY_TO_WARN_NS, max_fraction * elapsed
        ):
            return None
        effect = "response times include that wait" if self._is_paced else "the throughput is not the database's"
        return make_problem(
            ProblemKind.DELAYED_BY_PYTHON,
            f"clients waited for operations to be generated for {min(1, self.late_ns / elapsed):.0%} of the time, "
            f"so {effect}; {advice}",
        )


def detect_thread_saturation(
    load: ClientLoad, wait_fraction: float, advice: str = "use --workers auto"
) -> Problem | None:
    """Return a warning if the Python thread was so busy that it delayed operations.

    ``wait_fraction`` is the fraction of the latency that responses spent waiting for the thread, or 0 if unknown. If
    the thread mostly waited for a CPU, the warning blames the busy machine.
    """
    is_saturated = load.cpu >= _SATURATED_CPU_UTILIZATION * (1 - load.waiting)
    has_long_queue = min(load.cpu, wait_fraction) >= _EXCESSIVE_PYTHON_DELAY_FRACTION
    if 0 < wait_fraction < _NEGLIGIBLE_PYTHON_DELAY_FRACTION or not (is_saturated or has_long_queue):
        return None
    state = f"ran or waited for a core for {min(1, load.cpu + load.waiting):.0%} of the time"
    if load.waiting >= load.cpu:
        state = f"ran for {load.cpu:.0%} of the time, lacked a core for {load.waiting:.0%},"
        advice = BUSY_MACHINE_ADVICE
    return make_problem(
        ProblemKind.DELAYED_BY_PYTHON,
        f"its thread {state} and operations waited for it, so the results are not the database's; {advice}",
    )


def _total_response_queue_time_ns(adapter: NativeEngineAdapter | None) -> int:
    return 0 if adapter is None else adapter.total_response_pickup_delay_ns()


def _user_code_location(frame: FrameType | None) -> str:
    """Return the line of user code that a stack is executing, like ``files.py:12``; empty if there is none.

    If the user's code has called a library, the result is the line of that call. Built-in scenario scripts do not
    count as user code, because they never block the event loop.
    """
    frames = []
    while frame is not None and not _module_name(frame).startswith(("ycsbpy.", "asyncio.")):
        frames.append(frame)
        frame = frame.f_back
    if frame is None or not frames:
        return ""
    is_scenario_task = _module_name(frames[-1]).startswith("scenario_")
    if not is_scenario_task and not _module_name(frame).startswith(_MODULES_CALLING_USER_CODE):
        return ""
    last = next(one for one in frames if one.f_globals is frames[-1].f_globals)
    file = last.f_code.co_filename
    return "" if _is_builtin_scenario(file) else f"{Path(file).name}:{last.f_lineno}"


@cache
def _is_builtin_scenario(file: str) -> bool:
    return Path(file).resolve() in builtin_scenario_paths().values()


def _module_name(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _read_wall_cpu_and_queue_ns() -> tuple[int, int, int]:
    """Return the monotonic time, this thread's CPU time, and its run-queue wait (Linux only), in nanoseconds."""
    waited = _read_queue_ns("thread-self")
    return time.monotonic_ns(), time.thread_time_ns(), waited


def _subtract(times: tuple[int, ...], earlier: tuple[int, ...]) -> tuple[int, ...]:
    return tuple(now - then for now, then in zip(times, earlier, strict=True))


def _read_queue_ns(proc_entry: str) -> int:
    """Return how long a thread has waited for a core, or 0 if the system does not tell."""
    try:
        return int(Path(f"/proc/{proc_entry}/schedstat").read_bytes().split()[1])
    except OSError:
        return 0
