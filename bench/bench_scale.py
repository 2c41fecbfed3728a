"""Measures what a cluster of 100,000 Regions on 100 stores costs the native engine, compared with 100 Regions.

    python bench/bench_scale.py                        # about three minutes
    python bench/bench_scale.py --rounds 1 --threads 1

Requirements (exit code 1 if one is not met):

1. At most 50 MiB more memory than with one Region, for any number of threads.
2. Ready within one second.
3. At most 0.15 us per look-up of a Region.
4. At most 1.3 times the CPU time of a run with one Region per store.
5. A store that keeps closing its connections reduces the rate of the other stores by at most 5 %.

The cluster is ``scale_cluster.py``: null stores, and a PD that only knows Regions. Each run is a new process, and the
contestants take turns within a round. "Ready" is the time from opening the driver to the start of the phase. In this
time, the engine loads the Regions and connects to the stores.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import resource
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from harness import machine

if TYPE_CHECKING:
    from collections.abc import Iterator

HERE = Path(__file__).parent
REGIONS = 100_000
STORES = 100
CLIENTS = 1024
OPERATIONS = 1_000_000
DROP_AFTER = 100
GROUP = 16
"""The engine looks up this number of keys at once."""


class Run(NamedTuple):
    """The figures of one run of workload C."""

    ready_s: float
    rate: float
    cpu_us: float
    memory_mib: float
    batch: float
    """The number of commands per message."""
    sockets: int


class Cluster:
    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.pd: str = self._answer()["pd"]

    def counts(self) -> dict[str, dict[str, int]]:
        """The counters of the last store, and the sums of those of the other stores."""
        assert self._process.stdin is not None
        self._process.stdin.write("\n")
        self._process.stdin.flush()
        counts: dict[str, dict[str, int]] = self._answer()
        return counts

    def _answer(self) -> Any:
        assert self._process.stdout is not None
        return json.loads(self._process.stdout.readline())


@contextmanager
def cluster(regions: int, stores: int, drop_after: int = 0, flags: tuple[str, ...] = ()) -> Iterator[Cluster]:
    """Run a cluster in its own process until the context ends."""
    command = [sys.executable, str(HERE / "scale_cluster.py"), f"--regions={regions}", f"--stores={stores}"]
    with subprocess.Popen(
        [*command, *flags, f"--drop-after={drop_after}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        yield Cluster(process)
        assert process.stdin is not None
        process.stdin.close()


def run(where: Cluster, threads: int, operations: int = OPERATIONS) -> tuple[Run, float]:
    """Run the client once in a new process. Return its figures and the rate of all stores except the last."""
    before = where.counts()
    given = [f"--client={where.pd}", f"--threads={threads}", f"--operations={operations}"]
    done = subprocess.run([sys.executable, __file__, *given], stdout=subprocess.PIPE, text=True, check=True)
    after = where.counts()
    measured = json.loads(done.stdout)
    all_of = {key: sum(after[group][key] - before[group][key] for group in after) for key in after["last"]}
    others = after["others"]["commands"] - before["others"]["commands"]
    seconds = measured.pop("seconds")
    return Run(
        **measured, batch=all_of["commands"] / all_of["batches"], sockets=all_of["connections"]
    ), others / seconds


async def client(pd: str, threads: int, operations: int) -> dict[str, float]:
    from ycsbpy.clock import SystemClock
    from ycsbpy.config import make_config
    from ycsbpy.databases.tikv.native_driver import TikvNativeDriver
    from ycsbpy.ops import Phase
    from ycsbpy.runner.phases import run_phase
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.core import CoreWorkload

    given = {"recordcount": 10**7, "readproportion": 1, "updateproportion": 0, "requestdistribution": "uniform"}
    config = make_config({**given, "operationcount": operations, "tikv.pd": pd, "native.threads": threads})
    driver, clock = TikvNativeDriver.from_config(config), SystemClock()
    await driver.open()
    opened_ns = time.time_ns()
    plan = PhasePlan(phase=Phase.RUN, max_operations=operations, clients=CLIENTS)
    summary = await run_phase(plan, CoreWorkload.from_config(config, 7), driver, clock)
    await driver.close()
    clock.close()
    assert summary.accounting.ok == operations, summary
    return {
        "ready_s": (summary.started_wall_ns - opened_ns) / 1e9,
        "rate": operations / summary.elapsed_ns * 1e9,
        "seconds": summary.elapsed_ns / 1e9,
        "cpu_us": summary.cpu_ns / operations / 1e3,
        "memory_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024,
    }


def look_up_ns(regions: int, group: int) -> float:
    """The CPU time of a look-up in nanoseconds, if ``group`` keys are looked up at once: the best of five runs."""
    with tempfile.TemporaryDirectory() as folder:
        program = Path(folder) / "lookups"
        compiler = shlex.split(os.environ.get("CXX", "c++"))
        source = [f"-I{HERE.parent / 'ext'}", str(HERE / "lookups.cpp"), "-o", str(program)]
        subprocess.run([*compiler, "-std=c++23", "-O3", *source], check=True)
        return min(float(subprocess.check_output([program, str(regions), str(group)])) for _ in range(5))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--threads", default="1,16", help="of the engine; several numbers are separated by commas")
    parser.add_argument("--operations", type=int, default=OPERATIONS)
    parser.add_argument("--client", metavar="PD", help=argparse.SUPPRESS)
    given = parser.parse_args()
    if given.client:
        print(json.dumps(asyncio.run(client(given.client, int(given.threads), given.operations))))
        return 0
    print(*machine("grpcio"), f"{given.rounds} rounds, {CLIENTS} clients, {STORES} stores", "", sep="\n")
    bars = [(f"us a look-up among {REGIONS:,} Regions", look_up_ns(REGIONS, GROUP) / 1000, 0.15)]
    head = ("threads", "Regions", "ready s", "operations/s", "CPU us/op", "memory MiB", "commands a message", "sockets")
    print(f"| {' | '.join(head)} |", f"|{' --: |' * len(head)}", sep="\n")
    for threads in map(int, given.threads.split(",")):
        bars += compare(threads, given.rounds, given.operations)
    missed = [name for name, value, bar in bars if value > bar]
    print()
    for name, value, bar in bars:
        print(f"{'MISSED' if value > bar else 'met   '}  {name}: {value:.2f} (bar: {bar:g})")
    return 1 if missed else 0


def compare(threads: int, rounds: int, operations: int) -> list[tuple[str, float, float]]:
    """Compare one Region, one Region per store, all Regions, and all Regions with a store that drops connections. Print
    the table, and return the requirements as name, measured value and limit."""
    cases = {
        "one": (1, 1, 0),
        "few": (STORES, STORES, 0),
        "all": (REGIONS, STORES, 0),
        "lost": (REGIONS, STORES, DROP_AFTER),
    }
    runs: dict[str, list[Run]] = {name: [] for name in cases}
    others: dict[str, list[float]] = {name: [] for name in cases}
    for _ in range(rounds):
        for name, (regions, stores, drop_after) in cases.items():
            with cluster(regions, stores, drop_after) as where:
                ran, rate = run(where, threads, operations)
            runs[name].append(ran)
            others[name].append(rate)
    middle = {name: Run(*map(statistics.median, zip(*all_of, strict=True))) for name, all_of in runs.items()}
    for name, medians in middle.items():
        label = f"{cases[name][0]:,}{', a store drops connections' if name == 'lost' else ''}"
        speed = f"{medians.ready_s:.2f} | {medians.rate:,.0f} | {medians.cpu_us:.2f}"
        size = f"{medians.memory_mib:.0f} | {medians.batch:.1f} | {medians.sockets:,.0f}"
        print(f"| {threads} | {label} | {speed} | {size} |", flush=True)
    ratio = statistics.median(lost / kept for lost, kept in zip(others["lost"], others["all"], strict=True))
    return [
        (f"MiB more than with one Region, {threads} threads", middle["all"].memory_mib - middle["one"].memory_mib, 50),
        (f"s until ready, {threads} threads", middle["all"].ready_s, 1),
        (
            f"times the CPU of one Region on each store, {threads} threads",
            middle["all"].cpu_us / middle["few"].cpu_us,
            1.3,
        ),
        (f"% that a lost connection costs the other stores, {threads} threads", 100 * (1 - ratio), 5),
    ]


if __name__ == "__main__":
    sys.exit(main())
