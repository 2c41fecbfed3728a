"""Races a scenario's own commands against memtier_benchmark and redis-benchmark, on a real Redis.

    python bench/bench_own_commands.py

All programs send the same commands with 50 clients, each on a connection of its own, and take turns. The client has
one core, and the server another. By default, a scenario's clients share one connection, so that is measured too.
Each program reports its own rate, and ``contestants.py`` says how the CPU time is counted. The table shows medians.

The exit code is 1 if a scenario with 50 connections needs 1.75 times the client CPU of memtier_benchmark.
"""

import argparse
import os
import re
import shutil
import sys
from dataclasses import replace
from pathlib import Path
from statistics import median
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import Result, without_start, ycsbpy
from database_tools import DATABASES, Database
from harness import machine
from own_commands import KEYS, PIPELINE, SCRIPT
from rounds import ratios, with_range

SCENARIO = str(Path(__file__).resolve().with_name("own_commands.py"))
CLIENTS = 50
CPU_LIMIT = 1.75
MEMTIER, REDIS_BENCHMARK, UNSHARED, SHARED = "memtier_benchmark", "redis-benchmark", "ycsbpy", "ycsbpy, 1 connection"
FILL = f"""for number = 0, {KEYS - 1} do
  redis.call('SET', string.format('key:%012d', number), string.rep('x', 100))
  redis.call('SET', 'key:' .. number, string.rep('x', 100))
  redis.call('ZADD', 'ranking', number, 'player' .. number)
end"""


class Case(NamedTuple):
    operation: str
    words: list[object]
    """``KEY`` stands for the prefix and a random number."""
    prefix: str = "key:"
    pipeline: int = 1


CASES = [
    Case("increment", ["HINCRBY", "KEY", "views", 1], "post:"),
    Case("increments", ["HINCRBY", "KEY", "views", 1], "post:", PIPELINE),
    Case("get", ["GET", "KEY"]),
    Case("gets", ["GET", "KEY"], pipeline=PIPELINE),
    Case("top_ten", ["ZREVRANGE", "ranking", 0, 9, "WITHSCORES"]),
    Case("script", ["EVAL", SCRIPT, 1, "KEY"], "count:"),
]


def memtier_benchmark(case: Case, database: Database, commands: int) -> Result:
    text = " ".join("__key__" if word == "KEY" else f'"{word}"' for word in case.words)
    flags = ["-s", "127.0.0.1", "-p", database.server.port, "-t", 1, "-c", CLIENTS, "--pipeline", case.pipeline]
    flags += ["--key-prefix", case.prefix, "--key-maximum", KEYS - 1, "--distinct-client-seed", "--hide-histogram"]
    flags += ["--command", text]
    result, output = without_start(lambda count: [MEMTIER, *flags, "-n", count // CLIENTS], commands, CLIENTS, database)
    return replace(result, rate=float(re.findall(r"^Totals +([\d.]+)", output, re.MULTILINE)[-1]))


def redis_benchmark(case: Case, database: Database, commands: int) -> Result:
    words = [f"{case.prefix}__rand_int__" if word == "KEY" else word for word in case.words]
    flags = ["-h", "127.0.0.1", "-p", database.server.port, "-q", "-c", CLIENTS, "-r", KEYS, "-P", case.pipeline]
    result, output = without_start(
        lambda count: [REDIS_BENCHMARK, *flags, "-n", count, *words], commands, CLIENTS, database
    )
    return replace(result, rate=float(re.findall(r"([\d.]+) requests per second", output)[-1]))


def scenario(case: Case, database: Database, commands: int, connections: int) -> Result:
    """Measure the scenario, and convert the figures of an operation, which is a whole pipeline, to a command's."""
    properties = {
        **database.properties(CLIENTS),
        f"weight.{case.operation}": 1,
        "operationcount": commands // case.pipeline,
        "redis.pool_size": connections,
    }
    result = ycsbpy("", "C", properties, file=SCENARIO, database="redis", server=database)
    return Result(result.rate * case.pipeline, result.cpu_us / case.pipeline)


def race(case: Case, database: Database, commands: int, rounds: int) -> dict[str, list[Result]]:
    results: dict[str, list[Result]] = {MEMTIER: [], REDIS_BENCHMARK: [], UNSHARED: [], SHARED: []}
    for _ in range(rounds):
        results[MEMTIER].append(memtier_benchmark(case, database, commands))
        results[REDIS_BENCHMARK].append(redis_benchmark(case, database, commands))
        results[UNSHARED].append(scenario(case, database, commands, CLIENTS))
        results[SHARED].append(scenario(case, database, commands, 1))
    return results


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commands", type=int, default=300_000, help="in a round; five times as many in pipelines")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", nargs="+", choices=[case.operation for case in CASES])
    options = parser.parse_args()
    for program in (MEMTIER, REDIS_BENCHMARK):
        if shutil.which(program) is None:
            raise SystemExit(f"{program} is not in PATH")
    print(*machine(), "", sep="\n")
    print("| Operation | Program | Commands/s | ÷ memtier's | Client, µs | ÷ memtier's |")
    print("| --- | --- | --: | --: | --: | --: |")
    cores = sorted(os.sched_getaffinity(0))
    is_within_limit = True
    meter = DATABASES["redis"]
    os.sched_setaffinity(0, cores[-1:])  # programs inherit it
    with meter.kind() as server:
        os.sched_setaffinity(0, cores[:1])
        database = meter(server)
        database.server.cli("eval", FILL, 0)
        for case in (case for case in CASES if not options.only or case.operation in options.only):
            results = race(case, database, options.commands * min(5, case.pipeline), options.rounds)
            for program, rounds in results.items():
                rates = [run.rate for run in rounds]
                cpu_us = [run.cpu_us for run in rounds]
                rate_ratios = ratios(rates, (run.rate for run in results[MEMTIER]))
                cpu_ratios = ratios(cpu_us, (run.cpu_us for run in results[MEMTIER]))
                rate_cells = f"{median(rates):,.0f} | {with_range(rate_ratios)}"
                cpu_cells = f"{median(cpu_us):.2f} | {with_range(cpu_ratios)}"
                print(f"| {case.operation} | {program} | {rate_cells} | {cpu_cells} |", flush=True)
                if program == UNSHARED and median(cpu_ratios) > CPU_LIMIT:
                    is_within_limit = False
    return 0 if is_within_limit else 1


if __name__ == "__main__":
    sys.exit(main())
