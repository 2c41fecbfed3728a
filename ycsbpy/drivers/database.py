"""``Database``: all that ycsbpy knows about a database beyond the public ``Driver``, which it holds.

Each built-in database has a subclass in its folder, and plugins share the base class. The registry creates them.
"""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.config.config import Setting
from ycsbpy.config.settings import format_setting
from ycsbpy.config.user_code import call_from_config
from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.user_drivers import mistakes_as_driver_errors
from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Iterator, Sequence
    from contextlib import AbstractAsyncContextManager

    from ycsbpy.config import Command, Config, TikvSettings
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.drivers.scenario_tables import ScenarioTableManager
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.impacts import Impact
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.ops import Result
    from ycsbpy.runner.phase_runner import PhaseRunner, PhaseWatcher, RunPhaseArguments

    AddEvents = Callable[[Iterable[ClusterEvent]], None]


class SelectedDriver(NamedTuple):
    """The selected driver. ``reason`` says why no faster driver was selected; it is empty if the user named the
    driver."""

    name: str
    driver_class: type[DriverBase]
    reason: str = ""
    tikv_settings: TikvSettings | None = None
    """The TiKV settings, if they were parsed to select the driver."""


@dataclass(frozen=True, slots=True, kw_only=True)
class JobToValidate:
    """A summary of a planned job, which the database validates before the job starts."""

    command: Command
    config: Config
    table: str
    operations: frozenset[str]
    """The operation types that the job uses, such as ``READ``. A batched read is also listed as ``READ``. If the
    workload does not declare its operations, all types are included."""
    loads_records: bool
    writes_data: bool
    drops_table: bool
    """Whether the job will drop or truncate the existing table before loading it (``dropdata=true``)."""
    max_record_bytes: int
    """The maximum total size of a record's values in bytes; 0 if unknown."""
    warn: Callable[[str], None]
    max_key_bytes: int = 0
    """The maximum key length in bytes; 0 if unknown."""
    is_scenario: bool = False
    """Whether the workload is a Python script with custom queries (a scenario), rather than standard YCSB
    operations."""
    scenario_tables: Sequence[str] = ()
    """The names of the tables that the scenario script declares with ``tables=``."""
    transaction_option_values: Sequence[object] = ()
    """The transaction modes that the scenario script uses, such as ``"serializable"``, or ``True`` for the default
    mode."""
    resumes_load: bool = False
    """Whether the job continues a load (``--resume``), and so may write some records again."""
    verifies_data: bool = False
    """Whether the job verifies data by counting missing records. A missing table is then not an error."""
    database: str = ""
    """The database name as the user wrote it, such as ``cockroach``."""
    is_dry_run: bool = False
    """Whether this is a dry run, which does not contact the server.

    Checks then assume default server settings. Exceeding a default limit causes only a warning, because the real server
    may allow more.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class IngestBatches:
    """The batches and the clients with which ``load --ingest`` is quickest. The defaults suit any database."""

    max_records: int = 100
    max_bytes: int = 1 << 20
    clients: int = 16


class ServerStatsWatcher(Protocol):
    """Collects server settings and counters before and after a measured phase.

    Each method has a timeout, and does not raise if a server fails.
    """

    async def read_baseline_stats(self, *, reads: bool) -> None:
        """Read the servers' settings and counters before a benchmark phase, as a baseline.

        ``reads`` is false if the user has disabled server monitoring. The method then does nothing.
        """

    @property
    def server_count(self) -> int:
        """The number of servers that responded before the benchmark phase."""

    async def unresponsive_servers(self) -> tuple[str, ...]:
        """Return the addresses of the servers that responded before the benchmark phase, but do not respond now."""

    async def stop(self) -> None:
        """Stop the background work that ``read_baseline_stats`` started. This is called even if the phase has
        failed."""

    async def add_stats_to_summary(self, summary: Summary) -> Summary:
        """Read the servers' counters after the phase, and return the summary with their settings and counter deltas
        attached for later diagnosis."""


class PinnedBuild(NamedTuple):
    """A build of a database. ``database`` is the name that selects it, and ``driver_info`` describes it for reports,
    with its fingerprint as ``build``."""

    database: str
    driver_info: dict[str, str]


class FollowedChange(Protocol):
    """What a cluster has shown of one operation on it so far. Times are seconds since 1970.

    ``active_s`` is the last sign of the change, or 0. ``obstacle`` says what keeps the cluster from settling.
    """

    active_s: float
    obstacle: str
    moves: int

    def awaited(self, not_before_s: float = 0.0) -> str:
        """Say what the cluster still lacks; empty once it has settled. The wait begins at ``not_before_s`` or later."""

    def add_to(self, impact: Impact) -> Impact:
        """Return ``impact`` with the time at which the cluster settled, and with the stores' counts."""


