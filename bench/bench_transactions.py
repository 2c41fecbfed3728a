"""Compares ``tpcb`` with pgbench and ``oltp_read_write`` with sysbench, and shows where the cores' time goes.

    python bench/bench_transactions.py                               # about an hour
    python bench/bench_transactions.py --only tpcb-4 --cores shared --against ../other-checkout

Both tools run on the tables that the original has loaded, with prepared statements. Client and server either share all
cores, or are each pinned to half of them. pgbench gets a thread for each of its cores. All figures are taken from
outside, in the middle of a run, and the server counts the transactions.

A virtual machine's speed can change within seconds by more than the tools differ. So each tool has its own server, and
the tools take short turns: while one runs, the other and its server are suspended. They swap servers after each round.
To see how much noise remains, add --control.

The exit code is 1 if ycsbpy is beyond a limit.
"""

from __future__ import annotations

import argparse
import contextlib
import math
import os
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import psutil
from bench_point_select import PLACEMENTS, ROWS, placed_servers, sysbench_command
from contestants import ROOT
from harness import machine
from processes import until
from rounds import ratios, with_range
from serverkit import arguments
from servers import output_of

if TYPE_CHECKING:
    from collections.abc import Iterator

WARM_UP_TRANSACTIONS = 300
TURN_S = 0.25
MIN_THROUGHPUT, MAX_CLIENT_CPU, MAX_OTHER_CPU = 1.0, 0.9 * 1.2, 1.3
"""Multiples of the original's figures. The target for the client's CPU time is 0.9, with an allowance of 20 %."""
MAX_RUN_S = 3600
HEAD = """\
| Case | Cores | Program | TPS | ÷ original's | Client CPU, µs | ÷ original's | Other CPU, µs | ÷ original's | Idle |
| --- | --- | --- | --: | --: | --: | --: | --: | --: | --: |"""


class Case(NamedTuple):
    test: str
    server: str
    clients: int


CASES = {
    f"{name}-{clients}": Case(test, server, clients)
    for name, test, server in (
        ("tpcb", "tpcb", "postgresql"),
        ("oltp-mariadb", "oltp_read_write", "mariadb"),
        ("oltp-postgresql", "oltp_read_write", "postgresql"),
    )
    for clients in (4, 32)
}


@dataclass
class Counters:
    """The totals of one program's turns in a round."""

    transactions: int = 0
    seconds: float = 0
    client_s: float = 0
    busy_s: float = 0
    idle_s: float = 0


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


def busy_and_idle_s() -> tuple[float, float]:
    cores = psutil.cpu_times()
    return cores.user + cores.nice + cores.system + cores.irq + cores.softirq, cores.idle + cores.iowait


def cpu_s(process: psutil.Process) -> float:
    times = process.cpu_times()
    return times.user + times.system


@contextlib.contextmanager
def warm_client(command: list[str], server: Any) -> Iterator[psutil.Process]:
    """Start a run, and suspend it after its warm-up. Exit with an error if the run ends early."""
    warm = count_transactions(server) + WARM_UP_TRANSACTIONS
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        client = psutil.Process(process.pid)
        try:
            if not until(lambda: client.status() == psutil.STATUS_ZOMBIE or count_transactions(server) >= warm):
                raise SystemExit(f"did not warm up: {' '.join(command)}")
            client.suspend()
            yield client
            if process.poll() is not None:
                raise SystemExit(f"ended early: {' '.join(command)}\n{process.communicate()[1]}")
        finally:
            process.kill()


def take_turn(client: psutil.Process, totals: Counters) -> None:
    """Let a suspended client run for one turn, and add the times to ``totals``."""
    client_before = cpu_s(client)
    busy_before, idle_before = busy_and_idle_s()
    start = time.monotonic()
    client.resume()
    time.sleep(TURN_S)
    client.suspend()
    totals.seconds += time.monotonic() - start
    busy, idle = busy_and_idle_s()
    totals.busy_s += busy - busy_before
    totals.idle_s += idle - idle_before
    totals.client_s += cpu_s(client) - client_before


def measure_round(commands: list[list[str]], servers: list[Any], seconds: float) -> list[Counters]:
    """Run each command on its server, in turns that add up to ``seconds``."""
    results = [Counters() for _ in commands]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(warm_client(*pair)) for pair in zip(commands, servers, strict=True)]
        counts = [count_transactions(server) for server in servers]
        for _ in range(math.ceil(seconds / TURN_S)):
            for client, server, totals in zip(clients, servers, results, strict=True):
                with contextlib.ExitStack() as frozen:  # so that other servers' background work does not count
                    for other in set(servers) - {server}:
                        frozen.enter_context(other.frozen())
                    take_turn(client, totals)
        for server, before, totals in zip(servers, counts, results, strict=True):
            totals.transactions = count_transactions(server) - before
    return results


def measure(case: Case, placement: str, options: argparse.Namespace) -> dict[str, list[Counters]]:
    """Return the rounds of each program."""
    checkouts: dict[str, Path | None] = {"original": None, "ycsbpy": ROOT}
    if options.control:
        checkouts["control"] = None
    if options.against:
        checkouts[str(options.against)] = options.against
    results: dict[str, list[Counters]] = {program: [] for program in checkouts}
    with placed_servers(case.server, placement, len(checkouts)) as servers:
        originals = {server: load_with_original(case, server) for server in servers}
        measure_round(list(originals.values()), servers, seconds=3)  # warms up the servers
        for _ in range(options.rounds):
            commands = [
                ycsbpy_command(case, server, checkout) if checkout else originals[server]
                for checkout, server in zip(checkouts.values(), servers, strict=True)
            ]
            for program, totals in zip(checkouts, measure_round(commands, servers, options.seconds), strict=True):
                results[program].append(totals)
            servers.append(servers.pop(0))
    return results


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
    results = measure(case, placement, options)
    original = figures(results["original"])
    for program, rounds in results.items():
        cells = [name, placement, program]
        for own, reference in zip(figures(rounds), original, strict=True):
            cells += [with_range(own, 0), with_range(ratios(own, reference))]
        idle = median(one.idle_s / (one.idle_s + one.busy_s) for one in rounds)
        print(f"| {' | '.join(cells)} | {idle:.0%} |", flush=True)
    throughput, client_cpu, other_cpu = map(median, map(ratios, figures(results["ycsbpy"]), original, strict=True))
    return throughput >= MIN_THROUGHPUT and client_cpu <= MAX_CLIENT_CPU and other_cpu <= MAX_OTHER_CPU


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="default: all")
    parser.add_argument("--cores", nargs="+", choices=PLACEMENTS, default=PLACEMENTS, help="default: both")
    parser.add_argument("--against", type=Path, metavar="FOLDER", help="also run the ycsbpy that is built there")
    parser.add_argument("--control", action="store_true", help="also compare the original with itself")
    parser.add_argument("--seconds", type=float, default=10, help="of each run (default: 10)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = [compare(name, placement, options) for placement in options.cores for name in options.only]
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
