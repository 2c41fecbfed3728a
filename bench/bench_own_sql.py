"""Compares the models ``tpcb``, ``oltp`` and ``tpcc`` with pgbench, sysbench and go-tpc, which must be installed.

    python bench/bench_own_sql.py                     # about 15 minutes
    python bench/bench_own_sql.py --only tpcb --rows 100000

Each pair loads a million rows into a server of its own, which are two warehouses, and then takes turns with 32 clients.
All use prepared statements, one process and loopback. They are counted as ``contestants.py`` says, and go-tpc gets the
same cheap settings of Go as go-ycsb. A ratio is ycsbpy's figure divided by the original's in the same round.

The exit code is 1 if a ratio has regressed beyond its limit.
"""

from __future__ import annotations

import argparse
import sys
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import usage, without_start
from database_tools import DATABASES, sysbench_login
from harness import machine
from rounds import ratios, with_range
from serverkit import arguments

if TYPE_CHECKING:
    from collections.abc import Callable

    from servers import Server

CLIENTS = 32
ROWS_OF_WAREHOUSE = 500_000
SERVER_LIMIT = 1.2
MIN_THROUGHPUT = 0.7
HEAD = "| Figure | ycsbpy | Original | ycsbpy ÷ original | Limit |\n| --- | --: | --: | --: | --: |"


class Commands(NamedTuple):
    load: list[str]
    run: Callable[[int], list[str]]
    """For a number of transactions."""


def ycsbpy(server: Server, model: str, rows: int) -> Commands:
    def command(words: str, **properties: object) -> list[str]:
        return [sys.executable, "-m", "ycsbpy", *arguments(server, f"{words} -P {model}", properties)]

    size = {"warehouses": max(1, rows // ROWS_OF_WAREHOUSE)} if model == "tpcc" else {"recordcount": rows}
    load = command("load", threadcount=4, **size)
    return Commands(load, lambda count: command("run --workers 1", operationcount=count, threadcount=CLIENTS))


def pgbench(server: Server, rows: int) -> Commands:
    start = ["pgbench", f"host=127.0.0.1 port={server.port} user=root dbname=postgres sslmode=disable"]
    run = [*start, "--protocol=prepared", "--no-vacuum", f"--client={CLIENTS}"]
    load = [*start, "--initialize", "--quiet", f"--scale={rows // 100_000}"]
    return Commands(load, lambda count: [*run, f"--transactions={count // CLIENTS}"])


def sysbench(server: Server, rows: int) -> Commands:
    start = ["sysbench", "oltp_read_write", *sysbench_login(server), f"--table-size={rows}", "--rand-type=uniform"]
    run = [*start, f"--threads={CLIENTS}", "--time=0"]
    return Commands([*start, "prepare"], lambda count: [*run, f"--events={count}", "run"])


def go_tpc(server: Server, rows: int) -> Commands:
    start = ["go-tpc", "tpcc", "--host=127.0.0.1", f"--port={server.port}"]
    start.append(f"--warehouses={max(1, rows // ROWS_OF_WAREHOUSE)}")
    if server.database != "mysql":
        start += ["--driver=postgres", "--db=postgres", "--conn-params=sslmode=disable"]
    run = [*start, "run", f"--threads={CLIENTS}", "--max-procs=1", "--ignore-error"]
    return Commands([*start, "prepare", "--no-check", "--threads=4"], lambda count: [*run, f"--count={count}"])


@dataclass(frozen=True)
class Pair:
    model: str
    database: str
    original: Callable[[Server, int], Commands]
    transactions: int
    client_limit: float


PAIRS = (
    Pair("tpcb", "postgresql", pgbench, transactions=16_000, client_limit=1.7),
    Pair("oltp", "postgresql", sysbench, transactions=4800, client_limit=1.0),
    Pair("oltp", "mariadb", sysbench, transactions=4800, client_limit=1.6),
    Pair("tpcc", "postgresql", go_tpc, transactions=4800, client_limit=1.3),
    Pair("tpcc", "mariadb", go_tpc, transactions=4800, client_limit=1.3),
)


def show(title: str, turns: list[tuple[float, float]], limit: float | None = None, *, minimum: float = 0) -> bool:
    """Print a row with ycsbpy's and the original's figure of each turn, and return whether it is within the limit."""
    ours, theirs = zip(*turns, strict=True)
    of_original = ratios(ours, theirs)
    cells = [title, with_range(ours, 1), with_range(theirs, 1), with_range(of_original), str(limit or minimum or "")]
    print(f"| {' | '.join(cells)} |", flush=True)
    return median(of_original) >= minimum and (limit is None or median(of_original) <= limit)


def compare(pair: Pair, rows: int, rounds: int) -> bool:
    """Print the rows of a pair, and return whether all are within their limits."""
    kind = DATABASES[pair.database]
    with kind.kind() as server:
        meter = kind(server)
        both = ycsbpy(server, pair.model, rows), pair.original(server, rows)
        for each in both:
            usage(each.load, meter)
        if server.database != "mysql":
            meter.server.sql("ANALYZE")  # without statistics, PostgreSQL would plan sysbench's ranges only once
        turns = [
            [without_start(each.run, CLIENTS + pair.transactions, CLIENTS, meter)[0] for each in both]
            for _ in range(rounds)
        ]
    name = f"{pair.model} and {pair.original.__name__.replace('_', '-')} on {pair.database}"
    within = [
        show(f"{name}: TPS", [(our.rate, their.rate) for our, their in turns], minimum=MIN_THROUGHPUT),
        show(f"{name}: client CPU, µs", [(our.cpu_us, their.cpu_us) for our, their in turns], pair.client_limit),
        show(f"{name}: server CPU, µs", [(our.server_us, their.server_us) for our, their in turns], SERVER_LIMIT),
    ]
    return all(within)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("tpcb", "oltp", "tpcc"), help="default: all")
    parser.add_argument("--rows", type=int, default=1_000_000, help="a multiple of 100,000 (default: 1,000,000)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = [compare(pair, options.rows, options.rounds) for pair in PAIRS if options.only in (None, pair.model)]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
