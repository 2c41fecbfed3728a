"""Finds the source line in a scenario that made a database call, for display in the report."""

import sys
from functools import cache
from inspect import CO_ASYNC_GENERATOR, CO_COROUTINE
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.config.builtin_workloads import builtin_scenario_paths

if TYPE_CHECKING:
    from types import FrameType

MAX_CALL_SITE_SAMPLES = 50
"""The number of times that a database call's source line is looked up for the report. Later executions skip the lookup,
because walking the stack is slow."""


def record_call_site(call_sites: set[str]) -> None:
    """Find the line of the user's script that made the current database call, and add it to the set, for example as
    ``shop.py:12``.

    Nothing is added if the user's code is not on the stack, as with an automatic commit.
    """
    frame = user_frame()
    if _is_in_coroutine(frame):  # other frames belong to the event loop's caller
        call_sites.add(f"{_short_name(frame.f_code.co_filename)}:{frame.f_lineno}")


def user_frame() -> FrameType:
    """Return the innermost stack frame outside ycsbpy, however many wrappers lie in between."""
    frame = sys._getframe(1)  # noqa: SLF001  documented
    while frame.f_back is not None and _package_of(frame) == "ycsbpy":
        frame = frame.f_back
    return frame


@cache
def _short_name(file: str) -> str:
    """Return a file's name. A user's file gets ``./`` if the diagnosis would mistake it for a built-in scenario."""
    path = Path(file)
    return path.name if builtin_scenario_paths().get(path.stem, path).resolve() == path.resolve() else f"./{path.name}"


def _is_in_coroutine(frame: FrameType | None) -> bool:
    while frame is not None and not frame.f_code.co_flags & (CO_COROUTINE | CO_ASYNC_GENERATOR):
        frame = frame.f_back
    return frame is not None


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]
