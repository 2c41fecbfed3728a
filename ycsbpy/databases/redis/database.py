"""Redis's subclass of ``Database``."""

from typing import TYPE_CHECKING

from ycsbpy.databases.redis.checks import check_job_allowed
from ycsbpy.databases.redis.counters import fetch_info
from ycsbpy.databases.redis.driver import RedisDriver
from ycsbpy.databases.redis.hashes import HashLayout
from ycsbpy.databases.redis.native import RedisAdapter
from ycsbpy.databases.redis.properties import settings_without_effect
from ycsbpy.databases.redis.roles import master_address_of_replica
from ycsbpy.databases.redis.watcher import RedisWatcher
from ycsbpy.drivers.database import Database
from ycsbpy.errors import NotSupportedError
from ycsbpy.jobs.participant import DatabaseParticipants, Participant

if TYPE_CHECKING:
    from collections.abc import Mapping
    from contextlib import AsyncExitStack

    from ycsbpy.config import Config
    from ycsbpy.databases.redis.scenario_tables import RedisTableManager
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.jobs.job import Notify
    from ycsbpy.jobs.running_job import RunningJob


class RedisDatabase(Database):
    driver: RedisDriver
    supported_query_apis = frozenset({"command"})
    has_scenario_tables = True

    def is_login_refusal(self, error: BaseException) -> bool:
        return str(error).startswith(("NOAUTH", "WRONGPASS", "ERR AUTH", "ERR invalid password"))

    def driver_config(self) -> Config:
        return self.driver.config

    def server_address(self) -> str:
        return self.driver.address()

    def timeouts(self) -> Mapping[str, float]:
        return self.driver.settings.timeouts

    def set_progress_callback(self, notify: Notify) -> None:
        self.driver.catalog().set_scan_progress_callback(notify)

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        self.driver.runs_scenario = intent.is_scenario
        if intent.transaction_option_values:
            from ycsbpy.databases.redis.sessions import NO_TRANSACTIONS_MESSAGE

            raise NotSupportedError(NO_TRANSACTIONS_MESSAGE)
        for warning in settings_without_effect(self.driver.config):
            intent.warn(warning)

    def validate_and_split_statements(self, arguments: tuple[object, ...]) -> None:
        from ycsbpy.databases.redis.scenario_commands import check_command_or_pipeline

        check_command_or_pipeline(arguments)

    def create_table_manager(self) -> RedisTableManager:
        from ycsbpy.databases.redis.scenario_tables import RedisTableManager

        return RedisTableManager(self.driver.catalog())

    def create_engine_adapter(self) -> RedisAdapter:
        return RedisAdapter(self.driver.config, self.driver.settings, self.driver.router)

    def create_server_watcher(self) -> RedisWatcher:
        return RedisWatcher(
            self.driver.catalog_router,
            has_info=self.driver.server_version != "unknown",
            has_hashes=isinstance(self.driver.layout, HashLayout),
            is_scenario=self.driver.runs_scenario,
        )

    def shard_term(self) -> str:
        return ""  # a cluster spreads neighbouring keys over all masters

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        await check_job_allowed(self.driver.catalog_router, intent, self.driver.server_info)

    def list_participants(self, running: RunningJob) -> DatabaseParticipants:
        return DatabaseParticipants(guards=[_MemoryLimit(running)])

    async def count_evictions(self) -> dict[str, str] | None:
        if self.driver.server_version == "unknown":  # twemproxy would close the connection
            return None
        router = self.driver.catalog_router
        counts = {}
        for master in router.masters():
            info = await fetch_info(router, master)
            if "evicted_keys" not in info:
                return None
            if info["evicted_keys"] != "0" and not info.get("maxmemory_policy", "").startswith("volatile"):
                counts[info.get("run_id", master.connector.server_label)] = info["evicted_keys"]
        return counts

    async def may_read_stale_data(self) -> bool:
        return bool(master_address_of_replica(self.driver.server_info))


class _MemoryLimit(Participant):
    async def admit(self, stack: AsyncExitStack) -> None:
        driver, intent = self.running.driver, self.running.intent
        assert isinstance(driver, RedisDriver)
        has_limit = driver.server_info.get("maxmemory", "0") != "0"
        is_cluster = driver.settings.is_cluster  # its other masters may have one
        if (has_limit or is_cluster) and (intent.writes_data or intent.config.boolean("check.writes")):
            from ycsbpy.databases.redis.memory import check_memory

            await stack.enter_async_context(await check_memory(self.running, driver, intent))
