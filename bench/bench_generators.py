"""Measures the CPU time of drawing an operation, in nanoseconds on one core.

    python bench/bench_generators.py

The exit code is 1 if native drawing exceeds its limit for workload A, or for a row of a load (10 fields of 100 bytes).

The rows "native" measure the work of the native engine: choose the operation, and write its key and its encoded values
into a buffer. Each byte is also read for a checksum, so that the compiler cannot remove any work; this is included in
the figures. The rows "as Python objects" measure ``OperationSource.draw``, which workloads in Python use. The rows
"memory driver" measure complete operations, which are drawn, called and recorded. They show the maximum rate of the
asyncio runner. There are 1,000,000 records (10,000 for the memory driver), and as many operations per run. "without an
end" is a run that only a time limit ends.
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

from harness import Case, main

from ycsbpy import MemoryDriver, load, run
from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, Operation, OperationRngFactory, OperationSource, encode_row
from ycsbpy.config import WorkloadSettings, make_config
from ycsbpy.config.settings import PROPORTION_PROPERTIES

if TYPE_CHECKING:
    from collections.abc import Callable

RECORDS = 1_000_000
FIELDS = [f"field{i}" for i in range(10)]
INSERT = 2

MIXES: dict[str, tuple[tuple[float, ...], str]] = {
    # read, update, insert, scan, read-modify-write, delete; request distribution
    "A": ((0.5, 0.5, 0.0, 0.0, 0.0, 0.0), "zipfian"),
    "B": ((0.95, 0.05, 0.0, 0.0, 0.0, 0.0), "zipfian"),
    "C": ((1.0, 0.0, 0.0, 0.0, 0.0, 0.0), "zipfian"),
    "C, zipfian-exact": ((1.0, 0.0, 0.0, 0.0, 0.0, 0.0), "zipfian-exact"),
    "D": ((0.95, 0.0, 0.05, 0.0, 0.0, 0.0), "latest"),
    "E": ((0.0, 0.0, 0.05, 0.95, 0.0, 0.0), "zipfian"),
    "E, without an end": ((0.0, 0.0, 0.05, 0.95, 0.0, 0.0), "zipfian"),
    "F": ((0.5, 0.0, 0.0, 0.0, 0.5, 0.0), "zipfian"),
}


def source(workload: str) -> OperationSource:
    """Create the operations of one of YCSB's workloads. Only the mix differs between the workloads."""
    proportions, distribution = MIXES[workload]
    properties = {
        "recordcount": RECORDS,
        "operationcount": 0 if "without an end" in workload else RECORDS,
        "requestdistribution": distribution,
        "maxscanlength": 100,
        **dict(zip(PROPORTION_PROPERTIES, proportions, strict=True)),
    }
    return OperationSource(seed=1, **WorkloadSettings.from_config(make_config(properties)).source_arguments())


def native(workload: str, domain: int) -> Callable[[int], object]:
    drawn = source(workload)
    return lambda times: drawn.compute_workload_checksum(domain, 0, times, row=True)


def as_python_objects(workload: str, domain: int) -> Callable[[int], object]:
    drawn = source(workload)

    def run(times: int) -> None:
        draw = drawn.draw
        for number in range(times):
            draw(domain, number)

    return run


def scenario_draws(times: int) -> None:
    """Choose one of three operations, a key by Zipf's law with the exponent 1.2, and a value of 72 bytes."""
    new_draw = OperationRngFactory(1, PHASE_RUN, (20, 30, 50)).rng_for_operation
    for number in range(times):
        draw = new_draw(number)
        draw.zipfian(RECORDS, 1.2)
        draw.bytes(72)


def one_draw(name: str, *arguments: float, **options: bool) -> Callable[[int], object]:
    """Call one method of a scenario's ``draw``."""
    method = partial(getattr(OperationRngFactory(1, PHASE_RUN).rng_for_operation(0), name), *arguments, **options)

    def run(times: int) -> None:
        for _ in range(times):
            method()

    return run


def through_the_runner(command: str) -> Callable[[int], object]:
    """Run complete operations with the asyncio runner and the memory driver. This shows the runner's maximum rate."""
    driver = MemoryDriver()
    if command == "load":
        return lambda times: load("workloada", driver=driver, recordcount=times, threadcount=16)
    load("workloada", driver=driver, recordcount=10_000)
    return lambda times: run(
        "workloada", driver=driver, recordcount=10_000, operationcount=times, threadcount=16, status=False
    )


def bytes_each(workload: str, domain: int) -> float:
    """The average size of an operation's key and row, over the first 10,000 operations."""
    drawn, size = source(workload), 0
    columns = {name: column for column, name in enumerate(FIELDS)}
    for number in range(10_000):
        operation: Operation = drawn.draw(domain, number)
        size += len(operation.key)
        if operation.values is not None:
            size += len(encode_row(operation.values, columns))
        if operation.kind == INSERT:
            drawn.acknowledge(operation.key_number, ok=True)
    return size / 10_000


CASES = [
    *(
        Case(
            f"native, workload {workload}",
            2_000_000,
            partial(native, workload, PHASE_RUN),
            235 if workload == "A" else None,
            partial(bytes_each, workload, PHASE_RUN),
        )
        for workload in MIXES
    ),
    Case(
        "native, load row of 10 x 100 B",
        1_000_000,
        partial(native, "A", PHASE_LOAD),
        570,
        partial(bytes_each, "A", PHASE_LOAD),
    ),
    Case("as Python objects, workload A", 300_000, partial(as_python_objects, "A", PHASE_RUN)),
    Case("as Python objects, load row", 200_000, partial(as_python_objects, "A", PHASE_LOAD)),
    Case("scenario: operation, key and value", 500_000, lambda: scenario_draws),
    Case("draw.uniform", 1_000_000, partial(one_draw, "uniform", RECORDS)),
    Case("draw.zipfian", 1_000_000, partial(one_draw, "zipfian", RECORDS)),
    Case("draw.hotspot", 1_000_000, partial(one_draw, "hotspot", RECORDS, scattered=False)),
    Case("draw.hotspot, scattered", 1_000_000, partial(one_draw, "hotspot", RECORDS, scattered=True)),
    Case("draw.normal", 1_000_000, partial(one_draw, "normal", 0.0, 1.0)),
    Case("draw.lognormal", 1_000_000, partial(one_draw, "lognormal", 300.0, 1.0)),
    Case("draw.exponential", 1_000_000, partial(one_draw, "exponential", 20.0)),
    Case("memory driver, asyncio runner, workload A", 200_000, partial(through_the_runner, "run")),
    Case("memory driver, asyncio runner, load", 200_000, partial(through_the_runner, "load")),
]

if __name__ == "__main__":
    sys.exit(main(__file__, CASES))
