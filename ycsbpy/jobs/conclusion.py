"""Concludes a job: compares its result with a baseline, and writes its reports."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.errors import UsageError
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.jobs.conflicts import with_conflicts_allowed
from ycsbpy.jobs.existing_table import with_advice
from ycsbpy.jobs.job_files import inputs_of, measurement_files
from ycsbpy.jobs.journal import Journal
from ycsbpy.jobs.saving import saved, saved_reports
from ycsbpy.report.distinct_files import check_distinct, report_files
from ycsbpy.report.files import check_writable
from ycsbpy.report.junit import write_junit

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document
    from ycsbpy.report.sources import Sources

__all__ = ["baseline_of", "concluded", "with_reports"]


def baseline_of(reports: Sources | None, fail_on: str | Sequence[str], *, fail_inconclusive: bool) -> Baseline | None:
    """Read the reports to compare a job with, if there are any. Raises ``UsageError``."""
    if reports is not None:
        return Baseline.read(reports, fail_on, fail_inconclusive=fail_inconclusive)
    if fail_on or fail_inconclusive:
        raise UsageError(
            f"--fail-{'on' if fail_on else 'inconclusive'} needs a report to compare with: --baseline FILE"
        )
    return None


def with_reports(
    job: Job, json_file: str = "", html_file: str = "", baseline: Baseline | None = None, junit_file: str = ""
) -> Job:
    """Return the job with what ``concluded`` has to do. Raises ``UsageError`` if a file cannot be written, or
    would replace another file of the job. Only the JSON report may replace its baseline."""
    reports, measurements = report_files(json_file, html_file, junit_file), measurement_files(job)
    check_distinct([*inputs_of(job.config), *job.inputs], [*reports, *measurements])
    if baseline is not None:
        check_distinct(baseline.files, [*report_files(None, html_file, junit_file), *measurements])
    for report in reports:
        check_writable(report.path)
    job = replace(job, journal=Journal(json_file or html_file))
    return replace(job, json_file=json_file, html_file=html_file, junit_file=junit_file, baseline=baseline)


def concluded(job: Job, document: Document) -> tuple[Document, list[str]]:
    """Compare the result of a job with its baseline, and save it. Return it with the problems of both steps, and the
    comparison as text."""
    document = with_conflicts_allowed(job, with_advice(job, document))
    comparison: list[str] = []
    if job.baseline is not None:
        document, comparison = job.baseline.compare(document)
        document, json_file = job.baseline.kept_from(document, job.json_file)
        job = replace(job, json_file=json_file)
    document = saved_reports(job, document)
    return saved(document, job.junit_file, write_junit) if job.junit_file else document, comparison
