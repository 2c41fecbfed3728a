"""Tests do not use the user's files, settings and ports (``conftest.py``)."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from ycsbpy.config.user_folders import config_folder, state_folder
from ycsbpy.databases.tikv.playground.locate import ClusterSource, find_tikv_cluster
from ycsbpy.databases.tikv.playground.ports import with_port_offset
from ycsbpy.errors import UsageError


def test_no_cluster_of_the_user_is_used() -> None:
    assert with_port_offset(2379) != 2379
    located = asyncio.run(find_tikv_cluster([]))
    assert located.kind is ClusterSource.EMBEDDED
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", with_port_offset(2379)), 5)
    with pytest.raises(OSError, match="in use"):
        socket.create_server(("127.0.0.1", with_port_offset(2379)))


def test_no_folder_of_the_user_is_used() -> None:
    home = Path.home()
    assert home.name.startswith("ycsbpy-tests-")
    assert state_folder().is_relative_to(home)
    assert config_folder().is_relative_to(home)


def test_an_installed_tikv_is_hidden_and_its_neighbours_are_not(tmp_path: Path) -> None:
    names = ["pd-server", "tikv-server", "tiup", "mariadbd"]
    for name in names:
        (tmp_path / name).touch(0o755)
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1]), "PATH": str(tmp_path), "YCSBPY_TIUP": ""}
    command = [sys.executable, "-c", f"import conftest, shutil; print(*filter(shutil.which, {names}))"]
    assert subprocess.check_output(command, env=environment, cwd=tmp_path, text=True).split() == ["mariadbd"]


def test_signals_work_where_they_were_ignored_at_the_start(tmp_path: Path) -> None:
    program = """
import json, signal, subprocess, sys
for number in (signal.SIGINT, signal.SIGHUP, signal.SIGQUIT):
    signal.signal(number, signal.SIG_IGN)
import conftest
asks = "from signal import *; print(getsignal(SIGINT) is default_int_handler, getsignal(SIGHUP))"
print(json.dumps(subprocess.run([sys.executable, "-c", asks], capture_output=True, text=True).stdout.split()))
signal.raise_signal(signal.SIGHUP)
signal.raise_signal(signal.SIGINT)
"""
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1])}
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, env=environment, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == -signal.SIGINT, done.stderr
    assert json.loads(done.stdout) == ["True", str(int(signal.SIG_DFL))]


@pytest.mark.parametrize("offset", ["many", "-1", "65000"])
def test_an_invalid_offset(offset: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("YCSBPY_PORT_OFFSET", offset)
    with pytest.raises(UsageError, match="YCSBPY_PORT_OFFSET"):
        with_port_offset(2379)
