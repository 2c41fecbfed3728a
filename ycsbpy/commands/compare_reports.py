"""Compares reports and saves the result: ``ycsbpy compare`` and ``ycsbpy.compare``."""

from __future__ import annotations

import json
import os
from dataclasses import fields
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import UsageError
from ycsbpy.report.compare_documents import Comparison, FailOn, compare_documents
from ycsbpy.report.comparison_text import comparison_json, comparison_lines, comparison_markdown
from ycsbpy.report.files import check_writable, write_whole
from ycsbpy.report.junit import comparison_junit
from ycsbpy.report.page.comparison_report import comparison_report
from ycsbpy.report.sources import check_not_read, read_reports

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.report.measured import NamedDocument
    from ycsbpy.report.sources import Sources

__all__ = ["ComparisonResult", "compare", "conditions_of", "old_runs"]


class ComparisonResult(Comparison):
    """What ``compare`` found. Print it, or read ``rows``, ``problems`` and ``exit_code``."""

    def __repr__(self) -> str:
        return "\n".join(comparison_lines(self))

    def to_markdown(self) -> str:
        """The result for a pull request."""
        return comparison_markdown(self)

    def to_json(self) -> dict[str, Any]:
        """The result as dictionaries and lists."""
        return comparison_json(self)

    _repr_markdown_ = to_markdown


def compare(
    old: Sources,
    new: Sources,
    *,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = False,
    last: int | None = None,
    json_file: str | os.PathLike[str] | None = None,
    html_file: str | os.PathLike[str] | None = None,
    junit_file: str | os.PathLike[str] | None = None,
) -> ComparisonResult:
    """Say whether new runs are faster or slower than old ones.

    Each side is a report's file, a folder of them, the result of ``run`` or ``capacity``, or a list of these. Only the
    ``last`` old runs count. The result's ``exit_code`` is 5 if a change in ``fail_on`` is proven, such as
    ``"p99 +20%"``, and with ``fail_inconclusive`` also if it is not excluded. Raises ``UsageError`` if the runs cannot
    be compared.
    """
    conditions = conditions_of(fail_on)
    ours, theirs = list(read_reports(old, "old")), list(read_reports(new, "new"))
    for file in (os.fspath(each) for each in (json_file, html_file, junit_file) if each):
        check_writable(file)
        check_not_read(file, (each.name for each in (*ours, *theirs)))
    if not ours or not theirs:
        raise UsageError("a comparison needs an old run and a new one")
    ours, theirs = old_runs(ours, theirs, last), _distinct(theirs)
    found = compare_documents(ours, theirs, conditions, fail_inconclusive=fail_inconclusive)
    private = any(each.document.is_private for each in (*ours, *theirs))
    if json_file:
        write_whole(os.fspath(json_file), [json.dumps(comparison_json(found), indent=1), "\n"], private=private)
    if html_file:
        write_whole(os.fspath(html_file), [comparison_report(found, ours, theirs)], private=private)
    if junit_file:
        write_whole(os.fspath(junit_file), [comparison_junit(found)], private=private)
    return ComparisonResult(*(getattr(found, each.name) for each in fields(found)))


def conditions_of(fail_on: str | Sequence[str]) -> tuple[FailOn, ...]:
    """Parse one condition or several. Raises ``UsageError``."""
    return tuple(map(FailOn.parse, [fail_on] if isinstance(fail_on, str) else fail_on))


def old_runs(
    old: Sequence[NamedDocument], new: Sequence[NamedDocument] = (), last: int | None = None
) -> list[NamedDocument]:
    """The old runs that count, in the order of their dates. Their folder may also hold the new runs, and nights
    without a result."""
    known = {_identity(each) for each in new}
    runs = [each for each in _distinct(old) if _identity(each) not in known and each.has_figures] or _distinct(old)
    return sorted(runs, key=lambda each: each.started_s)[-(last or 0) :]


def _distinct(runs: Sequence[NamedDocument]) -> list[NamedDocument]:
    """A run that is named twice would look like two runs that agree perfectly."""
    return list({_identity(each): each for each in runs}.values())


def _identity(run: NamedDocument) -> str:
    return os.path.realpath(run.name)
