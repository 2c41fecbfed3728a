"""Measures the client's CPU time for workloads that are written in Python, and their memory.

    python bench/bench_python.py
    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_python.py

Each measurement is a new process with 64 clients on null stores. The cases take turns, and the table shows the medians.
``contestants.py`` says how they are counted. The floor is a coroutine that does nothing but wait for a future.

The exit code is 1 if a case has regressed against go-ycsb's read, or if a run that is ten times as long needs 5 MiB
more.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import statistics
import sys
import time
from pathlib import Path
from typing import NamedTuple

import uvloop
from bar_chart import Bar, bar_chart
from contestants import go_ycsb, peak_memory_mib, ycsbpy
from harness import machine
from rounds import ratios, with_range

from ycsbpy.minicluster import NullCluster

SCENARIO = str(Path(__file__).resolve().with_name("python_workloads.py"))
BUILT_IN_LIMIT, DRAWN_LIMIT, GET_LIMIT, TRANSACTION_LIMIT = 23, 16, 6.5, 1.67
"""The lowest ratios of the CPU time of go-ycsb's read to that of a case."""
GROWTH_MIB = 5
GO_YCSB = "go-ycsb: read"


class Case(NamedTuple):
    label: str
    file: str
    properties: dict[str, object]
    operations: int
    limit: float = 0
    """0 if the case has none."""


CASES = [
    Case("built-in workload: read", "workloadc", {}, 1_500_000, BUILT_IN_LIMIT),
    Case("scenario: get", SCENARIO, {"weight.get": 1, "tikv.type": "raw"}, 400_000, GET_LIMIT),
    Case("scenario: put", SCENARIO, {"weight.put": 1, "tikv.type": "raw"}, 400_000),
    Case("Workload class: read", "workloadc", {"workload": "python_workloads:Reads"}, 400_000, DRAWN_LIMIT),
    Case("Workload class: insert", "workloadc", {"workload": "python_workloads:Inserts"}, 400_000),
    Case("transaction: read 2 keys, write 3", SCENARIO, {"weight.change": 1}, 100_000, TRANSACTION_LIMIT),
    Case("the same, pessimistic", SCENARIO, {"weight.change": 1, "tikv.pessimistic": "true"}, 100_000),
]


async def floor_us(clients: int = 64, turns: int = 2000) -> float:
    """The CPU time to resume a task that waits for a future."""
    loop = asyncio.get_running_loop()

    async def client() -> None:
        for _ in range(turns):
            answer = loop.create_future()
            loop.call_soon(answer.set_result, None)
            await answer

    start = time.thread_time_ns()
    await asyncio.gather(*(client() for _ in range(clients)))
    return (time.thread_time_ns() - start) / (clients * turns) / 1e3


def peak_mib(common: dict[str, object], operations: int) -> float:
    """The memory of a run of lone reads and transactions."""
    properties = common | {"weight.get": 9, "weight.change": 1, "operationcount": operations}
    arguments = [f"-p{name}={value}" for name, value in properties.items()]
    return peak_memory_mib([sys.executable, "-m", "ycsbpy", "run", SCENARIO, *arguments])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="commands for each row (default: 3)")
    parser.add_argument("--stores", type=int, default=1, help="with more, transactions span Regions (default: 1)")
    parser.add_argument("--memory", action="store_true", help="also compare the memory of a short and a long run")
    parser.add_argument("--chart", type=Path, metavar="FILE", help="draw the medians, as SVG")
    options, binary = parser.parse_args(), os.environ.get("GO_YCSB_PROGRAM", "")
    os.environ["PYTHONPATH"] = str(Path(SCENARIO).parent)
    runs: list[list[float]] = [[] for _ in CASES]
    theirs, floors = [], []
    with NullCluster(stores=options.stores) as cluster, NullCluster(stores=options.stores, transactions=True) as txn:
        common: dict[str, object] = {"tikv.pd": cluster.endpoint, "threadcount": 64, "recordcount": 100_000}
        for number in range(options.rounds):
            print(f"round {number + 1}", file=sys.stderr)
            for case, times in zip(CASES, runs, strict=True):
                properties = common | case.properties | {"operationcount": case.operations}
                properties |= {"tikv.pd": txn.endpoint} if "weight.change" in properties else {}
                times.append(ycsbpy("auto", "C", properties, file=case.file).cpu_us)
            floors.append(uvloop.run(floor_us()))
            if binary:
                theirs.append(go_ycsb(binary, "C", common | {"operationcount": 100_000}).cpu_us)
        memory = [
            peak_mib(common | {"tikv.pd": txn.endpoint}, operations)
            for operations in (200_000, 2_000_000)
            if options.memory
        ]
    print(*machine(), f"{options.rounds} rounds", "", sep="\n")
    print("| case | CPU us each | go-ycsb's read ÷ this | limit |\n| --- | --: | --: | --: |")
    missed = []
    rows = [*zip(CASES, runs, strict=True), *[(Case(GO_YCSB, "", {}, 0), theirs)] * bool(theirs)]
    for case, times in rows:
        saving = ratios(theirs, times) if theirs and case.label != GO_YCSB else []
        print(f"| {case.label} | {with_range(times)} | {with_range(saving) if saving else ''} | {case.limit or ''} |")
        if saving and statistics.median(saving) < case.limit:
            missed.append(case.label)
    print(f"\nfloor: {with_range(floors)} us")
    if options.chart:
        medians = {case.label: statistics.median(times) for case, times in rows}
        bars = [Bar(label, us, f"{us:.{int(us < 10)}f} µs") for label, us in medians.items()]
        options.chart.write_text(bar_chart({"Client CPU per operation: 64 clients, null stores": bars}))
    if memory:
        print(f"\nmemory: {memory[0]:.1f} MiB for 200,000 operations, {memory[1]:.1f} MiB for 2,000,000")
        missed += ["memory"] * (memory[1] - memory[0] > GROWTH_MIB)
    if missed:
        print(f"\nmissed: {'; '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
