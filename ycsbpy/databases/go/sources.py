"""Finds all that goes into the build of a checkout, and gives it one fingerprint.

The fingerprint depends on contents, not on paths, times or commits. Equal code has the same one in every folder.
"""

from __future__ import annotations

import hashlib
import os
import re
import shlex
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

_FILE_KINDS = ("Go", "Cgo", "C", "CXX", "M", "H", "F", "S", "Swig", "SwigCXX", "Syso", "Embed")
_FLAG_KINDS = ("CPP", "C", "CXX", "LD")
PACKAGE_FORMAT = "\t".join(
    [
        "{{.ImportPath}}",
        "{{.Dir}}",
        "{{with .Module}}{{.GoVersion}}{{end}}",
        "".join("{{range ." + kind + "Files}}{{.}}\v{{end}}" for kind in _FILE_KINDS),
        "{{if .CgoFiles}}cgo\v{{end}}"
        + "".join("{{range .Cgo" + kind + "FLAGS}}{{.}}\v{{end}}" for kind in _FLAG_KINDS),
        "{{range .CgoPkgConfig}}{{.}}\v{{end}}",
    ]
)
"""The template with which ``go list`` prints what ``Package.parse`` reads."""
_SETTING_THAT_CHANGES_CODE = re.compile(
    r"CGO_\w+|CC|CXX|FC|PKG_CONFIG|GO(VERSION|FLAGS|EXPERIMENT|FIPS140|OS|ARCH|386|AMD64|ARM\w*|MIPS\w*|PPC64|RISCV64)"
)
_INCLUDE = re.compile(rb'#[ \t]*include[ \t]*["<]([^">\n\0]+)')
_HEADER_FOLDER_OPTIONS = ("-I", "-isystem", "-iquote", "-idirafter", "--include-directory=")
_HEADER_FOLDER_VARIABLES = ("CPATH", "C_INCLUDE_PATH", "CPLUS_INCLUDE_PATH", "OBJC_INCLUDE_PATH")
_HEADER_FILE_OPTIONS = ("-include", "-imacros", "--include=", "--imacros=")
_PKG_CONFIG_TIMEOUT_S = 60
_USUAL_FOLDER_OF_OWN_HEADERS = Path("/usr/local/include")
_USUAL_FOLDER_OF_OWN_LIBRARIES = Path("/usr/local/lib")
_FINGERPRINT_DIGITS = 12


@dataclass(frozen=True, slots=True)
class Package:
    """A package of the build. ``go_version`` is its module's, and ``c_flags`` is empty unless it uses cgo."""

    import_path: str
    folder: Path
    go_version: str
    files: tuple[str, ...]
    c_flags: tuple[str, ...]
    pkg_config_arguments: tuple[str, ...]

    @classmethod
    def parse(cls, line: bytes) -> Self:
        import_path, folder, go_version, *lists = os.fsdecode(line).split("\t")
        files, c_flags, pkg_config_arguments = (tuple(words.split("\v")[:-1]) for words in lists)
        return cls(import_path, Path(folder), go_version, files, c_flags, pkg_config_arguments)

    @property
    def paths(self) -> list[Path]:
        return [self.folder / name for name in self.files]


@dataclass(frozen=True, slots=True)
class Sources:
    """The inputs of a build at one moment. Two moments differ if a file was written between them."""

    packages: tuple[Package, ...]
    fingerprint: str
    headers_checksum: str
    """A checksum of the C headers whose changes Go's own cache does not notice; empty if there are none."""
    changed_at_ns: Mapping[Path, int]

    @classmethod
    def read(cls, checkout: Path, packages: Sequence[Package], settings: Mapping[str, str], compiler: bytes) -> Self:
        """Read all files. Raises ``OSError``.

        - ``packages``: the main package comes last.
        - ``settings``: the output of ``go env``.
        - ``compiler``: the C compiler's version.
        """
        changed_at_ns: dict[Path, int] = {}

        def checksum(files: Iterable[Path]) -> str:
            total = hashlib.sha256()
            for file in filter(os.path.isfile, files):
                changed_at_ns[file] = file.stat().st_ctime_ns  # unlike the time of modification, no program can set it
                with file.open("rb") as stream:
                    total.update(hashlib.file_digest(stream, "sha256").digest())
            return total.hexdigest()

        of_code = {name: text for name, text in settings.items() if _SETTING_THAT_CHANGES_CODE.fullmatch(name)}
        with_flags = [text for name, text in of_code.items() if name.startswith("CGO_") or name in ("CC", "CXX")]
        shared_flags = [word for text in with_flags for word in _split_flags(text)]
        headers: list[Path] = []
        others = [Path(settings["GOMOD"]), Path(settings["GOWORK"]), packages[-1].folder / "default.pgo"]
        others += [checkout / flag.partition("=")[2] for flag in settings["GOFLAGS"].split()]  # such as -pgo=FILE
        for package in packages:
            if package.c_flags:
                flags = [*package.c_flags, *shared_flags, *_flags_from_pkg_config(package, settings)]
                headers += _headers_outside(package, flags)
                others += _linked_files(package, flags)
        code = [(each.import_path, each.go_version, each.files, checksum(each.paths)) for each in packages]
        headers_checksum = checksum(headers) if headers else ""
        inputs = ascii((of_code, compiler, code, headers_checksum, checksum(dict.fromkeys(others))))
        fingerprint = hashlib.sha256(inputs.encode()).hexdigest()[:_FINGERPRINT_DIGITS]
        return cls(tuple(packages), fingerprint, headers_checksum, changed_at_ns)


