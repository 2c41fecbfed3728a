r"""Reads and writes Java's ``.properties`` format, with the line number of each value.

The syntax follows the documentation of ``java.util.Properties.load``:

- A line has a name, a separator (``=``, ``:`` or white space) and a value. Only LF, CR or CR LF ends a line.
- A line that starts with ``#`` or ``!`` is a comment.
- A line that ends with a backslash continues on the next line, whose leading white space is dropped.
- The escapes are ``\t \n \r \f \uXXXX``. A backslash before any other character is dropped.

Files are read as UTF-8, as in go-ycsb, or as UTF-16 if they have its byte order mark. Java's encoding, Latin-1, is the
fallback.
"""

from __future__ import annotations

import re
import sys
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import MIB, read_text
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

__all__ = ["PGBENCH_SCRIPT_ADVICE", "PropertyEntry", "format_properties", "parse_properties", "read_properties"]

PGBENCH_SCRIPT_ADVICE = "to translate a pgbench script, see docs/coming-from/pgbench.md"
_SQL_SCRIPT_PATTERN = r"""(?isx)
    (?> \s | (?:--|\#)[^\r\n]* | /\*.*?\*/ )*+
    (?: \\(?:set|setrandom|setshell|shell|sleep|if|startpipeline)\s
      | (?:begin|start\s+transaction) [a-z, ]* ;
      | (?:select|insert|update|delete|merge|with|call|do|set|lock|create|drop|truncate) \s++ (?![=:])
        (?>[^\n#]|\n(?![\w.-]+=))*? (?: ; | \( | \s(?:from|set|values)\s )
    )"""
"""Matches the start of an SQL or pgbench script, but not a property such as ``update 0.5``."""
_MAX_FILE_SIZE = MIB
_MAX_PROPERTIES = 10_000
_WHITESPACE = " \t\f"
_LINE_END_PATTERN = re.compile(r"\r\n|\r|\n")
_NAME_AND_VALUE_PATTERN = re.compile(r"((?>[^\\=: \t\f]|\\.?)*+)[ \t\f]*[=:]?[ \t\f]*(.*)", re.DOTALL)
_ESCAPE_PATTERN = re.compile(r"\\(?:u([0-9A-Fa-f]{4})|(u)|(.)|\Z)", re.DOTALL)
_CHAR_BY_ESCAPE = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
_ESCAPE_BY_CHAR = {"\t": "\\t", "\n": "\\n", "\r": "\\r", "\f": "\\f", "\\": "\\\\"}


class PropertyEntry(NamedTuple):
    """A property in a file; ``line`` counts from 1."""

    name: str
    value: str
    line: int


def read_properties(path: Path, display_name: str = "") -> list[PropertyEntry]:
    r"""Read a properties file. `display_name` is its name in error messages (default: the path).

    Raises ``UsageError`` if the file cannot be read, is an SQL script, or contains a malformed ``\uXXXX`` escape.
    """
    display_name = display_name or str(path)
    pipe = _cache_key_if_pipe(path)
    text = (
        read_text(path, _MAX_FILE_SIZE, display_name) if pipe is None else _read_pipe_cached(path, display_name, pipe)
    )
    try:
        text.encode()
    except UnicodeEncodeError:
        text = text.encode(errors="surrogateescape").decode("latin-1")
    if re.match(_SQL_SCRIPT_PATTERN, text):
        raise UsageError(
            f"{display_name}: is an SQL script, not a property file; {PGBENCH_SCRIPT_ADVICE}, and for plain SQL "
            "docs/reference/custom-sql.md"
        )
    return parse_properties(text, display_name)


def _cache_key_if_pipe(path: Path) -> object:
    """Return a cache key for a pipe or standard input, which can be read only once. Return None for other files."""
    if str(path) == "-":
        return sys.stdin
    try:
        return path.stat().st_ino if path.is_fifo() else None
    except OSError:
        return None


@lru_cache(maxsize=16)
def _read_pipe_cached(path: Path, display_name: str, _identity: object) -> str:
    """Read a property file from a pipe, and cache the text.

    A pipe can be read only once, but property files are parsed twice: first to find the driver, then in full.
    """
    return read_text(path, _MAX_FILE_SIZE, display_name)


def parse_properties(text: str, display_name: str = "") -> list[PropertyEntry]:
    r"""Parse a properties file's text into entries, in order. A name can occur more than once; the last value wins.

    Raises ``UsageError`` for a malformed ``\uXXXX`` escape; `display_name` is the file's name in that message.
    """
    entries: list[PropertyEntry] = []
    for line, logical in _logical_lines(text):
        if len(entries) == _MAX_PROPERTIES:
            raise UsageError(f"{display_name}:{line}: too many properties; the limit is {_MAX_PROPERTIES:,} in a file")
        try:
            name, value = _split_name_and_value(logical)
            entries.append(PropertyEntry(_unescape(name), _unescape(value), line))
        except ValueError as error:
            raise UsageError(f"{display_name}:{line}: {error}") from None
    return entries


def format_properties(properties: Iterable[tuple[str, str]]) -> str:
    """Format properties one per line, escaped so that ``parse_properties`` (and Java, for ASCII) reads them back."""
    return "".join(f"{_escape(name, is_name=True)}={_escape(value)}\n" for name, value in properties)


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield ``(first line number, text)`` for each entry, joining continued lines and skipping comments and blanks."""
    logical, first = "", 0  # first is 0 between logical lines
    for number, natural in enumerate(_LINE_END_PATTERN.split(text), start=1):
        line = natural.lstrip(_WHITESPACE)
        if not first:
            if not line or line[0] in "#!":
                continue
            first = number
        backslashes = len(line) - len(line.rstrip("\\"))
        if backslashes % 2:
            logical += line[:-1]
            continue
        logical += line
        if logical:
            yield first, logical
        logical, first = "", 0
    if logical:  # the text ends with a backslash
        yield first, logical


def _split_name_and_value(logical: str) -> tuple[str, str]:
    """Split a line at the first separator that is not escaped by a backslash."""
    match = _NAME_AND_VALUE_PATTERN.match(logical)
    assert match is not None  # it matches the empty text too
    return match[1], match[2]


def _unescape(text: str) -> str:
    if "\\" not in text:
        return text
    plain = _ESCAPE_PATTERN.sub(_decode_escape, text)
    try:  # Java's characters are UTF-16 units: two escapes may make one character
        return plain.encode("utf-16", "surrogatepass").decode("utf-16")
    except UnicodeDecodeError:
        raise ValueError("a \\uXXXX escape is only one half of a surrogate pair; write both halves") from None


def _decode_escape(match: re.Match[str]) -> str:
    code, malformed, plain = match.groups()
    if malformed:
        raise ValueError("malformed \\uXXXX escape; it takes four hexadecimal digits")
    if code:
        return chr(int(code, 16))
    return _CHAR_BY_ESCAPE.get(plain, plain) if plain else ""


def _escape(text: str, *, is_name: bool = False) -> str:
    special = "=: #!" if is_name else ""
    written = "".join(_ESCAPE_BY_CHAR.get(c) or (f"\\{c}" if c in special else c) for c in text)
    if not is_name and written.startswith(" "):  # otherwise it would count as part of the separator
        written = "\\" + written
    return written
