"""The parent's record of one worker, and the message channel to that worker."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.fleet.packed_histograms import LatencySeriesAccumulator, add_total_across_operations
from ycsbpy.measure.count_types import LoadGenerator
from ycsbpy.measure.facts import with_observed
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config.shard import Shard
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.messages import (
        ClientsReady,
        OneSecondLatencyHistograms,
        ResumeWorkerMessage,
        WaitingForOtherWorkers,
    )
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_turns import TurnTimes
    from ycsbpy.runner.plan import PhasePlan

STARTUP_TIMEOUT_S = 60
"""The timeout for a worker's response before the first phase, while it imports ycsbpy and runs user code."""
HEARTBEAT_TIMEOUT_S = 15.0
"""A worker that sends no message for this long is considered lost."""
_CONSISTENCY_CHECKS_TIMEOUT_S = 600.0
"""How long a worker may be unresponsive after its last measurements. The timeout is long because a scenario's
consistency checks can block the worker's heartbeats."""


class WorkerLink(ABC):
    """The message channel to one worker. Calls ``on_message`` for each message, and ``on_lost`` with a reason if the
    worker is gone."""

    start_signal_max_latency_ns: int
    """How long in advance the start time of a phase must be sent to the worker."""

    def __init__(self, name: str, host: str) -> None:
        self.name = name
        self.host = host
        self.pid = 0
        """The id of a worker on this machine, once it has sent one."""
        self.clock_offset_ns = 0
        """How far the worker's monotonic clock is ahead of the parent's."""
        self.on_message: Callable[[bytes], None] = lambda _: None
        self.on_lost: Callable[[str], None] = lambda _: None

    async def open(self) -> None:  # noqa: B027  optional
        """Set up the connection to the worker. Called before the first message is sent."""

    @abstractmethod
    def send(self, data: bytes) -> None:
        """Send a message without waiting. Messages keep their order."""

    @abstractmethod
    def abort(self) -> None:
        """Abort the worker's job."""


@dataclass(slots=True)
class WorkerMetrics:
    """The measurements received so far from one worker in the measured phase."""

    progress: PhaseProgress | None = None
    latencies_by_operation: LatencySeriesAccumulator = field(default_factory=LatencySeriesAccumulator)
    read_modify_write_latencies: LatencySeriesAccumulator = field(default_factory=LatencySeriesAccumulator)
    worker_start_delay_ns: int = 0
    """The delay between the common start time and the worker's actual start."""
    last_window_end_ns: int = 0
    """The end of the worker's latest measurement window, relative to the common start time."""
    has_received_final_metrics: bool = False
    """Whether the final measurement window of the phase has arrived."""

    def add(self, progress: PhaseProgress, histograms: OneSecondLatencyHistograms) -> None:
        self.latencies_by_operation.add(histograms.series)
        self.read_modify_write_latencies.add(histograms.read_modify_write_series)
        self.progress, self.last_window_end_ns = progress, histograms.end_ns
        self.worker_start_delay_ns, self.has_received_final_metrics = (
            histograms.worker_start_delay_ns,
            histograms.is_final_window,
        )


