"""Runs a whole job in one worker, to protect the parent from a binding of go-ycsb that prints, crashes or hangs."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.measure.collector import truncated_time_series_warnings
from ycsbpy.measure.problems import worst_first
from ycsbpy.report.document import replace_document_fields
from ycsbpy.runner.run_problems import find_problems

if TYPE_CHECKING:
    from ycsbpy.config.shard import Shard
    from ycsbpy.measure.summary import Summary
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
        if worker.result_report is None:
            phases = [replace(phase, problems=find_problems(plan, phase, phase.problems)) for phase in phases]
        if self._is_measuring:
            phases = [self._with_time_line_and_slos(phase, plan) for phase in phases]
        return replace_document_fields(document, phases=tuple(phases))

    def _with_time_line_and_slos(self, summary: Summary, plan: PhasePlan) -> Summary:
        assert self._progress is not None
        summary = replace(summary, windows=self._progress.windows)
        verdicts = tuple(slo.judge(summary) for slo in plan.slos)
        missed = filter(None, (verdict.problem for verdict in verdicts))
        problems = (*summary.problems, *missed, *truncated_time_series_warnings(self._progress.windows))
        return replace(summary, objectives=verdicts, problems=worst_first(problems))
