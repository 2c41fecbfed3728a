"""Connects what follows a job while it runs: output files, metrics, the playground's page and the cluster's events."""

from __future__ import annotations

import asyncio
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, nullcontext
from dataclasses import replace
from functools import partial
from inspect import signature
from typing import TYPE_CHECKING

from ycsbpy.measure.progress import Observer, Observers
from ycsbpy.observe.clock_check import clock_warnings
from ycsbpy.observe.events import EventLog, recorded_events
from ycsbpy.report.recording import Recording, recording
from ycsbpy.runner.phases import run_phase

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator

    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob

__all__ = ["shown_by_playground", "watched", "with_metrics"]


@asynccontextmanager
async def watched(running: RunningJob, cluster: Cluster, *, has_client: bool) -> AsyncIterator[Recording]:
    """Add the observers that need the cluster, and open the job's files. A worker ``has_client``, which shows the
    progress."""
    job = running.job = _diagnosed(running.job, cluster)
    with (
        recording(job.outputs, job.settings.shown_latency, job.workload.kind_names) as files,
        nullcontext(running.observer) if has_client else shown_by_playground(running.observer, cluster) as observers,
        _events_of(job, cluster, observers) as events,
    ):
        running.observer = events
        if cluster.tikv is not None and (job.outputs.write_log or job.settings.start_at_ns is not None):
            running.warnings += await asyncio.to_thread(clock_warnings, cluster.tikv.pd, cluster.tikv.tls_files)
        yield files
    running.events += events.events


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


def _diagnosed(job: Job, cluster: Cluster) -> Job:
    """The job with a diagnosis of each phase that it measures. Of several shards, only one asks the stores."""
    if cluster.tikv is None or job.settings.shard.index or not job.config.boolean("diagnosis"):
        return job
    from ycsbpy.diagnosis.phases import run_diagnosed

    pd, tls = cluster.tikv.pd, cluster.tikv.tls_files
    if "run" in signature(job.measure).parameters:  # a search, which runs each of its steps with that function
        return replace(job, measure=partial(job.measure, run=partial(run_diagnosed, run_phase, pd, tls)))
    return replace(job, measure=partial(run_diagnosed, job.measure, pd, tls))


def _events_of(job: Job, cluster: Cluster, observer: Observer) -> AbstractContextManager[EventLog]:
    """Record what happens in the cluster, unless the user does not want it. Of several shards, only one asks PD."""
    if cluster.tikv is None or job.settings.shard.index or not job.config.boolean("events"):
        return recorded_events(observer)
    return recorded_events(observer, cluster.tikv.pd, cluster.tikv.tls_files)


@contextmanager
def shown_by_playground(observer: Observer, cluster: Cluster) -> Iterator[Observer]:
    """If the cluster is a playground of this user, report to it what is measured, for its page."""
    from ycsbpy.cluster.benchmark_feed import BenchmarkFeed, playground_at

    home = playground_at(cluster.tikv.pd) if cluster.tikv is not None else None
    if home is None:
        yield observer
        return
    with BenchmarkFeed(home) as feed:
        yield Observers(observer, feed)
