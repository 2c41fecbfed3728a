"""PostgreSQL's subclass of ``Database``."""

from typing import TYPE_CHECKING

import asyncpg

from ycsbpy.databases.postgres.driver import PostgresAdapter, PostgresDriver
from ycsbpy.databases.postgres.settings import LoginRefusedError
from ycsbpy.databases.sql.database import SqlDatabase
from ycsbpy.jobs.ingest_batches import IngestBatches

if TYPE_CHECKING:
    from ycsbpy.drivers.database import JobToValidate


_LOGIN_REFUSALS = (LoginRefusedError, asyncpg.InvalidAuthorizationSpecificationError, asyncpg.InvalidCatalogNameError)


class PostgresDatabase(SqlDatabase):
    driver: PostgresDriver

    def is_login_refusal(self, error: BaseException) -> bool:
        return isinstance(error, _LOGIN_REFUSALS)

    def timeouts(self) -> dict[str, float]:
        return {**super().timeouts(), "pg.connect_timeout": self.driver.dialect.settings.connect_timeout_s}

    def create_engine_adapter(self) -> PostgresAdapter:
        return PostgresAdapter(self.driver)

    def shard_term(self) -> str:
        return "shard" if any(mark in self.driver.describe()["server"] for mark in ("CockroachDB", "-YB-")) else ""

    def batches_for_key_order(self) -> IngestBatches | None:
        return None if self.shard_term() else IngestBatches(max_records=1000, max_bytes=2 << 20, clients=4)

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await self.driver.check_server_can_run_job(intent)
        await self._check_probes_stand_for_tables(intent)

    async def may_read_stale_data(self) -> bool:
        return self.driver.dialect.server_is_read_only or self.driver.dialect.settings.load_balance_hosts

    async def protect_replication(self, table: str) -> None:
        await self.driver.replication.protect(table)

    async def why_not_replicated(self, table: str) -> str:
        return await self.driver.replication.why_not_replicated(table)
