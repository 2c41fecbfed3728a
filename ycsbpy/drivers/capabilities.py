"""Describes which optional features each database driver supports.

A built-in driver declares its ``Capabilities`` in the attribute ``_ycsbpy_capabilities``. For a plugin, they are
inferred from its class attributes and overridden methods.
"""

from __future__ import annotations

import inspect
import pkgutil
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.data_limits import DataLimits

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.drivers.scenario_tables import ScenarioTableManager
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.ops import Result

_DECLARED_CAPABILITIES = ("needs_tikv", "keeps_data", "batches", "has_server", "any_loop", "data_limits")
"""The capabilities that a plugin declares as attributes of its driver."""

_TIKV_CATALOG_IMPORT_PATH = "ycsbpy.databases.tikv.catalog:TikvCatalog"
_TIKV_DATABASE_IMPORT_PATH = "ycsbpy.databases.tikv.database:TikvDatabase"
"""The import path of the ``DatabaseUnderTest`` subclass for TiKV drivers, which is imported on first use."""
_TIDB_DATABASE_IMPORT_PATH = "ycsbpy.databases.tidb.database:TidbDatabase"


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
    transaction_option_values: Sequence[bool | str] = ()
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """The optional features that a database driver supports, and the callbacks that implement them. Each callback takes
    the driver as its first argument.

    - ``keeps_data``: whether records remain after the process ends.
    - ``batches``: whether the driver implements the ``batch_*`` methods.
    - ``has_server``: whether the database is a separate server rather than embedded.
    - ``any_loop``: whether the open driver can be used from any event loop.
    """

    needs_tikv: bool = False
    keeps_data: bool = True
    batches: bool = False
    has_server: bool = False
    any_loop: bool = False
    data_limits: DataLimits = field(default_factory=DataLimits)
    skips_noop_updates: bool = False
    """Whether the server writes nothing for an update that changes nothing."""

    supported_query_apis: frozenset[str] = frozenset({"keys"})
    """The APIs that scenarios can use: any of ``keys`` (key-value), ``sql`` and ``command``."""
    supports_pessimistic_locks: bool = True
    """Whether a scenario's pessimistic transaction locks keys and waits for other transactions' locks."""

    can_manage_tables: bool = False
    has_key_value_api: bool = False
    can_preconnect_clients: bool = False
    can_list_unreachable_stores: bool = False
    """Whether the driver overrides ``unreachable_stores``."""

    get_timeouts: Callable[[Any], Mapping[str, float]] | None = None
    """Returns seconds by property: the timeout of a request, and then that of connecting if the user can set it."""
    get_server_address: Callable[[Any], str] | None = None
    """Returns the address that the driver would connect to, without secrets. The driver need not be open."""
    register_progress_callback: Callable[[Any, Callable[[str], None]], None] | None = None
    """Registers a callback that shows the user a message during a long wait, for example while the driver connects."""
    get_ttl_insert_function: Callable[[Any], Callable[..., Awaitable[Result]] | None] | None = None
    """Returns an ``insert`` function that takes a time to live as its last argument, if the driver's settings allow
    one."""
    does_insert_overwrite: Callable[[Any, str], bool] | None = None
    """Returns whether an insert into a table overwrites a record with the same key. ``None`` if inserts always
    overwrite."""
    validate_job_before_connect: Callable[[Any, JobToValidate], None] | None = None
    """A hook that validates a job before the driver connects, and raises ``UsageError`` if the job cannot work."""
    check_server_can_run_job: Callable[[Any, JobToValidate], Awaitable[None]] | None = None
    """A hook that validates a job against the connected server, and raises ``UsageError`` if the job cannot work. It
    must not write."""
    find_unavailable_servers: Callable[[Any], Awaitable[Sequence[str]]] | None = None
    """Describes each server that should take a share of the load, but is down. A driver needs this hook if it can be
    opened without one of its servers."""
    validate_and_split_statements: Callable[[Any, tuple[object, ...]], list[str] | None] | None = None
    """A hook that validates the arguments of a scenario's ``db.command`` or ``db.sql`` call in a dry run. If the SQL is
    a multi-statement script, the hook returns the individual statements."""
    create_table_manager: Callable[[Any], ScenarioTableManager] | None = None
    """Returns the object that finds and drops the tables that a scenario declares. ``None`` if the database does not
    support ``tables=``."""
    wait_for_cancellations: Callable[[Any], Awaitable[Problem | None]] | None = None
    """Waits until the server has cancelled the statements that clients gave up on, as after a timeout. Returns a
    warning if some may still be running."""
    count_evictions: Callable[[Any], Awaitable[Mapping[str, str] | None]] | None = None
    """Returns the eviction counter of each server process that may have evicted keys without a time to live, or
    ``None`` if the servers do not say."""
    may_read_stale_data: Callable[[Any], Awaitable[bool]] | None = None
    """Returns whether a run's reads may go to a replica that lags behind. Raises ``ClusterError``."""
    get_config: Callable[[Any], Config] | None = None
    """Returns the configuration from which a second driver, with connections of its own, can be made."""
    protect_replication: Callable[[Any, str], Awaitable[None]] | None = None
    """Raises ``UsageError`` if creating a table would stop a replication. The driver then checks later tables too."""
    why_not_replicated: Callable[[Any, str], Awaitable[str]] | None = None
    """Returns why a replica may lack a table by design; empty if none does."""
    is_login_refusal: Callable[[BaseException], bool] = lambda error: isinstance(error, PermissionError)
    """Returns whether a cause of a failure to connect says that the user, the password or the database is wrong."""
    may_have_shards: Callable[[Any], bool] = lambda _: True
    """Returns whether a small table may lie in one of several shards of the server."""
    get_batches_for_key_order: Callable[[Any], IngestBatches | None] = lambda _: None
    """Returns how to load the open driver's server in key order, or ``None`` if that is not known to be quicker. The
    table and its metadata must share one log, so that a stored checkpoint proves the records before it."""
    get_driver_for_preload: Callable[[Any], Any] = lambda driver: driver
    """Returns the driver that fills a new database with the records that a run needs."""
    create_server_watcher: Callable[[Any], ServerStatsWatcher] | None = None
    create_engine_adapter: Callable[[Any], NativeEngineAdapter] | None = None
    supports_tidb: bool = False
    database_class_path: str = ""
    """The import path of the driver's own subclass of ``DatabaseUnderTest``, if it has one."""
    is_built_from_source: bool = False
    """Whether ycsbpy builds the database's code with ``DatabaseUnderTest.pin_build``."""
    needs_isolated_worker: bool = False
    """Whether the driver may end its process. One worker then runs the whole job, and the parent never opens it."""
    has_fixed_clients: bool = False
    """Whether the number of clients is fixed when the driver is opened."""
    reports_misses: bool = True
    """Whether a read tells if its record exists."""
    classifies_errors: bool = True
    """If not, errors are named after the words of their messages, and every failed write has an unknown outcome."""
    drops_table_on_open: bool = False
    """Whether the driver applies ``dropdata`` itself, without a catalog."""
    needs_letters_as_values: bool = False
    may_use_pd: bool = False
    """Whether the driver may read ``tikv.pd``, although ycsbpy does not treat it as one for TiKV."""
    unusual_durability_marks: tuple[str, ...] = ()
    """The words in a table's layout which show that its writes may be less durable than an ordinary table's."""

    def __set_name__(self, driver: type, _name: str) -> None:
        """Copy the public flags and ``data_limits`` to the driver class, so that users can read, for example,
        ``MysqlDriver.has_server``. Default values are skipped."""
        for name in _DECLARED_CAPABILITIES:
            if getattr(self, name) != getattr(_DEFAULT_CAPABILITIES, name):
                setattr(driver, name, getattr(self, name))

    @property
    def is_database_out_of_process(self) -> bool:
        """Whether the database runs outside the ycsbpy process."""
        return self.has_server or self.needs_tikv

    @property
    def cluster_support_class_path(self) -> str:
        """The import path of the ``DatabaseUnderTest`` subclass that finds and monitors a TiKV or TiDB cluster during a
        job, or else the driver's own. It is empty for other databases."""
        if self.needs_tikv:
            return _TIKV_DATABASE_IMPORT_PATH
        return _TIDB_DATABASE_IMPORT_PATH if self.supports_tidb else self.database_class_path

    def shard_term(self, driver: DriverBase) -> str:
        """Return the database's word for a part that can fail alone and may hold all of a small table, if any."""
        if self.needs_tikv or (self.supports_tidb and "TiDB" in driver.describe()["server"]):
            return "Region"
        return "shard" if self.has_server and self.may_have_shards(driver) else ""


