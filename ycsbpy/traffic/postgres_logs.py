"""Reads PostgreSQL's logs: stderr, csvlog and jsonlog.

``log_statement`` logs a statement before it runs, and ``log_min_duration_statement`` when it has succeeded. The lines
for ``parse`` and ``bind`` are skipped, because ``execute`` repeats their text and values.
"""

import json
import re
from collections.abc import Iterator

from ycsbpy.databases.sql.statements.parsing import POSTGRES_SYNTAX, parse
from ycsbpy.traffic.log_format import BadLogError, Call, Entry, LogFormat, Omission, UnusableStatementError
from ycsbpy.workload.trace_formats.server_logs import CSV_RECORD_START

_STATEMENT = r"(?:00000: )?(?:duration: (\d+\.\d+) ms  )?(?:statement|(execute) (?!fetch from )[^:\n]*+): "
"""The beginning of a statement's message. Captures its milliseconds, and whether it was prepared."""
_STATEMENT_PATTERN = re.compile(_STATEMENT)
_PARAMETER_PATTERN = re.compile(r"\$\d+ = (?:NULL|'((?:[^']++|'')*+)')(?:, |\Z)")

_HEAD = r"(?!\t)(?:[^:\n]*+:(?!(?<=[A-Z]{3}:)  ))*+[^:\n]*+:  "
"""A line's prefix and severity. It stops at the first severity, so that no value passes for a message."""
_BODY = r".*+(?:\n\t.*+)*+"
_STDERR_PATTERN = re.compile(
    rf"\n({_HEAD})(?:(?<=ERROR:  )|(?<=LOG:  ){_STATEMENT}({_BODY})"
    rf"(?:\n({_HEAD})(?<=DETAIL:  )[Pp]arameters: ({_BODY})|(?=(\n(?!{_HEAD}).))|))"
)
_SYSLOG_PATTERN = re.compile(r"\w\[(?:\w+\.)?\d+\]: ")
_SESSION_GUESSES = (
    r"\b([0-9a-f]{8}\.[0-9a-f]{1,8})\b(?<!\d{8}\.\d{3})",
    r"\[(\d+)(?:-\d+)?\]",
    r"(?i)\b(?:pid|proc|process|p)[=:] ?(\d+)",
)
_DATABASE_GUESS = r"(?:\b(?:db|dbname|database|d)=|@|\|[^|]*\|(?=[^|]*\|))([\w.$-]*)"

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

    record_start = re.compile(rf"\n{_HEAD}(?<!DETAIL:  )")
    marks_end_of_statement = False

    def __init__(self, beginning: str, prefix: str) -> None:
        heads = [found[1] for found in _STDERR_PATTERN.finditer(beginning) if found[4]]
        if any(map(_SYSLOG_PATTERN.search, heads)):
            raise BadLogError("syslog has split its statements; import the server's own file, or journalctl -o cat")
        guesses = [_pattern_of_prefix(prefix, "c" if "%c" in prefix else "p")] if prefix else _SESSION_GUESSES
        fitting = (
            guess for guess in map(re.compile, guesses) if guess.groups and all(map(guess.search, heads[1:20] or heads))
        )
        session = next(fitting, None)
        if session is None:
            raise BadLogError("no session is found in its lines; give log_line_prefix, with %p or %c, as --prefix")
        self._find_session = session.search
        self._find_database = re.compile(_pattern_of_prefix(prefix, "d") if "%d" in prefix else _DATABASE_GUESS).search

    def entries(self, chunk: str) -> Iterator[Entry]:
        for head, milliseconds, execute, text, detail_head, values, stray_line in _STDERR_PATTERN.findall(chunk):
            session = self._find_session(head)
            if session is None:
                yield head, "", "", text, None, None, Omission.INCOMPLETE
                continue
            if head.endswith("ERROR:  "):
                yield head, session[1], "", "", None, None, Omission.FAILED
                continue
            database = self._find_database(head)
            has_own_values = session[1] in detail_head  # without the log collector, sessions can interleave
            yield (
                head,
                session[1],
                database[1] if database else "",
                text.replace("\n\t", "\n"),
                (values.replace("\n\t", "\n") if has_own_values else "") if execute else None,
                float(milliseconds) / 1000 if milliseconds else None,
                Omission.INCOMPLETE if stray_line else None,
            )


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
    values = detail.partition("arameters: ")[2] if execute else None  # the P is a capital from version 17 on
    seconds = float(milliseconds) / 1000 if milliseconds else None
    return time, session, database, message[statement.end() :], values, seconds, None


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
    return pattern + r" *[A-Z]+:  $"
