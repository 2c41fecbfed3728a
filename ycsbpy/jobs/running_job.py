"""The mutable state of a job while it runs: its observers and its results so far."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.drivers.force import has_refusal
from ycsbpy.jobs.conflicts import allowed_conflicts_warning
from ycsbpy.jobs.event_log import AddEvents, with_ddl_job_events
from ycsbpy.measure.facts import JobFacts, with_observed
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.runner.phase_runner import run_watched
from ycsbpy.runner.stop import BINDING_FAILED, LOW_DISK, TABLE_LOST
from ycsbpy.version import __version__
from ycsbpy.wording import WarningLine
from ycsbpy.workload.base import Workload, hooks_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.database import Database, JobToValidate
    from ycsbpy.jobs.cluster_changes import ClusterChangeWatcher
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.workload_columns import JobColumns
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.runner.common_start import PhaseStartBarrier
    from ycsbpy.runner.phase_runner import PhaseRunner, PhaseWatcher, RunPhaseArguments
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.tables.progress.checkpointer import Checkpointer
    from ycsbpy.tables.table import BenchmarkTable


def file_write_problem(reason: str) -> Problem:
    """Build the report's error entry for a failure to write an output file. ``reason`` includes the file name."""
    return make_problem(ProblemKind.FILE_NOT_WRITTEN, reason)


