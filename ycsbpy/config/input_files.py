"""Reads user-supplied text files, detecting their compression and encoding.

A file can be compressed with gzip, zstd, xz or bzip2, regardless of its name; ``-`` is standard input. Text is UTF-8
unless a byte order mark indicates otherwise, and lines end with LF, CR LF or CR. Invalid UTF-8 bytes become lone
surrogates, so ``text.encode(errors="surrogateescape")`` restores them. Input sizes and the nesting depth of JSON are
limited.
"""

from __future__ import annotations

import codecs
import io
import json
import math
import sys
from contextlib import ExitStack, contextmanager
from importlib import import_module
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator
    from os import PathLike

__all__ = ["MAX_JSON_DEPTH", "MIB", "numbered_lines", "parse_json", "path_for_display", "read_json", "read_text"]

MIB = 2**20
MAX_JSON_DEPTH = 32
"""The maximum nesting depth of JSON arrays and objects."""

_MAX_JSON_INT_DIGITS = 40
_READ_CHUNK_SIZE = 2**16
_ZSTD_MODULE = "compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd"
_DECOMPRESSOR_BY_MAGIC = {
    b"\x1f\x8b": "gzip",
    b"\x28\xb5\x2f\xfd": _ZSTD_MODULE,
    b"\x50\x2a\x4d\x18": _ZSTD_MODULE,  # the skippable frame that pzstd writes first
    b"\xfd7zXZ\0": "lzma",
    b"BZh": "bz2",
}
_ENCODING_BY_BOM = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
_NON_JSON_OUTPUT_PREFIXES = {
    "<!doctype html>": "a web page",
    "*****": "the printed result",
    "\n✓ ": "the printed result",
}
"""The first characters of ycsbpy's non-JSON output files. Used to recognise one that is mistaken for a JSON report."""
_BOM = "\ufeff"


def path_for_display(path: str | PathLike[str]) -> str:
    """Return a file's name for use in messages; ``-`` becomes "standard input"."""
    return "standard input" if str(path) == "-" else printable(str(path))


def read_text(path: str | PathLike[str], limit: int, display_name: str = "") -> str:
    """Read a whole file of at most ``limit`` characters. ``display_name`` is its name in messages. Raises
    ``UsageError``."""
    display_name = display_name or path_for_display(path)
    too_large = UsageError(f"{display_name}: is too large; the limit is {limit / MIB:,g} MiB")
    blocks, size = [], 0
    with _open_text(path, display_name) as file:
        if str(path) != "-" and Path(path).stat().st_size > limit:
            raise too_large
        while block := file.read(_READ_CHUNK_SIZE):
            size += len(block)
            if size > limit:
                raise too_large
            if "\0" in block:
                raise UsageError(f"{display_name}: is not a text file")
            blocks.append(block)
    return "".join(blocks).removeprefix(_BOM)


def numbered_lines(path: str | PathLike[str], max_length: int) -> Generator[tuple[int, str], None, None]:
    """Yield ``(line number, line)`` for each non-blank line of a file, keeping the newline.

    Only one line is held in memory. Raises ``UsageError`` if reading fails or a line exceeds ``max_length`` characters.
    """
    display_name, number = path_for_display(path), 0
    with _open_text(path, display_name) as file:
        while line := file.readline(max_length + 1):
            number += 1
            if len(line) > max_length and line[-1] != "\n":
                raise UsageError(
                    f"{display_name}:{number}: the line is too long; the limit is {max_length / MIB:,g} MiB"
                )
            line = line.removeprefix(_BOM)  # concatenated files have several
            if line and not line.isspace():
                yield number, line


def read_json(path: str | PathLike[str], limit: int) -> Any:
    """Read a file of at most ``limit`` characters with ``parse_json``. Raises ``UsageError``."""
    text = read_text(path, limit)
    if form := next((form for beginning, form in _NON_JSON_OUTPUT_PREFIXES.items() if text.startswith(beginning)), ""):
        raise UsageError(f"{path_for_display(path)}: is {form}; give the JSON report of the run, which --json writes")
    try:
        return parse_json(text)
    except ValueError as error:
        raise UsageError(f"{path_for_display(path)}: {error}") from None


