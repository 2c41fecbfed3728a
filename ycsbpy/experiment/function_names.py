"""Gives each sampled function a name that is the same in two builds, and says whose function it is."""

from __future__ import annotations

import re
from pathlib import Path, PurePath
from typing import TYPE_CHECKING

from ycsbpy.report.sweep.function_samples import CLIENT, KERNEL, STORE

if TYPE_CHECKING:
    from ycsbpy.processes.perf import Location

__all__ = ["function_name", "function_owner"]

_COMPILERS_ADDITIONS = re.compile(
    r"""
      \ \[clone\ [^]]*]                                               # C++: a copy that GCC has specialised
    | (?:\.(?:isra|part|constprop|cold|lto_priv|localalias|llvm|__uniq|specialized|abi0|abiinternal)
        | \.(?:func|gowrap|deferwrap)\d+ | -range\d+ | -fm            # Go numbers the closures of a function
        | \.\d+
      )+$
    | ::h[0-9a-f]{16}\b | 17h[0-9a-f]{16}(?=E) | \[[0-9a-f]{12,16}]   # Rust's hashes: plain, mangled, and of crates
    | ^_cgo(?:exp)?_[0-9a-f]{12}_                                     # cgo's hash of a package
    | @@[A-Z][\w.]*$                                                  # a symbol's version
    """,
    re.VERBOSE,
)
_LIBRARY_VERSION = re.compile(r"(?<=\.so)[.\d]+$")
_GENERATED_CODE = re.compile(r".*/perf-\d+\.map$|//anon")
_OUR_GO_FUNCTION = re.compile(r"(?:main\.|_cgo).*ycsbpy|ycsbpy")
"""Every name in ``bridge.go`` has this word."""
_OUR_EXTENSIONS = Path(__file__).resolve().parents[1] / "_native"


def function_name(location: Location) -> str:
    """Return a symbol without what a compiler has added. Code without symbols gets its file's name, in brackets."""
    if location.symbol:
        return _COMPILERS_ADDITIONS.sub("", location.symbol) or location.symbol
    if location.is_in_kernel:
        return "[kernel]"
    if _GENERATED_CODE.match(location.file):
        return "[generated code]"
    file = PurePath(location.file.removesuffix(" (deleted)")).name
    return f"[{_LIBRARY_VERSION.sub('', file).strip('[]')}]"


def function_owner(location: Location, *, is_embedded: bool) -> str:
    """Return whose function it is. An embedded store shares its process with the client."""
    if location.is_in_kernel:
        return KERNEL
    is_ours = Path(location.file).parent == _OUR_EXTENSIONS or _OUR_GO_FUNCTION.match(location.symbol)
    return CLIENT if is_embedded and is_ours else STORE
