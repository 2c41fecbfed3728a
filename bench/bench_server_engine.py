"""Checks how the native engine scales on a database server, and whether its latencies are true.

    python bench/bench_server_engine.py                    # Redis, about five minutes
    python bench/bench_server_engine.py --server mariadb

It runs workload C on a server of the tests. The exit code is 1 if a figure misses its limit:

- Two threads against one, with 256 clients, in turns. The CPU time is counted as in ``contestants.py``.
- On Redis, one thread against ``bare_redis.cpp``, with 32 clients, in turns.
- 4,096 clients, each with its connection. All operations must succeed.
- The most memory of a run, against one that is ten times as long.
- The sends and receives of an operation, if ``strace`` is in ``PATH``.
- The median latency through a proxy that delays each reply by 5 ms, less the delay that the proxy has measured, against
  that through the same proxy without a delay.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, peak_memory_mib, without_start, ycsbpy
from database_tools import DATABASES, READ_KEYS, READ_TABLE, RECORDS
from harness import machine
from rounds import with_range
from slow_proxy import Proxy

from ycsbpy.processes.open_files import raise_file_limit

OPERATIONS = 100_000


class Runs:
    def __init__(self, server: Any) -> None:
        self.server = server
        self.properties = {**server.properties, **READ_KEYS, "table": READ_TABLE, "recordcount": RECORDS}
        self.properties |= {"engine": "native", "requestdistribution": "uniform"}
        ycsbpy("", "load", self.properties | {"threadcount": 8}, database=server.database, subtract_start=False)

    def measured(self, clients: int, count: int, more: dict[str, object]) -> Result:
        properties = self.properties | {"threadcount": clients, "operationcount": count} | more
        return ycsbpy("", "C", properties, database=self.server.database)

    def command(self, count: int) -> list[str]:
        pairs = (self.properties | {"threadcount": 64, "operationcount": count}).items()
        flags = [word for name, value in pairs for word in ("-p", f"{name}={value}")]
        return [sys.executable, "-m", "ycsbpy", "run", self.server.database, "-P", "workloadc", *flags]

    def second_thread(self) -> list[float]:
        def cpu_us(threads: int) -> float:
            return self.measured(256, 2 * OPERATIONS, {"native.threads": threads}).cpu_us

        return [cpu_us(2) / cpu_us(1) for _ in range(5)]

    def against_bare_client(self) -> list[float]:
        with tempfile.TemporaryDirectory() as folder:
            program, source = Path(folder) / "bare_redis", Path(__file__).with_name("bare_redis.cpp")
            subprocess.run([os.environ.get("CXX", "c++"), "-std=c++23", "-O2", source, "-o", program], check=True)

            def command(count: int) -> list[object]:
                return [program, self.server.port, 32, count, RECORDS, f"{READ_TABLE}/{READ_KEYS['keyprefix']}"]

            def ratio() -> float:
                bare, _ = without_start(command, 2 * OPERATIONS, 32)
                return self.measured(32, 2 * OPERATIONS, {"native.threads": 1}).cpu_us / bare.cpu_us

            return [ratio() for _ in range(5)]

    def many_clients(self) -> float:
        return self.measured(4096, 4 * OPERATIONS, {}).cpu_us / self.measured(256, 4 * OPERATIONS, {}).cpu_us

    def most_mib(self, count: int) -> float:
        return peak_memory_mib(self.command(count))

    def sends_and_receives(self, count: int) -> int:
        strace = ["strace", "-f", "-c", "-e", "trace=sendto,sendmsg,recvfrom"]
        table = subprocess.run([*strace, *self.command(count)], capture_output=True, text=True, check=True).stderr
        return int(re.findall(r"^\S+ +\S+ +\d+ +(\d+) .*total$", table, re.MULTILINE)[0])

    def latency_error_ms(self) -> float:
        def beyond_delay_ms(delay_s: float) -> float:
            with Proxy(self.server.port) as proxy:
                proxy.delay_s = delay_s
                p50_us = self.measured(1, 1000, self.server.properties_at(proxy.port)).p50_us
            return float(p50_us / 1e3 - median(proxy.delays_s) * 1e3)

        return beyond_delay_ms(0.005) - beyond_delay_ms(0.0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=("redis", "mariadb", "mongodb"), default="redis")
    kind = DATABASES[parser.parse_args().server].kind
    print(*machine(), "", "| Figure | Result | Limit |", "| --- | --: | --: |", sep="\n")
    missed = []

    def show(figure: str, rounds: list[float], limit: float | None = None) -> None:
        print(f"| {figure} | {with_range(rounds)} | {'' if limit is None else limit} |", flush=True)
        missed.append(limit is not None and abs(median(rounds)) > limit)

    raise_file_limit()
    with kind() as server:
        runs = Runs(server)
        show("CPU per operation with two threads, as a multiple of that with one", runs.second_thread(), 1.15)
        show("the same with 4,096 clients, against 256", [runs.many_clients() for _ in range(5)])
        if server.database == "redis":
            show("the same with one thread, against a bare client", runs.against_bare_client(), 1.7)
        more_mib = [runs.most_mib(20 * OPERATIONS) - runs.most_mib(2 * OPERATIONS) for _ in range(5)]
        show("more memory in a run that is ten times as long, MiB", more_mib, 4)
        if shutil.which("strace"):
            calls = [runs.sends_and_receives(22_000) - runs.sends_and_receives(2_000) for _ in range(5)]
            show("sends and receives of an operation", [count / 20_000 for count in calls], 2.02)
        errors_ms = [runs.latency_error_ms() for _ in range(5)]
        show("error of the median latency through a proxy with a known delay, ms", errors_ms, 0.25)
    return int(any(missed))


if __name__ == "__main__":
    sys.exit(main())
