"""What the parent knows about one worker, and how it reaches that worker."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError
from ycsbpy.fleet.counts import SeriesSum, with_total
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import Kind, Problem, make_problem
from ycsbpy.measure.summary import LoadGenerator
from ycsbpy.runner.pacing import due_times
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config.shard import Shard
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.fleet.messages import ExactWindow, Proceed, Ready, Waiting
    from ycsbpy.measure.progress import Progress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["ANSWER_S", "SILENT_S", "Figures", "Link", "Member"]

ANSWER_S = 60
"""How long a worker may take for an answer before the first phase. It imports ycsbpy and runs the user's code."""
SILENT_S = 15.0
"""A worker that has sent nothing for this time is lost."""
_SILENT_AT_END_S = 600.0
"""The same for a worker that has sent all figures. It may run a scenario's checks, whose code can block."""


class Link(ABC):
    """The way to one worker. It calls ``heard`` with each message, and ``lost`` with a reason if the worker is gone."""

    lead_ns: int
    """How long before the start of a phase the worker must be told its time."""

    def __init__(self, name: str, host: str) -> None:
        self.name = name
        self.host = host
        self.clock_offset_ns = 0
        """How far the worker's monotonic clock is ahead of ours."""
        self.heard: Callable[[bytes], None] = lambda _: None
        self.lost: Callable[[str], None] = lambda _: None

    async def open(self) -> None:  # noqa: B027  optional
        """Prepare for the first message."""

    @abstractmethod
    def send(self, data: bytes) -> None:
        """Send a message without waiting. Messages keep their order."""

    @abstractmethod
    def give_up(self) -> None:
        """End the worker's work."""


@dataclass(slots=True)
class Figures:
    """What a worker has sent of the measured phase."""

    progress: Progress | None = None
    series: SeriesSum = field(default_factory=SeriesSum)
    inner: SeriesSum = field(default_factory=SeriesSum)
    late_ns: int = 0
    """How long after the common start it began to measure."""
    end_ns: int = 0
    """When its last window ended, counted from the common start."""
    are_complete: bool = False
    """Whether that was the last window of the phase."""

    def add(self, progress: Progress, exact: ExactWindow) -> None:
        self.series.add(exact.series)
        self.inner.add(exact.inner)
        self.progress, self.end_ns = progress, exact.end_ns
        self.late_ns, self.are_complete = exact.late_ns, exact.is_last


@dataclass(eq=False, slots=True)
class Member:
    """One worker. ``heard_s`` is when its last message came, and ``lost`` says why it ended without a result."""

    shard: Shard
    link: Link
    heard_s: float
    is_checked: bool = False
    """Whether it has made and checked its job."""
    question: Waiting | Ready | None = None
    """What it waits for."""
    held_back: Proceed | None = None
    """The response to its question, until it is this worker's turn to connect."""
    figures: Figures = field(default_factory=Figures)
    document: Document | None = None
    """The result of its job, or of the present step."""
    error: YcsbpyError | None = None
    lost: str = ""
    has_ended: bool = False
    lost_s: float = 0.0
    """When it was given up, or has reported its error."""

    @property
    def is_busy(self) -> bool:
        """Whether a result is still to come."""
        return not self.has_ended and self.document is None and self.error is None

    def longest_silence_s(self, *, has_started: bool, is_forced: bool) -> float:
        """After which time without a message it is lost. ``is_forced`` if the user does not want to wait."""
        if is_forced:
            return SILENT_S
        if not has_started:
            return ANSWER_S
        return _SILENT_AT_END_S if self.figures.are_complete else SILENT_S

    def problem_of_loss(self, details: str = "") -> Problem:
        text = f"{self.link.name}: {self.error or self.lost}{details}"
        return make_problem(Kind.WORKER_LOST, text, RunError.exit_code)

    def summary_of_lost(self, plan: PhasePlan, *, started_wall_ns: int, started_s: float, others_ns: int) -> Summary:
        """The result of a worker that was lost while it measured. The other workers have run for ``others_ns``.

        The operations that it may have sent after its last report are of unknown outcome. Those that were due after
        its loss count as dropped.
        """
        figures = self.figures
        counts = replace(
            figures.progress.counts if figures.progress else PhaseCounts(),
            started_wall_ns=started_wall_ns,
            elapsed_ns=figures.end_ns,
            series=with_total(figures.series.series()),
            inner=figures.inner.series(),
        )
        lost_ns = round((self.lost_s - started_s) * NS_PER_SECOND)
        if not figures.are_complete and lost_ns > 0:
            counts = replace(counts, begun=max(counts.begun, _most_begun(plan, counts, lost_ns)))
        reported, counts = counts.accounting, counts.cut_off(planned=plan.operations, due=_due(plan, others_ns))
        details = ""
        if unknown := counts.accounting.unknown - reported.unknown:
            details += f"; it may have sent {counted(unknown, 'more operation')}, whose outcome is unknown"
        if not figures.are_complete and plan.operations is None and plan.own_target is None:
            details += "; the operations of its last second are missing"
        if dropped := counts.accounting.dropped:
            details += f"; {dropped:,} that were due later count as dropped"
        summary = plan.summary(replace(counts, problems=(self.problem_of_loss(details),)))
        cpus = summary.cpu_ns / max(1, summary.elapsed_ns)
        generator = LoadGenerator(f"{self.shard} (lost)", self.link.host, summary.throughput, cpus)
        return replace(summary, load_generators=(generator,))


def _due(plan: PhasePlan, until_ns: int) -> int:
    """How many operations of a worker's plan were due before a time; 0 without a target."""
    if plan.seconds:
        until_ns = min(until_ns, round(plan.seconds * NS_PER_SECOND))
    times = due_times(plan)
    return 0 if times is None else plan.shard.share(times.due_before(until_ns))


def _most_begun(plan: PhasePlan, reported: PhaseCounts, lost_ns: int) -> int:
    """How many of its planned operations a worker can have begun until it was lost: all that were due, or without a
    target, as many as its clients can send at the fastest pace that it has reported."""
    if plan.own_target is not None:
        most = _due(plan, lost_ns)
        return most if plan.operations is None else min(most, plan.operations)
    fastest_ns = min((part.service.min_ns for part in reported.series.values()), default=1)
    turns = 1 + (lost_ns - reported.elapsed_ns) // max(1, fastest_ns)
    return min(reported.begun + plan.clients * turns, plan.operations or 0)
