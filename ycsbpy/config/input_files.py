"""Reads user-supplied text files, up to a size limit. ``-`` is standard input.

xopen decompresses them, and webencodings decodes them: as UTF-16 after its byte order mark, and otherwise as UTF-8.
Lines end with LF, CR LF or CR.

Bytes that are not UTF-8 become lone surrogates, so that they do no harm in a comment. Each format's parser passes the
text that it uses to ``require_utf8``.
"""

import io
import json
import re
import sys
from contextlib import ExitStack, closing, suppress
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

import webencodings

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError, YcsbpyError
from ycsbpy.processes.memory_limit import memory_shortage_message

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator
    from os import PathLike

MIB = 2**20
NOT_UTF8 = "the text is not UTF-8, but perhaps Latin-1 or Windows-1252; save the file as UTF-8"

_NOT_TEXT = "is not a text file in UTF-8, or in UTF-16 with a byte order mark"
_READ_CHUNK_SIZE = 2**16
_MAX_DENSE_JSON_VALUES, _MIN_CHARS_PER_JSON_VALUE = 1_000_000, 4
"""The densest part of a report, a second without operations, has over 4 characters for each comma and bracket."""
_MIN_BYTES_PER_JSON_VALUE = 32
_NON_JSON_OUTPUT_PREFIXES = {
    "<!doctype html>": "a web page",
    "*****": "the printed result",
    "\n✓ ": "the printed result",
}
"""The first characters of ycsbpy's non-JSON output files. Used to recognise one that is mistaken for a JSON report."""
_LINE_PATTERN = re.compile(r".*\n|.+")
_BOM = "\ufeff"


def path_for_display(path: str | PathLike[str]) -> str:
    """Return a file's name for use in messages; ``-`` becomes "standard input"."""
    return "standard input" if str(path) == "-" else printable(str(path))


def is_utf8(text: str) -> bool:
    """Whether all bytes of a text from a file could be decoded."""
    try:
        return text.isascii() or bool(text.encode())
    except UnicodeEncodeError:
        return False


def require_utf8(text: str) -> None:
    """Raise ``ValueError`` if a text from a file has bytes that could not be decoded."""
    if not is_utf8(text):
        raise ValueError(NOT_UTF8)


def read_text(path: str | PathLike[str], limit: int, display_name: str = "", *, decompress: bool = True) -> str:
    """Read a whole file of at most ``limit`` characters. ``display_name`` is its name in messages. Raises
    ``UsageError``.

    Pass ``decompress=False`` for a file that is never compressed, which saves the time to import the decompressors.
    """
    return "".join(_read_limited_blocks(path, limit, display_name or path_for_display(path), decompress=decompress))


def _read_limited_blocks(
    path: str | PathLike[str], limit: int, display_name: str, *, decompress: bool
) -> Iterator[str]:
    too_large = UsageError(f"{display_name}: is too large; the limit is {limit / MIB:,g} MiB")
    size = 0
    with suppress(OSError, ValueError):  # reading reports these
        if str(path) != "-" and Path(path).stat().st_size > limit:
            raise too_large
    for block in read_blocks(path, display_name, decompress=decompress):
        size += len(block)
        if size > limit:
            raise too_large
        if "\0" in block:
            raise UsageError(f"{display_name}: {_NOT_TEXT}")
        yield block


def numbered_lines(path: str | PathLike[str], max_length: int) -> Generator[tuple[int, str]]:
    """Yield ``(line number, line)`` for each non-blank line of a file, keeping the newline.

    Little is held in memory. Raises ``UsageError`` if reading fails or a line exceeds ``max_length`` characters.
    """
    with closing(numbered_line_batches(path, max_length)) as batches:
        yield from chain.from_iterable(batches)


def numbered_line_batches(path: str | PathLike[str], max_length: int) -> Generator[list[tuple[int, str]]]:
    """Yield the ``numbered_lines`` in lists of those that have arrived together. No list waits for more input."""
    display_name = path_for_display(path)
    count = 0
    unfinished: list[str] = []
    length = 0
    for block in read_blocks(path, display_name, decompress=True):
        length += len(block.partition("\n")[0])  # the other lines of a block are too short to matter
        if length > max_length:
            limit = f"{max_length / MIB:,g} MiB"
            raise UsageError(f"{display_name}:{count + 1}: the line is too long; the limit is {limit}")
        finished, newline, rest = block.rpartition("\n")
        if block and not newline:
            unfinished.append(block)
            continue
        lines = _LINE_PATTERN.findall("".join([*unfinished, finished, newline]))
        unfinished = [rest]
        length = len(rest)
        if lines and not count and "\0" in lines[0]:
            raise UsageError(f"{display_name}: {_NOT_TEXT}")
        unmarked = (line.removeprefix(_BOM) for line in lines)  # concatenated files have several
        yield [(number, line) for number, line in enumerate(unmarked, count + 1) if line and not line.isspace()]
        count += len(lines)


