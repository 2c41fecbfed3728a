"""Runs a worker process's share of a benchmark, and sends the results to the parent process (see ``messages``).

Dask may run a worker's task a second time. The duplicate sends no operations, because it waits for a start time that
the parent does not send again.
"""

import asyncio
import sys
from contextvars import ContextVar
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy import errors
from ycsbpy.config.masking import register_secrets
from ycsbpy.config.origins import Origin
from ycsbpy.drivers.user_drivers import unimportable_classes
from ycsbpy.errors import RunError, UsageError, YcsbpyError
from ycsbpy.fleet import messages
from ycsbpy.fleet.packed_histograms import pack_series
from ycsbpy.jobs.event_loop import hurry_cleanup
from ycsbpy.jobs.execute import run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.offline_checks import validate_job_without_connecting
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.measure.summary import to_raw_phase_counts
from ycsbpy.processes.shared_limits import WORKER_COUNT, WORKERS_ON_HOST
from ycsbpy.runner.common_start import PhaseStartBarrier
from ycsbpy.runner.stop import INTERRUPT, StopSignal, clear_stop_after_measurement
from ycsbpy.tables.actions.record_range import workload_without_deleted_records
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.records.lookup import first_unused_record
from ycsbpy.workload.core import get_insert_tracker
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.clock import Clock
    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import Workload

_HEARTBEAT_INTERVAL_S = 3.0

IS_WORKER = ContextVar("is_worker", default=False)
"""Whether this process is a worker, and so must not start workers of its own.

Each worker imports the user's module. If that module started workers on import, they would multiply endlessly.
"""


