"""Compares the client's CPU time for a read of a ``Workload`` class and of a replay with that for a built-in read, on a
real server of each database.

    python bench/bench_drawn_ahead.py                      # about 5 minutes
    python bench/bench_drawn_ahead.py --only redis postgresql

All three read the same 10,000 records of 1 kB with 32 clients, and take turns. The figure is the CPU time of all
threads during the phase. Here nothing is drawn before the phase begins, so each ``draw`` counts; reading the trace does
not (``bench_replay.py``). The table shows medians, and a difference is that of two runs in one round.

The exit code is 1 if a read needs 3 µs more than the built-in one, or does not run in the engine.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from functools import partial
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from rounds import with_range
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

import ycsbpy
from ycsbpy import Operation, OpKind, Phase
from ycsbpy.runner import look_ahead

if TYPE_CHECKING:
    from collections.abc import Callable

    from servers import Server

SERVERS = {kind.name: kind for kind in (MariaDB, PostgreSQL, Redis, Etcd, MongoDB)}
RECORDS = 10_000
STRIDE = 7919
"""A prime, so that the reads visit all records in no simple order."""
LIMIT_US = 3
BUILT_IN = "built-in"


class Reads(ycsbpy.Workload):
    def draw(self, phase: Phase, number: int) -> Operation:
        return Operation(number, OpKind.READ, b"user%d" % (number * STRIDE % RECORDS))


def write_trace(path: Path, count: int) -> None:
    with path.open("w") as file:
        for number in range(count):
            print(json.dumps({"kind": "read", "key": Reads().draw(Phase.RUN, number).key.decode()}), file=file)


def cpu_us(run: Callable[[], ycsbpy.Summary]) -> float:
    summary = run()
    if summary.engine != "native" or summary.accounting.ok != summary.accounting.planned:
        raise SystemExit(f"a run was not as intended: {summary.why_python or summary.accounting}")
    return summary.cpu_ns / summary.accounting.ok / 1e3


def measure(server: Server, trace: Path, options: argparse.Namespace) -> dict[str, list[float]]:
    """The CPU time of a read in each round, by the source of the operations."""
    where = {**server.properties, "threadcount": options.clients, "diagnosis": False}
    records = {**where, "recordcount": RECORDS, "insertorder": "ordered", "requestdistribution": "uniform"}
    ycsbpy.load("workloadc", database=server.database, properties=records | {"batch.size": 100})
    run = partial(ycsbpy.run, database=server.database, operationcount=options.operations)
    runs = {
        BUILT_IN: partial(run, "workloadc", properties=records),
        "Workload class": partial(run, workload=Reads(), properties=where | {"recordcount": RECORDS}),
        "replay": partial(ycsbpy.replay, trace, database=server.database, properties=where),
    }
    times: dict[str, list[float]] = {source: [] for source in runs}
    for _ in range(options.rounds):
        for source, one in runs.items():
            times[source].append(cpu_us(one))
    return times


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=SERVERS, default=list(SERVERS), help="default: all")
    parser.add_argument("--clients", type=int, default=32, help="default: 32")
    parser.add_argument("--operations", type=int, default=60_000, help="of each run (default: 60,000)")
    parser.add_argument("--rounds", type=int, default=5, help="runs of each source (default: 5)")
    options, missed = parser.parse_args(), []
    look_ahead._INITIAL_QUEUE_FILL_TIMEOUT_S = 0  # noqa: SLF001  or the phase would not pay for its first draws
    print(*machine(), "", "| Server | Source | Client, µs | More than built-in |", sep="\n")
    print("| --- | --- | --: | --: |", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        write_trace(trace := Path(folder, "reads.jsonl"), options.operations)
        for name in options.only:
            with SERVERS[name]() as server:
                times = measure(server, trace, options)
            for source, rounds in times.items():
                more = [own - built_in for own, built_in in zip(rounds, times[BUILT_IN], strict=True)]
                difference = "" if source == BUILT_IN else with_range(more, 1)
                print(f"| {name} | {source} | {with_range(rounds, 1)} | {difference} |", flush=True)
                if median(more) > LIMIT_US:
                    missed.append(f"{name}, {source}")
    if missed:
        print(f"\nmore than {LIMIT_US} µs above the built-in read: {'; '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
