"""Finds the memory limit of this process, so that an oversized job is rejected or stopped before memory runs out."""

import os
import resource
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.errors import RunError

if TYPE_CHECKING:
    from collections.abc import Iterator

IN_MEMORY_COPIES_PER_WRITE = 4
"""How many copies of a record are in memory during a write, for estimating memory use: the field values, the encoded
row, the request and the send buffer."""

_CGROUP_LIMIT_FILES = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
_RESERVED_MEMORY_BYTES = 256 * 2**20
"""The memory kept in reserve for threads, operations in flight and writing the report.

A job is stopped before it uses up this reserve, because some libraries crash if an allocation fails.
"""
_BYTES_BETWEEN_MEMORY_CHECKS = 8 * 2**20


def memory_limit() -> int:
    """Return the smallest of physical memory, the container's limit and ``ulimit``, in bytes."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    limits += [resource.getrlimit(kind)[0] for kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA)]
    for file in _CGROUP_LIMIT_FILES:
        with suppress(OSError, ValueError):
            limits.append(int(Path(file).read_text(encoding="ascii")))
    return min(limit for limit in limits if limit > 0)


def available_memory_bytes() -> int:
    """Return how many more bytes this process can allocate, minus a reserve for a clean shutdown."""
    limit = memory_limit()
    try:
        sizes = [int(pages) * os.sysconf("SC_PAGE_SIZE") for pages in Path("/proc/self/statm").read_bytes().split()]
    except OSError:
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
        free_bytes = [limit - peak]
    else:
        mapped, resident, data = sizes[0], sizes[1], sizes[5]
        free_bytes = [limit - resident, *_system_available_bytes()]
        for kind, used in ((resource.RLIMIT_AS, mapped), (resource.RLIMIT_DATA, data)):
            if (rlimit := resource.getrlimit(kind)[0]) > 0:
                free_bytes.append(rlimit - used)
    return min(free_bytes) - min(_RESERVED_MEMORY_BYTES, limit // 8)


def _system_available_bytes() -> Iterator[int]:
    """Yield the system's available memory plus free swap, or nothing if ``/proc/meminfo`` is unavailable."""
    with suppress(OSError, KeyError, ValueError):
        sizes = {line.split()[0]: line.split()[1] for line in Path("/proc/meminfo").read_text("ascii").splitlines()}
        yield (int(sizes["MemAvailable:"]) + int(sizes["SwapFree:"])) * 1024


class _MemoryExhausted(BaseException):
    """Raised to abort the job when memory is nearly exhausted. It derives from ``BaseException``, because the runner
    would count an ``Exception`` as one failed operation and continue."""


class MemoryLimitChecker:
    """Tracks a growing data structure, and aborts the job while enough memory remains for a clean shutdown."""

    def __init__(self, label: str) -> None:
        self._label = label
        self._unchecked_bytes = 0

    def track_allocation(self, size: int) -> None:
        """Account for about ``size`` more bytes, and periodically check the free memory."""
        self._unchecked_bytes += size
        if self._unchecked_bytes >= _BYTES_BETWEEN_MEMORY_CHECKS:
            self._unchecked_bytes = 0
            if available_memory_bytes() < size:
                raise _MemoryExhausted(f"{self._label} is full")


@contextmanager
def translate_memory_errors() -> Iterator[None]:
    """Convert ``MemoryError`` and ``_MemoryExhausted`` into a one-line ``RunError``."""
    limit = f"the limit here is {memory_limit() / 2**30:,.1f} GiB"  # computed now, while memory is available
    try:
        yield
    except (_MemoryExhausted, MemoryError, BaseExceptionGroup) as error:  # a scenario's TaskGroup wraps them
        first: BaseException | None = error
        if isinstance(error, BaseExceptionGroup):
            first = error.subgroup((_MemoryExhausted, MemoryError))
        while isinstance(first, BaseExceptionGroup):
            first = first.exceptions[0]
        if first is None:
            raise
        reason = f": {first}" if isinstance(first, _MemoryExhausted) else ""
        raise RunError(f"out of memory{reason}; {limit}") from None


def memory_shortage_message(label: str, size: int) -> str:
    """Return an error message if ``size`` bytes exceed the memory limit, or else an empty string."""
    if size <= (limit := memory_limit()):
        return ""
    return f"{label} would need about {size / 2**30:,.1f} GiB of memory, but the limit here is {limit / 2**30:,.1f} GiB"
