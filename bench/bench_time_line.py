"""Measures what the time line costs: a window each second with its histograms, the events from PD, and the metrics.

    python bench/bench_time_line.py            # about two minutes; exit code 1 above 3 %

Phases of workload A against null stores take turns in one process: with the time line as in every run and metrics that
are read each second, and without windows, events and metrics. Counting the answers of each store is part of the engine
and happens in both; ``--stores`` changes their number.

The client has one processor, which the engine uses completely. So the rate falls by all that the time line needs. Equal
phases differ by up to a third, because the machine and the number of commands in a message change. Their median needs
many pairs.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import statistics
import sys
from contextlib import nullcontext

from harness import machine
from prometheus_client import CollectorRegistry, generate_latest

from ycsbpy.clock import SystemClock
from ycsbpy.config import make_config
from ycsbpy.drivers.tikv.tikv_native import TikvNativeDriver
from ycsbpy.measure.progress import Observers, Silent
from ycsbpy.minicluster import NullCluster
from ycsbpy.observe.events import recorded_events
from ycsbpy.ops import Phase
from ycsbpy.report.metrics import Metrics
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.workload.registry import make_workload

LIMIT = 0.03
NEVER_S = 1e6


PROCESSORS = sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else []


def use_processor(index: int) -> None:
    """Use only this processor, also in processes and threads that are started from now on."""
    if PROCESSORS:
        os.sched_setaffinity(0, {PROCESSORS[index]})


async def read_each_second(metrics: Metrics) -> None:
    """Read the metrics more often than Prometheus does."""
    registry = CollectorRegistry()
    registry.register(metrics)
    while True:
        await asyncio.sleep(1.0)
        generate_latest(registry)


async def measure(options: argparse.Namespace, pd: str) -> dict[str, list[tuple[float, float]]]:
    """Return the rate and the CPU time per operation of each phase."""
    config = make_config({"tikv.pd": pd, "recordcount": 100_000, "native.threads": 1})
    workload = make_workload(config, 1)
    driver = TikvNativeDriver.from_config(config)
    clock = SystemClock()
    await driver.open()
    results: dict[str, list[tuple[float, float]]] = {"with": [], "without": []}
    try:
        for number in range(2 * options.rounds + 1):
            name = "with" if number % 4 < 2 else "without"  # each is first in every other pair
            window = 1.0 if name == "with" else NEVER_S
            plan = PhasePlan(Phase.RUN, None, clients=options.clients, seconds=options.seconds, window=window)
            metrics = Metrics()
            reader = asyncio.create_task(read_each_second(metrics)) if name == "with" else None
            with recorded_events(Silent(), [pd]) if name == "with" else nullcontext() as log:
                observer = Observers(log, metrics) if log else None
                summary = await run_phase(plan, workload, driver, clock, observer=observer)
            if reader:
                reader.cancel()
            if number:  # the first one warms up
                results[name].append((summary.throughput, summary.cpu_ns / summary.accounting.ok))
    finally:
        await driver.close()
        clock.close()
    return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=25)
    parser.add_argument("--seconds", type=float, default=2.0)
    parser.add_argument("--clients", type=int, default=512)
    parser.add_argument("--stores", type=int, default=3)
    options = parser.parse_args()
    use_processor(-1)
    with NullCluster(stores=options.stores) as cluster:
        use_processor(0)
        results = asyncio.run(measure(options, cluster.endpoint))
    print(*machine(), f"{options.rounds} phases of {options.seconds:g} s each", "", sep="\n")
    print("| | operations per second | CPU ns each |", "| --- | --: | --: |", sep="\n")
    medians = {}
    for name, runs in results.items():
        medians[name] = [statistics.median(values) for values in zip(*runs, strict=True)]
        print(f"| {name} | {medians[name][0]:,.0f} | {medians[name][1]:,.0f} |")
    pairs = zip(results["with"], results["without"], strict=True)
    lost = 1 - statistics.median(with_it[0] / without[0] for with_it, without in pairs)
    cpu = medians["with"][1] / medians["without"][1] - 1
    print(f"\nThe time line costs {lost:.1%} of the rate and {cpu:.1%} more CPU time (limit: {LIMIT:.0%} of the rate)")
    return int(lost > LIMIT)


if __name__ == "__main__":
    sys.exit(main())