@dataclass(eq=False, slots=True)
class WorkerState:
    """The state that the parent process keeps for one worker.

    - ``last_message_timestamp_s``: when the worker's latest message arrived.
    - ``lost_contact_reason``: why the worker ended without a result, if it did.
    """

    shard: Shard
    link: WorkerLink
    last_message_timestamp_s: float
    has_validated_job: bool = False
    pending_barrier_request: WaitingForOtherWorkers | ClientsReady | None = None
    """The message with which this worker announced that it is waiting for the other workers; ``None`` if it is not
    waiting."""
    unsent_resume_message: ResumeWorkerMessage | None = None
    """The unsent message that lets this worker continue past a barrier.

    Workers log in to the database after the barrier, so these messages are staggered to limit concurrent logins.
    """
    metrics: WorkerMetrics = field(default_factory=WorkerMetrics)
    ended_turns: asyncio.Queue[TurnTimes] = field(default_factory=asyncio.Queue)
    result_report: Document | None = None
    """The worker's report for its job, or for the current step of a capacity search."""
    error: YcsbpyError | None = None
    lost_contact_reason: str = ""
    has_ended: bool = False
    lost_at_s: float = 0.0
    """The time when the worker was declared lost or reported its error."""

    @property
    def is_result_pending(self) -> bool:
        """Whether the worker has yet to send a result or an error."""
        return not self.has_ended and self.result_report is None and self.error is None

    def heartbeat_timeout_s(self, *, has_started: bool, is_forced: bool) -> float:
        """Return how long the worker may send nothing before it is considered lost. ``is_forced`` means that the user
        forced a stop."""
        if is_forced:
            return HEARTBEAT_TIMEOUT_S
        if not has_started:
            return STARTUP_TIMEOUT_S
        return _CONSISTENCY_CHECKS_TIMEOUT_S if self.metrics.has_received_final_metrics else HEARTBEAT_TIMEOUT_S

    def lost_worker_problem(self, details: str = "") -> Problem:
        text = f"{self.link.name}: {self.error or self.lost_contact_reason}{details}"
        return make_problem(ProblemKind.WORKER_LOST, text, subject=self.link.name)

    def estimate_summary_after_crash(
        self, plan: PhasePlan, *, started_wall_ns: int, started_s: float, others_elapsed_ns: int
    ) -> Summary:
        """Build the phase summary of a worker that died or became unreachable, from its progress messages.

        Operations that the worker never reported are estimated:

        - Those that it may have sent before it was lost count as unknown.
        - Those that were due later count as dropped. The schedule is assumed to last ``others_elapsed_ns``, the run
          time of the surviving workers.
        """
        metrics = self.metrics
        counts = replace(
            metrics.progress.counts if metrics.progress else PhaseCounts(),
            started_wall_ns=started_wall_ns,
            elapsed_ns=metrics.last_window_end_ns,
            series=add_total_across_operations(metrics.latencies_by_operation.series()),
            inner=metrics.read_modify_write_latencies.series(),
        )
        lost_ns = round((self.lost_at_s - started_s) * NS_PER_SECOND)
        if not metrics.has_received_final_metrics and lost_ns > 0:
            counts = replace(counts, begun=max(counts.begun, _estimate_ops_sent_before_crash(plan, counts, lost_ns)))
        reported, counts = (
            counts.accounting,
            counts.final_counts_after_abort(
                planned=plan.shard_operation_count, due=_count_due_operations(plan, others_elapsed_ns)
            ),
        )
        details = ""
        if unknown := counts.accounting.unknown - reported.unknown:
            details += f"; it may have sent {format_count(unknown, 'more operation')}, whose outcome is unknown"
        if (
            not metrics.has_received_final_metrics
            and plan.shard_operation_count is None
            and plan.shard_target_rate is None
        ):
            details += "; the operations of its last second are missing"
        if dropped := counts.accounting.dropped:
            details += f"; {dropped:,} that were due later count as dropped"
        summary = with_observed(plan.build_summary(counts), self.lost_worker_problem(details))
        cpus = summary.cpu_ns / max(1, summary.elapsed_ns)
        generator = LoadGenerator(f"{self.shard} (lost)", self.link.host, summary.throughput, cpus)
        return replace(summary, load_generators=(generator,))


def _count_due_operations(plan: PhasePlan, until_ns: int) -> int:
    """Count a worker's operations that were scheduled before ``until_ns``. Returns 0 without a target rate."""
    if plan.time_limit_s:
        until_ns = min(until_ns, round(plan.time_limit_s * NS_PER_SECOND))
    times = make_send_schedule(plan)
    return 0 if times is None else plan.shard.operations_in_shard(times.count_operations_due_before(until_ns))


def _estimate_ops_sent_before_crash(plan: PhasePlan, reported: PhaseCounts, lost_ns: int) -> int:
    """Estimate the most operations that a worker can have started before contact was lost at ``lost_ns``.

    - With a target rate, this is the number scheduled up to that time.
    - Otherwise, the worker's last reported count is extrapolated to that time, assuming the lowest latency seen.
    - With neither a target rate nor an operation limit, no estimate is made, and the result is 0.
    """
    if plan.shard_target_rate is not None:
        due = _count_due_operations(plan, lost_ns)
        return due if plan.shard_operation_count is None else min(due, plan.shard_operation_count)
    fastest_ns = min((part.service.min_ns for part in reported.series.values()), default=1)
    turns = 1 + (lost_ns - reported.elapsed_ns) // max(1, fastest_ns)
    return min(reported.begun + plan.clients * turns, plan.shard_operation_count or 0)
