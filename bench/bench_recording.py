"""Measures what it costs to record a latency, and to write every operation to a file.

    python bench/bench_recording.py

Requirements: recording a value natively takes at most 5 ns of CPU time. Raw lines (``measurementtype=raw``) cost at
most 15 % of the throughput of the memory driver, which is the fastest driver in Python.

First table: one million values with a lognormal distribution around half a millisecond, so that the buckets are used as
in a real run. The rows with "a call from Python" include the cost of the call, which an event loop in Python pays. The
row for the ``hdrhistogram`` package shows what the same would cost with that package.

Second table: workload A with the memory driver (asyncio), and with the native engine against a server that stores
nothing. Each runs without output, with raw lines to a file, and with an interval log, in turns and in new processes.
The table shows the median of the rounds. The CPU time includes all threads of the process, also the one that writes. If
all threads share one core, the throughput decreases as much as the CPU time increases. The requirement counts as missed
only if both the rates and the CPU time exceed the limit, because rates alone vary by more than 15 % on a machine that
is also used by others.
"""

from __future__ import annotations

import json
import random
import statistics
import subprocess
import sys
import tempfile
from array import array
from contextlib import nullcontext
from dataclasses import dataclass
from typing import TYPE_CHECKING

from harness import Case, main
from hdrh.histogram import HdrHistogram

