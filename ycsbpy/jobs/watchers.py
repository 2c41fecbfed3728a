"""Attaches monitoring to a job: the metrics endpoint, the cluster's events and the server's statistics."""

import asyncio
import time
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.jobs.event_log import EventLog
from ycsbpy.jobs.participant import Participant
from ycsbpy.jobs.probes import LivenessProber
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver
from ycsbpy.runner.phase_runner import run_watched

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.database import ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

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


class EventRecording(Participant):
    """Collects cluster events, such as leader changes, for the live line and the report."""

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        running = self.running
        log = running.observer = EventLog(running.observer)
        running.add_events = log.add
        yield
        running.events += log.events


class CommandWatchers(Participant):
    """Runs the phase within the watchers of the job's command."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        return await run_watched(self.running.job.watchers, run, request)


class FieldChecks(Participant):
    """Ends the job at an operation for whose fields the table has no columns."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        columns = self.running.columns
        return await (run(request) if columns is None else columns.surround_phase(run, request))


class ServerStats(Participant):
    """Attaches the server's statistics and the results of liveness probes to a phase's summary."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        job, database = self.running.job, self.running.database
        if (watcher := database.create_server_watcher()) is None:
            return await run(request)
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
            counters = replace(
                counters, record_bytes=job.config.integer("fieldcount") * job.config.integer("fieldlength")
            )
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