def parse_json(text: str) -> Any:
    """Parse JSON with finite numbers and limited nesting. Raises ``ValueError`` with a reason for the user."""
    try:
        value = _JSON_DECODER.decode(text)
        too_deep = text.count("[") + text.count("{") > MAX_JSON_DEPTH and _is_too_deep(value)
    except RecursionError:
        too_deep = True
    except json.JSONDecodeError as error:
        position = f"line {error.lineno}, column {error.colno}" if "\n" in text.strip() else f"column {error.pos + 1}"
        raise ValueError(f"not JSON: {error.msg.lower().removesuffix(' at')} at {position}") from None
    if too_deep:
        raise ValueError(f"arrays and objects are nested too deeply; the limit is {MAX_JSON_DEPTH} levels")
    return value


def _is_too_deep(value: object) -> bool:
    level = [value] if isinstance(value, (list, dict)) else []
    for _ in range(MAX_JSON_DEPTH):
        contents = (outer.values() if isinstance(outer, dict) else outer for outer in level)
        level = [inner for content in contents for inner in content if isinstance(inner, (list, dict))]
    return bool(level)


def _parse_finite_float(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{printable(text, 20)} is not a finite number")
    return number


def _parse_bounded_int(text: str) -> int:
    if len(text) > _MAX_JSON_INT_DIGITS:
        raise ValueError(f"the number {printable(text, 20)} is too long; the limit is {_MAX_JSON_INT_DIGITS} digits")
    return int(text)


_JSON_DECODER = json.JSONDecoder(
    parse_float=_parse_finite_float, parse_constant=_parse_finite_float, parse_int=_parse_bounded_int
)


class _FormatDetectingReader(io.RawIOBase):
    """A stream wrapper that detects the format from the leading magic bytes, without consuming them.

    It needs no seeking, so it works for pipes. Closing the wrapper leaves the stream open.
    """

    def __init__(self, stream: Any, magics: dict[bytes, str]) -> None:
        self._stream = stream
        self._peeked = b""
        while any(magic.startswith(self._peeked) for magic in magics) and (more := self._read(_READ_CHUNK_SIZE)):
            self._peeked += more
        self.detected_format = next((name for magic, name in magics.items() if self._peeked.startswith(magic)), "")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._peeked or self._read(len(buffer))
        data, self._peeked = data[: len(buffer)], data[len(buffer) :]
        buffer[: len(data)] = data
        return len(data)

    def _read(self, size: int) -> bytes:
        try:
            return bytes(self._stream.read1(size))
        except Exception as error:  # each decompressor has errors of its own
            if getattr(error, "strerror", None):
                raise
            raise OSError(0, "the compressed data are damaged or cut short") from error


@contextmanager
def _open_text(path: str | PathLike[str], display_name: str) -> Iterator[IO[str]]:
    try:
        with ExitStack() as stack:
            raw = sys.stdin.buffer if str(path) == "-" else stack.enter_context(Path(path).open("rb"))
            source = _FormatDetectingReader(raw, _DECOMPRESSOR_BY_MAGIC)
            data = io.BufferedReader(source, _READ_CHUNK_SIZE)
            if source.detected_format:
                data = stack.enter_context(import_module(source.detected_format).open(data))
            source = _FormatDetectingReader(data, _ENCODING_BY_BOM)
            yield io.TextIOWrapper(
                io.BufferedReader(source, _READ_CHUNK_SIZE), source.detected_format or "utf-8", "surrogateescape"
            )
    except UnicodeError:
        raise UsageError(f"{display_name}: is not a text file") from None
    except (OSError, ValueError, ImportError) as error:  # also a NUL in the name, or a Python without lzma
        raise UsageError(f"{display_name}: cannot be read: {getattr(error, 'strerror', None) or error}") from error
