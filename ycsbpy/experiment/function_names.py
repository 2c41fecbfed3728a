"""Gives each sampled function a name that is the same in two builds, and says whose function it is."""

from __future__ import annotations

import re
from pathlib import Path, PurePath
from typing import TYPE_CHECKING

from ycsbpy.report.sweep.function_samples import CLIENT, KERNEL, STORE

if TYPE_CHECKING:
    from ycsbpy.processes.perf import Location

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
_CPP_PARAMETERS = re.compile(r"(?<=[^\s:.<(,])(?<!lambda)(?<!\boperator)\(.*\)(?: const| volatile| &&?)*$")
_RUST_V0_HASHES = re.compile(r"(?<=C)s[0-9A-Za-z]{1,11}_|(?<=B)[0-9A-Za-z]{0,3}_")
"""In a name that is still mangled: the crates' hashes, and references to positions, which depend on their lengths."""
_LIBRARY_VERSION = re.compile(r"(?<=\.so)[.\d]+$")
_GENERATED_CODE = re.compile(r".*/perf-\d+\.map$|//anon")
_OUR_GO_FUNCTION = re.compile(r"(?:main\.|_cgo).*ycsbpy|ycsbpy")
"""Every name in ``bridge.go`` has this word."""
_OUR_EXTENSIONS = Path(__file__).resolve().parents[1] / "_native"
_PYTHONS_FILE = re.compile(r"^(?:lib)?python\d|\.cpython-\d")


def function_name(location: Location) -> str:
    """Return a symbol without what a compiler has added. Code without symbols gets its file's name, in brackets."""
    if location.symbol:
        name = _CPP_PARAMETERS.sub("", _COMPILERS_ADDITIONS.sub("", location.symbol)) or location.symbol
        return _RUST_V0_HASHES.sub("", name) if name.startswith("_R") else name
    if location.is_in_kernel:
        return "[kernel]"
    if _GENERATED_CODE.match(location.file):
        return "[generated code]"
    file = PurePath(location.file.removesuffix(" (deleted)")).name
    return f"[{_LIBRARY_VERSION.sub('', file).strip('[]')}]"


def function_owner(location: Location, *, is_embedded: bool, is_binding: bool = False) -> str:
    """Return whose function it is. An embedded store shares its process with the client.

    Beside a binding of go-ycsb, Python runs only the client.
    """
    if location.is_in_kernel:
        return KERNEL
    if is_embedded and is_binding and _PYTHONS_FILE.search(PurePath(location.file).name):
        return CLIENT
    is_ours = Path(location.file).parent == _OUR_EXTENSIONS or _OUR_GO_FUNCTION.match(location.symbol)
    return CLIENT if is_embedded and is_ours else STORE
