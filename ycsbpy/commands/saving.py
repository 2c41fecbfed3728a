"""Saves the result of a command, as a JSON document or as a web page."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.commands.running_job import not_written
from ycsbpy.errors import RunError
from ycsbpy.report.document import write_document
from ycsbpy.report.files import write_somewhere
from ycsbpy.report.page.run_report import write_page

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.report.document import Document

__all__ = ["format_of", "saved"]


def format_of(path: str) -> Callable[[Document, str], None]:
    """The function that writes a document to this file: as a web page if the name ends with ``.html``, else as JSON."""
    return write_page if path.endswith(".html") else write_document


def saved(document: Document, path: str, write: Callable[[Document, str], None]) -> Document:
    """Write a document to a file, and return it. If this fails, it is written in another place, and the returned one
    has a problem that says where."""
    try:
        write_somewhere(path, lambda place: write(document, place))
    except RunError as error:
        return replace(document, problems=(*document.problems, not_written(str(error))))
    return document
