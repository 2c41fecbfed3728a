"""Divides a script into its statements, as ``psql`` and ``mysql`` do. It reads what their tools for dumps write."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.drivers.servers.sql.own_statements import Syntax

__all__ = ["Step", "split_script"]

_PSQL_COMMAND = r"(?P<command>\\[^\n]*)"
_HARMLESS_COMMAND = re.compile(r"\\(restrict|unrestrict|echo|timing|set\s+(ON_ERROR_STOP|QUIET|ECHO))\b")
_DELIMITER_COMMAND = r"(?P<command>(?i:^[ \t]*delimiter[ \t]+(?P<delimiter>\S+)[^\n]*))"
_VERSIONED_COMMENT = r"(?P<versioned>/\*![0-9]*|/\*M!(?!999999)[0-9]*)"
"""MySQL runs what is inside. The version 999999 marks a line for MariaDB's client."""
_ROUTINE = re.compile(
    r"(create|alter) (or replace )?(definer (\S+ ){0,5}?)?(aggregate )?(procedure|function|trigger|event) "
)
_COMPOUND = re.compile(r"(begin not atomic|if|case|for|loop|repeat|while) ")


class Step(NamedTuple):
    """A statement of a script, and the line in which it begins."""

    text: str
    line: int


class _Segment(NamedTuple):
    """The text up to a delimiter. ``words`` are in lower case, each with a blank after it."""

    start: int
    end: int
    words: str
    may_go_on: bool
    """Whether its delimiter is a semicolon, which also ends the statements inside of a routine."""


def split_script(text: str, syntax: Syntax) -> list[Step] | None:
    """The statements of a script; ``None`` if the text is one plain statement. Raises ``NotSupportedError``."""
    commands: list[str] = []
    segments = list(_segments(text, syntax, commands))
    steps, first, line, counted = [], 0, 1, 0
    while first < len(segments):
        last = _last_of_statement(segments, first, is_mysql=syntax.is_mysql)
        start = segments[first].start
        line, counted = line + text.count("\n", counted, start), start
        steps.append(Step(text[start : segments[last].end].rstrip(), line))
        first = last + 1
    return steps if commands or len(steps) > 1 else None


@lru_cache(maxsize=16)
def _pieces(syntax: Syntax, delimiter: str) -> re.Pattern[str]:
    end = re.escape(delimiter)
    kinds = [_DELIMITER_COMMAND, _VERSIONED_COMMENT] if syntax.is_mysql else [_PSQL_COMMAND]
    kinds += [f"(?P<end>{end})", *syntax.skipped, rf"(?P<word>\w(?:(?!{end})[\w$])*)", r"[^\s\ufeff]"]
    return re.compile("|".join(kinds), re.DOTALL | re.MULTILINE)


def _segments(text: str, syntax: Syntax, commands: list[str]) -> Iterator[_Segment]:
    """Adds the lines for the client program to ``commands``."""
    delimiter, place, depth = ";", 0, 0
    start: int | None = None
    words: list[str] = []
    while piece := _pieces(syntax, delimiter).search(text, place):
        place = piece.end()
        if piece["command"] and syntax.is_mysql and words:  # it is a column of that name
            place = piece.start("delimiter")
        elif piece["command"] and syntax.is_mysql:
            commands.append(piece[0])
            delimiter = piece["delimiter"]
        elif piece["command"]:
            commands.append(piece[0])
            _check_psql_command(piece[0])
        elif piece["end"] and (depth <= 0 or syntax.is_mysql):
            if start is not None:
                yield _Segment(start, piece.start(), "".join(words), may_go_on=delimiter == ";")
            start, words, depth = None, [], 0
        elif not _is_comment(piece, syntax):
            start = piece.start() if start is None else start
            words += [piece["word"].lower() + " "] if piece["word"] else []
            depth += (piece[0] == "(") - (piece[0] == ")")
    if start is not None:
        yield _Segment(start, len(text), "".join(words), may_go_on=False)


def _is_comment(piece: re.Match[str], syntax: Syntax) -> bool:
    if syntax.is_mysql:
        return not piece["versioned"] and piece[0].startswith(("--", "/*", "#"))
    return piece[0].startswith(("--", "/*"))


def _check_psql_command(line: str) -> None:
    if not _HARMLESS_COMMAND.match(line):
        command = printable(line.split(maxsplit=1)[0], 30)
        advice = "dump it with --schema-only" if command in ("\\.", "\\N") else "take that line out"
        raise NotSupportedError(f"db.sql: the script has {command}, which only psql can do; {advice}")


def _last_of_statement(segments: Sequence[_Segment], first: int, *, is_mysql: bool) -> int:
    """The body of a routine has statements of its own. In MySQL it reaches to the last ``END`` before the next routine,
    which needs no grammar: ``begin`` and ``end`` are also names of columns."""
    words = segments[first].words
    has_body = (_ROUTINE.match(words) or _COMPOUND.match(words)) if is_mysql else " begin atomic " in words
    last = first
    for number in range(first + 1, len(segments) if has_body and segments[first].may_go_on else 0):
        if _ROUTINE.match(segments[number].words):
            break
        if segments[number].words.startswith(("end ", "until ")):
            last = number
            if not is_mysql:
                break
    return last
