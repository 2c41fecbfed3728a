"""Concludes a job: compares its result with a baseline, and writes its reports."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.commands.journal import Journal
from ycsbpy.commands.saving import saved_reports
from ycsbpy.report.document import check_writable

if TYPE_CHECKING:
    from ycsbpy.commands.baseline import Baseline
    from ycsbpy.commands.job import Job
    from ycsbpy.report.document import Document

__all__ = ["concluded", "with_reports"]


def with_reports(job: Job, json_file: str = "", html_file: str = "", baseline: Baseline | None = None) -> Job:
    """Return the job with what ``concluded`` has to do. Raises ``UsageError`` if a file cannot be written."""
    for file in filter(None, (json_file, html_file)):
        check_writable(file)
    job = replace(job, journal=Journal(json_file or html_file))
    return replace(job, json_file=json_file, html_file=html_file, baseline=baseline)


def concluded(job: Job, document: Document) -> tuple[Document, list[str]]:
    """Compare the result of a job with its baseline, and save it. Return it with the problems of both steps, and the
    comparison as text."""
    comparison: list[str] = []
    if job.baseline is not None:
        document, comparison = job.baseline.compare(document)
    return saved_reports(job, document), comparison
