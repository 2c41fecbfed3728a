"""The TiKV-specific steps of a command, used for every driver that sets ``needs_tikv``, including plugins."""

import asyncio
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ycsbpy.config import TikvSettings
from ycsbpy.config.values import format_value, printable
from ycsbpy.databases.tikv.client.store_probes import find_unavailable_stores
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.databases.tikv.find_cluster import Cluster, find_or_start_cluster
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.databases.tikv.safety.disk_space import check_free_space
from ycsbpy.databases.tikv.safety.guard import ClusterSafetyChecker
from ycsbpy.drivers.database import Database, SelectedDriver
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.wording import WarningLine
from ycsbpy.workload.registry import settings_of

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.participant import DatabaseParticipants, Participant
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.ops import Result

_PYTHON_DRIVER = SelectedDriver("python", TikvPythonDriver)
_DEFAULT_MAX_RAFT_ENTRY_BYTES = 8 * 2**20
"""TiKV's default ``raftstore.raft-entry-max-size``."""


class TikvDatabase(Database):
    tikv: TikvSettings
    _explicit_settings: TikvSettings | None = None
    _discovered_pd: tuple[str, str] | None = None
    """The discovered PD addresses, and how they were found."""

    @property
    def has_native_engine(self) -> bool:
        kind = self.choice.driver_class
        return issubclass(kind, TikvDriver) and kind.engine_adapter_class is not None

    # -- the driver, which may also be a plugin

    def configure(self, config: Config, settings: TikvSettings | None = None) -> None:
        """Determine the TiKV connection settings.

        If the user passes a driver instance, its settings take precedence over ``config``, which may name a different
        cluster or none.
        """
        super().configure(config)
        if isinstance(drivers_own := getattr(self.user_driver, "settings", None), TikvSettings):
            settings = drivers_own
        self._explicit_settings = settings
        self.tikv = settings or self.choice.tikv_settings or TikvSettings.from_config(config)

    def _new_driver(self, config: Config) -> Driver | SyncDriver:
        if issubclass(self.choice.driver_class, TikvDriver):
            return self.choice.driver_class.from_settings(self.tikv, config)
        return super()._new_driver(config)

    def reconfigure(self, config: Config) -> bool:
        return self._apply_settings(
            config, self._explicit_settings or TikvSettings.from_config(self.with_discovered_address(config))
        )

    def _apply_settings(self, config: Config, settings: TikvSettings) -> bool:
        """Apply a new configuration and TiKV settings. Return whether the driver must be recreated."""
        has_changed, self.tikv = settings != self.tikv, settings
        if has_changed:
            self._driver = None
        return super().reconfigure(config) or has_changed

    def driver_for_config_validation(self) -> DriverBase | None:
        if self.user_driver is not None or self.has_address:
            return self.driver
        if issubclass(self.choice.driver_class, TikvDriver):
            return self.choice.driver_class.from_settings(replace(self.tikv, pd=("unknown:0",)), self.config)
        return None

    def _built_in_driver(self) -> TikvDriver | None:
        if not issubclass(self.choice.driver_class, TikvDriver):
            return None
        return cast("TikvDriver", self.driver_for_config_validation())

    def server_address(self) -> str | None:
        driver = self._built_in_driver()
        return None if driver is None else ",".join(driver.settings.pd)

    def timeouts(self) -> dict[str, float]:
        driver = self._built_in_driver()
        return {} if driver is None else {"tikv.timeout": driver.settings.timeout_seconds}

    def set_progress_callback(self, notify: Notify) -> None:
        if isinstance(self.driver, TikvDriver):
            self.driver.reports_waits_to(notify)

    def get_catalog(self, config: Config, known_metadata_names: Callable[[], Sequence[str]] = tuple) -> Catalog:
        from ycsbpy.databases.tikv.catalog import TikvCatalog

        own = self.driver.catalog()
        return TikvCatalog(self.driver, config, known_metadata_names) if own is None else own

    def create_engine_adapter(self) -> NativeEngineAdapter | None:
        kind = self.choice.driver_class
        if issubclass(kind, TikvDriver) and kind.engine_adapter_class is not None:
            return kind.engine_adapter_class(self.driver)
        return None

    def ttl_insert_function(self) -> Callable[..., Awaitable[Result]] | None:
        driver = self.driver
        if isinstance(driver, TikvDriver) and "tikv.ttl" not in driver.refusals(replace(driver.settings, ttl=1)):
            return driver.insert
        return None

    def shard_term(self) -> str:
        return "Region"

    # -- without a server

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        if job.should_pre_split_table:
            from ycsbpy.databases.tikv.tables.pre_split import check_pre_split_supported

            check_pre_split_supported(job.workload, self.choice.driver_class)
        if (settings := settings_of(job.workload)) and settings.largest_record > _DEFAULT_MAX_RAFT_ENTRY_BYTES:
            mib = format_value(round(settings.largest_record / 2**20, 1))
            warn(f"records have up to {mib} MiB; TiKV rejects those above 8 MiB unless raft-entry-max-size is raised")

    @property
    def has_address(self) -> bool:
        return bool(self.tikv.pd)

    def describe_address(self) -> str:
        return f"PD at {','.join(self.tikv.pd)}" if self.has_address else "on the cluster that is found when it runs"

    def with_discovered_address(self, config: Config) -> Config:
        return config if self._discovered_pd is None else config.with_value("tikv.pd", *self._discovered_pd)

    def for_use_outside_job_event_loop(self) -> Database:
        if self._explicit_settings is None:
            return self
        database = TikvDatabase(_PYTHON_DRIVER)
        database.configure(self.config, self.tikv)
        return database

    # -- reading

    @asynccontextmanager
    async def find_or_start_cluster(
        self, notify: Notify, *, may_start: bool = True, is_judged: bool = False
    ) -> AsyncIterator[None]:
        finding = find_or_start_cluster(self.config, self.tikv, notify, may_start=may_start, is_judged=is_judged)
        async with finding as cluster:
            self.cluster_info, self.is_fresh = cluster.discovery_details, cluster.is_newly_started
            self._discovered_pd = cluster.discovery_details["pd"], cluster.discovery_details["kind"]
            self._apply_settings(self.config, self._explicit_settings or cluster.tikv_settings)
            yield

    def _cluster(self) -> Cluster:
        return Cluster(self.cluster_info, self.config, self.tikv, self.is_fresh)

    def _new_safety_checker(self, notify: Notify) -> ClusterSafetyChecker:
        return ClusterSafetyChecker(self._cluster(), lambda problem: notify(WarningLine(str(problem))), notify=notify)

    @property
    def counts_cost(self) -> bool:
        return not self._cluster().is_tikv_emulator

    def may_ingest_files(self) -> bool:
        return not self._cluster().is_tikv_emulator

    async def create_file_ingest(self, running: RunningJob) -> Participant | None:
        from ycsbpy.databases.tikv.ingest.checks import find_stores_for_files
        from ycsbpy.databases.tikv.ingest.phase import FileIngest

        stores = await find_stores_for_files(running, self._cluster(), self.choice.driver_class)
        return FileIngest(running, self.tikv, stores) if stores else None

    def list_participants(self, running: RunningJob) -> DatabaseParticipants:
        from ycsbpy.databases.tikv.participants import list_participants

        return list_participants(running, self._cluster(), is_discovered=self._discovered_pd is not None)

    async def find_unavailable_servers(self) -> Sequence[str]:
        if self.is_fresh:
            return ()
        guard = ClusterSafetyChecker(self._cluster(), lambda _: None, self.driver)
        with closing(guard.new_pd_lookup_client()) as directory:
            return await find_unavailable_stores(directory, self.tikv)

    async def check_raw_or_txn_mode_is_safe(self, notify: Notify) -> None:
        await self._new_safety_checker(notify).check_raw_access_is_safe(self.config.text("table"))

    def check_writes_are_safe(self, notify: Notify, table: str = "") -> None:
        self._new_safety_checker(notify).reject_damaging_writes(table or self.config.text("table"))

    def check_compatible_with(self, others: Iterable[Database]) -> None:
        guard, tikv = self._new_safety_checker(lambda _: None), self.tikv
        same = (other for other in others if isinstance(other, TikvDatabase) and other.identity == self.identity)
        if any(other.tikv.type != tikv.type for other in same) and tikv.apiversion != "V2":
            guard.reject_unless_forced(
                "raw and transactional variants harm each other's data", "use two clusters, or API V2"
            )

    @property
    def identity(self) -> str:
        """The cluster ID, or else the PD addresses. Available once the cluster has been found."""
        return self.cluster_info.get("cluster_id", self.cluster_info["pd"])

    async def read_server_builds(self) -> str:
        from ycsbpy.databases.tikv.observe.pd_http import PdHttp, StoreView, answer_or

        stores = await asyncio.to_thread(answer_or, PdHttp(self.config.items("tikv.pd")).stores, list[StoreView]())
        return ", ".join(dict.fromkeys(f"TiKV {store.version} of commit {store.git_hash[:12]}" for store in stores))

    async def check_drop_is_safe(self, notify: Notify) -> None:
        self.check_writes_are_safe(notify)
        # Deletions count as raw writes.
        await check_free_space(self._new_safety_checker(notify), replace(self.tikv, type="raw"))

    def format_drop_table_prompt(self, *, all_keys: bool) -> str:
        table, cluster = printable(self.config.text("table")), f"the cluster at {self.cluster_info['pd']}"
        if all_keys:
            return f'Delete all keys that begin with "{table}:" from {cluster}?'
        return f"Delete the table {table} from {cluster}?"

    # -- writing

    @asynccontextmanager
    async def open_driver_for_drop(self, notify: Notify) -> AsyncIterator[tuple[Driver, Config]]:
        # The driver would refuse a table that has both raw and transactional data, so it is opened for another one.
        config = self.config.with_value("table", "ycsbpy.none", "drop")
        driver = TikvPythonDriver.from_settings(replace(self.tikv, replica_read="leader"), config)
        async with open_driver(driver, notify):
            driver.use_reserve()
            yield driver, _split_table_name_at_colon(self.config)


def _split_table_name_at_colon(config: Config) -> Config:
    """Return a configuration that addresses the same keys, but has no colon in its table name.

    go-ycsb allows a table name such as ``a:b``, but ycsbpy does not. To drop that table, ycsbpy treats it as table
    ``a`` with the key prefix ``b:``.
    """
    outer, colon, inner = config.text("table").partition(":")
    if not colon:
        return config
    config = config.with_value("keyprefix", f"{inner}:{config.text('keyprefix')}", "drop")
    return config.with_value("table", outer, "drop")
