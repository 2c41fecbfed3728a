"""Finds the bottleneck of a benchmark phase, for all databases except TiKV.

Latency is split into components, such as network, lock waits and disk reads. Rules examine the components from largest
to smallest. A component is reported only if it is abnormally slow, because even a healthy run spends its time
somewhere.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.diagnosis import call_rules, lock_rules, wait_rules, work_rules
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.call_rules import client_finding, detect_too_few_clients
from ycsbpy.diagnosis.client_waits import busiest_thread_load
from ycsbpy.diagnosis.common_findings import MIN_BOTTLENECK_TIME_FRACTION, other_traffic_finding
from ycsbpy.diagnosis.server_breakdown import count_round_trips
from ycsbpy.measure.client_cpu import client_bottleneck_of
from ycsbpy.measure.diagnosis import (
    CLIENT_LATENCY_COMPONENTS,
    SLOW_NETWORK_RULE_ID,
    UNEXPLAINED_LATENCY_COMPONENTS,
    Finding,
)
from ycsbpy.measure.outages.stalls import has_outage
from ycsbpy.measure.problems import BUSY_MACHINE_TITLE
from ycsbpy.measure.summary import has_missed_target
from ycsbpy.measure.waits import WAIT_CATEGORY_BY_ACTIVITY

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.diagnosis.server_metrics import Rule, RulesByLatencySource, ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown

_MIN_TIME_FRACTION_TO_DIAGNOSE = 0.1
"""The fraction of the total service time that an operation type must account for to be diagnosed."""


def detect_large_results(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    return call_rules.detect_large_results(
        server.phase_metrics, server.statement_profiles_of(operation), server.counters.record_bytes
    )


def detect_many_round_trips(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    return call_rules.detect_many_round_trips(server.phase_metrics, server.statement_profiles_of(operation))


def _detect_slow_network(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    run = server.phase_metrics
    trips = count_round_trips(server.statement_profiles_of(operation), run.summary)
    is_local = "machine_ticks" in server.counters.growth  # they are read only for such a server
    return call_rules.detect_slow_network(run, operation, server.round_trip_ns, is_local=is_local, counted_trips=trips)


def _explain_client(server: ServerMetrics, _: Breakdown) -> BottleneckCause | None:
    return None if (finding := client_finding(server.phase_metrics)) is None else BottleneckCause(finding)


_LOCK_LATENCY_COMPONENTS = ("lock_waits", "locks")
_RESULT_SIZE_AND_ROUND_TRIP_RULES = (detect_large_results, detect_many_round_trips)
_EXPENSIVE_STATEMENT_RULES = (
    work_rules.detect_slow_command,
    work_rules.detect_wasteful_scans,
    wait_rules.detect_frequent_cache_misses,
    detect_large_results,
)
_DETECTORS_BY_LATENCY_SOURCE: RulesByLatencySource = {
    CLIENT_LATENCY_COMPONENTS: (
        work_rules.detect_slow_command,
        *_RESULT_SIZE_AND_ROUND_TRIP_RULES,
        _explain_client,
    ),
    ("network",): (detect_many_round_trips, _detect_slow_network),
    ("running",): (*_EXPENSIVE_STATEMENT_RULES, work_rules.detect_slow_statement, detect_many_round_trips),
    _LOCK_LATENCY_COMPONENTS: (lock_rules.detect_conflicts,),
    ("log",): (wait_rules.detect_slow_syncs, *_RESULT_SIZE_AND_ROUND_TRIP_RULES),
    ("replicas",): (wait_rules.detect_slow_replicas, *_RESULT_SIZE_AND_ROUND_TRIP_RULES),
    ("disk",): (work_rules.detect_wasteful_scans, wait_rules.diagnose_cache_misses, work_rules.detect_slow_statement),
    ("queues",): (
        work_rules.detect_slow_command,
        wait_rules.detect_latch_contention,
        *_RESULT_SIZE_AND_ROUND_TRIP_RULES,
    ),
    ("sleep",): (work_rules.diagnose_sleep_call_in_sql,),
    ("other_waits",): (detect_large_results, work_rules.detect_slow_statement),
    UNEXPLAINED_LATENCY_COMPONENTS: (
        wait_rules.detect_exhausted_pooler,
        *_EXPENSIVE_STATEMENT_RULES,
        detect_many_round_trips,
    ),
    ("scenario",): (),
}
"""Maps latency components, such as ``network``, to the diagnosis rules that can explain time spent there. The rules are
tried in order until one returns a finding."""


class _LatencyContribution(NamedTuple):
    """The total time that one operation type spent on one source of latency, such as locks or the network."""

    total_ns: float
    latency_breakdown: Breakdown
    component_names: tuple[str, ...]

    @property
    def is_worth_diagnosing(self) -> bool:
        """Whether this source of latency, such as lock waits, accounts for at least a quarter of the operation's
        latency.

        An overloaded client inflates the latency, which would make server problems look small. So the client's wait for
        a CPU is subtracted first (up to half of the latency).
        """
        service_ns = self.latency_breakdown.service_ns
        return self.latency_breakdown.of(*self.component_names) >= MIN_BOTTLENECK_TIME_FRACTION * max(
            service_ns / 2, service_ns - self.latency_breakdown.of("core")
        )


def find_server_bottlenecks(server: ServerMetrics) -> list[BottleneckCause]:
    """Apply the server diagnosis rules, and return the causes in order of importance."""
    run = server.phase_metrics
    relevant = [each for each in run.latency_breakdowns if each.operation in run.operations_to_diagnose] or [
        each
        for each in run.latency_breakdowns
        if each.service_ns * each.count
        >= min(_MIN_TIME_FRACTION_TO_DIAGNOSE, 1 / len(run.latency_breakdowns)) * run.total_service_ns
    ]
    components = [one for one in _latency_component_times(server, relevant) if one.is_worth_diagnosing]
    if not run.has_successful_operations:  # nothing can be tuned, but a lock may be the reason
        return _diagnose_latency_components(
            [
                one
                for one in components
                if one.component_names == _LOCK_LATENCY_COMPONENTS and one.latency_breakdown.of("lock_waits")
            ],
            server,
        )[-1:]
    causes = _diagnose_latency_components(components, server)
    if not any(cause.finding.rule == "conflicts" for cause in causes):
        causes += filter(None, [lock_rules.detect_frequent_aborts(server)])
    if traffic := detect_non_benchmark_traffic(server):
        causes.append(BottleneckCause(traffic))
    if not causes and components and components[0].component_names == UNEXPLAINED_LATENCY_COMPONENTS:
        causes += filter(
            None, [_find_cause_of_latency(components[0], [work_rules.detect_latency_of_unknown_cause], server)]
        )
    if not causes or causes[0].finding.rule == SLOW_NETWORK_RULE_ID:
        last = None if causes else client_finding(run) or detect_busy_machine(server)
        can_use_more = not client_bottleneck_of(run.summary) and (run.summary.target or not server.is_machine_saturated)
        if last is None and can_use_more:
            last = detect_too_few_clients(run, has_write_timings=server.has_write_timings)
        if last is not None:
            causes.append(BottleneckCause(last))
    return causes


def _rules_of(server: ServerMetrics) -> RulesByLatencySource:
    return {**_DETECTORS_BY_LATENCY_SOURCE, **server.own_rules}


def _latency_component_times(server: ServerMetrics, operations: Iterable[Breakdown]) -> list[_LatencyContribution]:
    """Return how much time each operation type spent on each source of latency, such as locks or the network, largest
    first."""
    components = (
        _LatencyContribution(each.of(*parts) * each.count, each, parts)
        for each in operations
        for parts in _rules_of(server)
    )
    return sorted(components, key=lambda component: -component.total_ns)


def _diagnose_latency_components(
    components: Sequence[_LatencyContribution], server: ServerMetrics
) -> list[BottleneckCause]:
    """Find the main bottleneck by examining the sources of latency, largest first.

    If the client is short of CPU, keep searching and return the next bottleneck too. The real cause may be a busy
    server on the same machine.
    """
    causes: list[BottleneckCause] = []
    for component in components:
        cause = _find_cause_of_latency(component, _rules_of(server)[component.component_names], server)
        if cause is not None and cause.finding.rule != "client_cpu":
            found = (
                [*_explain_long_held_locks(component, server), cause]
                if component.component_names == _LOCK_LATENCY_COMPONENTS
                else [cause]
            )
            is_largest_part = component.latency_breakdown.of(
                *component.component_names
            ) >= component.latency_breakdown.of(*CLIENT_LATENCY_COMPONENTS)
            return [*found, *causes] if is_largest_part else [*causes, *found]
        causes = causes or [*filter(None, [cause])]
    return causes


def _find_cause_of_latency(
    component: _LatencyContribution, rules: Sequence[Rule], server: ServerMetrics
) -> BottleneckCause | None:
    cause = next(filter(None, (rule(server, component.latency_breakdown) for rule in rules)), None)
    if cause is None:
        return None
    finding = replace(cause.finding, explains_ns=component.total_ns / server.phase_metrics.operation_count)
    return cause._replace(finding=finding, operation=component.latency_breakdown.operation)


def _explain_long_held_locks(locks: _LatencyContribution, server: ServerMetrics) -> list[BottleneckCause]:
    """Find out why transactions hold their locks for so long, for example because of a full scan or a slow fsync.

    This diagnoses the activity on which the lock holders spend the most time, apart from their own lock waits. Return a
    list with the one cause, or an empty list if none is found.
    """
    holder = server.most_common_lock_holder_state
    if not lock_rules.may_have_slow_lock_holders(server, locks.latency_breakdown):
        return []
    components = [
        component
        for component in _latency_component_times(server, server.phase_metrics.latency_breakdowns)
        if component.component_names != _LOCK_LATENCY_COMPONENTS
    ]
    if holder in WAIT_CATEGORY_BY_ACTIVITY:
        part = "tidb" if server.counters.is_tidb else WAIT_CATEGORY_BY_ACTIVITY[holder]
        components = [component for component in components if part in component.component_names]
    else:
        components = [component for component in components if component.latency_breakdown is locks.latency_breakdown]
    if not components:  # TiDB's sessions were sampled, but its counters could not be read
        return []
    largest = components[0]
    if largest.component_names in (
        CLIENT_LATENCY_COMPONENTS,
        UNEXPLAINED_LATENCY_COMPONENTS,
    ):
        # On a busy machine, these hide the work of a server.
        cause = _find_cause_of_latency(largest, [work_rules.detect_wasteful_scans], server)
    else:
        cause = _find_cause_of_latency(
            largest._replace(total_ns=largest.total_ns + locks.total_ns),
            _rules_of(server)[largest.component_names],
            server,
        )
    return [] if cause is None else [cause]


def detect_non_benchmark_traffic(server: ServerMetrics) -> Finding | None:
    """Detect that the server receives many requests from other clients."""
    counters, run = server.counters, server.phase_metrics
    in_server_ns = run.time_spent_on(*server.work_components, *UNEXPLAINED_LATENCY_COMPONENTS).mean_ns
    for counter in ("requests", "writes") if run.covers_all_shards and counters.seconds else ():
        others, received = (
            server.request_count_of_other_programs(counter) / counters.seconds - run.probe_qps,
            counters.counter_delta(counter) / counters.seconds,
        )
        if found := other_traffic_finding(others, received, f"{counter} per second to the server", in_server_ns / 2):
            return found
    return None


def detect_busy_machine(server: ServerMetrics) -> Finding | None:
    """Detect that the server and client share a saturated machine, so that more clients would not help."""
    run = server.phase_metrics
    meets_target = run.summary.target and not has_missed_target(run.summary)
    if meets_target or not server.counters.servers or has_outage(run.summary):
        return None
    # A server thread that the client preempts is sampled as sending its result, which is among the other waits.
    needs_cores_ns = run.time_spent_on(
        *CLIENT_LATENCY_COMPONENTS, *server.work_components, "other_waits", *UNEXPLAINED_LATENCY_COMPONENTS
    ).mean_ns
    if (
        not server.is_machine_saturated
        or run.mean_operations_in_flight <= 2
        or needs_cores_ns < run.mean_service_ns / 2
    ):
        return None
    evidence = f"the server shares this machine with the client, and it is {server.machine_cpu_fraction:.0%} busy"
    if run.time_spent_on("core").mean_ns >= MIN_BOTTLENECK_TIME_FRACTION * run.mean_service_ns:
        evidence += f"; the client waits for a core {busiest_thread_load(run.summary).waiting:.0%} of the time"
    return Finding("other_programs", BUSY_MACHINE_TITLE, evidence, "Give the server a machine of its own")
