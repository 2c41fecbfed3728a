"""Compares reports and saves the result: ``ycsbpy compare`` and ``ycsbpy.compare``."""

from __future__ import annotations

import json
import os
from dataclasses import fields
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import UsageError
from ycsbpy.report.compare_documents import Comparison, compare_run_reports
from ycsbpy.report.comparison.run_selection import distinct_runs, parse_fail_on_conditions, select_baseline_runs
from ycsbpy.report.export.comparison_formats import comparison_json, comparison_markdown, format_comparison_text
from ycsbpy.report.export.junit import comparison_junit
from ycsbpy.report.files import write_whole
from ycsbpy.report.page.comparison_report import comparison_report
from ycsbpy.report.storage.overwrite_checks import (
    attach_description_to_paths,
    check_outputs_safe_to_write,
    list_report_files,
)
from ycsbpy.report.storage.report_sources import read_reports

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.storage.report_sources import ReportSources

__all__ = ["ComparisonResult", "compare"]


class ComparisonResult(Comparison):
    """The result of ``compare``. Print it, or read ``rows``, ``problems`` and ``exit_code``."""

    def __repr__(self) -> str:
        return "\n".join(format_comparison_text(self))

    def to_markdown(self) -> str:
        """Format the comparison as Markdown, for example for a pull request."""
        return comparison_markdown(self)

    def to_json(self) -> dict[str, Any]:
        """Return the comparison as a JSON-compatible dict."""
        return comparison_json(self)

    _repr_markdown_ = to_markdown


def compare(
    old: ReportSources,
    new: ReportSources,
    *,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = False,
    last: int | None = None,
    json_file: str | os.PathLike[str] | None = None,
    html_file: str | os.PathLike[str] | None = None,
    junit_file: str | os.PathLike[str] | None = None,
) -> ComparisonResult:
    """Compare new runs with old runs to detect a regression.

    - ``old``, ``new``: a JSON report's file, a folder of reports, a result of ``run`` or ``capacity``, or a list of
      these.
    - ``fail_on``: thresholds such as ``"p99 +20%"``. The result's ``exit_code`` is 5 if a regression beyond a threshold
      is proven.
    - ``fail_inconclusive``: also fail if such a regression cannot be ruled out.
    - ``last``: use only this many of the latest old runs.

    Raises ``UsageError`` if the runs cannot be compared.
    """
    conditions = parse_fail_on_conditions(fail_on)
    old_reports, new_reports = list(read_reports(old, "old")), list(read_reports(new, "new"))
    documents = attach_description_to_paths("the JSON report", *(each.name for each in (*old_reports, *new_reports)))
    check_outputs_safe_to_write(documents, list_report_files(json_file, html_file, junit_file))
    if not old_reports or not new_reports:
        raise UsageError("a comparison needs an old run and a new one")
    old_reports, new_reports = select_baseline_runs(old_reports, new_reports, last), distinct_runs(new_reports)
    found = compare_run_reports(old_reports, new_reports, conditions, fail_inconclusive=fail_inconclusive)
    private = any(each.document.is_private for each in (*old_reports, *new_reports))
    if json_file:
        write_whole(os.fspath(json_file), [json.dumps(comparison_json(found), indent=1), "\n"], private=private)
    if html_file:
        write_whole(os.fspath(html_file), [comparison_report(found, old_reports, new_reports)], private=private)
    if junit_file:
        write_whole(os.fspath(junit_file), [comparison_junit(found)], private=private)
    return ComparisonResult(*(getattr(found, each.name) for each in fields(found)))
