"""Compares the throughput of the model ``tpcc`` with go-tpc's, and their hits in TiDB's plan cache.

    YCSBPY_TIDB_SERVER=/path/to/tidb-server python bench/bench_tpcc.py     # about 12 minutes; go-tpc is in PATH

Both tools load their tables into one server, and then take turns. Both draw a warehouse for each transaction, use one
process, and warm up. The server does the counting: the districts' order numbers give the new orders per minute, and
TiDB's statement summary gives the plan cache hits, without BEGIN and COMMIT. TiDB runs on its built-in store.

The exit code is 1 if the median throughputs differ by more than 15 %, or if ycsbpy has less than 98 % hits.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from database_tools import DATABASES
from harness import machine
from rounds import with_range
from serverkit import arguments
from tidb_cluster import SingleTiDB

if TYPE_CHECKING:
    from servers import MariaDB, PostgreSQL

SERVERS: dict[str, Any] = {
    "tidb": SingleTiDB,
    "mariadb": DATABASES["mariadb"].kind,
    "postgresql": DATABASES["postgresql"].kind,
}
MOST_DIFFERENCE, LEAST_HIT_PERCENT = 0.15, 98
WARM_UP_S = 4
PLAN_CACHE = """SELECT SUM(plan_cache_hits), SUM(exec_count) FROM information_schema.statements_summary_history
    WHERE schema_name = 'test' AND stmt_type IN ('Select', 'Insert', 'Update', 'Delete')"""


class Tool(NamedTuple):
    load: list[str]
    run: list[str]
    """Runs until it is interrupted."""
    district_table: str


class Counters(NamedTuple):
    seconds: float
    orders: int
    plan_cache_hits: int = 0
    statements: int = 0


def tools(server: MariaDB | PostgreSQL, warehouses: int, threads: int) -> tuple[Tool, Tool]:
    def ycsbpy(words: str, **properties: object) -> list[str]:
        words += f" -P tpcc --workers 1 --threads {threads}"
        return [sys.executable, "-m", "ycsbpy", *arguments(server, words, {"warehouses": warehouses, **properties})]

    go_tpc = ["go-tpc", "tpcc", "--host=127.0.0.1", f"--port={server.port}"]
    go_tpc += [f"--warehouses={warehouses}", f"--threads={threads}"]
    if server.database == "pg":
        go_tpc += ["--driver=postgres", "--db=postgres", "--conn-params=sslmode=disable"]
    return (
        Tool(ycsbpy("load"), ycsbpy("run --duration 1h", random_warehouse=True), "tpcc_district"),
        Tool([*go_tpc, "prepare", "--no-check"], [*go_tpc, "run", "--max-procs=1", "--ignore-error"], "district"),
    )


def analyze(server: MariaDB | PostgreSQL) -> None:
    """Give go-tpc's tables statistics too, and leave the server no such work for the measured time."""
    if server.database == "pg":
        server.sql("VACUUM ANALYZE")
    else:
        tables = [table for table in server.sql("SHOW TABLES").split() if not table.startswith("tpcc_")]
        server.sql(f"ANALYZE TABLE {', '.join(tables)}")


def read_counters(server: MariaDB | PostgreSQL, tool: Tool) -> Counters:
    plan_cache = server.sql(PLAN_CACHE).split() if isinstance(server, SingleTiDB) else []
    orders = int(server.sql(f"SELECT SUM(d_next_o_id) FROM {tool.district_table}"))
    return Counters(time.monotonic(), orders, *map(int, plan_cache))


def measure(server: MariaDB | PostgreSQL, tool: Tool, seconds: float) -> tuple[float, float]:
    """The new orders per minute of one turn, and the percentage of plan cache hits."""
    environment = {"GOGC": "800", **os.environ}
    with subprocess.Popen(tool.run, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            time.sleep(WARM_UP_S)
            before = read_counters(server, tool)
            time.sleep(seconds)
            after = read_counters(server, tool)
            if process.poll() is not None:
                raise SystemExit(f"ended early: {' '.join(tool.run)}")
        finally:
            process.send_signal(signal.SIGINT)
    hits, statements = after.plan_cache_hits - before.plan_cache_hits, after.statements - before.statements
    return 60 * (after.orders - before.orders) / (after.seconds - before.seconds), 100 * hits / max(1, statements)


def compare(name: str, options: argparse.Namespace) -> bool:
    """Print the rows of one server, and return whether ycsbpy is within the limits."""
    with SERVERS[name]() as server:
        both = tools(server, options.warehouses, options.threads)
        for tool in both:
            subprocess.run(tool.load, check=True, stdout=subprocess.DEVNULL)
        analyze(server)
        turns = [measure(server, tool, options.seconds) for _ in range(options.rounds) for tool in both]
    (ours, our_hits), (theirs, their_hits) = zip(*turns[::2], strict=True), zip(*turns[1::2], strict=True)
    ratios = [our / their for our, their in zip(ours, theirs, strict=True)]
    print(f"| {name}: new orders per minute | {with_range(ours, 0)} | {with_range(theirs, 0)} | {with_range(ratios)} |")
    is_within = abs(median(ratios) - 1) <= MOST_DIFFERENCE
    if name == "tidb":
        print(f"| {name}: plan cache hits, % | {with_range(our_hits, 1)} | {with_range(their_hits, 1)} | |")
        is_within &= median(our_hits) >= LEAST_HIT_PERCENT
    return bool(is_within)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=SERVERS, help="default: all")
    for name, default in {"warehouses": 1, "threads": 4, "rounds": 7, "seconds": 8}.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    options = parser.parse_args()
    print(*machine(), "", "| Figure | ycsbpy | go-tpc | ycsbpy ÷ go-tpc |", "| --- | --: | --: | --: |", sep="\n")
    within = [compare(name, options) for name in SERVERS if options.only in (None, name)]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
