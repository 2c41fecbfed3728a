"""Measures ``--threads auto`` against 64 clients on a real TiKV: what it costs, and what it shows of a killed store.

    python bench/bench_open_loop.py cost   # the CPU time of client and stores at 5,000 reads a second
    python bench/bench_open_loop.py kill   # one store is killed at 500 operations a second

The stores and their data are those of ``bench_tikv.py``. The exit code is 1 if ``auto`` needs over 1.2 times the CPU
time, or if its dip differs from the killed store's share of the requests by over 10 percentage points.
"""

from __future__ import annotations

import argparse
import sys
from functools import partial
from statistics import median

import contestants
from bench_tikv import RECORDS, Case, Stores, figures, loaded_stores
from harness import machine
from rounds import ratios, with_range

import ycsbpy

CLIENTS = (64, "auto")
READ_RATE = 5000
MAX_CPU_RATIO = 1.2
MAX_DIP_ERROR = 0.1


def measure_cost(stores: Stores, options: argparse.Namespace) -> bool:
    properties = stores.properties(Case("C", 64), READ_RATE * options.seconds)
    properties |= {"target": READ_RATE, "tikv.conncount": 0, "ignoremanifest": "true", "profile": "go-ycsb"}
    results: dict[object, list[contestants.Result]] = {clients: [] for clients in CLIENTS}
    for number in range(options.rounds):
        for clients in reversed(CLIENTS) if number % 2 else CLIENTS:
            given = properties | {"threadcount": clients}
            results[clients].append(contestants.ycsbpy("native", "C", given, server=stores))
    print("| CPU per read | With 64 clients | auto ÷ 64 clients |\n| --- | --: | --: |")
    medians = []
    for title, figure in (("client", "cpu_us"), ("stores", "server_us")):
        fixed = figures(results[64], figure)
        shares = ratios(figures(results["auto"], figure), fixed)
        medians.append(median(shares))
        print(f"| {title} | {median(fixed):.0f} µs | {with_range(shares)} |")
    return max(medians) <= MAX_CPU_RATIO


def measure_kill(stores: Stores, options: argparse.Namespace) -> bool:
    cluster = stores.cluster
    properties = {"tikv.pd": cluster.pd_address, "table": "runs", "recordcount": RECORDS, "profile": "go-ycsb"}
    properties |= {"requestdistribution": "uniform", "target": 500, "events": False, "ignoremanifest": True}
    print("| Clients | The store's share | Downtime | Worst 10 s | p50 during |\n| --: | --: | --: | --: | --: |")
    errors = {}
    for clients in CLIENTS:
        kill = partial(cluster.kill_store, 0)
        summary = ycsbpy.run("workloada", properties=properties, threads=clients, steady=options.seconds, during=kill)
        print(ycsbpy.table(summary), file=sys.stderr)
        impact = summary.impacts[0]
        assert impact.before is not None
        assert impact.during is not None
        share, _ = impact.requests[cluster.stores[0].id]
        dip = 1 - impact.during.worst_rate / impact.before.rate
        errors[clients] = abs(dip - share)
        latency_ms = impact.during.p50_ns / 1e6
        print(f"| {clients} | {share:.0%} | {impact.during.downtime_s:.1f} s | {-dip:.0%} | {latency_ms:,.1f} ms |")
        cluster.restart_store(0)
        cluster.wait_replicated()
        stores.spread_leaders()
    return errors["auto"] <= MAX_DIP_ERROR


def main() -> int:
    parts = {"cost": measure_cost, "kill": measure_kill}  # in this order, because a restarted store is not metered
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=parts)
    parser.add_argument("--rounds", type=int, default=5, help="of the cost")
    parser.add_argument("--seconds", type=int, default=10, help="the length of a round or a steady period")
    options = parser.parse_args()
    print(*machine(), "", sep="\n")
    with loaded_stores(is_txn=False) as stores:
        are_within = [measure(stores, options) for name, measure in parts.items() if name in options.parts]
    return 0 if all(are_within) else 1


if __name__ == "__main__":
    sys.exit(main())
