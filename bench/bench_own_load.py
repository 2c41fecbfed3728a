"""Measures a scenario's load into PostgreSQL: its time against ``pgbench -i``, and its memory at ten times the size.

    python bench/bench_own_load.py                     # about 3 minutes
    python bench/bench_own_load.py --rows 200000

The model ``tpcb`` and pgbench take turns on one server, with whole commands. The table is like that of
``bench_own_sql.py``. Memory is the peak of the client and of the server's largest connection, without shared memory.
The scenario for that is this file: its records alternate between two tables, and have NULLs.

The exit code is 1 if the time misses its budget, or if the memory grows by more than a tenth.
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
    from servers import Server

MEMORY_LIMIT = 1.1
CLIENTS = 4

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


def main() -> int:
    from bench_own_sql import HEAD, LOAD_BUDGET, pgbench, show
    from contestants import usage
    from database_tools import DATABASES
    from harness import machine
    from serverkit import arguments

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=2_000_000, help="a multiple of 100,000 (default: 2,000,000)")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    kind = DATABASES["postgresql"]
    with kind.kind() as server:

        def load(words: str, records: int) -> list[str]:
            properties = {"recordcount": records, "threadcount": CLIENTS, "dropdata": "true"}
            return [sys.executable, "-m", "ycsbpy", *arguments(server, f"load {words}", properties)]

        commands = (load("-P tpcb", options.rows), pgbench(server, options.rows).load)
        turns = [[usage(command, kind(server)) for command in commands] for _ in range(options.rounds)]
        within = [
            show("tpcb against pgbench -i, s", [(our.seconds, their.seconds) for our, their in turns], LOAD_BUDGET),
            show("its client's CPU, s", [(our.client_s, their.client_s) for our, their in turns]),
            show("its server's CPU, s", [(our.server_s, their.server_s) for our, their in turns]),
        ]
        own_file = f"-P {Path(__file__)} --workers 1 -p batch.size=1000"
        large, small = (peak_memory(load(own_file, options.rows // part), server) for part in (4, 40))
    print()
    for whose, more, less in zip(("the client", "a connection"), large, small, strict=True):
        print(f"memory of {whose}: {more:.1f} MB, and {less:.1f} MB for a tenth of the size")
        within.append(more <= MEMORY_LIMIT * less)
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
