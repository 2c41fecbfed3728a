"""Reads the Python file of a scenario or a workload like any other text file, although Python refuses UTF-16."""

from __future__ import annotations

import io
import linecache
import tokenize
from contextlib import suppress
from importlib.util import decode_source
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, is_utf8, read_text

if TYPE_CHECKING:
    from pathlib import Path

_MAX_FILE_SIZE = 16 * MIB


def read_python_source(path: Path, display_name: str) -> bytes:
    """Return the source code in a form that ``compile`` accepts. Raises ``UsageError``.

    Bytes that are not UTF-8 are replaced in comments. Elsewhere they stay, and Python refuses them unless the file
    declares its encoding.
    """
    text = read_text(path, _MAX_FILE_SIZE, display_name, decompress=False)
    return (text if is_utf8(text) else _with_valid_comments(text)).encode(errors="surrogateescape")


def register_source_lines(file: str, source: bytes) -> None:
    """Give a file's source code to ``inspect`` and to tracebacks, which may be unable to decode the file itself."""
    lines = io.StringIO(decode_source(source)).readlines()
    linecache.cache[file] = len(source), None, lines, file


def _with_valid_comments(text: str) -> str:
    lines = text.split("\n")
    valid = text.encode(errors="replace").decode()  # each character keeps its position
    with suppress(SyntaxError, tokenize.TokenError):  # the compiler has the better message
        for token in tokenize.generate_tokens(io.StringIO(valid).readline):
            if token.type == tokenize.COMMENT:
                number, column = token.start
                lines[number - 1] = lines[number - 1][:column] + token.string
    return "\n".join(lines)
