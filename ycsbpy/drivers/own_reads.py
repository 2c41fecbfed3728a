"""Routes ycsbpy's internal reads to the leader, even if the workload reads from replicas.

Replicas lag, so a check that read from them would report unreplicated records as lost. Checks therefore run in
``reading_the_leader()``, and drivers that support replica reads call ``reads_the_leader()`` before each read.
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
    """Make reads see every acknowledged write, within the ``with`` block and the tasks that it starts."""
    token = _READS_THE_LEADER.set(True)
    try:
        yield
    finally:
        _READS_THE_LEADER.reset(token)


def reads_the_leader() -> bool:
    """Return whether reads must go to the leader, regardless of the user's read preference."""
    return _READS_THE_LEADER.get()
