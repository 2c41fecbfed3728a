"""Compares the models ``tpcb``, ``oltp`` and ``tpcc`` with pgbench, sysbench and go-tpc, which must be installed.

    python bench/bench_own_sql.py                     # about 10 minutes
    python bench/bench_own_sql.py --only tpcb --rows 100000

Each pair loads a million rows into a server of its own, which are two warehouses, and then takes turns with 32 clients.
All use prepared statements, one process and loopback. go-tpc has one thread for Go's code, its cheapest setting. The
CPU time of a transaction is that of a whole command, less that of the same command with one transaction for each
client. The tables show medians, and a ratio is that of two runs in one round.

The exit code is 1 if a ratio is above its limit.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

import psutil

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from serverkit import arguments
from servers import MariaDB, PostgreSQL

if TYPE_CHECKING:
    from collections.abc import Callable

    from servers import Server

CLIENTS = 32
ROWS_OF_WAREHOUSE = 500_000
SERVER_LIMIT, LOAD_LIMIT = 1.2, 2.0


class Cost(NamedTuple):
    """Of one command, in seconds."""

    wall: float
    client: float
    server: float


class Commands(NamedTuple):
    load: list[str]
    run: Callable[[int], list[str]]
    """For a number of transactions."""


def ycsbpy(server: Server, model: str, rows: int) -> Commands:
    def command(words: str, **properties: object) -> list[str]:
        return [sys.executable, "-m", "ycsbpy", *arguments(server, f"{words} -P {model} --no-diagnosis", properties)]

    size = {"warehouses": max(1, rows // ROWS_OF_WAREHOUSE)} if model == "tpcc" else {"recordcount": rows}
    load = command("load", threadcount=4, **size)
    return Commands(load, lambda count: command("run --workers 1", operationcount=count, threadcount=CLIENTS))


def pgbench(server: Server, rows: int) -> Commands:
    start = ["pgbench", f"host=127.0.0.1 port={server.port} user=root dbname=postgres sslmode=disable"]
    run = [*start, "--protocol=prepared", "--no-vacuum", f"--client={CLIENTS}"]
    load = [*start, "--initialize", "--quiet", f"--scale={rows // 100_000}"]
    return Commands(load, lambda count: [*run, f"--transactions={count // CLIENTS}"])


def sysbench(server: Server, rows: int) -> Commands:
    driver, database = ("mysql", "test") if server.database == "mysql" else ("pgsql", "postgres")
    login = {"host": "127.0.0.1", "port": server.port, "user": "root", "db": database}
    start = ["sysbench", "oltp_read_write", f"--db-driver={driver}", f"--table-size={rows}", "--rand-type=uniform"]
    start += [f"--{driver}-{name}={value}" for name, value in login.items()]
    run = [*start, f"--threads={CLIENTS}", "--time=0"]
    return Commands([*start, "prepare"], lambda count: [*run, f"--events={count}", "run"])


def go_tpc(server: Server, rows: int) -> Commands:
    start = ["go-tpc", "tpcc", f"--port={server.port}", f"--warehouses={max(1, rows // ROWS_OF_WAREHOUSE)}"]
    if server.database != "mysql":
        start += ["--driver=postgres", "--db=postgres", "--conn-params=sslmode=disable"]
    run = [*start, "run", f"--threads={CLIENTS}", "--max-procs=1", "--ignore-error"]
    return Commands([*start, "prepare", "--no-check", "--threads=4"], lambda count: [*run, f"--count={count}"])


@dataclass(frozen=True)
class Pair:
    model: str
    kind: type[Server]
    original: Callable[[Server, int], Commands]
    transactions: int
    client_limit: float


PAIRS = (
    Pair("tpcb", PostgreSQL, pgbench, transactions=16_000, client_limit=2.0),
    Pair("oltp", PostgreSQL, sysbench, transactions=4800, client_limit=1.0),
    Pair("oltp", MariaDB, sysbench, transactions=4800, client_limit=1.0),
    Pair("tpcc", PostgreSQL, go_tpc, transactions=4800, client_limit=1.0),
    Pair("tpcc", MariaDB, go_tpc, transactions=4800, client_limit=1.0),
)


def server_cpu(server: Server) -> float:
    """Includes the processes of connections that have ended."""
    while True:
        try:
            times = [process.cpu_times() for process in server.processes()]
        except psutil.NoSuchProcess:
            continue
        return sum(each.user + each.system + each.children_user + each.children_system for each in times)


def cost_of(command: list[str], server: Server) -> Cost:
    def children_cpu() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    before = Cost(time.monotonic(), children_cpu(), server_cpu(server))
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    wall, client = time.monotonic() - before.wall, children_cpu() - before.client
    if done.returncode:
        sys.exit(f"{command[0]} has failed:\n{done.stdout}{done.stderr}")
    time.sleep(0.2)  # the server ends the connections
    return Cost(wall, client, server_cpu(server) - before.server)


def cost_of_transaction(commands: Commands, server: Server, transactions: int) -> Cost:
    start, whole = (cost_of(commands.run(count), server) for count in (CLIENTS, CLIENTS + transactions))
    return Cost(*((total - of_start) / transactions for total, of_start in zip(whole, start, strict=True)))


def compare(pair: Pair, rows: int, rounds: int) -> bool:
    """Print the rows of a pair, and return whether all are within their limits."""
    with pair.kind() as server:
        ours, theirs = ycsbpy(server, pair.model, rows), pair.original(server, rows)
        our_load, their_load = cost_of(ours.load, server), cost_of(theirs.load, server)
        turns = [
            [cost_of_transaction(each, server, pair.transactions) for each in (ours, theirs)] for _ in range(rounds)
        ]
    figures = {
        "client CPU, µs": ([(our.client * 1e6, their.client * 1e6) for our, their in turns], pair.client_limit),
        "server CPU, µs": ([(our.server * 1e6, their.server * 1e6) for our, their in turns], SERVER_LIMIT),
    }
    if pair.original is sysbench:  # bench_own_load.py measures the load of tpcb
        figures["load, s"] = ([(our_load.wall, their_load.wall)], LOAD_LIMIT)
    is_within = True
    for title, (rounds_of_both, limit) in figures.items():
        our, their = map(median, zip(*rounds_of_both, strict=True))
        ratios = [our / their for our, their in rounds_of_both]
        spread = f"{min(ratios):.2f} … {max(ratios):.2f}"
        names = f"{pair.model} and {pair.original.__name__.replace('_', '-')}, on {pair.kind.name}"
        print(
            f"| {names} | {title} | {our:,.0f} | {their:,.0f} | {median(ratios):.2f} | {spread} | {limit:g} |",
            flush=True,
        )
        is_within &= median(ratios) <= limit
    return is_within


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("tpcb", "oltp", "tpcc"), help="default: all")
    parser.add_argument("--rows", type=int, default=1_000_000, help="a multiple of 100,000 (default: 1,000,000)")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    options = parser.parse_args()
    print(*machine(), "", "| Pair | Figure | ycsbpy | Original | Ratio | min … max | Limit |", sep="\n")
    print("| --- | --- | --: | --: | --: | --: | --: |", flush=True)
    within = [compare(pair, options.rows, options.rounds) for pair in PAIRS if options.only in (None, pair.model)]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
