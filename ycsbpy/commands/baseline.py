"""Compares a run with an earlier report: ``ycsbpy run --baseline``."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.measure.problems import Problem
from ycsbpy.report.compare_documents import FailOn, NamedDocument, compare_documents, condition_problems
from ycsbpy.report.comparison_text import comparison_lines
from ycsbpy.report.document import read_document

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.document import Document

__all__ = ["Baseline"]


@dataclass(frozen=True, slots=True)
class Baseline:
    """An earlier report, and the changes that must not happen."""

    old: NamedDocument
    conditions: tuple[FailOn, ...] = ()

    @classmethod
    def read(cls, path: str, fail_on: Sequence[str]) -> Baseline:
        """Read the earlier report. Raises ``UsageError`` if it has no results to compare with, or if a condition in
        ``fail_on`` is invalid."""
        old, conditions = NamedDocument(path, read_document(path)), tuple(map(FailOn.parse, fail_on))
        compare_documents([old], [old], conditions)  # find mistakes before the run
        return cls(old, conditions)

    def compare(self, document: Document) -> tuple[Document, list[str]]:
        """Return the document with a problem for each forbidden change, and the comparison as text."""
        try:
            comparison = compare_documents([self.old], [NamedDocument("this run", document)], self.conditions)
        except UsageError as error:
            # A condition that cannot be judged is missed.
            exit_code = ObjectiveMissed.exit_code if self.conditions else 0
            problems, lines = [Problem("Not compared", str(error), exit_code)], []
        else:
            problems, lines = condition_problems(comparison, self.conditions), comparison_lines(comparison)
        return replace(document, problems=(*document.problems, *problems)), lines
