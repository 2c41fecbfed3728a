"""Finds the lines of a scenario that make a call, so that a result can name them."""

from __future__ import annotations

import sys
from inspect import CO_ASYNC_GENERATOR, CO_COROUTINE
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from types import FrameType

__all__ = ["PLACED_CALLS", "note_place"]

PLACED_CALLS = 50
"""Walking the stack takes time, so only the first calls of a kind are placed."""


def note_place(places: set[str]) -> None:
    """Add the file and line of the user's code that is running, such as ``shop.py:12``. There is none if the call runs
    in a task of its own, or if ycsbpy makes it, as it does a commit."""
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001  documented
    while frame is not None and _package_of(frame) == "ycsbpy":
        frame = frame.f_back
    if frame is not None and _is_in_coroutine(frame):  # other frames are those that have started the event loop
        places.add(f"{Path(frame.f_code.co_filename).name}:{frame.f_lineno}")


def _is_in_coroutine(frame: FrameType | None) -> bool:
    while frame is not None and not frame.f_code.co_flags & (CO_COROUTINE | CO_ASYNC_GENERATOR):
        frame = frame.f_back
    return frame is not None


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]
