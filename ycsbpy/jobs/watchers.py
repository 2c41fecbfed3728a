"""Attaches monitoring to a job: the metrics endpoint, and the watchers of server statistics and cluster changes."""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.probes import LivenessProber
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver
from ycsbpy.runner.run_problems import with_diagnosis
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.capabilities import ServerStatsWatcher
    from ycsbpy.jobs.database import DatabaseUnderTest
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.diagnosis import Diagnosis
    from ycsbpy.measure.server_info import LivenessProbe
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

__all__ = ["serve_live_metrics_over_http", "with_impact_measurement", "with_server_monitoring", "with_write_probes"]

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


def with_impact_measurement(run_phase: PhaseRunner, running: RunningJob, database: DatabaseUnderTest) -> PhaseRunner:
    """Wrap a phase runner, so that it runs the commands of ``--during`` and follows TiKV's stores as they change.

    This happens once for a job: in the parent of its workers, or in its first shard.
    """
    job, watcher = running.job, None
    if running.is_worker or job.settings.shard.index or job.capacity_search is not None:
        return run_phase
    asks_pd = job.config.boolean("events") and (job.during is None or job.during.waits_for_pd)
    if asks_pd and (cluster := database.tikv_cluster_to_watch(job)) is not None:
        from ycsbpy.observe.pd_http import PdHttp
        from ycsbpy.observe.settling import SettlingWatcher

        with suppress(ClusterError):  # the certificates may exist only on the workers' machines
            pd = PdHttp(cluster.pd, tls=cluster.tls_files)
            watcher = SettlingWatcher(pd, finds_changes=job.during is None, poller=running.store_poller)
    if job.during is not None:
        from ycsbpy.jobs.during import DuringRun

        run_phase = partial(DuringRun(job.during, running, watcher).run, run_phase)
    return run_phase if watcher is None else partial(watcher.watch_phase, run_phase)


def with_write_probes(run_phase: PhaseRunner, running: RunningJob, database: DatabaseUnderTest) -> PhaseRunner:
    """Wrap a phase runner, so that it writes the probes of ``--check-writes``. This too happens once for a job."""
    job = running.job
    if running.is_worker or job.settings.shard.index or job.command != "run" or not job.config.boolean("check.writes"):
        return run_phase
    from ycsbpy.jobs.write_probes.probed_run import ProbedRun

    return partial(ProbedRun(running, database).run, run_phase)


def with_server_monitoring(job: Job, database: DatabaseUnderTest, driver: DriverBase) -> Job:
    """Return a copy of the job that collects server statistics while the benchmark runs.

    If there are several load generators, only the first collects them.
    """
    new_watcher = database.capabilities.create_server_watcher
    if new_watcher is None or job.settings.shard.index:
        return job

    async def run_watched(request: RunPhaseArguments) -> Summary:
        watcher = database.add_storage_monitoring(new_watcher(driver), job)
        prober = LivenessProber(watcher, database.create_additional_driver if database.user_driver is None else None)
        if job.config.boolean("diagnosis"):
            request = request.with_observer(
                CompositeProgressObserver(prober, watcher) if isinstance(watcher, NullObserver) else prober
            )
        try:
            summary = await _start_watcher_and_run(watcher, job, request)
        finally:
            await watcher.stop()
            probes = await prober.finish()
        summary = await watcher.add_stats_to_summary(summary)
        if summary.diagnosis is None:
            return summary
        return _with_diagnosis(summary, summary.diagnosis, job, probes)

    return replace(job, phase_runner=run_watched)


async def _start_watcher_and_run(watcher: ServerStatsWatcher, job: Job, request: RunPhaseArguments) -> Summary:
    """Start the server monitoring and run the phase. If ``--start-at`` delays the phase, monitoring starts shortly
    before that time."""
    begin = partial(watcher.read_baseline_stats, reads=job.config.boolean("diagnosis"))
    pause_s = ((job.settings.start_at_ns or 0) - time.time_ns()) / NS_PER_SECOND - _MONITORING_TIME_BEFORE_RUN_S
    if pause_s <= 0:
        await begin()
        return await job.phase_runner(request)

    async def begin_later() -> None:
        await asyncio.sleep(pause_s)
        await begin()

    later = asyncio.create_task(begin_later())
    try:
        return await job.phase_runner(request)
    finally:
        later.cancel()
        await asyncio.wait([later])


def _with_diagnosis(summary: Summary, recorded: Diagnosis, job: Job, probes: tuple[LivenessProbe, ...]) -> Summary:
    from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics

    counters = get_server_counters(recorded)
    if counters is not None:
        if type(job.workload).own_calls is not Workload.own_calls:
            counters = replace(counters, requests_per_record={})  # unknown for custom operations
        elif job.config.text("fieldlengthdistribution") == "constant":
            size = job.config.integer("fieldcount") * job.config.integer("fieldlength")
            counters = replace(counters, record_bytes=size)
        recorded = replace(recorded, _counters=replace(counters, probes=probes))
    diagnosis = diagnose_from_recorded_metrics(summary, recorded, covers_all_shards=job.settings.shard.is_unsharded)
    return with_diagnosis(replace(summary, diagnosis=None), diagnosis)
