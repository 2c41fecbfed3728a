"""Runs a whole job in one worker, to protect the parent from a binding of go-ycsb that prints, crashes or hangs."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.measure.collector import truncated_time_series_warnings
from ycsbpy.measure.facts import with_observed

if TYPE_CHECKING:
    from ycsbpy.config.shard import Shard
    from ycsbpy.report.document import Document
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["IsolatedWorker"]


class IsolatedWorker(WorkerPool):
    """A pool of one worker, whose result needs no merging, and so looks like that of a single process."""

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
