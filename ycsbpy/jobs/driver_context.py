"""A context manager that opens and closes a database driver. A close that hangs or fails only causes a warning."""

import asyncio
import threading
from concurrent.futures import Future
from contextlib import asynccontextmanager
from inspect import iscoroutinefunction
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.user_drivers import mistakes_as_driver_errors
from ycsbpy.runner.blocking import call_lifecycle_method
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.jobs.job import Notify
    from ycsbpy.measure.problems import Problem

CLOSE_TIMEOUT_S = 5.0


@runtime_checkable
class CancelsCalls(Protocol):
    """A ``Database`` whose driver cancels on the server what its clients have given up."""

    async def wait_for_cancellations(self) -> Problem | None: ...


@asynccontextmanager
async def open_driver(driver: Driver | SyncDriver, notify: Notify) -> AsyncIterator[None]:
    """Open the driver for the duration of the context."""
    database_of(driver).set_progress_callback(notify)
    try:
        with mistakes_as_driver_errors():
            await call_lifecycle_method(driver.open, may_block=isinstance(driver, SyncDriver))
            yield
    finally:
        try:
            await wait_for_cancellations(driver, lambda problem: notify(WarningLine(str(problem))))
        finally:
            await _close_driver(driver, notify)


async def wait_for_cancellations(driver: Driver | SyncDriver, report: Callable[[Problem], object]) -> None:
    """Wait until the server has cancelled the requests that clients gave up on, for example after a timeout.

    If some requests may still be running, pass a warning to ``report``.
    """
    database = database_of(driver.unwrapped)
    if isinstance(database, CancelsCalls) and (problem := await database.wait_for_cancellations()) is not None:
        report(problem)


async def _close_driver(driver: Driver | SyncDriver, notify: Notify) -> None:
    """Close a driver. If that hangs or fails, only warn, so that the results are not lost."""
    if isinstance(driver, SyncDriver) and not iscoroutinefunction(driver.close):
        closing = _run_on_daemon_thread(driver.close)
    else:
        closing = asyncio.ensure_future(call_lifecycle_method(driver.close, may_block=False))
    await asyncio.wait([closing], timeout=CLOSE_TIMEOUT_S)
    if closing.cancel():
        notify(WarningLine(f"driver {driver.name}: close() did not return within {CLOSE_TIMEOUT_S:g} s"))
    elif not closing.cancelled() and (error := closing.exception()) is not None:
        notify(WarningLine(f"driver {driver.name}: close() raised {type(error).__name__}"))


def _run_on_daemon_thread(call: Callable[[], None]) -> asyncio.Future[None]:
    """Run a function on a daemon thread, which cannot block the exit of the process."""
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
