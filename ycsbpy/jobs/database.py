"""The database of a command: its driver, where it is, its checks and its watchers.

``Database`` is one that the user runs, and does what the driver's record of capabilities says. A database whose
clusters ycsbpy finds, starts and observes names a subclass in that record.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Mapping
from contextlib import asynccontextmanager, contextmanager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.config import Setting
from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import DriverChoice, choose_driver
from ycsbpy.errors import DriverError, NotSupportedError
from ycsbpy.jobs.opening import opened
from ycsbpy.observe.events import recorded_events

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable, Iterator

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.capabilities import Intent, Watcher
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.progress import Observer

__all__ = ["Database", "database_of"]


def database_of(name: str, config: Config, driver: DriverBase | None = None) -> Database:
    """The database of a command's DB argument, or of the user's open driver. No server is needed for this. Raises the
    errors of ``choose_driver``."""
    if driver is None:
        choice = choose_driver(name, config)
    elif isinstance(driver, Driver | SyncDriver):
        choice = DriverChoice(driver.name, type(driver))
    else:
        raise DriverError(f"{type(driver).__name__} is neither a Driver nor a SyncDriver")
    kind = capabilities_of(choice.driver_class if driver is None else driver).database_class
    made: Database = (pkgutil.resolve_name(kind) if kind else Database)(choice, config, driver)
    return made


class Database:
    """What a job knows of its database, and the hooks that it calls in each of its steps. ``given`` is the user's open
    driver. ``facts`` are for the report."""

    def __init__(self, choice: DriverChoice, config: Config, given: Driver | SyncDriver | None = None) -> None:
        self.choice = choice
        self.config = config
        self.given = given
        self.capabilities = capabilities_of(choice.driver_class if given is None else given)
        self.facts = {"kind": "none"}
        self.is_fresh = False
        """Whether the database was started for this command."""
        self._driver: Driver | SyncDriver | None = None
        self._driver_settings = _TrackedSettings(config.settings)

    # -- without a server

    def driver(self) -> Driver | SyncDriver:
        """The given driver, or a new one, which stays the same until ``reconfigure`` needs another. Raises
        ``UsageError`` if it does not support the properties."""
        if self.given is not None:
            return self.given
        if self._driver is None:
            self._driver_settings = _TrackedSettings(self.config.settings)
            self._driver = self._new_driver(replace(self.config, settings=self._driver_settings))
        return self._driver

    def second_driver(self) -> Driver | SyncDriver:
        """A new driver like that of the job, which shares no connection with it."""
        return self._new_driver(self.config)

    def _new_driver(self, config: Config) -> Driver | SyncDriver:
        driver = self.choice.driver_class.from_config(config)
        assert isinstance(driver, Driver | SyncDriver)  # the registry has checked the class
        return driver

    def reconfigure(self, config: Config) -> bool:
        """Take other properties. Return whether that needs another driver, because this one has read some of them."""
        self.config = self.placed(config)
        if self._driver_settings.change_to(self.config.settings):
            return False
        self._driver = None
        return True

    def driver_to_check(self) -> DriverBase | None:
        """A driver for the checks that need no server; ``None`` if none can be made yet."""
        return self.driver()

    def check_job(self, job: Job, warn: Say) -> None:
        """Raise ``UsageError`` for a job that this kind of database cannot do."""
        if job.splits:
            raise NotSupportedError(f"presplit: needs TiKV or TiDB, not {self.choice.name}")

    @property
    def is_named(self) -> bool:
        """Whether the properties say where the database is."""
        return True

    def address(self) -> str:
        """Where a command would connect to, in words; empty if that is not known."""
        address = self.capabilities.address
        return "" if address is None else f"server at {printable(address(self.driver()), 200)}"

    def placed(self, config: Config) -> Config:
        """Return properties with the address at which the database was found."""
        return config

    def for_other_loop(self) -> Database:
        """The same database, for questions on another event loop than that of the job."""
        return self

    # -- reading

    @asynccontextmanager
    async def found(self, say: Say, *, may_start: bool = True) -> AsyncIterator[None]:
        """Find the database, or start one for the time of the block. Without ``may_start``, raise ``NoClusterError``
        instead of starting one."""
        yield

    @asynccontextmanager
    async def guarded(self, running: RunningJob, driver: Driver | SyncDriver, intent: Intent) -> AsyncIterator[None]:
        """Refuse a job that would harm the database. While the block runs, stop a job that begins to harm it."""
        yield

    async def check_calls(self, say: Say) -> None:
        """Raise ``UsageError`` if any call on the table would harm the database."""

    def check_writes(self, say: Say, table: str = "") -> None:
        """Raise ``UsageError`` if writes would harm the database. ``table`` replaces that of the properties."""

    async def check_splits(self, say: Say) -> None:
        """Raise ``UsageError`` if only the server can tell that it cannot do ``--pre-split``."""

    def check_beside(self, others: Iterable[Database]) -> None:
        """Raise ``UsageError`` if commands on this database would harm the work of commands on the ``others``."""

    async def check_drop(self, say: Say) -> None:
        """Raise ``UsageError`` if deleting the table would harm the database."""

    def drop_question(self, *, all_keys: bool) -> str:
        """What the user has to confirm."""
        question = f"Delete the table {printable(self.config.text('table'))} from {self.choice.name}"
        return f"{question}, even if no benchmark wrote it?" if all_keys else f"{question}?"

    # -- writing

    @asynccontextmanager
    async def ready_to_drop(self, say: Say) -> AsyncIterator[tuple[Driver | SyncDriver, Config]]:
        """Open a driver that can delete the table. Yield it with the properties that name the table's keys."""
        async with opened(self.driver(), say) if self.given is None else nullcontext():
            yield self.driver(), self.config

    async def prepare(self, running: RunningJob, driver: Driver | SyncDriver) -> None:
        """Do what a load asks for after its table was created."""

    @asynccontextmanager
    async def watched(self, running: RunningJob) -> AsyncIterator[None]:
        """Add what follows the servers while the block runs."""
        cluster, job = self._known_cluster(), running.job
        asks_pd = not job.settings.shard.index and job.config.boolean("events")  # of several shards, only one asks
        pd, tls = (cluster.pd, cluster.tls_files) if cluster is not None and asks_pd else ((), None)
        with recorded_events(running.observer, pd, tls) as events:
            running.observer = events
            yield
        running.events += events.events

    def _known_cluster(self) -> TikvSettings | None:
        """The TiKV cluster that has the data, whose events a job records."""
        return None

    def widened(self, watcher: Watcher, job: Job) -> Watcher:
        """The driver's watcher of a phase, or one that also reads what is behind the driver's servers."""
        return watcher

    @contextmanager
    def shown(self, observer: Observer) -> Iterator[Observer]:
        """Add an observer by which the database shows what is measured, if it has such a display."""
        yield observer


class _TrackedSettings(Mapping[str, Setting]):
    """The settings of a driver's configuration. They remember which of them the driver has read."""

    def __init__(self, settings: Mapping[str, Setting]) -> None:
        self._settings = settings
        self._read: set[str] = set()

    def __getitem__(self, name: str) -> Setting:
        self._read.add(name)
        return self._settings[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._settings)

    def __len__(self) -> int:
        return len(self._settings)

    def change_to(self, settings: Mapping[str, Setting]) -> bool:
        """Take these settings and return True, unless one that was read would change."""
        if any(self._settings[name].value != settings[name].value for name in self._read & self._settings.keys()):
            return False
        self._settings = settings
        return True
