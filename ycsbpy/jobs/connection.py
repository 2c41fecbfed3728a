"""Connects to the database for one-off requests outside a benchmark, such as reading a table's metadata."""

from contextlib import asynccontextmanager, nullcontext
from typing import TYPE_CHECKING

from ycsbpy.drivers.abilities import HasAccessModes
from ycsbpy.drivers.registry import database_of, make_database
from ycsbpy.jobs.driver_context import open_driver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Notify


def is_bound_to_event_loop(driver: DriverBase) -> bool:
    """Return whether an open driver works only on its own event loop. For TiKV, a new connection replaces it."""
    return not isinstance(database_of(driver), HasAccessModes)


@asynccontextmanager
async def connect_driver(
    name: str,
    config: Config,
    notify: Notify,
    *,
    may_start: bool = True,
    check_access: bool = True,
    existing_driver: DriverBase | None = None,
    on_open: Callable[[Database], None] = lambda _: None,
) -> AsyncIterator[Driver | SyncDriver]:
    """Connect to the database for one-off requests, and yield the open driver.

    If no TiKV cluster is found, a local one is started for the duration of the context. Pass ``may_start=False`` to get
    ``NoClusterError`` instead. Other connection failures raise ``YcsbpyError``.

    - ``existing_driver``: an open driver to reuse. From a TiKV driver, only the connection settings are copied.
    - ``on_open``: a callback that receives the database after connecting.

    This function does not check whether writes could damage existing data. Call
    ``HasAccessModes.check_writes_are_safe`` before writing.
    """
    database = make_database(name, config, existing_driver)
    if isinstance(database, HasAccessModes):
        database = database.for_use_outside_job_event_loop()
    database.driver_for_config_validation()
    async with database.find_or_start_cluster(notify, may_start=may_start):
        driver = database.driver
        async with open_driver(driver, notify) if database.user_driver is None else nullcontext():
            if check_access and isinstance(database, HasAccessModes):
                await database.check_raw_or_txn_mode_is_safe(notify)
            on_open(database)
            yield driver
