"""What Ctrl-C and other signals do during a run and after it. Then the program's handlers are restored."""

from __future__ import annotations

import asyncio
import contextlib
import os
import pty
import signal
import subprocess
import sys
import threading
from typing import TYPE_CHECKING, Any

import pytest
from blocking import BlockingMemoryDriver

import ycsbpy
from ycsbpy.cli.terminal.signals import ignore_first_interrupt, sigterm_as_interrupt
from ycsbpy.config import make_config
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.jobs.execute import run_job, run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.processes.child import python_environment
from ycsbpy.report.files import write_whole
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from collections.abc import Coroutine, Iterator, Mapping
    from pathlib import Path

    from ycsbpy.report.document import Document

HANDLED = (signal.SIGINT, signal.SIGTERM)
RUN: dict[str, Any] = {"driver": ycsbpy.MemoryDriver(), "recordcount": 10, "operationcount": 10}


def test_run_async_leaves_signals_to_the_program() -> None:
    async def program() -> None:
        loop, told = asyncio.get_running_loop(), asyncio.Event()
        loop.add_signal_handler(signal.SIGTERM, told.set)
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(ycsbpy.load_async("workloada", **RUN), timeout=0)
        await ycsbpy.load_async("workloada", **RUN)
        signal.raise_signal(signal.SIGTERM)
        await asyncio.wait_for(told.wait(), 10)

    asyncio.run(program())


@pytest.mark.parametrize("handler", [signal.SIG_DFL, signal.SIG_IGN, print])
def test_a_blocking_run_puts_handlers_back(handler: signal.Handlers) -> None:
    for number in HANDLED:
        signal.signal(number, handler)
    ycsbpy.load("workloada", **RUN)
    assert [signal.getsignal(number) for number in HANDLED] == [handler, handler]


def test_ctrl_c_ends_the_waiting_for_a_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    class Silent(ycsbpy.MemoryDriver):
        async def open(self) -> None:
            signal.raise_signal(signal.SIGINT)
            await asyncio.Event().wait()

    monkeypatch.setattr("ycsbpy.drivers.database.Database._new_driver", lambda *_: Silent())
    with pytest.raises(ycsbpy.errors.Interrupted):
        ycsbpy.load("workloada", database="memory", recordcount=10)


def test_a_signal_before_the_event_loop_runs_stops_the_job() -> None:
    """An exception in the signal's handler would leave uvloop in a state in which it cannot be closed."""

    def signalled(job: Job, **options: Any) -> Coroutine[Any, Any, Document]:
        signal.raise_signal(signal.SIGTERM)
        return run_job_async(job, **options)

    with sigterm_as_interrupt():
        document = run_job(Job.from_config("load", "memory", make_config({"recordcount": 10})), executor=signalled)
    assert document.headlines[0].title == "Interrupted"


def test_a_closed_terminal_interrupts_no_operation(monkeypatch: pytest.MonkeyPatch) -> None:
    class Closing(ycsbpy.MemoryDriver):
        async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> ycsbpy.Result:
            for _ in range(2):
                signal.raise_signal(signal.SIGHUP)
                await asyncio.sleep(0)  # the handler runs in the event loop
            return await super().insert(table, key, values)

    monkeypatch.setattr("ycsbpy.drivers.database.Database._new_driver", lambda *_: Closing())
    document = run_job(Job.from_config("load", "memory", make_config({"recordcount": 10})))
    assert document.phases[0].accounting.ok == 1
    assert [problem.title for problem in document.headlines] == ["Interrupted"]


def test_after_sigterm_all_waits_share_one_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each of these waits would outlast the test."""
    ended = []

    class Paused(ycsbpy.MemoryDriver):
        async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> ycsbpy.Result:
            signal.raise_signal(signal.SIGTERM)
            return await asyncio.Future()

    async def run_and_clean_up(job: Job, *, stop: StopSignal, **options: Any) -> Document:
        document = await run_job_async(job, stop=stop, **options)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.Future(), 3600)
        await asyncio.wait([asyncio.Future()], timeout=3600)
        next_request = asyncio.Event()
        with stop.listening(next_request.set):
            next_request.clear()
            ended.append(await next_request.wait())
        return document

    monkeypatch.setattr("ycsbpy.jobs.event_loop._SIGTERM_GRACE_S", 0)
    monkeypatch.setattr("ycsbpy.jobs.event_loop._HURRIED_CLEANUP_S", 0)
    monkeypatch.setattr("ycsbpy.runner.run_monitor.SHUTDOWN_GRACE_PERIOD_NS", 0)
    monkeypatch.setattr("ycsbpy.drivers.database.Database._new_driver", lambda *_: Paused())
    job = Job.from_config("load", "memory", make_config({"recordcount": 1}))
    [phase] = run_job(job, executor=run_and_clean_up).phases
    assert (phase.accounting.unknown, ended) == (1, [True])


def test_the_third_ctrl_c_is_the_last_resort_whatever_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = threading.Event()

    class Hanging(BlockingMemoryDriver):
        def open(self) -> None:
            signal.raise_signal(signal.SIGINT)
            assert ended.wait(60)

    def say(_line: str) -> None:
        if not ended.is_set():
            signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr("ycsbpy.drivers.database.Database._new_driver", lambda *_: Hanging(MemoryTables()))
    run_job(
        Job.from_config("load", "memory", make_config({"recordcount": 10})),
        notify=say,
        stop=StopSignal(last_resort=ended.set),
    )


def test_the_last_resort_shows_the_cursor_again() -> None:
    """The live line hides it."""
    screen, terminal = pty.openpty()
    program = [sys.executable, "-c", "from ycsbpy.cli.terminal.signals import exit_immediately; exit_immediately()"]
    done = subprocess.run(program, stderr=terminal, env=python_environment(), check=False)
    os.close(terminal)
    with os.fdopen(screen, "rb", buffering=0) as shown:
        assert shown.read(100).startswith(b"\x1b[?25h")
    assert done.returncode == 130


@pytest.mark.parametrize("number", HANDLED)
def test_a_report_is_saved_first(number: signal.Signals, capsys: pytest.CaptureFixture[str]) -> None:
    with ignore_first_interrupt():
        signal.raise_signal(signal.SIGHUP)
        signal.raise_signal(number)
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(number)
    assert capsys.readouterr().err.startswith("saving the report")


def test_an_interrupted_report_leaves_no_file_behind(tmp_path: Path) -> None:
    def parts() -> Iterator[str]:
        yield "a part"
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        write_whole(str(tmp_path / "report.json"), parts(), private=False)
    assert not list(tmp_path.iterdir())
