"""What ycsbpy adds to a blocking driver, beside go-ycsb. ``contestants.py`` says how CPU time is counted.

- nothing: workload A on a driver that does nothing, and on go-ycsb's ``basic``.
- sleep: the median latency of a call that sleeps for 2 ms, and of the same call in bare loops on as many threads.
- sqlite: both tools with their default of one connection, each on a file that the other has loaded.

``GO_YCSB_PROGRAM`` must name a go-ycsb that was built with ``-tags libsqlite3``.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

from blocking_drivers import CALL_S
from contestants import Result, ServerMeter, go_ycsb, ycsbpy
from harness import machine
from rounds import ratios, with_range

MAX_CPU_RATIOS = {1: 1.5, 16: 3.0, 64: 3.0}
MAX_LATENCY_RATIO = 1.1
MAX_SQLITE_CPU_RATIOS = {1: 0.9, 16: 1.7}
HEAD = """
| Case | Threads | ycsbpy, CPU µs | go-ycsb, CPU µs | CPU ÷ go-ycsb's | Throughput ÷ go-ycsb's |
| --- | --: | --: | --: | --: | --: |"""


class NoServer(ServerMeter):
    has_server = False


def ours(database: str, phase: str, properties: dict[str, object], *, subtract_start: bool = True) -> Result:
    return ycsbpy("", phase, properties, database=database, server=NoServer(), subtract_start=subtract_start)


def theirs(database: str, phase: str, properties: dict[str, object]) -> Result:
    return go_ycsb(os.environ["GO_YCSB_PROGRAM"], phase, properties, database, NoServer())


def print_row(case: str, threads: int, rounds: list[tuple[Result, Result]]) -> float:
    """Print the rounds of both tools, and return the median ratio of their CPU times."""
    our_us, their_us = ([result.cpu_us for result in tool] for tool in zip(*rounds, strict=True))
    cpu, rates = ratios(our_us, their_us), [one.rate / other.rate for one, other in rounds]
    times = f"{median(our_us):.1f} | {median(their_us):.1f}"
    print(f"| {case} | {threads} | {times} | {with_range(cpu)} | {with_range(rates)} |", flush=True)
    return median(cpu)


def nothing(rounds: int) -> bool:
    print(HEAD)
    passed = True
    for threads, limit in MAX_CPU_RATIOS.items():
        given: dict[str, object] = {"recordcount": 1000, "operationcount": 512_000, "threadcount": threads}
        pairs = [(ours("blocking_drivers:Nothing", "A", given), theirs("basic", "A", given)) for _ in range(rounds)]
        passed &= print_row("nothing", threads, pairs) <= limit
    return passed


def bare_latency_us(threads: int) -> float:
    def loop(_: int) -> float:
        latencies = []
        for _ in range(300):
            start = time.monotonic()
            time.sleep(CALL_S)
            latencies.append(time.monotonic() - start)
        return median(latencies)

    with ThreadPoolExecutor(threads) as pool:
        return median(pool.map(loop, range(threads))) * 1e6


def sleep(rounds: int) -> bool:
    print("\n| Threads | Bare p50, µs | Reported p50, µs | Reported p99, µs |\n| --: | --: | --: | --: |")
    passed = True
    for threads in MAX_CPU_RATIOS:
        given: dict[str, object] = {"recordcount": 1000, "operationcount": 300 * threads, "threadcount": threads}
        bare_us = bare_latency_us(threads)
        runs = [ours("blocking_drivers:Sleeping", "A", given, subtract_start=False) for _ in range(rounds)]
        p50, p99 = [run.p50_us for run in runs], [run.p99_us for run in runs]
        print(f"| {threads} | {bare_us:,.0f} | {with_range(p50, 0)} | {with_range(p99, 0)} |", flush=True)
        passed &= CALL_S * 1e6 <= median(p50) <= bare_us * MAX_LATENCY_RATIO
    return passed


def sqlite(rounds: int) -> bool:
    print(HEAD)
    results: dict[tuple[str, int], list[tuple[Result, Result]]] = {}
    for _ in range(rounds):
        with tempfile.TemporaryDirectory() as folder:
            for phase, threads in (("load", 1), ("A", 1), ("C", 1), ("A", 16)):
                given = {"recordcount": 20_000, "operationcount": 40_000, "threadcount": threads}
                given |= {"dropdata": phase == "load"}
                our_file, their_file = (f"{folder}/{name}.db" for name in ("ab" if phase == "load" else "ba"))
                one = ours("sqlite", phase, {**given, "sqlite.db": our_file, "profile": "go-ycsb"})
                other = theirs("sqlite", phase, {**given, "sqlite.db": their_file})
                results.setdefault((f"sqlite, {phase}", threads), []).append((one, other))
    return max(print_row(*case, pairs) / MAX_SQLITE_CPU_RATIOS[case[1]] for case, pairs in results.items()) <= 1


def main() -> int:
    parts = {"nothing": nothing, "sleep": sleep, "sqlite": sqlite}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.only != ["sleep"] and "GO_YCSB_PROGRAM" not in os.environ:
        parser.error("set GO_YCSB_PROGRAM")
    os.environ["PYTHONPATH"] = os.pathsep.join([str(Path(__file__).resolve().parent), *sys.path[1:]])
    print(*machine(), sep="\n")
    if missed := [name for name in options.only if not parts[name](options.rounds)]:
        print(f"beyond the limit: {', '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
