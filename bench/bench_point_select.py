"""Compares the throughput and the client's CPU time of a test with sysbench's, beside a server on the same machine.

    python bench/bench_point_select.py                               # about 25 minutes
    python bench/bench_point_select.py --test read_write --also='--workers 2' --only mariadb --clients 32

Client and server either share all cores, or are each pinned to half of them. Both tools run on the table that sysbench
has prepared, with their default flags and uniform keys. They take turns in alternating order. Each tool reports its own
throughput, and the CPU time is counted as in ``contestants.py``. TiDB runs on its built-in store, and needs
``YCSBPY_TIDB_SERVER``.

Runs end after a time, not after a number of events. Otherwise ycsbpy would generate most statements of a short run
before its clock starts.

The exit code is 1 if a row with the default flags is beyond its limits.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import sys
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import ROOT, Result, ServerMeter, usage
from database_tools import DATABASES, sysbench_login
from harness import machine
from rounds import ratios, with_range
from serverkit import arguments
from tidb_cluster import SingleTiDB

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from servers import Server

SERVERS: dict[str, Any] = {
    "mariadb": DATABASES["mariadb"].kind,
    "tidb": SingleTiDB,
    "postgresql": DATABASES["postgresql"].kind,
}
PLACEMENTS = ("shared", "pinned")
ROWS = 100_000
LIMITS: dict[tuple[str, str, str], dict[int, tuple[float, float]]] = {
    ("point_select", "shared", "mariadb"): {4: (0.75, 1.35), 16: (0.8, 1.25), 64: (0.8, 1.05), 256: (0.95, 0.85)},
    ("point_select", "shared", "postgresql"): {4: (0.7, 1.5), 16: (0.8, 0.95), 64: (1.0, 0.8), 256: (1.4, 0.55)},
    ("point_select", "shared", "tidb"): {4: (0.7, 1.4), 16: (0.8, 1.55), 64: (0.85, 1.05), 256: (0.85, 1.05)},
    ("point_select", "pinned", "mariadb"): {4: (0.8, 2.45), 16: (0.7, 1.6), 64: (0.8, 0.95), 256: (0.85, 0.75)},
    ("point_select", "pinned", "postgresql"): {4: (0.8, 1.4), 16: (0.75, 1.5), 64: (0.65, 1.25), 256: (1.05, 0.85)},
    ("point_select", "pinned", "tidb"): {4: (0.7, 1.45), 16: (0.95, 1.6), 64: (0.95, 0.92), 256: (0.65, 0.8)},
    ("read_write", "shared", "tidb"): {32: (0.7, 1.6)},
}
"""For each number of clients, the minimum throughput and the maximum client CPU, as multiples of sysbench's."""
HEAD = """\
| Server | Cores | Clients | Program | TPS | ÷ sysbench's | Client CPU, µs | ÷ sysbench's | Limits |
| --- | --- | --: | --- | --: | --: | --: | --: | --- |"""


def sysbench_command(server: Server, test: str, *words: str) -> list[str]:
    return ["sysbench", f"oltp_{test}", *sysbench_login(server), f"--table-size={ROWS}", "--rand-type=uniform", *words]


@dataclass(frozen=True)
class Sysbench:
    server: Server
    test: str

    def command(self, clients: int, seconds: int) -> list[str]:
        """Return the command for a timed run. With 0 seconds, each client runs one event."""
        length = [f"--time={seconds}", f"--events={0 if seconds else clients}"]
        return sysbench_command(self.server, self.test, f"--threads={clients}", *length, "run")

    def events_and_rate(self, output: str) -> tuple[int, float]:
        [(events, rate)] = re.findall(r"transactions: +(\d+) +\(([\d.]+) per sec", output)
        return int(events), float(rate)


@dataclass(frozen=True)
class Ycsbpy:
    server: Server
    test: str
    flags: str = ""
    checkout: Path = ROOT

    def command(self, clients: int, seconds: int) -> list[str]:
        properties = {"table_prefix": "sbtest", "recordcount": ROWS, "threadcount": clients}
        properties |= {"maxexecutiontime": seconds, "operationcount": 10**12 if seconds else clients}
        program = ["env", f"PYTHONPATH={self.checkout}", sys.executable, "-P", "-m", "ycsbpy"]
        words = arguments(self.server, f"run -P oltp_{self.test} {self.flags}", properties)
        return [*program, *words, "--json", str(self.server.folder / "report.json")]

    def events_and_rate(self, output: str) -> tuple[int, float]:
        [phase] = json.loads((self.server.folder / "report.json").read_text())["phases"]
        return phase["accounting"]["ok"], phase["accounting"]["ok"] / phase["elapsed_ns"] * 1e9


