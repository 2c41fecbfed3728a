"""Compares a scenario's reads and writes with those of the built-in workload, on real Redis, MongoDB and etcd servers.

    python bench/bench_scenario_gap.py

Both have 50 clients and records of 100 bytes, and take turns. The client has one core, and the server another.
``contestants.py`` says how the CPU time is counted. The table shows medians.
"""

import argparse
import os
import sys
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, ycsbpy
from database_tools import DATABASES, RECORDS, Database
from harness import machine
from rounds import ratios, with_range

SCENARIO = str(Path(__file__).resolve().with_name("point_operations.py"))
CLIENTS = 50
OPERATIONS = {"redis": 300_000, "mongodb": 30_000, "etcd": 60_000}
BUILT_IN: dict[str, dict[str, object]] = {
    "read": {"readproportion": 1, "updateproportion": 0},
    "write": {"readproportion": 0, "updateproportion": 1, "blindupdates": "true"},
}


def format_medians(runs: list[Result]) -> str:
    return f"{median(run.rate for run in runs):,.0f}; {median(run.cpu_us for run in runs):.1f} µs"


def compare(name: str, database: Database, rounds: int) -> None:
    """Load both tables, and print a row for reads and one for writes."""
    common = {**database.properties(CLIENTS), "recordcount": RECORDS, "operationcount": OPERATIONS[name]}
    built_in = {**common, "fieldcount": 1, "requestdistribution": "uniform"}
    scenario = {**common, "api": name}
    ycsbpy("", "load", built_in, database=name, subtract_start=False)
    ycsbpy("", "load", scenario, file=SCENARIO, database=name, subtract_start=False)
    for operation, mix in BUILT_IN.items():
        theirs: list[Result] = []
        ours: list[Result] = []
        for _ in range(rounds):
            theirs.append(ycsbpy("", "A", built_in | mix, database=name))
            ours.append(ycsbpy("", "A", scenario | {f"weight.{operation}": 1}, file=SCENARIO, database=name))
        cells = [name, operation, format_medians(theirs), format_medians(ours)]
        cells.append(with_range(ratios((run.rate for run in ours), (run.rate for run in theirs))))
        cells.append(with_range(ratios((run.cpu_us for run in ours), (run.cpu_us for run in theirs)), 1))
        print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", nargs="+", choices=OPERATIONS, default=list(OPERATIONS))
    options = parser.parse_args()
    print(*machine(), "", sep="\n")
    print("| Database | Operation | Built-in: per second; CPU | Scenario | Rate ÷ built-in's | CPU ÷ built-in's |")
    print("| --- | --- | --: | --: | --: | --: |")
    cores = sorted(os.sched_getaffinity(0))
    for name in options.only:
        meter = DATABASES[name]
        os.sched_setaffinity(0, cores[-1:])  # programs inherit it
        with meter.kind() as server:
            os.sched_setaffinity(0, cores[:1])
            compare(name, meter(server), options.rounds)


if __name__ == "__main__":
    main()
