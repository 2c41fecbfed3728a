"""Derives the inputs of the diagnosis rules from a database server's counters and from samples of its sessions.

Server counters also include the work of other programs. That work is estimated by subtracting the benchmark's requests
from the server's total.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar, Self

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.phase_metrics import estimate_network_rtt_ns
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.measure.store_info import SLOW_FSYNC_THRESHOLD_S
from ycsbpy.measure.waits import SessionActivity, SessionWaitStats
from ycsbpy.ops import READING_KINDS

if TYPE_CHECKING:
    from collections import defaultdict
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.diagnosis.call_profiles import BottleneckCause, StatementProfile
    from ycsbpy.diagnosis.phase_metrics import PhaseMetrics
    from ycsbpy.measure.diagnosis import Breakdown, Diagnosis
    from ycsbpy.measure.server_info import ServerCounters

    ActivityTimesByCall = dict[StatementProfile, dict[str, float]]
    Rule = Callable[[Any, Breakdown], BottleneckCause | None]
    """Its first argument is the ``ServerMetrics`` of the server, which may be of a subclass."""
    RulesByLatencySource = Mapping[tuple[str, ...], tuple[Rule, ...]]

MAX_SERVER_TO_CLIENT_TIME_RATIO = 1.25
MIN_EVENTS_TO_DIAGNOSE = 10
"""How often an event, such as a conflict or an fsync, must occur before the diagnosis draws conclusions from it."""
_MIN_LOCK_HOLDER_SAMPLES = 3
_SATURATED_CPU_FRACTION = 0.95
_SLOW_FSYNC_THRESHOLD_IF_CPU_BUSY_S = 0.01
_SETUP_REQUESTS_PER_CONNECTION, _EXTRA_REQUESTS_PER_FAILURE = 8, 4
"""Upper bounds for ycsbpy's overhead requests: those that set up a connection, and those sent after an operation fails
or finds no record.

They are subtracted from the server's request count, so that they are not mistaken for another program's traffic.
"""
_ASSUMED_HOUSEKEEPING_QPS, _REQUESTS_PER_SAMPLE = 6, 2
_ASSUMED_SETUP_QUERIES_PER_PROCESS = 50
"""An allowance for the metadata queries and checks that each ycsbpy process sends, so that they are not mistaken for
another program's traffic."""


def _is_write(operation: Breakdown) -> bool:
    return operation.operation not in READING_KINDS


