"""Opens the driver of a command on its cluster, and closes it."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import Future
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.settings import TikvSettings
from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.drivers.registry import DriverChoice, checked_driver, create_driver, driver_class
from ycsbpy.errors import (
    DriverError,
)
from ycsbpy.jobs.driver_limits import check_limits
from ycsbpy.jobs.find_cluster import Cluster, cluster_for
from ycsbpy.jobs.guard import Guard
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.runner.blocking import to_its_end
from ycsbpy.runner.native_choice import not_native

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.jobs.running_job import RunningJob

__all__ = ["chosen_for", "connected", "driver_for", "driver_of", "settings_of"]

CLOSE_S = 5.0
"""How long a driver may take to close."""


@asynccontextmanager
async def connected(
    database: str,
    config: Config,
    say: Say,
    *,
    may_start: bool = True,
    guarded: bool = True,
    like: DriverBase | None = None,
    on_open: Callable[[Guard], None] = lambda _: None,
) -> AsyncIterator[Driver | SyncDriver]:
    """Open a driver for single calls, on the cluster that ``perform`` would use. At the end, close the driver and stop
    the cluster if it was started here. With ``like``, connect as that open TiKV driver does. ``on_open`` gets the
    guard, whose ``check_writes`` must come before a write.

    Raises ``YcsbpyError`` if there is no such driver or no cluster, and ``NoClusterError`` instead of starting one
    without ``may_start``.
    """
    if like is None:
        choice, tikv = checked_driver(database, config)
    else:
        choice, tikv = DriverChoice("python", driver_class("python")), settings_of(like)
    async with cluster_for(config, tikv, say, may_start=may_start) as cluster:
        driver = create_driver(choice.driver_class, cluster.config, cluster.tikv)
        try:
            await _open(driver, say)
            guard = Guard(cluster, lambda problem: say(f"warning: {problem}"), say=say)
            if guarded:
                await guard.check_raw_keys(config.text("table"))
            on_open(guard)
            yield driver
        finally:
            await _close(driver, lambda line: say(f"warning: {line}"))


def driver_of(job: Job) -> tuple[DriverChoice, TikvSettings | None]:
    """Like ``checked_driver``, for a job. Raises ``PropertyError`` if the job needs another driver."""
    choice, tikv = checked_driver(job.database, job.config)
    check_limits(job, capabilities_of(choice.driver_class).data_limits)
    if job.workload.strict_data is not None:
        unopened = create_driver(choice.driver_class, job.config, tikv and replace(tikv, pd=tikv.pd or ("pd:1",)))
        if why := not_native(unopened, job.workload, phase_plans(job, load_first=False)[-1]):
            raise job.config.error("dataintegrity", f"strict needs the driver native, but {why}")
    return choice, tikv


def chosen_for(job: Job) -> tuple[DriverChoice | None, TikvSettings | None]:
    """Like ``driver_of``, but there is no choice if the job has an open driver."""
    if job.driver is None:
        return driver_of(job)
    check_limits(job, capabilities_of(job.driver).data_limits)
    return None, (settings_of(job.driver) or TikvSettings.from_config(job.config)) if job.driver.needs_tikv else None


def settings_of(driver: DriverBase) -> TikvSettings | None:
    """How an open driver reaches TiKV, if it says so. The properties of a job may name another cluster, or none."""
    settings = getattr(driver, "settings", None)
    return settings if isinstance(settings, TikvSettings) else None


@asynccontextmanager
async def driver_for(
    running: RunningJob, choice: DriverChoice | None, cluster: Cluster
) -> AsyncIterator[Driver | SyncDriver]:
    """Open the driver of a job, and close it at the end. It may not be open if the job was stopped meanwhile."""
    running.cluster = cluster.facts
    driver, own = _make_driver(running.job, choice, cluster, running.say)
    try:
        if own:
            await running.stop.unless_requested(_open(driver, running.say))
        if not running.stop.reason:
            running.driver = {"name": driver.name} | {name: str(fact) for name, fact in driver.describe().items()}
        yield driver
    finally:
        if own:
            await _close(driver, running.warn)


def _make_driver(job: Job, choice: DriverChoice | None, cluster: Cluster, say: Say) -> tuple[Driver | SyncDriver, bool]:
    """Return the driver, and True if it must be opened and closed here."""
    driver = job.driver
    if choice is None:
        if not isinstance(driver, Driver | SyncDriver):
            raise DriverError(f"{type(driver).__name__} is neither a Driver nor a SyncDriver")
        return driver, False
    created = create_driver(choice.driver_class, cluster.config, cluster.tikv)
    if choice.reason:
        say(f"driver {choice.name}: {choice.reason}")
    return created, True


async def _open(driver: Driver | SyncDriver, say: Say) -> None:
    if reports_waits_to := capabilities_of(driver).reports_waits_to:
        reports_waits_to(driver, say)
    if isinstance(driver, SyncDriver):
        await to_its_end(driver.open)
    else:
        await driver.open()


async def _close(driver: Driver | SyncDriver, warn: Say) -> None:
    """Close a driver. One that hangs or fails costs a warning, and not the results."""
    closing = _on_daemon(driver.close) if isinstance(driver, SyncDriver) else asyncio.ensure_future(driver.close())
    await asyncio.wait([closing], timeout=CLOSE_S)
    if closing.cancel():
        warn(f"driver {driver.name}: close() did not return within {CLOSE_S:g} s")
    elif not closing.cancelled() and (error := closing.exception()) is not None:
        warn(f"driver {driver.name}: close() raised {type(error).__name__}")


def _on_daemon(call: Callable[[], None]) -> asyncio.Future[None]:
    """Run a call on a thread for which the process does not wait at its end."""
    done: Future[None] = Future()
    done.set_running_or_notify_cancel()

    def work() -> None:
        try:
            call()
            done.set_result(None)
        except Exception as error:  # noqa: BLE001  the future passes it on
            done.set_exception(error)

    threading.Thread(target=work, name="closing driver", daemon=True).start()
    return asyncio.wrap_future(done)
