"""Reads PostgreSQL's logs: stderr, csvlog and jsonlog.

``log_statement`` logs a statement before it runs, and ``log_min_duration_statement`` when it has succeeded. The lines
for ``parse`` and ``bind`` are skipped, because ``execute`` repeats their text and values.
"""

import json
import re
from functools import lru_cache
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.statements.parsing import POSTGRES_SYNTAX, parse
from ycsbpy.traffic.log_format import BadLogError, Call, Entry, LogFormat, Omission, UnusableStatementError
from ycsbpy.workload.trace_formats.server_logs import CSV_RECORD_START

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_STATEMENT_PATTERN = re.compile(
    r"(?:00000: |)(?:duration: ([0-9]+\.[0-9]+) ms  |)(?:statement|(execute) (?!fetch from )[^:\n]*+): "
)
"""The beginning of a statement's message. Captures its milliseconds, and whether it was prepared."""
_PARAMETER_PATTERN = re.compile(r"\$\d+ = (?:NULL|'((?:[^']++|'')*+)')(?:, |\Z)")

_SEVERITIES = ("LOG", "DETAIL", "ERROR", "STATEMENT", "CONTEXT", "HINT", "LOCATION", "WARNING", "NOTICE", "FATAL")
_HEAD_PATTERN = re.compile(r"(.{0,1000}?(?:[A-Z]{4}|LOG|DEBUG)):  ")
"""Captures a line's prefix and severity. It stops at the first severity, so that no value passes for a message."""
_LEADING_TIME_PATTERN = re.compile(r"\d{4}-\d\d-\d\d [\d:.]+(?= )")
_SYSLOG_PATTERN = re.compile(r"\s(?:postgres[\w@.-]*\[|app\[postgres\.)\d+\]: ")
_SESSION_GUESSES = (
    r"pid[=:](\d+)",
    r"\[(\d+)(?:-\d+)?\]",
    r"\b([0-9a-f]{8}\.[0-9a-f]{1,8})\b",
)
_DATABASE_GUESSES = (*(rf"{sign}([\w.$-]*)" for sign in ("db=", "dbname=", "database=", "@")), r"\|.*?\|(.*?)\|")

_FIELD = r'(?:(?:"[^"]*+")++|[^,\n]*+)'
_CSV_PATTERN = re.compile(
    rf"\n({CSV_RECORD_START}){_FIELD},({_FIELD}),(?:{_FIELD},){{2}}({_FIELD}),(?:{_FIELD},){{5}}"
    rf"(\w+),\w+,({_FIELD}),({_FIELD})(?:,{_FIELD})*+"
)


class _PostgresLog(LogFormat):
    dialect = "postgres"

    def decode(self, text: str, values: str | None) -> Call:
        if values is None:
            return text, None
        parameters: list[object] = []
        position = 0
        while parameter := _PARAMETER_PATTERN.match(values, position):
            parameters.append(parameter[1] and parameter[1].replace("''", "'"))
            position = parameter.end()
        if position < len(values) or len(parameters) != len(parse(text, POSTGRES_SYNTAX).parameter_order):
            raise UnusableStatementError(Omission.NO_VALUES)
        return text, parameters


