"""How much memory this process may use, so that work that cannot fit is refused, or ended in time."""

from __future__ import annotations

import os
import resource
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.errors import RunError

if TYPE_CHECKING:
    from collections.abc import Iterator

__all__ = ["COPIES_IN_FLIGHT", "Growth", "lack_of_memory", "memory_errors_in_one_line", "memory_limit", "room_left"]

COPIES_IN_FLIGHT = 4
"""A record that is being written is in memory as its values, as a row, as a message, and in a connection's buffer."""

_CONTAINER_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
_RESERVE = 256 * 2**20
"""For threads, the operations in flight and the report. Where the last bytes are gone, libraries crash."""
_LOOK_EACH = 8 * 2**20


def memory_limit() -> int:
    """The least of the machine's memory, the container's limit and ``ulimit``, in bytes."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    limits += [resource.getrlimit(kind)[0] for kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA)]
    for file in _CONTAINER_LIMITS:
        with suppress(OSError, ValueError):
            limits.append(int(Path(file).read_text(encoding="ascii")))
    return min(limit for limit in limits if limit > 0)


def room_left() -> int:
    """The bytes that this process can still fill, without a reserve for its end."""
    limit = memory_limit()
    try:
        sizes = [int(pages) * os.sysconf("SC_PAGE_SIZE") for pages in Path("/proc/self/statm").read_bytes().split()]
    except OSError:
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
        rooms = [limit - peak]
    else:
        mapped, resident, data = sizes[0], sizes[1], sizes[5]
        rooms = [limit - resident, *_available()]
        for kind, used in ((resource.RLIMIT_AS, mapped), (resource.RLIMIT_DATA, data)):
            if (most := resource.getrlimit(kind)[0]) > 0:
                rooms.append(most - used)
    return min(rooms) - min(_RESERVE, limit // 8)


def _available() -> Iterator[int]:
    """What other processes leave, with the swap space, if the system says it."""
    with suppress(OSError, KeyError, ValueError):
        sizes = {line.split()[0]: line.split()[1] for line in Path("/proc/meminfo").read_text("ascii").splitlines()}
        yield (int(sizes["MemAvailable:"]) + int(sizes["SwapFree:"])) * 1024


class _Full(BaseException):
    """No ``Exception``, because it must end the whole job: one of those would only be counted for its operation."""


class Growth:
    """Ends a job while there is still memory left for that."""

    def __init__(self, what: str) -> None:
        self._what = what
        self._unchecked = 0

    def add(self, size: int) -> None:
        """About so many more bytes may be kept."""
        self._unchecked += size
        if self._unchecked >= _LOOK_EACH:
            self._unchecked = 0
            if room_left() < size:
                raise _Full(f"{self._what} is full")


@contextmanager
def memory_errors_in_one_line() -> Iterator[None]:
    """Raise ``RunError`` instead of ``MemoryError``, and if a ``Growth`` has reached the limit."""
    limit = f"the limit here is {memory_limit() / 2**30:,.1f} GiB"  # later, there may be no room to find out
    try:
        yield
    except (_Full, MemoryError, BaseExceptionGroup) as error:  # a scenario's TaskGroup wraps them
        first: BaseException | None = error
        if isinstance(error, BaseExceptionGroup):
            first = error.subgroup((_Full, MemoryError))
        while isinstance(first, BaseExceptionGroup):
            first = first.exceptions[0]
        if first is None:
            raise
        reason = f": {first}" if isinstance(first, _Full) else ""
        raise RunError(f"out of memory{reason}; {limit}") from None


def lack_of_memory(what: str, size: int) -> str:
    """A sentence about ``what`` if it needs more bytes than there are; else an empty string."""
    if size <= (limit := memory_limit()):
        return ""
    return f"{what} would need about {size / 2**30:,.1f} GiB of memory, but the limit here is {limit / 2**30:,.1f} GiB"
