"""Measures what each TiKV driver costs and how fast it is, side by side, against a server that answers at once.

    python bench/bench_driver.py                                    # all cases, about 15 minutes per round
    python bench/bench_driver.py --quick                            # only the cases with requirements
    python bench/bench_driver.py --txn                              # transactions instead of raw calls
    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_driver.py    # with go-ycsb
    python bench/bench_driver.py --drivers native --against /other/.venv/bin/python --rounds 10 --scale 0.2

``--against`` compares this ycsbpy with other installations, in workload A with 64 clients: raw and in transactions.
No requirement applies to the other installations.

The exit code is 1 if the native driver has regressed beyond one of these limits:

1. Workload A with rows of 1 kB, and at least 16 operations in flight per connection: at most a twentieth of the CPU of
   tikv-client. Of go-ycsb's CPU at most 1/13; from 64 clients on 1/27, and with 256 per connection 1/40.
2. One thread of the driver: at least 300,000 operations per second.
3. A load by 16 clients with 16 connections to each of three stores: at most 10 us of CPU per record.
4. One client: a median latency at most 15 us above that of bare TCP.
5. Transactions, in workload A with at least 64 operations in flight per connection: at most a twentieth of the CPU of
   tikv-client, and at most 1/9 of go-ycsb's. The other limits are for raw calls.

The server is a ``NullCluster``: a PD and one native thread with TiKV's protocol. It returns the same row for every read
and acknowledges every write. Each measurement is a complete command in its own process, with one OS thread for the
engine, and counted as ``contestants.py`` says. go-ycsb always has one connection to each store. The contestants take
turns within a round, and the tables show the median of the rounds. "Bare TCP" is ``echo.cpp``. It exchanges as many
messages and bytes per operation as the native driver did in the same case, with the same number of connections and of
operations in flight. This is the minimum for a client without any protocol or logic. For transactions there is no such
comparison. PD is a Python process, and limits the rate of transactions.

Processors are kept awake during all measurements (see ``awake.py``), because a store under load does not sleep either.
``--let-sleep`` disables this; the requirements are still checked.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import sys
import tempfile
from contextlib import nullcontext
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import NamedTuple

from awake import processors_awake
from contestants import PHASES, Result, bare_tcp, build_echo, go_ycsb, ycsbpy
from harness import machine
from rounds import ratios, with_range

from ycsbpy.minicluster import NullCluster

RECORDS = 100_000
FLOOR = "bare TCP"
NATIVE = "native"
GO = "go-ycsb"
OTHER_BUILD = "native of "
"""The name of another installation begins with this, and ends with the path of its Python."""
SEVERAL = 3
TXN_COUNT = 500_000


class Cell(NamedTuple):
    phase: str
    clients: int
    connections: int
    stores: int = 1
    txn: bool = False
    scale: float = 1.0

    @property
    def label(self) -> str:
        where = f", {self.stores} stores" if self.stores > 1 else ""
        mode = " in transactions" if self.txn else ""
        return f"{self.phase}{mode}, {self.clients} / {self.connections}{where}"

    @property
    def crowded(self) -> bool:
        """Whether at least 16 operations are in flight on each connection."""
        return self.clients >= 16 * self.connections * self.stores

    def count(self, contestant: str) -> int:
        """The number of operations: enough for some seconds with the fast contestants, and fewer for the slow ones."""
        count = 10_000
        if is_native(contestant):
            count = TXN_COUNT if self.txn else {1: 40_000, 16: 500_000}.get(self.clients, 1_500_000)
        elif contestant == GO and self.clients > 1:
            count = 80_000
        return max(round(count * self.scale), 2 * self.clients)


def is_native(contestant: str) -> bool:
    return contestant == NATIVE or contestant.startswith(OTHER_BUILD)


GRID = [
    *(Cell(phase, clients, width) for phase in PHASES for clients in (1, 16, 64, 256, 1024) for width in (1, 4, 16)),
    Cell("load", 16, 16, SEVERAL),
]
QUICK = [
    *(Cell(phase, 1, 1) for phase in PHASES),
    *(Cell("A", clients, 1) for clients in (16, 64, 256)),
    Cell("A", 1024, 16),
    Cell("A", 16, 16),
    Cell("load", 16, 16, SEVERAL),
]
TXN = [*(Cell(phase, 64, 1, txn=True) for phase in PHASES), Cell("A", 256, 1, txn=True)]
AGAINST = [Cell("A", 64, 1), Cell("A", 64, 1, txn=True)]


@dataclass(frozen=True)
class Traffic:
    """The network traffic per operation of a case, measured with the native driver."""

    exchanges: float
    request: float
    answer: float
    batch: float
    """The number of commands per message."""


Results = dict[Cell, dict[str, list[Result]]]


def main() -> int:
    given = arguments()
    binary = os.environ.get("GO_YCSB_PROGRAM", "")
    other_builds = [OTHER_BUILD + python for python in given.against]
    contestants = [*given.drivers.split(","), *other_builds, *([GO] if binary else [])]
    cells = [cell._replace(scale=given.scale) for cell in grid_of(given) if not given.only or cell.phase in given.only]
    cells = [cell for cell in cells if not given.clients or cell.clients in given.clients]
    results: Results = {cell: {} for cell in cells}
    traffic: dict[Cell, Traffic] = {}
    with (
        tempfile.TemporaryDirectory() as folder,
        NullCluster(stores=1) as single,
        NullCluster(stores=SEVERAL) as several,
        nullcontext(0) if given.let_sleep else processors_awake() as awake,
    ):
        echo = None if any(cell.txn for cell in cells) else build_echo(Path(folder))
        for number in range(given.rounds):
            for cell in cells:
                print(f"round {number + 1}: {cell.label}", file=sys.stderr)
                cluster = single if cell.stores == 1 else several
                for name in contestants:
                    result, seen = measure(name, cell, cluster, binary)
                    results[cell].setdefault(name, []).append(result)
                    if name == NATIVE:
                        traffic[cell] = seen
                if cell in traffic and echo is not None:
                    results[cell].setdefault(FLOOR, []).append(floor(echo, cell, traffic[cell]))
            contestants.reverse()  # so that no contestant always runs first
    wakeful = f"{awake} processors kept awake" if awake else "processors may sleep"
    print(*machine("tikv-client", "grpcio"), f"{given.rounds} rounds, {wakeful}", "", sep="\n")
    print(*table(results, traffic), "", *latencies(results), "", sep="\n")
    missed = bars(judged_raw(results) + judged_txn(results))
    if given.json:
        given.json.write_text(json.dumps(document(results, traffic), indent=1) + "\n")
    return 1 if missed else 0


def grid_of(given: argparse.Namespace) -> list[Cell]:
    if given.txn:
        return TXN
    if given.quick:
        return QUICK
    return AGAINST if given.against else GRID


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="only the cells that bars are set on")
    parser.add_argument("--txn", action="store_true", help="each operation is a transaction")
    parser.add_argument("--let-sleep", action="store_true", help="do not keep the processors awake")
    parser.add_argument("--only", type=lambda text: text.split(","), help="load, A or C, separated by commas")
    parser.add_argument("--clients", type=int, nargs="+", help="only the cells with these numbers of clients")
    parser.add_argument("--drivers", default=f"{NATIVE},tikv-client", help="which, separated by commas")
    parser.add_argument("--against", nargs="+", default=[], metavar="PYTHON", help="Pythons with another ycsbpy")
    parser.add_argument("--scale", type=float, default=1.0, help="multiplies the number of operations")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", type=Path, metavar="FILE", help="write all rounds there")
    return parser.parse_args()


def measure(name: str, cell: Cell, cluster: NullCluster, binary: str) -> tuple[Result, Traffic]:
    """Run one command on a cluster. Return its result and the traffic that the stores counted."""
    count = cell.count(name)
    properties: dict[str, object] = {
        "tikv.pd": cluster.endpoint,
        "threadcount": cell.clients,
        "recordcount": count if cell.phase == "load" else RECORDS,
        "operationcount": count,
    }
    if cell.txn:
        properties["tikv.type"] = "txn"
    if cell.txn and name == "tikv-client":  # it can only commit in two phases
        properties |= {"tikv.one_pc": "false", "tikv.async_commit": "false"}
    before = cluster.counts()
    if name == GO:
        result = go_ycsb(binary, cell.phase, properties)
    elif is_native(name):
        properties |= {"tikv.conncount": cell.connections, "native.threads": 1}
        python = sys.executable if name == NATIVE else name.removeprefix(OTHER_BUILD)
        result = ycsbpy(NATIVE, cell.phase, properties, python=python)
    else:
        properties["tikv.conncount"] = cell.connections
        # The driver for tikv-client reads each commit again, and null stores keep nothing.
        confirmed = not cell.txn or name != "tikv-client"
        result = ycsbpy(name, cell.phase, properties, confirmed=confirmed)
    after = cluster.counts()
    seen = {key: after[key] - before[key] for key in after}
    commands = seen["commands"]
    return result, Traffic(
        commands / result.operations,
        seen["bytes_in"] / commands,
        seen["bytes_out"] / commands,
        commands / max(1, seen["batches"]),
    )


def floor(echo: Path, cell: Cell, traffic: Traffic) -> Result:
    """Exchange the same messages without a protocol. An operation with several exchanges counts as if they ran one
    after the other."""
    count = cell.count(NATIVE)
    one = bare_tcp(echo, traffic.request, traffic.answer, cell.clients, cell.connections * cell.stores, count)
    times = traffic.exchanges
    return Result(one.rate / times, one.cpu_us * times, one.p50_us * times, one.p99_us * times)


def middle(results: list[Result], figure: str) -> float:
    """The median of the rounds."""
    return float(statistics.median(getattr(result, figure) for result in results))


def saving(runs: dict[str, list[Result]], other: str) -> list[float]:
    """Another contestant's CPU time divided by the native driver's, for each round."""
    return ratios((run.cpu_us for run in runs[other]), (run.cpu_us for run in runs[NATIVE]))


def names(results: Results) -> list[str]:
    """The contestants: native first, bare TCP last."""
    return list(next(iter(results.values())))


def table(results: Results, traffic: dict[Cell, Traffic]) -> list[str]:
    """The table of operations per second and CPU time."""
    who = names(results)
    others = [name for name in who if name not in {NATIVE, FLOOR}]
    head = [
        "case",
        *(f"ops/s {name}" for name in who),
        *(f"CPU us/op {name}" for name in who),
        *(f"CPU of {name} ÷ native's" for name in others),
        "commands a message",
    ]
    lines = [f"| {' | '.join(head)} |", f"| --- |{' --: |' * (len(head) - 1)}"]
    for cell, runs in results.items():
        cells = [
            cell.label,
            *(f"{middle(runs[name], 'rate'):,.0f}" for name in who),
            *(with_range([run.cpu_us for run in runs[name]]) for name in who),
            *(with_range(saving(runs, name)) if NATIVE in runs else "" for name in others),
            f"{traffic[cell].batch:.1f}" if cell in traffic else "",
        ]
        lines.append(f"| {' | '.join(cells)} |")
    return lines


def latencies(results: Results) -> list[str]:
    """The table of service times: medians and 99th percentiles."""
    who = names(results)
    head = ["case", *(f"p50 us {name}" for name in who), *(f"p99 us {name}" for name in who)]
    lines = [f"| {' | '.join(head)} |", f"| --- |{' --: |' * (len(head) - 1)}"]
    for cell, runs in results.items():
        figures = [f"{middle(runs[name], key):,.0f}" for key in ("p50_us", "p99_us") for name in who]
        lines.append(f"| {cell.label} | {' | '.join(figures)} |")
    return lines


Judged = list[tuple[str, float, float, bool]]
"""The requirements for the measured cases: name, measured value, limit, and whether the limit is a maximum (otherwise a
minimum)."""


def bars(checks: Judged) -> list[str]:
    """Print each requirement with the measured value. Return the names of those that are not met."""
    missed = []
    for name, value, bar, at_most in checks:
        good = value <= bar if at_most else value >= bar
        print(f"{'met   ' if good else 'MISSED'}  {name}: {value:,.2f} (bar: {bar:,g})")
        if not good:
            missed.append(name)
    return missed


def judged_cpu(cell: Cell, by: dict[str, list[Result]], of_go_ycsb: float) -> Judged:
    """The requirements for the CPU time of the native driver in one case of workload A."""
    checks: Judged = []
    for other in by:
        if is_native(other) or other == FLOOR:
            continue
        ratio = statistics.median(saving(by, other))
        least = of_go_ycsb if other == GO else 20.0
        checks.append((f"{other}'s CPU as a multiple of native's, {cell.label}", ratio, least, False))
    return checks


def judged_txn(results: Results) -> Judged:
    crowded = [(cell, by) for cell, by in results.items() if cell.txn and cell.phase == "A" and NATIVE in by]
    return [check for cell, by in crowded for check in judged_cpu(cell, by, 9.0)]


def judged_raw(results: Results) -> Judged:
    results = {cell: by for cell, by in results.items() if not cell.txn}
    checks: Judged = []
    rates = [middle(by[NATIVE], "rate") for cell, by in results.items() if NATIVE in by and cell.phase == "A"]
    if rates:
        checks.append(("operations a second from one thread, best of workload A", max(rates), 300_000, False))
    for cell, by in results.items():
        if NATIVE not in by:
            continue
        if cell.phase == "A" and cell.crowded:
            limit = 40.0 if cell.clients >= 256 * cell.connections else 27.0 if cell.clients >= 64 else 13.0
            checks += judged_cpu(cell, by, limit)
        if cell.stores > 1:
            checks.append((f"CPU us a record, {cell.label}", middle(by[NATIVE], "cpu_us"), 10.0, True))
        if (cell.clients, cell.connections) == (1, 1) and cell.phase != "A":  # A has two kinds of operations
            above = middle(by[NATIVE], "p50_us") - middle(by[FLOOR], "p50_us")
            checks.append((f"median above bare TCP's in us, {cell.label}", above, 15.0, True))
    return checks


def document(results: Results, traffic: dict[Cell, Traffic]) -> dict[str, object]:
    return {
        "machine": machine("tikv-client", "grpcio"),
        "cells": [
            {
                **cell._asdict(),
                "traffic": asdict(traffic[cell]) if cell in traffic else None,
                "results": {name: [asdict(result) for result in rounds] for name, rounds in runs.items()},
            }
            for cell, runs in results.items()
        ],
    }


if __name__ == "__main__":
    sys.exit(main())
