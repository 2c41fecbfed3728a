"""Finds all that goes into the build of a checkout, and gives it one fingerprint.

The fingerprint depends on contents, not on paths, times or commits. Equal code has the same one in every folder.
"""

from __future__ import annotations

import hashlib
import os
import re
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

__all__ = ["PACKAGE_FORMAT", "Package", "Sources"]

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
    ]
)
"""The template with which ``go list`` prints what ``Package.parse`` reads."""
_SETTING_THAT_CHANGES_CODE = re.compile(
    r"CGO_\w+|CC|CXX|FC|PKG_CONFIG|GO(VERSION|FLAGS|EXPERIMENT|FIPS140|OS|ARCH|386|AMD64|ARM\w*|MIPS\w*|PPC64|RISCV64)"
)
_INCLUDE = re.compile(rb'#[ \t]*include[ \t]*["<]([^">\n\0]+)')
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

    @classmethod
    def parse(cls, line: bytes) -> Self:
        import_path, folder, go_version, files, c_flags = os.fsdecode(line).split("\t")
        return cls(
            import_path, Path(folder), go_version, tuple(files.split("\v")[:-1]), tuple(c_flags.split("\v")[:-1])
        )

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
        shared_flags = [word for name, text in of_code.items() if name.startswith("CGO_") for word in text.split()]
        headers: list[Path] = []
        others = [Path(settings["GOMOD"]), Path(settings["GOWORK"]), packages[-1].folder / "default.pgo"]
        others += [checkout / flag.partition("=")[2] for flag in settings["GOFLAGS"].split()]  # such as -pgo=FILE
        for package in packages:
            if package.c_flags:
                flags = [*package.c_flags, *shared_flags]
                headers += _headers_outside(package, flags)
                others += _linked_files(package, flags)
        code = [(each.import_path, each.go_version, each.files, checksum(each.paths)) for each in packages]
        headers_checksum = checksum(headers) if headers else ""
        inputs = ascii((of_code, compiler, code, headers_checksum, checksum(dict.fromkeys(others))))
        fingerprint = hashlib.sha256(inputs.encode()).hexdigest()[:_FINGERPRINT_DIGITS]
        return cls(tuple(packages), fingerprint, headers_checksum, changed_at_ns)


def _option_values(option: str, flags: Sequence[str]) -> Iterator[str]:
    """Yield the values of a compiler's option, which is written as ``-Ivalue`` or ``-I value``."""
    words = iter(flags)
    for word in words:
        if word.startswith(option):
            yield word.removeprefix(option) or next(words, "")


def _headers_outside(package: Package, flags: Sequence[str]) -> list[Path]:
    """Return the files that a package includes, apart from its own and the system's."""
    folders = [
        package.folder / name for option in ("-I", "-isystem", "-iquote") for name in _option_values(option, flags)
    ]
    files = [file.resolve() for file in package.paths]
    seen = set(files)
    for file in files:  # the list grows
        for name in map(os.fsdecode, _INCLUDE.findall(file.read_bytes())):
            for header in (folder / name for folder in (file.parent, package.folder, *folders)):
                if os.path.isfile(header) and header.resolve() not in seen:  # noqa: PTH113  it raises nothing
                    seen.add(header.resolve())
                    files.append(header.resolve())
    return files[len(package.files) :]


def _linked_files(package: Package, flags: Sequence[str]) -> Iterator[Path]:
    """Yield the paths at which a package's libraries may be, apart from the system's."""
    names = [*_option_values("-L", flags), *filter(None, os.environ.get("LIBRARY_PATH", "").split(os.pathsep))]
    folders = [*(package.folder / name for name in names), _USUAL_FOLDER_OF_OWN_LIBRARIES]
    for library in _option_values("-l", flags):
        file_names = [library[1:]] if library.startswith(":") else [f"lib{library}.a", f"lib{library}.so"]
        yield from (folder / name for folder in folders for name in file_names)
    yield from (package.folder / word for word in flags if word.endswith((".a", ".o", ".so")))
