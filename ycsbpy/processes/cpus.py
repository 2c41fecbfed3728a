"""The number of CPUs that this process can use, and how busy the machine is."""

from __future__ import annotations

import os
from pathlib import Path

__all__ = ["machine_ticks", "usable_cpus"]


def usable_cpus() -> int:
    """The CPUs that this process may run on. Where the system does not tell (macOS), all CPUs of the machine."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def machine_ticks() -> dict[str, float]:
    """The time of all cores of this machine, and how much of it they were busy. A server knows only its own part."""
    try:
        with Path("/proc/stat").open("rb") as file:
            ticks = [*map(float, file.readline().split()[1:9])]
    except (OSError, ValueError):
        return {}
    return {"machine_ticks": sum(ticks), "machine_busy_ticks": sum(ticks) - sum(ticks[3:5])}
