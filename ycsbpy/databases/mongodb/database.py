"""MongoDB's subclass of ``Database``."""

from typing import TYPE_CHECKING

import pymongo
from pymongo.errors import OperationFailure

from ycsbpy.databases.common.watcher import ServerStatsMonitor
from ycsbpy.databases.mongodb import checks
from ycsbpy.databases.mongodb.availability import find_unavailable_servers
from ycsbpy.databases.mongodb.databases import ADMIN_DB
from ycsbpy.databases.mongodb.login import AUTHENTICATION_FAILED_CODE
from ycsbpy.databases.mongodb.native import MongoAdapter
from ycsbpy.databases.mongodb.scenario_tables import MongoTableManager
from ycsbpy.databases.mongodb.unused_settings import unused_settings
from ycsbpy.drivers.database import Database, Traits
from ycsbpy.jobs.ingest_batches import IngestBatches

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.mongodb.driver import MongoDriver
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.measure.problems import Problem


class MongoDatabase(Database):
    driver: MongoDriver
    supported_query_apis = frozenset({"command"})
    has_scenario_tables = True
    counts_cost = True
    traits = Traits(skips_noop_updates=True)

    def is_login_refusal(self, error: BaseException) -> bool:
        return isinstance(error, OperationFailure) and error.code == AUTHENTICATION_FAILED_CODE

    def driver_config(self) -> Config:
        return self.driver.config

    def server_address(self) -> str:
        return self.driver.connector.address

    def timeouts(self) -> dict[str, float]:
        return {"mongodb.timeout": self.driver.config.number("mongodb.timeout")}

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        """Reject a job that MongoDB cannot run, such as one with oversized records."""
        checks.check_record_size(intent)
        for transaction in intent.transaction_option_values:
            if isinstance(transaction, str):
                checks.check_isolation(transaction)
        driver = self.driver
        for warning in filter(
            None, [driver.databases.unused_database_warning(), *unused_settings(driver.config, driver.connector)]
        ):
            intent.warn(warning)

    def create_table_manager(self) -> MongoTableManager:
        driver = self.driver
        return MongoTableManager(driver.catalog(), driver.databases.database_of(driver.config.text("table")))

    def create_engine_adapter(self) -> MongoAdapter:
        return MongoAdapter(self.driver.config, self.driver.connector, self.driver.databases)

    def create_server_watcher(self) -> ServerStatsMonitor:
        return ServerStatsMonitor(self.driver.read_stats, self.driver.ping)

    def shard_term(self) -> str:
        topology = self.driver.connector.client.topology_description.topology_type_name
        return "shard" if topology in ("Sharded", "LoadBalanced") else ""

    def batches_for_key_order(self) -> IngestBatches | None:
        return None if self.shard_term() else IngestBatches(max_records=1000, max_bytes=2 << 20, clients=2)

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await self.driver.check_server(intent)

    async def wait_for_cancellations(self) -> Problem | None:
        return await self.driver.connector.cancellations.wait_for_cancellations()

    async def may_read_stale_data(self) -> bool:
        """Whether reads may go to a secondary, or see only what a majority has."""
        client = self.driver.connector.client
        if client.read_preference != pymongo.ReadPreference.PRIMARY or client.read_concern.level == "majority":
            return True
        state = await self.driver.catalog().run_command_if_allowed(ADMIN_DB, {"isMaster": 1})
        return bool(state.get("secondary"))

    async def find_unavailable_servers(self) -> Sequence[str]:
        return await find_unavailable_servers(self.driver.connector.client)
