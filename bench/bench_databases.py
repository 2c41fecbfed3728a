"""Compares the client's and the server's CPU time per operation with go-ycsb's, on a real server of each database.

    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_databases.py     # about 25 minutes
    GO_YCSB_PROGRAM=/path/to/go-ycsb python bench/bench_databases.py --only etcd --workloads C --clients 32

With ``--only tidb``, it runs on TiDB over one store. ``YCSBPY_TIDB_SERVER``, ``YCSBPY_TIKV_SERVER`` and
``YCSBPY_PD_SERVER`` name the programs.

It starts the servers of the tests (``.ci/install-servers``), one at a time. Workloads C and A have 10,000 records of
1 kB and uniform keys; a load begins without a table. All programs make the same number of operations, on the same
number of connections, and take turns. Only ``redis-shared`` differs: there, go-ycsb keeps a connection for each client.
``contestants.py`` says how they are counted. The table shows medians. A ratio is a program's CPU time divided by
ycsbpy's in the same round. The servers share the machine, so throughputs say little.

In workload C, all programs read the same rows: also sysbench, pgbench and redis-benchmark, if they are in ``PATH``.
"Bare TCP" is ``echo.cpp``, the floor for any client. In workload A, each program has its own table. go-ycsb's update in
etcd replaces the record by one field, so the server's time has no limit there.

The exit code is 1 if ycsbpy has regressed against go-ycsb, or if the runs are too short to tell.
"""

from __future__ import annotations

import argparse
import os
import shutil
import sys
import tempfile
from functools import partial
from pathlib import Path
from statistics import median

import psutil

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, bare_tcp, build_echo, go_ycsb, without_start, ycsbpy
from database_tools import DATABASES, LOADED, READ_KEYS, READ_TABLE, RECORDS, Database
from harness import machine
from rounds import ratios, with_range

WORKLOADS = ("C", "A", "load")
"""In this order, because a load removes the tables of the others."""
USUAL = [name for name in DATABASES if name != "tidb"]
OURS, GO, FLOOR = "ycsbpy", "go-ycsb", "bare TCP"
SERVER_LIMIT = 1.2
REQUEST_BYTES, ROW_BYTES = 80, 1000
TRIAL = 4096
LEAST_EACH = 50
"""Operations of each client, so that they outweigh its login."""
HEAD = """\
| Server | Workload | Clients | Program | Client, µs | ÷ ycsbpy's | Limit | Server, µs | ÷ ycsbpy's | ops/s |
| --- | --- | --: | --- | --: | --: | --: | --: | --: | --: |"""


