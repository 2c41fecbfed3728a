"""Measures what stamps, checks and the log of acknowledged writes cost (``dataintegrity=strict``).

    python bench/bench_strict.py       # about two minutes; exit code 1 if a run keeps less than 70 % of its speed

Phases with and without it take turns in one process, first on null stores and then on a mini-cluster. Null stores show
the CPU time of the client. They store nothing, so there are no reads. On the mini-cluster, the servers use the same
processors, and the rates show what is left of the difference. Rates are medians. CPU times are the lowest of all
rounds, because other programs can only increase them.
"""

from __future__ import annotations

import argparse
import asyncio
import statistics
import sys
from typing import TYPE_CHECKING, NamedTuple

from harness import machine

from ycsbpy.clock import SystemClock
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.native_driver import TikvNativeDriver
from ycsbpy.minicluster import MiniCluster, NullCluster
from ycsbpy.ops import Phase
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Mapping

BAR = 0.7
RECORDS = 20_000
MODES = ("false", "strict")
UPDATES = {"readproportion": 0, "updateproportion": 1, "writeallfields": "true"}
HALF_READS = {"readproportion": 0.5, "updateproportion": 0.5, "writeallfields": "true"}


class Measured(NamedTuple):
    rate: float
    cpu_ns: float


async def measure(
    pd: str, phase: Phase, count: int, rounds: int, mix: Mapping[str, object]
) -> dict[str, list[Measured]]:
    """Return the results of all rounds with each value of ``dataintegrity``. Each has a table of its own."""
    clock = SystemClock()
    results: dict[str, list[Measured]] = {mode: [] for mode in MODES}
    config = make_config({"tikv.pd": pd, "native.threads": 1})
    driver = TikvNativeDriver.from_config(config)
    await driver.open()
    try:
        for number in range(rounds + 1):
            for mode in MODES:
                given = {"table": f"bench{mode}", "recordcount": count, "dataintegrity": mode}
                workload = CoreWorkload.from_config(make_config({**given, **mix}), number)
                if phase is Phase.RUN and not number:
                    await run_phase(PhasePlan(Phase.LOAD, count, clients=64), workload, driver, clock)
                summary = await run_phase(PhasePlan(phase, count, clients=64), workload, driver, clock)
                if summary.accounting.ok != count:
                    sys.exit(f"{phase.name}, dataintegrity={mode}: {summary.accounting} {summary.errors}")
                if number:  # the first one warms up
                    results[mode].append(Measured(summary.throughput, summary.cpu_ns / count))
    finally:
        await driver.close()
        clock.close()
    return results


def show(what: str, results: Mapping[str, list[Measured]]) -> float:
    """Print a line of the table. Return the part of the rate that is left."""
    plain, strict = (statistics.median(each.rate for each in results[mode]) for mode in MODES)
    plain_cpu, strict_cpu = (min(each.cpu_ns for each in results[mode]) for mode in MODES)
    pairs = zip(results["strict"], results["false"], strict=True)
    kept = statistics.median(with_it.rate / without.rate for with_it, without in pairs)
    print(f"| {what} | {plain:,.0f} | {strict:,.0f} | {kept:.0%} | {plain_cpu:,.0f} | {strict_cpu:,.0f} |", flush=True)
    return kept


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=7)
    rounds = parser.parse_args().rounds
    print(*machine(), f"{rounds} phases each", "", sep="\n")
    print(
        "| | operations per second | strict | kept | CPU ns each | strict |",
        "| --- | --: | --: | --: | --: | --: |",
        sep="\n",
    )
    with NullCluster() as null:
        for what, phase, mix in (("load", Phase.LOAD, {}), ("updates", Phase.RUN, UPDATES)):
            show(f"null stores, {what}", asyncio.run(measure(null.endpoint, phase, 5 * RECORDS, rounds, mix)))
    with MiniCluster() as cluster:
        cluster.wait_replicated()
        kept = [
            show(f"mini-cluster, {what}", asyncio.run(measure(cluster.pd_address, phase, RECORDS, rounds, mix)))
            for what, phase, mix in (("load", Phase.LOAD, {}), ("workload A", Phase.RUN, HALF_READS))
        ]
    return int(min(kept) < BAR)


if __name__ == "__main__":
    sys.exit(main())
