"""The recorded metrics of a phase, and derived values that several diagnosis rules share."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_profiles import build_statement_profiles, choose_most_time_consuming_call
from ycsbpy.measure.diagnosis import CLIENT_LATENCY_COMPONENTS, MIN_RUN_SECONDS_FOR_DIAGNOSIS
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from ycsbpy._native.recording import CoarseCounts
    from ycsbpy.diagnosis.call_profiles import BottleneckCause, StatementProfile
    from ycsbpy.measure.diagnosis import Breakdown, MostTimeConsumingCall
    from ycsbpy.measure.summary import Summary

MIN_OPERATIONS_TO_DIAGNOSE = 30
_MIN_SLOW_CALLS_TO_DIAGNOSE, _MIN_TOTAL_WAIT_TO_DIAGNOSE_S = 3, 2.0
"""The thresholds for diagnosing a phase that made only a few slow database calls.

A diagnosis normally needs ``MIN_OPERATIONS_TO_DIAGNOSE`` calls. Three calls are enough if they took at least two
seconds in total.
"""
_PROBE_WRITES_PER_S = 21
"""The probes, and the renewal of their metadata entry."""
_MAX_REQUESTS_PER_PROBE = 4
_MIN_STALL_NS = 100_000_000
_MIN_FRACTION_OF_TOTAL_LATENCY = 0.05


class LatencyComponent(NamedTuple):
    """The time that operations spent on one source of latency, such as lock waits.

    - ``mean_ns``: the mean time per operation, over all operation types.
    - ``most_affected_operation``, ``service_time_fraction``: the worst-hit operation type, and how much of its latency
      has this source. For example, ``UPDATE`` and 0.6 if updates spent 60 % of their time waiting for locks.
    """

    mean_ns: float
    service_time_fraction: float
    most_affected_operation: str


class ServerCapacity(NamedTuple):
    """What the metrics of a cluster's stores say about whether it could serve more clients.

    ``has_headroom`` is true if they show no queueing, false if they show some, and ``None`` without metrics.
    """

    is_exhausted: bool = False
    has_headroom: bool | None = None
    has_write_metrics: bool = False
    store_count: int = 0


def estimate_network_rtt_ns(summary: Summary, times_s: Iterable[float]) -> float:
    """Estimate the network round-trip time from the ping times ``times_s``, or return 0 if there are none.

    The estimate is the fastest ping. On an overloaded machine every ping can be slow, so the estimate is capped at the
    latency of the fastest operation that contacted the database.
    """
    fastest_ns = (
        summary.series[name].service.min_ns
        for name, ended in summary.by_kind.items()
        if name in summary.series and (name not in summary.calls or summary.calls[name].calls >= ended.done)
    )
    return min([min(filter(None, times_s), default=0.0) * NS_PER_SECOND, *fastest_ns])


@dataclass(frozen=True)
class PhaseMetrics:
    """The measurements of one benchmark phase, from which the diagnosis rules find bottlenecks.

    ``covers_all_shards`` is false if the measurements come from only some of the run's workers. If
    ``operations_to_diagnose`` is not empty, only those operation types are diagnosed.
    """

    summary: Summary
    latency_breakdowns: Sequence[Breakdown]
    covers_all_shards: bool = True
    operations_to_diagnose: Collection[str] = ()

    @property
    def has_store_metrics(self) -> bool:
        return False

    @property
    def server_capacity(self) -> ServerCapacity:
        return ServerCapacity()

    @cached_property
    def operation_count(self) -> int:
        return sum(each.count for each in self.latency_breakdowns)

    @cached_property
    def mean_service_ns(self) -> float:
        return self.summarize_latency_component(lambda each: each.service_ns).mean_ns

    @property
    def total_service_ns(self) -> float:
        return self.mean_service_ns * self.operation_count

    @property
    def has_successful_operations(self) -> bool:
        return self.summary.accounting.ok + self.summary.accounting.not_found > 0

    @property
    def mean_operations_in_flight(self) -> float:
        """The mean number of operations waiting for the database, by Little's law."""
        return (
            (self.mean_service_ns - self.time_spent_on("scenario").mean_ns)
            * self.operation_count
            / self.summary.elapsed_ns
        )

    @cached_property
    def statement_profiles(self) -> list[StatementProfile]:
        """The timings of all statements, sorted by descending total time."""
        return build_statement_profiles(self.summary)

    @cached_property
    def statements_to_diagnose(self) -> list[StatementProfile]:
        """The timings of the statements that the diagnosis examines.

        These are the statements of every operation type that takes at least 5 % of the total time. If
        ``operations_to_diagnose`` is set, it selects the operation types instead.
        """
        if self.operations_to_diagnose:
            return [call for call in self.statement_profiles if call.operation in self.operations_to_diagnose]
        min_ns = _MIN_FRACTION_OF_TOTAL_LATENCY * self.mean_service_ns * self.operation_count
        return [call for call in self.statement_profiles if call.parent_operation_total_ns >= min_ns]

    def summarize_latency_component(self, extract_ns: Callable[[Breakdown], float]) -> LatencyComponent:
        """Return the mean time that operations spent on one activity, such as lock waits, and the most affected
        operation type.

        The callback ``extract_ns`` selects the activity's time from an operation's latency breakdown.
        """
        mean = sum(extract_ns(each) * each.count for each in self.latency_breakdowns) / self.operation_count
        frequent = [
            each for each in self.latency_breakdowns if each.count >= self.operation_count / 100
        ] or self.latency_breakdowns
        relevant = [
            each for each in self.latency_breakdowns if each.operation in self.operations_to_diagnose
        ] or frequent
        return LatencyComponent(
            mean, *max((extract_ns(each) / max(1.0, each.service_ns), each.operation) for each in relevant)
        )

    def time_spent_on(self, *latency_sources: str) -> LatencyComponent:
        return self.summarize_latency_component(lambda each: each.of(*latency_sources))

    @property
    def probe_qps(self) -> float:
        """An upper bound for the requests per second of ``--check-writes``, which are no other program's."""
        return 0.0 if self.summary.write_check is None else _PROBE_WRITES_PER_S * _MAX_REQUESTS_PER_PROBE


