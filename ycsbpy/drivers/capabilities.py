"""What a database can do, in one record. The layers above the drivers ask nothing else about it.

A built-in driver declares the record as ``_ycsbpy_capabilities``. A plugin declares the flags and methods of
``base.py``, which feed the record here, unless they are only namesakes of them (``ycsbpy.plugin_members``).
"""

from __future__ import annotations

import inspect
import pkgutil
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.plugin_members import has_method, has_value

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.native_path import NativePath
    from ycsbpy.drivers.own_tables import OwnTables
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.ops import Result

__all__ = [
    "Capabilities",
    "Intent",
    "Watcher",
    "capabilities_of",
    "catalog_of",
    "modifies_in_two_calls",
    "native_path_of",
    "unwrapped",
]

_FLAGS = {
    "needs_tikv": object,
    "keeps_data": object,
    "batches": object,
    "has_server": int,
    "any_loop": int,
    "data_limits": DataLimits,
}
"""The fields that are also attributes of drivers, with the types that count. The first release had the first three."""

_TIKV_CATALOG = "ycsbpy.databases.tikv.catalog:TikvCatalog"
_TIKV_DATABASE = "ycsbpy.databases.tikv.database:TikvDatabase"
"""What each driver that ``needs_tikv`` gets. They are imported when they are needed."""
_TIDB_DATABASE = "ycsbpy.databases.tidb.database:TidbDatabase"


@dataclass(frozen=True, slots=True, kw_only=True)
class Intent:
    """What a job is going to do, for the checks of its database."""

    command: Command
    config: Config
    table: str
    operations: frozenset[str]
    """Names such as ``READ`` and ``READ_MODIFY_WRITE``, also for batches. A workload that does not say has all."""
    loads: bool
    writes: bool
    drops: bool
    """Whether the table is dropped after the checks (``dropdata``)."""
    largest_record: int
    """The most bytes in all values of a record together; 0 if that is not known."""
    warn: Callable[[str], None]
    longest_key: int = 0
    """In bytes; 0 if that is not known."""
    is_scenario: bool = False
    """Whether the workload makes its own calls, so that the table has no records with fields."""
    own_tables: Sequence[str] = ()
    """Those that a scenario names with ``tables=``."""
    transactions: Sequence[bool | str] = ()
    """The values of ``transaction=`` with which the functions of a scenario are declared."""
    resumes: bool = False
    """Whether the job continues a load (``--resume``), and so may write some records again."""
    verifies: bool = False
    """Whether the job counts what is missing, so that a missing table is no reason to refuse it."""
    database: str = ""
    """The name that the user gave it, such as ``cockroach``."""
    is_dry_run: bool = False
    """Whether the server will not be asked, so that its usual limits are worth a warning."""


