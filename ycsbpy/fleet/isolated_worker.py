"""Runs a whole job in one worker, to protect the parent from a binding of go-ycsb that prints, crashes or hangs.

An interleaved sweep isolates each of its jobs too, so that it can suspend them.
"""

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.fleet import messages
from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.measure.collector import truncated_time_series_warnings
from ycsbpy.measure.facts import with_observed
from ycsbpy.ops import Phase
from ycsbpy.runner.stop import MEASURED

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config.shard import Shard
    from ycsbpy.fleet.combined_progress import CombinedProgress
    from ycsbpy.fleet.worker_state import WorkerState
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_turns import TurnTimes
    from ycsbpy.runner.plan import PhasePlan


class PhaseStart:
    """A worker's phase whose clients are connected, and wait for ``begin``."""

    def __init__(self, worker: WorkerState, send_start_time: Callable[..., None]) -> None:
        self._worker, self._send_start_time = worker, send_start_time
        self._request, worker.pending_barrier_request = worker.pending_barrier_request, None
        self.worker_pid = worker.link.pid
        self.is_measured = self._request != messages.ClientsReady(Phase.WARMUP)

    def begin(self, *, has_turns: bool = False) -> None:
        """Start the phase shortly. With ``has_turns``, its clients work only in ``take_turn``, until ``finish``."""
        self._worker.pending_barrier_request = self._request
        self._send_start_time(has_turns=has_turns)

    async def take_turn(self, length_ns: int) -> TurnTimes:
        """Let the clients start operations for ``length_ns``, and wait for all responses."""
        self._worker.link.send(messages.pack(messages.TakeTurn(length_ns)))
        return await self._worker.ended_turns.get()

    def finish(self) -> None:
        """End a phase that has turns. The job goes on to its checks."""
        self._worker.link.send(messages.pack(messages.Stop(MEASURED, is_forced=False)))


class IsolatedWorker(WorkerPool):
    """A pool of one worker, whose result needs no merging, and so looks like that of a single process."""

    on_ready: Callable[[PhaseStart], object] | None = None
    """If set, this decides when each phase begins."""

    def _send_start_time(
        self, workers: Sequence[WorkerState], progress: CombinedProgress, *, has_turns: bool = False
    ) -> None:
        send = partial(super()._send_start_time, workers, progress, has_turns=has_turns)
        if self.on_ready is None:
            send()
        else:
            self.on_ready(PhaseStart(workers[0], send))

    def _plan_for_worker(self, plan: PhasePlan, shard: Shard) -> PhasePlan:
        return replace(plan, slos=())

    def _merge_results(self, plan: PhasePlan) -> Document:
        [worker] = self._workers
        document = self._worker_report(worker, plan, self._running.job.config.everything())
        phases = [replace(phase, load_generators=()) for phase in document.phases]
        if self._is_measuring:
            assert self._progress is not None
            windows = self._progress.windows
            warnings = truncated_time_series_warnings(windows)
            phases = [with_observed(replace(phase, windows=windows), *warnings) for phase in phases]
        return replace(document, phases=tuple(phases))
