"""Detects bugs in the user's scenario script, so that a command can stop early and show them.

Failures caused by such bugs are flagged in the error counts (``ErrorCount.is_mistake``). Detection needs only these
counts, so it works for every database and for the merged results of several workers.
"""

import linecache
import re
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import RunError
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.problems import Problem, ProblemCause, ProblemKind, make_problem
from ycsbpy.ops import Result, is_error_from_python_exception

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Accounting, ErrorCount
    from ycsbpy.measure.summary import Summary

SCRIPT_ERROR_RATE_TO_ABORT_RUN = 0.1
"""The fraction of a run's operations that must fail because of bugs in the user's script to abort the run.

The failures of a script function are ignored if that function has succeeded at least once.
"""
_TEXT_BETWEEN_ERROR_AND_SQL = "; the statement: "
_MAX_LINE_CHARS = 300
_MAX_STATEMENTS_SHOWN = 3
_DUPLICATE_NUMERIC_KEY_PATTERN = re.compile(r"Duplicate entry '\d+' for key")


class ScriptErrorResult(Result):
    """The result of an operation that failed because of a bug in the user's script, such as an uncaught exception.

    Detect this case with ``isinstance``. ``Result`` cannot get a flag for it, because user code unpacks ``Result`` as a
    tuple of fixed length.
    """

    __slots__ = ()


class _ScriptErrorDetails(NamedTuple):
    """A script error's message, and the statement that failed, if any."""

    message: str
    statement: str

    @classmethod
    def from_summary(cls, summary: Summary, error: ErrorCount) -> _ScriptErrorDetails:
        message = error.example + _auto_increment_hint([error], is_load=summary.phase == "load")
        return cls(message, next(iter(_failed_statements(summary.calls, error)), ""))

    @classmethod
    def from_stored_text(cls, text: str) -> _ScriptErrorDetails:
        """Split an error text from a report into the error message and the failed statement.

        An example is ``no such table; the statement: SELECT * FROM t``. Reports store a single string, to keep their
        JSON format unchanged.
        """
        message, _, statement = text.partition(_TEXT_BETWEEN_ERROR_AND_SQL)
        return cls(message, statement)

    @property
    def text(self) -> str:
        """The error message and the failed statement, joined into one line."""
        return self.message + _TEXT_BETWEEN_ERROR_AND_SQL + self.statement if self.statement else self.message


class ScriptError(RunError):
    """The exception that reports bugs in the user's scenario.

    Each bug is formatted like a compiler error: ``file:line: message``, followed by the source line or the failed
    statement. ``files`` has the paths from which source lines are read.
    """

    def __init__(self, problems: Iterable[Problem], files: Sequence[str] = ()) -> None:
        self.problems = tuple(problems)
        errors = (_ScriptErrorDetails.from_stored_text(problem.text) for problem in self.problems)
        super().__init__("\n".join(_format_with_source_line(error, files) for error in errors))


def always_failing_operations(
    by_kind: Mapping[str, Accounting], errors: Sequence[ErrorCount], *, is_load: bool
) -> list[str]:
    """Return the names of the operations that always fail because of a bug in the user's script.

    An operation is listed if it never succeeded, and a bug caused over half of its failures.

    The list is empty if such operations make up less than 10 % of the run, which is too little to justify aborting it.
    In a data load (``is_load``), they are always listed.
    """
    error_counts: Counter[str] = Counter()
    for error in errors:
        if error.is_mistake:
            error_counts[error.kind] += error.count
    names = [name for name, ended in by_kind.items() if not ended.ok and 2 * error_counts[name] > ended.done]
    failed, done = sum(by_kind[name].done for name in names), sum(ended.done for ended in by_kind.values())
    return names if is_load or failed >= SCRIPT_ERROR_RATE_TO_ABORT_RUN * done else []


