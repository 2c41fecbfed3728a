"""Decides whether the client's own CPU time has limited a phase, and what would help."""

from __future__ import annotations

import platform
from typing import TYPE_CHECKING

from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.processes.cpus import usable_cores

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

PYTHON_CPU_SATURATION_THRESHOLD = 0.9
"""The fraction of one core above which Python clients are CPU-bound, because they share one interpreter."""


def is_client_bound(summary: Summary) -> bool:
    """Whether the client, or one of several load generators, had no CPU time left for a higher rate."""
    if is_delayed_by_python(summary):
        return True
    if summary.engine == "native" and summary.client_load is None:  # a binding's CPU time may be its database's
        return False
    clients = [(one.load, one.cpu) for one in summary.load_generators]
    clients = clients or [(summary.client_load, summary.cpu_ns / max(1, summary.elapsed_ns))]
    return any(load.is_limit if load is not None else cpu >= PYTHON_CPU_SATURATION_THRESHOLD for load, cpu in clients)


def advice_for_cpu_bound_client(summary: Summary) -> str:
    """Return what a CPU-bound load generator needs for a higher rate: more cores, threads, processes or machines.

    More processes are advised only if Python is the limit, because the native engine can use all cores from one
    process.
    """
    if _uses_all_cores(summary):
        return "a machine with more cores, or more machines"
    if summary.engine != "native" or is_delayed_by_python(summary):
        if summary.load_generators:
            return f"more than these {len(summary.load_generators)} processes, each with a core of its own"
        return "more cores or a machine of its own, or more processes (--workers N)"
    load = summary.client_load
    if load is not None and load.waiting < HIGH_CPU_WAIT_FRACTION:
        return "more threads (native.threads), each with a core"
    return "more cores or a machine of its own"


def _uses_all_cores(summary: Summary) -> bool:
    """Whether the client has a thread for each core of this machine, so that more workers or threads cannot help."""
    loads = [summary.client_load]
    if summary.load_generators:
        loads = [one.load for one in summary.load_generators if one.host == platform.node()]
    if summary.engine != "native" or is_delayed_by_python(summary):  # Python uses one core in each process
        return len(loads) >= usable_cores()
    return sum(load.threads for load in loads if load is not None) >= usable_cores()


def is_delayed_by_python(summary: Summary) -> bool:
    return has_observed(summary, ProblemKind.DELAYED_BY_PYTHON)
