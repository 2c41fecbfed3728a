"""Commands whose output is closed or cannot be written. Each case runs in a separate process."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from releases import RELEASED
from terminal import Terminal

from ycsbpy.processes.child import python_environment
from ycsbpy.report.document import read_document

COMMAND = [sys.executable, "-P", "-m", "ycsbpy"]
ENDLESS = ["run", "memory", "-P", "workloadc", "-p", "recordcount=10", "-p", "operationcount=1000000000000"]
FULL = Path("/dev/full")

needs_full = pytest.mark.skipif(not FULL.exists(), reason="there is no device that is always full")


@needs_full
@pytest.mark.parametrize("arguments", [["properties"], ["--help"], ["run", "memory", "-P", "workloada"]], ids=str)
def test_a_full_disk_is_one_line(arguments: list[str]) -> None:
    with FULL.open("w") as full:
        done = subprocess.run([*COMMAND, *arguments], stdout=full, stderr=subprocess.PIPE, text=True,
                              check=False, timeout=60, env=python_environment())  # fmt: skip
    assert done.returncode == 1
    assert done.stderr.splitlines()[-1].startswith("ycsbpy: ")
    assert done.stderr.splitlines()[-1].endswith("No space left on device")
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("lines", [("--interval", "0.1"), ("-p", "measurementtype=raw")], ids=["intervals", "raw"])
def test_a_run_ends_when_its_output_is_closed(tmp_path: Path, lines: tuple[str, ...]) -> None:
    report = tmp_path / "report.json"
    arguments = [*COMMAND, *ENDLESS, *lines, "--json", str(report)]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, env=python_environment()) as running:
        assert running.stdout is not None
        running.stdout.readline()
        running.stdout.close()
        assert running.wait(60) == 130
    assert read_document(str(report)).phases[0].accounting.ok > 0


def test_a_closed_terminal_does_not_lose_the_report(tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    with Terminal([*COMMAND, *ENDLESS, "--interval", "0.1", "--json", str(report)], python_environment()) as terminal:
        terminal.wait_for("/s")
        terminal.close()
        assert terminal.process.wait(60) == 130
    assert read_document(str(report)).phases[0].accounting.ok > 0


def test_a_result_is_shown_in_a_locale_without_unicode():
    environment = python_environment() | {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    command = [sys.executable, "-P", "-m", "ycsbpy", "merge", RELEASED / "31b200c" / "report.json"]
    assert b" ops/s " in subprocess.run(command, env=environment, capture_output=True, check=True).stdout
