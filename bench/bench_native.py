"""Compares complete commands with each TiKV driver: their rate and the CPU time of the client.

    python bench/bench_native.py                      # all cases, on its own mini-cluster
    python bench/bench_native.py --pd 10.0.1.5:2379   # on a real cluster; loads the table ``benchnative``
    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_native.py

Each measurement is a new process: ``ycsbpy load`` or ``run`` with a driver, or go-ycsb with its best settings and as
many rows, counted as ``contestants.py`` says. The contestants take turns within a round, and the tables show the median
of the rounds. The last column is each program's CPU time divided by the native driver's in the same round.

On the mini-cluster, the client and the servers share the machine. So the operations per second mainly depend on the
servers, and on the CPU time that the client leaves them. The CPU time per operation is that of the client only.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import PHASES, Result, go_ycsb, ycsbpy
from harness import machine
from realcluster import RealCluster
from rounds import ratios, with_range

from ycsbpy.minicluster import MiniCluster

if TYPE_CHECKING:
    from collections.abc import Iterator

TABLE = "benchnative"
HEAD = """| driver | ops/s | client CPU us/op | p50 us | p99 us | CPU ÷ native's |
|---|--:|--:|--:|--:|--:|"""
DRIVERS = ("native", "tikv-client", "python")


@dataclass(frozen=True)
class Shape:
    """The number of clients and connections, and of operations for the native driver and for the others."""

    clients: int
    connections: int
    native: int
    others: int


SHAPES = (
    Shape(1, 1, 5_000, 3_000),
    Shape(16, 1, 30_000, 10_000),
    Shape(16, 16, 30_000, 10_000),
    Shape(64, 1, 100_000, 10_000),
    Shape(256, 1, 100_000, 10_000),
    Shape(1024, 4, 100_000, 10_000),
)


def ours(pd: str, driver: str, phase: str, shape: Shape, records: int) -> Result:
    count = shape.native if driver == "native" else shape.others
    return ycsbpy(
        driver,
        phase,
        {
            "tikv.pd": pd,
            "tikv.conncount": shape.connections,
            "table": TABLE,
            "recordcount": count if phase == "load" else records,
            "operationcount": count,
            "threadcount": shape.clients,
        },
    )


def theirs(binary: str, pd: str, phase: str, shape: Shape, records: int) -> Result:
    count = shape.others
    return go_ycsb(
        binary,
        phase,
        {
            "tikv.pd": pd,
            "table": f"{TABLE}go",
            "recordcount": count if phase == "load" else records,
            "operationcount": count,
            "threadcount": shape.clients,
        },
    )


@contextlib.contextmanager
def cluster(pd: str | None, *, is_real: bool) -> Iterator[str]:
    """Yield the PD address of the cluster to use."""
    if pd is not None:
        yield pd
        return
    if is_real:
        with tempfile.TemporaryDirectory() as folder, RealCluster(Path(folder), stores=1) as real:
            yield real.pd_address
        return
    with MiniCluster() as started:
        started.wait_replicated()
        yield started.pd_address


def show(results: dict[str, list[Result]]) -> None:
    """Print the rows of one table."""
    native_us = [run.cpu_us for run in results.get("native", ())]
    for name, runs in results.items():
        cpu_us = [run.cpu_us for run in runs]
        rate = statistics.median(run.rate for run in runs)
        p50 = statistics.median(run.p50_us for run in runs)
        p99 = statistics.median(run.p99_us for run in runs)
        saving = with_range(ratios(cpu_us, native_us), 1) if native_us and name != "native" else ""
        print(f"| {name:11} | {rate:,.0f} | {with_range(cpu_us, 1)} | {p50:,.0f} | {p99:,.0f} | {saving} |", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pd")
    parser.add_argument("--real", action="store_true", help="start YCSBPY_PD_SERVER and one YCSBPY_TIKV_SERVER")
    parser.add_argument("--min-ratio", type=float, help="exit with 1 if go-ycsb's CPU ÷ native's is lower")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=20_000)
    parser.add_argument("--drivers", default=",".join(DRIVERS))
    parser.add_argument("--clients", type=int, action="append", help="only these numbers, on one connection")
    parser.add_argument("--operations", type=int, default=30_000, help="of each run with --clients (default: 30000)")
    parser.add_argument("--only", nargs="+", choices=PHASES, default=list(PHASES), help="default: all")
    arguments = parser.parse_args()
    shapes = [Shape(clients, 1, arguments.operations, arguments.operations) for clients in arguments.clients or ()]
    drivers = arguments.drivers.split(",")
    binary = os.environ.get("GO_YCSB_PROGRAM", "")
    if arguments.min_ratio and not (binary and "native" in drivers):
        parser.error("--min-ratio needs GO_YCSB_PROGRAM and the native driver")
    is_within = True
    print(*machine("tikv-client"), sep="\n")
    with cluster(arguments.pd, is_real=arguments.real) as pd:
        ours(pd, "native", "load", Shape(64, 1, arguments.records, 0), arguments.records)
        if binary:
            theirs(binary, pd, "load", Shape(64, 1, 0, arguments.records), 0)
        for phase in arguments.only:
            for shape in shapes or SHAPES:
                print(f"\n{phase}, threadcount {shape.clients}, conncount {shape.connections}\n")
                print(HEAD)
                results: dict[str, list[Result]] = {}
                for _ in range(arguments.rounds):
                    for driver in drivers:
                        result = ours(pd, driver, phase, shape, arguments.records)
                        results.setdefault(driver, []).append(result)
                    if binary:
                        results.setdefault("go-ycsb", []).append(theirs(binary, pd, phase, shape, arguments.records))
                show(results)
                if arguments.min_ratio:
                    go_us, native_us = ([run.cpu_us for run in results[name]] for name in ("go-ycsb", "native"))
                    is_within &= statistics.median(ratios(go_us, native_us)) >= arguments.min_ratio
    return 0 if is_within else 1


if __name__ == "__main__":
    sys.exit(main())