@dataclass(slots=True)
class RunningJob:
    """The mutable state that the steps of a job share.

    ``start_barrier`` synchronises the start with other load generators. ``cluster_info`` and ``driver_info`` hold
    details for the report.
    """

    job: Job
    observer: ProgressObserver
    show: Notify
    """Shows a line to the user. The steps of the job call ``notify`` or ``warn`` instead."""
    stop: StopSignal
    start_barrier: PhaseStartBarrier | None = None
    is_worker: bool = False
    """Whether this process is a worker. If so, the parent process shows the progress."""
    database: Database = field(init=False)
    driver: Driver | SyncDriver = field(init=False)
    """The open driver. The parent of workers may have none."""
    table: BenchmarkTable | None = None
    """``None`` if the database is temporary, or the driver cannot manage tables."""
    workload: Workload = field(init=False)
    """The workload for the phases. After the admission, a run's key range fits the records that exist."""
    is_database_new: bool = False
    """Whether the database has no records yet."""
    intent: JobToValidate = field(init=False)
    """What the job will do, for the participants' admission."""
    phase_summaries: list[Summary] = field(default_factory=list)
    has_run_measured_phase: bool = False
    table_starts_empty: bool = False
    """Whether a sample of reads before the run found none of the expected records."""
    records_left: Sequence[int] = ()
    """How many of how many loaded records were left when the run began; empty if that is unknown."""
    table_size: int = 0
    """The records that loads had left in the table when the job began, according to its manifest; 0 if unknown."""
    is_table_ingested: bool = False
    """Whether the table's records came as files or in key order, according to its manifest when the job began."""
    closing_ns: int = 0
    checkpointer: Checkpointer | None = None
    """Saves a load's progress for ``--resume``. ``None`` for a run, and for a load that cannot store checkpoints."""
    cluster_info: dict[str, str] = field(default_factory=dict)
    driver_info: dict[str, str] = field(default_factory=dict)
    _warnings: dict[str, None] = field(default_factory=dict, init=False)
    problems: list[Problem] = field(default_factory=list)
    passed_checks: list[str] = field(default_factory=list)
    events: list[ClusterEvent] = field(default_factory=list)
    timeouts: Mapping[str, float] = field(default_factory=dict)
    """The driver's timeouts, to explain a downtime."""
    columns: JobColumns | None = None
    """Prepares the table's columns, if the workload is a user's class and the database has columns."""
    add_events: AddEvents = lambda _: None
    """Adds to ``events`` while the job runs, and shows them. Other threads may call it."""
    cluster_changes: ClusterChangeWatcher | None = None
    """Follows the cluster during the measured phase, if the database can."""
    watchers: list[PhaseWatcher] = field(default_factory=list)
    """The participants' hooks around the measured phase."""
    side_effects_of_force: list[str] = field(default_factory=list)
    """What ``--force`` would change besides overriding refusals; see ``collect_refusals``."""

    async def run_measured_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run the measured phase within the watchers, or each step of the capacity search if the job has one."""
        watched, search = partial(run_watched, self.watchers, run), self.job.capacity_search
        summary = await (watched(request) if search is None else search(watched, request))
        self.phase_summaries.append(summary)
        self.has_run_measured_phase = True
        return summary

    @property
    def pre_splits_table(self) -> bool:
        """Whether this process pre-splits the table. With workers, only the first does, and the others wait."""
        return self.job.should_pre_split_table and not (self.is_worker and self.job.settings.shard.index > 0)

    async def wait_and_check_all_workers_ok(self, is_ok: bool) -> bool:
        """Wait at a barrier for all workers, and return whether all of them passed a true ``is_ok``.

        Return False if a worker has exited or the job was stopped. Without workers, return ``is_ok`` at once.
        """
        if not self.is_worker or self.start_barrier is None:
            return is_ok
        return bool(await self.stop.unless_requested(self.start_barrier.wait_and_check_all_workers_ok(is_ok)))

    def notify(self, line: str) -> None:
        """Show a line. If it is a ``WarningLine``, show it only once, and keep it for the report."""
        if has_refusal():  # nothing will run, and no check is overridden
            return
        if not isinstance(line, WarningLine):
            self.show(line)
        elif line.message not in self._warnings:
            self._warnings[line.message] = None
            self.show(WarningLine(sanitize_for_output(line.message)))

    def warn(self, message: str) -> None:
        """Show a warning now, and keep it for the report."""
        self.notify(WarningLine(message))

    def report_problem(self, problem: Problem) -> None:
        """Show a problem now, and keep it for the report."""
        self.problems.append(problem)
        if not has_refusal():
            self.observer.problem(problem)

    def build_report(self) -> Document:
        """Build the report from the facts so far. ``conclude`` derives its verdict."""
        job, phases = self.job, self.phase_summaries
        problems = list(self.problems)
        if (
            self.stop.reason not in ("", LOW_DISK, TABLE_LOST, BINDING_FAILED)
            and not self.has_run_measured_phase
            and not any(phase.stopped_by for phase in self.phase_summaries)
        ):
            problems.append(make_problem(ProblemKind.INTERRUPTED, "nothing was measured yet"))
        if phases and not self.is_worker and (conflicts := allowed_conflicts_warning(job, phases[-1])):
            phases = [*phases[:-1], with_observed(phases[-1], conflicts)]
        is_checked = job.config.boolean("check.writes") or job.workload.strict_data is not None
        facts = JobFacts(
            observed=tuple(problems),
            passed_checks=tuple(self.passed_checks),
            timeouts=self.timeouts,
            closing_ns=self.closing_ns,
            leaves_writes_unchecked=job.command == "run" and not (job.needs_existing_data or is_checked),
        )
        driver = dict(self.driver_info)
        if "server" in driver and any(phase.engine == "native" for phase in phases):
            driver["client"] = f"ycsbpy {__version__}, native engine"
        document = self.job.build_report(
            phases,
            cluster=self.cluster_info,
            driver=driver,
            warnings=(*self.job.warnings, *self._warnings),
            facts=facts,
            events=with_ddl_job_events(self.events, phases),
        )
        left = self.records_left or hooks_of(job.workload).records_left
        environment = {**document.environment, "records_left": list(left)} if left else document.environment
        if job.command == "run" and self.table_size:
            environment = {**environment, "table_size": self.table_size}
        if job.loads_by_key_ranges or (job.command == "run" and self.is_table_ingested):
            environment = {**environment, "ingested": True}
        return replace(document, environment=environment)
