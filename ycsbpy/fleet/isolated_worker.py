"""Runs a whole job in one worker, to protect the parent from a binding of go-ycsb that prints, crashes or hangs.

An interleaved sweep isolates each of its jobs too, so that it can suspend them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.fleet.messages import ClientsReady
from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.measure.collector import truncated_time_series_warnings
from ycsbpy.measure.facts import with_observed
from ycsbpy.ops import Phase

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config.shard import Shard
    from ycsbpy.fleet.combined_progress import CombinedProgress
    from ycsbpy.fleet.worker_state import WorkerState
    from ycsbpy.report.document import Document
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["IsolatedWorker", "PhaseStart"]


class PhaseStart(NamedTuple):
    """A phase whose clients are ready. ``begin`` starts it shortly, and returns that time on the monotonic clock."""

    worker_pid: int
    is_measured: bool
    begin: Callable[[], float]


class IsolatedWorker(WorkerPool):
    """A pool of one worker, whose result needs no merging, and so looks like that of a single process."""

    on_ready: Callable[[PhaseStart], object] | None = None
    """If set, this decides when each phase begins."""

    def _send_start_time(self, workers: Sequence[WorkerState], progress: CombinedProgress) -> None:
        send = super()._send_start_time
        if self.on_ready is None:
            send(workers, progress)
            return
        [worker] = workers
        request, worker.pending_barrier_request = worker.pending_barrier_request, None

        def begin() -> float:
            worker.pending_barrier_request = request
            send(workers, progress)
            return self._started_s

        self.on_ready(PhaseStart(worker.link.pid, request != ClientsReady(Phase.WARMUP), begin))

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
