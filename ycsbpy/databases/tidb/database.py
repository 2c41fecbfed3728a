"""Adds two TiDB features to the MySQL driver: splitting tables into Regions before a load, and collecting metrics from
TiKV. Whether the server is TiDB is known only after connecting."""

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, cast

from ycsbpy.config import Rank, TikvSettings
from ycsbpy.databases.mysql.database import MysqlDatabase
from ycsbpy.databases.tidb.pre_split import check_job_supports_pre_split, check_server_can_split_regions, pre_split
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.jobs.participant import DatabaseParticipants, Participant

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.databases.mysql.driver import MysqlDriver
    from ycsbpy.drivers.database import ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob


class TidbDatabase(MysqlDatabase):
    traits = MysqlDatabase.traits._replace(supports_tidb=True, can_pre_split=True)
    _storage: _Storage | None = None

    def shard_term(self) -> str:
        return "Region" if "TiDB" in self.driver.describe()["server"] else super().shard_term()

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        """Validate the options ``--pd`` and ``--pre-split`` before connecting."""
        _tikv_settings_from_command_line(job)
        if job.should_pre_split_table:
            check_job_supports_pre_split(job)

    async def check_pre_split_supported(self, notify: Notify) -> None:
        driver = cast("MysqlDriver", self.create_additional_driver())
        async with open_driver(driver, notify):
            check_server_can_split_regions(driver)

    def list_participants(self, running: RunningJob) -> DatabaseParticipants:
        layout = [_PreSplit(running)] if running.job.should_pre_split_table else []
        if (cluster := _tikv_settings_from_command_line(running.job)) is None:
            return DatabaseParticipants(table_layout=layout)
        storage = _Storage(running, cluster)
        if not self.driver.is_tidb:
            return DatabaseParticipants(guards=[storage], table_layout=layout)
        from ycsbpy.databases.tikv.observe.participants import PdEvents, Settling

        self._storage, events = storage, PdEvents(running, cluster)
        return DatabaseParticipants([storage], [events], layout, [Settling(events)])

    def create_server_watcher(self) -> ServerStatsWatcher:
        watcher = super().create_server_watcher()
        return watcher if self._storage is None else self._storage.extend(watcher)


class _PreSplit(Participant):
    async def admit(self, stack: AsyncExitStack) -> None:
        check_server_can_split_regions(_driver_of(self.running))

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        running = self.running
        if running.pre_splits_table and not running.stop.reason:
            await running.stop.unless_requested(self._split())
        yield

    async def _split(self) -> None:
        running = self.running
        running.notify(await pre_split(running.job, _driver_of(running), running.warn))


class _Storage(Participant):
    """The TiKV cluster that ``--pd`` names. It must belong to this TiDB."""

    def __init__(self, running: RunningJob, cluster: TikvSettings) -> None:
        super().__init__(running)
        self._cluster = cluster

    async def admit(self, stack: AsyncExitStack) -> None:
        running = self.running
        if _driver_of(running).is_tidb:
            from ycsbpy.databases.tidb.cluster import check_same_cluster

            await check_same_cluster(_driver_of(running), self._cluster)
        else:
            running.warn(f"--pd: has no effect: it needs TiDB, and the server is {running.driver_info['server']}")

    def extend(self, watcher: ServerStatsWatcher) -> ServerStatsWatcher:
        """Add the stores' statistics to those of TiDB."""
        from ycsbpy.databases.tidb.cluster import ClusterWatcher

        tables = self.running.intent.scenario_tables or [self.running.job.workload.table]
        return ClusterWatcher(watcher, _driver_of(self.running), self._cluster, tables)


def _driver_of(running: RunningJob) -> MysqlDriver:
    return cast("MysqlDriver", running.driver)


def _tikv_settings_from_command_line(job: Job) -> TikvSettings | None:
    """Return the settings for connecting to the TiKV cluster, or ``None`` unless the command line gives a PD address.

    An address from a properties file is ignored, because it may be for another cluster. Raises ``UsageError``.
    """
    return TikvSettings.from_config(job.config) if job.config.rank("tikv.pd") >= Rank.OPTION else None
