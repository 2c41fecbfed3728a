"""Sends the calls of the probes through a driver, whether its methods are coroutines or block."""

import asyncio
import threading
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Operation, OpKind, Outcome
from ycsbpy.runner.blocking import call_lifecycle_method

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.ops import Result

_MAX_THREADS = 256
_KEYS_PER_BATCH = 1000
_CONCURRENT_CALLS = 32
"""The calls in flight on a driver without batches."""


def probe_key(number: int) -> bytes:
    return b"probe%010d" % number


class ProbeClient:
    """Writes and reads the table that ``config`` names. A call that does not succeed raises ``ClusterError``."""

    def __init__(self, driver: Driver | SyncDriver, config: Config) -> None:
        self.driver = driver
        self.table = config.text("table")
        self.database = database_of(driver)
        self.catalog = self.database.get_catalog(config)
        self.keys_per_read = _KEYS_PER_BATCH if self.database.batches else _CONCURRENT_CALLS
        self._values = {field_names(config)[0]: b"1"}
        self._threads = _DaemonThreads()

    async def expect_clients(self, count: int) -> None:
        """Let the driver open the connections for this many calls at a time."""
        if self.database.driver_overrides("expect_clients"):
            expect = partial(self.driver.expect_clients, count)  # type: ignore[union-attr]
            await call_lifecycle_method(expect, may_block=isinstance(self.driver, SyncDriver))

    async def create_table(self) -> None:
        """Create the table unless it exists."""
        if self.catalog is not None:
            await self.catalog.create(self.table)

    async def insert(self, key: bytes) -> None:
        _require(await self._call(self.driver.insert, key, dict(self._values)), Outcome.OK)

    async def find(self, keys: Sequence[bytes]) -> list[bool]:
        """Return for each key whether it exists."""
        if self.database.batches:
            results = await self._call(self.driver.batch_read, [Operation(0, OpKind.READ, key) for key in keys])
        else:
            results = await asyncio.gather(*(self._call(self.driver.read, key, None) for key in keys))
        for result in results:
            _require(result, Outcome.OK, Outcome.NOT_FOUND)
        return [result.outcome is Outcome.OK for result in results]

    async def delete(self, keys: Sequence[bytes]) -> None:
        if self.database.batches:
            results = await self._call(self.driver.batch_delete, [Operation(0, OpKind.DELETE, key) for key in keys])
        else:
            results = await asyncio.gather(*(self._call(self.driver.delete, key) for key in keys))
        for result in results:
            _require(result, Outcome.OK, Outcome.NOT_FOUND)

    def close(self) -> None:
        self._threads.close()

    async def _call(self, method: Callable[..., Any], *arguments: object) -> Any:
        try:
            if isinstance(self.driver, SyncDriver):
                return await self._threads.run(partial(method, self.table, *arguments))
            return await method(self.table, *arguments)
        except Exception as error:  # a user's driver may raise anything
            raise ClusterError(f"{type(error).__name__}: {error}") from error


def _require(result: Result, *outcomes: Outcome) -> None:
    if result.outcome not in outcomes:
        raise ClusterError(result.detail or result.error or result.outcome.name)


class _DaemonThreads:
    """A pool that starts a thread whenever none is idle. A call that hangs delays neither others nor the exit."""

    def __init__(self) -> None:
        self._calls: SimpleQueue[tuple[Callable[[], object], Future[object]] | None] = SimpleQueue()
        self._idle = threading.Semaphore(0)
        self._count = 0

    def run(self, call: Callable[[], object]) -> asyncio.Future[object]:
        if not self._idle.acquire(blocking=False):
            if self._count >= _MAX_THREADS:
                raise TimeoutError(f"{_MAX_THREADS} calls have not returned")
            threading.Thread(target=self._work, name="probe writes", daemon=True).start()
            self._count += 1
        done: Future[object] = Future()
        done.set_running_or_notify_cancel()
        self._calls.put((partial(copy_context().run, call), done))
        return asyncio.wrap_future(done)

    def close(self) -> None:
        for _ in range(self._count):
            self._calls.put(None)

    def _work(self) -> None:
        for call, done in iter(self._calls.get, None):
            try:
                finish = partial(done.set_result, call())
            except Exception as error:  # noqa: BLE001  the future passes it on
                finish = partial(done.set_exception, error)
            self._idle.release()
            finish()