class StderrLog(_PostgresLog):
    """The plain log, in which a tab begins each further line of a message.

    The session and the database are found with the server's ``log_line_prefix``, or else guessed from ``beginning``.
    """

    record_start = re.compile(r"\n(?!\t)(?>.*?(?:[A-Z]{4}|LOG):  )(?<!DETAIL:  )")
    marks_end_of_statement = False

    def __init__(self, beginning: str, prefix: str) -> None:
        lines = (line for line in beginning.split("\n") if not line.startswith("\t"))
        found = [head for line in lines if (head := _HEAD_PATTERN.match(line))]
        heads = [head[1] for head in found if _STATEMENT_PATTERN.match(head.string, head.end())]
        heads = heads[1:20] or heads or [head[1] for head in found[-1:]]  # the first may be cut off
        if any(_SYSLOG_PATTERN.search(head[1]) for head in found):
            raise BadLogError("syslog has split its statements; import the server's own file, or journalctl -o cat")
        session_escape = "c" if "%c" in prefix else "p"
        sessions = [_pattern_of_prefix(prefix, session_escape)] if prefix else _SESSION_GUESSES
        session = _first_that_fits(sessions, heads)
        if session is None:
            raise BadLogError("no session is found in its lines; give log_line_prefix, with %p or %c, as --prefix")
        self._session_pattern = session
        databases = [_pattern_of_prefix(prefix, "d")] if prefix else _DATABASE_GUESSES
        self._database_pattern = _first_that_fits(databases, heads)
        # Without its leading time, a session's prefix repeats, so it need not be parsed again.
        time = None if prefix or not heads else _LEADING_TIME_PATTERN.match(heads[0])
        self._time_length = time.end() if time else 0
        self._parse_prefix = lru_cache(4096)(self._find_session_and_database)

    def entries(self, chunk: str) -> Iterator[Entry]:
        entry: Entry | None = None  # the next line may add to it
        for line in chunk.replace("\n\t", "\r").split("\n")[1:]:  # reading has replaced each real \r
            head, _, message = line.partition(":  ")
            if len(head) > 1000 or not head.endswith(
                _SEVERITIES
            ):  # the prefix has such a colon too, or the line is not the server's
                found = _HEAD_PATTERN.match(line)
                head, message = (found[1], line[found.end() :]) if found else ("", "")
            if entry and line and not head:
                entry = (*entry[:6], Omission.INCOMPLETE)
            elif entry and entry[4] == "" and head.endswith("DETAIL") and entry[1] in head:
                entry = (*entry[:4], _values_in(message.replace("\r", "\n")), entry[5], None)
            if entry:
                yield entry
            entry = self._entry_of_line(head, message)
        if entry:
            yield entry

    def _entry_of_line(self, head: str, message: str) -> Entry | None:
        statement = _STATEMENT_PATTERN.match(message) if head.endswith("LOG") else None
        if statement is None and not head.endswith("ERROR"):
            return None
        session, database = self._parse_prefix(head[self._time_length :])
        if statement is None or not session:
            return head, session, "", "", None, None, Omission.FAILED if session else Omission.INCOMPLETE
        milliseconds, execute = statement.groups()
        text = message[statement.end() :].replace("\r", "\n")
        return head, session, database, text, execute and "", float(milliseconds) / 1000 if milliseconds else None, None

    def _find_session_and_database(self, head: str) -> tuple[str, str]:
        session = self._session_pattern.search(head)
        database = self._database_pattern and self._database_pattern.search(head)
        session_id = session[1] if session else ""
        database_name = database[1] if database else ""
        return session_id, database_name


class CsvLog(_PostgresLog):
    """A pattern reads it, because a CSV parser cannot begin in the middle of a quoted field."""

    record_start = re.compile(rf"\n{CSV_RECORD_START}")

    def entries(self, chunk: str) -> Iterator[Entry]:
        for time, database, session, severity, message, detail in _CSV_PATTERN.findall(chunk):
            if entry := _entry(time, session, _unquote(database), severity, _unquote(message), _unquote(detail)):
                yield entry


class JsonLog(_PostgresLog):
    def entries(self, chunk: str) -> Iterator[Entry]:
        names = ("timestamp", "session_id", "dbname", "error_severity", "message", "detail")
        for line in filter(None, chunk.split("\n")):
            try:
                record = json.loads(line)
                entry = _entry(*[str(record.get(name, "")) for name in names])
            except ValueError, AttributeError, RecursionError:
                entry = "", "", "", "", None, None, Omission.INCOMPLETE
            if entry:
                yield entry


def _entry(time: str, session: str, database: str, severity: str, message: str, detail: str) -> Entry | None:
    if severity == "ERROR":
        return time, session, database, "", None, None, Omission.FAILED
    if severity != "LOG" or not (statement := _STATEMENT_PATTERN.match(message)):
        return None
    milliseconds, execute = statement.groups()
    values = _values_in(detail) if execute else None
    seconds = float(milliseconds) / 1000 if milliseconds else None
    return time, session, database, message[statement.end() :], values, seconds, None


def _values_in(detail: str) -> str:
    return detail.partition("arameters: ")[2]  # newer versions have a capital P


def _first_that_fits(patterns: Iterable[str], heads: Sequence[str]) -> re.Pattern[str] | None:
    return next((each for each in map(re.compile, patterns) if each.groups and all(map(each.search, heads))), None)


def _unquote(field: str) -> str:
    return field[1:-1].replace('""', '"') if field.startswith('"') else field


def _pattern_of_prefix(prefix: str, captured: str) -> str:
    """Translate a ``log_line_prefix`` to a pattern for a line's head, which captures the escape ``captured``."""
    time = r"\S+ \S+ [\w+-]+"
    known = {"m": time, "t": time, "s": time, "p": r"\d+", "l": r"\d+", "c": r"\w+\.\w+", "q": "", "%": "%"}
    pattern = "^"
    for padding, escape, literal in re.findall(r"%(-?\d*)(.)|(.)", prefix):
        field = re.escape(literal) if literal else known.get(escape, ".{0,100}?")
        field = f"({field})" if escape == captured else field
        pattern += f" *{field} *" if padding else field
    return pattern + r" *[A-Z]+$"
