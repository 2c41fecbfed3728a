"""Adds two TiDB features to the MySQL driver: splitting tables into Regions before a load, and collecting metrics from
TiKV. Whether the server is TiDB is known only after connecting."""

from __future__ import annotations

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, cast

from ycsbpy.config import Rank, TikvSettings
from ycsbpy.databases.tidb.pre_split import check_job_supports_pre_split, check_server_can_split_regions, pre_split
from ycsbpy.drivers.database import DatabaseUnderTest
from ycsbpy.jobs.driver_context import open_driver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.databases.mysql.driver import MysqlDriver
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.capabilities import JobToValidate, ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob


class TidbDatabase(DatabaseUnderTest):
    _tikv_settings: TikvSettings | None = None
    """The TiKV cluster's settings, once it is verified to belong to this TiDB."""
    _scenario_tables: Sequence[str] = ()

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        """Validate the options ``--pd`` and ``--pre-split`` before connecting."""
        _tikv_settings_from_command_line(job)
        if job.should_pre_split_table:
            check_job_supports_pre_split(job)

    @asynccontextmanager
    async def protect_server_during_job(
        self, running: RunningJob, driver: Driver | SyncDriver, intent: JobToValidate
    ) -> AsyncIterator[None]:
        if running.job.should_pre_split_table:
            check_server_can_split_regions(_as_mysql_driver(driver))
        if (cluster := _tikv_settings_from_command_line(running.job)) is not None:
            if _as_mysql_driver(driver).is_tidb:
                from ycsbpy.databases.tidb.cluster import check_same_cluster

                await check_same_cluster(_as_mysql_driver(driver), cluster)
                self._tikv_settings, self._scenario_tables = cluster, intent.scenario_tables
            else:
                running.warn(f"--pd: has no effect: it needs TiDB, and the server is {running.driver_info['server']}")
        yield

    async def check_pre_split_supported(self, notify: Notify) -> None:
        driver = self.create_additional_driver()
        async with open_driver(driver, notify):
            check_server_can_split_regions(_as_mysql_driver(driver))

    async def prepare_table_for_load(self, running: RunningJob, driver: Driver | SyncDriver) -> None:
        if running.pre_splits_table:
            running.notify(await pre_split(running.job, _as_mysql_driver(driver), running.warn))

    def add_storage_monitoring(self, watcher: ServerStatsWatcher, job: Job) -> ServerStatsWatcher:
        if self._tikv_settings is None:
            return watcher
        from ycsbpy.databases.tidb.cluster import ClusterWatcher

        tables = self._scenario_tables or [job.workload.table]
        return ClusterWatcher(watcher, _as_mysql_driver(self.driver()), self._tikv_settings, tables)

    def _tikv_cluster_settings(self) -> TikvSettings | None:
        return self._tikv_settings

    def tikv_cluster_to_watch(self, job: Job) -> TikvSettings | None:
        cluster = _tikv_settings_from_command_line(job)
        return cluster if cluster is not None and _as_mysql_driver(self.driver()).is_tidb else None


def _tikv_settings_from_command_line(job: Job) -> TikvSettings | None:
    """Return the settings for connecting to the TiKV cluster, or ``None`` unless the command line gives a PD address.

    An address from a properties file is ignored, because it may be for another cluster. Raises ``UsageError``.
    """
    return TikvSettings.from_config(job.config) if job.config.rank("tikv.pd") >= Rank.OPTION else None


def _as_mysql_driver(driver: Driver | SyncDriver) -> MysqlDriver:
    return cast("MysqlDriver", driver)
