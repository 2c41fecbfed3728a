"""Checks all files of a command together, so that no output overwrites an input or another output.

Files are compared by device and inode, so links and different spellings of a path are detected. Pipes, terminals and
``/dev/null`` have no content to lose, and any number of outputs can share them.
"""

import os
import re
import stat
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.report.files import check_writable, is_pipe_or_device

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

FileName = str | os.PathLike[str] | None

_STANDARD_STREAM_FDS = {"standard output": 1, "standard error": 2}
SWEEP_STATE_FILE_LABEL = "the state of a sweep"
_PROTECTED_CONTENT_PATTERNS = {
    "a key or a certificate": re.compile(rb"^-----BEGIN [A-Z0-9 ]+-----", re.MULTILINE),
    SWEEP_STATE_FILE_LABEL: re.compile(rb'\A\{\s*"version": \d+,\s*"identity": '),
}
"""Patterns that recognise keys, certificates and sweep state files, which no output may overwrite.

They are recognised by content, because their paths need not appear on the command line.
"""
_OWN_CONTENT_BY_SUFFIX = {
    ".html": (
        rb'<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<title>[^<]*</title>\n(<.*>\n){1,2}'
        rb"""<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-"""
    ),
    ".hdr": rb"#\[(Logging for|Histogram log format)",
    ".hgrm": rb"\s*Value\s+Percentile\s",
    "-percentiles.txt": rb"\s*Value\s+Percentile\s",
    ".perf.data": rb"PERFILE2",
    "functions.csv": rb'(\xef\xbb\xbf)?"variant","name",',
}
"""How the outputs begin whose names ycsbpy makes up, in all releases. YCSB's and go-ycsb's latency files match too."""
_CONTENT_DETECTION_BYTES = 1 << 14


class PathWithDescription(NamedTuple):
    """A file's path, and the label by which error messages refer to it, such as ``the JSON report``.

    For a file that is read, the path ``-`` means standard input. An output whose name the user has not typed may only
    replace an earlier output of its kind.
    """

    file_description: str
    path: str
    is_typed: bool = True


def attach_description_to_paths(label: str, *paths: FileName, is_typed: bool = True) -> list[PathWithDescription]:
    """Pair each non-empty path with a label for error messages, such as ``the JSON report``."""
    return [PathWithDescription(label, os.fspath(path), is_typed) for path in paths if path]


def list_report_files(
    json_file: FileName, html_file: FileName = None, junit_file: FileName = None
) -> list[PathWithDescription]:
    """Return a command's JSON, HTML and JUnit output files, each with a label for error messages."""
    return [
        *attach_description_to_paths("the JSON report", json_file),
        *attach_description_to_paths("the HTML report", html_file),
        *attach_description_to_paths("the JUnit file", junit_file),
    ]


def check_outputs_safe_to_write(inputs: Iterable[PathWithDescription], outputs: Iterable[PathWithDescription]) -> None:
    """Raise ``UsageError`` if an output is not writable, or would overwrite an input or another output."""
    outputs = list(outputs)
    check_no_overwrites(inputs, outputs)
    for output in outputs:
        check_writable(output.path)


def check_no_overwrites(inputs: Iterable[PathWithDescription], outputs: Iterable[PathWithDescription]) -> None:
    """Raise ``UsageError`` if an output would overwrite an input, another output, redirected stdout or stderr, or a
    file of the user's that the user has not named."""
    read = {_existing_file_id(0 if file.path == "-" else _resolve_input_path(file.path)): file for file in inputs}
    printed = {_existing_file_id(descriptor): name for name, descriptor in _STANDARD_STREAM_FDS.items()}
    written: dict[Hashable, PathWithDescription] = {}
    for output in outputs:
        identity, name = _output_file_id(output.path), printable(output.path)
        if identity is None:
            continue
        if identity in read:
            raise UsageError(
                f"{name}: this would replace {_describe_file_for_error(read[identity], output)}; write another name"
            )
        if (content := _describe_if_unsafe_to_overwrite(output.path)) not in (None, output.file_description):
            raise UsageError(f"{name}: this would replace {content}; write another name")
        if not output.is_typed and _has_foreign_content(output.path):
            reason = f"{output.file_description} would replace this file, which is not ycsbpy's"
            raise UsageError(f"{name}: {reason}; move it, or write another name for the output")
        other = written.setdefault(identity, output)
        if other is not output:
            raise UsageError(
                f"{name}: {output.file_description} would replace {_describe_file_for_error(other, output)}; "
                "write another name"
            )
        if identity in printed and not is_pipe_or_device(output.path):
            raise UsageError(f"{name}: {output.file_description} would replace {printed[identity]}; write another name")


def is_same_file(read: str, written: str) -> bool:
    """Whether writing the second file would replace the first one."""
    identity = _existing_file_id(_resolve_input_path(read))
    return identity is not None and identity == _output_file_id(written)


def _describe_file_for_error(file: PathWithDescription, output: PathWithDescription) -> str:
    if file.path in (output.path, "-"):
        return file.file_description
    return f"{file.file_description} ({printable(file.path)})"


def _resolve_input_path(path: str) -> str:
    return path if os.path.exists(path) else _expand_home(path)  # noqa: PTH110  it raises nothing


def _expand_home(path: str) -> str:
    with suppress(ValueError):
        return os.path.expanduser(path)  # noqa: PTH111  it leaves the name of an unknown user as it is
    return path


def _existing_file_id(file: str | int) -> Hashable | None:
    """Return the device and inode of a regular file; ``None`` for anything else."""
    with suppress(OSError, ValueError):
        found = os.stat(file)  # noqa: PTH116  it also takes descriptors
        if stat.S_ISREG(found.st_mode):
            return found.st_dev, found.st_ino
    return None


def _output_file_id(path: str) -> Hashable | None:
    """Identify an output file by device and inode, or by its resolved path if it does not exist yet."""
    path = _expand_home(path)
    with suppress(OSError, ValueError):
        if not os.path.exists(path):  # noqa: PTH110
            path = os.path.realpath(path)  # writers do that too, which also resolves missing/../name
        if os.path.exists(path):  # noqa: PTH110
            return _existing_file_id(path)
        return path
    return None


def _has_foreign_content(path: str) -> bool:
    """Whether a file has content that is not known to be an earlier output."""
    try:
        with open(_expand_home(path), "rb") as file:  # noqa: PTH123
            beginning = file.read(_CONTENT_DETECTION_BYTES)
    except OSError, ValueError:
        return _existing_file_id(_expand_home(path)) is not None
    signs = (sign for suffix, sign in _OWN_CONTENT_BY_SUFFIX.items() if path.endswith(suffix))
    return bool(beginning) and not any(re.match(sign, beginning) for sign in signs)


def _describe_if_unsafe_to_overwrite(path: str) -> str | None:
    """Describe a file's content if it must never be overwritten, such as a key or Python code; otherwise ``None``."""
    real = os.path.realpath(_expand_home(path))
    if _existing_file_id(real) is None:
        return None
    if real.endswith(".py"):  # scenarios, workloads and drivers can import any module, also while they run
        return "Python code"
    try:
        with open(real, "rb") as file:  # noqa: PTH123
            beginning = file.read(_CONTENT_DETECTION_BYTES)
    except OSError:
        return None
    return next((content for content, sign in _PROTECTED_CONTENT_PATTERNS.items() if sign.search(beginning)), None)
