"""Compares the time of a line that is piped into ``ycsbpy shell`` with that of redis-cli, on a real Redis.

    python bench/bench_shell.py

Both programs send one command at a time, and print each response into a pipe. They take turns, on one core with the
server. The time of a single line is subtracted, which leaves out the program's start.

The exit code is 1 if a line takes more than ``MAX_RATIO`` times as long as with redis-cli.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from rounds import ratios, with_range
from servers import Redis

MAX_RATIO = 3
TEN_FIELDS = [(f"field{number}", "x" * 100) for number in range(10)]
CASES = {
    "write one field": ("insert small field0=value", "HSET usertable/small field0 value"),
    "read one field": ("read small", "HGETALL usertable/small"),
    "write 1 kB": (
        "insert large " + " ".join(map("=".join, TEN_FIELDS)),
        "HSET usertable/large " + " ".join(map(" ".join, TEN_FIELDS)),
    ),
    "read 1 kB": ("read large", "HGETALL usertable/large"),
}
"""For each case, the shell's line and that of redis-cli."""


def line_us(command: list[str], line: str, count: int) -> float:
    def seconds(lines: int) -> float:
        start = time.perf_counter()
        subprocess.run(command, input=f"{line}\n".encode() * lines, stdout=subprocess.PIPE, check=True)
        return time.perf_counter() - start

    return (seconds(count + 1) - seconds(1)) / count * 1e6


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--lines", type=int, default=20_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    print(*machine(), "", "| Line | ycsbpy, µs | redis-cli, µs | Ratio |", "| --- | --: | --: | --: |", sep="\n")
    if sys.platform == "linux":  # waking another core can take longer than the whole command
        os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    worst = 0.0
    with Redis() as server:
        shell = [sys.executable, "-P", "-m", "ycsbpy", "shell", f"redis://{server.address}"]
        redis_cli = ["redis-cli", "-h", "127.0.0.1", "-p", str(server.port)]
        for name, (our_line, their_line) in CASES.items():
            ours, theirs = [], []
            for _ in range(options.rounds):
                ours.append(line_us(shell, our_line, options.lines))
                theirs.append(line_us(redis_cli, their_line, options.lines))
            print(
                f"| {name} | {with_range(ours, 0)} | {with_range(theirs, 0)} | {with_range(ratios(ours, theirs), 1)} |"
            )
            worst = max(worst, median(ratios(ours, theirs)))
    return int(worst > MAX_RATIO)


if __name__ == "__main__":
    sys.exit(main())