class Comparison:
    """The measurements on one server."""

    def __init__(self, name: str, database: Database, options: argparse.Namespace, echo: Path) -> None:
        self.name, self.database, self.options, self.echo = name, database, options, echo
        self.missed: list[str] = []
        self.paths: set[str] = set()

    def measure(self, workload: str) -> None:
        self.database.is_loading = workload == "load"
        for program in {"C": [OURS], "A": [OURS, GO], "load": []}[workload]:
            self.fill(self.properties(program, workload, 8))
        trial = self.run(GO, workload, min(32, *self.options.clients), TRIAL)
        for clients in self.options.clients:
            count = clients * max(LEAST_EACH, round(trial.rate * self.options.seconds / clients))
            programs = [OURS, GO]
            if workload == "C":
                programs += [*filter(shutil.which, [self.database.tool]), FLOOR]
            results: dict[str, list[Result]] = {program: [] for program in programs}
            for _ in range(self.options.rounds):
                for program in programs:
                    results[program].append(self.run(program, workload, clients, count))
                programs.reverse()  # what a server does after a run must not always count for the same program
            self.show(workload, clients, results)

    def properties(self, program: str, workload: str, clients: int) -> dict[str, object]:
        properties = self.database.properties(clients) | {"recordcount": RECORDS, "requestdistribution": "uniform"}
        if workload == "C":
            return properties | {"table": READ_TABLE, **READ_KEYS}
        if workload == "load":
            return properties | {"table": LOADED}
        if program == OURS:
            return properties | {"table": "ours"}
        return properties | {"table": "theirs", "profile": "go-ycsb"}

    def fill(self, properties: dict[str, object]) -> None:
        ycsbpy("", "load", properties | {"batch.size": 100}, database=self.database.kind.database, subtract_start=False)

    def run(self, program: str, workload: str, clients: int, count: int) -> Result:
        database, name = self.database, self.database.kind.database
        if self.name == "redis-shared" and program != GO and workload != "load":
            count *= 4  # or the noise of the start would hide them
        if program == FLOOR:
            return bare_tcp(self.echo, REQUEST_BYTES, ROW_BYTES, clients, database.connections(clients), 30_000)
        properties = self.properties(program, workload, clients)
        properties["recordcount" if workload == "load" else "operationcount"] = count
        before = loopback_bytes()
        if program == GO:
            result = go_ycsb(self.options.go_ycsb, workload, properties, name, database)
        elif program == OURS:
            properties |= {"redis.pool_size": 0} if self.name == "redis-shared" else {}
            properties |= dict(text.partition("=")[::2] for text in self.options.p)
            result = ycsbpy("", workload, properties, database=name, server=database)
        else:
            result, _ = without_start(partial(database.read_command, clients), count, clients, database)
        if workload == "C" and loopback_bytes() - before < count * ROW_BYTES:  # the others take a miss for a success
            raise SystemExit(f"{program} has not found the rows in {self.name}")
        return result

    def show(self, workload: str, clients: int, results: dict[str, list[Result]]) -> None:
        ours, case = results[OURS], f"{self.name}, {workload}, {clients} clients"
        self.paths |= {run.path for run in ours}
        if not any(run.is_precise for run in ours):
            self.missed.append(f"{case}: too short to judge; raise --seconds")
        for program, runs in results.items():
            client_us, server_us = [run.cpu_us for run in runs], [run.server_us for run in runs]
            of_client = ratios(client_us, (run.cpu_us for run in ours))
            of_server = ratios(server_us, (max(run.server_us, 0.1) for run in ours))
            limit = self.database.limits.get(workload, 0) if program == GO else 0
            cells = [self.name, workload, str(clients), program, with_range(client_us, 1)]
            cells += ["" if program == OURS else with_range(of_client), f"{limit:g}" if limit else ""]
            cells.append("" if program == FLOOR else f"{median(server_us):.1f}")
            cells.append("" if program in (OURS, FLOOR) else with_range(of_server))
            print(f"| {' | '.join(cells)} | {median(run.rate for run in runs):,.0f} |", flush=True)
            if median(of_client) < limit:
                self.missed.append(f"{case}: the client")
            if program == GO and median(of_server) < 1 / SERVER_LIMIT and (self.name, workload) != ("etcd", "A"):
                self.missed.append(f"{case}: the server")


def loopback_bytes() -> int:
    return sum(counts.bytes_sent for name, counts in psutil.net_io_counters(pernic=True).items() if name[:2] == "lo")


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=DATABASES, default=USUAL, help="default: all but tidb")
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="default: all")
    parser.add_argument("--clients", nargs="+", type=int, default=[32, 256], help="up to 512 (default: 32 256)")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each program (default: 3)")
    parser.add_argument("--seconds", type=float, default=6, help="the length of a run of go-ycsb (default: 6)")
    parser.add_argument("-p", action="append", default=[], metavar="NAME=VALUE", help="for the runs of ycsbpy")
    options = parser.parse_args()
    options.go_ycsb = os.environ.get("GO_YCSB_PROGRAM")
    if not options.go_ycsb:
        parser.error("GO_YCSB_PROGRAM must name go-ycsb")
    if options.rounds < 1 or not all(0 < clients <= 512 for clients in options.clients):
        parser.error("there must be a round, and from 1 to 512 clients")
    for reason in filter(None, (DATABASES[name].kind.missing() for name in options.only)):
        parser.error(reason)
    return options


def main() -> int:
    options, missed, remarks = arguments(), [], [""]
    print(*machine(), "", HEAD, sep="\n", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        echo = build_echo(Path(folder))
        for name in options.only:
            kind = DATABASES[name]
            with kind.kind() as server:
                comparison = Comparison(name, kind(server), options, echo)
                for workload in filter(options.workloads.__contains__, WORKLOADS):
                    comparison.measure(workload)
            missed += comparison.missed
            remarks.append(f"{name}: ycsbpy's engine was {' and '.join(sorted(comparison.paths))}")
            if kind.tool and not shutil.which(kind.tool):
                remarks.append(f"{name}: {kind.tool} is not in PATH")
    print(*remarks, sep="\n")
    if missed:
        print("\nnot within the limit:", *missed, sep="\n", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
