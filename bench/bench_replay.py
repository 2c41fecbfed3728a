"""Compares the CPU time for reading an operation of a trace with that for sending it to Redis, and measures the memory
of a replay.

    python bench/bench_replay.py      # about two minutes

Each format has the same operations: nine reads for each write of 200 bytes, on 1,000 keys. Reading includes checking
the lines, storing them, and planning their times. Sending is the phase of the replay, with 32 clients and all threads.
Of the databases, Redis costs the least CPU for a lone request. The table shows medians.

The exit code is 1 if reading costs more than sending, or if ten times as many lines need a tenth more memory.
"""

from __future__ import annotations

import argparse
import json
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from contestants import peak_memory_mib
from harness import machine
from servers import Redis

import ycsbpy
from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.config import make_config

if TYPE_CHECKING:
    from collections.abc import Callable

LINES, KEYS, RATE = 100_000, 1000, 10_000
VALUE = "v" * 200
MOST_GROWTH = 1.1


def twitter_line(key: str, at: float, is_write: bool) -> str:
    return f"{int(at)},{key},30,{len(VALUE)},1,{'set' if is_write else 'get'},0"


def own_line(key: str, at: float, is_write: bool) -> str:
    if is_write:
        return json.dumps({"at": at, "kind": "insert", "key": key, "values": {"field0": VALUE}})
    return json.dumps({"at": at, "kind": "read", "key": key})


def ycsb_line(key: str, _: float, is_write: bool) -> str:
    return f"INSERT usertable {key} [ field0={VALUE} ]" if is_write else f"READ usertable {key} [ <all fields>]"


FORMATS = {"Twitter's CSV": twitter_line, "ycsbpy's JSON": own_line, "YCSB's log": ycsb_line}


def write_trace(path: Path, line_of: Callable[[str, float, bool], str], count: int) -> None:
    """It first writes each key, so that all reads find their record."""
    with path.open("w") as file:
        for number in range(count):
            is_write = number < KEYS or number % 10 == 0
            print(line_of(f"user{number * 7 % KEYS}", number / RATE, is_write), file=file)


def reading_us(trace: Path) -> float:
    began = time.process_time()
    with prepare_trace_replay(trace, "memory", make_config({})):
        return (time.process_time() - began) / LINES * 1e6


def sending_us(trace: Path, server: Redis) -> float:
    summary = ycsbpy.replay(trace, database="redis", properties=server.properties, threadcount=32, target=0)
    if summary.accounting.ok != LINES:
        raise SystemExit(f"not all operations have succeeded: {summary.accounting}")
    return summary.cpu_ns / LINES / 1e3


def peak_mib(trace: Path, lines: int) -> float:
    write_trace(trace, twitter_line, lines)
    command = [sys.executable, "-m", "ycsbpy", "replay", str(trace), "memory", "--threads", "64", "--target", "0"]
    return peak_memory_mib(command)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="runs for each row (default: 3)")
    rounds = range(parser.parse_args().rounds)
    print(*machine(), "", "| Format | Reading, µs | Sending, µs |", "| --- | --: | --: |", sep="\n")
    is_missed = False
    with TemporaryDirectory() as folder, Redis() as server:
        trace = Path(folder) / "trace"
        growth = peak_mib(trace, 5 * LINES) / peak_mib(trace, LINES // 2)  # first: a child starts with our peak
        for name, line_of in FORMATS.items():
            write_trace(trace, line_of, LINES)
            reading = median(reading_us(trace) for _ in rounds)
            sending = median(sending_us(trace, server) for _ in rounds)
            print(f"| {name} | {reading:.1f} | {sending:.1f} |", flush=True)
            is_missed |= reading > sending
    print(f"\nmemory for ten times as many lines: {growth:.2f} times as much")
    return int(is_missed or growth > MOST_GROWTH)


if __name__ == "__main__":
    sys.exit(main())
