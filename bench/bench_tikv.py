"""Measures what ycsbpy gets out of a real TiKV without flags: against its own best setting, and against go-ycsb.

    python bench/bench_tikv.py settings        # the default against fixed numbers of threads and connections
    python bench/bench_tikv.py race            # the default against go-ycsb
    python bench/bench_tikv.py settings --txn  # in transactions

``YCSBPY_PD_SERVER``, ``YCSBPY_TIKV_SERVER`` and ``GO_YCSB_PROGRAM`` name the programs. The script starts three stores,
loads 100,000 records of 1 kB into 12 Regions, and gives each store the same number of leaders. Keys are uniform, and
ycsbpy's diagnosis and events stay on.

A side's best setting is chosen in rounds of its own, so that the paired rounds do not favour a lucky one. The client's
and the stores' CPU time are counted from outside, as ``contestants.py`` says. The exit code is 1 if a limit is missed.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from collections.abc import Callable
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import geometric_mean, median
from typing import TYPE_CHECKING, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import contestants
import psutil
from bar_chart import Bar, bar_chart
from contestants import Result, ServerMeter
from harness import machine
from pdhelp import pd_get, pd_post, transfer_leader
from realcluster import RealCluster
from rounds import ratios, with_range

import ycsbpy

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

RECORDS = 100_000
REGIONS = 12
STORE_SETTINGS = {"storage": {"reserve-space": "0", "block-cache": {"capacity": "1GiB"}}}
"""The stores share one machine. Everything else is TiKV's default."""
FIXED_SETTINGS = ((1, 1), (1, 2), (2, 2), (1, 5), (2, 10))
"""Engine threads, and connections per store."""
GO_SETTINGS = ((1, 1), (2, 1), (2, 2))
"""``GOMAXPROCS``, and connections per store."""
MIN_MEAN_OF_DEFAULT, MIN_OF_DEFAULT = 0.95, 0.85


class Case(NamedTuple):
    phase: str
    clients: int


RACE = (Case("C", 256), Case("A", 256), Case("C", 16), Case("A", 16), Case("E", 16))
"""Workload E is last, because it adds records."""
CHARTED_CLIENTS = 256


class Stores(ServerMeter):
    """Three real stores, and their CPU time by the kernel's count."""

    def __init__(self, cluster: RealCluster, properties: Mapping[str, object]) -> None:
        self.cluster = cluster
        self._properties = {"tikv.pd": cluster.pd_address, "requestdistribution": "uniform", **properties}
        self._processes = [psutil.Process(store.process.pid) for store in cluster.stores]

    def cpu_s(self) -> float:
        return float(sum(sum(process.cpu_times()[:2]) for process in self._processes))

    def properties(self, case: Case, operations: int) -> dict[str, object]:
        """Return the properties that both programs take. Loads overwrite a table of their own."""
        given = {**self._properties, "threadcount": case.clients}
        if case.phase == "load":
            return {**given, "table": "loads", "recordcount": operations}
        return {**given, "table": "runs", "recordcount": RECORDS, "operationcount": operations}

    def load(self) -> None:
        for phase, profile in (("A", "go-ycsb"), ("load", "ycsb")):
            properties = {**self.properties(Case(phase, 128), RECORDS), "profile": profile, "presplit": REGIONS}
            assert ycsbpy.load("workloada", properties=properties, ignoremanifest=True).accounting.ok == RECORDS

    def spread_leaders(self) -> None:
        """Give the stores the Regions' leaders in turn, and keep PD from moving them."""
        pd, ids = self.cluster.pd_address, [store.id for store in self.cluster.stores]
        pd_post(pd, "/config", **{"leader-schedule-limit": 0, "hot-region-schedule-limit": 0})
        regions = sorted(pd_get(pd, "/regions")["regions"], key=lambda region: region["start_key"])
        for index, region in enumerate(regions):
            transfer_leader(pd, region["id"], ids[index % len(ids)])


@contextmanager
def loaded_stores(*, is_txn: bool) -> Iterator[Stores]:
    with tempfile.TemporaryDirectory() as folder, RealCluster(Path(folder), settings=STORE_SETTINGS) as cluster:
        stores = Stores(cluster, {"tikv.type": "txn" if is_txn else "raw"})
        stores.load()
        stores.spread_leaders()
        yield stores


Contestant = Callable[[Stores, Case, int], Result]
"""Runs a number of operations."""


def ours(threads: int, connections: int, stores: Stores, case: Case, operations: int) -> Result:
    """Measure ycsbpy. With 0, it chooses the threads or the connections itself."""
    properties = stores.properties(case, operations) | {"native.threads": threads, "tikv.conncount": connections}
    properties |= {"ignoremanifest": "true", "profile": "ycsb" if case.phase == "load" else "go-ycsb"}
    properties["insertfrom"] = "recordcount"  # as in go-ycsb
    if properties["tikv.type"] == "txn":
        properties["txn.retries"] = 10
    return contestants.ycsbpy("native", case.phase, properties, server=stores)


def go_ycsb(environment: Mapping[str, object], connections: int, stores: Stores, case: Case, operations: int) -> Result:
    properties = stores.properties(case, operations) | {"tikv.conncount": connections}
    program = os.environ["GO_YCSB_PROGRAM"]
    return contestants.go_ycsb(program, case.phase, properties, server=stores, environment=environment)


DEFAULT: Contestant = partial(ours, 0, 0)


