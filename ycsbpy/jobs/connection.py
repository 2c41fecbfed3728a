"""Connects to the database of a command that makes single calls, instead of doing a job."""

from __future__ import annotations

from contextlib import asynccontextmanager, nullcontext
from typing import TYPE_CHECKING

from ycsbpy.jobs.database import database_of
from ycsbpy.jobs.opening import opened

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.database import Database
    from ycsbpy.jobs.job import Say

__all__ = ["connected"]


@asynccontextmanager
async def connected(
    name: str,
    config: Config,
    say: Say,
    *,
    may_start: bool = True,
    guarded: bool = True,
    like: DriverBase | None = None,
    on_open: Callable[[Database], None] = lambda _: None,
) -> AsyncIterator[Driver | SyncDriver]:
    """Open a driver for single calls, on the cluster that ``perform`` would use. At the end, close the driver and stop
    the cluster if it was started here. With ``like``, connect as that open driver does, or use it. ``on_open`` gets the
    database, whose ``check_writes`` must come before a write.

    Raises ``YcsbpyError`` if there is no such driver or no cluster, and ``NoClusterError`` instead of starting one
    without ``may_start``.
    """
    database = database_of(name, config, like).for_other_loop()
    database.driver_to_check()
    async with database.found(say, may_start=may_start):
        driver = database.driver()
        async with opened(driver, say) if database.given is None else nullcontext():
            if guarded:
                await database.check_calls(say)
            on_open(database)
            yield driver