@contextmanager
def placed_servers(name: str, placement: str, count: int = 1) -> Iterator[list[Any]]:
    """Start servers. If they are pinned, commands inside the block run on the other half of the cores."""
    cores = sorted(os.sched_getaffinity(0))
    half = len(cores) // 2
    server_cores, client_cores = (cores[half:], cores[:half]) if placement == "pinned" else (cores, cores)
    try:
        os.sched_setaffinity(0, server_cores)
        with ExitStack() as stack:
            servers = [stack.enter_context(SERVERS[name]()) for _ in range(count)]
            os.sched_setaffinity(0, client_cores)
            yield servers
    finally:
        os.sched_setaffinity(0, cores)


def measure(tools: Mapping[str, Sysbench | Ycsbpy], clients: int, seconds: int, rounds: int) -> dict[str, list[Result]]:
    """Return each tool's result in each round."""
    startup_s = {
        name: median(usage(tool.command(clients, 0), ServerMeter()).client_s for _ in range(3))
        for name, tool in tools.items()
    }
    results: dict[str, list[Result]] = {name: [] for name in tools}
    order = list(tools.items())
    for _ in range(rounds):
        for name, tool in order:
            used = usage(tool.command(clients, seconds), ServerMeter())
            events, rate = tool.events_and_rate(used.output)
            results[name].append(Result(rate, (used.client_s - startup_s[name]) / (events - clients) * 1e6))
        order.reverse()
    return results


def show(case: str, results: Mapping[str, list[Result]], limits: tuple[float, float] | None) -> bool:
    """Print a row for each tool, and return whether ycsbpy is within the limits."""
    is_within = True
    for name, rounds in results.items():
        rates, cpu_us, verdict = [one.rate for one in rounds], [one.cpu_us for one in rounds], ""
        throughput = ratios(rates, (peer.rate for peer in results["sysbench"]))
        cpu = ratios(cpu_us, (peer.cpu_us for peer in results["sysbench"]))
        if name == "ycsbpy" and limits:
            min_throughput, max_cpu = limits
            is_within = median(throughput) >= min_throughput and median(cpu) <= max_cpu
            verdict = f"{min_throughput}; {max_cpu}{'' if is_within else ' MISSED'}"
        cells = [case, name, with_range(rates, 0), with_range(throughput), with_range(cpu_us, 1), with_range(cpu)]
        print(f"| {' | '.join(cells)} | {verdict} |", flush=True)
    return is_within


def compare(name: str, placement: str, options: argparse.Namespace) -> bool:
    """Print the rows of one server and placement, and return whether ycsbpy is within all limits."""
    test, limits, is_within = options.test, LIMITS.get((options.test, placement, name), {}), True
    with placed_servers(name, placement) as [server]:
        tools: dict[str, Sysbench | Ycsbpy] = {"sysbench": Sysbench(server, test), "ycsbpy": Ycsbpy(server, test)}
        tools |= {f"ycsbpy {flags}": Ycsbpy(server, test, flags) for flags in options.also}
        if options.against:
            tools[str(options.against)] = Ycsbpy(server, test, checkout=options.against)
        usage(sysbench_command(server, test, "prepare"), ServerMeter())
        server.sql("ANALYZE TABLE sbtest1" if server.database == "mysql" else "ANALYZE")
        usage(tools["sysbench"].command(clients=16, seconds=3), ServerMeter())  # warm-up
        for clients in options.clients:
            results = measure(tools, clients, options.seconds, options.rounds)
            is_within &= show(f"{name} | {placement} | {clients}", results, limits.get(clients))
    return is_within


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=SERVERS, default=list(SERVERS), help="default: all")
    parser.add_argument("--cores", nargs="+", choices=PLACEMENTS, default=PLACEMENTS, help="default: both")
    parser.add_argument("--test", default="point_select", help="a test of sysbench, without oltp_")
    parser.add_argument("--also", action="append", default=[], metavar="FLAGS", help="also run ycsbpy with these")
    parser.add_argument("--against", type=Path, metavar="FOLDER", help="also run the ycsbpy that is built there")
    parser.add_argument("--clients", nargs="+", type=int, default=[4, 16, 64, 256], help="default: 4 16 64 256")
    parser.add_argument("--seconds", type=int, default=2, help="of each run (default: 2)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = [compare(name, placement, options) for placement in options.cores for name in options.only]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
