"""Measures what it costs to share a run among processes.

    python bench/bench_workers.py                # about six minutes
    python bench/bench_workers.py --rounds 1 --only tiny parent

The exit code is 1 if one of ``FIGURES`` has regressed beyond its limit.

Each run is a new command on TiKV's null stores. The commands of a ratio take turns, and the result is the median of
the rounds. It needs two idle cores: with less CPU time, what each process needs each second weighs more.
"""

from __future__ import annotations

import argparse
import json
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import psutil
from harness import machine

from ycsbpy._native.workload import PHASE_RUN
from ycsbpy.config import make_config
from ycsbpy.minicluster import NullCluster
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable

SECONDS = 10
DRAWN = 1_000_000
SHARDS = 8

SCENARIO = """
import ycsbpy

shop = ycsbpy.Scenario("shop")
shop.parameter("work", 0, "The length of a loop in each operation.")

async def visit(db, draw, work):
    for _ in range(work):
        pass
    await db.get(b"item%d" % draw.uniform(1000))

for number in range(7):
    shop.operation(name=f"visit{number}")(visit)
"""
"""Each operation has its own histograms, so their number matters for the parent. ``filesystem`` has seven too."""


class Commands:
    """Runs the scenario on null stores."""

    def __init__(self, pd: str, folder: Path) -> None:
        (folder / "shop.py").write_text(SCENARIO)
        self._report = folder / "report.json"
        self._start = [sys.executable, "-m", "ycsbpy", "run", "-P", str(folder / "shop.py"), "--pd", pd]

    def start(self, flags: str) -> subprocess.Popen[str]:
        command = [*self._start, "--json", str(self._report), *flags.split()]
        return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def run(self, flags: str) -> dict[str, Any]:
        """The measured phase of a command, as in its report."""
        with self.start(flags) as process:
            _, errors = process.communicate()
        if process.returncode:
            raise RuntimeError(errors)
        phase: dict[str, Any] = json.loads(self._report.read_text())["phases"][-1]
        return phase


def rate_ratio(commands: Commands) -> float:
    """The throughput of two workers divided by that of one. A busy loop makes Python the bottleneck."""
    one, two = (commands.run(f"--duration {SECONDS} --threads 64 -p work=5000 --workers {count}") for count in (1, 2))
    return float(two["accounting"]["ok"] / two["elapsed_ns"] / (one["accounting"]["ok"] / one["elapsed_ns"]))


def cpu_ratio(commands: Commands) -> float:
    """Of the measured phase."""
    one, eight = (commands.run(f"--duration {SECONDS} --threads {64 * count} --workers {count}") for count in (1, 8))
    return float(eight["cpu_ns"] / eight["accounting"]["ok"] / (one["cpu_ns"] / one["accounting"]["ok"]))


def tiny_ratio(commands: Commands) -> float:
    """Of the whole command, with all its processes."""

    def cpu_s(count: int) -> float:
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        commands.run(f"-p operationcount=100 --threads 2 --workers {count}")
        return float(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before)

    return cpu_s(2) / cpu_s(1)


def parent_cores(commands: Commands) -> float:
    """Between the second line of figures and the last but one. With a target, each operation has two latencies."""
    with commands.start(f"--duration {SECONDS} --threads 256 --target 3200 --interval 1 --workers 64") as process:
        assert process.stderr is not None
        parent = psutil.Process(process.pid)
        looks = [(time.monotonic(), sum(parent.cpu_times()[:2])) for line in process.stderr if " ops/s " in line]
    if len(looks) < SECONDS // 2:
        raise RuntimeError("the workers have shown too few seconds; the machine is too busy")
    (began_s, cpu_before_s), (ended_s, cpu_after_s) = looks[1], looks[-2]
    return float((cpu_after_s - cpu_before_s) / (ended_s - began_s))


def insert_ns(_commands: Commands) -> float:
    """The CPU time to draw workload D as one of several shards, beyond that of the whole."""

    def drawing_ns(shards: int) -> float:
        properties = {"recordcount": 1000, "operationcount": DRAWN * shards, "seed": 1, "shard": f"0/{shards}"}
        mix = {"readproportion": 0.95, "updateproportion": 0, "insertproportion": 0.05, "requestdistribution": "latest"}
        source = CoreWorkload.from_config(make_config({**properties, **mix}), 1).source
        start = time.thread_time_ns()
        source.compute_workload_checksum(PHASE_RUN, 0, DRAWN)
        return (time.thread_time_ns() - start) / DRAWN

    return (drawing_ns(SHARDS) - drawing_ns(1)) / SHARDS


class Figure(NamedTuple):
    meaning: str
    measure: Callable[[Commands], float]
    limit: float
    is_least: bool = False


FIGURES = {
    "rate": Figure("rate with 2 workers, as a multiple of one process's", rate_ratio, 1.8, is_least=True),
    "cpu": Figure("CPU for an operation with 8 workers, as a multiple of one process's", cpu_ratio, 1.5),
    "tiny": Figure("CPU of a tiny run with 2 workers, as a multiple of one process's", tiny_ratio, 3),
    "parent": Figure("cores of the parent of 64 workers", parent_cores, 0.27),
    "inserts": Figure("ns of a shard for each operation of another one, in a run that inserts", insert_ns, 28),
}


def main() -> int:
    """Run all rounds and print the result."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", nargs="+", choices=FIGURES, default=[*FIGURES])
    arguments = parser.parse_args()
    print("\n".join(machine()), "\n\n| figure | median | rounds | required |\n| --- | --: | --: | --: |")
    are_met = True
    with NullCluster() as cluster, tempfile.TemporaryDirectory() as folder:
        commands = Commands(cluster.endpoint, Path(folder))
        for figure in (FIGURES[name] for name in arguments.only):
            values = [figure.measure(commands) for _ in range(arguments.rounds)]
            median = statistics.median(values)
            are_met &= median >= figure.limit if figure.is_least else median <= figure.limit
            print(f"| {figure.meaning} | {median:.3g} | {min(values):.3g} to {max(values):.3g} | {figure.limit:g} |")
    return int(not are_met)


if __name__ == "__main__":
    sys.exit(main())
