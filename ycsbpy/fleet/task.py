"""The Dask task that runs one shard of a job in a worker's process.

The task prepares everything, reports that it is ready, and waits for a start time. So a task that Dask runs a second
time does nothing: nobody sends it a start. While it runs, it sends the exact histograms of each second. If the worker
dies, they are the result of the shard.

Messages to the task go through ``deliver``, which Dask runs in the same process. Messages from the task are Dask
events.
"""

from __future__ import annotations

import asyncio
import json
import platform
import zlib
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import YcsbpyError
from ycsbpy.jobs.bench import perform_async
from ycsbpy.jobs.event_loop import JobLoop
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.job_checks import check_job
from ycsbpy.measure.histogram import decode, encode
from ycsbpy.measure.progress import Progress
from ycsbpy.measure.summary import TOTAL, Series
from ycsbpy.report.document import to_json
from ycsbpy.runner.common_start import CommonStart
from ycsbpy.runner.phase_runner import PhaseOrder, run_here
from ycsbpy.runner.stop import StopSignal
from ycsbpy.version import __version__
from ycsbpy.workload.gaps import Gaps

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.clock import Clock
    from ycsbpy.config import Command, Config
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Interval, Summary

__all__ = ["TOPIC", "Order", "deliver", "facts", "refusal_of", "run_shard", "unpacked"]

TOPIC = "ycsbpy"
BEAT_S = 1.0
WATCH_S = 0.25

_RUNNING: dict[str, _Shard] = {}
"""The tasks that run in this process, by their keys."""


@dataclass(frozen=True, slots=True)
class Order:
    """What a worker has to do. ``config`` contains the shard and the seed."""

    key: str
    command: Command
    database: str
    config: Config
    existing_data: bool
    left_out: Gaps = field(default_factory=Gaps)


def facts() -> dict[str, str]:
    """What the client needs to know about a worker before it sends a task."""
    return {"version": __version__, "host": platform.node()}


def deliver(key: str, message: int | str | None) -> bool:
    """Let a task connect its clients (``None``), or give it a start time of this machine's monotonic clock, or the
    reason why it has to stop. Return whether it is running."""
    shard = _RUNNING.get(key)
    if shard is None:
        return False
    with suppress(RuntimeError):  # the task has just ended
        shard.loop.call_soon_threadsafe(shard.receive, message)
    return True


def refusal_of(order: Order) -> tuple[int, str]:
    """Do only the first step of a shard. Return the exit code and the message of its error, or 0."""
    try:
        check_job(Job.of(order.command, order.database, order.config), lambda _: None, has_client=True)
    except YcsbpyError as error:
        return error.exit_code, str(error)
    return 0, ""


def run_shard(order: Order) -> tuple[int, bytes]:
    """Run one shard. Return 0 and its document as compressed JSON, or the exit code and the message of an error.

    Errors are not raised, because not all of them survive pickling.
    """
    with asyncio.Runner(loop_factory=JobLoop) as runner:
        try:
            return 0, runner.run(_Shard(order).run())
        except YcsbpyError as error:
            return error.exit_code, str(error).encode()


