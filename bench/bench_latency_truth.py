"""Checks the latencies that the native driver reports against those that the store measures itself.

    python bench/bench_latency_truth.py

A null store delays each command by 2 ms, plus a random time with an exponential distribution and a mean of 3 ms. It
delays one message in 100 by another 40 ms. It measures each delay with its own clock, from reading the message to
writing the answer. The driver measures the same operations from outside. The difference is the network, the driver's
event loop and its queue, and can never be negative. The cases have one client or 64 clients on one connection, at full
speed and at a target rate, and a scenario in Python.

The exit code is 1 if a difference has regressed: beyond 250 us at the median, or 450 us for a scenario, or beyond 5 %
at the 99th percentile.
"""

from __future__ import annotations

import argparse
import statistics
import sys
from typing import NamedTuple

from bench_python import SCENARIO
from contestants import ycsbpy
from harness import machine
from rounds import with_range

from ycsbpy.minicluster import NullCluster

MEDIAN_BAR_US, SCENARIO_BAR_US = 250.0, 450.0
TAIL_BAR = 0.05
SECONDS = 5
PROBES = 50
"""Besides its operations, a command looks at the table and keeps its notes with at most so many calls."""
MEAN_S = 0.0054
"""The approximate duration of an operation."""


class Cell(NamedTuple):
    """One row of the table. A target of 0 means full speed."""

    phase: str
    clients: int
    target: int

    @property
    def label(self) -> str:
        rate = f"{self.target:,}/s" if self.target else "as fast as possible"
        return f"{self.phase}, {self.clients}, {rate}"

    @property
    def operations(self) -> int:
        return round(SECONDS * (self.target or self.clients / MEAN_S))


CELLS = [Cell("C", 1, 0), Cell("C", 16, 0), Cell("C", 64, 0), Cell("load", 64, 0), Cell("C", 64, 2_000)]
CELLS += [Cell("scenario", 1, 0), Cell("scenario", 64, 0), Cell("scenario", 64, 2_000)]


class Times(NamedTuple):
    """Latencies in microseconds, as measured by the store and by the driver."""

    store_p50: float
    p50: float
    store_p99: float
    p99: float


def measure(cell: Cell, cluster: NullCluster) -> Times:
    """Run one command. The store delays whole messages, so the driver is limited to a few commands per message."""
    properties: dict[str, object] = {"tikv.pd": cluster.endpoint, "threadcount": cell.clients, "native.threads": 1}
    properties["recordcount"] = cell.operations if cell.phase == "load" else 1000
    properties |= {"operationcount": cell.operations, "tikv.batchsize": 1, "ignoremanifest": "true"}
    if cell.target:
        properties["target"] = cell.target
    cluster.times()
    if cell.phase == "scenario":
        result = ycsbpy(
            "native", "C", properties | {"weight.get": 1, "tikv.type": "raw"}, file=SCENARIO, subtract_start=False
        )
    else:
        result = ycsbpy("native", cell.phase, properties, subtract_start=False)
    took = cluster.times()
    if not 0 <= took["count"] - cell.operations <= PROBES:
        raise SystemExit(f"{cell.label}: the store has seen {took['count']} commands of {cell.operations}")
    return Times(took["p50_ns"] / 1e3, result.p50_us, took["p99_ns"] / 1e3, result.p99_us)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="commands for each row (default: 3)")
    rounds = parser.parse_args().rounds
    measured: dict[Cell, list[Times]] = {cell: [] for cell in CELLS}
    with NullCluster(delay_us=2_000, mean_us=3_000, rare_every=100, rare_us=40_000) as cluster:
        for number in range(rounds):
            for cell in CELLS:
                print(f"round {number + 1}: {cell.label}", file=sys.stderr)
                measured[cell].append(measure(cell, cluster))
    print(*machine(), f"{rounds} rounds", "", sep="\n")
    print("| case | p50 us store | p50 us driver | more | p99 us store | p99 us driver | more |")
    print("| --- | --: | --: | --: | --: | --: | --: |")
    missed = []
    for cell, rows in measured.items():
        store_p50, p50, store_p99, p99 = (statistics.median(column) for column in zip(*rows, strict=True))
        more_us = [row.p50 - row.store_p50 for row in rows]
        tails = [row.p99 / row.store_p99 - 1 for row in rows]
        print(f"| {cell.label} | {store_p50:,.0f} | {p50:,.0f} | {with_range(more_us, 0)} us ", end="")
        print(f"| {store_p99:,.0f} | {p99:,.0f} | {with_range([100 * tail for tail in tails], 1)} % |")
        limit_us = SCENARIO_BAR_US if cell.phase == "scenario" else MEDIAN_BAR_US
        if not -1 <= statistics.median(more_us) <= limit_us or not -0.002 <= statistics.median(tails) <= TAIL_BAR:
            missed.append(cell.label)
    if missed:
        print(f"\nmissed: {', '.join(missed)}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
