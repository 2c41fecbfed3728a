"""Opens a driver for commands that send individual requests instead of running a job."""

from __future__ import annotations

from contextlib import asynccontextmanager, nullcontext
from typing import TYPE_CHECKING

from ycsbpy.jobs.database import make_database
from ycsbpy.jobs.driver_context import open_driver

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.database import DatabaseUnderTest
    from ycsbpy.jobs.job import Notify

__all__ = ["connect_driver"]


@asynccontextmanager
async def connect_driver(
    name: str,
    config: Config,
    notify: Notify,
    *,
    may_start: bool = True,
    check_access: bool = True,
    existing_driver: DriverBase | None = None,
    on_open: Callable[[DatabaseUnderTest], None] = lambda _: None,
) -> AsyncIterator[Driver | SyncDriver]:
    """Yield an open driver for a command that sends individual requests instead of running a benchmark.

    On exit, close the driver, and stop the cluster if this function started it.

    - ``may_start``: start a local cluster if none is found. If false, raise ``NoClusterError`` instead.
    - ``existing_driver``: an open driver to reuse, or to copy the connection settings from.
    - ``on_open``: a callback that receives the database. Call its ``check_writes_are_safe`` before any write.

    Raises ``YcsbpyError`` if the driver or the cluster is unavailable.
    """
    database = make_database(name, config, existing_driver).for_other_event_loop()
    database.driver_for_validation()
    async with database.find_or_start(notify, may_start=may_start):
        driver = database.driver()
        async with open_driver(driver, notify) if database.user_driver is None else nullcontext():
            if check_access:
                await database.check_access_mode_matches_data(notify)
            on_open(database)
            yield driver
