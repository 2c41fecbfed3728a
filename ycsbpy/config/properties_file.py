"""Reads Java's ``.properties`` format with javaproperties, and keeps the line number of each value."""

import re
import sys
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.input_files import MIB, is_utf8, read_text, require_utf8
from ycsbpy.config.origins import builtin_workload_name_of
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from pathlib import Path

PGBENCH_SCRIPT_ADVICE = "a pgbench script runs if its name ends with .sql; see docs/coming-from/pgbench.md"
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
_LINE_END_PATTERN = re.compile(r"\r\n|\r|\n")
_LOGICAL_LINE_PATTERN = re.compile(r"(?s)(?:[ \t\f]*+[#!][^\r\n]*+|(?:\\(?:\r\n|.)|[^\r\n])*+)(?:\r\n|\r|\n)?")
"""Matches a comment, or a line with the lines that continue it."""
_ESCAPE_OR_CONTINUATION_PATTERN = re.compile(r"(\\\\|\A[ \t\f]*\\[\r\n])|\\(?:\r\n|\r|\n)[ \t\f]*")
"""Its group is what must stay: an escaped backslash, and an empty first line, after which ``#`` begins no comment."""


class PropertyEntry(NamedTuple):
    """A property in a file; ``line`` counts from 1."""

    name: str
    value: str
    line: int


def read_properties(path: Path, display_name: str = "") -> list[PropertyEntry]:
    """Read a properties file. `display_name` is its name in error messages (default: the path).

    Raises ``UsageError`` if the file cannot be read, is an SQL script, or cannot be parsed.
    """
    display_name = display_name or str(path)
    pipe = _cache_key_if_pipe(path)
    if pipe is None:
        text = read_text(path, _MAX_FILE_SIZE, display_name, decompress=not builtin_workload_name_of(display_name))
    else:
        text = _read_pipe_cached(path, display_name, pipe)
    if re.match(_SQL_SCRIPT_PATTERN, text):
        raise UsageError(f"{display_name}: is an SQL script, not a property file; {PGBENCH_SCRIPT_ADVICE}")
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

    Raises ``UsageError`` for a malformed ``\uXXXX`` escape, and for a property that is not UTF-8. `display_name` is the
    file's name in that message.
    """
    import javaproperties  # slow to import

    entries: list[PropertyEntry] = []
    line = 1
    try:
        for source in _LOGICAL_LINE_PATTERN.findall(text):
            joined = _ESCAPE_OR_CONTINUATION_PATTERN.sub(r"\1", source)  # javaproperties would need quadratic time
            element = next(javaproperties.parse(joined), None)
            if isinstance(element, javaproperties.KeyValue):
                require_utf8(source)
                if not is_utf8(element.key + element.value):
                    raise ValueError("a \\uXXXX escape is only one half of a surrogate pair; write both halves")
                if len(entries) == _MAX_PROPERTIES:
                    raise ValueError(f"too many properties; the limit is {_MAX_PROPERTIES:,} in a file")
                entries.append(PropertyEntry(element.key, element.value, line))
            line += len(_LINE_END_PATTERN.findall(source))
    except javaproperties.InvalidUEscapeError:  # its message would quote a part of the value, perhaps of a password
        raise UsageError(f"{display_name}:{line}: malformed \\uXXXX escape; it takes four hexadecimal digits") from None
    except ValueError as error:
        raise UsageError(f"{display_name}:{line}: {error}") from None
    return entries
