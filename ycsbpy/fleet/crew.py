"""Coordinates the workers of one job from the parent process. ``messages`` describes the protocol.

If a worker dies, the others continue, and the measurements that it has already sent are kept.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.shard import Shard
from ycsbpy.errors import ClusterError, DriverError, Interrupted
from ycsbpy.fleet import messages
from ycsbpy.fleet.live import Live
from ycsbpy.fleet.member import WorkerMetrics, WorkerState
from ycsbpy.fleet.merge import merge_shards
from ycsbpy.ops import Phase
from ycsbpy.processes.shared_limits import MAX_LOGINS
from ycsbpy.report.document import revised
from ycsbpy.runner.stop import INTERRUPT

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from contextlib import AbstractContextManager

    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.member import Link
    from ycsbpy.jobs.job import Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseOrder
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal

__all__ = ["WorkerPool"]

_LEAD_PER_WORKER_NS = 5_000_000
_GIVE_UP_S = 10.0
"""How long workers may take to exit after a forced stop, which abandons their operations in flight."""


class WorkerPool:
    """Coordinates the workers of one job, each of which runs one shard. Their status lines go to ``notify``."""

    def __init__(
        self, links: Sequence[Link], running: RunningJob, notify: Notify, now_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._running = running
        self._notify = notify
        self._now_s = now_s
        self._workers = [WorkerState(Shard(index, len(links)), link, now_s()) for index, link in enumerate(links)]
        self._news = asyncio.Event()
        self._live: Live | None = None
        """The combined progress of the current phase. ``None`` before the first phase, while workers wait and touch no
        table."""
        self.has_started = False
        """Whether any phase, including a warm-up, has started."""
        self._is_measuring = False
        self._started_wall_ns, self._started_s = 0, 0.0
        self._forced_s: float | None = None
        self._result: Document | None = None
        for worker in self._workers:
            worker.link.heard = partial(self._hear, worker)
            worker.link.on_lost = partial(self._lose, worker)

    async def begin(self, job: bytes) -> None:
        """Send the pickled ``JobSpec`` to the workers and wait until all have validated the job. Re-raises a worker's
        error."""
        for worker in self._workers:
            await worker.link.open()  # one at a time, for more accurate clock offsets
            worker.heard_s = self._now_s()
            on_host = sum(other.link.host == worker.link.host for other in self._workers)
            _send(worker, messages.Order(job, worker.shard, on_host))
        await self._wait_until(lambda: all(worker.is_checked for worker in self._workers) or bool(self._failure()))
        if failure := self._failure():
            raise failure

    async def run_phase(self, order: PhaseOrder) -> Summary:
        """Run one phase on all workers and return the merged summary. Implements ``PhaseRunner``.

        Raises the error of a worker that cannot start, or ``Interrupted`` if the job was stopped before any phase.
        """
        is_step = self._running.job.search is not None
        self._is_measuring, self._live = False, Live(order, self._workers)
        if is_step:
            self._order_step(order)
        await self._follow(order, self._live)
        document = self._merge_results(order.plan)
        if not is_step:
            self._result = document
        if not document.phases:
            raise Interrupted("interrupted before the first operation")
        if (missed := self._live.slos.problem) is not None:
            self._running.problems.append(missed)
        return document.phases[-1]

    async def finish(self) -> Document:
        """Let the workers finish, and return their merged report. Take phase results from ``run_phase``, not from this
        report."""
        if self._result is not None:
            return self._result
        for worker in self._workers:
            worker.metrics.are_complete = True
            _send(worker, messages.Finish())
        with self._passing_on(self._running.stop):
            await self._wait_until(lambda: all(worker.has_ended for worker in self._workers))
        for worker in self._workers:
            if worker.error is not None and not isinstance(worker.error, Interrupted):
                self._running.problems.append(worker.problem_of_loss())
        empty = self._running.job.document(())
        return merge_shards({one.shard: revised(one.document or empty, phases=()) for one in self._workers})

    async def close(self) -> None:
        """Force any workers that are still running to stop, for example after an error."""
        self._forced_s = self._forced_s or self._now_s()
        for worker in self._workers:
            _send(worker, messages.Stop(INTERRUPT, is_forced=True))
            _send(worker, messages.Finish())
        await self._wait_until(lambda: all(worker.has_ended for worker in self._workers))

    # ---- running a phase

    def _order_step(self, order: PhaseOrder) -> None:
        for worker in self._workers:
            worker.metrics, worker.held_back = WorkerMetrics(), None
            if worker.lost:
                worker.document = None
            elif not worker.has_ended:
                worker.document = worker.error = None
                _send(worker, messages.RunStep(_plan_for_shard(order.plan, worker.shard), order.workload.seed))

    async def _follow(self, order: PhaseOrder, live: Live) -> None:
        """Wait until each worker has a result."""

        def have_results() -> bool:
            return not any(worker.is_busy for worker in self._workers)

        def is_over() -> bool:
            return have_results() or showing.done()

        showing = asyncio.create_task(live.run())
        with ExitStack() as stack:
            stack.callback(showing.cancel)
            stack.enter_context(self._passing_on(self._running.stop))
            if order.stop is not self._running.stop:
                stack.enter_context(self._passing_on(order.stop))
            self._changed()
            await self._wait_until(lambda: is_over() or bool(self._failure()))
            if showing.done():
                showing.result()  # an observer has raised an exception
            if failure := self._failure():
                if any(worker.error is not None and not worker.has_ended for worker in self._workers):
                    for worker in self._workers:  # the search may go on with fewer clients
                        _send(worker, messages.Stop(INTERRUPT, is_forced=True, is_for_step=True))
                    await self._wait_until(have_results)
                raise failure
        live.end()

    def _passing_on(self, stop: StopSignal) -> AbstractContextManager[None]:
        """Return a context manager that forwards stop requests to the workers."""

        def pass_on() -> None:
            is_for_step = stop is not self._running.stop
            if stop.forced and not is_for_step:
                self._forced_s = self._forced_s or self._now_s()
            for worker in self._workers:
                _send(worker, messages.Stop(stop.reason, stop.forced, is_for_step))

        return stop.listening(pass_on)

    def _failure(self) -> YcsbpyError | None:
        """Return the error that prevents the measured phase from starting, if any."""
        if self._is_measuring or self._running.stop.reason:
            return None
        for worker in self._workers:
            if isinstance(worker.error, DriverError):  # such as a library that only this worker lacks
                return DriverError(f"{worker.link.name} on {worker.link.host}: {worker.error}")
            if worker.error is not None:
                return worker.error
            if worker.lost and not self.has_started:
                return ClusterError(f"{worker.link.name}: could not begin: {worker.lost}")
        return None

    def _release_barrier(self) -> None:
        """Release the barrier if every busy worker has reached it."""
        busy = [worker for worker in self._workers if worker.is_busy]
        if self._live is None or not busy or not all(worker.pending_request for worker in busy) or self._failure():
            return
        values = tuple(
            worker.pending_request.value if isinstance(worker.pending_request, messages.Waiting) else None
            for worker in self._workers
        )
        waiting = [worker for worker in busy if isinstance(worker.pending_request, messages.Waiting)]
        for worker in waiting:
            worker.pending_request, worker.held_back = None, messages.Proceed(values)
        if not waiting:
            self._start(busy, self._live)

    def _release_held_back(self) -> None:
        """Send the queued ``Proceed`` messages. Before the measured phase, workers log in to the database, so only
        ``MAX_LOGINS`` proceed at a time."""
        unblocked = [worker for worker in self._workers if worker.is_busy and worker.pending_request is None]
        working = sum(worker.held_back is None for worker in unblocked)
        for worker in unblocked:
            if worker.held_back is not None and (self._is_measuring or working < MAX_LOGINS):
                _send(worker, worker.held_back)
                worker.held_back, working = None, working + 1

    def _start(self, workers: Sequence[WorkerState], live: Live) -> None:
        """Send a common start time to the workers that are ready."""
        lead_ns = workers[0].link.lead_ns + _LEAD_PER_WORKER_NS * len(workers)
        if (start_at_ns := self._running.job.settings.start_at_ns) is not None:
            lead_ns = max(lead_ns, start_at_ns - time.time_ns())
        start_ns, self.has_started = time.monotonic_ns() + lead_ns, True
        if not self._is_measuring:
            self._started_wall_ns = time.time_ns() + lead_ns
            self._started_s = self._now_s() + lead_ns / NS_PER_SECOND
            self._is_measuring = workers[0].pending_request != messages.Ready(Phase.WARMUP)
            if self._is_measuring:
                live.begin(self._started_wall_ns)
        for worker in workers:
            worker.pending_request = None
            _send(worker, messages.StartAt(start_ns + worker.link.clock_offset_ns))

    async def _wait_until(self, condition: Callable[[], bool]) -> None:
        """Wait until the condition holds. Workers that time out meanwhile are marked as lost."""
        while not condition():
            self._news.clear()
            began = self._now_s()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._news.wait(), 1.0)
            now_s = self._now_s()
            stood_still = max(0.0, now_s - began - 1.0)  # this process was stopped, for example by Ctrl-Z
            for worker in self._workers:
                worker.heard_s += stood_still
                limit_s = worker.heartbeat_timeout_s(has_started=self.has_started, is_forced=self._running.stop.forced)
                if now_s - worker.heard_s > limit_s:
                    hint = "" if worker.is_checked else "; perhaps it runs another task"
                    self._lose(worker, f"nothing heard for {limit_s:.0f} s{hint}")
                elif self._forced_s and now_s - self._forced_s > _GIVE_UP_S and not worker.metrics.are_complete:
                    self._lose(worker, f"it has not stopped within {_GIVE_UP_S:.0f} s")

    # ---- messages

    def _hear(self, worker: WorkerState, data: bytes) -> None:
        if worker.has_ended:
            return
        worker.heard_s = self._now_s()
        running = self._running
        match message := messages.unpack(data):
            case messages.Line(text):
                self._notify(text)
            case messages.Noticed(problem):
                (self._live or running.observer).problem(problem)
            case messages.Tick() if self._live is not None:
                self._live.add(worker, message)
            case messages.Waiting() | messages.Ready():
                worker.pending_request, worker.is_checked = message, True
                self._changed()
            case messages.Result(document, is_of_step, stop_reason):
                worker.document, worker.has_ended, worker.pending_request = document, not is_of_step, None
                if stop_reason and not running.stop.reason:
                    running.stop.request(stop_reason)
                self._changed()
            case messages.Failed(error, is_of_step):
                worker.error, worker.has_ended, worker.pending_request = error, not is_of_step, None
                worker.lost_s = worker.heard_s
                self._changed()

    def _lose(self, worker: WorkerState, reason: str) -> None:
        """Mark a worker as lost, abort it, and continue with the others."""
        if worker.has_ended:
            return
        worker.lost, worker.has_ended, worker.pending_request = reason, True, None
        worker.link.give_up()
        worker.lost_s = self._now_s()
        if self._live is not None and self.has_started:
            self._live.problem(worker.problem_of_loss())
        self._changed()

    def _changed(self) -> None:
        self._release_barrier()
        self._release_held_back()
        self._news.set()

    # ---- the result

    def _merge_results(self, plan: PhasePlan) -> Document:
        job = self._running.job
        everything = job.config.everything()  # the merged metrics are checked against these settings
        if job.search is not None:
            everything |= {"target": str(plan.target or 0), "allowerrors": str(plan.allowed_errors), "slo": ""}
        documents = {worker.shard: self._document_of(worker, plan, everything) for worker in self._workers}
        return merge_shards(documents, None if self._live is None else self._live.windows)

    def _document_of(self, worker: WorkerState, plan: PhasePlan, everything: dict[str, str]) -> Document:
        """Return a worker's report with its start time on the parent's clock.

        The start is the common start plus the worker's delay. The wall clock of the worker's machine is ignored.
        """
        started_wall_ns = self._started_wall_ns + worker.metrics.late_ns
        document = worker.document
        if document is None:
            return replace(self._running.job.document(self._phases_of_lost(worker, plan)), everything=everything)
        phases = document.phases
        if self._started_wall_ns:
            phases = tuple(replace(phase, started_wall_ns=started_wall_ns) for phase in phases)
        return replace(document, phases=phases, everything=everything)

    def _phases_of_lost(self, worker: WorkerState, plan: PhasePlan) -> list[Summary]:
        if not self._is_measuring:  # the job was stopped before the measured phase
            return []
        phases = (phase for one in self._workers if one.document for phase in one.document.phases)
        others_ns = max((phase.elapsed_ns for phase in phases), default=worker.metrics.end_ns)
        share, wall_ns = _plan_for_shard(plan, worker.shard), self._started_wall_ns
        return [worker.summary_of_lost(share, started_wall_ns=wall_ns, started_s=self._started_s, others_ns=others_ns)]


def _send(worker: WorkerState, message: messages.ToWorker) -> None:
    if not worker.has_ended:
        worker.link.send(messages.pack(message))


def _plan_for_shard(plan: PhasePlan, shard: Shard) -> PhasePlan:
    """Return the phase plan for one shard. It has no SLOs, because only the parent evaluates them."""
    return replace(plan, shard=shard, clients=shard.local_count(plan.clients), all_clients=plan.clients, slos=())
