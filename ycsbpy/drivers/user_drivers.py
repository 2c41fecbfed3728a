"""Imports the drivers that users name as ``module:Class``, and locates the mistakes in their files."""

import importlib
import re
import sys
import traceback
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Self

from ycsbpy.config.user_code import format_error_with_location, hint_if_not_utf8, hint_if_shadowed, import_path_for
from ycsbpy.errors import DriverError, UsageError, YcsbpyError, did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.drivers.base import DriverBase

unimportable_classes: dict[str, type] = {}
"""The driver classes that the program has passed and that no import would find, by their ``name_of_class``."""
_imported_files: set[str] = set()
_modules_imported_by: dict[str, set[str]] = {}
"""For each module that ``import_class`` has imported, the modules that were imported with it."""


class IsolatedPlugin(str):
    """The name of a plugin that only processes of its own may import. Those get the name as plain text.

    - ``import_path``: their ``sys.path``.
    - ``folder``: the arguments of their ``PluginFolder``.
    - ``warning``: how these processes differ from what the user may expect; empty if they do not.
    - ``stand_in``: a class with the plugin's declarations, for this process.
    - ``files``: the plugin's ``source_files``.
    """

    __slots__ = ("files", "folder", "import_path", "stand_in", "warning")
    import_path: list[str]
    folder: tuple[str, str]
    warning: str
    stand_in: type[DriverBase]
    files: dict[str, str]

    def __new__(cls, name: str, import_path: list[str], folder: tuple[str, str]) -> Self:
        made = super().__new__(cls, name)
        made.import_path = import_path
        made.folder = folder
        return made

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        return str, (str(self),)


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
    known_modules = set(sys.modules)
    try:
        with import_path_for(origin):
            module = importlib.import_module(module_name)
    except Exception as error:
        for frame, _ in traceback.walk_tb(error.__traceback__):
            if frame.f_code.co_name == "<module>":
                raise UsageError(format_error_with_location(error, frame.f_code.co_filename)) from error
        if hint := hint_if_not_utf8(error):
            raise UsageError(f"{module_name}: {error}{hint}") from error
        if isinstance(error, SyntaxError):
            raise UsageError(f"{error.filename}:{error.lineno}: {error.msg}") from error
        rule = "a driver's module must be installed, or in the current folder and named on the command line"
        raise UsageError(f"{error}; {rule}") from error
    if module_name not in known_modules:
        _modules_imported_by[module_name] = sys.modules.keys() - known_modules
    _imported_files.add(file := getattr(module, "__file__", None) or module_name)
    if not hasattr(module, class_name):
        hint = hint_if_shadowed(module) or did_you_mean(class_name, vars(module))
        raise UsageError(f"{file} has no such class{hint}")
    return getattr(module, class_name)


def source_files(plugin: type) -> dict[str, str]:
    """Return the files of a user's class by their modules: its own, its base classes', and the helpers that it imports.

    Helpers are known only for a class that was named as ``module:Class``, and only those that are imported with it.
    Other installed packages are left out, and so is the user's program, which also has code that is no plugin's.
    """
    own = {base.__module__ for base in plugin.__mro__}
    packages, files = {name.partition(".")[0] for name in own}, {}
    for name in sorted(own | _modules_imported_by.get(plugin.__module__, set())):
        package, file = name.partition(".")[0], getattr(sys.modules.get(name), "__file__", None)
        if not isinstance(file, str) or package in ("ycsbpy", "__main__") or package in sys.stdlib_module_names:
            continue
        if package in packages or not is_installed(file):
            files[name] = str(Path(file).absolute())
    return files


def is_installed(file: str) -> bool:
    """Return whether a module's file belongs to an installed package."""
    return not {"site-packages", "dist-packages"}.isdisjoint(Path(file).parts)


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
