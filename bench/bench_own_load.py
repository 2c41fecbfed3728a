"""Compares the loads of built-in scenarios with those of the original tools, and checks the memory of a load.

    python bench/bench_own_load.py                     # about 15 minutes
    python bench/bench_own_load.py --only oltp --rounds 1
    python bench/bench_own_load.py --quick             # the small loads of oltp, and tpcb

- ``oltp`` alternates with ``sysbench prepare``, and ``tpcc`` with ``go-tpc prepare``, on MariaDB. Each pair runs
  directly, and through a proxy with round trips of 10 ms. All tools have 4 clients.
- ``tpcb`` alternates with ``pgbench -i`` on PostgreSQL.
- ``resume`` is the client's peak memory when it resumes ``tpcc`` with 10 and with 10,000 warehouses. The rows are not
  loaded. The batch log is padded to 90 % of the stock, with one entry for each batch as version 0.7.0 wrote it.
- ``memory`` is the peak of the client and of PostgreSQL's largest connection, without shared memory, at two sizes.
  The scenario for that is this file: its records alternate between two tables, and have NULLs.

The times are those of whole commands, and each load begins in an empty database. The table is like that of
``bench_own_sql.py``. The exit code is 1 if a figure is above its limit, or if the memory grows with the size.
"""

from __future__ import annotations

import argparse
import contextlib
import copy
import subprocess
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import psutil

import ycsbpy

if TYPE_CHECKING:
    from contestants import Usage
    from servers import Server

MEMORY_LIMIT = 1.1
RESUME_LIMIT_MIB = 20
CLIENTS, OLTP_TABLES = 4, 8


class Load(NamedTuple):
    """The limits are for ycsbpy's figure divided by the original's."""

    model: str
    database: str
    rows: int
    round_trip_s: float
    time_limit: float
    cpu_limit: float


LOADS = (
    Load("oltp", "mariadb", 1_000_000, 0.0, 1.55, 1.6),
    Load("oltp", "mariadb", 1_000_000, 0.01, 1.8, 1.6),
    Load("oltp", "mariadb", 5_000_000, 0.01, 2.0, 1.8),
    Load("tpcc", "mariadb", 2_000_000, 0.0, 1.5, 1.4),
    Load("tpcc", "mariadb", 2_000_000, 0.01, 1.5, 1.4),
    Load("tpcb", "postgresql", 5_000_000, 0.0, 1.5, 2.0),
)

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


def load_command(server: Server, words: str, **properties: object) -> list[str]:
    from serverkit import arguments

    return [sys.executable, "-m", "ycsbpy", *arguments(server, f"load --threads {CLIENTS} {words}", properties)]


def commands(load: Load, server: Server) -> tuple[list[str], list[str]]:
    """ycsbpy's command and the original's."""
    from bench_own_sql import ROWS_OF_WAREHOUSE, go_tpc, pgbench, sysbench

    if load.model == "tpcb":
        return load_command(server, "-P tpcb", recordcount=load.rows), pgbench(server, load.rows).load
    if load.model == "tpcc":
        ours = load_command(server, "-P tpcc", warehouses=load.rows // ROWS_OF_WAREHOUSE)
        return ours, ["env", f"GOMAXPROCS={psutil.cpu_count()}", *go_tpc(server, load.rows).load]
    rows = load.rows // OLTP_TABLES
    theirs = [*sysbench(server, rows).load, f"--tables={OLTP_TABLES}", f"--threads={CLIENTS}"]
    return load_command(server, "-P oltp", tables=OLTP_TABLES, recordcount=rows), theirs


def compare(load: Load, rounds: int) -> bool:
    """Print the rows of one load, and return whether it is within its limits."""
    from bench_own_sql import show
    from contestants import usage
    from database_tools import DATABASES
    from delay_proxy import delayed_port

    kind = DATABASES[load.database]
    with kind.kind() as server, delayed_port(server.port, load.round_trip_s) as port:
        meter, proxied = kind(server), copy.copy(server)
        proxied.port = port

        def measure(command: list[str]) -> Usage:
            if server.database == "pg":
                meter.server.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public; CHECKPOINT")
            else:
                meter.server.sql("DROP DATABASE test; CREATE DATABASE test")
            return usage(command, meter)

        ours, theirs = commands(load, proxied)
        turns = [(measure(ours), measure(theirs)) for _ in range(rounds)]
    title = f"{load.model}, {load.rows:,} rows, {load.round_trip_s * 1000:g} ms added per round trip, s"
    is_quick = show(title, [(our.seconds, their.seconds) for our, their in turns], load.time_limit)
    is_cheap = show("its client's CPU, s", [(our.client_s, their.client_s) for our, their in turns], load.cpu_limit)
    show("its server's CPU, s", [(our.server_s, their.server_s) for our, their in turns])
    return is_quick and is_cheap


def resume_memory(warehouses: int) -> float:
    """The client's peak memory in MiB, until the resumed load reports its first interval."""
    from servers import PostgreSQL

    def peak_until(words: str, marker: str) -> float:
        command = load_command(server, f"-P tpcc --workers 1 --interval 0.1 --target 200000 {words}")
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as client:
            assert client.stdout is not None
            if not any(marker in line for line in client.stdout):
                sys.exit(f"this has failed: {' '.join(command)}")
            status = Path(f"/proc/{client.pid}/status").read_text()
            client.kill()
        return int(status.partition("VmHWM:")[2].split()[0]) / 1024

    with PostgreSQL() as server:
        peak_until(f"-p warehouses={warehouses}", "add_stock - ")
        first, log = 100_000 + warehouses, "FROM ycsbpy_notes WHERE about LIKE 'blocks of%'"
        server.sql(f"""INSERT INTO ycsbpy_notes SELECT (SELECT MIN(about) {log}), n::text, (n + 1000)::text
            FROM generate_series({first}, {first + 90_000 * warehouses}, 1000) AS n ON CONFLICT DO NOTHING""")
        return peak_until("--resume", "TOTAL")


def check_resume() -> bool:
    small, large = resume_memory(10), resume_memory(10_000)
    print(f"\nmemory of --resume: {small:.0f} MiB for 10 warehouses, and {large:.0f} MiB for 10,000")
    return large <= small + RESUME_LIMIT_MIB


def check_memory(rows: int) -> bool:
    from servers import PostgreSQL

    words = f"-P {Path(__file__)} --workers 1 -p batch.size=1000 -p dropdata=true"
    with PostgreSQL() as server:
        large, small = (peak_memory(load_command(server, words, recordcount=rows // part), server) for part in (4, 40))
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
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--only", choices=("oltp", "tpcc", "tpcb", "resume", "memory"), help="default: all")
    parser.add_argument("--rounds", type=int, default=3, help="default: 3")
    choice.add_argument("--quick", action="store_true", help="only the small loads of oltp, and tpcb")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    if options.quick:
        within = [compare(load, options.rounds) for load in LOADS if load.model == "tpcb" or load.rows <= 1_000_000]
        return 0 if all(within) else 1
    within = [compare(load, options.rounds) for load in LOADS if options.only in (None, load.model)]
    if options.only in (None, "resume"):
        within.append(check_resume())
    if options.only in (None, "memory"):
        within.append(check_memory(2_000_000))
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