class ClusterChangeWatcher(Protocol):
    """Follows changes of a cluster during a phase, and decides when each has settled."""

    @property
    def stores(self) -> Collection[int]:
        """The ids of the stores; empty while the cluster cannot be read."""

    def begin_change(self) -> FollowedChange: ...

    async def watch_phase(self, run_phase: PhaseRunner, request: RunPhaseArguments) -> Summary: ...


class Database:
    """A database and its driver. The defaults suit one of which only the driver's public interface is known.

    ``database_of`` in the registry returns one for a driver or its class. ``make_database`` also configures it, which
    the hooks of a job need, and which lets it create its driver.
    """

    supported_query_apis = frozenset({"keys"})
    """The APIs that scenarios can use: any of ``keys`` (key-value), ``sql`` and ``command``."""
    has_scenario_tables = False
    """Whether a scenario can declare ``tables=``. If so, ``create_table_manager`` is implemented."""
    supports_pessimistic_locks = True
    """Whether a scenario's pessimistic transaction locks keys and waits for other transactions' locks."""
    skips_noop_updates = False
    """Whether the server writes nothing for an update that changes nothing."""
    supports_tidb = False
    may_use_pd = False
    """Whether the driver may read ``tikv.pd``, although ycsbpy does not treat it as one for TiKV."""
    is_built_from_source = False
    """Whether ycsbpy builds the database's code. If so, ``pin_build`` is implemented."""
    needs_isolated_worker = False
    """Whether the driver may end its process. One worker then runs the whole job, and the parent never opens it."""
    has_fixed_clients = False
    """Whether the number of clients is fixed when the driver is opened."""
    reports_misses = True
    """Whether a read tells if its record exists."""
    classifies_errors = True
    """If not, errors are named after the words of their messages, and every failed write has an unknown outcome."""
    drops_table_on_open = False
    """Whether the driver applies ``dropdata`` itself, without a catalog."""
    needs_letters_as_values = False

    config: Config

    def __init__(self, choice: SelectedDriver, user_driver: Driver | SyncDriver | None = None) -> None:
        self.choice = choice
        self.user_driver = user_driver
        """The driver that the caller has passed, if any. A job neither opens nor closes it."""
        self._declared = choice.driver_class if user_driver is None else user_driver
        self.needs_tikv = self._declared.needs_tikv
        self.has_server = self._declared.has_server
        self.keeps_data = self._declared.keeps_data
        self.batches = self._declared.batches
        self.cluster_info = {"kind": "none"}
        """The description of the cluster in the report."""
        self.is_fresh = False
        """Whether the database was started for this command."""
        self._driver: Driver | SyncDriver | None = None

    # -- what follows from the driver's class

    @property
    def is_out_of_process(self) -> bool:
        """Whether the database runs outside the ycsbpy process."""
        return self.has_server or self.needs_tikv

    @property
    def data_limits(self) -> DataLimits:
        limits = self._declared.data_limits
        return limits if self._driver_overrides("scan") else replace(limits, scans=False)

    @property
    def can_manage_tables(self) -> bool:
        return self._driver_overrides("catalog") or bool(self.needs_tikv)

    @property
    def has_key_value_api(self) -> bool:
        return self._driver_overrides("access")

    @property
    def can_preconnect_clients(self) -> bool:
        return self._driver_overrides("expect_clients")

    @property
    def can_list_unreachable_stores(self) -> bool:
        return self._driver_overrides("unreachable_stores")

    @property
    def has_native_engine(self) -> bool:
        return type(self).create_engine_adapter is not Database.create_engine_adapter

    def _driver_overrides(self, method: str) -> bool:
        defaults = None, getattr(Driver, method), getattr(SyncDriver, method, None)
        return inspect.getattr_static(self._declared, method, None) not in defaults

    def is_login_refusal(self, error: BaseException) -> bool:
        """Return whether a cause of a failure to connect says that the user, the password or the database is wrong."""
        return isinstance(error, PermissionError)

    # -- the driver, which need not be open

    def configure(self, config: Config) -> None:
        """Set the job's configuration. Raises ``UsageError``."""
        self.config = config
        self._driver_settings = _SettingsAccessTracker(config.settings)

    @property
    def driver(self) -> Driver | SyncDriver:
        """The database's driver. Unless the user supplied one, it is created on first use and cached.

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
        return self.driver

    def driver_config(self) -> Config | None:
        """Return the configuration from which a copy of the driver, with connections of its own, can be made."""
        return None

    def server_address(self) -> str | None:
        """Return the address that the driver would connect to, without secrets; ``None`` if it does not tell."""
        return None

    def timeouts(self) -> Mapping[str, float]:
        """Return seconds by property: the timeout of a request, and then that of connecting if the user can set it."""
        return {}

    def set_progress_callback(self, notify: Notify) -> None:
        """Let the driver show the user a message during a long wait, for example while it connects."""

    def validate_job_before_connect(self, intent: JobToValidate) -> None:
        """Raise ``UsageError`` if the job cannot work with this driver. This is repeated after connecting."""

    def validate_and_split_statements(self, arguments: tuple[object, ...]) -> list[str] | None:
        """Validate the arguments of a scenario's ``db.command`` or ``db.sql`` call in a dry run. If the SQL is a
        multi-statement script, return the individual statements."""
        return None

    # -- the open driver

    def get_catalog(self, config: Config, known_metadata_names: Callable[[], Sequence[str]] = tuple) -> Catalog | None:
        """Return the ``Catalog`` that manages the tables and their metadata, or ``None``.

        ``known_metadata_names`` returns the names of the expected metadata entries. TiKV's catalog falls back on these
        names if it cannot scan for the entries.
        """
        return self.driver.catalog()

    def create_table_manager(self) -> ScenarioTableManager:
        """Return the object that finds and drops the tables that a scenario declares."""
        raise NotImplementedError

    def create_engine_adapter(self) -> NativeEngineAdapter | None:
        """Return the driver's adapter for the native engine, if it has one."""
        return None

    @property
    def counts_cost(self) -> bool:
        """Whether the server counts pages, rows or log, as far as is known yet."""
        return False

    def create_server_watcher(self) -> ServerStatsWatcher | None:
        """Return a collector of the server's statistics for one phase, if there is one."""
        return None

    def driver_for_preload(self) -> Driver | SyncDriver:
        """Return the driver that fills a new database with the records that a run needs."""
        return self.driver

    def ttl_insert_function(self) -> Callable[..., Awaitable[Result]] | None:
        """Return an ``insert`` function that takes a time to live as its last argument, if the settings allow one."""
        return None

    def does_insert_overwrite(self, table: str) -> bool:
        """Return whether an insert into a table overwrites a record with the same key."""
        return True

    def shard_term(self) -> str:
        """Return the database's word for a part that can fail alone and may hold all of a small table, if any."""
        return "shard" if self.has_server else ""

    def batches_for_key_order(self) -> IngestBatches | None:
        """Return how to load the server in key order, or ``None`` if that is not known to be quicker. The table and its
        metadata must share one log, so that a stored checkpoint proves the records before it."""
        return None

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        """Raise ``UsageError`` if the job cannot work on the connected server. This must not write."""

    async def wait_for_cancellations(self) -> Problem | None:
        """Wait until the server has cancelled the statements that clients gave up on, as after a timeout. Return a
        warning if some may still be running."""
        return None

    async def count_evictions(self) -> Mapping[str, str] | None:
        """Return the eviction counter of each server process that may have evicted keys without a time to live, or
        ``None`` if the servers do not say."""
        return {}

    async def may_read_stale_data(self) -> bool:
        """Return whether a run's reads may go to a replica that lags behind. Raises ``ClusterError``."""
        return False

    async def protect_replication(self, table: str) -> None:
        """Raise ``UsageError`` if creating a table would stop a replication. Later tables are then checked too."""

    async def why_not_replicated(self, table: str) -> str:
        """Return why a replica may lack a table by design; empty if none does."""
        return ""

    # -- the hooks of a job, without a server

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
        address = self.server_address()
        return "" if address is None else f"server at {printable(address, 200)}"

    def with_discovered_address(self, config: Config) -> Config:
        """Return ``config`` with the address at which the database was discovered."""
        return config

    def for_use_outside_job_event_loop(self) -> Database:
        """Return an equivalent ``Database`` that can be used outside the job's event loop."""
        return self

    def pin_build(self, notify: Notify) -> AbstractAsyncContextManager[PinnedBuild]:
        """Build a database that is given as source code, and keep that build for the context, whatever happens to the
        source. Raises ``DriverError``."""
        raise NotImplementedError

    # -- the hooks of a job that read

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

    async def find_unavailable_servers(self) -> Sequence[str]:
        """Describe each server that should take a share of the load, but is down. A database needs this if its driver
        can be opened without one of its servers."""
        return ()

    @asynccontextmanager
    async def protect_server_during_job(self, running: RunningJob, intent: JobToValidate) -> AsyncIterator[None]:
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

    def check_compatible_with(self, others: Iterable[Database]) -> None:
        """Raise ``UsageError`` if benchmarks on this database and on one of ``others`` would interfere with each other.
        By default, they never do."""

    async def read_server_builds(self) -> str:
        """Return the builds of a cluster's stores, if the driver describes only the server that it asks first."""
        return ""

    async def check_drop_is_safe(self, notify: Notify) -> None:
        """Raise ``UsageError`` if it is unsafe to delete the table, for example because a disk has too little space to
        log the deletions."""

    def format_drop_table_prompt(self, *, all_keys: bool) -> str:
        """Return the confirmation prompt for dropping the table."""
        question = f"Delete the table {printable(self.config.text('table'))} from {self.choice.name}"
        return f"{question}, even if no benchmark wrote it?" if all_keys else f"{question}?"

    # -- the hooks of a job that write

    def driver_for_drop(self) -> tuple[Driver | SyncDriver, Config]:
        """Return the driver that drops the table, and the configuration that determines which keys belong to it."""
        return self.driver, self.config

    def prepare_driver_for_drop(self, driver: Driver | SyncDriver) -> None:
        """Adjust the driver from ``driver_for_drop`` once it is open."""

    async def prepare_table_for_load(self, running: RunningJob) -> None:
        """Prepare the newly created table for a load, for example by pre-splitting it."""

    def get_phase_runner(self, running: RunningJob) -> PhaseRunner | None:
        """Return a function that runs the job's measured phase instead of the usual clients, if there is one."""
        return None

    @asynccontextmanager
    async def record_cluster_events(self, running: RunningJob, add_events: AddEvents) -> AsyncIterator[None]:
        """Record the cluster's events, such as leader changes, for the duration of the context."""
        yield

    def create_settling_watcher(self, job: Job) -> ClusterChangeWatcher | None:
        """Return a watcher that follows the stores as they change. This also works in the parent of workers."""
        return None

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
