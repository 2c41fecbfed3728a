"""Measures ``load --ingest`` against the best loads in batches, on MariaDB, SQLite, MongoDB and PostgreSQL.

    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_ingest_servers.py        # about an hour
    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_ingest_servers.py --only mariadb --rounds 1

Each load of records of 1 kB gets a new server with its default cache and durability, and lasts as long as its command.
The rivals are go-ycsb and ycsbpy's ordinary load with their best batch size and number of clients, which are chosen
with a tenth of the records. Then ``--ingest`` loads ten times the records, which needs 20 GB of disk.

The exit code is 1 if a limit is missed.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from rounds import ratios, with_range
from servers import MariaDB, MongoDB, PostgreSQL

if TYPE_CHECKING:
    from collections.abc import Iterator

    from servers import Server

WORKLOAD_FILE = Path(__file__).parents[1] / "workloads" / "workloada"
LIMITS = {"mariadb": 0.3, "sqlite": 0.45, "mongodb": 0.6, "postgresql": 0.9}
"""The time of ``--ingest`` divided by the better rival's."""
MAX_SLOWDOWN = 1.5
"""The time for each record of a table of ten times the size, divided by that of the smaller one."""
HEAD = """\
| Database | go-ycsb | ycsbpy | `--ingest` | ÷ the better | Limit | Ten times the records | Time for each ÷ before |
| --- | --: | --: | --: | --: | --: | --: | --: |"""


class Batches(NamedTuple):
    size: int
    clients: int


CANDIDATES = (Batches(1000, 1), Batches(1000, 4), Batches(100, 16))


class DefaultMariaDB(MariaDB):
    def commands(self) -> list[list[object]]:
        defaults = ["--innodb-log-file-size=96M", "--innodb-flush-log-at-trx-commit=1"]
        return [command + defaults for command in super().commands()]


class DefaultPostgreSQL(PostgreSQL):
    def commands(self) -> list[list[object]]:
        return [[*command, "--fsync=on"] for command in super().commands()]


class DefaultMongoDB(MongoDB):
    @property
    def properties(self) -> dict[str, str]:
        return {"mongodb.url": f"mongodb://{self.address}/ycsb?w=1"}

    def commands(self) -> list[list[object]]:
        return [["mongod", "--bind_ip", "127.0.0.1", "--port", self.port, "--nounixsocket", "--dbpath", self.folder]]


SERVERS: dict[str, type[Server]] = {kind.name: kind for kind in (DefaultMariaDB, DefaultMongoDB, DefaultPostgreSQL)}


@contextmanager
def new_database(name: str) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the DB argument and the properties of an empty database."""
    if name == "sqlite":
        with tempfile.TemporaryDirectory() as folder:
            yield name, {"sqlite.db": f"{folder}/bench.db"}
    else:
        with SERVERS[name]() as server:
            yield server.database, server.properties


def time_load(name: str, program: str, records: int, batches: Batches | None = None) -> float:
    """Load a new database in these batches, or else with ``--ingest``, and return the seconds."""
    command, settings = [sys.executable, "-m", "ycsbpy"], {"recordcount": str(records)}
    if batches is None:
        settings["load.ingest"] = "true"
    else:
        settings |= {"batch.size": str(batches.size), "threadcount": str(batches.clients)}
    if program == "go-ycsb":
        command, settings["debug.pprof"] = [os.environ["GO_YCSB_PROGRAM"]], "127.0.0.1:0"
    with new_database(name) as (database, place):
        command += ["load", database, "-P", str(WORKLOAD_FILE)]
        command += [f"-p{key}={value}" for key, value in (place | settings).items()]
        os.sync()  # so that this load does not pay for the last one
        began = time.monotonic()
        done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"GOGC": "800"}, check=False)
        seconds = time.monotonic() - began
    if done.returncode or "_ERROR" in done.stdout:
        sys.exit(f"{program} has failed on {name}:\n{done.stdout[-1000:]}\n{done.stderr[-1000:]}")
    print(f"{name}, {program}, {batches or '--ingest'}, {records:,} records: {seconds:.1f} s", file=sys.stderr)
    return seconds


def best_batches(name: str, program: str, records: int) -> Batches:
    return min(CANDIDATES, key=lambda batches: time_load(name, program, records, batches))


def compare_on(name: str, records: int, rounds: int) -> bool:
    """Print the database's row, and return whether it is within the limits."""
    best = {program: best_batches(name, program, records // 10) for program in ("go-ycsb", "ycsbpy")}
    rivals: dict[str, list[float]] = {program: [] for program in best}
    ingests = []
    for _ in range(rounds):
        for program, batches in best.items():
            rivals[program].append(time_load(name, program, records, batches))
        ingests.append(time_load(name, "ycsbpy", records))
    large_s = time_load(name, "ycsbpy", 10 * records)

    found = ratios(ingests, min(rivals.values(), key=median))
    slowdown = large_s / 10 / median(ingests)
    times = " | ".join(f"{median(seconds):.1f} s" for seconds in (*rivals.values(), ingests))
    print(f"| {name} | {times} | {with_range(found)} | {LIMITS[name]} | {large_s:.0f} s | {slowdown:.2f} |", flush=True)
    return median(found) <= LIMITS[name] and slowdown <= MAX_SLOWDOWN


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=LIMITS, default=list(LIMITS))
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    print(*machine(), f"{options.records:,} records", "", HEAD, sep="\n", flush=True)
    are_within_limits = [compare_on(name, options.records, options.rounds) for name in options.only]
    return not all(are_within_limits)


if __name__ == "__main__":
    sys.exit(main())
