"""Parses the shell's input: a line into words, and words into a command.

Words are separated by blanks. They are bytes: text in UTF-8, and ``\\xNN`` for any byte. Quotes and backslashes work as
in most shells: double quotes keep blanks, single quotes keep everything literally, and ``\\n``, ``\\t`` and ``\\r`` are
control characters. ``quoted`` is the reverse of ``words``. The commands are the same as in go-ycsb.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.errors import UsageError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

__all__ = [
    "COMMANDS",
    "Call",
    "Help",
    "Quit",
    "Table",
    "canonical_name",
    "parse",
    "quoted",
    "shown",
    "words",
]

MAX_SCAN_RECORDS = 1_000_000
"""The maximum number of records per scan, because the whole result is held in memory."""

_BLANKS = " \t\r\n"
_CONTROL = {"n": b"\n", "t": b"\t", "r": b"\r"}
_WRITTEN = {"\n": "\\n", "\t": "\\t", "\r": "\\r", "\\": "\\\\"}
_BYTE = re.compile(r"x([0-9A-Fa-f]{2})")
_NUMBER = re.compile(r"[0-9]{1,9}")


class Call(NamedTuple):
    """A shell command that calls a driver method.

    ``arguments`` are passed after the key. The last argument, if any, contains the field names.
    """

    method: str
    key: bytes
    arguments: tuple[Any, ...] = ()


@dataclass(frozen=True, slots=True)
class Table:
    """The shell command that switches to another table, or shows the current one."""

    name: str = ""


@dataclass(frozen=True, slots=True)
class Help:
    """The shell command that lists all commands, or shows the syntax of one."""

    command: str = ""


@dataclass(frozen=True, slots=True)
class Quit:
    """The command that exits the shell."""


Command = Call | Table | Help | Quit


@dataclass(frozen=True, slots=True)
class Syntax:
    """The syntax and summary of a command. ``min_args`` and ``max_args`` limit the number of its arguments."""

    usage: str
    summary: str
    min_args: int
    max_args: int | None
    make: Callable[[Sequence[bytes]], Command]


def parse(line: str) -> Command | None:
    """Parse a line. Returns ``None`` for an empty line or a comment (``#``). Raises ``UsageError``."""
    if line.lstrip(_BLANKS).startswith("#"):
        return None
    line_words = words(line)
    if not line_words:
        return None
    name = canonical_name(_text(line_words[0], "a command"))
    syntax = COMMANDS.get(name)
    if syntax is None:
        raise UsageError(f'unknown command "{name}"{did_you_mean(name, COMMANDS)}')
    given = line_words[1:]
    if len(given) < syntax.min_args or (syntax.max_args is not None and len(given) > syntax.max_args):
        raise UsageError(f"write {syntax.usage}")
    return syntax.make(given)


def canonical_name(name: str) -> str:
    """Return a command's name in lower case, with aliases resolved; ``exit`` is ``quit``, as in go-ycsb's shell."""
    return {"exit": "quit", "?": "help"}.get(name.lower(), name.lower())


def words(line: str) -> list[bytes]:
    """Split a line into words. Raises ``UsageError`` for an unclosed quote or a malformed ``\\xNN``."""
    result: list[bytes] = []
    word: bytearray | None = None  # None between words, because "" is an empty word
    quote = ""
    at = 0
    while at < len(line):
        char = line[at]
        at += 1
        if not quote and char in _BLANKS:
            if word is not None:
                result.append(bytes(word))
            word = None
            continue
        word = bytearray() if word is None else word
        if char == quote:
            quote = ""
        elif not quote and char in "\"'":
            quote = char
        elif char == "\\" and quote != "'":
            meant, at = _escaped(line, at)
            word += meant
        else:
            word += _encoded(char)
    if quote:
        raise UsageError(f"the quote {quote} is not closed")
    return [*result, *([bytes(word)] if word is not None else [])]


def _escaped(line: str, at: int) -> tuple[bytes, int]:
    """Parse an escape sequence after a backslash. Returns its bytes and the next position."""
    if at == len(line):
        raise UsageError("the line ends with a backslash; write \\\\ for a literal backslash")
    if line[at] == "x":
        code = _BYTE.match(line, at)
        if code is None:
            raise UsageError("\\x takes two hexadecimal digits, as \\x0a")
        return bytes((int(code[1], 16),)), code.end()
    return _CONTROL.get(line[at]) or _encoded(line[at]), at + 1


def _encoded(char: str) -> bytes:
    """Encode a character. Lone surrogates stand for input bytes that are not UTF-8 and become those bytes again."""
    try:
        return char.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raise UsageError(f"{char!a} is not a valid character; write \\xNN for a byte") from None


def shown(data: bytes) -> str:
    """Format bytes as one line of text, with backslash escapes for everything except printable UTF-8."""
    return "".join(_shown(char) for char in data.decode("utf-8", "surrogateescape"))


def _shown(char: str) -> str:
    if char in _WRITTEN:
        return _WRITTEN[char]
    if char.isprintable():
        return char
    return "".join(f"\\x{byte:02x}" for byte in char.encode("utf-8", "surrogateescape"))


def quoted(data: bytes) -> str:
    """Escape and quote bytes so that the shell parses them back as one word."""
    text = shown(data)
    if text and not any(char.isspace() or char in "\"'#" for char in text):
        return text
    return '"' + text.replace('"', '\\"') + '"'


def _text(word: bytes, what: str) -> str:
    try:
        return word.decode()
    except UnicodeDecodeError:
        raise UsageError(f"{shown(word)} is not {what}: it is not UTF-8") from None


def _fields(given: Sequence[bytes]) -> tuple[str, ...] | None:
    """Decode the field names. Return None, meaning all fields, if none are given."""
    return tuple(_text(word, "a field's name") for word in given) or None


def _count(word: bytes) -> int:
    text = shown(word)
    if not (_NUMBER.fullmatch(text) and 1 <= int(text) <= MAX_SCAN_RECORDS):
        raise UsageError(f"the number of records must be from 1 to {MAX_SCAN_RECORDS:,}, not {text[:40]!r}")
    return int(text)


def _values(given: Sequence[bytes]) -> dict[str, bytes]:
    values: dict[str, bytes] = {}
    for word in given:
        name, equals, value = word.partition(b"=")
        field = _text(name, "a field's name")
        if not equals or not field:
            raise UsageError(f"{quoted(word)}: write FIELD=VALUE")
        if field in values:
            raise UsageError(f"{field} is given twice")
        values[field] = value
    return values


def _help(given: Sequence[bytes]) -> Help:
    name = canonical_name(_text(given[0], "a command")) if given else ""
    if name and name not in COMMANDS:
        raise UsageError(f'unknown command "{name}"{did_you_mean(name, COMMANDS)}')
    return Help(name)


COMMANDS: dict[str, Syntax] = {
    "read": Syntax("read KEY [FIELD ...]", "Read a record, or some of its fields.", 1, None,
                   lambda given: Call("read", given[0], (_fields(given[1:]),))),
    "scan": Syntax("scan KEY COUNT [FIELD ...]", "Read up to COUNT records in key order, from KEY on.", 2, None,
                   lambda given: Call("scan", given[0], (_count(given[1]), _fields(given[2:])))),
    "insert": Syntax("insert KEY FIELD=VALUE ...", "Write a record, replacing an existing one.", 2, None,
                     lambda given: Call("insert", given[0], (_values(given[1:]),))),
    "update": Syntax("update KEY FIELD=VALUE ...", "Update fields of a record; other fields are kept.", 2, None,
                     lambda given: Call("update", given[0], (_values(given[1:]),))),
    "delete": Syntax("delete KEY", "Delete a record.", 1, 1, lambda given: Call("delete", given[0])),
    "table": Syntax("table [NAME]", "Switch to another table, or show the current one.", 0, 1,
                    lambda given: Table(_text(given[0], "a table's name") if given else "")),
    "help": Syntax("help [COMMAND]", "Show all commands, or the syntax of one.", 0, 1, _help),
    "quit": Syntax("quit", "Leave the shell (or press Ctrl-D).", 0, 0, lambda _given: Quit()),
}  # fmt: skip
