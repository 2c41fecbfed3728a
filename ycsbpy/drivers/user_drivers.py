"""Imports the drivers that users name as ``module:Class``, and locates the mistakes in their files."""

from __future__ import annotations

import importlib
import re
import sys
import traceback
from contextlib import contextmanager
from typing import TYPE_CHECKING

from ycsbpy.config.user_code import format_error_with_location, hint_if_shadowed, import_path_for
from ycsbpy.errors import DriverError, UsageError, YcsbpyError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = [
    "import_class",
    "is_class_name",
    "locate_mistake",
    "mistakes_as_driver_errors",
    "name_of_class",
    "unimportable_classes",
]

unimportable_classes: dict[str, type] = {}
"""The driver classes that the program has passed and that no import would find, by their ``name_of_class``."""
_imported_files: set[str] = set()


def is_class_name(name: str) -> bool:
    """Return whether ``name`` has the form ``module:Class``."""
    return re.fullmatch(r"\w[\w.-]*(?<!\.py):[^\W\d]\w*", name) is not None


def name_of_class(driver_class: type) -> str:
    """Return the ``module:Class`` by which jobs and reports refer to a class that the program has passed."""
    class_name = re.sub(r"\W+", "_", driver_class.__qualname__.replace("<locals>", ""))
    module_name = re.sub(r"[^\w.]+", "_", driver_class.__module__)
    name = f"{module_name}:{class_name}"
    if getattr(sys.modules.get(module_name), class_name, None) is driver_class:
        unimportable_classes.pop(name, None)
    else:  # such as a class that a function defines
        unimportable_classes[name] = driver_class
    return name


def import_class(name: str, origin: str) -> object:
    """Import ``module:Class``, or raise ``UsageError``. Messages omit the class, because the text may have been meant
    as ``user:password``."""
    if name in unimportable_classes:
        return unimportable_classes[name]
    module_name, _, class_name = name.partition(":")
    try:
        with import_path_for(origin):
            module = importlib.import_module(module_name)
    except Exception as error:
        for frame, _ in traceback.walk_tb(error.__traceback__):
            if frame.f_code.co_name == "<module>":
                raise UsageError(format_error_with_location(error, frame.f_code.co_filename)) from error
        if isinstance(error, SyntaxError):
            raise UsageError(f"{error.filename}:{error.lineno}: {error.msg}") from error
        rule = "a driver's module must be installed, or in the current folder and named on the command line"
        raise UsageError(f"{error}; {rule}") from error
    _imported_files.add(file := getattr(module, "__file__", None) or module_name)
    if not hasattr(module, class_name):
        hint = hint_if_shadowed(module) or did_you_mean(class_name, vars(module))
        raise UsageError(f"{file} has no such class{hint}")
    return getattr(module, class_name)


def locate_mistake(error: BaseException) -> str:
    """Return ``file:line: cause`` if the exception has passed through such a driver's file, or else an empty string."""
    files = (frame.f_code.co_filename for frame, _ in traceback.walk_tb(error.__traceback__))
    return next((format_error_with_location(error, file) for file in files if file in _imported_files), "")


@contextmanager
def mistakes_as_driver_errors() -> Iterator[None]:
    """Turn an unexpected exception from such a driver's file into a ``DriverError`` of one line."""
    try:
        yield
    except Exception as error:
        if isinstance(error, YcsbpyError) or not (line := locate_mistake(error)):
            raise
        raise DriverError(line) from error
