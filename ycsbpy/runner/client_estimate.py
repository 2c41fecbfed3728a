"""Estimates whether more clients would raise the throughput, and how many are needed.

All "too few clients" advice comes from here. It is given only if there is no sign of lock contention or an overloaded
database, because more clients would not help with those.

The estimate uses Little's law: 1,000 operations per second at 10 ms each keep 10 clients busy. Treat it as a minimum,
because latency grows with the load.
"""

import math
from itertools import islice
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.count_types import HIGH_CPU_WAIT_FRACTION
from ycsbpy.measure.diagnosis import FEW_CLIENTS, Finding
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.outages.stalls import total_stall_ns
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.skipped_records import count_already_loaded_records
from ycsbpy.ops import READING_KINDS, TOTAL
from ycsbpy.runner.contention import describe_contention
from ycsbpy.wording import format_count, format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window
    from ycsbpy.runner.plan import PhasePlan

_MIN_OPS_FOR_RELIABLE_MEAN = 20
"""The number of operations that a measurement window needs for its mean latency to be reliable."""
_MAX_WINDOWS_FOR_INITIAL_LATENCY = 60
_MIN_STALL_LATENCY_NS = NS_PER_SECOND
"""A latency this high counts as a stall, which makes the mean unrepresentative."""
_MAX_SLOWDOWN_SINCE_START = 1.5
"""The cluster has slowed down if the mean service time exceeds its initial value by this factor."""
_FAILED_SERIES_SUFFIXES = ("-FAILED", "-UNKNOWN")
_HIGH_CLIENT_UTILIZATION = 0.8
_MAX_SERVER_DOWNTIME_FRACTION = 0.1
"""The fraction of a phase for which the server may be unresponsive. Beyond it, the mean latency is too distorted to
recommend a client count."""
_SCRIPT_BOTTLENECK_THRESHOLD = 0.75
"""If a scenario's own code and sleeps take this fraction of its operation time, the script counts as the bottleneck,
rather than the database."""
_SLOW_WRITE_THRESHOLD_NS = 4_000_000
"""Writes are classified as slow if their median latency exceeds that of reads by this much. That suggests a slow disk
or replica."""
_WRITE_BOTTLENECK_THRESHOLD = 0.4
"""The fraction of the total latency above which slow writes are suspected to be the bottleneck. Adding clients may not
help in that case, so it is advised only if server metrics show where writes spend their time."""
_EXPENSIVE_OP_MIN_DB_CALLS = 20
"""An operation counts as large if it makes this many database calls, or reads this many keys. Large operations are
inherently slow, so they trigger no "too few clients" warning during a run."""
_MAX_MEAN_SEND_DELAY_NS = 100_000_000
_LATENCY_RATIO_IMPLYING_QUEUEING, _LATENCY_RATIO_IMPLYING_QUEUEING_IF_IDLE = 2, 6
"""The ratios of median to minimum latency that indicate queueing in the database.

The threshold is normally 2. It is 6 if the server's metrics show spare capacity.
"""
_SUGGESTED_CLIENT_COUNT_FACTOR = 4


def clients_needed(rate: float, service_ns: float) -> int:
    """Return the number of clients needed to sustain a rate at the given latency.

    The number includes spare clients for random bursts, so that at most 0.15 % of requests find all clients busy
    (Erlang's C formula).
    """
    busy = rate * service_ns / NS_PER_SECOND
    return math.ceil(busy + 3 * math.sqrt(busy) + 2)


def client_limit_problem(plan: PhasePlan) -> Problem:
    """Return the warning that operations have waited for a client despite ``--threads auto``."""
    clients = format_count(plan.clients_in_all_processes or plan.clients, "client")
    return make_problem(
        ProblemKind.FEW_CLIENTS,
        f"--threads auto reached its limit of {clients}, so operations waited for a free one; "
        "a lower --target or tikv.timeout needs fewer",
    )


def records_per_call(summary: Summary) -> float:
    """Return the number of records per batch. If the phase used several batch sizes, return the mean."""
    records = sum(summary.records_by_kind.values()) + count_already_loaded_records(
        summary.calls, summary.records_by_kind
    )
    return records / summary.accounting.ok if records and summary.accounting.ok else summary.batch