@dataclass(frozen=True)
class ServerMetrics:
    """The client and server measurements of one phase, from which bottlenecks are diagnosed on databases other than
    TiKV.

    ``execution_and_wait_times`` gives each statement's time in each server activity, such as running or waiting for a
    lock.
    """

    phase_metrics: PhaseMetrics
    counters: ServerCounters
    database_setup: DatabaseSetup
    execution_and_wait_times: ActivityTimesByCall = field(default_factory=dict)

    work_components: ClassVar[tuple[str, ...]] = ("running", "queues")
    """The latency components in which the server works, or waits for its own threads."""
    own_rules: ClassVar[RulesByLatencySource] = {}
    """The rules for the latency components that only this kind of server has."""

    @classmethod
    def from_recorded(cls, run: PhaseMetrics, recorded: Diagnosis) -> Self:
        counters = get_server_counters(recorded)
        assert counters is not None
        return cls(run, counters, recorded.setup or DatabaseSetup())

    def refine_server_time(self, parts: defaultdict[str, float]) -> None:
        """Split an operation's time in the server further. ``parts`` has the nanoseconds of each component."""

    def describe_gap(self) -> str:
        """Say which of the metrics that only this kind of server has are missing."""
        return ""

    def complete_diagnosis(self, diagnosis: Diagnosis, causes: Sequence[BottleneckCause]) -> Diagnosis:
        """Add the results that only this kind of server has."""
        return diagnosis

    @property
    def has_write_timings(self) -> bool:
        """Whether it is known how long writes waited for log fsyncs and for replicas.

        This is true in either case:

        - The server's sessions were sampled, which shows both waits.
        - Writes wait for no replica, and fsync is either off or timed by the server.
        """
        if self.sampled_waits.samples:
            return True
        return self.database_setup.copies == 1 and (
            self.database_setup.syncs is False or "sync_s" in self.counters.growth
        )

    @cached_property
    def accessed_record_count(self) -> int:
        return (
            self.phase_metrics.operation_count * self.phase_metrics.summary.batch
            - self.phase_metrics.summary.short_batch
        )

    @cached_property
    def number_of_writes(self) -> int:
        return sum(each.count for each in self.phase_metrics.latency_breakdowns if _is_write(each))

    @cached_property
    def benchmark_traffic_fraction(self) -> float:
        """The fraction of the server's requests that this benchmark sent, or 0 if unknown.

        Benchmark processes whose results are not included count as other programs.
        """
        requests = self.counters.counter_delta("requests")
        if self.phase_metrics.covers_all_shards:
            return 1 - self.request_count_of_other_programs("requests") / (requests or 1)
        return min(1.0, self.phase_metrics.operation_count / requests) if requests else 0.0

    def request_count_of_other_programs(self, counter: str) -> float:
        """Return a lower bound for the number of requests that other programs sent to the server.

        ``counter`` is ``"requests"`` to count all requests, or ``"writes"`` to count only writes.
        """
        summary, counters = self.phase_metrics.summary, self.counters
        factors = counters.requests_per_record
        ours = 0.0
        for each in self.phase_metrics.latency_breakdowns:
            factor = factors.get(each.operation.removeprefix("BATCH_"), math.inf)
            if counter == "requests" or _is_write(each):
                ours += each.count * summary.batch * factor
        failures = summary.accounting.done - summary.accounting.ok
        if summary.attempts is not None:
            failures += sum(summary.attempts.failed.values())
        ours += _EXTRA_REQUESTS_PER_FAILURE * failures * summary.batch
        ours *= 1 + 2 * counters.lag_s / summary.seconds  # the step before this one may have had twice the rate
        return max(0.0, counters.counter_delta(counter) - ours - self.overhead_request_count(counter))

    def overhead_request_count(self, counter: str) -> float:
        """Return an upper bound for our requests that belong to no operation, such as samples and logins."""
        summary, counters = self.phase_metrics.summary, self.counters
        samples = _REQUESTS_PER_SAMPLE * counters.waits.samples if counters.waits and counter == "requests" else 0
        logins = _SETUP_REQUESTS_PER_CONNECTION * summary.clients * max(1, counters.servers)
        of_process = _ASSUMED_SETUP_QUERIES_PER_PROCESS + _ASSUMED_HOUSEKEEPING_QPS * counters.seconds
        return samples + logins + of_process * max(1, len(summary.load_generators))

    @property
    def round_trip_ns(self) -> float:
        return estimate_network_rtt_ns(self.phase_metrics.summary, [self.counters.round_trip_s])

    def statement_profiles_of(self, operation: Breakdown) -> list[StatementProfile]:
        return [call for call in self.phase_metrics.statement_profiles if call.operation == operation.operation]

    def time_in_session_states_ns(self, call: StatementProfile, *activities: str) -> float:
        """Return the total time that the server spent on a statement in the given activities, such as running or
        waiting for a lock."""
        return sum(self.execution_and_wait_times[call].get(activity, 0.0) for activity in activities)

    @cached_property
    def redis_command_stats(self) -> dict[str, tuple[float, float]]:
        """The call count and total execution seconds of each Redis command.

        ``EXEC`` is excluded, because its time would count the commands of the transaction twice.
        """
        counts, seconds = (
            self.counters.counter_increase_by_label("commands"),
            self.counters.counter_increase_by_label("command_s"),
        )
        return {name: (counts[name], seconds[name]) for name in seconds if counts.get(name) and name != "EXEC"}

    # ---- samples

    @cached_property
    def sampled_waits(self) -> SessionWaitStats:
        """The wait events that were sampled from the benchmark's sessions on the server.

        If sessions of other workers or programs were sampled too, the samples are discarded and the result is empty.
        """
        waits, run = self.counters.waits, self.phase_metrics
        if waits is None or not run.covers_all_shards or self.has_application_name_collision:
            return SessionWaitStats()
        return waits

    @property
    def has_application_name_collision(self) -> bool:
        """Whether another program appears to connect with the same application name as the benchmark.

        ycsbpy finds its sessions on the server by that name, so it would sample the other program's sessions too. A
        collision is assumed if both hold:

        - More sessions have that name than the benchmark opened.
        - Their total busy time is over twice the total latency that the benchmark measured.
        """
        waits, run = self.counters.waits, self.phase_metrics
        if (
            waits is None
            or not run.covers_all_shards
            or waits.sessions <= run.summary.clients + len(run.summary.load_generators)
        ):
            return False
        return (
            waits.seconds_in_activities(*SessionActivity) * NS_PER_SECOND
            > 2 * run.mean_service_ns * run.operation_count
        )

    @property
    def most_common_lock_holder_state(self) -> str:
        """The state in which lock-holding sessions were most often sampled, such as running or syncing the log. Empty
        if there are too few samples."""
        holders = self.sampled_waits.holders
        return max(holders, key=holders.__getitem__) if sum(holders.values()) >= _MIN_LOCK_HOLDER_SAMPLES else ""

    @property
    def estimated_commit_count(self) -> float:
        """The estimated number of write transactions that the benchmark committed. The server's commit counter serves
        only as an upper bound, because it includes other programs."""
        calls = self.phase_metrics.summary.calls.values()
        transactions = sum(each.transactions or each.calls for each in calls if each.bytes_written)
        return max(1.0, min(self.counters.counter_delta("writes") or math.inf, transactions or self.number_of_writes))

    # ---- the machine

    @property
    def machine_cpu_fraction(self) -> float:
        """The machine's CPU utilisation, or 0 if the server is not on the client's machine."""
        return self.counters.counter_delta("machine_busy_ticks") / (self.counters.counter_delta("machine_ticks") or 1)

    @property
    def is_machine_saturated(self) -> bool:
        return self.machine_cpu_fraction >= _SATURATED_CPU_FRACTION

    @property
    def slow_sync_threshold_ns(self) -> float:
        """The duration from which a log sync counts as slow. It is higher on a saturated machine, where measured syncs
        include waiting for a CPU."""
        return (
            _SLOW_FSYNC_THRESHOLD_IF_CPU_BUSY_S if self.is_machine_saturated else SLOW_FSYNC_THRESHOLD_S
        ) * NS_PER_SECOND
