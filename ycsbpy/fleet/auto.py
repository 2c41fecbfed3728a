"""Decides how many processes ``--workers auto`` uses."""

from __future__ import annotations

import math
import sys
from typing import TYPE_CHECKING

from ycsbpy.jobs.plans import phase_plans
from ycsbpy.processes.cpus import usable_cores
from ycsbpy.processes.memory_limit import memory_limit
from ycsbpy.runner.native_choice import not_native

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.jobs.database import Database
    from ycsbpy.jobs.job import Job
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["useful_processes"]

_CLIENTS_EACH = 2
_BYTES_EACH = 200 * 2**20
_RATE_EACH = 1000
"""Operations a second that one process surely sends, also if each has many calls."""
_OPERATIONS_EACH = 10_000
_RECORDS_IN_BLOCKS_EACH = 100_000
_LEAST_S = 3.0
"""With less work than these, the start of a process takes longer than the process saves."""


def useful_processes(job: Job, database: Database) -> int:
    """The number of processes among which a job is worth dividing."""
    plan = phase_plans(job, load_first=False)[-1]
    if not sys.executable or not database.capabilities.keeps_data:  # each process would have a database of its own
        return 1
    if not not_native(database.driver(), job.workload, plan) and job.workload.native_source is not None:
        return 1  # the engine uses all cores by itself
    limits = [usable_cores(), memory_limit() // _BYTES_EACH]
    if job.search is None:  # a search chooses its clients and rates
        limits += [plan.clients // _CLIENTS_EACH, *_limits_by_work(plan)]
    return max(1, min(limits))


def _limits_by_work(plan: PhasePlan) -> Iterator[int]:
    seconds = plan.seconds or math.inf
    if highest_rate := max((rate for _, rate in plan.target_points), default=plan.target):
        yield math.ceil(highest_rate / _RATE_EACH)
        if plan.count is not None:
            seconds = min(seconds, plan.count / highest_rate)
    elif plan.count is not None:
        yield plan.count // (_OPERATIONS_EACH if plan.batch == 1 else _RECORDS_IN_BLOCKS_EACH)
    if seconds < _LEAST_S:
        yield 1
