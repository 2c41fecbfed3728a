"""``Database``: all that ycsbpy knows about a database beyond the public ``Driver``, which it holds.

Each built-in database has a subclass in its folder, and plugins share the base class. The registry creates them.
What only some databases can do is a protocol beside the code that uses it, or in ``abilities.py`` if several parts do.
"""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.config.config import Setting
from ycsbpy.config.user_code import call_from_config
from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.user_drivers import mistakes_as_driver_errors

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Iterator, Sequence

    from ycsbpy.config import Command, Config, TikvSettings
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.data_limits import DataLimits
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.drivers.scenario_tables import ScenarioTableManager
    from ycsbpy.measure.summary import Summary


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


class Traits(NamedTuple):
    """The ways in which a database behaves differently from most."""

    skips_noop_updates: bool = False
    """Whether the server writes nothing for an update that changes nothing."""
    supports_pessimistic_locks: bool = True
    """Whether a scenario's pessimistic transaction locks keys and waits for other transactions' locks."""
    supports_tidb: bool = False
    can_pre_split: bool = False
    has_cheap_clients: bool = False
    """Whether clients share connections, so that they can be started on demand."""
    has_strict_checks: bool = False
    """Whether the native engine implements ``dataintegrity=strict`` for it."""
    creates_table_for_scenario: bool = False
    """Whether a scenario's table is created like any other."""
    link_ignores_dropdata: bool = False
    """Whether go-ycsb and Java YCSB ignore ``dropdata`` on it."""
    needs_isolated_worker: bool = False
    """Whether the driver may end its process. One worker then runs the whole job, and the parent never opens it."""
    may_use_pd: bool = False
    """Whether the driver may read ``tikv.pd``, although ycsbpy does not treat it as one for TiKV."""
    has_fixed_clients: bool = False
    """Whether the number of clients is fixed when the driver is opened."""
    reports_misses: bool = True
    """Whether a read tells if its record exists."""
    classifies_errors: bool = True
    """If not, errors are named after the words of their messages, and every failed write has an unknown outcome."""
    drops_table_on_open: bool = False
    """Whether the driver applies ``dropdata`` itself, without a catalog."""
    needs_letters_as_values: bool = False


_TRAITS_OF_TIKV = Traits(
    can_pre_split=True,
    has_cheap_clients=True,
    has_strict_checks=True,
    creates_table_for_scenario=True,
    link_ignores_dropdata=True,
)


class Database:
    """A database and its driver. The defaults suit one of which only the driver's public interface is known.

    ``database_of`` in the registry returns one for a driver or its class. ``make_database`` also configures it, which
    lets it create its driver.
    """

    supported_query_apis = frozenset({"keys"})
    """The APIs that scenarios can use: any of ``keys`` (key-value), ``sql`` and ``command``."""
    has_scenario_tables = False
    """Whether a scenario can declare ``tables=``. If so, ``create_table_manager`` is implemented."""
    traits = Traits()

    config: Config

    def __init__(self, choice: SelectedDriver, user_driver: Driver | SyncDriver | None = None) -> None:
        self.choice = choice
        self.user_driver = user_driver
        """The driver that the caller has passed, if any. A job neither opens nor closes it."""
        self._declared = choice.driver_class if user_driver is None else user_driver
        self.needs_tikv = self._declared.needs_tikv
        if self.needs_tikv:
            self.traits = _TRAITS_OF_TIKV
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
        return limits if self.driver_overrides("scan") else replace(limits, scans=False)

    @property
    def can_manage_tables(self) -> bool:
        return self.driver_overrides("catalog") or bool(self.needs_tikv)

    @property
    def has_key_value_api(self) -> bool:
        return self.driver_overrides("access")

    @property
    def has_native_engine(self) -> bool:
        return type(self).create_engine_adapter is not Database.create_engine_adapter

    def driver_overrides(self, method: str) -> bool:
        """Return whether the driver has its own version of an optional method."""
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

    def server_address(self) -> str | None:
        """Return the address that the driver would connect to, without secrets; ``None`` if it does not tell."""
        return None

    def timeouts(self) -> Mapping[str, float]:
        """Return seconds by property: the timeout of a request, and then that of connecting if the user can set it."""
        return {}

    def set_progress_callback(self, notify: Callable[[str], None]) -> None:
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

    def shard_term(self) -> str:
        """Return the database's word for a part that can fail alone and may hold all of a small table, if any."""
        return "shard" if self.has_server else ""

    async def check_server_can_run_job(self, intent: JobToValidate) -> None:
        """Raise ``UsageError`` if the job cannot work on the connected server. This must not write."""

    async def may_read_stale_data(self) -> bool:
        """Return whether a run's reads may go to a replica that lags behind. Raises ``ClusterError``."""
        return False

    async def find_unavailable_servers(self) -> Sequence[str]:
        """Describe each server that should take a share of the load, but is down. A database needs this if its driver
        can be opened without one of its servers."""
        return ()

    # -- finding the server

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

    @asynccontextmanager
    async def find_or_start_cluster(
        self, notify: Callable[[str], None], *, may_start: bool = True, is_judged: bool = False
    ) -> AsyncIterator[None]:
        """Discover the database, or start one for the duration of the context.

        Raises ``NoClusterError`` if there is none and ``may_start`` is false, or if the command ``is_judged`` by an SLO
        or a gate.
        """
        yield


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