def diagnose_too_few_clients(
    summary: Summary, stores: int = 1, *, has_headroom: bool | None = None, has_write_metrics: bool = False
) -> Finding | None:
    """Return a recommendation to add clients, or ``None`` if there is no evidence that more would help.

    The caller must first rule out two cases in which more clients are useless: the load generator was CPU-bound, or the
    target rate was already met.

    - ``stores``: the number of storage nodes.
    - ``has_headroom``: True if server metrics show no queueing, False if they show some, ``None`` without metrics.
    - ``has_write_metrics``: whether server metrics show where writes spend their time.
    """
    mean_ns, rate = _mean_service_ns(summary), _peak_target_rate(summary)
    is_worthless = not summary.accounting.ok or facts_of(summary).limits.has_too_many_misses(summary.by_kind)
    if not mean_ns or is_worthless or describe_contention(summary) or is_machine_busy(summary):
        return None
    busy = rate * mean_ns / NS_PER_SECOND if rate else _mean_in_flight(summary)
    if busy < _HIGH_CLIENT_UTILIZATION * summary.clients:
        return None
    if not _is_limited_by_user_code(summary) and (
        has_stall_or_slowdown(summary) or _may_database_be_saturated(summary, stores, has_headroom=has_headroom)
    ):
        return None
    if is_latency_dominated_by_writes(summary) and not has_write_metrics:
        return None
    if total_stall_ns(summary) >= _MAX_SERVER_DOWNTIME_FRACTION * summary.elapsed_ns > 0:
        return None
    enough = (
        max(clients_needed(rate, mean_ns), summary.clients + 1)
        if rate
        else _SUGGESTED_CLIENT_COUNT_FACTOR * summary.clients
    )
    evidence = _format_max_rate(summary.clients, mean_ns, records_per_call(summary))
    return Finding(FEW_CLIENTS, "Too few clients", evidence, f"Try --threads {enough}")


def is_machine_busy(summary: Summary) -> bool:
    """Whether the load generator often waited for a CPU core, for which more clients would only compete."""
    return summary.client_load is not None and summary.client_load.waiting >= HIGH_CPU_WAIT_FRACTION


def is_latency_dominated_by_writes(summary: Summary) -> bool:
    """Whether slow writes account for much of the total latency, which suggests a slow disk or replica.

    A write counts as slow if it takes much longer than a read, whose latency approximates the network round trip.
    """
    completed = {kind: summary.series[kind].service for kind in summary.by_kind if kind in summary.series}
    median_ns = {kind: counts.value_at_percentile(50) for kind, counts in completed.items() if counts.total}
    writes = [kind for kind in median_ns if _did_operation_write_data(summary, kind)]
    read_ns = min((ns for kind, ns in median_ns.items() if kind not in writes), default=0)
    slow = [kind for kind in writes if median_ns[kind] - read_ns >= _SLOW_WRITE_THRESHOLD_NS]
    waited_ns = sum((median_ns[kind] - read_ns) * completed[kind].total for kind in slow)
    return not _is_limited_by_user_code(summary) and waited_ns > _WRITE_BOTTLENECK_THRESHOLD * _total_service_ns(
        summary
    )


def _did_operation_write_data(summary: Summary, kind: str) -> bool:
    if kind in summary.calls:
        return summary.calls[kind].bytes_written > 0
    return kind not in READING_KINDS


def has_stall_or_slowdown(summary: Summary) -> bool:
    """Whether a stall or slowdown of the cluster, rather than too few clients, explains a missed target rate."""
    rate, mean_ns, latencies = _peak_target_rate(summary), _mean_service_ns(summary), _service_times(summary)
    if not rate or not mean_ns:
        return False
    completed = [
        part.service
        for name, part in summary.series.items()
        if name != TOTAL and not name.endswith(_FAILED_SERIES_SUFFIXES)
    ]
    count = max(1, sum(counts.total for counts in completed))
    median_ns = sum(counts.value_at_percentile(50) * counts.total for counts in completed) / count
    if rate * median_ns / NS_PER_SECOND < _HIGH_CLIENT_UTILIZATION * summary.clients:
        return True
    if max(counts.max_ns for counts in latencies) >= _MIN_STALL_LATENCY_NS and mean_ns > 2 * median_ns:
        return True
    if summary.phase == "load" and len(summary.by_kind) > 1:  # a later step does other work than the first
        return False
    early_ns = next(
        filter(None, map(_steady_state_mean_latency_ns, islice(summary.windows, _MAX_WINDOWS_FOR_INITIAL_LATENCY))),
        math.inf,
    )
    return mean_ns > _MAX_SLOWDOWN_SINCE_START * early_ns


