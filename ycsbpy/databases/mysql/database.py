"""The subclass of ``Database`` for MySQL and MariaDB. TiDB's extends it."""

import asyncio
from typing import TYPE_CHECKING

from asyncmy.errors import MySQLError

from ycsbpy.databases.mysql.driver import MysqlAdapter, MysqlDriver
from ycsbpy.databases.sql.database import SqlDatabase
from ycsbpy.drivers.database import Traits
from ycsbpy.jobs.ingest_batches import IngestBatches

if TYPE_CHECKING:
    from ycsbpy.drivers.database import JobToValidate


_LOGIN_REFUSAL_CODES = frozenset({1044, 1045, 1049, 1130, 1698})


class MysqlDatabase(SqlDatabase):
    driver: MysqlDriver
    traits = Traits(skips_noop_updates=True)

    def is_login_refusal(self, error: BaseException) -> bool:
        return isinstance(error, MySQLError) and not _LOGIN_REFUSAL_CODES.isdisjoint(error.args[:1])

    def create_engine_adapter(self) -> MysqlAdapter:
        return MysqlAdapter(self.driver)

    def shard_term(self) -> str:
        return "shard" if any(mark in self.driver.describe()["server"] for mark in ("Vitess", "OceanBase")) else ""

    def batches_for_key_order(self) -> IngestBatches | None:
        if self.driver.is_tidb or self.shard_term():
            return None
        return IngestBatches(max_records=1000, max_bytes=2 << 20, clients=2)

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await self.driver.create_preflight_checker(intent).check_server_can_run_job()
        await self._check_probes_stand_for_tables(intent)
        dialect = self.driver.dialect
        if dialect.is_benchmark_run_phase and (seconds := sum(each.stale_read_lag_s for each in dialect.variables)):
            intent.warn(f"tidb_read_staleness: the run first waits {seconds} s, so that it sees all loaded rows")
            await asyncio.sleep(seconds)

    async def may_read_stale_data(self) -> bool:
        return await self.driver.may_read_stale_data()
