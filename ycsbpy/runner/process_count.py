"""Chooses the number of worker processes for clients that run in Python."""

import math
import os
from typing import TYPE_CHECKING

from ycsbpy.drivers.registry import database_of
from ycsbpy.measure.store_info import is_on_this_machine
from ycsbpy.processes.cpus import usable_cores
from ycsbpy.processes.memory_limit import memory_limit

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.runner.plan import PhasePlan

_MEMORY_BYTES_PER_PROCESS = 200 * 2**20
_MIN_CLIENTS_PER_PROCESS = 2
_ESTIMATED_OPS_PER_S_PER_PROCESS = 1000
"""A conservative estimate of one Python process's throughput, used to choose the number of processes for a target rate.
It allows for several database calls per operation."""
_MIN_OPERATIONS_PER_PROCESS = 10_000
_MIN_ROWS_PER_PROCESS_IF_BATCHING = 100_000
_MIN_MULTIPROCESS_DURATION_S = 3.0
"""The minimum phase duration for ``--workers auto`` to use several processes. With less work, starting the processes
takes more time than they save."""


def max_processes() -> int:
    """Return how many processes this machine's cores and memory allow."""
    return max(1, min(usable_cores(), memory_limit() // _MEMORY_BYTES_PER_PROCESS))


def local_addresses(driver: DriverBase) -> tuple[bool, ...]:
    """Return for each address of the driver's server whether it is on this machine."""
    address = database_of(driver).server_address()
    return () if address is None else tuple(map(is_on_this_machine, address.split(",")))


def max_auto_processes(driver: DriverBase) -> int:
    """Return the maximum process count for ``--workers auto``, leaving half of the cores to a server on the same
    machine.

    An SQL server needs several times the client's CPU time for an operation. Further client processes would take the
    server's cores, and lower the throughput.
    """
    if not any(local_addresses(driver)):
        return max_processes()
    return max(1, min(max_processes(), (os.cpu_count() or 1) // 2))


def choose_process_count(plan: PhasePlan, driver: DriverBase) -> int:
    """Choose the number of worker processes, based on the available cores and memory, the client count and the amount
    of work."""
    return max(
        1,
        min(
            max_auto_processes(driver), plan.clients // _MIN_CLIENTS_PER_PROCESS, *_upper_bounds_on_process_count(plan)
        ),
    )


def _upper_bounds_on_process_count(plan: PhasePlan) -> Iterator[int]:
    seconds = plan.time_limit_s or math.inf
    if highest_rate := max((rate for _, rate in plan.target_rate_curve), default=plan.target_rate):
        yield math.ceil(highest_rate / _ESTIMATED_OPS_PER_S_PER_PROCESS)
        if plan.max_operations is not None:
            seconds = min(seconds, plan.max_operations / highest_rate)
    elif plan.max_operations is not None:
        yield plan.max_operations // (
            _MIN_OPERATIONS_PER_PROCESS if plan.batch_size == 1 else _MIN_ROWS_PER_PROCESS_IF_BATCHING
        )
    if seconds < _MIN_MULTIPROCESS_DURATION_S:
        yield 1


def python_bottleneck_advice(plan: PhasePlan, driver: DriverBase) -> str:
    """Return advice for the user when Python was the bottleneck of a phase."""
    if not plan.shard.is_unsharded:
        return _scaling_advice_for_sharded_run(plan.shard.count)
    if not plan.can_split_across_processes:
        return "lower the load, because --workers cannot divide this kind of run"
    if max_auto_processes(driver) == 1:
        return _too_few_cores_advice()
    if plan.clients == 1:
        return f"use more processes with --workers auto, which needs at least --threads {2 * _MIN_CLIENTS_PER_PROCESS}"
    if driver.keeps_data and choose_process_count(plan, driver) > 1:
        return "use more processes with --workers auto"
    return "use more processes with --workers N (--workers auto would take only one here)"


def _too_few_cores_advice() -> str:
    if max_processes() == 1:
        return "use a machine with more cores, and --workers auto"
    return "use a machine that the server does not share, or more processes with --workers N"


def _scaling_advice_for_sharded_run(count: int) -> str:
    if count >= max_processes():
        return "use a machine with more cores, or more machines"
    return f"use more than these {count} processes, each with a core of its own"
