"""Compares a run with earlier reports: ``ycsbpy run --baseline``."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.errors import ObjectiveMissed, UsageError
from ycsbpy.measure.problems import Problem
from ycsbpy.report.compare_documents import FailOn, NamedDocument, compare_documents, condition_problems
from ycsbpy.report.compared_runs import conditions_of, old_runs
from ycsbpy.report.comparison_text import comparison_lines
from ycsbpy.report.sources import read_reports

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.document import Document
    from ycsbpy.report.sources import Sources

__all__ = ["Baseline"]


@dataclass(frozen=True, slots=True)
class Baseline:
    """Earlier reports, and the changes that must not happen."""

    old: tuple[NamedDocument, ...]
    conditions: tuple[FailOn, ...] = ()
    fail_inconclusive: bool = False

    @classmethod
    def read(cls, paths: Sources, fail_on: str | Sequence[str], *, fail_inconclusive: bool = False) -> Baseline:
        """Read the earlier reports. Raises ``UsageError`` if they have no results to compare with, or if a condition in
        ``fail_on`` is invalid."""
        old, conditions = old_runs(list(read_reports(paths, "baseline"))), conditions_of(fail_on)
        compare_documents(
            old, old[-1:], conditions, fail_inconclusive=fail_inconclusive
        )  # find mistakes before the run
        return cls(tuple(old), conditions, fail_inconclusive)

    def compare(self, document: Document) -> tuple[Document, list[str]]:
        """Return the document with a problem for each forbidden change, and the comparison as text."""
        new = [NamedDocument("this run", document)]
        try:
            comparison = compare_documents(self.old, new, self.conditions, fail_inconclusive=self.fail_inconclusive)
        except UsageError as error:
            # A condition that cannot be judged is missed.
            exit_code = ObjectiveMissed.exit_code if self.conditions else 0
            problems, lines = [Problem("Not compared", str(error), exit_code)], []
        else:
            problems, lines = condition_problems(comparison, self.conditions), comparison_lines(comparison)
        return replace(document, problems=(*document.problems, *problems)), lines
