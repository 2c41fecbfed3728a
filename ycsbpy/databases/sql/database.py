"""The subclass of ``Database`` that the SQL servers share."""

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.watcher import ServerStatsMonitor
from ycsbpy.drivers.database import Database, ServerStatsWatcher
from ycsbpy.drivers.force import refuse_unless_forced

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.sql.driver import SqlDriver
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.drivers.scenario_tables import ScenarioTableManager
    from ycsbpy.measure.problems import Problem


class SqlDatabase(Database):
    driver: SqlDriver
    supported_query_apis = frozenset({"keys", "sql"})
    has_scenario_tables = True
    counts_cost = True

    def driver_config(self) -> Config:
        return self.driver.config

    def server_address(self) -> str:
        return self.driver.dialect.address

    def timeouts(self) -> dict[str, float]:
        return {f"{self.driver.name}.timeout": self.driver.dialect.login.statement_timeout_s}

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        self.driver.create_preflight_checker(intent).check_record_size_limits()

    def validate_and_split_statements(self, arguments: tuple[Any, ...]) -> list[str] | None:
        from ycsbpy.databases.sql.statements.builder import validate_sql_call

        text, values = arguments
        return validate_sql_call(self.driver.dialect.syntax, text, values)

    def create_table_manager(self) -> ScenarioTableManager:
        return self.driver.create_table_manager()

    def create_server_watcher(self) -> ServerStatsWatcher:
        return ServerStatsMonitor(self.driver.read_stats_and_table_options, self.driver.ping)

    def does_insert_overwrite(self, table: str) -> bool:
        return self.driver.statements.layout(table).can_upsert

    async def wait_for_cancellations(self) -> Problem | None:
        return await self.driver.dialect.cancellations.wait_for_cancellations()

    async def find_unavailable_servers(self) -> Sequence[str]:
        return await self.driver.dialect.find_unavailable_servers()

    async def _check_probes_stand_for_tables(self, intent: JobToValidate) -> None:
        """Refuse ``--check-writes`` if the workload's tables can lose writes that the probes' table would keep."""
        if intent.command != "run" or not intent.config.boolean("check.writes"):
            return
        manager = self.driver.create_table_manager()
        if reason := await manager.why_less_durable_than_new_table(await manager.tables_of_job(intent)):
            danger = f"--check-writes: {reason}, so it can lose writes while the probes' table loses none"
            intent.warn(refuse_unless_forced(intent.config, danger, "run without --check-writes").text)
