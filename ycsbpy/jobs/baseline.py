"""Compares a run with earlier reports: ``ycsbpy run --baseline``."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass
from itertools import chain, count
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.comparison.compare import compare
from ycsbpy.comparison.gate import NO_GATE, Gate
from ycsbpy.comparison.result import runs_of
from ycsbpy.comparison.sides import check_gate_applies, compare_each_workload
from ycsbpy.conclusion.report import conclude, with_later_problems
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.diagnosis import FEW_CLIENTS
from ycsbpy.measure.problems import ProblemCause, ProblemKind, has_problem, make_problem
from ycsbpy.report.export.comparison_formats import format_comparison_text
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.storage.overwrite_checks import PathWithDescription, attach_description_to_paths, is_same_file
from ycsbpy.report.storage.report_sources import (
    check_not_from_future,
    find_path_without_reports,
    is_named_like_report,
    read_runs,
    select_folder_paths,
)
from ycsbpy.statistics.comparison import PerformanceVerdict
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.comparison.run import Run
    from ycsbpy.report.document import Document
    from ycsbpy.report.storage.report_sources import ReportSources


@dataclass(frozen=True, slots=True)
class Baseline:
    """The earlier benchmark reports to compare a run with, and the thresholds above which a slowdown fails the run."""

    runs: tuple[Run, ...]
    gate: Gate = NO_GATE
    report_files: tuple[PathWithDescription, ...] = ()
    """All report files that were read, including those excluded from the comparison."""
    report_folders: tuple[str, ...] = ()
    empty_path: str = ""
    """The baseline's file or folder, if it has yet to get its first report."""

    @classmethod
    def read(cls, paths: ReportSources, fail_on: str | Sequence[str], *, fail_inconclusive: bool = True) -> Baseline:
        """Read the earlier reports. Raises ``UsageError`` if they have no results to compare with, or if a condition in
        ``fail_on`` is invalid. Whether there may be no reports yet is left to ``check_exists_or_is_begun``."""
        gate = Gate.parse(fail_on, fail_inconclusive=fail_inconclusive)
        folders = select_folder_paths(paths)
        if empty_path := find_path_without_reports(paths):
            return cls((), gate, report_folders=folders, empty_path=empty_path)
        runs = tuple(read_runs(paths, "baseline", percentiles=gate.percentiles))
        check_not_from_future(runs)
        if not folders or not all(run.is_set_aside for run in runs):  # otherwise this run may begin the baseline
            _check_can_be_compared(runs, gate)
        files = attach_description_to_paths("the baseline", *(run.file for run in runs))
        return cls(runs, gate, tuple(files), folders)

    def check_exists_or_is_begun(self, json_file: str) -> None:
        """Raise ``UsageError`` if there are no earlier runs, unless this run's report will be the first of them."""
        if self.empty_path and not self._is_begun_by(json_file):
            first = Path(self.empty_path, "first.json") if self.report_folders else self.empty_path
            advice = f"to make this run the baseline, add {format_command('--json', first)}"
            raise UsageError(f"{printable(self.empty_path)}: there is no report to compare with; {advice}")

    def judge(self, document: Document, json_file: str) -> tuple[Document, list[str], str]:
        """Return a run's report with its verdict, the comparison as lines of text, and where to save the report."""
        if not self._is_begun_by(json_file):
            document, lines = self.compare(document)
            document, path = self.keep_failed_run_out_of_baseline(document, json_file)
            return document, lines, path
        document, path = self.keep_failed_run_out_of_baseline(document, json_file)
        if path != json_file:
            return document, [], path
        text = f"there is no earlier run, so this one becomes the baseline, as {json_file}"
        if self.gate.conditions:
            text += "; --fail-on has proven nothing yet"
            problem = make_problem(ProblemKind.INCONCLUSIVE, text, is_warning=not self.gate.fail_inconclusive)
        else:
            problem = make_problem(ProblemKind.NOT_COMPARED, text, is_warning=True)
        return with_later_problems(document, problem), [], path

    def compare(self, document: Document) -> tuple[Document, list[str]]:
        """Compare a run's report with the baseline.

        Return the report, with the reasons why it has not passed the gate, and the comparison as lines of text.
        """
        new = extract_run("this run", document, self.gate.percentiles)
        try:
            comparison = compare_each_workload(self.runs, [new], self.gate)
        except UsageError as error:
            problem = make_problem(ProblemKind.NOT_COMPARED, str(error), is_warning=not self.gate.conditions)
            return with_later_problems(document, problem), []
        problems = [problem for problem in comparison.problems if problem not in comparison.failed]  # it has those
        if not self.gate.conditions:
            problems = [
                make_problem(ProblemKind.NOT_COMPARED, problem.text, is_warning=True)
                for problem in comparison.obstacles
            ]
        if not comparison.rows:
            return with_later_problems(document, *problems), []
        if _advises_more_clients(document) and _was_faster_without_more_clients(new, comparison):
            document = conclude(document, was_baseline_faster=True)
        return with_later_problems(document, *problems), format_comparison_text(comparison)

    def keep_failed_run_out_of_baseline(self, document: Document, json_file: str) -> tuple[Document, str]:
        """Keep the report of a run that has not passed out of those that later runs are compared with.

        Otherwise the next, equally bad run would pass. That holds for an inconclusive run too, even if it is allowed.
        If ``json_file`` would overwrite a reference report or add to their folder, such a run gets another path and a
        warning. Return the report and the path to save it at.
        """
        has_passed = not document.exit_code and not has_problem(document.problems, ProblemKind.INCONCLUSIVE)
        if has_passed or not json_file or not self._is_baseline_path(json_file):
            return document, json_file
        beside = _path_for_failed_run(json_file)
        text = f"this run has not passed, so it is saved as {beside} instead of {json_file}"
        return with_later_problems(document, make_problem(ProblemKind.BASELINE_KEPT, text)), beside

    def _is_begun_by(self, json_file: str) -> bool:
        """Whether no run has passed yet, and the next comparison would find a report that is saved at this path."""
        if not json_file or not all(run.is_set_aside for run in self.runs) or not self._is_baseline_path(json_file):
            return False
        return is_named_like_report(json_file) if self.report_folders else not self.runs

    def _is_baseline_path(self, path: str) -> bool:
        if any(is_same_file(file.path, path) for file in self.report_files):
            return True
        written = os.path.realpath(os.path.expanduser(path))  # noqa: PTH111  it raises nothing
        if self.empty_path and written == os.path.realpath(self.empty_path):
            return True
        return os.path.dirname(written) in map(os.path.realpath, self.report_folders)  # noqa: PTH120


