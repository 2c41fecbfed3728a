"""Reads a table's metadata outside a job, on a separate connection."""

from __future__ import annotations

from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import DATABASE_TIKV, database_of, driver_class
from ycsbpy.errors import ClusterError, DriverError, NoClusterError
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.tables.actions.record_range import RecordsToVerify, find_records_to_verify
from ycsbpy.tables.actions.table_config import can_find_table_size, fill_config_from_table_metadata
from ycsbpy.tables.lifecycle.factory import open_table

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.job import Notify
    from ycsbpy.tables.metadata.manifest import Manifest
    from ycsbpy.tables.table import BenchmarkTable


def fetch_table_config(
    database: str, config: Config, *, driver: DriverBase | None = None, on_workers: bool = False
) -> Config:
    """Return ``config`` with unset properties, such as ``recordcount``, set to the values that the load stored in the
    database.

    Raises ``PropertyError`` if a user's value contradicts a stored one.

    An unreachable database raises ``ClusterError`` or ``DriverError``. Set ``on_workers`` to get only a warning: remote
    workers may reach a database that this machine cannot.
    """
    if not needs_settings_from_database(database, config, driver):
        return config
    try:
        return query_table(
            database,
            config,
            driver,
            lambda opened, table: fill_config_from_table_metadata(opened, table, config),
            config,
        )
    except (ClusterError, DriverError) as error:
        if not on_workers:
            raise
        return add_unreadable_manifest_warning(config, error)


def add_unreadable_manifest_warning(config: Config, error: Exception) -> Config:
    """Return a copy of ``config`` with a warning that the table's record count and format could not be read from the
    database."""
    reason = f"this machine cannot read the manifest of the table ({error})"
    return config.with_warning(f"{reason}, so set recordcount as for the load")


def fetch_record_ranges_to_verify(
    database: str, config: Config, notify: Notify, *, driver: DriverBase | None = None
) -> RecordsToVerify:
    """Connect to the database, and return the records that a verification must find in the table.

    Deleted records and unacknowledged inserts are excluded. ``config`` must come from ``fetch_table_config``.

    Raises ``RunError`` if all records are excluded, and ``ClusterError`` or ``DriverError`` if the database is
    unreachable.
    """
    everything = RecordsToVerify([config])
    if not is_dataset_metadata_enabled(database, config, driver):
        return everything
    return query_table(
        database,
        config,
        driver,
        lambda opened, table: find_records_to_verify(opened, table, config, notify),
        everything,
    )


def fetch_dataset_manifest(database: str, config: Config) -> Manifest | None:
    """Fetch the record count and format that the table's load stored in the database, or ``None`` if none are stored.

    Raises ``ClusterError`` or ``DriverError`` if the database is unreachable.
    """

    async def read(_: Driver | SyncDriver, table: BenchmarkTable) -> Manifest | None:
        return table.dataset_manifest

    return (
        query_table(database, config, None, read, None) if is_dataset_metadata_enabled(database, config, None) else None
    )


def is_table_empty(database: str, config: Config) -> bool:
    """Return whether the table has no keys. Raises ``ClusterError`` if it cannot be read."""
    return query_table(database, config, None, lambda _, table: table.is_empty(), default=True)


def is_dataset_metadata_enabled(database: str, config: Config, driver: DriverBase | None) -> bool:
    """Return whether table metadata is in use: the driver supports it, and ``--ignore-manifest`` is not set."""
    if config.boolean("ignoremanifest"):
        return False
    if driver is None and database == DATABASE_TIKV:
        return True
    return database_of(driver_class(database) if driver is None else driver).can_manage_tables


def needs_settings_from_database(database: str, config: Config, driver: DriverBase | None) -> bool:
    """Return whether a run must query the database for settings such as ``recordcount``.

    These settings come from metadata that the load stored, or from a query such as ``SELECT MAX(id)``.
    """
    if can_find_table_size(config):
        config = config.without("ignoremanifest")
    return is_dataset_metadata_enabled(database, config, driver)


def query_table[T, DefaultT](
    database: str,
    config: Config,
    driver: DriverBase | None,
    query: Callable[[Driver | SyncDriver, BenchmarkTable], Awaitable[T]],
    default: DefaultT,
) -> T | DefaultT:
    """Open the table on a separate connection, and return the result of ``query(driver, table)``.

    Return ``default`` if there is no cluster, or if the driver cannot manage tables.
    """
    from ycsbpy.jobs.plugin_process import call_where_driver_runs

    async def connect_and_query() -> T | DefaultT:
        async with AsyncExitStack() as stack:
            try:
                connection = connect_driver(
                    database, config, lambda _: None, may_start=False, check_access=False, existing_driver=driver
                )
                opened = await stack.enter_async_context(connection)
            except NoClusterError:
                return default
            if (table := open_table(opened, config)) is None:
                return default
            await table.refresh_metadata()
            return await query(opened, table)

    return call_where_driver_runs(database, lambda: run_blocking(connect_and_query()))
