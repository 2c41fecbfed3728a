"""Finds the program, the libraries and the script that a process executes. It needs Linux's ``/proc``."""

from __future__ import annotations

import os
import struct
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.processes.reaper import PROC

if TYPE_CHECKING:
    from collections.abc import Iterator

_AT_EXECFN = 31
"""The entry of a process's auxiliary vector that points to the path with which its program was executed."""
_PATH_MAX = 4096
_SCRIPT_SUFFIXES = (".py", ".sh", ".js", ".mjs", ".jar", ".rb", ".pl", ".lua")


def find_executed_files(pid: int) -> set[Path]:
    """Return the files of a process, without deleted ones. Empty if it has ended, or has more privileges than we.

    The program has the path by which it was executed, so that path also shows if a symbolic link gets another target.
    """
    process, files = PROC / str(pid), set[Path]()
    with suppress(OSError):
        files.update(_executable_mappings(process))
    with suppress(OSError):
        program = (process / "exe").readlink()
        if written := [path for path in _candidates(process, _executed_path(process)) if path.samefile(program)]:
            files = files - {program} | {written[0]}
    with suppress(OSError):
        files.update(_script(process))
    return files


def _executable_mappings(process: Path) -> Iterator[Path]:
    for line in os.fsdecode((process / "maps").read_bytes()).splitlines():
        _, permissions, *_, path = line.split(maxsplit=5)
        if "x" in permissions and path.startswith("/") and not path.endswith(" (deleted)"):
            yield Path(path)


def _executed_path(process: Path) -> str:
    entries = (process / "auxv").read_bytes()
    whole = len(entries) - len(entries) % struct.calcsize("LL")  # a 32-bit program has smaller entries
    if (address := dict(struct.iter_unpack("LL", entries[:whole])).get(_AT_EXECFN)) is None:
        return ""
    with (process / "mem").open("rb", buffering=0) as memory:
        memory.seek(address)
        return os.fsdecode(memory.read(_PATH_MAX).partition(b"\0")[0])


def _script(process: Path) -> Iterator[Path]:
    """Yield the script that an interpreter runs, which is its first argument that is no option."""
    arguments = os.fsdecode((process / "cmdline").read_bytes()).split("\0")[1:]
    first = next((argument for argument in arguments if not argument.startswith("-")), "")
    for path in _candidates(process, first)[:1]:
        with path.open("rb") as file:
            if path.suffix in _SCRIPT_SUFFIXES or file.read(2) == b"#!":
                yield path


def _candidates(process: Path, text: str) -> list[Path]:
    """Return the files that a process may have meant by a path, before or after it has left our folder."""
    folder = (process / "cwd").readlink()
    paths = [Path(text)] if folder == Path.cwd() else [folder / text, Path(text)]
    return [path for path in paths if path.is_file()]