def _check_can_be_compared(runs: Sequence[Run], gate: Gate) -> None:
    """Find a mistake before the run, by comparing the latest run of each workload with itself."""
    latest = {run.kinds: run for run in sorted(runs, key=lambda run: run.started_s)}
    trials = [compare([run], [run], gate) for run in latest.values()]
    if not gate.conditions and not any(trial.rows for trial in trials):
        raise UsageError(trials[0].obstacles[0].text if trials else "the baseline has no report")
    check_gate_applies(gate, trials)


def _path_for_failed_run(path: str) -> str:
    """Return an unused path beside the baseline, such as ``old.failed.json``, which later comparisons skip."""
    stem = re.sub(r"(?i)\.json(\.\w+)?$", "", path)
    names = chain([f"{stem}.failed.json"], (f"{stem}.failed-{number}.json" for number in count(2)))
    return next(name for name in names if not os.path.lexists(os.path.expanduser(name)))  # noqa: PTH111


def _was_faster_without_more_clients(new: Run, comparison: Comparison) -> bool:
    """Whether the baseline contradicts the advice to use more clients."""
    is_slower = bool(comparison.behind) or any(row.change.speed is PerformanceVerdict.SLOWER for row in comparison.rows)
    return is_slower and all(run.client_size.clients <= new.client_size.clients for run in runs_of(comparison)[0])


def _advises_more_clients(document: Document) -> bool:
    run = document.phases[-1]
    return any(one.rule == FEW_CLIENTS for one in run.findings) or any(
        one.cause == ProblemCause.TOO_FEW_CLIENTS for one in run.problems
    )
