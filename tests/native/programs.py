"""Compiles native test programs. Each is compiled only once for the same sources, flags and compiler.

The programs are kept in ``build/test-programs``. Programs that no test has used for two weeks are deleted.
"""

from __future__ import annotations

import fcntl
import functools
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = ["COMPILER", "CompileError", "compiled", "unusable"]

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
FOLDERS = (ROOT / "ext", HERE)
CACHE = ROOT / "build" / "test-programs"
KEPT_S = 14 * 24 * 3600

COMPILER = tuple(shlex.split(os.environ.get("CXX", "c++")))
FLAGS = ("-std=c++23", "-ffp-contract=off", "-Wall", "-Wextra", "-Wpedantic", "-Wshadow", "-pthread")
_INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)


class CompileError(Exception):
    """Compiling failed. The text is the compiler's output."""


def compiled(
    *sources: Path, flags: Sequence[str] = (), libraries: Sequence[str] = (), compiler: Sequence[str] = COMPILER
) -> Path:
    """Compile ``sources`` and return the path of the program. Skips the test if there is no compiler. Raises
    ``CompileError``."""
    if shutil.which(compiler[0]) is None:
        pytest.skip(f"there is no {compiler[0]}")
    command = [*compiler, *FLAGS, *flags, *(f"-I{folder}" for folder in FOLDERS)]
    digest = hashlib.sha256(f"{_version(tuple(compiler))} {command} {libraries}".encode())
    for path in sorted(_with_includes(sources)):
        digest.update(path.name.encode() + b"\0" + path.read_bytes())
    program = CACHE / f"{sources[-1].stem}-{digest.hexdigest()[:16]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with program.with_suffix(".lock").open("w") as lock:  # another worker may be compiling it
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            _delete_old()
            with tempfile.TemporaryDirectory(dir=CACHE) as folder:
                made = Path(folder) / "program"
                objects = [f"{folder}/{source.stem}.o" for source in sources]
                for source, file in zip(sources, objects, strict=True):  # ccache keeps only what is compiled alone
                    _run([*command, "-c", str(source), "-o", file])
                _run([*command, *objects, "-o", str(made), *libraries])
                made.rename(program)
        os.utime(program)
    return program


def _run(command: Sequence[str]) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise CompileError(done.stderr)


@functools.cache
def unusable(*flags: str, libraries: tuple[str, ...] = (), source: str = "int main() {}\n") -> str:
    """Return why programs with these flags do not work on this machine; empty if they do."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "probe.cpp"
        path.write_text(source)
        try:
            program = compiled(path, flags=flags, libraries=libraries)
        except CompileError as error:
            return str(error)[-200:]
        for _ in range(5):  # with vm.mmap_rnd_bits=32, old sanitizers start only sometimes
            ran = subprocess.run([program], capture_output=True, text=True, check=False)
            if ran.returncode:
                return ran.stderr[-200:] or f"exit code {ran.returncode}"
        return ""


@functools.cache
def _version(compiler: tuple[str, ...]) -> str:
    return subprocess.run([*compiler, "--version"], capture_output=True, text=True, check=False).stdout


def _with_includes(sources: Sequence[Path]) -> set[Path]:
    """Return the sources and all headers of the project that they include."""
    seen: set[Path] = set()
    left = list(sources)
    while left:
        path = left.pop()
        if path not in seen:
            seen.add(path)
            left += _included(path)
    return seen


def _included(path: Path) -> Iterator[Path]:
    for name in _INCLUDE.findall(path.read_text()):
        yield from [place for folder in (path.parent, *FOLDERS) if (place := folder / name).is_file()][:1]


def _delete_old() -> None:
    for path in CACHE.iterdir():
        if path.is_file() and path.stat().st_mtime < time.time() - KEPT_S:
            path.unlink(missing_ok=True)
