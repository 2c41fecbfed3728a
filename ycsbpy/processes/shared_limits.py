"""The limits that the workers of a job divide among themselves: concurrent logins, and the cores of a machine."""

from __future__ import annotations

import os
from contextvars import ContextVar

from ycsbpy.processes.cpus import usable_cores

__all__ = ["MAX_LOGINS", "WORKERS", "WORKERS_ON_HOST", "can_use_all_cores", "max_engine_threads", "max_logins"]

MAX_LOGINS = 16
"""More concurrent logins would overflow the server's queue of new connections."""

WORKERS = ContextVar("workers", default=1)
WORKERS_ON_HOST = ContextVar("workers on this host", default=1)


def max_logins() -> int:
    """How many connections this process may open at a time. More workers than ``MAX_LOGINS`` also take turns."""
    return max(1, MAX_LOGINS // WORKERS.get())


def can_use_all_cores() -> bool:
    """Return whether neither CPU affinity nor a CPU quota restricts this process."""
    return usable_cores() == os.cpu_count()


def max_engine_threads() -> int:
    """This process's share of the cores, within the CPU quota of a container."""
    return -(-usable_cores() // WORKERS_ON_HOST.get())
