"""TiKV's participants in a job. Those that follow PD are in ``observe/participants.py``, because TiDB has them too."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.participants import PdEvents, Settling
from ycsbpy.databases.tikv.playground.benchmark_feed import DashboardMetricsSender, find_playground_by_pd
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.databases.tikv.safety.disk_space import check_free_space, watch_disks
from ycsbpy.databases.tikv.safety.guard import ClusterSafetyChecker
from ycsbpy.jobs.participant import DatabaseParticipants, Participant
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.measure.progress import CompositeProgressObserver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.databases.tikv.find_cluster import Cluster
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments


def list_participants(running: RunningJob, cluster: Cluster, *, is_discovered: bool) -> DatabaseParticipants:
    job = running.job
    guards: list[Participant] = [_Guard(running, cluster)]
    if is_discovered and not running.is_worker:
        guards.append(_Dashboard(running, cluster))
    events = PdEvents(running, cluster.tikv_settings)
    splits = running.pre_splits_table and job.ingest_method is not IngestMethod.FILES  # an ingest splits by itself
    return DatabaseParticipants(
        guards=guards,
        events=[events],
        table_layout=[_PreSplit(running)] if splits else [],
        settling=[Settling(events)],
        metrics=[_StoreMetrics(running, cluster)] if job.config.boolean("diagnosis") else [],
    )


class _OnCluster(Participant):
    def __init__(self, running: RunningJob, cluster: Cluster) -> None:
        super().__init__(running)
        self._cluster, self._tikv = cluster, cluster.tikv_settings


class _Guard(_OnCluster):
    """Refuses a job that would harm the cluster, stops a load before it fills a disk, and warns of skewed clocks."""

    async def admit(self, stack: AsyncExitStack) -> None:
        running = self.running
        job = self.running.job
        intent = self.running.intent
        guard = ClusterSafetyChecker(self._cluster, running.report_problem, running.driver, running.notify)
        if job.may_write:
            guard.reject_damaging_writes(intent.table)
        splits = job.should_pre_split_table or job.ingest_method is IngestMethod.FILES
        await guard.check_raw_access_is_safe(intent.table, splits=splits)
        if self._tikv.replica_read != "leader":
            from ycsbpy.databases.tikv.safety.follower_reads import check_follower_reads_are_safe

            await check_follower_reads_are_safe(guard, intent)
        if intent.writes_data:
            sets_ttl = job.workload.sets_ttl(job.measured_phase)
            await guard.check_ttl_supported(intent.table, by_workload=sets_ttl)
        if intent.loads_records:
            await stack.enter_async_context(watch_disks(running, guard, self._tikv))
        elif intent.writes_data:
            await check_free_space(guard, self._tikv)

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        job = self.running.job
        if job.outputs.write_log or job.settings.start_at_ns is not None:
            from ycsbpy.databases.tikv.observe.clock_check import clock_skew_warnings

            for warning in await asyncio.to_thread(clock_skew_warnings, self._tikv.pd, self._tikv.tls_files):
                self.running.warn(warning)
        yield


class _Dashboard(_OnCluster):
    """Sends live results to the page of a playground that this user has started."""

    acts_in_parent = True

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        home = find_playground_by_pd(self._tikv.pd)
        with nullcontext() if home is None else DashboardMetricsSender(home) as feed:
            if feed is not None:
                self.running.observer = CompositeProgressObserver(self.running.observer, feed)
            yield


class _PreSplit(Participant):
    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        if not self.running.stop.reason:
            await self.running.stop.unless_requested(self._split())
        yield

    async def _split(self) -> None:
        from ycsbpy.databases.tikv.tables.pre_split import pre_split

        job, driver = self.running.job, self.running.driver
        assert isinstance(driver, TikvPythonDriver)  # ensured by `check_job_is_supported`
        self.running.notify(await pre_split(job.workload, driver, job.settings.pre_split))


class _StoreMetrics(_OnCluster):
    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        from ycsbpy.databases.tikv.diagnosis.phases import watch_stores

        return await watch_stores(self._tikv.pd, self._tikv.tls_files, run, request)