def sum_stall_latencies_ns(counts: CoarseCounts, usual_ns: int) -> float:
    """Estimate the total duration of the stalled requests in a latency histogram.

    A request counts as stalled if it took more than 100 ms, and more than ten times the normal latency, ``usual_ns``.
    """
    total, low = 0.0, max(_MIN_STALL_NS, 10 * usual_ns)
    while low < counts.max_ns:
        high = low * 9 // 8
        total += (counts.at_or_below(high) - counts.at_or_below(low)) * (low + high) / 2
        low = high
    return min(total, counts.sum_ns)


def find_most_time_consuming_call(run: PhaseMetrics, causes: Sequence[BottleneckCause]) -> MostTimeConsumingCall | None:
    """Choose the statement that the diagnosis names as the main consumer of time.

    Return ``None`` if most of the latency arises in the client or the network, which delay all statements alike.
    """
    blame = next((cause for cause in causes if cause.blamed_statement), None)
    explained = [cause.operation for cause in causes[:1] if cause.operation] or run.operations_to_diagnose
    operation = max(run.latency_breakdowns, key=lambda each: (each.operation in explained, each.count * each.mean_ns))
    is_outside = operation.of(*CLIENT_LATENCY_COMPONENTS, "network", "scenario") >= operation.service_ns / 2
    if blame is None and is_outside and not any(cause.finding.rule == "conflicts" for cause in causes):
        return None
    return choose_most_time_consuming_call(run.statement_profiles, blame, explained or [operation.operation])


def is_too_short_to_diagnose(run: PhaseMetrics, *, few_slow_calls_are_enough: bool) -> bool:
    samples = max(run.operation_count, sum(counts.calls for counts in run.summary.calls.values()))
    if not run.latency_breakdowns or run.summary.seconds < MIN_RUN_SECONDS_FOR_DIAGNOSIS or not run.mean_service_ns:
        return True
    has_slow_calls = (
        few_slow_calls_are_enough
        and run.mean_operations_in_flight * run.summary.seconds >= _MIN_TOTAL_WAIT_TO_DIAGNOSE_S
    )
    return samples < (_MIN_SLOW_CALLS_TO_DIAGNOSE if has_slow_calls else MIN_OPERATIONS_TO_DIAGNOSE)


def operations_violating_slo(summary: Summary) -> list[str]:
    """Return the operation types that missed a latency or throughput SLO. A missed throughput SLO is returned as
    ``TOTAL``, which stands for all operations."""
    missed = [each.objective for each in summary.objectives if not each.met and each.value is not None]
    kinds = {objective.kind.upper() for objective in missed if objective.figure != "errors"}
    ended = [name for name, accounting in summary.by_kind.items() if accounting.done]
    return [name for name in (*sorted(ended), TOTAL) if name.upper() in kinds]


def operation_types_to_diagnose(missed: Sequence[Breakdown]) -> list[str]:
    """Return the operation types on which the diagnosis should focus, or an empty list for all types.

    The focus is normally on the types that missed an SLO (``missed``). But if one of them mostly waited for a free
    client, all types are diagnosed, because any type may have kept the clients busy.
    """
    if any(each.of("client") > each.service_ns for each in missed):
        return []
    return [each.operation for each in missed]
