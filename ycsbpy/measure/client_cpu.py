"""Decides whether the client was the bottleneck of a phase, and what would help.

``judge_client`` is the only rule for this. Its verdict is stored in ``Summary.client_bottleneck``, and the headline,
"Why", the capacity search, comparisons and sweeps only show it.
"""

import platform
from dataclasses import replace
from enum import StrEnum
from typing import TYPE_CHECKING

from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION
from ycsbpy.measure.diagnosis import MIN_RUN_SECONDS_FOR_DIAGNOSIS, get_server_counters
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.summary import has_missed_target
from ycsbpy.ops import TOTAL
from ycsbpy.processes.cpus import usable_cores

if TYPE_CHECKING:
    from ycsbpy.measure.count_types import ClientLoad
    from ycsbpy.measure.summary import Summary

BUSY_MACHINE_ADVICE = "stop other programs, or give the client a machine of its own"
MAX_TURN_NS = 100_000_000
"""A thread gets its next turn on a core within this time, which is also the default period of a container's quota."""
_SATURATED_FRACTION = 0.9
"""A thread has no time left if it runs, or waits for a core, for this fraction of the time."""
_STARVED_FRACTION = 0.6
"""A thread that waits for a core for this fraction of the time delays most operations."""
_MIN_LATENCY_FRACTION = 0.25
"""Waits for a core matter if they can explain this fraction of the mean latency."""
_MIN_WAIT_PER_OPERATION_NS = 100_000
"""Even an idle machine takes a part of this time to wake a thread."""


class ClientBottleneck(StrEnum):
    """The values of ``Summary.client_bottleneck``, as stored in reports."""

    NONE = ""
    PYTHON = "python"
    """Operations waited for Python, as the warning "Delayed by Python" says."""
    CPU = "cpu"
    """A thread of the client had no CPU time left."""
    CORE = "core"
    """A thread of the client mostly waited for a core."""


def judge_client(summary: Summary, *, is_warmed_up: bool = False) -> ClientBottleneck:
    """Decide from the client's own measurements whether it, or any of its load generators, has limited a phase."""
    if is_delayed_by_python(summary):
        return ClientBottleneck.PYTHON
    if summary.seconds < MIN_RUN_SECONDS_FOR_DIAGNOSIS and not (is_warmed_up or has_missed_target(summary)):
        return ClientBottleneck.NONE  # during start-up, a client always looks busy
    loads = list(filter(None, [summary.client_load, *(one.load for one in summary.load_generators)]))
    if not loads:
        return ClientBottleneck.CPU if _has_saturated_process(summary) else ClientBottleneck.NONE
    for load in loads:
        if is_limiting_load(load, summary):
            return ClientBottleneck.CORE if load.waiting >= load.cpu else ClientBottleneck.CPU
    return ClientBottleneck.NONE


def with_client_verdict(summary: Summary) -> Summary:
    return replace(summary, client_bottleneck=judge_client(summary).value)


def client_bottleneck_of(summary: Summary) -> str:
    """Return the stored verdict on a phase's client. A phase that is not concluded yet is judged now."""
    return judge_client(summary) if summary.client_bottleneck is None else summary.client_bottleneck


def is_limiting_load(load: ClientLoad, summary: Summary) -> bool:
    """Whether the thread with this ``load`` had no time left, or its waits for a core have shaped the latencies."""
    if load.cpu + load.waiting >= _SATURATED_FRACTION:
        return True
    total = summary.series.get(TOTAL)
    if total is None or not total.count:
        return False
    service_ns = total.service.sum_ns / total.count
    if load.waiting >= _STARVED_FRACTION and not _may_wait_for_own_server(summary):
        return load.waiting * min(service_ns, MAX_TURN_NS) >= _MIN_LATENCY_FRACTION * service_ns
    # At a low rate, even a starved thread mostly sleeps. But each of its waits then delays an operation.
    wait_ns = load.waiting * summary.elapsed_ns * load.threads / max(1, summary.accounting.done)
    latency_ns = total.latencies().sum_ns / total.count
    is_long = wait_ns >= max(_MIN_WAIT_PER_OPERATION_NS, _MIN_LATENCY_FRACTION * latency_ns)
    return is_long and _has_missed_reachable_slo(summary)


def _may_wait_for_own_server(summary: Summary) -> bool:
    """Whether the clients send as fast as they can to a server that may take all cores of their machine.

    A client with time left then waits for that server, also when it waits for a core.
    """
    if summary.target:
        return False
    counters = None if summary.diagnosis is None else get_server_counters(summary.diagnosis)
    if counters is None or not counters.servers:
        return True
    has_one_thread = bool(counters.counter_increase_by_label("command_s"))  # only Redis has this counter
    return "machine_ticks" in counters.growth and not has_one_thread


def _has_missed_reachable_slo(summary: Summary) -> bool:
    """Whether a latency SLO was missed, although the server's usual response was quick enough for it."""
    usual_ns = summary.series[TOTAL].service.value_at_percentile(50)
    missed = (one.objective for one in summary.objectives if one.value is not None and one.value > one.objective.limit)
    return any(slo.is_for_latency and usual_ns < slo.limit for slo in missed)


def _has_saturated_process(summary: Summary) -> bool:
    """Whether Python clients whose threads were not measured have used all of their interpreter's core.

    That time may belong to a database in this process. So it counts only if the target rate was missed.
    """
    cores = [one.cpu for one in summary.load_generators] or [summary.cpu_ns / max(1, summary.elapsed_ns)]
    return summary.engine != "native" and max(cores) >= _SATURATED_FRACTION and has_missed_target(summary)


def describe_client_bottleneck(summary: Summary) -> str:
    """Say how the client has limited a phase, and what would help; empty if it has not."""
    verdict = client_bottleneck_of(summary)
    if verdict == ClientBottleneck.PYTHON:
        return "Python was the bottleneck"  # its own warning has the advice
    if verdict == ClientBottleneck.CORE:
        return f"this client lacked a core: {BUSY_MACHINE_ADVICE}"
    return verdict and f"this client's CPU was the bottleneck: give it {advice_for_cpu_bound_client(summary)}"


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
