"""Coordinates the workers of one job from the parent process. ``messages`` describes the protocol.

If a worker dies, the others continue, and the measurements that it has already sent are kept.
"""

import asyncio
import time
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.shard import Shard
from ycsbpy.errors import ClusterError, DriverError, Interrupted, UsageError
from ycsbpy.fleet import messages
from ycsbpy.fleet.combined_progress import CombinedProgress
from ycsbpy.fleet.merge import merge_shard_reports
from ycsbpy.fleet.worker_state import WorkerMetrics, WorkerState
from ycsbpy.measure.facts import JobFacts, facts_of, with_facts
from ycsbpy.ops import Phase
from ycsbpy.processes.shared_limits import MAX_CONCURRENT_LOGINS_PER_JOB
from ycsbpy.report.document import replace_document_fields
from ycsbpy.runner.phases import LATE_START_THRESHOLD_NS
from ycsbpy.runner.run_problems import late_start_problem
from ycsbpy.runner.stop import INTERRUPT

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from contextlib import AbstractContextManager

    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.worker_state import WorkerLink
    from ycsbpy.jobs.job import Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import RunPhaseArguments
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal

_START_DELAY_PER_WORKER_NS = 5_000_000
_FORCED_STOP_TIMEOUT_S = 10.0
"""How long workers may take to exit after a forced stop, which abandons their operations in flight."""


