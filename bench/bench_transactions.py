"""Compares ``tpcb`` with pgbench and ``oltp_read_write`` with sysbench, and shows where the cores' time goes.

    python bench/bench_transactions.py                               # about 35 minutes
    python bench/bench_transactions.py --only tpcb-4 --cores shared --against ../other-checkout

Both tools run on the tables that the original has loaded, with prepared statements, and take turns in alternating
order. Client and server either share all cores, or are each pinned to half of them. pgbench gets a thread for each of
its cores. All figures are taken from outside, in the middle of a run, and the server counts the transactions.

The exit code is 1 if ycsbpy is beyond a limit.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import psutil
from bench_point_select import PLACEMENTS, ROWS, placed_server, sysbench_command
from contestants import ROOT
from harness import machine
from rounds import ratios, with_range
from serverkit import arguments
from servers import output_of

WARM_UP_TRANSACTIONS = 300
MAX_RUN_S = 3600
HEAD = """\
| Case | Cores | Program | TPS | ÷ original's | Client CPU, µs | ÷ original's | Other CPU, µs | ÷ original's | Idle |
| --- | --- | --- | --: | --: | --: | --: | --: | --: | --: |"""


class Case(NamedTuple):
    """A comparison. The limits are multiples of the original's figures."""

    test: str
    server: str
    clients: int
    min_throughput: float
    max_client_cpu: float


CASES = {
    "tpcb-4": Case("tpcb", "postgresql", 4, min_throughput=0.55, max_client_cpu=1.9),
    "tpcb-32": Case("tpcb", "postgresql", 32, min_throughput=0.6, max_client_cpu=1.9),
    "oltp-mariadb": Case("oltp_read_write", "mariadb", 32, min_throughput=0.7, max_client_cpu=1.5),
    "oltp-postgresql": Case("oltp_read_write", "postgresql", 32, min_throughput=0.8, max_client_cpu=1.4),
}


class Counters(NamedTuple):
    transactions: float
    seconds: float
    client_s: float
    busy_s: float
    idle_s: float


def load_with_original(case: Case, server: Any) -> list[str]:
    """Load the tables, and return the original's command for a run."""
    if case.test == "tpcb":
        start = ["pgbench", f"host=127.0.0.1 port={server.port} user=root dbname=postgres sslmode=disable"]
        output_of(*start, "--initialize", "--scale=10")
        clients = [f"--client={case.clients}", f"--jobs={len(os.sched_getaffinity(0))}"]
        return [*start, "--protocol=prepared", "--no-vacuum", *clients, f"--time={MAX_RUN_S}"]
    output_of(*sysbench_command(server, "read_write", "prepare"))
    server.sql("ANALYZE TABLE sbtest1" if server.database == "mysql" else "ANALYZE")
    return sysbench_command(server, "read_write", f"--threads={case.clients}", f"--time={MAX_RUN_S}", "run")


def ycsbpy_command(case: Case, server: Any, checkout: Path) -> list[str]:
    tables = "-p prepared_by=pgbench" if case.test == "tpcb" else f"-p prepared_by=sysbench -p recordcount={ROWS}"
    words = arguments(server, f"run -P {case.test} {tables} --threads {case.clients} --duration {MAX_RUN_S}s", {})
    return ["env", f"PYTHONPATH={checkout}", sys.executable, "-P", "-m", "ycsbpy", *words]


def count_transactions(server: Any) -> int:
    """PostgreSQL publishes its count of commits late. So use its ids, of which each writing transaction takes one."""
    if server.database == "mysql":
        return int(server.sql("SHOW GLOBAL STATUS LIKE 'Com_commit'").split()[1])
    return int(server.sql("SELECT pg_snapshot_xmax(pg_current_snapshot())"))


def read_counters(server: Any, client: psutil.Process) -> Counters:
    transactions = count_transactions(server)
    own = client.cpu_times()
    cores = psutil.cpu_times()
    busy_s = cores.user + cores.nice + cores.system + cores.irq + cores.softirq
    return Counters(transactions, time.monotonic(), own.user + own.system, busy_s, cores.idle + cores.iowait)


def measure(command: list[str], server: Any, seconds: float) -> Counters:
    """Start a run, and return how much the counters grow in ``seconds`` after its warm-up."""
    warm = count_transactions(server) + WARM_UP_TRANSACTIONS
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        client = psutil.Process(process.pid)
        try:
            while client.status() != psutil.STATUS_ZOMBIE and count_transactions(server) < warm:
                time.sleep(0.1)
            before = read_counters(server, client)
            time.sleep(seconds)
            after = read_counters(server, client)
            if process.poll() is not None:
                raise SystemExit(f"ended early: {' '.join(command)}\n{process.communicate()[1]}")
        finally:
            process.kill()
    return Counters(*(end - start for start, end in zip(before, after, strict=True)))


def figures(rounds: list[Counters]) -> list[list[float]]:
    """Return the rounds' throughputs, and their CPU times per transaction: the client's, and all others'."""
    return [
        [one.transactions / one.seconds for one in rounds],
        [one.client_s / one.transactions * 1e6 for one in rounds],
        [(one.busy_s - one.client_s) / one.transactions * 1e6 for one in rounds],
    ]


def compare(name: str, placement: str, options: argparse.Namespace) -> bool:
    """Print the rows of one case and placement, and return whether ycsbpy is within the limits."""
    case = CASES[name]
    with placed_server(case.server, placement) as server:
        commands = {"original": load_with_original(case, server), "ycsbpy": ycsbpy_command(case, server, ROOT)}
        if options.against:
            commands[str(options.against)] = ycsbpy_command(case, server, options.against)
        measure(commands["original"], server, seconds=3)  # warms up the server
        results: dict[str, list[Counters]] = {program: [] for program in commands}
        order = list(commands)
        for _ in range(options.rounds):
            for program in order:
                results[program].append(measure(commands[program], server, options.seconds))
            order.reverse()
    original = figures(results["original"])
    for program, rounds in results.items():
        cells = [name, placement, program]
        for own, reference in zip(figures(rounds), original, strict=True):
            cells += [with_range(own, 0), with_range(ratios(own, reference))]
        idle = median(one.idle_s / (one.idle_s + one.busy_s) for one in rounds)
        print(f"| {' | '.join(cells)} | {idle:.0%} |", flush=True)
    throughput, client_cpu, _ = map(ratios, figures(results["ycsbpy"]), original)
    return median(throughput) >= case.min_throughput and median(client_cpu) <= case.max_client_cpu


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="default: all")
    parser.add_argument("--cores", nargs="+", choices=PLACEMENTS, default=PLACEMENTS, help="default: both")
    parser.add_argument("--against", type=Path, metavar="FOLDER", help="also run the ycsbpy that is built there")
    parser.add_argument("--seconds", type=float, default=10, help="of each run (default: 10)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = [compare(name, placement, options) for placement in options.cores for name in options.only]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
