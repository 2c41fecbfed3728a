"""A job while it runs: who follows it, and what it has found so far."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_text
from ycsbpy.errors import (
    Interrupted,
    RunError,
)
from ycsbpy.measure.problems import Kind, Problem, make_problem
from ycsbpy.observe.events import with_ddl_jobs, with_recovery
from ycsbpy.report.document import revised
from ycsbpy.runner.stop import LOW_DISK, TABLE_LOST
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.progress import Observer
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.common_start import CommonStart
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.tables.load_progress import ProgressKeeper

__all__ = ["RunningJob", "not_written"]


def not_written(reason: str) -> Problem:
    """The problem of a file that could not be written; ``reason`` names it."""
    return make_problem(Kind.FILE_NOT_WRITTEN, reason, RunError.exit_code)


@dataclass(slots=True)
class RunningJob:
    """What the steps of a job share. ``start`` is the start that it has in common with other load generators.
    ``cluster`` and ``driver`` are facts for the report."""

    job: Job
    observer: Observer
    say: Say
    stop: StopSignal
    start: CommonStart | None = None
    is_worker: bool = False
    """Whether the job is the shard of a worker. Its parent then shows the progress."""
    phases: list[Summary] = field(default_factory=list)
    ran: bool = False
    """Whether the measured phase has run."""
    begins_empty: bool = False
    """As ``PhasePlan.begins_empty``."""
    keeper: ProgressKeeper | None = None
    """Follows the records of a load, if its table stays."""
    cluster: dict[str, str] = field(default_factory=dict)
    driver: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    proofs: list[str] = field(default_factory=list)
    events: list[ClusterEvent] = field(default_factory=list)

    @property
    def splits_table(self) -> bool:
        """Whether this job does ``--pre-split``. Of several workers, the others wait for the first."""
        return self.job.splits and not (self.is_worker and self.job.settings.shard.index > 0)

    async def agree(self, is_ok: bool) -> bool:
        """Wait until all workers have called this, and return whether ``is_ok`` for all of them. The answer is False if
        a worker has ended, and after a stop. A job without workers does not wait."""
        if not self.is_worker or self.start is None:
            return is_ok
        return bool(await self.stop.unless_requested(self.start.agree(is_ok)))

    def warn(self, line: str) -> None:
        """Show a warning now, and keep it for the report."""
        self.warnings.append(line)
        self.say(f"warning: {safe_text(line)}")

    def warn_once(self, line: str) -> None:
        """The same for a check that is repeated."""
        if line not in self.warnings:
            self.warn(line)

    def report(self, problem: Problem) -> None:
        """Show a problem now, and keep it for the report."""
        self.problems.append(problem)
        self.observer.problem(problem)

    def document(self) -> Document:
        """The document with the results so far."""
        measured = {problem.kind for phase in self.phases for problem in phase.problems}  # better than a sample
        problems = [problem for problem in dict.fromkeys(self.problems) if problem.kind not in measured]
        if (
            self.stop.reason not in ("", LOW_DISK, TABLE_LOST)
            and not self.ran
            and not any(phase.stopped_by for phase in self.phases)
        ):
            problems.append(make_problem(Kind.INTERRUPTED, "nothing was measured yet", Interrupted.exit_code))
        phases = [with_recovery(phase, self.events) for phase in self.phases]
        driver = dict(self.driver)
        if "server" in driver and any(phase.engine == "native" for phase in phases):
            driver["client"] = f"ycsbpy {__version__}, native engine"
        document = self.job.document(
            phases,
            cluster=self.cluster,
            driver=driver,
            warnings=(*self.job.warnings, *self.warnings),
            problems=problems,
            events=with_ddl_jobs(self.events, phases),
        )
        return revised(document, proofs=tuple(self.proofs))
