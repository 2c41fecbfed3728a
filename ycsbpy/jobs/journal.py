"""Saves the result of a job while it runs, so that ``ycsbpy report`` can recover it if the process is killed."""

from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.conclusion.report import conclude
from ycsbpy.errors import RunError
from ycsbpy.measure.facts import observations_among, with_observed
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.windows import added
from ycsbpy.report.files import is_pipe_or_device
from ycsbpy.report.storage.journal_folder import ReportAutosaveFolder, report_autosave_path_prefixes
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.stop import KILLED
from ycsbpy.wording import WarningLine, format_seconds

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.events import ClusterEvent
    from ycsbpy.measure.phase_counts import PhaseCounts
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.sinks import MeasurementSinks
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window
    from ycsbpy.report.document import Document
    from ycsbpy.runner.plan import PhasePlan

_FIRST_SAVE_DELAY_NS, _MAX_SAVE_INTERVAL_NS = 2 * NS_PER_SECOND, 30 * NS_PER_SECOND
"""How soon a run first saves its partial results for crash recovery, and the maximum interval between later saves.

The interval grows with the elapsed time, because each save can delay Python clients.
"""
_BEHIND_SCHEDULE_TOLERANCE_NS = 50_000_000
"""How far an unsent operation may be behind schedule before an interim report counts it as dropped (never sent)."""


class PartialResultsJournal(NullObserver):
    """Periodically saves a running benchmark's partial results to disk, for recovery after a crash.

    A background thread does the writing, so that a slow disk delays no operation.

    ``report`` is the path of the job's final report, from which the journal's location is derived. An empty string
    selects a default location, and ``None`` disables the journal.
    """

    def __init__(self, report: str | None = None) -> None:
        file = report if report and not is_pipe_or_device(report) else ""
        self._candidate_paths = [] if report is None else report_autosave_path_prefixes(file)
        self._folders: list[ReportAutosaveFolder] = []
        self._is_open = False
        """Whether the current journal folder is writable."""
        self._thread: ThreadPoolExecutor | None = None
        self._pending_save: Future[str] | None = None
        self._next_save_ns = _FIRST_SAVE_DELAY_NS
        self._total_series: dict[str, Series] = {}
        self._inner_series: dict[str, Series] = {}
        self._problems: list[Problem] = []
        self._events: dict[ClusterEvent, None] = {}
        self._new_windows: list[Window] = []

    def attach_to_phase(
        self, sinks: MeasurementSinks, plan: PhasePlan, document: Document, notify: Callable[[str], None]
    ) -> MeasurementSinks:
        """Subscribe the crash recovery journal to a phase's measurements, and return the extended ``sinks``.

        - ``sinks``: the existing receivers of the measurements.
        - ``document``: the job's report so far, to which the journal adds the phase's partial results.
        """
        if not self._candidate_paths:
            return sinks
        self._plan, self._document, self._notify = plan, document, notify
        return replace(sinks, histogram_sinks=(*sinks.histogram_sinks, self))

    def on_phase_start(self, started_wall_ns: int) -> None:
        """Start the writer thread when the phase begins."""
        self._started_wall_ns = started_wall_ns
        self._thread = ThreadPoolExecutor(1, "ycsbpy-journal")

    def add_window_latencies(
        self, start_ns: int, end_ns: int, series: Mapping[str, Series], read_modify_write_steps: Mapping[str, Series]
    ) -> None:
        """Add the latencies of one time window to the totals."""
        self._total_series, self._inner_series = (
            added((self._total_series, series)),
            added((self._inner_series, read_modify_write_steps)),
        )

    def problem(self, problem: Problem) -> None:
        """Record an error or warning, to be included when the partial results are next written to disk."""
        if self._thread is not None:
            self._problems.append(problem)

    def progress(self, progress: PhaseProgress) -> None:
        """Called with each progress update. Buffers the newest measurements, and periodically saves the partial
        results."""
        if self._thread is None or progress.window is None:
            return
        self._new_windows.append(progress.window)
        self._events |= dict.fromkeys(progress.events)
        if progress.elapsed_ns < self._next_save_ns or (
            self._pending_save is not None and not self._pending_save.done()
        ):
            return
        if self._pending_save is not None and (reason := self._pending_save.exception() or self._pending_save.result()):
            self._notify(WarningLine(f"results are no longer saved during the run, only at its end: {reason}"))
            self._thread = None
            return
        self._next_save_ns = progress.elapsed_ns + min(_MAX_SAVE_INTERVAL_NS, progress.elapsed_ns * 3 // 4)
        windows, self._new_windows = self._new_windows, []
        counts = replace(
            progress.counts,
            started_wall_ns=self._started_wall_ns,
            elapsed_ns=progress.window.end_ns,
            series=self._total_series,
            inner=self._inner_series,
            windows=windows,
        )
        observed = observations_among(self._problems)
        self._pending_save = self._thread.submit(self._save_partial_results, counts, observed, tuple(self._events))

    def remove(self) -> None:
        """Delete the journal. Call this once the final report has been saved or shown."""
        if self._thread is not None:
            self._thread.shutdown()
        while self._folders:
            self._folders.pop().remove()

    def save_final_report(self, document: Document) -> None:
        """Save the final report in the recovery journal, as a last resort after printing or writing it has failed.

        If this fails too, the journal keeps its last partial result.
        """
        if self._thread is not None:
            self._thread.shutdown()
        if self._folders and document.phases:
            with suppress(RunError):
                self._folders[-1].save_report(document)

    def _save_partial_results(
        self, counts: PhaseCounts, observed: tuple[Problem, ...], events: tuple[ClusterEvent, ...]
    ) -> str:
        """Write the results so far to disk, for crash recovery.

        If the write fails, try the remaining fallback folders. Return an error message if all fail, and otherwise an
        empty string.
        """
        phase = with_observed(_summarize_partial_results(self._plan, counts), *observed)
        document = conclude(replace(self._document, phases=(phase,), events=events))
        document = replace(document, phases=(replace(document.phases[0], windows=()),))
        reason = ""
        while self._is_open or self._candidate_paths:
            try:
                if not self._is_open:
                    self._folders.append(ReportAutosaveFolder(self._candidate_paths.pop(0)))
                    self._folders[-1].copy_time_series_from(self._folders[0])
                self._folders[-1].save(document, counts.windows)
            except (OSError, RunError) as error:
                self._is_open, reason = False, str(getattr(error, "strerror", error))
            else:
                self._is_open = True
                while len(self._folders) > 1:
                    self._folders.pop(0).remove()
                return ""
        return reason


def _summarize_partial_results(plan: PhasePlan, counts: PhaseCounts) -> Summary:
    """Build the phase summary that is recovered if the process is killed: the results so far, marked as incomplete."""
    due = 0
    if (times := plan.trace_schedule or make_send_schedule(plan)) is not None:
        due = plan.shard.operations_in_shard(
            times.count_operations_due_before(max(0, counts.elapsed_ns - _BEHIND_SCHEDULE_TOLERANCE_NS))
        )
        counts = replace(counts, scheduled_ns=counts.elapsed_ns)
    phase = plan.build_summary(counts.final_counts_after_abort(planned=plan.shard_operation_count, due=due))
    text = f"killed after {format_seconds(phase.seconds)} or more; later operations are missing"
    if plan.slos:
        text += ", and SLOs are not evaluated"
    incomplete = make_problem(ProblemKind.INCOMPLETE, text)
    return with_observed(replace(phase, stopped_by=KILLED), incomplete)
