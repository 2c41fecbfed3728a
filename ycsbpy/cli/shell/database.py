"""The interactive shell's database connection, whose requests Ctrl-C can interrupt.

The driver runs on an event loop in a separate thread, so the main thread can handle Ctrl-C while it waits. Ctrl-C
cancels the request of an asyncio driver. A synchronous driver runs in a third thread; its request cannot be cancelled,
so the shell only stops waiting.
"""

from __future__ import annotations

import asyncio
import signal
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Self

from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.capabilities import get_table_admin
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.jobs.event_loop import JobEventLoop

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator
    from typing import Any

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.jobs import database
    from ycsbpy.jobs.job import Notify
    from ycsbpy.ops import Result

__all__ = ["ShellDatabase"]

INTERRUPT_POLL_S = 0.05
"""The longest delay until Ctrl-C is noticed, in seconds."""


class ShellDatabase:
    """The shell's database connection, as a context manager. Entering raises ``YcsbpyError`` if connecting fails."""

    def __init__(self, name: str, config: Config, notify: Notify) -> None:
        self._name = name
        self._config = config
        self._notify = notify
        self._opened: Future[tuple[Driver | SyncDriver, asyncio.AbstractEventLoop, asyncio.Event]] = Future()
        self._thread = threading.Thread(target=self._run_event_loop, name="database")
        self._executor = ThreadPoolExecutor(1, thread_name_prefix="blocking driver")
        self._open_cancelled = False
        self._open_databases: list[database.DatabaseUnderTest] = []
        self._writable_tables: set[str] = set()
        self._existing_tables: set[object] = set()

    def __enter__(self) -> Self:
        self._loop_task: asyncio.Task[None] | None = None
        with _collect_sigint_signals() as interrupts:
            self._thread.start()
            _wait_interruptibly(self._opened, interrupts)
        try:
            if interrupts:
                raise KeyboardInterrupt
            self._driver, self._loop, self._closing = self._opened.result()
        except BaseException:
            self._cancel_connecting()
            raise
        return self

    def __exit__(self, *_exc: object) -> None:
        self._executor.shutdown(wait=False, cancel_futures=True)
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    @property
    def driver_name(self) -> str:
        """The name of the driver in use."""
        return self._driver.name

    def call(self, method: str, *arguments: object) -> Result:
        """Call a method of the driver and wait for the result. Ctrl-C cancels the call and raises
        ``KeyboardInterrupt``."""
        if method not in ("read", "scan") and (table := str(arguments[0])) not in self._writable_tables:
            for each in self._open_databases:
                each.check_writes_are_safe(self._notify, table)
            self._writable_tables.add(table)
        function: Callable[..., Any] = getattr(self._driver, method)
        catalog = (
            get_table_admin(self._driver, self._config) if method == "insert" and not self._driver.needs_tikv else None
        )
        with _collect_sigint_signals() as interrupts:
            if isinstance(self._driver, SyncDriver):
                function = partial(self._loop.run_in_executor, self._executor, function)
            future = asyncio.run_coroutine_threadsafe(self._call_driver(catalog, function, *arguments), self._loop)
            _wait_interruptibly(future, interrupts)
            if interrupts:
                future.cancel()
        if interrupts:
            raise KeyboardInterrupt
        return future.result()

    async def _call_driver(
        self, catalog: Catalog | None, function: Callable[..., Awaitable[Result]], table: object, *arguments: object
    ) -> Result:
        """Await a driver method. If ``catalog`` is given, first create the table if it does not exist."""
        if catalog is not None and table not in self._existing_tables:
            if await catalog.is_empty(str(table)):
                await catalog.create(str(table))
            self._existing_tables.add(table)
        return await function(table, *arguments)

    def _cancel_connecting(self) -> None:
        """Cancel opening the database and wait until everything started for it has been cleaned up."""
        self._open_cancelled = True
        task = self._loop_task
        if task is not None:
            with suppress(RuntimeError):  # the loop has already ended
                task.get_loop().call_soon_threadsafe(task.cancel)
        self._thread.join()
        self._executor.shutdown(wait=False)

    def _run_event_loop(self) -> None:
        with asyncio.Runner(loop_factory=JobEventLoop) as runner:
            try:
                runner.run(self._keep_driver_open())
            except asyncio.CancelledError:
                pass
            except Exception as error:
                if self._opened.done():
                    raise
                self._opened.set_exception(error)

    async def _keep_driver_open(self) -> None:
        self._loop_task = asyncio.current_task()
        if self._open_cancelled:
            return
        closing = asyncio.Event()
        async with connect_driver(
            self._name, self._config, self._notify, on_open=self._open_databases.append
        ) as driver:
            self._opened.set_result((driver, asyncio.get_running_loop(), closing))
            await closing.wait()


@contextmanager
def _collect_sigint_signals() -> Iterator[list[int]]:
    """Yield a list that records each Ctrl-C, instead of raising ``KeyboardInterrupt``.

    ``KeyboardInterrupt`` could arrive while this thread holds a future's internal lock. The lock would never be
    released, and the driver's event loop thread would deadlock.
    """
    interrupts: list[int] = []
    before = signal.getsignal(signal.SIGINT)
    if callable(before):  # otherwise SIGINT is ignored or ends the process
        signal.signal(signal.SIGINT, lambda number, _frame: interrupts.append(number))
    try:
        yield interrupts
    finally:
        signal.signal(signal.SIGINT, before)


def _wait_interruptibly(future: Future[Any], interrupts: list[int]) -> None:
    """Wait until the future is done or an interrupt was recorded."""
    while not interrupts and not future.done():
        wait([future], INTERRUPT_POLL_S)
