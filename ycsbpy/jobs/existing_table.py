"""Asks about the table of a command that is no job, on a connection of its own."""

from __future__ import annotations

from contextlib import AsyncExitStack
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import DATABASE_TIKV, driver_class
from ycsbpy.errors import ClusterError, DriverError, NoClusterError
from ycsbpy.jobs.connection import connected
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.scenario.load_config import LoadConfig
from ycsbpy.tables.as_loaded import as_loaded
from ycsbpy.tables.extent import Undeleted, undeleted_records
from ycsbpy.tables.which_life import open_table

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.job import Say
    from ycsbpy.tables.description import Description
    from ycsbpy.tables.table import Table

__all__ = [
    "ask",
    "described",
    "is_described",
    "is_empty",
    "reads_properties",
    "stored_description",
    "undeleted",
    "unread",
]

Answer = TypeVar("Answer")
Other = TypeVar("Other")


def described(database: str, config: Config, *, driver: DriverBase | None = None, on_workers: bool = False) -> Config:
    """Complete the configuration by the description of the table, if the database has one.

    Raises ``PropertyError`` if the user has set a value that contradicts it, and ``ClusterError`` or ``DriverError`` if
    the cluster does not answer. Without a cluster, nothing changes. With ``on_workers``, only they need to reach it.
    """
    if not reads_properties(database, config, driver):
        return config
    try:
        return ask(database, config, driver, lambda opened, table: as_loaded(opened, table, config), config)
    except (ClusterError, DriverError) as error:
        if not on_workers:
            raise
        return unread(config, error)


def unread(config: Config, error: Exception) -> Config:
    """The configuration for workers whose client cannot reach the database."""
    reason = f"this machine cannot read the manifest of the table ({error})"
    return config.with_warning(f"{reason}, so set recordcount as for the load")


def undeleted(database: str, config: Config, say: Say, *, driver: DriverBase | None = None) -> Undeleted:
    """The records of a described configuration, without those that runs have deleted or left in doubt. Raises the
    errors of ``described``, and ``RunError`` if no record is left."""
    everything = Undeleted([config])
    if not is_described(database, config, driver):
        return everything
    return ask(
        database, config, driver, lambda opened, table: undeleted_records(opened, table, config, say), everything
    )


def stored_description(database: str, config: Config) -> Description | None:
    """The description of the table, if it has one. Raises the errors of ``described``."""

    async def read(_: Driver | SyncDriver, table: Table) -> Description | None:
        return table.description

    return ask(database, config, None, read, None) if is_described(database, config, None) else None


def is_empty(database: str, config: Config) -> bool:
    """Whether a table has no keys. Raises ``ClusterError`` if it cannot be read."""
    return ask(database, config, None, lambda _, table: table.is_empty(), otherwise=True)


def is_described(database: str, config: Config, driver: DriverBase | None) -> bool:
    """Whether a command uses the notes about its table."""
    if config.boolean("ignoremanifest"):
        return False
    if driver is None and database == DATABASE_TIKV:
        return True
    return capabilities_of(driver_class(database) if driver is None else driver).has_catalog


def reads_properties(database: str, config: Config, driver: DriverBase | None) -> bool:
    """Whether a run takes properties from the database: from the manifest, or from the size of a scenario's tables."""
    can_find_size = isinstance(config, LoadConfig) and config.can_find_size
    return is_described(database, config.without("ignoremanifest") if can_find_size else config, driver)


def ask(
    database: str,
    config: Config,
    driver: DriverBase | None,
    question: Callable[[Driver | SyncDriver, Table], Awaitable[Answer]],
    otherwise: Other,
) -> Answer | Other:
    """Read from the cluster, on a connection of its own. Return ``otherwise`` if there is no cluster."""

    async def asked() -> Answer | Other:
        async with AsyncExitStack() as stack:
            try:
                connection = connected(database, config, lambda _: None, may_start=False, guarded=False, like=driver)
                opened = await stack.enter_async_context(connection)
            except NoClusterError:
                return otherwise
            if (table := open_table(opened, config)) is None:
                return otherwise
            await table.refresh()
            return await question(opened, table)

    return run_blocking(asked())
