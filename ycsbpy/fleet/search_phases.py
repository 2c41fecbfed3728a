"""Runs the phases of ``ycsbpy capacity`` on the workers of a Dask cluster."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config.config import Rank, Setting
from ycsbpy.errors import Interrupted
from ycsbpy.fleet.live import Live
from ycsbpy.jobs.job import Job

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from ycsbpy.jobs.job import Say
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseOrder

__all__ = ["SearchPhases"]


class SearchPhases:
    """Runs the phases of a search on the workers. Each is a job of its own."""

    def __init__(self, run_shards: Callable[..., Coroutine[Any, Any, Document]], job: Job, say: Say) -> None:
        self._run_shards = run_shards
        self._job = job
        self._say = say
        self._last: Document | None = None

    async def run(self, order: PhaseOrder) -> Summary:
        """Run a step."""
        plan, workload = order.plan, order.workload
        config = self._job.config
        config = replace(config, settings={**config.settings, "slo": Setting(None, "default", Rank.DEFAULT)})
        values = {
            "seed": str(self._job.seed if workload.seed is None else workload.seed),
            "threadcount": str(plan.clients),
            "target": str(plan.target or 0),
            "maxexecutiontime": str(plan.seconds),
            "operationcount": "0",
            "allowerrors": str(plan.allowed_errors),
            "catchup": plan.catch_up,
            "arrivals": config.text("arrivals") if plan.arrival_seed is not None else "uniform",
        }
        for name, value in values.items():
            config = config.with_value(name, value, "capacity")
        job = Job.of("run", self._job.database, config)
        self._last = await self._run_shards(job, Live(order.observer, order.sinks, plan=plan), self._say, order.stop)
        if not self._last.phases:
            raise Interrupted("interrupted before the first operation")
        return self._last.phases[-1]

    def with_result(self, summary: Summary) -> Document:
        """The document of the search, with the phase that is its result."""
        assert self._last is not None
        document = self._job.document((summary,), cluster=self._last.cluster, driver=self._last.driver)
        return replace(document, warnings=self._last.warnings)
