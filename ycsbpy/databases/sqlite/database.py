"""SQLite's subclass of ``Database``."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.database import Database, Traits
from ycsbpy.jobs.ingest_batches import IngestBatches

if TYPE_CHECKING:
    from ycsbpy.databases.sqlite.driver import SqliteDriver
    from ycsbpy.drivers.database import JobToValidate


class SqliteDatabase(Database):
    driver: SqliteDriver
    traits = Traits(skips_noop_updates=True)

    def batches_for_key_order(self) -> IngestBatches:
        return IngestBatches(max_records=1000, max_bytes=2 << 20, clients=1)

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await self.driver.catalog().check_job(intent)
