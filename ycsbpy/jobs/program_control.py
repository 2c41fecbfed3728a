"""Lets a program watch and stop its job: the arguments ``on_progress`` and ``stop`` of ``load`` and ``run``."""

from __future__ import annotations

import asyncio
import logging
import math
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.report import conclude, with_later_warnings
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver
from ycsbpy.runner.stop import StopSignal
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.jobs.job import Job, JobExecutor
    from ycsbpy.measure.progress import PhaseProgress, ProgressObserver
    from ycsbpy.report.document import Document

_CALLBACK_THREAD_NAME = "ycsbpy-on-progress"
_LAST_CALLS_TIMEOUT_S = 5.0
_MAX_CALLBACK_CPU_FRACTION = 0.01
"""A callback that holds the GIL for more of the time than this can change the p99 of clients that run in Python."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The metrics of one second of a load or run, which ``on_progress`` receives.

    - ``phase``, ``seconds``: ``load``, ``warmup`` or ``run``, and the time since this phase began.
    - ``throughput``: successful operations per second, or records per second if the operations are batches.
    - ``errors``: the operations of this second that failed or have an unknown outcome.
    - ``p50_ms``, ``p99_ms``, ``max_ms``: the latencies of the successful operations; NaN if there was none.
    """

    phase: str
    seconds: float
    throughput: float
    errors: int
    p50_ms: float
    p99_ms: float
    max_ms: float


class _CallbackObserver(NullObserver):
    """Calls ``on_progress`` on a thread of its own, so that the event loop and its clients never wait for it."""

    def __init__(self, callback: Callable[[Progress], object]) -> None:
        self._callback = callback
        self._queue: SimpleQueue[Progress | None] = SimpleQueue()
        self._queued = self._returned = 0
        self._cpu_s, self._began_s = 0.0, time.monotonic()
        self._first_error, self._is_closed = "", False
        self._thread = threading.Thread(target=self._call_in_order, name=_CALLBACK_THREAD_NAME, daemon=True)
        self._thread.start()

    def progress(self, progress: PhaseProgress) -> None:
        if progress.window is None:
            return
        second = progress._glance()  # noqa: SLF001  ours
        ns_per_ms = 1e6 if second.count and second._is_timed else math.nan  # noqa: SLF001  ours
        self._queued += 1
        self._queue.put(
            Progress(
                phase=progress.phase.name.lower(),
                seconds=progress.elapsed_ns / NS_PER_SECOND,
                throughput=second.rate,
                errors=second.failed,
                p50_ms=second.p50_ns / ns_per_ms,
                p99_ms=second.p99_ns / ns_per_ms,
                max_ms=second.max_ns / ns_per_ms,
            )
        )

    def _call_in_order(self) -> None:
        while (progress := self._queue.get()) is not None and not self._is_closed:
            try:
                self._callback(progress)
            except BaseException as error:  # even sys.exit() must not lose the result
                if not self._first_error:
                    self._first_error = f"{error!r:.200}"
                    logging.getLogger("ycsbpy").exception("on_progress has failed; the %s goes on", progress.phase)
            self._returned, self._cpu_s = self._returned + 1, time.thread_time()

    async def close(self) -> None:
        """Wait a few seconds for the remaining calls, and skip the rest."""
        self._queue.put(None)
        await asyncio.to_thread(self._thread.join, _LAST_CALLS_TIMEOUT_S)
        self._is_closed = True

    def warnings(self, document: Document) -> list[str]:
        lines = [f"on_progress: raised {self._first_error}"] if self._first_error else []
        if unfinished := self._queued - self._returned:
            lines.append(f"on_progress: was too slow to finish its last {format_count(unfinished, 'call')}")
        shares_gil = any(phase.engine != "native" and not phase.load_generators for phase in document.phases)
        if shares_gil and self._cpu_s > _MAX_CALLBACK_CPU_FRACTION * (time.monotonic() - self._began_s):
            lines.append(f"on_progress: its {self._cpu_s:.2f} s of CPU time may have delayed clients; use workers=2")
        return lines


def with_progress_callback(executor: JobExecutor, callback: Callable[[Progress], object]) -> JobExecutor:
    """Return an executor that passes each second's metrics to ``callback``."""

    async def run_job(job: Job, *, observer: ProgressObserver | None = None, **options: Any) -> Document:
        calls = _CallbackObserver(callback)
        observers = CompositeProgressObserver(observer or NullObserver(), calls)
        try:
            document = await executor(job, observer=observers, **options)
        finally:
            await calls.close()
        return with_later_warnings(document, *calls.warnings(document))

    return run_job


def with_stop_signal(executor: JobExecutor, program_stop: StopSignal) -> JobExecutor:
    """Return an executor whose job any thread can stop with ``program_stop``. Unlike Ctrl-C, this is no failure."""

    async def run_job(job: Job, *, stop: StopSignal | None = None, **options: Any) -> Document:
        job_stop, loop, loop_thread = stop or StopSignal(), asyncio.get_running_loop(), threading.current_thread()
        is_planned = False

        def stop_job(requester: threading.Thread) -> None:
            nonlocal is_planned
            is_planned |= not job_stop.reason
            # A callback repeats its request every second, which must not interrupt the operations in flight.
            if not job_stop.reason or requester.name != _CALLBACK_THREAD_NAME:
                job_stop.request(program_stop.reason)

        def forward_request() -> None:
            if (requester := threading.current_thread()) is loop_thread:
                stop_job(requester)
            else:
                with suppress(RuntimeError):  # the event loop is closed, so the job has ended
                    loop.call_soon_threadsafe(stop_job, requester)

        with program_stop.listening(forward_request):
            document = await executor(job, stop=job_stop, **options)
        if job_stop.reason and not program_stop.reason:
            program_stop.request(job_stop.reason)
        has_measured = bool(document.phases) and document.phases[-1].phase == document.command
        return conclude(document, is_stop_planned=True) if is_planned and has_measured else document

    return run_job
