"""The version and build information of ycsbpy. It is read from files, so it is available even if a native module is
broken."""

import platform
import re
import sys
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import NamedTuple

from ycsbpy.version import __version__

NATIVE_MODULE_NAMES = ("workload", "recording", "engine", "calls", "channels", "nullstore")

_GCC_VERSION_PATTERN = re.compile(rb"GCC: \([^)\0]{1,80}\) ([0-9.]+)")
_CLANG_VERSION_PATTERN = re.compile(rb"clang version [0-9.]+")
"""Matches clang's version string. The literal prefix makes searching a large file many times faster."""
_NATIVE_FOLDER = Path(__file__).resolve().parents[1] / "_native"


class NativeModule(NamedTuple):
    """The build status of a compiled extension module.

    ``compiler`` is read from the binary (empty if stripped). ``missing_reason`` is the reason if the module is missing.
    """

    name: str
    built: bool
    compiler: str = ""
    missing_reason: str = ""


def version_lines() -> list[str]:
    """Return the output of ``--version``: the version on the first line, as scripts expect, then build details."""
    modules = native_modules()
    built = [module.name for module in modules if module.built]
    compilers = sorted({module.compiler for module in modules if module.compiler})
    by = f" (by {', '.join(compilers)})" if compilers else ""
    python = f"{platform.python_implementation()} {platform.python_version()}, built by {platform.python_compiler()}"
    lines = [
        f"ycsbpy {__version__}",
        f"python    {python}, {sys.executable}",
        f"platform  {platform.system()} {platform.machine()}, {_libc_version()}",
        f"native    {', '.join(built) or 'nothing'}{by}",
    ]
    return lines + [f"not built {module.name}: {module.missing_reason}" for module in modules if not module.built]


def native_modules(folder: Path = _NATIVE_FOLDER) -> list[NativeModule]:
    """Return the build status of every native module."""
    return [_inspect_native_module(name, folder) for name in NATIVE_MODULE_NAMES]


def _inspect_native_module(name: str, folder: Path) -> NativeModule:
    for suffix in EXTENSION_SUFFIXES:
        file = folder / f"{name}{suffix}"
        if file.is_file():
            return NativeModule(name, built=True, compiler=_detect_compiler(file))
    others = sorted(file.name.split(".")[1] for file in folder.glob(f"{name}.*.so"))
    reason = f"only for {', '.join(others)}, not " if others else "not built "
    return NativeModule(
        name, built=False, missing_reason=f"{reason}for {sys.implementation.cache_tag}; reinstall ycsbpy"
    )


def _detect_compiler(file: Path) -> str:
    try:
        content = file.read_bytes()
    except OSError:
        return ""
    if gcc := _GCC_VERSION_PATTERN.search(content):
        return f"GCC {gcc[1].decode()}"
    if clang := _CLANG_VERSION_PATTERN.search(content):
        is_of_apple = content.endswith(b"Apple ", 0, clang.start())
        return f"Apple {clang[0].decode()}" if is_of_apple else clang[0].decode()
    return ""


def _libc_version() -> str:
    name, version = platform.libc_ver()
    return f"{name} {version}".strip() or platform.release()