def _split_flags(text: str) -> list[str]:
    """Split flags as Go does: quotes count only around a whole word."""
    return ["".join(parts) for parts in re.findall(r"""'([^']*)'|"([^"]*)"|(\S+)""", text)]


def _flags_from_pkg_config(package: Package, settings: Mapping[str, str]) -> list[str]:
    """Return the flags of a package's ``#cgo pkg-config``. If that fails, the build will say why."""
    if package.pkg_config_arguments:
        command = [*_split_flags(settings["PKG_CONFIG"])[:1], "--cflags", "--libs", *package.pkg_config_arguments]
        with suppress(OSError, subprocess.SubprocessError, ValueError):
            output = subprocess.check_output(
                command, cwd=package.folder, stderr=subprocess.DEVNULL, timeout=_PKG_CONFIG_TIMEOUT_S
            )
            return shlex.split(os.fsdecode(output))
    return []


def _option_values(option: str, flags: Sequence[str]) -> Iterator[str]:
    """Yield the values of a compiler's option, which is written as ``-Ivalue`` or ``-I value``."""
    words = iter(flags)
    for word in words:
        if word.startswith(option):
            yield word.removeprefix(option) or next(words, "")


def _headers_outside(package: Package, flags: Sequence[str]) -> list[Path]:
    """Return the files that a package includes, apart from its own and the system's."""
    flags = [word for flag in flags for word in (flag.split(",")[1:] if flag.startswith("-Wp,") else [flag])]
    names = [name for option in _HEADER_FOLDER_OPTIONS for name in _option_values(option, flags)]
    names += [name for variable in _HEADER_FOLDER_VARIABLES for name in os.environ.get(variable, "").split(os.pathsep)]
    folders = list(dict.fromkeys([package.folder, *(package.folder / name for name in names)]))
    folders.append(_USUAL_FOLDER_OF_OWN_HEADERS)
    files = [file.resolve() for file in package.paths]
    seen = set(files)

    def include(name: str, first_folder: Path) -> None:
        for header in (folder / name for folder in (first_folder, *folders)):
            if os.path.isfile(header) and header.resolve() not in seen:  # noqa: PTH113  it raises nothing
                seen.add(header.resolve())
                files.append(header.resolve())

    for option in _HEADER_FILE_OPTIONS:
        for name in _option_values(option, flags):
            include(name, package.folder)
    for file in files:  # the list grows
        for name in map(os.fsdecode, _INCLUDE.findall(file.read_bytes())):
            include(name, file.parent)
    return files[len(package.files) :]


def _linked_files(package: Package, flags: Sequence[str]) -> Iterator[Path]:
    """Yield the paths at which a package's libraries may be, apart from the system's."""
    names = [*_option_values("-L", flags), *filter(None, os.environ.get("LIBRARY_PATH", "").split(os.pathsep))]
    folders = [*(package.folder / name for name in names), _USUAL_FOLDER_OF_OWN_LIBRARIES]
    for library in _option_values("-l", flags):
        file_names = [library[1:]] if library.startswith(":") else [f"lib{library}.a", f"lib{library}.so"]
        yield from (folder / name for folder in folders for name in file_names)
    yield from (package.folder / word for word in flags if word.endswith((".a", ".o", ".so")))
