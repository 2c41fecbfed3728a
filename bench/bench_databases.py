"""Compares the client's CPU time per operation with go-ycsb's, on a real server of each database but TiKV.

    YCSBPY_GO_YCSB=/path/to/go-ycsb python bench/bench_databases.py     # about ten minutes
    YCSBPY_GO_YCSB=/path/to/go-ycsb python bench/bench_databases.py --only redis --only etcd

It starts the servers of the tests (``.ci/install-servers``), one at a time. 32 clients run workloads C and A on 10,000
records of 1 kB. Keys are uniform, as in go-ycsb's own files. Each tool has its own table, because go-ycsb's updates
shrink the records in etcd. The tools take turns, and the table shows medians; a ratio is that of two neighbouring runs.

The start is not counted. For ycsbpy, the CPU time is that of the phase. For go-ycsb, it is that of the process, less
that of a process with one operation for each client. The servers share the machine, so rates say little.

The exit code is 1 if a ratio is above its limit.
"""

from __future__ import annotations

import argparse
import os
import sys
from dataclasses import replace
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, go_ycsb, ycsbpy
from harness import machine
from servers import SERVERS, Server

CLIENTS, RECORDS = 32, 10_000
LIMITS = {"mysql": 1.0, "mariadb": 1.0, "redis": 1.0}
OTHER_LIMIT = 2.0
HEAD = """| Server | Workload | ycsbpy, µs | go-ycsb, µs | Ratio | min … max | Limit | ycsbpy, ops/s | go-ycsb, ops/s |
| --- | --- | --: | --: | --: | --: | --: | --: | --: |"""


def without_start(binary: str, database: str, phase: str, properties: dict[str, object], count: int) -> Result:
    start = go_ycsb(binary, phase, {**properties, "operationcount": CLIENTS}, database)
    whole = go_ycsb(binary, phase, {**properties, "operationcount": count}, database)
    return replace(whole, cpu_us=(whole.cpu_us * count - start.cpu_us * CLIENTS) / (count - CLIENTS))


def measure(server: Server, binary: str, count: int, rounds: int, more: dict[str, str]) -> bool:
    """Print the rows of one server. Return whether its ratios are within the limit."""
    shared: dict[str, object] = {"recordcount": RECORDS, "threadcount": CLIENTS, "requestdistribution": "uniform"}
    shared |= {name: text.removesuffix("&journal=true") for name, text in server.properties.items()}
    ours, theirs = {**shared, "table": "ours"}, {**shared, "table": "theirs"}
    database, limit, is_within = server.database, LIMITS.get(server.database, OTHER_LIMIT), True
    ycsbpy("auto", "load", {**ours, "batch.size": 100}, database=database)
    ycsbpy("auto", "load", {**theirs, "batch.size": 100, "profile": "go-ycsb"}, database=database)
    for phase in ("C", "A"):
        own, other = [], []
        for _ in range(rounds):
            own.append(ycsbpy("auto", phase, {**ours, **more, "operationcount": count}, database=database))
            other.append(without_start(binary, database, phase, theirs, count))
        ratios = [mine.cpu_us / rival.cpu_us for mine, rival in zip(own, other, strict=True)]
        cells = [server.name, phase]
        cells += [f"{median(run.cpu_us for run in runs):.0f}" for runs in (own, other)]
        cells += [f"{median(ratios):.2f}", f"{min(ratios):.2f} … {max(ratios):.2f}", f"{limit:g}"]
        cells += [f"{median(run.rate for run in runs):,.0f}" for runs in (own, other)]
        print(f"| {' | '.join(cells)} |", flush=True)
        is_within = is_within and median(ratios) <= limit
    return is_within


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", action="append", choices=[kind.name for kind in SERVERS], help="default: all")
    parser.add_argument("--operations", type=int, default=20_000, help="in each run (default: 20000)")
    parser.add_argument("--rounds", type=int, default=5, help="runs of each tool (default: 5)")
    parser.add_argument("-p", action="append", default=[], metavar="NAME=VALUE", help="for the runs of ycsbpy")
    options = parser.parse_args()
    kinds = [kind for kind in SERVERS if not options.only or kind.name in options.only]
    if not (binary := os.environ.get("YCSBPY_GO_YCSB")):
        parser.error("YCSBPY_GO_YCSB must name go-ycsb")
    if options.rounds < 1 or options.operations <= CLIENTS:
        parser.error(f"there must be a round, and more than {CLIENTS} operations")
    for reason in filter(None, (kind.missing() for kind in kinds)):
        parser.error(reason)
    print(*machine(), "", HEAD, sep="\n")
    missed, more = [], dict(text.partition("=")[::2] for text in options.p)
    for kind in kinds:
        with kind() as server:
            if not measure(server, binary, options.operations, options.rounds, more):
                missed.append(kind.name)
    if missed:
        print(f"\nabove the limit: {', '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
