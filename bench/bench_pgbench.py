"""Runs the same scripts with pgbench and with ycsbpy, as text and prepared, with 4 and 32 clients.

    python bench/bench_pgbench.py                                    # about 20 minutes
    python bench/bench_pgbench.py --only update --rounds 4 --seconds 2

``tpcb`` is pgbench's default script. ``update`` is a single statement, which is the hardest case for the client. The
method is that of ``bench_transactions.py``: each tool has its own server, and the tools take short turns.

The exit code is 1 if ycsbpy's throughput is lower than pgbench's, by more than the method's error.
"""

import argparse
import itertools
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from bench_point_select import placed_servers
from bench_transactions import MAX_RUN_S, figures, measure_round
from contestants import ROOT
from harness import machine
from rounds import ratios, with_range
from serverkit import arguments
from servers import output_of

SCALE = 10
MIN_THROUGHPUT = 0.95
UPDATE = """\
\\set aid random(1, 100000 * :scale)
UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = :aid;
"""
HEAD = """\
| Script | Protocol | Clients | pgbench's TPS | Throughput ÷ pgbench's | Client CPU ÷ pgbench's |
| --- | --- | --: | --: | --: | --: |"""


def script_text(name: str) -> str:
    if name == "update":
        return UPDATE
    return subprocess.run(["pgbench", "--show-script=tpcb-like"], capture_output=True, text=True, check=True).stderr


def pgbench(server: Any, *flags: str) -> list[str]:
    return ["pgbench", f"host=127.0.0.1 port={server.port} user=root dbname=postgres sslmode=disable", *flags]


def commands(servers: list[Any], script: Path, protocol: str, clients: int) -> list[list[str]]:
    """Return pgbench's command for the first server, and ycsbpy's for the second."""
    theirs = pgbench(servers[0], f"--file={script}", f"--scale={SCALE}", f"--protocol={protocol}", "--no-vacuum")
    theirs += [f"--client={clients}", f"--jobs={len(os.sched_getaffinity(0))}", f"--time={MAX_RUN_S}"]
    run = f"run -P {script} --threads {clients} --duration {MAX_RUN_S}s"
    ours = arguments(servers[1], run, {"scale": SCALE, "protocol": protocol})
    return [theirs, ["env", f"PYTHONPATH={ROOT}", sys.executable, "-P", "-m", "ycsbpy", *ours]]


def compare(servers: list[Any], script: Path, protocol: str, clients: int, options: argparse.Namespace) -> bool:
    """Print the row of one case, and return whether ycsbpy is within the limit."""
    rounds = []
    for _ in range(options.rounds):
        rounds.append(measure_round(commands(servers, script, protocol, clients), servers, options.seconds))
        servers.reverse()
    theirs, ours = (figures(list(each)) for each in zip(*rounds, strict=True))
    throughput, client_cpu, _ = map(ratios, ours, theirs, strict=True)
    cells = [script.stem, protocol, str(clients), with_range(theirs[0], 0), *map(with_range, (throughput, client_cpu))]
    print(f"| {' | '.join(cells)} |", flush=True)
    return median(throughput) >= MIN_THROUGHPUT


def main() -> int:
    names = ["tpcb", "update"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="default: both")
    parser.add_argument("--seconds", type=float, default=4, help="of each run (default: 4)")
    parser.add_argument("--rounds", type=int, default=10, help="default: 10")
    options = parser.parse_args()
    print(*machine(), "", HEAD, sep="\n", flush=True)
    within = []
    with placed_servers("postgresql", "shared", 2) as servers, tempfile.TemporaryDirectory() as folder:
        for server in servers:
            output_of(*pgbench(server, "--initialize", f"--scale={SCALE}"))
        for name, protocol, clients in itertools.product(options.only, ("simple", "prepared"), (4, 32)):
            script = Path(folder, f"{name}.sql")
            script.write_text(script_text(name))
            within.append(compare(servers, script, protocol, clients, options))
    return 0 if all(within) else 1


if __name__ == "__main__":
    sys.exit(main())
