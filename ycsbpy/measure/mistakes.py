"""Tells a mistake in a scenario's file from other failures, so that a command ends early and says only what is wrong.

The evidence is in the figures, so the rule holds for each database, and for the sum of several workers.
``scenario/steps.py`` returns a ``MistakeResult``, which is counted as an ``ErrorCount`` with ``is_mistake``.
"""

from __future__ import annotations

import linecache
import re
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.errors import RunError
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.problems import Cause, Kind, Problem, make_problem
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Accounting, ErrorCount
    from ycsbpy.measure.summary import Summary

__all__ = [
    "RARE_SHARE",
    "MistakeError",
    "MistakeResult",
    "always_failing",
    "mistake_problems",
    "mistakes_among",
    "rejected_statements",
]

RARE_SHARE = 0.1
"""A run is still worth finishing if the failing operations are a smaller part of it."""
_BEFORE_STATEMENT = "; the statement: "
_LONGEST_LINE = 300
_MOST_NAMED = 3
_DUPLICATE_NUMBER = re.compile(r"Duplicate entry '\d+' for key")


class MistakeResult(Result):
    """The result of an operation whose own code has raised an exception, or has sent a call that the server finds
    wrong. This is a subclass because programs unpack a ``Result``, so that tuple cannot grow."""

    __slots__ = ()


class MistakeError(RunError):
    """Shows the ``problems`` of mistakes as a compiler does: each place with its message, and below it the statement.
    ``files`` are those of the job, in which the lines are looked up."""

    def __init__(self, problems: Iterable[Problem], files: Sequence[str] = ()) -> None:
        self.problems = tuple(problems)
        super().__init__("\n".join(_with_source(problem.text, files) for problem in self.problems))


def always_failing(by_kind: Mapping[str, Accounting], errors: Sequence[ErrorCount], *, is_load: bool) -> list[str]:
    """The operations or load steps that have never succeeded, mostly because of the scenario itself. The list is empty
    if they are rare operations of a run."""
    own_errors: Counter[str] = Counter()
    for error in errors:
        if error.is_mistake:
            own_errors[error.kind] += error.count
    names = [name for name, ended in by_kind.items() if not ended.ok and 2 * own_errors[name] > ended.done]
    failed, done = sum(by_kind[name].done for name in names), sum(ended.done for ended in by_kind.values())
    return names if is_load or failed >= RARE_SHARE * done else []


def mistake_problems(summary: Summary, names: Iterable[str]) -> list[Problem]:
    """A problem for the most frequent mistake of each of these operations. Those that share a mistake share one."""
    problems: dict[str, Problem] = {}
    for name in names:
        error = next((one for one in summary.errors if one.kind == name and one.is_mistake), None)
        if error is not None and error.example not in problems:
            statement = next(iter(_failed_statements(summary.calls, error)), "")
            text = error.example + _advice([error], is_load=summary.phase == "load")
            if statement:
                text += _BEFORE_STATEMENT + statement
            kind = Kind.OPERATIONS_FAILED if summary.accounting.failed else Kind.OUTCOME_UNKNOWN
            problems[error.example] = make_problem(kind, text, RunError.exit_code, cause=Cause.MISTAKE)
    return list(problems.values())


def mistakes_among(problems: Iterable[Problem]) -> list[Problem]:
    """The problems that ``mistake_problems`` has made."""
    return [problem for problem in problems if problem.cause == Cause.MISTAKE]


def rejected_statements(errors: Iterable[ErrorCount], calls: Mapping[str, CallCounts], *, is_load: bool) -> str:
    """The end of a problem's text that names the statements which the server has rejected, or an empty string. The
    line number in the list of errors is not enough, because one line can send many statements."""
    mistakes = [error for error in errors if error.is_mistake]
    statements = list(dict.fromkeys(text for error in mistakes for text in _failed_statements(calls, error)))
    text = "".join(f"; failed statement: {printable(each, _LONGEST_LINE)}" for each in statements[:_MOST_NAMED])
    if len(statements) > _MOST_NAMED:
        text += f"; and {len(statements) - _MOST_NAMED:,} more"
    return text + _advice(mistakes, is_load=is_load)


def _advice(errors: Iterable[ErrorCount], *, is_load: bool) -> str:
    """MySQL, MariaDB and TiDB generate an id for record 0, which then collides with the id of another record."""
    if is_load and any(_DUPLICATE_NUMBER.search(error.example) for error in errors):
        return "; if the key is AUTO_INCREMENT, insert draw.number + 1, because the server replaces the id 0"
    return ""


def _failed_statements(calls: Mapping[str, CallCounts], error: ErrorCount) -> list[str]:
    """The statements or commands that have failed at an error's line, the most frequent first; none for an exception
    of Python."""
    if error.kind not in calls or error.error.startswith("raised_"):
        return []
    statements, place = calls[error.kind].statements, error.example.partition(": ")[0]
    failed = {text: counts for text, counts in statements.items() if counts.failed and text != OTHER_STATEMENTS}
    at_place = [text for text, counts in failed.items() if place in counts.places]
    return sorted(at_place or failed, key=lambda text: -failed[text].failed)


def _with_source(text: str, files: Sequence[str]) -> str:
    """The line of the file stands for the statement, unless the statement is written elsewhere."""
    message, _, statement = text.partition(_BEFORE_STATEMENT)
    file, _, line = message.partition(": ")[0].rpartition(":")
    source = ""
    if line.isdecimal():
        paths = (path for path in files if Path(path).name == file)
        source = linecache.getline(next(paths, ""), int(line)).strip()
    shown = source if statement in source else statement
    return f"{message}\n    {printable(shown, _LONGEST_LINE)}" if shown else message
