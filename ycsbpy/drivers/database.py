"""The interface between jobs and a database: its driver, address, safety checks and monitoring.

``DatabaseUnderTest`` is enough for a server that the user runs. Subclasses, such as TiKV's, can also find, start or
monitor a cluster. A driver selects its subclass by declaring ``cluster_support_class_path``.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Mapping
from contextlib import asynccontextmanager, contextmanager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.config import Setting
from ycsbpy.config.settings import format_setting
from ycsbpy.config.user_code import call_from_config
from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import SelectedDriver, choose_driver
from ycsbpy.drivers.user_drivers import mistakes_as_driver_errors
from ycsbpy.errors import DriverError, NotSupportedError
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.observe.events import record_cluster_events

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.drivers.capabilities import JobToValidate, ServerStatsWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.runner.phase_runner import PhaseRunner, PhaseWatcher


def make_database(name: str, config: Config, driver: DriverBase | None = None) -> DatabaseUnderTest:
    """Create the ``DatabaseUnderTest`` for a database name or an open driver, without connecting.

    Raises the errors of ``choose_driver``.
    """
    if driver is None:
        choice = choose_driver(name, config)
    elif isinstance(driver, Driver | SyncDriver):
        choice = SelectedDriver(driver.name, type(driver))
    else:
        raise DriverError(f"{type(driver).__name__} is neither a Driver nor a SyncDriver")
    kind = capabilities_of(choice.driver_class if driver is None else driver).cluster_support_class_path
    made: DatabaseUnderTest = (pkgutil.resolve_name(kind) if kind else DatabaseUnderTest)(choice, config, driver)
    return made


class PinnedBuild(NamedTuple):
    """A build of a database. ``database`` is the name that selects it, and ``driver_info`` describes it for reports,
    with its fingerprint as ``build``."""

    database: str
    driver_info: dict[str, str]


class DatabaseUnderTest:
    """The database that a job benchmarks. It creates the driver, and has hooks for safety checks and monitoring.

    ``user_driver`` is the open driver that the user passed, if any. ``cluster_info`` describes the cluster in the
    report.
    """

    def __init__(self, choice: SelectedDriver, config: Config, user_driver: Driver | SyncDriver | None = None) -> None:
        self.choice = choice
        self.config = config
        self.user_driver = user_driver
        self.capabilities = capabilities_of(choice.driver_class if user_driver is None else user_driver)
        self.cluster_info = {"kind": "none"}
        self.is_fresh = False
        """Whether the database was started for this command."""
        self._driver: Driver | SyncDriver | None = None
        self._driver_settings = _SettingsAccessTracker(config.settings)

    # -- without a server

    def driver(self) -> Driver | SyncDriver:
        """Return the database's driver. Unless the user supplied one, it is created on first use and cached.

        Raises ``UsageError`` if the driver does not support the properties.
        """
        if self.user_driver is not None:
            return self.user_driver
        if self._driver is None:
            self._driver_settings = _SettingsAccessTracker(self.config.settings)
            self._driver = self._new_driver(replace(self.config, settings=self._driver_settings))
        return self._driver

    def create_additional_driver(self) -> Driver | SyncDriver:
        """Create another driver with the job's settings and separate connections."""
        return self._new_driver(self.config)

    def _new_driver(self, config: Config) -> Driver | SyncDriver:
        with mistakes_as_driver_errors():
            driver = call_from_config(self.choice.driver_class, DriverBase, config=config)
        assert isinstance(driver, Driver | SyncDriver)  # the registry has checked the class
        return driver

    def reconfigure(self, config: Config) -> bool:
        """Switch to a new configuration. Return True if the driver must be recreated because a setting that it uses has
        changed."""
        self.config = self.with_discovered_address(config)
        if self._driver_settings.replace_if_used_values_unchanged(self.config.settings):
            return False
        self._driver = None
        return True

    def driver_for_config_validation(self) -> DriverBase | None:
        """Return a driver against which a job can be validated without connecting, or ``None`` if the driver cannot be
        created yet."""
        return self.driver()

    def check_job_is_supported(self, job: Job, warn: Notify) -> None:
        """Raise ``UsageError`` if this kind of database does not support the job."""
        if job.should_pre_split_table:
            setting = format_setting(job.config, "presplit")
            raise NotSupportedError(f"{setting} needs TiKV or TiDB, not {self.choice.name}; leave it out")

    @property
    def has_address(self) -> bool:
        """Whether the configuration specifies the database's address."""
        return True

    def describe_address(self) -> str:
        """Describe the server's address for messages. Return an empty string if it is unknown."""
        address = self.capabilities.get_server_address
        return "" if address is None else f"server at {printable(address(self.driver()), 200)}"

    def timeouts(self) -> Mapping[str, float]:
        """Return the driver's timeouts in seconds, by property. The result is empty if they are unknown."""
        get_timeouts = self.capabilities.get_timeouts
        driver = self.driver_for_config_validation()
        return {} if get_timeouts is None or driver is None else get_timeouts(driver)

    def with_discovered_address(self, config: Config) -> Config:
        """Return ``config`` with the address at which the database was discovered."""
        return config

    def for_use_outside_job_event_loop(self) -> DatabaseUnderTest:
        """Return an equivalent ``DatabaseUnderTest`` that can be used outside the job's event loop."""
        return self

    def pin_build(self, notify: Notify) -> AbstractAsyncContextManager[PinnedBuild]:
        """Build a database that is given as source code, and keep that build for the context, whatever happens to the
        source. Raises ``DriverError``."""
        raise NotImplementedError

    # -- reading

    @asynccontextmanager
    async def find_or_start_cluster(
        self, notify: Notify, *, may_start: bool = True, is_judged: bool = False
    ) -> AsyncIterator[None]:
        """Discover the database, or start one for the duration of the context.

        Raises ``NoClusterError`` if there is none and ``may_start`` is false, or if the command ``is_judged`` by an SLO
        or a gate.
        """
        yield

    @property
    def may_ingest_files(self) -> bool:
        """Whether this kind of server takes a table as files. ``can_ingest_files`` asks the server itself."""
        return False

    async def can_ingest_files(self, running: RunningJob) -> bool:
        """Return whether the job can safely send its records as files. ``get_phase_runner`` must then do that."""
        return False

    async def find_unavailable_servers(self, driver: Driver | SyncDriver) -> Sequence[str]:
        """Describe each server that should take a share of the load, but is down."""
        find = self.capabilities.find_unavailable_servers
        return () if find is None else await find(driver)

    @asynccontextmanager
    async def protect_server_during_job(
        self, running: RunningJob, driver: Driver | SyncDriver, intent: JobToValidate
    ) -> AsyncIterator[None]:
        """Protect the database from the job: reject a harmful job on entry, and stop the job later if needed, for
        example when a disk fills up. By default, do nothing."""
        yield

    async def check_raw_or_txn_mode_is_safe(self, notify: Notify) -> None:
        """Raise ``UsageError`` if the configured access mode is unsafe for this database, even for reads.

        For example, TiKV's raw API must not be used on a cluster that holds transactional data.
        """

    def check_writes_are_safe(self, notify: Notify, table: str = "") -> None:
        """Raise ``UsageError`` if writes would harm the database. ``table`` overrides the configured table."""

    async def check_pre_split_supported(self, notify: Notify) -> None:
        """Query the server, and raise ``UsageError`` if it does not support ``--pre-split``."""

    def check_compatible_with(self, others: Iterable[DatabaseUnderTest]) -> None:
        """Raise ``UsageError`` if benchmarks on this database and on one of ``others`` would interfere with each other.
        By default, they never do."""

    async def check_drop_is_safe(self, notify: Notify) -> None:
        """Raise ``UsageError`` if it is unsafe to delete the table, for example because a disk has too little space to
        log the deletions."""

    def format_drop_table_prompt(self, *, all_keys: bool) -> str:
        """Return the confirmation prompt for dropping the table."""
        question = f"Delete the table {printable(self.config.text('table'))} from {self.choice.name}"
        return f"{question}, even if no benchmark wrote it?" if all_keys else f"{question}?"

    # -- writing

    @asynccontextmanager
    async def open_driver_for_drop(self, notify: Notify) -> AsyncIterator[tuple[Driver | SyncDriver, Config]]:
        """Open a driver for dropping the table. Yield the driver, and the configuration that determines which keys
        belong to the table."""
        async with open_driver(self.driver(), notify) if self.user_driver is None else nullcontext():
            yield self.driver(), self.config

    async def prepare_table_for_load(self, running: RunningJob, driver: Driver | SyncDriver) -> None:
        """Prepare the newly created table for a load, for example by pre-splitting it."""

    def get_phase_runner(self, running: RunningJob) -> PhaseRunner | None:
        """Return a function that runs the job's measured phase instead of the usual clients, if there is one."""
        return None

    @asynccontextmanager
    async def record_cluster_events(self, running: RunningJob) -> AsyncIterator[None]:
        """Record cluster events, such as leader changes, for the duration of the context."""
        cluster, job = self._tikv_cluster_settings(), running.job
        polls_pd = not job.settings.shard.index and job.config.boolean("events")  # only one shard polls PD
        pd, tls = (cluster.pd, cluster.tls_files) if cluster is not None and polls_pd else ((), None)
        with record_cluster_events(running.observer, pd, tls) as events:
            running.observer = events
            running.store_poller = events.store_poller
            yield
        running.events += events.events

    def _tikv_cluster_settings(self) -> TikvSettings | None:
        """Return the settings of the underlying TiKV cluster, if there is one, so that its events can be recorded."""
        return None

    def tikv_cluster_to_watch(self, job: Job) -> TikvSettings | None:
        """Return the settings of the underlying TiKV cluster, if any. This also works in the parent of workers."""
        return self._tikv_cluster_settings()

    def list_store_watchers(self, job: Job) -> list[PhaseWatcher]:
        """Return the watchers that record the metrics of a cluster's stores, if the driver has no watcher for them."""
        return []

    def add_storage_monitoring(self, watcher: ServerStatsWatcher, job: Job) -> ServerStatsWatcher:
        """Extend a collector of server statistics to the database's storage layer, such as TiKV below TiDB. By default,
        return ``watcher`` unchanged."""
        return watcher

    @contextmanager
    def attach_dashboard_observer(self, observer: ProgressObserver) -> Iterator[ProgressObserver]:
        """Yield an observer that also sends live metrics to the database's dashboard, if it has one."""
        yield observer


class _SettingsAccessTracker(Mapping[str, Setting]):
    """A mapping of settings that tracks which of them the driver has read."""

    def __init__(self, settings: Mapping[str, Setting]) -> None:
        self._settings = settings
        self._accessed: set[str] = set()

    def __getitem__(self, name: str) -> Setting:
        self._accessed.add(name)
        return self._settings[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._settings)

    def __len__(self) -> int:
        return len(self._settings)

    def replace_if_used_values_unchanged(self, settings: Mapping[str, Setting]) -> bool:
        """Switch to new ``settings``, unless that would change a value that the driver has already read. Return whether
        the switch was made."""
        if any(self._settings[name].value != settings[name].value for name in self._accessed & self._settings.keys()):
            return False
        self._settings = settings
        return True
