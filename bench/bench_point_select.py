"""Compares the throughput and the client's CPU time of a test with sysbench's, beside a server on the same machine.

    python bench/bench_point_select.py                               # about 5 minutes
    python bench/bench_point_select.py --test read_write --also='--workers 2' --only mariadb

Both tools run on the table that sysbench has prepared, with their default flags, uniform keys and the same number of
events. They take turns in alternating order. Each tool reports its own throughput, and the CPU time is counted as
``contestants.py`` says. TiDB runs on its built-in store, and needs ``YCSBPY_TIDB_SERVER``.

The exit code is 1 if point selects with the default flags have regressed.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, ServerMeter, usage, without_start
from database_tools import DATABASES, sysbench_login
from harness import machine
from rounds import ratios, with_range
from serverkit import arguments
from tidb_cluster import SingleTiDB

if TYPE_CHECKING:
    from servers import Server

SERVERS: dict[str, Any] = {
    "mariadb": DATABASES["mariadb"].kind,
    "tidb": SingleTiDB,
    "postgresql": DATABASES["postgresql"].kind,
}
ROWS = 100_000
LEAST_THROUGHPUT, MOST_CPU = 0.85, 1.1
"""As multiples of sysbench's."""
HEAD = (
    "| Server | Program | TPS | ÷ sysbench's | Client CPU, µs | ÷ sysbench's |\n| --- | --- | --: | --: | --: | --: |"
)


def sysbench_command(server: Server, test: str, *words: str) -> list[str]:
    return ["sysbench", f"oltp_{test}", *sysbench_login(server), f"--table-size={ROWS}", "--rand-type=uniform", *words]


def run_sysbench(server: Server, test: str, clients: int, events: int) -> Result:
    start = sysbench_command(server, test, f"--threads={clients}", "--time=0")
    result, output = without_start(lambda count: [*start, f"--events={count}", "run"], events, clients)
    return replace(result, rate=tps_of_sysbench(output))


def tps_of_sysbench(output: str) -> float:
    [tps] = re.findall(r"transactions: +\d+ +\(([\d.]+) per sec", output)
    return float(tps)


def run_ycsbpy(flags: str, server: Server, test: str, clients: int, events: int) -> Result:
    report = server.folder / "report.json"
    properties = {"table_prefix": "sbtest", "recordcount": ROWS, "threadcount": clients}
    words = arguments(server, f"run -P oltp_{test} {flags}", properties)
    start = [sys.executable, "-m", "ycsbpy", *words, "--json", report]
    result, _ = without_start(lambda count: [*start, "-p", f"operationcount={count}"], events, clients)
    [phase] = json.loads(report.read_text())["phases"]
    return replace(result, rate=phase["accounting"]["ok"] / phase["elapsed_ns"] * 1e9)


def compare(name: str, options: argparse.Namespace) -> bool:
    """Print the rows of one server, and return whether ycsbpy is within the limits."""
    programs = {"sysbench": partial(run_sysbench), "ycsbpy": partial(run_ycsbpy, "")}
    programs |= {f"ycsbpy {flags}": partial(run_ycsbpy, flags) for flags in options.also}
    results: dict[str, list[Result]] = {program: [] for program in programs}
    with SERVERS[name]() as server:
        usage(sysbench_command(server, options.test, "prepare"), ServerMeter())
        server.sql("ANALYZE TABLE sbtest1" if server.database == "mysql" else "ANALYZE")
        warm_up = sysbench_command(server, options.test, f"--threads={options.clients}", "--time=3", "run")
        events = round(tps_of_sysbench(usage(warm_up, ServerMeter()).output) * options.seconds)
        order = list(programs)
        for _ in range(options.rounds):
            for program in order:
                results[program].append(programs[program](server, options.test, options.clients, events))
            order.reverse()
    throughput, cpu = {}, {}
    for program, rounds in results.items():
        throughput[program] = ratios((one.rate for one in rounds), (peer.rate for peer in results["sysbench"]))
        cpu[program] = ratios((one.cpu_us for one in rounds), (peer.cpu_us for peer in results["sysbench"]))
        cells = [name, program, with_range([one.rate for one in rounds], 0), with_range(throughput[program])]
        cells += [with_range([one.cpu_us for one in rounds], 1), with_range(cpu[program])]
        print(f"| {' | '.join(cells)} |", flush=True)
    return median(throughput["ycsbpy"]) >= LEAST_THROUGHPUT and median(cpu["ycsbpy"]) <= MOST_CPU


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=SERVERS, default=list(SERVERS), help="default: all")
    parser.add_argument("--test", default="point_select", help="a test of sysbench, without oltp_")
    parser.add_argument("--also", action="append", default=[], metavar="FLAGS", help="also run ycsbpy with these")
    parser.add_argument("--clients", type=int, default=32, help="default: 32")
    parser.add_argument("--seconds", type=float, default=3, help="of each run, roughly (default: 3)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = [compare(name, options) for name in options.only]
    return 0 if all(within) or options.test != "point_select" else 1


if __name__ == "__main__":
    sys.exit(main())
