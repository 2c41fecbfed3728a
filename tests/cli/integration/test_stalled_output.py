"""Runs whose output nobody reads: into a full pipe, or on a paused terminal. They go on, and Ctrl-C ends them."""

from __future__ import annotations

import fcntl
import os
import signal
import subprocess
import sys
from contextlib import contextmanager
from typing import IO, TYPE_CHECKING

import click
import pytest
from processes import until
from terminal import Terminal

from ycsbpy.cli.terminal import streams
from ycsbpy.processes.child import python_environment
from ycsbpy.report.document import read_document

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

RUN = [sys.executable, "-m", "ycsbpy", "run", "memory", "-P", "workloada", "-p", "recordcount=10"]
ENDLESS = [*RUN, "-p", "operationcount=0", "-p", "maxexecutiontime=300"]
SHORT = [*RUN, "-p", "operationcount=10", "--target", "10", "--interval", "0.1"]
PAUSE, CONTINUE = "\x13", "\x11"
"""Ctrl-S and Ctrl-Q."""
SIZE = 4096


@pytest.fixture
def full() -> Iterator[tuple[IO[bytes], IO[bytes]]]:
    """Both ends of a pipe that is full."""
    ends = os.pipe()
    with os.fdopen(ends[0], "rb") as reading, os.fdopen(ends[1], "wb", buffering=0) as writing:
        assert fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, SIZE) == SIZE
        writing.write(bytes(SIZE))
        yield reading, writing


@contextmanager
def started(command: list[str], stdout: IO[bytes] | int) -> Iterator[subprocess.Popen[str]]:
    environment = python_environment()
    with subprocess.Popen(command, stdout=stdout, stderr=subprocess.PIPE, text=True, env=environment) as process:
        try:
            yield process
        finally:
            process.kill()


def test_ctrl_c_ends_raw_lines() -> None:
    with started([*ENDLESS, "-p", "measurementtype=raw"], subprocess.PIPE) as run:
        assert run.stdout is not None
        assert run.stderr is not None
        assert run.stdout.readline()
        assert run.stdout.readline()  # the first operation of the run
        run.send_signal(signal.SIGINT)
        assert any("stopping" in line for line in run.stderr)
        run.send_signal(signal.SIGINT)
        assert any("giving up" in line for line in run.stderr)
        assert run.wait(60) == 130


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_second_signal_ends_the_wait_for_a_reader(
    full: tuple[IO[bytes], IO[bytes]], number: signal.Signals, tmp_path: Path
) -> None:
    report = tmp_path / "report.json"
    with started([*ENDLESS, "--interval", "0.1", "--json", str(report)], full[1]) as run:
        assert run.stderr is not None
        assert any("ops/s" in line for line in run.stderr)
        run.send_signal(number)
        assert any("stopping" in line for line in run.stderr)
        # The report exists a moment before its saving has ended, and a signal in that moment is only answered.
        assert any(line.startswith("Operations:") for line in run.stderr)
        assert report.exists()
        run.send_signal(number)
        assert run.wait(60) == 130
    assert read_document(str(report)).phases[0].accounting.ok > 0


def test_a_late_reader_gets_everything(full: tuple[IO[bytes], IO[bytes]], tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    with started([*SHORT, "--json", str(report)], full[1]) as run:
        assert until(report.exists, 60)
        full[1].close()
        lines = full[0].read().removeprefix(bytes(SIZE)).decode().splitlines()
        assert run.wait(60) == 0
    assert '"command"="run"' in lines
    assert any(line.startswith("Run finished") for line in lines)
    assert lines[-1].startswith("UPDATE")


def test_a_paused_terminal_does_not_stop_a_run(tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    with Terminal([*SHORT, "--json", str(report)], python_environment()) as terminal:
        terminal.wait_for("loading")
        terminal.type(PAUSE)
        assert until(report.exists, 60)
        terminal.type(CONTINUE)
        assert terminal.end() == 0
    assert "Run finished" in terminal.seen
    assert "Operations" in terminal.seen  # the last line


def test_only_the_newest_lines_wait(
    full: tuple[IO[bytes], IO[bytes]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    messages = tmp_path / "stderr"
    os.set_blocking(full[1].fileno(), False)  # other programs that write to the same pipe can do this
    with full[1], open(full[1].fileno(), "w", closefd=False) as stdout, messages.open("w") as stderr:
        monkeypatch.setattr(streams, "MAX_QUEUED_WRITES", 3)
        monkeypatch.setattr(sys, "stdout", stdout)
        monkeypatch.setattr(sys, "stderr", stderr)
        streams.install_stdio_error_handling()
        with streams.tolerate_output_errors(lambda error: pytest.fail(str(error))):
            for number in range(10):
                click.echo(number)
            full[0].read(SIZE)
        monkeypatch.undo()
    lines = full[0].read().split()
    assert lines[-3:] == [b"7", b"8", b"9"]
    assert len(lines) <= 4  # one was being written
    assert messages.read_text().startswith("warning: some lines are missing")
