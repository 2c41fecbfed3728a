"""Reads the slow logs of MySQL, MariaDB and TiDB, and the general log."""

import re
from collections import defaultdict
from itertools import batched
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX
from ycsbpy.traffic.log_format import Call, Entry, LogFormat, Omission, UnusableStatementError
from ycsbpy.traffic.shapes import remove_values
from ycsbpy.workload.trace_formats.server_logs import GENERAL_RECORD_START

if TYPE_CHECKING:
    from collections.abc import Iterator

_BANNER_PATTERN = re.compile(r"\n.*, Version: .*started with:\n.*\nTime\s+Id Command.*")
"""Matches what the server writes whenever it opens a log."""
_SLOW_RECORD_PATTERN = re.compile(
    r"\n((?:#(?! admin).*+\n)++)(?:use `?(.*?)`?;\n(?!# |\Z))?(?:SET (?:\w+=\d+,)*timestamp=([\d.]+);\n)?"
    r"(.*+(?:\n(?!# Time: |# User@Host: ).*+)*+)"
)
_FIELD_PATTERN = re.compile(
    r" (Time|Id|Thread_id|Conn_ID|Schema|DB|Errno|Last_errno|Succ|Is_internal|Prepared): (?: ++(?=\d)|)(\S*+)"
)
_SECONDS_PATTERN = re.compile(r"Query_time: ([0-9]+\.?[0-9]*)")
_TIDB_TRUNCATION_PATTERN = re.compile(r"\(len:\d+\)$|\slen\(\d+\)|--\s")
"""TiDB shortens long texts and values. It also joins lines, so the end of a comment with ``--`` is lost."""
_TIDB_ARGUMENT_PATTERN = re.compile(r'(".*?"|[^,]*)(?:, |\Z)', re.DOTALL)
_CONNECT_PATTERN = re.compile(r" on (\S*)")
_INLINED_VALUE = r"(?:TIMESTAMP|DATE|TIME|_\w+ ?)?('(?:[^'\\]|\\.|'')*+'|NULL|-?\d[\d.e+-]*+)"
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "0": "\0", "b": "\b", "Z": "\x1a"}
_MAX_CONNECTIONS, _MAX_PREPARED_CHARS = 100_000, 2**23


class SlowLog(LogFormat):
    """Only TiDB tells which statements were prepared. The others write the values into the text."""

    dialect = "mysql"
    record_start = re.compile(r"(?<=;)\n# (?:Time|User@Host): ")

    def __init__(self) -> None:
        self._database = ""  # "use" is logged only if the previous record, of any session, had another one

    def entries(self, chunk: str) -> Iterator[Entry]:
        for header, used, time, body in _SLOW_RECORD_PATTERN.findall(_without_banners(chunk)):
            fields = dict(_FIELD_PATTERN.findall(header))
            self._database = used or self._database
            if body.startswith("# admin") or fields.get("Is_internal") == "true":
                continue
            text, values, omission = body.rstrip().removesuffix(";"), None, None
            seconds = _SECONDS_PATTERN.search(header)
            is_tidb = "Succ" in fields
            if fields.get("Succ") == "false" or fields.get("Errno", fields.get("Last_errno", "0")) != "0":
                omission = Omission.FAILED
            elif seconds is None or not body.rstrip().endswith(";"):
                omission = Omission.INCOMPLETE
            elif is_tidb and _TIDB_TRUNCATION_PATTERN.search(text):
                omission = Omission.NO_VALUES
            elif fields.get("Prepared") == "true":
                text, _, values = text.partition(" [arguments: ")
            yield (
                time or fields.get("Time", ""),
                fields.get("Id") or fields.get("Thread_id") or fields.get("Conn_ID", ""),
                fields.get("Schema") or fields.get("DB") or ("" if is_tidb else self._database),
                text,
                values,
                float(seconds[1]) if seconds else None,
                omission,
            )

    def decode(self, text: str, values: str | None) -> Call:
        pieces = _split_at_placeholders(text)
        listed = (values or "")[:-1] if len(pieces) <= 2 else (values or "")[1:-2]  # several are in parentheses
        arguments = _TIDB_ARGUMENT_PATTERN.findall(listed)[:-1]
        if len(arguments) != len(pieces) - 1:
            raise UnusableStatementError(Omission.NO_VALUES)
        if values is None:
            return text, None
        return _number_placeholders(pieces), [_from_tidb_argument(argument) for argument in arguments]


