"""Imports and instantiates the classes that users name as ``module:Class``, and locates the mistakes in their files."""

import inspect
import re
import sys
import traceback
from annotationlib import Format
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.config.origins import Origin, is_setting_source_one_of
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError, YcsbpyError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import ModuleType


@contextmanager
def import_path_for(origin: str) -> Iterator[None]:
    """Temporarily append the working directory to ``sys.path``, if the ``origin`` of a class name is the command line.

    A property file from elsewhere must not run code from the working directory.
    """
    folders = [str(Path.cwd())] if is_setting_source_one_of(origin, Origin.PROPERTY_FLAG, Origin.VARY_FLAG) else []
    added = [folder for folder in folders if folder not in sys.path]
    sys.path += added
    try:
        yield
    finally:
        for folder in added:
            sys.path.remove(folder)


def hint_if_shadowed(module: ModuleType) -> str:
    """Return advice if Python has imported an installed module instead of the user's file of the same name."""
    own = Path.cwd() / f"{module.__name__}.py"
    if not own.is_file() or own.resolve() == Path(getattr(module, "__file__", None) or "").resolve():
        return ""
    return f"; Python has found an installed module named {module.__name__} first, so rename your {own.name}"


def hint_if_not_utf8(error: BaseException) -> str:
    """Return advice if Python could not compile a file because of its encoding."""
    if not isinstance(error, SyntaxError | ValueError):
        return ""
    if re.match("source code (string )?cannot contain null bytes", str(error)):
        return "; Python cannot import a module in UTF-16, so save it as UTF-8"
    return "; save the file as UTF-8" if isinstance(error, SyntaxError) and "utf-8" in error.msg.lower() else ""


def signature_of(function: Callable[..., object], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the arguments of a user's function or class, also if its annotations name what is not imported."""
    return inspect.signature(  # noqa: TID251
        function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def call_from_config[PluginT](plugin: type[PluginT], base: type, **arguments: object) -> PluginT:
    """Create a driver or a workload. Raises ``UsageError`` if its ``from_config`` is declared wrongly."""
    declared = inspect.getattr_static(plugin, "from_config")
    create: Callable[..., PluginT] = plugin.from_config  # type: ignore[attr-defined]
    usage = f"write @classmethod above def from_config(cls, {', '.join(arguments)})"
    if inspect.isfunction(function := getattr(declared, "__func__", declared)):
        signature = signature_of(create, follow_wrapped=False)
        if inspect.iscoroutinefunction(function):
            raise UsageError(f"{location_of(function)}: from_config only reads settings, so it is not async; {usage}")
        if function is declared and next(iter(signature.parameters), "") in ("cls", "self"):
            raise UsageError(f"{location_of(function)}: from_config is not a class method; {usage}")
        try:
            signature.bind(*arguments.values())
        except TypeError:
            raise UsageError(f"{location_of(function)}: from_config has the wrong arguments; {usage}") from None
    created = create(*arguments.values())
    if not isinstance(created, base):
        raise UsageError(f"{location_of(function)}: from_config must return a {plugin.__name__}, not {created!r:.40}")
    return created


def location_of(definition: Any) -> str:
    """Return where a class or a function is defined, such as ``carts.py:12``; or its name, if it has no file."""
    try:
        return f"{Path(inspect.getfile(definition)).name}:{inspect.getsourcelines(definition)[1]}"
    except OSError, TypeError:
        return str(getattr(definition, "__qualname__", type(definition).__name__))


def format_error_with_location(error: BaseException, file: str, message: str = "") -> str:
    """Format an exception on one line, prefixed with its innermost location in ``file``. ``message`` replaces the
    exception's text."""
    lines = [line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_code.co_filename == file]
    where = Path(file).name + (f":{lines[-1]}" if lines else "")
    text = " ".join(make_record_text_printable(message or str(error)).split())
    kind = "" if message or (text and isinstance(error, YcsbpyError | AssertionError)) else type(error).__name__
    if _imports_itself(error, file):
        kind, text = "", f"this file imports itself instead of the library {Path(file).stem}; rename the file"
    return printable(": ".join(filter(None, (where, kind, text))), 400) + hint_if_not_utf8(error)


def _imports_itself(error: BaseException, file: str) -> bool:
    """Whether an exception shows that a file has the name of the library that it imports."""
    if isinstance(error, AttributeError) and inspect.ismodule(error.obj):
        return vars(error.obj).get("__file__") == file and any(one is error.obj for one in vars(error.obj).values())
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    is_raised_in_file = bool(frames) and frames[-1].f_code.co_filename == file
    return isinstance(error, ImportError) and is_raised_in_file and error.path == file
