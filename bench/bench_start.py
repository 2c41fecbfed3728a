"""Measures the CPU time of short commands, nearly all of which is the start and the exit of the program.

    python bench/bench_start.py --against /tmp/before postgres://bench@127.0.0.1:5432/test

Limits (exit code 1 if one is missed): ``--version`` needs at most 5 times, and ``run -h`` 10 times, the CPU time of
``python -c pass``. ``run -P workloadc`` does its 1,000 operations on a null cluster, and on each URL, in a table that
is loaded first and then dropped. ``--against`` names another checkout, with its modules built, whose runs take turns
with ours.
"""

from __future__ import annotations

import argparse
import os
import resource
import statistics
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from harness import machine

from ycsbpy.minicluster import NullCluster

CHECKOUT = Path(__file__).resolve().parents[1]
PROGRAM = ("-P", "-c", "from ycsbpy.cli.entry import main; main()")
LIMITS = {"--version": 5, "run -h": 10}


class Command(NamedTuple):
    arguments: tuple[str, ...]
    checkout: Path = CHECKOUT

    def cpu_s(self) -> float:
        """Run Python with the arguments, and return its CPU time."""
        environment = os.environ | {"PYTHONPATH": str(self.checkout), "PYTHONDONTWRITEBYTECODE": ""}
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run([sys.executable, *self.arguments], env=environment, capture_output=True, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def compare(label: str, ours: Command, other: Command | None, rounds: int) -> float:
    """Print a row of the table, and return the median ratio of the CPU times."""
    commands = [ours] if other is None else [ours, other]
    _, *times = [[command.cpu_s() for command in commands] for _ in range(rounds + 1)]  # the first writes bytecode
    ratios = [pair[0] / pair[-1] for pair in times]
    ratio, ours_s = statistics.median(ratios), statistics.median(pair[0] for pair in times)
    compared = "" if other is None else f"{ratio:.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    print(f"| {label} | {ours_s:.2f} s | {compared} | {LIMITS.get(label, '')} |", flush=True)
    return ratio


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("urls", nargs="*", metavar="URL")
    parser.add_argument("--against", type=Path, metavar="FOLDER")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    print(*machine(), "", "| Command | CPU | As a multiple | Limit |", "| --- | --: | --: | --: |", sep="\n")
    missed = [
        words
        for words, limit in LIMITS.items()
        if compare(words, Command((*PROGRAM, *words.split())), Command(("-c", "pass")), options.rounds) > limit
    ]
    with ExitStack() as stack:
        databases: dict[str, tuple[str, ...]] = {"TiKV": ("--pd", stack.enter_context(NullCluster()).endpoint)}
        for url in options.urls:
            table = databases[url.partition(":")[0]] = (url, "--table", f"start{os.getpid()}")
            stack.callback(Command((*PROGRAM, "drop", *table, "--yes")).cpu_s)
            Command((*PROGRAM, "load", *table, "-P", "workloadc")).cpu_s()
        for name, place in databases.items():
            run = Command((*PROGRAM, "run", *place, "-P", "workloadc"))
            compare(f"run on {name}", run, options.against and run._replace(checkout=options.against), options.rounds)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
