"""Compares the default of ``verify data`` with reading one record at a time.

    python bench/bench_verify.py                       # on an embedded cluster
    python bench/bench_verify.py --real                # on three stores that it starts, as bench_tikv.py does
    python bench/bench_verify.py --pd 127.0.0.1:2379   # on a TiKV cluster, in about a minute
    python bench/bench_verify.py --pd 127.0.0.1:2379 --type txn --integrity strict

It loads a table of its own, and drops it at the end. The two commands take turns. Times are those of whole commands,
with their start. On a real TiKV, the exit code is 1 if the default is less than four times as fast.
"""

from __future__ import annotations

import argparse
import secrets
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

from harness import machine
from realcluster import RealCluster

import ycsbpy
from ycsbpy.minicluster import MiniCluster

MIN_SPEED_UP = 4.0
ONE_AT_A_TIME = ["--threads", "1", "-p", "batch.size=1"]


def seconds_to_verify(flags: list[str]) -> float:
    began = time.monotonic()
    done = subprocess.run(
        [sys.executable, "-m", "ycsbpy", "verify", "data", *flags], capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(f"verify data failed:\n{done.stdout}{done.stderr}")
    return time.monotonic() - began


def compare(table: dict[str, str], integrity: str, options: argparse.Namespace, folder: Path) -> float:
    """Load a table, print its line of the results, and return the median speed-up."""
    flags = [word for name, value in table.items() for word in ("-p", f"{name}={value}")]
    load = {"recordcount": options.records, "dataintegrity": integrity, "threadcount": 16, "batch.size": 100}
    if integrity == "strict":
        load["writelog"] = str(folder / "load.acks")
        flags += ["--log", load["writelog"]]
    try:
        ycsbpy.load(properties={**table, **load})
        rounds = [
            (seconds_to_verify([*flags, *ONE_AT_A_TIME]), seconds_to_verify(flags)) for _ in range(options.rounds)
        ]
    finally:
        ycsbpy.drop(properties=table)
    single, default = map(statistics.median, zip(*rounds, strict=True))
    speed_up = statistics.median(slow / fast for slow, fast in rounds)
    print(f"| {options.type} | {integrity} | {single:.1f} | {default:.1f} | {speed_up:.1f} |", flush=True)
    return speed_up


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    cluster = parser.add_mutually_exclusive_group()
    cluster.add_argument("--pd", metavar="HOST:PORT", help="a cluster for tests; by default, an embedded one")
    cluster.add_argument("--real", action="store_true", help="start YCSBPY_PD_SERVER and YCSBPY_TIKV_SERVER")
    parser.add_argument("--type", choices=("raw", "txn"), default="raw")
    parser.add_argument("--integrity", nargs="+", choices=("false", "true", "strict"), default=["true"])
    parser.add_argument("--records", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    print(*machine(), f"{options.records:,} records of 1 kB, {options.rounds} rounds", "", sep="\n")
    print("| tikv.type | dataintegrity | one at a time, s | default, s | speed-up |")
    print("| --- | --- | --: | --: | --: |")
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        pd = options.pd
        if options.real:
            pd = stack.enter_context(RealCluster(folder)).pd_address
        elif not pd:
            pd = stack.enter_context(MiniCluster(stores=1)).pd_address
        speed_ups = []
        for integrity in options.integrity:
            table = {"tikv.pd": pd, "tikv.type": options.type, "table": f"verify{secrets.token_hex(4)}"}
            speed_ups.append(compare(table, integrity, options, folder))
    return int(bool(options.pd or options.real) and min(speed_ups) < MIN_SPEED_UP)


if __name__ == "__main__":
    sys.exit(main())