class TooFewClientsDetector:
    """Warns once, early in a phase, if there are too few clients to reach the peak target rate."""

    def __init__(self, plan: PhasePlan, observer: ProgressObserver, current_summary: Callable[[], Summary]) -> None:
        """Prepare to check whether a phase has enough clients for its target rate. The callback ``current_summary``
        returns the phase's results so far."""
        self._plan = plan
        self._observer = observer
        self._current_summary = current_summary
        self._has_checked = False

    def warn_if_too_few_clients(self, window: Window) -> None:
        """Warn if the latency in this measurement window shows that there are too few clients for the target rate. Only
        the first window with a reliable mean is checked."""
        if self._has_checked or not (service_ns := _steady_state_mean_latency_ns(window)):
            return
        self._has_checked = True
        problem = self._detect_too_few_clients(service_ns)
        if problem is not None and self._would_more_clients_help(window):
            self._observer.problem(problem)

    def _detect_too_few_clients(self, service_ns: float) -> Problem | None:
        plan, shards = self._plan, self._plan.shard.count  # the user sets the clients of all load generators
        highest = plan.peak_shard_rate
        batch = records_per_call(self._current_summary()) if plan.load_step_sizes else plan.batch_size
        rate = highest / batch
        enough = (
            f"{format_rate(highest * shards)} per second need {clients_needed(rate, service_ns) * shards:,} (--threads)"
        )
        if rate * service_ns > plan.clients * NS_PER_SECOND:
            reach = _format_max_rate(plan.clients * shards, service_ns, batch)
            return make_problem(ProblemKind.TOO_FEW_CLIENTS, f"{reach}; {enough}")
        if plan.arrival_seed is not None and plan.clients < clients_needed(rate, service_ns):
            text = (
                f"at {format_latency(service_ns)} per operation, "
                "there will not always be a free client for random arrivals"
            )
            return make_problem(ProblemKind.FEW_CLIENTS, f"{text}; {enough}")
        return None

    def _would_more_clients_help(self, window: Window) -> bool:
        current_summary = self._current_summary()
        if _may_have_expensive_operations(current_summary):
            return False
        service_ns = sum(part.service.sum_ns for part in window.series.values())
        if service_ns >= _HIGH_CLIENT_UTILIZATION * self._plan.clients * (window.end_ns - window.start_ns):
            return diagnose_too_few_clients(current_summary) is not None
        # With free clients, the cluster is not full yet. If operations wait all the same, the client lacks CPU time.
        waited_ns = sum(part.latencies().sum_ns for part in window.series.values()) - service_ns
        return waited_ns < _MAX_MEAN_SEND_DELAY_NS * sum(
            part.count for part in window.series.values()
        ) and not describe_contention(current_summary)


def _may_have_expensive_operations(summary: Summary) -> bool:
    """Whether the operations in a user's scenario script may be inherently slow, because of locks, scans or many
    database calls.

    A live "too few clients" warning could be wrong for such operations, so that judgement is left to the final report.
    """
    counts = sum(summary.calls.values(), CallCounts())
    if counts.own_ns - counts.own_in_transactions_ns >= _SCRIPT_BOTTLENECK_THRESHOLD * _total_service_ns(summary):
        return False
    has_custom_statements = bool(counts.statements) and not counts.key_calls
    return (
        has_custom_statements
        or max(counts.calls, counts.keys_found) >= _EXPENSIVE_OP_MIN_DB_CALLS * summary.accounting.done
    )


def _format_max_rate(clients: int, service_ns: float, batch: float) -> str:
    max_rate = format_rate(clients * batch * NS_PER_SECOND / service_ns)
    unit = "per operation" if batch == 1 else f"per batch of {batch:,.0f}"
    return f"{format_count(clients, 'client')} at {format_latency(service_ns)} {unit} can reach {max_rate} per second"


def _may_database_be_saturated(summary: Summary, stores: int, *, has_headroom: bool | None) -> bool:
    """Whether requests may be queueing in the database, judging by how far the median latency exceeds the minimum.

    The minimum approximates the latency without queueing, because the queues are empty when a phase starts.
    ``has_headroom`` is whether the server's own metrics show spare capacity, or ``None`` without metrics.
    """
    if summary.clients <= max(1, stores):
        return False
    successful = [summary.series[name].service for name in summary.by_kind if name in summary.series]
    if not successful or has_headroom is False:
        return True
    spread = _LATENCY_RATIO_IMPLYING_QUEUEING_IF_IDLE if has_headroom else _LATENCY_RATIO_IMPLYING_QUEUEING
    return any(counts.value_at_percentile(50) >= spread * counts.min_ns for counts in successful if counts.total)


def _steady_state_mean_latency_ns(window: Window) -> float:
    """Return a window's mean service time, or 0 if it is unreliable: few operations, a stall, or the first window (cold
    caches)."""
    total = window.get() if window.start_ns and window.has_histograms else None
    if total is None or total.count < _MIN_OPS_FOR_RELIABLE_MEAN or total.service.max_ns >= _MIN_STALL_LATENCY_NS:
        return 0.0
    return max(1.0, total.service.sum_ns / total.count)


def _service_times(summary: Summary) -> list[LatencyCounts]:
    return [part.service for name, part in summary.series.items() if name != TOTAL]


def _total_service_ns(summary: Summary) -> int:
    return sum(counts.sum_ns for counts in _service_times(summary))


def _mean_service_ns(summary: Summary) -> float:
    return _total_service_ns(summary) / max(1, sum(counts.total for counts in _service_times(summary)))


def _mean_in_flight(summary: Summary) -> float:
    return _total_service_ns(summary) / max(1, summary.elapsed_ns)


def _is_limited_by_user_code(summary: Summary) -> bool:
    return sum(counts.own_ns for counts in summary.calls.values()) >= _SCRIPT_BOTTLENECK_THRESHOLD * _total_service_ns(
        summary
    )


def _peak_target_rate(summary: Summary) -> float:
    """Return the peak target rate in calls per second, or 0 without a target."""
    return max((rate for _, rate in summary.targets), default=summary.target or 0.0) / records_per_call(summary)