class Watcher(Protocol):
    """Reads the servers of an open driver before and after a measured phase. Each call has a time limit, and raises
    nothing if a server fails."""

    async def begin(self, *, reads: bool) -> None:
        """Without ``reads``, the user wants no diagnosis, and the servers are not asked."""

    @property
    def servers(self) -> int:
        """How many servers ``begin`` has read."""

    async def silent_servers(self) -> tuple[str, ...]:
        """The addresses of those of these servers that do not answer now."""

    async def stop(self) -> None:
        """The phase is over, perhaps by an exception. What ``begin`` has started must end."""

    async def end(self, summary: Summary) -> Summary:
        """Return the summary with what the servers have shown. Their settings and counters go into a ``diagnosis``
        that has no findings yet."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Capabilities:
    """What one database can do, and the functions through which a job reaches it. The flags are described in
    ``base.py``. Each function gets the driver first."""

    needs_tikv: bool = False
    keeps_data: bool = True
    batches: bool = False
    has_server: bool = False
    any_loop: bool = False
    data_limits: DataLimits = field(default_factory=DataLimits)
    skips_equal_writes: bool = False
    """Whether the server writes nothing for an update that changes nothing."""

    scenario_calls: frozenset[str] = frozenset({"keys"})
    """Which calls a driver with ``access`` has: those on ``keys``, ``sql`` and ``command``."""
    locks_keys: bool = True
    """Whether a pessimistic transaction of a scenario waits for others."""

    has_catalog: bool = False
    has_access: bool = False
    expects_clients: bool = False
    finds_unreachable: bool = False
    """These four say whether the driver has ``catalog``, ``access``, ``expect_clients`` and ``unreachable_stores``."""

    address: Callable[[Any], str] | None = None
    """Where a driver that is not open would connect to, without secrets."""
    reports_waits_to: Callable[[Any, Callable[[str], None]], None] | None = None
    """Lets ``open``, or a search of the catalog, say why it takes long."""
    expiring_insert: Callable[[Any], Callable[..., Awaitable[Result]] | None] | None = None
    """Gives an ``insert`` with a time to live as its last argument, if the driver's settings allow one."""
    replaces_records: Callable[[Any, str], bool] | None = None
    """Whether an insert into this table replaces a record with its key, for a database in which that is not certain."""
    check_job: Callable[[Any, Intent], None] | None = None
    """Raises ``UsageError`` for a job that cannot work. The driver is not open."""
    check_server: Callable[[Any, Intent], Awaitable[None]] | None = None
    """The same for what only the server can tell. The driver is open, and nothing may be written."""
    check_command: Callable[[Any, tuple[object, ...]], list[str] | None] | None = None
    """Raises for the arguments of ``db.command`` or ``db.sql`` that no server would get, and returns the statements of
    a script. A dry run asks this."""
    own_tables: Callable[[Any], OwnTables] | None = None
    """For a database whose scenarios can name ``tables``."""
    finish_cancelling: Callable[[Any], Awaitable[Problem | None]] | None = None
    """Waits until the server has ended the calls that were given up. Returns a warning if it may not have."""
    watcher: Callable[[Any], Watcher] | None = None
    native: Callable[[Any], NativePath] | None = None
    may_be_tidb: bool = False

    def __set_name__(self, driver: type, _name: str) -> None:
        """Programs and subclasses know the flags as attributes of the driver."""
        for name in _FLAGS:
            if getattr(self, name) != getattr(_USUAL, name):
                setattr(driver, name, getattr(self, name))

    @property
    def is_remote(self) -> bool:
        """Whether the database works in other processes."""
        return self.has_server or self.needs_tikv

    @property
    def database_class(self) -> str:
        """The subclass of ``jobs.database.Database`` that finds and observes the database; empty if it needs none."""
        if self.needs_tikv:
            return _TIKV_DATABASE
        return _TIDB_DATABASE if self.may_be_tidb else ""


_USUAL = Capabilities()


def capabilities_of(driver: DriverBase | type[DriverBase]) -> Capabilities:
    """The record of a driver, or of its class."""
    flags: dict[str, Any] = {}
    for name, kind in _FLAGS.items():
        flags[name] = getattr(driver if has_value(driver, name, kind) else _USUAL, name)
    return replace(
        getattr(driver, "_ycsbpy_capabilities", _USUAL),
        has_catalog=has_method(driver, Driver, "catalog") or bool(driver.needs_tikv),
        has_access=has_method(driver, Driver, "access"),
        expects_clients=has_method(driver, Driver, "expect_clients"),
        finds_unreachable=has_method(driver, Driver, "unreachable_stores"),
        **flags,
    )


def catalog_of(driver: DriverBase, config: Config, known: Callable[[], Sequence[str]] = tuple) -> Catalog | None:
    """The tables of an open driver. ``known`` are the names of the notes to look for, if it cannot list them."""
    if has_method(driver, Driver, "catalog") and hasattr(own := driver.catalog(), "write_note"):
        return own
    if not driver.needs_tikv:
        return None
    catalog: Catalog = pkgutil.resolve_name(_TIKV_CATALOG)(driver, config, known)
    return catalog


def native_path_of(driver: DriverBase) -> NativePath | None:
    """The driver's way into the native engine, if it has one."""
    native = capabilities_of(driver).native
    return None if native is None else native(driver)


def unwrapped(driver: DriverBase) -> DriverBase:
    """The driver that reaches the database."""
    return driver.unwrapped if has_value(driver, "unwrapped", DriverBase) else driver


def modifies_in_two_calls(driver: DriverBase) -> bool:
    """Whether a read-modify-write is a read and an update."""
    if has_value(driver, "modifies_in_two_calls", int):
        return driver.modifies_in_two_calls
    own = inspect.getattr_static(driver, "read_modify_write")
    return own in (Driver.read_modify_write, SyncDriver.read_modify_write)