class _Shard:
    """One running task. It is the observer of its job."""

    def __init__(self, order: Order) -> None:
        from distributed import get_worker

        self._order = order
        self._worker = get_worker()
        self._stop = StopSignal()
        self._common_start = CommonStart(self._ready, self._prepared)
        self._may_connect = asyncio.Event()

    async def run(self) -> bytes:
        order = self._order
        self.loop = asyncio.get_running_loop()
        self._start: asyncio.Future[int] = self.loop.create_future()
        _RUNNING[order.key] = self
        helpers = [asyncio.create_task(self._beat()), asyncio.create_task(self._end_if_unwanted())]
        try:
            job = Job.of(order.command, order.database, order.config)
            job = replace(job, existing_data=order.existing_data, left_out=order.left_out, phase_runner=self._measure)
            document = await perform_async(job, observer=self, say=self._say, stop=self._stop, start=self._common_start)
            return zlib.compress(json.dumps(to_json(document)).encode())
        finally:
            del _RUNNING[order.key]
            for helper in helpers:
                helper.cancel()

    def receive(self, message: int | str | None) -> None:
        if message is None:
            self._may_connect.set()
        elif isinstance(message, str):
            self._stop.request(message)
        elif not self._start.done():
            self._start.set_result(message)

    async def _prepared(self) -> None:
        self._tell("prepared")
        await self._may_connect.wait()

    async def _ready(self, clock: Clock) -> int:
        self._tell("ready")
        return await self._start

    def _tell(self, kind: str, **more: object) -> None:
        self._worker.log_event(TOPIC, {"key": self._order.key, "kind": kind, **more})

    def _say(self, line: str) -> None:
        self._tell("say", line=line)

    async def _beat(self) -> None:
        """Show that the worker is alive, also while nothing is measured."""
        while True:
            self._tell("beat")
            await asyncio.sleep(BEAT_S)

    async def _end_if_unwanted(self) -> None:
        """Stop if the client or the scheduler is gone. Dask does not end the thread of a task."""
        while _is_wanted(self._worker, self._order.key):  # noqa: ASYNC110  nothing tells us
            await asyncio.sleep(WATCH_S)
        self._stop.request()
        self._stop.request()

    async def _measure(self, order: PhaseOrder) -> Summary:
        """Run the measured phase. Then send what came after its last full second."""
        plan, sinks, last = order.plan, order.sinks, _LastWindow()
        summary = await run_here(replace(order, sinks=replace(sinks, windows=(*sinks.windows, last))))
        done, errors = summary.accounting.done, sum(error.count for error in summary.errors)
        ended = Progress(plan.phase, done, plan.operations, summary.elapsed_ns, plan.seconds, errors, None, done)
        self.progress(replace(ended, target=summary.target, calls=summary.calls))
        self._tell_window(last.end_ns, last.series, last.inner, last=True)
        return summary

    def _tell_window(
        self, end_ns: int, series: Mapping[str, Series], inner: Mapping[str, Series], *, last: bool
    ) -> None:
        late_ns = self._common_start.late_ns
        self._tell("window", late_ns=late_ns, end_ns=end_ns, series=_packed(series), inner=_packed(inner), last=last)

    # ---- the observer

    def progress(self, progress: Progress) -> None:
        self._tell(
            "progress",
            phase=int(progress.phase),
            begun=progress.begun,
            ended=progress.ended,
            planned=progress.planned,
            errors=progress.errors,
            seconds=progress.seconds,
            target=progress.target,
            calls={name: asdict(counts) for name, counts in progress.calls.items()},
        )

    def interval(self, interval: Interval) -> None:
        self._tell_window(interval.end_ns, interval.window, interval.window_inner, last=False)

    def problem(self, problem: Problem) -> None:
        self._tell("problem", problem=asdict(problem))


class _LastWindow:
    """A sink that keeps only the last window."""

    def begin(self, started_wall_ns: int) -> None:
        """The phase begins."""

    def window(self, _start_ns: int, end_ns: int, series: Mapping[str, Series], inner: Mapping[str, Series]) -> None:
        self.end_ns, self.series, self.inner = end_ns, series, inner


def _is_wanted(worker: Any, key: str) -> bool:
    """Whether the result of a running task is still needed. Dask has no documented function for this."""
    task = worker.state.tasks.get(key)
    return task is not None and task.state == "executing" and worker.status.name in ("running", "paused")


def _packed(series: Mapping[str, Series]) -> dict[str, list[Any]]:
    """The histograms as values that Dask's messages can contain. The total is left out, because it is a sum."""

    def counts(latencies: LatencyCounts | None) -> list[Any] | None:
        if latencies is None:
            return None
        return [encode(latencies), latencies.sum_ns, latencies.min_ns, latencies.max_ns]

    return {name: [counts(part.service), counts(part.response)] for name, part in series.items() if name != TOTAL}


def unpacked(series: Mapping[str, list[Any]]) -> dict[str, Series]:
    """The histograms of a message."""

    def counts(packed: list[Any]) -> LatencyCounts:
        text, sum_ns, min_ns, max_ns = packed
        return decode(text, sum_ns=sum_ns, min_ns=min_ns, max_ns=max_ns)

    return {
        name: Series(counts(service), None if response is None else counts(response))
        for name, (service, response) in series.items()
    }
