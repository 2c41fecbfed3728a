"""The interactive shell's database connection, whose requests Ctrl-C can interrupt.

The driver and the commands run on an event loop in a separate thread, so the main thread can wait for input and handle
Ctrl-C. Ctrl-C cancels the request of an asyncio driver. A synchronous driver runs in a third thread; its request cannot
be cancelled, so the shell only stops waiting.
"""

import asyncio
import signal
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Self

from ycsbpy.cli.shell.scenario_keys import ScenarioKeys
from ycsbpy.drivers.abilities import HasAccessModes
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.registry import database_of
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.jobs.event_loop import JobEventLoop
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.lifecycle.base import DataLifecycle

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterator
    from typing import Any

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Notify
    from ycsbpy.ops import Result


INTERRUPT_POLL_S = 0.05
"""The longest delay until Ctrl-C is noticed, in seconds."""
_CANCELLATION_TIMEOUT_S = 2.0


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
        self._open_databases: list[Database] = []
        self._writable_tables: set[str] = set()
        self._existing_tables: set[str] = set()
        self._scenario_keys: dict[str, ScenarioKeys | None] = {}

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
        self._is_blocking = isinstance(self._driver, SyncDriver)
        return self

    def __exit__(self, *_exc: object) -> None:
        self._executor.shutdown(wait=False, cancel_futures=True)
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    @property
    def driver_name(self) -> str:
        """The name of the driver in use."""
        return self._driver.name

    def run[T](self, function: Callable[..., Coroutine[Any, Any, T]], *arguments: object) -> T:
        """Run a coroutine function on the driver's event loop, and wait for its result.

        Ctrl-C cancels it. That raises ``KeyboardInterrupt``, unless the function raises an error of its own.
        """
        ended: Future[asyncio.Task[T]] = Future()
        tasks: list[asyncio.Task[T]] = []

        def start() -> None:
            tasks.append(self._loop.create_task(function(*arguments)))
            tasks[0].add_done_callback(ended.set_result)

        def cancel() -> None:
            tasks[0].cancel()

        with _collect_sigint_signals() as interrupts:
            self._loop.call_soon_threadsafe(start)
            _wait_interruptibly(ended, interrupts)
            if interrupts:
                self._loop.call_soon_threadsafe(cancel)
                wait([ended], _CANCELLATION_TIMEOUT_S)
        has_failed = ended.done() and not ended.result().cancelled() and ended.result().exception()
        if interrupts and not has_failed:
            raise KeyboardInterrupt
        return ended.result().result()

    async def call(self, method: str, table: str, *arguments: Any) -> Result:
        """Call a method of the driver, or read a scenario's keys if the table has those. Use it within ``run``."""
        if method != "delete" and (keys := await self.scenario_keys(table)):
            return await keys.call(method, *arguments)
        if method not in ("read", "scan") and table not in self._writable_tables:
            for each in self._open_databases:
                if isinstance(each, HasAccessModes):
                    each.check_writes_are_safe(self._notify, table)
            self._writable_tables.add(table)
        if method == "insert" and table not in self._existing_tables:
            await self._create_if_missing(table)
        function: Callable[..., Any] = getattr(self._driver, method)
        if self._is_blocking:
            function = partial(self._loop.run_in_executor, self._executor, function)
        result: Result = await function(table, *arguments)
        return result

    async def scenario_keys(self, table: str) -> ScenarioKeys | None:
        """Return the reader of a table that has a scenario's keys; ``None`` for a table of records."""
        if table not in self._scenario_keys:
            driver = self._driver
            keys = None
            has_keys = isinstance(driver, Driver) and "keys" in database_of(driver).supported_query_apis
            if has_keys and await self._belongs_to_scenario(table):
                assert isinstance(driver, Driver)
                keys = ScenarioKeys(driver, table)
            self._scenario_keys[table] = keys
        return self._scenario_keys[table]

    async def _belongs_to_scenario(self, name: str) -> bool:
        if isinstance(self._config, DataLoadingConfig) and name == self._config.text("table"):
            return True
        if (table := DataLifecycle().open_table(self._driver, self._config, name)) is None:
            return False
        await table.refresh_metadata()
        return table.dataset_manifest is not None and table.dataset_manifest.is_from_scenario

    async def _create_if_missing(self, table: str) -> None:
        catalog = None if self._driver.needs_tikv else database_of(self._driver).get_catalog(self._config)
        if catalog is not None and await catalog.is_empty(table):
            await catalog.create(table)
        self._existing_tables.add(table)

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
