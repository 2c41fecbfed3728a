"""Routes ycsbpy's internal reads to the leader, even if the workload reads from replicas.

Replicas lag, so a check that read from them would report unreplicated records as lost. Checks therefore run in
``force_leader_reads()``, and drivers that support replica reads call ``must_read_from_leader()`` before each read.
"""

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

_MUST_READ_FROM_LEADER = ContextVar("reads_the_leader", default=False)


@contextmanager
def force_leader_reads() -> Iterator[None]:
    """Make reads see every acknowledged write, within the ``with`` block and the tasks that it starts."""
    token = _MUST_READ_FROM_LEADER.set(True)
    try:
        yield
    finally:
        _MUST_READ_FROM_LEADER.reset(token)


def must_read_from_leader() -> bool:
    """Return whether reads must go to the leader, regardless of the user's read preference."""
    return _MUST_READ_FROM_LEADER.get()