def describe_script_errors(summary: Summary, names: Iterable[str]) -> list[Problem]:
    """Build error messages for the named operations, which failed because of bugs in the user's scenario.

    Only the most frequent error of each operation is reported, and duplicates are removed.
    """
    problems: dict[str, Problem] = {}
    for name in names:
        error = next((one for one in summary.errors if one.kind == name and one.is_mistake), None)
        if error is not None and error.example not in problems:
            text = _ScriptErrorDetails.from_summary(summary, error).text
            kind = ProblemKind.OPERATIONS_FAILED if summary.accounting.failed else ProblemKind.OUTCOME_UNKNOWN
            problems[error.example] = make_problem(kind, text, cause=ProblemCause.SCRIPT_ERROR)
    return list(problems.values())


def select_user_script_errors(problems: Iterable[Problem]) -> list[Problem]:
    """Return only the errors that were caused by bugs in the user's scenario."""
    return [problem for problem in problems if problem.cause == ProblemCause.SCRIPT_ERROR]


def format_rejected_statements(errors: Iterable[ErrorCount], calls: Mapping[str, CallCounts], *, is_load: bool) -> str:
    """Format the statements that the server rejected, as in ``; failed statement: SELECT …``; empty if there are none.

    Append this text to an error message. A line number alone would be ambiguous, because one line of the user's script
    can send many different statements.
    """
    script_errors = [error for error in errors if error.is_mistake]
    statements = list(dict.fromkeys(text for error in script_errors for text in _failed_statements(calls, error)))
    text = "".join(
        f"; failed statement: {printable(each, _MAX_LINE_CHARS)}" for each in statements[:_MAX_STATEMENTS_SHOWN]
    )
    if len(statements) > _MAX_STATEMENTS_SHOWN:
        text += f"; and {len(statements) - _MAX_STATEMENTS_SHOWN:,} more"
    return text + _auto_increment_hint(script_errors, is_load=is_load)


def _auto_increment_hint(errors: Iterable[ErrorCount], *, is_load: bool) -> str:
    """Return a hint about ``AUTO_INCREMENT`` if a load failed on a duplicate numeric key; otherwise empty.

    MySQL, MariaDB and TiDB replace an inserted id of 0 with a generated id, which then collides with another record.
    """
    if is_load and any(_DUPLICATE_NUMERIC_KEY_PATTERN.search(error.example) for error in errors):
        return "; if the key is AUTO_INCREMENT, insert draw.number + 1, because the server replaces the id 0"
    return ""


def _failed_statements(calls: Mapping[str, CallCounts], error: ErrorCount) -> list[str]:
    """Return the statements that may have caused ``error``, the one with the most failures first.

    ``error`` names a function of the user's script and a source line, such as ``shop.py:12``. Return the failed
    statements sent from that line, or else all failed statements of that function.

    The list is empty if the error is a Python exception rather than a database error.
    """
    if error.kind not in calls or is_error_from_python_exception(error.error):
        return []
    statements, location = calls[error.kind].statements, source_location(error.example)
    failed = {text: counts for text, counts in statements.items() if counts.failed and text != OTHER_STATEMENTS}
    at_location = [text for text, counts in failed.items() if {location, f"./{location}"} & set(counts.places)]
    return sorted(at_location or failed, key=lambda text: -failed[text].failed)


def source_location(message: str) -> str:
    """Extract ``file:line`` from an error message of the form ``file:line: text``. The form is not validated.

    Reports have no separate field for the location, so it must be parsed from the message. Parse it only here.
    """
    return message.partition(": ")[0]


def _format_with_source_line(bug: _ScriptErrorDetails, files: Sequence[str]) -> str:
    """Format a bug in the user's scenario as two lines: the error message, and the code that caused it.

    The code is normally the scenario's source line. If that line does not show the failed statement, as in
    ``db.sql(query)``, the statement's text is used instead.
    """
    message, statement = bug
    file, _, line = source_location(message).rpartition(":")
    source = ""
    if line.isdecimal():
        paths = (path for path in files if Path(path).name == file)
        source = linecache.getline(next(paths, ""), int(line)).strip()
    shown = source if statement in source else statement
    return f"{message}\n    {printable(shown, _MAX_LINE_CHARS)}" if shown else message
