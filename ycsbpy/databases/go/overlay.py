"""Writes the files that Go sees in the main package of a checkout, although they are not there."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.go.sources import Package

_BRIDGE = Path(__file__).with_name("bridge.go")
_UPSTREAM_MODULE = "github.com/pingcap/go-ycsb"
_IMPORT = re.compile(r'^\t(?:ycsb )?("(?:\S+/)?(\w+)")$', re.MULTILINE)
_MEASUREMENT_HOOKS = {
    r"^func InitMeasure\(\w+ \*properties\.Properties\) \{": "ycsbpyInitMeasure = ycsbpyMeasurement.InitMeasure",
    r"^func Summary\(\) \{": "ycsbpyPrintMeasurements = ycsbpyMeasurement.Summary",
}
"""The declarations that a fork may have changed, and the statements that connect them to the bridge."""


def added_files(packages: Sequence[Package]) -> dict[str, str]:
    """Return the texts of the added files by name. The main package is the last of ``packages``."""
    imported = re.search(r'^\s*(?:import\s+)?\w*\s*"(\S+)/pkg/ycsb"', _source_of(packages[-1]), re.MULTILINE)
    module = imported[1] if imported else _UPSTREAM_MODULE  # forks rename it
    files = {"ycsbpy_bridge.go": _with_private_imports(_BRIDGE.read_text().replace(_UPSTREAM_MODULE, module))}
    path = f"{module}/pkg/measurement"
    source = "".join(_source_of(package) for package in packages if package.import_path == path)
    if hooks := [hook for declared, hook in _MEASUREMENT_HOOKS.items() if re.search(declared, source, re.MULTILINE)]:
        files["ycsbpy_hooks.go"] = (
            f'package main\nimport ycsbpyMeasurement "{path}"\nfunc init() {{{"; ".join(hooks)}}}\n'
        )
    return files


def write_overlay(files: dict[str, str], main_package: Path, folder: Path) -> Path:
    """Write the files into ``folder``, and return the value of Go's flag ``-overlay``."""
    for name, text in files.items():
        (folder / name).write_text(text)
    overlay = folder / "overlay.json"
    overlay.write_text(json.dumps({"Replace": {str(main_package / name): str(folder / name) for name in files}}))
    return overlay


def _source_of(package: Package) -> str:
    return "".join(file.read_text(errors="replace") for file in package.paths if file.suffix == ".go")


def _with_private_imports(source: str) -> str:
    """Rename the imports, because Go refuses one whose name the package declares, such as a variable ``debug``."""
    names = "|".join(name for _, name in _IMPORT.findall(source))
    string_or_use = re.compile(rf'"[^"\n]*"|(?<![\w.])({names})\.')
    source = string_or_use.sub(lambda found: f"ycsbpy_{found[0]}" if found[1] else found[0], source)
    return _IMPORT.sub(r"\tycsbpy_\2 \1", source)
