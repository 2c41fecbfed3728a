"""Spares our programs the garbage collections at their start and their exit, a fifth of a short run's CPU time.

Imports make many objects and no garbage. At its exit, Python searches all objects for garbage several times. That
matters only for the code of users and plugins, whose open files may be written out only then.
"""

from __future__ import annotations

import atexit
import gc

__all__ = ["before_foreign_code", "collect_as_usual", "collect_seldom"]

_SELDOM = 200_003
"""More objects than the start of a job makes, and no number that a program would choose itself."""
_USUAL = gc.get_threshold()[0]


def collect_seldom() -> None:
    """Call this first in a process. At its exit, threads are still awaited, ``atexit`` handlers run, and the standard
    streams are flushed."""
    gc.set_threshold(_SELDOM)
    atexit.register(gc.freeze)


def collect_as_usual() -> None:
    """Call this before anything is measured: a rare collection is a long pause, which would count as latency."""
    if gc.get_threshold()[0] == _SELDOM:
        gc.freeze()
        gc.unfreeze()  # all objects are now in the oldest generation, without a collection
        gc.set_threshold(_USUAL)


def before_foreign_code() -> None:
    """Undo ``collect_seldom``. Call this before the code of a user or a plugin is loaded."""
    collect_as_usual()
    atexit.unregister(gc.freeze)
