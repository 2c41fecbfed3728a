"""Attaches monitoring to a job: the metrics endpoint, and the ordered list of its watchers."""

import asyncio
import time
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.jobs.probes import LivenessProber
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.database import Database, ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, PhaseWatcher, RunPhaseArguments

_MONITORING_TIME_BEFORE_RUN_S = 3.0


@asynccontextmanager
async def serve_live_metrics_over_http(
    observer: ProgressObserver, job: Job, notify: Notify
) -> AsyncIterator[ProgressObserver]:
    """Serve live metrics over HTTP within the context, if the job is configured to."""
    if job.outputs.metrics is None:
        yield observer
        return
    from ycsbpy.report.export.prometheus import PrometheusMetrics, serve_metrics

    host, port = job.outputs.metrics
    metrics = PrometheusMetrics(job.whole_phase_slos)
    async with serve_metrics(metrics, host, port) as address:
        notify(f"metrics: {address}")
        yield CompositeProgressObserver(observer, metrics)


def list_watchers(running: RunningJob, database: Database, driver: DriverBase | None) -> list[PhaseWatcher]:
    """Return the watchers of a job's measured phase, in the order in which they begin. They end in reverse order.

    ``driver`` is ``None`` in the parent of workers, which runs no clients. What must happen once for a job is done by
    that parent, or else by the first shard.
    """
    job, watchers = running.job, list["PhaseWatcher"]()
    if driver is not None and running.columns is not None:
        watchers.append(running.columns.run_phase)
    if not (running.is_worker or job.settings.shard.index or job.capacity_search is not None):
        if job.command == "run" and job.config.boolean("check.writes"):
            from ycsbpy.jobs.write_probes.probed_run import ProbedRun

            watchers.append(ProbedRun(running, database).run)
        follows_cluster = job.config.boolean("events") and (job.during is None or job.during.waits_for_pd)
        settling = database.create_settling_watcher(job) if follows_cluster else None
        if settling is not None:
            watchers.append(settling.watch_phase)
        if job.during is not None:
            from ycsbpy.jobs.during import DuringRun

            watchers.append(DuringRun(job.during, running, settling).run)
    if driver is None:
        return watchers
    if job.command == "load":
        from ycsbpy.jobs.ingest.hint import IngestHint, would_ingest_help

        if would_ingest_help(running, database):
            watchers.append(IngestHint(running.notify).watch)
    if not job.settings.shard.index:
        watchers += database.list_store_watchers(job)
        watchers.append(partial(_watch_server, job, database))
    return [*watchers, *job.watchers]


async def _watch_server(job: Job, database: Database, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
    """Run a phase, and attach the server's statistics and the results of liveness probes to its summary."""
    if (watcher := database.create_server_watcher()) is None:
        return await run(request)
    watcher = database.add_storage_monitoring(watcher, job)
    prober = LivenessProber(watcher, database.create_additional_driver if database.user_driver is None else None)
    if job.config.boolean("diagnosis"):
        request = request.with_observer(
            CompositeProgressObserver(prober, watcher) if isinstance(watcher, NullObserver) else prober
        )
    try:
        summary = await _start_watcher_and_run(watcher, job, run, request)
    finally:
        await watcher.stop()
        probes = await prober.finish()
    summary = await watcher.add_stats_to_summary(summary)
    if summary.diagnosis is None or (counters := get_server_counters(summary.diagnosis)) is None:
        return summary
    if job.adapter.makes_own_calls:
        counters = replace(counters, requests_per_record={})  # unknown for custom operations
    elif job.config.text("fieldlengthdistribution") == "constant":
        counters = replace(counters, record_bytes=job.config.integer("fieldcount") * job.config.integer("fieldlength"))
    return replace(summary, diagnosis=replace(summary.diagnosis, _counters=replace(counters, probes=probes)))


async def _start_watcher_and_run(
    watcher: ServerStatsWatcher, job: Job, run: PhaseRunner, request: RunPhaseArguments
) -> Summary:
    """Start the server monitoring and run the phase. If ``--start-at`` delays the phase, monitoring starts shortly
    before that time."""
    begin = partial(watcher.read_baseline_stats, reads=job.config.boolean("diagnosis"))
    pause_s = ((job.settings.start_at_ns or 0) - time.time_ns()) / NS_PER_SECOND - _MONITORING_TIME_BEFORE_RUN_S
    if pause_s <= 0:
        await begin()
        return await run(request)

    async def begin_later() -> None:
        await asyncio.sleep(pause_s)
        await begin()

    later = asyncio.create_task(begin_later())
    try:
        return await run(request)
    finally:
        later.cancel()
        await asyncio.wait([later])