_DEFAULT_CAPABILITIES = Capabilities()


def capabilities_of(driver: DriverBase | type[DriverBase]) -> Capabilities:
    """Return the capabilities of a driver or driver class."""
    flags = {name: getattr(driver, name, getattr(_DEFAULT_CAPABILITIES, name)) for name in _DECLARED_CAPABILITIES}
    if inspect.getattr_static(driver, "scan", None) in (Driver.scan, SyncDriver.scan):
        flags["data_limits"] = replace(flags["data_limits"], scans=False)
    return replace(
        getattr(driver, "_ycsbpy_capabilities", _DEFAULT_CAPABILITIES),
        can_manage_tables=_overrides(driver, "catalog") or bool(driver.needs_tikv),
        has_key_value_api=_overrides(driver, "access"),
        can_preconnect_clients=_overrides(driver, "expect_clients"),
        can_list_unreachable_stores=_overrides(driver, "unreachable_stores"),
        **flags,
    )


def _overrides(driver: DriverBase | type[DriverBase], method: str) -> bool:
    return inspect.getattr_static(driver, method, None) not in (None, getattr(Driver, method))


def get_table_admin(
    driver: DriverBase, config: Config, known_metadata_names: Callable[[], Sequence[str]] = tuple
) -> Catalog | None:
    """Return the ``Catalog`` that manages an open driver's tables and metadata, or ``None``.

    ``known_metadata_names`` returns the names of the expected metadata entries. The TiKV driver falls back on these
    names if it cannot scan for the entries.
    """
    if (own := driver.catalog()) is not None:
        return own
    if not driver.needs_tikv:
        return None
    catalog: Catalog = pkgutil.resolve_name(_TIKV_CATALOG_IMPORT_PATH)(driver, config, known_metadata_names)
    return catalog


def engine_adapter_of(driver: DriverBase) -> NativeEngineAdapter | None:
    """Return the driver's adapter for the native engine, or ``None``."""
    native = capabilities_of(driver).create_engine_adapter
    return None if native is None else native(driver)
