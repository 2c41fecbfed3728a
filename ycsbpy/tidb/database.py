"""The database of a command with MySQL's driver. Only the open driver knows whether its server is TiDB."""

from __future__ import annotations

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, cast

from ycsbpy.jobs.database import Database
from ycsbpy.jobs.opening import opened
from ycsbpy.tidb.pre_split import check_pre_split, check_server_splits, pre_split

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.capabilities import Intent
    from ycsbpy.drivers.servers.sql.mysql import MysqlDriver
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob

__all__ = ["TidbDatabase"]


class TidbDatabase(Database):
    def check_job(self, job: Job, warn: Say) -> None:
        if job.splits:
            check_pre_split(job)

    @asynccontextmanager
    async def guarded(self, running: RunningJob, driver: Driver | SyncDriver, intent: Intent) -> AsyncIterator[None]:
        if running.job.splits:
            check_server_splits(_of_mysql(driver))
        yield

    async def check_splits(self, say: Say) -> None:
        driver = self.second_driver()
        async with opened(driver, say):
            check_server_splits(_of_mysql(driver))

    async def prepare(self, running: RunningJob, driver: Driver | SyncDriver) -> None:
        if running.splits_table:
            running.say(await pre_split(running.job, _of_mysql(driver), running.warn))


def _of_mysql(driver: Driver | SyncDriver) -> MysqlDriver:
    return cast("MysqlDriver", driver)