class Worker:
    """Runs the shard that the parent process assigns. ``send`` delivers messages to the parent. Call all methods on one
    event loop."""

    def __init__(self, send: Callable[[bytes], object]) -> None:
        self.stop = StopSignal()
        self._send = send
        self._assignment: asyncio.Queue[messages.AssignShard | None] = asyncio.Queue()
        self._steps: asyncio.Queue[tuple[messages.RunCapacitySearchStep, StopSignal] | None] = asyncio.Queue()
        self._step_stop = StopSignal()
        self._turn: asyncio.Task[None] | None = None
        self._barrier = _CrossWorkerBarrier(self._send_message)
        self._reporter = _ProgressSender(self._send_message, self._barrier)

    def receive(self, data: bytes) -> None:
        """Handle a message from the parent process."""
        match message := messages.unpack(data):
            case messages.AssignShard():
                self._assignment.put_nowait(message)
            case messages.RunCapacitySearchStep():
                self._step_stop = StopSignal()
                self._steps.put_nowait((message, self._step_stop))
            case messages.FinishCapacitySearch():
                self._steps.put_nowait(None)
                self._assignment.put_nowait(None)
            case messages.TakeTurn(length_ns):
                self._turn = asyncio.create_task(self._take_turn(length_ns))
            case messages.Stop(reason, is_forced, is_for_step):
                if is_forced and not is_for_step:  # the parent may be killed soon, and needs the results first
                    hurry_cleanup(asyncio.get_running_loop())
                _request_stop(self._step_stop if is_for_step else self.stop, reason, is_forced=is_forced)
            case _:
                self._barrier.handle_response(message)

    def stop_orphaned_job(self) -> None:
        """Stop the job as soon as possible, because the parent process is gone."""
        _request_stop(self.stop, INTERRUPT, is_forced=True)
        self.receive(messages.pack(messages.FinishCapacitySearch()))

    async def serve(self) -> None:
        """Wait for a shard assignment, run it, and send the result to the parent."""
        IS_WORKER.set(True)
        heartbeats = asyncio.create_task(self._send_heartbeats())
        try:
            if (assignment := await self._assignment.get()) is not None:
                self._send_message(messages.WorkerResult(_strip_per_second_metrics(await self._run_job(assignment))))
        except Exception as error:  # noqa: BLE001  the parent reports it
            self._send_message(messages.WorkerFailed(_to_picklable_error(error)))
        finally:
            for task in filter(None, (heartbeats, self._turn)):
                task.cancel()

    async def _take_turn(self, length_ns: int) -> None:
        assert self._barrier.turns is not None
        self._send_message(messages.TurnEnded(await self._barrier.turns.take_turn(length_ns)))

    def _send_message(self, message: messages.MessageToParent) -> None:
        self._send(messages.pack(message))

    def _send_status_line(self, line: str) -> None:
        self._send_message(messages.StatusLine(line))

    async def _send_heartbeats(self) -> None:
        while True:
            self._send_message(messages.WorkerHeartbeat())
            await asyncio.sleep(_HEARTBEAT_INTERVAL_S)

    async def _run_job(self, assignment: messages.AssignShard) -> Document:
        WORKER_COUNT.set(assignment.shard.count)
        WORKERS_ON_HOST.set(assignment.workers_on_host)
        spec = _unpack_job(assignment)
        config = spec.config
        if assignment.shard.count > 1 or not config.was_set("shard"):  # a sole worker runs the user's shard
            config = config.with_value("shard", str(assignment.shard), Origin.WORKERS_FLAG)
        job = Job.from_config(
            spec.command, spec.database, config, workload=spec.workload, paced=spec.is_capacity_search
        )
        job = replace(job, **spec.job_fields)
        job = replace(
            job,
            settings=replace(job.settings, report_interval_s=0.0),
            watchers=(self._reporter.run_phase_and_send_metrics, *job.watchers),
            needs_existing_data=spec.needs_existing_data,
            skipped_records=spec.skipped_records,
            reads_per_batch=spec.reads_per_batch,
        )
        if spec.is_capacity_search:
            self._reporter.sends_statement_counts = True
            job = replace(job, capacity_search=partial(self._run_capacity_search_steps, job))
        validate_job_without_connecting(job, lambda _: None, is_worker=True)  # before the parent drops the table
        await self.stop.unless_requested(self._barrier.all_gather(0))
        return await run_job_async(
            job, observer=self._reporter, notify=self._send_status_line, stop=self.stop, start=self._barrier
        )

    async def _run_capacity_search_steps(self, job: Job, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run this worker's part of a search for the maximum throughput.

        The parent process requests one trial at a time, and chooses its rate. The driver stays open between trials.
        """
        summary, workload = None, request.workload
        while (received := await self._steps.get()) is not None:
            step, stop = received
            try:
                with self.stop.listening(partial(_forward_stop, self.stop, stop)):
                    if summary is not None:
                        workload = (
                            await stop.unless_requested(self._workload_for_search_step(request, workload, step))
                            or workload
                        )
                    self._barrier.first_start_ns = None
                    summary = await run(replace(request, plan=step.plan, workload=workload, stop=stop))
            except YcsbpyError as error:
                self._send_message(messages.WorkerFailed(_to_picklable_error(error), is_for_capacity_search_step=True))
            else:
                document = _strip_per_second_metrics(job.build_report((summary,)))
                self._send_message(
                    messages.WorkerResult(document, is_for_capacity_search_step=True, stop_reason=self.stop.reason)
                )
        if summary is None:
            raise errors.Interrupted("the search has ended before its first step")
        return summary

    async def _workload_for_search_step(
        self, request: RunPhaseArguments, last: Workload, step: messages.RunCapacitySearchStep
    ) -> Workload:
        """Return the workload for the next step of a capacity search.

        The workload gets the step's seed, and its inserts start after the highest record that any worker has inserted.
        """
        assert request.driver is not None
        workload, free = request.workload, 0
        if workload.appends_from:
            local_free = await first_unused_record(request.driver, last, workload.appends_from)
            free = max(filter(None, await self._barrier.all_gather(local_free)))
            if (core := adapt(last).core) is not None:
                get_insert_tracker(core).mark_unsent_records_missing(free)
        fresh = workload if step.seed is None else inherit_table_override(workload, workload.with_seed(step.seed))
        fresh = await workload_without_deleted_records(request.driver, fresh, last)
        return inherit_table_override(workload, fresh.with_inserts_from(free)) if free else fresh


def _unpack_job(assignment: messages.AssignShard) -> messages.JobSpec:
    try:
        spec: messages.JobSpec = messages.unpack(assignment.pickled_job)
    except Exception as error:
        raise UsageError(f"workers: they cannot import the workload: {_to_picklable_error(error)}") from error
    vars(sys.modules["__main__"]).update(spec.classes_from_user_script)
    unimportable_classes.update(spec.unimportable_classes)
    config = spec.config
    for name, entry in config.properties.items():
        if isinstance(value := config.value(name), str) and config.was_set(name):
            register_secrets(name, value, secret=entry.secret)
    return spec


def _strip_per_second_metrics(document: Document) -> Document:
    """Remove the measured phase's per-second windows from a report, because the parent already has them."""
    phases = (replace(one, windows=()) if one.phase == document.command else one for one in document.phases)
    return replace(document, phases=tuple(phases))


def _to_picklable_error(error: Exception) -> YcsbpyError:
    """Convert an exception to an error with the same message that the parent can unpickle."""
    if not isinstance(error, YcsbpyError):
        return RunError(f"{type(error).__name__}: {error}")
    kind = next(kind for kind in type(error).__mro__ if kind.__module__ == errors.__name__)
    return error if kind is type(error) else errors.of_exit_code(error.exit_code, str(error), RunError)


def _request_stop(stop: StopSignal, reason: str, *, is_forced: bool) -> None:
    """Request a graceful stop, or an immediate one if ``is_forced``.

    This function is idempotent, unlike ``stop.request``, which treats a second call as a demand to stop immediately.
    """
    if not stop.reason:
        stop.request(reason)
    if is_forced and not stop.forced:
        stop.request(reason)


def _forward_stop(source: StopSignal, target: StopSignal) -> None:
    _request_stop(target, source.reason, is_forced=source.forced)


class _CrossWorkerBarrier(PhaseStartBarrier):
    """Synchronizes the start of each phase with the other workers, through the parent process."""

    def __init__(self, send: Callable[[messages.MessageToParent], None]) -> None:
        self.late_ns = 0
        self.start_ns = 0
        """The common start time of the latest phase."""
        self.first_start_ns: int | None = None
        """The common start time of the first measured phase, which is the origin of the parent's timeline."""
        self._send = send
        self._response: asyncio.Future[Any] | None = None

    def handle_response(self, message: messages.ResumeWorkerMessage | messages.PhaseStartTime) -> None:
        """Pass the parent process's reply to the waiting coroutine, unless a stop has cancelled the wait."""
        if isinstance(message, messages.PhaseStartTime) and message.has_turns:
            from ycsbpy.runner.phase_turns import PhaseTurns

            self.turns = PhaseTurns()
        if self._response is not None and not self._response.done():
            self._response.set_result(message)

    async def _send_and_await_parent(self, request: messages.WaitingForOtherWorkers | messages.ClientsReady) -> Any:
        self._response = asyncio.get_running_loop().create_future()
        self._send(request)
        return await self._response

    async def all_gather(self, value: object) -> tuple[Any, ...]:
        """Wait until all workers reach this barrier, and return every worker's ``value``."""
        response: messages.ResumeWorkerMessage = await self._send_and_await_parent(
            messages.WaitingForOtherWorkers(value)
        )
        return response.payloads_from_all_workers

    async def broadcast_from_first_worker(self, value: Any) -> Any:
        try:
            packed = messages.pack_with_cloudpickle(value)
        except Exception as error:  # pickling a user's object can raise anything
            raise RunError(f"a result of before_run cannot be sent to the other workers: {error}") from error
        first = (await self.all_gather(packed))[0]
        return None if first is None else messages.unpack(first)

    async def wait_for_start_time(self, plan: PhasePlan, clock: Clock) -> int:
        response: messages.PhaseStartTime = await self._send_and_await_parent(messages.ClientsReady(plan.phase))
        self.start_ns = response.start_ns
        await clock.sleep_until_ns(self.start_ns)
        return self.start_ns


class _ProgressSender(NullObserver):
    """Sends the worker's progress and latency histograms to the parent process each second."""

    def __init__(self, send: Callable[[messages.MessageToParent], None], start: _CrossWorkerBarrier) -> None:
        self._send = send
        self._start = start
        self.sends_statement_counts = False
        """Whether progress messages include per-statement counts. These are large, and only a capacity search needs
        them, to exclude the first seconds of a step."""
        self._histograms: messages.OneSecondLatencyHistograms | None = None
        self._offset_ns = self._late_ns = 0

    async def run_phase_and_send_metrics(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run a measured phase, then send the measurements of its final, partial second."""
        plan = request.plan
        sinks = replace(
            request.sinks, histogram_sinks=(*request.sinks.histogram_sinks, self), retains_full_time_series=True
        )
        summary = await run(replace(request, sinks=sinks))
        clear_stop_after_measurement(request.stop)
        assert self._histograms is not None
        self._histograms = replace(self._histograms, is_final_window=True)
        done, failed = summary.accounting.done, sum(error.count for error in summary.errors)
        window = summary.windows[-1] if summary.windows else None
        ended = sum(summary.by_kind.values(), Accounting())
        counts = replace(to_raw_phase_counts(summary), accounting=ended, series={}, inner={}, windows=())
        last = PhaseProgress(
            plan.phase, done, plan.shard_operation_count, summary.elapsed_ns, plan.time_limit_s, failed, window, counts
        )
        self.progress(replace(last, target=summary.target))
        return summary

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Handle the start of a benchmark phase."""
        start = self._start
        if start.first_start_ns is None:
            start.first_start_ns, self._late_ns = start.start_ns, start.late_ns
        self._offset_ns = start.start_ns - start.first_start_ns + start.late_ns

    def add_window_latencies(
        self, _start_ns: int, end_ns: int, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> None:
        end_ns += self._offset_ns
        self._histograms = messages.OneSecondLatencyHistograms(
            pack_series(series), pack_series(read_modify_write_steps), end_ns, self._late_ns, is_final_window=False
        )

    def progress(self, progress: PhaseProgress) -> None:
        calls = progress.counts.calls
        if not self.sends_statement_counts:
            calls = {name: replace(each, statements={}, key_calls={}) for name, each in calls.items()}
        histograms, self._histograms = self._histograms, None
        progress = replace(progress, _activity=progress._activity.shifted(self._offset_ns))  # noqa: SLF001  ours
        self._send(
            messages.ProgressUpdate(
                replace(progress, keys=(), counts=replace(progress.counts, calls=calls)), histograms
            )
        )

    def problem(self, problem: Problem) -> None:
        self._send(messages.ProblemDetected(problem))
