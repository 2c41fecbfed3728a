"""The driver behind the shell: calls that block, cancelled calls, and databases that cannot be opened."""

from __future__ import annotations

import asyncio
import gc
import signal
import sys
import threading
from contextlib import asynccontextmanager, contextmanager
from typing import TYPE_CHECKING

import pytest

from ycsbpy.cli.shell import database as module
from ycsbpy.cli.shell.database import ShellDatabase
from ycsbpy.config import make_config
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
    from types import FrameType

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.jobs.job import Notify


class Hanging(MemoryDriver):
    """A driver that never answers a read, and records that it was cancelled."""

    def __init__(self) -> None:
        super().__init__(MemoryTables(["field0"]))
        self.asked = threading.Event()
        self.cancelled = threading.Event()

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        self.asked.set()
        try:
            await asyncio.Event().wait()
        finally:
            self.cancelled.set()
        raise AssertionError


class Blocking(SyncDriver):
    """A driver that blocks until it is released."""

    name = "blocking"

    def __init__(self) -> None:
        self.go_on = threading.Event()
        self.asked = threading.Event()
        self.threads: set[str] = set()

    @classmethod
    def from_config(cls, config: Config) -> Blocking:
        return cls()

    def open(self) -> None: ...

    def close(self) -> None: ...

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        self.threads.add(threading.current_thread().name)
        self.asked.set()
        assert self.go_on.wait(60)
        return Result(Outcome.OK, row={"field0": key})

    def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        raise NotImplementedError

    def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        raise NotImplementedError

    update = insert

    def delete(self, table: str, key: bytes) -> Result:
        raise NotImplementedError


def opened(driver: Driver | SyncDriver, monkeypatch: pytest.MonkeyPatch) -> ShellDatabase:
    @asynccontextmanager
    async def connected(
        name: str, config: Config, say: Notify, **_options: object
    ) -> AsyncIterator[Driver | SyncDriver]:
        yield driver

    monkeypatch.setattr(module, "connect_driver", connected)
    return ShellDatabase("any", make_config(), print)


def interrupt_once(asked: threading.Event) -> threading.Thread:
    """Interrupt the main thread, like Ctrl-C, while a call is running."""

    def wait_and_interrupt() -> None:
        assert asked.wait(60)
        main = threading.main_thread().ident
        assert main is not None
        signal.pthread_kill(main, signal.SIGINT)

    thread = threading.Thread(target=wait_and_interrupt)
    thread.start()
    return thread


def read_for_ever(database: ShellDatabase) -> None:
    while True:
        database.run(database.call, "read", "t", b"k", None)


def is_freeing(frame: FrameType | None) -> bool:
    """Whether a finalizer or the callback of a weak reference is running."""
    while frame is not None:
        if frame.f_code.co_name in ("__del__", "_remove"):
            return True
        frame = frame.f_back
    return False


@contextmanager
def interrupted_at(moment: int) -> Iterator[None]:
    """Interrupt the main thread, as Ctrl-C does, at its ``moment``-th call or return of a function.

    Python ignores exceptions in functions that it calls when it frees an object. There, the interrupt comes later. The
    garbage collector, which would call such functions and those in ``gc.callbacks``, does not run meanwhile.
    """
    left = moment

    def count(frame: FrameType, event: str, argument: object) -> None:
        nonlocal left
        left -= 1
        if left < 0 and not is_freeing(frame):
            sys.setprofile(None)
            signal.raise_signal(signal.SIGINT)

    gc.disable()
    sys.setprofile(count)
    try:
        yield
    finally:
        sys.setprofile(None)
        gc.enable()


def test_memory() -> None:
    with ShellDatabase("memory", make_config(), print) as database:
        assert database.driver_name == "memory"
        assert database.run(database.call, "insert", "t", b"k", {"field0": b"v"}).outcome is Outcome.OK
        assert database.run(database.call, "read", "t", b"k", None).row == {"field0": b"v"}
        assert database.run(database.call, "scan", "t", b"", 5, None).keys == [b"k"]


def test_a_call_that_is_given_up_is_cancelled(monkeypatch: pytest.MonkeyPatch) -> None:
    driver = Hanging()
    with opened(driver, monkeypatch) as database:
        thread = interrupt_once(driver.asked)
        with pytest.raises(KeyboardInterrupt):
            database.run(database.call, "read", "t", b"k", None)
        thread.join()
        assert driver.cancelled.wait(60)
        assert database.run(database.call, "insert", "t", b"k", {"field0": b"v"}).outcome is Outcome.OK


@pytest.mark.parametrize("blocks", [False, True])
def test_an_interrupt_at_any_moment_leaves_the_database_usable(blocks: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also between the call's submission and the wait for it, and inside the locks that both threads take."""
    driver = Blocking() if blocks else Hanging()
    if isinstance(driver, Blocking):
        driver.go_on.set()
    with opened(driver, monkeypatch) as database:
        for moment in range(60):
            with pytest.raises(KeyboardInterrupt), interrupted_at(moment):
                read_for_ever(database)
        if isinstance(driver, Blocking):
            assert database.run(database.call, "read", "t", b"k", None).row == {"field0": b"k"}
        else:
            assert database.run(database.call, "insert", "t", b"k", {"field0": b"v"}).outcome is Outcome.OK


@pytest.mark.parametrize("moment", range(0, 60, 4))
def test_an_interrupt_at_any_moment_ends_the_opening(moment: int, monkeypatch: pytest.MonkeyPatch) -> None:
    @asynccontextmanager
    async def connected(name: str, config: Config, say: Notify, **_options: object) -> AsyncIterator[Driver]:
        await asyncio.Event().wait()
        yield Hanging()

    monkeypatch.setattr(module, "connect_driver", connected)
    database = ShellDatabase("any", make_config(), print)
    threads = threading.active_count()
    with pytest.raises(KeyboardInterrupt), interrupted_at(moment):
        database.__enter__()
    assert threading.active_count() <= threads  # a thread of an earlier test may end


def test_a_driver_that_blocks_has_one_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    driver = Blocking()
    with opened(driver, monkeypatch) as database:
        thread = interrupt_once(driver.asked)
        with pytest.raises(KeyboardInterrupt):
            database.run(database.call, "read", "t", b"first", None)
        thread.join()
        driver.go_on.set()
        assert database.run(database.call, "read", "t", b"second", None).row == {"field0": b"second"}
        assert len(driver.threads) == 1
        assert threading.current_thread().name not in driver.threads


def test_errors_of_opening_are_raised_where_it_was_opened() -> None:
    with pytest.raises(UsageError, match="unknown database"), ShellDatabase("none", make_config(), print):
        raise AssertionError
    config = make_config({"tikv.pd": "127.0.0.1:1"})
    with pytest.raises(ClusterError, match="refused"), ShellDatabase("tikv", config, print):
        raise AssertionError
