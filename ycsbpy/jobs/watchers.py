"""Connects what follows a job while it runs: its metrics, and the watchers of its database."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from inspect import signature
from typing import TYPE_CHECKING, Any

from ycsbpy.measure.progress import Observer, Observers

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.capabilities import Capabilities
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.measure.summary import Summary

__all__ = ["around_phases", "with_metrics", "with_watcher"]

Run = Callable[..., Coroutine[Any, Any, "Summary"]]
"""Runs a phase, with the arguments of ``run_phase``."""


@asynccontextmanager
async def with_metrics(observer: Observer, job: Job, say: Say) -> AsyncIterator[Observer]:
    """Serve metrics while the block runs, if the user wants them."""
    if job.outputs.metrics is None:
        yield observer
        return
    from ycsbpy.report.metrics import Metrics, serving

    host, port = job.outputs.metrics
    metrics = Metrics(job.objectives)
    async with serving(metrics, host, port) as address:
        say(f"metrics: {address}")
        yield Observers(observer, metrics)


def with_watcher(job: Job, capabilities: Capabilities, driver: DriverBase) -> Job:
    """The job with the database's watcher around each measured phase. Of several shards, only one asks the servers."""
    new_watcher = capabilities.watcher
    if new_watcher is None or job.settings.shard.index:
        return job

    async def watched(run: Run, *arguments: Any, **options: Any) -> Summary:
        watcher = new_watcher(driver)
        await watcher.begin()
        return await watcher.end(await run(*arguments, **options))

    return around_phases(job, lambda run: partial(watched, run))


def around_phases(job: Job, wrap: Callable[[Run], Run]) -> Job:
    """The job with another function for each phase that it measures."""
    steps = signature(job.measure).parameters.get("run")  # a search runs each of its steps with that function
    if steps is not None:
        return replace(job, measure=partial(job.measure, run=wrap(steps.default)))
    return replace(job, measure=wrap(job.measure))