class WorkerPool:
    """Coordinates the workers of one job, each of which runs one shard. Their status lines go to ``notify``."""

    def __init__(
        self,
        links: Sequence[WorkerLink],
        running: RunningJob,
        notify: Notify,
        now_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self._running = running
        self._notify = notify
        self._now_s = now_s
        self._workers = [WorkerState(Shard(index, len(links)), link, now_s()) for index, link in enumerate(links)]
        self._state_changed = asyncio.Event()
        self._progress: CombinedProgress | None = None
        """The combined progress of the current phase. ``None`` before the first phase, while workers wait and touch no
        table."""
        self.has_started = False
        """Whether any phase, including a warm-up, has started."""
        self._is_measuring = False
        self._started_wall_ns, self._started_s = 0, 0.0
        self._forced_stop_at_s: float | None = None
        self._result: Document | None = None
        for worker in self._workers:
            worker.link.on_message = partial(self._handle_message, worker)
            worker.link.on_lost = partial(self._mark_lost, worker)

    async def send_job_to_workers(self, job: bytes) -> None:
        """Send the pickled ``JobSpec`` to the workers and wait until all have validated the job. Re-raises a worker's
        error."""
        for worker in self._workers:
            await worker.link.open()  # one at a time, for more accurate clock offsets
            worker.last_message_timestamp_s = self._now_s()
            on_host = sum(other.link.host == worker.link.host for other in self._workers)
            _send(worker, messages.AssignShard(job, worker.shard, on_host))
        await self._wait_until(
            lambda: all(worker.has_validated_job for worker in self._workers) or bool(self._fatal_error())
        )
        if failure := self._fatal_error():
            raise failure

    async def run_phase(self, request: RunPhaseArguments) -> Summary:
        """Run one phase on all workers and return the merged summary. Implements ``PhaseRunner``.

        Raises the error of a worker that cannot start, or ``Interrupted`` if the job was stopped before any phase.
        """
        is_step = self._running.job.capacity_search is not None
        self._is_measuring, self._progress = False, CombinedProgress(request, self._workers)
        if is_step:
            self._start_capacity_search_step(request)
        await self._wait_for_results(request, self._progress)
        document = self._merge_results(request.plan)
        if not is_step:
            self._result = document
        if not document.phases:
            raise Interrupted("interrupted before the first operation")
        if (missed := self._progress.slos.problem) is not None:
            self._running.problems.append(missed)
        summary = document.phases[-1]
        if not self._is_measuring:
            return summary
        limits = replace(facts_of(summary).limits, slos=request.plan.slos, has_rate_slo=request.plan.has_rate_slo)
        return with_facts(summary, limits=limits)

    async def finish(self) -> Document:
        """Wait for the workers to finish the job, and return their merged report.

        After a search for the maximum throughput, this report has no measurements. The caller has already received them
        after each tested rate.
        """
        if self._result is not None:
            return self._result
        reported = [worker for worker in self._workers if worker.lost_contact_reason and self._is_measuring]
        for worker in self._workers:
            worker.metrics.has_received_final_metrics = True
            _send(worker, messages.FinishCapacitySearch())
        with self._forward_stop_requests(self._running.stop):
            await self._wait_until(lambda: all(worker.has_ended for worker in self._workers))
        for worker in self._workers:
            has_failed = worker.error is not None and not isinstance(worker.error, Interrupted)
            if has_failed or (worker.lost_contact_reason and worker not in reported):
                self._running.problems.append(worker.lost_worker_problem())
        empty = self._running.job.build_report(())
        return merge_shard_reports(
            {one.shard: replace_document_fields(one.result_report or empty, phases=()) for one in self._workers}
        )

    async def close(self) -> None:
        """Force any workers that are still running to stop, for example after an error."""
        self._forced_stop_at_s = self._forced_stop_at_s or self._now_s()
        for worker in self._workers:
            _send(worker, messages.Stop(INTERRUPT, is_forced=True))
            _send(worker, messages.FinishCapacitySearch())
        await self._wait_until(lambda: all(worker.has_ended for worker in self._workers))

    # ---- running a phase

    def _start_capacity_search_step(self, request: RunPhaseArguments) -> None:
        for worker in self._workers:
            worker.metrics, worker.unsent_resume_message = WorkerMetrics(), None
            if worker.lost_contact_reason:
                worker.result_report = None
            elif not worker.has_ended:
                worker.result_report = worker.error = None
                _send(
                    worker,
                    messages.RunCapacitySearchStep(
                        self._plan_for_worker(request.plan, worker.shard), request.workload.seed
                    ),
                )

    def _plan_for_worker(self, plan: PhasePlan, shard: Shard) -> PhasePlan:
        """Return one worker's share of a benchmark phase, with the clients divided among the workers.

        The SLOs are removed, because they are checked against the combined results of all workers.
        """
        return replace(
            plan,
            shard=shard,
            clients=shard.operations_in_shard(plan.clients),
            clients_in_all_processes=plan.clients,
            slos=(),
        )

    async def _wait_for_results(self, request: RunPhaseArguments, progress: CombinedProgress) -> None:
        """Wait until every worker has finished the current benchmark phase or has failed, and show live progress
        meanwhile."""

        def have_results() -> bool:
            return not any(worker.is_result_pending for worker in self._workers)

        def is_over() -> bool:
            return have_results() or showing.done()

        showing = asyncio.create_task(progress.publish_metrics_each_second())
        with ExitStack() as stack:
            stack.callback(showing.cancel)
            stack.enter_context(self._forward_stop_requests(self._running.stop))
            if request.stop is not self._running.stop:
                stack.enter_context(self._forward_stop_requests(request.stop))
            self._on_state_change()
            await self._wait_until(lambda: is_over() or bool(self._fatal_error()))
            if showing.done():
                showing.result()  # an observer has raised an exception
            if failure := self._fatal_error():
                if any(worker.error is not None and not worker.has_ended for worker in self._workers):
                    for worker in self._workers:  # the search may go on with fewer clients
                        _send(worker, messages.Stop(INTERRUPT, is_forced=True, is_for_capacity_search_step=True))
                    await self._wait_until(have_results)
                raise failure
        progress.publish_final_window()

    def _forward_stop_requests(self, stop: StopSignal) -> AbstractContextManager[None]:
        """Return a context manager that forwards stop requests to the workers."""

        was_forced = False

        def forward() -> None:
            nonlocal was_forced
            if was_forced:  # further requests change nothing
                return
            was_forced, is_for_step = stop.forced, stop is not self._running.stop
            if stop.forced and not is_for_step:
                self._forced_stop_at_s = self._forced_stop_at_s or self._now_s()
            for worker in self._workers:
                _send(worker, messages.Stop(stop.reason, stop.forced, is_for_step))

        return stop.listening(forward)

    def _fatal_error(self) -> YcsbpyError | None:
        """Return the error that ends the job for all workers: any before the measured phase, and then only a mistake
        of the user's, which would end a job in one process too."""
        if self._running.stop.reason:
            return None
        if self._is_measuring:
            return next((worker.error for worker in self._workers if isinstance(worker.error, UsageError)), None)
        is_isolated = self._running.job.declared_database.traits.needs_isolated_worker
        for worker in self._workers:
            if isinstance(worker.error, DriverError) and not is_isolated:
                # such as a library that only this worker lacks
                return DriverError(f"{worker.link.name} on {worker.link.host}: {worker.error}")
            if worker.error is not None:
                return worker.error
            if worker.lost_contact_reason and not self.has_started:
                return ClusterError(f"{worker.link.name}: could not begin: {worker.lost_contact_reason}")
        return None

    def _release_barrier_if_all_wait(self) -> None:
        """Release the barrier if every busy worker has reached it."""
        busy = [worker for worker in self._workers if worker.is_result_pending]
        if (
            self._progress is None
            or not busy
            or not all(worker.pending_barrier_request for worker in busy)
            or self._fatal_error()
        ):
            return
        values = tuple(
            worker.pending_barrier_request.payload_for_all_workers
            if isinstance(worker.pending_barrier_request, messages.WaitingForOtherWorkers)
            else None
            for worker in self._workers
        )
        waiting = [
            worker for worker in busy if isinstance(worker.pending_barrier_request, messages.WaitingForOtherWorkers)
        ]
        for worker in waiting:
            worker.pending_barrier_request, worker.unsent_resume_message = None, messages.ResumeWorkerMessage(values)
        if not waiting:
            self._send_start_time(busy, self._progress)

    def _resume_workers_at_barrier(self) -> None:
        """Let the workers that wait at a barrier continue.

        During setup, each worker goes on to log in to the database. To limit concurrent logins, only
        ``MAX_CONCURRENT_LOGINS_PER_JOB`` workers run at a time, and the others keep waiting. The limit ends when the
        measurement starts.
        """
        unblocked = [
            worker for worker in self._workers if worker.is_result_pending and worker.pending_barrier_request is None
        ]
        working = sum(worker.unsent_resume_message is None for worker in unblocked)
        for worker in unblocked:
            if worker.unsent_resume_message is not None and (
                self._is_measuring or working < MAX_CONCURRENT_LOGINS_PER_JOB
            ):
                _send(worker, worker.unsent_resume_message)
                worker.unsent_resume_message, working = None, working + 1

    def _send_start_time(
        self, workers: Sequence[WorkerState], progress: CombinedProgress, *, has_turns: bool = False
    ) -> None:
        """Send a common start time to the workers that are ready."""
        lead_ns = workers[0].link.start_signal_max_latency_ns + _START_DELAY_PER_WORKER_NS * len(workers)
        if (start_at_ns := self._running.job.settings.start_at_ns) is not None:
            lead_ns = max(lead_ns, start_at_ns - time.time_ns())
            if not self.has_started and (late_ns := time.time_ns() + lead_ns - start_at_ns) >= LATE_START_THRESHOLD_NS:
                self._running.problems.append(late_start_problem(late_ns))
        start_ns, self.has_started = time.monotonic_ns() + lead_ns, True
        if not self._is_measuring:
            self._started_wall_ns = time.time_ns() + lead_ns
            self._started_s = self._now_s() + lead_ns / NS_PER_SECOND
            self._is_measuring = workers[0].pending_barrier_request != messages.ClientsReady(Phase.WARMUP)
            if self._is_measuring:
                progress.notify_phase_start(self._started_wall_ns)
        for worker in workers:
            worker.pending_barrier_request = None
            _send(worker, messages.PhaseStartTime(start_ns + worker.link.clock_offset_ns, has_turns))

    async def _wait_until(self, condition: Callable[[], bool]) -> None:
        """Wait until the condition holds. Workers that time out meanwhile are marked as lost."""
        while not condition():
            self._state_changed.clear()
            began = self._now_s()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._state_changed.wait(), 1.0)
            now_s = self._now_s()
            suspended_s = max(0.0, now_s - began - 1.0)  # this process was stopped, for example by Ctrl-Z
            for worker in self._workers:
                worker.last_message_timestamp_s += suspended_s
                limit_s = worker.heartbeat_timeout_s(has_started=self.has_started, is_forced=self._running.stop.forced)
                if now_s - worker.last_message_timestamp_s > limit_s:
                    hint = "" if worker.has_validated_job else "; perhaps it runs another task"
                    self._mark_lost(worker, f"nothing heard for {limit_s:.0f} s{hint}")
                elif (
                    self._forced_stop_at_s
                    and now_s - self._forced_stop_at_s > _FORCED_STOP_TIMEOUT_S
                    and not worker.metrics.has_received_final_metrics
                ):
                    self._mark_lost(worker, f"it has not stopped within {_FORCED_STOP_TIMEOUT_S:.0f} s")

    # ---- messages

    def _handle_message(self, worker: WorkerState, data: bytes) -> None:
        if worker.has_ended:
            return
        worker.last_message_timestamp_s = self._now_s()
        running = self._running
        match message := messages.unpack(data):
            case messages.StatusLine(text):
                self._notify(text)
            case messages.ProblemDetected(problem):
                (self._progress or running.observer).problem(problem)
            case messages.ProgressUpdate() if self._progress is not None:
                self._progress.add_worker_measurements(worker, message)
            case messages.WaitingForOtherWorkers() | messages.ClientsReady():
                worker.pending_barrier_request, worker.has_validated_job = message, True
                self._on_state_change()
            case messages.TurnEnded(times):
                worker.ended_turns.put_nowait(times)
            case messages.WorkerResult(document, is_for_step, stop_reason):
                worker.result_report, worker.has_ended, worker.pending_barrier_request = (
                    document,
                    not is_for_step,
                    None,
                )
                if stop_reason and not running.stop.reason:
                    running.stop.request(stop_reason)
                self._on_state_change()
            case messages.WorkerFailed(error, is_for_step):
                worker.error, worker.has_ended, worker.pending_barrier_request = error, not is_for_step, None
                worker.lost_at_s = worker.last_message_timestamp_s
                self._on_state_change()

    def _mark_lost(self, worker: WorkerState, reason: str) -> None:
        """Mark a worker as lost, abort it, and continue with the others."""
        if worker.has_ended:
            return
        worker.lost_contact_reason, worker.has_ended, worker.pending_barrier_request = reason, True, None
        worker.link.abort()
        worker.lost_at_s = self._now_s()
        if self._progress is not None and self.has_started:
            self._progress.problem(worker.lost_worker_problem())
        self._on_state_change()

    def _on_state_change(self) -> None:
        self._release_barrier_if_all_wait()
        self._resume_workers_at_barrier()
        self._state_changed.set()

    # ---- the result

    def _merge_results(self, plan: PhasePlan) -> Document:
        job = self._running.job
        all_settings = job.config.everything()
        if job.capacity_search is not None:
            all_settings["target"] = str(plan.target_rate or 0)
        documents = {worker.shard: self._worker_report(worker, plan, all_settings) for worker in self._workers}
        return merge_shard_reports(documents, None if self._progress is None else self._progress.windows)

    def _worker_report(self, worker: WorkerState, plan: PhasePlan, all_settings: dict[str, str]) -> Document:
        """Return a worker's report, with its start time converted to the parent's clock.

        The clocks of different machines can disagree. The start time is therefore the one that the parent scheduled,
        plus the delay that the worker reported.
        """
        started_wall_ns = self._started_wall_ns + worker.metrics.worker_start_delay_ns
        document = worker.result_report
        if document is None:
            recovered = self._recover_lost_worker_results(worker, plan)
            lost = (worker.lost_worker_problem(),) if worker.lost_contact_reason and not recovered else ()
            return replace(self._running.job.build_report(recovered, facts=JobFacts(lost)), everything=all_settings)
        phases = document.phases
        if self._started_wall_ns:
            phases = tuple(replace(phase, started_wall_ns=started_wall_ns) for phase in phases)
        return replace(document, phases=phases, everything=all_settings)

    def _recover_lost_worker_results(self, worker: WorkerState, plan: PhasePlan) -> list[Summary]:
        if not self._is_measuring:  # the job was stopped before the measured phase
            return []
        phases = (phase for one in self._workers if one.result_report for phase in one.result_report.phases)
        others_elapsed_ns = max((phase.elapsed_ns for phase in phases), default=worker.metrics.last_window_end_ns)
        share, wall_ns = self._plan_for_worker(plan, worker.shard), self._started_wall_ns
        return [
            worker.estimate_summary_after_crash(
                share, started_wall_ns=wall_ns, started_s=self._started_s, others_elapsed_ns=others_elapsed_ns
            )
        ]


def _send(worker: WorkerState, message: messages.MessageToWorker) -> None:
    if not worker.has_ended:
        worker.link.send(messages.pack(message))
