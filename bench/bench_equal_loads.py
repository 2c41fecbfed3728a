"""How much the throughput differs between equal loads, apart from the noise between runs.

MariaDB gets several tables with the same records, each loaded by 64 clients as in a sweep. Each round runs workload A
once on every table, in random order. A two-way analysis of variance then separates loads, rounds and runs. It takes
about three minutes.
"""

from __future__ import annotations

import argparse
import math
import random
import sys
from pathlib import Path
from statistics import fmean, quantiles, variance

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from servers import MariaDB

import ycsbpy

LIMIT = 0.025
"""A sweep marks changes within 5 %, which is too little if loads are proven to differ by more than this."""


def spreads(rates: list[list[float]]) -> tuple[float, float, float, float]:
    """Return the standard deviation between runs, that between loads, and the 95 % interval of the latter.

    ``rates[load][round]`` is the logarithm of a throughput.
    """
    loads, rounds, rng = len(rates), len(rates[0]), random.Random(0)
    levels = [fmean(each) for each in zip(*rates, strict=True)]
    relative = [[rate - level for rate, level in zip(load, levels, strict=True)] for load in rates]
    of_runs, of_means = sum(map(variance, relative)) / (loads - 1), variance(map(fmean, relative))

    def plausible(estimate: float, freedom: int) -> float:
        return estimate * freedom / rng.gammavariate(freedom / 2, 2)

    def of_loads(means: float, runs: float) -> float:
        return math.sqrt(max(0, means - runs / rounds))

    draws = [
        of_loads(plausible(of_means, loads - 1), plausible(of_runs, (loads - 1) * (rounds - 1))) for _ in range(10_000)
    ]
    low, *_, high = quantiles(draws, n=40)
    return math.sqrt(of_runs), of_loads(of_means, of_runs), low, high


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in (("loads", 10), ("rounds", 12), ("seconds", 1), ("records", 30_000)):
        parser.add_argument(f"--{name}", type=int, default=default)
    options = parser.parse_args()
    print("\n".join(machine()))
    rates: dict[str, list[float]] = {f"load{number}": [] for number in range(options.loads)}
    with MariaDB() as server:
        given = {**server.properties, "recordcount": options.records, "fieldlength": 10, "diagnosis": False}
        for table in rates:
            ycsbpy.load("workloada", database="mysql", properties=given, table=table, threadcount=64)
        for number in range(options.rounds + 1):
            print(f"round {number} of {options.rounds}" if number else "warm-up", file=sys.stderr)
            for table in random.Random(number).sample(list(rates), len(rates)):
                run = ycsbpy.run(
                    "workloada",
                    database="mysql",
                    properties=given,
                    table=table,
                    threadcount=8,
                    duration=options.seconds,
                )
                rates[table].append(math.log(run.throughput))
    runs, loads, low, high = spreads([each[1:] for each in rates.values()])
    print(f"standard deviation between loads: {loads:.1%} ({low:.1%} to {high:.1%}); between runs: {runs:.1%}")
    return 0 if low <= LIMIT else 1


if __name__ == "__main__":
    sys.exit(main())
