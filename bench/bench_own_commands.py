"""Compares the CPU time of a scenario's own commands with that of redis-benchmark, on a real Redis.

    python bench/bench_own_commands.py

Both programs send the same commands with 32 clients, and take turns. ``contestants.py`` says how they are counted, and
the table shows medians. redis-benchmark has a connection for each client. A scenario's clients share one, which saves
system calls on both sides, so it is also measured with ``redis.pool_size=32``.

The exit code is 1 if a single command on the shared connection needs more client CPU than with redis-benchmark.
"""

from __future__ import annotations

import argparse
import shutil
import sys
from pathlib import Path
from statistics import median
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, without_start, ycsbpy
from database_tools import DATABASES, Database
from harness import machine
from own_commands import KEYS, SCRIPT
from rounds import ratios, with_range

SCENARIO = str(Path(__file__).resolve().with_name("own_commands.py"))
CLIENTS = 32
ORIGINAL, SHARED, UNSHARED = "redis-benchmark", "ycsbpy", f"ycsbpy, {CLIENTS} connections"
FILL = f"""for number = 0, {KEYS - 1} do
  redis.call('SET', string.format('key:%012d', number), string.rep('x', 100))
  redis.call('ZADD', 'ranking', number, 'player' .. number)
end"""


class Case(NamedTuple):
    operation: str
    words: list[object]
    pipeline: int = 1


CASES = [
    Case("get", ["GET", "key:__rand_int__"]),
    Case("top_ten", ["ZREVRANGE", "ranking", 0, 9, "WITHSCORES"]),
    Case("script", ["EVAL", SCRIPT, 1, "count:__rand_int__"]),
    Case("ten_gets", ["GET", "key:__rand_int__"], pipeline=10),
]


def measure(program: str, case: Case, database: Database, count: int) -> Result:
    """The CPU times are those of one operation, which is a whole pipeline."""
    if program == ORIGINAL:
        flags = ["-h", "127.0.0.1", "-p", database.server.port, "-q", "-c", CLIENTS, "-r", KEYS, "-P", case.pipeline]

        def command(operations: int) -> list[object]:
            return [ORIGINAL, *flags, "-n", operations * case.pipeline, *case.words]

        return without_start(command, count, CLIENTS, database)[0]
    properties = {**database.properties(CLIENTS), f"weight.{case.operation}": 1, "operationcount": count}
    if program == UNSHARED:
        properties["redis.pool_size"] = CLIENTS
    return ycsbpy("", "C", properties, file=SCENARIO, database="redis", server=database)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--operations", type=int, default=200_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", nargs="+", choices=[case.operation for case in CASES])
    options = parser.parse_args()
    if shutil.which(ORIGINAL) is None:
        raise SystemExit(f"{ORIGINAL} is not in PATH")
    print(*machine(), "", sep="\n")
    print("| Operation | Program | Client, µs | ÷ redis-benchmark's | Server, µs |\n| --- | --- | --: | --: | --: |")
    is_within_limit, meter = True, DATABASES["redis"]
    with meter.kind() as server:
        database = meter(server)
        database.server.cli("eval", FILL, 0)
        for case in (case for case in CASES if not options.only or case.operation in options.only):
            results: dict[str, list[Result]] = {ORIGINAL: [], SHARED: [], UNSHARED: []}
            for _ in range(options.rounds):
                for program, rounds in results.items():
                    rounds.append(measure(program, case, database, options.operations))
            for program, rounds in results.items():
                of_original = ratios((run.cpu_us for run in rounds), (run.cpu_us for run in results[ORIGINAL]))
                client_us = median(result.cpu_us for result in rounds)
                server_us = median(result.server_us for result in rounds)
                figures = f"{client_us:.1f} | {with_range(of_original)} | {server_us:.1f}"
                print(f"| {case.operation} | {program} | {figures} |", flush=True)
                if program == SHARED and case.pipeline == 1 and median(of_original) > 1:
                    is_within_limit = False
    return 0 if is_within_limit else 1


if __name__ == "__main__":
    sys.exit(main())