@dataclass
class Rounds:
    """Runs contestants in turns, each for about ``seconds``."""

    stores: Stores
    case: Case
    seconds: float

    def __post_init__(self) -> None:
        self._rate = DEFAULT(self.stores, self.case, 10_000).rate  # also a warm-up

    def run(self, sides: Mapping[str, Contestant], rounds: int, share: float = 1.0) -> dict[str, list[Result]]:
        results: dict[str, list[Result]] = {name: [] for name in sides}
        for number in range(rounds):
            for name in reversed(list(sides)) if number % 2 else sides:
                rate = results[name][-1].rate if results[name] else self._rate
                results[name].append(sides[name](self.stores, self.case, round(rate * self.seconds * share)))
                print(self.case, name, results[name][-1], file=sys.stderr)
        return results

    def fastest(self, sides: Mapping[str, Contestant]) -> str:
        results = self.run(sides, 2, share=0.4)
        return max(results, key=lambda name: sum(result.rate for result in results[name]))


def figures(results: list[Result], name: str) -> list[float]:
    return [getattr(result, name) for result in results]


def compare_settings(stores: Stores, options: argparse.Namespace) -> bool:
    fixed = {f"{threads} / {each}": partial(ours, threads, each) for threads, each in FIXED_SETTINGS}
    print("| Work | Clients | Best threads / connections | Default's ops/s | ÷ the best setting's |")
    print("| --- | --: | --: | --: | --: |")
    medians = []
    for case in (Case(phase, clients) for phase in options.only or ("C", "A", "load") for clients in options.clients):
        rounds = Rounds(stores, case, options.seconds)
        best = rounds.fastest(fixed)
        results = rounds.run({"default": DEFAULT, "best": fixed[best]}, options.rounds)
        rates = figures(results["default"], "rate")
        shares = ratios(rates, figures(results["best"], "rate"))
        medians.append(median(shares))
        print(f"| {case.phase} | {case.clients} | {best} | {median(rates):,.0f} | {with_range(shares)} |", flush=True)
    print(f"\ngeometric mean {geometric_mean(medians):.2f}, lowest {min(medians):.2f}")
    return geometric_mean(medians) >= MIN_MEAN_OF_DEFAULT and min(medians) >= MIN_OF_DEFAULT


def race_cases(options: argparse.Namespace) -> list[Case]:
    if options.only:
        return [Case(phase, clients) for phase in options.only for clients in options.clients]
    return [case for case in RACE if case.phase == "C" or not options.txn]  # go-ycsb does not retry after a conflict


def race(stores: Stores, options: argparse.Namespace) -> bool:
    tuned = {
        f"go-ycsb, GOMAXPROCS={cores}, tikv.conncount={each}": partial(go_ycsb, {"GOMAXPROCS": cores}, each)
        for cores, each in GO_SETTINGS
    }
    tutorial = partial(go_ycsb, {"GOGC": 100, "GOMAXPROCS": os.cpu_count()}, 16)
    lines, savings = [], []
    rate_bars, cpu_bars = [], []
    print("| Work | Client | ops/s | p99 ms | Client CPU µs | Stores' CPU µs |\n| --- | --- | --: | --: | --: | --: |")
    for case in race_cases(options):
        work = f"{case.phase}, {case.clients} clients"
        rounds = Rounds(stores, case, options.seconds)
        best = rounds.fastest(tuned)
        sides: dict[str, Contestant] = {"ycsbpy": DEFAULT, best: tuned[best]}
        if case.clients == CHARTED_CLIENTS:
            sides["go-ycsb, tikv.conncount=16"] = tutorial
        results = rounds.run(sides, options.rounds)
        for name, runs in results.items():
            rate, p99, cpu, server = (median(figures(runs, each)) for each in ("rate", "p99_us", "cpu_us", "server_us"))
            print(f"| {work} | {name} | {rate:,.0f} | {p99 / 1000:.0f} | {cpu:.1f} | {server:.0f} |", flush=True)
            if case.clients == CHARTED_CLIENTS:
                label = f"{case.phase}: " + ("go-ycsb at its best" if name == best else name)
                rate_bars.append(Bar(label, rate, f"{round(rate, -2):,.0f}"))
                cpu_bars.append(Bar(label, cpu, f"{cpu:.0f} µs"))
        for name in list(results)[1:]:
            by_figure = {
                figure: ratios(figures(results["ycsbpy"], figure), figures(results[name], figure))
                for figure in ("rate", "p99_us", "cpu_us", "server_us")
            }
            lines.append(f"| {work} | {name} | {' | '.join(map(with_range, by_figure.values()))} |")
            if case.clients == CHARTED_CLIENTS:
                savings.append(1 / median(by_figure["cpu_us"]))
    print("\n| Work | ycsbpy ÷ | ops/s | p99 | Client CPU | Stores' CPU |\n| --- | --- | --: | --: | --: | --: |")
    print(*lines, sep="\n")
    if options.chart:
        options.chart.write_text(bar_chart({"Operations per second": rate_bars, "Client CPU per operation": cpu_bars}))
    return all(saving >= options.min_ratio for saving in savings)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=("settings", "race"))
    parser.add_argument("--txn", action="store_true", help="each operation is a transaction")
    parser.add_argument("--only", nargs="+", choices=[*contestants.PHASES, "E"])
    parser.add_argument("--clients", type=int, nargs="+", default=[32, 256], help="in the race, only with --only")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=10, help="the length of each run (default: 10)")
    parser.add_argument("--min-ratio", type=float, default=0, help="the lowest saving of CPU with 256 clients")
    parser.add_argument("--chart", type=Path, help="write the race as an SVG picture")
    options = parser.parse_args()
    print(*machine(), "", sep="\n")
    with loaded_stores(is_txn=options.txn) as stores:
        are_within = [{"settings": compare_settings, "race": race}[part](stores, options) for part in options.parts]
    return 0 if all(are_within) else 1


if __name__ == "__main__":
    sys.exit(main())
