"""How much memory this process may use, so that work that cannot fit is refused before it begins."""

from __future__ import annotations

import os
import resource
from contextlib import suppress
from pathlib import Path

__all__ = ["COPIES_IN_FLIGHT", "lack_of_memory", "memory_limit"]

COPIES_IN_FLIGHT = 4
"""A record that is being written is in memory as its values, as a row, as a message, and in a connection's buffer."""

_CONTAINER_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")


def memory_limit() -> int:
    """The least of the machine's memory, the container's limit and ``ulimit``, in bytes."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    limits += [resource.getrlimit(kind)[0] for kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA)]
    for file in _CONTAINER_LIMITS:
        with suppress(OSError, ValueError):
            limits.append(int(Path(file).read_text(encoding="ascii")))
    return min(limit for limit in limits if limit > 0)


def lack_of_memory(what: str, size: int) -> str:
    """A sentence about ``what`` if it needs more bytes than there are; else an empty string."""
    if size <= (limit := memory_limit()):
        return ""
    return f"{what} would need about {size / 2**30:,.1f} GiB of memory, but the limit here is {limit / 2**30:,.1f} GiB"
