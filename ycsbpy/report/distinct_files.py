"""Checks all files of a command together, so that no output replaces an input or another output.

Files are compared by what they are, not by their names, so links and other spellings of a path make no difference.
Pipes, terminals and ``/dev/null`` have no content to lose, and any number of outputs can share them.
"""

from __future__ import annotations

import os
import re
import stat
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.report.files import check_writable, is_stream

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

__all__ = ["SWEEP_STATE", "NamedFile", "check_distinct", "check_files", "is_same_file", "named", "report_files"]

FileName = str | os.PathLike[str] | None

_STREAMS = {"standard output": 1, "standard error": 2}
SWEEP_STATE = "the state of a sweep"
_NEVER_REPLACED = {
    "a key or a certificate": re.compile(rb"^-----BEGIN [A-Z0-9 ]+-----", re.MULTILINE),
    SWEEP_STATE: re.compile(rb'\A\{\s*"version": \d+,\s*"identity": '),
}
"""Files that no output may replace. They are known by their content, because libraries find keys by themselves, and no
command names a sweep's state."""
_BEGINNING = 1 << 14


class NamedFile(NamedTuple):
    """A file, and what messages call it, such as ``the trace``. As an input, ``-`` is standard input."""

    role: str
    path: str


def named(role: str, *paths: FileName) -> list[NamedFile]:
    """The files with this role. Empty names are left out."""
    return [NamedFile(role, os.fspath(path)) for path in paths if path]


def report_files(json_file: FileName, html_file: FileName = None, junit_file: FileName = None) -> list[NamedFile]:
    """The files for the result of a command."""
    return [
        *named("the JSON report", json_file),
        *named("the HTML report", html_file),
        *named("the JUnit file", junit_file),
    ]


def check_files(inputs: Iterable[NamedFile], outputs: Iterable[NamedFile]) -> None:
    """Like ``check_distinct``, and check that each output can be written."""
    outputs = list(outputs)
    check_distinct(inputs, outputs)
    for output in outputs:
        check_writable(output.path)


def check_distinct(inputs: Iterable[NamedFile], outputs: Iterable[NamedFile]) -> None:
    """Raise ``UsageError`` if an output is an input, another output, or the file that gets what the command prints."""
    read = {_identity_of_existing(0 if file.path == "-" else _path_as_read(file.path)): file for file in inputs}
    printed = {_identity_of_existing(descriptor): name for name, descriptor in _STREAMS.items()}
    written: dict[Hashable, NamedFile] = {}
    for output in outputs:
        identity, name = _identity(output.path), printable(output.path)
        if identity is None:
            continue
        if identity in read:
            raise UsageError(
                f"{name}: this would replace {_name_in_message(read[identity], output)}; write another name"
            )
        if (content := _precious_content(output.path)) not in (None, output.role):
            raise UsageError(f"{name}: this would replace {content}; write another name")
        other = written.setdefault(identity, output)
        if other is not output:
            raise UsageError(
                f"{name}: {output.role} would replace {_name_in_message(other, output)}; write another name"
            )
        if identity in printed and not is_stream(output.path):
            raise UsageError(f"{name}: {output.role} would replace {printed[identity]}; write another name")


def is_same_file(read: str, written: str) -> bool:
    """Whether writing the second file would replace the first one."""
    identity = _identity_of_existing(_path_as_read(read))
    return identity is not None and identity == _identity(written)


def _name_in_message(file: NamedFile, output: NamedFile) -> str:
    if file.path in (output.path, "-"):
        return file.role
    return f"{file.role} ({printable(file.path)})"


def _path_as_read(path: str) -> str:
    return path if os.path.exists(path) else _expand_home(path)  # noqa: PTH110  it raises nothing


def _expand_home(path: str) -> str:
    with suppress(ValueError):
        return os.path.expanduser(path)  # noqa: PTH111  it leaves the name of an unknown user as it is
    return path


def _identity_of_existing(file: str | int) -> Hashable | None:
    """What identifies a regular file; ``None`` for anything else."""
    with suppress(OSError, ValueError):
        found = os.stat(file)  # noqa: PTH116  it also takes descriptors
        if stat.S_ISREG(found.st_mode):
            return found.st_dev, found.st_ino
    return None


def _identity(path: str) -> Hashable | None:
    """Like ``_identity_of_existing``, but also for a file that is still to be created, perhaps through a link."""
    path = _expand_home(path)
    with suppress(OSError, ValueError):
        if not os.path.exists(path):  # noqa: PTH110
            path = os.path.realpath(path)  # writers do that too, which also resolves missing/../name
        if os.path.exists(path):  # noqa: PTH110
            return _identity_of_existing(path)
        return path
    return None


def _precious_content(path: str) -> str | None:
    """What a file has that no output may replace, even if the command does not name it."""
    real = os.path.realpath(_expand_home(path))
    if _identity_of_existing(real) is None:
        return None
    if real.endswith(".py"):  # scenarios, workloads and drivers can import any module, also while they run
        return "Python code"
    try:
        with open(real, "rb") as file:  # noqa: PTH123
            beginning = file.read(_BEGINNING)
    except OSError:
        return None
    return next((content for content, sign in _NEVER_REPLACED.items() if sign.search(beginning)), None)
