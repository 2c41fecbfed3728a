"""Compares the loads of built-in scenarios with those of the original tools, and checks the memory of a load.

    python bench/bench_own_load.py                     # about 5 minutes
    python bench/bench_own_load.py --only oltp --rounds 1

- ``tpcb`` alternates with ``pgbench -i`` on PostgreSQL.
- ``oltp`` alternates with ``sysbench prepare`` on a TiDB with unistore, whose program ``YCSBPY_TIDB_SERVER`` names.
  Both load 4 tables with 4 clients. ycsbpy analyzes its tables and sysbench does not, so a further row adds
  ``ANALYZE TABLE`` to sysbench's load. The limit applies to sysbench alone.
- ``memory`` is the peak of the client and of PostgreSQL's largest connection, without shared memory, at two sizes.
  The scenario for that is this file: its records alternate between two tables, and have NULLs.

The times are those of whole commands, and each load begins in an empty database. The table is like that of
``bench_own_sql.py``. The exit code is 1 if a time has regressed, or if the memory grows by more than a tenth.
"""

from __future__ import annotations

import argparse
import contextlib
import subprocess
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING

import psutil

import ycsbpy

if TYPE_CHECKING:
    from contestants import Usage
    from servers import Server

MEMORY_LIMIT = 1.1
TPCB_LIMIT, OLTP_LIMIT = 2.9, 2.0
"""Of ycsbpy's time divided by the original's."""
CLIENTS = TABLES = 4

shop = ycsbpy.Scenario("shop", tables=["shop_order", "shop_line"])


@shop.schema
async def create(db: ycsbpy.Db) -> None:
    await db.sql("CREATE TABLE shop_order (id int PRIMARY KEY, at timestamp, carrier int)")
    await db.sql("CREATE TABLE shop_line (id int REFERENCES shop_order, amount int, note text)")


@shop.load
async def add_orders(db: ycsbpy.Db, draw: ycsbpy.Draw) -> None:
    """The orders go into a COPY, and the lines into prepared inserts."""
    for order in (2 * draw.number, 2 * draw.number + 1):
        await db.sql("INSERT INTO shop_order VALUES ($1, now(), $2)", order, draw.choice([None, 1]))
        await db.sql("INSERT INTO shop_line VALUES ($1, $2, lower($3))", order, draw.choice([None, 1]), draw.text(20))


@shop.operation
async def look(db: ycsbpy.Db, draw: ycsbpy.Draw) -> None:
    await db.sql("SELECT * FROM shop_order WHERE id = $1", draw.number)


def own_memory(process: psutil.Process) -> int:
    with contextlib.suppress(psutil.NoSuchProcess):
        memory = process.memory_info()
        return int(memory.rss - memory.shared)
    return 0


def peak_memory(command: list[str], server: Server) -> tuple[float, float]:
    """Of the client and of the server's largest connection with a transaction, in MB."""
    client_peak = server_peak = 0
    with psutil.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
        while client.poll() is None:
            client_peak = max(client_peak, own_memory(client))
            for process in server.processes():
                with contextlib.suppress(psutil.NoSuchProcess):
                    if "in transaction" in " ".join(process.cmdline()):  # ANALYZE needs more, up to a limit
                        server_peak = max(server_peak, own_memory(process))
            time.sleep(0.05)
    if client.returncode:
        sys.exit(f"this has failed: {' '.join(command)}")
    return client_peak / 1e6, server_peak / 1e6


# The functions below import their neighbours late, because ycsbpy also runs this file as a scenario.


def load_command(server: Server, words: str, records: int) -> list[str]:
    from serverkit import arguments

    properties = {"recordcount": records, "threadcount": CLIENTS}
    return [sys.executable, "-m", "ycsbpy", *arguments(server, f"load {words}", properties)]


def show_loads(title: str, turns: list[tuple[Usage, Usage]], limit: float) -> bool:
    """Print the rows for ycsbpy's and the original's loads, and return whether the time is within the limit."""
    from bench_own_sql import show

    is_within = show(f"{title}, s", [(our.seconds, their.seconds) for our, their in turns], limit)
    show("its client's CPU, s", [(our.client_s, their.client_s) for our, their in turns])
    show("its server's CPU, s", [(our.server_s, their.server_s) for our, their in turns])
    return is_within


def compare_tpcb(rows: int, rounds: int) -> bool:
    from bench_own_sql import pgbench
    from contestants import usage
    from database_tools import DATABASES

    kind = DATABASES["postgresql"]
    with kind.kind() as server:
        meter = kind(server)

        def measure(command: list[str]) -> Usage:
            meter.server.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CHECKPOINT")
            return usage(command, meter)

        ours, theirs = load_command(server, "-P tpcb", rows), pgbench(server, rows).load
        turns = [(measure(ours), measure(theirs)) for _ in range(rounds)]
    return show_loads("tpcb against pgbench -i", turns, TPCB_LIMIT)


def compare_oltp(rows: int, rounds: int) -> bool:
    """Each load gets a new server, because unistore slows down with the data of earlier loads."""
    from bench_own_sql import show, sysbench
    from contestants import usage
    from database_tools import Database
    from tidb_cluster import SingleTiDB

    if reason := SingleTiDB.missing():
        print(f"oltp is not measured: {reason}", file=sys.stderr)
        return False
    turns, with_analyze = [], []
    for _ in range(rounds):
        with SingleTiDB() as server:
            ours = usage(load_command(server, f"-P oltp -p tables={TABLES}", rows // TABLES), Database(server))
        with SingleTiDB() as server:
            command = [*sysbench(server, rows // TABLES).load, f"--tables={TABLES}", f"--threads={CLIENTS}"]
            theirs = usage(command, Database(server))
            began = time.monotonic()
            server.sql("; ".join(f"ANALYZE TABLE sbtest{number + 1}" for number in range(TABLES)))
            with_analyze.append((ours.seconds, theirs.seconds + time.monotonic() - began))
        turns.append((ours, theirs))
    is_within = show_loads("oltp against sysbench on TiDB", turns, OLTP_LIMIT)
    show("oltp against sysbench and ANALYZE TABLE, s", with_analyze)
    return is_within


def check_memory(rows: int) -> bool:
    from servers import PostgreSQL

    words = f"-P {Path(__file__)} --workers 1 -p batch.size=1000 -p dropdata=true"
    with PostgreSQL() as server:
        large, small = (peak_memory(load_command(server, words, rows // part), server) for part in (4, 40))
    print()
    within = []
    for whose, more, less in zip(("the client", "a connection"), large, small, strict=True):
        print(f"memory of {whose}: {more:.1f} MB, and {less:.1f} MB for a tenth of the size")
        within.append(more <= MEMORY_LIMIT * less)
    return all(within)


def main() -> int:
    from bench_own_sql import HEAD
    from harness import machine

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("tpcb", "oltp", "memory"), help="default: all")
    parser.add_argument("--rows", type=int, default=2_000_000, help="a multiple of 100,000 (default: 2,000,000)")
    parser.add_argument("--oltp-rows", type=int, default=400_000, help="of all tables together (default: 400,000)")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = []
    if options.only in (None, "tpcb"):
        within.append(compare_tpcb(options.rows, options.rounds))
    if options.only in (None, "oltp"):
        within.append(compare_oltp(options.oltp_rows, options.rounds))
    if options.only in (None, "memory"):
        within.append(check_memory(options.rows))
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
