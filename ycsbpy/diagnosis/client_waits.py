"""Estimates how much latency the load generator itself adds.

A response can wait for a busy client thread, and the thread can wait for a CPU. Neither wait can be timed directly, so
both are estimated from the thread's utilisation. The estimates never exceed the latency that other measurements leave
unexplained.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.measure.client_cpu import MAX_TURN_NS, client_bottleneck_of
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.diagnosis import PARTS, Breakdown
from ycsbpy.measure.facts import has_observed
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.summary import has_missed_target

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.summary import Summary

_SLOW_SCENARIO_CODE_NS = 1_000_000


def with_latency_components(breakdown: Breakdown, parts_ns: Mapping[str, float]) -> Breakdown:
    """Return a copy of a latency breakdown in which the components in ``parts_ns`` are added or replaced."""
    parts = {**breakdown.parts_ns, **parts_ns}
    return replace(breakdown, parts_ns={part: round(parts[part]) for part in PARTS if parts.get(part, 0) >= 1})


def busiest_thread_load(summary: Summary) -> ClientLoad:
    """Return the CPU load of the busiest client thread. Python threads that share an interpreter count as one."""
    processes = max(1, len(summary.load_generators))
    cpu = min(1.0, summary.cpu_ns / max(1, summary.elapsed_ns) / processes)
    return summary.client_load or ClientLoad(processes, cpu, 0.0)


def is_builtin_scenario(summary: Summary) -> bool:
    """Return whether the phase ran a built-in scenario, such as ``tpcc``. If so, the diagnosis must not advise the user
    to change the scenario's code."""
    calls = (call for each in summary.calls.values() for call in (*each.statements.values(), *each.key_calls.values()))
    files = {location.partition(":")[0] for call in calls for location in call.places}
    return bool(files) and files <= {path.name for path in builtin_scenario_paths().values()}


def thread_time_fraction_in_scenario_code(summary: Summary) -> float:
    """Return the fraction of a client thread's time that was spent in the scenario script's own Python code.

    Return 0 if the script did not noticeably delay the other clients on its thread.
    """
    load = busiest_thread_load(summary)
    scenario_ns = sum(counts.own_ns for counts in summary.calls.values())
    share = scenario_ns / (max(1, summary.elapsed_ns) * load.threads)
    is_long = any(
        counts.own_ns >= _SLOW_SCENARIO_CODE_NS * summary.by_kind[name].done > 0
        for name, counts in summary.calls.items()
        if name in summary.by_kind
    )
    is_awaited = share > 1.1 and load.cpu + load.waiting > 0.5  # code that keeps the thread cannot overlap
    return (
        min(1.0, share) if has_observed(summary, ProblemKind.DELAYED_BY_PYTHON) and is_long and not is_awaited else 0.0
    )


def add_client_side_delays(
    breakdowns: Sequence[Breakdown], summary: Summary, unexplained_part: str
) -> tuple[Breakdown, ...]:
    """Return copies of the latency breakdowns, with two estimated delays inside the load generator added:

    - The time that responses wait for a busy client thread.
    - The time that the client thread waits for a CPU.

    ``unexplained_part`` names the component that holds latency with no known cause. The delays are subtracted from that
    component, so each total stays the same.
    """
    load = busiest_thread_load(summary)
    busy = min(1.0, load.cpu + load.waiting + thread_time_fraction_in_scenario_code(summary))
    rest_ns = sum(each.parts_ns.get(unexplained_part, 0) * each.count for each in breakdowns)
    if not busy or not rest_ns:
        return tuple(breakdowns)
    calls_ns = sum((each.service_ns - each.of("scenario")) * each.count for each in breakdowns)
    if client_bottleneck_of(summary) and (not summary.target or has_missed_target(summary)):
        # The client has set the pace, so responses come in bursts, and wait whenever the thread is busy.
        waited_ns = busy * calls_ns
    else:  # a single-server queue with at most one response per client (Schweitzer's formula)
        clients = max(1.0, summary.clients / load.threads)
        scenario_ns = sum(each.of("scenario") * each.count for each in breakdowns)
        busy_ns = busy * summary.elapsed_ns * load.threads
        waited_ns = busy_ns / (1 - busy * (clients - 1) / clients or 1) - min(scenario_ns, busy_ns)
        # All responses may arrive during a wait for a core, but that wait does not grow with their latency.
        each_ns = (each.count * min(each.service_ns - each.of("scenario"), MAX_TURN_NS) for each in breakdowns)
        waited_ns = max(waited_ns, load.waiting * sum(each_ns))
    # An operation can wait only while the thread is busy. At low rates, the busy time coincides with the operations.
    max_fraction = min(1.0, busy * max(1.0, summary.elapsed_ns * load.threads / calls_ns))
    thread, for_core = "engine" if summary.engine == "native" else "python", min(1.0, load.waiting / busy)

    def with_waits(each: Breakdown) -> Breakdown:
        left_ns = each.parts_ns.get(unexplained_part, 0)
        ns = min(left_ns, left_ns * waited_ns / rest_ns, max_fraction * (each.service_ns - each.of("scenario")))
        return with_latency_components(
            each, {thread: ns * (1 - for_core), "core": ns * for_core, unexplained_part: left_ns - ns}
        )

    return tuple(map(with_waits, breakdowns))