class GeneralLog(LogFormat):
    """``Execute`` has a prepared statement with its values filled in. Its ``Prepare`` shows where they are."""

    dialect = "mysql"
    record_start = re.compile(rf"\n{GENERAL_RECORD_START}", re.ASCII)
    marks_end_of_statement = False

    def __init__(self) -> None:
        self._time = ""  # MariaDB logs it only when it changes
        self._databases: dict[str, str] = {}
        self._prepared: set[str] = set()
        self._prepared_chars = 0
        self._prepared_by_shape: defaultdict[str, list[str]] = defaultdict(list)

    def entries(self, chunk: str) -> Iterator[Entry]:
        _, *fields = self.record_start.split(_without_banners(chunk))
        for time, session, command, text in batched(fields, 4, strict=True):
            if time != "\t":
                self._time = time
            if command in ("Query", "Execute"):
                if text[:4] in ("use ", "USE "):
                    self._databases[session] = text[4:].strip("`; \n")
                values = None if command == "Query" else ""
                yield self._time, session, self._databases.get(session, ""), text, values, None, None
            elif command == "Prepare":
                self._note_prepared(text)
            elif command == "Init DB":
                self._databases[session] = text.strip()
            elif command == "Connect" and (database := _CONNECT_PATTERN.search(text)):
                self._databases[session] = database[1]
            elif command == "Quit":
                self._databases.pop(session, None)
        if len(self._databases) > _MAX_CONNECTIONS:
            self._databases.clear()

    def _note_prepared(self, text: str) -> None:
        if text not in self._prepared and self._prepared_chars < _MAX_PREPARED_CHARS:
            self._prepared.add(text)
            self._prepared_chars += len(text) + 200
            self._prepared_by_shape[remove_values(text, self.dialect)].append(text)

    def decode(self, text: str, values: str | None) -> Call:
        if values is None:
            return text, None
        for prepared in self._prepared_by_shape.get(remove_values(text, self.dialect), [])[:100]:
            pieces = _split_at_placeholders(prepared)
            if found := re.fullmatch(_INLINED_VALUE.join(map(re.escape, pieces)), text, re.DOTALL):
                return _number_placeholders(pieces), [_from_literal(literal) for literal in found.groups()]
        return text, None  # it was prepared before the log began


def _without_banners(chunk: str) -> str:
    return _BANNER_PATTERN.sub("", chunk) if "started with:" in chunk else chunk


def _split_at_placeholders(text: str) -> list[str]:
    blanked = MYSQL_SYNTAX.token_pattern.sub(lambda token: " " * len(token[0]), text) if "?" in text else text
    return [text[piece.start(1) : piece.end(1)] for piece in re.finditer(r"([^?]*)\?", f"{blanked}?")]


def _number_placeholders(pieces: list[str]) -> str:
    return pieces[0] + "".join(f"${number}{piece}" for number, piece in enumerate(pieces[1:], 1))


def _from_literal(literal: str) -> object:
    if not literal.startswith("'"):
        return _to_value(literal)
    return re.sub(r"(?s)\\(.)|''", lambda escape: _ESCAPES.get(escape[1], escape[1] or "'"), literal[1:-1])


def _from_tidb_argument(argument: str) -> object:
    """TiDB escapes nothing in a string, but writes it in hex if it has an unprintable character."""
    if not argument.startswith("0x"):
        return argument[1:-1] if argument.startswith('"') else _to_value(argument)
    try:
        return bytes.fromhex(argument[2:]).decode()
    except ValueError:
        raise UnusableStatementError(Omission.NOT_TEXT) from None


def _to_value(word: str) -> object:
    return None if word == "NULL" else _to_number(word)


def _to_number(word: str) -> float | str:
    """Return the number that a word stands for. Any other word, and a number with too many digits, stays a text."""
    if re.fullmatch(r"-?[0-9]{1,18}", word):
        return int(word)
    return float(word) if len(word) <= 16 and re.fullmatch(r"-?[0-9]+\.[0-9]+", word) else word
