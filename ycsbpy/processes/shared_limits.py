"""Divides CPU cores and the allowed number of concurrent database logins among a job's worker processes."""

import os
from contextvars import ContextVar

from ycsbpy.processes.cpus import usable_cores

MAX_CONCURRENT_LOGINS_PER_JOB = 16
"""The limit on concurrent logins. More would overflow the server's listen backlog."""

WORKER_COUNT = ContextVar("workers", default=1)
WORKERS_ON_HOST = ContextVar("workers on this host", default=1)


def max_concurrent_logins() -> int:
    """Return how many database logins this worker may run at once: its share of ``MAX_CONCURRENT_LOGINS_PER_JOB``, but
    at least 1.

    If there are more workers than ``MAX_CONCURRENT_LOGINS_PER_JOB``, the parent process enforces the limit by making
    them take turns.
    """
    return max(1, MAX_CONCURRENT_LOGINS_PER_JOB // WORKER_COUNT.get())


def can_use_all_cores() -> bool:
    """Return whether neither CPU affinity nor a CPU quota restricts this process."""
    return usable_cores() == os.cpu_count()


def max_engine_threads() -> int:
    """Return the thread limit of this worker's native engine: the usable cores, divided among the workers on the
    host."""
    return -(-usable_cores() // WORKERS_ON_HOST.get())
