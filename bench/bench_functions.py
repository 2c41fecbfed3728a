"""Measures whether ``sweep --functions`` names a function that got slower, and how often it names a false one.

    YCSBPY_GO_YCSB_SOURCE=~/src/go-ycsb python bench/bench_functions.py planted equal

- planted: whether the default sweep names a function that adds 1 % to the CPU time of Redis, and of a binding.
- equal: how many sweeps of equal builds name any function, and how many of their pairs have complete samples.

It needs perf. The servers are those on the PATH, as for ``bench_interleave.py``.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from bench_interleave import STORES, equal_sides, planted_checkouts, sweep
from harness import machine

from ycsbpy.report.sweep.turn_totals import totals_of

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))
import planted_function

if TYPE_CHECKING:
    from ycsbpy.report.sweep_result import SweepResult

PLANTED_SHARE = 0.01
SHORT_PAIRS = 10


def describe_functions(result: SweepResult) -> str:
    named = (f"{one.name} {one.change:+.2%} ±{one.high - one.change:.2%}" for one in result.functions)
    return ", ".join(named) or "no function"


def count_finds(store: str, function: str, arguments: dict[str, Any], options: argparse.Namespace) -> None:
    found = 0
    for _ in range(options.sweeps or 2):
        result = sweep(**arguments, interleave=True, functions=True, repeat=options.pairs)
        found += any(one.name == function and one.change > 0 for one in result.functions)
        print(f"{store}: {describe_functions(result)}", flush=True)
    print(f"{store}: {function} is named in {found} of {options.sweeps or 2} sweeps (target: all)")


def measure_planted(options: argparse.Namespace) -> None:
    if "redis" in options.stores:
        with tempfile.TemporaryDirectory() as folder:
            server = f"{planted_function.build_prefix(Path(folder))} {STORES['redis']['server']}"
            arguments = {**STORES["redis"], "server": server, "vary": {"env.share": [0, PLANTED_SHARE]}}
            count_finds("redis", planted_function.NAME, arguments, options)
    if "boltdb" in options.stores:
        with planted_checkouts(PLANTED_SHARE) as arguments:
            count_finds("boltdb", "main.spin", arguments, options)


def measure_false_names(options: argparse.Namespace) -> None:
    sweeps, wrong = options.sweeps or 4, 0
    for store in options.stores:
        for _ in range(sweeps):
            result = sweep(**equal_sides(store), interleave=True, functions=True, repeat=SHORT_PAIRS, duration=1)
            wrong += bool(result.functions)
            old, new = ([one.samples for one in map(totals_of, side.points) if one] for side in result.variants)
            complete = sum(all(side and side.is_complete for side in pair) for pair in zip(old, new, strict=True))
            shares = [one.total * one.period_ns / one.cpu_ns for one in old + new if one and one.cpu_ns]
            print(
                f"{store}: {describe_functions(result)}; {complete} of {SHORT_PAIRS} pairs are complete (target: 9); "
                f"the samples are {min(shares, default=0):.0%} to {max(shares, default=0):.0%} of the kernel's count",
                flush=True,
            )
    total = sweeps * len(options.stores)
    print(f"a false function in {wrong} of {total} sweeps (target: at most 3 of 16)")
    if wrong > total * 3 / 16:
        sys.exit("too many false functions")


def main() -> None:
    parts = {"planted": measure_planted, "equal": measure_false_names}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=parts)
    parser.add_argument("--stores", nargs="+", choices=STORES, default=["redis", "postgres", "boltdb", "tikv"])
    parser.add_argument("--pairs", type=int, default=20, help="of the sweeps with a planted function")
    parser.add_argument("--sweeps", type=int, help="on each store")
    options = parser.parse_args()
    print(*machine(), sep="\n")
    for part in options.parts:
        parts[part](options)


if __name__ == "__main__":
    main()
