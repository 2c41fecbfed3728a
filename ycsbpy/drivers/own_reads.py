"""Tells ycsbpy's own reads from those of a workload.

A user may let a workload read from replicas, which lag. A check that did the same would report records as lost that
have only not arrived there. So checks run in ``reading_the_leader()``, and a driver that can read from replicas asks
``reads_the_leader()`` before each read.
"""

from __future__ import annotations

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["reading_the_leader", "reads_the_leader"]

_READS_THE_LEADER = ContextVar("reads_the_leader", default=False)


@contextmanager
def reading_the_leader() -> Iterator[None]:
    """Make the reads of this block, and of the tasks that it starts, see every acknowledged write."""
    token = _READS_THE_LEADER.set(True)
    try:
        yield
    finally:
        _READS_THE_LEADER.reset(token)


def reads_the_leader() -> bool:
    """Whether a read must go where the writes went, whatever the user's read preference."""
    return _READS_THE_LEADER.get()