def read_json(path: str | PathLike[str], limit: int) -> Any:
    """Read a file of at most ``limit`` characters with ``parse_json``. Raises ``UsageError``."""
    text = _read_json_text(path, limit)
    if form := next((form for beginning, form in _NON_JSON_OUTPUT_PREFIXES.items() if text.startswith(beginning)), ""):
        raise UsageError(f"{path_for_display(path)}: is {form}; give the JSON report of the run, which --json writes")
    try:
        require_utf8(text)
        return parse_json(text)
    except ValueError as error:
        raise UsageError(f"{path_for_display(path)}: {error}") from None


def _read_json_text(path: str | PathLike[str], limit: int) -> str:
    """Read a JSON file, but stop as soon as its values would need far more memory than a report's, or than there is.

    Each value but the first follows a comma or a bracket, so counting those needs no parser.
    """
    display_name = path_for_display(path)
    blocks: list[str] = []
    size = 0
    values = 0
    for block in _read_limited_blocks(path, limit, display_name, decompress=True):
        blocks.append(block)
        size += len(block)
        values += sum(map(block.count, ",[{"))
        if values > _MAX_DENSE_JSON_VALUES + size // _MIN_CHARS_PER_JSON_VALUE:
            raise UsageError(
                f"{display_name}: has too many values for a file of ycsbpy; the limit is {_MAX_DENSE_JSON_VALUES:,} "
                f"plus one for every {_MIN_CHARS_PER_JSON_VALUE} characters"
            )
    if lack := memory_shortage_message("reading it", 2 * size + _MIN_BYTES_PER_JSON_VALUE * values):
        raise UsageError(f"{display_name}: {lack}")
    return "".join(blocks)


def parse_json(text: str) -> Any:
    """Parse JSON. Raises ``ValueError`` with a reason for the user."""
    try:
        return json.loads(text)
    except RecursionError:
        raise ValueError("arrays and objects are nested too deeply") from None
    except json.JSONDecodeError as error:
        position = f"line {error.lineno}, column {error.colno}" if "\n" in text.strip() else f"column {error.pos + 1}"
        raise ValueError(f"not JSON: {error.msg.lower().removesuffix(' at')} at {position}") from None


def read_blocks(path: str | PathLike[str], display_name: str, *, decompress: bool) -> Generator[str]:
    """Yield a file's text as it arrives, and an empty block at its end. Whatever fails becomes a ``UsageError``."""
    decoder = io.IncrementalNewlineDecoder(webencodings.IncrementalDecoder("utf-8", "surrogateescape"), translate=True)
    try:
        with ExitStack() as stack:
            data: Any
            if str(path) == "-":
                data = sys.stdin.buffer
            else:
                file = stack.enter_context(io.FileIO(path))
                file.name = ""  # xopen would believe a name, but --json a.json.gz writes plain text
                data = io.BufferedReader(file)
            if decompress:
                from xopen import xopen

                # xopen does not know the first bytes that pzstd writes.
                data = xopen(data, "rb", threads=0, format="zst" if Path(path).suffix == ".zst" else None)
            while chunk := data.read1(_READ_CHUNK_SIZE):
                if block := decoder.decode(chunk):
                    yield block
            if block := decoder.decode(b"", final=True):
                yield block
            yield ""
    except YcsbpyError, MemoryError:
        raise
    except UnicodeError:
        raise UsageError(f"{display_name}: {_NOT_TEXT}") from None
    except (ValueError, ImportError) as error:  # a NUL in the name, or a Python without lzma
        raise UsageError(f"{display_name}: cannot be read: {error}") from error
    except Exception as error:  # each decompressor has errors of its own
        reason = getattr(error, "strerror", None) or "the compressed data are damaged or cut short"
        raise UsageError(f"{display_name}: cannot be read: {reason}") from error
