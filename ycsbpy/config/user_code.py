"""Imports the modules that users name as ``module:Class``, and says where in a user's file an exception arose."""

from __future__ import annotations

import sys
import traceback
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.config.origins import Origin, is_setting_source_one_of
from ycsbpy.config.values import printable
from ycsbpy.errors import YcsbpyError

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["format_error_with_location", "import_path_for"]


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


def format_error_with_location(error: BaseException, file: str, message: str = "") -> str:
    """Format an exception on one line, prefixed with its innermost location in ``file``. ``message`` replaces the
    exception's text."""
    lines = [line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_code.co_filename == file]
    where = Path(file).name + (f":{lines[-1]}" if lines else "")
    text = " ".join(make_record_text_printable(message or str(error)).split())
    kind = "" if message or (text and isinstance(error, YcsbpyError | AssertionError)) else type(error).__name__
    return printable(": ".join(filter(None, (where, kind, text))), 400)
