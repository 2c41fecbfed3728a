"""Compares a run with earlier reports: ``ycsbpy run --baseline``."""

from __future__ import annotations

import os
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import conclude, with_later_problems
from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.measure.diagnosis import FEW_CLIENTS
from ycsbpy.measure.problems import ProblemCause, ProblemKind, make_problem
from ycsbpy.report.compare_documents import (
    NamedReport,
    RegressionThreshold,
    check_regression_thresholds,
    compare_run_reports,
)
from ycsbpy.report.comparison.run_selection import (
    parse_fail_on_conditions,
    report_path_for_failed_run,
    select_baseline_runs,
)
from ycsbpy.report.export.comparison_formats import format_comparison_text
from ycsbpy.report.storage.overwrite_checks import PathWithDescription, attach_description_to_paths, is_same_file
from ycsbpy.report.storage.report_sources import read_reports, select_folder_paths
from ycsbpy.statistics.comparison import PerformanceVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.compare_documents import Comparison
    from ycsbpy.report.document import Document
    from ycsbpy.report.storage.report_sources import ReportSources

__all__ = ["Baseline"]


@dataclass(frozen=True, slots=True)
class Baseline:
    """The earlier benchmark reports to compare a run with, and the thresholds above which a slowdown fails the run."""

    runs: tuple[NamedReport, ...]
    fail_conditions: tuple[RegressionThreshold, ...] = ()
    fail_if_inconclusive: bool = False
    report_files: tuple[PathWithDescription, ...] = ()
    """All report files that were read, including those excluded from the comparison."""
    report_folders: tuple[str, ...] = ()

    @classmethod
    def read(cls, paths: ReportSources, fail_on: str | Sequence[str], *, fail_inconclusive: bool = False) -> Baseline:
        """Read the earlier reports. Raises ``UsageError`` if they have no results to compare with, or if a condition in
        ``fail_on`` is invalid."""
        reports = list(read_reports(paths, "baseline"))
        old, conditions = select_baseline_runs(reports), parse_fail_on_conditions(fail_on)
        # Validate the conditions before the run.
        compare_run_reports(old, old[-1:], conditions, fail_inconclusive=fail_inconclusive)
        files = attach_description_to_paths("the baseline", *(report.name for report in reports))
        return cls(tuple(old), conditions, fail_inconclusive, tuple(files), select_folder_paths(paths))

    def compare(self, document: Document) -> tuple[Document, list[str]]:
        """Compare a run's report with the baseline.

        Return the report, with a problem added for each violated ``--fail-on`` condition, and the comparison as lines
        of text.
        """
        new = [NamedReport("this run", document)]
        try:
            comparison = compare_run_reports(
                self.runs, new, self.fail_conditions, fail_inconclusive=self.fail_if_inconclusive
            )
        except UsageError as error:
            # A condition that cannot be evaluated counts as violated.
            exit_code = ObjectiveMissed.exit_code if self.fail_conditions else 0
            problems, lines = [make_problem(ProblemKind.NOT_COMPARED, str(error), exit_code)], []
        else:
            problems, lines = (
                check_regression_thresholds(comparison, self.fail_conditions),
                format_comparison_text(comparison),
            )
            if _advises_more_clients(document) and self._was_faster_without_more_clients(document, comparison):
                document = conclude(document, was_baseline_faster=True)
        return with_later_problems(document, *problems), lines

    def keep_failed_run_out_of_baseline(self, document: Document, json_file: str) -> tuple[Document, str]:
        """Keep a failed run's report out of the reference reports that later runs are compared with.

        Otherwise the next, equally bad run would pass. If ``json_file`` would overwrite a reference report or add to
        their folder, a failed run gets another path and a warning. Return the report and the path to save it at.
        """
        if not document.exit_code or not json_file or not self._is_baseline_path(json_file):
            return document, json_file
        beside = report_path_for_failed_run(json_file)
        kept = make_problem(
            ProblemKind.BASELINE_KEPT, f"this run has failed, so it is saved as {beside} instead of {json_file}"
        )
        return with_later_problems(document, kept), beside

    def _was_faster_without_more_clients(self, document: Document, comparison: Comparison) -> bool:
        """Whether the baseline contradicts the advice to use more clients."""
        is_slower = bool(comparison.behind) or any(
            row.change.speed is PerformanceVerdict.SLOWER for row in comparison.rows
        )
        return is_slower and all(each.measured_phase.clients <= document.phases[-1].clients for each in self.runs)

    def _is_baseline_path(self, path: str) -> bool:
        if any(is_same_file(file.path, path) for file in self.report_files):
            return True
        written = os.path.realpath(os.path.expanduser(path))  # noqa: PTH111  it raises nothing
        return os.path.dirname(written) in map(os.path.realpath, self.report_folders)  # noqa: PTH120


def _advises_more_clients(document: Document) -> bool:
    run = document.phases[-1]
    return any(one.rule == FEW_CLIENTS for one in run.findings) or any(
        one.cause == ProblemCause.TOO_FEW_CLIENTS for one in run.problems
    )
