"""Helpers for tests of processes, ports and folders."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from ycsbpy.processes import reaper
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.minicluster import MiniCluster

__all__ = ["Script", "Traces", "no_traceback", "port_is_open", "reserved_port", "until"]


def until(true: Callable[[], bool], within_s: float = 60.0) -> bool:
    """Wait until ``true()`` returns True. Return False if this takes too long."""
    deadline = time.monotonic() + within_s
    while not true():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


def port_is_open(address: str) -> bool:
    """Whether a program accepts connections at this address."""
    host, _, port = address.rpartition(":")
    try:
        socket.create_connection((host, int(port)), 1.0).close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def reserved_port() -> Iterator[int]:
    """A port for a server of the test, which may start late, stop and start again. While the block runs, no other
    program gets the port."""
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        port = int(reserved.getsockname()[1])
        if sys.platform != "linux":  # other systems would not let the server listen on it
            reserved.close()
        yield port


class Traces:
    """Remembers the processes, addresses and folder of a running cluster, to check later that nothing is left of
    them."""

    def __init__(self, pids: Sequence[int], addresses: Sequence[str], folder: str) -> None:
        self.pids = {pid: reaper.start_time(pid) for pid in pids}
        assert all(self.pids.values())
        self.addresses = list(addresses)
        self.folder = Path(folder)
        assert all(port_is_open(address) for address in addresses)

    @classmethod
    def of(cls, cluster: MiniCluster) -> Traces:
        return cls(**json.loads(described(cluster)))

    def left(self) -> list[str]:
        """Return what still exists."""
        remaining = [f"process {pid}" for pid, start in self.pids.items() if reaper.start_time(pid) == start]
        remaining += [f"listener on {address}" for address in self.addresses if port_is_open(address)]
        if self.folder.exists():
            remaining.append(f"folder {self.folder}")
        return remaining


def described(cluster: MiniCluster) -> str:
    """The arguments of ``Traces`` for a cluster, as JSON."""
    assert cluster.pd is not None
    return json.dumps(
        {
            "pids": [cluster.pd.pid, *(store.process.pid for store in cluster.stores)],
            "addresses": [cluster.pd_address, *(store.address for store in cluster.stores)],
            "folder": str(cluster.folder),
        }
    )


class Script:
    """Runs Python code in a new process. ``says`` is its first line of output, parsed as JSON."""

    def __init__(self, source: str) -> None:
        environment = python_environment()
        environment["PYTHONPATH"] += os.pathsep + str(Path(__file__).parent)
        self.process = subprocess.Popen(
            [sys.executable, "-c", source],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env=environment,
            text=True,
        )
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        if not line:
            raise AssertionError(self.process.communicate()[1])
        self.says: Any = json.loads(line)

    def end(self, number: int | None = None) -> tuple[int, str]:
        """Send a signal if one is given, and wait for the process to end. Return its exit status and its standard
        error."""
        if number is not None:
            self.process.send_signal(number)
        _, errors = self.process.communicate(timeout=30)
        return self.process.returncode, errors


class Logging(Protocol):
    """A cluster that keeps the logs of its processes in a folder."""

    @property
    def folder(self) -> Path: ...


def no_traceback(cluster: Logging) -> None:
    """Assert that no server has logged an unhandled exception."""
    for log in cluster.folder.glob("*.log"):
        text = log.read_text()
        assert "Traceback" not in text, f"{log.name}: {text[-4000:]}"
