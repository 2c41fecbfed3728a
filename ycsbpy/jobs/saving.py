"""Saves the result of a command, as a JSON document or as a web page."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.errors import RunError
from ycsbpy.jobs.running_job import not_written
from ycsbpy.report.document import write_document
from ycsbpy.report.files import SavedElsewhereError, write_somewhere
from ycsbpy.report.page.run_report import write_page

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document

__all__ = ["saved", "saved_reports"]


def saved(document: Document, path: str, write: Callable[[Document, str], None]) -> Document:
    """Write a document to a file, and return it. If this fails, it is written in another place, and the returned one
    has a problem that says where."""
    return _save_one(document, path, write)[0]


def saved_reports(job: Job, document: Document) -> Document:
    """Like ``saved``, for all reports of a job. Its journal stays only if none could be written anywhere."""
    is_safe = not (job.json_file or job.html_file)
    for file, write in ((job.json_file, write_document), (job.html_file, write_page)):
        if file:
            document, is_written = _save_one(document, file, write)
            is_safe |= is_written
    if is_safe:
        job.journal.remove()
    return document


def _save_one(document: Document, path: str, write: Callable[[Document, str], None]) -> tuple[Document, bool]:
    try:
        write_somewhere(path, lambda place: write(document, place))
    except RunError as error:
        problems = (*document.problems, not_written(str(error)))
        return replace(document, problems=problems), isinstance(error, SavedElsewhereError)
    return document, True
