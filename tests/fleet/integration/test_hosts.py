"""Several hosts, as network namespaces of this machine: they share a load by shards, and a run as workers of Dask."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(sys.platform != "linux" or not shutil.which("ip"), reason="needs ip on Linux"),
    pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces: the system does not allow it without root"),
]

HOSTS = 3
RECORDS = 600
WITHIN_S = 120
PD, SCHEDULER = "10.77.0.1:2379", "tcp://10.77.0.1:8786"
WORKLOAD = ("-P", "workloadd", "-p", f"tikv.pd={PD}", "-p", f"recordcount={RECORDS}", "--threads", "6")


@pytest.fixture(scope="module", autouse=True)
def _dask() -> None:
    pytest.importorskip("distributed")  # not when the tests are collected, because the import takes a second


class Hosts:
    """Hosts with the addresses 10.77.0.1, 10.77.0.2 and so on. The first one has the switch that connects them."""

    def __init__(self, stack: ExitStack) -> None:
        self._names = [f"ycsbpy-{os.getpid()}-{number}" for number in range(HOSTS)]
        for name in self._names:
            self._ip("netns", "add", name)
            stack.callback(self._ip, "netns", "del", name)
            self._ip("-n", name, "link", "set", "lo", "up")
        first = self._names[0]
        self._ip("-n", first, "link", "add", "switch", "type", "bridge")
        self._up(first, "switch", 1)
        for number, name in enumerate(self._names[1:], 2):
            port = f"port{number}"
            self._ip("link", "add", port, "netns", first, "type", "veth", "peer", "name", "eth0", "netns", name)
            self._ip("-n", first, "link", "set", port, "master", "switch", "up")
            self._up(name, "eth0", number)
        self._stack = stack

    def start(self, number: int, *command: object, **options: Any) -> subprocess.Popen[str]:
        """Start a Python module on a host."""
        host = ("ip", "netns", "exec", self._names[number], sys.executable, "-m")
        process = subprocess.Popen([*host, *map(str, command)], text=True, **options)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        return process

    def run(self, number: int, *command: object) -> str:
        """Run ycsbpy on a host, and return its output."""
        process = self.start(number, "ycsbpy", *command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output, _ = process.communicate(timeout=WITHIN_S)
        assert process.returncode == 0, output
        return output

    def _up(self, name: str, device: str, number: int) -> None:
        self._ip("-n", name, "address", "add", f"10.77.0.{number}/24", "dev", device)
        self._ip("-n", name, "link", "set", device, "up")

    @staticmethod
    def _ip(*arguments: str) -> None:
        done = subprocess.run(["ip", *arguments], capture_output=True, text=True, check=False)
        if done.returncode and "add" in arguments:
            pytest.skip(f"ip {' '.join(arguments)}: the system does not allow it: {done.stderr}")


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    """Hosts with a cluster and a Dask scheduler on the first one, and a worker on each."""
    with ExitStack() as stack:
        hosts = Hosts(stack)
        for role in (
            ("pd", "--dir", tmp_path / "pd", "--addr", PD, "--max-replicas", 1),
            ("store", "--dir", tmp_path / "store", "--addr", "10.77.0.1:20160", "--pd", PD),
        ):
            (tmp_path / str(role[0])).mkdir()
            process = hosts.start(0, "ycsbpy.minicluster", *role, stdout=subprocess.PIPE)
            assert process.stdout is not None
            stack.callback(process.stdout.close)
            assert process.stdout.readline(), "it prints a line when it is ready"
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        hosts.start(0, "dask", "scheduler", "--host", "10.77.0.1", "--no-dashboard", **quiet)
        for number in range(HOSTS):
            options = ("--no-nanny", "--nthreads", 1, "--memory-limit", 0, "--local-directory", tmp_path / str(number))
            hosts.start(number, "dask", "worker", SCHEDULER, "--host", f"10.77.0.{number + 1}", *options, **quiet)
        yield hosts


@pytest.mark.release
def test_hosts_share_a_load_and_a_run(hosts: Hosts, tmp_path: Path) -> None:
    reports = [tmp_path / f"{number}.json" for number in range(HOSTS)]
    start = int(time.time()) + 15
    loads = [
        hosts.start(
            number, "ycsbpy", "load", *WORKLOAD, "--seed", 1, "--shard", f"{number}/{HOSTS}", "--start-at", start,
            "--json", report, stdout=subprocess.DEVNULL,
        )
        for number, report in enumerate(reports)
    ]  # fmt: skip
    assert [load.wait(WITHIN_S) for load in loads] == [0] * HOSTS
    hosts.run(0, "merge", *reports, "-o", tmp_path / "all.json")
    assert _accounting(tmp_path / "all.json")["ok"] == RECORDS

    arguments = (*WORKLOAD, "-p", "operationcount=3000", "--workers", SCHEDULER, "--json", tmp_path / "run.json")
    hosts.run(0, "run", *arguments)
    ended = _accounting(tmp_path / "run.json")
    assert (ended["ok"], ended["not_found"]) == (3000, 0)
    assert "600 of 600 records are there" in hosts.run(0, "verify", "data", *WORKLOAD, "--workers", SCHEDULER)


def _accounting(report: Path) -> dict[str, int]:
    accounting: dict[str, int] = json.loads(report.read_text())["phases"][0]["accounting"]
    return accounting
