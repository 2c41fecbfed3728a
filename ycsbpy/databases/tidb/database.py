"""Adds two TiDB features to the MySQL driver: splitting tables into Regions before a load, and collecting metrics from
TiKV. Whether the server is TiDB is known only after connecting."""

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, cast

from ycsbpy.config import Rank, TikvSettings
from ycsbpy.databases.mysql.database import MysqlDatabase
from ycsbpy.databases.tidb.pre_split import check_job_supports_pre_split, check_server_can_split_regions, pre_split
from ycsbpy.jobs.driver_context import open_driver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.databases.mysql.driver import MysqlDriver
    from ycsbpy.databases.tikv.observe.store_poller import StorePoller
    from ycsbpy.drivers.database import AddEvents, ClusterChangeWatcher, JobToValidate, ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob


class TidbDatabase(MysqlDatabase):
    supports_tidb = True
    _tikv_settings: TikvSettings | None = None
    """The TiKV cluster's settings, once it is verified to belong to this TiDB."""
    _scenario_tables: Sequence[str] = ()
    _store_poller: StorePoller | None = None

    def shard_term(self) -> str:
        return "Region" if "TiDB" in self.driver.describe()["server"] else super().shard_term()

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        """Validate the options ``--pd`` and ``--pre-split`` before connecting."""
        _tikv_settings_from_command_line(job)
        if job.should_pre_split_table:
            check_job_supports_pre_split(job)

    @asynccontextmanager
    async def protect_server_during_job(self, running: RunningJob, intent: JobToValidate) -> AsyncIterator[None]:
        if running.job.should_pre_split_table:
            check_server_can_split_regions(self.driver)
        if (cluster := _tikv_settings_from_command_line(running.job)) is not None:
            if self.driver.is_tidb:
                from ycsbpy.databases.tidb.cluster import check_same_cluster

                await check_same_cluster(self.driver, cluster)
                self._tikv_settings, self._scenario_tables = cluster, intent.scenario_tables
            else:
                running.warn(f"--pd: has no effect: it needs TiDB, and the server is {running.driver_info['server']}")
        yield

    async def check_pre_split_supported(self, notify: Notify) -> None:
        driver = cast("MysqlDriver", self.create_additional_driver())
        async with open_driver(driver, notify):
            check_server_can_split_regions(driver)

    async def prepare_table_for_load(self, running: RunningJob) -> None:
        if running.pre_splits_table:
            running.notify(await pre_split(running.job, self.driver, running.warn))

    def add_storage_monitoring(self, watcher: ServerStatsWatcher, job: Job) -> ServerStatsWatcher:
        if self._tikv_settings is None:
            return watcher
        from ycsbpy.databases.tidb.cluster import ClusterWatcher

        tables = self._scenario_tables or [job.workload.table]
        return ClusterWatcher(watcher, self.driver, self._tikv_settings, tables)

    @asynccontextmanager
    async def record_cluster_events(self, running: RunningJob, add_events: AddEvents) -> AsyncIterator[None]:
        if self._tikv_settings is None:
            yield
            return
        from ycsbpy.databases.tikv.observe.events import record_pd_events

        with record_pd_events(running.job, self._tikv_settings, add_events) as self._store_poller:
            yield

    def create_settling_watcher(self, job: Job) -> ClusterChangeWatcher | None:
        cluster = _tikv_settings_from_command_line(job)
        if cluster is None or not self.driver.is_tidb:
            return None
        from ycsbpy.databases.tikv.observe.settling import create_settling_watcher

        return create_settling_watcher(job, cluster, self._store_poller)


def _tikv_settings_from_command_line(job: Job) -> TikvSettings | None:
    """Return the settings for connecting to the TiKV cluster, or ``None`` unless the command line gives a PD address.

    An address from a properties file is ignored, because it may be for another cluster. Raises ``UsageError``.
    """
    return TikvSettings.from_config(job.config) if job.config.rank("tikv.pd") >= Rank.OPTION else None
