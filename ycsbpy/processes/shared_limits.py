"""The limits that the workers of a job divide among themselves: concurrent logins, and the cores of a machine."""

from __future__ import annotations

import os
from contextvars import ContextVar

from ycsbpy.processes.cpus import usable_cores

__all__ = ["MAX_LOGINS", "WORKERS", "WORKERS_ON_HOST", "can_use_all_cores", "max_engine_threads", "max_logins"]

MAX_LOGINS = 16
"""The limit on concurrent logins. More would overflow the server's listen backlog."""

WORKERS = ContextVar("workers", default=1)
WORKERS_ON_HOST = ContextVar("workers on this host", default=1)


def max_logins() -> int:
    """Return this process's share of the concurrent logins. With more than ``MAX_LOGINS`` workers, they take turns."""
    return max(1, MAX_LOGINS // WORKERS.get())


def can_use_all_cores() -> bool:
    """Return whether neither CPU affinity nor a CPU quota restricts this process."""
    return usable_cores() == os.cpu_count()


def max_engine_threads() -> int:
    """Return this process's share of the cores, within a container's CPU quota."""
    return -(-usable_cores() // WORKERS_ON_HOST.get())
