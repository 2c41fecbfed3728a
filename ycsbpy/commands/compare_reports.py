"""Compares reports and saves the result: ``ycsbpy compare`` and ``ycsbpy.compare``."""

from __future__ import annotations

import json
import os
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.comparison.gate import Gate
from ycsbpy.comparison.result import Comparison
from ycsbpy.comparison.sides import compare_each_workload
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.export.comparison_formats import (
    comparison_json,
    comparison_markdown,
    escape_markdown,
    format_comparison_text,
)
from ycsbpy.report.export.junit import comparison_junit
from ycsbpy.report.files import write_whole
from ycsbpy.report.formatting.text_table import wrap_text
from ycsbpy.report.page.comparison_report import comparison_report, with_latency_curves
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.storage.journal_folder import describe_unfinished_runs
from ycsbpy.report.storage.overwrite_checks import (
    attach_description_to_paths,
    check_outputs_safe_to_write,
    list_report_files,
)
from ycsbpy.report.storage.report_sources import (
    check_not_from_future,
    is_single_report,
    read_reports,
    select_folder_paths,
)
from ycsbpy.report.sweep.state import STATE_FILE, SweepState
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.report.storage.report_sources import ReportSources


class ComparisonResult(Comparison):
    """The result of ``compare``. Print it, or read ``rows``, ``problems`` and ``exit_code``."""

    def __repr__(self) -> str:
        return "\n".join(
            [*format_comparison_text(self), *(line for text in self._advice() for line in wrap_text(text))]
        )

    def to_markdown(self) -> str:
        """Format the comparison as Markdown, for example for a pull request."""
        return "\n\n".join([comparison_markdown(self), *map(escape_markdown, self._advice())])

    def to_json(self) -> dict[str, Any]:
        """Return the comparison as a JSON-compatible dict."""
        return comparison_json(self)

    def _advice(self) -> list[str]:
        return [str(problem) for problem in self.problems if problem.kind == ProblemKind.INCONCLUSIVE]

    _repr_markdown_ = to_markdown


def compare(
    old: ReportSources,
    new: ReportSources,
    *,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = True,
    last: int | None = None,
    json_file: str | os.PathLike[str] | None = None,
    html_file: str | os.PathLike[str] | None = None,
    junit_file: str | os.PathLike[str] | None = None,
) -> ComparisonResult:
    """Compare new runs with old runs to detect a regression.

    - ``old``, ``new``: a JSON report's file, a folder of reports, a result of ``run`` or ``capacity``, or a list of
      these. If ``new`` is a folder or several reports, a gate needs a new run of each workload that ``old`` has.
    - ``fail_on``: thresholds such as ``"p99 +20%"``. The result's ``exit_code`` is then 0 only if the runs prove that
      they hold. It is 5 for a regression or for runs that cannot be compared, and 6 for too little evidence.
    - ``fail_inconclusive``: with ``False``, too little evidence gives the exit code 0.
    - ``last``: use only this many of the latest old runs of each workload.

    Raises ``UsageError`` for invalid input, and without ``fail_on`` also if the runs have no metric in common.
    """
    if last is not None and last < 1:
        raise UsageError(f"last: expected 1 or more, not {last}")
    gate = Gate.parse(fail_on, fail_inconclusive=fail_inconclusive)

    def read(sources: ReportSources, side: str) -> Iterator[Run]:
        for name, document in read_reports(sources, side):
            run = extract_run(name, document, gate.percentiles)
            yield with_latency_curves(run, document) if html_file else run

    for folder in select_folder_paths(new):
        _check_has_all_runs(Path(folder))
    old_runs, new_runs = list(read(old, "old")), list(read(new, "new"))
    documents = attach_description_to_paths("the JSON report", *(run.file for run in (*old_runs, *new_runs)))
    check_outputs_safe_to_write(documents, list_report_files(json_file, html_file, junit_file))
    if not old_runs or not new_runs:
        raise UsageError("a comparison needs an old run and a new one")
    check_not_from_future([*old_runs, *new_runs])
    found = compare_each_workload(old_runs, new_runs, gate, last, needs_every_workload=not is_single_report(new))
    if found.obstacles and not gate.conditions:
        raise UsageError(found.obstacles[0].text)
    if found.work_difference and not gate.conditions and [row.name for row in found.rows] == [THROUGHPUT_METRIC_KEY]:
        raise UsageError("these files have no operations in common; compare runs of the same workload")
    compared = {*found.old, *found.new}
    private = any(run.is_private for run in (*old_runs, *new_runs) if run.file in compared)
    if json_file:
        write_whole(os.fspath(json_file), [json.dumps(comparison_json(found), indent=1), "\n"], private=private)
    if html_file:
        write_whole(os.fspath(html_file), [comparison_report(found)], private=private)
    if junit_file:
        write_whole(os.fspath(junit_file), [comparison_junit(found)], private=private)
    return ComparisonResult(*(getattr(found, each.name) for each in fields(found)))


def _check_has_all_runs(folder: Path) -> None:
    """Raise ``UsageError`` if a folder shows that a run has left no report, because the others alone might pass."""
    if unfinished := describe_unfinished_runs(folder):
        raise UsageError(unfinished)
    if (folder / STATE_FILE).is_file():
        planned = (file for variant in SweepState.read(folder).variants for file in variant.files)
        if names := format_truncated_list(printable(file) for file in planned if not (folder / file).is_file()):
            advice = "finish it with --resume, or name the reports to compare"
            raise UsageError(f"{printable(str(folder))}: this sweep lacks {names}; {advice}")
