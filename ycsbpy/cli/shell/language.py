r"""Parses the input lines of ``ycsbpy shell``, whose commands are the same as in go-ycsb.

A line is split into words at blanks. Quoting works as in most shells: double quotes keep blanks, and single quotes keep
everything literally. ``\n``, ``\t`` and ``\r`` are control characters.

Keys and values can be binary, so each word is returned as ``bytes``. Text is encoded as UTF-8, and ``\xNN`` gives an
arbitrary byte. ``quote_bytes`` is the reverse of ``split_words``.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.errors import UsageError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

MAX_SCAN_RECORDS = 1_000_000
"""The maximum number of records per scan, because the whole result is held in memory."""

_WHITESPACE = " \t\r\n"
_SPECIAL_CHARS = "\"'\\\v\f"
"""The quotes, the backslash, and the characters that only ``bytes.split`` takes for blanks."""
_BYTE_BY_ESCAPE = {"n": b"\n", "t": b"\t", "r": b"\r"}
_ESCAPE_BY_CHAR = {"\n": "\\n", "\t": "\\t", "\r": "\\r", "\\": "\\\\"}
_NEEDS_QUOTES_PATTERN = re.compile(r"[\s\"'#]")
_HEX_ESCAPE_PATTERN = re.compile(r"x([0-9A-Fa-f]{2})")
_SCAN_COUNT_PATTERN = re.compile(r"[0-9]{1,9}")


class DatabaseCommand(NamedTuple):
    """A shell command that calls a driver method, such as ``read`` or ``scan``.

    ``arguments`` holds the method's arguments after the key. For ``scan user1 10 field0``, these are the count 10 and
    the names of the fields to read.
    """

    method: str
    key: bytes
    arguments: tuple[Any, ...] = ()


@dataclass(frozen=True, slots=True)
class SwitchTableCommand:
    """The shell command that switches to another table, or shows the current one."""

    name: str = ""


@dataclass(frozen=True, slots=True)
class HelpCommand:
    """The shell command that lists all commands, or shows the syntax of one."""

    command: str = ""


@dataclass(frozen=True, slots=True)
class QuitCommand:
    """The command that exits the shell."""


ShellCommand = DatabaseCommand | SwitchTableCommand | HelpCommand | QuitCommand


@dataclass(frozen=True, slots=True)
class CommandSyntax:
    """The syntax and summary of a command. ``min_args`` and ``max_args`` limit the number of its arguments."""

    usage: str
    summary: str
    min_args: int
    max_args: int | None
    build_command: Callable[[Sequence[bytes]], ShellCommand]


def parse_command_line(line: str) -> ShellCommand | None:
    """Parse a line. Returns ``None`` for an empty line or a comment (``#``). Raises ``UsageError``."""
    if line.lstrip(_WHITESPACE).startswith("#"):
        return None
    line_words = split_words(line)
    if not line_words:
        return None
    name = canonical_command_name(_decode_word(line_words[0], "a command"))
    syntax = COMMANDS.get(name)
    if syntax is None:
        raise UsageError(f'unknown command "{name}"{did_you_mean(name, COMMANDS)}')
    args = line_words[1:]
    if len(args) < syntax.min_args or (syntax.max_args is not None and len(args) > syntax.max_args):
        raise UsageError(f"write {syntax.usage}")
    return syntax.build_command(args)


def canonical_command_name(name: str) -> str:
    """Return a command's name in lower case, with aliases resolved; ``exit`` is ``quit``, as in go-ycsb's shell."""
    return {"exit": "quit", "?": "help"}.get(name.lower(), name.lower())


def split_words(line: str) -> list[bytes]:
    """Split a line into words. Raises ``UsageError`` for an unclosed quote or a malformed ``\\xNN``."""
    if line.isascii() and not any(map(line.__contains__, _SPECIAL_CHARS)):  # most lines; this is much faster
        return line.encode().split()
    result: list[bytes] = []
    word: bytearray | None = None  # None between words, because "" is an empty word
    quote = ""
    position = 0
    while position < len(line):
        char = line[position]
        position += 1
        if not quote and char in _WHITESPACE:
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
            meant, position = _parse_escape(line, position)
            word += meant
        else:
            word += _encode_char(char)
    if quote:
        raise UsageError(f"the quote {quote} is not closed")
    return [*result, *([bytes(word)] if word is not None else [])]


def _parse_escape(line: str, position: int) -> tuple[bytes, int]:
    """Parse an escape sequence after a backslash. Returns its bytes and the next position."""
    if position == len(line):
        raise UsageError("the line ends with a backslash; write \\\\ for a literal backslash")
    if line[position] == "x":
        code = _HEX_ESCAPE_PATTERN.match(line, position)
        if code is None:
            raise UsageError("\\x takes two hexadecimal digits, as \\x0a")
        return bytes((int(code[1], 16),)), code.end()
    return _BYTE_BY_ESCAPE.get(line[position]) or _encode_char(line[position]), position + 1


def _encode_char(char: str) -> bytes:
    """Encode a character as UTF-8, restoring any raw input byte that Python decoded with ``surrogateescape``."""
    try:
        return char.encode("utf-8", "surrogateescape")
    except UnicodeEncodeError:
        raise UsageError(f"{char!a} is not a valid character; write \\xNN for a byte") from None


def escape_bytes(data: bytes) -> str:
    """Format bytes as one line of text, with backslash escapes for everything except printable UTF-8."""
    text = data.decode("utf-8", "surrogateescape")
    return text.replace("\\", "\\\\") if text.isprintable() else "".join(map(_escape_char, text))


def _escape_char(char: str) -> str:
    if char in _ESCAPE_BY_CHAR:
        return _ESCAPE_BY_CHAR[char]
    if char.isprintable():
        return char
    return "".join(f"\\x{byte:02x}" for byte in char.encode("utf-8", "surrogateescape"))


def quote_bytes(data: bytes) -> str:
    """Escape and quote bytes so that the shell parses them back as one word."""
    text = escape_bytes(data)
    if text and not _NEEDS_QUOTES_PATTERN.search(text):
        return text
    return '"' + text.replace('"', '\\"') + '"'


def _decode_word(word: bytes, expected: str) -> str:
    try:
        return word.decode()
    except UnicodeDecodeError:
        raise UsageError(f"{escape_bytes(word)} is not {expected}: it is not UTF-8") from None


def _parse_field_names(args: Sequence[bytes]) -> tuple[str, ...] | None:
    """Decode the field names. Return None, meaning all fields, if none are given."""
    return tuple(_decode_word(word, "a field's name") for word in args) or None


def _parse_scan_count(word: bytes) -> int:
    text = escape_bytes(word)
    if not (_SCAN_COUNT_PATTERN.fullmatch(text) and 1 <= int(text) <= MAX_SCAN_RECORDS):
        raise UsageError(f"the number of records must be from 1 to {MAX_SCAN_RECORDS:,}, not {text[:40]!r}")
    return int(text)


def _parse_field_values(args: Sequence[bytes]) -> dict[str, bytes]:
    values: dict[str, bytes] = {}
    for word in args:
        name, equals, value = word.partition(b"=")
        field = _decode_word(name, "a field's name")
        if not equals or not field:
            raise UsageError(f"{quote_bytes(word)}: write FIELD=VALUE")
        if field in values:
            raise UsageError(f"{field} is given twice")
        values[field] = value
    return values


def _parse_help(args: Sequence[bytes]) -> HelpCommand:
    name = canonical_command_name(_decode_word(args[0], "a command")) if args else ""
    if name and name not in COMMANDS:
        raise UsageError(f'unknown command "{name}"{did_you_mean(name, COMMANDS)}')
    return HelpCommand(name)


COMMANDS: dict[str, CommandSyntax] = {
    "read": CommandSyntax("read KEY [FIELD ...]", "Read a record, or some of its fields.", 1, None,
                   lambda args: DatabaseCommand("read", args[0], (_parse_field_names(args[1:]),))),
    "scan": CommandSyntax("scan KEY COUNT [FIELD ...]", "Read up to COUNT records in key order, from KEY on.", 2, None,
                   lambda args: DatabaseCommand("scan", args[0],
                                              (_parse_scan_count(args[1]), _parse_field_names(args[2:])))),
    "insert": CommandSyntax("insert KEY FIELD=VALUE ...", "Write a record, replacing an existing one.", 2, None,
                     lambda args: DatabaseCommand("insert", args[0], (_parse_field_values(args[1:]),))),
    "update": CommandSyntax("update KEY FIELD=VALUE ...", "Update fields of a record; other fields are kept.", 2, None,
                     lambda args: DatabaseCommand("update", args[0], (_parse_field_values(args[1:]),))),
    "delete": CommandSyntax("delete KEY", "Delete a record.", 1, 1, lambda args: DatabaseCommand("delete", args[0])),
    "table": CommandSyntax("table [NAME]", "Switch to another table, or show the current one.", 0, 1,
                    lambda args: SwitchTableCommand(_decode_word(args[0], "a table's name") if args else "")),
    "help": CommandSyntax("help [COMMAND]", "Show all commands, or the syntax of one.", 0, 1, _parse_help),
    "quit": CommandSyntax("quit", "Leave the shell (or press Ctrl-D).", 0, 0, lambda _given: QuitCommand()),
}  # fmt: skip