import ycsbpy
from ycsbpy._native.recording import (
    MAX_TRACKABLE_NS,
    MIN_TRACKABLE_NS,
    SIGNIFICANT_DIGITS,
    LatencyCounts,
    LatencyRecorder,
    LatencySampleQueue,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.minicluster import NullCluster

VALUES = 1_000_000


def latencies(size: int) -> array[int]:
    generator = random.Random(1)
    return array("Q", (int(generator.lognormvariate(13, 1)) for _ in range(size)))


def natively() -> Callable[[int], object]:
    values, counts = latencies(VALUES), LatencyCounts()

    def run(times: int) -> None:
        for _ in range(times // VALUES):
            counts.record_all(values)
        assert counts.total >= times // VALUES * VALUES

    return run


def by_calls() -> Callable[[int], object]:
    values, record = latencies(VALUES // 10), LatencyCounts().record

    def run(times: int) -> None:
        for _ in range(times // len(values)):
            for value in values:
                record(value)

    return run


def in_a_recorder() -> Callable[[int], object]:
    values, record = latencies(VALUES // 10), LatencyRecorder(6, 4, response=True).record

    def run(times: int) -> None:
        for _ in range(times // len(values)):
            for value in values:
                record(0, 0, 1000, 2000, 2000 + value)

    return run


def in_hdrhistogram() -> Callable[[int], object]:
    values = latencies(VALUES // 10)
    record = HdrHistogram(MIN_TRACKABLE_NS, MAX_TRACKABLE_NS, SIGNIFICANT_DIGITS).record_value

    def run(times: int) -> None:
        for _ in range(times // len(values)):
            for value in values:
                record(value)

    return run


def with_samples() -> Callable[[int], object]:
    values = latencies(VALUES // 10)
    samples = LatencySampleQueue([[("READ", "OK", True)] * 4] * 6, wide=True, totals=False)
    samples.set_clock_offset_and_pacing(0, paced=True)
    record = LatencyRecorder(6, 4, response=True, samples=samples).record

    def run(times: int) -> None:
        for _ in range(times // len(values)):
            for value in values:
                record(0, 0, 1000, 2000, 2000 + value)
            samples.take_csv_lines(0)  # this thread also formats the lines, so their cost is included

    return run


CASES = [
    Case("hdrhistogram.record_value", 500_000, in_hdrhistogram),
    Case("LatencyCounts, natively", 50_000_000, natively, 5),
    Case("LatencyCounts.record, a call from Python", 2_000_000, by_calls),
    Case("Recorder.record, a call from Python (service and response)", 2_000_000, in_a_recorder),
    Case("the same with a raw line made of each", 2_000_000, with_samples),
]

OUTPUTS = ("none", "raw", "hlog")
OPERATIONS = {"memory": 1_000_000, "native": 2_000_000}
LABELS = {"memory": "memory driver, asyncio", "native": "native engine, null server", "none": "no output",
          "raw": "raw lines", "hlog": "interval log"}  # fmt: skip
ROUNDS = 5
MOST_LOST = 0.15
"""The share of the memory driver's throughput that raw lines may cost."""


@dataclass(frozen=True)
class Ran:
    """Operations per second, and CPU time per operation in microseconds."""

    rate: float
    cpu_us: float


def run_once(runner: str, output: str) -> Ran:
    from ycsbpy.minicluster import NullCluster

    with tempfile.TemporaryDirectory() as folder, NullCluster() if runner == "native" else nullcontext() as cluster:
        properties: dict[str, object] = {
            "threadcount": 128 if runner == "native" else 16,
            "operationcount": OPERATIONS[runner],
            "status": False,
            "seed": 1,
        }
        if output == "raw":
            properties |= {"measurementtype": "raw", "measurement.output_file": f"{folder}/raw.csv"}
        elif output == "hlog":
            properties["measurement.hlog"] = f"{folder}/run.hlog"
        properties |= _of(runner, cluster)
        database = "tikv" if runner == "native" else "memory"
        summary = ycsbpy.run("workloada", database=database, properties=properties)
    assert summary.accounting.ok == OPERATIONS[runner]
    return Ran(summary.throughput, summary.cpu_ns / summary.accounting.done / 1000)


def _of(runner: str, cluster: NullCluster | None) -> dict[str, object]:
    if runner != "native":
        return {}
    assert cluster is not None
    return {"tikv.pd": cluster.endpoint, "tikv.driver": "native", "native.threads": 1}


def run_in_a_process(runner: str, output: str) -> Ran:
    done = subprocess.run(
        [sys.executable, __file__, "--run", runner, output], capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(f"{runner}, {output}: {done.stderr}")
    return Ran(**json.loads(done.stdout))


def outputs_table() -> bool:
    """Print the second table. Return whether raw lines meet the requirement."""
    print("\n| run | operations/s | min … max | CPU us each | operations/s / without | CPU / without |")
    print("| --- | --: | --: | --: | --: | --: |")
    fine = True
    for runner in OPERATIONS:
        rounds = [{output: run_in_a_process(runner, output) for output in OUTPUTS} for _ in range(ROUNDS)]
        for output in OUTPUTS:
            rates = [runs[output].rate for runs in rounds]
            cpu = statistics.median(runs[output].cpu_us for runs in rounds)
            # Compare runs of the same round, because a temporary disturbance of the machine affects both.
            share = statistics.median(runs[output].rate / runs["none"].rate for runs in rounds)
            cpu_ratio = statistics.median(runs[output].cpu_us / runs["none"].cpu_us for runs in rounds)
            print(
                f"| {LABELS[runner]}, {LABELS[output]} | {statistics.median(rates):,.0f} | "
                f"{min(rates):,.0f} … {max(rates):,.0f} | {cpu:.2f} | {share:.2f} | {cpu_ratio:.2f} |"
            )
            if runner == "memory" and output == "raw" and max(share, 1 / cpu_ratio) < 1 - MOST_LOST:
                fine = False
    return fine


def everything() -> int:
    """Print both tables. Return the exit code."""
    code = main(__file__, CASES, against=0, packages=["hdrhistogram"])
    if "--one" in sys.argv:
        return code
    if not outputs_table():
        print(f"\nraw lines take more than {MOST_LOST:.0%}", file=sys.stderr)
        return 1
    return code


if __name__ == "__main__":
    if sys.argv[1:2] == ["--run"]:
        print(json.dumps(run_once(*sys.argv[2:]).__dict__))
    else:
        sys.exit(everything())
