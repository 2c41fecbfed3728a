"""The compiled modules, built from ``ext/``. The stub of each module (``.pyi``) documents it.

The modules are built when ycsbpy is installed. In a checkout, they may be missing or built for another Python version.
Importing this package then raises an error that says what to do.
"""

import sys
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path

from ycsbpy.wording import format_command

_REQUIRED_MODULES = ("workload", "recording")


class NativeModuleMissingError(ImportError):
    """ycsbpy's native modules are not built for this Python version. The message says how to build them."""


def _check_modules_built(folder: Path) -> None:
    for name in _REQUIRED_MODULES:
        if any((folder / f"{name}{suffix}").is_file() for suffix in EXTENSION_SUFFIXES):
            continue
        others = sorted(path.name.split(".")[1] for path in folder.glob(f"{name}.*.so"))
        only = f", only for {', '.join(others)}" if others else ""
        install = format_command(sys.executable, "-m", "pip", "install", "-e", ".")
        raise NativeModuleMissingError(
            f"ycsbpy's native module {name} is not built for {sys.implementation.cache_tag}{only}; in the checkout "
            f"run {install} (needs a C++23 compiler and Python's headers)",
            name=f"{__name__}.{name}",
        )


_check_modules_built(Path(__file__).resolve().parent)
